//! An independent, read-only implementation of `docs/protocol/protocol.md`.
//!
//! This crate depends on no other hundi crate. It was written from the specification, to show that
//! the specification is complete and to check the other crates' output. It creates no records and
//! settles no payments.
//!
//! - [`records`] decodes every record.
//! - [`signatures`] verifies that a record was signed by the right key.
//! - [`contradiction`] detects conflicting entry headers.
//! - [`sealing`] decrypts entry bodies and receipts.
//! - [`sync`] parses sync messages and computes the values that peers compare.
//! - [`run`] checks a whole test run against the system invariants, using the observations recorded
//!   in [`facts`].
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod books;
pub mod contradiction;
mod core;
mod decoded;
mod decrypt;
pub mod facts;
pub mod hashes;
mod intake;
mod read;
pub mod records;
mod rules;
pub mod run;
pub mod sealing;
pub mod signatures;
pub mod sync;

pub use read::Refused;
