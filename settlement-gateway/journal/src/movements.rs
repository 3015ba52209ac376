//! Account activity as the customer sees it. The balance is the online balance plus device
//! reserves, minus drawn credit. Renewing an offline limit therefore changes nothing, and an
//! offline payment appears when it settles.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Posting, Transaction};
use crate::past::{EventHistory, Topic};
use crate::state::event::{Change, Event};
use crate::state::{Author, EntryContent, EntryState, Source};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey};
use hundi_ledger::money::Currency;

/// Page size for reading events.
const READ_AT_ONCE: usize = 256;

/// One change to a customer's total balance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// Number of the event that carried the transaction.
    pub event: u64,
    /// The event's time, Unix seconds.
    pub at: u64,
    /// The transaction's key, which identifies its cause.
    pub key: Key,
    /// For an offline payment or refund, the signing device and the entry's sequence number.
    pub entry: Option<(PublicKey, u32)>,
    /// The entry that it pays, returns or collects for, if any. Statements replace it with its sale.
    pub about: Option<Hash>,
    /// Whether it only sets money aside for a debt, or gives that back.
    pub is_set_aside: bool,
    /// Whether this is a refund or return of an offline payment.
    pub is_refund: bool,
    /// The balance change in minor units; negative for a debit.
    pub change: i128,
    /// The resulting balance, in minor units.
    pub balance: i128,
    /// The counterparty account; the one with the largest posting if there are several. For an
    /// interbank payment, the other bank's account.
    pub other: Option<Account>,
}

impl Movement {
    /// Whether this is a part of a late payment other than its last, or money that is set aside. It
    /// has the key of the payment's settlement or return, but no `entry`.
    pub fn is_instalment(&self) -> bool {
        self.is_set_aside || matches!(self.key, Key::Settle(_)) && self.entry.is_none()
    }
}

/// A customer's balance changes within a time range.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Period {
    /// The opening balance, in minor units.
    pub opening: i128,
    /// The closing balance, in minor units.
    pub closing: i128,
    /// The balance changes, oldest first.
    pub movements: Vec<Movement>,
}

/// The cached net balance change of a range of events that are all later than `after`. A query for
/// a period that ends by then need not read those events again.
#[derive(Clone, Copy, Debug)]
pub struct LaterEvents {
    /// All events in the range are later than this time, Unix seconds.
    after: u64,
    first: u64,
    last: u64,
    change: i128,
}

/// A point-in-time query of a customer's balance changes. It does not block the bank.
#[derive(Debug)]
pub struct Movements {
    past: EventHistory,
    network: NetworkId,
    number: BankNumber,
    customer: CustomerId,
    devices: BTreeSet<PublicKey>,
    currency: Currency,
    /// The customer's total balance when the query was created.
    total: i128,
}

/// Returns what a transaction adds to the total balance of a customer, whose account, loan and
/// reserves `is_own` selects. Includes committed credit, so that it cancels out the reserve that it
/// funds.
pub fn net_change(transaction: &Transaction, is_own: impl Fn(&Account) -> bool) -> i128 {
    let postings = transaction.postings().iter();
    let is_lent = |it: &Posting| is_own(&it.account) && !matches!(it.account, Account::Customer(_));
    let lends = postings.clone().any(is_lent);
    let own = postings
        .filter(|it| is_own(&it.account) || (lends && it.account == Account::CreditCommitted));
    own.map(Posting::signed).sum()
}

impl Bank {
    /// Prepares a query of a customer's balance changes in one currency.
    pub fn movements(&self, customer: CustomerId, currency: Currency) -> Movements {
        let held = self.customers().get(&customer);
        let devices: BTreeSet<PublicKey> = held.map(|it| it.authors.clone()).unwrap_or_default();
        let number = self.number();
        let balance = |account| self.books().balance(account, currency);
        let reserves = |(key, author): (&PublicKey, &Author)| -> i128 {
            let own = author.grants.iter().filter(|(_, grant)| grant.source == Source::Prefunded);
            let author = AuthorId { bank: number, key: *key };
            own.map(|(serial, _)| balance(Account::Reserve(author, *serial))).sum()
        };
        let authors = devices.iter().filter_map(|key| Some((key, &**self.authors().get(key)?)));
        let set_aside: i128 = authors.map(reserves).sum();
        let own = balance(Account::Customer(customer)) + balance(Account::CustomerLoan(customer));
        let (past, network) = (self.past().clone(), self.network().id());
        Movements { past, network, number, customer, devices, currency, total: own + set_aside }
    }
}

impl Movements {
    /// Returns the movements from `from` to `to` inclusive (Unix seconds).
    pub fn between(self, from: u64, to: u64) -> Period {
        self.between_skipping(from, to, None).0
    }

