//! Tests of whether a payee accepts a payment when it holds other entries from the payer's log, or
//! lacks the entries just before the payment.

use super::{Fixture, not_now, payee, refuse};
use crate::world::{
    A, Node, Writer, amount, author, certificate, checkpoint_with, grant, grant_with, names,
};
use hundi_ledger::codec::List;
use hundi_ledger::id::Serial;
use hundi_ledger::limits::{GRANTS_HELD_MAX, GRANTS_PER_AUTHOR_MAX};
use hundi_ledger::record::checkpoint::{
    Checkpoint, Frontier, LiveGrant, Outcome, marked, marked_lacking,
};
use hundi_ledger::record::entry::{Header, Kind};
use hundi_ledger::record::proof::Claim;
use hundi_ledger::record::receipt::PayeeVerdict::*;
use hundi_ledger::replica::Status;
use hundi_ledger::verdict::payee::{Case, DeferReason, Judgement, judge_beside};

fn accept(checkpoint: u32) -> Judgement {
    Judgement::Accept { freezes_epoch: 0, checkpoint, unsure: false }
}

fn live(serial: u16, total: u64, settled: u64) -> List<LiveGrant, 17> {
    let (total, settled) = (amount(total), amount(settled));
    List::new(vec![LiveGrant { serial: Serial(serial), total, settled }]).unwrap()
}

/// Edits a bank checkpoint to report all entries up to `last` as processed, and to let relays
/// forward the next 40.
fn set_frontier(record: &mut Checkpoint, last: &Claim) {
    record.frontier = Some(Frontier { sequence: last.sequence(), hash: last.id });
    record.carry_to = last.sequence() + 40;
}

fn judge_with(scene: &Fixture, held: &[Claim]) -> Judgement {
    let case = Case {
        replica: &scene.node.replica,
        shelf: &scene.node.shelf,
        entry: &scene.entry,
        plaintext: &scene.plaintext,
        previous: scene.previous.as_ref(),
        payee: payee(),
        expected: scene.expected,
        now: scene.now,
    };
    judge_beside(&case, held)
}

#[test]
fn omitting_previous_header_requires_exhaustive_settlement_report() {
    for (is_complete, expected) in
        [(false, not_now(DeferReason::MissingPrevious)), (true, accept(1))]
    {
        let mut scene = Fixture::new();
        let first = Writer::new(A, 1).pay(20).claim;
        scene = scene.with_items(&[checkpoint_with(author(A, 1), 1, |record| {
            set_frontier(record, &first);
            record.live = live(1, 20, 20);
            record.salt = marked([7; 16], is_complete);
            assert_eq!(record.is_complete(), is_complete);
        })]);
        assert_eq!(scene.judge(), accept(1), "with the header before it");
        scene.previous = None;
        assert_eq!(scene.judge(), expected, "complete: {is_complete}");
    }
    // The last four bytes of a checkpoint's salt double as a flag (`full` or `lost`). An unflagged
    // salt must never end in either, even if its random input does.
    assert!(!marked(marked([7; 16], true), false).ends_with(b"full"));
    assert!(!marked(marked_lacking([7; 16]), false).ends_with(b"lost"));
}

#[test]
fn payment_under_new_grant_waits_until_earlier_entries_settle() {
    let mut payer = Writer::new(A, 1);
    let written: Vec<_> = (0..3).map(|_| payer.pay(10)).collect();
    let later = |grant: &mut hundi_ledger::record::grant::Grant| grant.first_sequence = 3;
    let records = [certificate(A, 1, &[]), grant(payer.id, 0), grant_with(payer.id, 2, later)];
    let mut scene = Fixture::new();
    scene.node = Node::with(&records);
    scene.entry = payer.sign(payer.next(Kind::PAYMENT, 2, 50), b"").entry;
    scene.previous = Some(written[2].entry.verified_header());
    assert_eq!(scene.judge(), not_now(DeferReason::MissingPrevious));
    for (number, last, expected) in
        [(1, 1, not_now(DeferReason::MissingPrevious)), (2, 2, accept(2))]
    {
        scene = scene.with_items(&[checkpoint_with(payer.id, number, |record| {
            set_frontier(record, &written[last].claim);
        })]);
        assert_eq!(scene.judge(), expected, "up to {last}");
    }
}

/// The payee holds an old payment from the payer that the bank does not list, although the bank has
/// processed that part of the payer's log. This suggests a double spend, so the payee defers new
/// payments from that payer.
#[test]
fn payee_defers_payment_if_bank_never_saw_earlier_one() {
    let mut payer = Writer::new(A, 1);
    let mut clone = payer.clone();
    let held = clone.pay(5);
    // The payer's real log has a different payment at sequence 0, and continues far beyond it.
    let first = payer.pay(20);
    let mut last = first.clone();
    for _ in 0..70 {
        last = payer.append(Kind::GRANT_REQUEST, 1, 0, b"");
    }
    let scene = |named: &[(&Claim, Outcome)]| {
        let mut scene = Fixture::new().with_items(&[checkpoint_with(author(A, 1), 1, |record| {
            set_frontier(record, &last.claim);
            record.live = live(1, 20, 20);
            record.names = names(named);
        })]);
        scene.entry = payer.sign(payer.next(Kind::PAYMENT, 1, 50), b"").entry;
        scene.previous = Some(last.entry.verified_header());
        scene
    };
    let silent = scene(&[]);
    assert_eq!(judge_with(&silent, &[]), accept(1));
    assert_eq!(judge_with(&silent, &[held.claim]), not_now(DeferReason::TooManyUnsettled));
    let other = scene(&[(&first.claim, Outcome::Settled)]);
    assert_eq!(judge_with(&other, &[held.claim]), not_now(DeferReason::TooManyUnsettled));
    let known = scene(&[(&held.claim, Outcome::Settled)]);
    assert_eq!(judge_with(&known, &[held.claim]), accept(1));
    // The bank lists zero-amount entries only briefly, so holding one that it does not list is no
    // reason to defer the new payment.
    let free = Claim { spent_total: held.claim.start, ..held.claim };
    assert_eq!(judge_with(&silent, &[free]), accept(1));
    // Once the payer's grant has expired, the old payment that the bank never listed is no longer
    // the reason for deferring.
    let mut expired = silent;
    expired.now += 2 * 86_400;
    assert_ne!(judge_with(&expired, &[held.claim]), not_now(DeferReason::TooManyUnsettled));
}

