//! Restore from backup: honest payees are eventually paid, even after two restores.

use crate::shuffle::runner;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::audit::Auditor;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, Keys};
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use proptest::prelude::*;
use proptest::sample::Index;

const PEOPLE: u8 = 4;

/// A bank and its events, from which a backup can be taken at any point.
#[derive(Clone)]
struct Books {
    bank: Bank,
    events: Vec<Event>,
    records: Vec<Vec<u8>>,
    calls: u8,
    /// The event count after each call to the bank: the points at which a backup can be taken.
    units: Vec<usize>,
}

impl Books {
    fn handle(&mut self, now: u64, input: Input, keys: &Keys) {
        self.calls = self.calls.wrapping_add(1);
        let outputs = self.bank.handle(now, [self.calls; 32], input, keys).unwrap();
        self.events.extend(outputs.events);
        self.records.extend(outputs.records);
        self.units.push(self.events.len());
    }

    fn submit(&mut self, now: u64, items: &[Vec<u8>], keys: &Keys) {
        for items in items.chunks(5) {
            self.handle(now, Input::Submit { items: items.to_vec() }, keys);
        }
    }

    /// Restores the backup at `at`, submits the bank-signed records `met`, and resumes.
    fn restored(&self, at: usize, met: &[Vec<u8>], keys: &Keys) -> Self {
        let events = self.events[..at].to_vec();
        let bank = replay(&events);
        let mut books = Self {
            bank,
            events,
            records: Vec::new(),
            calls: self.calls.wrapping_add(100),
            units: vec![at],
        };
        books.handle(START, Input::Restored { since: START }, keys);
        books.submit(START, met, keys);
        books.handle(START, Input::Resume, keys);
        assert!(books.bank.fault().is_none());
        books
    }

    fn end(&mut self, keys: &Keys) -> Vec<u64> {
        for now in [CLAIM_UNTIL, CLAIM_UNTIL + 9 * DAY] {
            self.handle(now, Input::Tick, keys);
        }
        let mut auditor = Auditor::new(network().id(), BANK).leaving_signatures();
        self.events.iter().for_each(|event| auditor.feed(event));
        assert_eq!(auditor.finish().findings, []);
        let held = |n| self.bank.books().held(Account::Customer(customer(n)), inr()).minor();
        (1..=PEOPLE).map(held).collect()
    }
}

/// Payments between all customers, with receipts and refunds.
fn items(kinds: &[(u8, u8, u8)]) -> Vec<Vec<u8>> {
    let wallets: Vec<Wallet> = (1..=PEOPLE).map(|n| Wallet::new(BANK, customer(n), n)).collect();
    let mut logs: Vec<Log> = wallets.iter().map(|_| Log::new(1)).collect();
    let mut items = Vec::new();
    for (payer, payee, kind) in kinds {
        let payer = usize::from(*payer) % wallets.len();
        let payee = (payer + 1 + usize::from(*payee) % (wallets.len() - 1)) % wallets.len();
        let (from, to) = (&wallets[payer], &wallets[payee]);
        let sum = 5 + u64::from(kind / 8);
        let made = match kind % 8 {
            3 => logs[payer].pay_unopenable(from, to, sum),
            _ => logs[payer].pay(from, to, sum),
        };
        match kind % 8 {
            1 => items.push(receipt(to, &made, RefusedDeclined, 0)),
            2 | 3 => items.push(receipt(to, &made, Accepted, 0)),
            5 => items.push(logs[payee].refund(to, from, made.id, 2, true).item),
            6 => items.push(logs[payee].refund(to, from, made.id, 3, false).item),
            _ => {}
        }
        items.push(made.item);
    }
    items
}

/// The restored bank sees its earlier records, and all payments are resubmitted in time, in any
/// order.
#[test]
#[ignore = "long: hundreds of books that are restored"]
fn payees_keep_their_money_across_repeated_restores() {
    let mut world = World::new();
    for n in 1..=PEOPLE {
        world.payer(n, 2_000);
        world.fund(customer(n), 500);
    }
    let keys = keys(BANK);
    let first = Books {
        bank: copy(&world.bank, Profile::default()),
        events: world.events.clone(),
        records: Vec::new(),
        calls: 0,
        units: vec![world.events.len()],
    };
    let kinds = prop::collection::vec(any::<(u8, u8, u8)>(), 4..30);
    let orders = prop::collection::vec((any::<u64>(), any::<Index>(), any::<Index>()), 3);
    let result = runner(200).run(&(kinds, orders, any::<bool>()), |(kinds, orders, again)| {
        let items = items(&kinds);
        let mut never = first.clone();
        never.submit(START, &items, &keys);
        let expected = never.end(&keys);
        let order = |seed: u64| {
            let mut order = items.clone();
            order.sort_by_key(|item| *blake3::keyed_hash(&[seed as u8; 32], item).as_bytes());
            order
        };
        let (mut books, mut met) = (first.clone(), Vec::new());
        for (seed, until, at) in &orders[..if again { 2 } else { 1 }] {
            let some = order(*seed);
            books.submit(START, &some[..until.index(some.len() + 1)], &keys);
            met.append(&mut books.records);
            let at = *at.get(&books.units);
            books = books.restored(at, &met, &keys);
        }
        books.submit(START, &order(orders[2].0), &keys);
        books.submit(START, &order(orders[2].0), &keys);
        prop_assert_eq!(books.end(&keys), expected);
        Ok(())
    });
    if let Err(error) = result {
        panic!("{error}");
    }
}
