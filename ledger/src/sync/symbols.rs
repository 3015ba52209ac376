//! Rateless set reconciliation with coded symbols.
//!
//! Each element of a set is a pair of short hashes: a *tag* that identifies a bank or author, and
//! its *state*. Symbol `n` is the sum of the elements whose tag maps to `n`. Subtracting the two
//! peers' symbols cancels all elements that are equal. A symbol with one remaining element
//! identifies it, and peeling that element from the other symbols exposes more. Decoding takes
//! about 1.4 to 1.7 symbols per differing element. Their number need not be known in advance,
//! because more symbols can always be generated.
//!
//! The mapping and peeling follow Yang, Gilad and Alizadeh, "Practical rateless set reconciliation"
//! (2024). The sums differ from the paper: each element adds its state and the product of tag and
//! state, modulo a prime. A changed state therefore counts as one difference, where the paper's
//! scheme would give two.

use super::field::{P, add, inverse, mul, sub};
use alloc::vec::Vec;

/// Size of an encoded symbol, in bytes.
pub(super) const SYMBOL_BYTES: usize = 12;
/// Maximum number of set-reconciliation symbols in one stream. Beyond it, the session falls back to
/// comparing range hashes.
pub(super) const STREAM_SYMBOLS_MAX: usize = 1024;

/// A set element, as two session-keyed hashes: its identity `author` in `1..P` and its `state` in
/// `1..2³²`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Element {
    pub(super) author: u64,
    pub(super) state: u32,
}

/// A set-reconciliation symbol: three sums over the set elements that map to its index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Symbol {
    /// Sum of the elements' state hashes, modulo `P`.
    state: u64,
    /// Sum of `author · state` over the elements, modulo `P`. If only one element remains, dividing
    /// by `state` recovers its `author`.
    product: u64,
    /// Checksum that confirms that only one element remains: the sum of `check(author) · state`,
    /// modulo 2¹⁶.
    check: u16,
}

impl Symbol {
    fn add(&mut self, author: u64, state: u64, check: u16) {
        self.state = add(self.state, state);
        self.product = add(self.product, mul(author, state));
        self.check = self.check.wrapping_add(check);
    }

    fn minus(self, other: &Self) -> Self {
        Self {
            state: sub(self.state, other.state),
            product: sub(self.product, other.product),
            check: self.check.wrapping_sub(other.check),
        }
    }

    fn is_zero(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the differing set element if this symbol contains exactly one.
    fn single(&self) -> Option<Difference> {
        if self.state == 0 || self.product == 0 {
            return None;
        }
        // State hashes are below 2³², so a true difference is close to zero modulo P.
        let delta = if self.state > P / 2 { -((P - self.state) as i64) } else { self.state as i64 };
        if delta.unsigned_abs() > u64::from(u32::MAX) {
            return None;
        }
        let author = mul(self.product, inverse(self.state));
        let holds = check(author).wrapping_mul(delta as u16) == self.check;
        holds.then_some(Difference { author, delta })
    }

    /// Encodes the symbol.
    pub(super) fn to_bytes(self) -> [u8; SYMBOL_BYTES] {
        let (state, product) = (self.state.to_le_bytes(), self.product.to_le_bytes());
        let check = self.check.to_le_bytes();
        core::array::from_fn(|at| match at {
            0..5 => state[at],
            5..10 => product[at - 5],
            _ => check[at - 10],
        })
    }

    /// Decodes a symbol. Returns `None` if a sum is not below `P`.
    pub(super) fn from_bytes(bytes: &[u8; SYMBOL_BYTES]) -> Option<Self> {
        let five = |from: usize| {
            let wide = core::array::from_fn(|at| if at < 5 { bytes[from + at] } else { 0 });
            Some(u64::from_le_bytes(wide)).filter(|sum| *sum < P)
        };
        Some(Self {
            state: five(0)?,
            product: five(5)?,
            check: u16::from_le_bytes([bytes[10], bytes[11]]),
        })
    }
}

/// A bank or author whose state differs between the peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Difference {
    pub(super) author: u64,
    /// The peer's short state hash minus the local one. A missing element has state 0.
    pub(super) delta: i64,
}

