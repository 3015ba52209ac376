//! Tests of the payment lifecycle: requests, payments, receipts, refunds and command errors.

use crate::bank::{ELSEWHERE, amount, author, sealing};
use crate::world::{Over, World, pair, pay_with};
use hundi_engine::Answer;
use hundi_engine::limits::REQUESTS_MAX;
use hundi_engine::output::{PayError, RefundError, RequestError, SignError, WalletUnavailable};
use hundi_engine::wallet::{PaymentAssurance, PaymentState};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::verdict::payee::DeferReason;
use hundi_ledger::verdict::payer::SpendError;

#[test]
fn payment_settles_over_link_and_gossip() {
    for over in [Over::Link, Over::Gossip] {
        let (mut world, payer, payee) = pair(over);
        let request = world.request(payee, 1_000);
        let id = world.pay(payer, &request);
        assert_eq!(world.word(payer, &id), "signed");
        world.run();
        for device in [payer, payee] {
            assert_eq!(world.word(device, &id), "received");
            assert_eq!(world.view(device, &id).sum, amount(1_000));
        }
        world.assert_converged();
        let balance = world.balance(payer);
        assert_eq!(balance.promised, amount(1_000));
        assert_eq!(balance.grant.unwrap().left, amount(9_000));
        let balance = world.balance(payee);
        assert_eq!(balance.received_verified, amount(1_000));
        assert_eq!(balance.received_settled, Amount::ZERO);

        world.decide(payer, 1, id, Outcome::Settled);
        world.run();
        for device in [payer, payee] {
            assert_eq!(world.word(device, &id), "settled");
            assert_eq!(world.view(device, &id).sureness, PaymentAssurance::Settled);
            assert_eq!(world.entries_stored(device), 1, "kept until claims end");
        }
        assert_eq!(world.balance(payee).received_settled, amount(1_000));
        let balance = world.balance(payer);
        assert_eq!(balance.promised, Amount::ZERO);
        assert_eq!(balance.grant.unwrap().left, amount(9_000));
        world.assert_converged();
        world.pass(600);
        world.publish(payer, vec![world.bank.bulletin(9, crate::bank::START + 210 * 24 * 3600)]);
        world.pass(600);
        for device in [payer, payee] {
            assert_eq!(world.word(device, &id), "settled");
            assert_eq!(world.entries_stored(device), 0, "and then let go");
        }
    }
}

#[test]
fn consecutive_payments_get_consecutive_sequence_numbers() {
    let (mut world, payer, payee) = pair(Over::Link);
    let mut ids = Vec::new();
    for n in 1..=5 {
        ids.push(world.paid(payer, payee, n * 10));
    }
    for (n, id) in ids.iter().enumerate() {
        assert_eq!(world.word(payer, id), "received");
        assert_eq!(world.view(payer, id).sequence as usize, n);
    }
    assert_eq!(world.history(payee).len(), 5);
    world.assert_converged();
}

#[test]
fn payment_reaches_payee_through_relaying_phone() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let courier = world.add(3, 0);
    let request = world.request(payee, 700);
    let id = world.pay(payer, &request);
    world.meet(payer, courier, 0);
    assert_eq!(world.word(payer, &id), "signed");
    let link = world.connect(courier, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payee, &id), "received", "{:?}", world.view(payee, &id));
    world.pass(60);
    world.cut(link);
    world.connect(courier, payer, Over::Link);
    world.run();
    assert_eq!(world.word(payer, &id), "received", "the receipt came back by the courier");
    assert_eq!(world.view(payee, &id).sureness, PaymentAssurance::Carried(1));
}

#[test]
fn receipt_reaches_payer_even_if_sync_digests_match() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let courier = world.add(3, 0);
    for (a, b) in [(payer, payee), (payee, courier), (courier, payer), (payee, courier)] {
        world.meet(a, b, 0);
    }
    world.assert_converged();
    let request = world.request(payee, 700);
    let id = world.pay(payer, &request);
    for (a, b) in [(payer, courier), (courier, payee)] {
        world.meet(a, b, 0);
    }
    world.assert_converged();
    assert_eq!(world.word(payer, &id), "signed");
    world.connect(payer, courier, Over::Link);
    world.run();
    assert_eq!(world.word(payer, &id), "received");
    assert_eq!(world.view(payer, &id).sureness, PaymentAssurance::Carried(1));
}

