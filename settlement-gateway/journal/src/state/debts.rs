//! Open debts, with their indexes and the details that each cause needs. Events of every journal
//! format replay into the same records.

use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key as TransactionKey, Side, Transaction};
use crate::debt::{Cause, Debt, HoldReason, Receivable, ReturnProgress, UnpaidEntry};
use crate::fact::{self, Fact};
use crate::payout::Payout;
use crate::rebuild::ADVANCE;
use crate::rules::returns::unrefunded_amount;
use crate::state::apply::ApplyError;
use crate::state::archived::ArchivedGrants;
use crate::state::event::{Change, DEBTS_FORMAT, Event};
use crate::state::liability::Finding;
use crate::state::{EntryContent, EntryState, EntryStatus, State};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::replica::Key;

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct OpenDebts {
    by_cause: BTreeMap<Cause, Debt>,
    /// Keyed by debtor, rank and number: the order of collection.
    by_debtor: BTreeMap<(CustomerId, u8, u64), Cause>,
    by_creditor: BTreeMap<(AuthorId, u64), Cause>,
    entries: BTreeMap<Hash, UnpaidEntry>,
    pub(crate) receivables: BTreeMap<Cause, Receivable>,
    /// The number of a rebuild's loans and repayments so far.
    loan_postings: u64,
}

impl OpenDebts {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Debt> {
        self.by_cause.values()
    }

    pub(crate) fn get(&self, cause: Cause) -> Option<&Debt> {
        self.by_cause.get(&cause)
    }

    pub(crate) fn of(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        let causes = self.by_debtor.range((debtor, 0, 0)..=(debtor, u8::MAX, u64::MAX));
        causes.filter_map(|(_, cause)| self.get(*cause))
    }

    pub(crate) fn to(&self, creditor: AuthorId) -> impl Iterator<Item = &Debt> {
        let causes = self.by_creditor.range((creditor, 0)..=(creditor, u64::MAX));
        causes.filter_map(|(_, cause)| self.get(*cause))
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = &UnpaidEntry> {
        self.entries.values()
    }

    pub(crate) fn entry(&self, id: &Hash) -> Option<&UnpaidEntry> {
        self.entries.get(id)
    }

    pub(crate) fn entries_of(&self, debtor: CustomerId) -> impl Iterator<Item = &UnpaidEntry> {
        self.of(debtor).filter_map(|debt| match debt.cause {
            Cause::UnpaidSale(id) => self.entry(&id),
            _ => None,
        })
    }

    /// Whether a log's frontier may pass this entry. A debt can stay open for years, and must not
    /// stop its payer's device. One under review waits, like any other payment there.
    pub(crate) fn is_passable(&self, entry: &EntryState) -> bool {
        match entry.standing {
            EntryStatus::Decided(_) => true,
            EntryStatus::Contested => !self.is_reviewed(&entry.claim.id),
            _ => false,
        }
    }

    /// Whether a contested entry is subject to the loss rule.
    pub(crate) fn is_reviewed(&self, entry: &Hash) -> bool {
        self.entry(entry).is_none_or(|debt| debt.held == Some(HoldReason::Review))
    }

    /// The reference of the next loan or repayment after a rebuild. The loan account also holds
    /// ordinary drawn credit, which is no debt, so these references are numbered consecutively.
    pub(crate) fn next_loan_reference(&self) -> [u8; 16] {
        (u128::from(u64::from_be_bytes(ADVANCE)) << 64 | u128::from(self.loan_postings))
            .to_be_bytes()
    }

    /// Opens, updates or ends a debt. An open one keeps its place in the order of collection.
    pub(super) fn store(&mut self, mut debt: Debt) {
        if let Some(before) = self.remove(debt.cause) {
            (debt.number, debt.opened_at) = (before.number, before.opened_at);
        }
        if !debt.unpaid().is_zero() || matches!(debt.cause, Cause::UnpaidSale(_)) {
            self.by_debtor.insert((debt.debtor, debt.cause.rank(), debt.number), debt.cause);
            self.by_creditor.extend(debt.creditor.map(|it| ((it, debt.number), debt.cause)));
            self.by_cause.insert(debt.cause, debt);
        }
    }

    pub(super) fn remove(&mut self, cause: Cause) -> Option<Debt> {
        let debt = self.by_cause.remove(&cause)?;
        self.by_debtor.remove(&(debt.debtor, cause.rank(), debt.number));
        debt.creditor.map(|it| self.by_creditor.remove(&(it, debt.number)));
        Some(debt)
    }

    pub(super) fn remove_entry(&mut self, id: &Hash) {
        if self.entries.remove(id).is_some() {
            self.remove(Cause::UnpaidSale(*id));
        }
    }

    /// Applies a transaction if it is the next loan or repayment after a rebuild.
    fn follow_loan(&mut self, event: &Event, transaction: &Transaction) {
        if transaction.key() != TransactionKey::Operation(self.next_loan_reference()) {
            return;
        }
        self.loan_postings += 1;
        for posting in transaction.postings() {
            let Account::CustomerLoan(debtor) = posting.account else { continue };
            let cause = Cause::Rebuild(debtor, transaction.currency());
            let before = self.get(cause).map_or(Amount::ZERO, |it| it.owed);
            let owed = match posting.side {
                Side::Debit => before.add(posting.amount).unwrap_or(Amount::MAX),
                Side::Credit => before.sub(posting.amount).unwrap_or_default(),
            };
            self.store(to_bank(event, cause, (debtor, transaction.currency()), owed));
        }
    }
}

/// A debt to the bank that `event` opens.
pub(super) fn to_bank(
    event: &Event,
    cause: Cause,
    (debtor, currency): (CustomerId, Currency),
    owed: Amount,
) -> Debt {
    let (number, opened_at, set_aside) = (event.number, event.at, Amount::ZERO);
    Debt { cause, debtor, creditor: None, currency, owed, set_aside, number, opened_at, held: None }
}

impl State {
    /// Updates the debts that an applied event has changed.
    pub(super) fn note_debts(&mut self, event: &Event) -> Result<(), ApplyError> {
        match &event.change {
            Change::Operated => {
                event.transactions.iter().for_each(|it| self.debts.follow_loan(event, it));
            }
            Change::ReturnDue { entry } => self.open_return(event, entry)?,
            Change::WrittenOff { customer, .. } | Change::Recovered { customer, .. } => {
                self.note_guarantees(event, *customer);
            }
            Change::Decided { entry, .. } | Change::TakenBack { entry, .. } => {
                self.note_guarantees(event, self.payer(entry)?.1);
            }
            Change::Noted { fact } if self.has_cover_format() => self.note_exported(event, fact),
            _ => {}
        }
        Ok(())
    }

