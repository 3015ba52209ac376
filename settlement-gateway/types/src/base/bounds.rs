//! Resource limits, batch sizes and timeouts, each with its rationale. They bound the memory and
//! work that clients can demand.
//!
//! The bank thread is the single thread that owns the books. A submission is an upload of signed
//! protocol records (items), such as offline payments. A checkpoint is the bank's signed statement
//! of which of a device's payments have settled.

use std::time::Duration;

/// Maximum signed records, such as offline payments, in one HTTP upload. Equal to the journal's own
/// limit.
pub const SUBMIT_ITEMS_MAX: usize = hundi_journal::limits::ITEMS_PER_SUBMISSION_MAX;

/// Maximum size of one HTTP upload of signed records: room for [`SUBMIT_ITEMS_MAX`] records at 1.5
/// times the size of a payment.
pub const SUBMIT_BYTES_MAX: usize = 4 << 20;

/// Maximum total size of payment uploads in flight, including queued ones. Uploading needs no
/// authentication, so this and [`IN_FLIGHT_ITEMS_MAX`] bound the memory that anonymous clients can
/// use.
pub const IN_FLIGHT_BYTES_MAX: usize = ANONYMOUS_BYTES_MAX + 2 * SUBMIT_BYTES_MAX;

/// The part of [`IN_FLIGHT_BYTES_MAX`] that uploads without a valid token can hold.
pub const ANONYMOUS_BYTES_MAX: usize = 64 << 20;

/// Minimum size that a payment upload counts for in the memory budget, to cover its
/// connection buffers. This caps concurrent anonymous uploads at 1,024.
pub const SUBMIT_BYTES_MIN: usize = 64 << 10;

/// Maximum decoded records, such as offline payments, in memory across all HTTP uploads, at about 1
/// KB each. Further uploads wait.
pub const IN_FLIGHT_ITEMS_MAX: usize = 64 << 10;

/// Timeout for one payment upload, from first byte to response. It allows for slow links, but stops
/// idle clients from holding capacity.
pub const SUBMIT_TIME_MAX: Duration = Duration::from_secs(30);

/// Maximum length of a payment's memo, in characters.
pub const MEMO_CHARS_MAX: usize = 140;

/// Maximum body size of ordinary JSON requests, which have only a few fields.
pub const JSON_BYTES_MAX: usize = 64 * 1024;

/// Capacity of the request queue of the thread that owns the books. Senders wait when it is full.
pub const REQUESTS_MAX: usize = 256;

/// Initial backoff before retrying an unavailable journal store.
pub const RELOAD_PAUSE_MIN: Duration = Duration::from_millis(100);
/// Maximum backoff between retries of an unavailable journal store.
pub const RELOAD_PAUSE_MAX: Duration = Duration::from_secs(2);

/// Uploads are grouped for signature verification, and a group is closed once it has at least this
/// many signed records. At most four groups are in memory: one being collected, [`PIPELINE_DEPTH`]
/// being verified and one being applied to the ledger.
pub const GROUP_ITEMS_MAX: usize = 16_384;

/// Minimum signed records in a group of uploads for its signatures to be verified while the
/// previous group is applied. Smaller groups verify faster than a disk write, so overlapping gains
/// little.
pub const PIPELINE_ITEMS_MIN: usize = 64;

/// Number of upload groups in or awaiting signature verification while another is applied to the
/// ledger. With only one, the verifying threads and the ledger thread would keep waiting for each
/// other.
pub const PIPELINE_DEPTH: usize = 2;

/// Number of pending events that triggers an early write to a shared journal, so that slow writes
/// overlap with processing the rest of the batch. A batch of 1,000 payments is written in about
/// four parts.
pub const EARLY_WRITE_EVENTS: usize = 256;

/// Queue capacity of each signature verification thread. Each group of uploads in the pipeline
/// sends it one chunk, so the pipeline depth is enough.
pub const WORKER_QUEUE_MAX: usize = PIPELINE_DEPTH;

/// Maximum event batches queued for the journal writer, which commits them together. Request
/// processing blocks when the queue is full.
pub const WRITER_QUEUE_MAX: usize = 4;

/// Settlement confirmations (checkpoints) signed in one go while no requests are waiting. A request
/// that arrives meanwhile is delayed by 2 to 3 ms.
pub const CHECKPOINTS_WHEN_IDLE: usize = 64;

/// Under load, the bank signs one settlement confirmation (checkpoint) per this many journal
/// events. One checkpoint covers all of a device's payments, so signing keeps up if each payer
/// makes at least this many payments every [`CHECKPOINT_SECONDS_MAX`] seconds.
///
/// For each second that signing is overdue, the number of events per checkpoint drops by one, to a
/// minimum of one. That always keeps up, because an event needs at most one new checkpoint.
pub const EVENTS_PER_CHECKPOINT: u64 = 4;

/// Minimum number of pending settlement confirmations (checkpoints) to sign with each journal
/// commit, however small. Signing them takes under 1 ms.
pub const CHECKPOINTS_PER_COMMIT_MIN: usize = 16;

/// Idle time before pending settlement confirmations (checkpoints) are signed. An active client
/// sends its next upload sooner, so one signature covers all its uploads.
pub const CHECKPOINT_IDLE_DELAY: Duration = Duration::from_millis(10);

/// Time without new journal events before pending settlement confirmations (checkpoints) are
/// signed, even if read-only queries keep arriving. Otherwise polling wallets would prevent the
/// idle time in which signing normally happens.
pub const CHECKPOINT_READ_ONLY_DELAY: Duration = Duration::from_millis(200);

