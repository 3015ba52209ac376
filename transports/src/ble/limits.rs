//! Resource limits and timeouts of the BLE protocol, each with its rationale.
//! `docs/protocol/ble.md` lists those that other implementations need.

use crate::limits::{FRAME_BYTES_MAX, FRAME_PREFIX_BYTES, MESSAGE_BYTES_MAX};

/// Smallest fragment size limit of a connection, in bytes: the default ATT MTU of 23 minus the
/// 3-byte ATT header.
pub const FRAGMENT_BYTES_MIN: usize = 20;

/// Maximum fragment size, in bytes, reached on an L2CAP channel. GATT fragments are limited to 512,
/// the maximum attribute size.
pub const FRAGMENT_BYTES_MAX: usize = 2_048;

/// Maximum number of fragments in flight per direction. At an MTU of 185 and a 90 ms round trip
/// this gives 64 kB/s, about such a phone's capacity. A payment's first message (9 fragments) fits
/// in one window.
pub const WINDOW_FRAGMENTS: u64 = 32;

/// Number of received fragments that triggers an immediate acknowledgement. A quarter of the
/// window, so that delayed acknowledgements never stall the sender.
pub const ACK_FRAGMENTS: u64 = WINDOW_FRAGMENTS / 4;

/// Maximum delay of an acknowledgement while it waits to be piggybacked on data. Up to two
/// connection intervals (30 ms each), and well below the minimum retransmission timeout.
pub const ACK_DELAY_MS: u64 = 60;

/// Reordering threshold: a fragment counts as lost once a fragment sent this many transmissions
/// later is acknowledged. Enhanced ATT spreads fragments over up to five bearers, which reorders
/// them by less.
pub const OVERTAKEN_MAX: u64 = 8;

/// Retransmission timeout before a round trip has been measured. A phone may start with a 50 ms
/// connection interval and skip several events.
pub const RESEND_FIRST_MS: u64 = 1_000;

/// Minimum retransmission timeout: the acknowledgement delay plus four 30 ms connection intervals,
/// with a margin for a busy phone.
pub const RESEND_MIN_MS: u64 = 250;

/// Maximum retransmission timeout. It allows each fragment six attempts within the 10 s handshake
/// timeout, so at 20% loss one handshake in 300 fails. With 4 s, one in 100 would.
pub const RESEND_MAX_MS: u64 = 2_000;

/// Minimum congestion window, in fragments. With a smaller one, every round trip would wait for a
/// delayed acknowledgement.
pub const FLIGHT_MIN: u64 = ACK_FRAGMENTS;

/// Maximum size of a handshake message, and of any frame from an unconfirmed peer, in bytes. A peer
/// is confirmed once it proves that it holds its key and is not a replay. Even a payment whose bank
/// checkpoint lists 64 outcomes is below 3 KiB.
pub const OPENING_FRAME_BYTES_MAX: usize = 4_096;

/// Maximum bytes of out-of-order fragments buffered for a peer that has not yet proved that it
/// holds its key. Together with a partial frame, such a peer can occupy 8 KiB.
pub const OPENING_EARLY_BYTES_MAX: usize = 4_096;

/// Maximum payload of a payer's first handshake message, in bytes: the frame limit minus the Noise
/// IK overhead.
pub const FIRST_PAYLOAD_BYTES_MAX: usize = OPENING_FRAME_BYTES_MAX - 96;

/// Receive buffer limit, in bytes: about a second of radio traffic. The receive window closes once
/// this much in-order data is unread.
pub const INBOX_BYTES_MAX: usize = MESSAGE_BYTES_MAX;

/// Send buffer limit, in bytes, for data that has not been fragmented yet.
pub const OUTBOX_BYTES_MAX: usize = 2 * (FRAME_BYTES_MAX + FRAME_PREFIX_BYTES);

/// Timeout for completing the handshake and confirming that the peer is not a replay. A cold phone
/// needs under 1.5 s; 10 s allows for a radio that is shared with a headset.
pub const OPENING_MS: u64 = 10_000;

/// Time for which the last handshake message waits for the caller's first message, so that both are
/// sent together. A payee verifies and persists a payment in about 30 ms.
pub const ANSWER_WAIT_MS: u64 = 100;

/// Receive timeout: a link that receives no fragment for this long is closed.
pub const SILENCE_MS: u64 = 15_000;

/// Idle time after which a keep-alive is sent, so that a quiet link does not time out. It costs
/// almost no power, because the radio wakes for connection events anyway.
pub const KEEP_ALIVE_MS: u64 = 5_000;

/// Time that a closing link waits for its remaining data to be acknowledged.
pub const CLOSING_MS: u64 = 1_000;

/// Time for which a change of id and address waits for connections to end, before it cuts them. A
/// payment takes seconds, and a peripheral closes an idle link after 30 s.
pub const ROTATION_WAIT_MS: u64 = 60_000;

/// Default limit on simultaneous connections, inbound and outbound together. Phones guarantee at
/// most 7, shared with headsets and watches.
pub const CONNECTIONS_MAX: usize = 4;

/// Maximum number of devices tracked for backoff, enough for a busy market. The least recently seen
/// is evicted first.
pub const CONTACTS_MAX: usize = 256;

const _: () = assert!(WINDOW_FRAGMENTS <= 32, "an acknowledgement's bitmap has 32 bits");
const _: () = assert!(ACK_DELAY_MS + 4 * 30 < RESEND_MIN_MS);
const _: () = assert!(RESEND_MIN_MS < RESEND_FIRST_MS && RESEND_FIRST_MS < RESEND_MAX_MS);
const _: () = assert!(3 * RESEND_MAX_MS < SILENCE_MS);
const _: () = assert!(2 * KEEP_ALIVE_MS < SILENCE_MS);
const _: () = assert!(ANSWER_WAIT_MS + ACK_DELAY_MS < RESEND_MIN_MS);
const _: () = assert!(OUTBOX_BYTES_MAX > FRAME_BYTES_MAX + FRAME_PREFIX_BYTES);
const _: () = assert!(FLIGHT_MIN <= WINDOW_FRAGMENTS);
