//! Enforces the spending policies of delegations and guardianships (mandates), and records changes
//! to them. The endpoints are in `mandates`.

pub mod changes;
pub mod enforce;
pub(crate) mod offline_funds;
pub mod offline_review;
pub(crate) mod refusal;
pub mod via;
