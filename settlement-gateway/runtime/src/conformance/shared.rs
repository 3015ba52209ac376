//! Concurrency tests for a shared journal. Gateways that handle requests simultaneously must agree
//! on every outcome, and a reported outcome must never change.

use super::gateway::TestGateway;
use hundi_gateway_storage::fixtures::{
    self, BANK, Person, SeededRng, Signed, currency, founding, network,
};
use hundi_gateway_storage::journal::JournalStore;
use hundi_journal::account::Account;
use hundi_journal::audit::Auditor;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::Input;
use hundi_journal::output::Verdict;
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::thread;

/// The number of gateways that share the journal.
const GATEWAYS: usize = 4;
/// Concurrent client threads per gateway.
const CLIENTS_PER_GATEWAY: usize = 4;
/// The amount of each payment, in minor units.
const MINOR: u64 = 100;
/// The amount of each refund, in minor units. Two refunds would exceed the payment.
const REFUND_MINOR: u64 = 60;
/// The maximum number of merchants in the concurrent refund test. With more payments than this,
/// each merchant submits several refunds per request.
const REFUND_GROUPS: usize = 500;

/// The number of the bank's time period (epoch) in which these tests freeze devices. They never
/// advance past the first.
const EPOCH: u32 = 1;

/// A race scenario: concurrent inputs and their expected results.
#[derive(Default)]
struct Race {
    /// Inputs submitted concurrently, spread over the gateways.
    inputs: Vec<Input>,
    /// A second wave of concurrent inputs, submitted after the first has completed.
    later: Vec<Input>,
    /// IDs of the payments and other device log entries that must end up settled.
    settled: Vec<Hash>,
    /// IDs of the payments that must be rejected because the payee knew that the bank had blocked
    /// (frozen) the payer's device.
    frozen: Vec<Hash>,
    /// The expected final balances, in minor units.
    balances: Vec<(Person, i128)>,
}

/// Race scenarios that run together.
struct Round {
    /// Setup inputs, which one gateway commits before the races start.
    before: Vec<Input>,
    races: Vec<Race>,
    /// The commands of all scenarios, in two waves; the second starts when the first has completed.
    /// Adjacent commands go to different gateways concurrently.
    inputs: [Vec<Input>; 2],
}

/// The settlement outcomes reported to clients, by the ID of the payment or other device log entry.
type Outcomes = BTreeMap<Hash, Outcome>;

/// Opens another handle to the shared journal, for an additional gateway.
pub type Open<'a> = &'a (dyn Fn() -> Arc<dyn JournalStore> + Sync);

/// Runs race scenarios on four gateways from 16 threads while `goes_on` returns true, then checks
/// that the gateways agree.
pub fn many_decide_as_one(seed: u64, goes_on: &dyn Fn(usize) -> bool, open: Open<'_>) {
    let mut rng = SeededRng::new(seed);
    let rounds = (0..).take_while(|round| goes_on(*round)).map(|round| {
        let customers: Vec<Person> =
            (0..14).map(|number| Person::new((round * 14 + number) as u32)).collect();
        let races = all_races(&customers);
        let mut inputs: Vec<Input> = races.iter().flat_map(|race| race.inputs.clone()).collect();
        for at in (1..inputs.len()).rev() {
            inputs.swap(at, rng.below(at + 1));
        }
        let later = races.iter().flat_map(|race| race.later.clone()).collect();
        let before = customers.iter().flat_map(Person::joining).collect();
        Round { before, races, inputs: [inputs, later] }
    });
    run(seed, &mut { rounds }, open);
}

/// Refunds each of `pairs` payments twice, concurrently at two gateways, and checks that exactly
/// one refund settles. Returns how often the later-signed refund won. Large runs batch the refunds
/// by merchant.
pub fn many_refund_once(seed: u64, pairs: usize, open: Open<'_>) -> usize {
    let mut payer = Person::new(0);
    let (mut before, mut refunds) = (payer.joining().to_vec(), Vec::new());
    let mut race = Race::default();
    let group_size = pairs.div_ceil(REFUND_GROUPS);
    for (number, first) in (1..).zip((0..pairs).step_by(group_size)) {
        let mut shop = Person::new(number);
        let count = group_size.min(pairs - first);
        let payments: Vec<Signed> = (0..count).map(|_| payer.pay(&shop, MINOR)).collect();
        let mut refund = |payment: &Signed| shop.refund(&payer, payment.id, REFUND_MINOR);
        let pair = |payment| [refund(payment), refund(payment)];
        let group: Vec<[Signed; 2]> = payments.iter().map(pair).collect();
        before.extend(shop.joining());
        before.push(submit(&payments.iter().collect::<Vec<_>>()));
        let side = |side: usize| submit(&group.iter().map(|pair| &pair[side]).collect::<Vec<_>>());
        race.inputs.extend([side(0), side(1)]);
        race.settled.extend(payments.iter().map(|payment| payment.id));
        race.balances.push((shop, count as i128 * i128::from(MINOR - REFUND_MINOR)));
        refunds.extend(group);
    }
    race.balances.push((payer, pairs as i128 * i128::from(REFUND_MINOR)));
    let inputs = race.inputs.clone();
    let round = Round { before, races: vec![race], inputs: [inputs, Vec::new()] };
    let answers = run(seed, &mut [round].into_iter(), open);
    let later = refunds.iter().filter(|pair| {
        let outcomes = pair.each_ref().map(|refund| answers[&refund.id]);
        let later = outcomes == [Outcome::RejectedRefund, Outcome::Settled];
        assert!(later || outcomes == [Outcome::Settled, Outcome::RejectedRefund], "{outcomes:?}");
        later
    });
    later.count()
}

