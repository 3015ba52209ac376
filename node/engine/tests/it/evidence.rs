//! Tests of double-spend proofs, cloned and restored devices, and floods of entries.

use crate::bank::author;
use crate::world::{Over, World};
use hundi_engine::ask;
use hundi_engine::output::{PayError, Published, SignError};
use hundi_engine::{Answer, Command, Event, Input};
use hundi_ledger::id::Hash;
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Key;

/// Signs `count` consecutive log entries that each spend one minor unit, bypassing the wallet. Two
/// calls with the same `seed` and different `mark` values produce conflicting logs.
pub fn chain(world: &World, seed: u8, count: u32, mark: u8) -> Vec<Vec<u8>> {
    let mut log = Log::new(author(seed), Class::Money);
    let entry = |_| world.write(seed, &mut log, (Kind::PAYMENT, 1, 1), |_| vec![mark; 80]).1;
    (0..count).map(entry).collect()
}

#[test]
fn double_spend_proof_spreads_and_stops_clones() {
    for over in [Over::Link, Over::Gossip] {
        let mut world = World::new();
        let first = world.add(1, 10_000);
        let payees = [world.add(2, 0), world.add(3, 0)];
        let second = world.add_copy(first);
        let bystander = world.add(4, 0);
        let mut ids = Vec::new();
        for (clone, payee) in [(first, payees[0]), (second, payees[1])] {
            world.connect(clone, payee, over);
            world.run();
            let id = world.paid(clone, payee, 6_000);
            assert_eq!(world.word(clone, &id), "received", "each village sees one payment");
            ids.push(id);
        }
        assert!(!world.is_stopped(first) && !world.is_stopped(second));
        world.connect(payees[0], payees[1], over);
        world.connect(payees[1], bystander, over);
        world.pass(120);
        for device in [first, second, payees[0], payees[1], bystander] {
            assert!(world.holds_proof(device, &author(1)), "device {device}");
        }
        for clone in [first, second] {
            assert!(world.is_stopped(clone));
            assert_eq!(
                world.devices[clone].events.iter().filter(|e| **e == Event::Stopped).count(),
                1
            );
            let request = world.request(payees[0], 1);
            let stopped = Err(PayError::Sign(SignError::Stopped));
            assert_eq!(world.try_pay(clone, &request), stopped);
            world.crash(clone);
            assert_eq!(world.try_pay(clone, &request), stopped, "for ever");
        }
        world.pass(60);
        // Each payee keeps the payment that it received, so that it can submit it to the bank.
        for (payee, id) in payees.iter().zip(&ids) {
            let key = Key::entry(author(1), *id);
            assert!(world.devices[*payee].store.items.contains_key(&key));
        }
        let contested: Vec<(u32, Hash, Outcome)> =
            ids.iter().map(|id| (0, *id, Outcome::Contested)).collect();
        world.publish(bystander, vec![world.bank.checkpoint(author(1), 1, None, &contested)]);
        world.pass(60);
        for (payee, id) in payees.iter().zip(&ids) {
            assert_eq!(world.word(*payee, id), "contested");
        }
    }
}

#[test]
fn node_detecting_double_spend_in_gossip_broadcasts_proof() {
    let mut world = World::new();
    let (cheat, middle, witness) = (world.add(1, 10_000), world.add(2, 0), world.add(3, 0));
    world.connect(middle, witness, Over::Gossip);
    world.meet(cheat, middle, 0);
    for mark in [7, 8] {
        world.gossip_to(middle, &chain(&world, 1, 1, mark)[0]);
    }
    assert!(world.holds_proof(middle, &author(1)));
    world.run();
    assert!(world.holds_proof(witness, &author(1)), "without either entry, and at once");
}

#[test]
fn payee_refuses_conflicting_second_payment() {
    let mut world = World::new();
    let first = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let second = world.add_copy(first);
    let links = [first, second].map(|clone| world.connect(clone, payee, Over::Link));
    world.run();
    world.cut(links[1]);
    let requests = [world.request(payee, 10), world.request(payee, 20)];
    let one = world.pay(first, &requests[0]);
    world.run();
    assert_eq!(world.word(payee, &one), "received");
    let two = world.pay(second, &requests[1]);
    world.connect(second, payee, Over::Link);
    world.run();
    assert_eq!(world.view(payee, &two).verdict, Some(PayeeVerdict::RefusedContradiction));
    assert_eq!(world.word(payee, &one), "received", "the verdict given stands");
    assert!(world.is_stopped(second));
}

