//! Auditor tests: each tampers with a valid journal and checks the findings.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::account_refund::Request;
use hundi_journal::audit::{Finding, audit};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, part_of};
use hundi_journal::transaction::{Key, Transaction};
use hundi_ledger::id::Hash;

/// Test fixture: payments of 30 and 20 to a shop, a refund of 10 on the first, and a further refund
/// that exceeds the remainder.
struct Market {
    world: World,
    paid: [Made; 2],
    refund: Made,
    unpaid: Made,
}

impl Market {
    fn new() -> Self {
        let mut world = World::new();
        let ((payer, mut log), (shop, mut shop_log)) = (world.payer(1, 100), world.payer(2, 100));
        world.fund(customer(2), 1_000);
        let paid = [30, 20].map(|minor| log.pay(&payer, &shop, minor));
        let refund = shop_log.refund(&shop, &payer, paid[0].id, 10, false);
        let unpaid = shop_log.refund(&shop, &payer, paid[0].id, 21, false);
        for made in [&paid[0], &paid[1], &refund, &unpaid] {
            world.submit_one(&made.item);
        }
        world.check();
        Self { world, paid, refund, unpaid }
    }

    /// The next event number.
    fn next(&self) -> u64 {
        self.world.events.len() as u64 + 1
    }

    /// The findings after appending these transfers from the shop to the payer.
    fn found(&self, moved: &[(Key, u64)]) -> Vec<Finding> {
        let [from, to] = [2, 1].map(|n| Account::Customer(customer(n)));
        let moved = moved.iter().map(|(key, minor)| {
            Transaction::transfer(*key, inr(), from, to, amount(*minor)).unwrap()
        });
        let (number, at, change) = (self.next(), self.world.now, Change::Operated);
        let mut events = self.world.events.clone();
        events.push(Event { number, at, transactions: moved.collect(), change });
        found(&events)
    }
}

/// Audits `events`, and checks that sharded auditors report the same findings.
fn found(events: &[Event]) -> Vec<Finding> {
    let all = audit(network().id(), BANK, events);
    let shares = shares().map(|mut auditor| {
        events.iter().for_each(|event| auditor.feed(event));
        auditor.finish()
    });
    let of_shares = || shares.iter().flat_map(|report| &report.findings);
    assert!(all.findings.iter().all(|finding| of_shares().any(|it| it == finding)));
    assert!(of_shares().all(|finding| all.findings.contains(finding)));
    for report in &shares {
        assert_eq!((report.entries, report.head), (all.entries, all.head));
    }
    all.findings
}

#[test]
fn auditor_reports_return_exceeding_original_payment() {
    let market = Market::new();
    let next = market.next();
    let [first, second] = [0, 1].map(|at| market.paid[at].id);
    assert_eq!(market.found(&[(Key::Return(second), 20)]), []);
    assert_eq!(market.found(&[(Key::Return(first), 20)]), [], "10 had gone back");
    for (entry, minor) in [(second, 21), (first, 21), (Hash([7; 32]), 1)] {
        let over = [Finding::OverReturned(next, entry)];
        assert_eq!(market.found(&[(Key::Return(entry), minor)]), over);
    }
    // A refund from the balance can be returned only up to its own amount.
    let refund = market.refund.id;
    assert_eq!(market.found(&[(Key::Return(refund), 10)]), []);
    let over = [Finding::OverReturned(next, refund)];
    assert_eq!(market.found(&[(Key::Return(refund), 11)]), over);
}

#[test]
fn auditor_reports_excessive_or_misposted_refund() {
    let market = Market::new();
    let next = market.next();
    let again = Key::Refund(market.unpaid.id);
    assert_eq!(market.found(&[(again, 21)]), [Finding::OverReturned(next, market.paid[0].id)]);
    // Tamper with the first refund's amount.
    let mut events = market.world.events.clone();
    let refunds = |event: &Event| {
        event.transactions.iter().any(|it| it.key() == Key::Refund(market.refund.id))
    };
    let at = events.iter().position(refunds).unwrap();
    let [from, to] = [2, 1].map(|n| Account::Customer(customer(n)));
    let key = Key::Refund(market.refund.id);
    events[at].transactions = vec![Transaction::transfer(key, inr(), from, to, amount(9)).unwrap()];
    assert_eq!(found(&events), [Finding::OverReturned(at as u64 + 1, market.paid[0].id)]);
}

#[test]
fn auditor_counts_refunds_from_the_account() {
    let mut market = Market::new();
    let (sale, key) = (market.paid[0].id, [1; 16]);
    let request =
        Request { key, reference: part_of(&key, 0), entry: sale, amount: Some(amount(15)) };
    let mut other = World::of(&market.world.events, START);
    market.world.handle(Input::RefundSale(request)).unwrap();
    market.world.check();
    let over = [Finding::OverReturned(market.next(), sale)];
    assert_eq!(market.found(&[(Key::Return(sale), 5)]), []);
    assert_eq!(market.found(&[(Key::Return(sale), 6)]), over);

    // Append a refund that fitted another course of the journal.
    let key = [2; 16];
    other
        .handle(Input::RefundSale(Request { key, reference: part_of(&key, 0), ..request }))
        .unwrap();
    let second = other.events.iter().rfind(|it| !it.transactions.is_empty()).unwrap().clone();
    let mut events = market.world.events.clone();
    events.push(Event { number: market.next(), ..second });
    assert_eq!(found(&events), over);
}

#[test]
fn auditor_reports_postings_for_unknown_entries() {
    let market = Market::new();
    let (next, unknown, paid) = (market.next(), Hash([7; 32]), market.paid[0].id);
    for key in [Key::Settle, Key::Provisional, Key::Refund, Key::Reverse] {
        assert_eq!(market.found(&[(key(unknown), 1)]), [Finding::NoEvidence(next, unknown)]);
    }
    assert_eq!(market.found(&[(Key::Refund(paid), 1)]), [Finding::NoEvidence(next, paid)]);
    // Reverse the same payment twice.
    let reversed = market.found(&[(Key::Reverse(paid), 1), (Key::Reverse(paid), 1)]);
    assert_eq!(reversed, [Finding::Twice(next), Finding::NoEvidence(next, paid)]);
}

#[test]
fn auditor_reports_payment_settled_twice() {
    let market = Market::new();
    let (next, paid) = (market.next(), market.paid[0].id);
    let wrong = Finding::WrongAmount(next, paid);
    let settled = [Finding::Twice(next), Finding::SettledTwice(next, paid), wrong.clone()];
    assert_eq!(market.found(&[(Key::Settle(paid), 30)]), settled);
    let provisional = [Finding::SettledTwice(next, paid)];
    assert_eq!(market.found(&[(Key::Provisional(paid), 30)]), provisional);
    // A reversal does not permit a second settlement.
    let again = market.found(&[(Key::Reverse(paid), 30), (Key::Settle(paid), 30)]);
    assert_eq!(again, [Finding::Twice(next), wrong]);
}
