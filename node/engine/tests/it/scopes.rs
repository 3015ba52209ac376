//! Tests of devices with little storage, which replicate only the authors in one range of IDs (a
//! shard, or scope) but can still pay and be paid by anyone.

use crate::bank::{amount, author, sealing};
use crate::world::{Over, World};
use hundi_engine::wallet::PaymentAssurance;
use hundi_engine::{Acceptance, Config, Input};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::limits::OUTSIDE_AUTHORS_MAX;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::replica::Key;
use hundi_ledger::replica::range::Range;

fn scoped_config() -> Config {
    Config { scope_bits: 2, resident_authors: 0, ..Config::default() }
}

#[test]
fn devices_with_sharded_replicas_can_pay_each_other() {
    let mut paid = 0;
    for seeds in [[1, 2], [3, 4], [5, 6], [7, 8], [9, 10]] {
        let mut world = World::new();
        let [payer, payee] = seeds.map(|seed| world.add_as(seed, 10_000, scoped_config()));
        let relay = world.add_relay();
        world.connect(payer, payee, Over::Link);
        world.connect(payee, relay, Over::Link);
        world.run();
        let replica = world.devices[payee].engine.replica();
        assert_eq!(replica.scope().bits(), 2);
        assert!(!replica.is_outside(&author(seeds[1])), "a device is in its own scope");
        paid += u32::from(replica.is_outside(&author(seeds[0])));
        let mut ids = Vec::new();
        for at in 0..3 {
            let request = world.request(payee, 100 + at);
            ids.push(world.pay(payer, &request));
            world.run();
        }
        for id in &ids {
            for device in [payer, payee] {
                assert_eq!(world.word(device, id), "received", "{seeds:?}");
            }
        }
        // The entries reach the relay, which replicates all authors, in this sync session or the
        // next.
        world.pass(60);
        assert_eq!(world.devices[relay].engine.status().entries, 3, "{seeds:?}");
        world.crash(payee);
        world.connect(payer, payee, Over::Link);
        world.run();
        let settled: Vec<_> =
            (0..3).zip(&ids).map(|(at, id)| (at, *id, Outcome::Settled)).collect();
        let checkpoint = world.bank.checkpoint(author(seeds[0]), 1, Some((2, ids[2])), &settled);
        world.publish(relay, vec![checkpoint]);
        world.connect(payer, relay, Over::Link);
        world.pass(60);
        for id in &ids {
            for device in [payer, payee] {
                assert_eq!(world.word(device, id), "settled", "{seeds:?}");
            }
        }
        let of = &world.devices[payee];
        let balance = of.engine.balance(world.now(), &of.store).unwrap();
        assert_eq!(balance.received_settled, amount(303));
    }
    assert!(paid >= 2, "some payers lie outside the scope of their payee");
}

/// Entries of authors outside the range of IDs that a device replicates are still verified, cached
/// and checked for double spending. The device forwards them by gossip only after verification.
#[test]
fn entries_outside_own_shard_are_verified_and_cached() {
    let mut world = World::new();
    let phone = world.add_as(2, 0, scoped_config());
    let replica = world.devices[phone].engine.replica();
    let outside = (10..).find(|seed| replica.is_outside(&author(*seed))).unwrap();
    world.publish(phone, world.records(outside, 1_000));
    let entry = crate::evidence::chain(&world, outside, 1, 7).remove(0);
    let mut forged = entry.clone();
    forged[100] ^= 1;
    for (item, verdict, cached) in [(forged, Acceptance::Reject, 0), (entry, Acceptance::Accept, 1)]
    {
        world.gossip_to(phone, &item);
        assert_eq!(world.devices[phone].verdicts.last(), Some(&verdict));
        assert_eq!(world.devices[phone].engine.status().cached, cached);
    }
    world.publish(phone, crate::evidence::chain(&world, outside, 1, 8));
    assert!(world.holds_proof(phone, &author(outside)));
}

