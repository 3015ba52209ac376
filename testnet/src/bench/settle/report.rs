//! Results and targets of the settlement benchmark. Internally, ratios are thousandths and times
//! are microseconds; the report shows both as decimals.

use super::ceiling::Ceiling;
use super::engine::StoreAudit;
use super::load::{Offered, Row};
use super::postgres::Shared;
use super::profile::Profile;
use crate::bench::drawing::{self, Panel, Scale};
use crate::bench::figures::decimal;
use crate::bench::measure::{Spread, on_reference_machine};
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use serde_json::{Map, Value, json};

/// Columns of the tables about gateways that share a journal.
const GATEWAY_RATES: [&str; 7] = [
    "gateways",
    "routing",
    "per_s as payments/s",
    "ratio",
    "payments_per_turn",
    "events",
    "reads_per_s",
];
const GATEWAY_TIMES: [&str; 8] = [
    "gateways",
    "routing",
    "catching_up_us as catching up",
    "deciding_us as deciding",
    "committing_us as committing",
    "hand_over_us as hand-over",
    "gateways_cpu_us as gateways' CPU",
    "postgres_cpu_us as PostgreSQL's CPU",
];
// The limits are the figures of docs/benchmarks/settlement.md, with a quarter for noise.
/// Minimum settlement throughput, in thousandths of the machine's batch verification rate.
const RATIO_MIN: u64 = 330;
/// Minimum throughput of pre-verified payments, in thousandths of the batch verification rate.
const POSTINGS_RATIO_MIN: u64 = 1_100;
/// Minimum throughput when one account receives every payment, in thousandths of the throughput
/// with many payees.
const HOT_ACCOUNT_RATIO_MIN: u64 = 800;
/// Minimum throughput after the journal has grown, in thousandths of the initial throughput. Both
/// are normalised by the machine's speed at the time.
const GROWTH_MIN: u64 = 430;
/// Maximum peak memory after the journal has grown, in thousandths of the initial one.
const GROWTH_MEMORY_MAX: u64 = 10_000;
/// Number of measurements compared at the start and at the end of the journal's growth. Enough to
/// include a few state snapshots.
const GROWTH_STEPS_COMPARED: usize = 10;
/// Maximum time to reopen and replay the grown journal on the reference machine, in milliseconds.
const OPEN_MS_MAX: u64 = 3_200;
/// Minimum rate of a gateway beside one that reads, in thousandths of its rate alone.
const BESIDE_READER_MIN: u64 = 700;
/// Line colours, one per plot panel.
const COLOURS: [&str; 4] = ["#0b6e4f", "#c8553d", "#588bae", "#d9a441"];
/// Columns of the throughput and latency tables.
const COLUMNS: [&str; 11] = [
    "settled as settled so far",
    "batch as requests of",
    "clients",
    "payments",
    "per_s as payments/s",
    "ratio_to_ceiling",
    "cpu_us",
    "p50_ms",
    "p95_ms",
    "p99_ms",
    "peak_mib",
];
/// Columns of the profile table, in microseconds per payment.
const STAGES: [&str; 12] = [
    "batch",
    "payments",
    "total_us as all",
    "decode_us as decode",
    "verify_us as verify",
    "agree_us as agree",
    "open_us as open",
    "decide_us as decide",
    "sign_us as sign",
    "encode_us as encode",
    "store_us as store",
    "wait_us as wait for the disk",
];

/// Accumulated results of the settlement benchmark.
#[derive(Debug)]
pub(super) struct Results {
    seed: u64,
    authors: u32,
    entries: u32,
    ceiling: Option<Ceiling>,
    /// Peak throughput at each batch size.
    pub(super) rows: Vec<Row>,
    /// Results with a single client that sends one payment at a time.
    pub(super) one_at_a_time: Option<Row>,
    /// Results at half of peak throughput.
    pub(super) half: Vec<Offered>,
    /// Results for already verified and decrypted payments: first to many accounts, then all to
    /// one.
    pub(super) postings: Vec<Row>,
    /// Measurements taken as the journal grows, each with the number of payments settled so far.
    pub(super) growth: Vec<(u64, Row)>,
    /// Results of reopening and auditing the store after the journal has grown to its full size.
    pub(super) reopened: Option<StoreAudit>,
    /// Per-stage time breakdowns.
    pub(super) profiles: Vec<Profile>,
    /// Results on PostgreSQL.
    pub(super) shared: Option<Shared>,
    audits: u64,
    findings: Vec<String>,
}

