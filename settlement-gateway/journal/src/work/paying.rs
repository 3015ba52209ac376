//! Settlement postings: moves an entry's amount from its grant's reserve to the payee.

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Side, Transaction};
use crate::state::event::Change;
use crate::state::{EntryContent, Source};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

impl Work<'_> {
    /// Pays an entry from its grant's reserve. If the reserve does not cover it, marks it as
    /// contested, charges the payer's account after the claim deadline or a restore, or rejects it.
    pub(crate) fn pay_from_reserve(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        if self.is_covered(&id, header, &opened.payee()) {
            self.settle(id, header, opened);
            self.reverse_payout(&id);
        } else if self.direct_payout(&id).is_some() {
            self.decide_as(id, self.denial(&id));
        } else if self.may_be_covered_later(&header.author.key, header.serial) {
            match self.review_debt(id) {
                Some(debt) => self.owe(debt),
                None => self.contest(id),
            }
        } else if (self.is_late(header)
            || self.may_be_released(header)
            || self.contradicts_lost_entry(header))
            && self.may_be_owed(header)
            && !self.was_paid_out(&id, header)
        {
            self.pay_from_account(id);
        } else {
            self.decide_as(id, Outcome::RejectedUncovered);
        }
    }

    /// Pays a refund from its author's online balance and advance. Returns false if they are short.
    pub(crate) fn refund_from_balance(&mut self, id: Hash) -> bool {
        let refund = self.entry(&id).map(|it| (it.header.header.author, it.opened));
        if let Some((author, Some(EntryContent::Refund { sum, .. }))) = refund {
            self.lend_lacking(author, sum);
        }
        let Some((transaction, sum)) = self.draft_refund(id) else { return false };
        let change = Change::Decided { entry: id, outcome: Outcome::Settled, paid: Amount::ZERO };
        self.record(change, [transaction].into());
        self.after_decision(id, sum);
        true
    }

    fn draft_refund(&self, id: Hash) -> Option<(Transaction, Amount)> {
        let entry = self.entry(&id)?;
        let refund @ EntryContent::Refund { sum, .. } = entry.opened? else { return None };
        let author = entry.header.header.author;
        let currency = self.state().authors.get(&author.key)?.currency;
        let (from, to) = (self.account_of(&author), self.destination_account(&refund));
        let transaction = Transaction::transfer(Key::Refund(id), currency, from, to, sum).ok()?;
        self.state().books.check(&transaction).is_ok().then_some((transaction, sum))
    }

    /// Whether books that have lost records may have closed the grant without counting this entry.
    fn may_be_released(&self, header: &Header) -> bool {
        let grant = self.state().grant(&header.author.key, header.serial);
        !self.state().acknowledged.is_empty() && grant.is_some_and(|it| it.closed)
    }

    /// Whether a restore lost this settled entry, and staff have paid out what was earmarked for it.
    fn was_paid_out(&self, id: &Hash, header: &Header) -> bool {
        let grant = self.state().grant(&header.author.key, header.serial);
        // The reserve is also short if it was released before the bank learned of the loss.
        let parties = |byte| (header.author.key, header.serial, CustomerId([byte; 16]));
        let mut pay_outs = self.state().lost_sales.range(parties(0)..=parties(u8::MAX));
        self.was_settled(id, header)
            && grant.is_some_and(|it| self.reserve(&header.author.key, it) < it.missing)
            && pay_outs.any(|(_, it)| it.unmatched > 0)
    }

    pub(crate) fn settle(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        let (amount, transactions) =
            (header.amount, self.settlement(id, header, &opened, Amount::ZERO));
        let change = Change::Decided { entry: id, outcome: Outcome::Settled, paid: amount };
        self.record(change, transactions);
        self.after_decision(id, amount);
        self.reimburse(id);
    }

    /// Builds the transaction that moves an entry's amount from the reserve to the payee, who
    /// has had the part `paid_out` already.
    pub(crate) fn settlement(
        &self,
        id: Hash,
        header: &Header,
        opened: &EntryContent,
        paid_out: Amount,
    ) -> Vec<Transaction> {
        let (key, serial) = (header.author.key, header.serial);
        let amount = header.amount.sub(paid_out).unwrap_or_default();
        let Some(author) = self.state().authors.get(&key) else { return Vec::new() };
        let Some(grant) = author.grants.get(&serial) else { return Vec::new() };
        let reserve = Account::Reserve(header.author, serial);
        let had = (!paid_out.is_zero())
            .then(|| (Side::Debit, self.account_of(&opened.payee()), paid_out));
        let debits = [(Side::Debit, reserve, amount)].into_iter().chain(had);
        let paid = debits.chain(self.credits(opened, header.amount));
        let lent = (grant.source == Source::Credit).then_some([
            (Side::Debit, Account::CustomerLoan(author.customer), amount),
            (Side::Credit, Account::CreditCommitted, amount),
        ]);
        let postings = paid.chain(lent.into_iter().flatten());
        Transaction::new(Key::Settle(id), author.currency, postings).into_iter().collect()
    }

    /// The postings that credit a payee. A refund of a payment on credit goes on to the loan.
    pub(super) fn credits(
        &self,
        opened: &EntryContent,
        amount: Amount,
    ) -> impl Iterator<Item = (Side, Account, Amount)> + use<> {
        let (payee, lands_on) =
            (self.account_of(&opened.payee()), self.destination_account(opened));
        let repaid = (lands_on != payee)
            .then_some([(Side::Debit, payee, amount), (Side::Credit, lands_on, amount)]);
        [(Side::Credit, payee, amount)].into_iter().chain(repaid.into_iter().flatten())
    }

    /// Marks an entry as contested: it is owed, or a double spender's reserve cannot cover it (step
    /// 2 of the loss rule in `docs/protocol/protocol.md`).
    pub(crate) fn contest(&mut self, id: Hash) {
        let outcome = Outcome::Contested;
        self.record(Change::Decided { entry: id, outcome, paid: Amount::ZERO }, Vec::new());
        let entry = self.entry(&id);
        let amount = entry.map_or(Amount::ZERO, |entry| entry.header.header.amount);
        self.after_decision(id, amount);
    }
}
