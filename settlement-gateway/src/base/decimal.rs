//! Converts other systems' decimal literals, such as `19.99` or `1.5e+2`, to minor units, without
//! floating point.

use hundi_ledger::money::Amount;

/// Digits this far below a minor unit are noise from the other system's floating-point sums.
const NOISE_PLACES: u32 = 4;

/// A literal rounded to minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rounded {
    /// The nearest amount. A half is rounded up.
    pub minor: u64,
    /// Whether a fraction of a minor unit, other than floating-point noise, was rounded off.
    pub had_fraction: bool,
}

/// Returns the amount in minor units, or `None` if it is invalid or has more than `decimals`
/// significant decimals.
pub(crate) fn exact(literal: &str, decimals: u32) -> Option<u64> {
    scale(literal, decimals).filter(|(_, is_exact)| *is_exact).and_then(|(it, _)| valid(it))
}

/// Rounds a printed floating-point number to minor units. Returns `None` if it is no valid amount.
pub fn rounded(literal: &str, decimals: u32) -> Option<Rounded> {
    let magnitude = literal.strip_prefix('-');
    let (fine, _) = scale(magnitude.unwrap_or(literal), decimals.checked_add(NOISE_PLACES)?)?;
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

/// Multiplies an unsigned literal by 10 to the power of `places`, and rounds half up. Also returns
/// whether the result is exact.
fn scale(literal: &str, places: u32) -> Option<(u128, bool)> {
    let (mantissa, power) = literal.split_once(['e', 'E']).unwrap_or((literal, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    if whole.is_empty() || !all.bytes().all(|it| it.is_ascii_digit()) {
        return None;
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halves_are_rounded_up_and_noise_is_no_fraction() {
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
    fn negative_huge_and_malformed_literals_are_not_rounded() {
        for literal in ["-0.01", "NaN", "Inf", "1e13", "1e300", "1e2147483647", "", "-", "ten"] {
            assert_eq!(rounded(literal, 2), None, "{literal}");
        }
    }
}
