//! Tests of the payee's offline acceptance rules. Each starts from a valid payment, breaks one rule
//! and asserts the exact judgement.
//!
//! A property test also checks that a payee with the same records accepts every payment that the
//! payer's device allows.

use crate::world::{
    self, A, B, EPOCH, NOW, Node, START, SignedEntry, Writer, amount, author, bulletin_with,
    certificate, checkpoint_at, checkpoint_with, freeze_with, grant_with, inr, live, names,
    plaintext, proof,
};
use hundi_ledger::body::{Plaintext, Refund};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::Currency;
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::{Frontier, Outcome};
use hundi_ledger::record::entry::{Class, Entry, Header, Kind, Position, SignedHeader};
use hundi_ledger::record::grant::{FLAG_BEARER, Grant, Policy};
use hundi_ledger::record::receipt::PayeeVerdict::{self, *};
use hundi_ledger::verdict::payee::{Case, DeferReason, Expected, Judgement, judge};
use hundi_ledger::verdict::payer::{SpendError, grant_for};
use proptest::prelude::*;

mod held;

/// Owned inputs to the payee's acceptance check, so that a test can change one at a time.
struct Fixture {
    node: Node,
    payer: Writer,
    entry: Verified<Entry>,
    previous: Option<Verified<SignedHeader>>,
    plaintext: Plaintext,
    payee: AuthorId,
    expected: Expected,
    now: u32,
}

const PAYEE: u32 = 900;

fn payee() -> AuthorId {
    author(B, PAYEE)
}

fn request_for(minor: u64) -> Expected {
    Expected::Request { currency: inr(), amount: Some(amount(minor)), expires: NOW + 600 }
}

impl Fixture {
    /// Creates a fixture in which the payer's second entry pays 50. `change` edits the spending
    /// grant.
    fn with_grant(change: impl FnOnce(&mut Grant)) -> Self {
        let mut payer = Writer::new(A, 1);
        let records =
            [certificate(A, 1, &[]), world::grant(payer.id, 0), grant_with(payer.id, 1, change)];
        let node = Node::with(&records);
        let first = payer.pay(20);
        let entry = payer.sign(payer.next(Kind::PAYMENT, 1, 50), b"");
        Self {
            node,
            payer,
            entry: entry.entry,
            previous: Some(first.entry.verified_header()),
            plaintext: plaintext(payee()),
            payee: payee(),
            expected: request_for(50),
            now: NOW,
        }
    }

    fn new() -> Self {
        Self::with_grant(|_| {})
    }

    /// Replaces the payment under test with one whose header is edited by `change`.
    fn with_header(mut self, change: impl FnOnce(&mut Header)) -> Self {
        let mut header = self.payer.next(Kind::PAYMENT, 1, 50);
        change(&mut header);
        self.entry = self.payer.sign(header, b"").entry;
        self
    }

    /// Adds `items` to the payee's replica.
    fn with_items(mut self, items: &[Vec<u8>]) -> Self {
        for item in items {
            assert!(self.node.ingest(item).unwrap().is_new());
        }
        self
    }

    fn expects(mut self, expected: Expected) -> Self {
        self.expected = expected;
        self
    }

    /// Puts `count` earlier payments in the payer's log before the payment under test.
    fn after(mut self, count: u32) -> Self {
        for _ in 1..count {
            let written = self.payer.pay(1);
            self.previous = Some(written.entry.verified_header());
        }
        self.with_header(|_| {})
    }

    fn judge(&self) -> Judgement {
        judge(&Case {
            replica: &self.node.replica,
            shelf: &self.node.shelf,
            entry: &self.entry,
            plaintext: &self.plaintext,
            previous: self.previous.as_ref(),
            payee: self.payee,
            expected: self.expected,
            now: self.now,
        })
    }
}

/// Returns the first entry in the log of the fixture's payer.
fn first() -> SignedEntry {
    Writer::new(A, 1).pay(20)
}

const ACCEPT: Judgement = Judgement::Accept { freezes_epoch: 0, checkpoint: 0, unsure: false };

