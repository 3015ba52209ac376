//! Tests the auditor on a recorded simulation. The unmodified recording must be complete and pass
//! the audit. Each other test tampers with the recording and expects a violation of the matching
//! invariant.

use hundi_auditor::facts::{Account, BankFacts, Facts, Posting, Stop};
use hundi_auditor::run::{Invariant, judge};
use hundi_sim::scenario::{Fixed, Scenario};
use hundi_sim::witnessed;
use serde_json::json;
use std::sync::OnceLock;

const SEED: u64 = 1;
/// Payment outcome codes and item type tags, as the protocol defines them.
const SETTLED: Option<u8> = Some(0);
const LATE: Option<u8> = Some(17);
const ITEM_FREEZE: u8 = 4;
const ITEM_PROOF: u8 = 6;

/// Returns the cached recording of a simulation with a double spend and a lost phone.
fn recorded_run() -> Facts {
    static FACTS: OnceLock<Facts> = OnceLock::new();
    let facts = FACTS.get_or_init(|| {
        let parts = json!({
            "nodes": 9, "gateways": 1, "banks": 1, "minutes": 40, "payments_per_hour": 12,
            "faults": { "crash": 3, "new-phone": 1 },
            "adversaries": ["double-spender", "certified-flooder"], "ways": {},
        });
        let fixed = Fixed { parts: Some(parts), ..Fixed::default() };
        let scenario = Scenario::of(SEED, &fixed).unwrap();
        let (run, facts) = witnessed(SEED, &scenario, None).unwrap();
        assert_eq!(run.violation, None);
        facts
    });
    facts.clone()
}

/// Applies `change` to the recording, and asserts that the auditor reports a violation of
/// `invariant` whose message contains `words`.
#[track_caller]
fn assert_violation(invariant: Invariant, words: &str, change: impl FnOnce(&mut Facts)) {
    assert_violation_in(recorded_run(), invariant, words, change);
}

#[track_caller]
fn assert_violation_in(
    mut facts: Facts,
    invariant: Invariant,
    words: &str,
    change: impl FnOnce(&mut Facts),
) {
    change(&mut facts);
    let broken = judge(&facts).unwrap();
    let found = broken.iter().any(|it| it.invariant == invariant && it.what.contains(words));
    let broken: Vec<String> = broken.iter().take(5).map(ToString::to_string).collect();
    assert!(found, "{invariant}, {words}: {broken:#?}");
}

/// Returns the index of a journal transaction that settles an honest payment.
fn settlement_index(facts: &Facts) -> usize {
    let accepted = |id: &[u8; 32]| facts.acceptances.iter().any(|one| one.entry == *id);
    let settles = facts.banks[0].transactions.iter().position(|one| {
        let debited = one.postings.iter().find(|posting| posting.amount < 0);
        let from = debited.map(|posting| posting.account);
        let by_honest = matches!(from, Some(Account::Reserve { author, .. })
            if facts.honest.contains(&author));
        by_honest && one.entry.is_some_and(|id| accepted(&id))
    });
    settles.unwrap()
}

#[test]
fn unmodified_simulation_recording_is_complete_and_passes_audit() {
    let facts = recorded_run();
    let bank = &facts.banks[0];
    assert!(facts.liveness && facts.honest.len() >= 7);
    assert!(facts.signings.len() > 20 && facts.signings.iter().any(|one| one.durable.is_some()));
    assert!(facts.departures.len() > 20 && facts.acceptances.len() > 10);
    assert!(bank.arrivals.len() > 20 && bank.answers.len() > 20 && bank.signed.len() > 20);
    assert!(bank.transactions.len() > 20 && !bank.balances.is_empty());
    assert!(bank.holders.len() > 9 && !bank.draws.is_empty());
    let nodes = &facts.moments[0].nodes;
    assert!(nodes.len() >= 8 && nodes.iter().all(|node| node.core.as_ref().unwrap().len() > 20));
    assert_eq!(judge(&facts).unwrap(), []);
}

#[test]
fn replica_not_matching_its_digest_is_detected() {
    assert_violation(Invariant::Convergence, "another digest", |facts| {
        facts.moments[0].nodes[1].core.as_mut().unwrap().truncate(10);
    });
    assert_violation(Invariant::Convergence, "another digest", |facts| {
        facts.moments[0].nodes[1].digest.as_mut().unwrap()[0] ^= 1;
    });
}

