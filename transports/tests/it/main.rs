//! Integration tests of the transports that need no real network.
#![allow(clippy::unwrap_used, missing_docs)]

mod ble_attempt;
mod ble_conformance;
mod ble_payment;
mod ble_radio;
mod ble_scenarios;
mod ble_simulator;
mod ble_vectors;
mod code_vectors;
