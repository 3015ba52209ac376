//! Tests of renewal and recall of a standing offline limit, which consists of two grants (halves)
//! that a phone spends in turn.

use crate::bank::{START, amount, author, sealing};
use crate::world::World;
use hundi_engine::ask::{self, Ask};
use hundi_engine::output::PayError;
use hundi_engine::wallet::Purpose;
use hundi_engine::{Answer, Command};
use hundi_ledger::codec::List;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::HALF_SECONDS;
use hundi_ledger::record::checkpoint::{LiveGrant, Outcome};
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::request::PaymentRequest;

pub(crate) const PHONE: u8 = 1;
const HALF: u64 = 500;
const HOUR: u32 = 3_600;

/// Builds a grant for half of the limit, valid from time `at` and from log position
/// `first_sequence`.
fn half(world: &World, serial: u16, at: u32, first_sequence: u32) -> Vec<u8> {
    let mut grant = world.bank.grant(author(PHONE), sealing(PHONE), serial, HALF);
    (grant.not_before, grant.expiry) = (at, at + HALF_SECONDS);
    (grant.claim_until, grant.first_sequence) = (grant.expiry + 7 * 24 * HOUR, first_sequence);
    grant.carry_to = first_sequence + 63;
    world.bank.granted(grant)
}

/// Creates a phone with both half grants (device 0), a payee that holds them too (1), and an empty
/// relay (2).
pub(crate) fn village() -> World {
    let mut world = World::new();
    let (phone, payee) = (world.add(PHONE, 0), world.add(2, 0));
    world.add_relay();
    let enrolment = world.grant(PHONE, 0, 0);
    let halves = [1, 2].map(|serial| half(&world, serial, START, 0));
    for device in [phone, payee] {
        world.publish(device, [std::slice::from_ref(&enrolment), &halves[..]].concat());
    }
    world
}

pub(crate) fn left(world: &World) -> Vec<(u16, u64)> {
    let device = &world.devices[0];
    let balance = device.engine.balance(world.now(), &device.store).unwrap();
    balance.grants.iter().map(|grant| (grant.serial.0, grant.left.minor())).collect()
}

/// Returns the sequence number, grant serial and id of each grant request that the phone has
/// signed, oldest first.
fn requests(world: &World) -> Vec<(u32, u16, Hash)> {
    let device = &world.devices[0];
    let history = device.engine.history(&device.store);
    let asks = history.iter().filter(|it| matches!(it.purpose, Purpose::GrantRequest { .. }));
    let mut asks: Vec<_> = asks.map(|it| (it.sequence, it.serial.0, it.id)).collect();
    asks.sort_unstable();
    asks
}

#[test]
fn the_older_half_is_paid_from_first() {
    let mut world = village();
    for (minor, then) in [(300, [(1, 200), (2, 500)]), (150, [(1, 50), (2, 500)])] {
        let request = world.request(1, minor);
        world.pay(0, &request);
        assert_eq!(left(&world), then);
    }
    let request = world.request(1, 60);
    world.pay(0, &request);
    assert_eq!(left(&world), [(2, 440)], "what does not fit ends the older half");
}

#[test]
fn ten_contacts_without_an_answer_and_it_still_pays() {
    let mut world = village();
    world.meet(0, 2, 60);
    assert_eq!(requests(&world), [], "the newer half is young");
    world.pass(u64::from(13 * HOUR));
    for _ in 0..10 {
        world.meet(0, 2, 60);
        world.pass(u64::from(3 * HOUR));
    }
    let asked = requests(&world);
    assert!(matches!(asked[..], [(0, 2, _)]), "{asked:?}");
    let request = world.request(1, HALF * 9 / 10);
    let paid = world.pay(0, &request);
    world.meet(0, 1, 60);
    assert_eq!(world.word(0, &paid), "received");
}

