//! Tests of the remaining settlement checks: late claims, refusals, undecryptable bodies, refunds,
//! closed grants and bearer grants.

use super::builders::{self, Draft, SignedEntry, Terms};
use super::world::{CLAIM_UNTIL, Person, World, settled_scenario, terms, three_customers};
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Account, Arrival};
use hundi_auditor::run::Invariant::{ExactlyOnce, LossRule};

#[test]
fn late_payment_must_come_from_its_payers_account() {
    for clock_s in [CLAIM_UNTIL, CLAIM_UNTIL + 1] {
        let late = || {
            let (mut world, [mut payer, payee, _]) = three_customers();
            let made = world.pay(&mut payer, &payee, 100);
            world.clock_s = clock_s;
            world.arrive(&made.bytes);
            (world, made, payer, payee)
        };
        let (mut world, made, payer, payee) = late();
        world.charge(&made, &payer, &payee, 100);
        assert_passes(&world.facts());
        let (mut world, made, payer, payee) = late();
        world.settle(&made, &payer, &payee, 100);
        assert_violates(&world.facts(), LossRule, "not paid by its payer's account");
        let (mut world, made, ..) = late();
        world.answer(&made, Some(17), 0, true);
        assert_violates(&world.facts(), LossRule, "outcome 17");
    }
}

#[test]
fn paying_bearer_entry_that_missed_claim_deadline_is_reported() {
    let mut world = World::new();
    let [payer, first] = &mut [11, 12].map(|number| world.person(number));
    world.grant(payer, &Terms { flags: 1, ..terms(1, 1_000, 0) });
    let made = world.pay(payer, first, 100);
    world.clock_s = CLAIM_UNTIL + 1;
    world.arrive(&made.bytes);
    world.answer(&made, Some(17), 0, true);
    assert_passes(&world.facts());
    world.bank().answers.pop();
    world.settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "reached the bank after claim-until");
}

#[test]
fn paying_wrong_payee_is_reported() {
    let (mut world, mut people) = three_customers();
    let [payer, first, second] = &mut people;
    let made = world.pay(payer, first, 100);
    world.deliver_and_settle(&made, payer, second, 100);
    assert_violates(&world.facts(), LossRule, "of 100 paid 0 went to the payee");
}

#[test]
fn paying_payee_who_knew_payer_was_frozen_is_reported() {
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.freeze(payer);
    world.deliver_receipt(first, &made, 0, 1);
    world.deliver_and_settle(&made, payer, first, 100);
    // The payee's list of freezes (as of bulletin 1) predates this freeze (bulletin 2), so paying
    // it is correct.
    assert_passes(&world.facts());
    let made = world.pay(payer, first, 100);
    world.arrive(&made.bytes);
    let receipt = |world: &mut World, made: &SignedEntry, verdict, epoch| {
        // Insert the receipt before the entry's arrival, so that the bank has it when deciding.
        let arrival = world.bank().arrivals.pop();
        world.deliver_receipt(first, made, verdict, epoch);
        world.bank().arrivals.extend(arrival);
    };
    receipt(&mut world, &made, 0, 2);
    assert_passes(&world.facts());
    world.settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "the payee knew");

    // Epoch 0 in a receipt means that the payee had no list of freezes, even if the freeze itself
    // is from epoch 0.
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.freeze_at(payer, 0);
    world.deliver_receipt(first, &made, 0, 0);
    world.deliver_and_settle(&made, payer, first, 100);
    assert_passes(&world.facts());

    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.deliver_receipt(first, &made, 7, 0);
    world.deliver_and_settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "refused it with a signature");
}

/// An undecryptable entry may be rejected only a week after the claim deadline, because a receipt
/// could still disclose its key. A malformed plaintext may be rejected immediately.
#[test]
fn bank_must_wait_one_week_before_rejecting_undecryptable_payment() {
    let (mut world, people) = three_customers();
    let [payer, first, _] = &people;
    let (network, sealing) = (world.network, world.bank_sealing);
    let (draft, pay) = (payer.next(1, 100), builders::payment(first.author()));
    let made = builders::entry(&network, &payer.keys, &sealing, &draft, &pay, Some([3; 32]));
    world.note(&made);
    world.arrive(&made.bytes);
    let week = CLAIM_UNTIL + 7 * 24 * 3600;
    world.clock_s = week - 1;
    world.answer(&made, Some(19), 0, true);
    assert_violates(&world.facts(), LossRule, "outcome 19");
    world.bank().answers.last_mut().unwrap().clock_s = week;
    assert_passes(&world.facts());

    let (mut world, people) = three_customers();
    let [payer, first, _] = &people;
    // This body decrypts correctly, but its plaintext is truncated after a zero payee.
    let made = world.sign(&payer.keys, &payer.next(1, 100), &[0; 34]);
    world.arrive(&made.bytes);
    world.answer(&made, Some(19), 0, true);
    assert_passes(&world.facts());
    world.bank().answers.pop();
    world.settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "its body says nothing");
}

