//! Resource limits on the memory and work that a peer or user can demand of the engine, each with
//! its rationale. The replica's limits are in [`hundi_ledger::limits`].

use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::sync::{CACHE_OFFERS_MAX, ITEMS_PER_TURN_MAX};

/// Links served at once. A phone keeps a handful, a gateway some dozens; each costs a session.
pub const LINKS_MAX: usize = 256;

/// Phones that a gateway holds besides, at most: they hear only what concerns them.
pub const CROWD_MAX: usize = 16_000;

/// Of those, links without a certified key of their own: phones that have just joined, and whoever only wants to take room.
pub const CROWD_STRANGERS_MAX: usize = 1024;

/// Of eight links so many are kept although newcomers come, because they have a certified key: one for
/// each key, those of the most use.
pub const CERTIFIED_OF_EIGHT: usize = 6;

/// And so many without a certified key, because this node opened them, to a gateway on its reach list
/// perhaps, or for one payment. Who drives out a newcomer before it has proved its key has to open as
/// many links as are left, all in less than a round trip.
pub const CHOSEN_OF_EIGHT: usize = 1;

/// Points of misbehaviour that close a link: a malformed message, an item that no honest node
/// forwards. More than one, because a peer may itself relay from a build with a defect.
pub const MISBEHAVIOUR_MAX: u32 = 8;

/// Milliseconds after which one point of misbehaviour is forgiven.
pub const MISBEHAVIOUR_FORGIVEN_MS: u64 = 60_000;

/// Items of others (entries, receipts) that a link whose peer has proved no certified key gets at
/// once. A village's day is some hundred payments: a stranger's phone takes it in one contact,
/// and whoever collects with many identities gains little beyond what one certified key gets.
pub const STRANGER_ITEMS_MAX: u32 = 1024;

/// Milliseconds after which such a link may get one more.
pub const STRANGER_ITEM_MS: u64 = 100;

/// Times a minute that such a link may have the whole core looked at. A session in which little
/// differs takes two, one in which much differs six; sessions are 15 seconds apart.
pub const STRANGER_SCANS_PER_MINUTE: u64 = 16;

/// The same for a link whose peer has proved a certified key. It has more to exchange, and a bank
/// knows whose it is; but a certified phone may be hostile too.
pub const CERTIFIED_SCANS_PER_MINUTE: u64 = 16 * STRANGER_SCANS_PER_MINUTE;

/// Authors that count as the whole core where there are fewer.
pub const SCAN_AUTHORS_MIN: u64 = 4096;

/// Entries to this device that wait for a verdict (something is missing or too early). Each keeps
/// at most 5 KB in memory and in the store.
pub const WAITING_MAX: usize = 256;

/// Undecided entries of one payer that this payee keeps records of: what the payer's window admits
/// at once. An honest payer never has more.
pub const UNDECIDED_PER_PAYER_MAX: usize = CARRY_WINDOW as usize;

/// Milliseconds after which time alone makes entries that wait be judged again.
pub const JUDGE_AGAIN_MS: u64 = 10_000;

/// Payment requests kept at once, answered and expired ones included.
pub const REQUESTS_MAX: usize = 1024;

/// Seconds that an expired request is remembered, so that a payment that comes late is answered
/// with "expired", which may be mended, and not with a signed refusal.
pub const REQUEST_KEPT_S: u32 = 7 * 24 * 3600;

/// Shared secrets kept in each of two generations: one agreement costs as much as a signature, a
/// secret 96 bytes.
pub const SHARED_SECRETS_MAX: usize = 2048;

/// Faults of banks kept as evidence. One already calls for people.
pub const FAULTS_MAX: usize = 64;

/// Items that one publish command may carry. A file of more is given in parts.
pub const PUBLISH_ITEMS_MAX: usize = 1024;

/// Payments offered again to one link when it comes up: an honest payer has fewer unanswered.
pub const OFFERS_PER_LINK_MAX: usize = 16;

/// Own items pushed to one link when a session on it has ended: entries that no core carries, and
/// receipts. The rest follows after the next session.
pub const OWN_PUSHES_MAX: usize = 128;

/// Certified peers remembered as carriers of one payment. People are shown the count; beyond this
/// it says nothing more.
pub const CARRIERS_MAX: usize = 16;

