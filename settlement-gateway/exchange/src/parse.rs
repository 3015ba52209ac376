//! Detects the format of a rate file and passes it to the reader of that format.
//!
//! Each reader returns quotes, and `table` combines them into [`Rates`].

mod central_banks;
mod date;
mod direction;
mod error;
mod json;
mod number;
mod sdmx;
mod sheet;
mod table;
mod text;
mod wide;
mod xml;

pub use error::{ParseCause, ParseError};

use crate::Rates;
use crate::fraction::Fraction;
use date::Order;

/// Maximum size of a rate file, in bytes: four times the European Central Bank's full XML history
/// of about 8 MB.
pub const FILE_BYTES_MAX: usize = 32 << 20;

/// Reads a file. If its dates are ambiguous, takes the only reading that `is_fresh`.
pub(crate) fn parse_fresh(
    bytes: &[u8],
    is_fresh: impl Fn(&Rates) -> bool,
) -> Result<Rates, ParseError> {
    let ambiguous = match parse(bytes, None) {
        Err(error @ ParseError { cause: ParseCause::AmbiguousDate(_), .. }) => error,
        other => return other,
    };
    let readings = Order::ALL.map(|order| parse(bytes, Some(order)));
    let mut fresh: Vec<_> = readings.iter().flatten().filter(|rates| is_fresh(rates)).collect();
    fresh.dedup();
    match (&fresh[..], &readings) {
        ([only], _) => Ok((*only).clone()),
        // A fault that both common orders run into has nothing to do with the dates.
        ([], [Err(one), Err(other), _]) if one == other => Err(one.clone()),
        _ => Err(ambiguous),
    }
}

/// Reads a plain positive decimal, such as `1450.25`.
pub(crate) fn decimal(literal: &str) -> Option<Fraction> {
    number::rate(literal, Some(number::Mark::Point)).ok()
}

/// Reads a file. `order` applies to dates whose order the file itself does not settle.
pub(crate) fn parse(bytes: &[u8], order: Option<Order>) -> Result<Rates, ParseError> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(ParseCause::TooLarge.into());
    }
    let text = text::Text::decode(bytes, order)?;
    let mut start = text.content.trim_start().chars();
    let quotes = match (start.next(), start.find(|character| !character.is_whitespace())) {
        (None, _) => return Err(ParseCause::Empty.into()),
        (Some('<'), _) => xml::read(&text)?,
        // A leading bracket alone does not mean JSON, because a spreadsheet's title may start with
        // one too.
        (Some('{'), _) | (Some('['), None | Some('{' | ']')) => json::read(&text)?,
        _ => sheet::read(&text)?,
    };
    table::build(&quotes)
}
