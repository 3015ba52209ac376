//! Results of the sync benchmark, and the targets they are checked against.

use super::contact::Opening;
use super::difference::{Mix, Placement};
use super::disk::Disk;
use super::figures::Figures;
use super::{Options, plot};
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use serde::Serialize;
use serde_json::{Value, json};

/// Maximum traffic between two identical nodes, in bytes, both directions combined.
const EQUAL_BYTES_MAX: u64 = 16;
/// Maximum protocol overhead to reconcile ten differing authors, in bytes.
const TEN_METADATA_BYTES_MAX: u64 = 1_024;
/// Maximum number of one-way network trips to sync ten differing authors, if the initiator already
/// knows that the nodes differ.
const TEN_HALF_TRIPS_MAX: u64 = 4;
/// Traffic allowed per sync, in bytes, in addition to the limit that is proportional to the size of
/// the missing items.
const TOTAL_SLACK_BYTES: u64 = 1_024;
/// Traffic allowed per short sync session, in bytes, in addition to the limit that is proportional
/// to the payload.
const WALK_CONTACT_SLACK_BYTES: u64 = 2_048;
/// Maximum total traffic of a series of short sync sessions, in percent of the payload.
const WALK_PERCENT_MAX: u64 = 110;
/// Maximum memory of a sync session, in bytes.
pub(super) const SESSION_BYTES_MAX: u64 = 1 << 20;
/// Columns of the "Sessions" table.
const COLUMNS: [&str; 12] = [
    "case",
    "authors",
    "difference as differ",
    "mix",
    "placement",
    "opening",
    "minimum_bytes as at least",
    "metadata_bytes as bytes",
    "round_trips as trips",
    "cpu_ms as ms",
    "ratio_to_missing as ratio",
    "peak_session_bytes as memory",
];
/// Columns of the table of sync sessions that are too short to finish.
const WALK_COLUMNS: [&str; 7] = [
    "name",
    "contact_bytes as bytes each time",
    "contacts",
    "fruitless as without gain",
    "total_bytes as bytes",
    "payload_bytes as of them items",
    "converged as all is everywhere",
];

/// One row of the "Sessions" table: a configuration and its measurements.
#[derive(Clone, Debug)]
pub struct Row {
    /// Name of the benchmark case.
    pub case: &'static str,
    /// Number of authors that both nodes share.
    pub authors: u64,
    /// Number of authors whose logs differ.
    pub difference: u64,
    /// The ways in which the two nodes' copies of those logs differ.
    pub mix: Mix,
    /// How the authors with differing logs were chosen: at random or by recent activity.
    pub placement: Placement,
    /// Whether the initiator knew in advance that the nodes differ.
    pub opening: Opening,
    /// Theoretical minimum overhead of any protocol, in bytes (see [`super::bound`]).
    pub minimum_bytes: u64,
    /// Number of runs in which the nodes did not converge, or the new items received did not match
    /// those missing.
    pub unequal: u64,
    /// Traffic, time and memory of the sync sessions, aggregated over all random seeds.
    pub figures: Figures,
}

impl Row {
    /// Returns a label for progress messages and target names.
    pub(super) fn name(&self) -> String {
        format!(
            "{} authors, {} differ ({}, {}, {})",
            self.authors,
            self.difference,
            self.mix.name(),
            self.placement.name(),
            self.opening.name()
        )
    }

    fn to_json(&self) -> Value {
        let mut row = self.figures.to_json();
        let about = json!({
            "case": self.case,
            "authors": self.authors,
            "difference": self.difference,
            "mix": self.mix.name(),
            "placement": self.placement.name(),
            "opening": self.opening.name(),
            "minimum_bytes": self.minimum_bytes,
            "unequal": self.unequal,
        });
        if let Value::Object(about) = about {
            row.extend(about);
        }
        Value::Object(row)
    }
}

