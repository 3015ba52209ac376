//! The part of the mesh status that survives a restart.

use crate::error::LoadError;
use crate::links::Usage;
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

const KEY: &[u8] = b"mesh";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct MeshState {
    /// When this node last confirmed that it held all of a peer's freezes and double-spend proofs,
    /// in Unix seconds by its bank's clock.
    pub(crate) alerts_as_of: Option<u32>,
    pub(crate) usage: Usage,
}

impl MeshState {
    /// Removes this row from `state` and decodes it. Returns the default if there is none.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let Some(at) = state.iter().position(|(key, _)| key == KEY) else {
            return Ok(Self::default());
        };
        let (key, bytes) = state.remove(at);
        // Release 0.2.0 appended a field that is no longer used.
        Self::deserialize(&mut &bytes[..]).map_err(|_| LoadError::State(key))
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
    use hundi_ledger::codec;

    #[test]
    fn state_with_a_further_field_loads() {
        let stored = codec::encode(&(Some(7_u32), Usage::default(), 9_u32));
        let state = MeshState::take(&mut alloc::vec![(KEY.to_vec(), stored)]).unwrap();
        assert_eq!(state, MeshState { alerts_as_of: Some(7), ..MeshState::default() });
    }
}
