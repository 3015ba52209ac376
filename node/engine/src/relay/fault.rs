//! Stored evidence of bank equivocation: two conflicting records where only one may exist.

use crate::error::LoadError;
use crate::limits::FAULTS_MAX;
use crate::output::Event;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::replica::bank::Fault;
use hundi_ledger::sorted::SortedSet;

const PREFIX: &[u8] = b"fault/";

/// The stored conflicts between a bank's own signed records, each identified by the id of the
/// record that was held first.
pub(crate) struct Faults(SortedSet<Hash>);

impl Faults {
    /// Removes the rows that record conflicting bank records from `state`, and reads their ids.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let faults = state.extract_if(.., |(key, _)| key.starts_with(PREFIX));
        let held = |(key, _): (Vec<u8>, Vec<u8>)| {
            let id = key.get(key.len().saturating_sub(32)..).and_then(|id| id.try_into().ok());
            id.map(Hash).ok_or(LoadError::State(key))
        };
        faults.map(held).collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn note(&mut self, step: &mut Step<'_>, fault: Fault) {
        let Fault { arrived, held } = fault;
        if self.0.len() >= FAULTS_MAX || !self.0.insert(held) {
            return;
        }
        step.put_state([PREFIX, &held.0].concat(), &arrived);
        step.event(Event::BankFault { held, arrived });
    }
}
