//! Lost devices. A reserve still pays a shop that had not heard of the loss, but
//! the bank reimburses the customer for a payment that is dated after the report.

use super::payouts::Postings;
use crate::bank::Bank;
use crate::books::account::Account;
use crate::books::transaction::Side;
use crate::fact::{FINDING, REIMBURSEMENT};
use crate::record::derive_id;
use crate::state::EntryState;
use crate::state::liability::Finding;
use crate::work::Work;
use hundi_ledger::codec;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Amount;

impl Work<'_> {
    /// Records a finding once.
    pub(crate) fn record_finding(&mut self, finding: Finding, postings: Option<Postings<'_>>) {
        let subject = match finding {
            Finding::Lost(key, _) => Finding::Lost(key, 0),
            other => other,
        };
        let id = derive_id("finding", &codec::encode(&subject));
        if !self.has_record(id) {
            self.record_exported((FINDING, Some(id)), &finding, postings);
        }
    }

    pub(crate) fn note_loss(&mut self, key: PublicKey) {
        self.record_finding(Finding::Lost(key, self.bank.date.unwrap_or(self.now)), None);
    }

    /// Reimburses an entry that a reserve has just paid, if a thief signed it.
    pub(crate) fn reimburse(&mut self, id: Hash) {
        let Some(entry) = self.entry(&id).filter(|it| self.is_thiefs(it)) else { return };
        self.post_reimbursement(id, entry.header.header.amount, Side::Credit);
    }

    /// Takes back the reimbursement for `amount` that the payee has just returned.
    pub(crate) fn undo_reimbursement(&mut self, id: Hash, amount: Amount) {
        if self.entry(&id).is_some_and(|entry| self.bank.was_reimbursed(entry)) {
            self.post_reimbursement(id, amount, Side::Debit);
        }
    }

    /// Whether an entry follows the loss report, and pays nobody who is related to its payer.
    fn is_thiefs(&self, entry: &EntryState) -> bool {
        let (state, header) = (self.state(), &entry.header.header);
        let parties = state.authors.get(&header.author.key).zip(entry.opened);
        state.liability.follows_loss(header)
            && parties.is_some_and(|(payer, opened)| {
                let payee = state.party(&opened.payee());
                !state.liability.accounts_of(payer.customer).any(|it| self.is_linked(&it, &payee))
            })
    }

    /// Posts between the bank's expense and the payer's account, which takes the given side.
    fn post_reimbursement(&mut self, id: Hash, amount: Amount, side: Side) {
        let Some(entry) = self.entry(&id) else { return };
        let payer = self.state().authors.get(&entry.header.header.author.key);
        let Some((currency, account)) = payer.map(|it| it.currency).zip(self.paid_from(entry))
        else {
            return;
        };
        let other = if side == Side::Credit { Side::Debit } else { Side::Credit };
        let postings = [(other, Account::LossExpense, amount), (side, account, amount)];
        let record = reimbursement_id(&id, side);
        if !self.has_record(record) {
            self.record_exported((REIMBURSEMENT, Some(record)), &id, Some((currency, &postings)));
        }
    }
}

impl Bank {
    pub(crate) fn was_reimbursed(&self, entry: &EntryState) -> bool {
        let record = || reimbursement_id(&entry.claim.id, Side::Credit);
        self.state.liability.follows_loss(&entry.header.header)
            && self.past.record(&self.network.id(), record()).is_some()
    }
}

fn reimbursement_id(entry: &Hash, side: Side) -> [u8; 16] {
    derive_id("reimbursement", &codec::encode(&(entry, side)))
}
