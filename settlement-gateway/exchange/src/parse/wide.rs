//! Reads the latest day of a sheet with a row per day and a column per currency, such as the
//! European Central Bank's (ECB) or Bank Negara Malaysia's.

use super::error::excerpt;
use super::number::{self, Mark};
use super::table::Quote;
use super::text::Text;
use super::{ParseCause, ParseError, central_banks, date, direction};
use crate::currency::Currency;
use hundi_sheet::Row;

/// Currency columns that identify a European Central Bank file: it has published them daily since
/// 1999, and few other sources list them all.
const ECB_COLUMNS: [&str; 6] = ["USD", "JPY", "CZK", "DKK", "HUF", "PLN"];

/// Returns whether a cell can head a column of rates, as `USD`, `JPY100` and `USD/NGN` can.
pub(super) fn is_column(cell: &str) -> bool {
    direction::counted(cell).is_some() || direction::pair(cell).is_some()
}

pub(super) fn read(
    text: &Text,
    header: &Row,
    rows: &[Row],
    dates: usize,
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    let is_ecb = is_from_ecb(text, header);
    let is_bnm = !is_ecb && central_banks::is_from_bnm(text, header);
    if !is_ecb && !is_bnm && header.cells().any(|cell| direction::counted(cell).is_some()) {
        return Err(ParseCause::UnknownBase.at(header.line));
    }
    // A further header starts a block, which may have other currencies.
    let (mut names, mut blocks) = (header, Vec::new());
    for row in rows {
        if row.cell(dates) == header.cell(dates) && row.cells().any(is_column) {
            names = row;
        } else {
            blocks.push((names, row));
        }
    }
    let order = date::order_of(blocks.iter().map(|(_, row)| row.cell(dates))).or(text.order);
    let days = blocks
        .iter()
        .map(|(_, row)| date::seconds(row.cell(dates), order).map_err(|cause| cause.at(row.line)))
        .collect::<Result<Vec<_>, ParseError>>()?;
    let published_at = days.iter().copied().max().ok_or(ParseCause::NoRates)?;
    let mut quotes = Vec::new();
    for ((names, row), _) in blocks.iter().zip(days).filter(|(_, day)| *day == published_at) {
        let cells = names.cells().zip(row.cells()).filter(|(name, _)| is_column(name));
        let mark = number::mark_of(cells.map(|(_, cell)| cell), usual);
        for (column, name) in names.cells().enumerate().filter(|(column, _)| *column != dates) {
            let (line, rate) = (row.line, row.cell(column));
            if name.is_empty() && number::is_digits(rate) {
                return Err(ParseCause::ExtraCell(excerpt(rate)).at(line));
            }
            let (from, to, unit) = match (direction::counted(name), direction::pair(name)) {
                _ if number::is_unavailable(rate) => continue,
                (Some(_), _) if is_bnm && number::published(rate, mark).is_none() => continue,
                (Some((from, unit)), _) if is_bnm => (from, Currency::RINGGIT, unit),
                (Some((to, None)), _) => (Currency::EURO, to, None),
                (None, Some((from, to))) => (from, to, None),
                _ => continue,
            };
            let value = number::rate(rate, mark).map_err(|cause| cause.at(line))?;
            quotes.push(Quote {
                line,
                published_at,
                from,
                to,
                value,
                unit,
                has_wide_spread: false,
            });
        }
    }
    Ok(quotes)
}

/// Returns whether the columns or punctuation match the European Central Bank's. The file names no
/// base currency, so this is the only evidence that it is the euro.
fn is_from_ecb(text: &Text, header: &Row) -> bool {
    let has = |code: &str| header.cells().any(|cell| cell.eq_ignore_ascii_case(code));
    let source = text.content.lines().nth(header.line - 1).unwrap_or_default();
    let punctuated = source.starts_with("Date, USD, ") && source.trim_end().ends_with(',');
    !has("EUR") && !has("base") && (punctuated || ECB_COLUMNS.into_iter().all(has))
}
