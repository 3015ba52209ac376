//! Engine configuration, set by the driver at start-up.

use crate::limits::{LINKS_MAX, RESIDENT_AUTHORS_MAX, SYNC_INTERVAL_MS};

/// Whether this build can serve other devices, as a box, a gateway or an archive node does. A
/// browser accepts no connections, so the compiler can leave that code out of the web wallet.
pub(crate) const CAN_SERVE: bool = !cfg!(target_family = "wasm");

/// Engine settings. The defaults suit a node that replicates all authors.
#[derive(Clone, Debug)]
pub struct Config {
    /// Interval between sync sessions on a link, in milliseconds. On an idle link it backs off to
    /// eight times this value.
    pub sync_interval_ms: u64,
    /// Whether to authenticate to peers with the wallet's key. Peers then learn which device is
    /// nearby, but in return send it other people's payments without a rate limit.
    pub prove_links: bool,
    /// Sharding for devices with little storage: replicate the payments of one in 2ⁿ authors,
    /// including this device's own. 0 replicates all authors. Freezes and double-spend proofs are
    /// kept for every author regardless.
    pub scope_bits: u8,
    /// Whether to emit [`crate::Event::Intake`] for correctly signed log entries that this node
    /// does not store, such as those over their author's limit. A gateway sets this so that its
    /// bank still receives them.
    pub intake: bool,
    /// Whether this node is a village hub (box): a local relay that holds payments for absent web
    /// wallets, and bundles payments for phones to carry to the bank.
    pub is_box: bool,
    /// Maximum number of authors cached in memory between calls. Others are read from the store on
    /// demand.
    pub resident_authors: usize,
    /// Maximum number of peer connections that are pushed every new record, capped at
    /// [`LINKS_MAX`].
    pub links: usize,
    /// Maximum number of phones that a gateway keeps connected beyond `links`, capped at
    /// [`crate::limits::CROWD_MAX`]. These phones are pushed only the records that concern them.
    pub crowd: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            sync_interval_ms: SYNC_INTERVAL_MS,
            prove_links: true,
            scope_bits: 0,
            intake: false,
            is_box: false,
            resident_authors: RESIDENT_AUTHORS_MAX,
            links: LINKS_MAX,
            crowd: 0,
        }
    }
}
