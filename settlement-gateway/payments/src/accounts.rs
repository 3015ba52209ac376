//! Accounts, cash handling and end-of-day accounting.

pub mod agents;
pub mod balance_history;
pub mod cash_slips;
pub mod day_close;
mod day_totals;
pub mod debts;
pub mod device_owners;
pub mod manage;
pub mod receipts;
mod recipients;
pub mod recovered;
pub mod reserves;
pub mod tills;
pub mod trial_balance;
