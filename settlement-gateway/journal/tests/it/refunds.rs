//! Tests of offline refunds, paid from a grant or from the online balance. They may be partial,
//! never exceed the original payment, and go only to its payer.

use crate::world::*;
use hundi_journal::account::{Account, Party};
use hundi_journal::bank::Profile;
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::output::{Prerequisite, Verdict};
use hundi_ledger::limits::REFUNDS_PER_PAYMENT_MAX;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict::RefusedDeclined;

struct Shop {
    world: World,
    payer: Wallet,
    log: Log,
    shop: Wallet,
    shop_log: Log,
}

/// Sets up a payer and a shop, each with a grant of 100.
fn shop() -> Shop {
    let mut world = World::new();
    let (payer, log) = world.payer(1, 100);
    let (shop, shop_log) = world.payer(2, 100);
    Shop { world, payer, log, shop, shop_log }
}

#[test]
fn refund_from_grant_or_balance_credits_payer() {
    for spends in [false, true] {
        let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
        let original = log.pay(&payer, &shop, 30);
        let refund = shop_log.refund(&shop, &payer, original.id, 20, spends);
        assert!(world.submit(&[&original.item, &refund.item]).iter().all(settled));
        let expected = if spends { (20, 30) } else { (20, 10) };
        assert_eq!((world.held(1), world.held(2)), expected);
        assert_eq!(world.checkpoint(&shop).unwrap().frontier.unwrap().hash, refund.id);
        world.check();
    }
}

#[test]
fn refund_above_original_or_to_wrong_payer_is_rejected() {
    for spends in [false, true] {
        let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
        let third = world.enrol(customer(3), 3);
        let original = log.pay(&payer, &shop, 30);
        let elsewhere = log.pay(&payer, &third, 5);
        world.submit(&[&original.item, &elsewhere.item]);
        let mut bad = vec![
            shop_log.refund(&shop, &payer, original.id, 31, spends),
            shop_log.refund(&shop, &third, original.id, 10, spends),
            shop_log.refund(&shop, &payer, elsewhere.id, 5, spends),
        ];
        if !spends {
            bad.push(shop_log.refund(&shop, &payer, original.id, 0, false));
        }
        for refund in &bad {
            let verdict = world.submit_one(&refund.item);
            assert_eq!(outcome_of(&verdict), Some((Outcome::RejectedRefund, false, false)));
        }
        let good = shop_log.refund(&shop, &payer, original.id, 10, spends);
        let above = shop_log.refund(&shop, &payer, original.id, 21, !spends);
        let rest = shop_log.refund(&shop, &payer, original.id, 20, !spends);
        let again = shop_log.refund(&shop, &payer, original.id, 1, spends);
        assert!(settled(&world.submit_one(&good.item)));
        let rejected = Some((Outcome::RejectedRefund, false, false));
        assert_eq!(outcome_of(&world.submit_one(&above.item)), rejected);
        assert!(settled(&world.submit_one(&rest.item)));
        assert_eq!(outcome_of(&world.submit_one(&again.item)), rejected);
        let refunds = &world.bank.entry(&original.id).unwrap().refunds;
        let parts = [(good.id, amount(10)), (rest.id, amount(20))];
        assert_eq!(refunds.standing().collect::<Vec<_>>(), parts);
        // A refund cannot be refunded.
        let circle = log.refund(&payer, &shop, good.id, 10, spends);
        let verdict = world.submit_one(&circle.item);
        assert_eq!(outcome_of(&verdict), Some((Outcome::RejectedRefund, false, false)));
        world.check();
    }
}

/// Refunds per payment are limited, because each reload of the payment reads them all.
#[test]
fn number_of_partial_refunds_per_payment_is_limited() {
    let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
    let original = log.pay(&payer, &shop, 30);
    world.submit_one(&original.item);
    for part in 0..=REFUNDS_PER_PAYMENT_MAX {
        let refund = shop_log.refund(&shop, &payer, original.id, 1, false);
        let is_paid = settled(&world.submit_one(&refund.item));
        assert_eq!(is_paid, part < REFUNDS_PER_PAYMENT_MAX, "part {part}");
    }
    world.check();
}

