//! Order independence: payees receive the same amounts in any order of arrival, provided that the
//! payer's reserve and the bank's double-spend guarantee cover all payments.

mod returns;

use crate::world::*;
use hundi_journal::account::Account;
use hundi_journal::audit::Auditor;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, Keys, OperationKind};
use hundi_journal::output::Verdict;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::cell::Cell;

/// A bare copy of the bank, which avoids the cost of `World`'s checks on every call.
struct Run {
    bank: Bank,
    keys: Keys,
    now: u64,
    calls: u8,
    events: Vec<Event>,
    /// Deferred items, to be resubmitted as the gateway's node would.
    later: Vec<Vec<u8>>,
}

impl Run {
    fn new(world: &World) -> Self {
        let bank = copy(&world.bank, Profile::default());
        let events = world.events.clone();
        Self { bank, keys: keys(BANK), now: START, calls: 0, events, later: Vec::new() }
    }

    fn handle(&mut self, input: Input) -> Vec<Verdict> {
        self.calls = self.calls.wrapping_add(1);
        let outputs = self.bank.handle(self.now, [self.calls; 32], input, &self.keys).unwrap();
        self.events.extend(outputs.events);
        outputs.verdicts
    }

    fn submit_batch(&mut self, items: Vec<Vec<u8>>) {
        let verdicts = self.handle(Input::Submit { items: items.clone() });
        let later = items.into_iter().zip(verdicts);
        let later = later.filter(|(_, verdict)| matches!(verdict, Verdict::Later(_)));
        self.later.extend(later.map(|(item, _)| item));
    }

    /// Submits items in batches that end at `cuts`.
    fn submit(&mut self, items: &[&Vec<u8>], cuts: &[Index]) {
        let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(items.len() + 1)).collect();
        cuts.extend([0, items.len()]);
        cuts.sort_unstable();
        for batch in cuts.windows(2).filter(|batch| batch[0] < batch[1]) {
            self.submit_batch(items[batch[0]..batch[1]].iter().copied().cloned().collect());
        }
    }

    /// The balances of the first `people` customers after all claims and reviews have ended.
    fn end(&mut self, people: u8) -> Vec<u64> {
        let later = std::mem::take(&mut self.later);
        self.submit_batch(later);
        for until in [CLAIM_UNTIL, CLAIM_UNTIL + 9 * DAY] {
            for now in bulletins(self.now, until) {
                self.now = now;
                self.handle(Input::Bulletin);
            }
            self.handle(Input::Tick);
        }
        let cases: Vec<PublicKey> = self.bank.cases().keys().copied().collect();
        for author in cases {
            self.handle(Input::CloseCase { author, denied: vec![] });
        }
        let mut auditor = Auditor::new(network().id(), BANK).leaving_signatures();
        self.events.iter().for_each(|event| auditor.feed(event));
        let report = auditor.finish();
        assert_eq!((report.findings, report.head), (vec![], self.bank.journal_head()));
        for n in 1..=people {
            // Movements add up to the balance, and adjacent periods join without a gap.
            let moved = |from, to| self.bank.movements(customer(n), inr()).between(from, to);
            let all = moved(0, u64::MAX);
            assert_eq!(all.opening, 0, "customer {n}");
            let early = moved(0, START + DAY);
            let late = moved(START + DAY + 1, u64::MAX);
            assert_eq!(
                (early.opening, early.closing, late.closing),
                (0, late.opening, all.closing)
            );
            let mut known = None;
            for to in [START + 2 * DAY, START + DAY, START + DAY, START, START + DAY] {
                let (period, later) =
                    self.bank.movements(customer(n), inr()).between_skipping(0, to, known);
                assert_eq!(period, moved(0, to));
                known = Some(later);
            }
            assert_eq!([early.movements, late.movements].concat(), all.movements);
        }
        let held = |n| self.bank.books().held(Account::Customer(customer(n)), inr()).minor();
        (1..=people).map(held).collect()
    }
}

