//! Tests of loss allocation after a double spend, for each clause of the loss rule in
//! `docs/protocol/protocol.md`.

use crate::world::*;
use hundi_journal::account::{Account, Party};
use hundi_journal::bank::{HandleError, Profile};
use hundi_journal::event::Change;
use hundi_journal::input::{GrantTerms, Input, OperationKind};
use hundi_journal::loss::CloseCaseError;
use hundi_journal::output::{RetryReason, Verdict};
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict::{
    Accepted, RefusedContradiction, RefusedDeclined,
};

/// Sets up three payees, a payer with a grant of `limit` and a double-spend `guarantee`, and 1,000
/// to back guarantees.
pub fn village(limit: u64, guarantee: u64) -> (World, Wallet, Log, Vec<Wallet>) {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 100 });
    world.operate(OperationKind::Provision, 1_000).unwrap();
    let payer = world.enrol(customer(1), 1);
    world.fund(customer(1), limit);
    world.grant(&payer, limit, guarantee);
    let payees = (2..5).map(|n| world.enrol(customer(n), n)).collect();
    (world, payer, Log::new(1), payees)
}

fn close(world: &mut World, payer: &Wallet) {
    world.handle(Input::CloseCase { author: payer.key(), denied: vec![] }).unwrap();
}

#[test]
fn payments_preceding_double_spend_are_paid_even_if_last() {
    let (mut world, payer, mut log, payees) = village(100, 0);
    let below: Vec<Made> = (0..4).map(|_| log.pay(&payer, &payees[0], 15)).collect();
    // After spending 60, the log splits into two conflicting branches, the second with two
    // payments.
    let a = log.clone().pay(&payer, &payees[1], 40);
    let mut branch = log.clone();
    let b = branch.pay(&payer, &payees[2], 25);
    let c = branch.pay(&payer, &payees[2], 15);
    assert!(settled(&world.submit_one(&below[2].item)));
    assert!(settled(&world.submit_one(&b.item)));
    let verdict = world.submit_one(&a.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::Contested, false, true)), "40 of 15 left");
    let verdict = world.submit_one(&c.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::Settled, false, true)), "15 of 15 left");
    for made in &below {
        assert!(settled(&world.submit_one(&made.item)), "set aside for it");
    }
    assert_eq!(world.balance_reserve(&payer, 1), 0);
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.outcome(&a), Some(Outcome::Contested), "somebody may still give money up");
    close(&mut world, &payer);
    assert_eq!(
        world.bank.unpaid_entry(&a.id).map(|it| (it.held, it.outstanding())),
        Some((None, amount(40)))
    );
    assert_eq!((world.held(1), world.held(2), world.held(3), world.held(4)), (0, 60, 0, 40));
    world.check();
}

#[test]
fn discovering_earlier_double_spend_frees_earmarked_funds() {
    let (mut world, payer, log, payees) = village(100, 0);
    let mut one = log.clone();
    let first = one.pay(&payer, &payees[0], 30);
    let a = one.clone().pay(&payer, &payees[1], 50);
    let b = one.clone().pay(&payer, &payees[2], 60);
    let low = log.clone().pay(&payer, &payees[2], 20);
    assert!(settled(&world.submit_one(&a.item)));
    assert_eq!(outcome_of(&world.submit_one(&b.item)).unwrap().0, Outcome::Contested);
    // Of the remaining 50, 30 are earmarked for the first entry until an entry conflicting with it
    // arrives.
    assert_eq!(world.balance_reserve(&payer, 1), 50);
    assert!(settled(&world.submit_one(&low.item)), "now the lowest start is 0");
    assert!(settled(&world.submit_one(&first.item)), "and the first takes its turn");
    world.check();
}

