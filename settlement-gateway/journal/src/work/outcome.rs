//! Outcome handling: records an entry's outcome, emits notifications and queues dependent work.

use crate::books::account::Account;
use crate::output::Notification;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;

impl Work<'_> {
    /// Records an outcome that moves no money.
    pub(crate) fn decide_as(&mut self, id: Hash, outcome: Outcome) {
        let paid = self.entry(&id).map_or(Amount::ZERO, |entry| entry.paid);
        self.record(Change::Decided { entry: id, outcome, paid }, Vec::new());
        self.after_decision(id, Amount::ZERO);
    }

    /// Emits the entry's outcome notification and queues the work that depends on it.
    pub(crate) fn after_decision(&mut self, id: Hash, amount: Amount) {
        let Some(entry) = self.entry(&id) else { return };
        let Some(outcome) = entry.standing.outcome() else { return };
        let header = &entry.header.header;
        if header.kind.class() == Class::Document {
            return;
        }
        let Some(author) = self.state().authors.get(&header.author.key) else { return };
        let request = match entry.opened {
            Some(EntryContent::Payment { request, .. }) => Some(request),
            _ => None,
        };
        let notification = Notification::Outcome {
            entry: id,
            author: header.author,
            sequence: header.sequence(),
            outcome,
            payee: entry.opened.map(|opened| opened.payee()),
            request,
            amount,
            currency: author.currency,
        };
        self.notify_outcome(id, notification);
    }

    pub(crate) fn notify_outcome(&mut self, id: Hash, notification: Notification) {
        // Queue dependent refunds and returns for retry. A payment settled in a single event is not
        // in memory, but has no refunds yet either.
        let held = self.state().entries.get(&id);
        let is_refund =
            |held: &EntryState| matches!(held.opened, Some(EntryContent::Refund { .. }));
        if self.state().refunds_waiting.contains_key(&id)
            || held.is_some_and(|held| is_refund(held) || held.refunds.standing().next().is_some())
        {
            self.decided.insert(id);
        }
        let paid = match &notification {
            Notification::Outcome { outcome: Outcome::Settled, payee, amount, .. } => {
                payee.zip(Some(*amount)).filter(|(_, amount)| !amount.is_zero())
            }
            _ => None,
        };
        self.notify(notification);
        if let Some((payee, amount)) = paid
            && let Account::Suspense(author) = self.account_of(&payee)
        {
            self.notify(Notification::InSuspense { author, amount });
        }
    }
}
