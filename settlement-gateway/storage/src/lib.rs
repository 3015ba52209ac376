//! Persistence: the journal, which decides who owns money, and the database for everything else.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod db;
#[cfg(any(test, feature = "conformance"))]
pub mod fixtures;
pub mod journal;
pub mod mirror;
pub mod paths;
pub mod stale_marker;
