//! Tests that only a payment's payer and payee learn each other's verified names.

use crate::bank::{author, sealing};
use crate::world::{Over, World};
use hundi_engine::{Config, Control};
use hundi_ledger::codec::Text;

const NAME: &str = "Asha Devi";

fn card(world: &World, seed: u8) -> Vec<u8> {
    let grant = world.bank.grant(author(seed), sealing(seed), 0, 0);
    world.bank.granted(grant.card(1, 1, Some(Text::new(NAME).unwrap())))
}

fn stores_name(world: &World, device: usize) -> bool {
    let store = &world.devices[device].store;
    let mut values = store.items.values().chain(store.state.values());
    values.any(|bytes| bytes.windows(NAME.len()).any(|it| it == NAME.as_bytes()))
}

#[test]
fn payer_name_reaches_only_payee() {
    let mut world = World::new();
    let (payer, payee, neighbour) = (world.add(1, 1_000), world.add(2, 0), world.add(3, 0));
    let relay = world.add_relay();
    world.publish(payer, vec![card(&world, 1)]);
    for (a, b) in [(payer, payee), (payer, neighbour), (payee, neighbour), (payee, relay)] {
        world.connect(a, b, Over::Gossip);
    }
    world.pass(5);
    assert!(!stores_name(&world, payee));
    let id = world.paid(payer, payee, 100);
    world.pass(600);
    world.assert_converged();
    world.crash(payee);
    assert_eq!(world.view(payee, &id).name.as_deref(), Some(NAME));
    assert!(!stores_name(&world, neighbour) && !stores_name(&world, relay));
}

#[test]
fn payee_name_is_sent_only_on_acceptance() {
    for is_frozen in [false, true] {
        let mut world = World::new();
        let (payer, payee) = (world.add(1, 1_000), world.add(2, 0));
        world.publish(payee, vec![card(&world, 2)]);
        let request = world.request(payee, 100);
        let id = world.pay(payer, &request);
        if is_frozen {
            world.publish(
                payee,
                [world.records(1, 1_000), vec![world.bank.freeze(author(1))]].concat(),
            );
        }
        world.connect(payer, payee, Over::Link);
        world.pass(5);
        assert_eq!(world.view(payer, &id).name.as_deref(), (!is_frozen).then_some(NAME));
    }
}

#[test]
fn hub_forwards_payer_name_encrypted() {
    let mut world = World::new();
    let village_box = world.add_as(200, 0, Config { is_box: true, ..Config::default() });
    let [payer, payee] = [1, 2].map(|seed| {
        world.publish(village_box, world.records(seed, 1_000));
        let page = world.add_as(seed, 1_000, Config { scope_bits: 64, ..Config::default() });
        world.connect(page, village_box, Over::Post);
        page
    });
    world.publish(payer, vec![card(&world, 1)]);
    world.run();
    let id = world.paid(payer, payee, 100);
    world.pass(5);
    assert_eq!(world.view(payee, &id).name.as_deref(), Some(NAME));
    assert!(!stores_name(&world, village_box));
}

#[test]
fn erasing_customer_data_deletes_grant_containing_their_name() {
    let mut world = World::new();
    let gateway = world.add_gateway();
    let mut grant = world.bank.grant(author(1), sealing(1), 1, 100);
    grant.display_name = Some(Text::new(NAME).unwrap());
    let records = [world.records(1, 0), vec![world.bank.granted(grant)]].concat();
    let archive = world.add_relay();
    [gateway, archive].into_iter().for_each(|node| world.publish(node, records.clone()));
    assert!(stores_name(&world, gateway));
    world.control(gateway, Control::ForgetNames { authors: vec![author(1)] });
    world.meet(archive, gateway, 60);
    assert!(!stores_name(&world, gateway));
    assert_eq!(world.known(gateway), [author(1)].into());
}

#[test]
fn data_erasure_keeps_freeze_in_effect() {
    let mut world = World::new();
    let gateway = world.add_gateway();
    let mut grant = world.bank.grant(author(1), sealing(1), 1, 100);
    grant.display_name = Some(Text::new(NAME).unwrap());
    let alert = vec![world.bank.granted(grant), world.bank.freeze(author(1))];
    world.publish(gateway, [world.records(1, 0), alert].concat());
    world.control(gateway, Control::ForgetNames { authors: vec![author(1)] });
    assert_eq!(world.mesh_status(gateway).alerts, 1);
}
