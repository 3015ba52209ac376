//! Tests of what a phone exchanges with its bank's gateway over mobile data.

use crate::bank::{author, sealing};
use crate::world::{Over, World};
use hundi_engine::control::UplinkDemand;
use hundi_engine::limits::VILLAGERS_MAX;
use hundi_engine::{Command, Control, ask};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::{Outcome, marked_lacking};
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::replica::Key;
use hundi_people::{Payee, Person};
use std::ops::Range;

const CARRIER: u8 = 1;
const SHOP: u8 = 2;
const PAYERS: Range<u8> = 10..30;

/// Creates a scenario in which each payer has paid the shop offline, and a relaying phone (the
/// carrier) has synced with the shop.
fn market() -> (World, [usize; 3], Vec<Hash>) {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    for seed in PAYERS.chain([CARRIER, SHOP]) {
        world.publish(gateway, world.records(seed, 1_000));
    }
    let (carrier, shop) = (world.add(CARRIER, 1_000), world.add(SHOP, 1_000));
    let pay = |seed| {
        let payer = world.add(seed, 1_000);
        let id = world.pay_at_stall(payer, shop, 100);
        world.meet(payer, shop, 1);
        id
    };
    let payments = PAYERS.map(pay).collect();
    world.meet(carrier, shop, 5);
    (world, [gateway, carrier, shop], payments)
}

fn set_budget(world: &mut World, device: usize, bytes_per_day: Option<u32>) {
    world.control(device, Control::Budget { bytes_per_day });
}

fn demand(world: &World, device: usize) -> Option<UplinkDemand> {
    world.devices[device].engine.uplink_demand(world.now())
}

#[test]
fn first_sync_cost_is_independent_of_bank_size() {
    let bytes = [10, 400].map(|customers| {
        let mut world = World::new();
        let gateway = world.add_filtering_gateway(1);
        world.add_customers(gateway, 0..customers, false);
        world.publish(gateway, world.records(1, 1_000));
        let phone = world.add(1, 0);
        let bytes = world.call_bank(phone, gateway);
        assert_eq!(world.balance(phone).in_parts.minor(), 1_000);
        assert_eq!(world.known(phone), [author(1)].into());
        bytes
    });
    assert_eq!(bytes[0], bytes[1]);
}

#[test]
fn relaying_phone_uploads_payments_and_brings_back_outcomes() {
    let (mut world, [gateway, carrier, shop], payments) = market();
    assert_eq!(demand(&world, carrier), Some(UplinkDemand::Others));
    world.call_bank(carrier, gateway);
    assert_eq!(world.reported_to_bank(gateway), payments.iter().copied().collect());
    assert_eq!(demand(&world, carrier), None);

    // The bank settles the payments after the link has closed, so the relaying phone must connect
    // again.
    for (seed, id) in PAYERS.zip(&payments) {
        world.decide(gateway, seed, *id, Outcome::Settled);
    }
    world.call_bank(carrier, gateway);
    world.meet(carrier, shop, 5);
    assert!(payments.iter().all(|id| world.word(shop, id) == "settled"));
}

#[test]
fn shop_promptly_acknowledges_notification_of_payment_it_already_holds() {
    for has_entry in [true, false] {
        let (mut world, [gateway, _, shop], payments) = market();
        let payer = author(PAYERS.start);
        let key = match has_entry {
            true => Key::Entry(payer, payments[0]),
            false => Key::Grant(payer, hundi_ledger::id::Serial::ENROLMENT),
        };
        let items = vec![world.devices[shop].store.items[&key].clone()];
        let link = world.connect_uplink(shop, gateway);
        world.pass(2);
        world.command(gateway, Command::Tell(ask::Tell { link, items }));
        world.pass(1);
        assert_eq!(world.devices[gateway].engine.peers()[0].told, 1);
    }
}

/// Creates a gateway, a payer and a shop. The payer's payment went straight to the bank and was
/// settled, so the shop has not seen it or signed a receipt.
fn settled_online() -> (World, [usize; 3], Hash) {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, world.records(CARRIER, 1_000));
    let (payer, shop) = (world.add(CARRIER, 1_000), world.add(SHOP, 1_000));
    let id = world.paid(payer, shop, 100);
    world.call_bank(payer, gateway);
    world.decide(gateway, CARRIER, id, Outcome::Settled);
    world.call_bank(payer, gateway);
    assert_eq!(world.word(payer, &id), "settled");
    (world, [gateway, payer, shop], id)
}

