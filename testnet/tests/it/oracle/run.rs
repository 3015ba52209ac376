//! The test runner: executes operations and faults in shuffled rounds, and checks the bank against
//! the model after each step.

use super::FEATURES;
use super::action::{Action, Draw, Generator, Operation, Retry};
use super::check::{self, Observed};
use super::cluster::Cluster;
use super::faults::{self, FAULTS, Fault};
use super::http::{Response, number};
use super::model::{CUSTOMERS, HOUR, Model};
use anyhow::{Context, Result, bail, ensure};
use std::collections::{BTreeMap, BTreeSet};

/// Simulated seconds between test steps. Long enough for a gateway's cache to pick up a second
/// gateway's changes.
const STEP_S: u64 = 2;
/// Safety margin before any expiry time, in seconds, in which no test step runs. A clock fault may
/// shift time by three hours, and the rest allows for a slow machine.
const MARGIN_S: u64 = 6 * HOUR;
/// Maximum number of extra test steps that a run may take to produce every required operation
/// outcome.
const EXTRA_STEPS_MAX: u64 = 20_000;

#[derive(Clone, Copy)]
pub(super) struct Plan {
    pub(super) seed: u64,
    /// Minimum number of steps. The run continues until it has covered every operation and fault.
    pub(super) steps: u64,
    pub(super) on_postgres: bool,
    pub(super) needs_every_outcome: bool,
}

impl Plan {
    pub(super) fn run(self) {
        let given = |name, default| std::env::var(name).map_or(default, |it| it.parse().unwrap());
        let (seed, steps) =
            (given("HUNDI_ORACLE_SEED", self.seed), given("HUNDI_ORACLE_STEPS", self.steps));
        let replay = format!("HUNDI_ORACLE_SEED={seed} HUNDI_ORACLE_STEPS={steps}");
        println!("{replay}");
        let mut run = Run::new(Self { seed, steps, ..self }).unwrap();
        if let Err(error) = run.run_steps().and_then(|()| run.finish()) {
            run.cluster.root.disable_cleanup(true);
            let files = run.cluster.root.path().display();
            panic!(
                "step {}: {error:#}\nreplay with {replay}; the bank's files are in {files}",
                run.step
            );
        }
        println!("{} steps reached {:?}", run.step, run.reached);
    }
}

