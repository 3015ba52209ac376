//! Tests of a village hub (box), which stores and forwards payments for web wallets and for phones
//! that carry data to the bank. The hub starts with every author's records and each wallet with
//! only its own, so a wallet depends on the hub to find its payments.

use crate::bank::author;
use crate::device::Store;
use crate::world::{Over, World};
use hundi_engine::limits::{LETTERS_TO_WHOMEVER_MAX, LINKS_MAX};
use hundi_engine::parcel::{self, Parcel, ParcelSubjects};
use hundi_engine::{Config, Input, LinkId, ask};
use hundi_ledger::id::Hash;
use hundi_ledger::mail::is_mail;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::ops::RangeInclusive;
use std::path::Path;

const LIMIT: u64 = 100_000;
/// Device index of the village hub. The wallets follow it, so each wallet's index equals its key
/// seed.
const BOX: usize = 0;
const PAYER: usize = 1;
const PAYEE: usize = 2;
const THIRD: usize = 3;

pub fn village(people: u8) -> World {
    let mut world = World::new();
    add_box(&mut world, 200, 1..=people);
    for seed in 1..=people {
        world.add_as(seed, LIMIT, Config { scope_bits: 64, links: 8, ..Config::default() });
    }
    world
}

fn add_box(world: &mut World, seed: u8, knows: RangeInclusive<u8>) -> usize {
    let added =
        world.add_as(seed, 0, Config { is_box: true, links: LINKS_MAX, ..Config::default() });
    knows.for_each(|seed| world.publish(added, world.records(seed, LIMIT)));
    added
}

pub fn connect_to_box(world: &mut World, page: usize) -> LinkId {
    let link = world.connect(page, BOX, Over::Post);
    world.run();
    link
}

/// Connects a wallet to the hub, syncs and disconnects. Returns the bytes transferred.
pub fn visit_box(world: &mut World, page: usize) -> usize {
    let before = world.bytes;
    let link = connect_to_box(world, page);
    world.cut(link);
    world.bytes - before
}

fn payment_states(world: &World, id: &Hash) -> [&'static str; 2] {
    [PAYER, PAYEE].map(|it| {
        let held = &world.devices[it];
        held.engine.payment(id, &held.store).map_or("unheard", |view| view.state.word())
    })
}

fn letters(world: &World) -> usize {
    world.devices[BOX].store.state.keys().filter(|key| key.starts_with(b"letter/")).count()
}

/// Connects the phone `courier` to the hub and delivers the bank's `answers`. Returns the bundle of
/// records that the hub gives the phone to carry to the bank.
pub fn exchange_parcel(world: &mut World, courier: usize, answers: Vec<Vec<u8>>) -> Parcel {
    let link = connect_to_box(world, courier);
    for bytes in parcel::leave(answers, parcel::FIRST_PART) {
        world.input(BOX, Input::Message { link, bytes });
    }
    world.run();
    world.cut(link);
    world.parcel.take().unwrap()
}

/// Returns how many of `items` are log entries, receipts and other records, in that order.
fn count_kinds(world: &World, items: &[Vec<u8>]) -> [usize; 3] {
    items.iter().filter(|it| !is_mail(it)).fold([0; 3], |mut counts, item| {
        counts[match Item::decode(&world.bank.id(), item).unwrap() {
            Item::Entry(_) => 0,
            Item::Receipt(_) => 1,
            _ => 2,
        }] += 1;
        counts
    })
}