#[test]
fn settled_payment_is_not_uploaded_again() {
    let (mut world, [gateway, payer, _], _) = settled_online();
    world.publish(gateway, world.records(3, 1_000));
    let idle = world.add(3, 1_000);
    world.call_bank(idle, gateway);
    assert_eq!(world.call_bank(payer, gateway), world.call_bank(idle, gateway));
}

#[test]
fn payer_delivers_payment_to_payee_even_after_settlement() {
    let (mut world, [_, payer, shop], id) = settled_online();
    world.meet(payer, shop, 1);
    assert_eq!(world.word(shop, &id), "settled");
}

#[test]
fn payment_lost_by_bank_is_uploaded_again() {
    let (mut world, [_, payer, _], id) = settled_online();
    let restored = world.add_filtering_gateway(1);
    let lacking = world.bank.checkpoint_with(author(CARRIER), 2, Some((0, id)), &[], |it| {
        it.salt = marked_lacking(it.salt);
    });
    world.publish(restored, [world.records(CARRIER, 1_000), vec![lacking]].concat());
    world.call_bank(payer, restored);
    assert_eq!(world.reported_to_bank(restored), [id].into());
}

#[test]
fn large_backlog_uploads_over_several_sessions() {
    const COUNT: u32 = 600;
    let mut world = World::new();
    let (gateway, relay) = (world.add_filtering_gateway(1), world.add_relay());
    [gateway, relay].into_iter().for_each(|node| world.add_customers(node, 0..COUNT, false));
    let payment = |number: u32| {
        let seed = blake3::hash(&number.to_le_bytes()).into();
        let mut payer = Person::of_seed(world.bank.id(), sealing(1), seed);
        payer.pay(Payee::from(&payer), 1).item
    };
    world.publish(relay, (0..COUNT).map(payment).collect());
    world.call_bank(relay, gateway);
    assert_eq!(world.reported_to_bank(gateway).len(), COUNT as usize);
}

#[test]
fn already_uploaded_entries_do_not_consume_payer_quota() {
    let mut world = World::new();
    let (gateway, carrier) = (world.add_filtering_gateway(1), world.add_relay());
    let mut log = Log::new(author(3), Class::Money);
    let mut write = || world.write(3, &mut log, (Kind::PAYMENT, 1, 1), |_| vec![0; 3_900]);
    let (ids, entries): (Vec<Hash>, Vec<Vec<u8>>) = (0..8).map(|_| write()).unzip();
    world.publish(gateway, [world.records(3, 1_000), entries[..7].to_vec()].concat());
    world.publish(carrier, [world.records(3, 1_000), entries].concat());
    set_budget(&mut world, carrier, Some(700_000));
    world.call_bank(carrier, gateway);
    assert!(world.reported_to_bank(gateway).contains(&ids[7]));
}

#[test]
fn mobile_data_limit_delays_uploading_other_peoples_payments() {
    const BUDGET: u32 = 6_000;
    let (mut world, [gateway, carrier, _], payments) = market();
    set_budget(&mut world, carrier, Some(BUDGET));
    for _ in PAYERS {
        world.call_bank(carrier, gateway);
    }
    let (carried, status) = (world.reported_to_bank(gateway).len(), world.mesh_status(carrier));
    assert!((1..payments.len()).contains(&carried), "{carried}");
    assert!((BUDGET / 2..=BUDGET).contains(&status.carried_bytes), "{status:?}");
    assert!(status.payers_waiting > 0 && status.limits_reached[0].0 == "carry_budget");
    assert_eq!(demand(&world, carrier), None);

    world.crash(carrier);
    set_budget(&mut world, carrier, Some(BUDGET));
    assert_eq!(world.mesh_status(carrier).carried_bytes, status.carried_bytes);
    world.pass(86_400);
    assert_eq!(demand(&world, carrier), Some(UplinkDemand::Others));
    world.call_bank(carrier, gateway);
    assert!(world.reported_to_bank(gateway).len() > carried);
}

