//! Tests of a village that was cut off until its grants lapsed: payments are kept and delivered, and
//! a courier brings back their outcomes and new limits.

use crate::bank::{START, amount, author, sealing};
use crate::boundary::{RAMPUR, SITAPUR, join, phone, records};
use crate::mailbox::{exchange_parcel, visit_box};
use crate::renewal::renewal_world;
use crate::world::{Over, World};
use hundi_engine::parcel::ParcelSubjects;
use hundi_engine::wallet::PaymentState;
use hundi_engine::{Config, Control, Event, Input, ask};
use hundi_ledger::id::Hash;
use hundi_ledger::log::Log;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::Key;

const DAY_S: u32 = 86_400;
const PAYER: u8 = 1;

/// Returns a spending grant that starts now and allows 60 payments.
fn grant(world: &World, seed: u8, serial: u16) -> Vec<u8> {
    let now = world.now();
    world.bank.granted(Grant {
        not_before: now,
        expiry: now + 3 * DAY_S,
        claim_until: now + 10 * DAY_S,
        unsettled_max: 60,
        carry_to: 63,
        ..world.bank.grant(author(seed), sealing(seed), serial, 10_000)
    })
}

/// Gives `holders` the bank's time, and the enrolment and first grant of `seed`.
fn enrol(world: &mut World, seed: u8, holders: &[usize]) {
    let enrolment = world.bank.grant(author(seed), sealing(seed), 0, 0);
    let enrolment = world.bank.granted(Grant { claim_until: u32::MAX, carry_to: 63, ..enrolment });
    let time = world.bank.bulletin(1, world.now());
    let items = vec![world.bank.certificate(), time, enrolment, grant(world, seed, 1)];
    holders.iter().for_each(|holder| world.publish(*holder, items.clone()));
}

/// Returns a gateway, and one phone in each of `villages`, whose index is its key seed.
fn district<const N: usize>(villages: [u8; N]) -> (World, usize, [usize; N]) {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    let phones = villages.map(|village| {
        let seed = world.devices.len() as u8;
        let config = Config { resident_authors: usize::from(seed % 2) * 100, ..Config::default() };
        let device = world.add_with(Some(seed), config, Default::default());
        enrol(&mut world, seed, &[device, gateway]);
        join(&mut world, device, village);
        device
    });
    (world, gateway, phones)
}

/// Lets `days` pass, and tells only `informed` the bank's new time.
fn wait(world: &mut World, days: u32, informed: &[usize]) {
    world.now_ms += u64::from(days * DAY_S) * 1_000;
    let bulletin = world.bank.bulletin(world.now() - START, world.now());
    informed.iter().for_each(|device| world.publish(*device, vec![bulletin.clone()]));
}

/// Acts as the bank: settles the payer's entries once all have arrived, and renews the devices that
/// the gateway has reported. Returns their seeds.
fn run_bank(world: &mut World, gateway: usize, ids: &[Hash]) -> Vec<u8> {
    let arrived = world.reported_to_bank(gateway);
    if !ids.is_empty() && ids.iter().all(|id| arrived.contains(id)) {
        let named: Vec<_> = (0..).zip(ids).map(|(at, id)| (at, *id, Outcome::Settled)).collect();
        let last = named.last().map(|(at, id, _)| (*at, *id));
        world.publish(gateway, vec![world.bank.checkpoint(author(PAYER), 1, last, &named)]);
    }
    let events = std::mem::take(&mut world.devices[gateway].events);
    let is_reported = |seed: &u8| {
        let enrolment = Key::Grant(author(*seed), hundi_ledger::id::Serial::ENROLMENT);
        let bytes = world.devices[gateway].store.items.get(&enrolment).cloned();
        bytes.is_some_and(|bytes| events.contains(&Event::Intake { bytes }))
    };
    let renewed: Vec<u8> = (1..10).filter(is_reported).collect();
    world.publish(gateway, renewed.iter().map(|seed| grant(world, *seed, 2)).collect());
    renewed
}

fn visit_bank(world: &mut World, courier: usize, gateway: usize, ids: &[Hash]) -> Vec<u8> {
    let link = world.connect_uplink(courier, gateway);
    world.run();
    let renewed = run_bank(world, gateway, ids);
    world.pass(2);
    world.cut(link);
    renewed
}

