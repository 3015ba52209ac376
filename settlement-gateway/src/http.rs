//! HTTP listeners. Handlers parse a request, call the service and render its response.

pub(crate) mod admin;
pub(crate) mod compat;
mod dispatch;
mod event_stream;
mod explorer;
mod extract;
mod middleware;
mod pages;
mod passkeys;
pub mod public;
mod rate_limit;
mod request_id;