fn refuse(verdict: PayeeVerdict) -> Judgement {
    Judgement::Refuse(verdict)
}

fn not_now(reason: DeferReason) -> Judgement {
    Judgement::NotNow(reason)
}

#[test]
fn valid_payment_is_accepted() {
    assert_eq!(Fixture::new().judge(), ACCEPT);
    let any = Expected::Request { currency: inr(), amount: None, expires: NOW };
    assert_eq!(Fixture::new().expects(any).judge(), ACCEPT, "a request that names no amount");
    // The first payment in a log has no predecessor, so the payer need not send a previous entry's
    // header.
    let mut scene = Fixture::new().expects(request_for(20));
    (scene.entry, scene.previous) = (first().entry, None);
    assert_eq!(scene.judge(), ACCEPT);
    // A payment is accepted if it directly follows the last entry that the bank reports as settled.
    let scene = Fixture::new().with_items(&[checkpoint_at(author(A, 1), 3, &first().claim)]);
    assert_eq!(scene.judge(), Judgement::Accept { freezes_epoch: 0, checkpoint: 3, unsure: false });
    // The payee's freeze list matches the bank's signed status update number 4, so its acceptance
    // reports `freezes_epoch: 4`.
    let scene = Fixture::new().with_items(&[bulletin_with(A, 4, START + 50, |_| {})]);
    assert_eq!(scene.judge(), Judgement::Accept { freezes_epoch: 4, checkpoint: 0, unsure: false });
    let scene = Fixture::with_grant(|grant| grant.flags = FLAG_BEARER);
    assert_eq!(scene.judge(), Judgement::Accept { freezes_epoch: 0, checkpoint: 0, unsure: true });
    // The payer need not send the previous entry's header if the payee already holds that entry.
    let mut scene = Fixture::new().with_items(&[first().bytes]);
    scene.previous = None;
    assert_eq!(scene.judge(), ACCEPT);
}

#[test]
fn payment_outside_grant_validity_is_deferred() {
    let mut scene = Fixture::new();
    scene.now = START - 1;
    assert_eq!(scene.judge(), not_now(DeferReason::NotYetInForce));
    scene.now = START;
    assert_eq!(scene.judge(), ACCEPT, "its first second");
    let any = Expected::Request { currency: inr(), amount: None, expires: u32::MAX };
    let mut scene = Fixture::new().expects(any);
    scene.now = START + 86_400;
    assert_eq!(scene.judge(), ACCEPT, "its last second");
    scene.now = START + 86_401;
    assert_eq!(scene.judge(), not_now(DeferReason::Expired));
    // The grant counts as expired if the bank's latest signed time says so, even when the payee's
    // own clock is behind.
    let late = START + 2 * 86_400;
    let scene = Fixture::new().expects(any).with_items(&[bulletin_with(A, 48, late, |_| {})]);
    assert_eq!((scene.now, scene.judge()), (NOW, not_now(DeferReason::Expired)));
    let soon = |grant: &mut Grant| grant.not_before = START + 4_000;
    let scene = Fixture::with_grant(soon).expects(any);
    assert_eq!(scene.judge(), not_now(DeferReason::NotYetInForce));
    let scene = scene.with_items(&[bulletin_with(A, 2, START + 5_000, |_| {})]);
    let accepted = Judgement::Accept { freezes_epoch: 2, checkpoint: 0, unsure: false };
    assert_eq!(scene.judge(), accepted, "the bulletin tells a slow clock that it is in force");

    let scene = Fixture::new().with_header(|header| header.serial = Serial(2));
    assert_eq!(scene.judge(), not_now(DeferReason::MissingGrant), "misfit or not, it is not known");
    let mut scene = Fixture::new();
    scene.node = Node::default();
    assert_eq!(scene.judge(), not_now(DeferReason::MissingGrant));
    // A later certificate that revokes the grant's signing key also revokes the grant.
    let scene = Fixture::new().with_items(&[certificate(A, 2, &[(1, 0)])]);
    assert_eq!(scene.judge(), not_now(DeferReason::MissingGrant));
}

