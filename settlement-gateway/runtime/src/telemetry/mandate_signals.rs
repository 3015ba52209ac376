//! Work queue of the job that checks offline payments against spending policies: the mandates
//! (delegations and guardianships) whose devices have made new payments.

use hundi_gateway_types::base::id::MandateId;
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::PublicKey;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

#[derive(Debug, Default)]
pub struct MandateSignals {
    state: Mutex<State>,
    pub wake: Notify,
}

#[derive(Debug, Default)]
struct State {
    watched: BTreeMap<PublicKey, MandateId>,
    due: BTreeSet<MandateId>,
}

impl MandateSignals {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a device, so that its spending `mandate` is queued for checking whenever one of
    /// its log entries arrives.
    pub fn watch(&self, device: PublicKey, mandate: MandateId) {
        self.state().watched.insert(device, mandate);
    }

    pub fn schedule(&self, mandates: impl IntoIterator<Item = MandateId>) {
        self.state().due.extend(mandates);
        self.wake.notify_one();
    }

    pub fn take(&self) -> BTreeSet<MandateId> {
        std::mem::take(&mut self.state().due)
    }

    pub(crate) fn apply_events(&self, events: &[Event]) {
        let State { watched, due } = &mut *self.state();
        for event in events {
            if let Change::Paid { header, .. } | Change::EntryReceived { header, .. } =
                &event.change
                && let Some(mandate) = watched.get(&header.header.author.key)
            {
                due.insert(*mandate);
                self.wake.notify_one();
            }
        }
    }
}
