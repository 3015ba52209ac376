//! Store limits and their rationale. Relations between them are asserted at compile time.

/// Maximum length of a subject (a key namespace), in bytes. A subject is an author ID (34) or a
/// bank number (2) plus a tag byte or two, so 64 leaves headroom.
pub const SUBJECT_BYTES_MAX: usize = 64;
/// Maximum key length, in bytes. A key is a kind, a number and a hash (at most 41), so 64 leaves
/// headroom.
pub const KEY_BYTES_MAX: usize = 64;
/// Maximum value length, in bytes. Fits the largest record sent over a link, with its envelope.
pub const VALUE_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of one batch as framed on disk, in bytes. A batch is built and checksummed in
/// memory; a phone can spare 16 MiB, which holds 250 maximum-size values.
pub const BATCH_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum size of one frame's records, in bytes. Compaction may merge a maximum-size batch with
/// the records before it.
pub(super) const FRAME_BODY_BYTES_MAX: usize = 2 * BATCH_BYTES_MAX;
/// Minimum configurable segment size, in bytes. Smaller segments would create too many files.
pub const SEGMENT_BYTES_MIN: u64 = 16 * 1024;
/// Maximum configurable segment size, in bytes. Offsets still fit in 32 bits if one batch
/// overshoots it.
pub const SEGMENT_BYTES_MAX: u64 = 1024 * 1024 * 1024;
/// Maximum number of segments: 64 TiB at the default segment size. Bounds the read of a header's
/// segment list.
pub(super) const SEGMENTS_MAX: u32 = 1024 * 1024;
/// Size, in bytes, above which an index page is split. A batch rewrites every page that it touches,
/// so this bounds write amplification for large subjects. A typical author (ten items) needs a
/// quarter of it.
pub(super) const PAGE_BYTES_MAX: usize = 2048;
/// Number of changed index pages at which replay flushes them to sled. Bounds memory use to a few
/// MiB.
pub(super) const REPLAY_PAGES_MAX: usize = 2048;
/// Maximum number of problems listed by a check or a salvage. A check still counts the rest.
pub(super) const FINDINGS_MAX: usize = 1000;

const _: () = assert!(SUBJECT_BYTES_MAX <= u8::MAX as usize && KEY_BYTES_MAX <= u8::MAX as usize);
const _: () = assert!(VALUE_BYTES_MAX + SUBJECT_BYTES_MAX + KEY_BYTES_MAX + 1024 < BATCH_BYTES_MAX);
const _: () = assert!(SEGMENT_BYTES_MAX + 2 * (FRAME_BODY_BYTES_MAX as u64) < u32::MAX as u64);
