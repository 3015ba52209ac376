//! Benchmarks several gateways that settle payments in one PostgreSQL database, each with its own
//! bank thread and connections. Every run starts from the same journal in an emptied database, and
//! ends with an audit that must find exactly the acknowledged payments.

use super::breakdown::{Split, family_cpu};
use super::load;
use super::world::{World, secrets};
use crate::bench::measure::process_ns;
use crate::town::postgres::Server;
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use hundi_gateway_runtime::bank::archiver::load as load_bank;
use hundi_gateway_runtime::bank::handle::BankHandle;
use hundi_gateway_runtime::bank::task;
use hundi_gateway_runtime::recovery::verify::audit;
use hundi_gateway_storage::journal::postgres::{Address, Options, Postgres};
use hundi_gateway_storage::journal::{JournalStore, Unit};
use hundi_journal::event::Event;
use hundi_journal::prepare::Submission;
use hundi_people::BANK;
use serde_json::{Map, Value, json};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio_postgres::Client;

/// Gateway counts and routing strategies to measure. The first is the baseline.
pub(super) const GATEWAY_CONFIGS: [(usize, Routing); 6] = [
    (1, Routing::Any),
    (2, Routing::Any),
    (4, Routing::Any),
    (2, Routing::ByPayer),
    (4, Routing::ByPayer),
    (2, Routing::First),
];
/// Default number of runs per configuration. The median is reported.
pub(super) const RUNS: u32 = 3;
/// Number of events per commit when populating an empty database.
const INITIAL_EVENTS_PER_COMMIT: usize = 4_096;
/// Capacity of the queue of record batches awaiting publication, as in a gateway.
const PUBLISH_QUEUE: usize = 64;
/// The clients of a gateway that only reads.
const READERS: usize = 64;
/// Pause between the queries of each.
const READ_PAUSE: Duration = Duration::from_millis(2);

/// How payments are assigned to gateways.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Routing {
    /// The next batch goes to any free client, so a payer's payments can overtake each other.
    Any,
    /// All payments of a payer go to one gateway, in order.
    ByPayer,
    /// The first gateway gets all payments, and the others answer queries.
    First,
}

impl Routing {
    fn name(self) -> &'static str {
        match self {
            Self::Any => "any",
            Self::ByPayer => "by payer",
            Self::First => "second reads",
        }
    }
}

/// Results for one gateway count and routing strategy.
#[derive(Clone, Debug)]
pub struct Tried {
    /// Number of gateways settling concurrently.
    pub gateways: usize,
    /// How payments were assigned to the gateways.
    pub routing: Routing,
    /// Payment count, lock time and CPU time of each run.
    pub runs: Vec<Split>,
}

impl Tried {
    /// Returns the run with the median throughput.
    fn median(&self) -> Split {
        let mut runs = self.runs.clone();
        runs.sort_by_key(Split::per_s);
        runs.get(runs.len() / 2).cloned().unwrap_or_default()
    }
}

/// Results of the PostgreSQL case.
#[derive(Clone, Debug, Default)]
pub struct Shared {
    /// PostgreSQL server version.
    pub server: String,
    /// Number of payments per submission.
    pub batch: usize,
    /// Number of payments per run.
    pub payments: usize,
    /// Results for payments whose signatures were verified in advance, for each gateway count and
    /// routing strategy.
    pub by_gateways: Vec<Tried>,
    /// Payments per second of a single gateway, including signature verification.
    pub with_signatures: u64,
    /// Discrepancies found by the journal audits.
    pub findings: Vec<String>,
}

impl Shared {
    /// Returns the rate beside a gateway that only reads, in thousandths of the rate alone.
    pub(super) fn beside_reader(&self) -> u64 {
        let rate = |routing| {
            let first = self.by_gateways.iter().find(|it| it.routing == routing);
            first.map_or(0, |it| it.median().per_s())
        };
        rate(Routing::First) * 1_000 / rate(Routing::Any).max(1)
    }

    pub(super) fn to_json(&self) -> Value {
        let rate = |it: &Tried| (it.gateways.to_string(), json!(it.median().per_s()));
        let by = self.by_gateways.iter().filter(|it| it.routing == Routing::Any).map(rate);
        let one = self.by_gateways.first().map(Tried::median).unwrap_or_default();
        let row = |tried: &Tried| {
            let mut row = tried.median().to_json(&one);
            row["routing"] = json!(tried.routing.name());
            row["runs_per_s"] = tried.runs.iter().map(Split::per_s).collect();
            row
        };
        json!({
            "server": self.server,
            "batch": self.batch,
            "payments": self.payments,
            "per_s_by_gateways": by.collect::<Map<_, _>>(),
            "by_gateways": self.by_gateways.iter().map(row).collect::<Value>(),
            "with_signatures_per_s": self.with_signatures,
            "findings": self.findings,
        })
    }
}