#[test]
fn double_spend_victim_is_paid_provisionally_after_claim_deadline() {
    let (mut world, payer, log, payees) = village(100, 70);
    let made: Vec<Made> = payees.iter().map(|payee| log.clone().pay(&payer, payee, 80)).collect();
    for one in &made {
        world.submit_one(&one.item);
    }
    assert_eq!(world.outcome(&made[0]), Some(Outcome::Settled));
    world.tick_at(CLAIM_UNTIL - 1);
    assert_eq!(world.held(1), 0, "nothing returns before claim-until");
    let early = Input::CloseCase { author: payer.key(), denied: vec![] };
    let error = world.handle(early).unwrap_err();
    assert_eq!(error, HandleError::CloseCase(CloseCaseError::TooEarly(CLAIM_UNTIL)));
    world.tick_at(CLAIM_UNTIL);
    // The reserve has 20 left and the bank guarantees 70 more: enough to pay one of the two
    // payments of 80 in full.
    assert!(made[1..].iter().all(|it| world.outcome(it) == Some(Outcome::Contested)));
    let is_paid = |it: &&Made| !world.bank.entry(&it.id).unwrap().paid.is_zero();
    let paid: Vec<&Made> = made[1..].iter().filter(is_paid).collect();
    assert_eq!(paid.len(), 1, "provisional, and shown as contested");
    let winner = world.bank.entry(&paid[0].id).unwrap().opened.unwrap().payee();
    let party = Party::Customer(world.bank.authors()[&winner.key].customer);
    assert_eq!(world.balance(Account::PendingIn(party)), 80);
    let owed = Account::DoubleSpendReceivable(customer(1));
    assert_eq!(world.balance(owed), -60, "what the bank paid beyond the reserve");
    let checkpoint = world.checkpoint(&payer).unwrap();
    assert_eq!(checkpoint.outcome(0, &paid[0].id), Some(Outcome::Contested));
    let drawn = world.events.iter().filter(|it| matches!(it.change, Change::Drawn { .. }));
    assert_eq!(drawn.count(), 1, "the randomness is in the journal");
    close(&mut world, &payer);
    assert_eq!(world.outcome(paid[0]), Some(Outcome::Settled));
    assert_eq!(world.held(2), 80);
    assert_eq!(world.held(3) + world.held(4), 80);
    world.check();
}

#[test]
fn colluding_double_spenders_get_at_most_reserve_plus_guarantee() {
    for payees_percent in [50, 100] {
        let profile = Profile { guarantee_per_payee_percent: payees_percent };
        let mut world = World::with_profile(profile);
        world.operate(OperationKind::Provision, 40).unwrap();
        let payer = world.enrol(customer(1), 1);
        world.fund(customer(1), 100);
        world.grant(&payer, 100, 40);
        let colluders: Vec<Wallet> = (2..12).map(|n| world.enrol(customer(n), n)).collect();
        let log = Log::new(1);
        for colluder in &colluders {
            for spend in [100, 60, 20, 15] {
                let made = log.clone().pay(&payer, colluder, spend);
                world.submit_one(&made.item);
            }
        }
        world.tick_at(CLAIM_UNTIL);
        close(&mut world, &payer);
        let taken: u64 = (1..12).map(|n| world.held(n)).sum();
        let most_each = 40 * u64::from(payees_percent) / 100;
        assert_eq!(world.held(2), 100 + if taken > 100 { world.held(2) - 100 } else { 0 });
        assert!((3..12).all(|n| world.held(n) <= most_each), "capped per payee");
        assert!(taken <= 140, "{taken}");
        assert!(taken > 100, "the guarantee paid somebody");
        world.check();
    }
}

#[test]
fn double_spend_payout_excludes_related_aware_and_refusing_payees() {
    let (mut world, payer, log, payees) = village(100, 100);
    // Payees: the payer's own second device, a related customer, one that knew of the freeze, and
    // one that refused.
    let own = world.enrol(customer(1), 9);
    world.handle(Input::Link { a: customer(1), b: customer(3) }).unwrap();
    let knew = world.enrol(customer(5), 5);
    let refuses = world.enrol(customer(6), 6);
    let honest = world.enrol(customer(7), 7);
    let pay = |payee: &Wallet, spend| log.clone().pay(&payer, payee, spend);
    let first = pay(&payees[0], 100);
    let to_own = pay(&own, 10);
    let to_linked = pay(&payees[1], 10);
    let to_knowing = pay(&knew, 10);
    let to_refusing = pay(&refuses, 10);
    let to_honest = pay(&honest, 10);
    for made in [&first, &to_own, &to_linked, &to_knowing, &to_refusing, &to_honest] {
        world.submit_one(&made.item);
    }
    let epoch = world.bank.authors()[&payer.key()].freeze.unwrap().epoch;
    let receipts = [
        receipt(&honest, &to_honest, Accepted, epoch - 1),
        receipt(&knew, &to_knowing, Accepted, epoch),
        receipt(&refuses, &to_refusing, RefusedContradiction, 0),
    ];
    for receipt in &receipts {
        assert!(matches!(world.submit_one(receipt), Verdict::Taken { .. }));
    }
    world.tick_at(CLAIM_UNTIL);
    close(&mut world, &payer);
    assert_eq!(world.outcome(&first), Some(Outcome::Settled));
    assert_eq!(world.outcome(&to_own), Some(Outcome::RejectedUncovered));
    let owed = world.bank.unpaid_entry(&to_linked.id).map(|it| it.outstanding());
    assert_eq!((owed, world.held(3)), (Some(amount(10)), 0), "only the payer's own money pays it");
    assert_eq!(world.outcome(&to_knowing), Some(Outcome::RejectedFrozen));
    assert_eq!(world.outcome(&to_refusing), Some(Outcome::RejectedRefused));
    assert_eq!(world.outcome(&to_honest), Some(Outcome::Settled));
    world.check();
}

