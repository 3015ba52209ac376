//! The parts of a node that the gateway also runs: the store, the daemon, the data directory, and
//! support for HTTP APIs and command lines. It embeds no web pages, so editing one does not rebuild
//! the crates that use it.
//!
//! `hundi-node` re-exports these modules, so their public items are part of its stable API.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod api;
pub mod client;
pub mod command_line;
pub mod daemon;
pub mod disk;
pub mod encryption;
pub mod help;
pub mod home;
pub mod restore_detection;
pub mod serve;
pub mod store;
pub mod telemetry;
pub mod village;
