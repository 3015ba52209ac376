//! Request and response types that no lower crate needs. The rules of
//! [`hundi_gateway_types::dto`] apply.

pub mod payment_links;
pub mod settlements;
