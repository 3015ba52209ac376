//! Adversarial tests: forged, replayed and double-spent entries.

use crate::world::*;
use hundi_journal::input::{GrantTerms, Input};
use hundi_journal::output::{Prerequisite, RejectReason, RetryReason, Verdict};
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Entry, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Definition, Network};
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};

#[test]
fn tampered_copies_are_rejected_without_affecting_genuine_entry() {
    let (mut world, payer, mut log, payee) = market(100);
    let good = log.pay(&payer, &payee, 10);
    let events = world.events.len();
    let mut forged = good.item.clone();
    forged[100] ^= 1;
    let truncated = &good.item[..good.item.len() - 1];
    let no_body = &good.item[..155];
    let mut swapped = good.item[..155].to_vec();
    let other = Log::new(1).pay(&payer, &payee, 11);
    swapped.extend_from_slice(&other.item[155..]);
    let verdicts = world.submit(&[&forged, truncated, no_body, &swapped, b"", &[99]]);
    let expected = [
        RejectReason::Signature,
        RejectReason::Signature,
        RejectReason::Signature,
        RejectReason::Signature,
        RejectReason::Malformed,
        RejectReason::Malformed,
    ];
    assert_eq!(verdicts, expected.map(Verdict::Rejected));
    assert_eq!(world.events.len(), events, "nothing was recorded");
    assert!(settled(&world.submit_one(&good.item)), "the genuine one settles");
    world.check();
}

#[test]
fn entry_replayed_with_other_network_bank_or_kind_fails() {
    let (mut world, payer, mut log, payee) = market(100);
    let elsewhere = {
        let definition = Definition { epoch_seconds: 61, ..network().definition().clone() };
        Network::new(definition).unwrap().id()
    };
    let made = log.clone().pay(&payer, &payee, 10);
    let mut header = made.entry.header().clone();
    header.body_hash = hundi_ledger::record::entry::body_hash(&elsewhere, made.entry.body());
    let body = made.entry.body().to_vec();
    let replayed = Entry::sign(&elsewhere, header, body, &payer.secret).unwrap().into_inner();
    let replayed = Item::Entry(replayed).encode();
    assert_eq!(world.submit_one(&replayed), Verdict::Rejected(RejectReason::Signature));
    // Change the header's kind byte.
    let mut kind = made.item.clone();
    kind[2] = Kind::REFUND.0;
    assert_eq!(world.submit_one(&kind), Verdict::Rejected(RejectReason::Signature));
    // Change the bank number, which invalidates the signature.
    let mut bank = made.item.clone();
    bank[3] = 2;
    assert_eq!(world.submit_one(&bank), Verdict::Rejected(RejectReason::Signature));
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 10).item)));
    world.check();
}

#[test]
fn resubmitted_or_resigned_entry_returns_recorded_outcome() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = log.pay(&payer, &payee, 10);
    assert_eq!(outcome_of(&world.submit_one(&made.item)), Some((Outcome::Settled, false, false)));
    let events = world.events.len();
    for _ in 0..2 {
        let again = world.submit(&[&made.item, &made.item]);
        assert!(again.iter().all(|it| outcome_of(it) == Some((Outcome::Settled, true, false))));
    }
    // Another valid signature of the same header is the same entry: ids never cover signatures.
    let resigned = with_signature(&made, resign(&payer, made.id));
    assert_ne!(resigned, made.item);
    let again = world.submit_one(&resigned);
    assert_eq!(outcome_of(&again), Some((Outcome::Settled, true, false)));
    // A forged signature does not get the genuine entry's verdict.
    let forged = with_signature(&made, Signature([7; 64]));
    assert_eq!(world.submit_one(&forged), Verdict::Rejected(RejectReason::Signature));
    assert_eq!(world.events.len(), events);
    assert_eq!(world.held(2), 10);
    world.check();
}

