//! The `risk` command: measures [risk-based limits](scored_limits) and [fraud rules](fraud) on
//! synthetic customers.

pub mod fraud;
pub mod scored_limits;
