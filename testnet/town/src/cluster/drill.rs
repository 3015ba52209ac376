//! The failover drill: injects each fault under load, waits for service, repairs the fault and
//! waits for full redundancy. Safety and recovery are asserted. Outage durations are only reported,
//! because they depend on the machine.

use super::Cluster;
use super::database::Roles;
use super::load::{Load, Payment};
use super::network::{Host, Network};
use super::oracle::{self, Findings};
use crate::town::expect::Expectations;
use crate::town::process::pause;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use anyhow::{Result, ensure};
use clap::ValueEnum;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

const PAYERS: usize = 6;
/// Maximum acceptable outage after a fault (the recovery time objective).
const OUTAGE_LIMIT: Duration = Duration::from_secs(30);
/// The period of undisturbed load before each fault.
const WARM_UP: Duration = Duration::from_secs(1);
const ALL_GATEWAYS: [usize; 3] = [0, 1, 2];

/// SQL that locks the row with the journal's latest event number, so that the next writer blocks
/// while holding the advisory lock.
const BLOCK_WRITERS: &str = "BEGIN; SELECT number FROM head WHERE name = 'journal' FOR UPDATE";
const LOCK_HOLDER: &str = "SELECT pg_stat_clear_snapshot(); \
    SELECT host(client_addr) FROM pg_locks JOIN pg_stat_activity USING (pid) \
    WHERE locktype = 'advisory' AND granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Fault {
    /// Send SIGKILL to the primary's Patroni and PostgreSQL.
    KillPrimary,
    /// Isolate the primary's host, including its etcd member, from all other hosts.
    PartitionPrimary,
    /// Isolate the primary from the other database hosts only, so that gateways keep writing to it.
    SplitBrain,
    /// Isolate the synchronous standby's host from all other hosts.
    PartitionStandby,
    /// Send SIGKILL to a gateway that holds the journal's write lock.
    KillGateway,
    /// Isolate a gateway that holds the write lock from the database, but not from customers.
    PartitionGateway,
}

impl Fault {
    fn name(self) -> String {
        self.to_possible_value().map(|it| it.get_name().to_owned()).unwrap_or_default()
    }
}

/// The timeline of one injected fault. Each payment is attributed to the fault during which it was
/// acknowledged.
struct Round {
    fault: Fault,
    began: Instant,
    /// When service resumed and the repair began.
    recovered: Instant,
    ended: Instant,
}

struct Drill<'n> {
    load: Load,
    cluster: Cluster<'n>,
    progress: Progress,
}

/// Runs the drill with the faults in `only`, or with all faults if `only` is empty.
pub(super) fn run(dir: &Path, only: &[Fault]) -> Result<Report> {
    let (progress, network) = (Progress::new(Instant::now()), Network::isolated()?);
    let cluster = Cluster::start(&network, dir, PAYERS, &progress)?;
    let load = Load::start(&cluster.api, &cluster.payers, &cluster.shop);
    let mut drill = Drill { load, cluster, progress };
    let faults = if only.is_empty() { Fault::value_variants() } else { only };
    let rounds = drill.rounds(faults);
    let Drill { load, cluster, progress } = drill;
    let mut expectations = Expectations::default();
    let mut report = Report { facts: json!({}), ..Report::default() };
    match rounds {
        Ok(rounds) => {
            let payments = load.finish()?;
            progress.say(&format!("checking {} payments at every gateway", payments.len()));
            let findings = oracle::verify_payments(&cluster, &payments, &mut expectations)?;
            report = summarise(&rounds, &payments, &findings);
        }
        Err(error) => expectations.note("recovery", "service".into(), format!("{error:#}"), false),
    }
    Ok(Report { expectations, elapsed_ms: progress.elapsed_ms(), ..report })
}

