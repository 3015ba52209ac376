//! Labelled training cases for scorecards, with CSV import and export.

use crate::facts::{Facts, Input};
use hundi_sheet::{QuoteError, Row, Table};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use thiserror::Error;

/// A training case: a customer's inputs at one time, and the outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Case {
    /// Observation time, in Unix seconds.
    pub at: u64,
    /// The scoring inputs at that time.
    pub facts: Facts,
    /// Whether the bank lost money, or a device double-spent, within 30 days.
    pub is_loss: bool,
}

/// An error in a CSV file of training cases.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// The header lacks a required column.
    #[error(
        "the header names the columns: date, label, and some of {inputs}. It lacks {0}",
        inputs = Input::ALL.map(Input::name).join(", ")
    )]
    Column(&'static str),
    /// A cell cannot be read.
    #[error("line {line}: {column} is {text:?}, and has to be {wanted}")]
    Cell {
        /// The line number.
        line: usize,
        /// The column name.
        column: &'static str,
        /// The first 40 characters of the cell.
        text: String,
        /// A description of the expected value.
        wanted: &'static str,
    },
    /// The row on this line has more cells than the header.
    #[error("line {0} has more cells than the header: quote cells that contain a comma")]
    Line(usize),
    /// See [`QuoteError`].
    #[error(transparent)]
    Quote(#[from] QuoteError),
}

/// Formats a Unix time as a UTC date, such as `2026-12-26`.
pub fn date(at: u64) -> String {
    let at = i64::try_from(at).ok().and_then(|at| Timestamp::from_second(at).ok());
    at.unwrap_or(Timestamp::MAX).strftime("%Y-%m-%d").to_string()
}

/// Formats cases as CSV that [`read`] accepts.
pub fn write(cases: &[Case]) -> String {
    let line = |case: &Case| {
        let facts = case.facts.0.map(|it| it.to_string()).join(",");
        format!("{},{facts},{}\n", date(case.at), u8::from(case.is_loss))
    };
    let names = format!("date,{},label\n", Input::ALL.map(Input::name).join(","));
    [names].into_iter().chain(cases.iter().map(line)).collect()
}

/// Parses the text of [`hundi_sheet::decode`]. Unknown columns are ignored; missing inputs take the
/// baseline customer's values.
///
/// # Errors
/// Returns the first missing column or invalid row.
pub fn read(text: &str) -> Result<Vec<Case>, ReadError> {
    let place = |row: &Row, name: &str| {
        row.cells().position(|cell| cell.replace([' ', '-'], "_").eq_ignore_ascii_case(name))
    };
    let score = |row: &Row| ["date", "label"].iter().filter_map(|it| place(row, it)).count();
    let Table { separator: between, header, rows, .. } =
        Table::read(text, score)?.ok_or(ReadError::Column("date"))?;
    let column = |name: &'static str| {
        place(&header, name).map(|place| (name, place)).ok_or(ReadError::Column(name))
    };
    let (date, label) = (column("date")?, column("label")?);
    let inputs: Vec<_> =
        Input::ALL.into_iter().filter_map(|it| Some((it, column(it.name()).ok()?))).collect();
    if inputs.is_empty() {
        return Err(ReadError::Column("every input"));
    }
    let case = |row: Row| {
        if row.cells().skip(header.width()).any(|it| !it.is_empty()) {
            return Err(ReadError::Line(row.line));
        }
        let at = cell(&row, date, "a date with the year first, as in 2026-12-26", parse_timestamp)?;
        let mut facts = Facts::ORDINARY;
        for (input, column) in &inputs {
            let read = |text: &str| {
                if text.is_empty() { Some(facts[*input]) } else { parse_number(text, between) }
            };
            facts[*input] = cell(&row, *column, "a non-negative number", read)?;
        }
        Ok(Case { at, facts, is_loss: cell(&row, label, "1 for a loss, or 0", parse_label)? })
    };
    rows.into_iter().map(case).collect()
}

