//! libp2p transport for LAN and internet links.
//!
//! An owner task runs the swarm: TCP, Noise, Yamux, identify, optional mDNS, gossipsub, and a
//! stream protocol with one long-lived link per pair of peers. Each start generates a new identity.
//! The caller (the *driver*) sends commands through a [`Handle`] and receives [`Events`]; no libp2p
//! types are exposed. Payloads are opaque, and the driver decides which gossip to forward.
//!
//! [`opening::decode`] is the fuzzing entry point for the opening handshake. Those for frames and
//! signals are in `hundi-transports`. `docs/protocol/links.md` specifies the wire formats.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod address;
mod behaviour;
mod config;
mod counters;
mod event;
mod gate;
mod handle;
pub mod limits;
mod links;
mod listed;
pub mod opening;
mod owner;
mod start;
mod targets;
mod task;

pub use config::{Config, ReachList, StartError};
pub use event::{Acceptance, DialError, Event, MessageId, PublishError, SetReachError};
pub use handle::{Events, Handle};
pub use limits::Limits;
pub use start::start;