    /// Like [`Self::between`], and also returns the net change after the period, which later calls
    /// can pass as `known`. `known` must come from a query for the same customer and currency on
    /// the same journal.
    pub fn between_skipping(
        self,
        from: u64,
        to: u64,
        known: Option<LaterEvents>,
    ) -> (Period, LaterEvents) {
        let last = self.past.last();
        let known = known.filter(|it| it.after >= to && it.first <= it.last && it.last <= last);
        let skipped = |number| known.filter(|it| (it.first..=it.last).contains(&number));
        let mut found: BTreeMap<u64, Event> = BTreeMap::new();
        let mut later: BTreeMap<u64, i128> = known.iter().map(|it| (it.first, it.change)).collect();
        // A clock that was set back can put an early time after later ones.
        let mut first_later = 0;
        let mut keep = |event: Event| {
            if event.at <= to {
                first_later = first_later.max(event.number + 1);
                found.extend((event.at >= from).then_some((event.number, event)));
            } else if skipped(event.number).is_none() {
                later.insert(
                    event.number,
                    event.transactions.iter().map(|it| self.change(it)).sum(),
                );
            }
        };
        let mut before = Some(u64::MAX);
        let topic = Topic::Customer(self.customer);
        while let Some(number) = before {
            let number = skipped(number).map_or(number, |it| it.first);
            let events = self.past.about(&self.network, &topic, number, READ_AT_ONCE);
            // Pages are newest first, so stop at the first event before `from`.
            before = events.last().filter(|event| event.at >= from).map(|event| event.number);
            events.into_iter().for_each(&mut keep);
        }
        // Scan all the devices' entries: an old one may have been settled or returned in the
        // period.
        let mut entries = BTreeSet::new();
        for device in &self.devices {
            let own = self.past.about(&self.network, &Topic::Author(*device), u64::MAX, usize::MAX);
            for event in own {
                event.topics(&self.network, |topic| {
                    if let Topic::Entry(_) = topic {
                        entries.insert(topic);
                    }
                });
                keep(event);
            }
        }
        let mut about = |entry: &Topic| {
            let events = self.past.about(&self.network, entry, u64::MAX, usize::MAX);
            let refund = |event: &Event| match event.change {
                Change::Refunded { refund, .. } => Some(Topic::Entry(refund)),
                _ => None,
            };
            let refunds: Vec<Topic> = events.iter().filter_map(refund).collect();
            events.into_iter().for_each(&mut keep);
            refunds
        };
        // A refund that is credited to a loan account is indexed only under the refund entry.
        let refunds: Vec<Topic> = entries.iter().flat_map(&mut about).collect();
        refunds.iter().for_each(|refund| drop(about(refund)));
        let change = later.range(first_later..).map(|(_, change)| change).sum();
        (self.period(&found, later), LaterEvents { after: to, first: first_later, last, change })
    }

    /// Computes the period's balances by undoing `later` changes and then the `found` events,
    /// starting from the current balance.
    fn period(&self, found: &BTreeMap<u64, Event>, mut later: BTreeMap<u64, i128>) -> Period {
        let (mut balance, mut closing, mut movements) = (self.total, None, Vec::new());
        for event in found.values().rev() {
            balance -= later.split_off(&event.number).values().sum::<i128>();
            for transaction in event.transactions.iter().rev() {
                let change = self.change(transaction);
                if change == 0 {
                    continue;
                }
                closing.get_or_insert(balance);
                let (about, is_set_aside) =
                    (event.entry_of(transaction), event.sets_aside(transaction));
                let (event, at, key) = (event.number, event.at, event.cause(transaction));
                let other = self.other(transaction, change);
                let (entry, is_refund) = self.moved_by(&key);
                let entry = entry.filter(|_| key == transaction.key());
                let is_refund = is_refund && !is_set_aside;
                movements.push(Movement {
                    event,
                    at,
                    key,
                    entry,
                    about,
                    is_set_aside,
                    is_refund,
                    change,
                    balance,
                    other,
                });
                balance -= change;
            }
        }
        balance -= later.values().sum::<i128>();
        movements.reverse();
        Period { opening: balance, closing: closing.unwrap_or(balance), movements }
    }

    /// Returns the `entry` and `is_refund` fields of the [`Movement`] for a transaction key.
    fn moved_by(&self, key: &Key) -> (Option<(PublicKey, u32)>, bool) {
        let (Key::Settle(id) | Key::Refund(id)) = key else {
            return (None, matches!(key, Key::Return(_)));
        };
        let entry = self.past.entry(&self.network, id);
        let gives_back = |it: &EntryState| matches!(it.opened, Some(EntryContent::Refund { .. }));
        let is_refund = matches!(key, Key::Refund(_)) || entry.as_ref().is_some_and(gives_back);
        let header = entry.map(|entry| entry.header.header);
        (header.map(|header| (header.author.key, header.sequence())), is_refund)
    }

    fn is_own(&self, account: &Account) -> bool {
        match account {
            Account::Customer(customer) | Account::CustomerLoan(customer) => {
                *customer == self.customer
            }
            Account::Reserve(author, _) => {
                author.bank == self.number && self.devices.contains(&author.key)
            }
            _ => false,
        }
    }

    fn change(&self, transaction: &Transaction) -> i128 {
        if transaction.currency() != self.currency {
            return 0;
        }
        net_change(transaction, |account| self.is_own(account))
    }

    fn other(&self, transaction: &Transaction, change: i128) -> Option<Account> {
        if let Key::Clearing(bank, _) | Key::ClearingPaid(bank, _) = transaction.key() {
            // One interbank batch credits several customers at once; they are not each other's
            // counterparty.
            return Some(Account::DueFrom(bank));
        }
        let others = transaction.postings().iter().filter(|posting| {
            let is_other = !self.is_own(&posting.account);
            is_other && posting.account != Account::CreditCommitted
        });
        let opposite = others.filter(|posting| (posting.signed() < 0) == (change > 0));
        opposite.max_by_key(|posting| posting.amount).map(|posting| posting.account)
    }
}
