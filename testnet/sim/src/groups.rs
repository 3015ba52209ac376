//! Experiment: a group shares bills for a few hours. Members edit bills offline, and sync through
//! store-and-forward servers (message boards) that lose messages and data. They pay their shares at
//! a bank that crashes, is restored and has a wrong clock, and whose escrow inputs are delayed,
//! duplicated or lost. Finally all members sync and the results are checked.

use super::random::{Purpose, derive_rng};
use super::restore::OperationsFile;
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Context, Result, ensure};
use hundi_engine::board::{Board, InMemory};
use hundi_groups::edit::{Change, Edit};
use hundi_groups::split::Split;
use hundi_groups::{Group, Person};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::event::Change as Recorded;
use hundi_journal::hold::{self, Actor, Ending, EscrowId, HoldInput, HoldTerms, Movement, Payer};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::transaction::Key;
use hundi_ledger::money::{Amount, Currency};
use hundi_seeded::SeededRng;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const PEOPLE: usize = 5;
const STEPS: usize = 400;
/// Maximum time for which members can pay their shares of a bill, in seconds.
const OPEN_S: u64 = 3_600;
/// Initial deposit per account, in minor units. It does not cover every bill.
const FUNDS: u64 = 2_500;

/// Results of the group experiment for one seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Outcome {
    /// Number of bills paid in full.
    paid: usize,
    /// Number of paid-in bill shares that were refunded to their payers.
    returned: usize,
    /// Number of bills with conflicting concurrent edits.
    disputed: usize,
}

struct Experiment {
    world: World,
    rng: SeededRng,
    currency: Currency,
    people: Vec<(CustomerId, Group)>,
    /// The store-and-forward servers through which members sync: one at the bank and two at village
    /// hubs.
    boards: [InMemory; 3],
    /// The terms of every escrow hold that was opened to collect the shares of a bill.
    agreed: BTreeMap<EscrowId, HoldTerms>,
    /// Escrow inputs that gateways have not delivered to the bank yet.
    in_flight: Vec<HoldInput>,
    bills: BTreeSet<String>,
    /// Length of the journal after the last rebuild, which gives events new timestamps.
    rebuilt_events: usize,
}

