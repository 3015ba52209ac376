//! A small model of the settlement rule, checked exhaustively with stateright.
//!
//! Two gateways of one bank share a journal. Two payers pay two payees, and one payer
//! double-spends. Entries reach either gateway in any order and any number of times. Each gateway's
//! clock passes the claim deadline independently, and a gateway may crash between any two steps.
//!
//! - [`cast`] defines the payers, payees and payments.
//! - [`book`] is the durable journal state, and [`rule`] the bank's decisions.
//! - [`world`] defines the state transitions, and [`properties`] what must hold.
//! - [`bug`] lists deliberate bugs, which show that each property can fail.
//!
//! Six further models cover renewal of offline limits ([`limits`]), a double spender that renews
//! its limit ([`market`]), shop cover ([`cover`]), advances ([`advance`]), shared bills in escrow
//! ([`holds`]), and replication between villages ([`villages`]).
//!
//! This crate imports no other hundi crate, so that it can disagree with the real journal. It
//! follows the design, and follows the journal where the design is silent (a double spend detected
//! too late, a reopened review). A test compares both in every reachable journal state.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod advance;
pub mod book;
pub mod bug;
pub mod cast;
pub mod cover;
pub mod holds;
pub mod limits;
pub mod market;
pub mod properties;
pub mod rule;
pub mod villages;
pub mod world;