/// Returns a second valid Ed25519 signature of `id`, made with a non-deterministic nonce.
fn resign(wallet: &Wallet, id: Hash) -> Signature {
    crate::signed::with_nonce(&wallet.secret.to_seed(), &id.0)
}

#[test]
fn overspending_is_rejected_and_reused_range_proves_double_spend() {
    let (mut world, payer, log, payee) = market(100);
    let mut honest = log.clone();
    let made: Vec<Made> = (0..3).map(|_| honest.pay(&payer, &payee, 10)).collect();
    assert!(world.submit_all(&made).iter().all(settled));
    // Over the limit: not a double spend, but no honest payee accepts it.
    let above = honest.clone().pay(&payer, &payee, 71);
    let verdict = world.submit_one(&above.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::RejectedUncovered, false, false)));
    // Reuse entry 1's spending range two sequence numbers later.
    let mut repeat = honest.clone();
    repeat.total = 10;
    let repeat = repeat.pay(&payer, &payee, 10);
    let verdict = world.submit_one(&repeat.item);
    assert!(matches!(verdict, Verdict::Decided { proof: Some(_), .. }), "{verdict:?}");
    let report = world.check();
    assert!(report.settled <= 4);
    assert_eq!(world.held(2) + world.balance_reserve(&payer, 1), 100);
}

/// Three invalid successors: a gap in the spending total, an overlap, and a wrong previous hash.
#[test]
fn inconsistent_next_entry_is_detected_as_double_spend() {
    for (total, previous) in [(15, None), (5, None), (10, Some(Hash([5; 32])))] {
        for later_first in [false, true] {
            let (mut world, payer, mut log, payee) = market(100);
            let before = log.pay(&payer, &payee, 10);
            log.total = total;
            log.previous = previous.or(log.previous);
            let after = log.pay(&payer, &payee, 10);
            let (first, second) = if later_first { (&after, &before) } else { (&before, &after) };
            assert!(settled(&world.submit_one(&first.item)));
            let verdict = world.submit_one(&second.item);
            assert!(matches!(verdict, Verdict::Decided { proof: Some(_), .. }), "{verdict:?}");
            let author = &world.bank.authors()[&payer.key()];
            assert!(author.proof.is_some() && author.freeze.is_some());
            world.check();
        }
    }
}

#[test]
fn missing_entry_does_not_delay_later_payments() {
    let (mut world, payer, mut log, payee) = market(100);
    let first = log.pay(&payer, &payee, 10);
    let hidden = log.pay(&payer, &payee, 10);
    let third = log.pay(&payer, &payee, 10);
    assert!(settled(&world.submit_one(&third.item)));
    assert!(settled(&world.submit_one(&first.item)));
    let checkpoint = world.checkpoint(&payer).unwrap();
    assert_eq!(checkpoint.frontier.unwrap().hash, first.id);
    assert_eq!(checkpoint.outcome(2, &third.id), Some(Outcome::Settled));
    assert_eq!(checkpoint.outcome(1, &hidden.id), None);
    assert_eq!(checkpoint.unsettled_before(3), 1);
    assert!(settled(&world.submit_one(&hidden.item)));
    let checkpoint = world.checkpoint(&payer).unwrap();
    assert_eq!(checkpoint.frontier.unwrap().hash, third.id);
    assert_eq!(checkpoint.live.last().unwrap().settled.minor(), 30);
    world.check();
}

#[test]
fn overlapping_spending_across_log_gap_is_double_spend() {
    for later_first in [false, true] {
        let (mut world, payer, log, payee) = market(100);
        let mut near = log.clone();
        near.pay(&payer, &payee, 10);
        let b = near.pay(&payer, &payee, 10);
        let mut far = near.clone();
        (far.sequence, far.previous, far.total) = (9, Some(Hash([5; 32])), 15);
        let far = far.pay(&payer, &payee, 10);
        let (first, second) = if later_first { (&far, &b) } else { (&b, &far) };
        assert!(settled(&world.submit_one(&first.item)));
        let verdict = world.submit_one(&second.item);
        assert!(matches!(verdict, Verdict::Decided { proof: Some(_), .. }), "{verdict:?}");
        assert!(world.bank.authors()[&payer.key()].freeze.is_some());
        world.check();
    }
}

