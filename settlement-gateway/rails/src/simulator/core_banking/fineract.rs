//! The simulated core behind Apache Fineract's API: authentication, routes, commands and errors.

mod reads;

use super::CoreSimulator;
use super::books::{Account, Books, Command, Outcome, Refusal, Transfer, Work};
use crate::simulator::wire::{Incoming, places, respond};
use crate::simulator::{Behaviour, Call, CallKind};
use crate::{Direction, LedgerEntry, Money};
use axum::http::HeaderValue;
use axum::response::Response;
use jiff::civil::Date;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

const PREFIX: &str = "/fineract-provider/api/v1/";
const KEY_CHARS_MAX: usize = 50;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct TransactionBody {
    transaction_date: String,
    transaction_amount: Box<RawValue>,
    payment_type_id: u64,
    #[serde(default)]
    receipt_number: String,
    #[serde(default)]
    account_number: String,
    #[serde(default)]
    note: String,
    locale: String,
    date_format: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct EntryBody {
    office_id: u64,
    currency_code: String,
    transaction_date: String,
    #[serde(default)]
    reference_number: String,
    #[serde(default)]
    comments: String,
    debits: Vec<PostingBody>,
    credits: Vec<PostingBody>,
    locale: String,
    date_format: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct PostingBody {
    gl_account_id: usize,
    amount: Box<RawValue>,
}

pub(super) fn is_for(request: &Incoming) -> bool {
    request.path.starts_with(PREFIX)
}

pub(super) fn is_transfer(request: &Incoming) -> bool {
    matches!(segments(request).as_slice(), ["savingsaccounts", _, "transactions"])
}

pub(super) fn conflict() -> Response {
    let body = json!({
        "httpStatusCode": "409",
        "defaultUserMessage": "The request met a concurrent modification.",
        "userMessageGlobalisationCode": "error.msg.platform.service.query.conflict",
    });
    respond(409, body)
}

fn segments(request: &Incoming) -> Vec<&str> {
    request.path.strip_prefix(PREFIX).unwrap_or_default().split('/').collect()
}

pub(super) fn refuse(request: &Incoming) -> Option<Response> {
    let pair = format!("{}:{}", CoreSimulator::USERNAME, CoreSimulator::PASSWORD);
    let expected = format!("Basic {}", data_encoding::BASE64.encode(pair.as_bytes()));
    if request.header("fineract-platform-tenantid") != "default" {
        Some(respond(400, json!({ "status": 400, "message": "The tenant is not valid." })))
    } else if request.header("authorization") != expected {
        Some(respond(401, json!({ "status": 401, "error": "Unauthorized" })))
    } else {
        None
    }
}

pub(super) fn describe(books: &Books, request: &Incoming) -> Call {
    let (kind, reference, amount_minor) =
        match (request.method.as_str(), segments(request).as_slice()) {
            ("POST", ["savingsaccounts", id, "transactions"]) => {
                let transfer = read_transfer(books, id, Direction::In, request).ok();
                let reference = request.field("/receiptNumber");
                (CallKind::Submit, reference, transfer.map(|it| it.amount.minor))
            }
            ("POST", _) => (CallKind::Submit, request.field("/referenceNumber"), None),
            (_, ["savingsaccounts", _, "transactions", "search"] | ["audits"]) => {
                (CallKind::Query, None, None)
            }
            (_, ["journalentries", ..]) => (CallKind::List, None, None),
            _ => (CallKind::Other, None, None),
        };
    Call { kind, reference, amount_minor }
}

pub(super) fn serve(books: &mut Books, request: &Incoming, behaviour: Behaviour) -> Response {
    let (path, command) = (segments(request), request.parameter("command"));
    let transfer =
        |id: &str, direction| read_transfer(books, id, direction, request).map(Work::Transfer);
    let (action, work) = match (request.method.as_str(), path.as_slice(), command.as_deref()) {
        ("GET", ..) => return reads::serve(books, &path, request),
        ("POST", ["savingsaccounts", id, "transactions"], Some("withdrawal")) => {
            ("WITHDRAWAL", transfer(id, Direction::In))
        }
        ("POST", ["savingsaccounts", id, "transactions"], Some("deposit")) => {
            ("DEPOSIT", transfer(id, Direction::Out))
        }
        ("POST", ["journalentries"], None) => {
            ("CREATE", read_entry(books, request).map(Work::Entry))
        }
        _ => return respond(405, json!({ "status": 405, "error": "Method Not Allowed" })),
    };
    if books.is_closing {
        let message = "A job is running, so updates are not allowed at this moment.";
        return error(503, "error.msg.sheduler.job.currently.running", message);
    }
    let key = request.header("idempotency-key");
    if key.len() > KEY_CHARS_MAX {
        return error(500, "error.msg.data.integrity.issue", "The idempotency key is too long.");
    }
    // Neither the account nor the body of a repeat is compared.
    if let Some(id) = books.keys.get(&(action, key.to_owned())).filter(|_| !key.is_empty()) {
        let command = books.command(*id);
        let mut response = match command.outcome {
            Outcome::Waiting | Outcome::Rejected => respond(425, json!({})),
            _ => answer(command),
        };
        response.headers_mut().insert("x-served-from-cache", HeaderValue::from_static("true"));
        return response;
    }
    let id = books.submit((action, key), work.unwrap_or_else(Work::Invalid), request, behaviour);
    answer(books.command(id))
}

fn answer(Command { id, work, outcome, .. }: &Command) -> Response {
    let refusal = match (outcome, work) {
        (Outcome::Failed(refusal), _) => refusal,
        (Outcome::Waiting | Outcome::Rejected, _) => {
            return respond(200, json!({ "commandId": id, "rollbackTransaction": true }));
        }
        (_, Work::Transfer(it)) => {
            return respond(
                200,
                json!({ "officeId": 1, "savingsId": it.account, "resourceId": id }),
            );
        }
        _ => return respond(200, json!({ "officeId": 1, "transactionId": format!("J{id}") })),
    };
    let (status, code) = match refusal {
        Refusal::Invalid(_) => (400, "validation.msg.invalid.parameter"),
        Refusal::UnknownAccount => (404, "error.msg.saving.account.id.invalid"),
        Refusal::Blocked => (403, "error.msg.saving.account.blocked.transaction.not.allowed"),
        Refusal::ShortBalance => {
            (403, "error.msg.savingsaccount.transaction.insufficient.account.balance")
        }
        Refusal::FutureDate if matches!(work, Work::Transfer(_)) => {
            (400, "error.msg.savingsaccount.transaction.in.the.future")
        }
        Refusal::FutureDate => (403, "error.msg.glJournalEntry.invalid.future.date"),
        Refusal::ClosedPeriod => (403, "error.msg.glJournalEntry.invalid.accounting.closed"),
        Refusal::Unbalanced => (403, "error.msg.glJournalEntry.invalid.mismatch.debits.credits"),
    };
    error(status, code, refusal.message())
}

/// Builds an error, whose outer code gives only its class.
fn error(status: u16, code: &str, message: &str) -> Response {
    let class = match status {
        400 => "validation.msg.validation.errors.exist",
        403 => "validation.msg.domain.rule.violation",
        404 => "error.msg.resource.not.found",
        503 => "error.msg.platform.service.unavailable",
        _ => "error.msg.platform.server.side.error",
    };
    let body = json!({
        "httpStatusCode": status.to_string(),
        "defaultUserMessage": "Errors contain the reason.",
        "userMessageGlobalisationCode": class,
        "errors": [{ "defaultUserMessage": message, "userMessageGlobalisationCode": code }],
    });
    respond(status, body)
}

fn read_date(text: &str, locale: &str, format: &str) -> Result<Date, String> {
    let date = Date::strptime("%Y-%m-%d", text).ok();
    let date = date.filter(|_| locale == "en" && format == "yyyy-MM-dd");
    date.ok_or_else(|| "A date needs the locale en and the dateFormat yyyy-MM-dd.".to_owned())
}

fn read_minor(amount: &RawValue, currency: &str) -> Result<u64, String> {
    let minor = hundi_decimal::parse(amount.get().trim_matches('"'), places(currency)).ok();
    minor.filter(|it| *it > 0).ok_or_else(|| "An amount must be a positive number.".to_owned())
}

fn read_transfer(
    books: &Books,
    id: &str,
    direction: Direction,
    request: &Incoming,
) -> Result<Transfer, String> {
    let body: TransactionBody =
        serde_json::from_slice(&request.body).map_err(|it| it.to_string())?;
    let texts = [(&body.receipt_number, 50), (&body.account_number, 50), (&body.note, 1_000)];
    if texts.iter().any(|(text, max)| text.chars().count() > *max) {
        return Err("A parameter exceeds its maximum length.".to_owned());
    }
    let account = id.parse().unwrap_or(0);
    // A request names no currency.
    let currency = books.account(account).map_or("INR", |it| &it.balance.currency).to_owned();
    let step = books.account(account).map_or(1, Account::step_minor);
    let minor = read_minor(&body.transaction_amount, &currency)
        .map(|it| it.saturating_add(step / 2) / step * step);
    Ok(Transfer {
        date: read_date(&body.transaction_date, &body.locale, &body.date_format)?,
        reference: body.receipt_number,
        account,
        direction,
        amount: Money { currency, minor: minor? },
        payment_type: body.payment_type_id,
    })
}

fn read_entry(books: &Books, request: &Incoming) -> Result<LedgerEntry, String> {
    let body: EntryBody = serde_json::from_slice(&request.body).map_err(|it| it.to_string())?;
    if body.office_id != 1 {
        return Err("The office does not exist.".to_owned());
    } else if body.reference_number.len() > 100 || body.comments.len() > 500 {
        return Err("A parameter exceeds its maximum length.".to_owned());
    }
    let mut lines = Vec::new();
    for (postings, sign) in [(&body.debits, 1), (&body.credits, -1)] {
        for PostingBody { gl_account_id, amount } in postings {
            let code = gl_account_id.checked_sub(1).and_then(|it| books.codes.get(it));
            let minor = i64::try_from(read_minor(amount, &body.currency_code)?).unwrap_or(i64::MAX);
            lines.push((code.ok_or("The ledger account does not exist.")?.clone(), sign * minor));
        }
    }
    let date = read_date(&body.transaction_date, &body.locale, &body.date_format)?;
    Ok(LedgerEntry::new(body.reference_number, date, body.currency_code, lines))
}
