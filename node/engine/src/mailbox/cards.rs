//! Payers' bank-signed names (name cards), stored at a village hub alongside their payments. Each
//! is encrypted for its payee.

use crate::error::LoadError;
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::seal::card::SEALED_BYTES;
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"card/";

/// A payer and a payee.
type Pair = (AuthorId, AuthorId);

pub(super) struct SealedCards(SortedMap<Pair, [u8; SEALED_BYTES]>);

impl SealedCards {
    /// Removes the rows that hold payers' encrypted names from `state`, and decodes them.
    pub(super) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        take_rows(state, PREFIX).map(Self)
    }

    pub(super) fn get(&self, pair: &Pair) -> Option<[u8; SEALED_BYTES]> {
        self.0.get(pair).copied()
    }

    pub(super) fn put(&mut self, step: &mut Step<'_>, pair: Pair, sealed: [u8; SEALED_BYTES]) {
        if self.0.insert(pair, sealed) != Some(sealed) {
            step.put_state(state_key(&pair), &(pair, sealed));
        }
    }

    pub(super) fn retain(&mut self, step: &mut Step<'_>, is_awaited: impl Fn(&Pair) -> bool) {
        for (pair, _) in self.0.extract_if(.., |pair, _| !is_awaited(pair)) {
            step.delete_state(state_key(&pair));
        }
    }
}

fn state_key(pair: &Pair) -> Vec<u8> {
    [PREFIX, blake3::hash(&codec::encode(pair)).as_bytes()].concat()
}