pub(super) fn mix(value: u64) -> u64 {
    // The SplitMix64 finaliser (Steele, Lea and Flood, 2014).
    let value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}

fn check(author: u64) -> u16 {
    mix(author) as u16 | 1
}

/// An iterator over the ascending indexes of the symbols to which a set element maps. Index `n` has
/// probability 1 / (1 + n/2).
///
/// It uses only integer arithmetic, so all platforms agree. The first 32 indexes, which account for
/// nearly all the work, are sampled individually. After those, it samples the gap to the next.
#[derive(Clone, Copy, Debug)]
struct SymbolIndices {
    seed: u64,
    near: u32,
    last: u64,
}

impl SymbolIndices {
    fn of(author: u64) -> Self {
        let mut places = Self { seed: author, near: 0, last: 31 };
        for word in 0..8 {
            let draws = places.draw();
            for lane in 0..4 {
                let place = 4 * word + lane;
                let draw = (draws >> (16 * lane)) as u32 & 0xffff;
                // Include this index if the 16-bit random value satisfies
                // `draw / 2¹⁶ < 2 / (place + 2)`.
                places.near |= u32::from(draw * (place + 2) < 1 << 17) << place;
            }
        }
        places
    }

    fn draw(&mut self) -> u64 {
        self.seed = self.seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.seed)
    }
}

impl Iterator for SymbolIndices {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        if self.near != 0 {
            let place = self.near.trailing_zeros();
            self.near &= self.near - 1;
            return usize::try_from(place).ok();
        }
        // With `u` uniform in (0, 1] in steps of 2⁻³², the gap from index `n` to the next is (n +
        // 3/2) · (1/√u − 1), rounded up.
        let u = (self.draw() >> 32) + 1;
        let root = u.checked_mul(1 << 32).map_or(1 << 32, u64::isqrt);
        let inverse_root = (1u64 << 48) / root;
        let distance = ((2 * self.last + 3) * (inverse_root - (1 << 16))).div_ceil(1 << 17);
        self.last = self.last.saturating_add(distance.max(1)).min(u64::from(u32::MAX));
        usize::try_from(self.last).ok()
    }
}

/// Adds `elements` into `symbols`, which holds the consecutive symbols that start at index `from`.
pub(super) fn sum(elements: impl Iterator<Item = Element>, from: usize, symbols: &mut [Symbol]) {
    let end = from + symbols.len();
    for Element { author, state } in elements {
        let check = check(author).wrapping_mul(state as u16);
        for place in SymbolIndices::of(author).take_while(|place| *place < end) {
            if let Some(symbol) = place.checked_sub(from).and_then(|at| symbols.get_mut(at)) {
                symbol.add(author, u64::from(state), check);
            }
        }
    }
}

/// A peeling decoder, which recovers the set difference from both sides' symbols.
#[derive(Clone, Debug, Default)]
pub(super) struct Decoder {
    symbols: Vec<Symbol>,
    found: Vec<Difference>,
    failed: bool,
}

impl Decoder {
    #[cfg(test)]
    fn len(&self) -> usize {
        self.symbols.len()
    }

    /// Appends equally many further symbols from each side, and resumes decoding.
    pub(super) fn extend(&mut self, theirs: &[Symbol], ours: &[Symbol]) {
        let from = self.symbols.len();
        self.symbols.extend(theirs.iter().zip(ours).map(|(theirs, ours)| theirs.minus(ours)));
        for at in 0..self.found.len() {
            self.subtract_difference(self.found[at], from, None);
        }
        self.peel();
    }

    /// Returns the set difference, once it is fully decoded.
    pub(super) fn differences(&self) -> Option<&[Difference]> {
        let all = !self.failed && !self.symbols.is_empty();
        (all && self.symbols.iter().all(Symbol::is_zero)).then_some(&self.found)
    }

    /// Returns the number of differences recovered so far.
    pub(super) fn found(&self) -> usize {
        self.found.len()
    }

