//! Wallet service layer, shared by the web wallet, the Android app and laptops. It maps API
//! requests to engine commands, and engine results to responses.
//!
//! [`routes`] lists the endpoints; [`wallet`] and [`codes`] have one function for each. The caller
//! executes the commands and persists their effects before responding. [`app`] has the money rules
//! that span the device and its account, as operations that [`flow`] runs. [`money`] and [`duration`]
//! convert values to and from text for users. [`enrolment`] joins a bank, [`online`] builds the
//! requests that go to it, and [`vouchers`] verifies and signs vouchers.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod app;
pub mod cash;
pub mod codes;
pub mod cover;
pub mod duration;
pub mod enrolment;
pub mod flow;
pub mod link;
mod mail;
pub mod money;
mod multi_part;
pub mod online;
pub mod origin;
mod pager;
pub mod pasted;
pub mod payment;
mod payment_route;
mod reason;
mod receipts;
pub mod routes;
pub mod version;
pub mod village_box;
pub mod vouchers;
pub mod wallet;

pub use hundi_engine::display_name;
use thiserror::Error;

/// A wallet API error: an HTTP status, with the cause and the next step.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{detail}")]
pub struct Refusal {
    /// HTTP status: 400 for invalid input, 404 for not found, 409 for a conflict with the current
    /// state.
    pub status: u16,
    /// Human-readable message.
    pub detail: String,
    /// Stable error code, for pages that translate the message.
    pub code: Option<&'static str>,
}

impl From<Refusal> for hundi_api::Problem {
    fn from(Refusal { status, detail, code }: Refusal) -> Self {
        let (title, code) = ("refused".to_owned(), code.map(str::to_owned));
        Self { title, status, detail, code, retryable: None, params: None }
    }
}

impl From<Refusal> for hundi_api::app::WalletError {
    fn from(Refusal { status, detail, code }: Refusal) -> Self {
        let mut error = Self::default();
        (error.status, error.detail) = (status, detail);
        error.code = Some(code.unwrap_or_else(|| general_code(status)).to_owned());
        error
    }
}

/// Returns the code of a device's error that has no more specific one.
pub fn general_code(status: u16) -> &'static str {
    match status {
        401 | 403 => "unauthorized",
        404 => "not-found",
        409 => "conflict",
        500.. => "unavailable",
        _ => "invalid-request",
    }
}

impl Refusal {
    /// Creates a 400 error for an invalid request.
    pub fn input(detail: impl ToString) -> Self {
        Self { status: 400, detail: detail.to_string(), code: None }
    }

    /// Creates a 404 error for a resource that does not exist.
    pub fn missing(detail: impl ToString) -> Self {
        Self { status: 404, detail: detail.to_string(), code: None }
    }

    /// Creates a 409 error for a valid request that the current state does not allow.
    pub fn conflict(detail: impl ToString) -> Self {
        Self { status: 409, detail: detail.to_string(), code: None }
    }

    /// Creates the error for a request that requires the device to have joined a bank.
    pub fn not_joined() -> Self {
        Self::conflict("this phone has not joined a bank yet").because(Some("not-joined"))
    }

    /// Sets the stable error code.
    pub fn because(self, code: Option<&'static str>) -> Self {
        Self { code, ..self }
    }
}
