//! Settlement postings: moves an entry's amount from its grant's reserve to the payee.

use crate::books::account::Account;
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
    /// contested or rejects it.
    pub(crate) fn pay_from_reserve(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        if self.is_covered(&id, header, &opened.payee()) {
            self.settle(id, header, opened);
        } else if self.may_be_covered_later(&header.author.key, header.serial) {
            self.contest(id);
        } else {
            self.decide_as(id, Outcome::RejectedUncovered);
        }
    }

    pub(crate) fn settle(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        let (amount, transactions) = (header.amount, self.settlement(id, header, &opened));
        let change = Change::Decided { entry: id, outcome: Outcome::Settled, paid: amount };
        self.record(change, transactions);
        self.after_decision(id, amount);
    }

    /// Builds the transaction that moves an entry's amount from the reserve to the payee.
    pub(crate) fn settlement(
        &self,
        id: Hash,
        header: &Header,
        opened: &EntryContent,
    ) -> Vec<Transaction> {
        let (key, serial, amount) = (header.author.key, header.serial, header.amount);
        let Some(author) = self.state().authors.get(&key) else { return Vec::new() };
        let Some(grant) = author.grants.get(&serial) else { return Vec::new() };
        let reserve = Account::Reserve(header.author, serial);
        let (payee, lands_on) =
            (self.account_of(&opened.payee()), self.destination_account(opened));
        let paid = [(Side::Debit, reserve, amount), (Side::Credit, payee, amount)];
        let repaid = (lands_on != payee)
            .then_some([(Side::Debit, payee, amount), (Side::Credit, lands_on, amount)]);
        let lent = (grant.source == Source::Credit).then_some([
            (Side::Debit, Account::CustomerLoan(author.customer), amount),
            (Side::Credit, Account::CreditCommitted, amount),
        ]);
        let more = repaid.into_iter().chain(lent).flatten();
        let postings = paid.into_iter().chain(more);
        Transaction::new(Key::Settle(id), author.currency, postings).into_iter().collect()
    }

    /// Marks an entry that a double spender's reserve cannot cover as contested (step 2 of the loss
    /// rule in `docs/protocol/protocol.md`).
    pub(crate) fn contest(&mut self, id: Hash) {
        let outcome = Outcome::Contested;
        self.record(Change::Decided { entry: id, outcome, paid: Amount::ZERO }, Vec::new());
        let entry = self.entry(&id);
        let amount = entry.map_or(Amount::ZERO, |entry| entry.header.header.amount);
        self.after_decision(id, amount);
    }
}
