//! Deterministic hash maps for per-entry lookups. Iteration order depends only on the sequence of
//! insertions and removals, so it is identical on every machine.

use borsh::io::{Error, ErrorKind, Read, Result as IoResult, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use core::hash::{BuildHasherDefault, Hash};
use indexmap::IndexMap;
use siphasher::sip::SipHasher13;

/// A map that is found by hash. Strangers choose some of the keys, the author that a payment pays among
/// them, and the seed is known to all: a weaker hash would let them choose keys that are all in one place.
pub type DeterministicMap<K, V> = IndexMap<K, V, BuildHasherDefault<SipHasher13>>;

/// Entries that are reserved before they are read. The count may come from damaged bytes.
const RESERVED_MAX: u32 = 1 << 21;

/// Writes it as `borsh` writes every map.
///
/// # Errors
/// When the writer fails.
pub fn serialize<K: BorshSerialize, V: BorshSerialize, W: Write>(
    found: &DeterministicMap<K, V>,
    writer: &mut W,
) -> IoResult<()> {
    u32::try_from(found.len()).map_err(|_| ErrorKind::InvalidData)?.serialize(writer)?;
    found.iter().try_for_each(|member| member.serialize(writer))
}

/// Reads what [`serialize`] wrote.
///
/// # Errors
/// When the bytes are not a map, or a key is in them twice.
pub fn deserialize<K: BorshDeserialize + Hash + Eq, V: BorshDeserialize, R: Read>(
    reader: &mut R,
) -> IoResult<DeterministicMap<K, V>> {
    let (mut found, count) = (DeterministicMap::default(), u32::deserialize_reader(reader)?);
    found.reserve(count.min(RESERVED_MAX) as usize);
    for _ in 0..count {
        let (key, value) = BorshDeserialize::deserialize_reader(reader)?;
        if found.insert(key, value).is_some() {
            return Err(Error::new(ErrorKind::InvalidData, "duplicate map key"));
        }
    }
    Ok(found)
}

#[doc(hidden)]
pub use self::DeterministicMap as Found;

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use alloc::vec::Vec;

    #[test]
    fn it_is_written_as_any_map_and_a_key_is_there_once() {
        let found: DeterministicMap<u16, u8> = [(7, 1), (3, 2), (5, 3)].into_iter().collect();
        let mut bytes = Vec::new();
        serialize(&found, &mut bytes).unwrap();
        let read: DeterministicMap<u16, u8> = deserialize(&mut &bytes[..]).unwrap();
        assert!(read.iter().eq(&found), "in the same order");
        // What was written as a sorted map is read as well.
        let sorted: BTreeMap<u16, u8> = found.into_iter().collect();
        let mut old = borsh::to_vec(&sorted).unwrap();
        assert_eq!(deserialize::<u16, u8, _>(&mut &old[..]).unwrap(), read);
        // The second key becomes the first.
        old.copy_within(4..6, 7);
        assert!(deserialize::<u16, u8, _>(&mut &old[..]).is_err());
    }
}
