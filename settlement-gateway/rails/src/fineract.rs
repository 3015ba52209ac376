//! The client for Apache Fineract, a core banking system: requests, errors, paging and accounts.
//!
//! `docs/reference/fineract.md` describes the set-up, and the behaviour that this relies on.

mod audit;
mod ledger;
mod transfers;
mod turns;

use crate::api::{self, Api, PAGES_MAX, Reply};
use crate::json::Json;
use crate::{
    Adapter, CallError, CoreAccount, CoreBanking, Endpoint, EntryOutcome, LedgerEntry, Lookup,
    Record, Report, Request, Secret, Submitted, decimal,
};
use jiff::ToSpan;
use jiff::civil::Date;
use serde::Serialize;
use std::ops::ControlFlow;
use turns::Turns;
use ureq::http::Method;

const API_PATH: &str = "/fineract-provider/api/v1";
const DATE_FORMAT: &str = "yyyy-MM-dd";
const LOCALE: &str = "en";

/// Rows per page. A journal entry, the largest row, takes under 2 kB.
const PAGE_SIZE: usize = 200;

/// The length to which Fineract pads account numbers with zeros.
const NUMBER_DIGITS: usize = 9;

/// The `depositType` of a savings account, as opposed to a fixed or recurring deposit.
const SAVINGS_DEPOSIT: &str = "100";

/// The gateway's user in Fineract, and where Fineract books its transfers.
#[derive(Clone, Debug)]
pub struct FineractSettings {
    /// The user's name.
    pub username: String,
    /// The user's password.
    pub password: Secret,
    /// The ID of the payment type that savings products map to the clearing account.
    pub payment_type: u64,
    /// The general ledger code of the clearing account.
    pub clearing_account: String,
    /// The tenant's identifier.
    pub tenant: String,
    /// The ID of the office that gets the daily entries.
    pub office: u64,
}

impl FineractSettings {
    /// Builds settings for the tenant `default` and office 1, the head office.
    pub fn new(
        username: String,
        password: Secret,
        payment_type: u64,
        clearing_account: String,
    ) -> Self {
        let tenant = "default".to_owned();
        Self { username, password, payment_type, clearing_account, tenant, office: 1 }
    }
}

/// A client for Apache Fineract, which moves money from and to savings accounts.
#[derive(Debug)]
pub struct Fineract {
    api: Api,
    authorization: Secret,
    settings: FineractSettings,
    turns: Turns,
}

impl Fineract {
    /// Builds a client. The URL may end in `/fineract-provider/api/v1`, or in the start of that.
    pub fn new(mut endpoint: Endpoint, settings: FineractSettings) -> Self {
        let url = endpoint.url.trim_end_matches('/');
        if !url.ends_with("/api/v1") {
            let starts = ["/fineract-provider/api", "/fineract-provider"];
            let host = starts.into_iter().find_map(|it| url.strip_suffix(it)).unwrap_or(url);
            endpoint.url = format!("{host}{API_PATH}");
        }
        let pair = format!("{}:{}", settings.username, settings.password.expose());
        let encoded = Secret::new(data_encoding::BASE64.encode(pair.as_bytes()));
        Self {
            api: Api::new(endpoint, &[&encoded, &settings.password]),
            authorization: Secret::new(format!("Basic {}", encoded.expose())),
            settings,
            turns: Turns::default(),
        }
    }

    fn headers(&self) -> [(&str, &str); 2] {
        [
            ("authorization", self.authorization.expose()),
            ("fineract-platform-tenantid", self.settings.tenant.as_str()),
        ]
    }

    fn get(&self, path: &str, query: &[(&str, &str)]) -> Result<Json, CallError> {
        let reply = self.api.get(path, query, &self.headers())?;
        if reply.status == 200 { Ok(reply.body) } else { Err(self.unexpected(&reply)) }
    }

    fn get_list(&self, path: &str, query: &[(&str, &str)]) -> Result<Vec<Json>, CallError> {
        match self.api.get_list(path, query, &self.headers())? {
            Reply { status: 200, body: Json::List(rows), .. } => Ok(rows),
            reply => Err(self.unexpected(&reply)),
        }
    }

    /// Sends a command. Fineract stores its outcome under `key`, even an error, and replays it.
    fn post(&self, path: &str, key: &str, body: &impl Serialize) -> Result<Reply, CallError> {
        let [authorization, tenant] = self.headers();
        let headers = [authorization, tenant, ("idempotency-key", key)];
        self.api.send_json(Method::POST, path, &headers, body)
    }

