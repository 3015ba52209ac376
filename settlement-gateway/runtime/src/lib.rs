//! A running bank without its business logic: keys, settings, telemetry, the threads that write the
//! books, and backup and restore.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod bank;
pub mod config;
#[cfg(any(test, feature = "conformance"))]
pub mod conformance;
pub mod keys;
pub mod recovery;
pub mod telemetry;
