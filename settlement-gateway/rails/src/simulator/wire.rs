//! Request parsing and response formatting shared by the simulated providers.

use super::account::Returned;
use super::store::{Record, Store};
use super::{Behaviour, CallKind, Webhook};
use crate::Money;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use jiff::Timestamp;
use serde_json::value::RawValue;
use serde_json::{Number, Value, json};
use std::collections::BTreeMap;

/// One provider's wire format.
pub(super) trait Dialect: Sync {
    /// Checks the request's credentials, and returns an error response if they are wrong.
    fn refuse(&self, request: &Incoming) -> Option<Response>;

    /// Builds the reply to a submission that exceeds the rate limit.
    fn too_many_requests(&self) -> Response {
        respond(429, json!({ "status": "error", "message": "Too many requests" }))
    }

    /// Returns a request's purpose, reference and amount.
    fn describe(&self, request: &Incoming) -> (CallKind, Option<String>, Option<Money>);

    /// Executes a request.
    fn serve(&self, store: &mut Store, request: &Incoming, behaviour: Behaviour) -> Response;

    /// Builds the webhook that reports a transaction's status.
    fn webhook(&self, record: &Record, secret: &str) -> Webhook;

    /// Builds the webhook that reports a refund or chargeback of a transaction.
    fn return_webhook(&self, record: &Record, _returned: &Returned, secret: &str) -> Webhook {
        self.webhook(record, secret)
    }
}

/// A request that has been read completely.
#[derive(Clone)]
pub(super) struct Incoming {
    pub(super) method: String,
    pub(super) path: String,
    pub(super) query: String,
    pub(super) headers: HeaderMap,
    pub(super) body: Vec<u8>,
    pub(super) received_at: u64,
}

impl Incoming {
    pub(super) fn route(&self) -> (&str, &str) {
        (&self.method, &self.path)
    }

    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default()
    }

    pub(super) fn parameter(&self, name: &str) -> Option<String> {
        find(self.query.as_bytes(), name)
    }

    pub(super) fn form_field(&self, name: &str) -> Option<String> {
        let is_form = self.header("content-type").starts_with("application/x-www-form-urlencoded");
        find(&self.body, name).filter(|_| is_form)
    }

    /// Returns the JSON body, or null.
    pub(super) fn json(&self) -> Value {
        let is_json = self.header("content-type").starts_with("application/json");
        serde_json::from_slice(&self.body).ok().filter(|_| is_json).unwrap_or_default()
    }

    /// Returns the body's non-empty string at a JSON pointer.
    pub(super) fn field(&self, pointer: &str) -> Option<String> {
        self.json().pointer(pointer)?.as_str().filter(|it| !it.is_empty()).map(str::to_owned)
    }

    /// Reads the body's positive `amount_minor`.
    pub(super) fn minor(&self) -> Option<u64> {
        self.json()["amount_minor"].as_u64().filter(|it| *it > 0)
    }

    /// Reads the body's `amount_minor` and `currency`.
    pub(super) fn money(&self) -> Option<Money> {
        Some(Money { currency: self.field("/currency")?, minor: self.minor()? })
    }

    /// Reads the body's positive `amount`, which is in major units.
    pub(super) fn amount(&self, currency: &str) -> Option<Money> {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_slice(&self.body).ok()?;
        let text = fields.get("amount")?.get().trim_matches('"');
        let minor = hundi_decimal::parse(text, places(currency)).ok()?;
        (minor > 0).then(|| Money { currency: currency.to_owned(), minor })
    }
}

fn find(encoded: &[u8], name: &str) -> Option<String> {
    form_urlencoded::parse(encoded).find(|(key, _)| key == name).map(|(_, it)| it.into_owned())
}

pub(super) fn respond(status: u16, body: Value) -> Response {
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    (status, axum::Json(body)).into_response()
}

pub(super) fn json_webhook(body: &Value) -> Webhook {
    let headers = vec![("content-type".to_owned(), "application/json".to_owned())];
    Webhook { query: String::new(), headers, body: body.to_string().into_bytes() }
}

/// Returns the number of minor units in a major unit.
pub(super) fn unit(currency: &str) -> u64 {
    10_u64.pow(places(currency))
}

pub(super) fn places(currency: &str) -> u32 {
    crate::decimal::exponent(currency).unwrap_or(2)
}

/// Writes an amount in major units, with all its decimal places.
pub(super) fn major_text(amount: &Money) -> String {
    hundi_decimal::format(amount.minor, places(&amount.currency))
}

/// Writes an amount in major units as a JSON number, or as a string if a number would round it.
pub(super) fn major_number(amount: &Money) -> Value {
    number(&major_text(amount))
}

/// Writes a balance as [`major_number`] does.
pub(super) fn balance_number(minor: i64, currency: &str) -> Value {
    let sign = if minor < 0 { "-" } else { "" };
    number(&format!("{sign}{}", hundi_decimal::format(minor.unsigned_abs(), places(currency))))
}

/// Writes a decimal as a JSON number, or as a string if a number would round it.
pub(super) fn number(text: &str) -> Value {
    let short =
        if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text };
    let exact = short.parse::<Number>().ok().filter(|it| it.to_string() == short);
    exact.map_or_else(|| Value::from(short), Value::Number)
}

/// Formats Unix seconds in UTC.
pub(super) fn format_time(seconds: u64, format: &str) -> String {
    let time = Timestamp::from_second(seconds.cast_signed()).unwrap_or(Timestamp::MAX);
    time.strftime(format).to_string()
}
