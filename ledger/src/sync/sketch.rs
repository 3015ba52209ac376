//! Estimates how many elements differ between two sets from a fixed-size summary (sketch) of each,
//! so that set reconciliation can split a large difference into smaller ones.
//!
//! A sketch is a table of one-byte checksums (cells), in rows (levels) of 32. Each element is added
//! to one cell. Half of the elements hash to the first row, a quarter to the second, and so on
//! (Flajolet and Martin, 1985). In a row with about as many differences as cells, the fraction of
//! cells that match in both sketches gives the estimate (linear counting: Whang, Vander-Zanden and
//! Taylor, 1990).

use super::symbols::{Element, mix};

const LEVELS: usize = 14;
const CELLS: usize = 32;
/// Size of a sketch, in bytes.
pub(super) const SKETCH_BYTES: usize = LEVELS * CELLS;

/// Minimum number of the 32 checksums in a row that must match between the two peers' tables. With
/// fewer matches, the row holds too many differences to estimate their number.
const EQUAL_MIN: usize = 8;

/// Estimated number of differing set elements, times 16, when `equal` of the 32 checksums in a row
/// match between the peers: `CELLS · ln(CELLS / equal)` for `equal` from 8 to 32.
const COUNTS: [u32; CELLS - EQUAL_MIN + 1] = [
    710, 649, 596, 547, 502, 461, 423, 388, 355, 324, 295, 267, 241, 216, 192, 169, 147, 126, 106,
    87, 68, 50, 33, 16, 0,
];

/// A fixed-size summary of a set: `LEVELS` rows of `CELLS` one-byte checksums. Comparing two
/// estimates how many elements differ.
pub(super) type Sketch = [u8; SKETCH_BYTES];

/// Summarises a set as a table of checksums, from which a peer can estimate how many elements
/// differ from its own set.
pub(super) fn sketch(elements: impl Iterator<Item = Element>) -> Sketch {
    let mut sums = [0u8; SKETCH_BYTES];
    for Element { author, state } in elements {
        let place = mix(author ^ 0x6b65_7463_6873);
        let level = (place.trailing_zeros() as usize).min(LEVELS - 1);
        let cell = (place >> 59) as usize;
        let sum = &mut sums[level * CELLS + cell];
        *sum = sum.wrapping_add(state as u8);
    }
    sums
}

/// Estimates the number of elements that differ between two sets, from their sketches.
pub(super) fn estimate(ours: &Sketch, theirs: &Sketch) -> u64 {
    let mut sixteenths = 0;
    for (level, (ours, theirs)) in ours.chunks(CELLS).zip(theirs.chunks(CELLS)).enumerate().rev() {
        let equal = ours.iter().zip(theirs).filter(|(ours, theirs)| ours == theirs).count();
        match equal.checked_sub(EQUAL_MIN).and_then(|at| COUNTS.get(at)) {
            Some(count) => sixteenths += u64::from(*count),
            // Too few checksums in this row match to give an estimate. Extrapolate from the rows
            // already counted, which hold 2⁻ˡᵉᵛᵉˡ⁻¹ of the set.
            None => return ((sixteenths << (level + 1)) / 16).max(1 << (level + 5)),
        }
    }
    sixteenths / 16
}

#[cfg(test)]
mod tests {
    extern crate std;
    use super::*;
    use crate::sync::field::P;
    use alloc::vec::Vec;

    #[test]
    fn lookup_table_matches_logarithm() {
        for (at, count) in COUNTS.iter().enumerate() {
            // Approximate cells · ln(cells / equal) by integrating 1/x, to avoid floating point.
            let (from, to) = ((at + EQUAL_MIN) as u64 * 1000, CELLS as u64 * 1000);
            let sum: u64 = (from..to).map(|x| 512 * 1_000_000_000 / x).sum();
            let expected = sum / 1_000_000_000;
            assert!(u64::from(*count).abs_diff(expected) <= 1, "{at}: {count} {expected}");
        }
    }

    #[test]
    fn difference_estimate_is_within_60_percent() {
        for differ in [0u64, 1, 5, 30, 100, 1_000, 10_000, 100_000] {
            let mut errors: Vec<u64> = (0..20)
                .map(|seed| {
                    let of = |at: u64| {
                        let value = mix(seed << 32 | at);
                        Element { author: 1 + value % (P - 1), state: (value >> 32) as u32 | 1 }
                    };
                    let common = 1_000_000..1_002_000u64;
                    let ours = sketch(common.clone().chain(0..differ).map(of));
                    let theirs = sketch(common.map(of));
                    let estimated = estimate(&ours, &theirs);
                    estimated.abs_diff(differ) * 100 / differ.max(1)
                })
                .collect();
            errors.sort_unstable();
            std::println!("{differ} differ: error p50 {} %, p95 {} %", errors[10], errors[18]);
            assert!(errors[18] <= 60, "{differ}: {errors:?}");
        }
    }
}
