//! Counters and pass criteria of the power-cut test.

use super::Options;
use super::workload::Failure;
use super::writer::{Hold, WriterProgress};
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use serde::Serialize;
use serde_json::json;

/// Maximum number of failure messages kept per store.
const FAILURES_MAX: usize = 20;

/// Columns of the results table.
const COLUMNS: [&str; 13] = [
    "store",
    "cuts",
    "kills",
    "cuts_between_persist_and_ack as between persist and ack",
    "acknowledged",
    "batches as compared",
    "unacknowledged_found",
    "torn_tails",
    "indexes_caught_up",
    "indexes_rebuilt",
    "lost",
    "unopened",
    "contradictions",
];

/// Power-cut counters for one store.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Counts {
    /// Kind of store: `node` or `journal`.
    pub store: &'static str,
    /// Number of power cuts.
    pub cuts: u64,
    /// Number of writers killed with the power on.
    pub kills: u64,
    /// Number of power cuts made while the writer was paused between writing a batch and
    /// acknowledging it.
    pub cuts_between_persist_and_ack: u64,
    /// Number of batches acknowledged before a power cut.
    pub acknowledged: u64,
    /// Number of batches verified after a power cut.
    pub batches: u64,
    /// Number of power cuts after which the store contained an unacknowledged batch.
    pub unacknowledged_found: u64,
    /// Number of power cuts that left a partly written batch, which recovery truncated.
    pub torn_tails: u64,
    /// Number of power cuts after which the store's index had to replay batches from the segment
    /// files.
    pub indexes_caught_up: u64,
    /// Number of power cuts after which the store's index was rebuilt.
    pub indexes_rebuilt: u64,
    /// Number of store compactions that freed space before a power cut or a kill.
    pub freed: u64,
    /// Number of power cuts that lost acknowledged data.
    pub lost: u64,
    /// Number of power cuts after which the store could not be opened.
    pub unopened: u64,
    /// Number of power cuts after which the store's contents were inconsistent.
    pub contradictions: u64,
    /// Messages of the first `FAILURES_MAX` failures.
    pub failures: Vec<String>,
}

impl Counts {
    pub(super) fn record_cut(&mut self, progress: &WriterProgress, hold: Option<Hold>) {
        self.cuts += 1;
        self.cuts_between_persist_and_ack += u64::from(progress.held && hold.is_some());
        self.freed += progress.freed;
        self.acknowledged += progress.acknowledged_here();
    }

    pub(super) fn record_failure(&mut self, failure: &Failure, line: String) {
        match failure {
            Failure::Lost(_) => self.lost += 1,
            Failure::Unopened(_) => self.unopened += 1,
            Failure::Contradiction(_) => self.contradictions += 1,
        }
        if self.failures.len() < FAILURES_MAX {
            self.failures.push(line);
        }
    }

    fn check_targets(&self, all: &mut Expectations) {
        let none = [
            ("lost something", self.lost),
            ("was not opened", self.unopened),
            ("did not fit together", self.contradictions),
        ];
        for (what, count) in none {
            all.equal(&format!("cuts after which the {} store {what}", self.store), &0, &count);
        }
    }
}

/// Builds the report for both stores.
pub(super) fn report(options: &Options, stores: [Counts; 2], elapsed_ms: u64) -> Report {
    let mut expectations = Expectations::default();
    stores.iter().for_each(|counts| counts.check_targets(&mut expectations));
    let failures = stores.iter().flat_map(|counts| counts.failures.clone()).collect::<Vec<_>>();
    let tables = vec![
        Table::of_list("Power cuts", &json!(stores), &COLUMNS),
        Table::of_lines("Failed", &failures),
    ];
    let [node, journal] = stores;
    let Options { seed, barrier, .. } = options;
    let facts = json!({ "seed": seed, "barrier": barrier, "node": node, "journal": journal });
    Report { facts, tables, expectations, elapsed_ms, ..Report::default() }
}
