//! Ordered collections with small code size, for the WebAssembly wallet that phones download.
//!
//! The standard B-tree adds about 1 KB of download for each type of key and value. These names
//! stand for sorted vectors on WebAssembly, and for the B-tree everywhere else. Public signatures
//! must name the standard types.

#[cfg(any(target_family = "wasm", test))]
#[allow(missing_docs, reason = "each item is that of the standard B-tree")]
pub mod vec_map;
#[cfg(any(target_family = "wasm", test))]
#[allow(missing_docs, reason = "each item is that of the standard B-tree")]
pub mod vec_set;

#[cfg(not(target_family = "wasm"))]
pub use alloc::collections::{BTreeMap as SortedMap, BTreeSet as SortedSet};
#[cfg(target_family = "wasm")]
pub use {vec_map::VecMap as SortedMap, vec_set::VecSet as SortedSet};

#[cfg(test)]
mod tests {
    use super::vec_map::VecMap;
    use super::vec_set::VecSet;
    use alloc::collections::{BTreeMap, BTreeSet};
    use alloc::vec::Vec;
    use core::ops::Bound::{Excluded, Included, Unbounded};

    /// Evaluates each expression on both collections, and compares the results.
    macro_rules! assert_same {
        ($it:ident in $ours:ident, $standard:ident: $($call:expr),+) => {{$(
            assert_eq!({ let $it = &mut $ours; $call }, { let $it = &mut $standard; $call });
        )+}};
    }

    /// Yields an operation, a key and a value.
    fn steps() -> impl Iterator<Item = [u8; 3]> {
        let random = (0..5_000_u32).map(|step| *blake3::hash(&step.to_le_bytes()).as_bytes());
        random.map(|it| [it[0] % 16, it[1] % 48, it[2]])
    }

    #[test]
    fn vec_map_matches_b_tree() {
        let (mut ours, mut standard) = (VecMap::<u8, u8>::new(), BTreeMap::<u8, u8>::new());
        for [operation, key, value] in steps() {
            match operation {
                0..3 => assert_same!(it in ours, standard: it.remove(&key)),
                3 => assert_same!(it in ours, standard: it.pop_first(), it.pop_last()),
                4 => assert_same!(it in ours, standard: *it.entry(key).or_insert(value)),
                5 => assert_same!(it in ours, standard: it.get_mut(&key).map(core::mem::take)),
                6 => {
                    assert_same!(it in ours, standard: Vec::from_iter(it.extract_if(.., |_, it| *it < key)))
                }
                7 => {
                    ours.retain(|_, it| *it > key);
                    standard.retain(|_, it| *it > key);
                }
                _ => assert_same!(it in ours, standard: it.insert(key, value)),
            }
            assert_same!(it in ours, standard: it.get(&key), it.first_key_value(), it.last_key_value());
            assert_same!(it in ours, standard: borsh::to_vec(it).unwrap());
            for start in [Included(key), Excluded(key), Unbounded] {
                for end in [Included(key), Excluded(key + 5), Unbounded] {
                    assert!(ours.range((start, end)).eq(standard.range((start, end))));
                }
            }
        }
    }

    #[test]
    fn vec_set_matches_b_tree() {
        let (mut ours, mut standard) = (VecSet::new(), BTreeSet::new());
        for [operation, key, _] in steps() {
            match operation {
                0..6 => assert_same!(it in ours, standard: it.remove(&key)),
                6 => assert_same!(it in ours, standard: it.pop_first(), it.pop_last()),
                _ => assert_same!(it in ours, standard: it.insert(key)),
            }
            assert_same!(it in ours, standard: it.get(&key), it.contains(&key), it.first());
            assert!(ours.difference(&(0..key).collect()).eq(standard.range(key..)));
            let encoded = borsh::to_vec(&standard).unwrap();
            assert_eq!(borsh::to_vec(&ours).unwrap(), encoded);
            assert_eq!(ours, borsh::from_slice(&encoded).unwrap());
        }
    }

    #[test]
    fn unsorted_and_repeated_keys_decode_as_in_b_tree() {
        let encoded = borsh::to_vec(&[(3_u8, 1_u8), (1, 2), (3, 3)][..]).unwrap();
        let standard: BTreeMap<u8, u8> = borsh::from_slice(&encoded).unwrap();
        assert!(borsh::from_slice::<VecMap<u8, u8>>(&encoded).unwrap().into_iter().eq(standard));
    }
}
