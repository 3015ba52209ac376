//! The client for Flutterwave's API v3: hosted checkout, payouts, banks and account names.
//!
//! Version 3 has no error codes, so refusals are recognised by their text. Any other text leaves the
//! outcome unknown.

mod account;
mod returns;

use crate::api::{self, Api, PAGES_MAX, REPORTS_MAX, Reply, mentions};
use crate::json::Json;
use crate::{
    Adapter, Balance, Bank, CallError, Destination, Direction, Endpoint, Lookup, Movement, Record,
    Report, Request, Return, Secret, Status, Submitted, WebhookError, decimal,
};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use ureq::http::Method;

const DAY: u64 = 86_400;

const DEPOSITS: &str = "/v3/transactions";
const TRANSFERS: &str = "/v3/transfers";

/// The only currency whose transfers need no more than a bank code and an account number. Others
/// need a branch code, or the name, address or phone number of the payee or sender.
const PAYOUT_CURRENCY: &str = "NGN";

/// In test mode, a transfer stays pending unless its reference ends with this.
pub(crate) const TEST_SUFFIX: &str = "_PMCK";

/// A retried transfer has the original's reference, followed by this and a number.
const RETRY: &str = "_RETRY_";

/// Maximum retries read for one transfer. Staff start each by hand.
const RETRIES_MAX: usize = 20;

const AWAITS_APPROVAL: &str = "the transfer awaits approval in Flutterwave's dashboard";

/// The prefix for a deposit's message that would otherwise read as a problem with the bank's
/// account, such as a card's "insufficient funds".
const FROM_PAYER: &str = "the payer's bank says: ";

/// Flutterwave's maximum duration of a checkout session, in minutes.
const SESSION_MINUTES_MAX: u32 = 1440;

/// Maximum length of a transfer's narration, as enforced by Flutterwave's Node SDK.
const NARRATION_CHARS_MAX: usize = 100;

/// Phrases in an error message which mean that the request may still be executed.
const IN_DOUBT: [&str; 6] = ["timeout", "time out", "timed out", "process", "pending", "progress"];

/// Phrases in an error message which mean that a transfer was refused before it was created.
const REFUSALS: [&str; 6] = [
    "is required",
    "no account number",
    "blacklisted account",
    "invalid currency",
    "below minimum",
    "account resolve failed",
];