#[test]
fn successor_lost_on_the_way_is_found_in_the_mesh() {
    let mut world = village();
    world.pass(u64::from(13 * HOUR));
    // The grant request is sent, but the link is cut before the bank responds.
    world.meet(0, 2, 60);
    let [(at, _, id)] = requests(&world)[..] else { panic!("{:?}", requests(&world)) };
    let next = half(&world, 3, world.now(), 1);
    let told = decided(&world, 1, (at, id), &[(1, HALF), (2, 0), (3, 0)]);
    world.publish(2, vec![next.clone()]);
    world.meet(0, 2, 60);
    assert_eq!(left(&world), [(2, HALF)], "payees want a checkpoint that reaches the new one");
    world.publish(2, vec![told]);
    world.meet(0, 2, 60);
    assert_eq!(left(&world), [(2, HALF), (3, HALF)]);
    assert_eq!(requests(&world).len(), 1);
    // Once both grants have expired, the phone signs another request and closes the old grants.
    world.pass(u64::from(HALF_SECONDS));
    assert_eq!(left(&world), []);
    world.meet(0, 2, 60);
    assert!(matches!(requests(&world)[..], [_, (1, 3, _)]));
}

/// Builds a checkpoint that decides the log up to `last`, with the total spent under each grant
/// serial.
fn decided(world: &World, number: u32, last: (u32, Hash), totals: &[(u16, u64)]) -> Vec<u8> {
    let live = totals.iter().map(|(serial, total)| LiveGrant {
        serial: Serial(*serial),
        total: amount(*total),
        settled: amount(0),
    });
    world.bank.checkpoint_with(author(PHONE), number, Some(last), &[], |told| {
        told.live = List::new(live.collect()).unwrap();
        told.carry_to = last.0 + 64;
    })
}

/// Returns the sequence number and id of the phone's last entry.
fn last(world: &World) -> (u32, Hash) {
    let device = &world.devices[0];
    let history = device.engine.history(&device.store);
    history.iter().map(|it| (it.sequence, it.id)).max_by_key(|(sequence, _)| *sequence).unwrap()
}

/// The phone's clock makes every new grant look expired. It must request one only occasionally, not
/// on every contact.
#[test]
fn a_clock_that_is_days_ahead_does_not_use_up_the_log() {
    let mut world = village();
    let banks_time = world.now();
    world.pass(u64::from(HALF_SECONDS) + 3_600);
    for number in 1..=5 {
        world.meet(0, 2, 60);
        let (at, id) = last(&world);
        let serial = 2 * number as u16 + 1;
        let halves = [serial, serial + 1].map(|serial| half(&world, serial, banks_time, at + 1));
        let totals: Vec<(u16, u64)> =
            (1..serial + 2).map(|it| (it, if it < serial { HALF } else { 0 })).collect();
        let told = decided(&world, number, (at, id), &totals);
        world.publish(2, [&halves[..], &[told]].concat());
        world.meet(0, 2, 60);
    }
    assert_eq!(requests(&world).len(), 1);
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    assert_eq!(requests(&world).len(), 2);
}

/// The next grant was already in transit when the owner closed the limit. The phone must not renew
/// under it.
#[test]
fn a_limit_that_was_ended_is_not_renewed() {
    let mut world = village();
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    let next = half(&world, 3, world.now(), 1);
    assert!(matches!(world.command(0, Command::Close(ask::Close)), Answer::Close(Ok(_))));
    let told = decided(&world, 1, last(&world), &[(1, HALF), (2, HALF), (3, 0)]);
    world.publish(2, vec![next, told]);
    for _ in 0..3 {
        world.meet(0, 2, 60);
        world.pass(u64::from(13 * HOUR));
    }
    assert_eq!(requests(&world).len(), 1);
    // Renewal resumes once the bank sets a limit again.
    let next = [4, 5].map(|serial| half(&world, serial, world.now(), 2));
    let told = [(1, HALF), (2, HALF), (3, 0), (4, 0), (5, 0)];
    let told = decided(&world, 2, last(&world), &told);
    world.publish(2, [&next[..], &[told]].concat());
    world.meet(0, 2, 60);
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    assert_eq!(requests(&world).len(), 2);
}