#[test]
fn restored_backup_stops_signing_on_seeing_newer_own_entry() {
    // The restored device learns that its key signed a newer entry, either from the payee or from a
    // bank checkpoint.
    for by_checkpoint in [false, true] {
        let mut world = World::new();
        let device = world.add(1, 10_000);
        let payee = world.add(2, 0);
        let restored = world.add_copy(device);
        let link = world.connect(device, payee, Over::Link);
        world.run();
        let id = world.paid(device, payee, 100);
        world.cut(link);
        assert!(!world.is_stopped(restored));
        if by_checkpoint {
            world.publish(restored, vec![world.bank.checkpoint(author(1), 1, Some((0, id)), &[])]);
        } else {
            world.connect(payee, restored, Over::Link);
            world.run();
        }
        assert!(world.is_stopped(restored), "by checkpoint: {by_checkpoint}");
        assert!(!world.holds_proof(payee, &author(1)), "and nothing was signed twice");
        let request = world.request(payee, 5);
        let stopped = Err(PayError::Sign(SignError::Stopped));
        assert_eq!(world.try_pay(restored, &request), stopped);
        // The original device is unaffected.
        assert!(!world.is_stopped(device));
    }
}

#[test]
fn device_stops_signing_when_its_key_is_used_elsewhere() {
    let mut world = World::new();
    let device = world.add(1, 10_000);
    let beyond = chain(&world, 1, 60, 7).remove(59);
    let mut forged = beyond.clone();
    forged[100] ^= 1;
    world.publish(device, vec![forged]);
    assert!(!world.is_stopped(device), "nobody else can stop it");
    world.publish(device, vec![beyond.clone()]);
    assert!(world.is_stopped(device));
    // A device detects that its key was used elsewhere even if it holds no grant.
    let bare = world.add_with(Some(1), Default::default(), Default::default());
    world.input(bare, Input::Gossip { handle: 1, bytes: beyond });
    assert!(world.is_stopped(bare));
}

#[test]
fn device_stops_signing_if_store_contains_unrecognised_own_entry() {
    let mut world = World::new();
    let device = world.add(1, 10_000);
    let mut store = world.devices[device].store.clone();
    let entry = chain(&world, 1, 1, 7).remove(0);
    let Ok(item) = Item::decode(&world.bank.id(), &entry) else { panic!() };
    store.items.insert(Key::of(&item), entry);
    let loaded = world.add_with(Some(1), Default::default(), store);
    assert!(world.devices[loaded].engine.status().stopped);
}

#[test]
fn entry_flood_from_uncertified_key_is_not_relayed() {
    let mut world = World::new();
    let relays = [world.add_relay(), world.add_relay()];
    world.connect(relays[0], relays[1], Over::Link);
    world.run();
    let digest = world.devices[relays[0]].engine.digest();
    let delivered = world.delivered;
    let items = chain(&world, 9, 200, 1);
    for (handle, bytes) in items.iter().cloned().enumerate() {
        world.input(relays[0], Input::Gossip { handle: handle as u64, bytes });
    }
    let answer = world.command(relays[0], Command::Publish(ask::Publish { items }));
    let Answer::Publish(all) = answer else { panic!() };
    assert!(all.iter().all(|one| *one == Published::Uncertified));
    assert!(
        world.devices[relays[0]].verdicts.iter().all(|v| *v == hundi_engine::Acceptance::Ignore)
    );
    world.run();
    assert_eq!(world.delivered, delivered, "nothing was passed on");
    assert_eq!(world.devices[relays[0]].engine.digest(), digest);
    assert_eq!(world.devices[relays[0]].store.items.len(), 1, "the certificate");
}

#[test]
fn entry_flood_from_certified_key_is_capped_per_author() {
    let mut world = World::new();
    let relays = [world.add_relay(), world.add_relay()];
    world.connect(relays[0], relays[1], Over::Link);
    world.publish(relays[0], world.records(9, 100_000));
    let items = chain(&world, 9, 200, 1);
    let Answer::Publish(all) = world.command(relays[0], Command::Publish(ask::Publish { items }))
    else {
        panic!()
    };
    assert_eq!(all.iter().filter(|one| **one == Published::Taken).count(), 41);
    assert_eq!(all.iter().filter(|one| **one == Published::NotCarried).count(), 159);
    world.run();
    for relay in relays {
        assert_eq!(world.devices[relay].engine.status().entries, 41);
    }
    // However many conflicting logs the flooder signs, relays hold only one proof and a bounded
    // cache.
    for mark in 2..40 {
        world.publish(relays[0], chain(&world, 9, 3, mark));
    }
    world.pass(60);
    for relay in relays {
        assert!(world.holds_proof(relay, &author(9)));
        let status = world.devices[relay].engine.status();
        assert_eq!((status.entries, status.cached), (0, 16));
        assert!(world.devices[relay].store.items.len() <= 16 + 5);
    }
}

#[test]
fn conflicting_entries_beyond_relay_limit_still_prove_double_spend() {
    let mut world = World::new();
    let relays = [world.add_relay(), world.add_relay()];
    world.connect(relays[0], relays[1], Over::Link);
    world.publish(relays[0], world.records(9, 100_000));
    world.publish(relays[0], chain(&world, 9, 41, 1));
    assert!(!world.holds_proof(relays[0], &author(9)));
    let beyond = chain(&world, 9, 42, 2).remove(41);
    world.publish(relays[0], vec![beyond]);
    world.run();
    for relay in relays {
        assert!(world.holds_proof(relay, &author(9)));
    }
}

