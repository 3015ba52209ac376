//! Tests of routing between the gateways of different banks, and of what each of them stores.

mod network;

use crate::bank::{ELSEWHERE, author};
use crate::world::Over;
use hundi_engine::{Control, Input};
use hundi_ledger::codec::{self, List};
use hundi_ledger::id::{BankNumber, Serial};
use hundi_ledger::record::certificate::{Certificate, EpochBound};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;
use hundi_ledger::replica::Key;
use hundi_ledger::sign::SecretKey;
use hundi_ledger::sync::TAG_ITEM;
use network::{MIDDLE, NORTH, PAYEE, PAYER, SOUTH, chain, unlinked};

const FLAG_GATEWAY: u8 = 1 << 2;
const FLAG_INTERBANK: u8 = 1 << 6;
const HOUR_S: u64 = 3_600;
const DAY_S: u64 = 24 * HOUR_S;
const TAG_INTERBANK: u8 = 28;

#[test]
fn internal_payments_do_not_reach_other_banks() {
    let mut world = unlinked();
    let shop = world.add(2, 0);
    world.publish(NORTH, world.records(2, 0));
    let id = world.pay_at_stall(PAYER, shop, 100);
    world.call_bank(shop, NORTH);
    world.link_chain();
    let before = world.bytes;
    world.add_customers(NORTH, 10..200, false);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(world.bytes, before);
    world.pass(300);
    assert!(world.bytes - before < 4_000, "sessions took {} bytes", world.bytes - before);
    assert_eq!([NORTH, MIDDLE, SOUTH].map(|it| world.known(it).len()), [202, 0, 1]);
    assert!(world.devices[MIDDLE].engine.peers().iter().all(|it| it.in_sync == Some(true)));
}

#[test]
fn payer_is_stored_until_its_payee_has_the_answer() {
    let mut world = chain();
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    let uplink = world.connect_uplink(PAYEE, SOUTH);
    world.run();
    world.assert_entry_and_receipt_arrived(id);
    world.pass(3 * HOUR_S);
    assert_eq!(world.entries_stored(SOUTH), 1);

    world.decide(NORTH, 1, id, Outcome::Settled);
    world.publish(NORTH, vec![world.grant(1, 2, 500)]);
    world.run();
    assert_eq!(world.word(PAYEE, &id), "settled");
    assert!(world.stores(PAYEE, Key::Grant(author(1), Serial(2))));
    world.cut(uplink);
    world.pass(3 * HOUR_S);
    assert_eq!([MIDDLE, SOUTH].map(|it| world.known(it).len()), [0, 1]);
    world.assert_entry_and_receipt_arrived(id);
}

#[test]
fn later_checkpoints_of_a_past_payer_stay_at_its_bank() {
    let mut world = chain();
    world.connect_uplink(PAYEE, SOUTH);
    let id = world.pay_remotely();
    world.assert_entry_and_receipt_arrived(id);
    for _ in 0..2 {
        world.decide(NORTH, 1, id, Outcome::Settled);
        world.pass(120);
    }
    assert_eq!(world.word(PAYEE, &id), "settled");
    world.decide(NORTH, 1, id, Outcome::Settled);
    assert_eq!(world.frames_in_flight(), 0);
}

#[test]
fn declining_payee_learns_of_return_after_subscription_ends() {
    let mut world = chain();
    world.control(PAYEE, Control::SuspendedBanks { banks: [BankNumber(1)].into() });
    world.connect_uplink(PAYEE, SOUTH);
    let id = world.pay_remotely();
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.pass(2 * HOUR_S);
    assert_eq!(world.view(PAYEE, &id).outcome, Some(Outcome::Settled));
    world.decide(NORTH, 1, id, Outcome::Returned);
    world.pass(600);
    assert_eq!(world.view(PAYEE, &id).outcome, Some(Outcome::Returned));
}

#[test]
fn connected_payee_hands_in_unknown_payer_without_a_session() {
    let mut world = chain();
    world.connect_uplink(PAYEE, SOUTH);
    world.pass(60);
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.assert_entry_and_receipt_arrived(id);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(world.word(PAYEE, &id), "settled");
}

