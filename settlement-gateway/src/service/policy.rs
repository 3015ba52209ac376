//! Enforces the spending policies of delegations and guardianships (mandates), and records changes
//! to them. The endpoints are in `mandates`.

pub(crate) mod changes;
pub(crate) mod enforce;
pub(crate) mod offline_funds;
pub(crate) mod offline_review;
pub(crate) mod refusal;
pub(crate) mod via;