#[test]
fn payment_that_breaks_payers_log_chain_is_not_accepted() {
    let payer = Fixture::new().payer;
    // The payment contradicts an entry that the payee already holds.
    let equivocation = payer.sign(payer.next(Kind::PAYMENT, 1, 51), b"");
    let scene = Fixture::new().with_items(&[equivocation.bytes]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction), "same sequence");
    let overlap = payer.sign(payer.at(7, 1, 60, 5), b"");
    let scene = Fixture::new().with_items(&[overlap.bytes]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction), "overlap across a gap");
    let close = Header { kind: Kind::CLOSE, ..payer.at(0, 1, 0, 0) };
    let scene = Fixture::new().with_items(&[payer.sign(close, b"").bytes]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction), "after a close");
    let later = payer.sign(payer.at(9, 0, 0, 0).into_refund(), b"");
    let scene = Fixture::new().with_items(&[later.bytes]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction), "serial goes back");
    // The payment's running total does not continue from the previous entry, whose header the payer
    // sent with it.
    let misfit = |header: &mut Header| header.spent_total = amount(71);
    assert_eq!(Fixture::new().with_header(misfit).judge(), refuse(RefusedContradiction), "gap");
    let previous = |header: &mut Header| {
        header.position = Position::After { sequence: 1, previous: Hash([8; 32]) };
    };
    assert_eq!(Fixture::new().with_header(previous).judge(), refuse(RefusedContradiction));

    let mut scene = Fixture::new();
    scene.previous = None;
    assert_eq!(scene.judge(), not_now(DeferReason::MissingPrevious));
    // A header from another author's log is not accepted as the payment's predecessor.
    let mut stranger = Writer::new(A, 2);
    scene.previous = Some(stranger.pay(20).entry.verified_header());
    assert_eq!(scene.judge(), not_now(DeferReason::MissingPrevious));
    // The payment has sequence number 2 but names entry 0 as its predecessor, so the payee has not
    // seen entry 1.
    let skip = |header: &mut Header| {
        let previous = first().claim.id;
        header.position = Position::After { sequence: 2, previous };
    };
    assert_eq!(Fixture::new().with_header(skip).judge(), not_now(DeferReason::MissingPrevious));
    let mut scene = Fixture::new().with_header(skip).with_items(&[first().bytes]);
    scene.previous = None;
    assert_eq!(scene.judge(), not_now(DeferReason::MissingPrevious));
}

trait IntoRefund {
    fn into_refund(self) -> Header;
}

impl IntoRefund for Header {
    fn into_refund(self) -> Header {
        Header { kind: Kind::REFUND, ..self }
    }
}

#[test]
fn frozen_or_double_spending_payer_is_refused() {
    let scene = Fixture::new().with_items(&[freeze_with(author(A, 1), |_| {})]);
    assert_eq!(scene.judge(), refuse(RefusedFrozen));
    let payer = Fixture::new().payer;
    let pair = [40, 41].map(|minor| payer.sign(payer.at(9, 1, 500, minor), b""));
    let scene = Fixture::new().with_items(&[proof(&pair[0], &pair[1])]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction));
    // A freeze signed with a revoked key has no effect, and does not mask a later genuine freeze.
    let stolen = freeze_with(author(A, 1), |freeze| freeze.epoch = 3);
    let bound = certificate(A, 2, &[(1, 2)]);
    let mut scene = Fixture::with_grant(|grant| grant.epoch = 2).with_items(&[stolen, bound]);
    assert_eq!(scene.judge(), ACCEPT);
    let real = freeze_with(author(A, 1), |freeze| (freeze.certificate, freeze.epoch) = (2, 9));
    scene = scene.with_items(&[real]);
    assert_eq!(scene.judge(), refuse(RefusedFrozen), "the bank's own freeze, signed later");
}

