//! Reserve pooling: all of a double spender's reserves pay its victims.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::bank::{HandleError, Profile};
use hundi_journal::event::{Change, Event};
use hundi_journal::input::{GrantTerms, Input, OperationKind};
use hundi_journal::loss::CloseCaseError;
use hundi_journal::state::Source;
use hundi_ledger::id::Serial;
use hundi_ledger::record::checkpoint::Outcome;

/// The deadline for submitting payments under the second grant, Unix seconds.
const UNTIL: u64 = CLAIM_UNTIL + DAY / 2;

/// Sets up a payer with no online balance and two grants of 50 issued half a day apart, three
/// payees, and 1,000 to back double-spend guarantees.
fn halves(guarantee: u64) -> (World, Wallet, Vec<Wallet>) {
    let mut world = World::with_profile(Profile { guarantee_per_payee_percent: 100 });
    world.operate(OperationKind::Provision, 1_000).unwrap();
    let payer = world.enrol(customer(1), 1);
    world.fund(customer(1), 100);
    world.grant(&payer, 50, guarantee);
    world.now += DAY / 2;
    world.grant(&payer, 50, guarantee);
    let payees = (2..5).map(|n| world.enrol(customer(n), n)).collect();
    (world, payer, payees)
}

fn close(world: &mut World, payer: &Wallet) -> Result<(), HandleError> {
    world.handle(Input::CloseCase { author: payer.key(), denied: vec![] }).map(drop)
}

fn held<const N: usize>(world: &World, customers: [u8; N]) -> [u64; N] {
    customers.map(|n| world.held(n))
}

/// A log under the second grant, after one withheld entry.
fn later(total: u64) -> Log {
    Log { sequence: 9, previous: Some(hundi_ledger::id::Hash([9; 32])), total, ..Log::new(2) }
}

/// The payer double-spends one grant and leaves the other unused.
#[test]
fn unused_grants_reserve_pays_double_spend_victim() {
    let (mut world, payer, payees) = halves(0);
    let made = [0, 1].map(|at: usize| Log::new(1).pay(&payer, &payees[at], 50));
    made.iter().for_each(|made| drop(world.submit_one(&made.item)));
    assert_eq!(held(&world, [1, 2, 3]), [0, 50, 0]);
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.outcome(&made[1]), Some(Outcome::Contested), "claims go on under the other");
    let error = close(&mut world, &payer).unwrap_err();
    assert_eq!(error, HandleError::CloseCase(CloseCaseError::TooEarly(UNTIL)));
    world.tick_at(UNTIL);
    assert_eq!(held(&world, [1, 2, 3]), [0, 50, 0], "nothing returns, and the review decides");
    close(&mut world, &payer).unwrap();
    assert_eq!(held(&world, [1, 2, 3]), [0, 50, 50]);
    let drawn = world.events.iter().filter(|it| matches!(it.change, Change::Drawn { .. }));
    assert_eq!(drawn.count(), 1, "one draw for all grants");
    world.check();
}

/// A double-spend victim is paid from both grants' reserves, starting with the grant that was
/// spent. The remainder is released when the review closes.
#[test]
fn double_spend_victim_is_paid_from_both_grants_reserves() {
    for serial in [1, 2] {
        let (mut world, payer, payees) = halves(0);
        let log = if serial == 1 { Log::new(1) } else { later(0) };
        let pay = |payee: &Wallet, sum| log.clone().pay(&payer, payee, sum);
        let made = [pay(&payees[0], 30), pay(&payees[1], 45)];
        made.iter().for_each(|made| drop(world.submit_one(&made.item)));
        assert_eq!(world.outcome(&made[1]), Some(Outcome::Contested));
        world.tick_at(UNTIL);
        let reserves = [1, 2].map(|serial| world.balance_reserve(&payer, serial));
        assert_eq!(reserves, if serial == 1 { [0, 25] } else { [25, 0] });
        assert_eq!(world.held(1), 0);
        close(&mut world, &payer).unwrap();
        assert_eq!(held(&world, [1, 2, 3]), [25, 30, 45]);
        world.check();
    }
}

/// Even with collusion, a device's grants pay at most their limits plus one double-spend guarantee
/// from the bank.
#[test]
fn payouts_never_exceed_grant_limits_plus_one_guarantee() {
    let (mut world, payer, payees) = halves(20);
    for log in [Log::new(1), later(0)] {
        for payee in &payees {
            for sum in [50, 30, 11, 7] {
                world.submit_one(&log.clone().pay(&payer, payee, sum).item);
            }
        }
    }
    world.tick_at(UNTIL);
    close(&mut world, &payer).unwrap();
    let taken: u64 = held(&world, [2, 3, 4]).iter().sum();
    assert!((113..=120).contains(&taken), "{taken} of 120, and 7 do not fit any more");
    let settled = |serial| world.bank.grant(&payer.key(), Serial(serial)).unwrap().settled.minor();
    assert_eq!(settled(1) + settled(2), taken);
    assert_eq!(world.held(1), 0);
    world.check();
}

