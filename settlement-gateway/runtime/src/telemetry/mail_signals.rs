//! Work queue of the mail job: the dispatches to answer, and the accounts and devices with news.

use hundi_engine::LinkId;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::event::Event;
use hundi_journal::transaction::Key;
use hundi_ledger::id::PublicKey;
use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// The most that waits, in bytes: the full mail stores of four couriers.
const QUEUED_BYTES_MAX: usize = 4 * hundi_engine::limits::MAIL_BYTES_MAX;

/// Collects the mail job's work, and wakes it.
#[derive(Debug, Default)]
pub struct MailSignals {
    pending: Mutex<Pending>,
    pub dispatched: Notify,
    pub changed: Notify,
}

#[derive(Debug, Default)]
struct Pending {
    dispatches: VecDeque<(LinkId, Vec<u8>)>,
    bytes: usize,
    changes: Changes,
}

/// Whose news has changed.
#[derive(Debug, Default)]
pub struct Changes {
    pub accounts: BTreeSet<CustomerId>,
    pub devices: BTreeSet<PublicKey>,
}

impl MailSignals {
    fn lock(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a dispatch. Returns false if the queue is full.
    pub(crate) fn on_dispatch(&self, link: LinkId, bytes: Vec<u8>) -> bool {
        let mut pending = self.lock();
        let has_room = pending.bytes + bytes.len() <= QUEUED_BYTES_MAX;
        if has_room {
            pending.bytes += bytes.len();
            pending.dispatches.push_back((link, bytes));
            self.dispatched.notify_one();
        }
        has_room
    }

    /// Takes the oldest dispatches.
    pub fn take_dispatches(&self, most: usize) -> Vec<(LinkId, Vec<u8>)> {
        let mut pending = self.lock();
        let count = pending.dispatches.len().min(most);
        let taken = Vec::from_iter(pending.dispatches.drain(..count));
        pending.bytes -= taken.iter().map(|(_, bytes)| bytes.len()).sum::<usize>();
        taken
    }

    pub fn on_account_change(&self, account: CustomerId) {
        self.lock().changes.accounts.insert(account);
        self.changed.notify_one();
    }

    /// Notes new cover and online payments, from any gateway that shares the journal. A device hears
    /// of offline payments anyway.
    pub(crate) fn apply_events(&self, events: &[Event]) {
        for event in events {
            if let Some(device) = event.covered_device() {
                self.lock().changes.devices.insert(device);
                self.changed.notify_one();
            }
            let online =
                event.transactions.iter().filter(|it| matches!(it.key(), Key::Operation(_)));
            for posting in online.flat_map(|it| it.postings()) {
                if let Account::Customer(account) = posting.account {
                    self.on_account_change(account);
                }
            }
        }
    }

    pub fn take_changes(&self) -> Changes {
        mem::take(&mut self.lock().changes)
    }
}
