//! Payments that leave the bank: to member banks, and through external providers (rails).
//!
//! Internal to `hundi-gateway`: only what that crate re-exports is stable.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod dto;
pub mod external;
pub mod interbank;
