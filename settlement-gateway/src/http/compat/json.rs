//! Lenient JSON parsing for legacy clients.
//!
//! Decimal amounts are parsed exactly, without floating point. A `NaN` or an unpaired surrogate in
//! one value does not invalidate the rest of the request.

use data_encoding::{BASE64, HEXLOWER, HEXLOWER_PERMISSIVE};
use hundi_gateway_types::base::decimal;
use hundi_ledger::money::Currency;
use hundi_node::money::{decimals, show_number};
use jiff::Timestamp;
use serde_json::Value;

/// JSON numbers are parsed as strings with this prefix, to preserve their exact digits. NUL is
/// replaced in real strings, so the two cannot be confused.
const NUMBER_PREFIX: char = '\0';

/// Parses a JSON document. Use [`number`] and [`text`] to read its numbers and strings.
pub(super) fn read(bytes: &[u8]) -> Result<Value, serde_json::Error> {
    let whole = String::from_utf8_lossy(bytes);
    let (mut rest, mut output) = (whole.trim_start_matches('\u{feff}'), String::new());
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '"' => copy_string(rest, &mut output),
            '-' | '0'..='9' | 'N' | 'I' => {
                let word = rest
                    .split(|it: char| !it.is_ascii_alphanumeric() && !"+-.".contains(it))
                    .next()
                    .unwrap_or(rest);
                output.extend(["\"\\u0000", word, "\""]);
                word.len()
            }
            _ => {
                output.push(first);
                first.len_utf8()
            }
        };
        rest = &rest[length..];
    }
    serde_json::from_str(&output)
}

/// Copies the string literal at the start of `rest`, replacing escaped NULs and unpaired surrogates
/// with U+FFFD. Returns the number of bytes consumed.
fn copy_string(rest: &str, output: &mut String) -> usize {
    let unit = |at: usize| u16::from_str_radix(rest.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
    let (mut at, mut is_escaped) = (0, false);
    while let Some(letter) = rest[at..].chars().next() {
        let (length, is_good) = match unit(at).filter(|_| !is_escaped) {
            Some(0xd800..0xdc00) if matches!(unit(at + 6), Some(0xdc00..0xe000)) => (12, true),
            Some(unit) => (6, !matches!(unit, 0 | 0xd800..0xe000)),
            None => (letter.len_utf8(), true),
        };
        output.push_str(if is_good { &rest[at..at + length] } else { "\u{fffd}" });
        at += length;
        if letter == '"' && !is_escaped && at > 1 {
            break;
        }
        is_escaped = letter == '\\' && length == 1 && !is_escaped;
    }
    at
}

/// Returns a parsed value if it was a JSON string.
pub(super) fn text(value: &Value) -> Option<&str> {
    value.as_str().filter(|it| !it.starts_with(NUMBER_PREFIX))
}

/// Returns the original literal of a parsed value if it was a JSON number.
pub(super) fn number(value: &Value) -> Option<&str> {
    value.as_str()?.strip_prefix(NUMBER_PREFIX)
}

/// Converts a value from [`read`], in which numbers are prefixed strings, back into ordinary JSON.
pub(super) fn plain(value: Value) -> Value {
    match value {
        Value::Array(all) => all.into_iter().map(plain).collect(),
        Value::Object(all) => all.into_iter().map(|(name, it)| (name, plain(it))).collect(),
        other => number(&other).map_or(other.clone(), |it| it.parse().unwrap_or_default()),
    }
}

/// Converts a decimal literal to minor units. Returns `None` unless it is an exact, valid amount.
pub(super) fn minor(number: &str, currency: Currency) -> Option<u64> {
    decimal::exact(number, decimals(currency))
}

/// Converts minor units to a JSON number in major units. Amounts have at most 15 digits, so they
/// round-trip through `f64`.
pub(super) fn major(minor: u64, currency: Currency) -> Value {
    show_number(minor, currency).parse::<f64>().map_or(Value::Null, Value::from)
}

/// Decodes a key or signature from hexadecimal or base64.
pub(super) fn bytes<const N: usize>(text: &str) -> Option<[u8; N]> {
    [HEXLOWER_PERMISSIVE, BASE64]
        .iter()
        .find_map(|it| it.decode(text.as_bytes()).ok()?.try_into().ok())
}

/// Parses a UUID, with or without dashes.
pub(super) fn id(text: &str) -> Option<[u8; 16]> {
    bytes(hundi_node::pasted::without_dashes(text).trim())
}

pub(super) fn uuid(id: &[u8; 16]) -> String {
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| HEXLOWER.encode(&id[part])).join("-")
}

/// Formats Unix seconds as RFC 3339. Without the `Z` suffix, apps would read it as local time.
pub(super) fn time(at: u64) -> String {
    i64::try_from(at)
        .ok()
        .and_then(|it| Timestamp::from_second(it).ok())
        .unwrap_or_default()
        .to_string()
}

