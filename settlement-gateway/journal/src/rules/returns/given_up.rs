//! Allocation of returned funds when the payer has double-spent.

use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key, Side, Transaction};
use crate::past::Topic;
use crate::state::{EntryState, EntryStatus, Source};
use crate::work::Work;
use alloc::vec;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

impl Work<'_> {
    /// Builds the postings that allocate a returned amount. During a double-spend review it goes to
    /// the grant's reserve, for contested payments. Otherwise it repays the payer's double-spend
    /// debt, then the bank's write-offs of that debt, and the rest goes to the funding account.
    pub(crate) fn return_postings(
        &self,
        entry: &EntryState,
        sum: Amount,
    ) -> Option<Vec<(Side, Account, Amount)>> {
        let header = &entry.header.header;
        let author = self.state().authors.get(&header.author.key)?;
        let (customer, currency) = (author.customer, author.currency);
        if self.bank.was_reimbursed(entry) {
            return Some(vec![(Side::Credit, self.paid_from(entry)?, sum)]);
        }
        if self.is_under_review(&header.author.key, header.serial) && !header.amount.is_zero() {
            let lent =
                self.bank.find_grant(&header.author.key, header.serial)?.source == Source::Credit;
            let lent = if lent { sum } else { Amount::ZERO };
            return Some(vec![
                (Side::Credit, Account::Reserve(header.author, header.serial), sum),
                (Side::Credit, Account::CustomerLoan(customer), lent),
                (Side::Debit, Account::CreditCommitted, lent),
            ]);
        }
        let (claim, written_off) = match author.proof {
            Some(_) => self.guarantee_losses(&customer, currency),
            None => (Amount::ZERO, Amount::ZERO),
        };
        let to_claim = sum.min(claim);
        let rest = sum.sub(to_claim).unwrap_or_default();
        let to_pool = rest.min(written_off);
        let rest = rest.sub(to_pool).unwrap_or_default();
        Some(vec![
            (Side::Credit, Account::DoubleSpendReceivable(customer), to_claim),
            (Side::Credit, Account::GuaranteePool, to_pool),
            (Side::Credit, self.paid_from(entry)?, rest),
        ])
    }

    /// Returns the bank's losses from a customer's double spending: outstanding debt, and
    /// unrecovered write-offs.
    fn guarantee_losses(&self, customer: &CustomerId, currency: Currency) -> (Amount, Amount) {
        let held = self.state().customers.get(customer);
        let held = held.and_then(|held| held.guaranteed.get(&currency)).copied();
        let held = held.unwrap_or_default();
        let written_off = held.used.sub(held.open).unwrap_or_default();
        if written_off.is_zero() {
            return (held.claim(), written_off);
        }
        let returned = self.returned_by_payees_of(customer);
        let returned = returned.filter_map(|(id, _)| self.posted(id, Key::Return(*id)));
        let to_pool = |transaction: Transaction| {
            let postings = transaction.postings().iter();
            let postings = postings.filter(|posting| posting.account == Account::GuaranteePool);
            postings.map(|posting| posting.amount.minor()).sum::<u64>()
        };
        let back = returned.map(to_pool).sum();
        let left = written_off.minor().saturating_sub(back);
        (held.claim(), Amount::new(left).unwrap_or_default())
    }

    /// Returns the net amount that a payee has received from the bank's guarantee for a customer's
    /// double spending.
    pub(crate) fn share_of(
        &self,
        customer: &CustomerId,
        currency: Currency,
        party: Party,
    ) -> Amount {
        let held = self.state().customers.get(customer);
        let got = held.and_then(|held| held.guaranteed_to.get(&(currency, party))).copied();
        let returned = self.returned_by_payees_of(customer).filter(|(_, entry)| {
            entry.opened.is_some_and(|opened| self.state().party(&opened.payee()) == party)
        });
        let back = returned.map(|(_, entry)| {
            let left = entry.header.header.amount.sub(entry.refunds.total()).unwrap_or_default();
            entry.from_guarantee.min(left).minor()
        });
        let left = got.unwrap_or_default().minor().saturating_sub(back.sum());
        Amount::new(left).unwrap_or_default()
    }

    /// The returned payments of a customer's double-spending devices, whose entries are all in
    /// memory.
    fn returned_by_payees_of(
        &self,
        customer: &CustomerId,
    ) -> impl Iterator<Item = (&Hash, &EntryState)> {
        let state = self.state();
        let authors = state.customers.get(customer).into_iter().flat_map(|held| &held.authors);
        let authors = authors.filter_map(|key| state.authors.get(key));
        let proven = authors.filter(|author| author.proof.is_some());
        let entries = proven.flat_map(|author| author.index.values().flatten());
        let entries = entries.filter_map(|id| Some((id, state.entries.get(id)?)));
        entries.filter(|(_, entry)| entry.standing == EntryStatus::Decided(Outcome::Returned))
    }

    /// Finds the entry's transaction with this key.
    pub(crate) fn posted(&self, entry: &Hash, key: Key) -> Option<Transaction> {
        let (network, topic) = (self.bank.network.id(), Topic::Entry(*entry));
        let about = self.bank.past.about(&network, &topic, u64::MAX, usize::MAX);
        let mut posted = about.into_iter().flat_map(|event| event.transactions);
        posted.find(|transaction| transaction.key() == key)
    }
}

/// The amount that a return credits to grant reserves.
pub(crate) fn back_in_reserve(way_back: Option<&Transaction>) -> Amount {
    let postings = way_back.into_iter().flat_map(Transaction::postings);
    let back = postings.filter(|posting| matches!(posting.account, Account::Reserve(..)));
    Amount::new(back.map(|posting| posting.amount.minor()).sum()).unwrap_or_default()
}