/// A peer that replicates only a range of author IDs can finish syncing without storing a payment
/// from outside that range. The payee must not count it as holding a copy.
#[test]
fn payee_counts_only_peers_whose_shard_includes_payment() {
    let mut world = World::new();
    let phone = world.add_as(2, 0, scoped_config());
    let payee = world.add(3, 0);
    for outside in [false, true] {
        let replica = world.devices[phone].engine.replica();
        let seed = (10..).find(|seed| replica.is_outside(&author(*seed)) == outside).unwrap();
        let payer = world.add(seed, 1_000);
        let id = world.pay_at_stall(payer, payee, 100);
        world.meet(payee, phone, 60);
        let held = world.devices[phone].store.items.contains_key(&Key::entry(author(seed), id));
        let expected = if held { PaymentAssurance::Carried(1) } else { PaymentAssurance::Verified };
        assert_eq!((held, world.view(payee, &id).sureness), (!outside, expected));
    }
}

/// A restart keeps the records of payers and frozen authors outside the range of IDs that the
/// device replicates, in whatever order the records are loaded.
#[test]
fn reload_keeps_payers_and_freezes_outside_own_shard() {
    let mut world = World::new();
    let phone = world.add_as(2, 0, scoped_config());
    let outside = |world: &World, of: &AuthorId| {
        let replica = world.devices[phone].engine.replica();
        replica.is_outside(of)
    };
    let payers: Vec<u8> = (10..150).filter(|seed| outside(&world, &author(*seed))).collect();
    for payer in &payers {
        let mut items = world.records(*payer, 1_000);
        items.extend(crate::evidence::chain(&world, *payer, 1, 7));
        world.publish(phone, items);
    }
    for number in 0..2 * OUTSIDE_AUTHORS_MAX as u32 {
        let key = PublicKey(*blake3::hash(&number.to_le_bytes()).as_bytes());
        let frozen = AuthorId { key, ..author(1) };
        let grant = world.bank.granted(world.bank.grant(frozen, sealing(1), 0, 0));
        let freeze = world.bank.freeze(frozen);
        world.publish(phone, vec![grant, freeze]);
    }
    let carried = |world: &World| {
        let engine = &world.devices[phone].engine;
        (engine.status().cached, engine.replica().frozen().count())
    };
    let before = carried(&world);
    assert_eq!(before, (payers.len(), 2 * OUTSIDE_AUTHORS_MAX));
    world.crash(phone);
    assert_eq!(carried(&world), before, "from summaries");
    world.devices[phone].store.state.clear();
    world.crash(phone);
    assert_eq!(carried(&world), before, "without them");
}

/// Restarting with a different range of author IDs to replicate rebuilds the stored per-author
/// summaries.
#[test]
fn shard_size_can_change_between_restarts() {
    let mut world = World::new();
    let device = world.add(1, 1_000);
    world.publish(device, (20..90).map(|seed| world.grant(seed, 0, 0)).collect());
    let all = world.devices[device].engine.digest();
    assert_eq!(world.devices[device].engine.replica().core_len(), 71);
    for (bits, least, most) in [(2, 5, 40), (0, 71, 71), (1, 20, 60)] {
        world.devices[device].config.scope_bits = bits;
        world.crash(device);
        world.input(device, Input::Tick);
        let of = &world.devices[device];
        let replica = of.engine.replica();
        assert_eq!(replica.scope() == Range::ALL, bits == 0);
        assert!((least..=most).contains(&replica.core_len()), "{bits}: {}", replica.core_len());
        assert_eq!(of.engine.digest() == all, bits == 0);
        // Narrowing the replicated range of author IDs loses no author here, because those outside
        // it all fit in the cache.
        assert_eq!(replica.authors().len(), 71);
        world.crash(device);
        assert_eq!(world.devices[device].engine.replica().scope().bits(), bits);
    }
}