/// Milliseconds between sync sessions on one link, unless configured otherwise.
pub const SYNC_INTERVAL_MS: u64 = 15_000;

/// Milliseconds after which a payee begins a session with whoever has told it of a payment that is decided: what
/// comes with it has arrived by then, and the bank tells it no second time.
pub const ANSWER_SOON_MS: u64 = 1_000;

/// Checkpoints that a payee keeps in mind as they came on links, 11 KB each at most: a bank's news come directly behind
/// the one that explains them.
pub const TOLD_CHECKPOINTS_MAX: usize = 16;

/// How often the interval doubles at most on a link on which nothing happens.
pub const SYNC_BACKOFF_MAX: u32 = 3;

/// Milliseconds without any message after which the initiator starts a session anew.
pub const SYNC_STALL_MS: u64 = 60_000;

/// One session in this many reconciles although the fingerprints are equal, so that a collision of
/// six-byte values does not last.
pub const SYNC_FORCED_ONE_IN: u8 = 16;

/// Authors kept in memory between calls unless configured otherwise: what a busy hour asks for again and again. Each takes some
/// KB, the others are read from the store when they are asked for.
pub const RESIDENT_AUTHORS_MAX: usize = 4096;

/// Summaries of authors that one call stores after a load in full: at most some MB in one persist.
pub const SUMMARIES_PER_CALL_MAX: usize = 8192;

/// Letters that a box keeps: a large village's week. Most are half a KB.
pub const LETTERS_MAX: usize = 16_384;

/// Of those, payments of one payer that wait for their payees: two windows.
pub const LETTERS_PER_PAYER_MAX: usize = 2 * CARRY_WINDOW as usize;

/// Of those, answers of one payee: a busy shop's week.
pub const LETTERS_PER_PAYEE_MAX: usize = 2048;

/// Of those, payments whose payee the box does not know. Every page that comes is offered all of them.
pub const LETTERS_TO_WHOMEVER_MAX: usize = 64;

/// Seconds for which a box keeps a decided payment for a payee who does not come. Its bank tells it for longer.
pub const LETTER_KEPT_S: u32 = 14 * 24 * 3600;

/// The same where it does not know the payee.
pub const LETTER_TO_WHOMEVER_KEPT_S: u32 = 3 * 24 * 3600;

/// Pages that a box remembers, to ask their banks for their limits: twice a large village.
pub const VILLAGERS_MAX: usize = 4096;

/// Bytes of the items in a parcel: some two thousand payments. The next courier takes the rest.
pub const PARCEL_BYTES_MAX: usize = 1 << 20;

/// Bytes of it for payers from elsewhere: they may be a whole bank's, and a courier's network is slow.
pub const PARCEL_OTHERS_BYTES_MAX: usize = 64 * 1024;

/// Milliseconds between two parcels on one link: making one looks at every author.
pub const PARCEL_EVERY_MS: u64 = 2_000;

/// Authors that one link to a gateway follows: a large village and its visitors.
pub(crate) const FOLLOWED_PER_LINK_MAX: usize = 2 * WATCHED_MAX;

/// Authors that all links to a gateway follow together, at about 200 bytes each.
pub(crate) const FOLLOWED_MAX: usize = 1 << 20;

/// Authors that a link may follow even then, so that a few peers cannot starve the others.
pub(crate) const FOLLOWED_PER_LINK_MIN: usize = 64;

/// Keys whose grants a device asks a gateway for on one link.
pub(crate) const WATCHED_MAX: usize = VILLAGERS_MAX;

/// Keys in one such request, which then fits a message on every transport.
pub(crate) const WATCHED_PER_MESSAGE_MAX: usize = 512;

/// Seconds before a metered uplink asks again for a neighbour's grants. Limits are renewed twice a
/// day at most.
pub(crate) const WATCH_AGAIN_S: u32 = 3 * 3600;

/// Payers that one session offers to a gateway. Each takes a message, and a peer ends a session at
/// 512 messages in a turn; a scoped replica may add 256 for its outside authors.
pub(crate) const OFFERED_PAYERS_MAX: usize = 200;

/// Seconds after which an undecided payer is offered again on the same link. The gateway may have
/// had no room to follow it.
pub(crate) const OFFER_AGAIN_S: u32 = 3_600;

