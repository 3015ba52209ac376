//! Running statistics: entry counts by status, the age of pending entries, open double-spend
//! reviews and the bank's potential double-spend payouts.
//!
//! They do not affect settlement. The caller feeds in every batch of events, from the start or from
//! a stored tally, so that queries need not scan all entries.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::debt::UnpaidEntry;
use crate::state::event::{Change, Event};
use alloc::collections::{BTreeMap, BTreeSet};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;

/// Stands for all covers, advances and payouts among the exposures by customer. No account has this id.
const COVERS: CustomerId = CustomerId(*b"covers & payouts");

/// Entries without a final outcome, with their arrival times.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct PendingEntries {
    since: BTreeMap<Hash, u64>,
    oldest: BTreeSet<(u64, Hash)>,
}

impl PendingEntries {
    fn insert(&mut self, id: Hash, at: u64) {
        self.since.insert(id, at);
        self.oldest.insert((at, id));
    }

    /// Removes an entry and returns its arrival time, if it was present.
    fn remove(&mut self, id: &Hash) -> Option<u64> {
        let at = self.since.remove(id)?;
        self.oldest.remove(&(at, *id));
        Some(at)
    }
}

/// The funds backing the bank's double-spend guarantees, and their potential cost, in minor units
/// of one currency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Guarantees {
    /// The balance of the account that backs the guarantees.
    pub pool: i128,
    /// The bank's [worst case](Bank::worst_case).
    pub exposure: i128,
}

/// Settlement statistics, updated incrementally from events.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Tally {
    accepted: u64,
    outcomes: BTreeMap<Outcome, u64>,
    waiting: PendingEntries,
    contested: PendingEntries,
    reviews: BTreeSet<PublicKey>,
    exposures: BTreeMap<(Currency, CustomerId), i128>,
    guarantees: BTreeMap<Currency, Guarantees>,
}

impl Tally {
    /// Counts all events since the last call. `bank` must already have applied them.
    pub fn follow(&mut self, events: &[Event], bank: &Bank) {
        let mut touched: BTreeSet<(Currency, CustomerId)> = BTreeSet::new();
        let mut pools: BTreeSet<Currency> = BTreeSet::new();
        for event in events {
            self.count(event, bank);
            if let Some(exposed) = exposed(&event.change, bank) {
                touched.insert(exposed);
            }
            let pool = event.transactions.iter().filter(|transaction| {
                transaction.postings().iter().any(|it| it.account == Account::GuaranteePool)
            });
            pools.extend(pool.map(|transaction| transaction.currency()));
        }
        if events.iter().any(|event| matches!(event.change, Change::Noted { .. })) {
            touched.extend(bank.state.covers.currencies().map(|currency| (currency, COVERS)));
        }
        for (currency, customer) in touched {
            let exposure = match customer {
                COVERS => {
                    bank.state.covers.exposure(currency) + bank.state.advances.exposure(currency)
                }
                _ => bank.exposure(&customer, currency),
            };
            let before = self.exposures.insert((currency, customer), exposure).unwrap_or(0);
            if exposure == 0 {
                self.exposures.remove(&(currency, customer));
            }
            self.guarantees.entry(currency).or_default().exposure += exposure - before;
        }
        for currency in pools {
            let pool = bank.books().balance(Account::GuaranteePool, currency);
            self.guarantees.entry(currency).or_default().pool = pool;
        }
    }

    fn count(&mut self, event: &Event, bank: &Bank) {
        match &event.change {
            Change::Paid { .. } => {
                self.accepted += 1;
                *self.outcomes.entry(Outcome::Settled).or_default() += 1;
            }
            Change::EntryReceived { header, .. } => {
                self.accepted += 1;
                self.waiting.insert(header.header.id(&bank.network().id()), event.at);
            }
            Change::Decided { entry, outcome, .. } => self.decided(*entry, *outcome),
            Change::Contradicted { author, .. } | Change::CaseClosed { author } => {
                self.follow_review(author, bank);
            }
            change => {
                // A new debt reopens a review that was closed early.
                let debt =
                    UnpaidEntry::of(change).and_then(|it| bank.open_entries().get(&it.entry));
                debt.into_iter()
                    .for_each(|it| self.follow_review(&it.header.header.author.key, bank));
            }
        }
    }

