//! Bill-splitting groups: members and bills in a shared, end-to-end encrypted document.
//!
//! A [`Group`] is one phone's replica. It applies [`edit::Edit`]s, produces a [`view::View`] and
//! synchronises through a relay ([`hundi_engine::board`]). It reads no clock or random source and
//! moves no money; the bank does that. It is a separate WebAssembly module, so a wallet without
//! groups does not load Automerge. See docs/guides/groups.md.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action;
mod balances;
mod collection;
mod document;
pub mod edit;
#[cfg(target_family = "wasm")]
mod exports;
mod former;
mod group;
mod history;
mod legacy;
pub mod page;
mod participants;
mod people;
mod sealing;
mod settlement;
pub mod split;
#[cfg(test)]
mod tests;
pub mod view;

pub use group::{Group, Invitation, Person, Refusal, SyncOutcome, Trouble};