#[test]
fn payment_must_agree_with_banks_settlement_records() {
    let payer = author(A, 1);
    let scene = |change: &dyn Fn(&mut hundi_ledger::record::checkpoint::Checkpoint)| {
        Fixture::new().with_items(&[checkpoint_with(payer, 1, |record| change(record))])
    };
    let total = |total| {
        move |record: &mut hundi_ledger::record::checkpoint::Checkpoint| {
            record.live = live(1, total);
        }
    };
    assert_eq!(scene(&total(21)).judge(), refuse(RefusedTerms), "starts below the total");
    let accepted = Judgement::Accept { freezes_epoch: 0, checkpoint: 1, unsure: false };
    assert_eq!(scene(&total(20)).judge(), accepted);

    // The payment directly follows the last settled entry, so its running total must continue
    // exactly from the total that the bank reports.
    let frontier = |total| {
        move |record: &mut hundi_ledger::record::checkpoint::Checkpoint| {
            record.frontier = Some(Frontier { sequence: 0, hash: first().claim.id });
            record.live = live(1, total);
        }
    };
    for (at, expected) in
        [(19, refuse(RefusedContradiction)), (20, accepted), (21, refuse(RefusedTerms))]
    {
        assert_eq!(scene(&frontier(at)).judge(), expected, "frontier at {at}");
    }
    let mut none = scene(&|record| {
        record.frontier = Some(Frontier { sequence: 0, hash: first().claim.id });
    });
    none.previous = None;
    assert_eq!(none.judge(), refuse(RefusedContradiction), "a serial that is new starts at 0");
    // The bank reports that the payer has moved on to grant 2, so a payment under grant 1 is
    // refused even though its running total is correct.
    let left = scene(&|record| {
        frontier(20)(record);
        let mut both = record.live.to_vec();
        both.push(hundi_ledger::record::checkpoint::LiveGrant { serial: Serial(2), ..both[0] });
        record.live = List::new(both).unwrap();
    });
    assert_eq!(left.judge(), refuse(RefusedContradiction), "a higher serial was used before");

    let other = scene(&|record| {
        record.frontier = Some(Frontier { sequence: 0, hash: Hash([1; 32]) });
        record.live = live(1, 20);
    });
    assert_eq!(other.judge(), refuse(RefusedContradiction), "the bank decided another branch");
    let decided = scene(&|record| {
        record.frontier = Some(Frontier { sequence: 1, hash: Hash([1; 32]) });
    });
    assert_eq!(decided.judge(), not_now(DeferReason::Decided));
    let claim = Fixture::new().entry.claim();
    let named = scene(&|record| record.names = names(&[(&claim, Outcome::Settled)]));
    assert_eq!(named.judge(), not_now(DeferReason::Decided));
}

/// A payee always uses the bank's newest settlement statement (checkpoint), whatever the arrival
/// order. A payer cannot reuse a settled sequence number by sending an older statement.
#[test]
fn stale_settlement_report_cannot_reopen_settled_entries() {
    let payer = Writer::new(A, 1);
    let old = checkpoint_with(payer.id, 1, |record| record.carry_to = 30);
    let new = checkpoint_with(payer.id, 2, |record| {
        record.frontier = Some(Frontier { sequence: 1, hash: Hash([1; 32]) });
    });
    for records in [[old.clone(), new.clone()], [new.clone(), old.clone()]] {
        let mut scene = Fixture::new();
        for record in &records {
            scene.node.ingest(record).unwrap();
        }
        assert_eq!(scene.judge(), not_now(DeferReason::Decided));
    }
    // A payee that has only the older bank statement accepts the payment, and reports that
    // statement's number in `checkpoint`.
    let accepted = Judgement::Accept { freezes_epoch: 0, checkpoint: 1, unsure: false };
    assert_eq!(Fixture::new().with_items(&[old]).judge(), accepted);
}

