//! The part of the mesh status that survives a restart.

use crate::error::LoadError;
use crate::links::Usage;
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;

const KEY: &[u8] = b"mesh";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct MeshState {
    /// When this node last confirmed that it held all of a peer's freezes and double-spend proofs,
    /// in Unix seconds by its bank's clock.
    pub(crate) alerts_as_of: Option<u32>,
    pub(crate) usage: Usage,
    /// When the bank was restored from a backup, in Unix seconds. It is set once this device has
    /// resubmitted its payments after that restore, and is 0 before any.
    pub(crate) resubmitted_for: u32,
}

impl MeshState {
    /// Removes this row from `state` and decodes it. Returns the default if there is none.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let Some(at) = state.iter().position(|(key, _)| key == KEY) else {
            return Ok(Self::default());
        };
        let (key, bytes) = state.remove(at);
        // The first format version lacks the last field.
        let padded = [&bytes[..], &[0; 4]].concat();
        let decode = |bytes: &[u8]| codec::decode(bytes, bytes.len());
        decode(&bytes).or_else(|_| decode(&padded)).map_err(|_| LoadError::State(key))
    }

    /// Replaces the state with `new`, and persists it if it changed.
    pub(crate) fn update(&mut self, step: &mut Step<'_>, new: Self) {
        if core::mem::replace(self, new) != new {
            step.put_state(KEY.to_vec(), self);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_stored_in_first_format_version_still_loads() {
        let stored = codec::encode(&(Some(7_u32), Usage::default()));
        let state = MeshState::take(&mut alloc::vec![(KEY.to_vec(), stored)]).unwrap();
        assert_eq!(state, MeshState { alerts_as_of: Some(7), ..MeshState::default() });
    }
}