#[test]
fn link_to_withheld_conflicting_entry_proves_double_spend() {
    let (mut world, payer, log, payee) = market(100);
    let mut one = log.clone();
    let first = one.pay(&payer, &payee, 10);
    let mut other = log.clone();
    other.pay(&payer, &payee, 12);
    let second = other.pay(&payer, &payee, 10);
    // The second entry links to a withheld entry that conflicts with the first.
    assert!(settled(&world.submit_one(&first.item)));
    let verdict = world.submit_one(&second.item);
    let Verdict::Decided { proof: Some(proof), .. } = verdict else { panic!("{verdict:?}") };
    let proof = match Item::decode(&network().id(), &proof).unwrap() {
        Item::Proof(proof) => proof.verify().unwrap(),
        other => panic!("{other:?}"),
    };
    assert_eq!(proof.author(), payer.author);
    world.check();
}

#[test]
fn payment_after_closing_grant_is_double_spend() {
    let (mut world, payer, mut log, payee) = market(100);
    let paid = log.pay(&payer, &payee, 10);
    let close = log.close(&payer);
    let mut after = log.clone();
    after.pay(&payer, &payee, 20);
    let after = after.pay(&payer, &payee, 20);
    assert!(settled(&world.submit_one(&close.item)), "decided on its signature");
    assert_eq!(world.held(1), 0, "something before it is not known yet");
    let verdict = world.submit_one(&after.item);
    let proven = matches!(verdict, Verdict::Decided { proof: Some(_), .. });
    assert!(proven && settled(&verdict), "its payee is paid while the reserve lasts: {verdict:?}");
    assert!(settled(&world.submit_one(&paid.item)), "what was promised before it is paid");
    assert_eq!(world.held(1), 0, "and nothing returns after a contradiction");
    world.check();
}

#[test]
fn reverting_to_older_grant_is_double_spend() {
    let (mut world, payer, mut log, payee) = market(100);
    world.fund(customer(1), 50);
    let second = world.grant(&payer, 50, 0);
    let old = log.clone();
    log.serial = second;
    log.total = 0;
    let new = log.pay(&payer, &payee, 10);
    let mut back = log.clone();
    back.serial = old.serial;
    back.total = 0;
    let back = back.pay(&payer, &payee, 10);
    assert!(settled(&world.submit_one(&new.item)));
    let verdict = world.submit_one(&back.item);
    assert!(matches!(verdict, Verdict::Decided { proof: Some(_), .. }), "{verdict:?}");
    world.check();
}

#[test]
fn document_and_payment_may_share_sequence_number() {
    let (mut world, payer, mut log, payee) = market(100);
    let document = log.clone().write(&payer, Kind::DOCUMENT, 0, None, None, None);
    let paid = log.pay(&payer, &payee, 10);
    assert!(world.submit(&[&document.item, &paid.item]).iter().all(settled));
    assert!(world.bank.authors()[&payer.key()].proof.is_none());
    assert_eq!(world.checkpoint(&payer).unwrap().frontier.unwrap().hash, paid.id);
    world.check();
}

#[test]
fn same_key_at_two_banks_has_independent_logs() {
    let (mut world, payer, mut log, payee) = market(100);
    let twin = Wallet::new(OTHER, payer.customer, 1);
    assert_eq!(twin.author.key, payer.author.key);
    let elsewhere = Log::new(1).pay(&twin, &payee, 77);
    assert_eq!(world.submit_one(&elsewhere.item), Verdict::Later(RetryReason::OtherBank));
    assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 10).item)));
    assert!(world.bank.authors()[&payer.key()].proof.is_none());
    // A key can be enrolled only once per bank.
    assert!(world.handle(enrolment(&payer)).is_err());
    world.check();
}