#[test]
fn either_party_delivers_sixty_late_payments_in_one_contact() {
    for (is_payer, knows_time) in [(true, true), (true, false), (false, true), (false, false)] {
        let (mut world, gateway, [payer, shop]) = district([RAMPUR; 2]);
        let ids: Vec<Hash> = (0..60).map(|_| world.pay_at_stall(payer, shop, 10)).collect();
        let party = if is_payer { payer } else { shop };
        wait(&mut world, 400, &[gateway, if knows_time { party } else { gateway }]);
        world.crash(party);
        visit_bank(&mut world, party, gateway, &ids);
        assert!(ids.iter().all(|id| world.word(party, id) == "settled"), "{is_payer} {knows_time}");
        // No notice says that the bank still has them, which adds 180 days.
        wait(&mut world, 186, &[party]);
        assert_eq!(world.entries_stored(party), 60, "a restored bank needs them again");
        wait(&mut world, 2, &[party]);
        assert_eq!(world.entries_stored(party), 0);
    }
}

/// An idle phone requests its limit just before the courier leaves, and cannot use the new grant
/// without that request's outcome.
#[test]
fn courier_gets_the_outcome_of_a_late_entry_newer_than_the_banks_time() {
    let (mut world, gateway, [idle, courier]) = district([RAMPUR; 2]);
    let grant = world.bank.grant(author(PAYER), sealing(PAYER), 2, 10_000);
    let expiry = START + Grant::half_seconds(3);
    let half = Grant { not_before: START, expiry, claim_until: expiry + 7 * DAY_S, ..grant };
    world.publish(idle, vec![world.bank.granted(half)]);
    wait(&mut world, 45, &[gateway]);
    world.meet(idle, courier, 2);
    let device = &world.devices[courier];
    let carried = device.engine.author(&author(PAYER), &device.store).unwrap().carried();
    let ids: Vec<Hash> = carried.iter().map(|it| it.id).collect();
    assert_eq!(ids.len(), 2, "a request and a close");
    visit_bank(&mut world, courier, gateway, &ids);
    assert!(world.devices[courier].store.items.contains_key(&Key::Checkpoint(author(PAYER))));
}

/// A visitor hands in the payments and never returns. The courier, who was in town meanwhile, brings
/// grants that the payer cannot use without those outcomes.
#[test]
fn second_trip_fetches_outcomes_that_a_new_grant_lacks() {
    let (mut world, gateway, [payer, shop, courier]) = district([RAMPUR; 3]);
    world.meet(payer, courier, 2);
    (0..2).for_each(|_| _ = world.pay_at_stall(payer, shop, 10));
    let mut ids: Vec<Hash> = world.history(payer).iter().rev().map(|it| it.id).collect();
    assert_eq!(ids.len(), 3, "a request for the second half, and the payments");
    wait(&mut world, 45, &[gateway, courier]);
    let (now, expiry) = (world.now(), world.now() + Grant::half_seconds(10));
    let halves = [2, 3].map(|serial| {
        world.bank.granted(Grant {
            not_before: now,
            expiry,
            claim_until: expiry + 7 * DAY_S,
            first_sequence: 3,
            carry_to: 66,
            ..world.bank.grant(author(PAYER), sealing(PAYER), serial, 500)
        })
    });
    world.publish(gateway, halves.into());
    visit_bank(&mut world, courier, gateway, &[]);
    wait(&mut world, 1, &[]);
    for _ in 0..2 {
        world.meet(payer, courier, 2);
    }
    let device = &world.devices[courier];
    let carried = device.engine.author(&author(PAYER), &device.store).unwrap().carried();
    assert_eq!(carried.len(), 1, "one request, which reveals the outcomes to its courier");
    ids.push(carried[0].id);
    let link = world.connect_uplink(courier, gateway);
    world.run();
    let named: Vec<_> = (0..).zip(&ids).map(|(at, id)| (at, *id, Outcome::Settled)).collect();
    let checkpoint = world.bank.checkpoint(author(PAYER), 1, Some((3, ids[3])), &named);
    world.publish(gateway, vec![checkpoint]);
    world.pass(2);
    world.cut(link);
    world.meet(payer, courier, 2);
    assert!(ids.iter().all(|id| world.word(payer, id) == "settled"));
    let device = &world.devices[payer];
    assert_eq!(device.engine.balance(world.now(), &device.store).unwrap().in_parts, amount(1_000));
}

