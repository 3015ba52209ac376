//! Resource limits on the memory and work that a peer or user can demand of the engine, each with
//! its rationale. The replica's limits are in [`hundi_ledger::limits`].
//!
//! The documentation lists the limits that a driver must respect or can configure. The others are
//! internal tuning, and are described in the source.

use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::sync::{CACHE_OFFERS_MAX, ITEMS_PER_TURN_MAX};

/// Maximum number of peer connections that are pushed every new record. Each needs its own sync
/// session. A phone has a handful, and a gateway some dozens.
pub const LINKS_MAX: usize = 256;

/// Maximum number of phones that a gateway keeps connected beyond [`LINKS_MAX`]. These phones are
/// pushed only the records that concern them.
pub const CROWD_MAX: usize = 16_000;

/// Maximum number of a gateway's extra phone connections ([`CROWD_MAX`]) that have not
/// authenticated with a distinct bank-certified key. These are new phones, or attackers trying to
/// fill the slots.
pub const CROWD_STRANGERS_MAX: usize = 1024;

/// Fraction of the connection slots, in eighths, in which peers with a bank-certified key are safe
/// from eviction. Each key gets one such slot, and peers that most recently delivered new items
/// have priority.
pub const CERTIFIED_OF_EIGHT: usize = 6;

/// Fraction of the connection slots, in eighths, in which outgoing connections (such as to a
/// gateway) and direct payer-to-payee connections are safe from eviction.
///
/// To evict a new peer before it authenticates, an attacker must fill all unprotected slots within
/// one round trip.
pub const CHOSEN_OF_EIGHT: usize = 1;

/// Number of protocol violations (malformed messages or invalid items) that closes a link. It
/// exceeds one because an honest peer may relay data from a buggy build.
pub const MISBEHAVIOUR_MAX: u32 = 8;

/// Time after which one protocol violation is forgiven, in milliseconds.
pub const MISBEHAVIOUR_FORGIVEN_MS: u64 = 60_000;

/// Burst size of the rate limit on sending other people's payments and receipts to a peer without a
/// bank-certified key, in items.
///
/// A village makes a few hundred payments a day, so an unknown phone can still collect them all in
/// one contact. A scraper with many uncertified keys gains little over one certified key.
pub const STRANGER_ITEMS_MAX: u32 = 1024;

/// Refill interval of the `STRANGER_ITEMS_MAX` rate limit, in milliseconds per item.
pub const STRANGER_ITEM_MS: u64 = 100;

/// Rate limit on the sync work that a peer without a bank-certified key may cause, in full scans of
/// this node's records per minute. Sync sessions are 15 seconds apart, and each costs two to six
/// scans, depending on how much differs.
pub const STRANGER_SCANS_PER_MINUTE: u64 = 16;

/// Rate limit on the sync work that a peer with a bank-certified key may cause, in full scans of
/// this node's records per minute. Such a peer has more to exchange, but may still be hostile.
pub const CERTIFIED_SCANS_PER_MINUTE: u64 = 16 * STRANGER_SCANS_PER_MINUTE;

/// Lower bound on the number of authors used to compute a peer's rate limit on sync work, so that a
/// node with few records still allows enough.
pub const SCAN_AUTHORS_MIN: u64 = 4096;

/// Maximum number of incoming payments that this device cannot yet accept or refuse, because
/// records are missing or not valid yet. Each takes at most 5 KB in memory and in the store.
pub const WAITING_MAX: usize = 256;

/// Maximum number of unsettled payments that a payee records from one payer. An honest payer never
/// has more, because relays store only this many log entries per author.
pub const UNDECIDED_PER_PAYER_MAX: usize = CARRY_WINDOW as usize;

/// Interval at which pending incoming payments are validated again without new data, in
/// milliseconds.
pub const JUDGE_AGAIN_MS: u64 = 10_000;

/// Maximum number of stored payment requests, including paid and expired ones.
pub const REQUESTS_MAX: usize = 1024;