/// Runs the experiment with one seed.
///
/// # Errors
/// Fails if an invariant is violated.
fn run(seed: u64) -> Result<Outcome> {
    let parts = json!({
        "nodes": PEOPLE, "gateways": 1, "banks": 1, "minutes": 60, "heals": false, "visits": true,
        "radio": { "villages": 1, "scan_s": 86_400 }, "faults": {}, "adversaries": [],
        "expiry_minutes": 1_440, "claim_minutes": 10_080,
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut experiment = Experiment::new(World::scripted(seed, &scenario)?, seed)?;
    for _ in 0..STEPS {
        experiment.step()?;
        experiment.world.run_for(experiment.rng.between(100, 40_000));
        experiment.world.ensure_no_violation()?;
    }
    experiment.heal()?;
    experiment.check_final_state()
}

impl Experiment {
    fn new(world: World, seed: u64) -> Result<Self> {
        let bank = world.hosts[0].bank.as_ref().context("the bank runs")?;
        let currency = bank.authors().values().next().context("somebody is enrolled")?.currency;
        let accounts: Vec<CustomerId> = bank.customers().keys().copied().take(PEOPLE).collect();
        let mut it = Self {
            world,
            rng: derive_rng(seed, Purpose::Graph),
            currency,
            people: Vec::new(),
            boards: Default::default(),
            agreed: BTreeMap::new(),
            in_flight: Vec::new(),
            bills: BTreeSet::new(),
            rebuilt_events: 0,
        };
        for (who, account) in accounts.into_iter().enumerate() {
            let (me, entropy) =
                (Person { name: who.to_string(), device: account.to_string() }, it.rng.bytes());
            let group = match it.people.first().and_then(|(_, first)| first.invitation()) {
                Some(invitation) => Group::join(invitation, me, &entropy)?,
                None => Group::begin("Friends", me, &entropy)?,
            };
            it.people.push((account, group));
            it.sync_with_board(who, 0, 0)?;
            let (kind, reference) =
                (OperationKind::Fund(account), std::array::from_fn(|at| entropy[at]));
            it.world.send_to_bank(
                0,
                Input::Operate(Operation {
                    kind,
                    currency,
                    amount: Amount::new(FUNDS)?,
                    reference,
                }),
            );
        }
        it.world.run_for(1_000);
        it.world.hosts[0].file = Some(OperationsFile::default());
        it.world.compare_with_file(0);
        it.world.run_for(1_000);
        it.world.back_up_bank(0);
        Ok(it)
    }

    fn bank(&self) -> Result<&Bank> {
        self.world.hosts[0].bank.as_ref().context("the bank runs")
    }

    fn now(&self) -> u64 {
        self.world.hosts[0].time(self.world.now_ms())
    }

    fn step(&mut self) -> Result<()> {
        let who = self.rng.below(PEOPLE as u64) as usize;
        let recent = self.people[who].1.view().bills.into_iter().take(3);
        let bills: Vec<String> = recent.map(|it| it.id).collect();
        let bill = bills.get(self.rng.below(3) as usize);
        let pots: Vec<EscrowId> = self.agreed.keys().copied().collect();
        match (self.rng.below(100), bill, self.rng.pick(&pots)) {
            (0..25, ..) => {
                let board = self.rng.below(3) as usize;
                self.sync_with_board(who, board, 20)?;
            }
            (25..28, ..) => {
                let added = Edit::Add {
                    title: "Dinner".to_owned(),
                    minor: self.rng.between(1, 2_000),
                    at: 0,
                };
                self.people[who].1.edit(added, &self.rng.bytes())?;
                self.bills.extend(self.people[who].1.view().bills.into_iter().map(|it| it.id));
            }
            (28..42, Some(bill), _) => self.edit(who, bill)?,
            (42..50, Some(bill), _) => self.collect(who, bill)?,
            (50..72, ..) => self.pay(who)?,
            (72..75, _, Some(pot)) => self
                .in_flight
                .push(HoldInput::Void { pot, actor: Actor::Account(self.people[who].0) }),
            (75, ..) => self.world.back_up_bank(0),
            (76, ..) => self.boards[self.rng.below(3) as usize].0.clear(),
            (77, ..) => self.restore()?,
            (78..80, ..) => self.jump_clock(),
            _ => self.deliver(),
        }
        Ok(())
    }

    /// Syncs a group member with a store-and-forward server, losing each request and response with
    /// probability `lost_percent`. Then saves and reloads the member's state.
    fn sync_with_board(&mut self, who: usize, board: usize, lost_percent: u64) -> Result<()> {
        let (group, mut brings) = (&mut self.people[who].1, false);
        while !self.rng.percent(lost_percent) {
            let question = group.ask(brings.then(|| self.rng.bytes()).as_ref());
            let Ok(answer) = self.boards[board].answer(&question, 0);
            if self.rng.percent(lost_percent) {
                break;
            }
            let heard = group.hear(&answer);
            ensure!(!(brings && heard.brings), "a board wants what it has just been given");
            brings = heard.brings;
            if !heard.is_more && !brings {
                break;
            }
        }
        *group = Group::open(&group.save())?;
        Ok(())
    }

    fn edit(&mut self, who: usize, bill: &str) -> Result<()> {
        let (group, rng) = (&mut self.people[who].1, &mut self.rng);
        let members = group.view().members;
        let member = members[rng.below(members.len() as u64) as usize].id.clone();
        let change = match rng.below(5) {
            0 => Change::Split(rng.pick(&[Split::Equal, Split::Shares]).unwrap_or_default()),
            1 => Change::Weight(member, rng.below(3)),
            2 => Change::ToMember(member),
            _ => Change::Sum(rng.between(1, 2_000)),
        };
        Ok(group.edit(Edit::Bill(bill.to_owned(), change), &rng.bytes())?)
    }

    /// Opens a new escrow hold to collect the shares of this member's version of the bill. The
    /// journal must reject it if another hold for the bill is open or paid.
    fn collect(&mut self, who: usize, bill: &str) -> Result<()> {
        let group = &self.people[who].1;
        let (members, bill) = (group.view().members, group.bill(bill).context("its bill")?);
        let reference = bill.heading.reference.parse::<CustomerId>()?.0;
        let mut pot = EscrowId::new(&reference, 0);
        while self.agreed.contains_key(&pot) {
            pot.attempt += 1;
        }
        let (payee, mut payers) = (bill.to.device.parse()?, Vec::new());
        for (member, part) in members
            .iter()
            .zip(&bill.parts)
            .filter(|(it, part)| part.minor > 0 && it.id != bill.to.id)
        {
            payers.push(Payer {
                account: member.device.parse()?,
                amount: Amount::new(part.minor)?,
                device: None,
            });
        }
        let owner = self.people[who].0;
        let terms = HoldTerms {
            reference,
            attempt: pot.attempt,
            purpose: hold::Purpose::Shares { payee_device: None, payee_shares: Vec::new() },
            currency: self.currency,
            owner,
            payers,
            payee: Some(payee),
            opened_at: self.now(),
            deadline: Some(self.now() + self.rng.between(OPEN_S / 6, OPEN_S)),
        };
        self.agreed.insert(pot, terms.clone());
        self.in_flight
            .push(HoldInput::Open { terms: Box::new(terms), actor: Actor::Account(owner) });
        Ok(())
    }

    /// Queues payment of the member's share of every open bill.
    fn pay(&mut self, who: usize) -> Result<()> {
        let from = self.people[who].0;
        let inputs = self.bank()?.holds_of(from).filter_map(|hold| {
            let payer = hold.terms.payers.iter().position(|it| it.account == from)?;
            Some(HoldInput::Fund { pot: hold.terms.pot(), payer: u8::try_from(payer).ok()? })
        });
        let inputs: Vec<_> = inputs.collect();
        self.in_flight.extend(inputs);
        Ok(())
    }

    /// Rebuilds the journal from its last backup and the second copy of deposits and holds
    /// (operations file), and checks that no balance or hold changes.
    fn restore(&mut self) -> Result<()> {
        let state = |it: &Self| -> Result<_> {
            let bank = it.bank()?;
            let balances = it
                .people
                .iter()
                .map(|(account, _)| bank.books().balance(Account::Customer(*account), it.currency));
            Ok((balances.collect::<Vec<_>>(), bank.open_holds().clone()))
        };
        self.world.send_to_bank(0, Input::Tick);
        let before = state(self)?;
        self.check_deadlines()?;
        self.world.restore_and_rebuild(0);
        self.rebuilt_events = self.world.hosts[0].events().len();
        let after = state(self)?;
        ensure!(!self.world.hosts[0].is_stopped(), "the rebuilt bank stays stopped");
        ensure!(before == after, "a restore has changed {before:?} into {after:?}");
        Ok(())
    }

    /// Runs a tick and delivers all inputs while the bank's clock is a year ahead.
    fn jump_clock(&mut self) {
        self.world.hosts[0].clock_ahead_s = 365 * 86_400;
        self.world.send_to_bank(0, Input::Tick);
        self.deliver_all();
        self.world.hosts[0].clock_ahead_s = 0;
    }

    fn deliver_all(&mut self) {
        for input in std::mem::take(&mut self.in_flight) {
            self.world.send_to_bank(0, Input::Hold(input));
        }
    }

    /// Checks that no escrow hold expired early or accepted a share after its deadline.
    fn check_deadlines(&self) -> Result<()> {
        for event in self.world.hosts[0].events().iter().skip(self.rebuilt_events) {
            let is_late = |pot| self.agreed[&pot].deadline <= Some(event.at);
            match event.change {
                Recorded::HoldEnded { pot, ending: Ending::Expired, .. } => {
                    ensure!(is_late(pot), "early: {event:?}")
                }
                Recorded::HoldMoved { pot, movement: Movement::Fund(_), .. } => {
                    ensure!(!is_late(pot), "late: {event:?}")
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Delivers the queued inputs unreliably: some are lost, duplicated or delayed. The bank may
    /// then crash before persisting them.
    fn deliver(&mut self) {
        for input in std::mem::take(&mut self.in_flight) {
            if self.rng.percent(25) {
                self.in_flight.push(input.clone());
            }
            if self.rng.percent(80) {
                self.world.send_to_bank(0, Input::Hold(input));
            }
        }
        if self.rng.percent(10) {
            self.world.crash_bank(0);
            self.world.start_bank(0);
        }
    }

    fn heal(&mut self) -> Result<()> {
        (0..2 * PEOPLE).try_for_each(|who| self.sync_with_board(who % PEOPLE, 0, 0))?;
        self.world.run_for(OPEN_S * 1_000);
        // These inputs arrive after every deadline.
        self.deliver_all();
        self.world.send_to_bank(0, Input::Tick);
        self.check_deadlines()?;
        let facts = self.world.take_audit_trace();
        self.world.audit(&facts);
        self.world.ensure_no_violation()
    }

    /// Checks that all members have the same bills, no money remains in escrow, and each balance
    /// changed by exactly the paid bills.
    fn check_final_state(&self) -> Result<Outcome> {
        let (bank, first) = (self.bank()?, &self.people[0].1);
        let mut outcome = Outcome::default();
        for id in &self.bills {
            let bill = first.bill(id).with_context(|| format!("bill {id} is lost"))?;
            ensure!(
                self.people.iter().all(|(_, it)| it.bill(id).as_ref() == Some(&bill)),
                "people differ about {bill:?}"
            );
            outcome.disputed += usize::from(!bill.disputes.is_empty());
        }
        let (mut expected, mut paid) = (BTreeMap::<CustomerId, i128>::new(), BTreeSet::new());
        for (pot, terms) in &self.agreed {
            let left = bank.books().balance(Account::Customer(pot.account()), self.currency);
            ensure!(left == 0, "{left} are still held under {terms:?}");
            let out: Vec<Key> =
                bank.statement(pot.account()).filter(|it| it.change < 0).map(|it| it.key).collect();
            if !out.contains(&Key::Operation(pot.sum())) {
                outcome.returned += out.len();
                continue;
            }
            ensure!(paid.insert(pot.matter), "a bill was paid twice");
            let payee = terms.payee.context("a bill has a payee")?;
            for Payer { account: payer, amount, .. } in &terms.payers {
                *expected.entry(*payer).or_default() -= i128::from(amount.minor());
                *expected.entry(payee).or_default() += i128::from(amount.minor());
            }
        }
        for (account, _) in &self.people {
            let moved = bank.statement(*account).filter(|it| match it.key {
                Key::Operation(reference) => {
                    let moved = bank.past().operation(&bank.network().id(), reference);
                    !moved
                        .and_then(|it| Operation::of(&it))
                        .is_some_and(|it| matches!(it.kind, OperationKind::Fund(_)))
                }
                _ => false,
            });
            let (moved, owed) = (
                moved.map(|it| it.change).sum::<i128>(),
                expected.get(account).copied().unwrap_or(0),
            );
            ensure!(
                moved == owed,
                "{account} has changed by {moved}, and its bills come to {owed}"
            );
        }
        Ok(Outcome { paid: paid.len(), ..outcome })
    }
}

#[test]
#[ignore = "long: simulated groups"]
fn simulated_split_bills_are_paid_once_or_refunded() {
    let outcomes: Vec<_> = (1..=6).map(|seed| run(seed).unwrap()).collect();
    println!("{outcomes:?}");
    assert!(outcomes.iter().any(|it| it.paid > 0 && it.returned > 0 && it.disputed > 0));
}
