//! Transfers, which Fineract knows as withdrawals from and deposits to savings accounts.

use super::audit::State;
use super::ledger::Line;
use super::{DATE_FORMAT, Fineract, LOCALE, add_days, is_refusal, unreadable};
use crate::{
    CallError, Direction, LinkedAccount, Lookup, Money, Record, Report, Request, Status, Submitted,
    decimal,
};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// Maximum length of a receipt number, an idempotency key and a payment's account number.
const FIELD_CHARS_MAX: usize = 50;
const NOTE_CHARS_MAX: usize = 200;

/// How far a transaction's date may be before its reference's date. A query searches that far back.
const LAG_DAYS_MAX: i32 = 31;

const UNDONE: &str = "undone in the core";

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Transaction<'a> {
    transaction_date: String,
    transaction_amount: Box<RawValue>,
    payment_type_id: u64,
    receipt_number: &'a str,
    account_number: String,
    note: String,
    locale: &'a str,
    date_format: &'a str,
}

/// What a reference of the form `YYMMDD-ACCOUNT-ID` says.
struct Key<'a> {
    date: Date,
    account: &'a str,
}

impl<'a> Key<'a> {
    fn of(reference: &'a str) -> Option<Self> {
        let (date, rest) = reference.split_once('-')?;
        let (account, id) = rest.split_once('-')?;
        let is_digits = |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
        let is_id = id.len() == 32 && id.bytes().all(|it| it.is_ascii_hexdigit());
        let fits = date.len() == 6 && reference.len() <= FIELD_CHARS_MAX;
        if !(fits && is_id && is_digits(date) && is_digits(account)) {
            return None;
        }
        Some(Self { date: format!("20{date}").parse().ok()?, account })
    }

    fn path(&self, direction: Direction) -> String {
        let command = action(direction).to_ascii_lowercase();
        format!("/savingsaccounts/{}/transactions?command={command}", self.account)
    }
}

impl Fineract {
    pub(super) fn send_transfer(&self, request: &Request) -> Result<Submitted, CallError> {
        let rejected = |why: &str| Ok(Submitted::Rejected(why.to_owned()));
        let Some(linked) = LinkedAccount::of(&request.destination) else {
            return rejected("Fineract pays only from and to linked savings accounts");
        };
        let Some(key) = Key::of(&request.reference).filter(|it| it.account == linked.id) else {
            return rejected("the link has no Fineract account ID of up to 10 digits: link again");
        };
        let Some(amount) = decimal::encode(&request.amount) else {
            return rejected("the currency is not in ISO 4217");
        };
        // A date after the business date would be refused, and that refusal replayed for good.
        let Some((date, step_minor)) = self.transfer_terms(key.account)? else {
            return rejected("Fineract has no such savings account: link again");
        };
        if !request.amount.minor.is_multiple_of(step_minor) {
            return rejected("the savings product would round this amount");
        }
        if date < add_days(key.date, -LAG_DAYS_MAX) {
            let problem = format!("Fineract's business date is still {date}: advance it");
            return Err(CallError::NotSent(problem));
        }
        let body = Transaction {
            transaction_date: date.to_string(),
            transaction_amount: amount,
            payment_type_id: self.settings.payment_type,
            receipt_number: &request.reference,
            account_number: linked.customer.chars().take(FIELD_CHARS_MAX).collect(),
            note: request.narration.chars().take(NOTE_CHARS_MAX).collect(),
            locale: LOCALE,
            date_format: DATE_FORMAT,
        };
        let _turn = self.turns.take(key.account, &request.reference);
        let reply = self.post(&key.path(linked.direction), &request.reference, &body)?;
        let is_stored = !reply.body["resourceId"].or(&reply.body["commandId"]).is_null();
        match reply.status {
            200 if is_stored => Ok(Submitted::Accepted),
            425 => Ok(Submitted::Accepted),
            _ if is_refusal(&reply) => Ok(Submitted::Rejected(self.explain(&reply))),
            _ => Err(self.unexpected(&reply)),
        }
    }

    pub(super) fn find_transfer(&self, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        let Some(key) = Key::of(&lookup.reference) else { return Ok(None) };
        match self.find_transaction(&key, &lookup.reference)? {
            Some(record) => Ok(Some(record)),
            None => self.find_unexecuted(&key, lookup),
        }
    }

