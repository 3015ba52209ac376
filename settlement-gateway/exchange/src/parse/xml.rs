//! Reads the latest day of the European Central Bank's (ECB) reference rates in XML, and detects
//! HTML error pages served instead.

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

use super::error::excerpt;
use super::number::{self, Mark};
use super::table::Quote;
use super::text::Text;
use super::{ParseCause, ParseError, date};
use crate::currency::Currency;

/// One `<Cube currency="…" rate="…"/>` element, as text. Only the latest day's elements are parsed
/// into rates.
struct Cube {
    line: usize,
    currency: String,
    rate: String,
}

pub(super) fn read(text: &Text) -> Result<Vec<Quote>, ParseError> {
    if let Some(title) = html_title(&text.content) {
        return Err(ParseCause::Html(title).into());
    }
    let mut reader = Reader::from_str(&text.content);
    // The date that applies within each open element.
    let mut open: Vec<Option<u64>> = Vec::new();
    let mut root = None;
    let (mut newest, mut cubes) = (0, Vec::new());
    let truncated = || ParseCause::Truncated("it ends within an XML element").at(text.last_line());
    loop {
        let line = text.line_at(reader.buffer_position() as usize);
        let (element, opens) = match reader.read_event() {
            Ok(Event::Start(element)) => (element, true),
            Ok(Event::Empty(element)) => (element, false),
            Ok(Event::End(_)) => {
                open.pop();
                continue;
            }
            Ok(Event::Eof) if open.is_empty() && root.is_some() => break,
            Ok(Event::Eof) => return Err(truncated()),
            Ok(_) => continue,
            Err(_) if reader.buffer_position() as usize >= text.content.len() => {
                return Err(truncated());
            }
            Err(error) => return Err(syntax(error).at(line)),
        };
        let name = element.local_name().into_inner();
        root.get_or_insert_with(|| (line, name.to_owned()));
        let mut day = open.last().copied().flatten();
        if name == "Cube" {
            let [time, currency, rate] = attributes(&element).map_err(|cause| cause.at(line))?;
            if let Some(time) = time {
                day = Some(date::seconds(&time, None).map_err(|cause| cause.at(line))?);
            }
            if currency.is_some() || rate.is_some() {
                let day = day.ok_or(ParseCause::Missing("date").at(line))?;
                if day > newest {
                    (newest, cubes) = (day, Vec::new());
                }
                if day == newest {
                    let currency = currency.ok_or(ParseCause::Missing("currency").at(line))?;
                    cubes.push(Cube { line, currency, rate: rate.unwrap_or_default() });
                }
            }
        }
        if opens {
            open.push(day);
        }
    }
    if let Some((line, name)) = root.filter(|(_, name)| name != "Envelope") {
        // Reject other root elements: other publishers reuse the ECB's format with a base currency
        // other than the euro.
        return Err(ParseCause::Format(excerpt(&format!("<{name}>"))).at(line));
    }
    let mut quotes = Vec::new();
    for Cube { line, currency, rate } in cubes {
        if let Some(to) = Currency::find(&currency).filter(|_| !number::is_unavailable(&rate)) {
            let value = number::rate(&rate, Some(Mark::Point)).map_err(|cause| cause.at(line))?;
            quotes.push(Quote {
                line,
                published_at: newest,
                from: Currency::EURO,
                to,
                value,
                unit: None,
            });
        }
    }
    Ok(quotes)
}

/// Returns the attributes `time`, `currency` and `rate`.
fn attributes(element: &BytesStart<'_>) -> Result<[Option<String>; 3], ParseCause> {
    let mut values = [None, None, None];
    for attribute in element.attributes() {
        let attribute = attribute.map_err(syntax)?;
        if let Some(index) =
            ["time", "currency", "rate"].iter().position(|name| *name == attribute.key.into_inner())
        {
            values[index] =
                Some(quick_xml::escape::unescape(&attribute.value).map_err(syntax)?.into_owned());
        }
    }
    Ok(values)
}

fn syntax(error: impl ToString) -> ParseCause {
    ParseCause::Syntax { format: "XML", detail: excerpt(&error.to_string()) }
}

/// Returns the title of an HTML page, which usually names the error.
fn html_title(content: &str) -> Option<String> {
    const HEAD_BYTES: usize = 8192;
    let head = content[..content.floor_char_boundary(HEAD_BYTES)].to_ascii_lowercase();
    if !["<!doctype html", "<html", "<body", "<h1"].iter().any(|tag| head.contains(tag)) {
        return None;
    }
    let start = ["<title>", "<h1>"].iter().find_map(|tag| Some(head.find(tag)? + tag.len()));
    Some(
        start
            .and_then(|start| content[start..].split('<').next())
            .map_or_else(|| "Untitled".to_owned(), excerpt),
    )
}
