//! The bank thread, which owns the in-memory ledger (the books), and its workers for signature
//! verification, signing, journal commits, archiving and peer-to-peer (mesh) traffic.

pub mod archiver;
pub mod cards;
pub mod follower;
pub mod handle;
pub mod high_water;
pub mod mark;
pub mod mesh;
mod own_cards;
pub mod payee_notices;
mod pipeline;
pub mod publisher;
mod signer;
pub mod task;
mod worker;
mod writer;