/// Runs each group of race scenarios on four gateways and checks that their settlement outcomes
/// agree and never change.
fn run(seed: u64, rounds: &mut dyn Iterator<Item = Round>, open: Open<'_>) -> Outcomes {
    let mut rng = SeededRng::new(seed);
    let gateways: Vec<Mutex<TestGateway>> =
        (0..GATEWAYS).map(|_| Mutex::new(TestGateway::load(open()).unwrap())).collect();
    gateways[0].lock().unwrap().decide(rng.bytes(), &founding()).unwrap();
    let (mut answers, mut races) = (Outcomes::new(), Vec::new());
    for round in rounds {
        gateways[rng.below(GATEWAYS)].lock().unwrap().decide(rng.bytes(), &round.before).unwrap();
        races.extend(round.races);
        let answered =
            round.inputs.iter().flat_map(|inputs| submit_concurrently(&gateways, &mut rng, inputs));
        for (entry, outcome) in answered.flatten() {
            let first_outcome = *answers.entry(entry).or_insert(outcome);
            assert_eq!(first_outcome, outcome, "{entry} has one outcome");
        }
    }
    check(&gateways, &mut rng, &answers, &races);
    // A gateway that starts afterwards must load the same state.
    let late = TestGateway::load(open()).unwrap();
    assert_eq!(late.bank.snapshot(), gateways[0].lock().unwrap().bank.snapshot());
    answers
}

fn submit(entries: &[&Signed]) -> Input {
    Input::Submit { items: entries.iter().map(|entry| entry.item.clone()).collect() }
}

/// Builds every race scenario, using fourteen customers.
fn all_races(customers: &[Person]) -> Vec<Race> {
    let [a, b, c, d, e, f, g, h, i, j, k, l, m, n] =
        <[Person; 14]>::try_from(customers.to_vec()).unwrap_or_else(|_| panic!("fourteen people"));
    let has = |person: &Person, payments: u64| (person.clone(), i128::from(payments * MINOR));

    // One payment is submitted to every gateway twice.
    let same = a.clone().pay(&b, MINOR);
    let same = Race {
        inputs: vec![submit(&[&same]); 2 * GATEWAYS],
        settled: vec![same.id],
        balances: vec![has(&b, 1)],
        ..Race::default()
    };
    // A cloned phone double-spends to two payees. The reserved funds cover both payments.
    let (one, other) = (c.clone().pay(&d, MINOR), c.clone().pay(&e, MINOR));
    let contradiction = Race {
        inputs: [&one, &other, &one, &other].map(|entry| submit(&[entry])).into(),
        settled: vec![one.id, other.id],
        balances: vec![has(&d, 1), has(&e, 1)],
        ..Race::default()
    };
    // The bank blocks (freezes) a lost device while its payments are being submitted. Payments
    // accepted without knowledge of the freeze must settle. Every gateway must reject those
    // accepted despite it.
    let mut payer = f.clone();
    let payments: Vec<Signed> = (0..3).map(|_| payer.pay(&g, MINOR)).collect();
    let freeze = Input::Freeze { author: f.author.key, reason: FreezeReason::Lost };
    let mut inputs: Vec<Input> = payments.iter().map(|payment| submit(&[payment])).collect();
    inputs.extend([freeze.clone(), freeze]);
    let after_freeze: Vec<Signed> = (0..2 * GATEWAYS).map(|_| payer.pay(&g, MINOR)).collect();
    let accepted = |payment: &Signed| Input::Submit {
        items: vec![payment.item.clone(), g.accept(payment, EPOCH)],
    };
    let frozen = Race {
        inputs,
        later: after_freeze.iter().map(accepted).collect(),
        settled: payments.iter().map(|payment| payment.id).collect(),
        frozen: after_freeze.iter().map(|payment| payment.id).collect(),
        balances: vec![has(&g, 3)],
    };
    // A payment races with the payer's request to close the offline spending allowance (grant) that
    // funds it.
    let mut payer = h.clone();
    let (payment, close) = (payer.pay(&i, MINOR), payer.close());
    let closed = Race {
        inputs: vec![submit(&[&payment]), submit(&[&close]), submit(&[&close, &payment])],
        settled: vec![payment.id, close.id],
        balances: vec![has(&i, 1), (h, i128::from(fixtures::LIMIT_MINOR - MINOR))],
        ..Race::default()
    };
    // A payment races with its refund. Both must settle in either order.
    let payment = j.clone().pay(&k, MINOR);
    let refund = k.clone().refund(&j, payment.id, MINOR);
    let refunded = Race {
        inputs: [&refund, &payment, &refund, &payment].map(|entry| submit(&[entry])).into(),
        settled: vec![payment.id, refund.id],
        balances: vec![has(&k, 0), has(&j, 1)],
        ..Race::default()
    };
    // Consecutive payments from one device arrive at different gateways.
    let mut payer = l.clone();
    let payments: Vec<Signed> =
        (0..12).map(|at| payer.pay(if at % 2 == 0 { &m } else { &n }, MINOR)).collect();
    let log = Race {
        inputs: payments.iter().map(|payment| submit(&[payment])).collect(),
        settled: payments.iter().map(|payment| payment.id).collect(),
        balances: vec![has(&m, 6), has(&n, 6)],
        ..Race::default()
    };
    vec![same, contradiction, frozen, closed, refunded, log]
}