#[test]
fn gateway_passes_entries_beyond_relay_limit_to_bank() {
    let mut world = World::new();
    let gateway = world.add_gateway();
    world.publish(gateway, world.records(9, 100_000));
    let items = chain(&world, 9, 60, 1);
    world.publish(gateway, items.clone());
    world.publish(gateway, chain(&world, 10, 3, 1));
    let heard: Vec<&Vec<u8>> = world.devices[gateway]
        .events
        .iter()
        .filter_map(|event| match event {
            Event::Intake { bytes } => Some(bytes),
            _ => None,
        })
        .collect();
    assert_eq!(heard, items[41..].iter().collect::<Vec<_>>());
}

/// A sync session verifies only a few entries of a proven double spender and may skip the rest.
/// Each payee must therefore push the payment that it received to the gateway.
#[test]
fn all_double_spent_payments_reach_gateway() {
    let mut world = World::new();
    let cheat = world.add(1, 10_000);
    let mut paid = Vec::new();
    for seed in 2..26 {
        let clone = world.add_copy(cheat);
        let payee = world.add(seed, 0);
        let link = world.connect(clone, payee, Over::Link);
        world.run();
        let id = world.paid(clone, payee, 1_000);
        assert_eq!(world.word(payee, &id), "received");
        world.cut(link);
        paid.push((payee, id));
    }
    for (payee, _) in &paid[1..] {
        world.connect(paid[0].0, *payee, Over::Link);
    }
    world.pass(600);
    assert!(paid.iter().all(|(payee, _)| world.holds_proof(*payee, &author(1))));
    world.cut_all();
    let gateway = world.add_gateway();
    for (payee, _) in &paid {
        world.connect(*payee, gateway, Over::Link);
    }
    world.pass(1_800);
    let reported = world.reported_to_bank(gateway);
    let lacking = paid.iter().filter(|(_, id)| !reported.contains(id)).count();
    assert_eq!(lacking, 0, "of {} payments", paid.len());
    let status = world.devices[gateway].engine.status();
    assert_eq!(status.entries, 0, "{status:?}");
}

#[test]
fn tampered_copy_does_not_block_genuine_payment() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let link = world.connect(payer, payee, Over::Link);
    world.run();
    let request = world.request(payee, 500);
    world.cut(link);
    let id = world.pay(payer, &request);
    let key = Key::entry(author(1), id);
    let mut swapped = world.devices[payer].store.items[&key].clone();
    *swapped.last_mut().unwrap() ^= 1;
    let publish = Command::Publish(ask::Publish { items: vec![swapped] });
    assert_eq!(world.command(payee, publish), Answer::Publish(vec![Published::Invalid]));
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payer, &id), "received");
}

#[test]
fn conflicting_bank_checkpoints_are_stored_as_evidence() {
    let mut world = World::new();
    let device = world.add(1, 10_000);
    let ids = [Hash([1; 32]), Hash([2; 32])];
    let relay = world.add_relay();
    world.connect(device, relay, Over::Link);
    world.run();
    let words =
        ids.map(|id| world.bank.checkpoint(author(1), 1, None, &[(0, id, Outcome::Settled)]));
    let before = world.devices[relay].engine.status().faults;
    world.publish(relay, words.to_vec());
    assert_eq!((before, world.devices[relay].engine.status().faults), (0, 1));
    world.crash(relay);
    assert_eq!(world.devices[relay].engine.status().faults, 1);
}

#[test]
fn copied_wallet_signs_nothing_but_delivers_its_payments() {
    use hundi_engine::wallet::WalletUnavailable::Copied;
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    let (original, other) = (world.add(1, 1_000), world.add(2, 1_000));
    [1, 2].into_iter().for_each(|seed| world.publish(gateway, world.records(seed, 1_000)));
    let received = world.pay_at_stall(other, original, 100);
    let (sale, purchase) = (world.request(original, 70), world.request(other, 50));
    let copy = world.add_copy(original);
    world.control(copy, hundi_engine::Control::Copied);

    assert_eq!(world.try_pay(copy, &purchase), Err(Copied.into()));
    assert_eq!(world.try_refund(copy, received, None), Err(Copied.into()));
    assert_eq!(world.try_request(copy, Some(5), false), Err(Copied.into()));
    let unanswered = world.pay(other, &sale);
    world.meet(other, copy, 60);
    assert_eq!(world.view(other, &unanswered).verdict, None);
    world.call_bank(copy, gateway);
    assert_eq!(world.reported_to_bank(gateway), [received, unanswered].into());
    assert!(!world.is_stopped(copy));
}
