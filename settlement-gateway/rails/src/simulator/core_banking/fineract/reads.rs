//! The simulated Fineract's `GET` routes.

use super::{error, read_date};
use crate::Direction;
use crate::simulator::core_banking::books::{
    Account, Books, Command, Line, Outcome, Transfer, Work,
};
use crate::simulator::wire::{Incoming, balance_number, major_number, places, respond};
use axum::response::Response;
use jiff::civil::Date;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Maximum rows per page.
const PAGE_SIZE_MAX: usize = 200;

pub(super) fn serve(books: &Books, path: &[&str], request: &Incoming) -> Response {
    let period = match period(request) {
        Ok(period) => period,
        Err(problem) => return error(400, "validation.msg.invalid.date.format", &problem),
    };
    let found = match path {
        ["search"] => Some(search(books, request)),
        ["savingsaccounts", id] => id.parse().ok().and_then(|id| account(books, id)),
        ["savingsaccounts", id, "transactions", "search"] => {
            id.parse().ok().map(|id| transactions(books, id, &period, request))
        }
        ["savingsaccounts", id, "transactions", "template"] => {
            let found = id.parse().ok().and_then(|id| books.account(id));
            found.map(|it| json!({ "date": date(books.business_date()), "currency": currency(it) }))
        }
        ["audits"] => Some(audits(books, request)),
        ["businessdate"] => {
            Some(json!([{ "type": "BUSINESS_DATE", "date": date(books.business_date()) }]))
        }
        ["configurations"] => {
            let setting = json!({ "name": "enable-business-date", "enabled": true });
            Some(json!({ "globalConfiguration": [setting] }))
        }
        ["glaccounts"] => {
            let all = books.codes.iter().zip(1..);
            Some(all.map(|(code, id): (_, u64)| json!({ "id": id, "glCode": code })).collect())
        }
        ["journalentries"] => Some(journal(books, &period, request)),
        ["journalentries", id] => {
            let id = id.parse().ok().filter(|it| (1..=books.lines.len()).contains(it));
            id.map(|id| line(books, id, &running_balances(books, request), request))
        }
        _ => None,
    };
    match found {
        Some(body) => respond(200, body),
        None => error(404, "error.msg.resource.not.found", "The resource does not exist."),
    }
}

fn date(date: Date) -> Value {
    json!([date.year(), date.month(), date.day()])
}

fn number(request: &Incoming, name: &str) -> Option<usize> {
    request.parameter(name)?.parse().ok()
}

fn is_set(request: &Incoming, name: &str) -> bool {
    request.parameter(name).is_some_and(|it| it == "true")
}

fn period(request: &Incoming) -> Result<RangeInclusive<Date>, String> {
    let [locale, format] =
        ["locale", "dateFormat"].map(|it| request.parameter(it).unwrap_or_default());
    let read = |name: &str, default: Date| {
        request.parameter(name).map_or(Ok(default), |it| read_date(&it, &locale, &format))
    };
    Ok(read("fromDate", Date::MIN)?..=read("toDate", Date::MAX)?)
}

fn limit(request: &Incoming) -> usize {
    number(request, "limit").unwrap_or(PAGE_SIZE_MAX).clamp(1, PAGE_SIZE_MAX)
}

fn page<T>(request: &Incoming, rows: &[T], render: impl Fn(&T) -> Value) -> Value {
    let items = rows.iter().skip(number(request, "offset").unwrap_or(0)).take(limit(request));
    json!({ "totalFilteredRecords": rows.len(), "pageItems": Value::from_iter(items.map(render)) })
}

fn search(books: &Books, request: &Incoming) -> Value {
    let found = request.parameter("query").and_then(|it| books.account_id(&it).zip(Some(it)));
    Value::from_iter(found.map(
        |(id, number)| json!({ "entityId": id, "entityAccountNo": number, "entityType": "SAVING" }),
    ))
}

fn account(books: &Books, id: usize) -> Option<Value> {
    let account = books.account(id)?;
    Some(json!({
        "id": id,
        "accountNo": account.number,
        "depositType": { "id": 100 },
        "clientName": account.name,
        "status": { "id": 300, "active": true },
        "subStatus": { "block": account.is_blocked },
        "currency": currency(account),
        "summary": { "accountBalance": major_number(&account.balance) },
    }))
}

fn currency(account: &Account) -> Value {
    let code = &account.balance.currency;
    let places = if account.multiple.is_some() { 0 } else { places(code) };
    json!({ "code": code, "decimalPlaces": places, "inMultiplesOf": account.multiple })
}

fn payment_details(transfer: &Transfer) -> Value {
    json!({ "paymentType": { "id": transfer.payment_type }, "receiptNumber": transfer.reference })
}

/// Lists an account's commands, newest first.
fn commands(books: &Books, account: usize) -> impl Iterator<Item = &Command> {
    let ids = books.account(account).into_iter().flat_map(|it| it.commands.iter().rev());
    ids.map(|id| books.command(*id))
}

