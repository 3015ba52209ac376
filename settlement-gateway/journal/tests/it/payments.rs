//! Customer payment history queries.

use crate::world::*;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::past::{Archive, EventHistory, Topic};
use hundi_journal::transaction::Key;
use hundi_ledger::record::receipt::PayeeVerdict::Accepted;
use std::sync::Arc;

/// Covers a payment, one that needs a receipt to decrypt, a refund, and a grant-closing entry.
#[test]
fn paginated_history_lists_each_payment_once_for_both_parties() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 100);
    let (shop, mut shop_log) = world.payer(2, 100);
    let first = log.pay(&payer, &shop, 30);
    world.submit_one(&first.item);
    let closed = log.pay_unopenable(&payer, &shop, 20);
    world.submit_one(&closed.item);
    world.submit_one(&receipt(&shop, &closed, Accepted, 0));
    let refund = shop_log.refund(&shop, &payer, first.id, 10, false);
    world.submit_one(&refund.item);
    world.submit_one(&log.close(&payer).item);
    for (n, directions) in [(1, [false, true, true]), (2, [true, false, false])] {
        let all: Vec<_> = world.bank.payments(customer(n), u64::MAX).collect();
        let found: Vec<_> =
            all.iter().map(|it| (it.id, it.entry.sum().minor(), it.outgoing)).collect();
        let ids = [(refund.id, 10), (closed.id, 20), (first.id, 30)];
        let expected = ids.into_iter().zip(directions).map(|((id, sum), way)| (id, sum, way));
        assert_eq!(found, expected.collect::<Vec<_>>(), "customer {n}");
        let mut paged = Vec::new();
        let mut before = u64::MAX;
        while let Some(next) = world.bank.payments(customer(n), before).next() {
            before = next.event;
            paged.push(next);
        }
        assert_eq!(paged, all);
    }
    assert_eq!(world.bank.payments(customer(3), u64::MAX).count(), 0);
}

/// Returns the operations among a customer's transfers since `from`, and how many events are read.
fn transfers(past: &EventHistory, n: u8, from: u64) -> (Vec<Key>, usize) {
    let mut listed = past.transfers(network().id(), customer(n), (from, u64::MAX));
    let events = Vec::from_iter(std::iter::from_fn(|| listed.next_event()).map(|it| it.0));
    let keys = events.iter().flat_map(|it| &it.transactions).map(|it| it.key());
    (keys.filter(|it| matches!(it, Key::Operation(_))).collect(), events.len())
}

/// An archive whose index was written before there were transfer topics.
struct OldIndex(Vec<Event>);

impl Archive for OldIndex {
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        let is_indexed = !matches!(topic, Topic::Transfers(_) | Topic::Record(_));
        let about = self.0.iter().rev().filter(|it| is_indexed && it.number < before);
        about.filter(|it| it.is_about(&network().id(), topic)).take(max).cloned().collect()
    }
}

#[test]
fn transfers_are_found_without_reading_sales_unless_the_index_predates_them() {
    let (mut world, payer, mut log, shop) = market(100);
    for _ in 0..20 {
        world.fund(customer(2), 5);
        world.submit_one(&log.pay(&payer, &shop, 1).item);
    }
    let (deposits, read) = transfers(world.bank.past(), 2, 0);
    assert_eq!((deposits.len(), read), (20, 20));

    let past = EventHistory::new(Arc::new(OldIndex(world.events.clone())));
    let bank = Bank::restore(network(), Profile::default(), &world.bank.snapshot(), past).unwrap();
    assert_eq!(transfers(bank.past(), 2, 0), (deposits, 40));
}