/// Phrases that blame the bank's account. In an error message they also mean that nothing was
/// created. Flutterwave refers to the administrator when the caller's address is not whitelisted.
const ACCOUNT_PROBLEMS: [&str; 10] = [
    "contact your account administrator",
    "whitelist",
    "insufficient",
    "not enabled to make transfers",
    "not enabled for transfers",
    "wallet currently restricted",
    "secret key",
    "authorization key",
    "authorization required",
    "awaits approval",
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
/// expires. A transfer that staff retry in the dashboard is reported under its original reference.
#[derive(Debug)]
pub struct Flutterwave {
    api: Api,
    authorization: Secret,
    webhook_secret: Secret,
    is_test_mode: bool,
    own_accounts: Vec<String>,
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
            is_test_mode: secret_key.expose().starts_with("FLWSECK_TEST"),
            own_accounts: Vec::new(),
        }
    }

    /// Names the bank's own accounts, each as `NUMBER` or `BANK_CODE/NUMBER`. A transfer that staff
    /// make to one of them is a settlement, not a payment.
    #[must_use]
    pub fn with_own_accounts(self, accounts: Vec<String>) -> Self {
        let own_accounts = accounts.iter().map(|it| it.replace([' ', '-'], ""));
        Self { own_accounts: own_accounts.filter(|it| !it.is_empty()).collect(), ..self }
    }

    fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Reply, CallError> {
        self.api.get(path, query, &[("authorization", self.authorization.expose())])
    }

    fn post(&self, path: &str, body: &impl Serialize) -> Result<Reply, CallError> {
        let headers = [("authorization", self.authorization.expose())];
        self.api.send_json(Method::POST, path, &headers, body)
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
            Some(_) => Ok(self.api.rejected(&reply)),
            None => Err(self.api.unexpected(&reply)),
        }
    }

    fn transfer(&self, reference: &str, body: &Body) -> Result<Submitted, CallError> {
        let reply = self.post(TRANSFERS, body)?;
        // A transfer that fails at once comes back with status 400 and its record.
        if let Some(recorded) = reply.body["data"]["reference"].string()
            && (is_success(&reply) || reply.status == 400)
        {
            return (recorded == reference)
                .then_some(Submitted::Accepted)
                .ok_or_else(api::other_reference);
        }
        let is_refusal = |text: &str| {
            let phrases: [&[&str]; 3] = [&REFUSALS, &ACCOUNT_PROBLEMS, &NO_ACCOUNT];
            reply.status == 401 || phrases.iter().any(|it| mentions(text, it))
        };
        match error_text(&reply) {
            Some(text) if is_duplicate(&text) => Ok(Submitted::Accepted),
            Some(text) if reply.body["data"].is_null() && is_refusal(&text) => {
                Ok(self.api.rejected(&reply))
            }
            _ => Err(self.api.unexpected(&reply)),
        }
    }

    /// Fetches one payment attempt, whose field `key` must be `value`.
    fn verify(
        &self,
        path: &str,
        query: &[(&str, &str)],
        (key, value): (&str, &str),
    ) -> Result<Option<Json>, CallError> {
        let reply = self.get(path, query)?;
        if matches!(reply.status, 200 | 400 | 404)
            && reply.body["status"].text() == "error"
            && reply.body["message"].text().to_lowercase().starts_with("no transaction was found")
        {
            return Ok(None);
        }
        if !is_success(&reply) {
            return Err(self.api.unexpected(&reply));
        }
        let row = &reply.body["data"];
        if row[key].text() == value { Ok(Some(row.clone())) } else { Err(api::other_reference()) }
    }

    /// Fetches one attempt to pay a checkout.
    fn deposit(&self, reference: &str) -> Result<Option<Json>, CallError> {
        let filter = ("tx_ref", reference);
        self.verify("/v3/transactions/verify_by_reference", &[filter], filter)
    }

    /// Lists all attempts to pay the checkout of `verified`, which lie within one session of it.
    fn attempts(&self, verified: Json) -> Result<Vec<Json>, CallError> {
        let undated = || CallError::Unknown("the transaction has no date".to_owned());
        let created_at = seconds(&verified["created_at"]).ok_or_else(undated)?;
        let (from, to) = dates(created_at.saturating_sub(DAY), created_at + DAY);
        let (reference, id) = (verified["tx_ref"].text(), verified["id"].text());
        let query = [("tx_ref", reference), ("from", &from), ("to", &to)];
        let mut attempts = self.pages(DEPOSITS, &query, |it| {
            let is_news = it["id"].text() != id || rank(it) > rank(&verified);
            (it["tx_ref"].text() == reference && is_news).then(|| it.clone())
        })?;
        if attempts.iter().all(|it| it["id"].text() != id) {
            attempts.push(verified);
        }
        Ok(attempts)
    }

    fn query_deposit(&self, reference: &str) -> Result<Option<Json>, CallError> {
        match self.deposit(reference)? {
            Some(row) if status(&row) != Status::Succeeded => {
                Ok(self.attempts(row)?.into_iter().max_by_key(rank))
            }
            found => Ok(found),
        }
    }

    /// Fetches the transfer with exactly this reference, or a retry if the listing includes one.
    fn find_transfer(&self, reference: &str) -> Result<Option<Json>, CallError> {
        let rows = self.pages(TRANSFERS, &[("reference", reference)], |it| Some(it.clone()))?;
        if rows.is_empty() {
            return Ok(None);
        }
        let rows = rows.into_iter().filter(|it| {
            let other = it["reference"].text();
            other == reference || original(other) == reference
        });
        rows.max_by_key(rank).map(Some).ok_or_else(api::other_reference)
    }

    /// Fetches a transfer. If it has failed, returns the retry that determines its status.
    fn query_transfer(&self, reference: &str) -> Result<Option<Json>, CallError> {
        let mut all = Vec::from_iter(self.find_transfer(reference)?);
        // A retry can fail and be retried in turn.
        let mut next = 0;
        while next < all.len() && all.iter().all(|it| status(it) == Status::Failed) {
            if next > RETRIES_MAX {
                return Err(api::endless_listing());
            }
            for retry in self.retries(&all[next])? {
                if all.iter().all(|it| it["id"].text() != retry["id"].text()) {
                    all.push(retry);
                }
            }
            next += 1;
        }
        Ok(all.into_iter().max_by_key(rank))
    }

    fn retries(&self, transfer: &Json) -> Result<Vec<Json>, CallError> {
        let id = api::segment(transfer["id"].text());
        let reply = self.get(&format!("{TRANSFERS}/{id}/retries"), &[])?;
        if let Some(rows) = reply.body["data"].list().filter(|_| is_success(&reply)) {
            return Ok(rows.to_vec());
        }
        if !is_success(&reply) && !matches!(reply.status, 400 | 404) {
            return Err(self.api.unexpected(&reply));
        }
        // The reply for a transfer without retries is undocumented, so look for them by reference.
        let references =
            (1..=RETRIES_MAX).map(|it| format!("{}{RETRY}{it}", transfer["reference"].text()));
        let mut rows = Vec::new();
        for reference in references {
            let keep = |it: &Json| (it["reference"].text() == reference).then(|| it.clone());
            let found = self.pages(TRANSFERS, &[("reference", &reference)], keep)?;
            if found.is_empty() {
                break;
            }
            rows.extend(found);
        }
        Ok(rows)
    }

    /// Reads every page of a listing, and keeps the rows that `read` accepts. Only the listings of
    /// payments must exist.
    fn pages<T>(
        &self,
        path: &str,
        query: &[(&str, &str)],
        read: impl Fn(&Json) -> Option<T>,
    ) -> Result<Vec<T>, CallError> {
        let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
        for page in 1..=PAGES_MAX {
            let reply = self.get(path, &[query, &[("page", &page.to_string())]].concat())?;
            if reply.status == 404 && page == 1 && ![DEPOSITS, TRANSFERS].contains(&path) {
                return Ok(all);
            }
            // The wallet's statement has its rows and page count one level deeper.
            let (data, meta) = (&reply.body["data"], &reply.body["meta"]);
            let rows = data["transactions"].or(data).list().filter(|_| is_success(&reply));
            let rows = rows.ok_or_else(|| self.api.unexpected(&reply))?;
            let count_before = seen.len();
            // New payments push rows onto later pages, so a row can appear twice.
            let key = |row: &Json| {
                ["id", "tx_ref", "reference", "balance_after"].map(|it| row[it].text()).join(" ")
            };
            all.extend(rows.iter().filter(|it| seen.insert(key(it))).filter_map(&read));
            let has_advanced = seen.len() > count_before;
            let total = meta["page_info"].or(&data["page_info"])["total_pages"].text();
            let total = total.parse::<u64>().ok();
            if total.map_or(!has_advanced, |total| page >= total) {
                return Ok(all);
            }
            if !has_advanced || total > Some(PAGES_MAX) || seen.len() > REPORTS_MAX {
                break;
            }
        }
        Err(api::endless_listing())
    }

    fn record(&self, row: &Json, direction: Direction) -> Record {
        let status = status(row);
        let (reference, message, costs) = match direction {
            Direction::In => {
                let text = row["processor_response"].text();
                let prefix = if self.is_account_problem(text) { FROM_PAYER } else { "" };
                (row["tx_ref"].text(), format!("{prefix}{text}"), account::deposit_costs(row))
            }
            Direction::Out => {
                let is_set = |key: &str| matches!(row[key].text(), "1" | "true");
                let is_held = status == Status::Pending
                    && is_set("requires_approval")
                    && !is_set("is_approved");
                let text = if is_held { AWAITS_APPROVAL } else { row["complete_message"].text() };
                (
                    original(row["reference"].text()),
                    text.to_owned(),
                    (account::transfer_fee(row), None),
                )
            }
        };
        let report = Report {
            payee: None,
            reference: reference.to_owned(),
            provider_id: self.api.quote(row["id"].text()),
            status,
            amount: decimal::decode(row["amount"].text(), row["currency"].text()),
            message: self.api.quote(&message),
        };
        let (charge_minor, commission_minor) =
            if status == Status::Failed { (None, None) } else { costs };
        Record { charge_minor, commission_minor, direction: Some(direction), ..report.into() }
    }
}

