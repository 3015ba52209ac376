//! Rateless set reconciliation, following the specification's "Symbols" and "Sketches" sections.
//! Each set element is a pair of short hashes (tags) of an author's id and state. Coded symbols
//! reveal the difference between two such sets, and sketches estimate the size of that difference.

use crate::read::{Reader, Refused};
use std::collections::BTreeSet;

/// The prime modulus of the sums in a set-reconciliation symbol.
pub const P: u64 = (1 << 40) - 87;
/// Maximum number of set-reconciliation symbols in one stream.
pub const SYMBOLS_MAX: usize = 1024;
/// Size of a sketch (an estimator of the set difference), in bytes.
pub const SKETCH_BYTES: usize = LEVELS * CELLS;

const LEVELS: usize = 14;
const CELLS: usize = 32;

/// An element of a reconciled set: short hashes of an author's id and of its state.
pub type Pair = (u64, u32);

/// A reconciliation symbol: modular sums over the set elements that map to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification.
pub struct Symbol {
    pub states: u64,
    pub products: u64,
    pub checks: u16,
}

impl Symbol {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (states, products) = (reader.unsigned(5)?, reader.unsigned(5)?);
        if states >= P || products >= P {
            return Err(Refused::Canonical);
        }
        Ok(Self { states, products, checks: reader.u16()? })
    }

    /// Decodes a 12-byte set-reconciliation symbol.
    ///
    /// # Errors
    /// Returns [`Refused::Canonical`] if a sum is not below [`P`].
    pub fn from_bytes(bytes: &[u8; 12]) -> Result<Self, Refused> {
        Self::read(&mut Reader::plain(bytes))
    }

    /// Adds one set element, an author's short id with state `delta`, to this symbol's sums. A
    /// negative `delta` subtracts it.
    fn add(&mut self, author: u64, delta: i64) {
        let residue = residue(delta);
        self.states = (self.states + residue) % P;
        self.products = (self.products + product(author, residue)) % P;
        // The low 16 bits of a negative `delta` are already its residue modulo 2^16.
        self.checks = self.checks.wrapping_add(check(author).wrapping_mul((delta & 0xffff) as u16));
    }

    /// Returns (author's short id, state difference) if exactly one differing set element
    /// contributes to this symbol, whose index is `at`.
    fn single_difference(&self, at: usize) -> Option<(u64, i64)> {
        if self.states == 0 || self.products == 0 {
            return None;
        }
        let (above, below) = (self.states, P - self.states);
        let delta =
            if above <= below { i64::try_from(above).ok()? } else { -i64::try_from(below).ok()? };
        let author = product(self.products, power(self.states, P - 2));
        let fits = delta.unsigned_abs() < 1 << 32
            && check(author).wrapping_mul((delta & 0xffff) as u16) == self.checks
            && places(author, at + 1).last() == Some(&at);
        fits.then_some((author, delta))
    }
}

fn residue(delta: i64) -> u64 {
    let whole = delta.unsigned_abs() % P;
    if delta < 0 && whole > 0 { P - whole } else { whole }
}

fn product(a: u64, b: u64) -> u64 {
    let wide = u128::from(a) * u128::from(b) % u128::from(P);
    u64::try_from(wide).unwrap_or_default()
}

fn power(base: u64, exponent: u64) -> u64 {
    (0..40).rev().fold(1, |result, bit| {
        let square = product(result, result);
        if exponent >> bit & 1 == 1 { product(square, base) } else { square }
    })
}

/// The specification's mixing function `m` (the SplitMix64 finaliser).
fn mixed(x: u64) -> u64 {
    let x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

/// Computes the 16-bit checksum of an author's short id: the specification's function `c`.
pub fn check(author: u64) -> u16 {
    (mixed(author) & 0xffff) as u16 | 1
}

/// Returns the ascending indexes, below `end`, of the set-reconciliation symbols that an author's
/// short id contributes to.
pub fn places(author: u64, end: usize) -> Vec<usize> {
    let mut seed = author;
    let mut draw = || {
        seed = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mixed(seed)
    };
    let mut places = Vec::new();
    for first in (0..32).step_by(4) {
        let draws = draw();
        for (place, shift) in (first..).zip([0, 16, 32, 48]) {
            if (draws >> shift & 0xffff) * (place + 2) < 1 << 17 {
                places.push(place as usize);
            }
        }
    }
    let mut at = 31u128;
    while at < end as u128 {
        let u = u128::from(draw() >> 32) + 1;
        let w = (1u128 << 48) / (u << 32).isqrt() - (1 << 16);
        at += ((2 * at + 3) * w).div_ceil(1 << 17).max(1);
        places.push(at as usize);
    }
    places.retain(|place| *place < end);
    places
}

/// Encodes the first `count` reconciliation symbols of a set.
pub fn symbols(of: &[Pair], count: usize) -> Vec<Symbol> {
    let mut symbols = vec![Symbol::default(); count];
    for (author, state) in of {
        for at in places(*author, count) {
            symbols[at].add(*author, i64::from(*state));
        }
    }
    symbols
}

/// Decodes the difference between two sets from equally many reconciliation symbols of each.
/// Returns each differing author's short id with the peer's state minus ours, or `None` if more
/// symbols are needed.
pub fn differences(theirs: &[Symbol], ours: &[Symbol]) -> Option<BTreeSet<(u64, i64)>> {
    let mut left: Vec<Symbol> = theirs
        .iter()
        .zip(ours)
        .map(|(theirs, ours)| Symbol {
            states: (theirs.states + P - ours.states) % P,
            products: (theirs.products + P - ours.products) % P,
            checks: theirs.checks.wrapping_sub(ours.checks),
        })
        .collect();
    let (mut found, count) = (Vec::new(), left.len());
    while let Some((author, delta)) = (0..count).find_map(|at| left[at].single_difference(at)) {
        if found.len() >= count {
            return None;
        }
        for at in places(author, count) {
            left[at].add(author, -delta);
        }
        found.push((author, delta));
    }
    left.iter().all(|symbol| *symbol == Symbol::default()).then(|| found.into_iter().collect())
}

/// Computes a set's sketch, from which a peer estimates the size of the set difference.
pub fn sketch(of: &[Pair]) -> Vec<u8> {
    let mut cells = vec![0u8; SKETCH_BYTES];
    for (author, state) in of {
        let place = mixed(author ^ 0x6b65_7463_6873);
        let level = (place.trailing_zeros() as usize).min(LEVELS - 1);
        let cell = &mut cells[level * CELLS + (place >> 59) as usize];
        *cell = cell.wrapping_add((state & 0xff) as u8);
    }
    cells
}

/// The specification's table C: estimated differences in a sketch level with 8 to 32 equal cells,
/// in sixteenths.
const COUNTS: [u64; 25] = [
    710, 649, 596, 547, 502, 461, 423, 388, 355, 324, 295, 267, 241, // 8 to 20
    216, 192, 169, 147, 126, 106, 87, 68, 50, 33, 16, 0, // 21 to 32
];

/// Estimates the number of differing elements from the sketches of two sets.
pub fn estimate(ours: &[u8], theirs: &[u8]) -> u64 {
    let mut total = 0;
    for level in (0..LEVELS).rev() {
        let cells = level * CELLS..(level + 1) * CELLS;
        let equal = cells.filter(|at| ours[*at] == theirs[*at]).count();
        if equal < 8 {
            return (total * (1 << (level + 1)) / 16).max(1 << (level + 5));
        }
        total += COUNTS[equal - 8];
    }
    total / 16
}