/// The payer signs nothing more, so only the debts themselves can fetch their final outcomes.
#[test]
fn next_trip_reports_that_a_debt_was_paid() {
    for home in [RAMPUR, SITAPUR, 0] {
        let (mut world, gateway, [payer, shop, courier]) = district([RAMPUR, RAMPUR, home]);
        let ids = [0; 2].map(|_| world.pay_at_stall(payer, shop, 10));
        wait(&mut world, 45, &[gateway, shop]);
        let (owed, paid) = (Outcome::Contested, Outcome::Settled);
        for (number, outcomes) in (1..).zip([[owed, owed], [owed, owed], [paid, owed], [paid; 2]]) {
            let named = [0, 1].map(|at| (at as u32, ids[at], outcomes[at]));
            let told = world.bank.checkpoint(author(PAYER), number, Some((1, ids[1])), &named);
            world.publish(gateway, vec![told]);
            world.meet(shop, courier, 2);
            visit_bank(&mut world, courier, gateway, &[]);
            world.meet(shop, courier, 2);
            let words = outcomes.map(|it| if it == paid { "settled" } else { "contested" });
            assert_eq!(ids.map(|id| world.word(shop, &id)), words, "{home} {number}");
            wait(&mut world, 1, &[gateway]);
        }
        let stored = &world.devices[courier].store.items;
        assert!(ids.iter().all(|id| !stored.contains_key(&Key::Entry(author(PAYER), *id))));
    }
}

/// The courier meets only a neighbour, who is no party to the payments.
#[test]
fn one_round_trip_settles_and_renews_the_village() {
    let homes = [(RAMPUR, RAMPUR), (RAMPUR, SITAPUR), (RAMPUR, 0), (0, 0)];
    for ((village, home), days) in homes.into_iter().zip([12, 45, 400, 45]) {
        for (knows_time, opens) in [(true, true), (true, false), (false, true), (false, false)] {
            let case = format!("{village} {home} {knows_time} {opens}");
            let (mut world, gateway, [payer, shop, idle, neighbour, courier]) =
                district([village, village, village, village, home]);
            let ids: Vec<Hash> = (0..20).map(|_| world.pay_at_stall(payer, shop, 10)).collect();
            world.meet(idle, shop, 2);
            world.meet(shop, neighbour, 2);
            wait(&mut world, days, &[gateway, if knows_time { courier } else { gateway }]);
            let [one, other] = if opens { [courier, neighbour] } else { [neighbour, courier] };
            world.meet(one, other, 2);
            for (device, village) in [(courier, home), (neighbour, village)] {
                world.crash(device);
                join(&mut world, device, village);
            }
            world.control(courier, Control::Budget { bytes_per_day: Some(100_000) });
            assert_eq!(visit_bank(&mut world, courier, gateway, &ids), [1, 2, 3, 4], "{case}");
            world.meet(one, other, 2);
            for villager in [payer, shop, idle] {
                world.meet(neighbour, villager, 2);
            }
            for party in [payer, shop] {
                assert!(ids.iter().all(|id| world.word(party, id) == "settled"), "{case}");
            }
            for villager in [payer, idle, neighbour] {
                world.pay_at_stall(villager, shop, 10);
            }
        }
    }
}

/// Returns a box, a gateway, and four web wallets whose indices are their key seeds.
fn village_with_box() -> (World, usize, usize, [usize; 4]) {
    let mut world = World::new();
    let hub = world.add_as(200, 0, Config { is_box: true, ..Config::default() });
    let config = Config { scope_bits: 64, ..Config::default() };
    let wallets =
        [1, 2, 3, 4].map(|seed| world.add_with(Some(seed), config.clone(), Default::default()));
    let gateway = world.add_filtering_gateway(1);
    wallets.iter().for_each(|it| enrol(&mut world, *it as u8, &[*it, gateway]));
    (world, hub, gateway, wallets)
}