fn transactions(
    books: &Books,
    account: usize,
    period: &RangeInclusive<Date>,
    request: &Incoming,
) -> Value {
    let rows = Vec::from_iter(commands(books, account).filter_map(|command| {
        let Work::Transfer(transfer) = &command.work else { return None };
        let is_booked = matches!(command.outcome, Outcome::Done | Outcome::Undone);
        (is_booked && period.contains(&transfer.date)).then_some((command, transfer))
    }));
    // Here alone, the offset counts pages.
    let rows_on_page = rows.chunks(limit(request)).nth(number(request, "offset").unwrap_or(0));
    let content = rows_on_page.into_iter().flatten().map(|(command, transfer)| {
        json!({
            "id": command.id,
            "transactionType": { "id": if transfer.direction == Direction::In { 2 } else { 1 } },
            "accountId": account,
            "date": date(transfer.date),
            "currency": { "code": transfer.amount.currency },
            "amount": major_number(&transfer.amount),
            "paymentDetailData": payment_details(transfer),
            "reversed": command.outcome == Outcome::Undone,
        })
    });
    json!({ "total": rows.len(), "content": Value::from_iter(content) })
}

/// Lists commands, newest first. A row shows no idempotency key, and a filter by state is ignored.
fn audits(books: &Books, request: &Incoming) -> Value {
    let mut rows = match number(request, "savingsAccountId") {
        Some(account) => Vec::from_iter(commands(books, account)),
        None => Vec::from_iter(books.commands.iter().rev()),
    };
    let action = request.parameter("actionName");
    rows.retain(|command| action.as_ref().is_none_or(|it| it == command.action));
    let mut body = page(request, &rows, |command| {
        let (state, is_decided) = match command.outcome {
            Outcome::Done | Outcome::Undone => ("Processed", true),
            Outcome::Waiting => ("Awaiting Approval", false),
            Outcome::Rejected => ("Rejected", true),
            Outcome::Failed(_) => ("Error", false),
        };
        json!({
            "id": command.id,
            "actionName": command.action,
            "madeOnDate": command.made_at.saturating_mul(1_000),
            "checker": (command.needs_checker && is_decided).then_some("checker"),
            "processingResult": (!books.is_old_fineract).then_some(state),
            "commandAsJson": is_set(request, "includeJson").then_some(&command.body),
        })
    });
    // On PostgreSQL, Fineract counts only the page.
    body["totalFilteredRecords"] = json!(body["pageItems"].as_array().map(Vec::len));
    if is_set(request, "paged") { body } else { body["pageItems"].take() }
}

/// Returns the running balance by line ID, as a job at midnight leaves it: for the lines booked
/// before today, in the order of their dates, and across currencies.
fn running_balances(books: &Books, request: &Incoming) -> BTreeMap<usize, i64> {
    if !is_set(request, "runningBalance") {
        return BTreeMap::new();
    }
    let midnight = books.now() / 86_400 * 86_400;
    let mut lines = Vec::from_iter((1..).zip(&books.lines).filter(|it| it.1.booked_at < midnight));
    lines.sort_by_key(|it| it.1.date);
    let mut sums: BTreeMap<&str, i64> = BTreeMap::new();
    let mut balances = BTreeMap::new();
    for (id, line) in lines {
        let sum = sums.entry(&line.code).or_default();
        *sum = sum.saturating_add(line.credit_minor);
        balances.insert(id, *sum);
    }
    balances
}

fn work<'a>(books: &'a Books, line: &Line) -> Option<&'a Work> {
    line.command.map(|id| &books.command(id).work)
}

fn journal(books: &Books, period: &RangeInclusive<Date>, request: &Incoming) -> Value {
    let code = number(request, "glAccountId").map(|id| books.codes.get(id.wrapping_sub(1)));
    let only_manual = is_set(request, "manualEntriesOnly");
    let mut ids = Vec::from_iter((1..=books.lines.len()).filter(|id| {
        let line = &books.lines[id - 1];
        let is_manual = !matches!(work(books, line), Some(Work::Transfer(_)));
        code.is_none_or(|it| it == Some(&line.code))
            && period.contains(&line.date)
            && (is_manual || !only_manual)
    }));
    if request.parameter("orderBy").is_none() {
        ids.sort_by_key(|id| books.lines[id - 1].date);
    } else if request.parameter("sortOrder").is_some_and(|it| it == "DESC") {
        ids.reverse();
    }
    let balances = running_balances(books, request);
    page(request, &ids, |id| line(books, *id, &balances, request))
}

/// Writes a line. Every ledger account is a liability.
fn line(books: &Books, id: usize, balances: &BTreeMap<usize, i64>, request: &Incoming) -> Value {
    let line = &books.lines[id - 1];
    let command = line.command.unwrap_or(0);
    let mut row = json!({
        "id": id,
        "glAccountCode": line.code,
        "glAccountType": { "id": 2 },
        "transactionDate": date(line.date),
        "entryType": { "id": if line.credit_minor > 0 { 1 } else { 2 } },
        "amount": balance_number(line.credit_minor.saturating_abs(), &line.currency),
        "currency": { "code": line.currency },
        "transactionId": format!("J{command}"),
        "manualEntry": true,
        // Undoing a savings transaction adds opposite lines, and marks none.
        "reversed": false,
    });
    match work(books, line) {
        Some(Work::Transfer(transfer)) => {
            row["transactionId"] = json!(format!("S{command}"));
            row["manualEntry"] = json!(false);
            row["entityId"] = json!(transfer.account);
            if is_set(request, "transactionDetails") {
                row["transactionDetails"] = json!({ "paymentDetails": payment_details(transfer) });
            }
        }
        Some(Work::Entry(entry)) => row["referenceNumber"] = json!(entry.reference),
        _ => {}
    }
    if is_set(request, "runningBalance") {
        let balance = balances.get(&id).copied();
        row["runningBalanceComputed"] = json!(balance.is_some());
        row["organizationRunningBalance"] = balance_number(balance.unwrap_or(0), &line.currency);
    }
    row
}
