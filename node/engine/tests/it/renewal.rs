//! Tests of renewing an offline limit, and of returning its unspent funds to the account. The limit
//! consists of two grants (halves) that a phone spends in turn.

use crate::bank::{START, amount, author, sealing};
use crate::world::World;
use hundi_engine::ask::{self, Ask};
use hundi_engine::output::PayError;
use hundi_engine::wallet::Purpose;
use hundi_engine::{Answer, Command};
use hundi_ledger::codec::List;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::limits::{HALF_ENTRIES_MAX, HALF_SECONDS};
use hundi_ledger::record::checkpoint::{LiveGrant, Outcome};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::request::PaymentRequest;

pub(crate) const PHONE: u8 = 1;
const HALF: u64 = 500;
const HOUR: u32 = 3_600;

/// Builds one of the two grants that make up the phone's offline limit. It is valid from time `at`,
/// for log entries from sequence number `first_sequence`.
fn half(world: &World, serial: u16, at: u32, first_sequence: u32) -> Vec<u8> {
    let mut grant = world.bank.grant(author(PHONE), sealing(PHONE), serial, HALF);
    (grant.not_before, grant.expiry) = (at, at + HALF_SECONDS);
    (grant.claim_until, grant.first_sequence) = (grant.expiry + 7 * 24 * HOUR, first_sequence);
    grant.carry_to = first_sequence + 63;
    world.bank.granted(grant)
}

