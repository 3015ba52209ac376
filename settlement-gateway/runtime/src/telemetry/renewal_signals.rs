//! Work queue of the renewal job: collects the devices whose offline spending allowance (grant) may
//! need renewal. A device is identified by its public key (author).

use super::mandate_signals::MandateSignals;
use hundi_journal::event::{Change, Event};
use hundi_journal::output::Notification;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Kind;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use tokio::sync::{Notify, oneshot};

/// A device's request for an offline spending allowance: whether it names an amount (otherwise it
/// is a routine renewal), its sequence number in the device's log, and the amount. Of two requests,
/// the greater tuple wins.
pub type RenewalRequest = (bool, u32, Amount);

/// Collects devices whose offline spending allowance may need renewal, and wakes the job that
/// renews them.
#[derive(Debug, Default)]
pub struct RenewalSignals {
    pub pending: Mutex<PendingSignals>,
    pub wake: Notify,
    pub mandates: MandateSignals,
}

#[derive(Debug, Default)]
pub struct PendingSignals {
    /// Devices to recheck, because they may have started using a newer offline spending allowance
    /// (grant), or their limit settings changed.
    pub changed: BTreeSet<PublicKey>,
    /// Each device's latest request for an offline spending allowance. A request that names an
    /// amount takes precedence over a routine renewal.
    pub requests: BTreeMap<PublicKey, RenewalRequest>,
    /// Devices that have connected, or that a courier has asked for.
    pub connected: BTreeSet<PublicKey>,
    /// Dropped once all these devices have been checked.
    pub waiters: Vec<oneshot::Sender<()>>,
}

impl RenewalSignals {
    fn update(&self, what: impl FnOnce(&mut PendingSignals)) {
        what(&mut self.pending.lock().unwrap_or_else(PoisonError::into_inner));
        self.wake.notify_one();
    }

    /// Queues the devices that requested or closed an offline spending allowance (grant) in these
    /// events, or whose advance has new terms. The events may come from any gateway that shares the journal.
    pub(crate) fn apply_events(&self, events: &[Event]) {
        self.mandates.apply_events(events);
        let moved = events.iter().filter_map(|event| match &event.change {
            Change::Closed { author, .. } => Some(*author),
            Change::EntryReceived { header, .. } => {
                let ends = matches!(header.header.kind, Kind::GRANT_REQUEST | Kind::CLOSE);
                ends.then_some(header.header.author.key)
            }
            _ => event.advance_terms_of(),
        });
        let moved: Vec<PublicKey> = moved.collect();
        if !moved.is_empty() {
            self.update(|pending| pending.changed.extend(moved));
        }
    }

    /// Records a device's request for an offline spending allowance. Ignores all other
    /// notifications.
    pub(crate) fn on_notification(&self, notification: &Notification) {
        if let Notification::GrantRequested { author, sequence, limit, .. } = notification {
            let request = (!limit.is_zero(), *sequence, *limit);
            self.update(|pending| merge_request(&mut pending.requests, *author, request));
        }
    }

    /// Queues a renewal check of the offline spending allowance of a device that has just connected
    /// or that a courier has asked for.
    pub fn on_contact(&self, author: PublicKey) {
        self.update(|pending| _ = pending.connected.insert(author));
    }

    /// Waits until the job has checked every device that is queued now.
    pub async fn drained(&self) {
        let (waiter, dropped) = oneshot::channel();
        self.update(|pending| pending.waiters.push(waiter));
        _ = dropped.await;
    }

    /// Queues a renewal check for a device whose offline spending limit settings changed.
    pub fn schedule_check(&self, author: PublicKey) {
        self.update(|pending| _ = pending.changed.insert(author));
    }
}

/// Keeps a device's latest request for an offline spending allowance. A request that names an
/// amount takes precedence over a routine renewal.
pub fn merge_request(
    requests: &mut BTreeMap<PublicKey, RenewalRequest>,
    author: PublicKey,
    request: RenewalRequest,
) {
    let last = requests.entry(author).or_insert(request);
    *last = request.max(*last);
}
