//! Tests of the deletion of expired receipts, inactive authors and grants, and of eviction from a
//! node that holds too many authors.

use crate::bank::{ELSEWHERE, START, author};
use crate::boundary::{RAMPUR, join, phone, records};
use crate::world::{Over, World};
use hundi_engine::limits::VILLAGERS_MAX;
use hundi_engine::{Command, Control, ask};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::replica::Key;

const DAY: u64 = 86_400;
const SHOP: u8 = 2;

fn receipts(world: &World, device: usize) -> usize {
    world.devices[device].store.items.keys().filter(|it| matches!(it, Key::Receipt(..))).count()
}

/// Advances time by `days`. After each day, `device` receives a bank-signed timestamp (bulletin)
/// and, if `is_connected`, a new bank checkpoint.
fn pass_days(world: &mut World, days: u64, device: usize, is_connected: bool) {
    for _ in 0..days {
        world.pass(DAY);
        let number = 2 + (world.now() - START) / 60;
        let checkpoint = is_connected.then(|| world.bank.checkpoint(author(1), number, None, &[]));
        let items = [world.bank.bulletin(number, world.now())].into_iter().chain(checkpoint);
        world.publish(device, items.collect());
        world.pass(1);
    }
}

/// Creates two relaying phones that hold a shop's receipt for a settled payment. The shop has no
/// spending grant, so the phones keep its records only temporarily.
fn market(village: u8) -> (World, [usize; 2]) {
    let mut world = World::new();
    let [payer, shop, one, other] = [(1, 1_000), (SHOP, 0), (3, 1_000), (4, 1_000)]
        .map(|(seed, limit)| phone(&mut world, seed, limit, village));
    let id = world.pay_at_stall(payer, shop, 100);
    for carrier in [one, other] {
        world.meet(shop, carrier, 5);
        world.decide(carrier, 1, id, Outcome::Settled);
        assert_eq!(receipts(&world, carrier), 1);
    }
    (world, [one, other])
}

#[test]
fn expired_receipt_and_inactive_author_stay_deleted_after_restart() {
    let (mut world, [carrier, neighbour]) = market(RAMPUR);
    pass_days(&mut world, 3, carrier, true);
    assert_eq!(receipts(&world, carrier), 1);
    pass_days(&mut world, 2, carrier, true);
    assert_eq!(receipts(&world, carrier), 0);
    assert!(!world.known(carrier).contains(&author(SHOP)));

    world.crash(carrier);
    join(&mut world, carrier, RAMPUR);
    world.meet(carrier, neighbour, 60);
    assert_eq!((receipts(&world, carrier), receipts(&world, neighbour)), (0, 1));
    assert!(!world.known(carrier).contains(&author(SHOP)));

    pass_days(&mut world, 13, carrier, true);
    assert_eq!(world.devices[carrier].engine.replica().tombstones().len(), 0);
    assert!(
        !world.devices[carrier]
            .store
            .state
            .keys()
            .any(|key| key.starts_with(b"author/~tombstones/"))
    );
}

#[test]
fn cleanup_during_notification_keeps_its_payer() {
    const PAYER: u8 = 5;
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, records(&world, SHOP, 0));
    let (payer, shop) = (phone(&mut world, PAYER, 1_000, 0), phone(&mut world, SHOP, 0, RAMPUR));
    let id = world.paid(payer, shop, 100);
    // The shop has known the payer for so long that the next checkpoint would delete her.
    let enrolment = records(&world, PAYER, 0).remove(1);
    world.publish(shop, vec![enrolment.clone()]);
    pass_days(&mut world, 1, shop, true);
    pass_days(&mut world, 5, shop, false);

    let link = world.connect_uplink(shop, gateway);
    world.pass(2);
    let settled = [(0, id, Outcome::Settled)];
    let checkpoint = world.bank.checkpoint(author(PAYER), 1, Some((0, id)), &settled);
    let entry = world.devices[payer].store.items[&Key::entry(author(PAYER), id)].clone();
    for items in [vec![enrolment, checkpoint], vec![entry]] {
        world.command(gateway, Command::Tell(ask::Tell { link, items }));
        world.pass(5);
    }
    assert_eq!(world.word(shop, &id), "settled");
}

#[test]
fn only_village_members_expire_receipts_using_bank_time() {
    let (mut world, [carrier, _]) = market(0);
    pass_days(&mut world, 5, carrier, true);
    assert_eq!(receipts(&world, carrier), 1);

    let (mut world, [carrier, _]) = market(RAMPUR);
    pass_days(&mut world, 1, carrier, true);
    world.pass(400 * DAY);
    world.crash(carrier);
    join(&mut world, carrier, RAMPUR);
    world.pass(60);
    assert_eq!(receipts(&world, carrier), 1);
}