#[test]
fn enrolment_rejects_invalid_and_small_order_keys() {
    let mut world = World::new();
    world.handle(Input::OpenCustomer { customer: customer(1) }).unwrap();
    let mut identity = [0; 32];
    identity[0] = 1;
    let minus_one = {
        let mut bytes = [0xff; 32];
        bytes[0] = 0xec;
        bytes[31] = 0x7f;
        bytes
    };
    for key in [[0xff; 32], identity, minus_one] {
        let input = Input::Enrol {
            customer: customer(1),
            key: PublicKey(key),
            sealing: sealing_key(1),
            currency: inr(),
            display_name: None,
        };
        assert!(world.handle(input).is_err());
    }
    let mut weak = Wallet::new(BANK, customer(1), 1);
    let input = Input::Enrol {
        customer: customer(1),
        key: weak.key(),
        sealing: hundi_ledger::id::SealingKey([0; 32]),
        currency: inr(),
        display_name: None,
    };
    assert!(world.handle(input).is_err(), "a zero sealing key");
    weak.customer = customer(9);
    assert!(world.handle(enrolment(&weak)).is_err(), "no such customer");
    world.check();
}

#[test]
fn undecryptable_payment_settles_once_receipt_supplies_key() {
    for receipt_first in [false, true] {
        let (mut world, payer, mut log, payee) = market(100);
        let stranger = world.enrol(customer(3), 3);
        let made = log.pay_unopenable(&payer, &payee, 10);
        let disclosure = receipt(&payee, &made, Accepted, 0);
        let pretended = receipt(&stranger, &made, RefusedDeclined, 0);
        if receipt_first {
            assert!(matches!(world.submit_one(&pretended), Verdict::Taken { .. }));
            assert!(matches!(world.submit_one(&disclosure), Verdict::Taken { .. }));
        }
        let verdict = world.submit_one(&made.item);
        if receipt_first {
            assert!(settled(&verdict), "{verdict:?}");
        } else {
            let wants =
                Verdict::Held { entry: made.id, wants: Prerequisite::Disclosure, duplicate: false };
            assert_eq!(verdict, wants);
            let verdict = world.submit_one(&pretended);
            assert_eq!(verdict, Verdict::Rejected(RejectReason::NotPayee), "who is not paid");
            // Past the deadline for submitting payments, but within the grace period for their
            // decryption keys.
            world.tick_at(CLAIM_UNTIL + DAY);
            assert!(matches!(world.submit_one(&disclosure), Verdict::Taken { .. }));
        }
        assert_eq!(world.outcome(&made), Some(Outcome::Settled));
        assert_eq!(world.held(2), 10);
        world.check();
    }
}

#[test]
fn undecryptable_payment_is_rejected_after_grace_period() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = log.pay_unopenable(&payer, &payee, 10);
    world.submit_one(&made.item);
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.held(1), 90, "what it would take stays in the reserve");
    world.tick_at(CLAIM_UNTIL + 7 * DAY);
    assert_eq!(world.outcome(&made), Some(Outcome::RejectedUnopened));
    assert_eq!(world.held(1), 100);
    let late = world.submit_one(&receipt(&payee, &made, Accepted, 0));
    assert_eq!(late, Verdict::Rejected(RejectReason::NotPayee));
    world.check();
}

#[test]
fn payment_that_arrives_with_its_refusal_is_answered_as_returned() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = log.pay(&payer, &payee, 10);
    let verdicts = world.submit(&[&made.item, &receipt(&payee, &made, RefusedDeclined, 0)]);
    let is_returned = matches!(verdicts[0], Verdict::Decided { outcome: Outcome::Returned, .. });
    assert!(is_returned && world.held(2) == 0, "{verdicts:?}");
}

