//! Postings for unpaid entries: settles a payment from its payer's account, or records what is still owed.

use crate::books::account::Account;
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::{Cause, Decision, HoldReason, INSTALMENT, UnpaidEntry};
use crate::fact::UNPAID_ENTRY;
use crate::limits::INSTALMENTS_MAX;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

impl Work<'_> {
    /// Whether the claim deadline of an entry's grant has passed.
    pub(crate) fn is_late(&self, header: &Header) -> bool {
        let grant = self.bank.find_grant(&header.author.key, header.serial);
        grant.is_some_and(|it| it.claims_ended || self.bank_time >= u64::from(it.grant.claim_until))
    }

    /// Whether an entry is its payer's debt once the reserve is gone. A bearer grant has no
    /// accountable payer.
    pub(crate) fn may_be_owed(&self, header: &Header) -> bool {
        let grant = self.bank.find_grant(&header.author.key, header.serial);
        grant.is_some_and(|it| it.is_shared())
    }

    /// Whether the period for late payments under an entry's grant is over.
    pub(crate) fn is_overdue(&self, header: &Header) -> bool {
        self.bank.find_grant(&header.author.key, header.serial).is_some_and(|it| {
            self.bank_time > u64::from(it.grant.claim_until).saturating_add(self.bank.late_seconds)
        })
    }

    /// Whether a timely entry finds its open grant's reserve earmarked for entries that a restore
    /// lost. The bank has no proof of the double spend until one of those is back.
    pub(crate) fn contradicts_lost_entry(&self, header: &Header) -> bool {
        let grant = self.state().grant(&header.author.key, header.serial);
        !self.is_late(header) && grant.is_some_and(|it| !it.closed && !it.missing.is_zero())
    }

    /// Why staff must decide a late entry, if they must.
    pub(crate) fn hold_reason(&self, entry: &EntryState) -> Option<HoldReason> {
        let (state, header, opened) = (self.state(), &entry.header.header, entry.opened?);
        let (author, payee) =
            (state.authors.get(&header.author.key)?, self.account_of(&opened.payee()));
        let original = opened.original(state.bank).and_then(|id| state.debts.entry(&id));
        let follows = original.and_then(|it| it.held).map(|_| HoldReason::OriginalHeld);
        match payee {
            // A payment within one account moves nothing.
            _ if Some(payee) == self.paid_from(entry) => None,
            _ if self.was_settled(&entry.claim.id, header) => None,
            _ if header.amount.is_zero() => follows,
            _ if state.liability.is_stolen(header) => Some(HoldReason::Stolen),
            // Reporting the phone lost afterwards must not save a cheat's money.
            _ if author.proof.is_some() => Some(HoldReason::DoubleSpend),
            _ if self.is_blocked(&header.author) => Some(HoldReason::Blocked),
            _ if author.freeze.is_some() || self.contradicts_lost_entry(header) => {
                Some(HoldReason::DoubleSpend)
            }
            Account::Suspense(_) => Some(HoldReason::UnknownPayee),
            _ if self.bank.is_delegate(&header.author.key) => Some(HoldReason::Delegate),
            _ if self.may_be_paid_out(entry) => Some(HoldReason::PaidOut),
            _ if self.is_overdue(header) => Some(HoldReason::Overdue),
            _ => follows,
        }
    }

    /// Drafts the debt for a decrypted late entry of which nothing is paid.
    pub(crate) fn new_debt(&self, id: Hash) -> Option<UnpaidEntry> {
        let entry = self.entry(&id)?;
        let debt = self.draft_debt(&entry.header.header, id, entry.opened?.payee())?;
        Some(UnpaidEntry { held: self.hold_reason(entry), ..debt })
    }

    pub(crate) fn draft_debt(
        &self,
        header: &Header,
        id: Hash,
        payee: AuthorId,
    ) -> Option<UnpaidEntry> {
        let author = self.state().authors.get(&header.author.key)?;
        Some(UnpaidEntry {
            entry: id,
            debtor: author.customer,
            payee,
            currency: author.currency,
            amount: header.amount,
            paid: Amount::ZERO,
            set_aside: Amount::ZERO,
            instalments: 0,
            number: self.state().number + 1,
            opened_at: self.bank.date.unwrap_or(self.now),
            held: None,
        })
    }

    /// Drafts the debt for a timely entry that a double spender's reserve does not cover. There is
    /// none if the payee is the payer's own account, or a key that nobody has enrolled.
    pub(crate) fn review_debt(&self, id: Hash) -> Option<UnpaidEntry> {
        let (state, entry) = (self.state(), self.entry(&id)?);
        let (header, payee) = (&entry.header.header, entry.opened?.payee());
        let debt = self.draft_debt(header, id, payee)?;
        let is_owed = match self.account_of(&payee) {
            Account::Customer(account) => account != debt.debtor,
            other => !matches!(other, Account::Suspense(_)),
        };
        let is_stolen = state.liability.is_stolen(header);
        let held = Some(if is_stolen { HoldReason::Stolen } else { HoldReason::Review });
        (is_owed && self.may_be_owed(header)).then_some(UnpaidEntry { held, ..debt })
    }

    /// Settles a decrypted late entry from its payer's account, or opens a debt for it.
    pub(crate) fn pay_from_account(&mut self, id: Hash) {
        self.new_debt(id).into_iter().for_each(|debt| self.owe(debt));
    }

    /// Settles a new debt at once if it can be, and otherwise opens it.
    pub(crate) fn owe(&mut self, mut debt: UnpaidEntry) {
        // After a restore, a payout or the staff's decision can be back before the entry.
        match (self.effective_payout(&debt.entry), self.bank.debt_decision(&debt.entry)) {
            (Some(payout), _) if !payout.is_direct => return self.pay_out_again(&debt, payout),
            (Some(_), _) | (_, Some(Decision::Deny)) => {
                return self.decide_as(debt.entry, self.denial(&debt.entry));
            }
            (_, Some(Decision::Charge)) => debt.held = None,
            (None, None) => {}
        }
        let rank = Cause::UnpaidSale(debt.entry).rank();
        let is_first = self.collectable(debt.debtor).all(|it| it.cause.rank() != rank);
        let is_due = debt.held.is_none() && is_first;
        if !(is_due && (self.settle_debt(&debt) || self.settle_from_advance(&debt))) {
            self.open_debt(&debt);
        }
    }

    /// Settles a late entry with its payer's advance, whose loan the released reserve had repaid.
    fn settle_from_advance(&mut self, debt: &UnpaidEntry) -> bool {
        let payer = self.entry(&debt.entry).map(|it| it.header.header.author);
        payer.is_some_and(|it| self.lend_lacking(it, debt.outstanding())) && self.settle_debt(debt)
    }

    /// The outcome of a debt that staff deny.
    pub(crate) fn denial(&self, id: &Hash) -> Outcome {
        if self.is_forked(id) { Outcome::RejectedUncovered } else { Outcome::RejectedLate }
    }

    fn is_forked(&self, id: &Hash) -> bool {
        let author = |it: &EntryState| self.state().authors.get(&it.header.header.author.key);
        self.entry(id).and_then(author).is_some_and(|it| it.proof.is_some())
    }

    pub(crate) fn open_debt(&mut self, debt: &UnpaidEntry) {
        self.record_derived(UNPAID_ENTRY, debt, Vec::new());
        self.contest(debt.entry);
        self.debtors.insert(debt.debtor);
    }

    /// Ends a debt's wait for staff.
    pub(crate) fn release_debt(&mut self, debt: UnpaidEntry) {
        self.record_derived(UNPAID_ENTRY, &UnpaidEntry { held: None, ..debt }, Vec::new());
        self.debtors.insert(debt.debtor);
        self.decided.insert(debt.entry);
    }

    /// The account that pays an entry's debt. A double spender gets no further credit.
    pub(crate) fn debited_account(&self, debt: &UnpaidEntry) -> Option<Account> {
        match self.is_forked(&debt.entry) {
            true => Some(Account::Customer(debt.debtor)),
            false => self.paid_from(self.entry(&debt.entry)?),
        }
    }

    /// Pays the rest of a debt and settles its entry. Returns false if the account is short.
    pub(crate) fn settle_debt(&mut self, debt: &UnpaidEntry) -> bool {
        // A rebuild's loan stands for money that the account has already spent.
        self.collect(Cause::Rebuild(debt.debtor, debt.currency));
        if debt.amount.is_zero() {
            return self.refund_from_balance(debt.entry);
        }
        let transaction = self.debited_account(debt).and_then(|it| self.last_payment(debt, it));
        let transaction = transaction.filter(|it| self.state().books.check(it).is_ok());
        transaction.map(|it| self.record_settled(debt, it)).is_some()
    }

    pub(crate) fn record_settled(&mut self, debt: &UnpaidEntry, transaction: Transaction) {
        let (entry, paid) = (debt.entry, debt.amount);
        let change = Change::Decided { entry, outcome: Outcome::Settled, paid };
        self.record(change, [transaction].into());
        self.after_decision(entry, paid);
    }

    /// Builds the transaction that pays the rest of a debt.
    pub(crate) fn last_payment(&self, debt: &UnpaidEntry, from: Account) -> Option<Transaction> {
        let entry = self.entry(&debt.entry)?;
        // Staff can charge any number of forks, whose total must remain an `Amount`.
        let grant = self.state().grant(&entry.header.header.author.key, entry.claim.serial)?;
        grant.settled.add(debt.amount).ok()?;
        let debits = [
            (Side::Debit, from, debt.outstanding()),
            (Side::Debit, debt.pending_account(), debt.set_aside),
        ];
        let postings = debits.into_iter().chain(self.credits(&entry.opened?, debt.unpaid()));
        Transaction::new(Key::Settle(debt.entry), debt.currency, postings).ok()
    }

    /// Sets aside what an account has of a held debt. The payee does not get it yet, because a thief
    /// with a copied key can sign any number of payments.
    pub(crate) fn set_aside(&mut self, mut debt: UnpaidEntry) {
        let from = Account::Customer(debt.debtor);
        let amount = self.state().books.held(from, debt.currency).min(debt.outstanding());
        // Cannot overflow: the total stays within the payment's amount.
        debt.set_aside = debt.set_aside.add(amount).unwrap_or(debt.amount);
        self.post_instalment(&debt, [from, debt.pending_account()], amount);
    }

    /// Gives back what is set aside for an entry's debt, if it has one.
    pub(crate) fn return_set_aside(&mut self, entry: &Hash) {
        if let Some(debt) = self.state().debts.entry(entry).copied() {
            let ends = [debt.pending_account(), Account::Customer(debt.debtor)];
            self.post_instalment(
                &UnpaidEntry { set_aside: Amount::ZERO, ..debt },
                ends,
                debt.set_aside,
            );
        }
    }

    /// Collects the balance of an account that cannot pay the rest of a debt. It is set aside if
    /// the payee cannot be paid in parts: a clearing or a refund names one whole amount.
    pub(crate) fn collect_instalment(&mut self, mut debt: UnpaidEntry) {
        let from = Account::Customer(debt.debtor);
        let amount = self.state().books.held(from, debt.currency);
        if amount >= debt.outstanding() {
            return;
        }
        // First hand over what was set aside while the debt was held.
        self.pay_instalment(debt.pending_account(), debt.set_aside, &mut debt);
        if !self.pay_instalment(from, amount, &mut debt) {
            self.set_aside(debt);
        }
    }

    /// Pays a part of a debt to its payee. Returns false if the payee takes no more parts.
    fn pay_instalment(&mut self, from: Account, amount: Amount, debt: &mut UnpaidEntry) -> bool {
        let payee = self.account_of(&debt.payee);
        let opened = self.entry(&debt.entry).and_then(|entry| entry.opened);
        let takes_part = debt.instalments < INSTALMENTS_MAX
            && matches!(
                (payee, opened),
                (Account::Customer(_), Some(EntryContent::Payment { .. }))
            );
        if takes_part && !amount.is_zero() {
            // Cannot overflow: the total stays below the payment's amount.
            debt.paid = debt.paid.add(amount).unwrap_or(debt.paid);
            (debt.instalments, debt.set_aside) = (debt.instalments + 1, Amount::ZERO);
            self.post_instalment(debt, [from, payee], amount);
        }
        takes_part
    }

    /// Stores a changed debt together with the transfer that changed it.
    fn post_instalment(&mut self, debt: &UnpaidEntry, [from, to]: [Account; 2], amount: Amount) {
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        if let Ok(transaction) = Transaction::transfer(key, debt.currency, from, to, amount) {
            self.record_derived(UNPAID_ENTRY, debt, [transaction].into());
        }
    }
}