#[test]
fn double_spend_guarantee_is_per_customer_and_fully_funded() {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 100 });
    world.operate(OperationKind::Provision, 90).unwrap();
    let payers = [world.enrol(customer(1), 1), world.enrol(customer(1), 11)];
    let payees = [world.enrol(customer(2), 2), world.enrol(customer(3), 3)];
    world.fund(customer(1), 200);
    world.fund(customer(2), 100);
    for payer in &payers {
        world.grant(payer, 100, 50);
    }
    // A double-spend guarantee for another customer would exceed the funds that back guarantees.
    let terms = GrantTerms { guarantee: amount(41), ..GrantTerms::prefunded(amount(100)) };
    let more = Input::IssueGrant { author: payees[0].key(), terms };
    assert!(world.handle(more).is_err());
    for payer in &payers {
        let log = Log::new(1);
        world.submit_one(&log.clone().pay(payer, &payees[0], 100).item);
        world.submit_one(&log.clone().pay(payer, &payees[1], 40).item);
    }
    world.tick_at(CLAIM_UNTIL);
    for payer in &payers {
        close(&mut world, payer);
    }
    assert_eq!(world.held(3), 40, "50 once, not 50 for each grant");
    world.check();
}

#[test]
fn per_payee_payout_cap_spans_all_double_spenders_devices() {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 50 });
    world.operate(OperationKind::Provision, 200).unwrap();
    let payers = [world.enrol(customer(1), 1), world.enrol(customer(1), 11)];
    let payees = [world.enrol(customer(2), 2), world.enrol(customer(3), 3)];
    world.fund(customer(1), 200);
    payers.iter().for_each(|payer| _ = world.grant(payer, 100, 100));
    for payer in &payers {
        let log = Log::new(1);
        world.submit_one(&log.clone().pay(payer, &payees[0], 100).item);
        world.submit_one(&log.clone().pay(payer, &payees[1], 40).item);
    }
    world.tick_at(CLAIM_UNTIL);
    for payer in &payers {
        close(&mut world, payer);
    }
    assert_eq!(world.held(3), 40, "half of the guarantee is 50: one of its two claims fits");
    world.check();
}

#[test]
fn double_spend_review_can_deny_provisional_payment() {
    let (mut world, payer, log, payees) = village(100, 50);
    let first = log.clone().pay(&payer, &payees[0], 70);
    let second = log.clone().pay(&payer, &payees[1], 60);
    world.submit(&[&first.item, &second.item]);
    world.tick_at(CLAIM_UNTIL);
    let denied = vec![first.id];
    let error = world.handle(Input::CloseCase { author: payer.key(), denied }).unwrap_err();
    assert_eq!(error, HandleError::CloseCase(CloseCaseError::NotProvisional(first.id)));
    let denied = vec![second.id];
    world.handle(Input::CloseCase { author: payer.key(), denied }).unwrap();
    assert_eq!(world.outcome(&second), Some(Outcome::RejectedUncovered));
    assert_eq!((world.held(1), world.held(2), world.held(3)), (30, 70, 0));
    assert_eq!(world.balance(Account::DoubleSpendReceivable(customer(1))), 0);
    let again = Input::CloseCase { author: payer.key(), denied: vec![] };
    let error = world.handle(again).unwrap_err();
    assert_eq!(error, HandleError::CloseCase(CloseCaseError::NotOpen));
    world.check();
}