fn cell<T>(
    row: &Row,
    (column, place): (&'static str, usize),
    wanted: &'static str,
    read: impl Fn(&str) -> Option<T>,
) -> Result<T, ReadError> {
    let text = row.cell(place);
    read(text).ok_or_else(|| ReadError::Cell {
        line: row.line,
        column,
        text: text.chars().take(40).collect(),
        wanted,
    })
}

/// Parses Unix seconds or a year-first date. Other date orders are ambiguous and are rejected.
fn parse_timestamp(text: &str) -> Option<u64> {
    let civil =
        || text.replace('/', "-").parse::<DateTime>().ok()?.to_zoned_datetime(TimeZone::UTC).ok();
    let at = text.parse::<Timestamp>().ok().or_else(|| Some(civil()?.timestamp()));
    let seconds = || text.parse().ok().filter(|it| (1_000_000_000..10_000_000_000).contains(it));
    seconds().or_else(|| u64::try_from(at?.as_second()).ok())
}

/// Parses a localised number. If both a comma and a point occur, the last one is the decimal
/// separator. A lone comma is a thousands separator only if three digits follow it. In
/// semicolon-delimited files, a comma is always decimal, and a point before three digits is a
/// thousands separator.
fn parse_number(text: &str, between: u8) -> Option<u32> {
    let text: String = text.chars().filter(|it| !it.is_whitespace() && *it != '\'').collect();
    let is_decimal = |(before, after): (&str, &str)| {
        !after.contains('.')
            && !before.contains(',')
            && (after.len() != 3 || before.contains('.') || between == b';')
    };
    let has_points = between == b';'
        && !text.starts_with("0.")
        && text.split('.').skip(1).all(|it| it.len() == 3);
    let plain = match text.rsplit_once(',').map_or(has_points, is_decimal) {
        true => text.replace('.', "").replace(',', "."),
        false => text.replace(',', ""),
    };
    plain.parse().ok().filter(|it: &f64| it.is_finite() && *it >= 0.0).map(|it| it as u32)
}

fn parse_label(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "1.0" | "true" | "yes" => Some(true),
        "0" | "0.0" | "false" | "no" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn point_is_thousands_separator_in_semicolon_delimited_files() {
        let read = [("1.234", b';'), ("1.234", b','), ("12.5", b';'), ("1.234.567,8", b';')];
        assert_eq!(
            read.map(|(text, between)| parse_number(text, between)),
            [1_234, 1, 12, 1_234_567].map(Some)
        );
    }

    #[test]
    fn training_csv_is_parsed_in_spreadsheet_export_variants() {
        let case = Case {
            at: 1_798_243_200,
            facts: Facts::ORDINARY.with(Input::DayPaid, 1_250),
            is_loss: true,
        };
        for text in [
            &write(&[case]),
            "\u{feff}sep=;\r\nName;Date;Day Paid;LABEL\r\nAsha;2026-12-26 00:00;1.250,50;TRUE\r\n;;;\r\n",
            "\nlabel\tdate\tday_paid\tdays\ryes\t2026/12/26\t1250.5\t\r",
            "date,day_paid,label,\n2026-12-26T05:30:00+05:30,\"1,250\",1,",
            "date,day_paid,label\n1798243200, 1 250 ,1.0",
        ] {
            let text = hundi_sheet::decode(text.as_bytes(), Default::default()).unwrap();
            assert_eq!(read(&text), Ok(vec![case]), "{text}");
        }
    }

    #[test]
    fn csv_errors_report_column_and_line_number() {
        let wrong = |text: &str| read(text).unwrap_err().to_string();
        assert!(
            wrong("").ends_with("It lacks date") && wrong("date,label").ends_with("every input")
        );
        let row = |row| wrong(&format!("date,days,label\n2026-01-01,1,0\n{row}"));
        assert!(row("01/02/2026,1,0").starts_with("line 3: date is \"01/02/2026\""));
        assert!(row("2026-01-01,-1,0").starts_with("line 3: days is"));
        assert!(row("2026-01-01,1").starts_with("line 3: label is \"\""));
        assert!(row("2026-01-01,1,250,0").starts_with("line 3 has more cells than"));
    }
}
