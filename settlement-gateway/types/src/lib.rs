//! Types that all of the gateway's crates share: the clock, bounds, ids and error codes in `base`, and
//! the HTTP APIs' requests and responses in `dto`.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod base;
pub mod dto;
