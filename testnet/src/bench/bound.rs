//! Information-theoretic lower bound on sync traffic, and the fixed-point logarithm used to compute
//! it.
//!
//! There are C(n, d) ways to choose which d of n authors differ, and d! / (k₁! k₂! …) ways to
//! assign them to the kinds of difference, where kᵢ is the count of each kind. Each one-sided
//! difference can also be on either node. The base-2 logarithm of the product is the minimum
//! average number of bits that any protocol must send. The bound excludes the contents of the
//! missing items.

use super::difference::{Kind, Mix};
use std::collections::BTreeMap;

/// Number of fractional bits in the result of [`log2`].
pub const LOG2_BITS: u32 = 20;

/// Returns the base-2 logarithm of `x` in units of 2⁻²⁰, rounded down, or 0 if `x` is 0.
pub fn log2(x: u64) -> u64 {
    let Some(whole) = x.checked_ilog2() else { return 0 };
    // The mantissa is in [1, 2) with 63 fractional bits. Each squaring yields one bit of the
    // result.
    let mut mantissa = x << (63 - whole);
    let mut log = u64::from(whole);
    for _ in 0..LOG2_BITS {
        let square = u128::from(mantissa) * u128::from(mantissa);
        let carry = u64::from(square >> 127 != 0);
        mantissa = u64::try_from(square >> (63 + carry)).unwrap_or(u64::MAX);
        log = log << 1 | carry;
    }
    log
}

/// Returns the minimum number of bytes, rounded up, that any sync protocol needs to identify which
/// `difference` of `authors` logs differ between two nodes.
pub fn minimum_bytes(authors: u64, difference: u64, mix: Mix) -> u64 {
    let mut kinds: BTreeMap<Kind, u64> = BTreeMap::new();
    for at in 0..usize::try_from(difference).unwrap_or(usize::MAX) {
        *kinds.entry(mix.kind(at)).or_default() += 1;
    }
    let ways = kinds
        .values()
        .fold(log2_factorial(difference), |sum, count| sum.saturating_sub(log2_factorial(*count)));
    let both = kinds.get(&Kind::Both).copied().unwrap_or(0);
    let sides = (difference - both) << LOG2_BITS;
    (log2_choose(authors, difference) + ways + sides).div_ceil(8 << LOG2_BITS)
}

fn log2_choose(n: u64, k: u64) -> u64 {
    let above: u64 = (0..k).map(|at| log2(n.saturating_sub(at))).sum();
    above.saturating_sub(log2_factorial(k))
}

fn log2_factorial(n: u64) -> u64 {
    (1..=n).map(log2).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log2_matches_known_values() {
        assert_eq!([0, 1, 2, 1 << 40].map(log2), [0, 0, 1 << 20, 40 << 20]);
        // log2(10) = 3.321928094…
        assert_eq!((log2(10) * 1_000_000) >> 20, 3_321_928);
        assert_eq!(log2(u64::MAX) >> 20, 63);
    }

    #[test]
    fn theoretical_minimum_sync_traffic_matches_worked_examples() {
        assert_eq!(minimum_bytes(100_000, 0, Mix::Mixed), 0);
        // Naming one of 256 authors takes 8 bits, and naming the node that is ahead takes 1 more.
        assert_eq!(minimum_bytes(256, 1, Mix::One), 2);
        // Choosing 10 of 100 000 authors takes 144.3 bits, plus 10 bits for which node is ahead on
        // each.
        assert_eq!(minimum_bytes(100_000, 10, Mix::Three), 20);
        // Choosing the 10 authors takes 144.3 bits, assigning their kinds of difference takes 11.3
        // (10! / (5! 3! 2!) = 2 520 ways), and naming the node that is ahead takes 5.
        assert_eq!(minimum_bytes(100_000, 10, Mix::Mixed), 21);
    }
}
