//! Tests of how bank records affect a wallet: payment outcomes, expiry, limits and new grants.

use crate::bank::{amount, author};
use crate::world::{Over, World, pair, pay};
use hundi_engine::ask;
use hundi_engine::output::{PayError, SignError};
use hundi_engine::wallet::PaymentState;
use hundi_engine::{Answer, Command, Event};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::{LiveGrant, Name, Outcome, marked_lacking, tag};
use hundi_ledger::replica::Key;

#[test]
fn unsettled_payment_stays_owed_after_its_deadline() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 1_000);
    world.publish(payer, vec![world.bank.bulletin(1, crate::bank::START + 30 * 24 * 3600)]);
    world.run();
    for device in [payer, payee] {
        assert_eq!(world.word(device, &id), "received");
        assert_eq!(world.entries_stored(device), 1);
    }
    world.assert_converged();
}

#[test]
fn bank_outcome_applies_after_the_deadline() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 1_000);
    world.cut_all();
    world.publish(payee, vec![world.bank.bulletin(1, crate::bank::START + 30 * 24 * 3600)]);
    assert_eq!(world.word(payee, &id), "received");
    world.decide(payee, 1, id, Outcome::Settled);
    assert_eq!(world.word(payee, &id), "settled");
    // A later bank checkpoint can still reverse a settled payment and return the money to the
    // payer.
    world.decide(payee, 1, id, Outcome::Returned);
    assert_eq!(world.word(payee, &id), "refused");
    assert_eq!(world.view(payee, &id).outcome, Some(Outcome::Returned));
}

#[test]
fn payment_missing_from_checkpoint_is_not_assumed_settled() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 1_000);
    world.cut_all();
    // The bank has processed the payer's log up to a later sequence number, but the payee cannot
    // tell whether its payment is part of that hash chain.
    let elsewhere = Hash([9; 32]);
    world.publish(payee, vec![world.bank.checkpoint(author(1), 1, Some((5, elsewhere)), &[])]);
    assert_eq!(world.word(payee, &id), "received");
    assert_eq!(world.view(payee, &id).outcome, None);
    let key = Key::entry(author(1), id);
    assert!(world.devices[payee].store.items.contains_key(&key), "kept and pushed as evidence");
}

/// After the bank is restored from a backup, its new checkpoint covers less of the payer's log than
/// the previous one. The payee must then resend the payment that is no longer covered.
#[test]
fn payee_resends_payment_after_bank_rolls_back() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 1_000);
    world.cut_all();
    let elsewhere = Hash([9; 32]);
    let decided =
        world.bank.checkpoint_with(author(1), 1, Some((5, elsewhere)), &[], |checkpoint| {
            let total = amount(1_000);
            let live = LiveGrant { serial: Serial(1), total, settled: total };
            checkpoint.live = List::new(vec![live]).unwrap();
        });
    world.publish(payee, vec![decided]);
    let relay = world.add_relay();
    world.connect(payee, relay, Over::Link);
    world.pass(600);
    let key = Key::entry(author(1), id);
    let holds = |world: &World| world.devices[relay].store.items.contains_key(&key);
    assert!(!holds(&world), "decided, as far as anybody can see");
    world.publish(relay, vec![world.bank.checkpoint(author(1), 2, None, &[])]);
    world.pass(600);
    assert!(holds(&world));
    let digest = |device: usize| world.devices[device].engine.digest();
    assert_eq!(digest(relay), digest(payee), "and comes back");
}

#[test]
fn too_many_unsettled_payments_block_paying() {
    let (mut world, payer, payee) = pair(Over::Link);
    for _ in 0..10 {
        world.paid(payer, payee, 10);
    }
    let request = world.request(payee, 10);
    let error = world.try_pay(payer, &request);
    assert_eq!(error, Err(PayError::TooManyUnsettled { unsettled: 10 }));
    assert_eq!(world.balance(payer).grant.unwrap().cap, Amount::ZERO);
    let last = world.history(payer)[0].clone();
    assert_eq!(last.sequence, 9);
    world.publish(payer, vec![world.bank.checkpoint(author(1), 1, Some((9, last.id)), &[])]);
    for view in world.history(payer) {
        assert_eq!(view.state, PaymentState::Settled, "the chain leads to the frontier");
    }
    world.pay(payer, &request);
}

#[test]
fn device_that_ends_its_grant_needs_another_to_pay() {
    let (mut world, payer, payee) = pair(Over::Link);
    let request = world.request(payee, 100);
    world.pay(payer, &request);
    let ask = Command::RequestGrant(ask::RequestGrant { limit: amount(20_000) });
    let Answer::RequestGrant(Ok(asked)) = world.command(payer, ask) else { panic!() };
    let close = Command::Close(ask::Close);
    let Answer::Close(Ok(closed)) = world.command(payer, close.clone()) else { panic!() };
    world.run();
    world.assert_converged();
    for id in [asked, closed] {
        let known =
            world.devices[payee].engine.author(&author(1), &world.devices[payee].store).unwrap();
        assert!(known.entries().any(|claim| claim.id == id), "carried to the bank");
    }
    let request = world.request(payee, 100);
    let none = Err(PayError::Sign(SignError::NoGrant));
    assert_eq!(world.try_pay(payer, &request), none);
    assert_eq!(world.command(payer, close), Answer::Close(Err(SignError::NoGrant)));
    world.publish(payer, vec![world.grant(1, 2, 20_000)]);
    let id = world.pay(payer, &request);
    world.run();
    assert_eq!(world.word(payer, &id), "received");
    assert!(Text::<255>::new("rice").unwrap()[..] == world.view(payee, &id).memo);
    let Answer::Pay(Ok(same)) = world.command(payer, pay(&request)) else { panic!() };
    assert_eq!(same, id);
}