pub fn runner(cases: u32) -> TestRunner {
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha))
}

/// The number of customers, each with a grant for its whole balance. One has lost its phone, and
/// the last one's phone was cloned.
const PEOPLE: u8 = 6;
const LOST: usize = 4;
const COPIED: usize = 5;
const LIMIT: u64 = 1_000;

#[derive(Default)]
struct Items {
    all: Vec<Vec<u8>>,
    payments: Vec<Hash>,
    /// Indexes of the receipts whose signers knew that the lost phone was frozen.
    knowing: Vec<usize>,
}

/// Payments between all customers, with receipts and refunds. The cloned phone's two branches
/// together stay within its reserve.
fn items(epoch: u32) -> Items {
    let wallets: Vec<Wallet> = (1..=PEOPLE).map(|n| Wallet::new(BANK, customer(n), n)).collect();
    let mut logs: Vec<Log> = wallets.iter().map(|_| Log::new(1)).collect();
    let mut items = Items::default();
    for round in 0..8 {
        for payer in 0..wallets.len() {
            let payee = (payer + 1 + round % (wallets.len() - 1)) % wallets.len();
            let (from, to) = (&wallets[payer], &wallets[payee]);
            let sum = 5 + round as u64;
            let made = match round {
                3 => logs[payer].pay_unopenable(from, to, sum),
                _ => logs[payer].pay(from, to, sum),
            };
            match round {
                // Skipped: a lost phone's refusal counts only if it precedes the loss report.
                1 | 6 if payee == LOST => {}
                1 => items.all.push(receipt(to, &made, RefusedDeclined, 0)),
                2 | 3 => items.all.push(receipt(to, &made, Accepted, epoch - 1)),
                5 => items.all.push(logs[payee].refund(to, from, made.id, 2, true).item),
                6 => items.all.push(logs[payee].refund(to, from, made.id, 3, false).item),
                _ => {}
            }
            if payer == LOST && round >= 4 {
                items.knowing.push(items.all.len());
                items.all.push(receipt(to, &made, Accepted, epoch));
            }
            items.payments.push(made.id);
            items.all.push(made.item);
        }
    }
    let mut copied = logs[COPIED].clone();
    for (log, payee) in [(&mut logs[COPIED], 0), (&mut copied, 1)] {
        for _ in 0..3 {
            let made = log.pay(&wallets[COPIED], &wallets[payee], 7);
            items.payments.push(made.id);
            items.all.push(made.item);
        }
    }
    items
}

#[test]
#[ignore = "long: every order"]
fn submission_order_does_not_change_final_balances() {
    let mut world = World::new();
    let wallets: Vec<Wallet> = (1..=PEOPLE).map(|n| world.payer(n, LIMIT).0).collect();
    world.handle(Input::Bulletin).unwrap();
    let items = items(world.bank.epoch());
    // Computes final balances and settled payments. The lost phone is frozen at some point before
    // the first receipt that shows knowledge of the freeze.
    let end = |order: &[usize], cuts: &[Index], lost: Option<Index>| {
        let known = order.iter().position(|at| items.knowing.contains(at)).unwrap();
        let order: Vec<&Vec<u8>> = order.iter().map(|at| &items.all[*at]).collect();
        let (before, after) = order.split_at(lost.map_or(0, |lost| lost.index(known + 1)));
        let mut run = Run::new(&world);
        run.submit(before, cuts);
        run.handle(Input::Freeze { author: wallets[LOST].key(), reason: FreezeReason::Lost });
        run.handle(Input::Bulletin);
        run.submit(after, cuts);
        let held = run.end(PEOPLE);
        let outcome = |id: &Hash| run.bank.entry(id).unwrap().standing.outcome();
        let settled = items.payments.iter().filter(|id| outcome(id) == Some(Outcome::Settled));
        (held, settled.copied().collect::<Vec<_>>())
    };
    let in_order: Vec<usize> = (0..items.all.len()).collect();
    let expected = end(&in_order, &[], None);
    assert_eq!(expected.0.iter().sum::<u64>(), u64::from(PEOPLE) * LIMIT, "nothing is left over");
    assert_eq!(expected.1.len(), 48 + 6 - 5 - 4, "all but who refused and who knew");
    let order = Just(in_order).prop_shuffle();
    let cuts = prop::collection::vec(any::<Index>(), 0..30);
    let result = runner(100).run(&(order, cuts, any::<Index>()), |(order, cuts, lost)| {
        prop_assert_eq!(end(&order, &cuts, Some(lost)), expected.clone());
        Ok(())
    });
    if let Err(error) = result {
        panic!("{error}");
    }
}

