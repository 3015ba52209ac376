//! Tests of the checks that protect honest parties: accepted payments settle (I2), and honest
//! authors cannot be framed (I7).

use super::builders;
use super::world::{CLAIM_UNTIL, LATE_SECONDS, settled_scenario, three_customers};
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Ruling, Stop};
use hundi_auditor::run::Invariant::{ExactlyOnce, LossRule, NoFraming, NoHonestLoss};
use hundi_auditor::run::judge;

#[test]
fn bank_not_settling_payment_accepted_by_payee_is_reported() {
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 100);
    world.accept(first, &made, 100);
    assert_passes(&world.facts());
    world.arrive(&made.bytes);
    assert_violates(&world.facts(), NoHonestLoss, "was never paid");
    assert_eq!(judge(&world.facts()).unwrap()[0].items, [made.id]);
    // Without the liveness check, the payment may still settle later.
    world.facts.liveness = false;
    assert_passes(&world.facts());
    // A final rejection is a violation even without the liveness check.
    world.answer(&made, Some(16), 0, true);
    assert_violates(&world.facts(), NoHonestLoss, "final outcome 16");
}

/// A payment that an honest payee accepted is owed, even if it exceeds the grant's limit.
#[test]
fn bank_owes_honest_payee_even_if_payer_exceeded_limit() {
    let (mut world, mut people) = three_customers();
    let [payer, first, _] = &mut people;
    let made = world.pay(payer, first, 1_001);
    world.arrive(&made.bytes);
    assert_passes(&world.facts());
    world.accept(first, &made, 1_001);
    assert_violates(&world.facts(), NoHonestLoss, "was never paid");
}

#[test]
fn bank_need_not_pay_refused_payment_or_overdue_one_that_staff_deny() {
    let (mut world, mut people) = three_customers();
    let [payer, first, second] = &mut people;
    let refused = world.pay(payer, first, 100);
    world.arrive(&refused.bytes);
    world.deliver_receipt(first, &refused, 7, 0);
    world.answer(&refused, Some(21), 0, true);
    let late = world.pay(payer, second, 50);
    world.accept(second, &late, 50);
    world.clock_s = CLAIM_UNTIL + LATE_SECONDS + 1;
    world.arrive(&late.bytes);
    world.answer(&late, Some(17), 0, true);
    assert_violates(&world.facts(), LossRule, "outcome 17");
    let step = world.tick();
    world.bank().rulings.push(Ruling { entry: late.id, step, charged: false });
    assert_passes(&world.facts());
}

/// A payment encrypted with a key that the bank cannot derive is owed once a receipt discloses the
/// key.
#[test]
fn undecryptable_payment_must_be_paid_once_receipt_discloses_key() {
    let (mut world, people) = three_customers();
    let [payer, first, _] = &people;
    let draft = payer.next(1, 100);
    let plaintext = builders::payment(first.author());
    let (network, sealing) = (world.network, world.bank_sealing);
    let made = builders::entry(&network, &payer.keys, &sealing, &draft, &plaintext, Some([3; 32]));
    world.note(&made);
    world.arrive(&made.bytes);
    assert_passes(&world.facts());
    world.deliver_receipt(first, &made, 0, 0);
    assert_violates(&world.facts(), NoHonestLoss, "was never paid");
    world.settle(&made, payer, first, 100);
    assert_passes(&world.facts());
}

#[test]
fn payee_accepting_amount_other_than_signed_is_reported() {
    let (mut world, _, _) = settled_scenario();
    world.facts.acceptances[0].amount = 101;
    assert_violates(&world.facts(), NoHonestLoss, "accepted as 101");
}

#[test]
fn honest_device_signing_conflicting_entries_is_reported() {
    let (mut world, people, _) = settled_scenario();
    let [payer, first, second] = &people;
    let draft = payer.next(1, 10);
    let one = world.sign(&payer.keys, &draft, &builders::payment(first.author()));
    assert_passes(&world.facts());
    let two = world.sign(&payer.keys, &draft, &builders::payment(second.author()));
    assert_violates(&world.facts(), NoFraming, "contradict each other");
    let found = judge(&world.facts()).unwrap();
    assert!(found[0].items.contains(&one.id) && found[0].items.contains(&two.id));
    // The first entry does not count if a crash destroyed it before it was persisted or sent.
    world.facts.signings[2].durable = None;
    let left = world.facts.departures.remove(2);
    assert_passes(&world.facts());
    world.facts.departures.push(left);
    world.facts.signings[2].durable = Some(0);
    world.facts.honest.remove(&payer.author());
    assert_passes(&world.facts());
}

#[test]
fn double_spend_proof_against_honest_author_is_reported() {
    let (mut world, people) = three_customers();
    let [payer, first, second] = &people;
    let draft = payer.next(1, 10);
    let (network, sealing) = (world.network, world.bank_sealing);
    let made = [first, second].map(|payee| {
        let plaintext = builders::payment(payee.author());
        builders::entry(&network, &payer.keys, &sealing, &draft, &plaintext, None)
    });
    let mut proof = builders::proof(&network, payer.author(), [&made[0], &made[1]]);
    world.facts.items.note(&proof);
    assert_violates(&world.facts(), NoFraming, "that it never made");
    // A proof with an invalid signature is ignored.
    let (mut world, _) = three_customers();
    *proof.last_mut().unwrap() ^= 1;
    world.facts.items.note(&proof);
    assert_passes(&world.facts());
    // The auditor trusts a verification result that the caller supplies.
    let (mut world, _) = three_customers();
    world.facts.items.note_checked(&proof, true);
    assert_violates(&world.facts(), NoFraming, "contradict each other");
}

#[test]
fn sending_entry_before_persisting_it_is_reported() {
    let (mut world, _, _) = settled_scenario();
    world.facts.departures[0].step = world.facts.signings[0].durable.unwrap();
    assert_violates(&world.facts(), NoFraming, "was not durable before");
    world.facts.departures[0].step += 1;
    assert_passes(&world.facts());
    world.facts.signings[0].durable = None;
    assert_violates(&world.facts(), NoFraming, "was not durable before");
}

#[test]
fn signing_after_detecting_cloned_key_is_reported() {
    let (mut world, people, _) = settled_scenario();
    let author = people[0].author();
    world.facts.stops.push(Stop { author, step: world.step });
    assert_passes(&world.facts());
    world.facts.stops[0].step = world.facts.signings[0].step;
    assert_violates(&world.facts(), NoFraming, "a key that was stopped");
}

#[test]
fn payee_accepting_and_refusing_same_payment_is_reported() {
    let (mut world, people, made) = settled_scenario();
    world.deliver_receipt(&people[1], &made[0], 0, 0);
    world.deliver_receipt(&people[1], &made[0], 0, 0);
    assert_passes(&world.facts());
    world.deliver_receipt(&people[1], &made[0], 7, 0);
    assert_violates(&world.facts(), NoFraming, "two verdicts");
    // If the payee is dishonest, its refusal wins and the settled payment is returned.
    world.facts.honest.remove(&people[1].author());
    world.answer(&made[0], Some(2), 100, true);
    assert_passes(&world.facts());
    world.answer(&made[0], Some(0), 100, true);
    assert_violates(&world.facts(), ExactlyOnce, "answered Some(2), later Some(0)");
}
