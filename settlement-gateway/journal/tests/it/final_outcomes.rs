//! Outcomes that recovered checkpoints state are final, whenever their entries arrive.

use crate::released::OldBooks;
use crate::upgrade::{balances, outcomes, rebuild_from};
use crate::world::*;
use hundi_journal::debt::Decision;
use hundi_journal::event::Event;
use hundi_journal::input::{Input, OperationKind};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};

const DAY: u64 = 86_400;

fn restore(backup: &[Event], now: u64) -> World {
    let mut world = World::of(backup, now);
    world.handle(Input::Restored { since: world.bank.decided_at() }).unwrap();
    world
}

fn signed_by(world: &World) -> Vec<Vec<u8>> {
    world.records.iter().map(Item::encode).collect()
}

/// Restores `backup`, shows it the records of the `lost` bank, and resumes.
fn resume(backup: &[Event], lost: &World) -> World {
    let mut world = restore(backup, lost.now);
    world.handle(Input::Submit { items: signed_by(lost) }).unwrap();
    world.handle(Input::Resume).unwrap();
    world
}

/// The books were rolled back unnoticed, and gave a freeze the epoch of a lost bulletin.
#[test]
fn payee_with_a_lost_bulletin_did_not_know_of_a_later_freeze() {
    let mut lost = World::new();
    let (payer, mut log) = lost.payer(1, 1_000);
    let payee = lost.enrol(customer(2), 2);
    let mut world = World::of(&lost.events, lost.now);
    lost.handle(Input::Bulletin).unwrap();
    world.handle(Input::Freeze { author: payer.key(), reason: FreezeReason::Lost }).unwrap();
    let epoch = world.bank.authors()[&payer.key()].freeze.unwrap().epoch;
    assert!(lost.records.iter().any(|it| matches!(it, Item::Bulletin(it) if it.epoch == epoch)));
    world.handle(Input::Submit { items: signed_by(&lost) }).unwrap();
    world.handle(Input::Resume).unwrap();

    let sale = log.pay(&payer, &payee, 20);
    world.submit(&[&sale.item, &receipt(&payee, &sale, Accepted, epoch)]);
    assert_eq!((world.outcome(&sale), world.held(2)), (Some(Outcome::Settled), 20));
}

/// Asserts that rejected entries stay so, if they are submitted or found only after a rebuild.
fn assert_rejections_stand(name: &str) {
    let old = OldBooks::read(name);
    let (lost, expected) = (old.open(), outcomes(&old.events));
    let (rejected, rest): (Vec<_>, Vec<_>) = old.records.iter().cloned().partition(|bytes| {
        let item = Item::decode(&network().id(), bytes).unwrap();
        matches!(item, Item::Entry(it) if expected[&it.id()] != Some(Outcome::Settled))
    });
    assert!(!rejected.is_empty());
    for (backup, is_submitted) in old.backups.iter().flat_map(|it| [(*it, true), (*it, false)]) {
        let mut world = restore(&old.events[..backup], old.now);
        rebuild_from(&mut world, &lost, &rest);
        if is_submitted {
            world.handle(Input::Submit { items: rejected.clone() }).unwrap();
        } else {
            let items = [signed_by(&world), rejected.clone()].concat();
            rebuild_from(&mut world, &lost, &items);
        }
        for entry in expected.keys() {
            world.handle(Input::Note(Decision::Charge.fact(*entry, 1))).unwrap();
        }
        let about = format!("from event {backup}, submitted: {is_submitted}");
        assert_eq!(outcomes(&world.events), expected, "{about}");
        assert_eq!(
            (balances(&world), world.bank.unpaid_entries().count()),
            (balances(&lost), 0),
            "{about}"
        );
    }
}

#[test]
fn rejected_late_payment_that_arrives_after_a_rebuild_is_not_charged() {
    assert_rejections_stand("format-7-late-payment");
}

#[test]
fn sale_rejected_by_a_closed_case_that_arrives_after_a_rebuild_is_not_charged() {
    assert_rejections_stand("format-7-closed-case");
}

#[test]
fn resuming_rejects_a_contested_sale_that_a_checkpoint_shows_as_rejected() {
    let old = OldBooks::read("format-7-closed-case");
    let mut world = restore(&old.events[..*old.backups.last().unwrap()], old.now);
    world.handle(Input::Submit { items: old.records.clone() }).unwrap();
    world.handle(Input::Resume).unwrap();
    world.check();
    let rejected = |events| {
        let all = outcomes(events).into_iter();
        Vec::from_iter(all.filter(|it| it.1 == Some(Outcome::RejectedUncovered)))
    };
    assert_eq!(
        (rejected(&world.events), world.bank.unpaid_entries().count()),
        (rejected(&old.events), 0)
    );
}

