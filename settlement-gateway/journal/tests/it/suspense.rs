//! Suspense handling for payments to unenrolled keys.

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::input::{GrantTerms, Input};
use hundi_journal::limits::{DISCLOSURE_SECONDS, SUSPENDED_PER_AUTHOR_MAX};
use hundi_journal::output::{RetryReason, Verdict};
use hundi_journal::state::Source;
use hundi_ledger::record::checkpoint::Outcome;

const OVER: u64 = CLAIM_UNTIL + DISCLOSURE_SECONDS;

/// Pays 30 to an unknown key, and 10 to a key that enrols after the claim deadline.
#[test]
fn suspense_payment_is_returned_unless_payee_enrols_in_time() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 100);
    let [nobody, late] = [8, 9].map(|n| Wallet::new(BANK, customer(n), n));
    let [lost, found] = [(&nobody, 30), (&late, 10)].map(|(to, sum)| log.pay(&payer, to, sum));
    assert!(world.submit(&[&lost.item, &found.item]).iter().all(settled));
    world.tick_at(OVER - 1);
    assert_eq!(world.balance(Account::Suspense(nobody.author)), 30, "there is still time");
    world.enrol(customer(9), 9);
    world.tick_at(OVER);
    assert_eq!((world.held(1), world.held(9)), (90, 10));
    let told = world.checkpoint(&payer).unwrap();
    let outcomes =
        [&lost, &found].map(|made| told.outcome(made.entry.header().sequence(), &made.id));
    assert_eq!(outcomes, [Some(Outcome::Returned), Some(Outcome::Settled)]);
    assert_eq!(told.live(log.serial), None, "nothing of the grant waits any more");
    // A key that enrols after its payment was returned to the payer gets nothing.
    world.enrol(customer(8), 8);
    world.tick_at(OVER + 1_000 * DAY);
    assert_eq!((world.held(1), world.held(8)), (90, 0));
    world.check();
}

#[test]
fn unclaimed_credit_funded_payment_cancels_loan() {
    let mut world = World::new();
    let payer = world.enrol(customer(1), 1);
    let terms = GrantTerms { source: Source::Credit, ..GrantTerms::prefunded(amount(100)) };
    world.issue(&payer, terms);
    let nobody = Wallet::new(BANK, customer(9), 9);
    world.submit_one(&Log::new(1).pay(&payer, &nobody, 30).item);
    assert_eq!(world.balance(Account::CustomerLoan(customer(1))), -30);
    world.tick_at(OVER);
    assert_eq!((world.held(1), world.balance(Account::CustomerLoan(customer(1)))), (0, 0));
    world.check();
}

/// Payments in suspense are limited per payer, because each is scanned when a grant's claim period
/// ends.
#[test]
fn suspense_limit_does_not_block_payments_to_enrolled_payees() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 10_000);
    let (shop, nobody) = (world.enrol(customer(2), 2), Wallet::new(BANK, customer(9), 9));
    let mut bank = copy(&world.bank, Default::default());
    let mut items: Vec<_> =
        (0..=SUSPENDED_PER_AUTHOR_MAX).map(|_| log.pay(&payer, &nobody, 1).item).collect();
    let next = log.pay(&payer, &shop, 1).item;
    items.push(next);
    let input = Input::Submit { items };
    let mut verdicts = bank.handle(START, [1; 32], input, &world.keys).unwrap().verdicts;
    assert!(settled(&verdicts.pop().unwrap()), "the shop is paid");
    assert_eq!(verdicts.pop(), Some(Verdict::Later(RetryReason::Capacity { proof: None })));
    assert!(verdicts.iter().all(settled));
    drop(bank.handle(OVER, [2; 32], Input::Tick, &world.keys).unwrap());
    assert_eq!(bank.books().balance(Account::Suspense(nobody.author), inr()), 0);
    assert_eq!(bank.books().balance(Account::Customer(customer(1)), inr()), 9_999);
}
