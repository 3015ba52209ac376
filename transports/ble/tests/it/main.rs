//! Integration tests of the BlueZ driver without Bluetooth hardware: with no D-Bus, and against a
//! mock daemon. `hundi-testnet ble` covers real daemons and controllers.
#![allow(clippy::unwrap_used, missing_docs)]

mod absent;
mod kit;
mod mock_daemon;