/// Runs the PostgreSQL measurements and accumulates their results.
pub(super) struct Gateways<'a> {
    server: &'a Server,
    world: &'a World,
    batch: usize,
    items: Vec<Vec<u8>>,
    /// Initial journal events, which enrol and fund every payer.
    initial_events: Vec<Event>,
    runtime: Runtime,
    results: Shared,
}

impl<'a> Gateways<'a> {
    /// Prepares runs with `batch` payments per submission. Uses `dir` for a temporary copy of the
    /// initial journal.
    ///
    /// # Errors
    /// Fails if `dir` is not writable or the server is unreachable.
    pub(super) fn new(
        server: &'a Server,
        world: &'a World,
        dir: &Path,
        batch: usize,
    ) -> Result<Self> {
        let payments = world.items.len() / batch * batch;
        let (items, _) = world.signers().sign(&world.fixed_payee_plan(0, payments, false))?;
        let founding = {
            let dir = tempfile::tempdir_in(dir).context("cannot make a directory for the store")?;
            let (_, journal) = world.start(&dir.path().join("journal"))?;
            journal.events()?
        };
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        let version = runtime.block_on(async {
            let row = server.connect().await?.query_one("SHOW server_version", &[]).await?;
            anyhow::Ok(row.get(0))
        });
        let untried = |(gateways, routing)| Tried { gateways, routing, runs: Vec::new() };
        let done = Shared {
            server: version.context("the server's version")?,
            batch,
            payments,
            by_gateways: GATEWAY_CONFIGS.map(untried).into(),
            ..Shared::default()
        };
        Ok(Self { server, world, batch, items, initial_events: founding, runtime, results: done })
    }

    /// Settles all payments, pre-verified, in an emptied database, using entry `at` of
    /// [`GATEWAY_CONFIGS`].
    ///
    /// # Errors
    /// Fails if the server or a gateway fails, or on interruption. Audit discrepancies are recorded
    /// as findings instead.
    pub(super) fn run(&mut self, at: usize, say: impl Fn(&str)) -> Result<()> {
        check_interrupted()?;
        let (gateways, routing) = GATEWAY_CONFIGS[at];
        let queues = if routing == Routing::ByPayer { gateways } else { 1 };
        let prepare = |queue| {
            // `World::fixed_payee_plan` assigns payers round-robin.
            let payers = (0..self.world.authors.len()).cycle();
            let own = self.items.iter().zip(payers).filter(|(_, payer)| payer % queues == queue);
            self.world.prepare(&own.map(|(item, _)| item.clone()).collect::<Vec<_>>(), self.batch)
        };
        let writers = if routing == Routing::First { 1 } else { gateways };
        let queues = (0..queues).map(prepare).collect::<Result<_>>()?;
        let split = self.settle([gateways, writers], queues)?;
        let (routing, per_s) = (routing.name(), split.per_s());
        say(&format!("PostgreSQL, gateways: {gateways} ({routing}), {per_s} payments a second"));
        self.results.by_gateways[at].runs.push(split);
        Ok(())
    }

    /// Measures one gateway with signature verification included, and returns all results.
    ///
    /// # Errors
    /// As for [`run`](Self::run).
    pub(super) fn finish(mut self, say: impl Fn(&str)) -> Result<Shared> {
        let decode = |items| Submission::decode(&self.world.network().id(), items);
        let submissions = self.items.chunks(self.batch).map(decode).collect();
        let per_s = self.settle([1, 1], vec![submissions])?.per_s();
        say(&format!("PostgreSQL, with signatures, {per_s} payments a second"));
        Ok(Shared { with_signatures: per_s, ..self.results })
    }