impl Drill<'_> {
    fn rounds(&mut self, faults: &[Fault]) -> Result<Vec<Round>> {
        let mut roles = self.cluster.database.wait_until_healthy()?;
        self.wait_for_service(Instant::now(), &ALL_GATEWAYS)?;
        let mut rounds = Vec::new();
        for &fault in faults {
            let began = Instant::now();
            self.wait_for_service(began + WARM_UP, &ALL_GATEWAYS)?;
            let victim = self.inject(fault, roles)?;
            self.progress.say(&format!("{}: {victim}", fault.name()));
            // Wait for the failover: an old primary that wrongly keeps acknowledging payments would
            // otherwise look like recovered service.
            if victim == Host::Database(roles.primary) {
                self.cluster.database.wait_for_promotion(roles.primary)?;
            }
            let others = ALL_GATEWAYS.into_iter().filter(|at| victim != Host::Gateway(*at));
            self.wait_for_service(Instant::now(), &others.collect::<Vec<_>>())?;
            let recovered = Instant::now();
            self.progress.say(&format!("  service is back; repairing {victim}"));
            self.repair(fault, victim)?;
            roles = self.cluster.database.wait_until_healthy()?;
            self.wait_for_service(Instant::now(), &ALL_GATEWAYS)?;
            self.progress.say(&format!("  {roles}"));
            rounds.push(Round { fault, began, recovered, ended: Instant::now() });
        }
        Ok(rounds)
    }

    /// Injects a fault and returns the affected host.
    fn inject(&mut self, fault: Fault, roles: Roles) -> Result<Host> {
        let (network, everyone) = (self.cluster.network, Host::all().collect::<Vec<_>>());
        let [primary, standby] = [roles.primary, roles.synchronous].map(Host::Database);
        match fault {
            Fault::KillPrimary => self.cluster.database.kill(roles.primary).map(|()| primary),
            Fault::PartitionPrimary => network.partition(primary, &everyone).map(|()| primary),
            Fault::SplitBrain => network.partition(primary, &Host::DATABASES).map(|()| primary),
            Fault::PartitionStandby => network.partition(standby, &everyone).map(|()| standby),
            Fault::KillGateway | Fault::PartitionGateway => self.fail_lock_holder(fault, roles),
        }
    }

    /// Stalls the journal until a gateway blocks while holding the write lock, then kills or
    /// partitions that gateway.
    fn fail_lock_holder(&mut self, fault: Fault, roles: Roles) -> Result<Host> {
        let Cluster { database, gateways, network, .. } = &mut self.cluster;
        let session = database.connect(roles.primary, "hundi")?;
        session.query(BLOCK_WRITERS)?;
        let deadline = Instant::now() + PATIENCE;
        let holder = loop {
            let addresses = session.query(LOCK_HOLDER)?;
            let holds = |host: &Host| addresses.contains(&network.ip(*host).to_string());
            if let Some(holder) = Host::GATEWAYS.iter().position(holds) {
                break holder;
            }
            ensure!(Instant::now() < deadline, "no gateway takes the write lock");
            pause()?;
        };
        if fault == Fault::KillGateway {
            gateways.kill(holder)?;
        } else {
            network.partition(Host::Gateway(holder), &Host::DATABASES)?;
        }
        session.query("ROLLBACK")?;
        Ok(Host::Gateway(holder))
    }

    fn repair(&mut self, fault: Fault, victim: Host) -> Result<()> {
        match (fault, victim) {
            (Fault::KillPrimary, Host::Database(at)) => self.cluster.database.start_patroni(at),
            (Fault::KillGateway, Host::Gateway(at)) => self.cluster.gateways.start_one(at),
            _ => self.cluster.network.heal(),
        }
    }

    fn wait_for_service(&mut self, since: Instant, gateways: &[usize]) -> Result<()> {
        while !self.load.is_served(since, gateways)? {
            self.cluster.gateways.check_running()?;
            ensure!(since.elapsed() < PATIENCE, "payments did not resume at every gateway");
            pause()?;
        }
        Ok(())
    }
}

fn summarise(rounds: &[Round], payments: &[Payment], findings: &Findings) -> Report {
    let columns = ["fault", "outage s", "in 30 s", "rejoin s", "acknowledged", "lost", "doubled"];
    let (mut table, mut facts) = (Table::new("", &columns), Vec::<Value>::new());
    let longest_wait = |from: Instant, to: Instant| {
        let within = payments.iter().filter(|it| (from..to).contains(&it.acknowledged));
        within.map(|it| it.acknowledged - it.first_sent).max().unwrap_or_default()
    };
    let round_of = |payment: &Payment| {
        rounds.iter().rposition(|round| round.began <= payment.acknowledged).unwrap_or(0)
    };
    for (at, round) in rounds.iter().enumerate() {
        let outage = longest_wait(round.began, round.recovered);
        let rejoin = longest_wait(round.recovered, round.ended);
        let acknowledged = payments.iter().filter(|it| round_of(it) == at).count();
        let count =
            |set: &BTreeSet<usize>| set.iter().filter(|it| round_of(&payments[**it]) == at).count();
        let (name, lost, doubled) =
            (round.fault.name(), count(&findings.lost), count(&findings.doubled));
        let is_in_time = outage.max(rejoin) <= OUTAGE_LIMIT;
        facts.push(json!({
            "fault": name, "outage_ms": outage.as_millis(), "rejoin_ms": rejoin.as_millis(),
            "within_limit": is_in_time, "acknowledged": acknowledged, "lost": lost, "doubled": doubled,
        }));
        let [outage, rejoin] = [outage, rejoin].map(|it| format!("{:.1}", it.as_secs_f64()));
        let verdict = if is_in_time { "yes" } else { "NO" };
        table = table.row(&[&name, &outage, &verdict, &rejoin, &acknowledged, &lost, &doubled]);
    }
    let legend = [
        "Outage is the longest wait of any payment, from its first attempt to its".to_owned(),
        "acknowledgement. Rejoin is the same while the failed host returns.".to_owned(),
    ];
    let tables = vec![table, Table::of_lines("", &legend)];
    Report { facts: json!({ "faults": facts }), tables, ..Report::default() }
}