#[test]
fn payee_refusal_reverses_provisional_payment() {
    let (mut world, payer, log, payees) = village(100, 50);
    let first = log.clone().pay(&payer, &payees[0], 70);
    let second = log.clone().pay(&payer, &payees[1], 60);
    world.submit(&[&first.item, &second.item]);
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.outcome(&second), Some(Outcome::Contested));
    world.submit_one(&receipt(&payees[1], &second, RefusedContradiction, 0));
    assert_eq!(world.outcome(&second), Some(Outcome::RejectedRefused));
    assert_eq!(world.balance(Account::DoubleSpendReceivable(customer(1))), 0);
    close(&mut world, &payer);
    assert_eq!((world.held(1), world.held(2), world.held(3)), (30, 70, 0));
    world.check();
}

#[test]
fn double_spender_gets_no_new_grant_or_early_release() {
    let (mut world, payer, log, payees) = village(100, 0);
    let a = log.clone().pay(&payer, &payees[0], 10);
    let mut branch = log.clone();
    let b = branch.pay(&payer, &payees[1], 20);
    let ending = branch.close(&payer);
    world.submit(&[&a.item, &b.item, &ending.item]);
    assert_eq!(world.held(1), 0, "a close under a contradiction returns nothing");
    world.fund(customer(1), 10);
    let terms = GrantTerms::prefunded(amount(10));
    assert!(world.handle(Input::IssueGrant { author: payer.key(), terms }).is_err());
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.held(1), 10);
    close(&mut world, &payer);
    assert_eq!(world.held(1), 80);
    world.check();
}

#[test]
fn conflicting_entries_each_get_own_outcome_with_proof() {
    let (mut world, payer, log, payees) = village(100, 0);
    let a = log.clone().pay(&payer, &payees[0], 90);
    let b = log.clone().pay(&payer, &payees[1], 80);
    assert_eq!(outcome_of(&world.submit_one(&a.item)), Some((Outcome::Settled, false, false)));
    let verdict = world.submit_one(&b.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::Contested, false, true)));
    for _ in 0..2 {
        let again = world.submit_one(&b.item);
        assert_eq!(outcome_of(&again), Some((Outcome::Contested, true, true)));
        let again = world.submit_one(&a.item);
        assert_eq!(outcome_of(&again), Some((Outcome::Settled, true, true)));
    }
    world.check();
}

#[test]
#[ignore = "long: a flood of signed entries"]
fn double_spend_flood_is_limited_and_earlier_payment_settles() {
    let (mut world, payer, mut log, payees) = village(10_000, 0);
    let below = log.pay(&payer, &payees[0], 10);
    let flood: Vec<Made> =
        (1..1_100).map(|spend| log.clone().pay(&payer, &payees[1], spend)).collect();
    let verdicts = world.submit_all(&flood);
    let refused = verdicts.iter().filter(|verdict| matches!(verdict, Verdict::Later(_))).count();
    assert!(refused >= 50, "{refused}");
    assert!(settled(&world.submit_one(&below.item)));
    let checkpoint = world.checkpoint(&payer).unwrap();
    assert_eq!(checkpoint.names.len(), 512);
    assert_eq!(checkpoint.undecided_from(), 2);
    assert_eq!(checkpoint.carry_to, 63, "not raised while the names are full");
    world.check();
}

/// Zero-amount entries can always precede the conflict, so they must not be exempt from the limit.
#[test]
#[ignore = "long: a flood of signed entries"]
fn flood_of_conflicting_zero_amount_entries_is_limited() {
    let (mut world, payer, mut log, payees) = village(100, 0);
    let below = log.pay(&payer, &payees[0], 10);
    let flood = (0..1_200_u16).map(|n| {
        let mut previous = [9; 32];
        previous[..2].copy_from_slice(&n.to_le_bytes());
        let mut log = Log { sequence: 5, previous: Some(Hash(previous)), ..Log::new(0) };
        log.write(&payer, Kind(41), 0, None, None, None)
    });
    let flood: Vec<Made> = flood.collect();
    let verdicts = world.submit_all(&flood);
    let refused = verdicts.iter().filter(|verdict| matches!(verdict, Verdict::Later(_))).count();
    assert!(refused >= 150, "{refused}");
    assert!(settled(&world.submit_one(&below.item)), "its payee is paid all the same");
    world.check();
}