#[test]
fn paying_one_request_twice_pays_once() {
    let (mut world, payer, payee) = pair(Over::Link);
    let request = world.request(payee, 1_000);
    let id = world.pay(payer, &request);
    assert_eq!(world.try_pay(payer, &request), Ok(id));
    world.run();
    assert_eq!(world.try_pay(payer, &request), Ok(id));
    assert_eq!(world.history(payer).len(), 1);
}

#[test]
fn only_reusable_request_accepts_multiple_payments() {
    let mut world = World::new();
    let payers = [world.add(1, 10_000), world.add(3, 10_000)];
    let payee = world.add(2, 0);
    for payer in payers {
        world.connect(payer, payee, Over::Link);
    }
    world.run();
    let once = world.request(payee, 100);
    let standing = world.try_request(payee, Some(50), true).unwrap();
    assert!(standing.request.is_standing(), "whoever reads it knows that many may pay");
    let ids = payers.map(|payer| {
        let id = world.pay(payer, &once);
        world.run();
        id
    });
    assert_eq!(world.word(payers[0], &ids[0]), "received");
    assert_eq!(world.word(payers[1], &ids[1]), "refused");
    assert_eq!(world.view(payers[1], &ids[1]).verdict, Some(PayeeVerdict::RefusedRequest));
    for payer in payers {
        let id = world.pay(payer, &standing);
        world.run();
        assert_eq!(world.word(payer, &id), "received");
    }
    let again = pay_with(&standing, None, true);
    let Answer::Pay(Ok(id)) = world.command(payers[0], again) else { panic!() };
    world.run();
    assert_eq!(world.word(payers[0], &id), "received");
}

#[test]
fn refusal_survives_restart_and_payment_is_returned() {
    let (mut world, payer, payee) = pair(Over::Link);
    let mut request = world.request(payee, 1_000);
    request.amount = Some(amount(999));
    let id = world.pay(payer, &request);
    world.run();
    for device in [payer, payee] {
        assert_eq!(world.word(device, &id), "refused");
        assert_eq!(world.view(device, &id).verdict, Some(PayeeVerdict::RefusedMismatch));
    }
    let receipts = |world: &World| {
        let items = world.devices[payee].store.items.iter();
        let receipts = items.filter(|(key, _)| key.within()[0] == 8);
        receipts.map(|(_, bytes)| bytes.clone()).collect::<Vec<_>>()
    };
    let before = receipts(&world);
    assert_eq!(before.len(), 1);
    // After the payee restarts and reconnects, it must not sign a second receipt.
    world.crash(payee);
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(receipts(&world), before, "the old answer, for ever");
    world.decide(payee, 1, id, Outcome::Returned);
    world.run();
    assert_eq!(world.view(payer, &id).outcome, Some(Outcome::Returned));
    assert_eq!(world.word(payer, &id), "refused");
    assert_eq!(world.balance(payer).promised, Amount::ZERO);
}

#[test]
fn refund_works_with_and_without_offline_limit() {
    for limit in [0, 5_000] {
        let mut world = World::new();
        let payer = world.add(1, 10_000);
        let payee = world.add(2, limit);
        world.connect(payer, payee, Over::Link);
        world.run();
        let id = world.paid(payer, payee, 1_000);
        let sum = Err(RefundError::Sum { left: amount(1_000) });
        assert_eq!(world.try_refund(payee, id, Some(1_001)), sum);
        assert_eq!(world.try_refund(payee, id, Some(0)), sum);
        assert_eq!(world.try_refund(payer, id, None), Err(RefundError::Unknown));
        let refund = world.try_refund(payee, id, Some(400)).unwrap();
        world.run();
        for device in [payer, payee] {
            assert_eq!(world.word(device, &refund), "received", "limit {limit}");
            assert_eq!(world.view(device, &id).refund, Some((refund, amount(400))));
        }
        let above = Err(RefundError::Sum { left: amount(600) });
        assert_eq!(world.try_refund(payee, id, Some(601)), above);
        let balance = world.balance(payee);
        let expected = if limit == 0 { (0, 400) } else { (400, 0) };
        assert_eq!(
            (balance.promised, balance.refunds_promised),
            (amount(expected.0), amount(expected.1))
        );
        assert_eq!(world.balance(payer).received_verified, amount(400));
        world.decide(payer, 2, refund, Outcome::RejectedRefund);
        world.run();
        for device in [payer, payee] {
            assert_eq!(world.word(device, &refund), "rejected");
            assert_eq!(world.view(device, &id).refund, None, "it can be refunded after all");
        }
    }
}

