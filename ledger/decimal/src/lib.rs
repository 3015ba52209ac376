//! Exact conversion between decimal text and integer minor units, without floating point.
//!
//! `places` is the number of decimal places in a major unit, such as 2 for rupees. Callers handle
//! signs, digit grouping and currency symbols.
//!
//! ```
//! assert_eq!(hundi_decimal::parse("12.5", 2), Ok(1_250));
//! assert_eq!(hundi_decimal::format(1_250_u64, 2), "12.50");
//! ```
#![no_std]

extern crate alloc;

use alloc::format;
use alloc::string::String;
use core::fmt::Display;

/// The reason that [`parse`] rejected a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    /// The text is not ASCII digits with at most one point.
    NotANumber,
    /// The value is not a whole number of minor units.
    TooManyDecimals,
    /// The value does not fit in 64 bits.
    TooLarge,
}

/// Parses unsigned text such as `12.50`, `12.` or `.5` into minor units. Ignores trailing zeros.
///
/// # Errors
/// Fails if the text is malformed, or if the result would be rounded or overflow.
pub fn parse(text: &str, places: u32) -> Result<u64, ParseError> {
    let (whole, fraction) = split(text).ok_or(ParseError::NotANumber)?;
    let (significant, width) = (fraction.trim_end_matches('0'), places as usize);
    if significant.len() > width {
        return Err(ParseError::TooManyDecimals);
    }
    format!("0{whole}{significant:0<width$}").parse().map_err(|_| ParseError::TooLarge)
}

/// Returns the number of characters after the decimal point. Callers use it to reject text such as
/// `1.500`, whose extra zeros [`parse`] ignores.
pub fn written_places(text: &str) -> usize {
    text.split_once('.').map_or(0, |(_, fraction)| fraction.len())
}

/// Rounds an unsigned literal such as `19.99` or `1.5e+2` to minor units, half up. Also returns
/// whether the result is exact. Returns `None` for a malformed literal or on overflow.
pub fn round(literal: &str, places: u32) -> Option<(u128, bool)> {
    let (mantissa, power) = literal.split_once(['e', 'E']).unwrap_or((literal, "0"));
    let (whole, fraction) = split(mantissa).filter(|(whole, _)| !whole.is_empty())?;
    let all = format!("{whole}{fraction}");
    let (power, digits) = (i64::from(power.parse::<i32>().ok()?), all.trim_end_matches('0'));
    // The number of digits before the result's decimal point.
    let point = i64::try_from(whole.len()).ok()? + power + i64::from(places);
    let Some(point) = usize::try_from(point).ok().filter(|_| !digits.is_empty()) else {
        return Some((0, digits.is_empty()));
    };
    let (kept, dropped) = digits.split_at(point.min(digits.len()));
    let zeros = 10_u128.checked_pow((point - kept.len()).try_into().ok()?)?;
    let floor = format!("0{kept}").parse::<u128>().ok()?.checked_mul(zeros)?;
    Some((floor.checked_add((dropped >= "5").into())?, dropped.is_empty()))
}

/// Formats an unsigned number of minor units with exactly `places` decimals.
pub fn format(minor: impl Into<u128> + Display, places: u32) -> String {
    let places = places as usize;
    let mut text = format!("{minor:0width$}", width = places + 1);
    if places > 0 {
        text.insert(text.len() - places, '.');
    }
    text
}

/// Splits a number into its digits before and after the point, of which one part may be empty.
fn split(text: &str) -> Option<(&str, &str)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let mut digits = whole.bytes().chain(fraction.bytes()).peekable();
    (digits.peek().is_some() && digits.all(|it| it.is_ascii_digit())).then_some((whole, fraction))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formatted_amounts_parse_back() {
        let cases = [(0, 0, "0"), (5, 2, "0.05"), (1_250, 2, "12.50"), (1_005, 3, "1.005")];
        for (minor, places, text) in
            cases.into_iter().chain([(u64::MAX, 1, "1844674407370955161.5")])
        {
            assert_eq!(format(minor, places), text);
            assert_eq!(parse(text, places), Ok(minor));
            assert_eq!(round(text, places), Some((minor.into(), true)));
        }
        assert_eq!(["5.", ".5", "05.000"].map(|it| parse(it, 1)), [Ok(50), Ok(5), Ok(50)]);
    }

    #[test]
    fn malformed_inexact_and_huge_text_is_rejected() {
        for text in ["", ".", "-1", "+1", " 1", "1,5", "1.2.3", "1e2", "१२"] {
            assert_eq!(parse(text, 2), Err(ParseError::NotANumber), "{text}");
        }
        assert_eq!(parse("0.001", 2), Err(ParseError::TooManyDecimals));
        assert_eq!(parse("1844674407370955161.6", 1), Err(ParseError::TooLarge));
        assert_eq!(parse(&"9".repeat(100_000), 2), Err(ParseError::TooLarge));
    }
}
