//! Resource limits that bound the memory, waiting time and computation that external input can
//! cause, each with its rationale.

/// Maximum items per submission, which is committed atomically. Larger batches verify no faster.
pub const ITEMS_PER_SUBMISSION_MAX: usize = 8_192;

/// Minimum items per worker thread. Smaller batches gain little from batch verification.
pub const PART_ITEMS_MIN: usize = 16;

/// Chunk size for retrying a failed signature batch. One forgery forces at most this many
/// individual checks.
pub const VERIFIED_AGAIN_TOGETHER: usize = 64;

/// Grace period after a grant's deadline for submitting payments (seven days). During it, a receipt
/// may still supply the decryption key of an entry that arrived in time.
pub const DISCLOSURE_SECONDS: u64 = 7 * 24 * 3_600;

/// Seconds that a refund waits for its original payment or for funds. It equals a grant's default
/// lifetime plus the time allowed for submitting payments, after which the original cannot arrive.
pub const REFUND_WAIT_SECONDS: u64 = 8 * 24 * 3_600;

/// Maximum rejected refunds per grant that are released before its claims end. Releases are numbered
/// in 16 bits, and a checkpoint lists fewer entries than this.
pub const EARLY_RELEASES_MAX: u16 = 1_024;

/// Maximum pending entries per author: undecrypted payments and waiting refunds. Payees submit
/// receipts with their entries, so an honest author stays near zero. This is four times the number
/// of unsettled entries that relays carry per author.
pub const UNDECIDED_PER_AUTHOR_MAX: usize = 256;

/// Maximum payments in suspense plus pending refunds per author, beyond which further payments to
/// unenrolled keys are deferred. Each is scanned when a grant's claim period ends. Payees are
/// normally enrolled, so several occur only if the journal has lost enrolments.
pub const SUSPENDED_PER_AUTHOR_MAX: usize = 1_024;

/// Maximum entries recorded for an author after its first double spend, so that one key cannot fill
/// the store. Further entries get the double-spend proof in response and are not recorded. Payments
/// that precede the conflict are exempt: they are bounded, because checkpoints stop raising
/// `carry_to`, the highest sequence number that relays carry.
pub const AFTER_PROOF_PER_AUTHOR_MAX: usize = 1_024;

/// Maximum unfinished entries per author before entries above `carry_to` (the highest sequence
/// number that relays carry) are deferred. It is doubled for entries that come next in the log.
/// Honest payees hold such entries only after a restore from backup. This is 16 times what relays
/// carry, which covers a long gap, and submitting the payee's checkpoint makes more room.
pub const BEYOND_WINDOW_PER_AUTHOR_MAX: usize = 1_024;

/// Maximum payment outcomes retained per author for listing in checkpoints. It exceeds one
/// checkpoint's capacity, so that a frequent payer can resume paying as soon as some grants' claim
/// periods end.
pub const NAMED_PER_AUTHOR_MAX: usize = 2 * hundi_ledger::limits::NAMES_MAX;

/// Maximum receipts recorded per entry, since every reload reads them all. An honest payee signs
/// one. The first refusal, and the first receipt that shows knowledge of the payer's freeze, are
/// exempt.
pub const RECEIPTS_PER_ENTRY_MAX: usize = 4;

/// Maximum receipts buffered per signer while their entries have not arrived. Sized for one
/// merchant's receipt cache.
pub const WAITING_RECEIPTS_PER_SIGNER_MAX: usize = 128;

/// Maximum buffered receipts per entry. Leaves room for the real payee beside a few impostors.
pub const WAITING_RECEIPTS_PER_ENTRY_MAX: usize = 4;

/// Number of recent checkpoint ids (per author) and bulletin (heartbeat) ids retained, to detect
/// two different records with the same version number.
pub const REMEMBERED_VERSIONS: usize = 16;

/// Checkpoint numbers skipped after rebuilding a lost journal, in case unrecovered checkpoints used
/// them. Exhausting them would take an hour of continuous payments with no checkpoint recovered.
pub const UNSEEN_CHECKPOINTS: u32 = 1_024;

