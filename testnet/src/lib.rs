//! Test infrastructure: simulation, fault injection and benchmarks.
//!
//! - [`sim`] runs devices and banks deterministically on virtual time, and checks every step.
//! - [`faults`] kills real processes and cuts the power of their disks.
//! - [`harness`] drives the pages in real browsers.
//! - [`ble`] tests Bluetooth in an emulated machine.
//! - [`sync_peer`] tests another implementation of the sync protocol.
//! - [`mod@bench`] has the benchmarks.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bench;
pub mod ble;
pub mod faults;
pub mod harness;
pub mod heap;
pub mod sim;
pub mod sync_peer;

pub use hundi_town::{demo, page, table, town};

// Former paths.
#[doc(hidden)]
pub use {
    faults::{chaos, power_cut},
    harness::{browser, camera, counter, road, village},
};
