//! Business rules, one per module. Each reads the state and records events.
//!
//! Rules are never mutually recursive. A rule that unblocks another queues the change, and `again`
//! retries the pending work.

mod advance;
mod again;
pub mod archive;
mod bulletin;
pub mod checkpoint;
pub mod clearing;
mod collection;
mod contradiction;
mod cover;
mod debt;
mod fact;
pub mod fault;
mod freeze;
mod gap;
pub mod grant;
mod hold;
mod late;
mod liability;
pub mod loss;
pub mod operation;
mod receipt;
mod refund;
pub mod renewal;
pub(crate) mod returns;
pub mod rotation;
mod settle;
mod suspense;
mod told;
