//! Delegate keys, which pay offline from another customer's account, and invitations to enrol one.

use super::collections::Collection;
use crate::base::id::MandateId;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Delegates' device keys, keyed by public key and indexed by delegation. Derived from the journal,
/// and never erased.
pub(crate) const KEYS: Collection<DelegateKey> = Collection::of("delegate key");
/// Invitations to enrol a delegate's key, keyed by the hash of the secret and indexed by
/// delegation. Each delegation has at most one.
pub(crate) const INVITATIONS: Collection<KeyInvitation> = Collection::of("delegate key invitation");

/// A device key with which a delegate pays offline. Stored in the journal: do not change or reorder
/// the fields.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub(crate) struct DelegateKey {
    pub(crate) key: [u8; 32],
    pub(crate) mandate: MandateId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyInvitation {
    pub(crate) mandate: MandateId,
    pub(crate) expires: u64,
    /// The first device key that redeemed the invitation.
    pub(crate) key: Option<[u8; 32]>,
}
