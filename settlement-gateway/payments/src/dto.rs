//! Request and response types that no lower crate needs. The rules of
//! [`hundi_gateway_types::dto`] apply.

pub mod clearings;
pub mod covers;
pub mod debts;
pub mod limits;
pub mod payments;
pub mod recalls;