/// Submits the inputs from concurrent threads and returns each thread's outcomes.
fn submit_concurrently(
    gateways: &[Mutex<TestGateway>],
    rng: &mut SeededRng,
    inputs: &[Input],
) -> Vec<Vec<(Hash, Outcome)>> {
    let queues: Vec<SeededRng> = (0..GATEWAYS * CLIENTS_PER_GATEWAY)
        .map(|_| SeededRng::new(rng.below(usize::MAX) as u64))
        .collect();
    thread::scope(|scope| {
        let spawn_client = |(queue, mut rng): (usize, SeededRng)| {
            scope.spawn(move || {
                let mut answered = Vec::new();
                for input in inputs.iter().skip(queue).step_by(GATEWAYS * CLIENTS_PER_GATEWAY) {
                    let mut gateway = gateways[queue % GATEWAYS].lock().unwrap();
                    let mut outputs =
                        gateway.decide(rng.bytes(), std::slice::from_ref(input)).unwrap();
                    let verdicts =
                        outputs.pop().map(|outputs| outputs.verdicts).unwrap_or_default();
                    answered.extend(verdicts.iter().filter_map(outcome));
                    if rng.below(8) == 0 {
                        // Ignore archiving errors: the events stay in memory until a later attempt.
                        drop(gateway.keep());
                    }
                }
                answered
            })
        };
        let handles: Vec<_> = queues.into_iter().enumerate().map(spawn_client).collect();
        handles.into_iter().map(|queue| queue.join().unwrap()).collect()
    })
}

fn outcome(verdict: &Verdict) -> Option<(Hash, Outcome)> {
    match verdict {
        Verdict::Decided { entry, outcome, .. } => Some((*entry, *outcome)),
        _ => None,
    }
}

fn check(gateways: &[Mutex<TestGateway>], rng: &mut SeededRng, answers: &Outcomes, races: &[Race]) {
    let mut heads = BTreeSet::new();
    for gateway in gateways {
        let mut gateway = gateway.lock().unwrap();
        gateway.decide(rng.bytes(), &[]).unwrap();
        heads.insert((gateway.bank.events(), gateway.bank.journal_head()));
        let signed = gateway.journal.records().unwrap();
        assert!(
            signed.iter().all(|record| gateway.published.contains(record)),
            "unpublished record"
        );
        let outcome = |entry| gateway.bank.entry(entry).and_then(|entry| entry.standing.outcome());
        for (entry, answered) in answers {
            assert_eq!(outcome(entry), Some(*answered), "{entry}");
        }
        for race in races {
            for entry in &race.settled {
                assert_eq!(outcome(entry), Some(Outcome::Settled), "{entry}");
            }
            for entry in &race.frozen {
                assert_eq!(outcome(entry), Some(Outcome::RejectedFrozen), "{entry}");
            }
            for (person, minor) in &race.balances {
                let account = Account::Customer(person.customer);
                assert_eq!(
                    gateway.bank.books().balance(account, currency()),
                    *minor,
                    "{account:?}"
                );
            }
        }
    }
    assert_eq!(heads.len(), 1, "all have the same journal");
    let gateway = gateways[0].lock().unwrap();
    let mut events: Vec<Event> = Vec::new();
    let keep = &mut |event| {
        events.push(event);
        true
    };
    gateway.journal.read(1, keep).unwrap();
    let mut auditor = Auditor::new(network().id(), BANK);
    events.iter().for_each(|event| auditor.feed(event));
    let report = auditor.finish();
    assert_eq!(report.findings, []);
    assert_eq!(Some((report.events, report.head)), heads.pop_first());
    // No device log entry, device freeze or signed settlement status (checkpoint) may be recorded
    // twice.
    let (mut entries, mut frozen, mut versions) =
        (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for event in &events {
        let new = match &event.change {
            Change::Paid { entry, .. } => entries.insert(*entry),
            Change::EntryReceived { header, .. } => {
                entries.insert(header.header.id(&network().id()))
            }
            Change::Frozen { author, .. } => frozen.insert(*author),
            Change::CheckpointSigned { author, number, .. } => versions.insert((*author, *number)),
            _ => true,
        };
        assert!(new, "event {} is a duplicate", event.number);
    }
}
