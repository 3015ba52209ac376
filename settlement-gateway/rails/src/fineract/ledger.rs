//! Fineract's general ledger: the daily entry, and the clearing account's lines and balance.

use super::audit::State;
use super::{DATE_FORMAT, Fineract, LOCALE, add_days, is_refusal, unreadable};
use crate::api::{self, REPORTS_MAX};
use crate::decimal::{self, Precise};
use crate::json::Json;
use crate::{CallError, EntryOutcome, LedgerEntry, Money};
use jiff::civil::Date;
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ops::ControlFlow;

const JOURNAL: &str = "/journalentries";

/// Precedes the attempt's number in an entry's comment, because the audit log shows no idempotency keys.
const ATTEMPT: &str = ", attempt ";

/// How many days later an entry may be dated, if staff booked it because its period was closed.
const LATE_DAYS_MAX: i32 = 62;

/// How many of the clearing account's latest lines are checked for a second currency.
const CURRENCY_CHECK_LINES: u64 = 200;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Entry<'a> {
    office_id: u64,
    currency_code: &'a str,
    transaction_date: String,
    reference_number: &'a str,
    comments: &'a str,
    debits: Vec<Posting>,
    credits: Vec<Posting>,
    locale: &'a str,
    date_format: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Posting {
    gl_account_id: u64,
    amount: Box<RawValue>,
}

/// One debit or credit of the clearing account.
pub(super) struct Line {
    id: u64,
    /// The ID that the lines of one transaction share, such as `S17` for a savings transaction.
    pub(super) transaction: String,
    /// The ID of the savings account or loan.
    pub(super) entity: String,
    pub(super) is_credit: bool,
    pub(super) is_manual: bool,
    /// The amount in major units.
    pub(super) amount: String,
    pub(super) currency: String,
    pub(super) payment_type: Option<u64>,
    pub(super) receipt: String,
}

impl Line {
    fn credit(&self) -> Result<Precise, CallError> {
        let amount = Precise::parse(&self.amount, &self.currency).ok_or_else(bad_line)?;
        Ok(if self.is_credit { amount } else { Precise::ZERO - amount })
    }
}

impl Fineract {
    pub(super) fn send_entry(&self, entry: &LedgerEntry) -> Result<EntryOutcome, CallError> {
        // Attempts are read before entries, so that one that is approved meanwhile is not missed.
        let attempts = self.entry_attempts(entry)?;
        let is_open = attempts.iter().any(|(_, it)| matches!(it, State::Open(_)));
        if let Some(id) = self.find_entry(entry)? {
            return Ok(EntryOutcome::Posted(id));
        }
        if is_open || self.business_date(entry.date)?.is_some_and(|it| it < entry.date) {
            return Ok(EntryOutcome::Pending);
        }
        let comments = format!("{}{ATTEMPT}{}", entry.reference, u64::from(entry.attempt) + 1);
        let body = match self.draft(entry, &comments, &self.ledger_accounts()?) {
            Ok(body) => body,
            Err(problem) => return Ok(EntryOutcome::Rejected(problem)),
        };
        let reply = self.post(JOURNAL, &entry_key(entry, entry.attempt), &body)?;
        if reply.status == 200 {
            return match reply.body["transactionId"].string() {
                _ if reply.body["rollbackTransaction"].is_true() => Ok(EntryOutcome::Pending),
                Some(id) => Ok(EntryOutcome::Posted(self.api.quote(&id))),
                None => Err(self.unexpected(&reply)),
            };
        }
        let why = self.explain(&reply);
        let earlier = attempts.into_iter().find(|(number, _)| *number == Some(entry.attempt));
        if is_refusal(&reply) && why.contains("accounting.closed") {
            // The gateway would redact the reference itself, taking its date for an account number.
            let next = "reopen it, or book the entry later under its reference";
            Ok(EntryOutcome::Rejected(format!("the core's period is closed: {next}")))
        } else if is_refusal(&reply) {
            Ok(EntryOutcome::Rejected(why))
        } else if let Some((_, State::Failed(why))) = earlier {
            Ok(EntryOutcome::Rejected(why))
        } else if reply.status == 425 {
            Ok(EntryOutcome::Pending)
        } else {
            Err(self.unexpected(&reply))
        }
    }

