//! Mesh policy: the driver's configuration of the node's role, links and data budget, and the status
//! that the engine reports.

use crate::input::LinkId;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, BankNumber, Signature};
use hundi_ledger::replica::Key;

/// An instruction for [`crate::Engine::control`]. Unless it says otherwise, none is stored: repeat
/// them after a restart.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[non_exhaustive]
pub enum Control {
    /// Act as a bank's gateway and filter outgoing records per peer. Send this before any link
    /// comes up.
    Filter {
        /// The gateway's bank.
        bank: BankNumber,
        /// The peers that are exempt.
        full_sync: FullSync,
    },
    /// Assign a role to a link. It may directly precede the link's [`crate::Input::LinkUp`], and
    /// must for [`LinkRole::Uplink`].
    Role {
        /// The link.
        link: LinkId,
        /// Its role.
        role: LinkRole,
    },
    /// Limit the traffic for other people's payments on the uplink.
    Budget {
        /// Bytes a day, both ways. None on an unmetered network.
        bytes_per_day: Option<u32>,
    },
    /// Charge the budget for a connection that was opened only to carry payments.
    Charge {
        /// The estimated cost of opening it.
        bytes: u32,
    },
    /// Prove to another gateway that this one holds its bank's settle key.
    ProveGateway {
        /// A link from [`crate::Engine::gateway_challenges`].
        link: LinkId,
        /// The number of the key's certificate.
        certificate: u16,
        /// The signature over that link's challenge.
        signature: Signature,
    },
    /// Pass a payment to its payee at another bank, directly or through that bank's gateway.
    Deliver {
        /// The payee, which only the payer's bank can read.
        payee: AuthorId,
        /// The payment, an encoded item.
        entry: Vec<u8>,
    },
    /// Ask wallets to resubmit their settled payments, because the bank may have lost some.
    Restored {
        /// When the bank resumed, in Unix seconds. A wallet resubmits once for each value.
        at: u32,
    },
    /// Delete the grants that reveal these authors' names, and refuse them from now on. The grant
    /// of a live alert stays, because peers cannot verify the alert without it.
    ForgetNames {
        /// The devices of an erased customer.
        authors: Vec<AuthorId>,
    },
    /// Use only the protocol of releases without alert sync, for tests of mixed releases.
    #[doc(hidden)]
    EarlierRelease,
    /// Join a village, which bounds the records that this node exchanges by radio.
    Village {
        /// The hash of its name. None leaves it.
        id: Option<[u8; 8]>,
    },
    /// Keep a durable list of the new items that the gateway's bank has yet to process
    /// ([`crate::Engine::unsubmitted_keys`]). Send this before any link comes up.
    KeepOutbox,
    /// Report the bank's answers to submitted items.
    Submitted {
        /// Items that it need not see again.
        done: Vec<Key>,
        /// Items that it asked to see again later.
        deferred: Vec<Key>,
    },
    /// Store how far the bank's records have been published ([`crate::Engine::bank_cursor`]).
    BankCursor {
        /// Opaque to the engine. None deletes it.
        cursor: Option<Vec<u8>>,
    },
}

/// Which unscoped peers a gateway sends all records to. Listed peers and other gateways always get
/// them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[non_exhaustive]
pub enum FullSync {
    /// Every peer that announces no scope, even without an account.
    Anybody,
    /// Enrolled devices and named boxes of earlier releases, which cannot scope their sessions.
    #[default]
    Customers,
    /// Only listed peers and other gateways.
    Listed,
}

/// The role of a link's peer, as established by the driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[non_exhaustive]
pub enum LinkRole {
    /// The public listener of this device's bank, which may be reached over mobile data.
    Uplink,
    /// A peer in the gateway's `peers` setting, such as an archive node.
    Listed,
    /// A gateway of that bank.
    Gateway(BankNumber),
    /// A box that the bank names in a village's settings.
    VillageBox,
}

/// Why a device needs its uplink now, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum UplinkDemand {
    /// A request for one sale awaits its payment.
    Request,
    /// The bank has yet to be offered an entry that this device signed or received.
    Own,
    /// The bank has yet to be offered other people's entries, and the budget has room.
    Others,
}

/// The state of alert sync, carrying and filtering.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MeshStatus {
    /// Live freezes and proofs held.
    pub alerts: usize,
    /// The time of this device's bank at the last session that left no alert missing, in Unix
    /// seconds.
    pub alerts_as_of: Option<u32>,
    /// Bytes of today's budget that are used.
    pub carried_bytes: u32,
    /// Other payers whose entries wait for lack of budget.
    pub payers_waiting: usize,
    /// Peers that get all records only because of [`FullSync`].
    pub full_sync_peers: usize,
    /// Filtered peers of an earlier release that announce no scope, and so expect all records.
    pub earlier_peers_filtered: usize,
    /// Peers without an account that may be boxes, with the keys they proved.
    pub unknown_boxes: Vec<(LinkId, AuthorId)>,
    /// How often each limit was reached since the start, by name. Zero counts are omitted.
    pub limits_reached: Vec<(&'static str, u64)>,
}
