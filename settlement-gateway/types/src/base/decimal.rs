//! Converts other systems' decimal literals, such as `19.99` or `1.5e+2`, to minor units, without
//! floating point.

use hundi_decimal::round;
use hundi_ledger::money::Amount;

/// Decimal places kept below a minor unit. Further digits are treated as floating-point noise from
/// the source system.
const NOISE_PLACES: u32 = 4;

/// A decimal amount rounded to minor currency units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rounded {
    /// The nearest amount in minor units. Halves are rounded up.
    pub minor: u64,
    /// Whether a fraction of a minor unit, other than floating-point noise, was rounded off.
    pub had_fraction: bool,
}

/// Returns the amount in minor units, or `None` if it is invalid or has more than `decimals`
/// significant decimals.
pub fn exact(literal: &str, decimals: u32) -> Option<u64> {
    round(literal, decimals).filter(|(_, is_exact)| *is_exact).and_then(|(it, _)| valid(it))
}

/// Rounds a printed floating-point number to minor units. Returns `None` if it is no valid amount.
pub fn rounded(literal: &str, decimals: u32) -> Option<Rounded> {
    let magnitude = literal.strip_prefix('-');
    let (fine, _) = round(magnitude.unwrap_or(literal), decimals.checked_add(NOISE_PLACES)?)?;
    if magnitude.is_some() && fine > 0 {
        return None;
    }
    let unit = 10_u128.pow(NOISE_PLACES);
    Some(Rounded {
        minor: valid(fine.checked_add(unit / 2)? / unit)?,
        had_fraction: fine % unit != 0,
    })
}

fn valid(minor: u128) -> Option<u64> {
    Amount::new(minor.try_into().ok()?).ok().map(Amount::minor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halves_round_up_and_float_noise_is_ignored() {
        for (literal, minor, had_fraction) in [
            ("9984.999999999998", 998_500, false),
            ("-1.1e-13", 0, false),
            ("1e-400", 0, false),
            ("0.30000000000000004", 30, false),
            ("1.0e+04", 1_000_000, false),
            ("133.333", 13_333, true),
            ("0.125", 13, true),
            ("10.005", 1_001, true),
            ("1.0049999999999999", 101, true),
            ("1.00499", 100, true),
            ("5e-3", 1, true),
        ] {
            assert_eq!(rounded(literal, 2), Some(Rounded { minor, had_fraction }), "{literal}");
        }
    }

    #[test]
    fn negative_huge_and_malformed_amounts_are_rejected() {
        for literal in ["-0.01", "NaN", "Inf", "1e13", "1e300", "1e2147483647", "", "-", "ten"] {
            assert_eq!(rounded(literal, 2), None, "{literal}");
        }
    }
}