/// Seconds after which a pending settlement confirmation (checkpoint) is signed regardless of load,
/// so that the payee has it within five seconds.
pub const CHECKPOINT_SECONDS_MAX: u64 = 4;

/// Number of journal events or uploaded records at which a group commit accepts no more requests.
/// This bounds the wait of its first request, which is answered only after the commit.
pub const UNIT_EVENTS_MAX: usize = 8192;

/// Journal events held in memory before they are archived as one page, at about 1 KB each.
pub const PAGE_EVENTS: usize = 16_384;

/// Number of devices whose records the mesh node keeps in memory. It exceeds the connection limit,
/// so that the cost of a payment does not grow with the number of connections.
pub const MESH_RESIDENT_AUTHORS: usize = 20_000;

/// Size of the mesh store's index cache, in bytes: enough for the 20,000 devices kept in memory.
pub const MESH_INDEX_CACHE_BYTES: u64 = 96 << 20;

/// Minimum events between snapshots. Replaying this many at startup takes a tenth of a second.
pub const SNAPSHOT_EVENTS_MIN: usize = PAGE_EVENTS;
/// Maximum journal events between snapshots, so that replaying them fits well within a 30-second
/// failover.
pub const SNAPSHOT_EVENTS_MAX: usize = 1 << 20;

/// Bytes of a ledger snapshot that cost as much to write as one journal event. Used to save large
/// snapshots less often.
pub const SNAPSHOT_BYTES_PER_EVENT: usize = 512;
/// Between two ledger snapshots, journal events must add up to at least this many times the cost of
/// writing a snapshot.
pub const SNAPSHOT_WRITE_RATIO: usize = 4;

/// Maximum bytes in one write to the journal store. A larger commit is staged in several writes.
pub const BATCH_BYTES_MAX: usize = 12 << 20;

/// Maximum batches of bank-signed records queued for publication to the peer-to-peer network.
/// Request processing blocks when the queue is full.
pub const PUBLISH_QUEUE_MAX: usize = 64;

/// The system clock is distrusted if it is further than this ahead of the last journal event, at
/// startup or after a jump. The value allows for a weekend of downtime.
pub(crate) const CLOCK_AHEAD_SECONDS_MAX: u64 = 72 * 3_600;

/// Grace period in seconds before a clock that jumped ahead is trusted. It gives time
/// synchronisation a chance to correct the clock.
pub(crate) const CLOCK_GRACE_SECONDS: u64 = 600;

/// Maximum drift between wall time and monotonic time. A larger difference counts as a clock jump.
pub const CLOCK_DRIFT_SECONDS_MAX: u64 = 60;

/// Interval between checks for payment notifications to send to payees. Payments within one
/// interval are sent together.
pub const PAYEE_NOTICE_INTERVAL: Duration = Duration::from_millis(500);

/// Interval between checks for connected devices that need a new bank-signed name record (card).
pub const CARD_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Maximum payment notifications sent to one phone and not yet acknowledged: about 64 KB, which
/// fills one round of the peer-to-peer sync protocol.
pub const UNACKED_NOTICES_MAX: usize = 128;

/// Commit duration after which the journal store is considered unavailable: about 1,000 times the
/// latency of a healthy disk.
pub const COMMIT_STUCK: Duration = Duration::from_secs(10);

/// Total time to retry an unresponsive HSM. It covers an HSM update or a brief network fault, but
/// is short because all other requests are blocked meanwhile.
pub const HSM_RETRY_TIMEOUT: Duration = Duration::from_secs(5);

/// Delay between HSM retries.
pub const HSM_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Minimum free disk space for the journal and the gateway's peer-to-peer sync store. It exceeds
/// the size of all writes that can be pending.
pub const FREE_BYTES_MIN: u64 = 64 << 20;

/// Minimum free disk space for the operations file, the separate log from which operations are
/// recovered after a restore. It grows by a few hundred bytes per write.
pub const OPERATIONS_FREE_BYTES_MIN: u64 = 1 << 20;

/// Maximum statement lines per response, a few hundred kilobytes in total.
pub const STATEMENT_LINES_MAX: usize = 1_000;

/// Maximum length of an account name, in characters.
pub const ACCOUNT_NAME_CHARS_MAX: usize = 256;

const _: () = assert!(SUBMIT_ITEMS_MAX <= IN_FLIGHT_ITEMS_MAX);
const _: () = assert!(SUBMIT_BYTES_MAX <= ANONYMOUS_BYTES_MAX);
const _: () = assert!(BATCH_BYTES_MAX + (1 << 20) < hundi_node_runtime::store::BATCH_BYTES_MAX);
const _: () =
    assert!(hundi_journal::limits::EVENT_BYTES_MAX < hundi_node_runtime::store::VALUE_BYTES_MAX);

/// Devices checked per batch for renewal of their offline spending limit. One batch blocks other
/// ledger requests for under 1 ms.
pub const RENEWAL_BATCH_SIZE: usize = 1_000;

/// Maximum devices rechecked per periodic pass while the renewal of their offline spending limit
/// awaits funds or a deadline. This covers a million devices within minutes, using about 1% of the
/// ledger thread's time.
pub const RENEWAL_RECHECKS_MAX: usize = 20 * RENEWAL_BATCH_SIZE;

/// Rows per page in paginated database queries.
pub const DB_PAGE_ROWS: usize = 1_000;
