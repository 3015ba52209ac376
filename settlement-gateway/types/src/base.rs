//! Utilities without business logic: clock, resource limits, IDs, name search and formatting.

pub mod account_number;
pub mod alias_handle;
pub mod bounds;
pub mod breaker;
pub mod chart;
pub mod clock;
pub mod decimal;
pub mod delegate_mark;
pub mod display_name;
pub mod drain;
pub mod error_code;
pub mod format;
pub mod general_ledger;
pub mod house;
pub mod id;
pub mod interbank;
pub mod merchant_category;
pub mod name_search;
pub mod payment_id;
pub mod policy;
pub mod recv;
pub mod redact;
pub mod rescan;
pub mod terminal_key;
pub mod text;
pub mod time_zone;
