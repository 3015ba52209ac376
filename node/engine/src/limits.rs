//! Resource limits on the memory and work that a peer or user can demand of the engine, each with
//! its rationale. The replica's limits are in [`hundi_ledger::limits`].
//!
//! The documentation lists the limits that a driver must respect or can configure. The others are
//! internal tuning, and are described in the source.

use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::sync::{CACHE_OFFERS_MAX, ITEMS_PER_TURN_MAX};

/// Maximum number of peer links with full synchronisation, each of which needs a sync session. A
/// phone has a handful, and a gateway some dozens.
pub const LINKS_MAX: usize = 256;

/// Maximum number of additional phones connected to a gateway (its *crowd*), which are pushed only
/// the items that concern them.
pub const CROWD_MAX: usize = 16_000;

/// Maximum number of a gateway's additional phone links ([`CROWD_MAX`]) without a bank-certified
/// key of their own: phones that have just joined, and attackers who only occupy slots.
#[doc(hidden)]
pub const CROWD_STRANGERS_MAX: usize = 1024;

/// Share of the link slots that is protected from eviction for peers with a bank-certified key, in
/// eighths. Each key gets one slot, and the most recently useful links have priority.
#[doc(hidden)]
pub const CERTIFIED_OF_EIGHT: usize = 6;

/// Share of the link slots that is protected from eviction for links that this node opened (such as
/// to a gateway) or that serve one payment, in eighths.
///
/// To evict a new peer before it authenticates, an attacker must fill all unprotected slots within
/// one round trip.
#[doc(hidden)]
pub const CHOSEN_OF_EIGHT: usize = 1;

/// Number of protocol violations (malformed messages or invalid items) that closes a link. It
/// exceeds one because an honest peer may relay data from a buggy build.
#[doc(hidden)]
pub const MISBEHAVIOUR_MAX: u32 = 8;

/// Time after which one protocol violation is forgiven, in milliseconds.
#[doc(hidden)]
pub const MISBEHAVIOUR_FORGIVEN_MS: u64 = 60_000;

/// Burst size of the rate limit on third-party entries and receipts sent to a peer without a
/// certified key.
///
/// A village makes a few hundred payments a day, so an unknown phone can collect them in one
/// contact. A scraper with many identities gains little over one certified key.
#[doc(hidden)]
pub const STRANGER_ITEMS_MAX: u32 = 1024;

/// Refill interval of the `STRANGER_ITEMS_MAX` rate limit, in milliseconds per item.
#[doc(hidden)]
pub const STRANGER_ITEM_MS: u64 = 100;

/// Full scans of the replicated records that a peer without a bank-certified key may trigger per
/// minute. A sync session costs two scans if little differs and six if much does, and sessions are
/// 15 seconds apart.
#[doc(hidden)]
pub const STRANGER_SCANS_PER_MINUTE: u64 = 16;

/// Full scans of the replicated records that a peer with a bank-certified key may trigger per
/// minute. Such a peer has more to exchange and is known to a bank, but may still be hostile.
#[doc(hidden)]
pub const CERTIFIED_SCANS_PER_MINUTE: u64 = 16 * STRANGER_SCANS_PER_MINUTE;

/// Minimum cost of one full scan in a peer's rate limit, in authors, even if the node holds fewer.
#[doc(hidden)]
pub const SCAN_AUTHORS_MIN: u64 = 4096;

/// Maximum number of incoming payments that this device cannot yet accept or refuse, because
/// records are missing or not valid yet. Each takes at most 5 KB in memory and in the store.
#[doc(hidden)]
pub const WAITING_MAX: usize = 256;

/// Maximum number of payments awaiting the bank's decision that a payee records per payer. It
/// equals the number of log entries that relays store per author, which an honest payer never
/// exceeds.
#[doc(hidden)]
pub const UNDECIDED_PER_PAYER_MAX: usize = CARRY_WINDOW as usize;

/// Interval at which pending incoming payments are validated again without new data, in
/// milliseconds.
#[doc(hidden)]
pub const JUDGE_AGAIN_MS: u64 = 10_000;

