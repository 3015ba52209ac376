//! Tests of the solvency (I3), conservation (I4), exactly-once (I5) and bank record checks.

use super::builders::{self, CheckpointFields};
use super::world::{CLAIM_UNTIL, settled_scenario, terms, three_customers};
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Account, Draw};
use hundi_auditor::run::Invariant::{BankRecords, Conservation, ExactlyOnce, Solvency};

#[test]
fn settling_more_than_grant_limit_is_reported() {
    let (mut world, mut people) = three_customers();
    let [payer, first, second] = &mut people;
    world.facts.honest.remove(&payer.author());
    let (author, serial) = (payer.author(), 1);
    // Overfund the reserve, so that exceeding the limit does not also overdraw it.
    let funds = [(Account::Nostro, -500), (Account::Reserve { author, serial }, 500)];
    world.post(None, &funds);
    let made = [world.pay(payer, first, 600), world.pay(payer, second, 400)];
    world.deliver_and_settle(&made[0], payer, first, 600);
    world.deliver_and_settle(&made[1], payer, second, 400);
    assert_passes(&world.facts());
    let beyond = world.pay(payer, second, 1);
    world.deliver_and_settle(&beyond, payer, second, 1);
    assert_violates(&world.facts(), Solvency, "settled 1001 out of serial 1 with limit 1000");
}

/// The bank's double-spend guarantee is per customer: two keys of one customer share it, whichever
/// of them double-spends.
#[test]
fn exceeding_per_customer_cap_on_double_spend_compensation_is_reported() {
    let (mut world, people) = three_customers();
    let mut other = world.person(14);
    world.bank().holders.last_mut().unwrap().customer = people[0].customer;
    other.customer = people[0].customer;
    world.grant(&other, &terms(1, 1_000, 500));
    let [payer, first, second] = &people;
    for cheat in [payer, &other] {
        world.facts.honest.remove(&cheat.author());
    }
    // Each key spends its whole limit on a payee that is paid at once, then double-spends 250 on
    // each of two others.
    let (mut contested, third) = (Vec::new(), world.person(15));
    for cheat in [payer, &other] {
        let all =
            world.sign(&cheat.keys, &cheat.next(1, 1_000), &builders::payment(third.author()));
        world.deliver_and_settle(&all, cheat, &third, 1_000);
        for payee in [first, second] {
            let draft = cheat.next(1, 250);
            let made = world.sign(&cheat.keys, &draft, &builders::payment(payee.author()));
            world.arrive(&made.bytes);
            world.answer(&made, Some(1), 0, false);
            contested.push((made, payee.customer));
        }
        world.freeze(cheat);
    }
    world.clock_s = CLAIM_UNTIL + 1;
    for author in [payer.author(), other.author()] {
        let (step, clock_s) = (world.tick(), world.clock_s);
        world.bank().draws.push(Draw { author, clock_s, step });
    }
    let customer = payer.customer;
    let pay = |world: &mut super::world::World, at: usize, amount: i64| {
        let (made, payee) = &contested[at];
        let moved = [
            (Account::DoubleSpendReceivable(customer), -amount),
            (Account::PendingIn(*payee), amount),
        ];
        world.post(Some(made.id), &moved);
        world.answer(made, Some(0), 250, true);
    };
    // Paying 250 for each key's double spend uses up the 500 that the bank guarantees per customer.
    pay(&mut world, 0, 250);
    pay(&mut world, 3, 250);
    assert_passes(&world.facts());
    pay(&mut world, 1, 250);
    assert_violates(&world.facts(), Solvency, "paid 750 beyond reserves with guarantee 500");
}

#[test]
fn unbalanced_transaction_is_reported() {
    let (mut world, _, _) = settled_scenario();
    world.post(None, &[(Account::Nostro, -10), (Account::Customer(12), 11)]);
    assert_violates(&world.facts(), Conservation, "does not balance");
}

#[test]
fn balance_differing_from_postings_is_reported() {
    let (mut world, _, _) = settled_scenario();
    let mut facts = world.facts();
    facts.banks[0].balances[0].amount += 1;
    assert_violates(&facts, Conservation, "stated -1 below its postings");
    let mut facts = world.facts();
    facts.banks[0].balances.pop();
    assert_violates(&facts, Conservation, "below its postings");
}

#[test]
fn overdrawn_customer_is_reported() {
    let (mut world, _, _) = settled_scenario();
    world.post(None, &[(Account::Customer(12), -100), (Account::Nostro, 100)]);
    assert_passes(&world.facts());
    world.post(None, &[(Account::Customer(12), -1), (Account::Nostro, 1)]);
    assert_violates(&world.facts(), Conservation, "Customer(12) at -1");
}

#[test]
fn funds_reserved_in_wrong_currency_are_reported() {
    let (mut world, people, _) = settled_scenario();
    let reserve = Account::Reserve { author: people[0].author(), serial: 1 };
    world.post(None, &[(Account::Nostro, -5), (reserve, 5)]);
    assert_passes(&world.facts());
    let transactions = &mut world.bank().transactions;
    for posting in &mut transactions.last_mut().unwrap().postings {
        posting.currency = *b"NPR";
    }
    assert_violates(&world.facts(), Conservation, "not its grant's");
}