#[test]
fn payee_enforces_sequence_range_and_unsettled_payment_limit() {
    let late = |grant: &mut Grant| (grant.first_sequence, grant.carry_to) = (2, 40);
    assert_eq!(
        Fixture::with_grant(late).judge(),
        refuse(RefusedTerms),
        "before the first sequence"
    );
    let narrow = |grant: &mut Grant| grant.carry_to = 0;
    let mut payer = Fixture::new().payer;
    let mut scene = Fixture::with_grant(narrow);
    // `carry_to` is the highest sequence number that a payee accepts. The highest value among the
    // payer's grants applies, here that of grant 0, so the payment passes.
    assert_eq!(scene.judge(), ACCEPT);
    scene.node = Node::with(&[certificate(A, 1, &[]), grant_with(payer.id, 1, narrow)]);
    assert_eq!(scene.judge(), not_now(DeferReason::BeyondWindow));
    scene.node.ingest(&checkpoint_with(payer.id, 1, |record| record.carry_to = 1)).unwrap();
    let accepted = Judgement::Accept { freezes_epoch: 0, checkpoint: 1, unsure: false };
    assert_eq!(scene.judge(), accepted, "raised by a checkpoint");

    let scene = |grant: fn(&mut Grant)| Fixture::with_grant(grant).after(10);
    assert_eq!(scene(|_| {}).judge(), not_now(DeferReason::TooManyUnsettled), "ten before it");
    assert_eq!(scene(|grant| grant.unsettled_max = 11).judge(), ACCEPT);
    // A payment that the bank reports as settled does not count towards the grant's limit on
    // unsettled payments.
    let settled = payer.pay(1);
    let cp = checkpoint_with(payer.id, 1, |record| {
        record.names = names(&[(&settled.claim, Outcome::Settled)]);
    });
    assert_eq!(scene(|_| {}).with_items(&[cp]).judge(), accepted);
    let cp = checkpoint_with(payer.id, 1, |record| {
        record.names = names(&[(&settled.claim, Outcome::Contested)]);
    });
    assert_eq!(scene(|_| {}).with_items(&[cp]).judge(), not_now(DeferReason::TooManyUnsettled));
}

#[test]
fn payee_enforces_total_and_per_payment_spending_limits() {
    let pay = |minor: u64| {
        Fixture::new()
            .with_header(|header| {
                header.amount = amount(minor);
                header.spent_total = amount(20 + minor);
            })
            .expects(request_for(minor))
    };
    assert_eq!(pay(400).judge(), ACCEPT, "the cap itself");
    assert_eq!(pay(401).judge(), refuse(RefusedLimit), "over the cap");
    let wide = |grant: &mut Grant| grant.cap = amount(1_000);
    for (minor, expected) in [
        (900, ACCEPT),
        (901, not_now(DeferReason::Penalty)),
        (980, not_now(DeferReason::Penalty)),
        (981, refuse(RefusedLimit)),
    ] {
        let mut scene = pay(minor);
        scene.node = Fixture::with_grant(wide).node;
        assert_eq!(scene.judge(), expected, "{minor} of 1,000 with one unsettled");
    }
    // The largest acceptable payment shrinks as unsettled payments accumulate: after n of them, it
    // is the grant's limit × max(10 − n, 3) / 10.
    for (before, cap) in [(1, 900), (2, 800), (6, 400), (7, 300), (8, 300), (9, 300)] {
        for (minor, expected) in [(cap, ACCEPT), (cap + 1, not_now(DeferReason::Penalty))] {
            let mut scene = Fixture::with_grant(wide).after(before);
            let mut header = scene.payer.next(Kind::PAYMENT, 1, minor);
            header.time = NOW;
            scene.entry = scene.payer.sign(header, b"").entry;
            assert_eq!(
                scene.expects(request_for(minor)).judge(),
                expected,
                "{minor} after {before}"
            );
        }
    }
}