#[test]
fn payee_learns_outcome_days_later() {
    for (days, is_kept) in [(2, true), (4, false)] {
        let mut world = chain();
        let id = world.pay_at_stall(PAYER, PAYEE, 300);
        world.call_bank(PAYEE, SOUTH);
        world.decide(NORTH, 1, id, Outcome::Settled);
        world.run();
        world.cut_all();
        world.pass(days * DAY_S);
        assert_eq!(world.known(SOUTH).contains(&author(1)), is_kept);
        if !is_kept {
            world.link_chain();
        }
        world.call_bank(PAYEE, SOUTH);
        assert_eq!(world.word(PAYEE, &id), "settled");
    }
}

#[test]
fn remote_payment_waits_for_route_and_payee() {
    let mut world = unlinked();
    let id = world.pay_remotely();
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.link_chain();
    world.cut_all();
    world.pass(2 * DAY_S);
    world.call_bank(PAYEE, SOUTH);
    assert_eq!(world.word(PAYEE, &id), "settled");
}

#[test]
fn entry_and_receipt_survive_partition_and_restart() {
    let mut world = chain();
    world.cut_all();
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.call_bank(PAYEE, SOUTH);
    world.restart_gateway(SOUTH);
    world.pass(DAY_S);
    world.link_chain();
    world.assert_entry_and_receipt_arrived(id);

    world.connect_uplink(PAYEE, SOUTH);
    world.restart_gateway(NORTH);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.link_peers(NORTH, MIDDLE);
    assert_eq!(world.word(PAYEE, &id), "settled");
    let mut rows = world.devices.iter().flat_map(|it| it.store.state.keys());
    assert!(!rows.any(|key| key.starts_with(b"author/~routed/")));
}

#[test]
fn receipt_lost_in_transit_takes_another_route() {
    let mut world = chain();
    let direct = world.link_peers(SOUTH, NORTH);
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.connect_uplink(PAYEE, SOUTH);
    while world.devices[SOUTH].engine.replica().receipts().count() == 0 {
        assert!(world.deliver_one());
    }
    world.cut(direct);
    assert!(world.known(MIDDLE).is_empty());
    world.pass(2);
    world.assert_entry_and_receipt_arrived(id);
}

#[test]
fn late_entry_and_its_author_are_kept_until_decided() {
    let mut world = chain();
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.call_bank(PAYEE, SOUTH);
    world.publish(NORTH, vec![world.bank.bulletin(2, world.now() + 9 * DAY_S as u32)]);
    world.pass(3 * HOUR_S);
    assert_eq!([MIDDLE, SOUTH].map(|it| world.entries_stored(it)), [1, 1]);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.run();
    world.now_ms += 3 * DAY_S * 1_000;
    world.pass(3 * HOUR_S);
    assert_eq!([MIDDLE, SOUTH].map(|it| world.known(it).len()), [0, 1]);
}

#[test]
fn freezes_proofs_and_revocations_cross() {
    let mut world = unlinked();
    world.add_customers(NORTH, 20..21, true);
    world.link_chain();
    world.add_customers(NORTH, 21..22, true);
    let (clone, shop) = (world.add_copy(PAYER), world.add(2, 0));
    for (payer, payee, gateway) in [(PAYER, shop, NORTH), (clone, PAYEE, SOUTH)] {
        world.pay_at_stall(payer, payee, 300);
        world.call_bank(payee, gateway);
    }
    world.pass(3 * HOUR_S);
    assert_eq!([NORTH, MIDDLE, SOUTH].map(|it| world.mesh_status(it).alerts), [3; 3]);
    assert!(world.holds_proof(SOUTH, &author(1)));

    let first = world.devices[NORTH].engine.replica().trust().of(BankNumber(1)).next().unwrap();
    let honours = List::new(vec![EpochBound { certificate: 1, epoch_last: 0 }]).unwrap();
    let second = Certificate { number: 2, honours, ..Certificate::clone(first) };
    let second = sign(&world.bank.id(), second, &SecretKey::from_seed(&[200; 32])).unwrap();
    world.publish(NORTH, vec![Item::Certificate(second.into_inner()).encode()]);
    world.run();
    assert!(!world.devices[SOUTH].engine.replica().is_certified(&author(1)));
}