#[derive(Clone, Copy)]
enum StepKind {
    Operation(&'static Operation),
    Fault(&'static Fault),
}

pub(super) struct Run {
    pub(super) cluster: Cluster,
    pub(super) model: Model,
    pub(super) draw: Draw,
    /// The reference model's state at the time of the bank's last backup.
    pub(super) backup: Model,
    /// Earlier actions that may be retried at any time.
    pub(super) history: Vec<Action>,
    /// The bank's signed records that phones have downloaded, kept for rebuilding the bank after
    /// data loss.
    pub(super) records: BTreeSet<Vec<u8>>,
    plan: Plan,
    only: Option<String>,
    step: u64,
    reached: BTreeMap<(&'static str, &'static str), u32>,
}

impl Run {
    fn new(plan: Plan) -> Result<Self> {
        let cluster = Cluster::new(plan.on_postgres)?;
        let (model, draw) = super::setup::populate(&cluster, plan.seed)?;
        let (backup, history, records, step, reached) = Default::default();
        let only = std::env::var("HUNDI_ORACLE_ONLY").ok();
        let mut run =
            Self { cluster, model, draw, backup, history, records, plan, only, step, reached };
        faults::back_up(&mut run)?;
        Ok(run)
    }

    pub(super) fn is_enabled(&self, name: &str) -> bool {
        self.only.as_ref().is_none_or(|only| only.split(',').any(|it| it == name))
    }

    fn round(&self) -> Vec<StepKind> {
        let operations =
            FEATURES.iter().flat_map(|it| it.operations).filter(|it| self.is_enabled(it.name));
        let faults = FAULTS.iter().filter(|it| self.is_enabled(it.name));
        let faults =
            faults.flat_map(|it| vec![StepKind::Fault(it); it.weights[self.cluster.size() - 1]]);
        operations.flat_map(|it| vec![StepKind::Operation(it); it.weight]).chain(faults).collect()
    }

    /// Returns the step's name and the first of its required outcomes that has not occurred yet.
    fn missing(&self, kind: StepKind) -> Option<(&'static str, &'static str)> {
        let (name, outcomes) = match kind {
            StepKind::Operation(it) if self.plan.needs_every_outcome && self.only.is_none() => {
                (it.name, it.outcomes)
            }
            StepKind::Operation(it) => (it.name, &it.outcomes[..1]),
            StepKind::Fault(it) => (it.name, &["done"][..]),
        };
        outcomes.iter().map(|outcome| (name, *outcome)).find(|it| !self.reached.contains_key(it))
    }

    /// Returns whether this kind of test step may produce a required outcome that has not occurred
    /// yet. Only such steps run after the planned number.
    fn leads_to_missing(&self, kind: StepKind) -> bool {
        match kind {
            StepKind::Fault(it) => {
                self.missing(kind).is_some() || self.plan.needs_every_outcome && !it.restarts
            }
            StepKind::Operation(it) => {
                let own = FEATURES
                    .iter()
                    .filter(|feature| feature.operations.iter().any(|other| other.name == it.name));
                let mut related = own.flat_map(|feature| feature.operations);
                let is_cleared = self.reached.contains_key(&("clearing", "done"));
                ["deposit", "resume"].contains(&it.name)
                    || !is_cleared && ["grant", "hand-in"].contains(&it.name)
                    || related.any(|other| self.missing(StepKind::Operation(other)).is_some())
            }
        }
    }

    fn run_steps(&mut self) -> Result<()> {
        let (round, mut deck) = (self.round(), Vec::new());
        ensure!(!round.is_empty(), "HUNDI_ORACLE_ONLY names no operation or fault");
        loop {
            let missing: BTreeSet<_> = round.iter().filter_map(|it| self.missing(*it)).collect();
            if missing.is_empty() && self.step >= self.plan.steps {
                return Ok(());
            }
            ensure!(self.step < self.plan.steps + EXTRA_STEPS_MAX, "never reached: {missing:?}");
            if deck.is_empty() {
                deck.clone_from(&round);
            }
            self.step += 1;
            let kind = deck.swap_remove(self.draw.index(deck.len()));
            if self.step > self.plan.steps && !self.leads_to_missing(kind) {
                continue;
            }
            match kind {
                StepKind::Operation(it) => _ = self.attempt(it.name, it.generate)?,
                StepKind::Fault(it) => {
                    println!("{} FAULT {}", self.step, it.name);
                    if (it.inject)(self).context(it.name)? {
                        *self.reached.entry((it.name, "done")).or_default() += 1;
                    }
                }
            }
            if self.clear_of_deadlines(self.model.now) > self.model.now {
                self.pass_time(0)?;
            }
        }
    }

    /// Pays out everything that is still owed and can be claimed, and lets the rest expire. Each
    /// balance must then equal what its customer owns in the model.
    fn finish(&mut self) -> Result<()> {
        for feature in FEATURES {
            while self.attempt("redeem", feature.redeem)?.is_some() {}
        }
        let last = self.deadlines().last().copied().unwrap_or_default();
        self.pass_time(last.saturating_sub(self.model.now))?;
        ensure!((0..CUSTOMERS).all(|it| self.model.held(it) == 0), "money is still held");
        let audit = self.cluster.read("/v1/audit")?;
        ensure!(audit["ok"] == true, "the audit fails: {audit}");
        Ok(())
    }

    pub(super) fn generate(&mut self, name: &'static str, generate: Generator) -> Option<Action> {
        self.draw.time = self.cluster.time();
        let action = Action { name, ..generate(&self.model, &mut self.draw)? };
        if action.retry == Retry::Always {
            self.history.push(action.clone());
        }
        Some(action)
    }

    /// Performs an operation if it applies now, and returns its outcome.
    pub(super) fn attempt(
        &mut self,
        name: &'static str,
        generate: Generator,
    ) -> Result<Option<&'static str>> {
        self.generate(name, generate).map(|action| self.perform(action)).transpose()
    }

    pub(super) fn perform(&mut self, action: Action) -> Result<&'static str> {
        let gateway = self.draw.index(self.cluster.size());
        let response = self.cluster.client.send(gateway, &action.request)?;
        Ok(self.check_responses(&[(action, response)])?[0])
    }