    /// Lists the commands with an entry's reference, each with its attempt unless staff have sent it.
    fn entry_attempts(&self, entry: &LedgerEntry) -> Result<Vec<(Option<u32>, State)>, CallError> {
        let filter = [("actionName", "CREATE"), ("entityName", "JOURNALENTRY")];
        let commands =
            self.find_commands(&filter, ("referenceNumber", &entry.reference), entry.date)?;
        let attempts = commands.iter().map(|command| {
            let number = command.body["comments"].text().rsplit_once(ATTEMPT);
            let attempt = number.and_then(|(_, it)| it.parse::<u32>().ok()?.checked_sub(1));
            let key = attempt.map(|it| entry_key(entry, it));
            Ok((attempt, self.state_of(command, JOURNAL, key.as_deref())?))
        });
        attempts.collect()
    }

    /// Builds an entry's request. The error says what the entry cannot be sent with.
    fn draft<'a>(
        &self,
        entry: &'a LedgerEntry,
        comments: &'a str,
        accounts: &BTreeMap<String, u64>,
    ) -> Result<Entry<'a>, String> {
        let (mut debits, mut credits) = (Vec::new(), Vec::new());
        for (code, debit) in entry.lines.iter().filter(|it| it.1 != 0) {
            let gl_account_id = *accounts.get(code).ok_or_else(|| no_account(code))?;
            let amount = Money { currency: entry.currency.clone(), minor: debit.unsigned_abs() };
            let amount = decimal::encode(&amount).ok_or("the currency is not in ISO 4217")?;
            let side = if *debit > 0 { &mut debits } else { &mut credits };
            side.push(Posting { gl_account_id, amount });
        }
        Ok(Entry {
            office_id: self.settings.office,
            currency_code: &entry.currency,
            transaction_date: entry.date.to_string(),
            reference_number: &entry.reference,
            comments,
            debits,
            credits,
            locale: LOCALE,
            date_format: DATE_FORMAT,
        })
    }

    /// Returns the transaction ID of the manual entry with an entry's reference.
    fn find_entry(&self, entry: &LedgerEntry) -> Result<Option<String>, CallError> {
        let [first, last] = [0, LATE_DAYS_MAX].map(|it| add_days(entry.date, it).to_string());
        let query = [("manualEntriesOnly", "true"), ("fromDate", &first), ("toDate", &last)];
        let mut found = None;
        self.scan(JOURNAL, &query, 0, |row| {
            if row["referenceNumber"].text() != entry.reference {
                return Ok(ControlFlow::Continue(()));
            }
            found = Some(self.api.quote(row["transactionId"].text()));
            Ok(ControlFlow::Break(()))
        })?;
        Ok(found)
    }

    /// Returns the ID of each general ledger account by its code.
    fn ledger_accounts(&self) -> Result<BTreeMap<String, u64>, CallError> {
        let rows = self.get_list("/glaccounts", &[("fields", "id,glCode")])?;
        let all = rows.iter().map(|it| it["glCode"].string().zip(it["id"].number()));
        all.collect::<Option<_>>().ok_or_else(|| unreadable("a ledger account"))
    }

    fn clearing_id(&self) -> Result<String, CallError> {
        let code = &self.settings.clearing_account;
        let id = self.ledger_accounts()?.get(code).map(u64::to_string);
        id.ok_or_else(|| CallError::Unknown(no_account(code)))
    }

    fn read_line(&self, row: &Json) -> Result<Line, CallError> {
        let details = &row["transactionDetails"]["paymentDetails"];
        let is_credit = match row["entryType"]["id"].text() {
            "1" => true,
            "2" => false,
            _ => return Err(bad_line()),
        };
        Ok(Line {
            id: row["id"].number().ok_or_else(bad_line)?,
            transaction: self.api.quote(&row["transactionId"].string().ok_or_else(bad_line)?),
            entity: row["entityId"].text().to_owned(),
            is_credit,
            is_manual: row["manualEntry"].is_true(),
            amount: row["amount"].text().to_owned(),
            currency: row["currency"]["code"].string().ok_or_else(bad_line)?,
            payment_type: details["paymentType"]["id"].number(),
            receipt: details["receiptNumber"].text().to_owned(),
        })
    }

    /// Reads lines of the journal by their ID, until `is_enough`. A line repeats if pages shift or
    /// its transaction has several notes. Also returns the number of rows in the whole listing.
    fn lines(
        &self,
        query: &[(&str, &str)],
        is_enough: impl Fn(&Json) -> bool,
    ) -> Result<(BTreeMap<u64, Line>, u64), CallError> {
        let mut lines = BTreeMap::new();
        let total = self.scan(JOURNAL, query, 0, |row| {
            if is_enough(row) {
                return Ok(ControlFlow::Break(()));
            } else if lines.len() >= REPORTS_MAX {
                return Err(api::endless_listing());
            }
            let line = self.read_line(row)?;
            lines.insert(line.id, line);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok((lines, total))
    }

    /// Lists the clearing account's lines that are dated `first..=last`, in the order of booking.
    pub(super) fn clearing_lines(&self, first: Date, last: Date) -> Result<Vec<Line>, CallError> {
        let (id, first, last) = (self.clearing_id()?, first.to_string(), last.to_string());
        let query = [
            ("glAccountId", id.as_str()),
            ("fromDate", &first),
            ("toDate", &last),
            ("transactionDetails", "true"),
        ];
        Ok(self.lines(&query, |_| false)?.0.into_values().collect())
    }

    /// Adds the lines booked since Fineract's nightly job to the last running balance that it has
    /// computed. That balance mixes currencies, so with more than one, all lines are added up.
    pub(super) fn read_clearing_balance(&self, currency: &str) -> Result<i64, CallError> {
        let id = self.clearing_id()?;
        let by_date = [("glAccountId", id.as_str()), ("runningBalance", "true")];
        let newest_first = [by_date[0], by_date[1], ("orderBy", "id"), ("sortOrder", "DESC")];
        let (mut lines, total) = self.lines(&newest_first, is_computed)?;
        // New lines may be backdated, so the last computed one is among as many from the end.
        let first = total.saturating_sub(lines.len() as u64 + CURRENCY_CHECK_LINES);
        let (mut balance, mut is_mixed) = (None, lines.values().any(|it| it.currency != currency));
        self.scan(JOURNAL, &by_date, first, |row| {
            is_mixed |= row["currency"]["code"].text() != currency;
            if is_computed(row) {
                balance = Some(running_credit(row, currency).ok_or_else(bad_line)?);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if is_mixed || balance.is_none() && first > 0 {
            (lines, balance) = (self.lines(&by_date[..1], |_| false)?.0, None);
        } else if let Some(oldest) = lines.keys().next()
            && is_computed(&self.get(&format!("{JOURNAL}/{oldest}"), &by_date[1..])?)
        {
            let problem = "Fineract is updating its running balances: try again";
            return Err(CallError::Unknown(problem.to_owned()));
        }
        let mut sum = balance.unwrap_or(Precise::ZERO);
        for line in lines.values().filter(|it| it.currency == currency) {
            sum = sum + line.credit()?;
        }
        sum.signed().ok_or_else(bad_line)
    }
}

fn entry_key(entry: &LedgerEntry, attempt: u32) -> String {
    format!("{}-{attempt:x}", entry.reference)
}

fn is_computed(row: &Json) -> bool {
    row["runningBalanceComputed"].is_true()
}

/// Reads a line's running balance as a credit balance. That of an asset or expense is a debit.
fn running_credit(row: &Json, currency: &str) -> Option<Precise> {
    let balance = Precise::parse(row["organizationRunningBalance"].text(), currency)?;
    let is_debit = matches!(row["glAccountType"]["id"].number::<u8>()?, 1 | 5);
    Some(if is_debit { Precise::ZERO - balance } else { balance })
}

fn no_account(code: &str) -> String {
    format!("Fineract has no ledger account with the code {code:?}: add it, or correct the code")
}

fn bad_line() -> CallError {
    unreadable("a journal entry")
}
