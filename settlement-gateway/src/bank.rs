//! The thread that owns the books, and those that work for it.

pub mod handle;
pub(crate) mod high_water;
pub mod keeper;
mod pipeline;
mod signer;
pub mod task;
mod worker;
mod writer;