    /// Visits the rows of a listing from row `first`, until `visit` breaks. Returns the number of
    /// rows that Fineract reports for the whole listing, which can be wrong.
    fn scan(
        &self,
        path: &str,
        query: &[(&str, &str)],
        first: u64,
        mut visit: impl FnMut(&Json) -> Result<ControlFlow<()>, CallError>,
    ) -> Result<u64, CallError> {
        // The search for transactions has other field names, and its offset counts pages.
        let is_search = path.ends_with("/search");
        let (rows, total) =
            if is_search { ("content", "total") } else { ("pageItems", "totalFilteredRecords") };
        let (mut next, limit) = (first, PAGE_SIZE.to_string());
        for page in 0..PAGES_MAX {
            let offset = if is_search { page } else { next }.to_string();
            let mut query = query.to_vec();
            query.extend([("offset", offset.as_str()), ("limit", limit.as_str())]);
            query.extend([("locale", LOCALE), ("dateFormat", DATE_FORMAT)]);
            let body = self.get(path, &query)?;
            let found = body[rows].list().zip(body[total].number::<u64>());
            let (rows, total) = found.ok_or_else(|| unreadable("a listing"))?;
            for row in rows {
                if visit(row)?.is_break() {
                    return Ok(total);
                }
            }
            next = next.saturating_add(rows.len() as u64);
            if rows.is_empty() || rows.len() < PAGE_SIZE && next >= total {
                return Ok(total);
            }
        }
        Err(api::endless_listing())
    }

    /// Returns the core's business date, or `None` if the core follows the calendar. A date before
    /// `expected` may be left over from when the feature was on, so that is checked.
    fn business_date(&self, expected: Date) -> Result<Option<Date>, CallError> {
        let dates = self.get_list("/businessdate", &[])?;
        let Some(row) = dates.iter().find(|it| it["type"].text() == "BUSINESS_DATE") else {
            return Ok(None);
        };
        let date = read_date(&row["date"]).ok_or_else(|| unreadable("the business date"))?;
        if date >= expected {
            return Ok(Some(date));
        }
        let body = self.get("/configurations", &[])?;
        let mut all = body["globalConfiguration"].list().into_iter().flatten();
        let setting = all.find(|it| it["name"].text().replace('_', "-") == "enable-business-date");
        let setting = setting.ok_or_else(|| unreadable("the setting enable-business-date"))?;
        Ok(setting["enabled"].is_true().then_some(date))
    }

    /// Returns the date that Fineract gives a savings account's transaction now, by its business date
    /// or its own time zone, and the amount of which it takes multiples. `None` without the account.
    fn transfer_terms(&self, account: &str) -> Result<Option<(Date, u64)>, CallError> {
        let path = format!("/savingsaccounts/{account}/transactions/template");
        match self.api.get(&path, &[], &self.headers())? {
            Reply { status: 200, body, .. } => {
                let date = read_date(&body["date"]).ok_or_else(|| unreadable("today's date"))?;
                Ok(Some((date, read_step(&body["currency"])?)))
            }
            reply if reply.status == 404 && is_refusal(&reply) => Ok(None),
            reply => Err(self.unexpected(&reply)),
        }
    }

    /// Returns the message and code of an error, or the empty string.
    fn explain(&self, Reply { body, .. }: &Reply) -> String {
        let error = body["errors"].list().and_then(<[Json]>::first).unwrap_or(body);
        let message = error["defaultUserMessage"].or(&body["message"]);
        self.api.with_code(message.text(), error["userMessageGlobalisationCode"].text())
    }

    /// Builds the error for a reply that is neither a success nor a [refusal](is_refusal). Fineract
    /// uses status 403 for much else, so only a denial of access is marked as one.
    fn unexpected(&self, reply: &Reply) -> CallError {
        let code = reply.body["userMessageGlobalisationCode"].text();
        let is_denied = matches!(code, "" | "error.msg.not.authorized");
        let label = if reply.status == 403 && !is_denied { "status" } else { "HTTP" };
        let text = format!("unexpected reply ({label} {}): {}", reply.status, self.explain(reply));
        CallError::Unknown(text.trim_end_matches(": ").to_owned())
    }

    /// Returns the ID of the savings account with exactly this number.
    fn account_id(&self, number: &str) -> Result<Option<u64>, CallError> {
        let query = [("query", number), ("resource", "savings"), ("exactMatch", "true")];
        // Even an exact search matches external IDs, and takes `_` for any character.
        let rows = self.get_list("/search", &query)?;
        let row = rows.iter().find(|it| it["entityAccountNo"].text().eq_ignore_ascii_case(number));
        row.map(|it| it["entityId"].number().ok_or_else(|| unreadable("an account"))).transpose()
    }
}

impl Adapter for Fineract {
    fn submit(&self, request: &Request) -> Result<Submitted, CallError> {
        self.send_transfer(request)
    }

