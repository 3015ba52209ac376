//! Interbank clearing. A payment to another bank's device is owed to that bank and reported in a
//! signed batch, a clearing ([`hundi_ledger::record::clearing`]). The receiving bank credits its
//! payees as pending, and releases the funds on interbank settlement, or earlier within a cap.
//!
//! Settlements are matched to whole clearings of their currency, oldest first. One settlement may
//! therefore cover several clearings, or part of one.

mod automatic;

pub use crate::refusal::ClearingError;
pub use crate::state::clearings::{Clearings, Correspondent, UnpaidClearing};
pub use automatic::Position;

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key, Side, Transaction};
use crate::input::{Operation, OperationKind};
use crate::limits::CLEARINGS_AT_ONCE;
use crate::past::Topic;
use crate::refusal::{HandleError, OperateError};
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, BankNumber, Hash};
use hundi_ledger::limits::CLEARED_AT_ONCE_MAX;
use hundi_ledger::money::Currency;
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use hundi_ledger::record::{Signed, VERSION};
use hundi_ledger::trust::Trust;

impl Work<'_> {
    /// Signs clearings for the selected payments not yet reported to bank `to`, up to the limit per
    /// call.
    pub(crate) fn issue_clearings(
        &mut self,
        to: BankNumber,
        is_selected: impl Fn(&Hash) -> bool,
    ) -> Result<(), HandleError> {
        let own = self.state().bank;
        if to == own || self.bank.network.bank(to).is_none() {
            return Err(ClearingError::Bank(to).into());
        }
        for _ in 0..CLEARINGS_AT_ONCE {
            let Some(correspondent) = self.state().correspondents.get(&to) else { break };
            let selected = correspondent.untold.iter().filter(|(_, it)| is_selected(&it.entry));
            let mut payments = selected.filter(|it| !self.returns(to, it.1));
            let Some(((currency, _), first)) = payments.next() else { break };
            let currency = *currency;
            let more = payments.take_while(|((in_, _), _)| *in_ == currency).map(|(_, it)| it);
            let payments = [first].into_iter().chain(more).copied().take(CLEARED_AT_ONCE_MAX);
            let Ok(payments) = List::new(payments.collect()) else { break };
            let number = correspondent.given.last.saturating_add(1);
            let draft = Clearing {
                version: VERSION,
                bank: own,
                certificate: self.keys.settle_certificate,
                epoch: self.state().epoch,
                to,
                number,
                currency,
                payments,
            };
            let record = self.sign(draft, &*self.keys.settle).encode();
            self.record(Change::ClearingGiven { record }, Vec::new());
        }
        Ok(())
    }

    /// Whether the payment is due to be returned to its payer once funds allow.
    fn returns(&self, to: BankNumber, cleared: &ClearedPayment) -> bool {
        let payee = AuthorId { bank: to, key: cleared.payee };
        self.state().returns_due.get(&payee).is_some_and(|due| due.contains(&cleared.entry))
    }

    /// Imports another bank's clearing, or one of this bank's own that is missing after rebuilding
    /// the journal. `certificates` are the issuer's, encoded without type tags.
    pub(crate) fn import_clearing(
        &mut self,
        record: Vec<u8>,
        certificates: &[Vec<u8>],
    ) -> Result<(), HandleError> {
        let clearing = self.verify_clearing(&record, certificates)?;
        let (own, bank, to) = (self.state().bank, clearing.bank, clearing.to);
        let (ours, other) = (bank == own, if bank == own { to } else { bank });
        if !ours && to != own {
            return Err(ClearingError::NotForUs { bank, to }.into());
        }
        let correspondent = self.state().correspondents.get(&other);
        let last = correspondent.map_or(0, |it| if ours { it.given.last } else { it.taken.last });
        let (given, expected) = (clearing.number, last.saturating_add(1));
        if given < expected {
            return self.check_duplicate_clearing(&clearing).map_err(HandleError::from);
        }
        if given > expected {
            return Err(ClearingError::Gap { bank, expected, given }.into());
        }
        if ours {
            self.record(Change::ClearingGiven { record }, Vec::new());
            self.reclaim_returned(&clearing);
            self.match_outgoing(other, clearing.currency);
            return Ok(());
        }
        let earlier =
            clearing.payments.iter().find(|it| self.cleared_in(bank, &it.entry).is_some());
        if let Some(earlier) = earlier {
            return Err(ClearingError::Twice(earlier.entry).into());
        }
        let postings = clearing.payments.iter().flat_map(|it| {
            let payee = Account::PendingIn(Party::Author(self.author_id(it.payee)));
            [(Side::Debit, Account::DueFrom(bank), it.amount), (Side::Credit, payee, it.amount)]
        });
        let key = Key::Clearing(bank, given);
        let transaction = Transaction::new(key, clearing.currency, postings);
        self.record(Change::ClearingTaken { record }, transaction.into_iter().collect());
        // It may pay back refused sales.
        self.credited.insert(Account::DueTo(bank));
        Ok(())
    }

    /// Charges payers again for payments that were returned to them only because the journal had lost
    /// this clearing. Their payees keep the money.
    fn reclaim_returned(&mut self, clearing: &Clearing) {
        for it in clearing.payments.iter() {
            if let Some(payer) = self.returned_to(&it.entry) {
                let ends = [Account::CustomerLoan(payer), Account::DueTo(clearing.to)];
                self.post_loan(clearing.currency, ends, it.amount);
            }
        }
    }

    /// The payer of a payment that was returned.
    fn returned_to(&self, entry: &Hash) -> Option<CustomerId> {
        let entry =
            self.entry(entry).filter(|it| it.standing.outcome() == Some(Outcome::Returned))?;
        Some(self.state().authors.get(&entry.header.header.author.key)?.customer)
    }

    fn verify_clearing(
        &mut self,
        record: &[u8],
        certificates: &[Vec<u8>],
    ) -> Result<Signed<Clearing>, ClearingError> {
        let Bank { network, verifier, .. } = &mut *self.bank;
        let (id, mut trust) = (network.id(), Trust::new(network.clone()));
        for certificate in certificates {
            // Ignore certificates that no root key has signed.
            if let Ok(signed) = Signed::<Certificate>::decode(&id, certificate)
                && let Ok(certificate) = trust.verify_certificate(signed, verifier)
            {
                trust.insert(certificate);
            }
        }
        let clearing = trust.verify_record(Signed::<Clearing>::decode(&id, record)?, verifier)?;
        if !trust.honours(&**clearing) {
            let (bank, number) = (clearing.bank, clearing.number);
            return Err(ClearingError::Certificate { bank, number });
        }
        Ok(clearing.into_inner())
    }

    /// Checks that a resubmitted clearing matches the one recorded under its number. Only the
    /// certificate may differ, because a bank signs again what a retired key has signed.
    fn check_duplicate_clearing(&self, clearing: &Clearing) -> Result<(), ClearingError> {
        let (network, bank, number) = (self.bank.network.id(), clearing.bank, clearing.number);
        let is_same = |recorded: &[u8]| {
            let recorded = Signed::<Clearing>::decode(&network, recorded);
            recorded.is_ok_and(|it| it.under(clearing.certificate) == *clearing)
        };
        let indexed = self.bank.past.clearing(&network, [bank, clearing.to], number);
        let known = if let Some(recorded) = indexed {
            is_same(&recorded)
        } else if bank == self.state().bank {
            // A paid clearing of an earlier release is not indexed, so there is nothing to compare.
            let correspondent = self.state().correspondents.get(&clearing.to);
            let unpaid = correspondent.and_then(|it| it.given.unpaid.get(&number));
            unpaid.is_none_or(|unpaid| is_same(&unpaid.record))
        } else {
            let first = clearing.payments.first().and_then(|it| self.cleared_in(bank, &it.entry));
            first.as_deref().is_some_and(is_same)
        };
        if known { Ok(()) } else { Err(ClearingError::Other { bank, number }) }
    }

    /// Finds the imported clearing from `bank` that contains `entry`.
    pub(crate) fn cleared_in(&self, bank: BankNumber, entry: &Hash) -> Option<Vec<u8>> {
        let (network, topic) = (self.bank.network.id(), Topic::Entry(*entry));
        let about = self.bank.past.about(&network, &topic, u64::MAX, usize::MAX);
        let of_bank = |record: &Vec<u8>| {
            Signed::<Clearing>::decode(&network, record).is_ok_and(|it| it.bank == bank)
        };
        about.into_iter().find_map(|event| match event.change {
            Change::ClearingTaken { record } => Some(record).filter(of_bank),
            _ => None,
        })
    }

    /// Rejects an interbank settlement that exceeds the issued clearings. Rebuilding the journal
    /// skips this check, because it replays settlements before clearings.
    pub(crate) fn check_cleared(&self, operation: &Operation) -> Result<(), OperateError> {
        let Operation { kind, currency, amount, reference } = *operation;
        let OperationKind::SettleWindow(bank) = kind else { return Ok(()) };
        let (owed, untold) = self.state().owed_to(bank, currency);
        let (told, amount) = (owed - untold, i128::from(amount.minor()));
        let is_new = || self.bank.past.operation(&self.bank.network.id(), reference).is_none();
        if amount > told && amount <= owed && is_new() {
            return Err(OperateError::Untold(bank, told));
        }
        Ok(())
    }

    /// Marks outgoing clearings as paid, as far as settlements cover them.
    pub(crate) fn match_outgoing(&mut self, to: BankNumber, currency: Currency) {
        let state = self.state();
        let Some(correspondent) = state.correspondents.get(&to) else { return };
        let (owed, untold) = state.owed_to(to, currency);
        let lacking = correspondent.lacking_in(&self.bank.network.id(), currency).into_iter();
        let lacking = lacking.filter(|it| self.returned_to(&it.entry).is_none());
        let lacking: i128 = lacking.map(|it| i128::from(it.amount.minor())).sum();
        let bank = state.bank;
        for number in correspondent.given.paid(currency, owed - untold + lacking) {
            self.record(Change::ClearingPaid { bank, to, number }, Vec::new());
        }
    }

    /// Releases pending funds to the payees of incoming clearings that are paid, or lack at most
    /// `cap_minor` in total.
    pub(crate) fn match_incoming(&mut self, from: BankNumber, currency: Currency, cap_minor: u64) {
        let state = self.state();
        let Some(correspondent) = state.correspondents.get(&from) else { return };
        let owed = -state.books.balance(Account::DueFrom(from), currency);
        let (network, to) = (self.bank.network.id(), state.bank);
        for number in correspondent.taken.paid(currency, owed - i128::from(cap_minor)) {
            let unpaid = self.state().correspondents.get(&from).map(|it| &it.taken.unpaid);
            let record = unpaid.and_then(|unpaid| unpaid.get(&number)).map(|it| &it.record[..]);
            // Cannot fail: the record was decoded before it was stored.
            let clearing = record.map(|record| Signed::<Clearing>::decode(&network, record));
            let Some(Ok(clearing)) = clearing else { continue };
            let postings = clearing.payments.iter().flat_map(|it| {
                let payee = self.author_id(it.payee);
                let pending = Account::PendingIn(Party::Author(payee));
                [
                    (Side::Debit, pending, it.amount),
                    (Side::Credit, self.account_of(&payee), it.amount),
                ]
            });
            let transaction = Transaction::new(Key::ClearingPaid(from, number), currency, postings);
            let change = Change::ClearingPaid { bank: from, to, number };
            self.record(change, transaction.into_iter().collect());
        }
    }

    /// Whether the payment was reported to the payee's bank, after which this bank cannot return
    /// it.
    pub(crate) fn was_cleared(&self, entry: Hash, currency: Currency, payee: &AuthorId) -> bool {
        let state = self.state();
        let correspondent = state.correspondents.get(&payee.bank);
        let told = |it: &Correspondent| !it.untold.contains_key(&(currency, entry));
        payee.bank != state.bank && correspondent.is_none_or(told)
    }
}
