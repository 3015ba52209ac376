//! Maker-checker approval of changes by staff, and the limits of API keys.

pub mod api_keys;
pub mod change_requests;
mod day_limits;
pub(crate) mod maker_checker;
mod outcomes;
