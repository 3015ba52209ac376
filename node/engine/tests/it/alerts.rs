//! Tests that a shop receives the bank's whole list of frozen keys, however long the list is.

use crate::bank::{START, author};
use crate::world::World;
use hundi_engine::Config;

/// Number of frozen keys in these tests: more than set reconciliation can decode.
const FROZEN: u32 = 1_100;

fn add_web_wallet(world: &mut World, seed: u8) -> usize {
    world.add_as(seed, 0, Config { scope_bits: 64, ..Config::default() })
}

fn bank_with_freezes(frozen: u32) -> (World, usize) {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    world.add_customers(gateway, 0..frozen, true);
    world.publish(gateway, world.records(1, 0));
    (world, gateway)
}

#[test]
#[ignore = "long: a large freeze list"]
fn freeze_list_syncs_fully_once_then_incrementally() {
    let (mut world, gateway) = bank_with_freezes(FROZEN);
    let shop = add_web_wallet(&mut world, 1);
    assert_eq!(world.mesh_status(shop).alerts_as_of, None);
    world.call_bank(shop, gateway);
    let status = world.mesh_status(shop);
    assert_eq!((status.alerts, status.alerts_as_of), (FROZEN as usize, Some(START + 100)));
    assert_eq!(status.limits_reached, []);

    let unchanged = world.call_bank(shop, gateway);
    assert!(unchanged < 1_000, "{unchanged} bytes");
    world.add_customers(gateway, FROZEN..FROZEN + 1, true);
    let one_more = world.call_bank(shop, gateway);
    assert!(one_more < 4_000, "{one_more} bytes");

    world.crash(shop);
    let status = world.mesh_status(shop);
    assert_eq!((status.alerts, status.alerts_as_of), (FROZEN as usize + 1, Some(START + 100)));
}

#[test]
fn freeze_relayed_by_neighbour_blocks_stolen_phone() {
    let (mut world, gateway) = bank_with_freezes(FROZEN);
    let (neighbour, shop, thief) =
        (world.add(1, 0), add_web_wallet(&mut world, 2), world.add(3, 900));
    world.publish(gateway, [world.records(3, 900), vec![world.bank.freeze(author(3))]].concat());
    world.call_bank(neighbour, gateway);
    world.meet(neighbour, shop, 5);
    assert_eq!(world.mesh_status(shop).alerts, FROZEN as usize + 1);
    let payment = world.offer_at_stall(thief, shop, 500);
    assert_eq!(world.word(shop, &payment), "refused");
}

#[test]
fn freeze_reaches_connected_shop_and_expires_with_grant() {
    let (mut world, gateway) = bank_with_freezes(0);
    let shop = add_web_wallet(&mut world, 1);
    let link = world.connect_uplink(shop, gateway);
    world.run();
    world.add_customers(gateway, 0..1, true);
    world.run();
    assert_eq!(world.mesh_status(shop).alerts, 1);

    world.cut(link);
    world.pass(9 * 86_400);
    world.publish(gateway, vec![world.bank.bulletin(2, world.now())]);
    let newcomer = add_web_wallet(&mut world, 2);
    for device in [shop, newcomer] {
        world.call_bank(device, gateway);
        assert_eq!(world.mesh_status(device).alerts, 0);
        assert_eq!(world.mesh_status(device).alerts_as_of, Some(START + 100 + 9 * 86_400));
    }
    assert_eq!(world.known(newcomer), [author(2)].into());
}
