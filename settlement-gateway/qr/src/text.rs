//! Sanitising and transliteration of the texts in a code.

use crate::limits::EXCERPT_CHARS_MAX;
use crate::{ParseError, WriteError};

/// Trims the white space and invisible characters that scanners and clipboards add around a code.
pub(crate) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_hidden(c))
}

/// Removes hidden characters and collapses white space. Returns `None` if nothing is left.
pub(crate) fn clean(text: &str) -> Option<String> {
    let visible: String = text.chars().filter(|c| c.is_whitespace() || !is_hidden(*c)).collect();
    let words: Vec<&str> = visible.split_whitespace().collect();
    (!words.is_empty()).then(|| words.join(" "))
}

/// Transliterates to printable ASCII and truncates to `chars_max`. Returns `None` if nothing is
/// left.
pub(crate) fn ascii(text: &str, chars_max: usize) -> Option<String> {
    let ascii = clean(&any_ascii::any_ascii(&clean(text)?))?;
    clean(&ascii.chars().take(chars_max).collect::<String>())
}

/// Returns the start of untrusted text, fit for an error message.
pub(crate) fn excerpt(text: &str) -> String {
    clean(text).unwrap_or_default().chars().take(EXCERPT_CHARS_MAX).collect()
}

/// Builds the error for an invalid field value.
pub(crate) fn invalid(field: &'static str, value: &str) -> ParseError {
    ParseError::Invalid { field, value: excerpt(value) }
}

pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether the text is non-empty printable ASCII without spaces.
pub(crate) fn is_identifier(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Parses a merchant category code. A bad one is dropped, because it does not affect the payment.
pub(crate) fn mcc(text: &str) -> Option<u16> {
    text.parse().ok().filter(|_| text.len() <= 4 && is_digits(text))
}

/// Validates a payment reference for writing. An overlong one is an error, because the merchant
/// needs it intact for reconciliation.
pub(crate) fn reference(text: Option<&str>, chars_max: usize) -> Result<Option<&str>, WriteError> {
    let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) else { return Ok(None) };
    let fits = text.len() <= chars_max && text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    if fits { Ok(Some(text)) } else { Err(WriteError::Reference(chars_max)) }
}

/// Matches control, bidirectional and zero-width characters, except the joiners of Indic scripts.
fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{ad}' | '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
        || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
}
