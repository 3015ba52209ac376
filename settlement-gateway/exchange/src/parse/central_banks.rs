//! Reads the rates of Bank Negara Malaysia (BNM) and the Central Bank of Nigeria (CBN). Both price
//! foreign currencies in their own, which their files do not name.

use super::json::{Object, Value};
use super::number::{self, Mark};
use super::table::{self, Observation, Quote};
use super::text::{Text, plain};
use super::{ParseCause, ParseError, date};
use crate::currency::Currency;
use hundi_sheet::Row;

/// The CBN's names of currencies, in lower case and without punctuation. Its history also has
/// units of account and misspellings, which are skipped.
const CBN_NAMES: [(&str, &str); 11] = [
    ("AED", "uaedirham"),
    ("CHF", "swissfranc"),
    ("CNY", "yuanrenminbi"),
    ("DKK", "danishkrona danishkrone danishkroner"),
    ("EUR", "euro"),
    ("GBP", "poundssterling poundsterling"),
    ("JPY", "yen japaneseyen"),
    ("SAR", "riyal saudiriyal"),
    ("USD", "usdollar"),
    ("XOF", "cfa"),
    ("ZAR", "southafricanrand"),
];

pub(super) fn cbn_currency(name: &str) -> Option<Currency> {
    let name = plain(name);
    let known = CBN_NAMES.iter().find(|(_, names)| names.split(' ').any(|it| it == name));
    Currency::find(known?.0)
}

/// Reads one element of the CBN's JSON.
pub(super) fn cbn_json(entry: &Object<'_>) -> Result<Option<Observation>, ParseError> {
    let name = entry.get(&["currency"])?;
    let (Some(from), Some(rate)) =
        (name.and_then(|it| cbn_currency(&it.string())), entry.get(&["centralrate"])?)
    else {
        return Ok(None);
    };
    let Some(value) = number::published(&rate.string(), Some(Mark::Point)) else { return Ok(None) };
    let published_at = entry.require(&["ratedate"], "date")?.date()?;
    Ok(Some(Observation { line: rate.line(), published_at, pair: (from, Currency::NAIRA), value }))
}

/// Reads the CBN's export, given its columns of dates, currency names and central rates.
pub(super) fn cbn_rows(
    text: &Text,
    rows: &[Row],
    [dates, names, rates]: [usize; 3],
    usual: Option<Mark>,
) -> Result<Vec<Quote>, ParseError> {
    let order = date::order_of(rows.iter().map(|row| row.cell(dates))).or(text.order);
    let mark = number::mark_of(rows.iter().map(|row| row.cell(rates)), usual);
    let mut history = Vec::new();
    for row in rows {
        let rate = cbn_currency(row.cell(names)).zip(number::published(row.cell(rates), mark));
        let Some((from, value)) = rate else { continue };
        let line = row.line;
        let published_at = date::seconds(row.cell(dates), order).map_err(|cause| cause.at(line))?;
        history.push(Observation { line, published_at, pair: (from, Currency::NAIRA), value });
    }
    table::newest(history)
}

/// Reads a reply of the BNM's API. It has one currency or all, each with one day or several.
pub(super) fn bnm_json(reply: &Object<'_>, data: Value<'_>) -> Result<Vec<Quote>, ParseError> {
    if let Some(meta) = reply.get(&["meta"])?
        && let Some(quote) = meta.object()?.get(&["quote"])?
        && !quote.string().eq_ignore_ascii_case("rm")
    {
        let (found, wanted) = ("rates that are not in ringgit", "them with quote=rm");
        return Err(ParseCause::Series { found, wanted }.at(quote.line()));
    }
    let mut history = Vec::new();
    for entry in data.elements() {
        let entry = entry.object()?;
        let code = entry.require(&["currency_code"], "currency")?;
        let Some(from) = code.read(table::currency)? else { continue };
        let unit = entry.require(&["unit"], "unit")?.rate()?;
        for day in entry.get(&["rate"])?.into_iter().flat_map(Value::elements) {
            let (line, day) = (day.line(), day.object()?);
            let rate = |name| {
                let literal = day.get(&[name])?.map(Value::string).unwrap_or_default();
                Ok::<_, ParseError>(number::published(&literal, Some(Mark::Point)))
            };
            // The session of 11:30 has counter rates, and no middle rate.
            let sides = rate("buying_rate")?.zip(rate("selling_rate")?);
            let mean = sides.map(|(buying, selling)| Ok(buying?.mean(&selling?)));
            let Some(value) = rate("middle_rate")?.or(mean) else { continue };
            history.push(Observation {
                line,
                published_at: day.require(&["date"], "date")?.date()?,
                pair: (from, Currency::RINGGIT),
                value: value.map(|it| it.over(&unit)),
            });
        }
    }
    table::newest(history)
}

/// Returns whether a sheet that names no base currency is the BNM's: by its title, by the field
/// names of its API, or by currencies that few others quote per 100.
pub(super) fn is_from_bnm(text: &Text, header: &Row) -> bool {
    let has = |name: &str| header.cells().any(|cell| cell.eq_ignore_ascii_case(name));
    let mut titles = text.content.lines().take(header.line - 1);
    !has("MYR")
        && (titles.any(|title| title.to_lowercase().contains("bank negara malaysia"))
            || ["currency_code", "unit", "middle_rate"].into_iter().all(has)
            || ["HKD100", "THB100", "IDR100", "INR100", "PHP100"].into_iter().any(has))
}
