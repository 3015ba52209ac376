//! Peer-to-peer transports for opaque messages, with no payment logic.
//!
//! A *link* is an encrypted connection that delivers whole messages in order, or closes with a
//! reason. Start with [`link`], which defines the events and errors that all transports share.
//!
//! Most of this crate is sans-IO: the caller passes in bytes, time and entropy, and sends the bytes
//! that come out. `docs/protocol/links.md` and `docs/protocol/ble.md` specify the wire formats.
//!
//! # Transports
//!
//! - [`socket`]: a link over any ordered, framed connection. `hundi-transport-websocket` runs it on
//!   WebSockets.
//! - [`ble`]: the Bluetooth Low Energy protocol. `hundi-transport-ble` has the platform drivers.
//! - [`memory`]: a deterministic simulated network, for tests.
//! - [`code`]: one-way transfer by QR code or text.
//! - [`container`]: one-way transfer by file.
//!
//! LAN and internet links are in `hundi-transport-libp2p`, to isolate its dependencies.
//!
//! # Building blocks
//!
//! A message is wrapped in a [`signal`], encrypted by the Noise [`channel`] and sent as a
//! length-prefixed [`frame`]. [`rate`] provides a token bucket, and [`limits`] explains every size
//! limit.
//!
//! # Example
//!
//! Two simulated nodes exchange a message:
//!
//! ```
//! use std::time::Duration;
//!
//! use hundi_transports::link::LinkEvent;
//! use hundi_transports::memory::{Conditions, Network};
//!
//! let at = Duration::from_secs;
//! let mut network = Network::new(1, Conditions::default());
//! let (asha, ravi) = (network.add_node(), network.add_node());
//! let link = network.connect(at(0), asha, ravi)?;
//! assert!(matches!(network.next_event(at(1), ravi), Some(LinkEvent::Up(_))));
//!
//! network.send(at(1), asha, link, b"hello")?;
//! let message = LinkEvent::Message { link, bytes: b"hello".to_vec() };
//! assert_eq!(network.next_event(at(2), ravi), Some(message));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Features
//!
//! - `drivers` (default): container file IO and the tokio adapter for [`memory`]. Disable it for
//!   browser builds.
//! - `conformance`: the test suite that every link implementation must pass.
//!
//! # Entry points for fuzzing
//!
//! Each decoder has a pure entry point that accepts arbitrary input. It must terminate, never panic
//! and stay within its memory limit:
//!
//! - [`frame::decode_all`]: a stream of frames;
//! - [`signal::decode`]: one signal;
//! - [`channel::read_arbitrary`]: handshake messages and an encrypted record;
//! - [`code::Reader::take`]: the text of a QR code;
//! - [`container::decode`]: a container file;
//! - [`ble::read_arbitrary`]: Bluetooth discovery and connection data;
//! - `hundi_transport_libp2p::opening::decode`: the opening message of a libp2p link.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod ble;
pub mod channel;
pub mod code;
#[cfg(feature = "conformance")]
pub mod conformance;
pub mod container;
pub mod frame;
pub mod limits;
pub mod link;
pub mod memory;
pub mod rate;
pub mod signal;
pub mod socket;
