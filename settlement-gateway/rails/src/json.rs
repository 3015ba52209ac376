//! A JSON reader that keeps numbers as text.
//!
//! Providers send the same field as a number or a string, and an amount must never pass through a
//! float.

use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ops::Index;
use std::str::FromStr;

/// Maximum nesting depth, which bounds the recursion. Deeper values parse as null; no field in use
/// is deeper than 7.
const DEPTH_MAX: u8 = 8;

/// A JSON value. Indexing by a missing key gives null.
#[derive(Clone, Debug)]
pub(crate) enum Json {
    Null,
    /// A string, a number or a boolean.
    Text(String),
    List(Vec<Json>),
    Object(BTreeMap<String, Json>),
}

impl Json {
    /// Parses a body. `None` unless it is one complete JSON object.
    pub(crate) fn parse(body: &[u8]) -> Option<Self> {
        let json = Self::read(serde_json::from_slice(body).ok()?, DEPTH_MAX)?;
        matches!(json, Self::Object(_)).then_some(json)
    }

    /// Parses a body. `None` unless it is one complete JSON array.
    pub(crate) fn parse_list(body: &[u8]) -> Option<Self> {
        let json = Self::read(serde_json::from_slice(body).ok()?, DEPTH_MAX)?;
        matches!(json, Self::List(_)).then_some(json)
    }

    fn read(raw: &RawValue, depth: u8) -> Option<Self> {
        let text = raw.get();
        Some(match text.as_bytes().first()? {
            _ if depth == 0 => Self::Null,
            b'n' => Self::Null,
            b'"' => Self::Text(serde_json::from_str(text).ok()?),
            b'[' => {
                let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
                let items = items.into_iter().map(|it| Self::read(it, depth - 1));
                Self::List(items.collect::<Option<_>>()?)
            }
            b'{' => {
                let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
                let fields =
                    fields.into_iter().map(|(key, it)| Some((key, Self::read(it, depth - 1)?)));
                Self::Object(fields.collect::<Option<_>>()?)
            }
            _ => Self::Text(text.to_owned()),
        })
    }

    /// Returns a scalar's text, or else the empty string.
    pub(crate) fn text(&self) -> &str {
        if let Self::Text(text) = self { text } else { "" }
    }

    /// Returns a scalar's text, unless it is empty.
    pub(crate) fn string(&self) -> Option<String> {
        Some(self.text().to_owned()).filter(|it| !it.is_empty())
    }

    /// Parses a scalar's text.
    pub(crate) fn number<T: FromStr>(&self) -> Option<T> {
        self.text().parse().ok()
    }

    pub(crate) fn is_true(&self) -> bool {
        self.text() == "true"
    }

    pub(crate) fn list(&self) -> Option<&[Json]> {
        if let Self::List(items) = self { Some(items) } else { None }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// Returns this value, or `other` if this value is null.
    pub(crate) fn or<'a>(&'a self, other: &'a Json) -> &'a Json {
        if self.is_null() { other } else { self }
    }
}

impl Index<&str> for Json {
    type Output = Json;

    fn index(&self, key: &str) -> &Json {
        static NULL: Json = Json::Null;
        if let Self::Object(fields) = self { fields.get(key).unwrap_or(&NULL) } else { &NULL }
    }
}