/// Maximum number of stored payment requests, including paid and expired ones.
pub const REQUESTS_MAX: usize = 1024;

/// Retention period of an expired payment request, in seconds. Within it, a late payment gets a
/// non-final "expired" reply instead of a signed refusal.
#[doc(hidden)]
pub const REQUEST_KEPT_S: u32 = 7 * 24 * 3600;

/// Capacity of each of the two generations of the shared-secret cache. A key agreement costs as
/// much as a signature, and a cached secret takes 96 bytes.
#[doc(hidden)]
pub const SHARED_SECRETS_MAX: usize = 2048;

/// Maximum number of conflicts between a bank's own signed records that are stored as evidence.
/// Even one needs human investigation.
#[doc(hidden)]
pub const FAULTS_MAX: usize = 64;

/// Maximum number of items in one publish command. Split larger imports into several commands.
pub const PUBLISH_ITEMS_MAX: usize = 1024;

/// Maximum number of payments without a receipt that are resent on a new link. An honest payer has
/// fewer.
#[doc(hidden)]
pub const OFFERS_PER_LINK_MAX: usize = 16;

/// Maximum number of this device's own entries and receipts pushed on a link after a sync session.
/// The rest follow after the next session.
#[doc(hidden)]
pub const OWN_PUSHES_MAX: usize = 128;

/// Maximum number of bank-certified peers recorded as holding a copy of one payment. Users see only
/// the count, and a higher one adds no assurance.
#[doc(hidden)]
pub const CARRIERS_MAX: usize = 16;

/// Default interval between sync sessions on a link, in milliseconds.
pub const SYNC_INTERVAL_MS: u64 = 15_000;

/// Delay before a payee starts a sync session to confirm a payment notification, in milliseconds.
/// The accompanying items arrive within it, and the confirmation stops the bank from resending.
#[doc(hidden)]
pub const ANSWER_SOON_MS: u64 = 1_000;

/// Number of recently received checkpoints (signed payment outcomes) that a payee caches, at up to
/// 11 KB each. A bank notifies a payee by sending a checkpoint, directly followed by the payments
/// that it covers.
#[doc(hidden)]
pub const TOLD_CHECKPOINTS_MAX: usize = 16;

/// Maximum number of times that the sync interval doubles on an idle link.
#[doc(hidden)]
pub const SYNC_BACKOFF_MAX: u32 = 3;

/// Time without a message after which the initiator restarts a sync session, in milliseconds.
#[doc(hidden)]
pub const SYNC_STALL_MS: u64 = 60_000;

/// One in this many sync sessions reconciles even if the fingerprints match, so that a collision of
/// six-byte fingerprints cannot persist.
#[doc(hidden)]
pub const SYNC_FORCED_ONE_IN: u8 = 16;

/// Default number of authors cached in memory between calls, sized for a busy hour's working set.
/// Each takes a few KB.
pub const RESIDENT_AUTHORS_MAX: usize = 4096;

/// Maximum number of author summaries written per call after a full load, which keeps one write
/// batch to a few MB.
#[doc(hidden)]
pub const SUMMARIES_PER_CALL_MAX: usize = 8192;

/// Maximum number of letters (addressed payments and their acknowledgements) in a village hub's
/// mailbox: a large village's week. Most take half a KB.
#[doc(hidden)]
pub const LETTERS_MAX: usize = 16_384;

/// Maximum number of one payer's payments that wait in a village hub's mailbox: twice the log
/// entries that relays store per author.
#[doc(hidden)]
pub const LETTERS_PER_PAYER_MAX: usize = 2 * CARRY_WINDOW as usize;

/// Maximum number of one payee's acknowledgements in a village hub's mailbox: enough for a busy
/// shop's week.
#[doc(hidden)]
pub const LETTERS_PER_PAYEE_MAX: usize = 2048;

/// Maximum number of payments with an unknown payee in a village hub's mailbox. Every web wallet
/// that connects is offered all of them.
#[doc(hidden)]
pub const LETTERS_TO_WHOMEVER_MAX: usize = 64;