#[test]
fn grant_policy_restricts_payees_and_categories() {
    let allow = |payees: Vec<AuthorId>, categories: Vec<u8>| {
        Fixture::with_grant(move |grant| {
            grant.policy = Some(Policy {
                payees: List::new(payees).unwrap(),
                categories: List::new(categories).unwrap(),
            });
        })
        .judge()
    };
    assert_eq!(allow(vec![], vec![]), ACCEPT);
    assert_eq!(allow(vec![payee()], vec![0, 4]), ACCEPT);
    assert_eq!(allow(vec![author(A, PAYEE)], vec![]), refuse(RefusedTerms), "another bank's");
    assert_eq!(allow(vec![], vec![1, 4]), refuse(RefusedTerms));
    // A grant with `FLAG_BEARER` may be used only for payments, so the payee refuses a refund made
    // under it.
    let mut scene = Fixture::with_grant(|grant| grant.flags = FLAG_BEARER)
        .with_header(|header| header.kind = Kind::REFUND)
        .expects(Expected::Original { currency: inr(), unreturned: amount(50) });
    scene.plaintext = refund(payee(), 50);
    assert_eq!(scene.judge(), refuse(RefusedTerms));
}

fn refund(payee: AuthorId, sum: u64) -> Plaintext {
    let (original, sum) = (Hash([1; 32]), amount(sum));
    Plaintext::Refund(Refund { payee, original, sum, memo: Text::default() })
}

#[test]
fn payment_must_match_payee_and_request() {
    let mut scene = Fixture::new();
    scene.payee = author(A, PAYEE);
    assert_eq!(scene.judge(), not_now(DeferReason::NotForMe), "one key at another bank is another");
    assert_eq!(Fixture::new().expects(Expected::Unknown).judge(), refuse(RefusedRequest));
    assert_eq!(Fixture::new().expects(request_for(49)).judge(), refuse(RefusedMismatch));
    let currency = Currency::new("KES").unwrap();
    let other = Expected::Request { currency, amount: Some(amount(50)), expires: NOW + 1 };
    assert_eq!(Fixture::new().expects(other).judge(), refuse(RefusedMismatch));
    let over = Expected::Request { currency: inr(), amount: None, expires: NOW - 1 };
    assert_eq!(Fixture::new().expects(over).judge(), not_now(DeferReason::RequestExpired));
    let original = Expected::Original { currency: inr(), unreturned: amount(50) };
    assert_eq!(Fixture::new().expects(original).judge(), refuse(RefusedRequest), "no refund");
}

#[test]
fn refund_is_checked_against_original_payment() {
    let scene = |bank: BankNumber, spends: u64, sum: u64, unreturned: u64| {
        let mut scene = Fixture::new()
            .with_header(|header| {
                header.kind = Kind::REFUND;
                header.amount = amount(spends);
                header.spent_total = amount(20 + spends);
            })
            .expects(Expected::Original { currency: inr(), unreturned: amount(unreturned) });
        scene.payee = author(bank, PAYEE);
        scene.plaintext = refund(scene.payee, sum);
        scene.judge()
    };
    for bank in [A, B] {
        assert_eq!(scene(bank, 50, 50, 50), ACCEPT, "spends the grant");
        assert_eq!(scene(bank, 50, 49, 50), refuse(RefusedMismatch));
        assert_eq!(scene(bank, 50, 50, 49), refuse(RefusedLimit), "above the original");
        assert_eq!(scene(bank, 0, 0, 50), refuse(RefusedMismatch));
    }
    assert_eq!(scene(A, 0, 50, 50), ACCEPT, "moves it out of the original");
    assert_eq!(scene(A, 0, 51, 50), refuse(RefusedLimit), "above the original");
    assert_eq!(scene(B, 0, 50, 50), refuse(RefusedMismatch), "the original is at another bank");
}

#[test]
fn revoked_bank_key_cannot_confirm_freeze_list_is_current() {
    // The bank's signed status update is number 90, but certificate 2 revokes its signing key for
    // every update after number 1.
    let lie = bulletin_with(A, 90, START + 60, |_| {});
    let scene = Fixture::new().with_items(&[lie, certificate(A, 2, &[(1, 1)])]);
    assert_eq!(scene.judge(), ACCEPT);
}

