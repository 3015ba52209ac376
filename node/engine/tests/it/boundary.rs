//! Tests of replication within a village (a named group of nearby nodes) and between villages.

use crate::bank::{author, sealing};
use crate::world::{Over, TAG_VILLAGE, World};
use hundi_engine::{Config, Control, Input};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::Key;
use std::collections::BTreeSet;

pub const RAMPUR: u8 = 1;
pub const SITAPUR: u8 = 2;

/// Returns the bank's certificate and the grants of the author `seed`. As at a real bank, the grant
/// that enrols the device never expires.
pub fn records(world: &World, seed: u8, limit: u64) -> Vec<Vec<u8>> {
    let enrolment = world.bank.grant(author(seed), sealing(seed), 0, 0);
    let mut records = world.records(seed, limit);
    records[1] = world.bank.granted(Grant { claim_until: u32::MAX, ..enrolment });
    records
}

pub fn join(world: &mut World, device: usize, village: u8) {
    world.control(device, Control::Village { id: (village > 0).then_some([village; 8]) });
}

/// Adds a phone to the group of nearby nodes numbered `village`, or to no group if that is 0. If
/// `limit` is 0, the phone has no spending grant, so its peers keep its records only temporarily.
pub fn phone(world: &mut World, seed: u8, limit: u64, village: u8) -> usize {
    let device = world.add_with(Some(seed), Config::default(), Default::default());
    world.publish(device, records(world, seed, limit));
    join(world, device, village);
    device
}

fn members(world: &World, device: usize) -> BTreeSet<u8> {
    let replica = world.devices[device].engine.replica();
    (0..50).filter(|seed| replica.is_member(&author(*seed))).collect()
}

fn digests_match(world: &World, one: usize, other: usize) -> bool {
    let [one, other] = [one, other].map(|it| world.devices[it].engine.advertised_digest());
    one == other
}

#[test]
fn local_peers_converge_without_leaking_records_to_outsider() {
    for (over, village) in [(Over::Link, SITAPUR), (Over::Gossip, SITAPUR), (Over::Link, 0)] {
        for is_visitor_first in [true, false] {
            let mut world = World::new();
            let [asha, ravi] = [1, 2].map(|seed| phone(&mut world, seed, 1_000, RAMPUR));
            let visitor = phone(&mut world, 3, 1_000, village);
            world.publish(visitor, records(&world, 4, 1_000));
            world.connect(asha, ravi, over);
            let [one, other] = if is_visitor_first { [visitor, ravi] } else { [ravi, visitor] };
            world.connect(one, other, over);
            world.pass(60);
            let id = world.paid(asha, ravi, 100);
            world.decide(ravi, 1, id, Outcome::Settled);
            world.pass(300);
            assert!(digests_match(&world, asha, ravi));
            assert_eq!(members(&world, asha), [1, 2].into());
            assert!(!world.known(visitor).contains(&author(1)));
            assert!(!world.known(ravi).contains(&author(4)));
            assert_eq!(world.devices[visitor].engine.peers()[0].in_sync, Some(true));
        }
    }
}

#[test]
fn nearby_phone_relays_visitors_payment_to_bank() {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, [records(&world, 1, 1_000), records(&world, 2, 0)].concat());
    let (traveller, shop) = (phone(&mut world, 1, 1_000, SITAPUR), phone(&mut world, 2, 0, RAMPUR));
    let (carrier, stranger) = (phone(&mut world, 3, 1_000, RAMPUR), phone(&mut world, 4, 1_000, 3));
    let id = world.pay_at_stall(traveller, shop, 100);
    world.meet(shop, carrier, 5);
    world.meet(carrier, stranger, 5);
    assert_eq!((world.entries_stored(carrier), world.entries_stored(stranger)), (1, 1));
    // The stranger takes it to the bank, but not to yet another village.
    let further = phone(&mut world, 5, 1_000, 4);
    world.meet(stranger, further, 5);
    assert_eq!(world.entries_stored(further), 0);

    world.call_bank(carrier, gateway);
    assert_eq!(world.reported_to_bank(gateway), [id].into());
    let receipts =
        world.devices[gateway].store.items.keys().filter(|it| matches!(it, Key::Receipt(..)));
    assert_eq!(receipts.count(), 1);
    world.decide(gateway, 1, id, Outcome::Settled);
    world.pass(120);
    world.call_bank(carrier, gateway);
    world.meet(carrier, shop, 5);
    assert_eq!(world.word(shop, &id), "settled");
    // The visiting payer can get the payment's outcome from any phone in the shop's village.
    world.meet(traveller, carrier, 5);
    assert_eq!(world.word(traveller, &id), "settled");
}