#[test]
fn offline_payee_learns_of_settlement_from_payer() {
    let (mut world, payer, payee) = pair(Over::Link);
    let request = world.request(payee, 1_000);
    world.cut_all();
    let id = world.pay(payer, &request);
    world.run();
    world.decide(payer, 1, id, Outcome::Settled);
    world.run();
    assert_eq!(world.word(payer, &id), "settled");
    let promised = world.balance(payer).promised;
    assert_eq!(promised, Amount::ZERO, "decided, though its payee has yet to hear of it");
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payee, &id), "settled");
    assert_eq!(world.balance(payee).received_settled, amount(1_000));
    // The payer deletes the entry once the bank's clock passes the claim deadline.
    let key = Key::entry(author(1), id);
    assert!(world.devices[payer].store.items.contains_key(&key));
    world.publish(payer, vec![world.bank.bulletin(1, crate::bank::START + 30 * 24 * 3600)]);
    world.run();
    assert!(!world.devices[payer].store.items.contains_key(&key));
    assert_eq!(world.word(payer, &id), "settled");
}

#[test]
fn refusal_is_kept_until_bank_returns_payment() {
    let (mut world, first, payee) = pair(Over::Link);
    let second = world.add(3, 10_000);
    world.connect(second, payee, Over::Link);
    world.run();
    let request = world.request(payee, 1_000);
    world.pay(first, &request);
    world.run();
    let id = world.pay(second, &request);
    world.run();
    assert_eq!(world.word(payee, &id), "refused", "one request, one payment");
    world.cut_all();
    // The bank settles the payment before the payee's refusal reaches it.
    world.decide(payee, 3, id, Outcome::Settled);
    world.run();
    let receipts = |world: &World| {
        let items = &world.devices[payee].store.items;
        let of_entry = items.contains_key(&Key::entry(author(3), id));
        (of_entry, items.keys().filter(|key| key.within()[0] == 8).count())
    };
    let (entry, kept) = receipts(&world);
    assert!(entry && kept >= 1, "entry and refusal stay until the bank has the refusal");
    world.decide(payee, 3, id, Outcome::Returned);
    world.run();
    assert_eq!(world.word(payee, &id), "refused");
    let (entry, left) = receipts(&world);
    assert!(entry && left < kept, "the bank has heard, and the refusal is let go");
    world.publish(payee, vec![world.bank.bulletin(9, crate::bank::START + 210 * 24 * 3600)]);
    assert!(!receipts(&world).0, "the entry goes when its retention has ended");
}

/// After a restore from backup, the bank still has the checkpoint that settled a payment but has
/// lost the payment itself. Relays drop settled payments, so the payee must resubmit it until a new
/// checkpoint lists it.
#[test]
fn payee_resubmits_payment_that_bank_reports_missing() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 1_000);
    world.cut_all();
    world.decide(payee, 1, id, Outcome::Settled);
    let mut number = 1;
    let mut is_resubmitted = |is_lacking: bool, is_named: bool| {
        number += 1;
        let checkpoint = world.bank.checkpoint_with(author(1), number, Some((0, id)), &[], |it| {
            if is_lacking {
                it.salt = marked_lacking(it.salt);
            }
            let name = Name { sequence: 0, tag: tag(&it.salt, &id), outcome: Outcome::Settled };
            it.names = List::new(vec![name; usize::from(is_named)]).unwrap();
            let total = amount(1_000);
            it.live =
                List::new(vec![LiveGrant { serial: Serial(1), total, settled: total }]).unwrap();
        });
        world.publish(payee, vec![checkpoint]);
        let gateway = world.add_gateway();
        world.meet(payee, gateway, 60);
        assert_eq!(world.word(payee, &id), "settled");
        world.devices[gateway].events.iter().any(|it| matches!(it, Event::Intake { .. }))
    };
    assert!(
        !is_resubmitted(false, false),
        "other checkpoints are silent about old entries as well"
    );
    assert!(is_resubmitted(true, false));
    assert!(!is_resubmitted(true, true), "it has arrived");
}

/// A bank restored from a backup signs a newer checkpoint that omits the settled payment.
#[test]
fn settled_payment_lost_by_bank_is_resent_even_after_restart() {
    for starts in [false, true] {
        let (mut world, payer, payee) = pair(Over::Link);
        let id = world.paid(payer, payee, 1_000);
        world.cut_all();
        world.decide(payee, 1, id, Outcome::Settled);
        assert_eq!(world.word(payee, &id), "settled");
        world.publish(payee, vec![world.bank.checkpoint(author(1), 2, None, &[])]);
        if starts {
            world.crash(payee);
        }
        let relay = world.add_relay();
        world.connect(payee, relay, Over::Link);
        world.pass(60);
        let key = Key::entry(author(1), id);
        assert!(world.devices[relay].store.items.contains_key(&key));
        assert_eq!(world.word(payee, &id), "settled");
    }
}
