//! Online payments, refunds, payment requests, split bills and sweeps.

pub mod activity;
pub mod aliases;
pub mod complaints;
pub mod contacts;
pub mod detail;
pub mod execute;
pub mod kyc_limits;
pub mod list;
pub mod new_payment;
mod online_history;
pub(crate) mod order_payment;
pub mod pay;
pub mod payees;
pub mod payment_codes;
pub mod phone_sales;
pub mod problem_reports;
pub mod receipt_codes;
pub mod refunds;
pub mod requests;
pub mod short_ids;
pub mod split_bills;
pub mod sweep_rules;
pub mod sweeps;
