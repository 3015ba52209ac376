//! The test kit, shared by tests, benchmarks and test networks. A [`Node`] is a bank or phone that
//! runs as a [`process`], and a [`Program`] is any other child. [`staff`] enrols customers, [`http`]
//! calls the public APIs, and [`wait`] polls for results. It imports nothing from the gateway, so
//! an edit there never rebuilds it.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod files;
pub mod http;
mod node;
mod ports;
pub mod process;
mod program;
pub mod responses;
mod sandbox;
pub mod staff;
pub mod wait;
pub mod watchdog;

pub use node::{Node, init_banks};
pub use ports::own_address;
pub use program::Program;
pub use sandbox::Sandbox;
