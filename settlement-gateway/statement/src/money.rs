//! Amount formatting from integer minor units.

use crate::WriteError;

/// The largest amount that a spreadsheet stores exactly: 15 digits.
const MINOR_MAX: u64 = 999_999_999_999_999;

/// The formatting rules of a currency.
pub(crate) struct Money {
    /// The ISO 4217 code.
    pub(crate) code: &'static str,
    /// Number of decimal places.
    pub(crate) decimals: usize,
    /// Whether digits are grouped as in 1,25,00,000.
    lakhs: bool,
}

/// Rejects amounts that a spreadsheet cannot store exactly.
pub(crate) fn check(sums: &[i64]) -> Result<(), WriteError> {
    let large = sums.iter().find(|minor| minor.unsigned_abs() > MINOR_MAX);
    large.map_or(Ok(()), |minor| Err(WriteError::Amount(*minor)))
}

impl Money {
    /// Looks up the formatting rules for an ISO 4217 currency code.
    pub(crate) fn of(code: &str) -> Result<Money, WriteError> {
        let known = iso_currency::Currency::from_code(code);
        let known = known.ok_or_else(|| WriteError::Currency(code.to_owned()))?;
        let code = known.code();
        let lakhs = ["BDT", "BTN", "INR", "NPR", "PKR"].contains(&code);
        let decimals = known.exponent().map_or(0, usize::from);
        Ok(Money { code, decimals, lakhs })
    }

    /// Formats an amount without digit grouping: `-1250.50`.
    pub(crate) fn plain(&self, minor: impl Into<i128>) -> String {
        let minor = minor.into();
        format!("{}{}", if minor < 0 { "-" } else { "" }, self.magnitude(minor))
    }

    /// Formats an amount with digit grouping: `−1,250.50`.
    pub(crate) fn grouped(&self, minor: impl Into<i128>) -> String {
        let minor = minor.into();
        let plain = self.magnitude(minor);
        let (whole, fraction) = plain.split_at(plain.find('.').unwrap_or(plain.len()));
        let mut text = String::from(if minor < 0 { "−" } else { "" });
        for (at, digit) in whole.chars().enumerate() {
            let left = whole.len() - at;
            let ends_group =
                if self.lakhs { left == 3 || left > 3 && left % 2 == 1 } else { left % 3 == 0 };
            if at > 0 && ends_group {
                text.push(',');
            }
            text.push(digit);
        }
        text + fraction
    }

    /// Formats an amount with an explicit sign: `+1,250.50`.
    pub(crate) fn signed(&self, minor: i64) -> String {
        format!("{}{}", if minor > 0 { "+" } else { "" }, self.grouped(minor))
    }

    fn magnitude(&self, minor: i128) -> String {
        hundi_decimal::format(minor.unsigned_abs(), self.decimals as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_use_decimals_and_grouping_of_their_currency() {
        for (code, minor, plain, grouped) in [
            ("INR", 0, "0.00", "0.00"),
            ("INR", -5, "-0.05", "−0.05"),
            ("INR", 99_999, "999.99", "999.99"),
            ("INR", 100_000, "1000.00", "1,000.00"),
            ("INR", 1_234_567_890, "12345678.90", "1,23,45,678.90"),
            ("USD", 1_234_567_890, "12345678.90", "12,345,678.90"),
            ("JPY", -1_250, "-1250", "−1,250"),
            ("JPY", 0, "0", "0"),
            ("KWD", 1_005, "1.005", "1.005"),
        ] {
            let money = Money::of(code).unwrap();
            assert_eq!(money.plain(minor), plain, "{code}");
            assert_eq!(money.grouped(minor), grouped, "{code}");
        }
        let inr = Money::of("INR").unwrap();
        assert_eq!([5, 0, -5].map(|minor| inr.signed(minor)), ["+0.05", "0.00", "−0.05"]);
        assert_eq!(inr.plain(i64::MIN), "-92233720368547758.08");
    }

    #[test]
    fn unknown_currencies_and_oversized_amounts_are_rejected() {
        for code in ["", "inr", "INRX", "XQQ"] {
            assert_eq!(Money::of(code).err(), Some(WriteError::Currency(code.to_owned())));
        }
        assert_eq!(check(&[0, 999_999_999_999_999, -999_999_999_999_999]), Ok(()));
        assert_eq!(check(&[0, i64::MIN]), Err(WriteError::Amount(i64::MIN)));
    }
}
