//! Report of the Bluetooth tests: each scenario's result, and the measurements.

use super::cost::Offer;
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt;

/// Columns of the table of Bluetooth operations needed per payment.
const OFFER_COLUMNS: [&str; 6] = [
    "payee_knows",
    "bytes",
    "round_trips",
    "writes/0/1 as writes, MTU 185",
    "writes/1/1 as MTU 247",
    "writes/2/1 as MTU 517",
];

/// Result of one Bluetooth scenario.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ScenarioResult {
    /// Name of the scenario.
    pub scenario: String,
    /// Whether the scenario passed.
    pub held: bool,
    /// Summary of the observations, or the error message.
    pub seen: String,
    /// Duration of the scenario inside the virtual machine, in milliseconds.
    pub ms: u64,
    /// Measurements, by name.
    #[serde(default)]
    pub figures: BTreeMap<String, u64>,
}

impl ScenarioResult {
    /// Creates a failed result for an error that occurred outside any scenario.
    pub(super) fn failure(scenario: &str, seen: String) -> Self {
        let (scenario, figures) = (scenario.to_owned(), BTreeMap::new());
        Self { scenario, held: false, seen, ms: 0, figures }
    }
}

impl fmt::Display for ScenarioResult {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = if self.held { "held" } else { "FAILED" };
        let (seconds, tenths) = (self.ms / 1_000, self.ms % 1_000 / 100);
        write!(formatter, "{:<24} {word:<6} {seconds:>4}.{tenths} s  {}", self.scenario, self.seen)
    }
}

/// Accumulated results of the Bluetooth tests.
#[derive(Clone, Debug, Default)]
pub(super) struct Results {
    /// Scenario results, in order of completion.
    pub scenarios: Vec<ScenarioResult>,
    /// Bluetooth operations needed for one payment, for payers known and unknown to the payee.
    pub offers: Vec<Offer>,
}

impl Results {
    /// Builds the report, which passes only if at least one scenario ran and none failed.
    pub(super) fn report(self, elapsed_ms: u64) -> Report {
        let mut expectations = Expectations::default();
        expectations.at_least("scenarios", self.scenarios.len() as u64, 1);
        for ScenarioResult { scenario, held, seen, .. } in &self.scenarios {
            expectations.note(scenario, "as it must be".to_owned(), seen.clone(), *held);
        }
        let failed = self.scenarios.iter().filter(|held| !held.held).count();
        let foreign = self.scenarios.iter().find(|held| held.scenario.starts_with("foreign"));
        let worst = self.offers.iter().find(|offer| !offer.payee_knows);
        let by_mtu: BTreeMap<String, usize> = worst
            .map(|offer| offer.writes.iter().map(|(mtu, writes)| (mtu.to_string(), *writes)))
            .into_iter()
            .flatten()
            .collect();
        let figures: BTreeMap<&String, u64> = self
            .scenarios
            .iter()
            .flat_map(|held| &held.figures)
            .map(|(name, at)| (name, *at))
            .collect();
        let share = |bearer: &str| {
            let percent = figures.get(&format!("goodput_{bearer}_percent"))?;
            // Convert whole percent to a decimal fraction.
            hundi_decimal::format(*percent, 2).parse::<Value>().ok()
        };
        let facts = json!({
            "scenarios": self.scenarios,
            "failed": failed,
            "held": expectations.held(),
            "payment_round_trips": worst.map(|offer| offer.round_trips),
            "writes_by_mtu": by_mtu,
            "offers": self.offers,
            "foreign_client": foreign.map(|held| held.held),
            "goodput_share_gatt": share("gatt"),
            "goodput_share_l2cap": share("l2cap"),
            "seconds": elapsed_ms / 1_000,
            "figures": figures,
        });
        let tables = vec![
            Table::of_list("", &facts["scenarios"], &["scenario", "held", "ms", "seen"]),
            Table::of_fields("Figures", &facts["figures"]),
            Table::of_list("First message of a payer", &facts["offers"], &OFFER_COLUMNS),
        ];
        Report { facts, tables, expectations, elapsed_ms, ..Report::default() }
    }
}
