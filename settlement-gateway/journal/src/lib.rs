//! The bank's settlement core, without IO: double-entry books, payment intake, loss allocation,
//! checkpoints and freezes.
//!
//! A [`bank::Bank`] is event-sourced: [`bank::Bank::handle`] turns an [`input::Input`] into
//! [`output::Outputs`], and applying the stored events to an empty bank reproduces the state. Only
//! unfinished entries stay in memory; the rest are reloaded from the event history ([`past`]).
//! Time, randomness and keys are arguments. [`audit`] checks the invariants from the events alone.
//!
//! Protocol terms used throughout:
//!
//! - An *author* is a device key. It signs a hash-linked log of *entries*, such as payments.
//! - A *grant* is a bank-signed offline spending limit, backed by a *reserve* account.
//! - The *frontier* is the last entry up to which an author's log is fully decided.
//! - A *checkpoint* is a bank-signed statement of an author's frontier and recent outcomes.
//! - A *contradiction* is a pair of conflicting entries by one author: a double spend.
//! - A payee *waives* a payment by signing a refusal, or by accepting it from a payer that it knows
//!   to be frozen.
#![no_std]
#![cfg_attr(test, allow(clippy::unwrap_used))]

extern crate alloc;

pub mod account_refund;
pub mod advance;
pub mod audit;
pub mod bank;
pub mod books;
pub mod cover;
pub mod debt;
mod decide;
pub mod fact;
pub mod hold;
pub mod input;
mod intake;
pub mod limits;
pub mod mail;
pub mod movements;
pub mod news;
pub mod output;
pub mod past;
pub mod payments;
pub mod payout;
mod promises;
pub mod rebuild;
pub mod record;
pub mod refusal;
mod rules;
pub mod sale;
pub mod state;
pub mod statement;
pub mod tally;
mod upgrade;
pub mod verdict;
mod work;

pub use books::{account, transaction};
pub use intake::prepare;
pub use rules::{archive, checkpoint, clearing, fault, grant, loss, operation, renewal, rotation};
pub use state::{apply, event, refunds};
