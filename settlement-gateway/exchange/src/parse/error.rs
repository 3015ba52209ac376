//! Reasons to refuse a rate file. Each message names the value, the cause and the fix.

use std::fmt;

use super::FILE_BYTES_MAX;

/// An error in a rate file. Callers should keep the previous rates and report the message to the
/// operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The line, counted from 1, unless the cause concerns the whole file.
    pub line: Option<usize>,
    /// Why the file was rejected.
    pub cause: ParseCause,
}

/// The reason to refuse a rate file. Values quoted from the file are shortened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ParseCause {
    #[error("the file is empty; check the download or the export")]
    Empty,
    #[error("the file is larger than {} MiB; keep only the latest rates", FILE_BYTES_MAX >> 20)]
    TooLarge,
    #[error("{0}")]
    FileType(hundi_sheet::DecodeError),
    #[error(
        "the file is an HTML page titled {0:?}; check that the URL returns the rates, not an error or login page"
    )]
    Html(String),
    #[error(
        "the provider returned an error instead of rates: {0:?}; check the URL, the API key and the plan"
    )]
    Provider(String),
    #[error("the file is truncated: {0}; download or save it again")]
    Truncated(&'static str),
    #[error("the file is not valid {format}: {detail}; correct it or download it again")]
    Syntax { format: &'static str, detail: String },
    #[error(
        "the format is not recognised at {0:?}; use a central bank's file, a rate provider's JSON, \
         or a CSV with the header date,rate and rows such as 2026-12-28,1 USD = 1450 NGN"
    )]
    Format(String),
    #[error(
        "the header has no {0} column; name the columns date, base, currency and rate, \
         where USD,NGN,1450 means 1 USD = 1,450 NGN"
    )]
    MissingColumn(&'static str),
    #[error("the columns {0:?} and {1:?} mean the same; remove or rename one")]
    DuplicateColumn(String, String),
    #[error(
        "the file has a column per currency but is not the ECB's or Bank Negara's, so its base is unknown; \
         name each column like \"NGN per USD\""
    )]
    UnknownBase,
    #[error(
        "the direction of {0:?} is unclear; write the rate like \"1 USD = 1450 NGN\", \
         or name its column like \"NGN per unit\" or \"Units per USD\""
    )]
    Direction(String),
    #[error("the file has {found}; request {wanted}")]
    Series { found: &'static str, wanted: &'static str },
    #[error(
        "the cell {0:?} does not fit the header; quote values that contain the separator, or write rates as 1234.56"
    )]
    ExtraCell(String),
    #[error("the {0} is missing; add it")]
    Missing(&'static str),
    #[error("{0:?} is not a currency code; use an ISO 4217 code such as MYR")]
    Currency(String),
    #[error("{0:?} is not a date; write it as YYYY-MM-DD")]
    Date(String),
    #[error(
        "the date {0:?} is ambiguous, as the order of day, month and year is unknown; write it as YYYY-MM-DD"
    )]
    AmbiguousDate(String),
    #[error("{0:?} is not a valid rate; write a plain number such as 4.0625")]
    Number(String),
    #[error(
        "the rate {0:?} is ambiguous, as its separator may mark decimals or thousands; \
         write it with four decimal places, or as a whole number without a separator"
    )]
    AmbiguousNumber(String),
    #[error("the rate {0:?} is zero or negative; correct or remove it")]
    NotPositive(String),
    #[error("the unit {0:?} is not valid; write 1, 10, 100, 1000 or another power of ten")]
    Unit(String),
    #[error(
        "the unit is ambiguous, as it may count {from} or {to}; \
         put the currency that it counts in the base column, or give the rate per one {from}"
    )]
    AmbiguousUnit { from: &'static str, to: &'static str },
    #[error("the rate of {0} against itself is not 1; check the base currency")]
    OwnRate(&'static str),
    #[error("{name} conflicts with its value on line {other_line}; keep only one")]
    Conflict { name: String, other_line: usize },
    #[error(
        "{from}/{to} does not include the currency common to the rates before it; quote all against one currency"
    )]
    NoCommonCurrency { from: &'static str, to: &'static str },
    #[error("the file has no rate between ISO 4217 currencies; add rates or check the URL")]
    NoRates,
}

impl ParseCause {
    pub(super) fn at(self, line: usize) -> ParseError {
        ParseError { line: Some(line), cause: self }
    }
}

impl From<ParseCause> for ParseError {
    fn from(cause: ParseCause) -> Self {
        Self { line: None, cause }
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(formatter, "line {line}: {}", self.cause),
            None => self.cause.fmt(formatter),
        }
    }
}

impl std::error::Error for ParseError {}

/// Truncates a value for an error message. The limit is long enough for a rate provider's own error
/// text.
pub(super) fn excerpt(value: &str) -> String {
    const CHARACTERS_MAX: usize = 200;
    let value = value.trim();
    match value.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value.to_owned(),
    }
}