    fn query(&self, lookup: &Lookup) -> Result<Option<Report>, CallError> {
        Ok(self.find_transfer(lookup)?.map(|it| it.report))
    }

    fn list(&self, from: u64, until: u64) -> Result<Option<Vec<Report>>, CallError> {
        Ok(Some(self.list_transfers(from, until)?.into_iter().map(|it| it.report).collect()))
    }

    fn query_record(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        self.find_transfer(lookup)
    }

    fn list_records(&self, from: u64, until: u64) -> Result<Option<Vec<Record>>, CallError> {
        self.list_transfers(from, until).map(Some)
    }

    fn is_account_problem(&self, message: &str) -> bool {
        api::is_access_denied(message)
    }

    fn core_banking(&self) -> Option<&dyn CoreBanking> {
        Some(self)
    }
}

impl CoreBanking for Fineract {
    fn account(&self, number: &str) -> Result<Option<CoreAccount>, CallError> {
        // The search would take `%` for any text, and list every account.
        if number.is_empty() || number.contains('%') {
            return Ok(None);
        }
        let mut id = self.account_id(number)?;
        // People and spreadsheets leave out the leading zeros.
        let is_short = number.len() < NUMBER_DIGITS && number.bytes().all(|it| it.is_ascii_digit());
        if id.is_none() && is_short {
            id = self.account_id(&format!("{number:0>NUMBER_DIGITS$}"))?;
        }
        let Some(id) = id else { return Ok(None) };
        let body = self.get(&format!("/savingsaccounts/{id}"), &[])?;
        let text = |value: &Json| {
            value.string().map(|it| self.api.quote(&it)).ok_or_else(|| unreadable("an account"))
        };
        let blocks = ["block", "blockCredit", "blockDebit"];
        let is_blocked = blocks.into_iter().any(|it| body["subStatus"][it].is_true());
        let is_savings = matches!(body["depositType"]["id"].text(), "" | SAVINGS_DEPOSIT);
        Ok(Some(CoreAccount {
            id: id.to_string(),
            number: text(&body["accountNo"])?,
            name: text(body["clientName"].or(&body["groupName"]))?,
            currency: text(&body["currency"]["code"])?,
            is_active: body["status"]["active"].is_true() && is_savings && !is_blocked,
            step_minor: read_step(&body["currency"])?,
        }))
    }

    fn today(&self, account: &str) -> Result<Option<Date>, CallError> {
        Ok(self.transfer_terms(account)?.map(|(date, _)| date))
    }

    fn records_refusals(&self) -> bool {
        true
    }

    fn transfer_reference(&self, id: &[u8; 16], date: Date, account: &str) -> String {
        format!("{}-{account}-{:032x}", date.strftime("%y%m%d"), u128::from_be_bytes(*id))
    }

    fn post_entry(&self, entry: &LedgerEntry) -> Result<EntryOutcome, CallError> {
        self.send_entry(entry)
    }

    fn clearing_balance(&self, currency: &str) -> Result<Option<i64>, CallError> {
        self.read_clearing_balance(currency).map(Some)
    }
}

/// Whether a command broke a rule of the core. Fineract stores such an error and does not retry it,
/// so nothing is ever executed under its key.
fn is_refusal(reply: &Reply) -> bool {
    matches!(
        (reply.status, reply.body["userMessageGlobalisationCode"].text()),
        (400, "validation.msg.validation.errors.exist")
            | (403, "validation.msg.domain.rule.violation")
            | (404, "error.msg.resource.not.found")
    )
}

/// Reads the amount, in minor units, to whose multiples Fineract silently rounds a savings account's
/// transactions. `inMultiplesOf` applies only without decimals.
fn read_step(currency: &Json) -> Result<u64, CallError> {
    let step = || {
        let places: u32 = currency["decimalPlaces"].number()?;
        // No transfer is sent in an unknown currency.
        let exponent = decimal::exponent(currency["code"].text()).unwrap_or(0);
        let multiple = currency["inMultiplesOf"].number().filter(|it| places == 0 && *it > 0);
        10_u64.checked_pow(exponent.saturating_sub(places))?.checked_mul(multiple.unwrap_or(1))
    };
    step().ok_or_else(|| unreadable("an account's currency"))
}

/// Reads a date such as `[2027, 1, 31]` or `"2027-01-31"`.
fn read_date(value: &Json) -> Option<Date> {
    match value.list() {
        Some([year, month, day]) => Date::new(year.number()?, month.number()?, day.number()?).ok(),
        _ => value.text().parse().ok(),
    }
}

fn add_days(date: Date, days: i32) -> Date {
    date.saturating_add(days.days())
}

fn unreadable(what: &str) -> CallError {
    CallError::Unknown(format!("Fineract's reply about {what} lacks a valid field"))
}
