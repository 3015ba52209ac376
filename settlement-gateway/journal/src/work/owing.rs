//! Debt postings: settles a payment from its payer's account, or records what is still owed.

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::{Debt, Decision, HoldReason, INSTALMENT};
use crate::fact::DEBT;
use crate::limits::INSTALMENTS_MAX;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

impl Work<'_> {
    /// Whether the claim deadline of an entry's grant has passed.
    pub(crate) fn is_late(&self, header: &Header) -> bool {
        let grant = self.state().grant(&header.author.key, header.serial);
        grant.is_some_and(|it| it.claims_ended || self.bank_time >= u64::from(it.grant.claim_until))
    }

    /// Whether an entry is its payer's debt once the reserve is gone. A bearer grant has no
    /// accountable payer.
    pub(crate) fn may_be_owed(&self, header: &Header) -> bool {
        let grant = self.state().grant(&header.author.key, header.serial);
        self.state().has_debts_format() && grant.is_some_and(|it| it.is_shared())
    }

    /// Whether the period for late payments under an entry's grant is over.
    pub(crate) fn is_overdue(&self, header: &Header) -> bool {
        self.state().grant(&header.author.key, header.serial).is_some_and(|it| {
            self.bank_time > u64::from(it.grant.claim_until).saturating_add(self.bank.late_seconds)
        })
    }

    /// Why staff must decide a late entry, if they must.
    pub(crate) fn hold_reason(&self, entry: &EntryState) -> Option<HoldReason> {
        let (state, header, opened) = (self.state(), &entry.header.header, entry.opened?);
        let (author, payee) =
            (state.authors.get(&header.author.key)?, self.account_of(&opened.payee()));
        let original = opened.original(state.bank).and_then(|id| state.debts.get(&id));
        let follows = original.and_then(|it| it.held).map(|_| HoldReason::OriginalHeld);
        match payee {
            // A payment within one account moves nothing.
            _ if Some(payee) == self.paid_from(entry) && author.proof.is_none() => None,
            _ if self.was_settled(&entry.claim.id, header) => None,
            _ if header.amount.is_zero() => follows,
            _ if self.is_blocked(&header.author) => Some(HoldReason::Blocked),
            _ if author.proof.is_some() || author.freeze.is_some() => Some(HoldReason::DoubleSpend),
            Account::Suspense(_) => Some(HoldReason::UnknownPayee),
            _ if self.bank.is_delegate(&header.author.key) => Some(HoldReason::Delegate),
            _ if self.is_overdue(header) => Some(HoldReason::Overdue),
            _ => follows,
        }
    }

    /// Drafts the debt for a decrypted entry of which nothing is paid.
    pub(crate) fn new_debt(&self, id: Hash) -> Option<Debt> {
        let entry = self.entry(&id)?;
        let author = self.state().authors.get(&entry.header.header.author.key)?;
        Some(Debt {
            entry: id,
            debtor: author.customer,
            payee: entry.opened?.payee(),
            currency: author.currency,
            amount: entry.header.header.amount,
            paid: Amount::ZERO,
            set_aside: Amount::ZERO,
            instalments: 0,
            number: self.state().number + 1,
            opened_at: self.bank.date.unwrap_or(self.now),
            held: self.hold_reason(entry),
        })
    }

    /// Settles a decrypted entry from its payer's account, or opens a debt for it.
    pub(crate) fn pay_from_account(&mut self, id: Hash) {
        let Some(mut debt) = self.new_debt(id) else { return };
        // After a restore, the staff's decision can be back before the entry.
        match self.bank.debt_decision(&id) {
            Some(Decision::Deny) => return self.decide_as(id, Outcome::RejectedLate),
            Some(Decision::Charge) => debt.held = None,
            None => {}
        }
        let is_first = self.collectable(debt.debtor).next().is_none();
        if !(debt.held.is_none() && is_first && self.settle_debt(&debt)) {
            self.open_debt(&debt);
        }
    }

    pub(crate) fn open_debt(&mut self, debt: &Debt) {
        self.record_derived(DEBT, debt, Vec::new());
        self.contest(debt.entry);
        self.late_payers.insert(debt.debtor);
    }

    /// An account's debts that do not wait for staff, oldest first.
    pub(crate) fn collectable(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        self.state().debts.of(debtor).filter(|debt| debt.held.is_none())
    }

    /// Pays the rest of a debt and settles its entry. Returns false if the account is short.
    pub(crate) fn settle_debt(&mut self, debt: &Debt) -> bool {
        // A rebuild's loan stands for money that the account has already spent.
        self.collect_debts();
        if debt.amount.is_zero() {
            return self.refund_from_balance(debt.entry);
        }
        let Some(transaction) = self.last_payment(debt) else { return false };
        let (entry, paid) = (debt.entry, debt.amount);
        self.record(
            Change::Decided { entry, outcome: Outcome::Settled, paid },
            [transaction].into(),
        );
        self.after_decision(entry, paid);
        true
    }

    fn last_payment(&self, debt: &Debt) -> Option<Transaction> {
        let entry = self.entry(&debt.entry)?;
        // Staff can charge any number of forks, whose total must remain an `Amount`.
        let grant = self.state().grant(&entry.header.header.author.key, entry.claim.serial)?;
        grant.settled.add(debt.amount).ok()?;
        let debits = [
            (Side::Debit, self.paid_from(entry)?, debt.outstanding()),
            (Side::Debit, debt.pending_account(), debt.set_aside),
        ];
        let postings = debits.into_iter().chain(self.credits(&entry.opened?, debt.unpaid()));
        let transaction = Transaction::new(Key::Settle(debt.entry), debt.currency, postings).ok();
        transaction.filter(|it| self.state().books.check(it).is_ok())
    }

    /// Collects the balance of an account that cannot pay the rest of a debt. It is set aside if
    /// the payee cannot be paid in parts: a clearing or a refund names one whole amount.
    pub(crate) fn collect_instalment(&mut self, mut debt: Debt) {
        let from = Account::Customer(debt.debtor);
        let amount = self.state().books.held(from, debt.currency);
        if amount.is_zero() || amount >= debt.outstanding() {
            return;
        }
        let opened = self.entry(&debt.entry).and_then(|entry| entry.opened);
        let (to, total) = match (self.account_of(&debt.payee), opened) {
            (payee @ Account::Customer(_), Some(EntryContent::Payment { .. }))
                if debt.instalments < INSTALMENTS_MAX =>
            {
                debt.instalments += 1;
                (payee, &mut debt.paid)
            }
            _ => (debt.pending_account(), &mut debt.set_aside),
        };
        // Cannot overflow: the total stays below the payment's amount.
        *total = total.add(amount).unwrap_or(*total);
        self.post_instalment(&debt, [from, to], amount);
    }

    /// Stores a changed debt together with the transfer that changed it.
    pub(crate) fn post_instalment(
        &mut self,
        debt: &Debt,
        [from, to]: [Account; 2],
        amount: Amount,
    ) {
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        if let Ok(transaction) = Transaction::transfer(key, debt.currency, from, to, amount) {
            self.record_derived(DEBT, debt, [transaction].into());
        }
    }
}