/// Time for which a village hub keeps a payment for an absent payee once the bank has processed it,
/// in seconds. The bank keeps notifying the payee for longer.
#[doc(hidden)]
pub const LETTER_KEPT_S: u32 = 14 * 24 * 3600;

/// Time for which a village hub keeps a payment with an unknown payee once the bank has processed
/// it, in seconds.
#[doc(hidden)]
pub const LETTER_TO_WHOMEVER_KEPT_S: u32 = 3 * 24 * 3600;

/// Maximum number of recent web wallets for which a village hub requests grants: twice a large
/// village.
#[doc(hidden)]
pub const VILLAGERS_MAX: usize = 4096;

/// Maximum total size of the items that a village hub hands to one courier (a phone that carries
/// them to the bank), in bytes: about 2,000 payments. The next courier takes the rest.
pub const PARCEL_BYTES_MAX: usize = 1 << 20;

/// Maximum bytes for payers from outside the village in a bundle that a phone carries from a hub to
/// the bank. Such payers may be a whole bank's customers, and the phone's network is slow.
#[doc(hidden)]
pub const PARCEL_OTHERS_BYTES_MAX: usize = 64 * 1024;

/// Minimum interval between bundles of payments (parcels) that a hub builds for one link to carry
/// to the bank, in milliseconds. Building one scans every author.
#[doc(hidden)]
pub const PARCEL_EVERY_MS: u64 = 2_000;

/// Maximum number of authors that one link to a gateway follows (subscribes to): a large village
/// and its visitors.
pub(crate) const FOLLOWED_PER_LINK_MAX: usize = 2 * WATCHED_MAX;

/// Maximum number of author subscriptions across all links to a gateway, at about 200 bytes each.
pub(crate) const FOLLOWED_MAX: usize = 1 << 20;

/// Author subscriptions that each link may have even at `FOLLOWED_MAX`, so that a few peers cannot
/// starve the others.
pub(crate) const FOLLOWED_PER_LINK_MIN: usize = 64;

/// Maximum number of authors whose grants a device requests from a gateway on one link.
pub(crate) const WATCHED_MAX: usize = VILLAGERS_MAX;

/// Maximum number of authors in one grant subscription message, so that it fits every transport.
pub(crate) const WATCHED_PER_MESSAGE_MAX: usize = 512;

/// Minimum interval between requests for a neighbour's grants on mobile data, in seconds. Limits
/// are renewed at most twice a day.
pub(crate) const WATCH_AGAIN_S: u32 = 3 * 3600;

/// Maximum number of payers whose pending entries one sync session offers to a gateway. Each takes
/// a message, and a peer aborts a session at 512 messages per turn. A sharded replica may add 256
/// for authors outside its range.
pub(crate) const OFFERED_PAYERS_MAX: usize = 200;

/// Time after which a payer's pending log entries are offered again on the same link, in seconds.
/// The gateway may have had no room to subscribe the link to that payer.
pub(crate) const OFFER_AGAIN_S: u32 = 3_600;

/// Maximum total size of the interbank payments that a gateway queues for absent payees, in bytes:
/// about 60,000 payments.
pub(crate) const UNDELIVERED_BYTES_MAX: usize = 16 << 20;

/// Time for which a gateway queues an interbank payment, in seconds.
pub(crate) const UNDELIVERED_KEPT_S: u32 = 3 * 24 * 3600;

/// Maximum number of recent neighbours for which a device requests grants.
pub(crate) const NEIGHBOURS_MAX: usize = VILLAGERS_MAX + 256;

/// Maximum age, in seconds, of an already processed entry for which a peer that submits it is sent
/// the outcome. Applies to entries under an enrolment grant, which never expires. It matches the
/// lifetime of a spending grant plus its claim period.
pub(crate) const ENROLMENT_ENTRY_AGE_S: u32 = 10 * 24 * 3600;