/// How long an expired payment request stays stored, in seconds. During this time a late payment
/// gets an unsigned "expired" reply, instead of a final signed refusal.
pub const REQUEST_KEPT_S: u32 = 7 * 24 * 3600;

/// Capacity of each of the two generations (current and previous) of the cache of key-agreement
/// results. Computing a secret costs as much as a signature, and caching it takes 96 bytes.
pub const SHARED_SECRETS_MAX: usize = 2048;

/// Maximum number of conflicts between a bank's own signed records that are stored as evidence.
/// Even one needs human investigation.
pub const FAULTS_MAX: usize = 64;

/// Maximum number of items in one publish command. Split larger imports into several commands.
pub const PUBLISH_ITEMS_MAX: usize = 1024;

/// Maximum number of outgoing payments that are resent on a new link because their payees have not
/// responded. An honest payer has fewer outstanding.
pub const OFFERS_PER_LINK_MAX: usize = 16;

/// Maximum number of this device's own entries and receipts pushed on a link after a sync session.
/// The rest follow after the next session.
pub const OWN_PUSHES_MAX: usize = 128;

/// Maximum number of peers that the wallet records as holding a copy of one payment. Users see only
/// the count, and a higher one adds no assurance.
pub const CARRIERS_MAX: usize = 16;

/// Default interval between sync sessions on a link, in milliseconds.
pub const SYNC_INTERVAL_MS: u64 = 15_000;

/// Delay between a payee receiving a payment notification from its bank and starting the sync
/// session that acknowledges it, in milliseconds. It leaves time for the rest of the notification
/// to arrive. The bank resends until acknowledged.
pub const ANSWER_SOON_MS: u64 = 1_000;

/// Number of recently received bank checkpoints (signed payment outcomes) that a payee caches, at
/// up to 11 KB each. The payee needs them to look up the outcomes of the payments that the bank
/// sends next.
pub const TOLD_CHECKPOINTS_MAX: usize = 16;

/// Maximum number of times that the sync interval doubles on an idle link.
pub const SYNC_BACKOFF_MAX: u32 = 3;

/// Time without a message after which the initiator restarts a sync session, in milliseconds.
pub const SYNC_STALL_MS: u64 = 60_000;

/// One in this many sync sessions does a full comparison even if both peers' six-byte hashes of
/// their records match, so that a hash collision cannot hide a difference forever.
pub const SYNC_FORCED_ONE_IN: u8 = 16;

/// Default number of authors cached in memory between calls, sized for a busy hour's working set.
/// Each takes a few KB.
pub const RESIDENT_AUTHORS_MAX: usize = 4096;

/// Maximum number of per-author summaries (used for fast start-up) that one engine call writes
/// while they are being rebuilt. It keeps a write batch to a few MB.
pub const SUMMARIES_PER_CALL_MAX: usize = 8192;

/// Maximum number of payments and acknowledgements in a village hub's mailbox: two weeks of 2,000
/// people who each pay twice a day. Most take half a KB.
pub const LETTERS_MAX: usize = 65_536;

/// Maximum number of one payer's payments that may wait in a village hub's mailbox. It is twice the
/// number of log entries that relays store per author.
pub const LETTERS_PER_PAYER_MAX: usize = 2 * CARRY_WINDOW as usize;

/// Maximum number of one payee's acknowledgements in a village hub's mailbox: enough for a busy
/// shop's week.
pub const LETTERS_PER_PAYEE_MAX: usize = 2048;

/// Maximum number of payments with an unknown payee in a village hub's mailbox. Every web wallet
/// that connects is offered all of them.
pub const LETTERS_TO_WHOMEVER_MAX: usize = 64;

/// How long a village hub keeps a payment that the bank has processed but the payee has not
/// collected, in seconds. After that, the payee still learns of it from the bank.
pub const LETTER_KEPT_S: u32 = 14 * 24 * 3600;

/// Time for which a village hub keeps a payment with an unknown payee once the bank has processed
/// it, in seconds.
pub const LETTER_TO_WHOMEVER_KEPT_S: u32 = 3 * 24 * 3600;

