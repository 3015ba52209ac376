//! Tests of payments from customers of a suspended bank. The harness has one bank, so the payee is
//! told that this one is suspended.

use crate::renewal::renewal_world;
use crate::world::{Over, World, pair};
use hundi_engine::{Control, Input};
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};

fn suspend(world: &mut World, device: usize, banks: &[u16]) {
    let banks = banks.iter().copied().map(BankNumber).collect();
    world.control(device, Control::SuspendedBanks { banks });
}

#[test]
fn suspension_survives_restart_until_lifted() {
    let mut world = World::new();
    let (payer, shop) = (world.add(1, 10_000), world.add(2, 0));
    suspend(&mut world, shop, &[7]);
    world.pay_at_stall(payer, shop, 100);
    suspend(&mut world, shop, &[1, 7]);
    world.crash(shop);
    let id = world.offer_at_stall(payer, shop, 100);
    for device in [payer, shop] {
        assert_eq!(world.view(device, &id).verdict, Some(RefusedDeclined));
    }
    suspend(&mut world, shop, &[]);
    world.crash(shop);
    world.pay_at_stall(payer, shop, 100);
}

#[test]
fn suspension_keeps_accepted_payment_and_allows_refund() {
    let (mut world, payer, shop) = pair(Over::Link);
    let request = world.request(shop, 100);
    let id = world.pay(payer, &request);
    let bytes = world.devices[payer].engine.offer_of(&id, &world.devices[payer].store).unwrap();
    world.run();
    [payer, shop].into_iter().for_each(|device| suspend(&mut world, device, &[1]));
    let link = world.connect(payer, shop, Over::Payment);
    world.input(shop, Input::Message { link, bytes });
    let refund = world.try_refund(shop, id, Some(40)).unwrap();
    world.pass(120);
    assert_eq!(world.view(shop, &id).verdict, Some(Accepted));
    assert_eq!(world.view(payer, &refund).verdict, Some(Accepted));
}

#[test]
fn declined_payment_is_refused_although_its_bank_settled_it() {
    for is_settled_first in [true, false] {
        let (mut world, payer, shop) = pair(Over::Link);
        suspend(&mut world, shop, &[1]);
        let request = world.request(shop, 100);
        let id = world.pay(payer, &request);
        world.publish(shop, world.records(1, 10_000));
        if !is_settled_first {
            world.run();
        }
        [payer, shop].into_iter().for_each(|device| world.decide(device, 1, id, Outcome::Settled));
        world.pass(120);
        for device in [payer, shop] {
            let view = world.view(device, &id);
            assert_eq!((view.state.word(), view.outcome), ("refused", Some(Outcome::Settled)));
        }
        assert_eq!(world.balance(shop).received_settled.minor(), 0);
        assert!(world.try_refund(shop, id, Some(40)).is_err());
    }
}

#[test]
fn suspension_declines_every_part() {
    let mut world = renewal_world();
    suspend(&mut world, 1, &[1]);
    world.connect(0, 1, Over::Link);
    let request = world.request(1, 800);
    let id = world.pay(0, &request);
    world.run();
    let verdicts = world.view(0, &id).parts.into_iter().map(|part| world.view(0, &part).verdict);
    assert_eq!(Vec::from_iter(verdicts), [Some(RefusedDeclined); 2]);
}

#[test]
fn payment_is_declined_only_while_sale_is_open() {
    for (is_settled, is_late) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut world = World::new();
        let (payer, shop) = (world.add(1, 10_000), world.add(2, 0));
        suspend(&mut world, shop, &[1]);
        let request = world.request(shop, 100);
        let id = world.pay(payer, &request);
        let bytes = world.devices[payer].engine.offer_of(&id, &world.devices[payer].store).unwrap();
        world.publish(shop, world.records(1, 10_000));
        if is_settled {
            world.decide(shop, 1, id, Outcome::Settled);
        }
        if is_late {
            world.now_ms = (u64::from(request.expires) + 1) * 1000;
        }
        let link = world.connect(payer, shop, Over::Payment);
        world.input(shop, Input::Message { link, bytes });
        assert_eq!(world.view(shop, &id).verdict == Some(RefusedDeclined), !is_late);
    }
}