#[test]
fn paying_unknown_or_undecryptable_entry_is_reported() {
    let (mut world, people) = three_customers();
    let [payer, first, _] = &people;
    let draft = Draft { kind: 9, ..payer.next(1, 100) };
    let made = world.sign(&payer.keys, &draft, &builders::payment(first.author()));
    world.deliver_and_settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "a kind that no bank knows");

    let (mut world, people) = three_customers();
    let [payer, first, _] = &people;
    let (network, sealing) = (world.network, world.bank_sealing);
    let (draft, pay) = (payer.next(1, 100), builders::payment(first.author()));
    let made = builders::entry(&network, &payer.keys, &sealing, &draft, &pay, Some([3; 32]));
    world.note(&made);
    world.deliver_and_settle(&made, payer, first, 100);
    assert_violates(&world.facts(), LossRule, "nobody could open its body");
}

/// Signs, delivers and settles a refund that is paid from the account balance of `by` instead of a
/// grant.
fn settle_refund(
    world: &mut World,
    by: &mut Person,
    to: &Person,
    original: &SignedEntry,
    sum: u64,
) -> SignedEntry {
    let draft = Draft { kind: 2, serial: 0, ..by.next(0, 0) };
    let plaintext = builders::refund(to.author(), &original.id, sum);
    let made = world.sign(&by.keys, &draft, &plaintext);
    by.advance_log(&draft, &made);
    world.arrive(&made.bytes);
    let sum = sum as i64;
    let moved = [(Account::Customer(by.customer), -sum), (Account::Customer(to.customer), sum)];
    world.post(Some(made.id), &moved);
    world.answer(&made, Some(0), 0, true);
    made
}

#[test]
fn bank_may_reverse_refund_that_recipient_refused() {
    let (mut world, mut people, made) = settled_scenario();
    let [payer, first, _] = &mut people;
    let refund = settle_refund(&mut world, first, payer, &made[0], 60);
    world.deliver_receipt(payer, &refund, 7, 0);
    let (from, to) = (Account::Customer(payer.customer), Account::Customer(first.customer));
    world.post(Some(refund.id), &[(from, -60), (to, 60)]);
    world.answer(&refund, Some(2), 0, true);
    assert_passes(&world.facts());
    // Debiting the refund's author a second time, instead of reversing, is a violation.
    world.bank().transactions.pop();
    world.post(Some(refund.id), &[(to, -40), (from, 40)]);
    assert_violates(&world.facts(), ExactlyOnce, "paid 100 of a promise of 60");
}

#[test]
fn refund_not_matching_original_payment_is_reported() {
    let (mut world, mut people, made) = settled_scenario();
    let [payer, first, _] = &mut people;
    settle_refund(&mut world, first, payer, &made[0], 60);
    assert_passes(&world.facts());
    settle_refund(&mut world, first, payer, &made[0], 40);
    assert_passes(&world.facts());
    world.post(None, &[(Account::Nostro, -1), (Account::Customer(first.customer), 1)]);
    settle_refund(&mut world, first, payer, &made[0], 1);
    assert_violates(&world.facts(), LossRule, "refunds above their original");

    let (mut world, mut people, made) = settled_scenario();
    let [payer, _, second] = &mut people;
    settle_refund(&mut world, second, payer, &made[0], 50);
    assert_violates(&world.facts(), LossRule, "beside its original");

    let (mut world, people, made) = settled_scenario();
    let [_, mut first, second] = people;
    settle_refund(&mut world, &mut first, &second, &made[0], 60);
    assert_violates(&world.facts(), LossRule, "beside its original");

    let (mut world, mut people, made) = settled_scenario();
    let [payer, _, second] = &mut people;
    // Top up the account, so that the excessive refund does not also overdraw it.
    let more = [(Account::Nostro, -10), (Account::Customer(second.customer), 10)];
    world.post(None, &more);
    settle_refund(&mut world, second, payer, &made[1], 51);
    assert_violates(&world.facts(), LossRule, "above its original");
}

