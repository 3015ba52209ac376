//! Request and response types that no lower crate needs. The rules of
//! [`hundi_gateway_types::dto`] apply.

pub mod clock;
pub mod crashes;
pub mod journal;
pub mod members;
pub mod monthly_report;
pub mod payouts;
pub mod restores;
pub mod sandbox;
pub mod upgrade;