/// Checkpoints signed after a backup may have let payees accept higher sequence numbers than the
/// backup allows.
#[test]
fn restored_bank_pays_far_ahead_payment_preceding_double_spend() {
    let (mut world, payer, mut log, payees) = village(1_000, 0);
    for _ in 0..80 {
        log.pay(&payer, &payees[0], 1);
    }
    let below = log.pay(&payer, &payees[0], 10);
    let (a, b) = (log.clone().pay(&payer, &payees[1], 5), log.pay(&payer, &payees[2], 6));
    world.handle(Input::Restored { since: world.now }).unwrap();
    world.handle(Input::Resume).unwrap();
    world.submit(&[&a.item, &b.item]);
    assert!(world.bank.authors()[&payer.key()].proof.is_some());
    assert!(settled(&world.submit_one(&below.item)));
    world.check();
}

/// No party can influence the order in which double-spend victims are paid: it is randomised after
/// the claim deadline.
#[test]
fn victim_payout_order_is_randomised_after_claim_deadline() {
    let mut first_paid = std::collections::BTreeSet::new();
    for run in 0..16 {
        let (mut world, payer, log, payees) = village(100, 10);
        // Vary the number of calls, so that each run draws different entropy.
        for _ in 0..run {
            world.handle(Input::Tick).unwrap();
        }
        let whole = log.clone().pay(&payer, &payees[0], 100);
        let made: Vec<Made> =
            payees[1..].iter().map(|payee| log.clone().pay(&payer, payee, 10)).collect();
        for one in [&whole, &made[0], &made[1]] {
            world.submit_one(&one.item);
        }
        let drawn = |world: &World| {
            let of = |change: &Change| matches!(change, Change::Drawn { .. });
            world.events.iter().position(|event| of(&event.change))
        };
        world.tick_at(CLAIM_UNTIL - 1);
        assert_eq!(drawn(&world), None, "nobody can know the order before");
        world.tick_at(CLAIM_UNTIL);
        let drawn = drawn(&world).unwrap();
        let paid = |change: &Change| matches!(change, Change::PaidProvisionally { .. });
        let paid: Vec<usize> =
            (0..world.events.len()).filter(|at| paid(&world.events[*at].change)).collect();
        assert_eq!(paid.len(), 1, "10 are there for one of two");
        assert!(drawn < paid[0], "in the journal before anything follows from it");
        let Change::PaidProvisionally { entry, .. } = world.events[paid[0]].change else {
            unreachable!()
        };
        first_paid.insert(made.iter().position(|one| one.id == entry).unwrap());
        world.check();
    }
    assert_eq!(first_paid.len(), 2, "either may come first");
}

/// A payee that accepted both conflicting entries knew of the double spend.
#[test]
fn payee_accepting_both_conflicting_payments_gets_no_payout() {
    let (mut world, payer, log, payees) = village(100, 100);
    let whole = log.clone().pay(&payer, &payees[0], 100);
    let pay = |payee: &Wallet, spend| log.clone().pay(&payer, payee, spend);
    let (one, two) = (pay(&payees[1], 10), pay(&payees[1], 20));
    let honest = pay(&payees[2], 30);
    for made in [&whole, &one, &two, &honest] {
        world.submit_one(&made.item);
    }
    for (payee, made) in [(1, &one), (1, &two), (2, &honest)] {
        let receipt = receipt(&payees[payee], made, Accepted, 0);
        assert!(matches!(world.submit_one(&receipt), Verdict::Taken { .. }));
    }
    world.tick_at(CLAIM_UNTIL);
    close(&mut world, &payer);
    assert_eq!(world.outcome(&honest), Some(Outcome::Settled));
    for made in [&one, &two] {
        assert_eq!(world.outcome(made), Some(Outcome::RejectedUncovered));
    }
    assert_eq!((world.held(2), world.held(3), world.held(4)), (100, 0, 30));
    world.check();
}