/// The refusal is lost, and the payment is next in the log once its predecessor has settled again.
#[test]
fn refused_payment_stays_rejected_after_the_lost_settlements_are_back() {
    let (mut lost, payer, mut log, shop) = market(100);
    let backup = lost.events.clone();
    let [first, refused, last] = [10, 20, 30].map(|minor| log.pay(&payer, &shop, minor));
    lost.submit_one(&receipt(&shop, &refused, RefusedDeclined, 0));
    lost.submit(&[&refused.item, &last.item]);
    for order in [[&first, &refused, &last], [&last, &first, &refused]] {
        let mut world = resume(&backup, &lost);
        order.iter().for_each(|made| drop(world.submit_one(&made.item)));
        assert_eq!(world.outcome(&refused), Some(Outcome::RejectedRefused));
        assert_eq!(balances(&world), [0, 40, 0, 0]);
    }
}

/// The grant has ended, so no checkpoint shows an amount to set aside.
#[test]
fn settled_and_returned_payments_keep_their_outcomes_after_their_grant_has_ended() {
    let (mut lost, payer, mut log, shop) = market(100);
    let backup = lost.events.clone();
    let [settled, returned] = [10, 20].map(|minor| log.pay(&payer, &shop, minor));
    lost.tick_at(CLAIM_UNTIL);
    lost.submit(&[&settled.item, &returned.item]);
    lost.submit_one(&receipt(&shop, &returned, RefusedDeclined, 0));
    assert_eq!(lost.outcome(&returned), Some(Outcome::Returned));
    for (withdrawn, outcome) in [(0, Outcome::Returned), (90, Outcome::RejectedRefused)] {
        let mut world = resume(&backup, &lost);
        // Any other payment would by now wait for staff.
        world.tick_at(CLAIM_UNTIL + world.bank.late_seconds() + DAY);
        world.submit_one(&settled.item);
        if withdrawn > 0 {
            world.operate(OperationKind::Withdraw(customer(1)), withdrawn).unwrap();
        }
        world.submit_one(&returned.item);
        assert_eq!(world.outcome(&returned), Some(outcome));
        assert_eq!(
            (balances(&world), world.bank.unpaid_entries().count()),
            ([90 - withdrawn, 10, 0, 0], 0)
        );
    }
}

/// No checkpoint lists the refund, so the rebuild must not invent a rejection for it.
#[test]
fn rebuild_lets_a_late_refund_wait_for_its_original() {
    let mut lost = World::new();
    let [(payer, mut log), (shop, mut shop_log)] = [1, 2].map(|it| lost.payer(it, 100));
    let backup = lost.events.clone();
    let first = shop_log.pay(&shop, &payer, 1).item;
    lost.submit_one(&first);
    let sale = log.pay(&payer, &shop, 30);
    let refund = shop_log.refund(&shop, &payer, sale.id, 20, true);
    lost.tick_at(CLAIM_UNTIL + 30 * DAY);
    lost.handle(Input::Bulletin).unwrap();
    lost.submit_one(&refund.item);
    let mut world = restore(&backup, lost.now);
    rebuild_from(&mut world, &lost, &[signed_by(&lost), vec![first, refund.item.clone()]].concat());
    for world in [&mut lost, &mut world] {
        world.submit_one(&sale.item);
        assert_eq!(world.outcome(&refund), Some(Outcome::Settled));
        assert_eq!(balances(world), [91, 109, 0, 0]);
    }
}

/// The bank has only deferred the payment, until its payee discloses the key.
#[test]
fn rebuild_lets_a_late_payment_wait_for_its_key() {
    let (mut lost, payer, mut log, shop) = market(100);
    let sale = log.pay_unopenable(&payer, &shop, 30);
    lost.tick_at(CLAIM_UNTIL + 30 * DAY);
    let mut world = restore(&lost.events, lost.now);
    lost.submit_one(&sale.item);
    rebuild_from(&mut world, &lost, &[signed_by(&lost), vec![sale.item.clone()]].concat());
    for world in [&mut lost, &mut world] {
        world.submit(&[&receipt(&shop, &sale, Accepted, 0), &sale.item]);
        assert_eq!(world.outcome(&sale), Some(Outcome::Settled));
        assert_eq!(balances(world), [70, 30, 0, 0]);
    }
}
