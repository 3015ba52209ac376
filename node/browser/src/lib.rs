//! Browser wallet runtime: a complete device compiled to WebAssembly. A web worker owns storage,
//! clock, randomness and sockets. It passes events to [`phone::Phone`] and executes the replies in
//! order, log writes first.
//!
//! [`log`] defines the on-disk format, [`call`] the worker protocol and [`exports`] the WebAssembly
//! entry points. As on every device, `hundi-engine` decides what to sign and accept, and
//! `hundi-service` implements the wallet API.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod call;
mod device_state;
pub mod exports;
mod flows;
pub mod log;
mod memory_store;
pub mod phone;
mod routes;
