//! The invariant checks, one per file. Each inspects a run's observations independently and returns
//! its violations. [`crate::run`] prepares the data that they share.

pub(crate) mod advance;
pub(crate) mod bank_records;
pub(crate) mod bounds;
pub(crate) mod conservation;
pub(crate) mod convergence;
pub(crate) mod evidence;
pub(crate) mod exactly_once;
pub(crate) mod framing;
pub(crate) mod guarantee;
pub(crate) mod honest_loss;
pub(crate) mod late;
pub(crate) mod loss;
pub(crate) mod recovery;
pub(crate) mod releases;
pub(crate) mod solvency;

use crate::run::{Broken, Invariant};

/// Creates a violation of `invariant`, with a description and the ids of the items involved.
fn violation(invariant: Invariant, what: String, items: &[[u8; 32]]) -> Broken {
    Broken { invariant, what, items: items.to_vec() }
}