    fn find_transaction(&self, key: &Key, reference: &str) -> Result<Option<Record>, CallError> {
        let path = format!("/savingsaccounts/{}/transactions/search", key.account);
        let first = add_days(key.date, -LAG_DAYS_MAX).to_string();
        let mut found = None;
        self.scan(&path, &[("fromDate", &first)], 0, |row| {
            let direction = match row["transactionType"]["id"].text() {
                _ if row["paymentDetailData"]["receiptNumber"].text() != reference => None,
                "1" => Some(Direction::Out),
                "2" => Some(Direction::In),
                "" => return Err(unreadable("a transaction")),
                _ => None,
            };
            let Some(direction) = direction else { return Ok(ControlFlow::Continue(())) };
            let is_reversed = row["reversed"].is_true();
            let amount = decimal::decode(row["amount"].text(), row["currency"]["code"].text());
            let id = format!("S{}", self.api.quote(row["id"].text()));
            found = Some(record(reference, id, direction, amount, executed(is_reversed)));
            // When it recalculates an overdraft, Fineract reverses a transaction and books a copy.
            Ok(if is_reversed { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        Ok(found)
    }

    /// Looks in the audit log for a transfer that had no transaction a moment ago.
    fn find_unexecuted(&self, key: &Key, lookup: &Lookup) -> Result<Option<Record>, CallError> {
        let Lookup { reference, direction } = lookup;
        let filter = [
            ("actionName", action(*direction)),
            ("entityName", "SAVINGSACCOUNT"),
            ("savingsAccountId", key.account),
        ];
        let field = ("receiptNumber", reference.as_str());
        let commands = self.find_commands(&filter, field, key.date)?;
        let Some(command) = commands.first() else { return Ok(None) };
        let outcome = match self.state_of(command, &key.path(*direction), Some(reference))? {
            State::Failed(why) => (Status::Failed, why),
            State::Open(why) => (Status::Pending, why),
            // The next query finds its transaction.
            State::Executed => (Status::Pending, "is being processed in the core".to_owned()),
        };
        let account = self.get(&format!("/savingsaccounts/{}", key.account), &[]);
        let amount = account.ok().and_then(|it| {
            decimal::decode(command.body["transactionAmount"].text(), it["currency"]["code"].text())
        });
        Ok(Some(record(reference, format!("C{}", command.id), *direction, amount, outcome)))
    }

    /// Lists the transactions of the gateway's payment type from the clearing account's journal.
    pub(super) fn list_transfers(&self, from: u64, until: u64) -> Result<Vec<Record>, CallError> {
        // The core's time zone is unknown, so take the period's dates in every zone.
        let day = |seconds: u64, hours: i8| {
            let time = i64::try_from(seconds).ok().and_then(|it| Timestamp::from_second(it).ok());
            Offset::constant(hours).to_datetime(time.unwrap_or(Timestamp::MAX)).date()
        };
        let (first, last) = (day(from, -12), day(until, 14));
        let first = self.business_date(first)?.map_or(first, |it| it.min(first));
        let mut transactions: BTreeMap<String, Vec<Line>> = BTreeMap::new();
        for line in self.clearing_lines(first, last)? {
            if !line.is_manual && line.payment_type == Some(self.settings.payment_type) {
                transactions.entry(line.transaction.clone()).or_default().push(line);
            }
        }
        let mut records: Vec<Record> = transactions.values().filter_map(|it| sum_up(it)).collect();
        // A reversed transaction counts only if no copy has replaced it.
        let rank = |it: &Record| (it.report.reference.clone(), it.report.status == Status::Failed);
        records.sort_by_cached_key(rank);
        records.dedup_by(|later, earlier| rank(later) == (earlier.report.reference.clone(), true));
        Ok(records)
    }
}

/// Describes a transaction by its lines in the clearing account, oldest first. An overdraft splits
/// its amount into two lines, and undoing it adds the opposite lines under the same date.
fn sum_up(lines: &[Line]) -> Option<Record> {
    let first = lines.first()?;
    let is_ours = first.transaction.starts_with('S')
        && Key::of(&first.receipt).is_some_and(|it| it.account == first.entity);
    let foreign = format!("fineract-{}", first.transaction);
    let reference = if is_ours { &first.receipt } else { &foreign };
    let is_reversed = lines.iter().any(|it| it.is_credit != first.is_credit);
    let mut own = lines.iter().filter(|it| it.is_credit == first.is_credit);
    let minor = own.try_fold(0_u64, |sum, it| {
        sum.checked_add(decimal::decode(&it.amount, &it.currency)?.minor)
    });
    let amount = minor.map(|minor| Money { currency: first.currency.clone(), minor });
    let direction = if first.is_credit { Direction::In } else { Direction::Out };
    Some(record(reference, first.transaction.clone(), direction, amount, executed(is_reversed)))
}

fn action(direction: Direction) -> &'static str {
    match direction {
        Direction::In => "WITHDRAWAL",
        Direction::Out => "DEPOSIT",
    }
}

fn executed(is_reversed: bool) -> (Status, String) {
    if is_reversed {
        (Status::Failed, UNDONE.to_owned())
    } else {
        (Status::Succeeded, String::new())
    }
}

/// Builds a record without a charge: a withdrawal fee is the customer's, and no cost of the rail.
fn record(
    reference: &str,
    provider_id: String,
    direction: Direction,
    amount: Option<Money>,
    (status, message): (Status, String),
) -> Record {
    let reference = reference.to_owned();
    let report = Report { reference, provider_id, status, amount, message, payee: None };
    Record { direction: Some(direction), ..report.into() }
}
