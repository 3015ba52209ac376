//! What the bank may offer, the owner's consent, and when an advance ends.

use super::*;
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::record::freeze::FreezeReason;

#[test]
fn offer_needs_a_cover_and_a_pool_that_backs_both() {
    let mut world = bank();
    let shop = world.enrol(customer(1), 1);
    assert_eq!(world.offer(&shop, 1), Err(ActionError::AboveCeiling));
    world.cover(&shop, 600, 100).unwrap();
    assert_eq!(world.offer(&shop, 601), Err(ActionError::AboveCeiling));
    assert_eq!(world.offer(&shop, 407), Err(ActionError::Pool(7, inr())));
    world.offer(&shop, 400).unwrap();
    assert_eq!(world.bank.worst_case(inr()), POOL.into());
    assert!(world.operate(OperationKind::TakeBack, 1).is_err());
    world.handle(Input::Freeze { author: shop.key(), reason: FreezeReason::Lost }).unwrap();
    assert_eq!(world.offer(&shop, 300), Err(ActionError::Ineligible));
    assert_eq!(world.consent(&shop, 1, 400), Answer::Refused);
    world.offer(&shop, 0).unwrap();
    assert_eq!(world.bank.worst_case(inr()), 600);
}

#[test]
fn nothing_is_lent_without_consent_and_a_replay_does_not_revive_it() {
    let mut world = bank();
    let shop = world.enrol(customer(1), 1);
    world.cover(&shop, LIMIT, LIMIT).unwrap();
    assert_eq!(world.consent(&shop, 1, LIMIT), Answer::Refused);
    world.offer(&shop, LIMIT).unwrap();
    for (number, minor) in [(0, LIMIT), (2, 0), (1, LIMIT), (2, LIMIT)] {
        assert_eq!(world.consent(&shop, number, minor), Answer::Done);
        world.renew_for(&shop, standing());
        assert_eq!(world.position(&shop), [0; 3]);
    }
    world.consent(&shop, 3, 60);
    world.renew_for(&shop, standing());
    assert_eq!(world.position(&shop), [0, 60, 60]);
}

#[test]
fn withdrawn_advance_counts_until_it_is_repaid_and_a_new_offer_needs_new_consent() {
    let mut world = bank();
    let shop = world.borrowing_shop(1, 0);
    world.offer(&shop, 0).unwrap();
    assert_eq!(world.bank.worst_case(inr()), 200);
    world.fund(customer(1), 100);
    assert_eq!((world.position(&shop), world.bank.worst_case(inr())), ([0, 100, 0], 100));
    assert_eq!(world.bank.draft_advance(&shop.key(), amount(LIMIT), START as u32), None);
    world.offer(&shop, LIMIT).unwrap();
    world.renew_for(&shop, standing());
    assert_eq!(world.position(&shop), [0, 100, 0]);
}

#[test]
fn banks_maximum_binds_the_limit_and_the_advance_together() {
    for (total_max, expected) in [(100, [0, 100, 0]), (150, [0, 150, 50]), (900, [0, 200, 100])] {
        let mut world = bank();
        let shop = world.agreed_shop(1, 100);
        world
            .renew_for(&shop, RenewalSettings { total_max: Some(amount(total_max)), ..standing() });
        assert_eq!(world.position(&shop), expected);
    }
}

#[test]
fn own_money_is_used_before_credit() {
    let mut world = bank();
    let shop = world.borrowing_shop(1, 500);
    assert_eq!(world.position(&shop), [300, 200, 0]);
}

#[test]
fn one_device_of_an_account_borrows_at_a_time() {
    let mut world = bank();
    let (first, second) = (world.borrowing_shop(1, 0), world.enrol(customer(1), 2));
    world.cover(&second, LIMIT, LIMIT).unwrap();
    world.offer(&second, LIMIT).unwrap();
    world.consent(&second, 1, LIMIT);
    world.renew_for(&second, standing());
    assert_eq!([&first, &second].map(|it| world.position(it)), [[0, 100, 100], [0; 3]]);
}

#[test]
#[ignore = "long: 91 days of bulletins"]
fn ended_cover_stops_renewal_and_then_ends_the_offer() {
    let mut world = bank();
    let shop = world.agreed_shop(1, 0);
    world.tick_at(START + u64::from(CoverTerms::ACCEPT_SECONDS) + 1);
    world.renew_for(&shop, standing());
    assert_eq!((world.position(&shop), world.bank.worst_case(inr())), ([0; 3], 200));
    world.tick_at(START + u64::from(CoverTerms::PRESENT_SECONDS + CoverTerms::GRACE_SECONDS) + 1);
    assert_eq!(world.bank.worst_case(inr()), 0);
    let backups = vec![0, world.events.len()];
    world.cover(&shop, LIMIT, LIMIT).unwrap();
    assert_eq!(world.bank.worst_case(inr()), 100);
    assert_rebuilds(&world, &[], backups);
}
