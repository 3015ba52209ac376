//! Customer payment history queries.

use crate::world::*;
use hundi_ledger::record::receipt::PayeeVerdict::Accepted;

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
