//! Tests of payments that are split into several log entries (parts). An offline limit consists of
//! two grants, so an amount that needs both is split. The payee accepts all parts or none.

use crate::bank::{amount, author};
use crate::renewal::{PHONE, remaining_limits, renewal_world};
use crate::world::{Over, World, pay_with};
use hundi_engine::ask::{self, Ask};
use hundi_engine::output::PayError;
use hundi_engine::{Command, Input};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{Hash, RequestId, Serial};
use hundi_ledger::record::checkpoint::{LiveGrant, Outcome};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::request::PaymentRequest;

/// Returns the amount and state of each payment entry that `device` has received, in the order in
/// which the payer signed them.
fn incoming(world: &World, device: usize) -> Vec<(u64, &'static str)> {
    let mut all: Vec<_> = world.history(device).into_iter().filter(|it| !it.outgoing).collect();
    all.sort_by_key(|it| it.sequence);
    all.iter().map(|it| (it.sum.minor(), it.state.word())).collect()
}

/// Pays a request for 800 in two parts, 500 and 300, without delivering either.
fn undelivered_payment() -> (World, PaymentRequest, [Hash; 2]) {
    let mut world = renewal_world();
    let request = world.request(1, 800);
    let id = world.pay(0, &request);
    let parts = world.view(0, &id).parts.try_into().unwrap();
    (world, request, parts)
}

/// Delivers one entry of a split payment to the payee, without the others.
fn deliver_part(world: &mut World, part: &Hash) {
    let payer = &world.devices[0];
    let bytes = payer.engine.offer_of(part, &payer.store).unwrap();
    let link = world.connect(2, 1, Over::Payment);
    world.input(1, Input::Message { link, bytes });
    world.cut(link);
}

/// Gives the payee a bank checkpoint that settles both entries of a split payment, then delivers
/// only the entries in `brought`.
fn settle(world: &mut World, [first, second]: [Hash; 2], brought: &[Hash]) {
    let named = [(0, first, Outcome::Settled), (1, second, Outcome::Settled)];
    let checkpoint =
        world.bank.checkpoint_with(author(PHONE), 1, Some((1, second)), &named, |checkpoint| {
            let live = [(1, 500), (2, 300)].map(|(serial, total)| LiveGrant {
                serial: Serial(serial),
                total: amount(total),
                settled: amount(total),
            });
            (checkpoint.live, checkpoint.carry_to) = (List::new(live.to_vec()).unwrap(), 65);
        });
    world.publish(1, vec![checkpoint]);
    for id in brought {
        let entry = world.devices[0].store.item(&Key::entry(author(PHONE), *id)).unwrap();
        world.publish(1, vec![entry]);
    }
}

fn withdraw(world: &mut World, request: &PaymentRequest) -> Option<Hash> {
    let answer = world.command(1, Command::Withdraw(ask::Withdraw { request: request.request }));
    ask::Withdraw::read(answer).unwrap()
}

fn are_refused(world: &World, parts: &[Hash]) -> bool {
    parts.iter().all(|id| world.view(1, id).verdict.is_some_and(|it| it != PayeeVerdict::Accepted))
}

#[test]
fn payment_link_carries_all_parts_in_one_exchange() {
    let (mut world, _, parts) = undelivered_payment();
    let payer = &world.devices[0];
    let bytes = payer.engine.whole_offer_of(&parts[0], &payer.store).unwrap();
    assert!(bytes.len() <= 4_000, "{} bytes do not fit the first handshake message", bytes.len());
    let link = world.connect(0, 1, Over::Payment);
    world.input(1, Input::Message { link, bytes });
    world.run();
    assert_eq!(incoming(&world, 1), [(500, "received"), (300, "received")]);
    let payer = &world.devices[0];
    assert_eq!(
        payer.engine.whole_offer_of(&parts[0], &payer.store),
        None,
        "both receipts are back"
    );
}

#[test]
fn bluetooth_request_takes_parts_only_with_its_hint() {
    let mut world = renewal_world();
    let request = world.request(1, 800);
    let with = |hints: &[&str]| {
        let hints = List::new(hints.iter().map(|it| Text::new(*it).unwrap()).collect()).unwrap();
        PaymentRequest { hints, ..request.clone() }.takes_parts()
    };
    assert_eq!([&[][..], &["ble:x"], &["ble:x", "parts"]].map(with), [true, false, true]);
}

