//! Suspense tracking: payments whose payee is not enrolled.

use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::state::event::{Change, Event};
use crate::state::{EntryStatus, State};
use alloc::sync::Arc;
use hundi_ledger::id::Hash;

impl State {
    /// Tracks each payer's payments to unenrolled payees: adds new ones, and removes returned or
    /// expired ones.
    pub(crate) fn note_suspended(&mut self, event: &Event) {
        if let Change::ClaimsEnded { author, serial, ended: true, .. } = &event.change {
            let entries = &self.entries;
            let over = |id: &Hash| {
                entries.get(id).is_some_and(|entry| {
                    entry.claim.serial == *serial
                        && matches!(entry.standing, EntryStatus::Decided(_))
                })
            };
            let author = self.authors.get_mut(author).filter(|it| it.waiting.iter().any(over));
            if let Some(author) = author.map(Arc::make_mut) {
                author.waiting.retain(|id| !over(id));
            }
        }
        for transaction in event.transactions.iter().filter(|it| is_suspended(it)) {
            let (id, pays) = match transaction.key() {
                Key::Settle(id) | Key::Review(id) => (id, true),
                Key::Return(id) => (id, false),
                _ => continue,
            };
            let payer = match &event.change {
                Change::Paid { header, .. } => Some(header.header.author.key),
                _ => self.entries.get(&id).map(|entry| entry.header.header.author.key),
            };
            let author = payer.and_then(|payer| self.authors.get_mut(&payer)).map(Arc::make_mut);
            let Some(author) = author else { continue };
            if pays {
                author.waiting.insert(id);
            } else {
                author.waiting.remove(&id);
            }
        }
    }
}

fn is_suspended(transaction: &Transaction) -> bool {
    transaction.postings().iter().any(|it| matches!(it.account, Account::Suspense(_)))
}
