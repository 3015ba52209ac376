//! Finds the header of a delimited file, and reads a spreadsheet with one rate in each row.

use super::direction::{self, Direction};
use super::error::excerpt;
use super::number::{self, Mark};
use super::table::{self, Quote};
use super::text::{Text, plain};
use super::{ParseCause, ParseError, central_banks, date, sdmx, wide};
use crate::currency::Currency;
use crate::fraction::Fraction;
use hundi_sheet::{Row, Table};

// Accepted header names for each column, in lower case and without punctuation. Error messages use
// the first name.
const DATE: &str = "date day asof asat asofdate ratedate effective effectivedate valuedate validfrom timestamp datetime \
                    published publishedat updated lastupdated tarikh tanggal";
const BASE: &str =
    "base from basecurrency baseccy basecode fromcurrency fromccy currencyfrom sourcecurrency";
const CURRENCY: &str = "currency to quote target counter ccy code currencycode quotecurrency quoteccy tocurrency toccy \
                        currencyto targetcurrency countercurrency";
const RATE: &str = "rate exchangerate fxrate mid midrate middle middlerate spot spotrate conversionrate value price kadar kurs";
// These count only in a sheet that lacks the columns above.
const PAIR: &str = "pair currencypair ccypair fxpair symbol instrument";
const CENTRAL: &str = "central centralrate mean meanrate average averagerate";
const BUYING: &str = "buy buying buyrate buyingrate bid bidrate";
const SELLING: &str = "sell selling sellrate sellingrate ask askrate offer offerrate";
const UNIT: &str =
    "unit units per perunit perunits amount quantity nominal baseunit baseunits baseamount";
const NOTE: &str = "note notes comment comments remark remarks source description name";

pub(super) fn read(text: &Text) -> Result<Vec<Quote>, ParseError> {
    let Table { separator, header, mut rows, .. } = find_table(text)?;
    let series = sdmx::columns(&header);
    let dates = match series {
        Some((dates, _)) => dates,
        None if has_unnamed_dates(&header) => 0,
        None => require(&header, DATE)?,
    };
    let has_codes = has(&header, BASE) && has(&header, CURRENCY);
    rows.retain(|row| is_data(row, dates, has_codes));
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
    let usual = (separator == b',').then_some(Mark::Point);
    match series {
        Some(columns) => sdmx::read_rows(text, &header, &rows, columns, usual),
        None if is_wide(&header) => wide::read(text, &header, &rows, dates, usual),
        None => read_rows(text, &header, &rows, dates, usual),
    }
}

/// The columns that give a row's mid rate, and the direction that their names state.
struct RateColumns {
    first: usize,
    /// The selling rate, if `first` is the buying rate.
    second: Option<usize>,
    direction: Option<Direction>,
}

fn rate_columns(header: &Row) -> Result<RateColumns, ParseError> {
    if let Some(first) = find(header, RATE)? {
        return Ok(RateColumns { first, second: None, direction: None });
    }
    let column = |names: &[&str]| {
        header.cells().enumerate().find_map(|(column, cell)| {
            let heading = direction::heading(cell);
            let name = heading.as_ref().map_or(cell, |(_, rest)| rest);
            let fits =
                |names: &&str| (heading.is_some() || !names.is_empty()) && is_named(name, names);
            names.iter().any(fits).then(|| (column, heading.as_ref().map(|(it, _)| *it)))
        })
    };
    // A name such as "NGN per unit" has no other words.
    match (column(&[RATE, CENTRAL, ""]), column(&[BUYING]), column(&[SELLING])) {
        (Some((first, direction)), ..) => Ok(RateColumns { first, second: None, direction }),
        (None, Some((first, direction)), Some((second, _))) => {
            Ok(RateColumns { first, second: Some(second), direction })
        }
        _ => Err(ParseCause::MissingColumn("rate").at(header.line)),
    }
}

fn read_rows(
    text: &Text,
    header: &Row,
    rows: &[Row],
    dates: usize,
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    let RateColumns { first: rates, second, mut direction } = rate_columns(header)?;
    let bases = find(header, BASE)?;
    let currencies = find(header, CURRENCY)?;
    let pairs = if bases.is_some() && currencies.is_some() { None } else { find(header, PAIR)? };
    if let (None, None, None, Some(names)) = (bases, pairs, direction, currencies) {
        if is_named(header.cell(rates), "centralrate")
            && rows.iter().any(|row| central_banks::cbn_currency(row.cell(names)).is_some())
        {
            return central_banks::cbn_rows(text, rows, [dates, names, rates], usual);
        }
        direction =
            central_banks::is_from_bnm(text, header).then_some(Direction::In(Currency::RINGGIT));
    }
    let units = find(header, UNIT)?;
    let order = date::order_of(rows.iter().map(|row| row.cell(dates))).or(text.order);
    let mark = number::mark_of(rows.iter().map(|row| direction::literal(row.cell(rates))), usual);
    // A sheet of statements, such as 1 USD = 1,450 NGN, needs no other columns.
    let named = pairs.or(currencies);
    if bases.is_some() && named.is_none() {
        return Err(ParseCause::MissingColumn("currency").at(header.line));
    }
    let read_row = |row: &Row| {
        let (line, rate, next) = (row.line, row.cell(rates), row.cell(rates + 1));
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
        if rate.contains('=') && !rate.starts_with('=') {
            let (from, to, value) = direction::statement(rate, mark)?;
            return Ok(Some(Quote {
                line,
                published_at,
                from,
                to,
                value,
                unit: None,
                has_wide_spread: false,
            }));
        }
        let base = bases.filter(|_| pairs.is_none()).map(|bases| row.cell(bases));
        let named = named.ok_or_else(|| ParseCause::Direction(excerpt(rate)))?;
        let pair = read_pair(base, row.cell(named), direction)?;
        let Some((from, to, unit)) = pair.filter(|_| !number::is_unavailable(rate)) else {
            return Ok(None);
        };
        let unit = number::unit(units.map_or("", |units| row.cell(units)), mark)?.or(unit);
        let mut value = number::rate(rate, mark)?;
        let mut has_wide_spread = false;
        if let Some(selling) = second {
            let selling = number::rate(row.cell(selling), mark)?;
            has_wide_spread = value.factor_from(&selling) > Fraction::decimal(11_u8, -1);
            value = value.mean(&selling);
        }
        Ok(Some(Quote { line, published_at, from, to, value, unit, has_wide_spread }))
    };
    rows.iter()
        .filter_map(|row| read_row(row).map_err(|cause| cause.at(row.line)).transpose())
        .collect()
}

