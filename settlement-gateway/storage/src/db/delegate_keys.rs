//! Delegate keys, which pay offline from another customer's account, and invitations to enrol one.

use super::collections::Collection;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::MandateId;
use serde::{Deserialize, Serialize};

/// Delegates' device keys, keyed by public key and indexed by delegation. Derived from the journal,
/// and never erased.
pub const KEYS: Collection<DelegateKey> = Collection::of("delegate key");
/// Invitations to enrol a delegate's key, keyed by the hash of the secret and indexed by
/// delegation. Each delegation has at most one.
pub const INVITATIONS: Collection<KeyInvitation> = Collection::of("delegate key invitation");

/// A device key with which a delegate pays offline. Stored in the journal: do not change or reorder
/// the fields.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct DelegateKey {
    pub key: [u8; 32],
    pub mandate: MandateId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyInvitation {
    pub mandate: MandateId,
    pub expires: u64,
    /// The first device key that redeemed the invitation.
    pub key: Option<[u8; 32]>,
}