#[test]
fn interbank_refund_requires_offline_limit() {
    let mut world = World::new();
    let payer = world.add(ELSEWHERE, 10_000);
    let payee = world.add(2, 0);
    world.connect(payer, payee, Over::Link);
    let id = world.paid(payer, payee, 1_000);
    assert_eq!(world.word(payee, &id), "received");
    let none = RefundError::OtherBank(SpendError::NoGrant);
    assert_eq!(world.try_refund(payee, id, None), Err(none));
    world.publish(payee, vec![world.grant(2, 1, 300)]);
    let small = RefundError::OtherBank(SpendError::Limit { left: amount(300) });
    assert_eq!(world.try_refund(payee, id, None), Err(small));
    world.publish(payee, vec![world.grant(2, 2, 5_000)]);
    let refund = world.try_refund(payee, id, None).unwrap();
    world.run();
    for device in [payer, payee] {
        assert_eq!(world.word(device, &refund), "received");
    }
    assert_eq!(world.view(payee, &refund).sequence, 0, "nothing was signed before");
    let balance = world.balance(payee);
    assert_eq!((balance.promised, balance.refunds_promised), (amount(1_000), Amount::ZERO));
}

#[test]
fn payee_defers_premature_payment_and_refuses_frozen_payer() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let early = world.bank.grant(author(3), sealing(3), 1, 5_000);
    let early = hundi_ledger::record::grant::Grant { not_before: world.now() + 50, ..early };
    let other = world.add(3, 0);
    world.publish(other, vec![world.bank.granted(early)]);
    world.connect(payer, payee, Over::Link);
    world.connect(other, payee, Over::Link);
    world.run();
    // The payer's clock is ahead, so it pays before its grant starts. The payee accepts once that
    // time arrives.
    let request = world.request(payee, 500);
    let now_ms = world.now_ms;
    world.now_ms += 60_000;
    let id = world.pay(other, &request);
    world.now_ms = now_ms;
    world.run();
    assert_eq!(world.view(payee, &id).not_now, Some(DeferReason::NotYetInForce));
    assert_eq!(world.word(other, &id), "delivered");
    world.pass(120);
    assert_eq!(world.word(other, &id), "received");
    // A frozen payer gets a final refusal.
    let request = world.request(payee, 100);
    world.publish(payee, vec![world.bank.freeze(author(1))]);
    let id = world.pay(payer, &request);
    world.run();
    assert_eq!(world.view(payer, &id).verdict, Some(PayeeVerdict::RefusedFrozen));
}

#[test]
fn pending_payment_survives_restart() {
    let mut world = World::new();
    let payer = world.add(3, 0);
    let payee = world.add(2, 0);
    let grant = world.bank.grant(author(3), sealing(3), 1, 5_000);
    let grant = hundi_ledger::record::grant::Grant { not_before: world.now() + 50, ..grant };
    world.publish(payer, vec![world.bank.granted(grant)]);
    let request = world.request(payee, 500);
    let now_ms = world.now_ms;
    world.now_ms += 60_000;
    let id = world.pay(payer, &request);
    world.now_ms = now_ms;
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payee, &id), "delivered");
    world.crash(payee);
    assert_eq!(world.word(payee, &id), "delivered");
    world.now_ms += 60_000;
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payee, &id), "received");
    assert_eq!(world.word(payer, &id), "received");
}

