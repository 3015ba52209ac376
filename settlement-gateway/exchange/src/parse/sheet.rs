//! Finds the header of a delimited file, and reads a spreadsheet with one rate in each row.

use super::cells::{self, Row};
use super::error::excerpt;
use super::number::{self, Mark};
use super::table::{self, Quote};
use super::text::Text;
use super::{ParseCause, ParseError, date, wide};
use crate::currency::Currency;

/// Maximum number of rows to search for the header, which allows for titles and notes above it.
const HEADER_ROWS_MAX: usize = 100;

// Accepted header names for each column, in lower case and without punctuation. Error messages use
// the first name.
const DATE: &str = "date day asof asat asofdate ratedate effective effectivedate valuedate validfrom timestamp datetime \
                    published publishedat updated lastupdated tarikh tanggal";
const BASE: &str =
    "base from basecurrency baseccy basecode fromcurrency fromccy currencyfrom sourcecurrency";
const CURRENCY: &str = "currency to quote target counter ccy code currencycode quotecurrency quoteccy tocurrency toccy \
                        currencyto targetcurrency countercurrency";
const RATE: &str = "rate exchangerate fxrate mid midrate middle middlerate spot spotrate conversionrate value price kadar kurs";
const UNIT: &str =
    "unit units per perunit perunits amount quantity nominal baseunit baseunits baseamount";
const NOTE: &str = "note notes comment comments remark remarks source description name";

pub(super) fn read(text: &Text) -> Result<Vec<Quote>, ParseError> {
    let (delimiter, header) = find_header(text)?;
    let mut rows: Vec<_> =
        cells::rows(text, delimiter).filter(|row| row.line > header.line).collect();
    // An unclosed quote swallows the rest of the file into the last row.
    if let Some(last) = rows.last().filter(|last| last.source.matches('"').count() % 2 == 1) {
        return Err(ParseCause::Truncated("a quoted cell is not closed").at(last.line));
    }
    let dates = require(&header, DATE)?;
    rows.retain(|row| is_data(row, dates));
    if let Some(last) = rows.last().filter(|last| last.width() < header.width()) {
        let optional =
            |column| !header.cell(column).is_empty() && is_named(header.cell(column), NOTE);
        if !text.content.ends_with('\n') && !(last.width()..header.width()).all(optional) {
            return Err(
                ParseCause::Truncated("the last row has fewer cells than the header").at(last.line)
            );
        }
    }
    for row in &rows {
        if let Some(extra) = row.cells().skip(header.width()).find(|cell| !cell.is_empty()) {
            return Err(ParseCause::ExtraCell(excerpt(extra)).at(row.line));
        }
    }
    // Locales with a decimal comma do not separate cells with commas.
    let usual = (delimiter == b',').then_some(Mark::Point);
    if is_wide(&header) {
        wide::read(&header, &rows, dates, usual)
    } else {
        read_rows(&header, &rows, dates, usual)
    }
}

fn read_rows(
    header: &Row<'_>,
    rows: &[Row<'_>],
    dates: usize,
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    let (bases, currencies, rates) =
        (require(header, BASE)?, require(header, CURRENCY)?, require(header, RATE)?);
    let units = find(header, UNIT)?;
    let order = date::order_of(rows.iter().map(|row| row.cell(dates)));
    let mark = number::mark_of(rows.iter().map(|row| row.cell(rates)), usual);
    let read_row = |row: &Row<'_>| {
        let (rate, next) = (row.cell(rates), row.cell(rates + 1));
        // A comma in an unquoted rate moves the rest of it into the next column.
        let next_name = header.cell(rates + 1);
        let shifted =
            row.width() > header.width() || next_name.is_empty() || is_named(next_name, NOTE);
        if usual.is_some()
            && shifted
            && number::is_digits(rate)
            && number::is_digits(&next.replace('.', ""))
        {
            return Err(ParseCause::ExtraCell(excerpt(&format!("{rate},{next}"))));
        }
        let published_at = date::seconds(row.cell(dates), order)?;
        let pair = table::currency(row.cell(bases))?.zip(table::currency(row.cell(currencies))?);
        let Some((from, to)) = pair.filter(|_| !number::is_unavailable(rate)) else {
            return Ok(None);
        };
        let unit = number::unit(units.map_or("", |units| row.cell(units)), mark)?;
        Ok(Some(Quote {
            line: row.line,
            published_at,
            from,
            to,
            value: number::rate(rate, mark)?,
            unit,
        }))
    };
    rows.iter()
        .filter_map(|row| read_row(row).map_err(|cause| cause.at(row.line)).transpose())
        .collect()
}

/// Finds the header: the delimiter and first row that match the most known column names.
fn find_header(text: &Text) -> Result<(u8, Row<'_>), ParseError> {
    let score = |row: &Row<'_>| {
        let named =
            [DATE, BASE, CURRENCY, RATE].map(|names| row.cells().any(|cell| is_named(cell, names)));
        named.iter().filter(|named| **named).count() + 2 * usize::from(named[0] && is_wide(row))
    };
    let rows = b",;\t|".iter().flat_map(|&byte| {
        cells::rows(text, byte).take(HEADER_ROWS_MAX).map(move |row| (byte, row))
    });
    let best = rows.min_by_key(|(_, row)| std::cmp::Reverse(score(row)));
    best.filter(|(_, row)| score(row) >= 2).ok_or_else(|| {
        let first = text.content.trim_start();
        ParseCause::Format(excerpt(first.lines().next().unwrap_or(first))).at(text.line_of(first))
    })
}

/// Returns whether a header has one column per currency, instead of a single rate column.
fn is_wide(header: &Row<'_>) -> bool {
    header.cells().any(|cell| Currency::find(cell).is_some())
        && !header.cells().any(|cell| is_named(cell, RATE))
}

/// Returns whether a row holds rates. Comments, footers and repeated headers have no date, currency
/// code or series of numbers.
fn is_data(row: &Row<'_>, dates: usize) -> bool {
    let day = row.cell(dates);
    let is_numeric = |cell: &str| cell.starts_with(|first: char| first.is_ascii_digit());
    !row.cell(0).starts_with('#')
        && (is_numeric(day)
            || row.cells().filter(|cell| is_numeric(cell)).count() > 2
            || date::seconds(day, None).is_ok()
            || row.cells().any(|cell| Currency::find(cell).is_some()))
}

fn is_named(cell: &str, names: &str) -> bool {
    let name = cell.replace(|character: char| !character.is_alphanumeric(), "").to_lowercase();
    names.split(' ').any(|known| known == name)
}

fn find(header: &Row<'_>, names: &str) -> Result<Option<usize>, ParseError> {
    let mut found = header.cells().enumerate().filter(|(_, cell)| is_named(cell, names));
    match (found.next(), found.next()) {
        (Some((_, one)), Some((_, other))) => {
            Err(ParseCause::DuplicateColumn(excerpt(one), excerpt(other)).at(header.line))
        }
        (first, _) => Ok(first.map(|(column, _)| column)),
    }
}

fn require(header: &Row<'_>, names: &'static str) -> Result<usize, ParseError> {
    let name = names.split(' ').next().unwrap_or(names);
    find(header, names)?.ok_or(ParseCause::MissingColumn(name).at(header.line))
}
