//! A lost signed refund and a refund from the account that together exceed their sale.

use super::Restored;
use crate::world::*;
use hundi_journal::account_refund::Request;
use hundi_journal::audit::{Finding, audit};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{Input, Operation, OperationKind, part_of};
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;

const SHOP: u8 = 1;
const CUSTOMER: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Arrival {
    Part(usize),
    Signed,
    FromAccount,
}

fn account_refund(sale: &Made, minor: u64) -> Input {
    let (key, amount) = ([1; 16], Some(amount(minor)));
    Input::RefundSale(Request { key, reference: part_of(&key, 0), entry: sale.id, amount })
}

fn findings(events: &[Event]) -> Vec<Finding> {
    audit(network().id(), BANK, events).findings
}

impl Restored {
    /// Rebuilds from the exported files of `lost` and from `items`.
    fn rebuild_from(&mut self, lost: &World, items: &[Vec<u8>]) {
        let posted = lost.events.iter().flat_map(|event| &event.transactions);
        let operations = posted.filter_map(Operation::of).collect();
        let accounts = Accounts { operations, ..Accounts::of(&lost.bank) };
        let records = Vec::from_iter(lost.events.iter().filter_map(Record::of));
        let rebuilt =
            self.bank.rebuild_with(START, [77; 32], items, (&accounts, &records), &self.keys);
        self.events.extend(rebuilt.outputs.events);
    }

    /// Withdraws the customer's whole balance, and returns the amount.
    fn spend_all(&mut self) -> u64 {
        let [held] = self.held([CUSTOMER]);
        if held > 0 {
            let kind = OperationKind::Withdraw(customer(CUSTOMER));
            let reference = [100 + self.calls; 16];
            let operation = Operation { kind, currency: inr(), amount: amount(held), reference };
            self.handle(START, Input::Operate(operation));
        }
        held
    }

    fn owed(&self) -> [u64; 2] {
        [SHOP, CUSTOMER].map(|n| self.bank.owed_by(customer(n), inr()))
    }
}

/// A sale of 20 and 10 has a signed refund of 20 in one lost journal, and one of 15 from the account in
/// another. The customer withdraws whatever she gets at once.
#[test]
fn sale_and_both_refunds_return_its_amount_in_any_order() {
    let mut world = World::new();
    let (shop, mut shop_log) = world.payer(SHOP, 100);
    let (payer, mut log) = world.payer(CUSTOMER, 100);
    let backup = World::of(&world.events, START);
    let parts =
        [(20, 0), (10, 1)].map(|(minor, at)| log.pay_part([&payer, &shop], minor, (at, 30)));
    assert!(world.submit(&[&parts[0].item, &parts[1].item]).iter().all(settled));
    let mut disputed = World::of(&world.events, START);
    disputed.handle(account_refund(&parts[0], 15)).unwrap();
    let signed = shop_log.refund(&shop, &payer, parts[0].id, 20, true);
    assert!(settled(&world.submit_one(&signed.item)));

    for number in 0..24 {
        let mut left =
            vec![Arrival::Part(0), Arrival::Part(1), Arrival::Signed, Arrival::FromAccount];
        let order = [number / 6, number / 2 % 3, number % 2, 0].map(|at| left.remove(at));
        let (mut restored, mut spent, mut refunds) = (Restored::of(&backup), 0, 0);
        restored.meet(&world, &shop);
        for arrival in order {
            match arrival {
                Arrival::Part(at) => _ = restored.submit(START, &[&parts[at].item]),
                Arrival::Signed => _ = restored.submit(START, &[&signed.item]),
                Arrival::FromAccount => restored.rebuild_from(&disputed, &[]),
            }
            spent += restored.spend_all();
            assert!(spent <= 30, "{order:?}");
            assert_eq!(findings(&restored.events), [], "{order:?}");

            // The audit must report the excess if no event says that it was taken back.
            refunds += u8::from(matches!(arrival, Arrival::Signed | Arrival::FromAccount));
            let mut events = restored.events.clone();
            for event in events.iter_mut().filter(|it| !it.transactions.is_empty()) {
                if matches!(event.change, Change::Refunded { .. }) {
                    event.change = Change::Operated;
                }
            }
            let is_reported = matches!(findings(&events)[..], [Finding::OverReturned(..)]);
            assert_eq!(is_reported, refunds == 2, "{order:?}");
        }
        // The shop's account has the 20 that its reserve has paid.
        let ends = (spent, restored.held([SHOP]), restored.owed());
        assert_eq!(ends, (30, [20], [0, 0]), "{order:?}");
    }
}

#[test]
fn spent_excess_becomes_the_customers_debt() {
    let mut world = World::new();
    let (shop, mut shop_log) = world.payer(SHOP, 100);
    let (payer, mut log) = world.payer(CUSTOMER, 100);
    let sale = log.pay(&payer, &shop, 30);
    world.submit_one(&sale.item);
    let mut restored = Restored::of(&world);
    let signed = shop_log.refund(&shop, &payer, sale.id, 30, true);
    assert!(settled(&world.submit_one(&signed.item)));
    world.grant(&payer, 30, 0);

    restored.handle(START, account_refund(&sale, 30));
    assert_eq!(restored.spend_all(), 30);
    let records = world.records.iter().map(|it| it.encode());
    restored.rebuild_from(&world, &Vec::from_iter(records.chain([sale.item, signed.item])));
    assert_eq!((restored.held([SHOP, CUSTOMER]), restored.owed()), ([30, 0], [0, 30]));
    assert_eq!(findings(&restored.events), []);
}