#[test]
fn double_spend_is_detected_across_villages() {
    let mut world = World::new();
    let cheat = phone(&mut world, 1, 1_000, 3);
    let copy = world.add_copy(cheat);
    let (one, other) = (phone(&mut world, 2, 0, RAMPUR), phone(&mut world, 3, 0, SITAPUR));
    world.pay_at_stall(cheat, one, 1_000);
    world.pay_at_stall(copy, other, 1_000);
    world.meet(one, other, 60);
    assert!(world.holds_proof(one, &author(1)) && world.holds_proof(other, &author(1)));
}

#[test]
fn freeze_spreads_between_villages() {
    let mut world = World::new();
    let phones = [1, 2, 3].map(|seed| phone(&mut world, seed, 1_000, seed));
    world.connect(phones[0], phones[1], Over::Gossip);
    world.pass(5);
    world.publish(
        phones[0],
        [records(&world, 9, 1_000), vec![world.bank.freeze(author(9))]].concat(),
    );
    world.run();
    world.meet(phones[2], phones[1], 5);
    assert!(phones.iter().all(|it| world.devices[*it].engine.replica().alerts_len() == 1));
}

#[test]
fn changing_sync_group_takes_effect_without_reconnecting() {
    for mover in 0..2 {
        let mut world = World::new();
        let phones = [phone(&mut world, 1, 1_000, RAMPUR), phone(&mut world, 2, 1_000, SITAPUR)];
        world.connect(phones[0], phones[1], Over::Link);
        world.pass(60);
        assert_eq!(members(&world, phones[0]), [1].into());
        join(&mut world, phones[mover], [SITAPUR, RAMPUR][mover]);
        world.pass(60);
        assert!(digests_match(&world, phones[0], phones[1]));
        join(&mut world, phones[mover], 3);
        world.pass(60);
        world.publish(phones[0], records(&world, 5, 1_000));
        world.pass(300);
        assert_eq!(members(&world, phones[1]), [1, 2].into());
    }
}

#[test]
fn visitor_sync_cost_is_independent_of_village_size() {
    let bytes = [10, 300].map(|villagers| {
        let mut world = World::new();
        let (local, visitor) =
            (phone(&mut world, 1, 1_000, RAMPUR), phone(&mut world, 2, 1_000, SITAPUR));
        world.add_customers(local, 0..villagers, false);
        world.meet(visitor, local, 5);
        world.bytes
    });
    assert_eq!(bytes[0], bytes[1]);
}

#[test]
fn repeated_or_malformed_village_announcement_leaks_no_records() {
    for id in [&[SITAPUR; 8][..], &[RAMPUR; 7], &[]] {
        let mut world = World::new();
        let [local, neighbour] = [1, 2].map(|seed| phone(&mut world, seed, 1_000, RAMPUR));
        let visitor = phone(&mut world, 3, 1_000, SITAPUR);
        world.publish(local, records(&world, 4, 1_000));
        let link = world.connect(local, visitor, Over::Link);
        world.pass(5);
        for _ in 0..100 {
            world.input(local, Input::Message { link, bytes: [&[TAG_VILLAGE], id].concat() });
            world.run();
        }
        assert_eq!(world.devices[local].engine.peers().len(), usize::from(id.len() == 8));
        world.meet(local, neighbour, 60);
        assert!(digests_match(&world, local, neighbour));
        assert_eq!(members(&world, visitor), [3].into());
    }
}

#[test]
#[ignore = "long: 129 payers"]
fn cross_village_sync_continues_after_128_payers() {
    let mut world = World::new();
    let shop = phone(&mut world, 1, 0, RAMPUR);
    let (visitor, neighbour) = (phone(&mut world, 2, 0, SITAPUR), phone(&mut world, 3, 0, RAMPUR));
    for seed in 4..133 {
        let payer = phone(&mut world, seed, 1_000, 3);
        world.pay_at_stall(payer, shop, 100);
    }
    let is_counted = |world: &World| {
        world.mesh_status(shop).limits_reached.iter().any(|it| it.0 == "foreign_payers")
    };
    world.meet(shop, neighbour, 60);
    assert_eq!((world.entries_stored(neighbour), is_counted(&world)), (129, false));
    world.meet(shop, visitor, 60);
    assert_eq!((world.entries_stored(visitor), is_counted(&world)), (129, true));
}
