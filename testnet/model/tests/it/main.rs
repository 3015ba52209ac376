//! Model checking tests: exhaustive checks of the correct models, a counterexample for every
//! injected bug, and a comparison with the real journal.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod bugs;
mod journal;
mod limits;
mod real;
mod states;
