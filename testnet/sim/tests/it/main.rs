//! Integration tests of the simulator: its invariants, its auditor, recorded seeds and its program.
#![allow(clippy::unwrap_used, missing_docs)]

mod audit;
mod invariants;
mod program;
mod restores;
mod seeds;
