//! Amount parsing and formatting, in major units with ISO 4217 decimal places.

use crate::pasted::pasted;
use hundi_ledger::money::{Amount, Currency};
use thiserror::Error;

/// Error parsing an amount or currency code typed by a user.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ParseMoneyError {
    /// The text is not an ISO 4217 currency code.
    #[error("{0:?} is not an ISO 4217 currency: use a three-letter code, as in INR")]
    Currency(String),
    /// The text is not a valid number.
    #[error("{0:?} is not an amount: give digits with at most one point, as in 12.50")]
    Number(String),
    /// The amount has more decimal places than the currency.
    #[error("{currency} has {decimals} decimals, {text:?} has more")]
    Decimals {
        /// The input text.
        text: String,
        /// The expected currency.
        currency: Currency,
        /// The currency's number of decimal places.
        decimals: u32,
    },
    /// The amount exceeds the protocol's maximum.
    #[error("{0:?} exceeds the maximum amount")]
    TooLarge(String),
    /// A separator could be either a decimal point or a thousands separator.
    #[error("{text:?} may mean {less} or {more}: type the one that you mean")]
    Ambiguous {
        /// The input text.
        text: String,
        /// The amount if the separator is a decimal point.
        less: String,
        /// The amount if the separator groups digits.
        more: String,
    },
    /// The text names a different currency.
    #[error("{text:?} is in another currency: give the amount in {currency}")]
    OtherCurrency {
        /// The input text.
        text: String,
        /// The expected currency.
        currency: Currency,
    },
}

/// Parses an ISO 4217 currency code, ignoring case.
///
/// # Errors
/// Returns [`ParseMoneyError::Currency`] for an unassigned code.
pub fn parse_currency(text: &str) -> Result<Currency, ParseMoneyError> {
    let upper = pasted(text).to_ascii_uppercase();
    let unknown = || ParseMoneyError::Currency(text.to_owned());
    iso_currency::Currency::from_code(&upper).ok_or_else(unknown)?;
    Currency::new(&upper).map_err(|_| unknown())
}

/// Returns a currency's ISO 4217 decimal places, or 0 if the currency is unknown.
pub fn decimals(currency: Currency) -> u32 {
    let known = iso_currency::Currency::from_code(&currency.code());
    known.and_then(|known| known.exponent()).map_or(0, u32::from)
}

/// Code points of the digit zero in other scripts: Arabic, Persian, Devanagari, Bengali, Gurmukhi,
/// Gujarati, Odia, Tamil, Telugu, Kannada, Malayalam and full-width.
const ZEROS: [u32; 12] = [
    0x0660, 0x06F0, 0x0966, 0x09E6, 0x0A66, 0x0AE6, 0x0B66, 0x0BE6, 0x0C66, 0x0CE6, 0x0D66, 0xFF10,
];

/// Ways of marking an amount as rupees, other than the currency sign.
const RUPEES: [&str; 6] = ["/-", "RS.", "RS", "रु.", "रु॰", "रु"];

/// Converts a digit of a supported script to ASCII, and returns other characters unchanged.
pub fn plain_digit(character: char) -> char {
    let code = u32::from(character);
    let digit = ZEROS.iter().find_map(|zero| char::from_digit(code.checked_sub(*zero)?, 10));
    digit.unwrap_or(character)
}

/// Normalises a character of a number to an ASCII digit, a decimal point, or a comma for any group
/// separator.
fn normalise_char(character: char) -> char {
    match character {
        '\u{66b}' => '.',
        '\u{66c}' | '\'' | '’' => ',',
        _ => plain_digit(character),
    }
}