    fn peel(&mut self) {
        let mut look_at: Vec<usize> = (0..self.symbols.len()).collect();
        while let Some(at) = look_at.pop() {
            let Some(one) = self.symbols.get(at).and_then(Symbol::single) else { continue };
            if !SymbolIndices::of(one.author)
                .take_while(|place| *place <= at)
                .any(|place| place == at)
            {
                continue;
            }
            // Honest symbols never yield more differences than there are symbols.
            if self.found.len() >= self.symbols.len() {
                self.failed = true;
                return;
            }
            self.found.push(one);
            self.subtract_difference(one, 0, Some(&mut look_at));
        }
    }

    /// Subtracts a recovered difference from the symbols at index `from` and above, and records the
    /// affected indexes in `changed`.
    fn subtract_difference(
        &mut self,
        one: Difference,
        from: usize,
        mut changed: Option<&mut Vec<usize>>,
    ) {
        let Difference { author, delta } = one;
        let whole = delta.unsigned_abs();
        let check = check(author).wrapping_mul(delta as u16);
        let state = if delta < 0 { P - whole } else { whole };
        let less = Symbol { state, product: mul(author, state), check };
        let end = self.symbols.len();
        for place in
            SymbolIndices::of(author).take_while(|place| *place < end).filter(|at| *at >= from)
        {
            self.symbols[place] = self.symbols[place].minus(&less);
            if let Some(changed) = &mut changed {
                changed.push(place);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    extern crate std;
    use super::*;
    use alloc::collections::BTreeMap;

    /// Generates `count` pseudo-random set elements from `seed`.
    fn elements(seed: u64, count: u64) -> Vec<Element> {
        (0..count)
            .map(|at| {
                let value = mix(seed.wrapping_mul(0x1234_5678_9abc_def1).wrapping_add(at));
                let author = 1 + mix(value) % (P - 1);
                Element { author, state: (value as u32).max(1) }
            })
            .collect()
    }

    /// Decodes the difference of two sets, and returns it with the number of symbols needed.
    fn decode(ours: &[Element], theirs: &[Element]) -> (usize, BTreeMap<u64, i64>) {
        let mut decoder = Decoder::default();
        loop {
            let (mut a, mut b) = ([Symbol::default()], [Symbol::default()]);
            sum(theirs.iter().copied(), decoder.len(), &mut a);
            sum(ours.iter().copied(), decoder.len(), &mut b);
            decoder.extend(&a, &b);
            if let Some(found) = decoder.differences() {
                let found = found.iter().map(|one| (one.author, one.delta)).collect();
                return (decoder.len(), found);
            }
            assert!(decoder.len() < 20_000);
        }
    }

    #[test]
    fn changed_set_element_decodes_as_one_difference() {
        for seed in 0..50 {
            let mut ours = elements(seed, 300);
            let mut theirs = ours.clone();
            for one in &mut theirs[..5] {
                one.state ^= 0x55;
            }
            theirs.truncate(298);
            ours.drain(5..8);
            let (symbols, found) = decode(&ours, &theirs);
            assert_eq!(found.len(), 5 + 2 + 3);
            assert!(symbols < 60);
            let ours: BTreeMap<u64, u32> = ours.iter().map(|one| (one.author, one.state)).collect();
            let theirs: BTreeMap<u64, u32> =
                theirs.iter().map(|one| (one.author, one.state)).collect();
            for (author, delta) in found {
                let of =
                    |side: &BTreeMap<u64, u32>| i64::from(side.get(&author).copied().unwrap_or(0));
                assert_eq!(delta, of(&theirs) - of(&ours));
            }
        }
    }

    /// Measures the decoding overhead on which the symbol counts in `Sender::plan` are based.
    #[test]
    #[ignore = "long: thousands of sets"]
    fn decoding_overhead_stays_within_p95_bounds() {
        for (count, p95_max) in [(1, 1), (10, 28), (20, 48), (100, 170)] {
            let mut needed: Vec<usize> = (0..400)
                .map(|seed| {
                    let (symbols, found) = decode(&[], &elements(seed, count));
                    assert_eq!(found.len() as u64, count);
                    symbols
                })
                .collect();
            needed.sort_unstable();
            let mean = needed.iter().sum::<usize>() * 10 / needed.len();
            std::println!(
                "{count} differ: {}.{} symbols on average, p50 {}, p80 {}, p95 {}, p99 {}",
                mean / 10,
                mean % 10,
                needed[200],
                needed[320],
                needed[380],
                needed[396]
            );
            assert!(needed[380] <= p95_max);
        }
    }

    #[test]
    fn element_to_symbol_mapping_follows_expected_distribution() {
        let mut hits = [0u32; 64];
        let all = elements(7, 20_000);
        for one in &all {
            SymbolIndices::of(one.author).take_while(|at| *at < 64).for_each(|at| hits[at] += 1);
        }
        for (at, hits) in hits.iter().enumerate() {
            let expected = 20_000 * 2 / (at as u32 + 2);
            assert!(hits.abs_diff(expected) < expected / 8 + 60, "{at}: {hits} of {expected}");
        }
    }

    /// The largest PRNG output (`u` = 1) overflows the 64-bit input of the square root. A peer
    /// chooses the hashes that seed the PRNG, and many of them produce that output.
    #[test]
    #[ignore = "long: a search"]
    fn largest_prng_output_advances_symbol_index_without_overflow() {
        let highest = |author: &u64| {
            let seed = author.wrapping_add(9u64.wrapping_mul(0x9e37_79b9_7f4a_7c15));
            mix(seed) >> 32 == u64::from(u32::MAX)
        };
        // Find an author hash whose ninth PRNG output is the maximum, by inverting `mix`.
        let author = (0..u64::from(u32::MAX))
            .map(|low| unmix(u64::from(u32::MAX) << 32 | low))
            .map(|seed| seed.wrapping_sub(9u64.wrapping_mul(0x9e37_79b9_7f4a_7c15)))
            .find(|author| (1..P).contains(author))
            .unwrap();
        assert!(highest(&author));
        assert_eq!(SymbolIndices::of(author).find(|place| *place > 31), Some(32));
    }

    /// Inverts `mix`.
    fn unmix(value: u64) -> u64 {
        let undo = |value: u64, by: u32| {
            let mut all = value;
            for _ in 0..64 / by {
                all = value ^ all >> by;
            }
            all
        };
        let value = undo(value, 31).wrapping_mul(inverse_of(0x94d0_49bb_1331_11eb));
        let value = undo(value, 27).wrapping_mul(inverse_of(0xbf58_476d_1ce4_e5b9));
        undo(value, 30)
    }

    /// Returns the inverse of an odd number modulo 2⁶⁴, by Newton's method.
    fn inverse_of(odd: u64) -> u64 {
        (0..6).fold(odd, |inverse, _| {
            inverse.wrapping_mul(2u64.wrapping_sub(odd.wrapping_mul(inverse)))
        })
    }

    #[test]
    fn reconciliation_symbol_encoding_is_canonical() {
        let mut symbols = [Symbol::default(); 40];
        sum(elements(3, 1_000).into_iter(), 0, &mut symbols);
        for symbol in symbols {
            assert_eq!(Symbol::from_bytes(&symbol.to_bytes()), Some(symbol));
        }
        let mut bytes = [0; SYMBOL_BYTES];
        bytes[..5].copy_from_slice(&P.to_le_bytes()[..5]);
        assert_eq!(Symbol::from_bytes(&bytes), None);
    }

    #[test]
    fn garbage_reconciliation_symbols_fail_to_decode() {
        for seed in 0..200 {
            let mut decoder = Decoder::default();
            let nonsense: Vec<Symbol> = elements(seed, 64)
                .iter()
                .map(|one| Symbol {
                    state: one.author,
                    product: mix(one.author) % P,
                    check: one.state as u16,
                })
                .collect();
            decoder.extend(&nonsense, &[Symbol::default(); 64]);
            assert!(decoder.differences().is_none());
        }
        // Forged symbols that all contain the same set element must not decode either.
        let mut liar = Symbol::default();
        liar.add(5, 7, check(5).wrapping_mul(7));
        let mut decoder = Decoder::default();
        decoder.extend(&[liar; 64], &[Symbol::default(); 64]);
        assert!(decoder.differences().is_none());
    }
}