/// Measurements after the journal has grown, in thousandths of their initial values.
struct GrowthRatios {
    /// Ratio of final to initial median throughput, in thousandths.
    throughput: u64,
    /// Ratio of final to initial median throughput, in thousandths, normalised by the machine's
    /// signature verification rate at the time.
    normalised_throughput: u64,
    /// Ratio of final to initial peak memory, in thousandths.
    memory: u64,
}

impl Results {
    pub(super) fn new(seed: u64, authors: u32, entries: u32) -> Self {
        Self {
            seed,
            authors,
            entries,
            ceiling: None,
            rows: Vec::new(),
            one_at_a_time: None,
            half: Vec::new(),
            postings: Vec::new(),
            growth: Vec::new(),
            reopened: None,
            profiles: Vec::new(),
            shared: None,
            audits: 0,
            findings: Vec::new(),
        }
    }

    /// Returns the row with the highest throughput.
    pub(super) fn best(&self) -> Option<&Row> {
        self.rows.iter().max_by_key(|row| row.per_s())
    }

    /// Records an audit's findings, and checks that the store has exactly `answered` settled
    /// payments.
    pub(super) fn record_audit(&mut self, ended: &StoreAudit, answered: u64) {
        self.audits += 1;
        self.findings.extend(ended.findings.iter().cloned());
        if ended.settled != answered {
            let what = format!("{answered} payments were answered, {} are settled", ended.settled);
            self.findings.push(what);
        }
    }

    /// Checks the targets of every case that ran.
    fn expectations(&self) -> Expectations {
        let mut all = Expectations::default();
        if let Some(ratio) = self.best().and_then(|row| self.ratio(row)) {
            let name = "settled, thousandths of the batched ceiling";
            all.at_least(name, ratio, RATIO_MIN);
        }
        for Offered { kept_up, row, .. } in &self.half {
            let name = format!("half of the most load of submissions of {}", row.batch);
            let behind = format!("{name}: times that the engine fell behind");
            all.at_most(behind, u64::from(!kept_up), 0);
        }
        if let Some(ratio) = self.postings.first().and_then(|row| self.ratio(row)) {
            let name = "settled without signatures, thousandths of the batched ceiling";
            all.at_least(name, ratio, POSTINGS_RATIO_MIN);
        }
        if let Some((_, hot)) = self.postings() {
            let name = "payments to one account, thousandths of those to many";
            all.at_least(name, hot, HOT_ACCOUNT_RATIO_MIN);
        }
        if let Some(grown) = self.growth_ratios() {
            let name = "payments beside verifications at the end of the growth, thousandths of the beginning";
            all.at_least(name, grown.normalised_throughput, GROWTH_MIN);
            let name = "memory at the end of the growth, thousandths of the beginning";
            all.at_most(name, grown.memory, GROWTH_MEMORY_MAX);
        }
        if let Some(ended) = &self.reopened {
            let (name, took) = ("opening all of them again, ms", ended.open_ms + ended.replay_ms);
            all.at_most(name, on_reference_machine(took), OPEN_MS_MAX);
        }
        if self.audits > 0 {
            let refused: u64 = self.all_rows().map(|row| row.not_settled).sum();
            let name = "payments that were answered and not settled";
            all.at_most(name, refused, 0);
            let name = format!("findings of {} audits of the books", self.audits);
            all.at_most(name, self.findings.len() as u64, 0);
        }
        if let Some(shared) = &self.shared {
            let name = "findings in the journals in PostgreSQL";
            all.at_most(name, shared.findings.len() as u64, 0);
            let name = "beside a gateway that reads, thousandths of the rate alone";
            all.at_least(name, shared.beside_reader(), BESIDE_READER_MIN);
        }
        all
    }

    fn all_rows(&self) -> impl Iterator<Item = &Row> {
        let half = self.half.iter().map(|offered| &offered.row);
        let growth = self.growth.iter().map(|(_, row)| row);
        let rows = self.rows.iter().chain(&self.one_at_a_time).chain(&self.postings);
        rows.chain(half).chain(growth)
    }

    /// Returns a measurement's throughput in thousandths of the batch signature verification rate.
    /// Uses the rate sampled just before the measurement if there is one, otherwise that of the
    /// whole run.
    fn ratio(&self, row: &Row) -> Option<u64> {
        let verified_per_s = row.verified_per_s.or(self.ceiling.map(|it| it.batched.per_s));
        (row.per_s() * 1_000).checked_div(verified_per_s?)
    }

    /// Returns the throughput for payments verified in advance, and the ratio to it, in
    /// thousandths, when all of them go to one account.
    fn postings(&self) -> Option<(u64, u64)> {
        let [spread, hot] = self.postings.as_slice() else { return None };
        Some((spread.per_s(), (hot.per_s() * 1_000).checked_div(spread.per_s())?))
    }

