//! Peer-to-peer transports for opaque messages, with no payment logic.
//!
//! This page shows how to connect an embedded node to its peers, with an existing transport or your
//! own. `docs/protocol/links.md` and `docs/protocol/ble.md` specify the wire formats.
//!
//! # The model
//!
//! A *link* is an encrypted connection that delivers whole messages in order, or closes with a
//! reason. Every transport reports its links as [`link::LinkEvent`]s, which your code passes to the
//! engine of `hundi-engine`:
//!
//! | Link event | Engine input | Meaning |
//! | --- | --- | --- |
//! | `Up` | `LinkUp` | The handshake completed. Both ends have the same handshake hash. |
//! | `Message` | `Message` | A complete message arrived. |
//! | `Down` | `LinkDown` | The link closed, and its id is never reused. |
//!
//! In the other direction, your code sends the engine's messages by link id. Each transport numbers
//! its own links, so a node with several transports must map them to distinct engine ids. A
//! successful send means that the message is queued, not that it was delivered.
//!
//! Most of this crate is sans-IO: the caller passes in bytes, time and entropy, and sends the bytes
//! that come out.
//!
//! # Using a transport
//!
//! - [`socket`]: a link over any ordered, framed connection. `hundi-transport-websocket` runs it on
//!   WebSockets.
//! - [`ble`]: the Bluetooth Low Energy protocol. `hundi-transport-ble` has the platform drivers.
//! - [`code`]: one-way transfer by QR code or text.
//! - [`container`]: one-way transfer by file.
//!
//! LAN and internet links are in `hundi-transport-libp2p`, to isolate its dependencies.
//!
//! # Implementing a transport
//!
//! If your connection delivers frames reliably and in order, [`socket::End`] adds the handshake and
//! encryption. You transfer the frames, and run the keep-alive and idle timers:
//!
//! ```
//! use hundi_transports::socket::{End, Event};
//!
//! // Real code passes 32 fresh, secret random bytes for each end of each link.
//! let (mut client, first) = End::initiate(b"network tag", [1; 32]);
//! let mut server = End::respond(b"network tag", [2; 32]);
//!
//! let second = server.take(&first).reply.ok_or("no second frame")?;
//! let at_client = client.take(&second);
//! let at_server = server.take(&at_client.reply.ok_or("no third frame")?);
//! assert!(matches!(at_client.event, Some(Event::Up(_))));
//! assert_eq!(at_client.event, at_server.event, "both ends have the same handshake hash");
//!
//! let frame = client.message(b"hello").ok_or("the link is not up")?;
//! assert_eq!(server.take(&frame).event, Some(Event::Message(b"hello".to_vec())));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The layers are also available separately. A message is wrapped in a [`signal`], encrypted by the
//! Noise [`channel`] and, on a byte stream, sent as a length-prefixed [`frame`]. [`rate`] provides
//! a token bucket, and [`limits`] explains every size limit.
//!
//! # Running the conformance suite
//!
//! The suite checks ordering, size limits, back-pressure, closing, cut connections and corrupt
//! input. Enable the `conformance` feature in your dev-dependencies, and implement
//! [`link::Endpoint`] for your transport. Then implement `conformance::Rig`, which creates the
//! endpoints, connects them and injects faults. `transports/websocket/tests/it/main.rs` has an
//! example.
//!
//! In a test binary, `conformance_tests!(MyRig)` generates one test for each check. For a rig
//! without real IO, `conformance_tests!(paused MyRig)` uses tokio's paused clock. For TCP
//! transports, `conformance::proxy` injects the faults.
//!
//! # Features
//!
//! - `drivers` (default): container file IO. Disable it for browser builds.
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
pub mod rate;
pub mod signal;
pub mod socket;
