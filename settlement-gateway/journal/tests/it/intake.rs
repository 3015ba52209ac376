//! Intake tests: capacity limits, batching, duplicates and late items.

use crate::world::*;
use hundi_journal::event::Change;
use hundi_journal::input::Input;
use hundi_journal::output::{Prerequisite, RejectReason, RetryReason, Verdict};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict::{self, Accepted, RefusedDeclined};

#[test]
fn pending_undecryptable_payments_are_limited_per_author() {
    let (mut world, payer, mut log, payee) = market(10_000);
    let made: Vec<Made> = (0..257).map(|_| log.pay_unopenable(&payer, &payee, 1)).collect();
    let verdicts = world.submit_all(&made);
    assert!(verdicts[..256].iter().all(|verdict| matches!(verdict, Verdict::Held { .. })));
    assert_eq!(verdicts[256], Verdict::Later(RetryReason::Capacity { proof: None }));
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 1).item)), "what opens is taken");
    assert!(settled(&world.submit_one(&log.close(&payer).item)));
    world.submit_one(&receipt(&payee, &made[0], Accepted, 0));
    assert!(matches!(world.submit_one(&made[256].item), Verdict::Held { .. }), "later it fits");
    world.check();
}

#[test]
fn double_spend_after_deadline_does_not_harm_timely_payee() {
    let (mut world, payer, log, payee) = market(100);
    let made = log.clone().pay_unopenable(&payer, &payee, 60);
    let late = log.clone().pay(&payer, &payer, 70);
    world.submit_one(&made.item);
    world.tick_at(CLAIM_UNTIL);
    let verdict = world.submit_one(&late.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::Settled, false, true)));
    assert_eq!(world.balance_reserve(&payer, 1), 60, "the payer has paid itself from its account");
    world.submit_one(&receipt(&payee, &made, Accepted, 0));
    assert_eq!(world.outcome(&made), Some(Outcome::Settled));
    world.tick_at(CLAIM_UNTIL + 7 * DAY);
    assert_eq!((world.held(1), world.held(2)), (40, 60));
    world.check();
}

#[test]
fn duplicate_entry_in_one_batch_settles_once() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = log.pay(&payer, &payee, 10);
    let mut forged = made.item.clone();
    forged[99] ^= 2;
    let verdicts = world.submit(&[&forged, &made.item, &forged, &made.item]);
    assert_eq!(verdicts[0], Verdict::Rejected(RejectReason::Signature));
    assert_eq!(verdicts[2], Verdict::Rejected(RejectReason::Signature));
    assert_eq!(outcome_of(&verdicts[1]), Some((Outcome::Settled, false, false)));
    assert_eq!(outcome_of(&verdicts[3]), Some((Outcome::Settled, true, false)));
    assert_eq!(world.held(2), 10);
    world.check();
}

#[test]
fn key_agreement_is_computed_once_per_author() {
    let mut world = World::new();
    let (payer, mut log) = world.payer(1, 100);
    let (other, mut other_log) = world.payer(2, 100);
    let before = world.bank.agreements();
    for _ in 0..3 {
        assert!(settled(&world.submit_one(&log.pay(&payer, &other, 1).item)));
        let (a, b) = (log.pay(&payer, &other, 1), other_log.pay(&other, &payer, 1));
        assert!(world.submit(&[&a.item, &b.item]).iter().all(settled));
        // The payee's receipt is encrypted with the same cached shared secret as its payments.
        let taken = world.submit_one(&receipt(&other, &a, PayeeVerdict::Accepted, 0));
        assert!(matches!(taken, Verdict::Taken { .. }), "{taken:?}");
    }
    assert_eq!(world.bank.agreements() - before, 2);
}

/// A cached shared secret must not be used after the bank's decryption key is removed.
#[test]
fn removed_bank_key_no_longer_decrypts_entries() {
    let (mut world, payer, mut log, payee) = market(100);
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 1).item)));
    let sealing = core::mem::take(&mut world.keys.sealing);
    let verdict = world.submit_one(&log.pay(&payer, &payee, 1).item);
    assert!(
        matches!(verdict, Verdict::Held { wants: Prerequisite::Disclosure, .. }),
        "{verdict:?}"
    );
    world.keys.sealing = sealing;
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 1).item)));
    world.check();
}