/// A payee must check that the new payment, the payer's settled payments and the unsettled ones
/// that the payee holds together fit the grant's limit (invariant I3, solvency).
#[test]
fn settled_and_pending_payments_count_against_grant_limit() {
    let scene = |settled| {
        Fixture::new().with_items(&[checkpoint_with(author(A, 1), 1, |record| {
            record.live = live(1, 0, settled);
        })])
    };
    assert_eq!(scene(950).judge(), accept(1), "50 of 1,000 are left");
    assert_eq!(scene(951).judge(), not_now(DeferReason::Penalty));
    let writer = Writer::new(A, 1);
    let held = |sequence, from, minor| writer.sign(writer.at(sequence, 1, from, minor), b"").claim;
    assert_eq!(judge_with(&scene(500), &[held(5, 100, 450)]), accept(1));
    assert_eq!(judge_with(&scene(500), &[held(5, 100, 451)]), not_now(DeferReason::Penalty));
}

#[test]
fn payment_conflicting_with_settled_entry_is_refused() {
    let writer = Fixture::new().payer;
    let named = |header: Header| {
        let claim = writer.sign(header, b"").claim;
        checkpoint_with(writer.id, 1, |record| {
            record.names = names(&[(&claim, Outcome::Settled)]);
        })
    };
    let here = Fixture::new().with_items(&[named(writer.next(Kind::PAYMENT, 1, 51))]);
    assert_eq!(here.judge(), refuse(RefusedContradiction));
    let before = Fixture::new().with_items(&[named(Writer::new(A, 1).next(Kind::PAYMENT, 1, 21))]);
    assert_eq!(before.judge(), refuse(RefusedContradiction));
}

/// A relay receives a payment whose sequence number the bank has already processed, but which the
/// bank's settlement statement (checkpoint) omits. If the statement is marked as exhaustive, the
/// relay caches the payment as evidence of a double spend.
#[test]
fn relay_caches_payment_missing_from_exhaustive_settlement_report() {
    let mut payer = Writer::new(A, 1);
    let payment = payer.clone().pay(30);
    let chain: Vec<_> = (0..70).map(|_| payer.pay(1)).collect();
    let last = &chain[69].claim;
    for (total, is_complete, expected) in [
        (70, false, Status::Decided),
        (70, true, Status::Cached),
        // The payment brings the payer's running total to 30, but the bank reports only 29, which
        // is also evidence of a double spend.
        (29, false, Status::Cached),
    ] {
        let checkpoint = checkpoint_with(payer.id, 1, |record| {
            set_frontier(record, last);
            record.live = live(1, total, total);
            record.salt = marked([7; 16], is_complete);
        });
        let records = [certificate(A, 1, &[]), grant(payer.id, 0), grant(payer.id, 1), checkpoint];
        let mut node = Node::with(&records);
        assert_eq!(node.ingest(&payment.bytes), Some(expected), "{total}, {is_complete}");
    }
}

/// An author that often renews its offline limit accumulates many grants. A node must keep an
/// unsettled payment made under the oldest one, because the bank can still settle it.
#[test]
fn payment_under_oldest_grant_survives_many_newer_grants() {
    let mut payer = Writer::new(A, 1);
    let mut node = Node::with(&[certificate(A, 1, &[]), grant(payer.id, 0), grant(payer.id, 1)]);
    assert_eq!(node.ingest(&payer.pay(10).bytes), Some(Status::Stored));
    let serials = 2..=GRANTS_PER_AUTHOR_MAX as u16 + 1;
    for serial in serials {
        let _ = node.ingest(&grant(payer.id, serial));
    }
    assert_eq!(node.core(&payer.id), [0]);
    // Beyond `GRANTS_HELD_MAX` the oldest grants are dropped, whatever the arrival order.
    let mut other = node.clone();
    let more = GRANTS_PER_AUTHOR_MAX as u16 + 2..=GRANTS_HELD_MAX as u16 + 9;
    for serial in more.clone() {
        let _ = node.ingest(&grant(payer.id, serial));
    }
    for serial in more.rev() {
        let _ = other.ingest(&grant(payer.id, serial));
    }
    assert_eq!(node.author(&payer.id).unwrap().grants().count(), GRANTS_HELD_MAX + 1);
    assert_eq!((node.core(&payer.id), node.digest()), (vec![], other.digest()));
}
