//! A statement of bank accounts as a file: a PDF for people, a workbook and CSV for spreadsheets, camt.053 and JSON for
//! programs. And a sheet of [`vouchers`] to print.
//!
//! Whoever calls has read the books. This crate writes down what it is given: it opens no socket, reads no clock, and of
//! the machine it uses the fonts only. The same statement gives the same bytes.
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
pub use pdf::vouchers;

use serde::{Deserialize, Serialize};
use thiserror::Error;
pub use words::Language;
use words::{ENGLISH, Words};

/// What moved on some accounts of one holder or several, over some days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    /// What the bank is called.
    pub bank: String,
    /// Where days begin and times are told: `Asia/Kolkata`.
    pub time_zone: String,
    /// The first day: `2026-12-01`.
    pub from: String,
    /// The last day, which belongs to it: `2026-12-31`.
    pub to: String,
    /// When the statement was made, by RFC 3339: `2027-01-01T09:00:00+05:30`.
    pub made_at: String,
    /// The language of a document for people.
    #[serde(default)]
    pub language: Language,
    /// The accounts, at least one.
    pub accounts: Vec<Account>,
}

/// One account in one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Its number, 32 hexadecimal digits.
    pub account: String,
    /// Who holds it.
    pub name: String,
    /// Its currency by ISO 4217: `INR`.
    pub currency: String,
    /// The balance before the first line, in minor units.
    pub opening_minor: i64,
    /// The balance after the last line, in minor units.
    pub closing_minor: i64,
    /// What moved, oldest first.
    pub lines: Vec<Line>,
    /// What the days add up to, oldest first.
    pub days: Vec<Day>,
}

impl Account {
    /// The lines, each with its day if it is the last one of that.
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

/// One movement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// The day: `2026-12-01`.
    pub date: String,
    /// The time of that day: `14:05`.
    pub time: String,
    /// What it was.
    pub kind: Kind,
    /// Who was on the other side.
    pub other: String,
    /// What was written to it.
    pub memo: String,
    /// The number of the paper slip by which cash came or went.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub slip: String,
    /// Whether it had happened before the bank's books were lost, and is dated by when they were recovered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// Whether the bank's staff made this transfer, and not the customer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_bank: bool,
    /// The id of the online payment that it gave back, or a part of it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub refund_of: String,
    /// What it added to the balance, in minor units; negative when it took.
    pub change_minor: i64,
    /// The balance after it, in minor units.
    pub balance_minor: i64,
    /// Its id at the bank, up to 64 hexadecimal digits.
    pub id: String,
}

/// What a movement was.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Somebody paid with a device.
    Payment,
    /// A payee gave something back.
    Refund,
    /// Cash that came in or went out.
    Counter,
    /// The bank moved money between accounts.
    Transfer,
    /// What was above a bound went to another account of the same holder.
    Sweep,
    /// An account was filled up from another one of the same holder.
    TopUp,
    /// The bank put something right.
    Correction,
}

/// What one day adds up to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Day {
    /// The day: `2026-12-01`.
    pub date: String,
    /// What came in, in minor units.
    pub in_minor: i64,
    /// What went out, in minor units, without a sign.
    pub out_minor: i64,
    /// The balance at its end, in minor units.
    pub balance_minor: i64,
}

/// What kind of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// Comma-separated lines, by RFC 4180.
    Csv,
    /// A workbook, with a sheet for each account.
    Xlsx,
    /// A document to print or to show.
    Pdf,
    /// The bank-to-customer statement of ISO 20022, camt.053.001.08.
    Camt053,
    /// The [`Statement`] itself.
    Json,
}

impl Format {
    /// The format of files with that ending, in upper or lower case.
    pub fn of(ending: &str) -> Option<Format> {
        let all = [Format::Csv, Format::Xlsx, Format::Pdf, Format::Camt053, Format::Json];
        all.into_iter().find(|format| format.ending().eq_ignore_ascii_case(ending))
    }

    /// How the name of such a file ends, without the point.
    pub fn ending(self) -> &'static str {
        match self {
            Format::Csv => "csv",
            Format::Xlsx => "xlsx",
            Format::Pdf => "pdf",
            Format::Camt053 => "xml",
            Format::Json => "json",
        }
    }

    /// What HTTP calls such a file.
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

