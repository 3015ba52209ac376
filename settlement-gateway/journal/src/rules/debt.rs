//! Late payments (journal format 8). The claim deadline only releases a grant's reserve: a payment
//! that arrives later is collected from its payer's account, as money arrives there.

use crate::books::account::{Account, CustomerId};
use crate::debt::{Debt, Decision};
use crate::fact::DEBT;
use crate::limits::DEBTS_PER_ACCOUNT_MAX;
use crate::output::RetryReason;
use crate::rules::refund::Check;
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Entry, Kind};
use hundi_ledger::seal::open;

impl Work<'_> {
    /// Prepares for a late entry, and returns the reason if it cannot be recorded yet.
    pub(crate) fn admit_late(&mut self, entry: &Verified<Entry>) -> Option<RetryReason> {
        let header = entry.header();
        let moves = matches!(header.kind, Kind::PAYMENT | Kind::REFUND);
        if !(moves && self.is_late(header) && self.may_be_owed(header)) {
            return None;
        }
        // Release the reserve now, in case no tick has run since the deadline.
        let (key, serial) = (header.author.key, header.serial);
        if !self.state().grant(&key, serial)?.claims_ended {
            self.end_claims(key, serial);
        }
        let author = self.state().authors.get(&key)?;
        if header.sequence() > author.carry_to
            && self.state().debts.of(author.customer).nth(DEBTS_PER_ACCOUNT_MAX - 1).is_some()
        {
            return Some(RetryReason::Capacity { proof: None });
        }
        // No deadline is left that would end the wait for a key, so the sender does the waiting.
        let waits = !self.is_overdue(header) && !self.opens(entry) && !self.is_disclosed(entry);
        waits.then_some(RetryReason::EntryUnknown)
    }

    /// Whether a buffered receipt of its payee decrypts an entry.
    fn is_disclosed(&mut self, entry: &Entry) -> bool {
        let network = self.bank.network.id();
        let waiting = self.state().waiting_receipts.get(&entry.id()).cloned();
        waiting.iter().flatten().any(|receipt| {
            let key = self.read_receipt_record(&receipt.record).map(|(_, key)| key);
            let opened =
                key.and_then(|key| open(&network, entry.header(), entry.body(), &key).ok());
            opened.is_some_and(|it| it.plaintext.payee() == Some(receipt.signer))
        })
    }

    /// Pays an account's debts, oldest first, as far as its balance allows.
    pub(crate) fn collect_from(&mut self, debtor: CustomerId) {
        for debt in self.collectable(debtor).copied().collect::<Vec<Debt>>() {
            if self.check_refund(&debt.entry) == Check::Reject {
                self.reject_unpaid(debt.entry, Outcome::RejectedRefund);
            } else if self.settle_debt(&debt) {
                self.mark_refunded(debt.entry);
            } else {
                self.collect_instalment(debt);
            }
        }
    }

    /// Carries out the staff's decision, if the debt is still held.
    pub(crate) fn decide_debt(&mut self, entry: Hash, decision: Decision) {
        let Some(debt) = self.held_debt(&entry) else { return };
        match decision {
            Decision::Charge => {
                self.record_derived(DEBT, &Debt { held: None, ..debt }, Vec::new());
                self.late_payers.insert(debt.debtor);
                self.decided.insert(entry);
            }
            Decision::Deny => self.reject_unpaid(entry, Outcome::RejectedLate),
        }
    }

    pub(crate) fn held_debt(&self, entry: &Hash) -> Option<Debt> {
        self.state().debts.get(entry).copied().filter(|debt| debt.held.is_some())
    }

    /// Rejects a contested entry, and gives back what was collected for it. Instalments come back
    /// like any payment that its payee has waived: once the payee has the funds.
    pub(crate) fn reject_unpaid(&mut self, entry: Hash, rejection: Outcome) {
        if let Some(debt) = self.state().debts.get(&entry).copied() {
            let ends = [debt.pending_account(), Account::Customer(debt.debtor)];
            self.post_instalment(&Debt { set_aside: Amount::ZERO, ..debt }, ends, debt.set_aside);
            if !debt.paid.is_zero() {
                let change = Change::Decided { entry, outcome: Outcome::Settled, paid: debt.paid };
                self.record(change, Vec::new());
                return self.return_posted(entry);
            }
        }
        self.decide_as(entry, rejection);
    }
}