#[test]
fn payment_is_split_across_grants() {
    for (sum, parts) in [(500, &[500][..]), (501, &[500, 1]), (1_000, &[500, 450, 50])] {
        let mut world = renewal_world();
        let request = world.request(1, sum);
        let id = world.pay(0, &request);
        world.crash(0);
        assert_eq!(world.pay(0, &request), id, "asking twice pays once");
        world.meet(0, 1, 60);
        let received: Vec<_> = parts.iter().map(|part| (*part, "received")).collect();
        assert_eq!(incoming(&world, 1), received);
        assert_eq!(remaining_limits(&world).iter().map(|it| it.1).sum::<u64>(), 1_000 - sum);
        assert!(!world.devices[1].engine.awaits_payment(&request.request, world.now()));
    }
}

#[test]
fn wallet_can_pay_exactly_its_reported_maximum() {
    for (before, most) in [(0, 1_000), (3, 920), (5, 750), (7, 430)] {
        let mut world = renewal_world();
        for _ in 0..before {
            let request = world.request(1, 10);
            world.pay(0, &request);
        }
        assert_eq!(world.balance(0).in_parts, amount(most));
        let (more, all) = (world.request(1, most + 1), world.request(1, most));
        assert!(world.try_pay(0, &more).is_err());
        world.pay(0, &all);
        world.meet(0, 1, 60);
        let got = incoming(&world, 1).into_iter().filter(|it| it.1 == "received");
        assert_eq!(got.map(|it| it.0).sum::<u64>(), 10 * before + most);
    }
}

#[test]
fn split_payment_is_not_accepted_until_both_parts_arrive() {
    for order in [[0, 1], [1, 0]] {
        let (mut world, _, parts) = undelivered_payment();
        deliver_part(&mut world, &parts[order[0]]);
        world.crash(1);
        let alone = world.view(1, &parts[order[0]]);
        assert_eq!((alone.state.word(), alone.lacks_part), ("delivered", true));
        deliver_part(&mut world, &parts[order[1]]);
        assert_eq!(incoming(&world, 1), [(500, "received"), (300, "received")]);
    }
}

#[test]
fn split_payment_settled_before_delivery_marks_request_as_paid() {
    let (mut world, request, parts) = undelivered_payment();
    world.pass(2 * 3_600);
    settle(&mut world, parts, &parts);
    assert_eq!(incoming(&world, 1), [(500, "settled"), (300, "settled")]);
    assert!(withdraw(&mut world, &request).is_some(), "the sale is paid");
    assert!(parts.iter().all(|id| world.view(1, id).verdict.is_none()));
}

#[test]
fn cancelling_request_during_split_payment_refuses_all_parts() {
    let (mut world, request, parts) = undelivered_payment();
    deliver_part(&mut world, &parts[0]);
    assert_eq!(withdraw(&mut world, &request), None);
    world.meet(0, 1, 60);
    assert!(are_refused(&world, &parts));

    // Cancelling the request also refuses the parts of a split payment that the bank has already
    // settled.
    let (mut world, request, parts) = undelivered_payment();
    settle(&mut world, parts, &parts[..1]);
    assert_eq!(withdraw(&mut world, &request), None);
    settle(&mut world, parts, &parts[1..]);
    assert!(are_refused(&world, &parts));
}

#[test]
fn partly_settled_split_payment_leaves_request_unpaid() {
    let mut world = renewal_world();
    let request = world.try_request(1, None, false).unwrap();
    let id =
        ask::Pay::read(world.command(0, pay_with(&request, Some(800), false))).unwrap().unwrap();
    let parts: [Hash; 2] = world.view(0, &id).parts.try_into().unwrap();
    settle(&mut world, parts, &parts[..1]);
    assert_eq!(withdraw(&mut world, &request), None);
    assert!(are_refused(&world, &parts[..1]));
}

#[test]
fn incomplete_split_payment_is_refused_when_request_expires() {
    let (mut world, _, parts) = undelivered_payment();
    deliver_part(&mut world, &parts[0]);
    world.pass(3_700);
    assert!(are_refused(&world, &parts[..1]));
    settle(&mut world, parts, &parts[1..]);
    assert!(are_refused(&world, &parts));
}

#[test]
fn incomplete_split_payment_is_refused_once_another_payer_pays() {
    let (mut world, request, parts) = undelivered_payment();
    let other = world.add(3, 10_000);
    deliver_part(&mut world, &parts[0]);
    let paid = world.pay(other, &request);
    world.meet(other, 1, 60);
    world.meet(0, 1, 60);
    assert_eq!(world.word(other, &paid), "received");
    assert!(are_refused(&world, &parts));
}