/// Why a statement is not written.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum WriteError {
    /// It is about nothing.
    #[error("a statement has at least one account")]
    NoAccount,
    /// Not three letters of ISO 4217.
    #[error("{0:?} is not a currency of ISO 4217: give its three letters, as in INR")]
    Currency(String),
    /// Not a day of the calendar.
    #[error("{0:?} is not a day: give it as in 2026-12-31")]
    Date(String),
    /// Not a time of day.
    #[error("{0:?} is not a time of day: give it as in 14:05")]
    Time(String),
    /// Not a moment.
    #[error("{0:?} is not a moment: give it as in 2027-01-01T09:00:00+05:30")]
    Moment(String),
    /// Spreadsheets keep 15 digits of a number. No file says another sum than the others.
    #[error("{0} minor units have more digits than a spreadsheet keeps")]
    Amount(i64),
    /// A sheet is full.
    #[error("a sheet has room for 1048576 lines only: write CSV, or ask for fewer days")]
    TooLong,
    /// Nothing on this machine draws the letters of a PDF.
    #[error("no font here has the letters for a PDF: install the Debian package fonts-noto-core")]
    Font,
    /// What the writer of a format says.
    #[error("the file could not be made: {0}")]
    Failed(String),
}

/// The statement as a file.
///
/// # Errors
/// What in the statement makes no sense, or what is missing on this machine.
pub fn write(statement: &Statement, format: Format) -> Result<Vec<u8>, WriteError> {
    check(statement)?;
    match format {
        Format::Csv => csv::write(&for_tables(statement)),
        Format::Xlsx => xlsx::write(&for_tables(statement)),
        Format::Pdf => pdf::write(&with_notes(statement, statement.language.words())),
        Format::Camt053 => camt::write(&with_notes(statement, &ENGLISH)),
        Format::Json => {
            serde_json::to_vec_pretty(statement).map_err(|why| WriteError::Failed(why.to_string()))
        }
    }
}

/// What no format takes, none does: a statement that one writes, all write.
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

impl Kind {
    /// All of them.
    const ALL: [Kind; 7] = [
        Kind::Payment,
        Kind::Refund,
        Kind::Counter,
        Kind::Transfer,
        Kind::Sweep,
        Kind::TopUp,
        Kind::Correction,
    ];
}

impl Line {
    /// What it was, in words for people.
    fn what(&self, words: &Words) -> &'static str {
        if self.by_bank {
            return words.by_bank;
        }
        let [came_in, went_out] = words.called(self.kind);
        if self.change_minor < 0 { went_out } else { came_in }
    }

    /// What it was, in tables. Programs and formulas sort lines by these words: they stay, whatever people read elsewhere.
    fn sorted_as(&self) -> &'static str {
        match self.kind {
            Kind::Payment => "Payment",
            Kind::Refund => "Refund",
            Kind::Counter if self.change_minor < 0 => "Cash out",
            Kind::Counter => "Cash in",
            Kind::Transfer => "Transfer",
            Kind::Sweep => "Sweep",
            Kind::TopUp => "Top-up",
            Kind::Correction => "Correction",
        }
    }
}

/// The same, where the memo of a line names its slip and says that it was recovered: most formats have one place for all.
fn with_notes(statement: &Statement, words: &Words) -> Statement {
    let mut statement = statement.clone();
    for line in statement.accounts.iter_mut().flat_map(|account| &mut account.lines) {
        let slip = (!line.slip.is_empty()).then(|| words::put(words.slip, &[&line.slip]));
        let recovered = line.recovered.then(|| words.recovered.to_owned());
        for note in slip.into_iter().chain(recovered) {
            let space = if line.memo.is_empty() { "" } else { " · " };
            line.memo = format!("{}{space}{note}", line.memo);
        }
    }
    statement
}

/// The same for tables, whose word for a transfer stays: there the memo says that the bank made it.
fn for_tables(statement: &Statement) -> Statement {
    let mut statement = with_notes(statement, &ENGLISH);
    let lines = statement.accounts.iter_mut().flat_map(|account| &mut account.lines);
    for line in lines.filter(|line| line.by_bank) {
        let space = if line.memo.is_empty() { "" } else { " · " };
        line.memo = format!("{}{space}{}", ENGLISH.by_bank, line.memo);
    }
    statement
}
