//! Repository lints that `rustc`, `clippy`, `rustfmt` and `cargo deny` do not cover.
//!
//! - [`arrows`]: allowed dependencies between crates.
//! - [`layers`]: import order of the gateway's modules.
//! - [`rules`]: no call cycles between the journal's rule modules.
//! - [`formats`]: no deciding code reads the journal's format.
//! - [`manifests`]: workspace inheritance in Cargo manifests.
//! - [`rust`]: `no_std` and integer-only crates, file layout and length.
//! - [`words`]: banned words and macros.
//! - [`documents`]: links, paths and test names in the documentation.
//!
//! Each check is a function from text to [`Finding`]s, so that its unit tests can show it failing.
//! `tests/it` runs all checks on the real repository.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod arrows;
pub mod documents;
mod finding;
pub mod formats;
pub mod layers;
pub mod lex;
pub mod manifests;
pub mod rules;
pub mod rust;
mod tree;
pub mod words;

pub use finding::{Finding, report};
pub use tree::{ReadError, Tree};

/// Folders of the core logic crates, which must be `no_std` and use no clock or floating point.
pub const DECIDING: [&str; 3] = ["ledger", "node/engine", "settlement-gateway/journal"];
