//! Maker-checker approval of changes by staff.

pub mod change_requests;
pub mod day_limits;
pub(crate) mod maker_checker;
mod outcomes;
