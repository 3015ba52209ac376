//! Tests of the provider clients against the simulators, and against canned replies in the
//! documented formats.
#![allow(clippy::unwrap_used, missing_docs)]

mod account;
mod checkout;
mod contract;
mod core_banking;
mod fineract;
mod fixtures;
mod http;
mod replies;
mod services;