    fn note_exported(&mut self, event: &Event, fact: &Fact) {
        if let Some(payout) = fact.read::<Payout>(fact::PAYOUT) {
            let (cause, of) = (Cause::Payout(payout.entry), (payout.debtor, payout.currency));
            let set_aside = payout.at_risk().sub(payout.outstanding()).unwrap_or_default();
            let debt = to_bank(event, cause, of, payout.outstanding());
            self.debts.store(Debt {
                set_aside,
                opened_at: payout.opened_at,
                held: payout.held,
                ..debt
            });
        } else if let Some(it) = fact.read::<Receivable>(fact::RECEIVABLE) {
            self.debts.store(to_bank(event, it.cause, (it.debtor, it.currency), it.owed));
            match it.owed.is_zero() {
                true => self.debts.receivables.remove(&it.cause),
                false => self.debts.receivables.insert(it.cause, it),
            };
        } else if let Some(debt) = fact.read(fact::CLEARED_REFUSAL) {
            self.debts.store(Debt { number: event.number, ..debt });
        } else if let Some(Finding::Robbed(key)) = fact.read(fact::FINDING)
            && let Some(author) = self.authors.get(&key)
        {
            self.note_guarantees(event, author.customer);
        }
    }

    /// Updates what a customer owes for the payments of guarantees. A robbed one is not charged.
    fn note_guarantees(&mut self, event: &Event, debtor: CustomerId) {
        let Some(customer) = self.customers.get(&debtor) else { return };
        for (currency, usage) in &customer.guaranteed {
            let is_robbed = !customer.authors.is_disjoint(&self.liability.robbed);
            let cause = Cause::Guarantee(debtor, *currency);
            let debt = to_bank(event, cause, (debtor, *currency), usage.claim());
            self.debts.store(Debt { held: is_robbed.then_some(HoldReason::Stolen), ..debt });
        }
    }

    /// Opens the debt of a customer whose device has refused a settled entry.
    fn open_return(&mut self, event: &Event, id: &Hash) -> Result<(), ApplyError> {
        let (.., currency) = self.payer(id)?;
        let entry = self.entries.get(id).ok_or(ApplyError::Unknown)?;
        let payee = entry.opened.ok_or(ApplyError::Unknown)?.payee();
        if let Party::Customer(debtor) = self.party(&payee) {
            let (cause, creditor) = (Cause::RefusedSale(*id), Some(entry.header.header.author));
            let debt = to_bank(event, cause, (debtor, currency), unrefunded_amount(entry));
            self.debts.store(Debt { creditor, ..debt });
        }
        Ok(())
    }

