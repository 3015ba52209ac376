//! Sales in several parts, and the one order in which debts are collected.

use crate::world::*;
use hundi_journal::cover::Action;
use hundi_journal::debt::{Cause, HoldReason, Receivable};
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::payout::Resolution;
use hundi_ledger::body::{Part, Payment, Plaintext};
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome::{Returned, Settled};
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

impl Log {
    /// Signs part `place` of a sale of `whole`.
    pub fn pay_part(
        &mut self,
        [payer, payee]: [&Wallet; 2],
        minor: u64,
        (place, whole): (u8, u64),
    ) -> Made {
        let Plaintext::Payment(body) = payment(payee) else { unreachable!() };
        let body = Payment { group: Part { place, whole: amount(whole) }.written(), ..body };
        self.write(payer, Kind::PAYMENT, minor, Some(&Plaintext::Payment(body)), Some(payee), None)
    }
}

/// Returns the ID, the number of parts, the total and the missing amount of an entry's sale.
fn sale(world: &World, made: &Made) -> (Hash, usize, u64, u64) {
    let sale = world.bank.sale(&made.id).unwrap();
    (sale.id(), sale.parts().len(), sale.total().minor(), sale.missing().minor())
}

#[test]
fn parts_join_in_any_order_of_arrival() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let (mut world, payer, mut log, shop) = market(100);
        let parts = [(50, 0), (9, 1), (1, 2)]
            .map(|(minor, at)| log.pay_part([&payer, &shop], minor, (at, 60)));
        world.submit_one(&parts[order[0]].item);
        // Only the last part does not reveal the first.
        let id = parts[if order[0] == 2 { 2 } else { 0 }].id;
        assert_eq!(sale(&world, &parts[order[0]]), (id, 1, 60, 60 - [50, 9, 1][order[0]]));
        world.submit(&[&parts[order[1]].item, &parts[order[2]].item]);
        assert_eq!(parts.each_ref().map(|it| sale(&world, it)), [(parts[0].id, 3, 60, 0); 3]);
        world.check();
    }
}

#[test]
fn part_that_does_not_fit_stands_alone() {
    for (minor, place, is_same_shop) in
        [(11, (1, 60), true), (10, (2, 60), true), (10, (1, 61), true), (10, (1, 60), false)]
    {
        let (mut world, payer, mut log, shop) = market(100);
        let other = world.enrol(customer(3), 3);
        let first = log.pay_part([&payer, &shop], 50, (0, 60));
        let second =
            log.pay_part([&payer, if is_same_shop { &shop } else { &other }], minor, place);
        world.submit(&[&first.item, &second.item]);
        assert_eq!(sale(&world, &first), (first.id, 1, 60, 10));
        assert_eq!(sale(&world, &second), (second.id, 1, minor, 0));
        assert_eq!(world.held(2) + world.held(3), 50 + minor, "a part's claims move no money");
    }
}

#[test]
fn first_recorded_part_joins_at_an_equivocation() {
    let (mut world, payer, mut log, shop) = market(100);
    let first = log.pay_part([&payer, &shop], 50, (0, 60));
    let [one, other] = [9, 10].map(|minor| log.clone().pay_part([&payer, &shop], minor, (1, 60)));
    world.submit(&[&one.item, &other.item, &first.item]);
    assert_eq!(
        [sale(&world, &first), sale(&world, &other)],
        [(first.id, 2, 60, 1), (other.id, 1, 10, 0)]
    );
}

#[test]
fn credit_pays_customers_before_the_bank_in_its_own_commit() {
    let (mut world, payer, mut log, shop) = market(100);
    let late = log.pay(&payer, &shop, 30);
    world.tick_at(CLAIM_UNTIL);
    world.operate(OperationKind::Withdraw(customer(1)), 100).unwrap();
    let (cause, debtor, collected) = (Cause::CashCorrection([5; 16]), customer(1), Amount::ZERO);
    let receivable = Receivable {
        cause,
        debtor,
        currency: inr(),
        owed: amount(20),
        collected,
        next: 0,
        credit: None,
        context: Vec::new(),
    };
    world.handle(Input::Owe { receivable: receivable.into(), cause: None }).unwrap();
    world.submit_one(&late.item);
    for (deposit, expected) in [(25, [0, 25, 25]), (10, [0, 30, 15]), (16, [1, 30, 0])] {
        world.fund(debtor, deposit);
        assert_eq!([world.held(1), world.held(2), world.bank.owed_by(debtor, inr())], expected);
    }
    world.check();
}

#[test]
fn refused_sale_is_set_aside_until_it_can_return_whole() {
    let (mut world, payer, mut log, shop) = market(100);
    let made = log.pay(&payer, &shop, 30);
    world.submit_one(&made.item);
    world.operate(OperationKind::Withdraw(customer(2)), 25).unwrap();
    world.submit_one(&receipt(&shop, &made, RefusedDeclined, 0));
    for (deposit, outcome, shown) in [(24, Settled, [0, 0, 1]), (3, Returned, [30, 2, 0])] {
        world.fund(customer(2), deposit);
        assert_eq!(world.outcome(&made), Some(outcome));
        let back = world.held(1) + world.balance_reserve(&payer, 1) - 70;
        assert_eq!([back, world.held(2), world.bank.owed_by(customer(2), inr())], shown);
    }
    world.check();
}

#[test]
fn refusal_of_a_frozen_phone_waits_for_staff() {
    for (resolution, outcome, kept) in
        [(Resolution::Charge, Returned, 0), (Resolution::Deny, Settled, 30)]
    {
        let (mut world, payer, mut log, shop) = market(100);
        let made = log.pay(&payer, &shop, 30);
        world.submit_one(&made.item);
        world.handle(Input::Freeze { author: shop.key(), reason: FreezeReason::Lost }).unwrap();
        world.submit_one(&receipt(&shop, &made, RefusedDeclined, 0));
        let held = world.bank.debt(Cause::RefusedSale(made.id)).unwrap().held;
        assert_eq!((held, world.held(2)), (Some(HoldReason::Blocked), 30));
        world.act(Action::Resolve(made.id, resolution)).unwrap();
        assert_eq!(
            (world.outcome(&made), world.held(2), world.bank.debts().count()),
            (Some(outcome), kept, 0)
        );
        world.check();
    }
}