/// Parses an amount in major units, as users type it: `12.5`, `1,25,000`, `₹ १२.५०` or `500 INR`.
///
/// # Errors
/// See [`ParseMoneyError`]. Ambiguous input such as `12,50` is rejected.
pub fn parse_amount(text: &str, currency: Currency) -> Result<Amount, ParseMoneyError> {
    let number = || ParseMoneyError::Number(text.to_owned());
    let large = || ParseMoneyError::TooLarge(text.to_owned());
    let clean: String = pasted(text).chars().map(normalise_char).collect();
    let bare = without_currency(&clean.to_uppercase(), currency)
        .ok_or_else(|| ParseMoneyError::OtherCurrency { text: text.to_owned(), currency })?;
    // Treat spaces as group separators.
    let bare: String = bare.split_whitespace().collect::<Vec<_>>().join(",");
    let (whole, fraction) = bare.split_once('.').unwrap_or((&bare, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let groups: Vec<&str> = whole.split(',').collect();
    if !groups.iter().all(|group| digits(group)) || !digits(fraction) {
        return Err(number());
    }
    let decimals = decimals(currency);
    let ambiguous = |whole: &str, last: &str| ParseMoneyError::Ambiguous {
        text: text.to_owned(),
        less: format!("{whole}.{}", last.get(..decimals as usize).unwrap_or(last)),
        more: format!("{whole}{last}"),
    };
    match &groups[..] {
        [first, last] if fraction.is_empty() && (1..=decimals as usize).contains(&last.len()) => {
            return Err(ambiguous(first, last));
        }
        // Accept both Indian (lakh and crore) and Western digit grouping.
        [first, between @ .., last]
            if last.len() != 3
                || !(1..=3).contains(&first.len())
                || between.iter().any(|group| !(2..=3).contains(&group.len())) =>
        {
            return Err(number());
        }
        _ => {}
    }
    let whole = groups.concat();
    if whole.is_empty() && fraction.is_empty() {
        return Err(number());
    }
    let given = u32::try_from(fraction.len()).map_err(|_| number())?;
    if given > decimals {
        return Err(match given {
            // `1.250` could be 1.25 with a trailing zero, or 1250 with grouped digits.
            3 if decimals == 2 && fraction.ends_with('0') && (1..=3).contains(&whole.len()) => {
                ambiguous(&whole, fraction)
            }
            _ => ParseMoneyError::Decimals { text: text.to_owned(), currency, decimals },
        });
    }
    let minor = hundi_decimal::parse(&format!("{whole}.{fraction}"), decimals).ok();
    minor.and_then(|minor| Amount::new(minor).ok()).ok_or_else(large)
}

/// Strips the currency's sign or code from an amount. Returns `None` if the text names another
/// currency.
fn without_currency(text: &str, currency: Currency) -> Option<String> {
    let code = currency.code();
    let known = iso_currency::Currency::from_code(&code);
    let sign = known.map(|known| known.symbol().to_string()).unwrap_or_default();
    let rupees = if sign == "₹" || sign == "₨" { &RUPEES[..] } else { &[] };
    let mut bare = text.trim();
    for written in [code.as_str(), sign.as_str()].iter().chain(rupees) {
        bare = bare.strip_prefix(written).unwrap_or(bare).trim();
        bare = bare.strip_suffix(written).unwrap_or(bare).trim();
    }
    let is_other = |character: char| "₹$€£¥₨".contains(character);
    let letters = bare.split(|character: char| !character.is_alphabetic());
    let is_code = |word: &str| iso_currency::Currency::from_code(word).is_some();
    (!bare.contains(is_other) && !letters.clone().any(is_code)).then(|| bare.to_owned())
}

/// Formats an amount in major units with its currency: `12.50 INR`.
pub fn show(minor: u64, currency: Currency) -> String {
    format!("{} {currency}", show_number(minor, currency))
}

/// Formats an amount in major units without its currency: `12.50`.
pub fn show_number(minor: u64, currency: Currency) -> String {
    hundi_decimal::format(minor, decimals(currency))
}

/// Rewrites each `N minor units` in an engine or journal message as a formatted amount, such as
/// `12.50 INR`.
pub fn in_major_units(text: &str, currency: Currency) -> String {
    let (mut output, mut rest) = (String::new(), text);
    while let Some((part, after)) = rest.split_once(" minor units") {
        rest = after;
        let words = part.trim_end_matches(|it: char| it.is_ascii_digit());
        let sum = part[words.len()..].parse().map(|minor| show(minor, currency));
        output += words;
        output += &sum.unwrap_or_default();
    }
    output + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amount_parser_accepts_local_formats_and_rejects_invalid() {
        let inr = parse_currency("inr").unwrap();
        for (text, minor) in [
            ("12", 1_200),
            ("12.5", 1_250),
            (" 12.50 ", 1_250),
            ("0.01", 1),
            ("12.", 1_200),
            (".5", 50),
            ("1,25,000", 12_500_000),
            ("1,250.50", 125_050),
            ("125,000", 12_500_000),
            ("1 25 000", 12_500_000),
            ("1\u{a0}250", 125_000),
            ("1'250", 125_000),
            ("₹500", 50_000),
            ("₹ 1,25,000.00", 12_500_000),
            ("Rs 500", 50_000),
            ("rs. 70/-", 7_000),
            ("रु 70", 7_000),
            ("500 inr", 50_000),
            ("INR 500", 50_000),
            ("१२.५०", 1_250),
            ("٥٠٠", 50_000),
            ("௭௦", 7_000),
            ("\u{200e}\"12.50\"\n", 1_250),
        ] {
            assert_eq!(parse_amount(text, inr).map(Amount::minor), Ok(minor), "{text}");
        }
        for bad in [
            "", ".", ",", "₹", "-1", "+1", "1e3", "12x", "1,2,3", "1,,000", "1.2.3", ",500",
            "1,25,00",
        ] {
            assert!(matches!(parse_amount(bad, inr), Err(ParseMoneyError::Number(_))), "{bad}");
        }
        for (text, less, more) in
            [("12,50", "12.50", "1250"), ("1 5", "1.5", "15"), ("1.250", "1.25", "1250")]
        {
            let (less, more) = (less.to_owned(), more.to_owned());
            let ambiguous = ParseMoneyError::Ambiguous { text: text.to_owned(), less, more };
            assert_eq!(parse_amount(text, inr), Err(ambiguous));
        }
        for other in ["$5", "5 USD", "€ 5"] {
            let parsed = parse_amount(other, inr);
            assert!(matches!(parsed, Err(ParseMoneyError::OtherCurrency { .. })), "{other}");
        }
        let huge = parse_amount("99999999999999999999", inr);
        assert!(matches!(huge, Err(ParseMoneyError::TooLarge(_))));
        assert!(matches!(parse_amount("1.005", inr), Err(ParseMoneyError::Decimals { .. })));
        assert!(matches!(parse_currency("XQQ"), Err(ParseMoneyError::Currency(_))));
    }

    #[test]
    fn minor_unit_amounts_in_messages_are_reformatted_as_currency() {
        let inr = parse_currency("INR").unwrap();
        let said = "bank 2 owes 1250 minor units, not 5 minor units: ask it";
        assert_eq!(in_major_units(said, inr), "bank 2 owes 12.50 INR, not 0.05 INR: ask it");
        assert_eq!(in_major_units("no sum", inr), "no sum");
    }

    #[test]
    fn currency_decimal_places_follow_iso_4217() {
        let (jpy, kwd) = (parse_currency("JPY").unwrap(), parse_currency("KWD").unwrap());
        assert_eq!(parse_amount("12", jpy).unwrap().minor(), 12);
        assert!(parse_amount("12.5", jpy).is_err());
        assert_eq!(parse_amount("1.005", kwd).unwrap().minor(), 1005);
        assert_eq!(show(1005, kwd), "1.005 KWD");
        assert_eq!(show(7, jpy), "7 JPY");
    }

    #[test]
    fn javascript_and_rust_agree_on_currency_decimal_places() {
        let page = include_str!("../../page/words.js");
        let table = page.split_once("const DECIMALS = [\n").unwrap().1.split_once("];").unwrap().0;
        let on_page = |code: &str| -> u32 {
            let row = table.lines().find(|row| row.contains(code));
            row.map_or(2, |row| row.split(['[', ',']).nth(1).unwrap().parse().unwrap())
        };
        for number in 0..26 * 26 * 26_u32 {
            let letter = |place: u32| char::from_u32(u32::from('A') + number / place % 26).unwrap();
            let code: String = [26 * 26, 26, 1].into_iter().map(letter).collect();
            if let Ok(currency) = parse_currency(&code) {
                assert_eq!(on_page(&code), decimals(currency), "{code}");
            }
        }
    }
}
