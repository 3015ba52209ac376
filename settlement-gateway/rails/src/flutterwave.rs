//! The client for Flutterwave's API v3: hosted checkout, payouts, banks and account names.
//!
//! Version 3 has no error codes, so refusals are recognised by their text. Any other text leaves the
//! outcome unknown.

use crate::api::{self, Api, PAGES_MAX, REPORTS_MAX, Reply};
use crate::json::Json;
use crate::{
    Adapter, Bank, CallError, Destination, Direction, Endpoint, Lookup, Report, Request, Secret,
    Status, Submitted, WebhookError, decimal,
};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use ureq::http::Method;

const DAY: u64 = 86_400;

/// Flutterwave's maximum duration of a checkout session, in minutes.
const SESSION_MINUTES_MAX: u32 = 1440;

/// Maximum length of a transfer's narration, as enforced by Flutterwave's Node SDK.
const NARRATION_CHARS_MAX: usize = 100;

/// Phrases in an error message which mean that the request may still be executed.
const IN_DOUBT: [&str; 6] = ["timeout", "time out", "timed out", "process", "pending", "progress"];

/// Phrases in an error message which mean that a transfer was refused before it was created.
const REFUSALS: [&str; 10] = [
    "is required",
    "secret key required",
    "no account number",
    "blacklisted account",
    "invalid currency",
    "insufficient",
    "below minimum",
    "ip whitelisting",
    "not enabled to make transfers",
    "account resolve failed",
];

/// Phrases in an error message which mean that the bank account does not exist.
const NO_ACCOUNT: [&str; 4] =
    ["account number is invalid", "invalid account", "could not be validated", "unknown bank code"];

/// The country to use for listing banks in each currency. Currencies shared by several countries
/// are omitted.
const COUNTRIES: [(&str, &str); 10] = [
    ("EGP", "EG"),
    ("ETB", "ET"),
    ("GHS", "GH"),
    ("KES", "KE"),
    ("MWK", "MW"),
    ("NGN", "NG"),
    ("RWF", "RW"),
    ("TZS", "TZ"),
    ("UGX", "UG"),
    ("ZAR", "ZA"),
];

/// A Flutterwave account.
///
/// A checkout is unknown to [`Adapter::query`] until the customer tries to pay. It is reported as
/// failed if every attempt so far has failed, although the customer can try again until the page
/// expires.
#[derive(Debug)]
pub struct Flutterwave {
    api: Api,
    authorization: Secret,
    webhook_secret: Secret,
}

/// A request body with an exact amount.
#[derive(Serialize)]
struct Body {
    amount: Box<RawValue>,
    #[serde(flatten)]
    rest: Value,
}

impl Flutterwave {
    /// The URL for both live and test keys.
    pub const URL: &str = "https://api.flutterwave.com";

    /// Builds a client. `webhook_secret` is the dashboard's "secret hash".
    pub fn new(endpoint: Endpoint, secret_key: Secret, webhook_secret: Secret) -> Self {
        Self {
            api: Api::new(endpoint, &[&secret_key, &webhook_secret]),
            authorization: Secret::new(format!("Bearer {}", secret_key.expose())),
            webhook_secret,
        }
    }

    fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Reply, CallError> {
        self.api.get(path, query, &[("authorization", self.authorization.expose())])
    }

    fn post(&self, path: &str, body: &impl Serialize) -> Result<Reply, CallError> {
        let headers = [("authorization", self.authorization.expose())];
        self.api.send_json(Method::POST, path, &headers, body)
    }

    fn rejected(&self, reply: &Reply) -> Submitted {
        Submitted::Rejected(self.api.quote(reply.body["message"].text()))
    }

    fn open_checkout(&self, body: &Body) -> Result<Submitted, CallError> {
        let reply = self.post("/v3/payments", body)?;
        let link = reply.body["data"]["link"].text();
        let is_web =
            link.starts_with("https://") || !self.api.is_tls() && link.starts_with("http://");
        match error_text(&reply) {
            None if is_success(&reply) && is_web => Ok(Submitted::Checkout(link.to_owned())),
            Some(text) if is_duplicate(&text) => Ok(Submitted::Accepted),
            // Report a definite rejection, because nobody can pay a checkout whose link was never
            // returned.
            Some(_) => Ok(self.rejected(&reply)),
            None => Err(self.api.unexpected(&reply)),
        }
    }