/// Daily bytes of one author's entries that a device uploads on mobile data, so that no payer can
/// exhaust its budget. About fifty ordinary payments fit.
pub(crate) const CARRIED_PER_AUTHOR_BYTES_MAX: u32 = 16 * 1024;

/// Estimated mobile data cost of relaying one author's payments to the bank, in bytes: two entries,
/// a checkpoint and a grant.
pub(crate) const CARRY_ESTIMATE_BYTES: u32 = 2048;

/// Estimated mobile data cost of relaying one receipt to the bank, in bytes, including its tag in
/// both directions.
pub(crate) const RECEIPT_ESTIMATE_BYTES: u32 = 256;

/// Minimum and maximum backoff before unchanged entries are offered to the bank again, in seconds.
pub(crate) const CARRY_RETRY_S: (u32, u32) = (60, 6 * 3600);

/// A gateway's sync backoff for a peer that runs an earlier release and is sent only its own
/// records, in milliseconds: per item that the peer sent in its last session, and the maximum. The
/// two record sets never match, so the peer resends everything each time.
pub(crate) const BACKLOG_PAUSE_MS: (u64, u64) = (2_000, 600_000);

/// Maximum number of bank-signed names (name cards) that a wallet caches before their owners'
/// payments arrive: one per link.
pub(crate) const HEARD_CARDS_MAX: usize = 64;

/// Maximum number of authors that a node in a village (a local replication group) holds, excluding
/// those with an unexpired freeze or double-spend proof.
pub(crate) const VILLAGE_AUTHORS_MAX: usize = VILLAGERS_MAX;
/// Maximum number of payers whose entries one sync session offers to a node of another village
/// (local replication group).
pub(crate) const FOREIGN_PAYERS_MAX: usize = 128;
/// Retention period of receipts, and of authors with no spending grant or pending entry, on a node
/// in a village (a local replication group). In seconds, by the bank's clock.
pub(crate) const VILLAGE_KEPT_S: u32 = 3 * 24 * 3600;
/// Time for which a node rejects a receipt that it has deleted, in seconds, so that neighbours
/// cannot send it back.
pub(crate) const TOMBSTONE_KEPT_S: u32 = 11 * 24 * 3600;
/// Maximum number of tombstones for deleted receipts, at 36 bytes each: one and a half times what a
/// full village needs.
pub(crate) const TOMBSTONES_MAX: usize = 1 << 17;
/// Retention period of receipts on a gateway, in seconds by the bank's clock. Rebuilding the bank's
/// state needs them for as long as payments can be claimed.
pub(crate) const GATEWAY_RECEIPTS_KEPT_S: u32 = 30 * 24 * 3600;
/// Lifetime of a link's subscription to an author after it last submitted one of that author's
/// entries, in seconds.
pub(crate) const FOLLOWED_S: u32 = 24 * 3600;
/// Maximum number of authors swept or evicted per call, which bounds the call's duration and
/// writes.
pub(crate) const RETENTION_PAGE_AUTHORS: usize = 128;
/// Maximum number of items in a gateway's outbox.
pub(crate) const OUTBOX_ITEMS_MAX: usize = 262_144;

/// Upper bound on the outputs of one engine call, excluding deletions.
///
/// It covers one turn of a sync session, or a full publish command forwarded on every link. A
/// gateway's additional phones ([`CROWD_MAX`]) add one output per phone for each item that concerns
/// that phone.
pub const OUTPUTS_MAX: usize = 4 * (PUBLISH_ITEMS_MAX * LINKS_MAX + ITEMS_PER_TURN_MAX);

/// Maximum size of an engine message, in bytes. The longest, apart from items and sync messages, is
/// a payment offer.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024;

const _: () = assert!(CERTIFIED_OF_EIGHT + CHOSEN_OF_EIGHT < 8);
const _: () = assert!(WAITING_MAX >= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OFFERS_PER_LINK_MAX <= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OUTPUTS_MAX > ITEMS_PER_TURN_MAX + CACHE_OFFERS_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX > hundi_ledger::offer::OFFER_BYTES_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX >= hundi_ledger::sync::MESSAGE_BYTES_MAX);