/// The reserved funds and the bank's double-spend guarantee for a payer that overspends from two
/// cloned phones.
const RESERVE: u64 = 100;
const GUARANTEE: u64 = 60;

/// An offline payment, made before the log was cloned (branch 0) or on one of its branches.
#[derive(Clone, Copy, Debug)]
struct Promise {
    branch: usize,
    payee: usize,
    sum: u64,
    told: Told,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Told {
    Nothing,
    Accepted,
    Refused,
    /// Accepted by a payee that knew of the freeze.
    Knowing,
}

fn promises() -> impl Strategy<Value = Vec<Promise>> {
    let told = prop_oneof![
        4 => Just(Told::Accepted),
        3 => Just(Told::Nothing),
        1 => Just(Told::Refused),
        1 => Just(Told::Knowing),
    ];
    let branch = prop_oneof![1 => Just(0), 4 => Just(1), 4 => Just(2)];
    let promise = (branch, 0..3_usize, 1..30_u64, told).prop_map(|(branch, at, sum, told)| {
        // An honest payee never accepts payments from both branches.
        let payee = if branch == 2 { 3 + at } else { at };
        Promise { branch, payee, sum, told }
    });
    // A large shortfall is covered only if no payee exceeds the per-payee cap on bank payouts.
    let even = any::<bool>();
    (even, prop::collection::vec(promise, 4..30)).prop_map(|(even, mut promises)| {
        promises.sort_by_key(|promise| promise.branch);
        let mut kept = Vec::new();
        for promise in promises {
            kept.push(promise);
            let most = (0..6).map(|payee| contested(&kept, payee)).max();
            if !is_covered(&kept) || even && most > Some(GUARANTEE / 2) {
                kept.pop();
            }
        }
        kept
    })
}

fn sum(promises: &[Promise], of: impl Fn(&&Promise) -> bool) -> u64 {
    promises.iter().filter(of).map(|promise| promise.sum).sum()
}

fn contested(promises: &[Promise], payee: usize) -> u64 {
    sum(promises, |it| it.branch > 0 && it.payee == payee)
}

/// Whether the payer's reserve and the bank's double-spend guarantee cover all payments in any
/// order. No payee's shortfall may exceed half the guarantee.
fn is_covered(promises: &[Promise]) -> bool {
    let beyond = sum(promises, |_| true).saturating_sub(RESERVE);
    let signed = |branch| sum(promises, |it| [0, branch].contains(&it.branch)) <= RESERVE;
    let capped = |payee| beyond.min(contested(promises, payee)) <= GUARANTEE / 2;
    signed(1) && signed(2) && beyond <= GUARANTEE && (0..6).all(capped)
}

#[test]
#[ignore = "long: many random orders"]
fn covered_double_spend_victims_are_paid_in_any_order() {
    let mut world = World::new();
    world.operate(OperationKind::Provision, 1_000).unwrap();
    let payer = world.enrol(customer(7), 7);
    world.fund(customer(7), RESERVE);
    world.grant(&payer, RESERVE, GUARANTEE);
    let payees: Vec<Wallet> = (1..=6).map(|n| world.enrol(customer(n), n)).collect();
    let epoch = world.bank.epoch();
    let (guaranteed, above_the_cap) = (Cell::new(0), Cell::new(0));
    let places = prop::collection::vec(any::<u32>(), 60);
    let cuts = prop::collection::vec(any::<Index>(), 0..20);
    let result = runner(200).run(&(promises(), places, cuts), |(promises, places, cuts)| {
        let mut logs = vec![Log::new(1)];
        let mut items = Vec::new();
        for promise in &promises {
            if promise.branch > 0 && logs.len() == 1 {
                logs = vec![logs[0].clone(); 3];
            }
            let payee = &payees[promise.payee];
            let made = logs[promise.branch].pay(&payer, payee, promise.sum);
            match promise.told {
                Told::Nothing => {}
                Told::Accepted => items.push((false, receipt(payee, &made, Accepted, epoch - 1))),
                Told::Refused => items.push((false, receipt(payee, &made, RefusedDeclined, 0))),
                Told::Knowing => items.push((true, receipt(payee, &made, Accepted, epoch))),
            }
            items.push((false, made.item));
        }
        let mut order: Vec<_> = items.iter().zip(places).collect();
        order.sort_by_key(|(_, place)| *place);
        let mut run = Run::new(&world);
        // Receipts that show knowledge of the payer's freeze can only be submitted after it.
        for known in [false, true] {
            let now = order.iter().filter(|((knowing, _), _)| *knowing == known);
            let now: Vec<&Vec<u8>> = now.map(|((_, item), _)| item).collect();
            run.submit(&now, &cuts);
        }
        let held = run.end(6);
        let frozen = run.bank.authors()[&payer.key()].freeze.is_some();
        let is_due = |promise: &Promise| match promise.told {
            Told::Nothing | Told::Accepted => true,
            Told::Refused => false,
            Told::Knowing => !frozen,
        };
        let due = |payee| sum(&promises, |it| it.payee == payee && is_due(it));
        prop_assert_eq!(held, (0..6).map(due).collect::<Vec<_>>());
        let beyond = sum(&promises, |_| true).saturating_sub(RESERVE);
        guaranteed.set(guaranteed.get() + u32::from(beyond > 0));
        above_the_cap.set(above_the_cap.get() + u32::from(beyond > GUARANTEE / 2));
        Ok(())
    });
    if let Err(error) = result {
        panic!("{error}");
    }
    let (guaranteed, above_the_cap) = (guaranteed.get(), above_the_cap.get());
    println!("{guaranteed} beyond the reserve, {above_the_cap} by more than the cap");
    assert!(guaranteed > 100 && above_the_cap > 30);
}

#[test]
fn first_payee_wins_when_shortfall_exceeds_per_payee_cap() {
    for (order, paid) in [([0, 1], [60, 40]), ([1, 0], [20, 80])] {
        let mut world = World::new();
        world.operate(OperationKind::Provision, 1_000).unwrap();
        let payer = world.enrol(customer(7), 7);
        world.fund(customer(7), RESERVE);
        world.grant(&payer, RESERVE, GUARANTEE);
        let payees = [world.enrol(customer(1), 1), world.enrol(customer(2), 2)];
        let log = Log::new(1);
        let promised = [(0, 60), (1, 80)].map(|(payee, sum)| {
            let payee: &Wallet = &payees[payee];
            log.clone().pay(&payer, payee, sum)
        });
        for at in order {
            world.submit_one(&promised[at].item);
        }
        world.tick_at(CLAIM_UNTIL);
        world.handle(Input::CloseCase { author: payer.key(), denied: vec![] }).unwrap();
        assert_eq!([world.held(1), world.held(2)], paid, "the other gets the reserve's rest");
        let from_guarantee = world.balance(Account::DoubleSpendReceivable(customer(7)));
        assert_eq!(from_guarantee, 0, "140 of 160, but 40 to one is above 30");
        world.check();
    }
}
