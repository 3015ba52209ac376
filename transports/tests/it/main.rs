//! Integration tests of the transports that need no real network.
#![allow(clippy::unwrap_used, missing_docs)]

mod ble_attempt;
mod ble_conformance;
mod ble_payment;
mod ble_radio;
mod ble_vectors;
mod ble_village;
mod code_vectors;
mod ether;
mod memory;
mod memory_conformance;