/// Maximum number of recent users that a village hub remembers, in order to fetch their spending
/// grants from the bank. It is twice the size of a large village.
pub const VILLAGERS_MAX: usize = 4096;

/// Maximum size of one part of a parcel, which a courier carries from a village hub to the bank, in
/// bytes. A part ends after the person whose items fill half of it, about 1,000 payments.
pub const PARCEL_BYTES_MAX: usize = 1 << 20;

/// Maximum number of people in one part of a parcel. It bounds the time that the bank needs to
/// answer, and keeps the answer near 1 MB.
pub(crate) const PARCEL_AUTHORS_MAX: usize = 250;

/// Maximum bytes of non-local payers' records in a bundle that a phone carries from a village hub
/// to the bank. The hub may hold such records for a whole bank's customers, and the phone's network
/// is slow.
pub const PARCEL_OTHERS_BYTES_MAX: usize = 64 * 1024;

/// Minimum interval between one phone's requests to a village hub for payments to carry to the
/// bank, in milliseconds. Serving a request scans every author's records.
pub const PARCEL_EVERY_MS: u64 = 2_000;

/// Maximum size of the mail that a node holds, in bytes: twice what 2,000 people exchange on a trip.
pub const MAIL_BYTES_MAX: usize = 8 << 20;

/// How long a box keeps mail after it was last offered, in seconds: two missed fortnightly trips.
pub(crate) const BOX_MAIL_KEPT_S: u32 = 60 * 24 * 3600;

/// How long a courier keeps mail after it was last offered, in seconds: one missed fortnightly trip.
pub(crate) const COURIER_MAIL_KEPT_S: u32 = 30 * 24 * 3600;

/// How long after its last link to a gateway a node collects a box's dispatches, in seconds.
pub(crate) const COURIER_S: u32 = 30 * 24 * 3600;

/// The number of pieces of mail that are sent before the peer must ask for more.
pub(crate) const MAIL_WINDOW: usize = 64;

/// How far a dispatch's epoch may exceed that of its carrier's bulletin. A copy of a phone cannot
/// then displace its dispatches for longer than one trip.
pub(crate) const MAIL_EPOCHS_AHEAD_MAX: u32 = 60;

/// The age at which news is fetched again from a gateway, in seconds.
pub(crate) const NEWS_AGE_S: u32 = 24 * 3600;

/// Maximum number of a device's complaints and loss reports that wait for an answer.
pub const REPORTS_MAX: usize = 10;

/// Maximum size of a complaint, in bytes.
pub const COMPLAINT_BYTES_MAX: usize = 4_000;

/// Maximum number of authors that one link to a gateway follows (subscribes to): a large village
/// and its visitors.
pub(crate) const FOLLOWED_PER_LINK_MAX: usize = 2 * WATCHED_MAX;

/// Maximum number of author subscriptions across all links to a gateway, at about 200 bytes each.
pub(crate) const FOLLOWED_MAX: usize = 1 << 20;

/// Number of authors that a link may always subscribe to, even when the gateway has reached its
/// total of `FOLLOWED_MAX`, so that a few peers cannot starve the others.
pub(crate) const FOLLOWED_PER_LINK_MIN: usize = 64;

/// Maximum number of authors whose grants a device requests from a gateway on one link.
pub(crate) const WATCHED_MAX: usize = VILLAGERS_MAX;

/// Maximum number of authors in one grant subscription message, so that it fits every transport.
pub(crate) const WATCHED_PER_MESSAGE_MAX: usize = 512;

/// Minimum interval between requests to the bank for a nearby device's new spending grants over
/// mobile data, in seconds. Grants are renewed at most twice a day.
pub(crate) const WATCH_AGAIN_S: u32 = 3 * 3600;

/// Maximum number of payers whose pending payments a device offers to a gateway in one sync
/// session. Each takes one message, and the gateway aborts after 512 messages in a row. A device
/// that stores only a range of author ids may need 256 more messages.
pub(crate) const OFFERED_PAYERS_MAX: usize = 200;

