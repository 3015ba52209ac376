//! Tests of where the money goes when payees refuse or forfeit payments after a double spend.

use crate::loss::village;
use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::Profile;
use hundi_journal::input::{Input, OperationKind};
use hundi_ledger::id::Serial;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedContradiction};

fn close(world: &mut World, payer: &Wallet, denied: &[&Made]) {
    let denied = denied.iter().map(|made| made.id).collect();
    world.handle(Input::CloseCase { author: payer.key(), denied }).unwrap();
}

fn pool(world: &World) -> i128 {
    world.balance(Account::GuaranteePool)
}

/// The amount paid for an entry, provisionally or finally.
fn got(world: &World, made: &Made) -> u64 {
    world.bank.entry(&made.id).unwrap().paid.minor()
}

/// The bank has already written off the double spender's debt when the payee's refusal arrives.
#[test]
fn refusal_after_write_off_replenishes_guarantee_pool() {
    let (mut world, payer, log, payees) = village(100, 50);
    let first = log.clone().pay(&payer, &payees[0], 70);
    let second = log.clone().pay(&payer, &payees[1], 60);
    world.submit(&[&first.item, &second.item]);
    world.tick_at(CLAIM_UNTIL);
    close(&mut world, &payer, &[]);
    world.operate(OperationKind::WriteOff(customer(1)), 30).unwrap();
    assert_eq!(pool(&world), 970);
    world.submit_one(&receipt(&payees[1], &second, RefusedContradiction, 0));
    world.check();
    assert_eq!((world.held(1), pool(&world)), (30, 1_000), "70 of its 100 are spent");
}

/// The bank's double-spend guarantee paid 50: the payer has repaid 20 and the bank has written off
/// 30.
#[test]
fn guarantee_pool_recovers_no_more_than_it_lost() {
    let (mut world, payer, log, payees) = village(100, 50);
    let pay = |payee: &Wallet, sum| log.clone().pay(&payer, payee, sum);
    let made = [pay(&payees[0], 100), pay(&payees[1], 30), pay(&payees[2], 20)];
    world.submit(&[&made[0].item, &made[1].item, &made[2].item]);
    world.tick_at(CLAIM_UNTIL);
    close(&mut world, &payer, &[]);
    world.fund(customer(1), 20);
    assert_eq!(world.held(1), 0, "the bank has collected it");
    world.operate(OperationKind::WriteOff(customer(1)), 30).unwrap();
    for (payee, made) in [(1, &made[1]), (2, &made[2])] {
        world.submit_one(&receipt(&payees[payee], made, RefusedContradiction, 0));
        assert_eq!(pool(&world), 1_000);
        world.check();
    }
    assert_eq!([1, 2, 3, 4].map(|n| world.held(n)), [20, 100, 0, 0], "what it had paid for them");
}

/// A payee returns the bank's double-spend payout, and is then defrauded by the same customer's
/// other device.
#[test]
fn returned_payout_does_not_count_towards_per_payee_cap() {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 50 });
    world.operate(OperationKind::Provision, 200).unwrap();
    let payers = [world.enrol(customer(1), 1), world.enrol(customer(1), 11)];
    let payees = [world.enrol(customer(2), 2), world.enrol(customer(3), 3)];
    world.fund(customer(1), 200);
    for payer in &payers {
        world.grant(payer, 100, 60);
        let until = world.now + 8 * DAY;
        world.submit_one(&Log::new(1).pay(payer, &payees[0], 100).item);
        let made = Log::new(1).pay(payer, &payees[1], 30);
        world.submit_one(&made.item);
        world.tick_at(until);
        close(&mut world, payer, &[]);
        assert_eq!(world.outcome(&made), Some(Outcome::Settled));
        world.submit_one(&receipt(&payees[1], &made, RefusedContradiction, 0));
        assert_eq!(world.held(3), 0);
        assert_eq!(world.bank.customers()[&customer(1)].guaranteed[&inr()].used, amount(0));
        world.check();
    }
}

/// The first payee detects the double spend and refuses. The returned funds pay the second.
#[test]
fn refused_double_spent_payment_funds_other_payees() {
    for refusal_first in [true, false] {
        let (mut world, payer, log, payees) = village(100, 0);
        let refused = log.clone().pay(&payer, &payees[0], 100);
        let honest = log.clone().pay(&payer, &payees[1], 100);
        let refusal = receipt(&payees[0], &refused, RefusedContradiction, 0);
        let accepted = receipt(&payees[1], &honest, Accepted, 0);
        if refusal_first {
            world.submit(&[&refused.item, &refusal]);
            world.submit(&[&honest.item, &accepted]);
        } else {
            world.submit_one(&refused.item);
            world.submit(&[&honest.item, &accepted]);
            assert_eq!(world.outcome(&honest), Some(Outcome::Contested));
            world.submit_one(&refusal);
        }
        assert_eq!([1, 2, 3].map(|n| world.held(n)), [0, 0, 100], "at once");
        assert_eq!(world.bank.grant(&payer.key(), Serial(1)).unwrap().settled, amount(100));
        world.tick_at(CLAIM_UNTIL);
        close(&mut world, &payer, &[]);
        assert_eq!([1, 2, 3].map(|n| world.held(n)), [0, 0, 100]);
        world.check();
    }
}

