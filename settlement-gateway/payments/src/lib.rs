//! Accounts and the payments between them: online and offline payments, with their limits, risk rules,
//! spending policies and mandates.

#![allow(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod accounts;
pub mod dto;
pub mod mail;
pub mod mandates;
pub mod offline;
pub mod pay;
pub mod payments;
pub mod plugins;
pub mod policy;
pub mod risk;
pub mod view;