/// Time after which a device offers a payer's pending payments to the same gateway again, in
/// seconds. The retry covers a gateway that was too full to subscribe the device to their outcomes.
pub(crate) const OFFER_AGAIN_S: u32 = 3_600;

/// Maximum total size of the interbank payments that a gateway queues for absent payees, in bytes:
/// about 60,000 payments.
pub(crate) const UNDELIVERED_BYTES_MAX: usize = 16 << 20;

/// Time for which a gateway queues an interbank payment, in seconds.
pub(crate) const UNDELIVERED_KEPT_S: u32 = 3 * 24 * 3600;

/// Maximum number of recently connected peers whose spending grants a device fetches from the bank
/// on their behalf.
pub(crate) const NEIGHBOURS_MAX: usize = VILLAGERS_MAX + 256;

/// How long a device must go without its bank's time to consider its village cut off, in seconds.
/// In a shorter time no grant goes from valid to lapsed, so its owner can still request renewal.
pub(crate) const OUTAGE_S: u32 = 7 * 24 * 3600;

/// How long a device keeps asking for the grants of a neighbour that it no longer meets, and keeps
/// other people's late entries that the bank does not answer, in seconds. Outages do not count.
pub(crate) const ABSENT_KEPT_S: u32 = 30 * 24 * 3600;

/// Maximum number of other people for whom one sync session asks a peer to carry. Each takes one
/// message. The next session continues with the rest.
pub(crate) const LISTED_AUTHORS_MAX: usize = 128;

/// Maximum age of an already processed entry that a peer can submit to a gateway to learn its
/// author's payment outcomes, in seconds. It applies only under an enrolment grant, which never
/// expires, and matches how long an entry under a spending grant stays valid.
pub(crate) const ENROLMENT_ENTRY_AGE_S: u32 = 10 * 24 * 3600;

/// Maximum bytes per day that a device uploads on mobile data for any one other payer, so that no
/// payer can use up its data budget. A full carry window of ordinary payments fits.
pub(crate) const CARRIED_PER_AUTHOR_BYTES_MAX: u32 = 24 * 1024;

/// Estimated mobile data cost of relaying one author's payments to the bank, in bytes: two entries,
/// a checkpoint and a grant.
pub(crate) const CARRY_ESTIMATE_BYTES: u32 = 2048;

/// Estimated mobile data cost of relaying one receipt to the bank, in bytes, including the sync
/// overhead in both directions.
pub(crate) const RECEIPT_ESTIMATE_BYTES: u32 = 256;

/// Minimum and maximum backoff before unchanged entries are offered to the bank again, in seconds.
pub(crate) const CARRY_RETRY_S: (u32, u32) = (60, 6 * 3600);

/// Maximum number of bank-signed name records that a wallet caches for peers who have not paid it
/// yet. It allows for one per link.
pub(crate) const HEARD_CARDS_MAX: usize = 64;

/// Maximum number of authors that a node in a village (a local replication group) holds, excluding
/// those with an unexpired freeze or double-spend proof.
pub(crate) const VILLAGE_AUTHORS_MAX: usize = VILLAGERS_MAX;
/// Maximum number of payers whose entries one sync session offers to a node of another village
/// (local replication group).
pub(crate) const FOREIGN_PAYERS_MAX: usize = 128;
/// How long a node in a village (a local replication group) keeps receipts, and the records of
/// authors who have neither a spending grant nor a pending entry. In seconds, by the bank's clock.
pub(crate) const VILLAGE_KEPT_S: u32 = 3 * 24 * 3600;
/// Time for which a node rejects a receipt that it has deleted, in seconds, so that neighbours
/// cannot send it back.
pub(crate) const TOMBSTONE_KEPT_S: u32 = 11 * 24 * 3600;
/// Maximum number of ids of deleted receipts that a node remembers, at 36 bytes each. It is 1.5
/// times what the largest village needs.
pub(crate) const TOMBSTONES_MAX: usize = 1 << 17;
/// Retention period of receipts on a gateway, in seconds by the bank's clock. Rebuilding the bank's
/// state needs them for as long as payments can be claimed.
pub(crate) const GATEWAY_RECEIPTS_KEPT_S: u32 = 30 * 24 * 3600;
/// How long a gateway keeps sending a peer updates about an author after the peer last uploaded one
/// of that author's entries, in seconds.
pub(crate) const FOLLOWED_S: u32 = 24 * 3600;
/// Maximum number of authors whose records one engine call checks for expiry or evicts. It bounds
/// the call's duration and writes.
pub(crate) const RETENTION_PAGE_AUTHORS: usize = 128;
/// Maximum number of items that a gateway queues for submission to its bank.
pub(crate) const OUTBOX_ITEMS_MAX: usize = 262_144;