/// The double spender's own and related accounts submit first but are paid last.
#[test]
fn double_spenders_related_parties_are_paid_last() {
    for victim in [0, 30, 40] {
        let (mut world, payer, payees) = halves(20);
        let own = world.enrol(customer(1), 9);
        world.handle(Input::Link { a: customer(1), b: customer(4) }).unwrap();
        let made = [0, 1].map(|at: usize| Log::new(1).pay(&payer, &payees[at], 50 - at as u64));
        world.submit_one(&made[0].item);
        // Submit the double-spend proof without the second payment, while the second grant is still
        // unspent.
        world.submit_one(&proof(&made[0], &made[1]));
        let mut log = later(0);
        let (to_own, to_linked) = (log.pay(&payer, &own, 10), log.pay(&payer, &payees[2], 10));
        for made in [&to_own, &to_linked] {
            world.submit_one(&made.item);
            assert_eq!(world.outcome(made), Some(Outcome::Contested));
        }
        let claim = (victim > 0).then(|| Log::new(1).pay(&payer, &payees[1], victim));
        claim.iter().for_each(|made| drop(world.submit_one(&made.item)));
        world.tick_at(UNTIL);
        close(&mut world, &payer).unwrap();
        let linked = if victim == 40 { world.held(4) } else { 10 };
        assert_eq!(held(&world, [2, 3, 4]), [50, victim, linked]);
        assert_eq!(world.held(1) + linked, 50 - victim, "no guarantee for them");
        world.check();
    }
}

/// One grant is funded by credit. Its payouts become a loan, and the rest stays undrawn.
#[test]
fn victim_payout_from_credit_funded_grant_becomes_loan() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    world.fund(customer(1), 50);
    world.grant(&payer, 50, 0);
    let lent = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(50)) };
    world.issue(&payer, lent);
    let payees = [2, 3].map(|n| world.enrol(customer(n), n));
    for (payee, sum) in payees.iter().zip([50, 40]) {
        world.submit_one(&Log::new(1).pay(&payer, payee, sum).item);
    }
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.balance(Account::CustomerLoan(customer(1))), -40);
    close(&mut world, &payer).unwrap();
    assert_eq!(held(&world, [1, 2, 3]), [0, 50, 40]);
    assert_eq!(world.balance(Account::CustomerLoan(customer(1))), -40);
    assert_eq!(world.balance(Account::CreditCommitted), 0);
    world.check();
}

/// An older release closed a double-spend review with payments still contested. Closing it again
/// settles or charges them.
#[test]
fn reclosing_review_resolves_leftover_contested_payments() {
    let (mut world, payer, payees) = halves(0);
    let made = [0, 1, 2].map(|at: usize| Log::new(1).pay(&payer, &payees[at], 50));
    made.iter().for_each(|made| drop(world.submit_one(&made.item)));
    world.tick_at(UNTIL);
    let mut bank = copy(&world.bank, Profile::default());
    let (number, change) = (bank.events() + 1, Change::CaseClosed { author: payer.key() });
    bank.apply(&Event { number, at: UNTIL, transactions: vec![], change }).unwrap();
    let close = Input::CloseCase { author: payer.key(), denied: vec![] };
    drop(bank.handle(UNTIL, [1; 32], close.clone(), &world.keys).unwrap());
    let mut outcomes = made.map(|made| bank.entry(&made.id).unwrap().standing.outcome());
    outcomes.sort();
    assert_eq!(outcomes, [Outcome::Settled, Outcome::Settled, Outcome::Contested].map(Some));
    assert_eq!(Vec::from_iter(bank.unpaid_entries().map(|it| it.held)), [None]);
    let again = bank.handle(UNTIL, [2; 32], close, &world.keys).unwrap_err();
    assert_eq!(again, HandleError::CloseCase(CloseCaseError::NotOpen));
}

/// A reserve that was past its claim deadline before the double spend was detected is not pooled.
/// It returns to the account, which pays the victims as debts.
#[test]
fn grant_ended_before_double_spend_detection_is_released() {
    let (mut world, payer, payees) = halves(0);
    world.now = CLAIM_UNTIL;
    for (payee, sum) in payees.iter().zip([50, 10]) {
        world.submit_one(&later(0).pay(&payer, payee, sum).item);
    }
    world.tick_at(CLAIM_UNTIL);
    assert_eq!((world.balance_reserve(&payer, 1), held(&world, [1, 2, 3])), (0, [40, 50, 0]));
    world.tick_at(UNTIL);
    close(&mut world, &payer).unwrap();
    assert_eq!(held(&world, [1, 2, 3]), [40, 50, 10]);
    world.check();
}

/// Spending from the next grant releases the unspent funds of the previous one.
#[test]
fn spending_next_grant_releases_rest_of_previous_grant() {
    let (mut world, payer, mut log, payee) = market(100);
    let first = log.pay(&payer, &payee, 30);
    world.fund(customer(1), 50);
    let serial = world.grant(&payer, 50, 0);
    let below = log.pay(&payer, &payee, 20);
    log = Log { serial, total: 0, ..log };
    let next = log.pay(&payer, &payee, 10);
    world.submit(&[&first.item, &next.item]);
    assert_eq!(world.held(1), 0, "what is missing below may have been promised");
    world.submit_one(&below.item);
    assert_eq!((world.held(1), world.held(2)), (50, 60));
    world.check();
}
