//! Re-settlement of entries lost in a restore from backup. A recovered checkpoint identifies them,
//! by listing them or through the hash chain from its last settled entry. Their amounts stay
//! earmarked in the grant's reserve, so conflicting or withheld entries cannot take the funds.
//! An entry that it lists as rejected is rejected again.

use crate::state::told::RecoveredStatus;
use crate::state::{EntryContent, EntryStatus};
use crate::work::Work;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Reverse;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Entry, Header};

impl Work<'_> {
    /// Whether the entry must wait for its successors, whose hashes would prove that a recovered
    /// checkpoint covers it.
    pub(crate) fn is_unlinked(&mut self, entry: &Verified<Entry>) -> bool {
        let (id, header) = (entry.id(), entry.header());
        if self.recovered_status(&id, header) != RecoveredStatus::IfLinked || self.is_cleared(&id) {
            return false;
        }
        let key = header.author.key;
        let before = self.bank.load_author(&key);
        let linked = self.leads_to(&key, header.sequence(), id);
        self.bank.state.unpin_author(&key, before);
        !linked
    }

    /// Whether a hash chain links the entry to one that a recovered checkpoint shows as settled.
    /// The author's whole log must be in memory.
    fn leads_to(&self, key: &PublicKey, sequence: u32, id: Hash) -> bool {
        let state = self.state();
        let Some(author) = state.authors.get(key) else { return false };
        let (mut at, mut wanted) = (sequence, vec![id]);
        while let Some(next) = at.checked_add(1).filter(|_| !wanted.is_empty()) {
            let above = author.index.get(&(Class::Money, next)).into_iter().flatten();
            let above = above.filter(|id| {
                let previous =
                    state.entries.get(*id).and_then(|it| it.header.header.position.previous());
                previous.is_some_and(|previous| wanted.contains(&previous))
            });
            let above: Vec<(Hash, RecoveredStatus)> =
                above.map(|id| (*id, state.recovered.of(key, next, id))).collect();
            let is_settled =
                |said: RecoveredStatus| said != RecoveredStatus::IfLinked && said.is_settled();
            if above.iter().any(|(_, said)| is_settled(*said)) {
                return true;
            }
            wanted = above
                .into_iter()
                .filter(|it| it.1 != RecoveredStatus::Nothing)
                .map(|it| it.0)
                .collect();
            at = next;
        }
        false
    }

    /// Sort key within a batch. Entries that need a hash link go last, newest first, so that each
    /// one's successor is already recorded.
    pub(crate) fn link_order(&self, entry: &Entry) -> Option<Reverse<u32>> {
        let (id, header) = (entry.id(), entry.header());
        (self.recovered_status(&id, header) == RecoveredStatus::IfLinked)
            .then(|| Reverse(header.sequence()))
    }

    /// Re-posts a settlement that was lost in a restore, then reverses it if the payee refused or
    /// forfeited the payment.
    pub(crate) fn settle_again(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        let returned =
            self.recovered_status(&id, header) == RecoveredStatus::Outcome(Outcome::Returned);
        if !self.settle_paid_out(id, header, &opened) {
            self.pay_from_reserve(id, header, opened);
        }
        self.mark_refunded(id);
        self.mark_earlier_refunds(id);
        self.return_posted(id);
        let held = self.entry(&id).cloned();
        let settled = |standing| standing == EntryStatus::Decided(Outcome::Settled);
        if let Some(entry) = held.filter(|entry| returned && settled(entry.standing)) {
            let back = self.return_transaction(id, &entry);
            if back.as_ref().is_none_or(|back| self.state().books.check(back).is_ok()) {
                self.record_returned(id, &entry, back);
            }
        } else if returned && self.bank.unpaid_entry(&id).is_some() {
            self.reject_unpaid(id, Outcome::RejectedRefused);
        }
        let sale = self.original_of(&id).unwrap_or(id);
        self.return_excess(sale);
    }

    /// Rejects the open entries for which `rejection` finds one in a checkpoint. Nothing else may
    /// tell of it: a review's closing denied them, or came before journal format 9, when it
    /// rejected whatever was unpaid.
    pub(crate) fn repeat_rejections(
        &mut self,
        rejection: impl Fn(&Self, &Hash, &Header) -> Option<Outcome>,
    ) {
        let open = self.state().entries.iter().filter(|(_, it)| {
            !matches!(it.standing, EntryStatus::HeaderOnly | EntryStatus::Decided(_))
        });
        let rejected = open.filter_map(|(id, entry)| {
            Some((*id, rejection(self, id, &entry.header.header)?, entry.standing))
        });
        let (provisional, unpaid): (Vec<_>, Vec<_>) =
            rejected.partition(|(.., it)| matches!(it, EntryStatus::Provisional { .. }));
        // The unpaid ones go first, or they would get what the others give back.
        unpaid.into_iter().for_each(|(id, said, _)| self.reject_unpaid(id, said));
        provisional.into_iter().for_each(|(id, said, _)| self.reverse_provisional(id, said));
    }
}