#[test]
fn releasing_reserved_funds_while_payer_can_still_spend_is_reported() {
    let release = |world: &mut World, payer: &Person, amount: i64| {
        let reserve = Account::Reserve { author: payer.author(), serial: 1 };
        world.post(None, &[(reserve, -amount), (Account::Customer(payer.customer), amount)]);
    };
    let (mut world, mut people, _) = settled_scenario();
    release(&mut world, &people[0], 850);
    assert_violates(&world.facts(), LossRule, "it was not closed");
    world.bank().transactions.pop();
    // This payment of 30 is still in transit when the log entry that closes the grant arrives, so
    // 30 must stay reserved.
    let [payer, first, _] = &mut people;
    let late = world.pay(payer, first, 30);
    let draft = Draft { kind: 4, amount: 0, ..payer.next(1, 0) };
    let close = world.sign(&payer.keys, &draft, &[]);
    world.arrive(&close.bytes);
    release(&mut world, payer, 820);
    assert_passes(&world.facts());
    // The reserved funds must not be released before the log entry that closes the grant arrives.
    let close = world.bank().arrivals.pop().unwrap();
    world.bank().arrivals.push(Arrival { step: u64::MAX, ..close.clone() });
    assert_violates(&world.facts(), LossRule, "before its close came");
    *world.bank().arrivals.last_mut().unwrap() = close;
    world.deliver_and_settle(&late, payer, first, 30);
    assert_passes(&world.facts());
    let (mut world, mut people, _) = settled_scenario();
    let [payer, first, _] = &mut people;
    world.pay(payer, first, 30);
    let draft = Draft { kind: 4, amount: 0, ..payer.next(1, 0) };
    let close = world.sign(&payer.keys, &draft, &[]);
    world.arrive(&close.bytes);
    release(&mut world, payer, 821);
    assert_violates(&world.facts(), LossRule, "less than was promised");
    // From the claim deadline on, all reserved funds may be released even if the payer never closed
    // the grant.
    let (mut world, people, _) = settled_scenario();
    world.clock_s = CLAIM_UNTIL;
    release(&mut world, &people[0], 850);
    assert_passes(&world.facts());
}

#[test]
fn bank_may_release_old_grants_funds_once_payer_switches_grant() {
    let (mut world, mut people, _) = settled_scenario();
    let payer = &mut people[0];
    let draft = Draft { kind: 4, amount: 0, ..payer.next(1, 0) };
    let close = world.sign(&payer.keys, &draft, &[]);
    payer.advance_log(&draft, &close);
    world.grant(payer, &terms(2, 1_000, 0));
    let draft = Draft { kind: 4, amount: 0, spent_total: 0, ..payer.next(2, 0) };
    let later = world.sign(&payer.keys, &draft, &[]);
    world.arrive(&later.bytes);
    let reserve = Account::Reserve { author: payer.author(), serial: 1 };
    world.post(None, &[(reserve, -850), (Account::Customer(payer.customer), 850)]);
    world.arrive(&close.bytes);
    assert_passes(&world.facts());
}

#[test]
fn bank_must_not_compensate_victims_of_double_spent_bearer_grant() {
    let mut world = World::new();
    let people = [11, 12, 13].map(|number| world.person(number));
    let [payer, first, second] = &people;
    world.grant(payer, &Terms { flags: 1, ..terms(1, 1_000, 0) });
    world.facts.honest.remove(&payer.author());
    let draft = payer.next(1, 1_000);
    let made = [first, second]
        .map(|payee| world.sign(&payer.keys, &draft, &builders::payment(payee.author())));
    world.deliver_and_settle(&made[0], payer, first, 1_000);
    world.arrive(&made[1].bytes);
    // A bearer grant pays only the first claim, so the second may be rejected immediately.
    world.answer(&made[1], Some(16), 0, true);
    world.freeze(payer);
    assert_passes(&world.facts());
    // A bearer grant allows no provisional payout after the claim deadline.
    world.bank().answers.pop();
    world.clock_s = CLAIM_UNTIL + 1;
    let moved = [
        (Account::Nostro, -1_000),
        (Account::Reserve { author: payer.author(), serial: 1 }, 1_000),
    ];
    world.post(None, &moved);
    let moved = [
        (Account::Reserve { author: payer.author(), serial: 1 }, -1_000),
        (Account::PendingIn(second.customer), 1_000),
    ];
    world.post(Some(made[1].id), &moved);
    world.answer(&made[1], Some(0), 1_000, true);
    let found = hundi_auditor::run::judge(&world.facts()).unwrap();
    assert!(found.iter().any(|it| it.what.contains("under a bearer grant")), "{found:?}");

    let mut world = World::new();
    let payer = world.person(11);
    world.grant(&payer, &Terms { flags: 1, ..terms(1, 1_000, 0) });
    let reserve = Account::Reserve { author: payer.author(), serial: 1 };
    world.post(None, &[(reserve, -50), (Account::Customer(payer.customer), 50)]);
    assert_violates(&world.facts(), LossRule, "of a bearer grant");
}