/// A clone of the payer's phone spends the grant that funds the second part of a split payment, and
/// the payee sees the clone's payment first.
#[test]
fn split_payment_with_double_spent_part_is_refused_entirely() {
    let mut world = renewal_world();
    let copy = world.add_copy(0);
    let (request, other) = (world.request(1, 800), world.request(1, 700));
    let id = world.pay(0, &request);
    let parts = world.view(0, &id).parts;
    deliver_part(&mut world, &parts[0]);
    world.pay(copy, &other);
    world.meet(copy, 1, 60);
    deliver_part(&mut world, &parts[1]);
    assert!(are_refused(&world, &parts));
}

#[test]
fn split_payment_with_wrong_total_is_refused_immediately() {
    let mut world = renewal_world();
    let request = world.request(1, 900);
    let id = world.pay(0, &PaymentRequest { amount: Some(amount(800)), ..request });
    deliver_part(&mut world, &id);
    assert_eq!(world.view(1, &id).verdict, Some(PayeeVerdict::RefusedMismatch));
}

#[test]
fn payment_to_payee_on_older_release_is_not_split() {
    let mut world = renewal_world();
    for request in [RequestId([7; 8]), RequestId([7; 8]).standing()] {
        let request = PaymentRequest { request, ..world.request(1, 800) };
        assert_eq!(world.try_pay(0, &request), Err(PayError::Limit { left: amount(500) }));
    }
}

#[test]
fn reusable_request_accepts_split_payments() {
    let mut world = renewal_world();
    let wall = world.try_request(1, None, true).unwrap();
    for sum in [600, 100] {
        world.command(0, pay_with(&wall, Some(sum), true));
    }
    world.meet(0, 1, 60);
    assert_eq!(incoming(&world, 1), [(500, "received"), (100, "received"), (100, "received")]);
    let parts = world.history(1).into_iter().filter(|it| !it.outgoing).map(|it| it.parts.len());
    assert_eq!(parts.collect::<Vec<_>>(), [0, 2, 2]);
}

#[test]
fn per_payment_cap_applies_to_split_payment_total() {
    let mut world = World::new();
    let (phone, _) = (world.add(PHONE, 0), world.add(2, 0));
    let mut grant = world.bank.grant(author(PHONE), crate::bank::sealing(PHONE), 1, 1_000);
    grant.cap = amount(300);
    let records = vec![world.grant(PHONE, 0, 0), world.bank.granted(grant)];
    world.publish(phone, records);
    let request = world.request(1, 301);
    assert_eq!(world.try_pay(phone, &request), Err(PayError::Cap { cap: amount(300) }));
    assert_eq!(world.balance(phone).in_parts, amount(300));
}

#[test]
fn refund_can_span_parts_of_split_payment() {
    let (mut world, _, [id, _]) = undelivered_payment();
    world.meet(0, 1, 60);
    let refund = |world: &mut World, sum: Option<u64>, returned| {
        let (sum, returned, memo) = (sum.map(amount), amount(returned), Text::default());
        let answer = world.command(1, ask::Refund { payment: id, sum, returned, memo }.into());
        world.meet(0, 1, 60);
        ask::Refund::read(answer).unwrap()
    };
    assert!(refund(&mut world, Some(801), 0).is_err());
    let first = refund(&mut world, Some(600), 0).unwrap();
    assert_eq!(world.view(0, &first).parts.len(), 2, "its payee sees one refund, too");
    assert!(refund(&mut world, Some(600), 0).is_err(), "asking twice returns nothing twice");
    refund(&mut world, None, 600).unwrap();
    assert_eq!(incoming(&world, 0), [(500, "received"), (100, "received"), (200, "received")]);
}

#[test]
fn refunds_signed_in_the_same_second_stay_separate() {
    let (mut world, _, [payment, _]) = undelivered_payment();
    world.meet(0, 1, 60);
    let refunds = [(600, 0), (50, 600), (20, 650)].map(|(sum, returned)| {
        let (sum, returned, memo) = (Some(amount(sum)), amount(returned), Text::default());
        let answer = world.command(1, ask::Refund { payment, sum, returned, memo }.into());
        ask::Refund::read(answer).unwrap().unwrap()
    });
    world.meet(0, 1, 60);
    for device in [0, 1] {
        let parts = refunds.map(|id| world.view(device, &id).parts.len().max(1));
        assert_eq!(parts, [2, 1, 1]);
    }
}