#[test]
fn unpaid_honest_payee_is_detected() {
    // Remove every settlement: a single one might be a refused or returned payment, for which
    // nothing is owed.
    assert_violation(Invariant::NoHonestLoss, "never paid", |facts| {
        facts.banks[0].transactions.retain(|one| one.entry.is_none());
        facts.banks[0].answers.clear();
    });
    assert_violation(Invariant::NoHonestLoss, "accepted as", |facts| {
        facts.acceptances[0].amount += 1;
    });
}

#[test]
fn settlement_above_offline_limit_is_detected() {
    assert_violation(Invariant::Solvency, "with limit", |facts| {
        let at = settlement_index(facts);
        for posting in &mut facts.banks[0].transactions[at].postings {
            posting.amount *= 10_000;
        }
    });
}

#[test]
fn unbalanced_journal_is_detected() {
    assert_violation(Invariant::Conservation, "does not balance", |facts| {
        let at = settlement_index(facts);
        facts.banks[0].transactions[at].postings.pop();
    });
    assert_violation(Invariant::Conservation, "below its postings", |facts| {
        facts.banks[0].balances[0].amount += 1;
    });
}

#[test]
fn violations_of_exactly_once_settlement_are_detected() {
    assert_violation(Invariant::ExactlyOnce, "of a promise of", |facts| {
        let twice = facts.banks[0].transactions[settlement_index(facts)].clone();
        facts.banks[0].transactions.push(twice);
    });
    assert_violation(Invariant::ExactlyOnce, "later", |facts| {
        let answers = &mut facts.banks[0].answers;
        let mut other = answers.iter().find(|answer| answer.outcome == SETTLED).unwrap().clone();
        other.outcome = LATE;
        answers.push(other);
    });
    assert_violation(Invariant::ExactlyOnce, "no copy that verifies", |facts| {
        facts.banks[0].arrivals.clear();
    });
}

#[test]
fn missing_double_spend_proof_or_freeze_is_detected() {
    assert_violation(Invariant::Evidence, "holds no proof", |facts| {
        let items = facts.items.clone();
        let core = facts.moments[0].nodes[1].core.as_mut().unwrap();
        core.retain(|item| items.bytes(*item)[0] != ITEM_PROOF);
    });
    assert_violation(Invariant::Evidence, "froze nobody", |facts| {
        let items = facts.items.clone();
        facts.banks[0].signed.retain(|item| items.bytes(*item)[0] != ITEM_FREEZE);
    });
}

#[test]
fn unpersisted_or_conflicting_entries_from_honest_device_are_detected() {
    assert_violation(Invariant::NoFraming, "was not durable before", |facts| {
        facts.departures[0].step = 0;
    });
    assert_violation(Invariant::NoFraming, "it never made", |facts| facts.signings.clear());
    assert_violation(Invariant::NoFraming, "contradict each other", |facts| {
        facts.honest.insert(facts.banks[0].draws[0].author);
    });
    assert_violation(Invariant::NoFraming, "a key that was stopped", |facts| {
        let stop = |author: &_| Stop { author: *author, step: 0 };
        facts.stops.extend(facts.honest.iter().map(stop));
    });
}

#[test]
fn node_storing_too_many_entries_is_detected() {
    assert_violation(Invariant::Bounded, "core entries", |facts| {
        facts.moments[0].nodes[1].counters.as_mut().unwrap().core_entries = 10_000;
    });
}

#[test]
fn bank_releasing_funds_early_or_wrongly_rejecting_payment_is_detected() {
    assert_violation(Invariant::LossRule, "before the end of claims", |facts| {
        let mut released = facts.banks[0].transactions.iter_mut().filter(|one| {
            let from_reserve = |posting: &Posting| {
                posting.amount < 0 && matches!(posting.account, Account::Reserve { .. })
            };
            one.entry.is_none() && one.postings.iter().any(from_reserve)
        });
        released.next_back().unwrap().clock_s = 0;
    });
    assert_violation(Invariant::LossRule, "there is no reason", |facts| {
        let mut answers = facts.banks[0].answers.iter_mut();
        answers.find(|answer| answer.outcome == SETTLED && answer.amount > 0).unwrap().outcome =
            LATE;
    });
}

#[test]
fn invalid_bank_records_are_detected() {
    assert_violation(Invariant::BankRecords, "does not verify", |facts| {
        let last = *facts.banks[0].signed.last().unwrap();
        let mut forged = facts.items.bytes(last).to_vec();
        *forged.last_mut().unwrap() ^= 1;
        let forged = facts.items.note(&forged);
        facts.banks[0].signed.push(forged);
    });
    assert_violation(Invariant::BankRecords, "names outcome 0", |facts| {
        facts.banks[0].transactions.retain(|one| one.entry.is_none());
    });
}