impl Adapter for Flutterwave {
    fn reference(&self, id: &[u8; 16], _created_at: u64) -> String {
        let suffix = if self.is_test_mode { TEST_SUFFIX } else { "" };
        format!("hundi-{:032x}{suffix}", u128::from_be_bytes(*id))
    }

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
                if let Err(why) = self.check_service("withdrawal", &request.amount.currency) {
                    return Ok(Submitted::Rejected(why));
                }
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
        Ok(self.query_record(lookup)?.map(|it| it.report))
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        Ok(self.list_records(from, until)?.map(|all| all.into_iter().map(|it| it.report).collect()))
    }

    fn query_record(
        &self,
        Lookup { reference, direction }: &Lookup,
    ) -> Result<Option<Record>, CallError> {
        let row = match direction {
            Direction::In => self.query_deposit(reference)?,
            Direction::Out => self.query_transfer(reference)?,
        };
        Ok(row.map(|row| {
            let mut record = self.record(&row, *direction);
            record.report.reference.clone_from(reference);
            record
        }))
    }

    fn list_records(&self, from: u64, until: u64) -> Result<Option<Vec<Record>>, CallError> {
        let (from, to) = dates(from, until);
        let query = [("from", from.as_str()), ("to", &to)];
        let mut records =
            self.pages(DEPOSITS, &query, |it| Some(self.record(it, Direction::In)))?;
        records.extend(self.pages(TRANSFERS, &query, |it| {
            (!self.is_own_transfer(it)).then(|| self.record(it, Direction::Out))
        })?);
        Ok(Some(records))
    }

    fn returns(&self, lookup: &Lookup, report: &Report, _: u64) -> Result<Vec<Return>, CallError> {
        match lookup.direction {
            Direction::In => self.returns_of(&lookup.reference, report),
            // A transfer that comes back is reported as failed.
            Direction::Out => Ok(Vec::new()),
        }
    }

    fn list_returns(&self, from: u64, until: u64) -> Result<Vec<Return>, CallError> {
        self.returns_between(from, until)
    }

    fn movements(&self, from: u64, until: u64) -> Result<Vec<Movement>, CallError> {
        self.fetch_movements(from, until)
    }

    fn balances(&self) -> Result<Vec<Balance>, CallError> {
        self.fetch_balances()
    }

    fn is_account_problem(&self, message: &str) -> bool {
        !message.contains(FROM_PAYER)
            && (api::is_access_denied(message)
                || mentions(&message.to_lowercase(), &ACCOUNT_PROBLEMS))
    }

    fn check_service(&self, service: &str, currency: &str) -> Result<(), String> {
        match service {
            "deposit" => Ok(()),
            "withdrawal" if currency == PAYOUT_CURRENCY => Ok(()),
            "withdrawal" => Err(format!(
                "Flutterwave withdrawals are supported only in {PAYOUT_CURRENCY}: {currency} needs \
                 details that the gateway does not send, such as a branch code"
            )),
            _ => Err("Flutterwave supports only deposit and withdrawal".to_owned()),
        }
    }

    fn resolve_reference(&self, key: &str) -> Result<Option<String>, CallError> {
        self.resolve(key)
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
        // An account that has not enabled v3 webhooks receives `txRef` and `transfer` instead.
        let deposit = event["data"]["tx_ref"].or(&event["txRef"]).string();
        let transfer = event["data"]["reference"].or(&event["transfer"]["reference"]).string();
        let reference = deposit.or_else(|| transfer.map(|it| original(&it).to_owned()));
        Ok(reference.or_else(|| returns::webhook_key(&event)))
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
    let is_error =
        matches!(reply.status, 400 | 401 | 403) && reply.body["status"].text() == "error";
    let text = reply.body["message"].text().to_lowercase();
    let is_in_doubt = mentions(&text.replace("cannot be processed", ""), &IN_DOUBT);
    (is_error && !is_in_doubt).then_some(text)
}

fn is_duplicate(text: &str) -> bool {
    text.contains("ref") && mentions(text, &["already exists", "duplicate"])
}

/// Returns a transfer's reference without the suffixes of retries.
pub(crate) fn original(mut reference: &str) -> &str {
    while let Some((before, number)) = reference.rsplit_once(RETRY)
        && number.parse::<u32>().is_ok()
    {
        reference = before;
    }
    reference
}

/// Reads the status of a payment attempt or transfer.
fn status(row: &Json) -> Status {
    match row["status"].text().to_lowercase().as_str() {
        "successful" => Status::Succeeded,
        "failed" => Status::Failed,
        _ => Status::Pending,
    }
}

/// Orders the attempts under one reference. A successful one determines the status, or else a
/// pending one.
fn rank(row: &Json) -> (bool, bool) {
    (status(row) == Status::Succeeded, status(row) == Status::Pending)
}

/// Reads a time as Unix seconds.
fn seconds(time: &Json) -> Option<u64> {
    u64::try_from(time.text().parse::<Timestamp>().ok()?.as_second()).ok()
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
