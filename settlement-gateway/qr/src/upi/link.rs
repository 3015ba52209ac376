//! The syntax of a UPI link: its URI scheme, action and parameters.

use crate::{ParseError, text};
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;

/// The standard `upi` URI scheme, and app-specific schemes that take the same parameters.
const URI_SCHEMES: &[&str] =
    &["upi", "bhim", "credpay", "gpay", "paytm", "paytmmp", "phonepe", "tez"];

pub(crate) fn is_link(text: &str) -> bool {
    body(text).is_some()
}

/// The decoded parameters of a payment link, by lower-case name.
pub(super) struct Parameters(BTreeMap<String, String>);

impl Parameters {
    /// Decodes a link whose action is `pay`.
    pub(super) fn decode(text: &str) -> Result<Self, ParseError> {
        let body = body(text).ok_or(ParseError::Unrecognised)?;
        let (path, query) = body.split_once('?').unwrap_or((body, ""));
        let path = path.trim_matches('/').to_ascii_lowercase();
        match path.strip_prefix("upi/").unwrap_or(&path) {
            "pay" => {}
            "" => return Err(ParseError::Missing("action, as in upi://pay")),
            "mandate" => return Err(ParseError::Mandate),
            other => return Err(ParseError::Action(text::excerpt(other))),
        }
        let mut parameters = BTreeMap::new();
        for (name, value) in pairs(&query.replace("&amp;", "&")) {
            let value = unescape(&value);
            if parameters.insert(name.clone(), value.clone()).is_some_and(|other| other != value) {
                return Err(ParseError::Duplicate(format!("\"{}\"", text::excerpt(&name))));
            }
        }
        Ok(Self(parameters))
    }

    /// Returns a parameter's value. Treats `null` as absent, as the example in the UPI
    /// specification does.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let value = self.0.get(name)?;
        (!value.is_empty() && !value.eq_ignore_ascii_case("null")).then_some(value)
    }
}

/// Returns what follows the URI scheme, without the suffix of an Android intent.
fn body(text: &str) -> Option<&str> {
    let is_known =
        |scheme: &str| URI_SCHEMES.iter().any(|known| known.eq_ignore_ascii_case(scheme));
    let (scheme, rest) = text.split_once(':')?;
    let (body, extras) = rest.split_once("#Intent;").unwrap_or((rest, ""));
    let is_upi = if scheme.eq_ignore_ascii_case("intent") {
        match extras.split(';').find_map(|extra| extra.strip_prefix("scheme=")) {
            Some(scheme) => is_known(scheme),
            None => body.contains("?pa=") || body.contains("&pa="),
        }
    } else {
        is_known(scheme)
    };
    is_upi.then_some(body)
}

/// Splits a query. An unescaped ampersand in a name or note ("A & B") stays part of it.
fn pairs(query: &str) -> Vec<(String, String)> {
    let mut pairs: Vec<(String, String)> = Vec::new();
    for part in query.split('&').filter(|part| !part.is_empty()) {
        match (part.split_once('='), pairs.last_mut()) {
            (Some((name, value)), _) => {
                pairs.push((unescape(name).to_ascii_lowercase(), value.to_owned()))
            }
            (None, Some((name, value))) if name == "pn" || name == "tn" => {
                value.extend(["&", part])
            }
            (None, _) => {}
        }
    }
    pairs
}

fn unescape(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().trim().to_owned()
}