/// Records a village that is cut off for `days`, while half of its people empty their accounts.
/// Takes the first seed whose bank did what the test needs.
fn absence(days: u32, is_suitable: impl Fn(&BankFacts) -> bool) -> Facts {
    let parts = json!({
        "nodes": 6, "gateways": 1, "banks": 1, "minutes": 15, "payments_per_hour": 30,
        "expiry_minutes": 1_440, "claim_minutes": 10_080, "radio": { "villages": 1 },
        "faults": {}, "adversaries": [], "visits": true,
        "ways": { "cut_off": "village", "away_days": days, "short": 3, "standing": 3 },
    });
    let fixed = Fixed { parts: Some(parts), ..Fixed::default() };
    let record = |seed| {
        let (run, facts) = witnessed(seed, &Scenario::of(seed, &fixed).unwrap(), None).unwrap();
        assert_eq!((run.violation, facts.visits.len()), (None, 6), "seed {seed}");
        facts
    };
    (1..=20).map(record).find(|facts| is_suitable(&facts.banks[0])).unwrap()
}

#[test]
fn mishandled_debt_or_missing_allowance_is_detected() {
    let facts = absence(45, |bank| !bank.debts[0].open.is_empty());
    let detects = |invariant, words, change: &dyn Fn(&mut Facts)| {
        assert_violation_in(facts.clone(), invariant, words, change);
    };
    let debt = facts.banks[0].debts[0].open[0].clone();
    let pays =
        facts.banks[0].transactions.iter().rposition(|it| it.entry == Some(debt.entry)).unwrap();
    let redirect = |facts: &mut Facts, sign: i64, account| {
        let all = facts.banks[0].transactions.iter_mut().filter(|it| it.entry == Some(debt.entry));
        let postings = all.flat_map(|it| &mut it.postings);
        postings.filter(|it| it.amount.signum() == sign).for_each(|it| it.account = account);
    };
    detects(Invariant::NoHonestLoss, "neither paid nor owed", &|it| {
        it.banks[0].debts[0].open.clear()
    });
    detects(Invariant::NoHonestLoss, "held without", &|it| {
        it.banks[0].debts[0].open[0].held = true
    });
    detects(Invariant::NoHonestLoss, "who has money", &|it| {
        it.banks[0].transactions.remove(pays);
        it.banks[0].debts[1].open.push(debt.clone());
    });
    detects(Invariant::NoHonestLoss, "never reached", &|it| it.banks[0].arrivals.clear());
    detects(Invariant::ExactlyOnce, "owed of", &|it| it.banks[0].debts[1].open.push(debt.clone()));
    detects(Invariant::ExactlyOnce, "of a promise of", &|it| {
        it.banks[0].transactions.push(facts.banks[0].transactions[pays].clone());
    });
    detects(Invariant::LossRule, "not passed on", &|it| redirect(it, 1, Account::Nostro));
    detects(Invariant::LossRule, "came late", &|it| {
        redirect(it, -1, Account::Reserve { author: facts.visits[0].author, serial: 1 });
    });
    detects(Invariant::LossRule, "reserve was due", &|it| {
        it.banks[0].transactions.iter_mut().for_each(|it| it.clock_s = 0);
    });
    detects(Invariant::Allowance, "offers 1", &|it| it.visits[0].offered = 1);
    detects(Invariant::Allowance, "grants leave 0", &|it| it.visits[0].clock_s = u32::MAX);
    detects(Invariant::Allowance, "unsettled", &|it| {
        it.visits.iter_mut().for_each(|it| it.held.clear())
    });
}

#[test]
#[ignore = "long: a village that is cut off for over a year"]
fn overdue_payment_decided_without_staff_is_detected() {
    let facts = absence(400, |bank| bank.answers.iter().any(|it| it.outcome == LATE));
    for words in ["without the staff", "outcome 17"] {
        assert_violation_in(facts.clone(), Invariant::LossRule, words, |it| {
            it.banks[0].rulings.clear()
        });
    }
    // Staff may not deny a payment that came within the period for late payments.
    assert_violation_in(facts, Invariant::LossRule, "outcome 17", |it| {
        it.banks[0].late_seconds = u32::MAX
    });
}
