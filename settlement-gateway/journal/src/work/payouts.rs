//! Payout postings: pays a debt with the bank's money, and recovers or writes off that money.

use crate::books::account::{Account, Party};
use crate::books::transaction::{Key, Side, Transaction};
use crate::cover::ActionError;
use crate::debt::{HoldReason, UnpaidEntry};
use crate::fact::{self, Fact};
use crate::payout::{PAYOUT, Payout, opening_id};
use crate::record::derive_id;
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use borsh::BorshSerialize;
use hundi_ledger::codec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

/// The legs of a transaction, with their currency.
pub(crate) type Postings<'a> = (Currency, &'a [(Side, Account, Amount)]);

impl Work<'_> {
    /// Records a fact that a rebuild must replay, with postings under a reference that follows from
    /// its id. Without an id, it gets a random one.
    pub(crate) fn record_exported(
        &mut self,
        (kind, id): (u16, Option<[u8; 16]>),
        data: &impl BorshSerialize,
        postings: Option<Postings<'_>>,
    ) {
        let id = id.unwrap_or_else(|| self.draw_reference([]));
        let key = Key::Operation(core::array::from_fn(|at| *PAYOUT.get(at).unwrap_or(&id[at])));
        let posted = postings.and_then(|(of, it)| Transaction::new(key, of, it.to_vec()).ok());
        let fact = Fact { id, at_micros: self.micros(), kind, data: codec::encode(data) };
        self.record(Change::Noted { fact }, Vec::from_iter(posted));
    }

    /// Posts a loan that stands for a credit lost in a rebuild, or its repayment. Returns false if
    /// that would overdraw an account.
    pub(crate) fn post_loan(
        &mut self,
        currency: Currency,
        [from, to]: [Account; 2],
        amount: Amount,
    ) -> bool {
        let key = Key::Operation(self.state().debts.next_loan_reference());
        let transaction = Transaction::transfer(key, currency, from, to, amount).ok();
        let transaction = transaction.filter(|it| self.state().books.check(it).is_ok());
        if let Account::CustomerLoan(debtor) = from {
            self.debtors.insert(debtor);
        }
        transaction.map(|it| self.record(Change::Operated, [it].into())).is_some()
    }

    /// Checks that the pool would back a worst case that is higher by `more` minor units.
    pub(crate) fn require_pool(&self, currency: Currency, more: u64) -> Result<(), ActionError> {
        let lacks = if more == 0 { 0 } else { i128::from(more) - self.bank.free_pool(currency) };
        if lacks > 0 { Err(ActionError::Pool(lacks, currency)) } else { Ok(()) }
    }

    /// Stores a changed payout together with the postings that changed it.
    pub(crate) fn record_payout(&mut self, payout: &Payout, postings: &[(Side, Account, Amount)]) {
        let id = Some(opening_id(&payout.entry)).filter(|id| !self.has_record(*id));
        self.record_exported((fact::PAYOUT, id), payout, Some((payout.currency, postings)));
    }

    /// Drafts the payout that takes over the debt of a recorded entry.
    pub(crate) fn draft_payout(&self, debt: &UnpaidEntry, is_claim: bool) -> Option<Payout> {
        Payout::draft(debt, self.entry(&debt.entry)?.header.header.author.key, is_claim)
    }

    /// Advances `amount` to a debtor's account, and settles the debt from there. Returns false, and
    /// changes nothing, if the entry cannot settle.
    pub(crate) fn pay_out(&mut self, debt: &UnpaidEntry, payout: &Payout, amount: Amount) -> bool {
        let account = Account::Customer(debt.debtor);
        let Some(settlement) = self.last_payment(debt, account) else { return false };
        let receivable = Account::DoubleSpendReceivable(debt.debtor);
        if !payout.amount.is_zero() {
            let advance = [(Side::Debit, receivable, amount), (Side::Credit, account, amount)];
            self.record_payout(payout, &advance);
        }
        self.record_settled(debt, settlement);
        self.mark_refunded(debt.entry);
        self.release_refunds(debt);
        true
    }

    /// Keeps a replayed payout for its payee until the entry is back. In the payer's account, it would
    /// be collected for other debts.
    pub(crate) fn park_payout(&mut self, entry: &Hash) {
        let is_open = self
            .entry(entry)
            .is_none_or(|it| it.standing.outcome().is_none_or(|it| it == Outcome::Contested));
        let first = self.bank.first_payout(entry).filter(|it| is_open && !it.is_direct);
        if let Some(first) = first.filter(|_| !self.state().covers.parked.contains_key(entry)) {
            let ends =
                [Account::Customer(first.debtor), Account::PendingIn(Party::Author(first.payee))];
            let set_aside = self.bank.unpaid_entry(entry).map_or(Amount::ZERO, |it| it.set_aside);
            let amount = first.amount.sub(set_aside).unwrap_or_default();
            let amount = amount.min(self.state().books.held(ends[0], first.currency));
            self.record_parked(&first, ends, amount, amount);
        }
    }

    /// Returns an entry's parked payout to the account from which it settles. Returns false if there
    /// is none.
    pub(crate) fn unpark_payout(&mut self, entry: &Hash) -> bool {
        let Some(amount) = self.state().covers.parked.get(entry).copied() else { return false };
        let Some(first) = self.bank.first_payout(entry) else { return false };
        let ends =
            [Account::PendingIn(Party::Author(first.payee)), Account::Customer(first.debtor)];
        self.record_parked(&first, ends, amount, Amount::ZERO);
        true
    }

    fn record_parked(
        &mut self,
        payout: &Payout,
        [from, to]: [Account; 2],
        moved: Amount,
        left: Amount,
    ) {
        let key = Key::Operation(self.draw_reference(PAYOUT));
        if let Ok(transaction) = Transaction::transfer(key, payout.currency, from, to, moved) {
            self.record_derived(fact::PAYOUT_PARKED, &(payout.entry, left), [transaction].into());
        }
    }

    /// Settles a debt that the bank had paid in a lost part of the journal. The bank advances again
    /// only what it has recovered since.
    pub(crate) fn pay_out_again(&mut self, debt: &UnpaidEntry, first: Payout) {
        self.unpark_payout(&debt.entry);
        let balance = self.state().books.held(Account::Customer(debt.debtor), debt.currency);
        let short = debt.outstanding().sub(balance).unwrap_or_default();
        let mut payout = self.bank.payout(&debt.entry).copied().unwrap_or(first.closed());
        let undone = short.min(payout.recovered);
        payout.recovered = payout.recovered.sub(undone).unwrap_or_default();
        let more = short.sub(undone).and_then(|more| payout.amount.add(more));
        payout.amount = more.unwrap_or(payout.amount);
        self.pay_out(debt, &payout, short);
    }

    /// An entry's payout as it was opened, unless it has been reversed.
    pub(crate) fn effective_payout(&self, entry: &Hash) -> Option<Payout> {
        let first = self.bank.first_payout(entry);
        first.filter(|it| !(it.is_direct && self.has_record(reversal_id(entry))))
    }

    /// The effective payout that credited an entry's payee directly.
    pub(crate) fn direct_payout(&self, entry: &Hash) -> Option<Payout> {
        self.effective_payout(entry).filter(|it| it.is_direct)
    }

    /// The direct payout of an entry that has settled after all, and so paid its payee twice.
    pub(crate) fn reversible_payout(&self, entry: &Hash) -> Option<Payout> {
        let outcome = || self.entry(entry).and_then(|it| it.standing.outcome());
        self.direct_payout(entry).filter(|_| outcome() == Some(Outcome::Settled))
    }

    /// Takes back a [reversible payout](Self::reversible_payout) from its payee. The receivable, the
    /// payer and the pool each get what they bore.
    pub(crate) fn reverse_payout(&mut self, entry: &Hash) {
        let Some(first) = self.reversible_payout(entry) else { return };
        let payee = self.account_of(&first.payee);
        if self.state().books.held(payee, first.currency) < first.amount {
            return;
        }
        let open = self.bank.payout(entry).copied().unwrap_or(first.closed());
        let write_off = self.bank.past.record(&self.bank.network.id(), write_off_id(entry));
        let lost = write_off.and_then(|it| Payout::of(&it.change)).map(|it| it.written_off);
        let (owed, lost) = (open.outstanding(), lost.unwrap_or_default());
        let recovered = first.amount.sub(owed).and_then(|it| it.sub(lost)).unwrap_or_default();
        let postings = [
            (Side::Debit, payee, first.amount),
            (Side::Credit, Account::DoubleSpendReceivable(first.debtor), owed),
            (Side::Credit, Account::GuaranteePool, lost),
            (Side::Credit, Account::Customer(first.debtor), recovered),
        ];
        let closed = Payout { recovered: open.amount, held: None, ..open };
        let fact = (fact::PAYOUT, Some(reversal_id(entry)));
        self.record_exported(fact, &closed, Some((first.currency, &postings)));
    }

    /// Collects `amount` of an entry's payout from its payer's account.
    pub(crate) fn recover(&mut self, entry: &Hash, amount: Amount) {
        let Some(mut payout) = self.bank.payout(entry).copied() else { return };
        // Cannot overflow: the total stays within the payout's amount.
        payout.recovered = payout.recovered.add(amount).unwrap_or(payout.amount);
        let repaid = [
            (Side::Debit, Account::Customer(payout.debtor), amount),
            (Side::Credit, Account::DoubleSpendReceivable(payout.debtor), amount),
        ];
        self.record_payout(&payout, &repaid);
    }

    /// Closes a payout at the pool's cost. If the payer is not liable, it also gives back what was
    /// recovered.
    pub(crate) fn write_off(&mut self, payout: Payout, is_liable: bool) {
        let recovered = if is_liable { payout.recovered } else { Amount::ZERO };
        let refund = payout.recovered.sub(recovered).unwrap_or_default();
        let loss = payout.outstanding().add(refund).unwrap_or(payout.amount);
        // The pool is short only if a restore has lost its funding.
        let from_pool = self.state().books.held(Account::GuaranteePool, payout.currency).min(loss);
        let postings = [
            (Side::Debit, Account::GuaranteePool, from_pool),
            (Side::Debit, Account::LossExpense, loss.sub(from_pool).unwrap_or_default()),
            (Side::Credit, Account::DoubleSpendReceivable(payout.debtor), payout.outstanding()),
            (Side::Credit, Account::Customer(payout.debtor), refund),
        ];
        let written_off = payout.amount.sub(recovered).unwrap_or_default();
        let closed = Payout { recovered, written_off, held: None, ..payout };
        let id = payout.is_direct.then(|| write_off_id(&payout.entry));
        self.record_exported((fact::PAYOUT, id), &closed, Some((payout.currency, &postings)));
    }

    /// Lets the refunds that were held with a debt follow its decision.
    pub(crate) fn release_refunds(&mut self, original: &UnpaidEntry) {
        let Account::Customer(payee) = self.account_of(&original.payee) else { return };
        let waits = |debt: &&UnpaidEntry| {
            debt.held == Some(HoldReason::OriginalHeld)
                && self.original_of(&debt.entry) == Some(original.entry)
        };
        for debt in Vec::from_iter(self.state().debts.entries_of(payee).filter(waits).copied()) {
            self.release_debt(debt);
        }
    }
}

/// The id of the fact that reversed an entry's direct payout.
fn reversal_id(entry: &Hash) -> [u8; 16] {
    derive_id("payout reversal", &entry.0)
}

/// The id of the fact that wrote off an entry's direct payout.
fn write_off_id(entry: &Hash) -> [u8; 16] {
    derive_id("payout write-off", &entry.0)
}
