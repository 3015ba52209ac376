//! Limits on the memory that a peer or an imported file can consume.
//!
//! Compile-time assertions at the end of the file check the relations between them. Limits specific
//! to libp2p are in that crate's `limits` module.

/// Maximum size of a message on any link, in bytes.
///
/// A sync message batches many records. At BLE speeds (tens of kilobytes per second) 63 KiB takes
/// about a second, and a longer message would delay those behind it. It leaves 1 KiB of a two-byte
/// length's range for the tag and headers of lower layers.
pub const MESSAGE_BYTES_MAX: usize = 63 * 1024;

/// Maximum size of a frame's plaintext (a signal), in bytes: a message plus its kind byte.
pub const SIGNAL_BYTES_MAX: usize = MESSAGE_BYTES_MAX + 1;

/// Encryption overhead per record, in bytes: the ChaCha20-Poly1305 tag.
pub const SEAL_BYTES: usize = 16;

/// Maximum size of a frame body, in bytes: the largest plaintext plus its encryption overhead.
pub const FRAME_BYTES_MAX: usize = SIGNAL_BYTES_MAX + SEAL_BYTES;

/// Size of a frame's length prefix, in bytes.
pub const FRAME_PREFIX_BYTES: usize = 2;

/// Maximum size of a handshake message, in bytes, as the Noise specification sets it.
pub const HANDSHAKE_BYTES_MAX: usize = 65_535;

/// Maximum payload of a handshake message, in bytes. A payment with its spending grant and
/// certificates is below 4 KiB; the rest is headroom. The handshake adds at most 96 bytes.
pub const HANDSHAKE_PAYLOAD_BYTES_MAX: usize = 32 * 1024;

/// Number of messages after which each direction of a secure channel rekeys. A key extracted from
/// memory then decrypts at most this many earlier messages. A rekey takes about a microsecond.
pub const REKEY_MESSAGES: u64 = 1 << 16;

/// Maximum number of messages per direction of a secure channel, after which the link must be
/// replaced. Far above any honest use, and safely below Noise's limit of 2^64 − 1.
pub const CHANNEL_MESSAGES_MAX: u64 = 1 << 48;

/// Maximum size of an item in a container file, in bytes. Equals the message limit.
pub const ITEM_BYTES_MAX: usize = MESSAGE_BYTES_MAX;

/// Maximum number of items in a container file. A village has only thousands of unsettled payments.
pub const FILE_ITEMS_MAX: usize = 1_000_000;

/// Maximum size of a container file, in bytes. An import reads the whole file into memory; a phone
/// can briefly spare 64 MiB, which holds 200,000 payments.
pub const FILE_BYTES_MAX: usize = 64 * 1024 * 1024;

const _: () = assert!(FRAME_BYTES_MAX + FRAME_PREFIX_BYTES <= 65_535);
const _: () = assert!(FRAME_BYTES_MAX <= HANDSHAKE_BYTES_MAX);
const _: () = assert!(HANDSHAKE_PAYLOAD_BYTES_MAX + 96 <= HANDSHAKE_BYTES_MAX);
const _: () = assert!(HANDSHAKE_PAYLOAD_BYTES_MAX + 96 <= FRAME_BYTES_MAX);
const _: () = assert!(REKEY_MESSAGES < CHANNEL_MESSAGES_MAX);
const _: () = assert!(ITEM_BYTES_MAX < FILE_BYTES_MAX);
