//! The bank's daily operations: customers, cash, maker-checker approval, reports, events and system
//! administration.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod approvals;
pub mod customers;
pub mod deposits_withdrawals;
pub mod dto;
pub mod events;
pub mod migrate;
pub mod payouts;
pub mod reports;
pub mod system;