/// Epochs (heartbeat numbers) skipped after a restore, in addition to those elapsed since the
/// backup. Each gateway start and each freeze uses one.
pub const UNSEEN_EPOCHS: u32 = 64;

/// Cap on the assumed age of a backup. A restore skips record numbers in proportion to that age, so
/// a clock far ahead could otherwise exhaust them.
pub const COPY_SECONDS_MAX: u64 = 366 * 24 * 3_600;

/// Maximum bank-signed records missing from the journal that are collected during one safety halt:
/// about one per device of a small bank. Any further record halts the bank again after it resumes.
pub const FAULT_RECORDS_MAX: usize = 16_384;

/// Size of each of the receipt cache's two generations, at 32 bytes per receipt. It covers a full
/// resubmission of a node's store.
pub const RECEIPTS_REMEMBERED: usize = 65_536;

/// Size of each of the shared-secret cache's two generations, for the bank and for each worker. A
/// key agreement costs more than a signature check, and a cached secret adds only 5% to a device's
/// memory.
pub const SHARED_SECRETS_MAX: usize = 262_144;

/// Maximum transactions in a decoded event. A settlement has at most two, and the reversal of a
/// converted external payment nine.
pub const TRANSACTIONS_PER_EVENT_MAX: usize = 9;

/// Maximum size of an event when decoding, in bytes: one item plus its envelope.
pub const EVENT_BYTES_MAX: usize = 2 * hundi_ledger::limits::ITEM_BYTES_MAX;

/// Maximum clearings (batches of interbank payments) signed per call. Each is an event of up to 16
/// KiB.
pub const CLEARINGS_AT_ONCE: usize = 64;

/// The percentage of the bank's double-spend guarantee for one customer that a single payee may
/// receive across all cases, so that no payee exhausts it.
pub const GUARANTEE_PER_PAYEE_PERCENT: u8 = 50;

const _: () = assert!(ITEMS_PER_SUBMISSION_MAX >= hundi_ledger::limits::CARRY_WINDOW as usize);
const _: () = assert!(
    UNDECIDED_PER_AUTHOR_MAX >= 2 * hundi_ledger::limits::CARRY_WINDOW as usize,
    "an honest window never meets the bound"
);

/// Maximum escrow holds expired per tick, so that a backlog does not stall payments.
pub const EXPIRIES_PER_TICK_MAX: usize = 1_000;

/// Maximum open debts of one account, beyond which late entries above `carry_to` are deferred. An
/// honest payee accepts no such entry. This is four times what relays carry per author.
pub(crate) const DEBTS_PER_ACCOUNT_MAX: usize = 256;

/// Maximum instalments that a payee receives before the last. Further ones are set aside, so that
/// one coin cannot circle for ever between two accounts that owe each other.
pub(crate) const INSTALMENTS_MAX: u8 = 16;

/// Maximum sequence numbers that one skip of a gap passes: over a year of a stuck wallet's renewal
/// requests.
pub(crate) const SKIPPED_MAX: u32 = 1_024;

/// The entries for which the carry window must have room while the published frontier stays before
/// a skipped gap: the smallest offline allowance.
pub(crate) const GAP_HEADROOM: u32 = 10;

/// Maximum unused grants issued to a device that never requests renewal. Six mean over a week
/// offline.
pub(crate) const UNUSED_GRANTS_MAX: usize = 6;

/// How long after its claim deadline a grant stays in memory and among the signed records. A rebuild
/// needs it for as long as phones keep its payments, which is half as long.
pub(crate) const ARCHIVED_AFTER_SECONDS: u64 = 2 * DISCLOSURE_SECONDS;

/// The number of a device's grants that are archived together, so that their terms are stored once.
pub(crate) const ARCHIVED_TOGETHER: usize = 16;

/// How long a grant waits for the rest of that batch.
pub(crate) const ARCHIVE_WAIT_SECONDS: u64 = 40 * 24 * 3_600;