    /// Compares the last measurements on the growing journal with the first ones. Skips the very
    /// first, in which the bank's caches are cold.
    fn growth_ratios(&self) -> Option<GrowthRatios> {
        let (_, parts) = self.growth.split_first()?;
        let several = GROWTH_STEPS_COMPARED.min(parts.len() / 2);
        let (first, last) = (&parts[..several], &parts[parts.len() - several..]);
        let ratio = |first: u64, last: u64| (last * 1_000).checked_div(first);
        let middle = |value: &dyn Fn(&Row) -> u64| {
            let of = |parts: &[(u64, Row)]| Spread::of(parts.iter().map(|(_, row)| value(row))).p50;
            ratio(of(first), of(last))
        };
        let most =
            |parts: &[(u64, Row)]| parts.iter().map(|(_, row)| row.peak_bytes).max().unwrap_or(0);
        Some(GrowthRatios {
            throughput: middle(&Row::per_s)?,
            normalised_throughput: middle(&|row| self.ratio(row).unwrap_or(0))?,
            memory: ratio(most(first), most(last))?,
        })
    }

    fn row_json(&self, row: &Row) -> Map<String, Value> {
        let latency = &row.latency_us;
        let value = json!({
            "batch": row.batch,
            "payments": row.payments,
            "per_s": row.per_s(),
            "cpu_us": decimal(row.cpu_ns_each()),
            "submissions": row.submissions,
            "p50_ms": decimal(latency.p50),
            "p95_ms": decimal(latency.p95),
            "p99_ms": decimal(latency.p99),
            "max_ms": decimal(latency.max),
            "peak_mib": decimal(mib_thousandths(row.peak_bytes)),
        });
        let Value::Object(mut map) = value else { return Map::new() };
        if let Some(clients) = row.clients {
            map.insert("clients".to_owned(), json!(clients));
        }
        if let Some(ratio) = self.ratio(row) {
            map.insert("ratio_to_ceiling".to_owned(), decimal(ratio));
        }
        map
    }

    fn embedded_json(&self) -> Option<Value> {
        let mut embedded = self.row_json(self.best()?);
        let rows: Vec<_> = self.rows.iter().map(|row| self.row_json(row)).collect();
        embedded.insert("batches".to_owned(), json!(rows));
        if let Some(row) = &self.one_at_a_time {
            embedded.insert("one_at_a_time".to_owned(), json!(self.row_json(row)));
        }
        if !self.half.is_empty() {
            let half = self.half.iter().map(|offered| {
                let Offered { most_per_s, per_s, kept_up, row, rounds_p99_us } = offered;
                let mut map = self.row_json(row);
                map.insert("most_per_s".to_owned(), json!(most_per_s));
                map.insert("offered_per_s".to_owned(), json!(per_s));
                map.insert("kept_up".to_owned(), json!(kept_up));
                map.insert("rounds_p99_us".to_owned(), json!(rounds_p99_us));
                map
            });
            embedded.insert("half_load".to_owned(), json!(half.collect::<Vec<_>>()));
        }
        Some(Value::Object(embedded))
    }

    fn growth_json(&self) -> Option<Value> {
        let ended = self.reopened.as_ref()?;
        let parts = self.growth.iter().map(|(settled, row)| {
            let mut map = self.row_json(row);
            map.insert("settled".to_owned(), json!(settled));
            map
        });
        Some(json!({
            "parts": parts.collect::<Vec<_>>(),
            "ratio_to_ceiling": decimal(self.growth_ratios()?.normalised_throughput),
            "memory_ratio": decimal(self.growth_ratios()?.memory),
            "events": ended.events,
            "open_ms": ended.open_ms,
            "replay_ms": ended.replay_ms,
        }))
    }