#[test]
fn entry_paid_twice_is_reported() {
    let (mut world, people, made) = settled_scenario();
    // Resubmitting the entry and repeating the same answer is allowed.
    world.arrive(&made[0].bytes);
    world.answer(&made[0], Some(0), 100, true);
    assert_passes(&world.facts());
    world.settle(&made[0], &people[0], &people[1], 100);
    assert_violates(&world.facts(), ExactlyOnce, "paid 200 of a promise of 100");
}

#[test]
fn settling_payment_without_validly_signed_entry_is_reported() {
    let (mut world, mut people, _) = settled_scenario();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.settle(&made, payer, first, 100);
    assert_violates(&world.facts(), ExactlyOnce, "no copy that verifies");
    // A copy with an invalid signature does not count as an arrival.
    let mut forged = made.bytes.clone();
    forged[100] ^= 1;
    world.arrive(&forged);
    assert_violates(&world.facts(), ExactlyOnce, "no copy that verifies");
    world.arrive(&made.bytes);
    assert_passes(&world.facts());
}

#[test]
fn wrong_or_missing_payment_outcome_is_reported() {
    let (mut world, mut people, made) = settled_scenario();
    world.answer(&made[0], Some(0), 99, true);
    assert_violates(&world.facts(), ExactlyOnce, "finally answered");
    let [payer, first, _] = &mut people;
    world.bank().answers.pop();
    world.bank().answers.pop();
    assert_violates(&world.facts(), ExactlyOnce, "never answered");
    let unbooked = world.pay(payer, first, 5);
    world.answer(&made[1], Some(0), 50, true);
    world.answer(&unbooked, Some(0), 5, true);
    assert_violates(&world.facts(), ExactlyOnce, "finally answered Some(0) with 5, paid 0");
}

#[test]
fn reversing_settled_payment_without_payee_refusal_is_reported() {
    let (mut world, people, made) = settled_scenario();
    world.answer(&made[0], Some(2), 100, true);
    assert_violates(&world.facts(), ExactlyOnce, "answered Some(0), later Some(2)");
    world.deliver_receipt(&people[1], &made[0], 7, 0);
    assert_passes(&world.facts());

    let (mut world, people, made) = settled_scenario();
    world.answer(&made[0], Some(2), 100, true);
    world.freeze(&people[0]);
    world.deliver_receipt(&people[1], &made[0], 0, 1);
    assert_violates(&world.facts(), ExactlyOnce, "answered Some(0), later Some(2)");
    world.deliver_receipt(&people[1], &made[0], 0, 2);
    assert_passes(&world.facts());
}

#[test]
fn bank_signing_two_checkpoints_with_same_number_is_reported() {
    let (mut world, people, _) = settled_scenario();
    let said = CheckpointFields { number: 1, frontier: None, live: &[(1, 0, 150)], names: &[] };
    world.checkpoint(&people[0], &said);
    world.checkpoint(&people[0], &CheckpointFields { number: 2, ..said });
    assert_passes(&world.facts());
    let other = CheckpointFields { number: 2, frontier: None, live: &[(1, 0, 100)], names: &[] };
    world.checkpoint(&people[0], &other);
    assert_violates(&world.facts(), BankRecords, "two contents of one version");
}

#[test]
fn wrongly_signed_bank_record_is_reported() {
    let (mut world, people, _) = settled_scenario();
    let freeze = builders::freeze(&world.network, &people[1].keys, people[0].author(), 2);
    world.sign_as_bank(&freeze);
    assert_violates(&world.facts(), BankRecords, "does not verify");
}

#[test]
fn bank_signing_outcomes_that_contradict_its_journal_is_reported() {
    let (mut world, mut people, made) = settled_scenario();
    let [payer, first, _] = &mut people;
    let ids = made.each_ref().map(|made| made.id);
    let unpaid = world.pay(payer, first, 5);
    world.deliver_receipt(first, &unpaid, 7, 0);
    world.arrive(&unpaid.bytes);
    world.answer(&unpaid, Some(21), 0, true);
    let mut number = 0;
    let mut judged = |frontier, settled, names: &[(u32, [u8; 32], u8)]| {
        number += 1;
        let said = CheckpointFields { number, frontier, live: &[(1, 150, settled)], names };
        world.checkpoint(payer, &said);
        world.facts()
    };
    let all = [(0, ids[0], 0), (1, ids[1], 0), (2, unpaid.id, 21)];
    assert_passes(&judged(Some((2, unpaid.id)), 150, &all));
    assert_violates(&judged(Some((2, unpaid.id)), 151, &all), BankRecords, "states 151 settled");
    let wrong = [(0, ids[0], 16)];
    assert_violates(&judged(Some((0, ids[0])), 150, &wrong), BankRecords, "names outcome 16");
    let wrong = [(2, unpaid.id, 0)];
    assert_violates(&judged(None, 150, &wrong), BankRecords, "names outcome 0");
    let wrong = [(0, ids[0], 0)];
    assert_violates(
        &judged(Some((2, unpaid.id)), 150, &wrong),
        BankRecords,
        "neither paid nor named",
    );
    assert_passes(&judged(Some((1, ids[1])), 150, &[]));
    // After the claim deadline, a checkpoint need not list the rejected entry.
    let mut facts = judged(Some((2, unpaid.id)), 150, &[]);
    assert_violates(&facts, BankRecords, "neither paid nor named");
    facts.banks[0].clock_s = CLAIM_UNTIL;
    assert_passes(&facts);
}
