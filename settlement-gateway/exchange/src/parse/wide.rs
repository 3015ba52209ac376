//! Reads the latest day of the European Central Bank's (ECB) reference rates in CSV, which has a
//! row per day and a column per currency.

use super::cells::Row;
use super::error::excerpt;
use super::number::{self, Mark};
use super::table::Quote;
use super::{ParseCause, ParseError, date};
use crate::currency::Currency;

/// Currency columns that identify a European Central Bank file: it has published them daily since
/// 1999, and few other sources list them all.
const ECB_COLUMNS: [&str; 6] = ["USD", "JPY", "CZK", "DKK", "HUF", "PLN"];

pub(super) fn read(
    header: &Row<'_>,
    rows: &[Row<'_>],
    dates: usize,
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    if !is_from_ecb(header) {
        return Err(ParseCause::UnknownBase.at(header.line));
    }
    let order = date::order_of(rows.iter().map(|row| row.cell(dates)));
    let days = rows
        .iter()
        // Skip repeated header rows, which have currency codes but no date.
        .filter(|row| row.cell(dates) != header.cell(dates))
        .map(|row| {
            Ok((date::seconds(row.cell(dates), order).map_err(|cause| cause.at(row.line))?, row))
        })
        .collect::<Result<Vec<_>, ParseError>>()?;
    let published_at = days.iter().map(|(seconds, _)| *seconds).max().ok_or(ParseCause::NoRates)?;
    let mut quotes = Vec::new();
    for (_, row) in days.iter().filter(|(seconds, _)| *seconds == published_at) {
        let mark = number::mark_of(header.cells().zip(row.cells()).filter_map(rate_cell), usual);
        for (column, name) in header.cells().enumerate() {
            let (line, rate) = (row.line, row.cell(column));
            if name.is_empty() && number::is_digits(rate) {
                return Err(ParseCause::ExtraCell(excerpt(rate)).at(line));
            }
            if let Some(to) = Currency::find(name).filter(|_| !number::is_unavailable(rate)) {
                let value = number::rate(rate, mark).map_err(|cause| cause.at(line))?;
                quotes.push(Quote {
                    line,
                    published_at,
                    from: Currency::EURO,
                    to,
                    value,
                    unit: None,
                });
            }
        }
    }
    Ok(quotes)
}

fn rate_cell<'a>((name, cell): (&str, &'a str)) -> Option<&'a str> {
    Currency::find(name).map(|_| cell)
}

/// Returns whether the columns or punctuation match the European Central Bank's. The file names no
/// base currency, so this is the only evidence that it is the euro.
fn is_from_ecb(header: &Row<'_>) -> bool {
    let has = |code: &str| header.cells().any(|cell| cell.eq_ignore_ascii_case(code));
    let punctuated =
        header.source.starts_with("Date, USD, ") && header.source.trim_end().ends_with(',');
    !has("EUR") && !has("base") && (punctuated || ECB_COLUMNS.into_iter().all(has))
}
