//! The seeded fault test: after lost, late, duplicate and forged replies, kills and restores, the
//! bank agrees with its providers and nobody is paid twice.
//!
//! A run is one seed: a customer with one payment in each of four rounds. A batch of runs shares a
//! gateway, which is backed up during the first round and killed during each of the others. The
//! seeds fix the payments and faults, but not their timing, so a replay may take several tries.

mod customer;
mod faults;
mod oracle;
mod races;
mod recovery;
pub mod site;

use crate::events::text;
use crate::gateway::advance;
use customer::{Client, Outcome, Run};
use faults::{BEHAVIOURS, Faults, KINDS, Kill, ROUNDS, RUNS_PER_BATCH, WEBHOOK_FAULTS, derive_rng};
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::Status;
use serde_json::{Value, json};
use site::{Loss, Site};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

/// Name of the test that a child process runs to act as the gateway.
const HOST_TEST: &str = "external::seeded::the_bank_and_its_providers_agree_after_faults";
/// A clock advance that is longer than a circuit breaker's cool-down.
const COOL_DOWN_SECONDS: u32 = 31;
/// A clock advance that is longer than the test bank's `review_after_minutes`.
const REVIEW_SECONDS: u32 = 11 * 60;
/// Maximum steps to resolve all open payments. Each takes [`REVIEW_SECONDS`], and all must fit into
/// one banking day.
const HEALING_STEPS_MAX: u32 = 20;
/// Maximum extra batches to run until every expected outcome has occurred, since timing can hide
/// one from a single batch.
const EXTRA_BATCHES_MAX: u64 = 10;
/// Number of customers who pay concurrently. With more, a kill would interrupt most payments before
/// their faults are injected.
const LANES: usize = 5;
/// The opening balance of the account from which the bank sells ringgit.
const LIQUIDITY: u64 = 1_000_000;

/// The number of times that each fault and outcome has occurred.
#[derive(Clone, Default)]
struct Counts(Arc<Mutex<BTreeMap<String, u64>>>);

impl Counts {
    fn add(&self, name: impl Into<String>) {
        *self.0.lock().unwrap().entry(name.into()).or_default() += 1;
    }

    fn missing(&self) -> Vec<String> {
        let others = [
            "client: concurrent duplicate",
            "client: retry after a kill",
            "difference: amount",
            "difference: duplicate",
            "kill: after the provider executes",
            "kill: before the provider executes",
            "outcome: expired",
            "outcome: failed",
            "outcome: paid by a fallback",
            "outcome: paid after a resend",
            "staff: failed",
            "staff: succeeded",
        ];
        let mut all = Vec::from(others.map(str::to_owned));
        all.extend(BEHAVIOURS.map(|it| format!("submit: {it:?}")));
        all.extend(BEHAVIOURS.map(|it| format!("query: {it:?}")));
        all.extend(WEBHOOK_FAULTS.map(|it| format!("webhook: {it:?}")));
        all.extend(KINDS.map(|it| format!("succeeded: {it:?}")));
        all.extend(Loss::ALL.map(|it| format!("lost: {it:?}")));
        all.retain(|it| !self.0.lock().unwrap().contains_key(it));
        all
    }
}

/// A drop guard that prints the seed for replaying a batch if the test panics.
struct Replay(u64);

impl Drop for Replay {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("replay this batch with HUNDI_EXTERNAL_SEED={}", self.0);
        }
    }
}

struct Batch {
    site: Site,
    client: Client,
    faults: Arc<Faults>,
    counts: Counts,
}

impl Batch {
    fn run(first_seed: u64, counts: &Counts) {
        let (_replay, mut rng) = (Replay(first_seed), derive_rng(first_seed, "batch"));
        let site = Site::new(Clock::movable(), "", true);
        site.provide_ringgit(LIQUIDITY);
        let seeds = first_seed..first_seed + RUNS_PER_BATCH;
        let runs = Vec::from_iter(seeds.map(|seed| Run::open(&site, seed)));
        let faults = Faults::install(&site, runs.iter().flat_map(|it| &it.plans), counts);
        let client = Client::new(&site, &faults, counts);
        let mut batch = Self { site, client, faults, counts: counts.clone() };

        let (mut outcomes, first_loss) = (Vec::new(), rng.index(Loss::ALL.len()));
        for round in 0..ROUNDS {
            let loss = (round > 0).then(|| Loss::ALL[(first_loss + round) % Loss::ALL.len()]);
            let kill = Kill { countdown: rng.index(12), is_after: (first_loss + round) % 2 == 0 };
            let late = outcomes.len();
            outcomes.extend(batch.play_round(&runs, round, loss.map(|it| (kill, it))));
            outcomes[..late].iter_mut().for_each(|it| it.send_late_webhook(&batch.client));
            if rng.index(3) == 0 {
                batch.release_delayed();
            }
            batch.pass_time(rng.one_of(&[COOL_DOWN_SECONDS, COOL_DOWN_SECONDS, REVIEW_SECONDS]));
            batch.refresh_open();
        }

        batch.faults.stop();
        batch.heal(&outcomes);
        for outcome in &mut outcomes {
            outcome.pay_late(&batch.client);
            outcome.send_late_webhook(&batch.client);
        }
        batch.site.reconcile();
        batch.heal(&outcomes);
        oracle::check(&batch, &runs, &outcomes);
    }

