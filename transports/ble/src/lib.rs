//! Bluetooth Low Energy transport.
//!
//! The sans-IO [`hundi_transports::ble::radio::Radio`] contains all protocol logic. This crate
//! executes its outputs and feeds the results back, either with BlueZ on Linux ([`start()`]) or
//! through an embedding application such as the Android app ([`hosted`]).
//!
//! The caller sends commands through a [`Handle`] and receives [`Events`]; no bluer types are
//! exposed. `docs/protocol/ble.md` specifies the profile and the radio driver contract.
#![cfg_attr(test, allow(clippy::unwrap_used))]

#[cfg(target_os = "linux")]
mod bluez;
mod config;
mod error;
mod event;
mod handle;
pub mod hosted;
mod limits;
mod pump;
mod start;

pub use config::Config;
pub use error::AdapterError;
pub use event::Event;
pub use handle::{AskError, Events, Handle};
pub use start::{StartError, start};
