//! Account statements: changes to a customer's online balance, read from the events, newest first.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::Key;
use crate::past::{EventHistory, Topic};
use crate::state::EntryState;
use crate::state::event::Event;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, NetworkId, PublicKey};
use hundi_ledger::money::Currency;

/// Page size for reading events.
const READ_AT_ONCE: usize = 256;

/// One line of a customer's statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Number of the event that carried the transaction.
    pub event: u64,
    /// The event's time, Unix seconds.
    pub at: u64,
    /// The transaction's key, which identifies its cause.
    pub key: Key,
    /// The currency.
    pub currency: Currency,
    /// The balance change in minor units; negative for a debit.
    pub change: i128,
    /// The balance after this transaction, in minor units.
    pub balance: i128,
}

/// A lazy iterator over statement lines, newest first, as of its creation.
#[derive(Debug)]
pub struct Statement {
    past: EventHistory,
    network: NetworkId,
    customer: CustomerId,
    /// The balances before the oldest line read so far.
    balances: BTreeMap<Currency, i128>,
    lines: VecDeque<Line>,
    /// The pagination cursor; `None` once all events are read.
    before: Option<u64>,
}

impl Bank {
    /// The statement of a customer's online balance.
    pub fn statement(&self, customer: CustomerId) -> Statement {
        let balances = self.books().balances(Account::Customer(customer)).collect();
        let (lines, before) = (VecDeque::new(), Some(u64::MAX));
        let (past, network) = (self.past().clone(), self.network().id());
        Statement { past, network, customer, balances, lines, before }
    }

    /// A customer's online balance at time `at` (Unix seconds), in minor units.
    pub fn balance_at(&self, customer: CustomerId, currency: Currency, at: u64) -> i128 {
        self.statement(customer).balance_at(currency, at)
    }
}

impl EventHistory {
    /// The entries in an author's last `events` events, newest first.
    pub fn latest_of(
        &self,
        network: &NetworkId,
        author: &PublicKey,
        events: usize,
    ) -> Vec<(Hash, EntryState)> {
        let mut ids: Vec<Hash> = Vec::new();
        for event in self.about(network, &Topic::Author(*author), u64::MAX, events) {
            event.topics(network, |topic| {
                if let Topic::Entry(id) = topic
                    && !ids.contains(&id)
                {
                    ids.push(id);
                }
            });
        }
        let entry = |id: Hash| self.entry(network, &id).map(|entry| (id, entry));
        ids.into_iter().filter_map(entry).collect()
    }
}

impl Iterator for Statement {
    type Item = Line;
    fn next(&mut self) -> Option<Line> {
        while self.lines.is_empty() {
            let topic = Topic::Customer(self.customer);
            let events = self.past.about(&self.network, &topic, self.before?, READ_AT_ONCE);
            self.before = events.last().map(|event| event.number);
            events.iter().for_each(|event| self.read(event));
        }
        self.lines.pop_front()
    }
}

impl Statement {
    /// The balance at time `at` (Unix seconds), in minor units. The iterator must not have passed
    /// that time yet.
    pub fn balance_at(self, currency: Currency, at: u64) -> i128 {
        let mut lines = self.filter(|line| line.currency == currency);
        lines.find(|line| line.at <= at).map_or(0, |line| line.balance)
    }

    fn read(&mut self, event: &Event) {
        let account = Account::Customer(self.customer);
        for transaction in event.transactions.iter().rev() {
            let currency = transaction.currency();
            for posting in transaction.postings().iter().rev().filter(|it| it.account == account) {
                let balance = self.balances.entry(currency).or_default();
                let (change, after) = (posting.signed(), *balance);
                *balance -= change;
                let (event, at, key) = (event.number, event.at, event.cause(transaction));
                self.lines.push_back(Line { event, at, key, currency, change, balance: after });
            }
        }
    }
}
