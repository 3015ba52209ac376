//! Hash maps with a deterministic iteration order. The order depends only on the sequence of
//! insertions and removals, so it is identical on every machine.

use borsh::io::{Error, ErrorKind, Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use core::hash::{BuildHasherDefault, Hash};
use indexmap::IndexMap;
use siphasher::sip::SipHasher13;

/// A hash map with a deterministic iteration order.
///
/// It uses SipHash because some keys, such as a payment's payee, are untrusted and the seed is
/// public. A weaker hash would let an attacker choose colliding keys.
pub type DeterministicMap<K, V> = IndexMap<K, V, BuildHasherDefault<SipHasher13>>;

/// Maximum number of entries preallocated when deserialising, since the count may be corrupt.
const RESERVED_MAX: u32 = 1 << 21;

/// Serialises a map in Borsh's map format, in iteration order.
///
/// # Errors
/// Returns an error if the writer fails or the length exceeds `u32::MAX`.
pub fn serialize<K: BorshSerialize, V: BorshSerialize, W: Write>(
    map: &DeterministicMap<K, V>,
    writer: &mut W,
) -> IoResult<()> {
    u32::try_from(map.len()).map_err(|_| ErrorKind::InvalidData)?.serialize(writer)?;
    map.iter().try_for_each(|member| member.serialize(writer))
}

/// Deserialises a map written by [`serialize`].
///
/// # Errors
/// Returns an error if the input is malformed or contains a duplicate key.
pub fn deserialize<K: BorshDeserialize + Hash + Eq, V: BorshDeserialize, R: Read>(
    reader: &mut R,
) -> IoResult<DeterministicMap<K, V>> {
    let (mut map, count) = (DeterministicMap::default(), u32::deserialize_reader(reader)?);
    map.reserve(count.min(RESERVED_MAX) as usize);
    for _ in 0..count {
        let (key, value) = BorshDeserialize::deserialize_reader(reader)?;
        if map.insert(key, value).is_some() {
            return Err(Error::new(ErrorKind::InvalidData, "duplicate map key"));
        }
    }
    Ok(map)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use alloc::vec::Vec;

    #[test]
    fn map_round_trips_and_rejects_duplicate_keys() {
        let map: DeterministicMap<u16, u8> = [(7, 1), (3, 2), (5, 3)].into_iter().collect();
        let mut bytes = Vec::new();
        serialize(&map, &mut bytes).unwrap();
        let read: DeterministicMap<u16, u8> = deserialize(&mut &bytes[..]).unwrap();
        assert!(read.iter().eq(&map), "in the same order");
        // A serialised `BTreeMap` also deserialises.
        let sorted: BTreeMap<u16, u8> = map.into_iter().collect();
        let mut old = borsh::to_vec(&sorted).unwrap();
        assert_eq!(deserialize::<u16, u8, _>(&mut &old[..]).unwrap(), read);
        // Overwrite the second key with the first to create a duplicate.
        old.copy_within(4..6, 7);
        assert!(deserialize::<u16, u8, _>(&mut &old[..]).is_err());
    }
}
