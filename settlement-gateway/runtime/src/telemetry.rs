//! Health checks, metrics and traces.

pub mod health;
mod host;
pub mod jobs;
pub(crate) mod limits;
pub mod mail_signals;
pub(crate) mod mandate_signals;
pub mod metrics;
pub mod renewal_signals;
pub mod stalls;
pub mod traces;
pub mod write_probe;
