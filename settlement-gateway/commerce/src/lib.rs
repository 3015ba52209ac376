//! Merchants' orders and payment links, disputes, and vouchers.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod disputes;
pub mod dto;
pub mod orders;
pub mod vouchers;