#[test]
fn clock_of_another_bank_does_not_expire_receipts() {
    let (mut world, [carrier, _]) = market(RAMPUR);
    pass_days(&mut world, 1, carrier, true);
    let (other, ahead) = (author(ELSEWHERE).bank, world.now() + 50 * DAY as u32);
    let items = vec![world.bank.certificate_of(other), world.bank.bulletin_of(other, 1, ahead)];
    world.publish(carrier, items);
    assert_eq!(world.devices[carrier].engine.replica().bank_time(other), ahead);
    pass_days(&mut world, 2, carrier, true);
    assert_eq!(receipts(&world, carrier), 1);
    pass_days(&mut world, 2, carrier, true);
    assert_eq!(receipts(&world, carrier), 0);
}

#[test]
fn phone_keeps_old_receipt_while_cut_off_from_bank() {
    let (mut world, [carrier, _]) = market(RAMPUR);
    pass_days(&mut world, 3, carrier, false);
    world.crash(carrier);
    join(&mut world, carrier, RAMPUR);
    pass_days(&mut world, 3, carrier, false);
    pass_days(&mut world, 1, carrier, true);
    assert_eq!(receipts(&world, carrier), 1);
    pass_days(&mut world, 4, carrier, true);
    assert_eq!(receipts(&world, carrier), 0);
}

#[test]
fn gateway_queues_receipt_for_bank_then_expires_it() {
    let (mut world, [carrier, _]) = market(RAMPUR);
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, records(&world, SHOP, 0));
    let restart = |world: &mut World| {
        world.crash(gateway);
        world.control(gateway, Control::Filter { bank: author(1).bank });
        world.control(gateway, Control::KeepOutbox);
        let device = &world.devices[gateway];
        let mut keys = device.engine.unsubmitted_keys(&device.store);
        keys.retain(|key| matches!(key, Key::Receipt(..)));
        keys
    };
    assert_eq!(restart(&mut world), []);
    world.call_bank(carrier, gateway);
    let done = restart(&mut world);
    assert_eq!(done.len(), 1);
    world.control(gateway, Control::Submitted { done, deferred: Vec::new() });
    assert_eq!(restart(&mut world), []);

    pass_days(&mut world, 29, gateway, true);
    assert_eq!(receipts(&world, gateway), 1);
    pass_days(&mut world, 7, gateway, true);
    assert_eq!(receipts(&world, gateway), 0);
}

#[test]
fn shop_stops_receiving_visiting_payers_grants_after_one_day() {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, [records(&world, 1, 1_000), records(&world, SHOP, 0)].concat());
    let (visitor, shop) = (phone(&mut world, 1, 1_000, 9), phone(&mut world, SHOP, 0, RAMPUR));
    let id = world.pay_at_stall(visitor, shop, 100);
    world.connect_uplink(shop, gateway);
    world.pass(5);
    world.decide(gateway, 1, id, Outcome::Settled);
    for (serial, hours, arrives) in [(2, 1, true), (3, 25, false)] {
        world.pass(hours * 3_600);
        world.publish(gateway, vec![world.grant(1, serial, 1_000)]);
        world.run();
        let key = Key::Grant(author(1), hundi_ledger::id::Serial(serial));
        assert_eq!(world.devices[shop].store.items.contains_key(&key), arrives);
    }
}

#[test]
fn deletion_of_expired_grants_resumes_after_restart() {
    const CUSTOMERS: usize = 600;
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.add_customers(gateway, 0..CUSTOMERS as u32, false);
    let grants =
        |world: &World| world.devices[gateway].store.items.keys().filter_map(Key::author).count();
    world.pass(9 * DAY);
    world.publish(gateway, vec![world.bank.bulletin(2, world.now())]);
    assert!((CUSTOMERS + 1..2 * CUSTOMERS).contains(&grants(&world)));
    let device = &mut world.devices[gateway];
    let opening = device.store.opening(&world.bank, None, &device.config).unwrap();
    assert!(
        opening.finish(device.config.clone(), None, &device.store).unwrap().replica().is_lapsing()
    );
    world.pass(1);
    assert_eq!(grants(&world), CUSTOMERS);
}

#[test]
#[ignore = "long: a full village"]
fn node_at_author_limit_evicts_only_idle_authors() {
    let mut world = World::new();
    let [payer, shop, carrier] = [1, SHOP, 3].map(|seed| phone(&mut world, seed, 1_000, RAMPUR));
    world.pay_at_stall(payer, shop, 100);
    world.add_customers(carrier, 0..VILLAGERS_MAX as u32 + 50, false);
    world.connect(carrier, shop, Over::Link);
    world.pass(10);
    for device in [shop, carrier] {
        assert_eq!(world.devices[device].engine.replica().authors().len(), VILLAGERS_MAX);
        assert_eq!(world.entries_stored(device), 1);
        assert!(
            world.mesh_status(device).limits_reached.iter().any(|it| it.0 == "village_authors")
        );
    }
}