/// The finder of a payee's lost phone signs a receipt for a conflicting payment.
#[test]
fn blocked_keys_receipts_do_not_forfeit_double_spend_payout() {
    for reason in [FreezeReason::Lost, FreezeReason::Decision] {
        for (second, receipts_first) in
            [(Accepted, false), (Accepted, true), (RefusedDeclined, false)]
        {
            let (mut world, payer, log, payees) = village(100, 100);
            let whole = log.clone().pay(&payer, &payees[0], 100);
            let pay = |spend| log.clone().pay(&payer, &payees[1], spend);
            let (one, two) = (pay(10), pay(20));
            world.submit(&[&whole.item, &one.item]);
            world.submit_one(&receipt(&payees[1], &one, Accepted, 0));
            world.handle(Input::Freeze { author: payees[1].key(), reason }).unwrap();
            let word = receipt(&payees[1], &two, second, 0);
            if receipts_first {
                let unknown = Verdict::Later(RetryReason::EntryUnknown);
                assert_eq!(world.submit_one(&word), unknown, "the node brings it again");
                world.submit(&[&word, &two.item]);
            } else {
                world.submit_one(&two.item);
            }
            assert!(matches!(world.submit_one(&word), Verdict::Taken { .. }));
            world.tick_at(CLAIM_UNTIL);
            close(&mut world, &payer);
            assert_eq!(world.held(3), 30, "{reason:?}, {second:?}, {receipts_first}");
            world.check();
        }
    }
}

/// The receipts arrive before the phone is reported lost, and one payment arrives afterwards.
#[test]
fn receipts_submitted_before_key_was_blocked_still_count() {
    let (mut world, payer, log, payees) = village(100, 100);
    let whole = log.clone().pay(&payer, &payees[0], 100);
    let pay = |spend| log.clone().pay(&payer, &payees[1], spend);
    let both = [pay(10), pay(20)];
    world.submit(&[&whole.item, &both[0].item]);
    both.iter().for_each(|made| drop(world.submit_one(&receipt(&payees[1], made, Accepted, 0))));
    let reason = FreezeReason::Lost;
    world.handle(Input::Freeze { author: payees[1].key(), reason }).unwrap();
    world.submit_one(&both[1].item);
    world.tick_at(CLAIM_UNTIL);
    close(&mut world, &payer);
    assert_eq!(world.held(3), 0);
    world.check();
}

#[test]
fn accepting_second_conflicting_payment_reverses_provisional_payout() {
    for late in [0, 1] {
        let (mut world, payer, log, payees) = village(100, 100);
        let whole = log.clone().pay(&payer, &payees[0], 100);
        let pay = |spend| log.clone().pay(&payer, &payees[1], spend);
        let both = [pay(10), pay(20)];
        for made in [&whole, &both[0], &both[1]] {
            world.submit_one(&made.item);
        }
        world.submit_one(&receipt(&payees[1], &both[1 - late], Accepted, 0));
        world.tick_at(CLAIM_UNTIL);
        world.submit_one(&receipt(&payees[1], &both[late], Accepted, 0));
        close(&mut world, &payer);
        for made in &both {
            assert_eq!(world.outcome(made), Some(Outcome::RejectedUncovered), "late {late}");
        }
        assert_eq!((world.held(2), world.held(3)), (100, 0));
        world.check();
    }
}

/// The payee's phone was offline until the double-spend review had closed.
#[test]
fn refusal_after_review_returns_double_spend_payout_to_bank() {
    // Each case: the debt already recovered, and the amount already refunded.
    for (recovered, refunded) in [(0, 0), (10, 0), (0, 40)] {
        let (mut world, payer, log, payees) = village(100, 50);
        let first = log.clone().pay(&payer, &payees[0], 70);
        let second = log.clone().pay(&payer, &payees[1], 60);
        world.submit(&[&first.item, &second.item]);
        world.tick_at(CLAIM_UNTIL);
        close(&mut world, &payer);
        let owed = Account::DoubleSpendReceivable(customer(1));
        assert_eq!((world.held(3), world.balance(owed)), (60, -30));
        if recovered > 0 {
            world.fund(customer(1), recovered);
        }
        if refunded > 0 {
            let refund = Log::new(0).refund(&payees[1], &payer, second.id, refunded, false);
            assert!(settled(&world.submit_one(&refund.item)));
        }
        world.submit_one(&receipt(&payees[1], &second, RefusedContradiction, 0));
        assert_eq!(world.outcome(&second), Some(Outcome::Returned));
        assert_eq!((world.balance(owed), world.held(1), world.held(3)), (0, 30 + recovered, 0));
        let guaranteed = world.bank.customers()[&customer(1)].guaranteed[&inr()];
        assert_eq!((guaranteed.open, guaranteed.used), (amount(0), amount(0)));
        world.check();
    }
}
