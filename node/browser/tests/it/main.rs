//! Integration tests of the browser device, with a simulated web worker, truncatable log files and
//! a mock gateway.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod codes;
mod gateway;
mod online;
mod phone;
mod recovery;
mod released;