#[test]
fn visitor_gets_its_grants_through_another_bank() {
    for is_direct in [true, false] {
        let mut world = chain();
        world.publish(NORTH, vec![world.grant(1, 2, 500)]);
        world.connect(PAYER, if is_direct { SOUTH } else { PAYEE }, Over::Link);
        world.connect_uplink(PAYEE, SOUTH);
        world.pass(5);
        assert!(world.stores(PAYER, Key::Grant(author(1), Serial(2))));
    }
}

#[test]
fn second_gateway_routes_through_the_first() {
    let mut world = chain();
    let second = world.add_filtering_gateway(2);
    world.link_peers(second, SOUTH);
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.connect_uplink(PAYEE, second);
    world.run();
    world.assert_entry_and_receipt_arrived(id);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(world.word(PAYEE, &id), "settled");
}

#[test]
fn replicated_authors_are_deleted_from_gateways_and_archive() {
    let mut world = chain();
    world.add_customers(SOUTH, 0..300, false);
    world.pass(600);
    let replicas = [world.add_filtering_gateway(2), world.add(ELSEWHERE, 0)];
    world.control(SOUTH, Control::Archives { authors: vec![author(ELSEWHERE)] });
    for replica in replicas {
        world.link_peers(SOUTH, replica);
        assert_eq!(world.known(replica).len(), 301);
    }
    world.pass(2 * HOUR_S);
    for device in replicas.into_iter().chain([SOUTH]) {
        assert_eq!(world.known(device), [author(ELSEWHERE)].into());
    }
}

#[test]
fn other_bank_gets_no_customers_whatever_it_announces() {
    for withheld_flags in [FLAG_INTERBANK, FLAG_GATEWAY | FLAG_INTERBANK, u8::MAX] {
        let mut world = unlinked();
        world.devices[MIDDLE].withheld_flags = withheld_flags;
        world.link_peers(NORTH, MIDDLE);
        world.link_peers(MIDDLE, NORTH);
        world.pass(700);
        assert_eq!(world.known(MIDDLE), [].into(), "{withheld_flags}");
    }
}

#[test]
fn routing_messages_need_a_gateway_proof() {
    let mut world = unlinked();
    world.publish(PAYEE, world.records(1, 1_000));
    world.control(SOUTH, Control::Archives { authors: vec![author(ELSEWHERE)] });
    let subscribe = codec::encode(&(
        TAG_INTERBANK,
        1_u8,
        author(1),
        2_u8,
        List::<u16, 65>::default(),
        None::<u8>,
    ));
    let evicted =
        codec::encode(&(TAG_INTERBANK, 4_u8, List::<_, 128>::new(vec![author(1)]).unwrap()));
    for is_proved in [false, true] {
        for (to, bytes) in [(NORTH, &subscribe), (PAYEE, &evicted)] {
            let link = match is_proved {
                true => world.link_peers(SOUTH, to),
                false => world.connect(MIDDLE, to, Over::Link),
            };
            world.run();
            world.input(to, Input::Message { link, bytes: bytes.clone() });
            let has_obeyed = world.frames_in_flight() > 0 || !world.known(to).contains(&author(1));
            assert_eq!(has_obeyed, is_proved);
        }
    }
}

#[test]
fn repeated_decided_entry_is_rate_limited_and_counted() {
    let mut world = chain();
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    let entry = &world.devices[PAYER].store.items[&Key::Entry(author(1), id)];
    let bytes = [&[TAG_ITEM], &entry[..]].concat();
    world.decide(NORTH, 1, id, Outcome::Settled);
    let link = world.connect_uplink(PAYEE, SOUTH);
    world.pass(5);
    for _ in 0..1_030 {
        world.input(SOUTH, Input::Message { link, bytes: bytes.clone() });
    }
    assert_eq!(world.mesh_status(SOUTH).limits_reached, [("interbank_requests", 6)]);
}

#[test]
fn late_payment_reaches_the_payers_bank_through_others() {
    let mut world = unlinked();
    let id = world.pay_at_stall(PAYER, PAYEE, 300);
    world.now_ms += 45 * DAY_S * 1_000;
    world.publish(NORTH, vec![world.bank.bulletin(2, world.now())]);
    world.link_chain();
    world.connect_uplink(PAYEE, SOUTH);
    world.pass(5);
    world.assert_entry_and_receipt_arrived(id);
    world.decide(NORTH, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(world.word(PAYEE, &id), "settled");
}