#[test]
fn payer_refuses_to_sign_unacceptable_payment() {
    let payer = Writer::new(A, 1);
    let log = Log::new(payer.id, Class::Money);
    let spend = |node: &Node, log: &Log, minor| {
        grant_for(&node.replica, &node.shelf, log, amount(minor), NOW).map(|grant| grant.serial.0)
    };
    let node = Fixture::new().node;
    assert_eq!(spend(&node, &log, 400), Ok(1));
    assert_eq!(spend(&node, &log, 401), Err(SpendError::Cap { cap: amount(400) }));
    assert_eq!(spend(&node, &log, 1_001), Err(SpendError::Limit { left: amount(1_000) }));
    assert_eq!(spend(&Node::default(), &log, 1), Err(SpendError::NoGrant));
    // A grant that starts at a later sequence number cannot be used yet.
    let later = Fixture::with_grant(|grant| grant.first_sequence = 1).node;
    assert_eq!(spend(&later, &log, 1), Err(SpendError::NoGrant));
    // Simulate a phone restored from a backup: the bank reports entries that the phone's own log
    // lacks, so the phone must refuse to spend.
    let behind = |change: fn(&mut hundi_ledger::record::checkpoint::Checkpoint)| {
        let mut node = Fixture::new().node;
        node.ingest(&checkpoint_with(payer.id, 1, change)).unwrap();
        spend(&node, &log, 1)
    };
    assert_eq!(behind(|_| {}), Ok(1));
    let frontier = |record: &mut hundi_ledger::record::checkpoint::Checkpoint| {
        record.frontier = Some(Frontier { sequence: 0, hash: Hash([1; 32]) });
    };
    assert_eq!(behind(frontier), Err(SpendError::Barred));
    assert_eq!(behind(|record| record.live = live(1, 5)), Err(SpendError::Barred));
    let named = |record: &mut hundi_ledger::record::checkpoint::Checkpoint| {
        record.names = names(&[(&first().claim, Outcome::Settled)]);
    };
    assert_eq!(behind(named), Err(SpendError::Barred));
    // The phone must also refuse to spend if it has received an entry signed with its own key that
    // is missing from its log.
    let mut node = Fixture::new().node;
    node.ingest(&first().bytes).unwrap();
    assert_eq!(spend(&node, &log, 1), Err(SpendError::Barred));
    node.ingest(&freeze_with(payer.id, |_| {})).unwrap();
    assert_eq!(spend(&node, &log, 1), Err(SpendError::Barred));
}

/// Randomly generated parameters of a payer: grant terms, payment history, what the bank has
/// settled, and clocks.
#[derive(Clone, Debug)]
struct Plan {
    payments: Vec<(u64, bool)>,
    limit: u64,
    cap: u64,
    unsettled_max: u8,
    penalty: u8,
    floor: u8,
    carry_to: u32,
    frontier: Option<usize>,
    second: bool,
    bank_time: u32,
    now: u32,
    spend: u64,
}

fn plan() -> impl Strategy<Value = Plan> {
    let amounts = proptest::collection::vec((1u64..60, any::<bool>()), 0..14);
    let grant = (200u64..1_500, 1u64..600, 1u8..14, 0u8..30, 0u8..60, 0u32..20);
    let rest = (proptest::option::of(0usize..14), any::<bool>(), 0u32..30, 0u32..90_000, 1u64..300);
    (amounts, grant, rest).prop_map(|(payments, grant, rest)| {
        let (limit, cap, unsettled_max, penalty, floor, carry_to) = grant;
        let (frontier, second, epochs, after, spend) = rest;
        Plan {
            payments,
            limit,
            cap: cap.min(limit),
            unsettled_max,
            penalty,
            floor,
            carry_to,
            frontier,
            second,
            bank_time: START + epochs * EPOCH,
            now: START + after,
            spend,
        }
    })
}

thread_local! {
    static ALLOWED: std::cell::Cell<(u32, u32)> = const { std::cell::Cell::new((0, 0)) };
}

