//! Test infrastructure: fault injection and benchmarks. The simulator is [`hundi_sim`].
//!
//! - [`faults`] kills real processes and simulates power cuts on their disks.
//! - [`harness`] drives the web pages in real browsers.
//! - [`ble`] tests Bluetooth in a virtual machine.
//! - [`risk`] measures scored limits and fraud rules.
//! - [`sync_peer`] is a reference peer for testing other implementations of the sync protocol.
//!
//! The benchmarks are run with `hundi-testnet bench`, and have no documented Rust API.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bench;
pub mod ble;
pub mod faults;
pub mod harness;
pub mod heap;
pub mod risk;
pub mod sync_peer;

pub use hundi_town::{demo, page, playground, town};
