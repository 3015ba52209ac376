//! Delegate keys, which pay offline from another customer's account, and invitations to enrol one.

use super::collections::Collection;
use super::mandates::Id;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Keyed by public key and indexed by delegation. Projected from the journal, and never erased.
pub(crate) const KEYS: Collection<DelegateKey> = Collection::of("delegate key");
/// Keyed by the hash of the secret and indexed by delegation, which has at most one.
pub(crate) const INVITATIONS: Collection<KeyInvitation> = Collection::of("delegate key invitation");

/// Stored in the journal: do not change or reorder the fields.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub(crate) struct DelegateKey {
    pub(crate) key: [u8; 32],
    pub(crate) mandate: Id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyInvitation {
    pub(crate) mandate: Id,
    pub(crate) expires: u64,
    /// The key that redeemed it first.
    pub(crate) key: Option<[u8; 32]>,
}
