//! Sorting with small code size, for the WebAssembly wallet that phones download. The standard sort
//! is monomorphised for each call site, whereas on WebAssembly all callers of this one share a
//! copy.

use alloc::vec::Vec;
use core::cmp::Ordering;

/// A stable sort with little machine code per call site.
pub trait OrderBy<T> {
    /// Sorts the items by `key`, keeping equal items in their original order.
    fn order_by<K: Ord>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> OrderBy<T> for [T] {
    fn order_by<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        if cfg!(target_family = "wasm") {
            sort_indirectly(self, key)
        } else {
            self.sort_by_key(key)
        }
    }
}

fn sort_indirectly<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    let swaps = sorting_swaps(items.len(), &|a, b| key(&items[a]).cmp(&key(&items[b])));
    swaps.into_iter().enumerate().for_each(|(a, b)| items.swap(a, b));
}

/// Computes the swaps that sort `len` items: for each position in turn, the position to swap it
/// with.
fn sorting_swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|a, b| compare(*a, *b));
    for position in 0..len {
        // If an earlier swap moved the item that belongs here, follow the swaps to its current
        // index.
        while sources[position] < position {
            sources[position] = sources[sources[position]];
        }
    }
    sources
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indirect_sort_matches_standard_sort() {
        for len in 0..100_u8 {
            let keys = (0..len).map(|at| blake3::hash(&[len, at]).as_bytes()[0] % 16);
            let mut items: Vec<_> = keys.enumerate().collect();
            let mut expected = items.clone();
            expected.sort_by_key(|it| it.1);
            sort_indirectly(&mut items, |it| it.1);
            assert_eq!(items, expected);
        }
    }
}
