//! Short account numbers for customers to read out and type: eleven digits and a check digit.
//!
//! The number is derived from the account ID, so all gateways agree on it and it survives loss of
//! the database. It is not unique: with 100,000 accounts, the chance of a collision is about one in
//! fifteen. Lookups must handle several matches.

pub mod index;

pub use index::AccountNumberIndex;

use hundi_journal::account::CustomerId;
use hundi_service::money::plain_digit;
use hundi_service::pasted::pasted_whole;
use std::fmt;

/// The lowest account number. Numbers start with 1 to 8, so that they cannot be confused with phone
/// numbers prefixed by 0 or 91.
const FIRST: u64 = 10_000_000_000;
const COUNT: u128 = 79_999_999_967;
const DIGITS: usize = 12;

/// Table for the Damm check digit, which detects all single-digit errors and adjacent
/// transpositions.
const DAMM: [[u8; 10]; 10] = [
    [0, 3, 1, 7, 5, 9, 8, 6, 4, 2],
    [7, 0, 9, 2, 1, 5, 4, 8, 6, 3],
    [4, 2, 0, 6, 8, 7, 1, 3, 5, 9],
    [1, 7, 5, 0, 9, 8, 3, 4, 2, 6],
    [6, 1, 2, 3, 0, 4, 5, 9, 7, 8],
    [3, 6, 7, 4, 2, 0, 9, 5, 8, 1],
    [5, 8, 6, 9, 7, 2, 0, 1, 3, 4],
    [8, 9, 4, 5, 3, 6, 2, 0, 1, 7],
    [9, 4, 3, 8, 6, 1, 7, 2, 0, 5],
    [2, 5, 8, 1, 4, 3, 6, 7, 9, 0],
];

fn damm_checksum(digits: &str) -> u8 {
    digits.bytes().fold(0, |sum, digit| DAMM[usize::from(sum)][usize::from(digit - b'0')])
}

/// A short account number, stored without its check digit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccountNumber(u64);

impl AccountNumber {
    pub fn from_account(account: &CustomerId) -> Self {
        Self(FIRST + (u128::from_be_bytes(account.0) % COUNT) as u64)
    }

    /// Parses user input, ignoring spaces and hyphens. Returns `None` unless it has twelve digits
    /// and a valid check digit.
    pub fn parse(text: &str) -> Option<Self> {
        let digits =
            Self::typed_digits(text).filter(|it| it.len() == DIGITS && damm_checksum(it) == 0)?;
        digits[..DIGITS - 1].parse().ok().map(Self)
    }

    /// Returns whether `text` looks like an account number, even if it is mistyped.
    pub fn resembles(text: &str) -> bool {
        Self::typed_digits(text).is_some_and(|it| it.len().abs_diff(DIGITS) <= 2)
    }

    fn typed_digits(text: &str) -> Option<String> {
        let is_dash = |it: &char| matches!(it, '-' | '\u{2010}'..='\u{2015}');
        let digits: String =
            pasted_whole(text).chars().filter(|it| !is_dash(it)).map(plain_digit).collect();
        digits.bytes().all(|it| it.is_ascii_digit()).then_some(digits)
    }

    /// Returns all twelve digits, without spaces.
    pub fn digits(self) -> String {
        let digits = self.0.to_string();
        format!("{digits}{}", damm_checksum(&digits))
    }
}

impl fmt::Display for AccountNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = self.digits();
        write!(f, "{} {} {}", &digits[..4], &digits[4..8], &digits[8..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_number_derivation_matches_known_values() {
        assert_eq!(damm_checksum("572"), 4);
        assert_eq!(AccountNumber::from_account(&CustomerId([7; 16])).to_string(), "8495 9991 4980");
    }

    #[test]
    fn check_digit_rejects_single_typos_and_transpositions() {
        for seed in 0..=u8::MAX {
            let number = AccountNumber::from_account(&CustomerId([seed; 16]));
            assert_eq!(AccountNumber::parse(&number.to_string()), Some(number));
            let right = number.digits().into_bytes();
            for at in 0..DIGITS {
                let (mut other, mut swapped) = (right.clone(), right.clone());
                other[at] = b'0' + (other[at] - b'0' + 1 + seed % 9) % 10;
                swapped.swap(at, at.saturating_sub(1));
                for wrong in [other, swapped].into_iter().filter(|it| *it != right) {
                    assert_eq!(AccountNumber::parse(str::from_utf8(&wrong).unwrap()), None);
                }
            }
        }
    }
}