    fn follow_review(&mut self, author: &PublicKey, bank: &Bank) {
        if bank.cases().get(author).is_some_and(|case| case.closed.is_none()) {
            self.reviews.insert(*author);
        } else {
            self.reviews.remove(author);
        }
    }

    fn decided(&mut self, entry: Hash, outcome: Outcome) {
        let was_contested = self.contested.remove(&entry);
        let before = match (was_contested, outcome) {
            (Some(_), _) => Some(Outcome::Contested),
            // Only settled entries can be returned.
            (None, Outcome::Returned) => Some(Outcome::Settled),
            (None, _) => None,
        };
        if let Some(held) = before.and_then(|before| self.outcomes.get_mut(&before)) {
            *held = held.saturating_sub(1);
        }
        *self.outcomes.entry(outcome).or_default() += 1;
        let since = self.waiting.remove(&entry).or(was_contested);
        if let Some(at) = since.filter(|_| outcome == Outcome::Contested) {
            self.contested.insert(entry, at);
        }
    }

    /// The number of entries ever recorded with their body.
    pub fn accepted(&self) -> u64 {
        self.accepted
    }

    /// Returns the number of entries that currently have this outcome.
    pub fn with_outcome(&self, outcome: Outcome) -> u64 {
        self.outcomes.get(&outcome).copied().unwrap_or(0)
    }

    /// Returns the number of rejected entries, for any reason.
    pub fn rejected(&self) -> u64 {
        let rejected = self.outcomes.iter().filter(|(outcome, _)| {
            !matches!(outcome, Outcome::Settled | Outcome::Contested | Outcome::Returned)
        });
        rejected.map(|(_, count)| count).sum()
    }

    /// Returns the number of entries that have no outcome yet.
    pub fn waiting(&self) -> u64 {
        self.waiting.since.len() as u64
    }

    /// The arrival time of the oldest entry without an outcome, Unix seconds.
    pub fn oldest_waiting(&self) -> Option<u64> {
        self.waiting.oldest.first().map(|(at, _)| *at)
    }

    /// Returns the number of entries waiting for a double-spend review to close.
    pub fn contested(&self) -> u64 {
        self.contested.since.len() as u64
    }

    /// Returns the arrival time of the oldest entry awaiting a double-spend review, Unix seconds.
    pub fn oldest_contested(&self) -> Option<u64> {
        self.contested.oldest.first().map(|(at, _)| *at)
    }

    /// Returns the number of open double-spend reviews.
    pub fn reviews(&self) -> u64 {
        self.reviews.len() as u64
    }

    /// Returns the backing and potential cost of double-spend guarantees, for each currency seen so
    /// far.
    pub fn guarantees(&self) -> impl Iterator<Item = (Currency, Guarantees)> + '_ {
        self.guarantees.iter().map(|(currency, guarantees)| (*currency, *guarantees))
    }
}

/// Returns the currency and customer whose potential double-spend payout the change may affect.
fn exposed(change: &Change, bank: &Bank) -> Option<(Currency, CustomerId)> {
    let of_author = |key: &PublicKey| {
        let author = bank.authors().get(key)?;
        Some((author.currency, author.customer))
    };
    match change {
        Change::GrantIssued { grant, .. } => of_author(&grant.author.key),
        Change::ClaimsEnded { author, .. } => of_author(author),
        Change::WrittenOff { customer, currency, .. }
        | Change::Recovered { customer, currency, .. } => Some((*currency, *customer)),
        Change::PaidProvisionally { entry, .. } | Change::TakenBack { entry, .. } => {
            of_author(&bank.entry(entry)?.header.header.author.key)
        }
        _ => None,
    }
}
