//! Wallet service layer, shared by the web wallet, the Android app and laptops. It maps API
//! requests to engine commands, and engine results to responses.
//!
//! [`routes`] lists the endpoints; [`wallet`] and [`codes`] have one function for each. The caller
//! executes the commands and persists their effects before responding. [`money`] and [`duration`]
//! convert values to and from text for users. [`enrolment`] joins a bank, [`online`] builds the
//! requests that go to it, and [`vouchers`] verifies and signs vouchers.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod codes;
pub mod duration;
pub mod enrolment;
pub mod link;
pub mod money;
pub mod near;
pub mod online;
pub mod origin;
mod parts;
pub mod pasted;
mod reason;
mod receipts;
pub mod routes;
mod routing;
pub mod vouchers;
pub mod wallet;

use thiserror::Error;

/// Why a request is not done: the HTTP status, and what happened and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{detail}")]
pub struct Refusal {
    /// 400 when it cannot be meant, 404 for what is not there, 409 when it cannot be done as things are.
    pub status: u16,
    /// For people.
    pub detail: String,
    /// A word for the reason that stays the same, where a page has to say it in other languages.
    pub code: Option<&'static str>,
}

impl From<Refusal> for hundi_api::Problem {
    fn from(Refusal { status, detail, code }: Refusal) -> Self {
        Self { title: "refused".to_owned(), status, detail, code: code.map(str::to_owned) }
    }
}

impl Refusal {
    /// The request cannot be meant.
    pub fn input(detail: impl ToString) -> Self {
        Self { status: 400, detail: detail.to_string(), code: None }
    }

    /// What it names is not there.
    pub fn missing(detail: impl ToString) -> Self {
        Self { status: 404, detail: detail.to_string(), code: None }
    }

    /// The request is meant, and cannot be done as things are.
    pub fn conflict(detail: impl ToString) -> Self {
        Self { status: 409, detail: detail.to_string(), code: None }
    }

    /// The request needs a device that has joined a bank.
    pub fn not_joined() -> Self {
        Self::conflict("this phone has not joined a bank yet")
    }

    /// The same, for that reason.
    pub fn because(self, code: Option<&'static str>) -> Self {
        Self { code, ..self }
    }
}
