//! Tests of how a gateway restricts the records that each peer receives, and routes payments
//! between banks.

use crate::bank::{ELSEWHERE, author};
use crate::world::{Over, World};
use hundi_engine::control::LinkRole;
use hundi_engine::{Config, Control};
use hundi_ledger::id::{BankNumber, Serial};
use hundi_ledger::replica::Key;
use hundi_ledger::sign::SecretKey;

pub const OTHERS: usize = 20;
/// Seed of the key with which the mock bank signs checkpoints and authenticates its gateways.
pub const SETTLE_SEED: u8 = 201;

/// Creates a gateway that holds the records of the customer with key seed 1 and of `OTHERS` further
/// customers, one of whom is frozen.
pub fn gateway_with_customers() -> (World, usize) {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.add_customers(gateway, 0..1, true);
    world.add_customers(gateway, 1..OTHERS as u32, false);
    world.publish(gateway, world.records(1, 1_000));
    (world, gateway)
}

#[test]
fn gateway_sends_no_other_customers_records() {
    for is_customer in [false, true] {
        let (mut world, gateway) = gateway_with_customers();
        let peer = if is_customer { world.add(1, 0) } else { world.add_relay() };
        world.connect(peer, gateway, Over::Gossip);
        world.pass(60);
        // This new customer's records must not leak through sync, pushes or gossip.
        world.add_customers(gateway, 100..101, false);
        world.pass(700);
        assert_eq!(world.known(peer).len(), 1 + usize::from(is_customer));
    }
}

#[test]
fn customer_that_announces_no_capabilities_is_filtered() {
    let (mut world, gateway) = gateway_with_customers();
    let customer = world.add(1, 0);
    world.devices[customer].withheld_flags = u8::MAX;
    world.connect(customer, gateway, Over::Link);
    world.pass(700);
    assert_eq!(world.known(customer).len(), 2, "itself and the frozen phone");
}

#[test]
fn requesting_wide_author_range_does_not_bypass_access_control() {
    let (mut world, gateway) = gateway_with_customers();
    let stranger = world.add_as(9, 0, Config { scope_bits: 1, ..Config::default() });
    world.connect(gateway, stranger, Over::Link);
    world.pass(60);
    assert_eq!(world.known(stranger).len(), 2, "itself and the frozen phone");
}

#[test]
fn second_gateway_must_authenticate_to_receive_all_records() {
    for is_genuine in [true, false] {
        let (mut world, gateway) = gateway_with_customers();
        let second = world.add_filtering_gateway(1);
        world.connect(second, gateway, Over::Gossip);
        world.pass(5);
        assert_eq!(world.known(second).len(), 1);
        let key = SecretKey::from_seed(&[if is_genuine { SETTLE_SEED } else { 66 }; 32]);
        let proofs = [gateway, second].map(|device| {
            let [(link, challenge)] = world.devices[device].engine.gateway_challenges()[..] else {
                panic!("one link awaits a proof");
            };
            let signature = key.sign(&challenge);
            (device, Control::ProveGateway { link, certificate: 1, signature })
        });
        proofs.into_iter().for_each(|(device, proof)| world.control(device, proof));
        world.pass(60);
        assert_eq!(world.known(second).len(), if is_genuine { OTHERS + 1 } else { 1 });
    }
}

#[test]
fn interbank_payment_reaches_only_its_payee() {
    let (mut world, gateway) = gateway_with_customers();
    let other = world.add_filtering_gateway(2);
    world.publish(other, [world.records(ELSEWHERE, 0), world.records(2, 0)].concat());
    let link = world.connect(gateway, other, Over::Gossip);
    for (device, bank) in [(gateway, 2), (other, 1)] {
        world.control(device, Control::Role { link, role: LinkRole::Gateway(BankNumber(bank)) });
    }
    let (payer, payee, bystander) = (world.add(1, 1_000), world.add(ELSEWHERE, 0), world.add(2, 0));
    for (device, gateway) in [(payer, gateway), (payee, other), (bystander, other)] {
        world.connect_uplink(device, gateway);
    }
    world.pass(60);
    let id = world.paid(payer, payee, 300);
    let entry = world.devices[gateway].store.items[&Key::Entry(author(1), id)].clone();
    world.control(gateway, Control::Deliver { payee: author(ELSEWHERE), entry });
    world.run();
    assert_eq!(world.word(payee, &id), "received");
    world.decide(gateway, 1, id, hundi_ledger::record::checkpoint::Outcome::Settled);
    world.pass(60);
    assert_eq!(world.word(payee, &id), "settled");
    assert!(!world.known(bystander).contains(&author(1)));
}

#[test]
fn interbank_payment_is_queued_until_recipient_connects() {
    let (mut world, gateway) = gateway_with_customers();
    let other = world.add_filtering_gateway(2);
    world.publish(other, world.records(ELSEWHERE, 0));
    let (payer, payee) = (world.add(1, 1_000), world.add(ELSEWHERE, 0));
    let id = world.paid(payer, payee, 300);
    world.call_bank(payer, gateway);
    let entry = world.devices[gateway].store.items[&Key::Entry(author(1), id)].clone();
    world.control(gateway, Control::Deliver { payee: author(ELSEWHERE), entry });

    let link = world.connect(gateway, other, Over::Gossip);
    world.pass(5);
    let [(_, challenge)] = world.devices[gateway].engine.gateway_challenges()[..] else {
        panic!("one link awaits a proof");
    };
    let signature = SecretKey::from_seed(&[SETTLE_SEED; 32]).sign(&challenge);
    world.control(gateway, Control::ProveGateway { link, certificate: 1, signature });
    world.control(gateway, Control::Role { link, role: LinkRole::Gateway(BankNumber(2)) });
    world.pass(1_800);
    world.call_bank(payee, other);
    assert_eq!(world.word(payee, &id), "received");
}

#[test]
fn gateway_sends_customer_grants_only_to_registered_hub() {
    let (mut world, gateway) = gateway_with_customers();
    let config = Config { is_box: true, ..Config::default() };
    let village_box = world.add_with(Some(200), config, Default::default());
    world.publish(village_box, world.records(1, 0));
    let link = world.connect(village_box, gateway, Over::Gossip);
    world.pass(60);
    let grant = Key::Grant(author(1), Serial(1));
    assert!(!world.devices[village_box].store.items.contains_key(&grant));
    assert_eq!(world.mesh_status(gateway).unknown_boxes, [(link, author(200))]);

    world.control(gateway, Control::Role { link, role: LinkRole::VillageBox });
    world.run();
    assert!(world.devices[village_box].store.items.contains_key(&grant));
    assert_eq!(world.known(village_box).len(), 2, "the villager and the frozen phone");
    assert_eq!(world.mesh_status(gateway).unknown_boxes, []);
}

#[test]
fn new_device_gets_first_grant_through_neighbour() {
    let (mut world, gateway) = gateway_with_customers();
    let (neighbour, newcomer) =
        (world.add(1, 1_000), world.add_with(Some(5), Config::default(), Default::default()));
    world.connect(newcomer, neighbour, Over::Link);
    world.connect_uplink(neighbour, gateway);
    world.pass(60);
    world.publish(gateway, world.records(5, 700));
    world.pass(60);
    assert_eq!(world.balance(newcomer).in_parts.minor(), 700);
}