    fn to_json(&self) -> Value {
        let mut facts = json!({
            "seed": self.seed,
            "authors": self.authors,
            "entries": self.entries,
            "cores": cores(),
        });
        if let Some(ceiling) = &self.ceiling {
            facts["ceiling"] = json!({
                "rounds": ceiling.rounds,
                "single_per_s": ceiling.single.per_s,
                "single_cpu_us": decimal(ceiling.single.cpu_ns),
                "batched_per_s": ceiling.batched.per_s,
                "batched_cpu_us": decimal(ceiling.batched.cpu_ns),
                "batch": ceiling.batch,
                "fsync_per_s": ceiling.fsync_per_s,
            });
        }
        if let Some(embedded) = self.embedded_json() {
            facts["embedded"] = embedded;
        }
        if let Some((per_s, hot)) = self.postings() {
            facts["postings_per_s"] = json!(per_s);
            facts["hot_account_ratio"] = decimal(hot);
            facts["postings"] = self.postings.iter().map(|row| json!(self.row_json(row))).collect();
        }
        if let (Some(growth), Some(grown)) = (self.growth_json(), self.growth_ratios()) {
            facts["growth"] = growth;
            facts["growth_ratio"] = decimal(grown.throughput);
        }
        if !self.profiles.is_empty() {
            facts["profile"] = self.profiles.iter().map(profile_json).collect();
        }
        if let Some(shared) = &self.shared {
            facts["postgres"] = shared.to_json();
        }
        if self.audits > 0 {
            let shared = self.shared.as_ref().is_none_or(|shared| shared.findings.is_empty());
            facts["audit_ok"] = json!(self.findings.is_empty() && shared);
            facts["audits"] = json!(self.audits);
            facts["findings"] = json!(self.findings);
        }
        facts
    }

    fn plot(&self) -> String {
        let panel = |title: &str, at, scales, points| Panel {
            title: title.to_owned(),
            scales,
            lines: vec![(COLOURS[at], points)],
        };
        let by_batch = |value: &dyn Fn(&Row) -> u64| -> Vec<(u64, u64)> {
            self.rows.iter().map(|row| (row.batch as u64, value(row).max(1))).collect()
        };
        let by_size = |value: &dyn Fn(&Row) -> u64| -> Vec<(u64, u64)> {
            self.growth.iter().map(|(settled, row)| (*settled, value(row))).collect()
        };
        let (powers, linear) = ([Scale::Logarithmic; 2], [Scale::Linear; 2]);
        let mib = by_size(&|it| it.peak_bytes >> 20);
        let panels = [
            panel("payments/s by batch", 0, powers, by_batch(&Row::per_s)),
            panel("p99 (us) by batch", 1, powers, by_batch(&|it| it.latency_us.p99)),
            panel("payments/s by payments settled", 2, linear, by_size(&Row::per_s)),
            panel("MiB by payments settled", 3, linear, mib),
        ];
        let names = ["throughput", "latency", "growth", "memory"];
        drawing::svg(&panels, &names.into_iter().zip(COLOURS).collect::<Vec<_>>())
    }

    /// Converts the results and the measured hardware limits into a report.
    pub(super) fn report(mut self, ceiling: Option<Ceiling>, elapsed_ms: u64) -> Report {
        self.ceiling = ceiling;
        let facts = self.to_json();
        let embedded = &facts["embedded"];
        let postgres = &facts["postgres"];
        let mut found = self.findings.clone();
        found.extend(self.shared.iter().flat_map(|it| it.findings.clone()));
        let of_rows = |title, rows| Table::of_list(title, rows, &COLUMNS[1..]);
        let by_gateways =
            |title, columns: &[&str]| Table::of_list(title, &postgres["by_gateways"], columns);
        let tables = vec![
            Table::of_fields("Ceiling", &facts["ceiling"]),
            of_rows("Payments that are durable and answered", &embedded["batches"]),
            of_rows("One after the other", &embedded["one_at_a_time"]),
            of_rows("Half of the most load", &embedded["half_load"]),
            of_rows("Without signatures: to many, to one", &facts["postings"]),
            Table::of_list("As the books grow", &facts["growth"]["parts"], &COLUMNS),
            Table::of_fields("The grown books", &facts["growth"]),
            Table::of_list("Microseconds of a payment on one thread", &facts["profile"], &STAGES),
            Table::of_fields("In PostgreSQL", postgres),
            by_gateways("Payments/s by gateways", &GATEWAY_RATES),
            by_gateways("Microseconds per payment: write lock, then CPU", &GATEWAY_TIMES),
            Table::of_lines("Found", &found),
        ];
        let (expectations, plot) = (self.expectations(), self.plot());
        Report { facts, tables, expectations, plot, elapsed_ms }
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn mib_thousandths(bytes: u64) -> u64 {
    bytes.saturating_mul(1_000) >> 20
}

fn profile_json(profile: &Profile) -> Value {
    let each = |ns: u64| decimal(ns / profile.payments.max(1));
    let stages = profile.stages.named().map(|(name, ns)| (format!("{name}_us"), each(ns)));
    let mut map: Map<String, Value> = stages.into_iter().collect();
    map.insert("batch".to_owned(), json!(profile.batch));
    map.insert("payments".to_owned(), json!(profile.payments));
    map.insert("checkpoints".to_owned(), json!(profile.checkpoints));
    map.insert("total_us".to_owned(), each(profile.stages.total()));
    Value::Object(map)
}
