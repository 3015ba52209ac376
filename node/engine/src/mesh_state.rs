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
    /// See [`crate::control::MeshStatus::alerts_as_of`].
    pub(crate) alerts_as_of: Option<u32>,
    pub(crate) usage: Usage,
}

impl MeshState {
    /// Takes it out of the stored state.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let Some(at) = state.iter().position(|(key, _)| key == KEY) else {
            return Ok(Self::default());
        };
        let (key, bytes) = state.remove(at);
        codec::decode(&bytes, bytes.len()).map_err(|_| LoadError::State(key))
    }

    /// Stores `new` if it differs.
    pub(crate) fn update(&mut self, step: &mut Step<'_>, new: Self) {
        if core::mem::replace(self, new) != new {
            step.put_state(KEY.to_vec(), self);
        }
    }
}
