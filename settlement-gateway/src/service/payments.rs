//! Online payments, refunds, payment requests, split bills and sweeps.

pub(crate) mod activity;
pub(crate) mod aliases;
pub(crate) mod cleared;
pub(crate) mod complaints;
pub(crate) mod contacts;
pub(crate) mod detail;
pub(crate) mod execute;
pub(crate) mod kyc_limits;
pub(crate) mod list;
pub(crate) mod new_payment;
mod online_history;
pub(crate) mod order_payment;
pub(crate) mod pay;
pub(crate) mod payees;
pub(crate) mod payment_codes;
pub(crate) mod phone_sales;
pub(crate) mod problem_reports;
pub(crate) mod receipt_codes;
pub(crate) mod refunds;
pub(crate) mod requests;
pub(crate) mod split_bills;
pub(crate) mod sweep_rules;
pub(crate) mod sweeps;