    fn advance_return(
        &mut self,
        event: &Event,
        progress: ReturnProgress,
    ) -> Result<(), ApplyError> {
        let ReturnProgress { entry, owed, set_aside, held } = progress;
        if let Some(debt) = self.debts.get(Cause::RefusedSale(entry)).copied() {
            self.note_returned(event, &debt);
            self.debts.store(Debt { owed, set_aside, held, ..debt });
        }
        let is_own = self.entries.contains_key(&entry);
        if is_own { self.update_entry(&entry, &event.change) } else { Ok(()) }
    }

    fn store_unpaid(&mut self, unpaid: UnpaidEntry) {
        let UnpaidEntry { entry, debtor, currency, set_aside, number, opened_at, held, .. } =
            unpaid;
        let owed = match self.entries.get(&entry).and_then(|it| it.opened) {
            Some(EntryContent::Refund { sum, .. }) if unpaid.amount.is_zero() => sum,
            _ => unpaid.outstanding(),
        };
        let (cause, creditor) = (Cause::UnpaidSale(entry), Some(unpaid.payee));
        let debt =
            Debt { cause, debtor, creditor, currency, owed, set_aside, number, opened_at, held };
        self.debts.store(debt);
        self.debts.entries.insert(entry, unpaid);
    }

    pub(super) fn has_debts_format(&self) -> bool {
        self.holds.format >= DEBTS_FORMAT
    }

    /// The open debts for one device's entries, oldest first.
    pub(crate) fn debts_signed_by(&self, key: &PublicKey) -> Vec<UnpaidEntry> {
        let debts =
            self.authors.get(key).into_iter().flat_map(|it| self.debts.entries_of(it.customer));
        let signer = |debt: &UnpaidEntry| {
            self.entries.get(&debt.entry).map(|it| it.header.header.author.key)
        };
        debts.filter(|debt| signer(debt) == Some(*key)).copied().collect()
    }

    /// Applies a fact that the rules recorded themselves.
    pub(super) fn apply_derived(&mut self, event: &Event, fact: &Fact) -> Result<(), ApplyError> {
        let at = event.at;
        if let Some(progress) = fact.read(fact::RETURN_PROGRESS) {
            return self.advance_return(event, progress);
        }
        if let Some(archived) = fact.read::<ArchivedGrants>(fact::GRANTS_ARCHIVED) {
            let grants = &mut self.author_mut(&archived.author)?.grants;
            return archived
                .serials()
                .try_for_each(|it| grants.remove(&it).map(drop).ok_or(ApplyError::Unknown));
        }
        if let Some((key, id)) = fact.read(fact::REPUBLISHED) {
            match key {
                Key::Freeze(author) => {
                    self.author_mut(&author.key)?.freeze.as_mut().ok_or(ApplyError::Unknown)?.id =
                        id
                }
                Key::Checkpoint(author) => self.invalidate_checkpoint(author.key, true, at),
                _ => {}
            }
            return Ok(());
        }
        if let Some(deadline) = fact.read(fact::COVER_EXPIRED) {
            return self.covers.expire(deadline);
        }
        if let Some(loan) = fact.read(fact::ADVANCE_LOAN) {
            return self.note_loan(event, loan);
        }
        if let Some((entry, amount)) = fact.read::<(Hash, Amount)>(fact::PAYOUT_PARKED) {
            self.covers.parked.remove(&entry);
            self.covers.parked.extend((!amount.is_zero()).then_some((entry, amount)));
            return Ok(());
        }
        let Some(debt) = fact.read::<UnpaidEntry>(fact::UNPAID_ENTRY) else {
            return self.skip_gap(&fact.read(fact::GAP_SKIPPED).ok_or(ApplyError::Unknown)?, at);
        };
        self.store_unpaid(debt);
        if !self.has_cover_format() {
            return Ok(());
        }
        let key =
            self.entries.get(&debt.entry).ok_or(ApplyError::Unknown)?.header.header.author.key;
        match self.cases.get_mut(&key) {
            // A review that was closed before the claim deadline has another payment to decide.
            Some(case) if debt.held == Some(HoldReason::Review) => case.closed = None,
            _ => {}
        }
        Ok(())
    }

    /// The grant until whose end checkpoints list an entry's outcome. A payer takes an unlisted
    /// entry below the frontier as settled. So an open debt is always listed, and a late outcome
    /// until the payer's next grant ends.
    pub(super) fn listed_under(&self, entry: &EntryState) -> Serial {
        let (key, own) = (&entry.header.header.author.key, entry.claim.serial);
        let is_late = self.has_debts_format() && self.grant(key, own).is_some_and(|it| it.ended);
        match self.authors.get(key).filter(|author| is_late && author.freeze.is_none()) {
            _ if self.debts.entry(&entry.claim.id).is_some() => Serial::ENROLMENT,
            Some(author) => Serial(author.last_serial().saturating_add(1)),
            None => own,
        }
    }
}
