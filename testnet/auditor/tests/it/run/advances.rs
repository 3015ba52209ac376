//! Tests of the checks on advances.

use super::world::World;
use super::{assert_passes, assert_violates};
use hundi_auditor::facts::{Account, AdvanceLimit, Facts, WorstCase};
use hundi_auditor::run::Invariant::Solvency;

/// A run in which a shop is lent 500, which it withdraws if `is_spent`.
fn lent([offered, agreed, worst_case]: [u64; 3], is_spent: bool) -> Facts {
    let mut world = World::new();
    let shop = world.person(11);
    let (author, step, account) = (shop.author(), world.tick(), Account::Customer(shop.customer));
    world.facts.offers.push(AdvanceLimit { author, step, amount: offered });
    world.facts.consents.push(AdvanceLimit { author, step, amount: agreed });
    world.bank().worst_cases.push(WorstCase { step, amount: worst_case.into() });
    world.post(None, &[(Account::CustomerLoan(shop.customer), -500), (account, 500)]);
    if is_spent {
        world.post(None, &[(account, -500), (Account::Nostro, 500)]);
    }
    world.facts()
}

#[test]
fn loan_beyond_the_offer_the_consent_or_the_worst_case_is_reported() {
    assert_passes(&lent([500; 3], true));
    for limits in [[499, 500, 500], [500, 499, 500]] {
        assert_violates(&lent(limits, true), Solvency, "lent 500 with an advance of 499");
    }
    assert_violates(&lent([500, 500, 499], true), Solvency, "after a worst case of 499");
}

#[test]
fn uncollected_loan_is_reported() {
    assert_violates(&lent([500; 3], false), Solvency, "has 500 and owes 500");
}
