//! Evidence that a bank signed two records with the same identity and version but different
//! content.
//!
//! The conflict is stored and reported. Every replica keeps the same one of the two records.

use crate::id::Hash;
use crate::record::item::Item;
use alloc::vec::Vec;

/// Evidence that a bank signed two different records where only one is allowed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The newly received record, as an encoded item.
    pub arrived: Vec<u8>,
    /// The id of the conflicting record that was already stored.
    pub held: Hash,
}

impl Fault {
    pub(crate) fn new(arrived: &Item, held: Hash) -> Self {
        Self { arrived: arrived.encode(), held }
    }
}