    fn transfer(&self, reference: &str, body: &Body) -> Result<Submitted, CallError> {
        let reply = self.post("/v3/transfers", body)?;
        // A transfer that fails at once comes back with status 400 and its record.
        if let Some(recorded) = reply.body["data"]["reference"].string()
            && (is_success(&reply) || reply.status == 400)
        {
            return (recorded == reference)
                .then_some(Submitted::Accepted)
                .ok_or_else(api::other_reference);
        }
        let is_refusal = |text: &str| {
            reply.status == 401 || mentions(text, &REFUSALS) || mentions(text, &NO_ACCOUNT)
        };
        match error_text(&reply) {
            Some(text) if is_duplicate(&text) => Ok(Submitted::Accepted),
            Some(text) if reply.body["data"].is_null() && is_refusal(&text) => {
                Ok(self.rejected(&reply))
            }
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    fn query_charge(&self, reference: &str) -> Result<Option<Report>, CallError> {
        let reply = self.get("/v3/transactions/verify_by_reference", &[("tx_ref", reference)])?;
        if matches!(reply.status, 200 | 400 | 404)
            && reply.body["status"].text() == "error"
            && reply.body["message"].text().to_lowercase().starts_with("no transaction was found")
        {
            return Ok(None);
        }
        if !is_success(&reply) {
            return Err(self.api.unexpected(&reply));
        }
        let verified = self.report(&reply.body["data"], Direction::In);
        if verified.reference != reference {
            return Err(api::other_reference());
        }
        if verified.status == Status::Succeeded {
            return Ok(Some(verified));
        }
        // Flutterwave's verify call returns only one payment attempt, so list the others, which lie
        // within one checkout session of it.
        let created_at = reply.body["data"]["created_at"].text().parse::<Timestamp>().ok();
        let created_at = created_at.and_then(|it| u64::try_from(it.as_second()).ok());
        let created_at = created_at.ok_or_else(|| self.api.unexpected(&reply))?;
        let (from, to) = dates(created_at.saturating_sub(DAY), created_at + DAY);
        let query = [("tx_ref", reference), ("from", &from), ("to", &to)];
        let mut attempts = self.pages(Direction::In, &query)?;
        attempts.push(verified);
        decisive(attempts, reference).map(Some)
    }

    /// Reads every page of a listing.
    fn pages(
        &self,
        direction: Direction,
        query: &[(&str, &str)],
    ) -> Result<Vec<Report>, CallError> {
        let path = if direction == Direction::In { "/v3/transactions" } else { "/v3/transfers" };
        let (mut reports, mut seen) = (Vec::new(), BTreeSet::new());
        for page in 1..=PAGES_MAX {
            let reply = self.get(path, &[query, &[("page", &page.to_string())]].concat())?;
            let rows = reply.body["data"].list().filter(|_| is_success(&reply));
            let rows = rows.ok_or_else(|| self.api.unexpected(&reply))?;
            let count_before = reports.len();
            // New payments push rows onto later pages, so a row can appear twice.
            let read = rows.iter().map(|it| self.report(it, direction));
            reports.extend(
                read.filter(|it| seen.insert((it.provider_id.clone(), it.reference.clone()))),
            );
            let has_advanced = reports.len() > count_before;
            let total = reply.body["meta"]["page_info"]["total_pages"].text().parse::<u64>().ok();
            if total.map_or(!has_advanced, |total| page >= total) {
                return Ok(reports);
            }
            if !has_advanced || total > Some(PAGES_MAX) || reports.len() > REPORTS_MAX {
                break;
            }
        }
        Err(api::endless_listing())
    }

    fn report(&self, row: &Json, direction: Direction) -> Report {
        let (reference, message) = match direction {
            Direction::In => ("tx_ref", "processor_response"),
            Direction::Out => ("reference", "complete_message"),
        };
        Report {
            payee: None,
            reference: row[reference].text().to_owned(),
            provider_id: self.api.quote(row["id"].text()),
            status: match row["status"].text().to_lowercase().as_str() {
                "successful" => Status::Succeeded,
                "failed" => Status::Failed,
                _ => Status::Pending,
            },
            amount: decimal::decode(row["amount"].text(), row["currency"].text()),
            message: self.api.quote(row[message].text()),
        }
    }
}

impl Adapter for Flutterwave {
    fn submit(&self, request: &Request) -> Result<Submitted, CallError> {
        let Some(amount) = decimal::encode(&request.amount) else {
            return Ok(Submitted::Rejected("the currency is unknown".to_owned()));
        };
        let narration: String = request.narration.chars().take(NARRATION_CHARS_MAX).collect();
        match &request.destination {
            Destination::Checkout { email, name, return_url, valid_minutes } => {
                let minutes = (*valid_minutes).clamp(1, SESSION_MINUTES_MAX);
                let rest = json!({
                    "tx_ref": request.reference,
                    "currency": request.amount.currency,
                    "redirect_url": return_url,
                    "customer": { "email": email, "name": name },
                    "customizations": { "description": narration },
                    // Send the session duration in both places, because known integrations disagree
                    // on where it belongs.
                    "session_duration": minutes,
                    "configurations": { "session_duration": minutes },
                });
                self.open_checkout(&Body { amount, rest })
            }
            Destination::BankAccount { bank, account } => {
                let rest = json!({
                    "reference": request.reference,
                    "currency": request.amount.currency,
                    "debit_currency": request.amount.currency,
                    "account_bank": bank,
                    "account_number": account,
                    "narration": narration,
                });
                self.transfer(&request.reference, &Body { amount, rest })
            }
            _ => Ok(Submitted::Rejected("Flutterwave cannot pay this destination".to_owned())),
        }
    }

    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError> {
        if lookup.direction == Direction::In {
            return self.query_charge(&lookup.reference);
        }
        let transfers = self.pages(Direction::Out, &[("reference", &lookup.reference)])?;
        if transfers.is_empty() {
            Ok(None)
        } else {
            decisive(transfers, &lookup.reference).map(Some)
        }
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        let (from, to) = dates(from, until);
        let query = [("from", from.as_str()), ("to", &to)];
        let mut reports = self.pages(Direction::In, &query)?;
        reports.extend(self.pages(Direction::Out, &query)?);
        Ok(Some(reports))
    }

    fn verify_webhook(
        &self,
        header: &dyn Fn(&str) -> Option<String>,
        body: &[u8],
    ) -> Result<Option<String>, WebhookError> {
        if !self.webhook_secret.matches(header("verif-hash").as_deref()) {
            return Err(WebhookError::Unauthenticated);
        }
        let event = Json::parse(body).ok_or(WebhookError::Malformed)?;
        let current = event["data"]["tx_ref"].or(&event["data"]["reference"]);
        // An account that has not enabled v3 webhooks receives the older format.
        Ok(current.or(&event["txRef"]).or(&event["transfer"]["reference"]).string())
    }

    fn banks(&self, currency: &str) -> Result<Vec<Bank>, CallError> {
        let Some((_, country)) = COUNTRIES.iter().find(|(it, _)| *it == currency) else {
            return Ok(Vec::new());
        };
        let reply = self.get(&format!("/v3/banks/{country}"), &[])?;
        let banks = api::read_banks(&reply.body["data"]).filter(|_| is_success(&reply));
        banks.ok_or_else(|| self.api.unexpected(&reply))
    }

    fn account_name(&self, bank: &str, account: &str) -> Result<Option<String>, CallError> {
        let body = json!({ "account_bank": bank, "account_number": account });
        let reply = self.post("/v3/accounts/resolve", &body)?;
        match reply.body["data"]["account_name"].string() {
            Some(name) if is_success(&reply) => Ok(Some(self.api.quote(&name))),
            _ if reply.status == 400
                && error_text(&reply).is_some_and(|it| mentions(&it, &NO_ACCOUNT)) =>
            {
                Ok(None)
            }
            _ => Err(self.api.unexpected(&reply)),
        }
    }
}

fn is_success(reply: &Reply) -> bool {
    matches!(reply.status, 200 | 201) && reply.body["status"].text() == "success"
}

/// Returns the lower-case text of a client error, unless it leaves the outcome in doubt.
fn error_text(reply: &Reply) -> Option<String> {
    let is_error = matches!(reply.status, 400 | 401) && reply.body["status"].text() == "error";
    let text = reply.body["message"].text().to_lowercase();
    (is_error && !mentions(&text, &IN_DOUBT)).then_some(text)
}

fn is_duplicate(text: &str) -> bool {
    text.contains("ref") && mentions(text, &["already exists", "duplicate"])
}

fn mentions(text: &str, phrases: &[&str]) -> bool {
    phrases.iter().any(|it| text.contains(it))
}

/// Picks the payment attempt that determines a reference's status, preferring successful over
/// pending over failed.
fn decisive(attempts: Vec<Report>, reference: &str) -> Result<Report, CallError> {
    let rank = |it: &Report| (it.status == Status::Succeeded, it.status == Status::Pending);
    let attempts = attempts.into_iter().filter(|it| it.reference == reference);
    attempts.max_by_key(rank).ok_or_else(api::other_reference)
}

/// Returns a date range that covers `from..until` in any time zone, whether or not the API includes
/// the end date.
fn dates(from: u64, until: u64) -> (String, String) {
    let date = |seconds: u64| {
        let time = i64::try_from(seconds).ok().and_then(|it| Timestamp::from_second(it).ok());
        time.unwrap_or(Timestamp::MAX).strftime("%Y-%m-%d").to_string()
    };
    (date(from.saturating_sub(DAY / 2)), date(until.saturating_add(DAY + DAY / 2)))
}
