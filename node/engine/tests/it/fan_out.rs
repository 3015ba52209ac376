//! Tests of a gateway with more connected phones than it can fully sync with. The extra phones stay
//! connected in the background, and each receives only the records relevant to it.

use crate::bank::author;
use crate::world::{Over, World};
use hundi_engine::limits::CROWD_STRANGERS_MAX;
use hundi_engine::{Config, Input, LinkId, LinkKind};
use hundi_ledger::record::checkpoint::Outcome;

const FRONT: usize = 2;

/// Creates a gateway and connects `phones` phones in turn, with seeds from 1.
fn gateway_with_phones(phones: u8, crowd: usize) -> (World, usize, Vec<usize>) {
    let mut world = World::new();
    let gateway =
        world.add_relay_with(Config { intake: true, links: FRONT, crowd, ..Config::default() });
    let come = |seed| {
        world.publish(gateway, world.records(seed, 10_000));
        let phone = world.add_as(seed, 10_000, Config { scope_bits: 64, ..Config::default() });
        world.connect(phone, gateway, Over::Bank);
        world.run();
        phone
    };
    let phones = (1..=phones).map(come).collect();
    (world, gateway, phones)
}

fn connected(world: &World, gateway: usize) -> Vec<u8> {
    let peers = world.devices[gateway].engine.peers();
    (1..=u8::MAX).filter(|seed| peers.iter().any(|it| it.author == Some(author(*seed)))).collect()
}

#[test]
fn payment_cost_is_independent_of_phone_count() {
    let sent = [4, 40].map(|count| {
        let (mut world, gateway, phones) = gateway_with_phones(count, 100);
        assert_eq!(connected(&world, gateway).len(), usize::from(count));
        let before = world.devices[gateway].sends;
        let id = world.pay_at_stall(phones[0], phones[1], 100);
        assert!(world.reported_to_bank(gateway).contains(&id));
        world.devices[gateway].sends - before
    });
    assert_eq!(sent[0], sent[1]);
}

#[test]
fn idle_phone_still_receives_records_that_concern_it() {
    let (mut world, gateway, phones) = gateway_with_phones(8, 100);
    let id = world.pay_at_stall(phones[0], phones[1], 100);
    // Payments by other phones take the gateway's two full-sync slots, so the first payer's link
    // moves to the background.
    world.pay_at_stall(phones[4], phones[5], 100);
    world.pay_at_stall(phones[6], phones[7], 100);
    world.decide(gateway, 1, id, Outcome::Settled);
    world.publish(gateway, vec![world.bank.freeze(author(3))]);
    world.run();
    assert_eq!(world.word(phones[0], &id), "settled");
    assert!(world.devices[phones[2]].engine.replica().is_frozen(&author(3)));
}

#[test]
fn eviction_prefers_unauthenticated_then_oldest_links() {
    let stranger = |world: &mut World, gateway, number| {
        let (link, kind) = (LinkId(1_000_000 + number), LinkKind::Bank);
        world.input(
            gateway,
            Input::LinkUp { link, handshake_hash: [1; 32], initiator: false, kind },
        );
    };
    let (mut world, gateway, _) = gateway_with_phones(6, 3);
    assert_eq!(connected(&world, gateway), [2, 3, 4, 5, 6]);
    (0..50).for_each(|number| stranger(&mut world, gateway, number));
    assert_eq!(
        connected(&world, gateway),
        [4, 5, 6],
        "they take the places in front, and no others"
    );

    let (mut world, gateway, _) = gateway_with_phones(6, 10_000);
    (0..2 * CROWD_STRANGERS_MAX as u64).for_each(|number| stranger(&mut world, gateway, number));
    assert_eq!(world.devices[gateway].engine.peers().len(), 6 + FRONT + CROWD_STRANGERS_MAX);
}