#[test]
fn payment_through_hub_is_invisible_to_other_wallets() {
    let mut world = village(3);
    for page in [PAYER, PAYEE, THIRD] {
        connect_to_box(&mut world, page);
    }
    let before = world.devices[THIRD].store.clone();
    let id = world.paid(PAYER, PAYEE, 300);
    assert_eq!(payment_states(&world, &id), ["received"; 2]);
    world.decide(BOX, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(payment_states(&world, &id), ["settled"; 2]);
    assert_eq!(letters(&world), 0);
    world.pass(300);
    assert_eq!(world.devices[THIRD].store, before);
}

#[test]
fn mailbox_delivers_asynchronously_across_restarts() {
    let mut world = village(2);
    let id = world.paid(PAYER, PAYEE, 300);
    let mut visit = |page| {
        visit_box(&mut world, page);
        world.crash(BOX);
        payment_states(&world, &id)
    };
    assert_eq!(visit(PAYER), ["signed", "unheard"]);
    assert_eq!(visit(PAYEE), ["signed", "received"]);
    assert_eq!(visit(PAYER), ["received"; 2]);
    world.decide(BOX, 1, id, Outcome::Settled);
    visit_box(&mut world, PAYER);
    visit_box(&mut world, PAYEE);
    assert_eq!(payment_states(&world, &id), ["settled"; 2]);
}

#[test]
fn offline_payee_gets_settled_payment_from_hub() {
    let mut world = village(2);
    let id = world.paid(PAYER, PAYEE, 300);
    visit_box(&mut world, PAYER);
    world.decide(BOX, 1, id, Outcome::Settled);
    world.crash(BOX);
    assert_eq!(world.devices[BOX].engine.letters_waiting(), 1);
    visit_box(&mut world, PAYEE);
    assert_eq!(payment_states(&world, &id)[1], "settled");
    assert_eq!(world.devices[BOX].engine.letters_waiting(), 0);
}

#[test]
fn other_users_payments_do_not_increase_wallet_sync_traffic() {
    let cost = |others: usize| {
        let mut world = village(22);
        let links: Vec<LinkId> = (3..=12).map(|page| connect_to_box(&mut world, page)).collect();
        for at in 0..others {
            // Half of the payees are connected, and half are offline.
            world.paid(3 + at % 10, 3 + (at + 1) % 10 + 10 * (at % 2), 100);
        }
        links.into_iter().for_each(|link| world.cut(link));
        let id = world.paid(PAYER, PAYEE, 300);
        visit_box(&mut world, PAYER);
        let bytes = visit_box(&mut world, PAYEE);
        assert_eq!(payment_states(&world, &id)[1], "received");
        bytes
    };
    let (alone, among_many) = (cost(0), cost(100));
    assert!(among_many <= alone + 64, "{alone} bytes alone, {among_many} beside 100 payments");
}

#[test]
fn hub_serves_64_wallets_without_broadcasting() {
    let mut world = village(64);
    for page in 1..=64 {
        connect_to_box(&mut world, page);
    }
    for payer in 1..=64 {
        let (payee, before) = (payer % 64 + 1, world.delivered);
        let id = world.paid(payer, payee, 100);
        assert_eq!([world.word(payer, &id), world.word(payee, &id)], ["received"; 2]);
        assert!(world.delivered - before < 16, "nobody else is told");
    }
}

#[test]
fn payment_between_hubs_uses_backward_compatible_messages() {
    for over in [Over::Link, Over::Gossip] {
        let mut world = village(2);
        let other = add_box(&mut world, 201, 1..=2);
        world.connect(BOX, other, over);
        world.connect(PAYEE, other, Over::Post);
        connect_to_box(&mut world, PAYER);
        let id = world.paid(PAYER, PAYEE, 300);
        assert_eq!(payment_states(&world, &id), ["received"; 2]);
        world.decide(BOX, 1, id, Outcome::Settled);
        world.run();
        assert_eq!(payment_states(&world, &id), ["settled"; 2]);
    }
}

#[test]
fn web_wallets_exchange_payments_with_hub_and_standalone_node() {
    let mut world = village(2);
    let device = world.add(9, LIMIT);
    world.publish(BOX, world.records(200, LIMIT));
    world.connect(device, BOX, Over::Gossip);
    connect_to_box(&mut world, PAYER);
    connect_to_box(&mut world, PAYEE);
    for (payer, payee) in [(device, PAYER), (PAYER, device), (BOX, PAYER), (PAYER, BOX)] {
        let id = world.paid(payer, payee, 300);
        assert_eq!([world.word(payer, &id), world.word(payee, &id)], ["received"; 2]);
    }
    assert_eq!(world.entries_stored(PAYEE), 0, "it was offered some, and has kept none");
    let parcel = exchange_parcel(&mut world, PAYEE, Vec::new());
    assert_eq!((parcel.payments, count_kinds(&world, &parcel.items)[1]), (4, 4));
}

#[test]
fn hub_caps_stored_payments_with_unknown_payee() {
    let mut world = village(2);
    for seed in 10..20 {
        let device = world.add(seed, LIMIT);
        world.connect(device, BOX, Over::Link);
        let first = world.paid(device, PAYEE, 100);
        for _ in 0..7 {
            world.paid(device, PAYEE, 100);
        }
        world.decide(BOX, seed, first, Outcome::Settled);
    }
    assert_eq!(world.devices[BOX].engine.letters_waiting(), LETTERS_TO_WHOMEVER_MAX);
    world.cut_all();
    visit_box(&mut world, PAYEE);
    let heard = world.history(PAYEE);
    assert!(heard.len() >= LETTERS_TO_WHOMEVER_MAX, "{}", heard.len());
    assert_eq!(world.devices[BOX].engine.letters_waiting(), 0);
}

#[test]
fn freeze_of_unknown_author_reaches_web_wallet() {
    for is_there in [true, false] {
        let mut world = village(2);
        if is_there {
            connect_to_box(&mut world, PAYEE);
        }
        world.publish(BOX, vec![world.bank.freeze(author(1))]);
        world.run();
        if !is_there {
            visit_box(&mut world, PAYEE);
        }
        assert!(world.devices[PAYEE].engine.replica().is_frozen(&author(1)));
    }
}

#[test]
fn hub_withholds_payments_from_unauthorised_wallets() {
    let mut world = village(3);
    let stranger =
        world.add_with(Some(77), Config { scope_bits: 64, ..Config::default() }, <_>::default());
    connect_to_box(&mut world, stranger);
    let link = connect_to_box(&mut world, THIRD);
    let id = world.paid(PAYER, PAYEE, 300);
    // A third wallet has seen the payment's QR code, and submits it addressed to itself.
    let payer = &world.devices[PAYER];
    let offer = payer.engine.offer_of(&id, &payer.store).unwrap();
    let bytes = [&[19][..], &author(3).to_bytes(), &offer[1..]].concat();
    world.input(BOX, Input::Message { link, bytes });
    assert_eq!((world.entries_stored(BOX), letters(&world)), (1, 0));
    visit_box(&mut world, PAYER);
    assert_eq!(world.entries_stored(stranger), 0);
    assert_eq!(exchange_parcel(&mut world, stranger, Vec::new()), Parcel::default());
    world.publish(BOX, vec![world.bank.freeze(author(3))]);
    assert_eq!(exchange_parcel(&mut world, THIRD, Vec::new()), Parcel::default());
}

#[test]
fn one_trip_between_hub_and_bank_settles_100_payments() {
    let mut world = village(21);
    let courier = 21;
    (1..=20).for_each(|page| _ = connect_to_box(&mut world, page));
    let mut paid = Vec::new();
    for at in 0..100 {
        let (payer, payee) = (1 + at % 20, 1 + (at + 1 + at / 20) % 20);
        paid.push((payer, payee, world.paid(payer, payee, 100)));
    }
    world.cut_all();
    let parcel = exchange_parcel(&mut world, courier, Vec::new());
    assert_eq!((parcel.payments, &count_kinds(&world, &parcel.items)[..2]), (100, &[100, 100][..]));
    let bytes = |mail| parcel.items.iter().filter(|it| is_mail(it) == mail).map(Vec::len).sum();
    assert!(matches!([false, true].map(bytes), [..55_000_usize, ..10_000]));
    assert_eq!(world.entries_stored(courier), 0, "it merges nothing");

    // The hub must hand out the same bundle for the bank again, although the first copy was lost
    // and the phone returns a forged bank response.
    world.crash(BOX);
    let mut forged = world.bank.checkpoint(author(1), 9, Some((0, paid[0].2)), &[]);
    *forged.last_mut().unwrap() ^= 1;
    assert_eq!(exchange_parcel(&mut world, courier, vec![forged]), parcel);

    let gateway = world.add_gateway();
    (1..=22).for_each(|seed| world.publish(gateway, world.records(seed, LIMIT)));
    world.publish(gateway, parcel.items.clone());
    assert_eq!(world.reported_to_bank(gateway).len(), 100);
    let about =
        ParcelSubjects::read(world.devices[gateway].engine.replica().trust(), &parcel.items);
    let is_answered = |world: &World| {
        world.devices[gateway].engine.has_answers(&about, &world.devices[gateway].store)
    };
    for seed in 1..=20 {
        assert!(!is_answered(&world));
        let own = paid.iter().filter(|(payer, ..)| *payer == usize::from(seed));
        let named: Vec<_> = (0..).zip(own).map(|(at, it)| (at, it.2, Outcome::Settled)).collect();
        let last = named.last().map(|(at, id, _)| (*at, *id));
        world.publish(gateway, vec![world.bank.checkpoint(author(seed), 1, last, &named)]);
    }
    assert!(is_answered(&world));
    world.publish(gateway, vec![world.grant(1, 2, LIMIT)]);
    let answers = world.devices[gateway].engine.answers(&about, &world.devices[gateway].store);
    assert!(!answers.contains(&world.grant(22, 0, 0)), "nothing of anybody else");

    let next = exchange_parcel(&mut world, courier, answers);
    assert_eq!((count_kinds(&world, &next.items)[..2].to_vec(), letters(&world)), (vec![0, 0], 0));
    (1..=20).for_each(|page| _ = visit_box(&mut world, page));
    for (payer, payee, id) in paid {
        assert_eq!([world.word(payer, &id), world.word(payee, &id)], ["settled"; 2]);
    }
    assert_eq!(world.balance(PAYER).grant.unwrap().serial.0, 2, "a new limit has come");
}

#[test]
fn bundle_for_bank_includes_direct_payment_and_receipt() {
    let mut world = village(3);
    world.pay_at_stall(PAYER, PAYEE, 300);
    visit_box(&mut world, PAYEE);
    let parcel = exchange_parcel(&mut world, THIRD, Vec::new());
    assert_eq!(count_kinds(&world, &parcel.items)[..2], [1, 1]);
}

#[test]
fn hub_resends_payees_refusal_until_bank_returns_payment() {
    for is_before_outcome in [true, false] {
        let mut world = village(3);
        let request = world.request(PAYEE, 300);
        let id = world.pay(PAYER, &request);
        visit_box(&mut world, PAYER);
        world.command(PAYEE, ask::Withdraw { request: request.request }.into());
        if is_before_outcome {
            visit_box(&mut world, PAYEE);
        }
        world.decide(BOX, 1, id, Outcome::Settled);
        if !is_before_outcome {
            visit_box(&mut world, PAYEE);
        }
        assert!(!world.devices[BOX].store.items.contains_key(&Key::entry(author(1), id)));
        let parcel = exchange_parcel(&mut world, THIRD, Vec::new());
        assert_eq!(count_kinds(&world, &parcel.items)[..2], [0, 1]);
        world.decide(BOX, 1, id, Outcome::Returned);
        assert_eq!(letters(&world), 0);
    }
}

#[test]
fn restarted_hub_asks_bank_for_idle_users_grants() {
    let mut world = village(3);
    visit_box(&mut world, PAYER);
    let asks = |world: &mut World| {
        exchange_parcel(world, THIRD, Vec::new()).items.contains(&world.grant(1, 0, 0))
    };
    assert!(!asks(&mut world));
    world.crash(BOX);
    world.now_ms += 25 * 3_600_000;
    assert!(asks(&mut world));
}

#[test]
fn wallet_relays_freezes_from_bank_to_hub() {
    let mut world = village(2);
    let gateway = world.add_gateway();
    world
        .publish(gateway, [world.records(50, LIMIT), vec![world.bank.freeze(author(50))]].concat());
    world.meet(PAYER, gateway, 1);
    visit_box(&mut world, PAYER);
    visit_box(&mut world, PAYEE);
    assert!(world.devices[PAYEE].engine.replica().is_frozen(&author(50)));
}

#[test]
fn acknowledgement_of_unknown_payment_is_ignored() {
    let mut world = village(3);
    let link = connect_to_box(&mut world, THIRD);
    let bytes = [&[20][..], &author(1).to_bytes(), &[7; 32], &[0; 6]].concat();
    world.input(BOX, Input::Message { link, bytes: bytes.clone() });
    assert_eq!(letters(&world), 0);
    // The hub does store an acknowledgement that refers to a real payment.
    let id = world.pay_at_stall(PAYER, THIRD, 300);
    world.run();
    let paid = letters(&world);
    let link = connect_to_box(&mut world, PAYEE);
    let bytes = [&bytes[..35], &id.0, &bytes[67..]].concat();
    world.input(BOX, Input::Message { link, bytes });
    assert_eq!((paid, letters(&world)), (1, 2));
}

#[test]
fn box_that_is_an_archive_node_packs_only_its_village() {
    let mut world = village(2);
    let gateway = world.add_filtering_gateway(1);
    let (outsider, shop) = (world.add(7, LIMIT), world.add(8, 0));
    [7, 8].into_iter().for_each(|seed| world.publish(gateway, world.records(seed, LIMIT)));
    let id = world.pay_at_stall(outsider, shop, 100);
    world.call_bank(shop, gateway);
    world.link_peers(gateway, BOX);
    world.pass(60);
    assert!(world.stores(BOX, Key::Entry(author(7), id)));

    world.paid(PAYER, PAYEE, 300);
    visit_box(&mut world, PAYER);
    let parcel = exchange_parcel(&mut world, PAYEE, Vec::new());
    assert_eq!(world.history(PAYEE)[0].sum.minor(), 300);
    assert_eq!(parcel.payments, 1);
}

/// Loads a hub's store that an earlier release saved. To save this release's store as a new
/// fixture, set the environment variable `KEEP` to a directory.
#[test]
fn earlier_release_mailbox_still_loads() {
    let mut world = village(3);
    world.paid(PAYER, THIRD, 200);
    world.paid(PAYER, PAYEE, 300);
    visit_box(&mut world, PAYER);
    visit_box(&mut world, THIRD);
    let store = &mut world.devices[BOX].store;
    if let Some(folder) = std::env::var_os("KEEP") {
        let kept = (store.items.values().collect::<Vec<_>>(), &store.state);
        std::fs::write(Path::new(&folder).join("box"), borsh::to_vec(&kept).unwrap()).unwrap();
    }
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released/2026-12-26/box");
    let (items, state): (Vec<Vec<u8>>, _) =
        borsh::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let mut world = village(3);
    let keyed = |item: Vec<u8>| (Key::of(&Item::decode(&world.bank.id(), &item).unwrap()), item);
    world.devices[BOX].store = Store { items: items.into_iter().map(keyed).collect(), state };
    world.crash(BOX);
    assert_eq!(world.devices[BOX].engine.letters_waiting(), 1);
    let parcel = exchange_parcel(&mut world, PAYEE, Vec::new());
    assert_eq!(world.history(PAYEE)[0].sum.minor(), 300);
    assert_eq!((parcel.payments, count_kinds(&world, &parcel.items)[1]), (2, 2));
}