/// The bank issued a grant manually, and then set a slightly higher standing limit. The manual
/// grant stays spendable.
#[test]
fn a_half_does_not_hide_what_was_granted_by_hand() {
    let mut world = World::new();
    let (phone, payee) = (world.add(PHONE, 0), world.add(2, 0));
    world.add_relay();
    let enrolment = world.grant(PHONE, 0, 0);
    let by_hand = world.grant(PHONE, 1, 950);
    let half = half(&world, 2, START, 0);
    for device in [phone, payee] {
        world.publish(device, vec![enrolment.clone(), by_hand.clone(), half.clone()]);
    }
    assert_eq!(left(&world), [(1, 950), (2, HALF)]);
    world.meet(0, 2, 60);
    assert_eq!(requests(&world), [], "the half is young");
    let request = world.request(1, 600);
    let paid = world.pay(0, &request);
    assert_eq!(left(&world), [(1, 350), (2, HALF)]);
    world.meet(0, 1, 60);
    assert_eq!(world.word(0, &paid), "received");
}

fn recall(world: &mut World, minor: u64) -> Result<Vec<Hash>, PayError> {
    let answer = world.command(0, ask::Recall { amount: amount(minor) }.into());
    ask::Recall::read(answer).unwrap()
}

#[test]
fn what_is_recalled_comes_from_the_older_half_first_and_once() {
    let mut world = village();
    let first = recall(&mut world, 300).unwrap();
    assert_eq!((first.len(), left(&world)), (1, vec![(1, 200), (2, 500)]));
    // Retry after a crash, as if the response had been lost.
    world.crash(0);
    assert_eq!(recall(&mut world, 300).unwrap(), first);
    assert_eq!(left(&world), [(1, 200), (2, 500)]);
    let all = recall(&mut world, 800).unwrap();
    assert_eq!((all.len(), all[0], left(&world)), (3, first[0], vec![(2, 200)]));
    assert!(all.iter().all(|id| world.view(0, id).is_recall));
    assert_eq!(world.balance(0).promised, amount(0), "nobody was promised anything");
}

#[test]
fn nothing_is_recalled_unless_all_of_it_can_be() {
    let mut world = village();
    assert_eq!(recall(&mut world, 1_001), Err(PayError::Limit { left: amount(1_000) }));
    assert_eq!(left(&world), [(1, 500), (2, 500)]);
    assert_eq!(recall(&mut world, 1_000).unwrap().len(), 2);
}

#[test]
fn who_is_cut_off_after_recalling_pays_the_rest_without_a_network() {
    let mut world = village();
    let recalled = recall(&mut world, 600).unwrap();
    let request = world.request(1, 400);
    let paid = world.pay(0, &request);
    world.meet(0, 1, 60);
    assert_eq!(world.word(1, &paid), "received");
    assert_eq!(world.history(1).iter().map(|it| it.is_recall).collect::<Vec<_>>(), [false]);
    assert!(recalled.iter().all(|id| world.word(0, id) == "received"));
}

#[test]
fn no_half_is_asked_for_while_the_order_of_a_recall_may_be_on_its_way() {
    let mut world = village();
    let gateway = world.add_gateway();
    recall(&mut world, 1_000).unwrap();
    world.meet(0, gateway, 60);
    assert_eq!(requests(&world), []);
}

#[test]
fn a_copy_that_has_heard_of_its_original_recalls_nothing() {
    let mut world = village();
    let copy = world.add_copy(0);
    let request = world.request(1, 100);
    world.pay(copy, &request);
    world.meet(copy, 1, 60);
    world.meet(0, 1, 60);
    assert!(recall(&mut world, 100).is_err());
    assert!(world.history(0).iter().all(|it| !it.is_recall));
}

/// While the payee is offline, the bank settles a payment of 1 for its request of 400.
#[test]
fn a_sale_is_not_paid_by_another_sum_that_the_bank_has_settled() {
    let mut world = village();
    let other = world.add(3, 10_000);
    let request = world.request(1, 400);
    let less = world.pay(0, &PaymentRequest { amount: Some(amount(1)), ..request.clone() });
    let entry = world.devices[0].store.item(&Key::entry(author(PHONE), less)).unwrap();
    let named = [(0, less, Outcome::Settled)];
    let told = world.bank.checkpoint_with(author(PHONE), 1, Some((0, less)), &named, |_| {});
    world.publish(1, vec![told]);
    world.publish(1, vec![entry]);
    assert_eq!(world.word(1, &less), "settled");
    let whole = world.pay(other, &request);
    world.meet(other, 1, 60);
    assert_eq!(world.word(1, &whole), "received");
}