#[test]
fn refund_waits_until_original_payment_arrives() {
    for spends in [false, true] {
        let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
        let original = log.pay(&payer, &shop, 30);
        let refund = shop_log.refund(&shop, &payer, original.id, 30, spends);
        let verdict = world.submit_one(&refund.item);
        let wants =
            Verdict::Held { entry: refund.id, wants: Prerequisite::Original, duplicate: false };
        assert_eq!(verdict, wants);
        assert!(settled(&world.submit_one(&original.item)));
        assert_eq!(world.outcome(&refund), Some(Outcome::Settled));
        assert_eq!(world.held(1), 30);
        world.check();
    }
}

#[test]
fn refund_expires_if_original_payment_never_arrives() {
    for spends in [false, true] {
        let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
        let original = log.pay(&payer, &shop, 30);
        let refund = shop_log.refund(&shop, &payer, original.id, 30, spends);
        world.submit_one(&refund.item);
        world.tick_at(CLAIM_UNTIL + DAY);
        assert_eq!(world.outcome(&refund), Some(Outcome::RejectedRefund));
        world.tick_at(CLAIM_UNTIL + 8 * DAY);
        assert_eq!((world.held(1), world.held(2)), (100, 100), "all reserves returned");
        world.check();
    }
}

#[test]
fn refund_from_balance_waits_for_sufficient_funds() {
    let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
    let original = log.pay(&payer, &shop, 30);
    world.submit_one(&original.item);
    world.operate(OperationKind::Withdraw(customer(2)), 30).unwrap();
    let refund = shop_log.refund(&shop, &payer, original.id, 30, false);
    assert!(matches!(world.submit_one(&refund.item), Verdict::Held { .. }));
    world.fund(customer(2), 29);
    assert_eq!(world.outcome(&refund), None);
    world.fund(customer(2), 1);
    assert_eq!(world.outcome(&refund), Some(Outcome::Settled));
    assert_eq!((world.held(1), world.held(2)), (30, 0));
    world.check();
}

#[test]
fn deposit_for_a_waiting_refund_releases_the_grants_that_ended_behind_it() {
    let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
    world.fund(customer(2), 50);
    let next = world.grant(&shop, 50, 0);
    let original = log.pay(&payer, &shop, 30);
    world.submit_one(&original.item);
    world.operate(OperationKind::Withdraw(customer(2)), 30).unwrap();
    let refund = shop_log.refund(&shop, &payer, original.id, 20, false);
    shop_log.serial = next;
    world.submit(&[&refund.item, &shop_log.close(&shop).item]);
    assert_eq!(world.held(2), 0);
    world.fund(customer(2), 20);
    assert_eq!([1, 2].map(|serial| world.balance_reserve(&shop, serial)), [0, 0]);
    assert_eq!((world.held(1), world.held(2)), (20, 150));
    world.check();
}

#[test]
fn merchant_without_spending_grant_can_refund_from_balance() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 100);
    let merchant = world.enrol(customer(2), 2);
    let original = log.pay(&payer, &merchant, 30);
    world.submit_one(&original.item);
    let mut merchant_log = Log::new(0);
    let refund = merchant_log.refund(&merchant, &payer, original.id, 12, false);
    assert!(settled(&world.submit_one(&refund.item)));
    assert_eq!((world.held(1), world.held(2)), (12, 18));
    world.check();
}

#[test]
fn refund_plus_refusal_never_exceeds_amount_paid() {
    for refusal_first in [false, true] {
        let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
        let original = log.pay(&payer, &shop, 30);
        world.submit_one(&original.item);
        let refund = shop_log.refund(&shop, &payer, original.id, 20, false);
        let refusal = receipt(&shop, &original, RefusedDeclined, 0);
        let mut items = [&refund.item, &refusal];
        if refusal_first {
            items.reverse();
        }
        for item in items {
            world.submit_one(item);
        }
        assert_eq!((world.held(1), world.held(2)), (30, 0));
        assert_eq!(world.outcome(&original), Some(Outcome::Returned));
        world.check();
    }
}