    /// Runs the gateways until every submission is acknowledged, then audits the journal. `queues`
    /// has either one queue shared by all `writers`, or one for each. The other gateways read.
    fn settle(
        &mut self,
        [gateways, writers]: [usize; 2],
        queues: Vec<Vec<Submission>>,
    ) -> Result<Split> {
        let payments = queues.iter().flatten().map(Submission::len).sum::<usize>() as u64;
        let (journal, address) = self.reset_database()?;
        let network = self.world.network();
        let (mut banks, mut tasks, mut stores) = (Vec::new(), Vec::new(), Vec::new());
        for _ in 0..gateways {
            let store = Arc::new(Postgres::open(&address, Options::default(), network.id())?);
            stores.push(Arc::clone(&store));
            let journal: Arc<dyn JournalStore> = store;
            let bank = load_bank(&journal, network, BANK)?;
            let (publish, mut published) = mpsc::channel(PUBLISH_QUEUE);
            self.runtime.spawn(async move { while published.recv().await.is_some() {} });
            let _inside = self.runtime.enter();
            let (bank, task) = task::start(bank, secrets().keys(), journal, publish);
            banks.push(bank);
            tasks.push(task);
        }
        self.runtime.block_on(async { banks[0].begin_signing().await });
        let postgres_before = family_cpu(self.server.pid())?;
        let (cpu_before_ns, from) = (process_ns(), Instant::now());
        let reads = Arc::new(AtomicU64::new(0));
        let readers = banks[writers..].iter().flat_map(|it| [it; READERS]);
        let readers = readers.map(|it| self.runtime.spawn(read(it.clone(), Arc::clone(&reads))));
        let readers = Vec::from_iter(readers);
        let served = banks[..writers].chunks(writers / queues.len()).zip(queues);
        let loads = try_join_all(served.map(|(banks, queue)| load::distribute(banks, queue)));
        let answered: u64 = self.runtime.block_on(loads)?.into_iter().sum();
        readers.iter().for_each(JoinHandle::abort);
        let split = Split {
            payments,
            events: 0,
            reads: reads.load(Ordering::Relaxed),
            wall: from.elapsed(),
            locks: stores.into_iter().map(|store| store.lock_times()).collect(),
            gateways_cpu: Duration::from_nanos(process_ns().saturating_sub(cpu_before_ns)),
            postgres_cpu: family_cpu(self.server.pid())?.saturating_sub(postgres_before),
        };
        ensure!(answered == payments, "{payments} payments came, {answered} were settled at once");
        let head = self.runtime.block_on(async {
            for bank in &banks {
                bank.stop().await;
            }
            for task in tasks {
                task.await??;
            }
            anyhow::Ok(())
        });
        head?;
        let (bank, _) = load_bank(&journal, network, BANK)?;
        let held = Some((bank.events(), bank.journal_head()));
        let audited = audit(&*journal, network.id(), BANK, held)?;
        self.results.findings.extend(audited.findings);
        if audited.report.settled != payments {
            self.results.findings.push(format!(
                "{payments} payments were answered, {} are settled in PostgreSQL",
                audited.report.settled
            ));
        }
        Ok(Split { events: bank.events() - self.initial_events.len() as u64, ..split })
    }

    /// Empties the database and writes the initial events that enrol every payer.
    fn reset_database(&self) -> Result<(Arc<dyn JournalStore>, Address)> {
        let id = self.world.network().id();
        let client = self.runtime.block_on(self.server.connect())?;
        self.runtime.block_on(drop_schema(&client))?;
        let host = self.server.dir().to_string_lossy().replace('/', "%2F");
        let address = Address::parse(&format!("postgres://hundi@{host}/postgres"));
        let address = address.context("the server's address")?;
        Postgres::migrate(&address, Options::default(), id)?;
        let journal: Arc<dyn JournalStore> =
            Arc::new(Postgres::open(&address, Options::default(), id)?);
        for events in self.initial_events.chunks(INITIAL_EVENTS_PER_COMMIT) {
            let known = events.first().map_or(0, |event| event.number - 1);
            ensure!(journal.begin(known)?.is_empty(), "the database is not empty");
            journal.append(&Unit { events: events.to_vec(), ..Unit::default() })?;
        }
        self.runtime.block_on(flush_database(&client))?;
        Ok((journal, address))
    }
}

/// Queries a gateway until it stops. Each query first applies the other gateways' commits.
async fn read(bank: BankHandle, answered: Arc<AtomicU64>) {
    while bank.ask(|it| it.events()).await.is_ok() {
        answered.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(READ_PAUSE).await;
    }
}

/// Drops all tables, so that leftovers from one run do not slow the next.
async fn drop_schema(client: &Client) -> Result<()> {
    let anew = "DROP SCHEMA public CASCADE; CREATE SCHEMA public";
    client.batch_execute(anew).await.context("an empty database")
}

/// Vacuums and checkpoints the database, so that background writes do not distort the measurement.
async fn flush_database(client: &Client) -> Result<()> {
    client.batch_execute("VACUUM ANALYZE").await?;
    client.batch_execute("CHECKPOINT").await?;
    Ok(())
}