/// Serialises a flat object for signing, exactly as Python's `json.dumps` with sorted keys does.
pub(super) fn canonical(object: &Value) -> String {
    let mut fields: Vec<String> = object
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, value)| format!("\"{name}\": {value}"))
        .collect();
    fields.sort();
    let escaped = |unit| {
        char::from_u32(u32::from(unit))
            .filter(|it| *it < '\x7f')
            .map_or_else(|| format!("\\u{unit:04x}"), String::from)
    };
    format!("{{{}}}", fields.join(", ")).encode_utf16().map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ed25519_dalek::{Signer, SigningKey};
    use hundi_ledger::money::Amount;
    use hundi_people::rupees;
    use serde_json::json;

    #[test]
    fn amount_is_parsed_exactly_or_rejected() {
        for (written, read) in [
            ("19.99", 1_999),
            ("0.07", 7),
            ("1.10", 110),
            ("100", 10_000),
            ("100.000", 10_000),
            ("1.5E+2", 15_000),
            ("25e-2", 25),
            ("0.0", 0),
        ] {
            assert_eq!(minor(written, rupees()), Some(read), "{written}");
        }
        for written in [
            "0.001",
            "0.30000000000000004",
            "1.0000000000000000001",
            "-1",
            "NaN",
            "Infinity",
            "1e400",
            "1e-400",
            "1e13",
            "1e",
            "1.2.3",
            "",
        ] {
            assert_eq!(minor(written, rupees()), None, "{written}");
        }
    }

    #[test]
    fn amounts_round_trip_through_json() {
        let most = Amount::MAX.minor();
        for sum in (0..20_000).chain(most - 20_000..=most) {
            assert_eq!(minor(&major(sum, rupees()).to_string(), rupees()), Some(sum));
        }
        assert_eq!(major(100_000, rupees()).to_string(), "1000.0");
    }

    #[test]
    fn nan_or_invalid_string_does_not_break_other_values() {
        let all = read(br#"[NaN, -Infinity, 1e400, "a\ud83d", "\ud83d\ude00 1\\u0000\"", "\u00001", true, null, 2.50]"#).unwrap();
        let all = all.as_array().unwrap();
        assert_eq!(
            all.iter().filter_map(number).collect::<Vec<_>>(),
            ["NaN", "-Infinity", "1e400", "2.50"]
        );
        assert_eq!(
            all.iter().filter_map(text).collect::<Vec<_>>(),
            ["a\u{fffd}", "😀 1\\u0000\"", "\u{fffd}1"]
        );
        for broken in ["", "{", "\"a", "\"\\", "\"\\u12", "[1 2]", "\"\\ué€€\""] {
            assert!(read(broken.as_bytes()).is_err(), "{broken}");
        }
    }

    #[test]
    fn lenient_parser_matches_serde_on_all_short_valid_documents() {
        fn is_same(ours: &Value, theirs: &Value) -> bool {
            match theirs {
                Value::Array(all) => ours.as_array().is_some_and(|it| {
                    it.len() == all.len()
                        && it.iter().zip(all).all(|(ours, theirs)| is_same(ours, theirs))
                }),
                Value::String(string) => text(ours) == Some(string),
                _ => {
                    number(ours).and_then(|it| serde_json::from_str(it).ok()).as_ref()
                        == Some(theirs)
                }
            }
        }
        let parts = ["\"", "\\", "\\ud83d", "\\ude00", "u", "é", "-1", "e", "N", "[", ",", "]"];
        let mut compared = 0;
        for mut choice in 0..(parts.len() + 1).pow(5) {
            let mut document = String::new();
            while choice > 0 {
                document += parts.get(choice % (parts.len() + 1)).unwrap_or(&"");
                choice /= parts.len() + 1;
            }
            let ours = read(document.as_bytes());
            if let Ok(theirs) = serde_json::from_str(&document) {
                assert!(ours.is_ok_and(|it| is_same(&it, &theirs)), "{document}");
                compared += 1;
            }
        }
        assert!(compared > 200, "{compared}");
    }

    #[test]
    fn token_signing_input_matches_legacy_payapp_server() {
        let text = canonical(&json!({
            "token_id": "00000000-0000-4000-8000-000000000001", "user_id": "00000000-0000-4000-8000-0000000000aa",
            "amount": major(100_000, rupees()), "nonce": "0123456789abcdef0123456789abcdef",
            "issued_at": "2026-03-30T10:00:00.123456", "expires_at": "2026-03-31T10:00:00.123456",
        }));
        let key = SigningKey::from_bytes(&[0; 32]);
        assert_eq!(
            (text.len(), &*HEXLOWER.encode(key.verifying_key().as_bytes())),
            (253, "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29")
        );
        assert_eq!(
            HEXLOWER.encode(&key.sign(text.as_bytes()).to_bytes()),
            "8cb3ac9c6417386e3a496321e65a82c132ab10c1ed8ddc80a99fba423a9b7025\
             892b42be4d865002c506a6a19630d7949a60772f42c895d468ad533701897b0f"
        );
        assert_eq!(canonical(&json!({ "a": "é😀\n" })), r#"{"a": "\u00e9\ud83d\ude00\n"}"#);
    }
}