#[test]
fn payee_refusal_overrides_acceptance_in_any_order() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let (mut world, payer, mut log, payee) = market(100);
        let made = log.pay(&payer, &payee, 10);
        let items = [
            made.item.clone(),
            receipt(&payee, &made, Accepted, 0),
            receipt(&payee, &made, RefusedDeclined, 0),
        ];
        for at in order {
            world.submit_one(&items[at]);
            world.check();
        }
        for item in &items {
            world.submit_one(item);
        }
        let refused =
            matches!(world.outcome(&made), Some(Outcome::Returned | Outcome::RejectedRefused));
        assert!(refused, "{order:?}: {:?}", world.outcome(&made));
        assert_eq!(world.held(2), 0);
        world.tick_at(CLAIM_UNTIL);
        assert_eq!(world.held(1), 100, "{order:?}: all of it is the payer's again");
        world.check();
    }
}

#[test]
fn refused_payment_is_returned_once_payee_has_funds() {
    let (mut world, payer, mut log, payee) = market(100);
    let made = log.pay(&payer, &payee, 10);
    world.submit_one(&made.item);
    let withdraw = hundi_journal::input::OperationKind::Withdraw(customer(2));
    world.operate(withdraw, 10).unwrap();
    world.submit_one(&receipt(&payee, &made, RefusedDeclined, 0));
    assert_eq!(world.outcome(&made), Some(Outcome::Settled), "nobody else pays for it");
    world.fund(customer(2), 25);
    assert_eq!(world.outcome(&made), Some(Outcome::Returned));
    assert_eq!((world.held(1), world.held(2)), (10, 15));
    world.fund(customer(2), 25);
    assert_eq!(world.held(2), 40, "once");
    world.check();
}

#[test]
fn claim_deadline_uses_bank_clock_and_late_payment_settles_once() {
    let (mut world, payer, mut log, payee) = market(100);
    let in_time = log.pay(&payer, &payee, 10);
    let late = log.pay(&payer, &payee, 10);
    world.now = CLAIM_UNTIL - 1;
    assert!(settled(&world.submit_one(&in_time.item)), "whatever time the entry states");
    assert_eq!((world.held(1), world.balance_reserve(&payer, 1)), (0, 90));
    for (now, is_duplicate) in [(CLAIM_UNTIL, false), (START, true)] {
        world.now = now;
        let verdict = world.submit_one(&late.item);
        assert_eq!(outcome_of(&verdict), Some((Outcome::Settled, is_duplicate, false)));
        assert_eq!((world.held(1), world.balance_reserve(&payer, 1), world.held(2)), (80, 0, 20));
    }
    world.check();
}

#[test]
fn item_with_unknown_author_grant_or_entry_is_deferred() {
    let (mut world, payer, log, payee) = market(100);
    let stranger = Wallet::new(BANK, customer(8), 8);
    let made = Log::new(1).pay(&stranger, &payee, 10);
    assert_eq!(world.submit_one(&made.item), Verdict::Later(RetryReason::AuthorUnknown));
    let mut ahead = log.clone();
    ahead.serial = hundi_ledger::id::Serial(2);
    let ahead = ahead.pay(&payer, &payee, 10);
    assert_eq!(world.submit_one(&ahead.item), Verdict::Later(RetryReason::GrantUnknown));
    let orphan = receipt(&stranger, &ahead, Accepted, 0);
    assert_eq!(world.submit_one(&orphan), Verdict::Later(RetryReason::EntryUnknown));
    world.fund(customer(1), 10);
    world.grant(&payer, 10, 0);
    assert!(settled(&world.submit_one(&ahead.item)), "once the grant is there");
    world.check();
}

#[test]
fn unknown_entry_kind_is_rejected_only_if_it_spends() {
    let (mut world, payer, mut log, _) = market(100);
    let spends = log.write(&payer, Kind(40), 10, None, None, None);
    let speaks = log.write(&payer, Kind(41), 0, None, None, None);
    let verdicts = world.submit(&[&spends.item, &speaks.item]);
    assert_eq!(outcome_of(&verdicts[0]), Some((Outcome::RejectedKind, false, false)));
    assert!(settled(&verdicts[1]), "kinds that do not spend are decided on the signature");
    world.check();
}

