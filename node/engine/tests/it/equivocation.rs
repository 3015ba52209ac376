//! Tests of how payees and couriers handle a payer whose cloned key signs conflicting logs.

use crate::bank::author;
use crate::couriers::zero_spend_entry;
use crate::world::World;
use hundi_ledger::id::Hash;
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;
use hundi_ledger::record::receipt::PayeeVerdict;

const CHEAT: u8 = 1;

/// Gives a device the cloned payer's grants, and a checkpoint that lists the `named` entries as
/// settled.
fn publish_checkpoint(
    world: &mut World,
    payee: usize,
    frontier: Option<(u32, Hash)>,
    named: &[(u32, Hash)],
) {
    let named: Vec<_> = named.iter().map(|(at, id)| (*at, *id, Outcome::Settled)).collect();
    let checkpoint = world.bank.checkpoint(author(CHEAT), 1, frontier, &named);
    world.publish(payee, world.records(CHEAT, 10_000));
    world.publish(payee, vec![checkpoint]);
}

/// Offers a new payment and returns the payee's final acceptance or refusal, if any.
fn verdict(world: &mut World, payer: usize, payee: usize) -> Option<PayeeVerdict> {
    let id = world.offer_at_stall(payer, payee, 1_000);
    world.view(payee, &id).verdict
}

/// The previous entry's header, sent with a payment, contradicts an entry that the payee holds.
#[test]
fn previous_header_sent_with_payment_proves_double_spend() {
    let mut world = World::new();
    let first = world.add(CHEAT, 10_000);
    let second = world.add_copy(first);
    let [shop, friend, payee] = [2, 3, 4].map(|seed| world.add(seed, 0));
    for (clone, to, count) in [(first, shop, 3), (second, friend, 4)] {
        for _ in 0..count {
            world.pay_at_stall(clone, to, 100);
        }
    }
    world.meet(shop, payee, 60);
    assert_eq!(world.devices[payee].engine.status().entries, 3);
    let verdict = verdict(&mut world, second, payee);
    let proven = world.holds_proof(payee, &author(CHEAT));
    assert_eq!((verdict, proven), (Some(PayeeVerdict::RefusedContradiction), true));
}

/// The payee received entry 2 with the header of entry 1. That header links to a different entry 0
/// from the one that the clone now offers.
#[test]
fn header_stored_with_earlier_payment_proves_double_spend() {
    for settled in [false, true] {
        let mut world = World::new();
        let first = world.add(CHEAT, 10_000);
        let second = world.add_copy(first);
        let [friend, payee] = [2, 3].map(|seed| world.add(seed, 0));
        let ids = [friend, friend, payee].map(|to| world.pay_at_stall(first, to, 1_000));
        if settled {
            let named = [(2, ids[2], Outcome::Settled)];
            world.publish(payee, vec![world.bank.checkpoint(author(CHEAT), 1, None, &named)]);
            assert_eq!(world.word(payee, &ids[2]), "settled");
        }
        world.crash(payee);
        let verdict = verdict(&mut world, second, payee);
        let proven = world.holds_proof(payee, &author(CHEAT));
        assert_eq!((verdict, proven), (Some(PayeeVerdict::RefusedContradiction), true));
    }
}

/// The bank has processed a different entry 0 from the one that the payee's stored header 1 links
/// to.
#[test]
fn payment_following_header_contradicted_by_bank_is_not_accepted() {
    let mut world = World::new();
    let first = world.add(CHEAT, 10_000);
    let [friend, payee] = [2, 3].map(|seed| world.add(seed, 0));
    for to in [friend, friend, payee] {
        world.pay_at_stall(first, to, 1_000);
    }
    let (other, _) = zero_spend_entry(&world, &mut Log::new(author(CHEAT), Class::Money), 9);
    world.decide(payee, CHEAT, other, Outcome::Settled);
    assert_ne!(verdict(&mut world, first, payee), Some(PayeeVerdict::Accepted));
}

/// The newest checkpoint lists another entry with the same sequence number as settled.
#[test]
fn settled_sequence_number_cannot_be_reused() {
    let mut world = World::new();
    let first = world.add(CHEAT, 10_000);
    let [shop, payee] = [2, 3].map(|seed| world.add(seed, 0));
    world.pay_at_stall(first, shop, 1_000);
    let second = world.add_copy(first);
    let one = world.pay_at_stall(first, shop, 1_000);
    // Entry 0 is withheld from the bank.
    publish_checkpoint(&mut world, payee, None, &[(1, one)]);
    assert_ne!(verdict(&mut world, second, payee), Some(PayeeVerdict::Accepted));
}

/// A cloned device pays with entry 0, and the bank then processes `decided` conflicting entries
/// that spend nothing. Returns whether a relaying phone that holds the resulting checkpoint still
/// delivers the payment.
fn disputed_payment_arrives(decided: u32) -> bool {
    let mut world = World::new();
    let clone = world.add(CHEAT, 10_000);
    let payee = world.add(2, 0);
    let id = world.pay_at_stall(clone, payee, 1_000);
    let mut log = Log::new(author(CHEAT), Class::Money);
    let all: Vec<_> =
        (0..decided).map(|at| (at, zero_spend_entry(&world, &mut log, 9).0)).collect();
    let courier = world.add(3, 0);
    let newest = all.len().saturating_sub(64);
    publish_checkpoint(&mut world, courier, all.last().copied(), &all[newest..]);
    world.meet(payee, courier, 600);
    let gateway = world.add_gateway();
    world.meet(courier, gateway, 600);
    world.reported_to_bank(gateway).contains(&id)
}

#[test]
fn disputed_payment_is_relayed_despite_conflicting_bank_checkpoint() {
    assert_eq!([64, 65].map(disputed_payment_arrives), [true; 2]);
}

/// Like [`settled_sequence_number_cannot_be_reused`], one entry later: the checkpoint lists another
/// entry in place of the payment's predecessor.
#[test]
fn payment_whose_predecessor_contradicts_checkpoint_is_not_accepted() {
    let mut world = World::new();
    let first = world.add(CHEAT, 10_000);
    let [shop, friend, payee] = [2, 3, 4].map(|seed| world.add(seed, 0));
    world.pay_at_stall(first, shop, 1_000);
    let second = world.add_copy(first);
    let one = world.pay_at_stall(first, shop, 1_000);
    publish_checkpoint(&mut world, payee, None, &[(1, one)]);
    world.pay_at_stall(second, friend, 1_000);
    assert_ne!(verdict(&mut world, second, payee), Some(PayeeVerdict::Accepted));
}

/// The payment's predecessor directly follows the last entry that the bank's checkpoint covers, but
/// links to a different hash.
#[test]
fn payment_must_chain_to_last_entry_processed_by_bank() {
    let mut world = World::new();
    let first = world.add(CHEAT, 10_000);
    let [shop, friend, payee] = [2, 3, 4].map(|seed| world.add(seed, 0));
    let zero = world.pay_at_stall(first, shop, 1_000);
    let second = world.add_copy(first);
    let one = world.pay_at_stall(first, shop, 1_000);
    publish_checkpoint(&mut world, payee, Some((1, one)), &[(0, zero), (1, one)]);
    for _ in 0..2 {
        world.pay_at_stall(second, friend, 1_000);
    }
    assert_ne!(verdict(&mut world, second, payee), Some(PayeeVerdict::Accepted));
}
