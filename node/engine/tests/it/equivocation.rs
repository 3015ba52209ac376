//! Tests of how payees and relaying phones handle a payer whose cloned key signs conflicting logs.

use crate::bank::author;
use crate::couriers::zero_spend_entry;
use crate::world::World;
use hundi_ledger::id::Hash;
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;
use hundi_ledger::record::receipt::PayeeVerdict;

const CHEAT: u8 = 1;

/// Gives `payee` the double spender's grants, and a bank checkpoint that lists the `named` entries
/// as settled.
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

/// Each payment carries the header of the payer's previous log entry. Here that header contradicts
/// an entry of the same payer that the payee already holds.
#[test]
fn payee_detects_double_spend_from_header_attached_to_payment() {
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

/// The payee stored a header from the payer's log that came with an earlier payment. A clone of the
/// payer then offers a payment that contradicts that header's hash chain.
#[test]
fn payee_detects_double_spend_from_previously_stored_header() {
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

/// The bank has settled one version of the payer's first log entry, but the payments that the payee
/// has seen descend from another version.
#[test]
fn payment_from_log_that_bank_contradicts_is_not_accepted() {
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

/// The bank's checkpoint lists the payer's entry 1 as settled. A clone offers its own entry 1, the
/// successor of that entry, or a later one whose hash chain does not lead back to the frontier.
#[test]
fn payment_must_chain_to_entries_settled_by_bank() {
    for (earlier, has_frontier) in [(0, false), (1, false), (2, true)] {
        let mut world = World::new();
        let first = world.add(CHEAT, 10_000);
        let [shop, friend, payee] = [2, 3, 4].map(|seed| world.add(seed, 0));
        let zero = world.pay_at_stall(first, shop, 1_000);
        let second = world.add_copy(first);
        let one = world.pay_at_stall(first, shop, 1_000);
        if has_frontier {
            publish_checkpoint(&mut world, payee, Some((1, one)), &[(0, zero), (1, one)]);
        } else {
            // Entry 0 never reaches the bank.
            publish_checkpoint(&mut world, payee, None, &[(1, one)]);
        }
        for _ in 0..earlier {
            world.pay_at_stall(second, friend, 1_000);
        }
        assert_ne!(verdict(&mut world, second, payee), Some(PayeeVerdict::Accepted), "{earlier}");
    }
}

/// Returns whether a relaying phone still delivers a payment that the bank's checkpoint
/// contradicts. A cloned payer makes the payment, while the bank processes a different log of
/// `decided` entries under the same key.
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