/// Results of a series of contacts (sync sessions) that are each too short for a full sync.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ContactSeries {
    /// Name of the benchmark case.
    pub name: &'static str,
    /// Number of differing authors, or 0 if the case does not set it.
    pub difference: u64,
    /// Number of log entries that both nodes must end up with, or 0 if the benchmark case does not
    /// set it.
    pub entries: u64,
    /// Maximum number of bytes that each sync session may transfer.
    pub contact_bytes: u64,
    /// Number of sync sessions in the series.
    pub contacts: u64,
    /// Number of sync sessions that transferred no new item, including a final one with nothing
    /// left to send.
    pub fruitless: u64,
    /// Number of consecutive sync sessions without a new item at the end of the series.
    pub fruitless_in_a_row: u64,
    /// Total traffic of all sync sessions, in bytes.
    pub total_bytes: u64,
    /// Encoded size of the items that were new to their receiver, in bytes.
    pub payload_bytes: u64,
    /// Number of items that were new to their receiver.
    pub items: u64,
    /// Peak memory of any session, in bytes.
    pub peak_session_bytes: u64,
    /// Whether both nodes ended up with every item.
    pub converged: bool,
}

impl ContactSeries {
    pub(super) fn new(name: &'static str, contact_bytes: u64) -> Self {
        Self {
            name,
            difference: 0,
            entries: 0,
            contact_bytes,
            contacts: 0,
            fruitless: 0,
            fruitless_in_a_row: 0,
            total_bytes: 0,
            payload_bytes: 0,
            items: 0,
            peak_session_bytes: 0,
            converged: false,
        }
    }
}

/// Accumulated results of the sync benchmark.
#[derive(Debug)]
pub(super) struct Results {
    seeds: u64,
    authors: u64,
    quick: bool,
    /// Rows of the "Sessions" table, in order.
    pub rows: Vec<Row>,
    /// Results of each series of sync sessions that are too short to finish, in table order.
    pub walks: Vec<ContactSeries>,
    /// Results of the benchmark of a large on-disk store, if it ran.
    pub disk: Option<Disk>,
    /// The targets checked so far, with their outcomes.
    pub expectations: Expectations,
}

impl Results {
    pub(super) fn new(options: &Options) -> Self {
        Self {
            seeds: options.seeds,
            authors: options.authors as u64,
            quick: options.quick,
            rows: Vec::new(),
            walks: Vec::new(),
            disk: None,
            expectations: Expectations::default(),
        }
    }

    /// Checks the targets that apply to every row: convergence and session memory.
    pub(super) fn check_row(&mut self, row: &Row) {
        let name = format!("{}: differences that did not end equal", row.name());
        self.expectations.at_most(name, row.unequal, 0);
        let name = format!("{}: peak memory of a session, bytes", row.name());
        self.expectations.at_most(name, row.figures.peak_bytes.max, SESSION_BYTES_MAX);
    }

    /// Checks the traffic and round-trip targets for one configuration of the `sets` case (two
    /// nodes that differ in a given number of authors).
    pub(super) fn check_set_row(&mut self, row: &Row) {
        self.check_row(row);
        let name = row.name();
        let figures = &row.figures;
        match (row.mix, row.difference) {
            (_, 0) => {
                let what = format!("{name}: bytes on the link");
                self.expectations.at_most(what, figures.total.max, EQUAL_BYTES_MAX);
            }
            (Mix::Mixed, 10) => {
                let what = format!("{name}: metadata at p95, bytes");
                self.expectations.at_most(what, figures.metadata[2].p95, TEN_METADATA_BYTES_MAX);
                let what = format!("{name}: one-way trips at p95");
                let more = u64::from(row.opening == Opening::Blind);
                self.expectations.at_most(what, figures.half_trips.p95, TEN_HALF_TRIPS_MAX + more);
            }
            (Mix::One, _) => {
                let what = format!("{name}: bytes above 1.25 times what was missing");
                self.expectations.at_most(what, figures.above_125, TOTAL_SLACK_BYTES);
            }
            (Mix::Three, _) => {
                let what = format!("{name}: bytes above 1.15 times what was missing");
                self.expectations.at_most(what, figures.above_115, TOTAL_SLACK_BYTES);
            }
            (Mix::Mixed, _) => {}
        }
    }

    /// Checks the convergence and traffic targets for a series of short sync sessions.
    pub(super) fn check_series(&mut self, walk: &ContactSeries) {
        let name = walk.name;
        let lost = format!("{name}: ends that do not hold everything");
        self.expectations.at_most(lost, u64::from(!walk.converged), 0);
        // Allow one sync session without progress: the travelling phone may visit a village that
        // already has everything it carries.
        let in_vain = u64::from(walk.entries > 0);
        self.expectations.at_most(
            format!("{name}: contacts without gain"),
            walk.fruitless,
            in_vain,
        );
        let memory = format!("{name}: peak memory of a session, bytes");
        self.expectations.at_most(memory, walk.peak_session_bytes, SESSION_BYTES_MAX);
        if walk.entries > 0 {
            let limit = walk.payload_bytes * WALK_PERCENT_MAX / 100
                + walk.contacts * WALK_CONTACT_SLACK_BYTES;
            self.expectations.at_most(format!("{name}: bytes in all"), walk.total_bytes, limit);
        }
    }