/// Maximum number of links on a route to another bank. It bounds how long gateways in a cycle keep
/// announcing a route that no longer exists.
pub(crate) const ROUTE_HOPS_MAX: u8 = 16;
/// Minimum interval between updates of a gateway's routes, in milliseconds.
pub(crate) const ROUTE_UPDATE_MS: u64 = 250;
/// Maximum number of authors that another gateway subscribes to on one link. Keys without a known
/// grant cost nothing to create, so they may use only the first half.
pub(crate) const SUBSCRIPTIONS_MAX: usize = 1 << 18;
/// Minimum duration of a subscription to outcomes at another bank, in seconds. It covers the
/// renewed grant or the reversal that can directly follow a settlement.
pub(crate) const SUBSCRIPTION_MIN_S: u32 = 60;
/// Interval at which a gateway resends unanswered items to other banks and deletes their idle
/// authors, in seconds.
pub(crate) const INTERBANK_SWEEP_S: u32 = 3_600;
/// Pause per message of a backlog for other banks, in milliseconds. It leaves half of a link's rate
/// limit to new payments.
pub(crate) const INTERBANK_PACE_MS: u64 = 4;
/// Maximum number of entries that wait for a grant from another bank, normally for one round trip.
pub(crate) const AWAITING_GRANT_MAX: usize = 1024;

/// Maximum size of a [note](crate::notes) with its name, in bytes: half of a store's largest value.
pub const NOTE_BYTES_MAX: usize = 32 * 1024;
/// Number of payment changes that a wallet logs. At three for each sale, a shop with 200 sales a day
/// keeps a month of them, in about 3 MB.
pub const CHANGES_MAX: usize = 20_000;

/// Upper bound on the number of outputs of one engine call, excluding deletions.
///
/// It covers the largest response in a sync session, or the largest publish command forwarded on
/// every link. A gateway's extra phone connections ([`CROWD_MAX`]) can exceed it, by one output per
/// phone for each item that concerns that phone.
pub const OUTPUTS_MAX: usize = 4 * (PUBLISH_ITEMS_MAX * LINKS_MAX + ITEMS_PER_TURN_MAX);

/// Maximum size of an engine message, in bytes. Apart from items and sync messages, the largest is
/// a payment with the records needed to verify it.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024;

const _: () = assert!(CERTIFIED_OF_EIGHT + CHOSEN_OF_EIGHT < 8);
const _: () = assert!(WAITING_MAX >= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OFFERS_PER_LINK_MAX <= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OUTPUTS_MAX > ITEMS_PER_TURN_MAX + CACHE_OFFERS_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX > hundi_ledger::offer::OFFER_BYTES_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX >= hundi_ledger::sync::MESSAGE_BYTES_MAX);

/// The number of finished sales that stay in memory, for the first screens of the history.
pub(crate) const RESIDENT_SALES: usize = 160;

/// Sales per page of the archive. With the longest memos, they fit in one 64 KiB row.
pub(crate) const ARCHIVE_PAGE_SALES: usize = 80;

/// Maximum pages archived in one call: about 5 MB of writes, when an old wallet converts.
pub(crate) const ARCHIVE_PAGES_PER_CALL_MAX: usize = 100;

// The rest of a record takes under 480 bytes.
const _: () = assert!(ARCHIVE_PAGE_SALES * (480 + hundi_ledger::limits::MEMO_BYTES_MAX) < 1 << 16);