#[test]
#[ignore = "long: fills the queue"]
fn payee_accepts_valid_payment_while_pending_queue_is_full() {
    let mut world = World::new();
    let payee = world.add(2, 0);
    let request = world.try_request(payee, None, true).unwrap();
    let early = world.now() + 50;
    for seed in 20..25 {
        let payer = world.add(seed, 0);
        let grant = hundi_ledger::record::grant::Grant {
            not_before: early,
            carry_to: 63,
            unsettled_max: 200,
            penalty_percent: 0,
            ..world.bank.grant(author(seed), sealing(seed), 1, 5_000)
        };
        world.publish(payer, vec![world.bank.granted(grant)]);
        let now_ms = world.now_ms;
        world.now_ms += 60_000;
        for _ in 0..60 {
            let command = pay_with(&request, Some(1), true);
            let Answer::Pay(Ok(_)) = world.command(payer, command) else { panic!() };
        }
        world.now_ms = now_ms;
        let mut items: Vec<_> = world.devices[payer].store.items.clone().into_iter().collect();
        items.sort_by_key(|(key, _)| (key.within()[0], key.within()[1..].to_vec()));
        world.publish(payee, items.into_iter().map(|(_, bytes)| bytes).collect());
    }
    let history = world.history(payee);
    assert_eq!(history.len(), hundi_engine::limits::WAITING_MAX);
    assert!(history.iter().all(|view| view.state == PaymentState::Delivered));
    let honest = world.add(1, 10_000);
    let once = world.request(payee, 100);
    world.connect(honest, payee, Over::Link);
    let id = world.pay(honest, &once);
    world.run();
    assert_eq!(world.word(honest, &id), "received");
}

/// A busy shop issues more payment requests in a week than the table holds, so paid and expired
/// ones are evicted.
#[test]
fn full_request_table_evicts_paid_and_expired_requests() {
    let (mut world, payer, payee) = pair(Over::Link);
    let id = world.paid(payer, payee, 10);
    assert_eq!(world.word(payee, &id), "received");
    for _ in 0..REQUESTS_MAX {
        world.request(payee, 10);
    }
    assert_eq!(world.try_request(payee, Some(10), false), Err(RequestError::TooMany), "all open");
    world.pass(2 * 3600);
    for _ in 1..REQUESTS_MAX {
        world.request(payee, 10);
    }
    let id = world.paid(payer, payee, 10);
    assert_eq!(world.word(payee, &id), "received");
}

#[test]
fn invalid_commands_return_specific_errors() {
    let (mut world, payer, payee) = pair(Over::Link);
    let relay = world.add_relay();
    let request = world.request(payee, 1_000);
    let no_keys = SignError::Unable(WalletUnavailable::NoKeys);
    assert_eq!(world.try_pay(relay, &request), Err(PayError::Sign(no_keys)));
    assert_eq!(world.try_pay(payee, &request), Err(PayError::Own));
    let other = world.add(5, 0);
    assert_eq!(world.try_pay(other, &request), Err(PayError::Sign(SignError::NoGrant)));
    let dear = world.request(payee, 10_001);
    let limit = PayError::Limit { left: amount(10_000) };
    assert_eq!(world.try_pay(payer, &dear), Err(limit));
    let mut foreign = request.clone();
    foreign.network.0[0] ^= 1;
    assert_eq!(world.try_pay(payer, &foreign), Err(PayError::Network));
    let mut old = request.clone();
    old.expires = world.now() - 1;
    assert_eq!(world.try_pay(payer, &old), Err(PayError::Expired));
    let open = world.try_request(payee, None, false).unwrap();
    assert_eq!(world.try_pay(payer, &open), Err(PayError::AmountMissing));
    let given = pay_with(&request, Some(7), false);
    let differs = PayError::AmountDiffers { asked: amount(1_000) };
    assert_eq!(world.command(payer, given), Answer::Pay(Err(differs)));
    let mut weak = request.clone();
    weak.payee_sealing.0 = [0; 32];
    assert_eq!(world.try_pay(payer, &weak), Err(PayError::Sign(SignError::SealingKey)));
    assert_eq!(world.try_request(payee, Some(0), false), Err(RequestError::ZeroAmount));
    let stranger = world.add_with(Some(9), Default::default(), Default::default());
    assert_eq!(world.try_request(stranger, None, false), Err(RequestError::NotEnrolled));
    // The failed commands signed nothing, so this payment is the log's first entry.
    let id = world.pay(payer, &request);
    assert_eq!(world.view(payer, &id).sequence, 0);
}