/// Funds that a payee returns before the claim deadline pay other double-spend victims in full, in
/// arrival order.
#[test]
fn returned_funds_pay_contested_payments_in_arrival_order() {
    let (mut world, payer, log, payees) = village(100, 0);
    let pay = |payee: &Wallet, sum| log.clone().pay(&payer, payee, sum);
    let made = [pay(&payees[0], 90), pay(&payees[1], 95), pay(&payees[2], 60), pay(&payees[1], 40)];
    made.iter().for_each(|made| drop(world.submit_one(&made.item)));
    world.submit_one(&receipt(&payees[0], &made[0], RefusedContradiction, 0));
    assert_eq!([1, 2, 3, 4].map(|n| world.held(n)), [0, 0, 95, 0]);
    assert_eq!(world.outcome(&made[2]), Some(Outcome::Contested));
    world.check();
}

/// The last 30 reserved cover only one of two double-spent payments. The random order favours an
/// accomplice, who is denied or refuses the payment, so the other payee gets the 30.
#[test]
fn payment_denied_in_review_funds_other_payees() {
    for denied in [true, false] {
        let (mut world, payer, mut log, payees) = village(100, 0);
        log.pay(&payer, &payees[0], 30);
        let first = log.clone().pay(&payer, &payees[0], 70);
        let claims = [1, 2].map(|at: usize| log.clone().pay(&payer, &payees[at], 30));
        for made in [&first, &claims[0], &claims[1]] {
            world.submit_one(&made.item);
        }
        world.tick_at(CLAIM_UNTIL);
        assert_eq!(claims.each_ref().map(|it| world.outcome(it)), [Some(Outcome::Contested); 2]);
        let drawn = usize::from(got(&world, &claims[1]) > 0);
        assert_eq!([drawn, 1 - drawn].map(|at| got(&world, &claims[at])), [30, 0]);
        if denied {
            close(&mut world, &payer, &[&claims[drawn]]);
        } else {
            let refusal = receipt(&payees[1 + drawn], &claims[drawn], RefusedContradiction, 0);
            world.submit_one(&refusal);
            assert_eq!(got(&world, &claims[1 - drawn]), 30, "before the review closes");
            close(&mut world, &payer, &[]);
        }
        let honest = 4 - drawn as u8;
        assert_eq!((world.held(1), world.held(honest)), (0, 30), "cheat, honest payee");
        assert!(world.outcome(&claims[drawn]) > Some(Outcome::Returned), "rejected");
        world.check();
    }
}

/// A double-spend review can also deny a contested entry that was never paid provisionally.
#[test]
fn review_can_deny_unpaid_contested_payments() {
    let (mut world, payer, log, payees) = village(100, 0);
    let pay = |payee: &Wallet, sum| log.clone().pay(&payer, payee, sum);
    let made = [pay(&payees[0], 40), pay(&payees[1], 70), pay(&payees[2], 80)];
    made.iter().for_each(|made| drop(world.submit_one(&made.item)));
    world.tick_at(CLAIM_UNTIL);
    let denied = made[1..].iter().map(|made| made.id).collect();
    world.handle(Input::CloseCase { author: payer.key(), denied }).unwrap();
    assert_eq!([1, 2, 3, 4].map(|n| world.held(n)), [60, 40, 0, 0]);
    world.check();
}

/// One payee returns its payment after the bank's double-spend guarantee has paid another. Whether
/// that happens before or after the review closes, the bank loses nothing and the payer keeps the
/// unspent amount.
#[test]
fn returned_payment_reimburses_banks_double_spend_payout() {
    for close_first in [false, true] {
        let (mut world, payer, log, payees) = village(100, 60);
        let first = log.clone().pay(&payer, &payees[0], 100);
        let second = log.clone().pay(&payer, &payees[1], 60);
        world.submit(&[&first.item, &second.item]);
        world.tick_at(CLAIM_UNTIL);
        let refusal = receipt(&payees[0], &first, RefusedContradiction, 0);
        if close_first {
            close(&mut world, &payer, &[]);
            world.submit_one(&refusal);
        } else {
            world.submit_one(&refusal);
            assert_eq!(world.held(1), 0, "nothing returns before the review closes");
            close(&mut world, &payer, &[]);
        }
        assert_eq!([1, 2, 3].map(|n| world.held(n)), [40, 0, 60]);
        assert_eq!(world.balance(Account::DoubleSpendReceivable(customer(1))), 0);
        world.check();
    }
}
