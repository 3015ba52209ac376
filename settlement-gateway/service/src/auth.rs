//! Authentication of staff, customers and API clients.

pub mod api_keys;
pub mod bearer;
pub mod customer_login;
pub mod issuers;
pub mod passkeys;
pub mod passwords;
pub mod recent_login;
pub mod staff;
pub mod staff_login;
