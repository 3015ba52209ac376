//! Integration tests of the ledger's public API, built as one binary.
#![allow(clippy::unwrap_used, missing_docs)]

mod adversary;
mod cache;
mod contact;
mod documents;
mod evict;
mod generate;
mod merge;
mod messages;
mod records;
mod released;
mod scopes;
mod sealing;
mod sessions;
mod signatures;
mod sync;
mod sync_limits;
mod vectors;
mod verdict;
mod world;
