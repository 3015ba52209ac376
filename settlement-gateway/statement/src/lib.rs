//! Account statement export as PDF, XLSX, CSV, camt.053 and JSON, and printable [`vouchers`].
//!
//! The caller supplies all data. This crate reads only the system fonts and uses no network or
//! clock, so a statement always renders to the same bytes.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod camt;
mod csv;
mod date;
mod money;
mod pdf;
pub mod table;
mod text;
mod words;
mod xlsx;

use date::{Day as Date, Moment};
use money::Money;
pub use pdf::{overview, vouchers};
use std::collections::BTreeMap;

pub use camt::ExternalLine;
use serde::{Deserialize, Serialize};
use thiserror::Error;
pub use words::Language;
use words::{ENGLISH, Words};

/// A statement of one or more accounts over a date range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    /// The bank's name.
    pub bank: String,
    /// The time zone of all dates and times: `Asia/Kolkata`.
    pub time_zone: String,
    /// The first day of the statement period, such as `2026-12-01`.
    pub from: String,
    /// The last day of the statement period (inclusive), such as `2026-12-31`.
    pub to: String,
    /// Creation time, in RFC 3339 format: `2027-01-01T09:00:00+05:30`.
    pub made_at: String,
    /// The language of the PDF.
    #[serde(default)]
    pub language: Language,
    /// The accounts, at least one.
    pub accounts: Vec<Account>,
}

/// One account in one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The account ID, as 32 hexadecimal digits.
    pub account: String,
    /// The account holder's name.
    pub name: String,
    /// The ISO 4217 currency code, such as `INR`.
    pub currency: String,
    /// The balance before the first line, in minor units.
    pub opening_minor: i64,
    /// The balance after the last line, in minor units.
    pub closing_minor: i64,
    /// Transactions, oldest first.
    pub lines: Vec<Line>,
    /// Daily totals, oldest first.
    pub days: Vec<Day>,
}

impl Account {
    /// Yields each line, with the daily totals if it is the last of its day.
    fn lines_and_days(&self) -> impl Iterator<Item = (&Line, Option<&Day>)> {
        let next = self.lines.iter().skip(1).map(Some).chain([None]);
        let mut days = self.days.iter().peekable();
        self.lines.iter().zip(next).map(move |(line, next)| {
            let is_last = next.is_none_or(|next| next.date != line.date);
            let day = if is_last { days.next_if(|day| day.date == line.date) } else { None };
            (line, day)
        })
    }
}

/// One transaction on a statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The transaction date, such as `2026-12-01`.
    pub date: String,
    /// The transaction's time of day, such as `14:05`.
    pub time: String,
    /// The transaction type.
    pub kind: Kind,
    /// The counterparty.
    pub other: String,
    /// The free-text memo.
    pub memo: String,
    /// The number of the cash deposit or withdrawal slip.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub slip: String,
    /// Whether the transaction was re-entered after data loss. If so, it carries the recovery date.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// Whether the bank's staff made this transfer, and not the customer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_bank: bool,
    /// The id of the payment that this line refunds, fully or partly.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub refund_of: String,
    /// The id of the whole offline payment that this line pays, refunds or collects for.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub payment_id: String,
    /// The amount in minor units: positive for a credit, negative for a debit.
    pub change_minor: i64,
    /// The balance after this transaction, in minor units.
    pub balance_minor: i64,
    /// The bank's transaction ID, up to 64 hexadecimal digits.
    pub id: String,
}

/// A transaction type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantArray)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// An offline payment from a device.
    Payment,
    /// A refund by the payee.
    Refund,
    /// A cash deposit or withdrawal.
    Counter,
    /// A transfer between accounts at the bank.
    Transfer,
    /// A sweep of the balance above a threshold to another account of the same holder.
    Sweep,
    /// A top-up from another account of the same holder.
    TopUp,
    /// A correction by the bank.
    Correction,
    /// An offline payment for cash, between a member and a village agent.
    Agent,
}

/// The totals of one day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Day {
    /// The date, such as `2026-12-01`.
    pub date: String,
    /// Total credits, in minor units.
    pub in_minor: i64,
    /// Total debits, in minor units, without a sign.
    pub out_minor: i64,
    /// The end-of-day balance, in minor units.
    pub balance_minor: i64,
}

/// An export file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// CSV, as specified by RFC 4180.
    Csv,
    /// An Excel workbook, with a worksheet for each account.
    Xlsx,
    /// A PDF document for printing or viewing.
    Pdf,
    /// The bank-to-customer statement of ISO 20022, camt.053.001.08.
    Camt053,
    /// The [`Statement`] serialised as JSON.
    Json,
}

impl Format {
    /// Looks up a format by file extension, ignoring case.
    pub fn of(ending: &str) -> Option<Format> {
        let all = [Format::Csv, Format::Xlsx, Format::Pdf, Format::Camt053, Format::Json];
        all.into_iter().find(|format| format.ending().eq_ignore_ascii_case(ending))
    }

    /// Returns the file extension, without the dot.
    pub fn ending(self) -> &'static str {
        match self {
            Format::Csv => "csv",
            Format::Xlsx => "xlsx",
            Format::Pdf => "pdf",
            Format::Camt053 => "xml",
            Format::Json => "json",
        }
    }

    /// Returns the HTTP `Content-Type`.
    pub fn content_type(self) -> &'static str {
        match self {
            Format::Csv => "text/csv; charset=utf-8",
            Format::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Format::Pdf => "application/pdf",
            Format::Camt053 => "application/xml",
            Format::Json => "application/json",
        }
    }
}

