//! Facts: journalled security state that moves no money but must survive a restore from backup,
//! such as an account suspension or a revoked key.

use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum size of the payload of a [`Fact`], in bytes.
pub const DATA_BYTES_MAX: usize = 1_024;

/// A journalled piece of security state, such as a key revocation. This crate stores it without
/// interpreting it, so a new kind needs no new journal format. It can never be erased, and so must
/// contain no personal data and no secret.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Fact {
    /// The idempotency reference.
    pub id: [u8; 16],
    /// The time of first recording, Unix microseconds. Rebuilding the journal preserves it.
    pub at_micros: u64,
    /// The type of `data`.
    pub kind: u16,
    /// The encoded content.
    pub data: Vec<u8>,
}
