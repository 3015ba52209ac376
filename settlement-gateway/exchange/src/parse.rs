//! Detects the format of a rate file and passes it to the reader of that format.
//!
//! Each reader returns quotes, and `table` combines them into [`Rates`].

mod cells;
mod date;
mod error;
mod json;
mod number;
mod sheet;
mod table;
mod text;
mod wide;
mod xml;

pub use error::{ParseCause, ParseError};

use crate::Rates;

/// Maximum size of a rate file, in bytes: four times the European Central Bank's full XML history
/// of about 8 MB.
pub const FILE_BYTES_MAX: usize = 32 << 20;

pub(crate) fn parse(bytes: &[u8]) -> Result<Rates, ParseError> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(ParseCause::TooLarge.into());
    }
    let text = text::Text::decode(bytes)?;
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