#[test]
fn one_parcel_settles_and_renews_web_wallets() {
    for knows_time in [false, true] {
        let (mut world, hub, gateway, wallets @ [payer, shop, idle, courier]) = village_with_box();
        let ids: Vec<Hash> = (0..40).map(|_| world.pay_at_stall(payer, shop, 10)).collect();
        for wallet in [shop, idle] {
            visit_box(&mut world, wallet);
        }
        wait(&mut world, 45, &[gateway, if knows_time { courier } else { gateway }]);
        world.crash(hub);
        let parcel = exchange_parcel(&mut world, courier, Vec::new());
        assert_eq!(parcel.payments, 40);

        let about =
            ParcelSubjects::read(world.devices[gateway].engine.replica().trust(), &parcel.items);
        world.publish(gateway, parcel.items);
        world.control(gateway, Control::ParcelReceived { authors: about.authors() });
        assert!(!world.devices[gateway].engine.has_answers(&about, &world.devices[gateway].store));
        assert_eq!(run_bank(&mut world, gateway, &ids), [1, 2, 3, 4]);
        let answers = world.devices[gateway].engine.answers(&about, &world.devices[gateway].store);
        assert_eq!(exchange_parcel(&mut world, courier, answers).payments, 0);
        wallets.iter().for_each(|it| _ = visit_box(&mut world, *it));
        for party in [payer, shop] {
            assert!(ids.iter().all(|id| world.word(party, id) == "settled"));
        }
        for wallet in [payer, idle] {
            world.pay_at_stall(wallet, shop, 10);
        }
    }
}

#[test]
fn next_parcel_reports_that_a_debt_was_paid() {
    let (mut world, hub, gateway, [payer, shop, _, courier]) = village_with_box();
    let id = world.pay_at_stall(payer, shop, 10);
    visit_box(&mut world, shop);
    wait(&mut world, 45, &[gateway]);
    let (owed, paid) = ((Outcome::Contested, "contested"), (Outcome::Settled, "settled"));
    for (number, (outcome, word)) in (1..).zip([owed, owed, paid]) {
        let told = world.bank.checkpoint(author(PAYER), number, Some((0, id)), &[(0, id, outcome)]);
        world.publish(gateway, vec![told]);
        let parcel = exchange_parcel(&mut world, courier, Vec::new());
        let bank = &world.devices[gateway];
        let about = ParcelSubjects::read(bank.engine.replica().trust(), &parcel.items);
        let answers = bank.engine.answers(&about, &bank.store);
        exchange_parcel(&mut world, courier, answers);
        for party in [payer, shop] {
            visit_box(&mut world, party);
            assert_eq!(world.word(party, &id), word, "{number}");
        }
        wait(&mut world, 10, &[gateway]);
        world.crash(hub);
    }
    assert_eq!(exchange_parcel(&mut world, courier, Vec::new()).payments, 0);
}

#[test]
fn watch_renews_once_per_grant_lifetime() {
    let (mut world, gateway, [idle, courier]) = district([RAMPUR; 2]);
    world.meet(idle, courier, 2);
    for (days, renewed) in [(1, &[][..]), (3, &[1]), (1, &[])] {
        wait(&mut world, days, &[gateway]);
        assert_eq!(visit_bank(&mut world, courier, gateway, &[]), renewed);
    }
    // A neighbour who has left is forgotten.
    (0..5).for_each(|_| wait(&mut world, 6, &[gateway, courier]));
    assert!(visit_bank(&mut world, courier, gateway, &[]).is_empty());
}

#[test]
fn watch_counts_as_soon_as_the_banks_time_expires_the_grant() {
    let (mut world, gateway, [idle, courier]) = district([RAMPUR; 2]);
    world.meet(idle, courier, 2);
    assert!(visit_bank(&mut world, courier, gateway, &[]).is_empty());
    world.publish(gateway, vec![world.bank.bulletin(2, world.now() + 12 * DAY_S)]);
    assert_eq!(visit_bank(&mut world, courier, gateway, &[]), [1]);
}

/// The grants lapse without an outage, as for phones that others have kept told of the time.
#[test]
fn visitor_fetches_limits_that_lapsed_unnoticed() {
    let (mut world, gateway, [idle, neighbour, visitor]) = district([RAMPUR, RAMPUR, SITAPUR]);
    (0..3).for_each(|_| wait(&mut world, 6, &[gateway, idle, neighbour, visitor]));
    world.meet(idle, neighbour, 2);
    world.meet(neighbour, visitor, 2);
    assert_eq!(visit_bank(&mut world, visitor, gateway, &[]), [1, 2]);
    world.meet(neighbour, visitor, 2);
    world.meet(idle, neighbour, 2);
    world.pay_at_stall(idle, neighbour, 10);
}