/// Returns the currency that a row prices, the one that it is priced in, and any unit written
/// beside the first. Returns `None` for a row about something else, such as gold.
fn read_pair(
    base: Option<&str>,
    named: &str,
    direction: Option<Direction>,
) -> Result<Option<(Currency, Currency, Option<Fraction>)>, ParseCause> {
    let pair = match (base, direction::pair(named), direction) {
        (Some(base), ..) => table::currency(base)?.zip(table::currency(named)?),
        (None, Some(pair), _) => Some(pair),
        (None, None, Some(Direction::Per(from))) => table::currency(named)?.map(|to| (from, to)),
        (None, None, Some(Direction::In(to))) => match direction::counted(named) {
            Some((from, unit)) => return Ok(Some((from, to, unit))),
            None => table::currency(named)?.map(|from| (from, to)),
        },
        (None, None, None) => return Err(ParseCause::Direction(excerpt(named))),
    };
    let Some((from, to)) = pair else { return Ok(None) };
    // The name of the rate's column is more explicit than the order of the currencies.
    let (from, to) = match direction {
        None => (from, to),
        Some(Direction::Per(it)) if it == from => (from, to),
        Some(Direction::In(it)) if it == to => (from, to),
        Some(Direction::Per(it) | Direction::In(it)) if it == from || it == to => (to, from),
        Some(_) => return Err(ParseCause::Direction(format!("{}/{}", from.code, to.code))),
    };
    Ok(Some((from, to, None)))
}

/// Reads the table whose header matches the most known column names.
fn find_table(text: &Text) -> Result<Table, ParseError> {
    let score = |row: &Row| {
        let named = [DATE, BASE, CURRENCY, RATE, PAIR].map(|names| has(row, names));
        let is_table =
            (named[0] && is_wide(row)) || has_unnamed_dates(row) || sdmx::columns(row).is_some();
        let score = named.iter().filter(|named| **named).count() + 2 * usize::from(is_table);
        score.saturating_sub(1)
    };
    let table = Table::read(&text.content, score)
        .map_err(|error| ParseCause::Truncated("a quoted cell is not closed").at(error.line))?;
    table.ok_or_else(|| {
        let first = text.content.trim_start();
        ParseCause::Format(excerpt(first.lines().next().unwrap_or(first))).at(text.line_of(first))
    })
}

/// Returns whether a header has one column per currency, instead of a single rate column.
fn is_wide(header: &Row) -> bool {
    header.cells().any(wide::is_column) && ![RATE, CURRENCY, PAIR].iter().any(|it| has(header, it))
}

/// Returns whether a header has only currencies, after a blank cell above the dates.
fn has_unnamed_dates(header: &Row) -> bool {
    header.cell(0).is_empty()
        && header.cells().filter(|cell| wide::is_column(cell)).count() > 1
        && !has(header, DATE)
        && !header.cells().any(|cell| number::rate(cell, Some(Mark::Point)).is_ok())
}

fn has(header: &Row, names: &str) -> bool {
    header.cells().any(|cell| is_named(cell, names))
}

/// Returns whether a row holds rates. Comments, footers and repeated headers have no date, currency
/// code or series of numbers. If the sheet `has_codes` in columns of their own, a pair or a statement
/// such as `USD 1 = NGN 1450` is only a footnote.
fn is_data(row: &Row, dates: usize, has_codes: bool) -> bool {
    let is_pair = |cell: &str| wide::is_column(cell) || direction::literal(cell) != cell;
    let day = row.cell(dates);
    let is_numeric = |cell: &str| cell.starts_with(|first: char| first.is_ascii_digit());
    !row.cell(0).starts_with('#')
        && (is_numeric(day)
            || row.cells().filter(|cell| is_numeric(cell)).count() > 2
            || date::seconds(day, None).is_ok()
            || row
                .cells()
                .any(|cell| Currency::find(cell).is_some() || (!has_codes && is_pair(cell))))
}

fn is_named(cell: &str, names: &str) -> bool {
    let name = plain(cell);
    names.split(' ').any(|known| known == name)
}

fn find(header: &Row, names: &str) -> Result<Option<usize>, ParseError> {
    let mut found = header.cells().enumerate().filter(|(_, cell)| is_named(cell, names));
    match (found.next(), found.next()) {
        (Some((_, one)), Some((_, other))) => {
            Err(ParseCause::DuplicateColumn(excerpt(one), excerpt(other)).at(header.line))
        }
        (first, _) => Ok(first.map(|(column, _)| column)),
    }
}

fn require(header: &Row, names: &'static str) -> Result<usize, ParseError> {
    let name = names.split(' ').next().unwrap_or(names);
    find(header, names)?.ok_or(ParseCause::MissingColumn(name).at(header.line))
}