/// Creates three devices: a phone with the two grants that make up its offline limit (index 0), a
/// payee that also holds those grants (1), and an empty relay (2).
pub(crate) fn renewal_world() -> World {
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

pub(crate) fn remaining_limits(world: &World) -> Vec<(u16, u64)> {
    let device = &world.devices[0];
    let balance = device.engine.balance(world.now(), &device.store).unwrap();
    balance.grants.iter().map(|grant| (grant.serial.0, grant.left.minor())).collect()
}

/// Returns the sequence number, grant serial number and id of each grant request that the phone has
/// signed, oldest first.
fn grant_requests(world: &World) -> Vec<(u32, u16, Hash)> {
    let device = &world.devices[0];
    let history = device.engine.history(&device.store);
    let asks = history.iter().filter(|it| matches!(it.purpose, Purpose::GrantRequest { .. }));
    let mut asks: Vec<_> = asks.map(|it| (it.sequence, it.serial.0, it.id)).collect();
    asks.sort_unstable();
    asks
}

#[test]
fn older_grant_is_spent_first() {
    let mut world = renewal_world();
    for (minor, then) in [(300, [(1, 200), (2, 500)]), (150, [(1, 50), (2, 500)])] {
        let request = world.request(1, minor);
        world.pay(0, &request);
        assert_eq!(remaining_limits(&world), then);
    }
    let request = world.request(1, 60);
    world.pay(0, &request);
    assert_eq!(remaining_limits(&world), [(2, 440)], "what does not fit ends the older half");
}

#[test]
fn phone_requests_limit_renewal_once_and_can_still_pay() {
    let mut world = renewal_world();
    world.meet(0, 2, 60);
    assert_eq!(grant_requests(&world), [], "the newer half is young");
    world.pass(u64::from(13 * HOUR));
    for _ in 0..10 {
        world.meet(0, 2, 60);
        world.pass(u64::from(3 * HOUR));
    }
    let asked = grant_requests(&world);
    assert!(matches!(asked[..], [(0, 2, _)]), "{asked:?}");
    let request = world.request(1, HALF * 9 / 10);
    let paid = world.pay(0, &request);
    world.meet(0, 1, 60);
    assert_eq!(world.word(0, &paid), "received");
}

#[test]
fn renewed_grant_arrives_later_through_relay() {
    let mut world = renewal_world();
    world.pass(u64::from(13 * HOUR));
    // The grant request is sent, but the link is cut before the bank responds.
    world.meet(0, 2, 60);
    let [(at, _, id)] = grant_requests(&world)[..] else { panic!("{:?}", grant_requests(&world)) };
    let next = half(&world, 3, world.now(), 1);
    let checkpoint = checkpoint_up_to(&world, 1, (at, id), &[(1, HALF), (2, 0), (3, 0)]);
    world.publish(2, vec![next.clone()]);
    world.meet(0, 2, 60);
    assert_eq!(
        remaining_limits(&world),
        [(2, HALF)],
        "payees want a checkpoint that reaches the new one"
    );
    world.publish(2, vec![checkpoint]);
    world.meet(0, 2, 60);
    assert_eq!(remaining_limits(&world), [(2, HALF), (3, HALF)]);
    assert_eq!(grant_requests(&world).len(), 1);
    // Once both grants have expired, the phone signs a request for new ones, which also ends the
    // old ones.
    world.pass(u64::from(HALF_SECONDS));
    assert_eq!(remaining_limits(&world), []);
    world.meet(0, 2, 60);
    assert!(matches!(grant_requests(&world)[..], [_, (1, 3, _)]));
}

/// Builds a bank checkpoint stating that the phone's log is processed up to the entry `last`.
/// `totals` holds each grant's serial number and the amount spent under it.
fn checkpoint_up_to(
    world: &World,
    number: u32,
    last: (u32, Hash),
    totals: &[(u16, u64)],
) -> Vec<u8> {
    let live = totals.iter().map(|(serial, total)| LiveGrant {
        serial: Serial(*serial),
        total: amount(*total),
        settled: amount(0),
    });
    world.bank.checkpoint_with(author(PHONE), number, Some(last), &[], |checkpoint| {
        checkpoint.live = List::new(live.collect()).unwrap();
        checkpoint.carry_to = last.0 + 64;
    })
}

/// Returns the sequence number and id of the phone's last entry.
fn last_entry(world: &World) -> (u32, Hash) {
    let device = &world.devices[0];
    let history = device.engine.history(&device.store);
    history.iter().map(|it| (it.sequence, it.id)).max_by_key(|(sequence, _)| *sequence).unwrap()
}

/// The phone's clock is so far ahead that every new grant looks expired. The phone must request
/// another only occasionally, not on every connection.
#[test]
fn fast_clock_does_not_flood_grant_requests() {
    let mut world = renewal_world();
    let banks_time = world.now();
    world.pass(u64::from(HALF_SECONDS) + 3_600);
    for number in 1..=5 {
        world.meet(0, 2, 60);
        let (at, id) = last_entry(&world);
        let serial = 2 * number as u16 + 1;
        let halves = [serial, serial + 1].map(|serial| half(&world, serial, banks_time, at + 1));
        let totals: Vec<(u16, u64)> =
            (1..serial + 2).map(|it| (it, if it < serial { HALF } else { 0 })).collect();
        let checkpoint = checkpoint_up_to(&world, number, (at, id), &totals);
        world.publish(2, [&halves[..], &[checkpoint]].concat());
        world.meet(0, 2, 60);
    }
    assert_eq!(grant_requests(&world).len(), 1);
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    assert_eq!(grant_requests(&world).len(), 2);
}

/// The bank's clock was two days ahead when it issued the limit, and has been corrected.
#[test]
fn future_dated_limit_is_replaced_at_gateway_without_flooding_requests() {
    let mut world = World::new();
    let (phone, relay) = (world.add(PHONE, 0), world.add_relay());
    let gateway = world.add_filtering_gateway(1);
    let wrong = world.now() + 48 * HOUR;
    world.publish(phone, vec![half(&world, 1, wrong, 0), half(&world, 2, wrong, 0)]);
    world.meet(phone, relay, 60);
    assert_eq!(grant_requests(&world), []);
    world.call_bank(phone, gateway);
    assert!(matches!(grant_requests(&world)[..], [(0, 2, _)]));
    assert_eq!(last_entry(&world).0, 1, "a close frees the money for the new limit");

    let totals = [(1, HALF), (2, HALF), (3, 0), (4, 0)];
    let checkpoint = checkpoint_up_to(&world, 1, last_entry(&world), &totals);
    world.publish(phone, vec![half(&world, 3, wrong, 2), half(&world, 4, wrong, 2), checkpoint]);
    world.call_bank(phone, gateway);
    assert_eq!(grant_requests(&world).len(), 1);
    world.pass(u64::from(13 * HOUR));
    world.call_bank(phone, gateway);
    assert_eq!(grant_requests(&world).len(), 2);
}

/// The owner cancels the phone's offline limit while the bank's next grant is already in transit.
/// That grant's arrival must not restart automatic renewal.
#[test]
fn offline_limit_ended_by_owner_is_not_renewed() {
    let mut world = renewal_world();
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    let next = half(&world, 3, world.now(), 1);
    assert!(matches!(world.command(0, Command::Close(ask::Close)), Answer::Close(Ok(_))));
    let checkpoint =
        checkpoint_up_to(&world, 1, last_entry(&world), &[(1, HALF), (2, HALF), (3, 0)]);
    world.publish(2, vec![next, checkpoint]);
    for _ in 0..3 {
        world.meet(0, 2, 60);
        world.pass(u64::from(13 * HOUR));
    }
    assert_eq!(grant_requests(&world).len(), 1);
    // Renewal resumes once the bank sets a limit again.
    let next = [4, 5].map(|serial| half(&world, serial, world.now(), 2));
    let totals = [(1, HALF), (2, HALF), (3, 0), (4, 0), (5, 0)];
    let checkpoint = checkpoint_up_to(&world, 2, last_entry(&world), &totals);
    world.publish(2, [&next[..], &[checkpoint]].concat());
    world.meet(0, 2, 60);
    world.pass(u64::from(13 * HOUR));
    world.meet(0, 2, 60);
    assert_eq!(grant_requests(&world).len(), 2);
}

/// The bank issued a one-off spending grant, and then set a slightly higher offline limit that
/// renews automatically. The one-off grant must stay spendable.
#[test]
fn manual_grant_stays_usable_beside_self_renewing_limit() {
    let mut world = World::new();
    let (phone, payee) = (world.add(PHONE, 0), world.add(2, 0));
    world.add_relay();
    let enrolment = world.grant(PHONE, 0, 0);
    let by_hand = world.grant(PHONE, 1, 950);
    let half = half(&world, 2, START, 0);
    for device in [phone, payee] {
        world.publish(device, vec![enrolment.clone(), by_hand.clone(), half.clone()]);
    }
    assert_eq!(remaining_limits(&world), [(1, 950), (2, HALF)]);
    world.meet(0, 2, 60);
    assert_eq!(grant_requests(&world), [], "the half is young");
    let request = world.request(1, 600);
    let paid = world.pay(0, &request);
    assert_eq!(remaining_limits(&world), [(1, 350), (2, HALF)]);
    world.meet(0, 1, 60);
    assert_eq!(world.word(0, &paid), "received");
}

fn recall(world: &mut World, minor: u64) -> Result<Vec<Hash>, PayError> {
    let answer = world.command(0, ask::Recall { amount: amount(minor) }.into());
    ask::Recall::read(answer).unwrap()
}

#[test]
fn returning_offline_funds_to_account_is_idempotent() {
    let mut world = renewal_world();
    let first = recall(&mut world, 300).unwrap();
    assert_eq!((first.len(), remaining_limits(&world)), (1, vec![(1, 200), (2, 500)]));
    // Retry after a crash, as if the response had been lost.
    world.crash(0);
    assert_eq!(recall(&mut world, 300).unwrap(), first);
    assert_eq!(remaining_limits(&world), [(1, 200), (2, 500)]);
    let all = recall(&mut world, 800).unwrap();
    assert_eq!((all.len(), all[0], remaining_limits(&world)), (3, first[0], vec![(2, 200)]));
    assert!(all.iter().all(|id| world.view(0, id).is_recall));
    assert_eq!(world.balance(0).promised, amount(0), "nobody was promised anything");
}

#[test]
fn returning_more_than_offline_limit_signs_nothing() {
    let mut world = renewal_world();
    assert_eq!(recall(&mut world, 1_001), Err(PayError::Limit { left: amount(1_000) }));
    assert_eq!(remaining_limits(&world), [(1, 500), (2, 500)]);
    assert_eq!(recall(&mut world, 1_000).unwrap().len(), 2);
}

#[test]
fn remainder_is_spendable_after_returning_some_offline_funds() {
    let mut world = renewal_world();
    let recalled = recall(&mut world, 600).unwrap();
    let request = world.request(1, 400);
    let paid = world.pay(0, &request);
    world.meet(0, 1, 60);
    assert_eq!(world.word(1, &paid), "received");
    assert_eq!(world.history(1).iter().map(|it| it.is_recall).collect::<Vec<_>>(), [false]);
    assert!(recalled.iter().all(|id| world.word(0, id) == "received"));
}

#[test]
fn pending_return_of_offline_funds_defers_limit_renewal() {
    let mut world = renewal_world();
    let gateway = world.add_gateway();
    recall(&mut world, 1_000).unwrap();
    world.meet(0, gateway, 60);
    assert_eq!(grant_requests(&world), []);
}

#[test]
fn cloned_device_cannot_return_offline_funds() {
    let mut world = renewal_world();
    let copy = world.add_copy(0);
    let request = world.request(1, 100);
    world.pay(copy, &request);
    world.meet(copy, 1, 60);
    world.meet(0, 1, 60);
    assert!(recall(&mut world, 100).is_err());
    assert!(world.history(0).iter().all(|it| !it.is_recall));
}

/// The payee requests 400 minor units. While it is offline, the bank settles a payment of only 1
/// against that request.
#[test]
fn settled_underpayment_leaves_request_open() {
    let mut world = renewal_world();
    let other = world.add(3, 10_000);
    let request = world.request(1, 400);
    let less = world.pay(0, &PaymentRequest { amount: Some(amount(1)), ..request.clone() });
    let entry = world.devices[0].store.item(&Key::entry(author(PHONE), less)).unwrap();
    let named = [(0, less, Outcome::Settled)];
    let checkpoint = world.bank.checkpoint_with(author(PHONE), 1, Some((0, less)), &named, |_| {});
    world.publish(1, vec![checkpoint]);
    world.publish(1, vec![entry]);
    assert_eq!(world.word(1, &less), "settled");
    let whole = world.pay(other, &request);
    world.meet(other, 1, 60);
    assert_eq!(world.word(1, &whole), "received");
}

/// Builds a half on a village's default terms.
fn village_half(world: &World, serial: u16) -> Vec<u8> {
    let mut grant = world.bank.grant(author(PHONE), sealing(PHONE), serial, HALF);
    (grant.not_before, grant.expiry) = (START, START + Grant::half_seconds(10));
    (grant.claim_until, grant.carry_to) = (grant.expiry + 7 * 24 * HOUR, 63);
    (grant.unsettled_max, grant.penalty_percent) = (HALF_ENTRIES_MAX, 0);
    world.bank.granted(grant)
}

/// Creates a phone with a village's two halves (index 0) and a payee (1).
fn village_world() -> World {
    let mut world = World::new();
    let (phone, _) = (world.add(PHONE, 0), world.add(2, 0));
    world.publish(phone, vec![village_half(&world, 1), village_half(&world, 2)]);
    world
}

/// Pays a request that accepts parts, and syncs with the payee.
fn buy(world: &mut World, minor: u64) -> Result<(), PayError> {
    let request = world.request(1, minor);
    let paid = world.try_pay(0, &request)?;
    world.meet(0, 1, 5);
    assert_eq!(world.word(1, &paid), "received");
    Ok(())
}

#[test]
fn villager_spends_whole_limit_in_sixty_payments() {
    // The older half ends with a split payment at one price, and with a request at the other.
    for (price, count) in [(16, 59), (20, 25)] {
        let mut world = village_world();
        let mut left = 2 * HALF;
        for made in 0..59 {
            assert_eq!(world.balance(0).grant.unwrap().payments_left, 60 - made);
            let minor = if made < count { price } else { 1 };
            buy(&mut world, minor).unwrap();
            left -= minor;
            world.pass(u64::from(4 * HOUR));
        }
        assert_eq!(world.balance(0).in_parts, amount(left));
        buy(&mut world, left - 1).unwrap();
        assert_eq!(world.balance(0).in_parts, amount(0));
        assert!(buy(&mut world, 1).is_err(), "the spare entries are not for payments");
    }
}

#[test]
fn idle_phone_keeps_both_halves_while_cut_off() {
    let mut world = renewal_world();
    world.publish(1, vec![world.bank.bulletin(1, world.now())]);
    for _ in 0..7 {
        world.pass(u64::from(10 * HOUR));
        world.meet(0, 1, 60);
        world.meet(0, 2, 60);
        assert_eq!(remaining_limits(&world), [(1, HALF), (2, HALF)]);
    }
}

#[test]
fn idle_villager_renews_by_courier_only_near_expiry() {
    let mut world = village_world();
    for day in 1..=8 {
        world.pass(u64::from(24 * HOUR));
        world.publish(1, vec![world.bank.bulletin(day * 1_440, world.now())]);
        world.meet(0, 1, 60);
        assert_eq!(grant_requests(&world).len(), usize::from(day == 8), "day {day}");
    }
}

#[test]
fn new_villager_replaces_ordinary_halves_at_once() {
    for has_longer_terms in [true, false] {
        let mut world = renewal_world();
        let gateway = world.add_filtering_gateway(1);
        world.call_bank(0, gateway);
        assert_eq!(grant_requests(&world), []);
        crate::boundary::join(&mut world, 0, 1);
        world.call_bank(0, gateway);
        assert_eq!(grant_requests(&world).len(), 1);
        let next =
            if has_longer_terms { village_half(&world, 3) } else { half(&world, 3, START, 1) };
        let checkpoint =
            checkpoint_up_to(&world, 1, last_entry(&world), &[(1, HALF), (2, 0), (3, 0)]);
        world.publish(0, vec![next, checkpoint]);
        world.call_bank(0, gateway);
        assert_eq!(grant_requests(&world).len(), 1 + usize::from(has_longer_terms));
    }
}