#[test]
fn late_entries_are_bounded_and_outside_the_digest() {
    let (mut world, gateway, [_]) = district([RAMPUR]);
    let mut log = Log::new(author(PAYER), Class::Money);
    let entries =
        (0..100).map(|_| world.write(PAYER, &mut log, (Kind::PAYMENT, 1, 1), |_| vec![0; 80]).1);
    let entries = entries.collect();
    wait(&mut world, 45, &[gateway]);
    let digest = world.devices[gateway].engine.digest();
    world.publish(gateway, entries);
    world.crash(gateway);
    assert_eq!(
        (world.entries_stored(gateway), world.devices[gateway].engine.digest()),
        (64, digest)
    );
}

#[test]
fn frontier_alone_does_not_settle_a_late_payment() {
    let (mut world, _, [payer, shop]) = district([RAMPUR; 2]);
    let [skipped, last] = [0; 2].map(|_| world.pay_at_stall(payer, shop, 10));
    wait(&mut world, 45, &[]);
    let named = [(1, last, Outcome::Settled)];
    world.publish(payer, vec![world.bank.checkpoint(author(PAYER), 1, Some((1, last)), &named)]);
    assert_eq!([skipped, last].map(|id| world.word(payer, &id)), ["received", "settled"]);
}

#[test]
fn entries_deleted_by_an_earlier_release_are_rebuilt() {
    let mut world = renewal_world();
    world.connect(0, 1, Over::Link);
    world.run();
    let in_parts = world.paid(0, 1, 800);
    world.try_refund(1, in_parts, Some(100)).unwrap();
    world.run();
    world.cut_all();
    world.command(0, ask::RequestGrant { limit: amount(2_000) }.into());
    world.command(0, ask::Close.into());
    wait(&mut world, 45, &[0, 1]);
    for (device, count) in [(0, 5), (1, 3)] {
        let (history, store) = (world.history(device), &mut world.devices[device].store);
        assert_eq!(history.len(), count);
        let items = store.items.clone();
        store.items.retain(|key, _| !matches!(key, Key::Entry(..) | Key::Receipt(..)));
        store.state.retain(|key, _| !key.starts_with(b"author"));
        for view in &history {
            // A stored record's state follows its deadline.
            let row = store.state.get_mut(&[b"entry/", &view.id.0[..]].concat()).unwrap();
            let at = row.windows(4).position(|it| it == view.claim_until.to_le_bytes()).unwrap();
            row[at + 4] = PaymentState::Lapsed as u8;
        }
        world.crash(device);
        assert_eq!(world.history(device), history);
        world.input(device, Input::Tick);
        assert!(world.devices[device].store.items == items, "device {device}");
    }
}

/// The gateway knows of the double spend and has other entries in the sale's places.
#[test]
fn payee_uploads_all_contested_payments_during_a_session() {
    let mut world = World::new();
    let gateway = world.add_filtering_gateway(1);
    let (payer, shop) = (phone(&mut world, PAYER, 1_000, 0), phone(&mut world, 2, 0, 0));
    let ids: Vec<Hash> = (0..9).map(|_| world.pay_at_stall(payer, shop, 10)).collect();
    let mut log = Log::new(author(PAYER), Class::Money);
    let forks =
        (0..9).map(|_| world.write(PAYER, &mut log, (Kind::PAYMENT, 1, 1), |_| vec![0; 80]).1);
    let items = [records(&world, PAYER, 1_000), records(&world, 2, 0), forks.collect()];
    world.publish(gateway, items.concat());
    let link = world.connect_uplink(shop, gateway);
    while !world.devices[gateway].engine.peer(link).unwrap().syncing {
        assert!(world.deliver_one());
    }
    for id in &ids {
        let entry = &world.devices[shop].store.items[&Key::Entry(author(PAYER), *id)];
        let bytes = [&[hundi_ledger::sync::TAG_ITEM], &entry[..]].concat();
        world.input(gateway, Input::Message { link, bytes });
    }
    assert!(ids.iter().all(|id| world.reported_to_bank(gateway).contains(id)));
}

#[test]
fn slow_clock_does_not_date_a_debt_before_its_deadline() {
    let (mut world, _, [payer, shop, _]) = district([RAMPUR; 3]);
    let id = world.pay_at_stall(payer, shop, 10);
    let late = world.view(shop, &id).claim_until + DAY_S;
    world.publish(shop, vec![world.bank.bulletin(late - START, late)]);
    world.decide(shop, PAYER, id, Outcome::Contested);
    assert_eq!(world.view(shop, &id).outcome_at, Some(late));
}