    /// Converts the results into a report with tables and a plot.
    pub(super) fn report(self, elapsed_ms: u64) -> Report {
        let facts = json!({
            "seeds": self.seeds,
            "authors": self.authors,
            "quick": self.quick,
            "cases": self.rows.iter().map(Row::to_json).collect::<Vec<_>>(),
            "walks": self.walks,
            "disk": self.disk,
        });
        let tables = vec![
            Table::of_list("Sessions", &facts["cases"], &COLUMNS),
            Table::of_list("Short contacts", &facts["walks"], &WALK_COLUMNS),
            Table::of_fields("On disk", &facts["disk"]),
        ];
        let (plot, expectations) = (plot::svg(&self.rows), self.expectations);
        Report { facts, tables, expectations, plot, elapsed_ms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::measure::Sample;

    fn empty_results() -> Results {
        let cases = Vec::new();
        Results::new(&Options { seeds: 1, authors: 100, quick: true, cases })
    }

    fn failing(facts: &Results) -> Vec<&str> {
        let failed = facts.expectations.all().iter().filter(|one| !one.held);
        failed.filter_map(|one| one.name.rsplit(": ").next()).collect()
    }

    #[test]
    fn exceeded_traffic_or_round_trip_targets_are_reported() {
        let sample = |metadata: u64, half_trips| Sample {
            sent: [1_000, 1_000 + metadata],
            items: [1_000, 1_000],
            half_trips,
            ..Sample::default()
        };
        let row = |mix, difference, sample: Sample, unequal| {
            let placement = Placement::Recent;
            Row {
                case: "sets",
                authors: 100,
                difference,
                mix,
                placement,
                opening: Opening::Advertised,
                minimum_bytes: 0,
                unequal,
                figures: Figures::of(&[sample]),
            }
        };
        for (row, expected) in [
            (row(Mix::Mixed, 10, sample(1_024, 4), 0), &[][..]),
            (row(Mix::Mixed, 10, sample(1_025, 4), 0), &["metadata at p95, bytes"][..]),
            (row(Mix::Mixed, 10, sample(9, 5), 0), &["one-way trips at p95"]),
            (row(Mix::Mixed, 1, sample(9, 9), 1), &["differences that did not end equal"]),
            (row(Mix::Mixed, 0, sample(9, 2), 0), &["bytes on the link"]),
            (row(Mix::One, 1, sample(1_524, 2), 0), &[]),
            (row(Mix::One, 1, sample(1_525, 2), 0), &["bytes above 1.25 times what was missing"]),
            (row(Mix::Three, 1, sample(1_324, 2), 0), &[]),
            (row(Mix::Three, 1, sample(1_325, 2), 0), &["bytes above 1.15 times what was missing"]),
        ] {
            let mut facts = empty_results();
            facts.check_set_row(&row);
            assert_eq!(failing(&facts), expected, "{row:?}");
            assert_eq!(facts.expectations.held(), expected.is_empty());
        }
    }

    #[test]
    fn bench_fails_if_interrupted_syncs_miss_items_or_waste_traffic() {
        let good = ContactSeries {
            entries: 10,
            contacts: 2,
            total_bytes: 11_000 + 2 * 2_048,
            payload_bytes: 10_000,
            converged: true,
            ..ContactSeries::new("villages", 1)
        };
        let worse: [(ContactSeries, &str); 3] = [
            (
                ContactSeries { converged: false, ..good.clone() },
                "ends that do not hold everything",
            ),
            (ContactSeries { fruitless: 2, ..good.clone() }, "contacts without gain"),
            (ContactSeries { total_bytes: good.total_bytes + 1, ..good.clone() }, "bytes in all"),
        ];
        let mut all = empty_results();
        all.check_series(&good);
        assert!(all.expectations.held());
        for (walk, expected) in worse {
            let mut facts = empty_results();
            facts.check_series(&walk);
            assert_eq!(failing(&facts), [expected]);
        }
    }
}