/// A payer cannot exhaust the bank's memory by withholding one entry and submitting its successors.
#[test]
#[ignore = "long: a flood of signed entries"]
fn entries_stored_after_log_gap_are_limited() {
    for kind in [Kind(41), Kind::DOCUMENT] {
        let mut world = World::new();
        let (payer, mut log) = world.payer(1, 100);
        let made: Vec<Made> =
            (0..1_300).map(|_| log.write(&payer, kind, 0, None, None, None)).collect();
        let items: Vec<&[u8]> = made.iter().map(|made| &made.item[..]).collect();
        let verdicts = world.submit(&items[100..]);
        assert!(verdicts[..1_024].iter().all(settled));
        let refused = Verdict::Later(RetryReason::Capacity { proof: None });
        assert!(verdicts[1_024..].iter().all(|verdict| *verdict == refused), "{kind:?}");
        let carried = world.submit(&items[1..64]);
        assert!(carried.iter().all(settled), "what an honest payee may have accepted");
        assert_eq!(world.bank.open_entries().len(), 1_024 + 63);
        assert!(world.submit(&items).iter().all(settled), "it goes on when the missing one comes");
        assert_eq!(world.bank.open_entries().len(), 0);
        world.check();
    }
}

/// A colluding payee could sign thousands of receipts, and every reload of the entry would read
/// them.
#[test]
fn receipts_beyond_limit_are_recorded_only_if_outcome_changes() {
    let (mut world, payer, mut log, payee) = market(100);
    let (first, second) = (log.pay(&payer, &payee, 10), log.pay(&payer, &payee, 20));
    assert!(world.submit(&[&first.item, &second.item]).iter().all(settled));
    (0..12).for_each(|_| drop(world.handle(Input::Bulletin).unwrap()));
    let recorded = |world: &World| {
        let taken = |change: &Change| matches!(change, Change::ReceiptTaken { .. });
        world.events.iter().filter(|event| taken(&event.change)).count()
    };
    let many = |made: &Made, verdict| {
        let epochs = 0..10;
        epochs.map(|epoch| receipt(&payee, made, verdict, epoch)).collect::<Vec<Vec<u8>>>()
    };
    for made in [&first, &second] {
        let before = recorded(&world);
        for item in many(made, Accepted) {
            assert!(matches!(world.submit_one(&item), Verdict::Taken { .. }));
        }
        assert_eq!(recorded(&world) - before, 4);
    }
    // The first refusal is recorded even beyond the receipt limit; later refusals are not.
    let before = recorded(&world);
    for item in many(&first, RefusedDeclined) {
        assert!(matches!(world.submit_one(&item), Verdict::Taken { .. }));
    }
    assert_eq!((recorded(&world) - before, world.outcome(&first)), (1, Some(Outcome::Returned)));
    // The first acceptance showing that the payee knew of the freeze is also recorded beyond the
    // limit.
    world.handle(Input::Freeze { author: payer.key(), reason: FreezeReason::Lost }).unwrap();
    let epoch = world.bank.authors()[&payer.key()].freeze.unwrap().epoch;
    for epoch in [epoch - 1, epoch, epoch + 1] {
        world.submit_one(&receipt(&payee, &second, Accepted, epoch));
    }
    assert_eq!((recorded(&world) - before, world.outcome(&second)), (2, Some(Outcome::Returned)));
    assert_eq!(world.held(2), 0);
    world.check();
}

/// The bank's clock jumps nine days ahead and is then corrected.
#[test]
fn forward_clock_jump_does_not_expire_unsubmitted_payments() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = [log.pay(&payer, &payee, 10), log.pay(&payer, &payee, 20)];
    world.handle(Input::Bulletin).unwrap();
    world.now = START + 9 * DAY;
    world.handle(Input::Bulletin).unwrap();
    world.handle(Input::Tick).unwrap();
    assert!(settled(&world.submit_one(&made[0].item)));
    world.now = START + 60;
    assert!(settled(&world.submit_one(&made[1].item)));
    world.check();
}
