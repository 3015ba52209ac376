//! Health checks, metrics and traces.

pub(crate) mod health;
mod host;
pub(crate) mod limits;
mod log_targets;
pub(crate) mod mandate_signals;
pub(crate) mod metrics;
pub(crate) mod renewal_signals;
pub mod traces;
pub(crate) mod write_probe;