#[test]
fn refund_to_other_bank_does_not_reduce_refundable_amount() {
    let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
    let original = log.pay(&payer, &shop, 30);
    assert!(settled(&world.submit_one(&original.item)));
    // Third parties cite this payment in refunds to their own keys at another bank.
    for n in [3, 4] {
        let (stranger, mut stranger_log) = world.payer(n, 10);
        let away = Wallet::new(OTHER, customer(n), n);
        let spoiling = stranger_log.refund(&stranger, &away, original.id, 1, true);
        assert!(settled(&world.submit_one(&spoiling.item)));
    }
    assert_eq!(world.balance(Account::DueTo(OTHER)), 2);
    let refund = shop_log.refund(&shop, &payer, original.id, 30, false);
    assert!(settled(&world.submit_one(&refund.item)));
    assert_eq!((world.held(1), world.held(2)), (30, 0));
    world.check();
}

/// Sets up a shop that has spent its grant and then double-spends a refund, which the bank's
/// guarantee could pay.
fn refund_by_a_cheat() -> (World, Wallet, Made, Made) {
    partial_refund_by_a_cheat(0, 0, 30)
}

/// Sets up a shop that refunds `before` honestly, withdraws some money, and then double-spends a
/// refund of `sum`.
fn partial_refund_by_a_cheat(before: u64, withdrawn: u64, sum: u64) -> (World, Wallet, Made, Made) {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 100 });
    world.operate(OperationKind::Provision, 1_000).unwrap();
    let (payer, mut log) = world.payer(1, 100);
    let (shop, third) = (world.enrol(customer(2), 2), world.enrol(customer(3), 3));
    world.fund(customer(2), 100);
    world.grant(&shop, 100, 60);
    let original = log.pay(&payer, &shop, 30);
    world.submit_one(&original.item);
    let mut shop_log = Log::new(1);
    if before > 0 {
        let first = shop_log.refund(&shop, &payer, original.id, before, false);
        assert!(settled(&world.submit_one(&first.item)));
    }
    if withdrawn > 0 {
        world.operate(OperationKind::Withdraw(customer(2)), withdrawn).unwrap();
    }
    let elsewhere = shop_log.clone().pay(&shop, &third, 100);
    let refund = shop_log.refund(&shop, &payer, original.id, sum, true);
    world.submit(&[&elsewhere.item, &refund.item]);
    assert_eq!(world.outcome(&refund), Some(Outcome::Contested));
    (world, shop, original, refund)
}

#[test]
fn bank_does_not_cover_double_spent_refund_of_refused_payment() {
    for withdrawn in [0, 30] {
        let (mut world, shop, original, refund) = partial_refund_by_a_cheat(0, withdrawn, 30);
        world.submit_one(&receipt(&shop, &original, RefusedDeclined, 0));
        world.tick_at(CLAIM_UNTIL);
        world.handle(Input::CloseCase { author: shop.key(), denied: vec![] }).unwrap();
        assert_eq!(world.outcome(&refund), Some(Outcome::RejectedRefund));
        if withdrawn > 0 {
            world.fund(customer(2), withdrawn);
        }
        assert_eq!(world.outcome(&original), Some(Outcome::Returned));
        assert_eq!((world.held(1), world.held(2)), (100, 0));
        world.check();
    }
}

#[test]
fn refused_payment_is_returned_when_its_refund_is_denied() {
    let (mut world, shop, original, refund) = refund_by_a_cheat();
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.balance(Account::PendingIn(Party::Customer(customer(1)))), 30);
    world.submit_one(&receipt(&shop, &original, RefusedDeclined, 0));
    assert_eq!(world.outcome(&original), Some(Outcome::Settled));
    let close = Input::CloseCase { author: shop.key(), denied: vec![refund.id] };
    world.handle(close).unwrap();
    assert_eq!(world.outcome(&original), Some(Outcome::Returned));
    assert_eq!((world.held(1), world.held(2)), (100, 0));
    world.check();
}

