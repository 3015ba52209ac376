//! The bank thread, which owns the in-memory ledger (the books), and its workers for signature
//! verification, signing, journal commits, archiving and peer-to-peer (mesh) traffic.

pub mod archiver;
pub(crate) mod cards;
pub mod handle;
pub(crate) mod high_water;
pub(crate) mod mark;
pub(crate) mod mesh;
mod own_cards;
pub(crate) mod payee_notices;
mod pipeline;
pub(crate) mod publisher;
mod signer;
pub mod task;
mod worker;
mod writer;

#[doc(hidden)]
pub use archiver as keeper;
