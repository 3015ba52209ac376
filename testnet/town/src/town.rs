//! Local cluster harness. [`paths`] locates the binaries, [`process`] runs them, and [`responses`]
//! models their API responses. [`world`] connects a gateway and devices, [`disk`] injects storage
//! faults, [`tcp_proxy`] cuts connections, and [`postgres`] runs a temporary database. A run prints
//! [`progress`] and ends in a [`report`] of its [expectations](expect).

pub(crate) mod cover;
pub mod disk;
pub mod expect;
pub mod postgres;
pub mod progress;
pub mod report;
pub mod tcp_proxy;
pub mod world;

pub use hundi_kit::{process, responses, watchdog};
pub use hundi_programs as paths;