fn payer_and_payee_agree(plan: &Plan) {
    let mut payer = Writer::new(A, 1);
    let mut log = Log::new(payer.id, Class::Money);
    let terms = |grant: &mut Grant| {
        (grant.limit, grant.cap) = (amount(plan.limit), amount(plan.cap));
        grant.unsettled_max = plan.unsettled_max;
        (grant.penalty_percent, grant.penalty_floor_percent) = (plan.penalty, plan.floor);
        grant.carry_to = plan.carry_to;
    };
    let mut records = vec![
        certificate(A, 1, &[]),
        grant_with(payer.id, 0, |grant| grant.carry_to = 0),
        grant_with(payer.id, 1, terms),
        bulletin_with(A, 100, plan.bank_time, |_| {}),
    ];
    let mut written = Vec::new();
    for (minor, _) in &plan.payments {
        let one = payer.pay(*minor);
        assert!(log.append(one.claim));
        written.push(one);
    }
    let decided = plan.frontier.and_then(|at| written.get(at));
    if let Some(last) = decided {
        let beyond = written.iter().zip(&plan.payments);
        let settled: Vec<_> = beyond
            .filter(|(one, (_, settled))| *settled && one.claim.sequence() > last.claim.sequence())
            .map(|(one, _)| (&one.claim, Outcome::Settled))
            .collect();
        records.push(checkpoint_with(payer.id, 1, |record| {
            let sequence = last.claim.sequence();
            record.frontier = Some(Frontier { sequence, hash: last.claim.id });
            record.live = live(1, last.claim.spent_total.minor());
            record.carry_to = sequence + plan.carry_to;
            record.names = names(&settled);
        }));
    }
    if plan.second {
        records.push(grant_with(payer.id, 2, |grant| {
            terms(grant);
            grant.first_sequence = decided.map_or(0, |last| last.claim.sequence() + 1);
            grant.carry_to += grant.first_sequence;
        }));
    }
    let node = Node::with(&records);
    let allowed = grant_for(&node.replica, &node.shelf, &log, amount(plan.spend), plan.now);
    let (mut yes, mut no) = ALLOWED.get();
    let Ok(grant) = allowed else {
        no += 1;
        return ALLOWED.set((yes, no));
    };
    yes += 1;
    ALLOWED.set((yes, no));
    let header = log.draft(Kind::PAYMENT, grant.serial, amount(plan.spend), plan.now).unwrap();
    let entry = payer.sign(header, b"").entry;
    let previous = written.last().map(|one| one.entry.verified_header());
    let expires = u32::MAX;
    let judgement = judge(&Case {
        replica: &node.replica,
        shelf: &node.shelf,
        entry: &entry,
        plaintext: &plaintext(payee()),
        previous: previous.as_ref(),
        payee: payee(),
        expected: Expected::Request { currency: inr(), amount: None, expires },
        now: plan.now,
    });
    assert!(matches!(judgement, Judgement::Accept { .. }), "{judgement:?} in {plan:?}");
}

#[test]
fn payee_accepts_every_payment_payer_may_sign() {
    let mut runner = proptest::test_runner::TestRunner::new(ProptestConfig {
        cases: 400,
        failure_persistence: None,
        ..ProptestConfig::default()
    });
    runner
        .run(&plan(), |plan| {
            payer_and_payee_agree(&plan);
            Ok(())
        })
        .unwrap();
    let (yes, no) = ALLOWED.get();
    println!("payer: {yes} allowed, {no} not");
    assert!(yes > 40 && no > 40);
}

#[test]
fn entry_under_an_ended_grant_is_not_refused_as_a_double_spend() {
    let any = Expected::Request { currency: inr(), amount: None, expires: u32::MAX };
    let frontier = Frontier { sequence: 0, hash: first().claim.id };
    let ended = checkpoint_with(author(A, 1), 1, |record| {
        (record.frontier, record.live) = (Some(frontier), Default::default());
    });
    let mut scene = Fixture::new().expects(any).with_items(&[ended]);
    assert_eq!(scene.judge(), refuse(RefusedContradiction), "a grant in force must be listed");
    scene.now = START + 45 * 86_400;
    assert_eq!(scene.judge(), not_now(DeferReason::Expired));
}