/// An export failure.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum WriteError {
    /// The statement has no accounts.
    #[error("a statement needs at least one account")]
    NoAccount,
    /// An unknown ISO 4217 currency code.
    #[error("{0:?} is not a currency of ISO 4217: give its three letters, as in INR")]
    Currency(String),
    /// An invalid date.
    #[error("{0:?} is not a valid date: use the format 2026-12-31")]
    Date(String),
    /// An invalid time of day.
    #[error("{0:?} is not a valid time: use the format 14:05")]
    Time(String),
    /// An invalid RFC 3339 timestamp.
    #[error("{0:?} is not a valid timestamp: use the format 2027-01-01T09:00:00+05:30")]
    Moment(String),
    /// An amount exceeds the 15-digit precision of spreadsheets. Every format rejects it, so that
    /// formats never disagree.
    #[error("{0} minor units exceed the 15-digit precision of spreadsheets")]
    Amount(i64),
    /// The worksheet row limit was exceeded.
    #[error("a sheet has room for 1048576 lines only: write CSV, or ask for fewer days")]
    TooLong,
    /// No installed font covers the characters that the PDF needs.
    #[error(
        "no installed font covers the text of the PDF: install the Debian package fonts-noto-core"
    )]
    Font,
    /// The underlying format library failed.
    #[error("cannot generate the file: {0}")]
    Failed(String),
}

/// Renders a statement in the given format.
///
/// # Errors
/// Fails if the statement is invalid or too large, or a required font is missing.
pub fn write(statement: &Statement, format: Format) -> Result<Vec<u8>, WriteError> {
    check(statement)?;
    match format {
        Format::Csv => csv::write(&for_tables(statement)),
        Format::Xlsx => xlsx::write(&for_tables(statement)),
        Format::Pdf => pdf::write(&with_notes(statement, statement.language.words())),
        Format::Camt053 => write_camt053(statement, &BTreeMap::new()),
        Format::Json => {
            serde_json::to_vec_pretty(statement).map_err(|why| WriteError::Failed(why.to_string()))
        }
    }
}

/// Renders camt.053 with the details of payments through providers, by [`Line::id`].
///
/// # Errors
/// Fails if the statement is invalid.
pub fn write_camt053(
    statement: &Statement,
    external: &BTreeMap<String, ExternalLine>,
) -> Result<Vec<u8>, WriteError> {
    check(statement)?;
    camt::write(&with_notes(statement, &ENGLISH), external)
}

/// Validates dates, currencies and amounts up front, so that all formats accept the same values.
fn check(statement: &Statement) -> Result<(), WriteError> {
    Date::parse(&statement.from)?;
    Date::parse(&statement.to)?;
    Moment::parse(&statement.made_at)?;
    if statement.accounts.is_empty() {
        return Err(WriteError::NoAccount);
    }
    for account in &statement.accounts {
        Money::of(&account.currency)?;
        money::check(&[account.opening_minor, account.closing_minor])?;
        for line in &account.lines {
            Date::parse(&line.date)?;
            date::parse_time(&line.time)?;
            money::check(&[line.change_minor, line.balance_minor])?;
        }
        for day in &account.days {
            Date::parse(&day.date)?;
            money::check(&[day.in_minor, day.out_minor, day.balance_minor])?;
        }
    }
    Ok(())
}

impl Line {
    /// Returns the localised label of the transaction type.
    fn localised_label(&self, words: &Words) -> &'static str {
        if self.by_bank {
            return words.by_bank;
        }
        let [came_in, went_out] = words.kind_labels(self.kind);
        if self.change_minor < 0 { went_out } else { came_in }
    }

    /// Returns the transaction type for CSV and XLSX. Importers and formulas match on these values,
    /// so they must not change.
    fn stable_label(&self) -> &'static str {
        match self.kind {
            Kind::Payment => "Payment",
            Kind::Refund => "Refund",
            Kind::Counter if self.change_minor < 0 => "Cash out",
            Kind::Counter => "Cash in",
            Kind::Agent if self.change_minor < 0 => "Paid for cash",
            Kind::Agent => "Received for cash",
            Kind::Transfer => "Transfer",
            Kind::Sweep => "Sweep",
            Kind::TopUp => "Top-up",
            Kind::Correction => "Correction",
        }
    }
}

/// Returns a copy with slip numbers and recovery notes appended to the memos, as most formats have
/// only one text field.
fn with_notes(statement: &Statement, words: &Words) -> Statement {
    let mut statement = statement.clone();
    for line in statement.accounts.iter_mut().flat_map(|account| &mut account.lines) {
        let slip = (!line.slip.is_empty()).then(|| words::fill_template(words.slip, &[&line.slip]));
        let recovered = line.recovered.then(|| words.recovered.to_owned());
        for note in slip.into_iter().chain(recovered) {
            let space = if line.memo.is_empty() { "" } else { " · " };
            line.memo = format!("{}{space}{note}", line.memo);
        }
    }
    statement
}

/// Returns a copy of the statement for CSV and XLSX export. Their transaction type labels are
/// fixed, so staff transfers are marked in the memo.
fn for_tables(statement: &Statement) -> Statement {
    let mut statement = with_notes(statement, &ENGLISH);
    let lines = statement.accounts.iter_mut().flat_map(|account| &mut account.lines);
    for line in lines.filter(|line| line.by_bank) {
        let space = if line.memo.is_empty() { "" } else { " · " };
        line.memo = format!("{}{space}{}", ENGLISH.by_bank, line.memo);
    }
    statement
}
