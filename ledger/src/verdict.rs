//! Rules by which a payee accepts an offline payment, and by which a payer checks one before
//! signing it.
//!
//! The payee decides offline, from a single message. The rules for relaying a payment are in
//! [`crate::replica::Replica::apply`], and those for settling it are in the `hundi-journal` crate.

pub mod payee;
pub mod payer;
