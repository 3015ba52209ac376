//! Payments that leave the bank: to member banks, and through external providers (rails).

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod dto;
pub mod external;
pub mod interbank;