#[test]
fn refund_of_contested_payment_is_rejected_immediately() {
    for refund_first in [false, true] {
        let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 100 });
        world.operate(OperationKind::Provision, 1_000).unwrap();
        let payer = world.enrol(customer(1), 1);
        world.fund(customer(1), 100);
        world.grant(&payer, 100, 60);
        let (merchant, third) = (world.enrol(customer(2), 2), world.enrol(customer(3), 3));
        let original = Log::new(1).pay(&payer, &merchant, 30);
        let mut log = Log::new(0);
        let mut refund = || log.refund(&merchant, &payer, original.id, 30, false);
        let early = refund();
        world.submit_one(&Log::new(1).pay(&payer, &third, 100).item);
        let mut items = [&original.item, &early.item];
        if refund_first {
            items.reverse();
        }
        for item in items {
            world.submit_one(item);
        }
        let rejected = |world: &World, made: &Made| {
            assert_eq!(world.outcome(&original), Some(Outcome::Contested));
            assert_eq!(world.outcome(made), Some(Outcome::RejectedRefund));
            assert_eq!(world.checkpoint(&merchant).unwrap().frontier.unwrap().hash, made.id);
        };
        rejected(&world, &early);
        world.tick_at(CLAIM_UNTIL);
        assert_eq!(world.balance(Account::PendingIn(Party::Customer(customer(2)))), 30);
        let provisional = refund();
        world.submit_one(&provisional.item);
        rejected(&world, &provisional);
        // Once the review has paid the merchant, the merchant can refund the payment.
        world.handle(Input::CloseCase { author: payer.key(), denied: vec![] }).unwrap();
        let owed = Account::DoubleSpendReceivable(customer(1));
        assert_eq!((world.balance(owed), world.held(2)), (-30, 30));
        assert!(settled(&world.submit_one(&refund().item)));
        assert_eq!(
            (world.balance(owed), world.held(1), world.held(2)),
            (0, 0, 0),
            "the bank is repaid"
        );
        world.check();
    }
}

/// A double-spent partial refund is paid provisionally, the shop refuses the original payment, and
/// the review either denies or confirms the refund.
#[test]
fn refused_payment_returns_in_full_despite_contested_partial_refund() {
    for (before, denied) in [(0, false), (0, true), (5, false), (5, true)] {
        let (mut world, shop, original, refund) = partial_refund_by_a_cheat(before, 0, 20);
        world.tick_at(CLAIM_UNTIL);
        assert_eq!(world.balance(Account::PendingIn(Party::Customer(customer(1)))), 20);
        world.submit_one(&receipt(&shop, &original, RefusedDeclined, 0));
        let denied = if denied { vec![refund.id] } else { vec![] };
        world.handle(Input::CloseCase { author: shop.key(), denied }).unwrap();
        assert_eq!(world.outcome(&original), Some(Outcome::Returned));
        assert_eq!(world.held(1), 100, "all that the shop gave up");
        world.check();
    }
}

/// The payer refuses a refund that it has already spent, and owes it until the shop refuses the
/// original payment.
#[test]
fn refusing_both_payment_and_refund_leaves_no_debt() {
    let Shop { mut world, payer, mut log, shop, mut shop_log } = shop();
    let original = log.pay(&payer, &shop, 30);
    let refund = shop_log.refund(&shop, &payer, original.id, 20, false);
    world.submit(&[&original.item, &refund.item]);
    world.operate(OperationKind::Withdraw(customer(1)), 20).unwrap();
    world.submit_one(&receipt(&payer, &refund, RefusedDeclined, 0));
    assert!(world.bank.entry(&refund.id).unwrap().return_due);
    world.submit_one(&receipt(&shop, &original, RefusedDeclined, 0));
    assert!(!world.bank.entry(&refund.id).unwrap().return_due);
    assert_eq!((world.held(1), world.held(2)), (10, 0));
    world.fund(customer(1), 50);
    assert_eq!((world.held(1), world.held(2)), (60, 0));
    world.check();
}

/// An attacker spends from a clone of the shop's phone, and the shop then reports it lost.
#[test]
fn cloned_key_reported_lost_cannot_debit_owners_balance() {
    for reported in [false, true] {
        let Shop { mut world, payer, mut log, shop, shop_log } = shop();
        let original = log.pay(&payer, &shop, 30);
        let [one, other] = [5, 6].map(|sum| shop_log.clone().pay(&shop, &payer, sum));
        world.submit(&[&original.item, &one.item, &other.item]);
        let before = (world.held(1), world.held(2));
        if reported {
            let freeze = Input::Freeze { author: shop.key(), reason: FreezeReason::Lost };
            assert!(world.handle(freeze.clone()).unwrap().records.is_empty(), "payees know enough");
            assert!(world.handle(freeze).unwrap().events.is_empty(), "reported before");
        }
        world.submit_one(&receipt(&shop, &original, RefusedDeclined, 0));
        let moved = if reported { 0 } else { 30 };
        assert_eq!((world.held(1), world.held(2)), (before.0 + moved, before.1 - moved));
        world.check();
    }
}