#[test]
fn frozen_payers_payment_settles_unless_payee_knew_of_freeze() {
    // In one batch, receipts are processed first. Submitted singly, the payment is posted before
    // its receipt arrives.
    for (at_once, outcome) in [(4, Outcome::RejectedFrozen), (1, Outcome::Returned)] {
        let (mut world, payer, mut log, payee) = market(100);
        let unaware = log.pay(&payer, &payee, 10);
        let aware = log.pay(&payer, &payee, 20);
        let reason = hundi_ledger::record::freeze::FreezeReason::Lost;
        world.handle(Input::Freeze { author: payer.key(), reason }).unwrap();
        world.handle(Input::Bulletin).unwrap();
        let epoch = world.bank.authors()[&payer.key()].freeze.unwrap().epoch;
        let before = receipt(&payee, &unaware, Accepted, epoch - 1);
        let after = receipt(&payee, &aware, Accepted, epoch);
        for items in [&unaware.item[..], &before, &aware.item, &after].chunks(at_once) {
            world.submit(items);
        }
        assert_eq!(world.outcome(&unaware), Some(Outcome::Settled));
        assert_eq!(world.outcome(&aware), Some(outcome));
        world.tick_at(CLAIM_UNTIL);
        assert_eq!((world.held(1), world.held(2)), (90, 10));
        world.check();
    }
}

#[test]
fn double_spent_bearer_grant_pays_first_recorded_payment() {
    let mut world = World::new();
    let voucher = world.enrol(customer(1), 1);
    let (a, b) = (world.enrol(customer(2), 2), world.enrol(customer(3), 3));
    world.fund(customer(1), 100);
    let terms = GrantTerms { bearer: true, ..GrantTerms::prefunded(amount(100)) };
    world.issue(&voucher, terms);
    let log = Log::new(1);
    let first = log.clone().pay(&voucher, &a, 80);
    let second = log.clone().pay(&voucher, &b, 60);
    let mut closing = log.clone();
    closing.sequence = 5;
    closing.previous = Some(Hash([3; 32]));
    closing.total = 80;
    let closing = closing.close(&voucher);
    assert!(settled(&world.submit_one(&first.item)));
    world.submit_one(&closing.item);
    assert_eq!(world.held(1), 0, "a bearer grant is released at claim-until only");
    world.submit_one(&second.item);
    assert_eq!(world.outcome(&second), Some(Outcome::Contested));
    world.tick_at(CLAIM_UNTIL);
    assert_eq!(world.outcome(&second), Some(Outcome::RejectedUncovered));
    assert_eq!((world.held(1), world.held(2), world.held(3)), (20, 80, 0));
    world.check();
}

#[test]
fn double_spend_proof_freezes_payer_before_entries_arrive() {
    let (mut world, payer, log, payee) = market(100);
    let other = world.enrol(customer(3), 3);
    let mut one = log.clone();
    let below = one.pay(&payer, &payee, 30);
    let a = one.clone().pay(&payer, &payee, 50);
    let b = one.clone().pay(&payer, &other, 60);
    let proof = proof(&a, &b);
    assert!(matches!(world.submit_one(&proof), Verdict::Taken { duplicate: false, .. }));
    assert!(matches!(world.submit_one(&proof), Verdict::Taken { duplicate: true, .. }));
    assert!(world.bank.authors()[&payer.key()].freeze.is_some());
    assert!(settled(&world.submit_one(&a.item)), "it fits in what is not set aside");
    let verdict = world.submit_one(&b.item);
    assert_eq!(outcome_of(&verdict), Some((Outcome::Contested, false, true)));
    assert!(settled(&world.submit_one(&below.item)), "set aside for it");
    world.check();
}