    /// Has every customer make one payment.
    fn play_round<'a>(
        &mut self,
        runs: &'a [Run],
        round: usize,
        crash: Option<(Kill, Loss)>,
    ) -> Vec<Outcome<'a>> {
        let Self { site, client, faults, counts } = self;
        let (client, is_disk_lost) = (&*client, crash.is_some_and(|(_, it)| it == Loss::Disk));
        let recover = |site: &mut Site| {
            if let Some((_, loss)) = crash.filter(|_| faults.has_killed.swap(false, SeqCst)) {
                counts.add(format!("lost: {loss:?}"));
                site.recover(loss);
            }
        };
        faults.arm(crash.map(|(kill, _)| kill));
        let outcomes = thread::scope(|scope| {
            let pay = move |run: &'a Run| run.pay(client, round, is_disk_lost);
            let start = |lane: &'a [Run]| scope.spawn(move || Vec::from_iter(lane.iter().map(pay)));
            let lanes = Vec::from_iter(runs.chunks(runs.len() / LANES).map(start));
            let _abandon = client.abandon_on_panic();
            if crash.is_none() {
                site.back_up();
            }
            while !lanes.iter().all(|it| it.is_finished()) {
                recover(site);
                if client.needs_time.swap(false, SeqCst) {
                    // Advance the test's own clock too, because a restarted gateway takes its time
                    // from it.
                    site.clock.offset().unwrap().advance(COOL_DOWN_SECONDS);
                    site.try_advance(COOL_DOWN_SECONDS);
                    // Time alone ends no outage while the last payment to fail is open.
                    site.try_resume_rails();
                }
                thread::sleep(Duration::from_millis(10));
            }
            lanes.into_iter().flat_map(|it| it.join().unwrap()).collect()
        });
        faults.arm(None);
        recover(site);
        outcomes
    }

    fn pass_time(&self, seconds: u32) {
        self.site.clock.offset().unwrap().advance(seconds);
        advance(&self.site.staff(), seconds.into());
    }

    fn release_delayed(&self) {
        self.site.providers.named().iter().for_each(|(_, it)| it.release_delayed());
    }

    /// Makes the bank query the providers for every open payment, and returns those that remain
    /// open.
    fn refresh_open(&self) -> Vec<Value> {
        let is_open = |it: &Value| it["status"] == "pending" || it["status"] == "needs_review";
        let staff = self.site.staff();
        let refresh = |it: Value| staff.ok(&format!("{}/refresh", super::path(&it)), &json!({}));
        self.site.payments().into_iter().filter(is_open).map(refresh).filter(is_open).collect()
    }

    /// Resolves all open payments by letting providers finish, advancing the clock and recording
    /// staff decisions.
    fn heal(&self, outcomes: &[Outcome<'_>]) {
        let (staff, mut reviewed) = (self.site.staff(), BTreeSet::new());
        for _ in 0..HEALING_STEPS_MAX {
            self.release_delayed();
            outcomes.iter().for_each(|it| it.settle(&self.site.providers));
            let open = self.refresh_open();
            if open.is_empty() {
                return;
            }
            // Staff wait one step before deciding, in case a submission was in flight when the
            // clock jumped.
            for payment in open.iter().filter(|it| it["status"] == "needs_review") {
                if reviewed.insert(text(&payment["id"]).to_owned()) {
                    continue;
                }
                let plan = outcomes.iter().find(|it| it.plan.is_of(payment)).unwrap().plan;
                let truth = plan.at_providers(&self.site.providers);
                let is_paid = truth.iter().any(|(_, it)| it.status == Status::Succeeded);
                let outcome = if is_paid { "succeeded" } else { "failed" };
                let path = format!("{}/resolve", super::path(payment));
                let (status, resolved) = staff.post(&path, &json!({ "outcome": outcome }));
                assert!(status == 200 || resolved["code"] == "not-under-review", "{resolved}");
                if resolved["reason"] == "resolved_by_staff" {
                    self.counts.add(format!("staff: {outcome}"));
                }
            }
            self.pass_time(REVIEW_SECONDS);
        }
        panic!("these payments are stranded: {:#?}", self.refresh_open());
    }
}

#[test]
#[ignore = "long: kills and restores"]
fn the_bank_and_its_providers_agree_after_faults() {
    site::serve_if_child();
    let number = |name| std::env::var(name).ok().map(|it| it.parse::<u64>().expect(name));
    let first_seed = number("HUNDI_EXTERNAL_SEED").unwrap_or(0);
    let batches = number("HUNDI_EXTERNAL_RUNS").unwrap_or(1).div_ceil(RUNS_PER_BATCH);
    let (counts, mut done) = (Counts::default(), 0);
    while done < batches || !counts.missing().is_empty() && done < batches + EXTRA_BATCHES_MAX {
        Batch::run(first_seed + done * RUNS_PER_BATCH, &counts);
        done += 1;
        println!("batch {done} has passed; yet to occur: {:?}", counts.missing());
    }
    println!("{} runs from seed {first_seed}", done * RUNS_PER_BATCH);
    counts.0.lock().unwrap().iter().for_each(|(name, count)| println!("{count:>6} {name}"));
    assert_eq!(counts.missing(), [""; 0], "these never occurred");
}