    /// Checks linearisability: finds a serial order of the concurrent actions that explains their
    /// responses and the balances. Returns their outcomes.
    pub(super) fn check_responses(
        &mut self,
        done: &[(Action, Response)],
    ) -> Result<Vec<&'static str>> {
        for (action, response) in done {
            println!(
                "{} {}: {} -> {:.300}",
                self.step,
                action.name,
                action.request,
                response.to_string()
            );
        }
        // Advancing the clock also makes this gateway read any journal events that a second gateway
        // wrote.
        let gateway = self.draw.index(self.cluster.size());
        self.advance(gateway, STEP_S)?;
        let observed = Observed::read(&self.cluster.client, gateway)?;
        let mut errors = BTreeSet::new();
        for order in permutations(done.len()) {
            let (mut model, mut outcomes) = (self.model.clone(), vec![""; done.len()]);
            model.is_racing = done.len() > 1;
            let judged = order.into_iter().try_for_each(|at| {
                let (action, response) = &done[at];
                (action.check)(&mut model, response)
                    .map(|it| outcomes[at] = it)
                    .context(action.name)
            });
            if let Err(error) =
                judged.and_then(|()| observed.check(&mut model, &self.draw.accounts))
            {
                errors.insert(format!("{error:#}"));
                continue;
            }
            self.model = model;
            for ((action, _), outcome) in done.iter().zip(&outcomes) {
                *self.reached.entry((action.name, outcome)).or_default() += 1;
            }
            return Ok(outcomes);
        }
        bail!("{}", Vec::from_iter(errors).join("\nor, in another order: "))
    }

    /// Checks all balances, orders and vouchers against the model, after a fault or a clock
    /// advance.
    pub(super) fn check(&mut self) -> Result<()> {
        self.check_responses(&[])?;
        check::other_bank(&self.cluster.client, &self.model)?;
        check::orders(&self.cluster.client, &self.model)?;
        check::sheets(&self.cluster.client, &self.model, &self.draw.accounts)
    }

    fn advance(&mut self, gateway: usize, seconds: u64) -> Result<()> {
        self.model.now += seconds;
        self.cluster.advance(gateway, seconds)
    }

    fn deadlines(&self) -> BTreeSet<u64> {
        FEATURES.iter().flat_map(|it| (it.deadlines)(&self.model)).collect()
    }

    /// Returns the earliest time at or after `time` that has no deadline within the next `MARGIN_S`
    /// seconds.
    fn clear_of_deadlines(&self, time: u64) -> u64 {
        self.deadlines()
            .into_iter()
            .fold(time, |time, it| if it < time + MARGIN_S { time.max(it) } else { time })
    }

    /// Advances the clock by at least `seconds`, and further until the bank's signed time, which
    /// deadlines use, has caught up with it.
    pub(super) fn pass_time(&mut self, mut seconds: u64) -> Result<()> {
        faults::collect_records(self)?;
        for _ in 0..100 {
            seconds = self.clear_of_deadlines(self.model.now + seconds) - self.model.now;
            println!("{} time passes: {seconds} s", self.step);
            self.advance(0, seconds)?;
            // Advance by one more hour, which lets the bank's signed time recover from a small lag.
            self.advance(0, HOUR)?;
            let mut lag = self.bank_time_lag()?;
            // The bank's signed time reduces its lag by two hours for each hour that the clock
            // advances.
            for _ in 0..lag.div_ceil(2 * HOUR) {
                self.advance(0, HOUR)?;
            }
            (lag, seconds) = (self.bank_time_lag()?, 0);
            if lag == 0 && self.clear_of_deadlines(self.model.now) == self.model.now {
                self.model.is_bank_time_behind = false;
                return self.check();
            }
        }
        bail!("bank time does not catch up with the clock")
    }

    pub(super) fn bank_time_lag(&self) -> Result<u64> {
        let before = self.cluster.time();
        Ok(before.saturating_sub(number(&self.cluster.read("/v1/status")?["bank_time"])))
    }
}

fn permutations(len: usize) -> Vec<Vec<usize>> {
    let Some(last) = len.checked_sub(1) else { return vec![Vec::new()] };
    let insert =
        |rest: Vec<usize>| (0..len).map(move |at| [&rest[..at], &[last], &rest[at..]].concat());
    permutations(last).into_iter().flat_map(insert).collect()
}
