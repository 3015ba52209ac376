//! Checks for blocked keys, and for payments that their payees refused or forfeited.

use crate::work::Work;
use hundi_ledger::id::{AuthorId, Hash, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;

impl Work<'_> {
    /// Whether the key was reported lost or blocked by the bank, so that it can neither refuse
    /// payments nor refund from the online balance. A double spender does not count: it still
    /// controls its key and may return money.
    pub(crate) fn is_blocked(&self, author: &AuthorId) -> bool {
        let state = self.state();
        let own = (author.bank == state.bank).then(|| state.authors.get(&author.key)).flatten();
        let freeze = own.and_then(|own| own.freeze);
        freeze.is_some_and(|freeze| freeze.reason != FreezeReason::Contradiction)
    }

    /// Whether the payee's receipt shows that it knew the payer was frozen.
    pub(crate) fn payee_knew(&self, id: &Hash) -> bool {
        let Some(entry) = self.entry(id) else { return false };
        let payer = &entry.header.header.author.key;
        entry.freezes_epoch.is_some_and(|held| self.proves_freeze_known(payer, held))
    }

    /// Whether a payee that holds all freezes up to `epoch` must hold that of `payer`. Epoch 0 means
    /// no list, and freezes start at epoch 1.
    ///
    /// Once the bank has signed records that its journal lacks, that proves nothing: the payee's
    /// bulletin may be one of them, and cover other freezes under the same epoch.
    pub(crate) fn proves_freeze_known(&self, payer: &PublicKey, epoch: u32) -> bool {
        let state = self.state();
        let freeze = state.authors.get(payer).and_then(|author| author.freeze);
        state.acknowledged.is_empty() && freeze.is_some_and(|freeze| epoch >= freeze.epoch)
    }

    /// The rejection that applies if the payee waived the payment: by refusing it, or by accepting
    /// it from a payer known to be frozen, which an honest device never does.
    pub(crate) fn waiver(&self, id: &Hash) -> Option<Outcome> {
        if self.entry(id)?.refused {
            return Some(Outcome::RejectedRefused);
        }
        self.payee_knew(id).then_some(Outcome::RejectedFrozen)
    }
}