#[test]
fn zero_data_budget_still_uploads_own_payments() {
    let (mut world, [gateway, carrier, shop], payments) = market();
    set_budget(&mut world, carrier, Some(0));
    assert_eq!(demand(&world, carrier), None);
    assert_eq!(world.mesh_status(carrier).payers_waiting, payments.len());
    let payer = world.add(40, 1_000);
    world.publish(gateway, world.records(40, 1_000));
    let own = [world.pay_at_stall(carrier, shop, 50), world.pay_at_stall(payer, carrier, 60)];
    assert_eq!(demand(&world, carrier), Some(UplinkDemand::Own));
    world.call_bank(carrier, gateway);
    assert_eq!(world.reported_to_bank(gateway), own.into());
    assert_eq!(world.mesh_status(carrier).carried_bytes, 0);

    set_budget(&mut world, carrier, None);
    world.call_bank(carrier, gateway);
    assert_eq!(world.reported_to_bank(gateway).len(), payments.len() + own.len());
}

fn holds_grant(world: &World, device: usize, seed: u8, serial: u16) -> bool {
    world.devices[device].store.items.contains_key(&Key::Grant(author(seed), Serial(serial)))
}

#[test]
fn phone_reveals_nearby_peers_only_to_its_own_bank() {
    for is_uplink in [true, false] {
        let mut world = World::new();
        let gateway = world.add_filtering_gateway(1);
        world
            .publish(gateway, [world.records(CARRIER, 1_000), world.records(SHOP, 1_000)].concat());
        let (phone, neighbour) = (world.add(CARRIER, 1_000), world.add(SHOP, 0));
        // Set a mobile data budget and narrow the range of replicated author IDs. Otherwise the
        // phone would request updates from the gateway for every author that it knows, not only for
        // nearby peers.
        set_budget(&mut world, phone, Some(700_000));
        world.devices[phone].config.scope_bits = 1;
        world.crash(phone);
        world.meet(phone, neighbour, 5);
        match is_uplink {
            true => drop(world.call_bank(phone, gateway)),
            false => world.meet(phone, gateway, 60),
        }
        assert_eq!(holds_grant(&world, phone, SHOP, 1), is_uplink);
    }
}

#[test]
#[ignore = "long: fills every subscription slot"]
fn phone_tracking_many_authors_still_fetches_new_neighbours_grant() {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.publish(gateway, [world.records(CARRIER, 1_000), world.records(SHOP, 1_000)].concat());
    let (phone, neighbour) = (world.add(CARRIER, 1_000), world.add(SHOP, 0));
    world.add_customers(phone, 0..VILLAGERS_MAX as u32, false);
    world.connect_uplink(phone, gateway);
    world.pass(5);
    world.connect(phone, neighbour, Over::Link);
    world.pass(5);
    assert!(holds_grant(&world, phone, SHOP, 1));
    assert_eq!(world.mesh_status(phone).limits_reached, []);
}

#[test]
fn pending_payments_are_offered_to_bank_again_hourly() {
    let (mut world, [gateway, carrier, _], payments) = market();
    world.connect_uplink(carrier, gateway);
    world.pass(60);
    let mut bytes_in = |seconds| {
        let before = world.bytes;
        world.pass(seconds);
        world.bytes - before
    };
    let [idle, again] = [3_000, 3_000].map(&mut bytes_in);
    assert!(again > idle + 32 * payments.len(), "{idle} and {again} bytes");
}

#[test]
fn replaying_old_entry_does_not_leak_unrelated_bank_checkpoint() {
    for is_named in [true, false] {
        let mut world = World::new();
        let (gateway, carrier) = (world.add_filtering_gateway(1), world.add_relay());
        let mut log = Log::new(author(3), Class::Money);
        let (id, entry) = world.write(3, &mut log, (Kind::GRANT_REQUEST, 0, 0), |_| Vec::new());
        world.publish(carrier, [world.records(3, 0), vec![entry]].concat());
        world.pass(11 * 86_400);
        let names = Vec::from_iter(is_named.then_some((0, id, Outcome::Settled)));
        let checkpoint = world.bank.checkpoint(author(3), 1, Some((0, id)), &names);
        let bulletin = world.bank.bulletin(20_000, world.now());
        world.publish(gateway, [world.records(3, 0), vec![checkpoint, bulletin]].concat());
        world.call_bank(carrier, gateway);
        let has_outcome =
            world.devices[carrier].store.items.contains_key(&Key::Checkpoint(author(3)));
        assert_eq!(has_outcome, is_named);
    }
}
