//! Results and targets of the simulator cost benchmark.

use crate::bench::drawing::{self, Panel, Scale};
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use hundi_sim::{Cost, Run};
use serde::Serialize;
use serde_json::json;

/// Size of the reference simulation, to which the CPU time target applies: (phones, simulated
/// minutes).
const REFERENCE_RUN: (u32, u32) = (200, 60);
/// Minimum number of payments in the reference simulation (200 phones for an hour).
const PAYMENTS_MIN: u64 = 1_000;
/// Minimum number of radio connections in the reference simulation (200 phones for an hour).
const CONTACTS_MIN: u64 = 20_000;
/// Maximum CPU time of the reference simulation (200 phones for an hour), including its setup and
/// final fault-free phase, in milliseconds.
const CPU_MS_MAX: u64 = 120_000;
/// Reference machine speed, in signature verifications per second. CPU time is scaled to it before
/// the target is checked.
const VERIFICATIONS_PER_S: u64 = 25_000;
/// Maximum memory of any run, in bytes.
const MEMORY_BYTES_MAX: u64 = 8 << 30;
/// Columns of the results table.
const COLUMNS: [&str; 16] = [
    "nodes as phones",
    "minutes as min",
    "scope_bits as scope",
    "payments",
    "settled as entries settled",
    "contacts",
    "transmissions",
    "faults",
    "adversaries",
    "morning_ms as made ms",
    "storm_ms as lived ms",
    "after_ms",
    "node_hour_us as µs/phone/hour",
    "peak_bytes as memory",
    "verifications_per_s as verified/s",
    "violation",
];

/// Results of one simulator run.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// Number of phones.
    pub nodes: u32,
    /// Simulated duration, in minutes.
    pub minutes: u32,
    /// Shard size: each phone relays the payments of one in `2^scope_bits` authors.
    pub scope_bits: u8,
    /// Number of payments signed.
    pub payments: u64,
    /// Number of entries settled, including parts of payments, refunds and forged entries.
    pub settled: u64,
    /// Number of links established.
    pub contacts: u64,
    /// Number of frames and gossip messages sent.
    pub transmissions: u64,
    /// Number of faults injected.
    pub faults: u64,
    /// Number of adversarial phones.
    pub adversaries: u64,
    /// Number of simulator events processed.
    pub events: u64,
    /// CPU time of the setup phase, in milliseconds.
    pub morning_ms: u64,
    /// CPU time of the main phase with faults, in milliseconds.
    pub storm_ms: u64,
    /// CPU time of the final fault-free phase, the expiry of payment deadlines and the audit, in
    /// milliseconds. 0 if these are skipped.
    pub after_ms: u64,
    /// CPU time of the main phase per phone and simulated hour, in microseconds.
    pub node_hour_us: u64,
    /// Peak heap usage, in bytes.
    pub peak_bytes: u64,
    /// Machine speed in signature verifications per CPU second, averaged from before and after the
    /// run.
    pub verifications_per_s: u64,
    /// The invariant that the run violated, if any.
    pub violation: Option<String>,
}

impl Row {
    pub(super) fn new(run: &Run, cost: &Cost, peak_bytes: u64, verifications_per_s: u64) -> Self {
        let (scenario, counters) = (&run.scenario, &run.counters);
        let node_minutes = u64::from(scenario.nodes) * u64::from(scenario.minutes);
        Self {
            nodes: scenario.nodes,
            minutes: scenario.minutes,
            scope_bits: scenario.scope_bits,
            payments: counters.payments,
            settled: counters.settled,
            contacts: counters.contacts,
            transmissions: counters.frames + counters.gossips,
            faults: counters.faults,
            adversaries: scenario.adversaries.len() as u64,
            events: counters.events,
            morning_ms: cost.morning_ns / 1_000_000,
            storm_ms: cost.storm_ns / 1_000_000,
            after_ms: cost.after_ns / 1_000_000,
            node_hour_us: cost.storm_ns / 1_000 * 60 / node_minutes.max(1),
            peak_bytes,
            verifications_per_s,
            violation: run.violation.as_ref().map(ToString::to_string),
        }
    }

    fn cpu_ms(&self) -> u64 {
        self.morning_ms + self.storm_ms + self.after_ms
    }

    /// Returns a one-line summary for progress output.
    pub fn line(&self) -> String {
        format!(
            "{} phones: {} payments, {} contacts, {} ms of processor time, {} µs per phone and hour",
            self.nodes,
            self.payments,
            self.contacts,
            self.cpu_ms(),
            self.node_hour_us
        )
    }
}

/// Accumulated results of the simulator cost benchmark.
#[derive(Debug, Default)]
pub(super) struct Results {
    rows: Vec<Row>,
    expectations: Expectations,
}

impl Results {
    pub(super) fn add(&mut self, row: Row) {
        let name = format!("{} phones", row.nodes);
        let violated = u64::from(row.violation.is_some());
        self.expectations.at_most(format!("{name}: violations"), violated, 0);
        let memory = format!("{name}: memory, bytes");
        self.expectations.at_most(memory, row.peak_bytes, MEMORY_BYTES_MAX);
        if (row.nodes, row.minutes) == REFERENCE_RUN {
            let payments = format!("{name}: payments");
            self.expectations.at_least(payments, row.payments, PAYMENTS_MIN);
            let contacts = format!("{name}: contacts");
            self.expectations.at_least(contacts, row.contacts, CONTACTS_MIN);
            let cpu =
                format!("{name}: processor time at {VERIFICATIONS_PER_S} verifications/s, ms");
            let cpu_ms = row.cpu_ms() * row.verifications_per_s / VERIFICATIONS_PER_S;
            self.expectations.at_most(cpu, cpu_ms, CPU_MS_MAX);
        }
        self.rows.push(row);
    }

    fn plot(&self) -> String {
        let colours = ["#0b6e4f", "#588bae"];
        let points = |value: &dyn Fn(&Row) -> u64| -> Vec<(u64, u64)> {
            self.rows.iter().map(|row| (u64::from(row.nodes), value(row))).collect()
        };
        let panel = |title: &str, colour, points| Panel {
            title: title.to_owned(),
            scales: [Scale::Logarithmic; 2],
            lines: vec![(colour, points)],
        };
        let time = points(&|row| row.node_hour_us);
        let memory = points(&|row| row.peak_bytes / u64::from(row.nodes.max(1)));
        let panels = [
            panel("µs of processor time per phone and hour, by phones", colours[0], time),
            panel("bytes of memory per phone, by phones", colours[1], memory),
        ];
        drawing::svg(&panels, &[("time", colours[0]), ("memory", colours[1])])
    }

    /// Converts the results into a report with a table and a plot.
    pub(super) fn report(self, elapsed_ms: u64) -> Report {
        let facts = json!({ "villages": self.rows });
        let tables = vec![Table::of_list("", &facts["villages"], &COLUMNS)];
        let plot = self.plot();
        Report { facts, tables, expectations: self.expectations, plot, elapsed_ms }
    }
}