/// Bytes of the payments between banks that a gateway keeps for absent payees: about 60,000.
pub(crate) const UNDELIVERED_BYTES_MAX: usize = 16 << 20;

/// Seconds for which it keeps them.
pub(crate) const UNDELIVERED_KEPT_S: u32 = 3 * 24 * 3600;

/// Recent neighbours that a device remembers, to ask for their grants.
pub(crate) const NEIGHBOURS_MAX: usize = VILLAGERS_MAX + 256;

/// Age in seconds up to which a decided entry under an enrolment grant entitles its carrier to the
/// outcome: as long as a spending grant lasts with its claims.
pub(crate) const ENROLMENT_ENTRY_AGE_S: u32 = 10 * 24 * 3600;

/// Bytes of one author's entries that a metered uplink carries in a day, so that no payer can use
/// up a carrier's budget. Some fifty ordinary payments fit.
pub(crate) const CARRIED_PER_AUTHOR_BYTES_MAX: u32 = 16 * 1024;

/// Bytes that carrying one author is expected to cost: two entries, a checkpoint and a grant.
pub(crate) const CARRY_ESTIMATE_BYTES: u32 = 2048;

/// Bytes that carrying one receipt costs, with its tag both ways.
pub(crate) const RECEIPT_ESTIMATE_BYTES: u32 = 256;

/// Shortest and longest pause, in seconds, before the uplink offers unchanged entries again.
pub(crate) const CARRY_RETRY_S: (u32, u32) = (60, 6 * 3600);

/// Milliseconds that an earlier release waits for its next session, per item that it sent in the
/// last, and at most. Behind a filter its core never matches, so it sends all of it every time.
pub(crate) const BACKLOG_PAUSE_MS: (u64, u64) = (2_000, 600_000);

/// Cards of strangers that a wallet remembers until their payments arrive: one for each link.
pub(crate) const HEARD_CARDS_MAX: usize = 64;

/// Authors that a node of a named village holds, besides live alerts.
pub(crate) const VILLAGE_AUTHORS_MAX: usize = VILLAGERS_MAX;
/// Payers that one session offers to a node of another village.
pub(crate) const FOREIGN_PAYERS_MAX: usize = 128;
/// Seconds of bank time for which a node of a named village keeps receipts and guests.
pub(crate) const VILLAGE_KEPT_S: u32 = 3 * 24 * 3600;
/// Seconds for which it then refuses a receipt, so that neighbours cannot bring it back.
pub(crate) const TOMBSTONE_KEPT_S: u32 = 11 * 24 * 3600;
/// Tombstones held, at 36 bytes each: one and a half times those of a full village.
pub(crate) const TOMBSTONES_MAX: usize = 1 << 17;
/// Seconds of bank time for which a gateway keeps receipts. A rebuild needs them while claims run.
pub(crate) const GATEWAY_RECEIPTS_KEPT_S: u32 = 30 * 24 * 3600;
/// Seconds for which a link follows an author after it last handed in one of its entries.
pub(crate) const FOLLOWED_S: u32 = 24 * 3600;
/// Authors that one call ages or evicts, which bounds its duration and its writes.
pub(crate) const RETENTION_PAGE_AUTHORS: usize = 128;
/// Items in a gateway's outbox.
pub(crate) const OUTBOX_ITEMS_MAX: usize = 262_144;

/// Outputs of one call besides deletions: the items and messages of one sync turn, or what
/// publishing a full command sends to every link. A crowd adds one for each phone and item that concerns it.
pub const OUTPUTS_MAX: usize = 4 * (PUBLISH_ITEMS_MAX * LINKS_MAX + ITEMS_PER_TURN_MAX);

/// Bytes of the longest engine message besides items and session messages: an offer.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024;

const _: () = assert!(CERTIFIED_OF_EIGHT + CHOSEN_OF_EIGHT < 8);
const _: () = assert!(WAITING_MAX >= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OFFERS_PER_LINK_MAX <= UNDECIDED_PER_PAYER_MAX);
const _: () = assert!(OUTPUTS_MAX > ITEMS_PER_TURN_MAX + CACHE_OFFERS_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX > hundi_ledger::offer::OFFER_BYTES_MAX);
const _: () = assert!(MESSAGE_BYTES_MAX >= hundi_ledger::sync::MESSAGE_BYTES_MAX);
