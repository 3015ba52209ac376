//! Results and targets of the propagation benchmark.

use super::figures::{Reach, Row};
use crate::bench::drawing::{self, Line, Panel, Scale};
use crate::town::expect::Expectations;
use crate::town::report::{Report, Table};
use hundi_sim::graph::Shape;
use hundi_sim::partitions::{Loss, Pattern};
use hundi_sim::spread::Links;
use serde_json::json;

/// Maximum p95 time for a record to reach 99 % of phones over Wi-Fi, in milliseconds.
const WIFI_MS_MAX: u64 = 5_000;
/// Maximum p95 time for a record to reach 99 % of phones over persistent Bluetooth links, in
/// milliseconds.
const BLE_MS_MAX: u64 = 60_000;
/// Sentinel time for a record that never arrived.
const NEVER_MS: u64 = u64::MAX;
/// Line colours within a plot panel.
const COLOURS: [&str; 6] = ["#0b6e4f", "#c8553d", "#588bae", "#d9a441", "#7b5ea7", "#222222"];
/// Colour of the line that shows the theoretical loss bound.
const GREY: &str = "#777777";
/// Columns of the propagation table: times at p50 and p95, and traffic per phone.
const COLUMNS: [&str; 15] = [
    "name as phones and links",
    "diameter as apart",
    "payment/waves as waves",
    "payment/p50_ms/0 as payment: 50 % have it",
    "payment/p50_ms/2 as 99 %",
    "payment/p95_ms/2 as p95",
    "payment/p50_ms/3 as all",
    "payment/p95_ms/3 as p95",
    "proof/p50_ms/2 as proof: 99 %",
    "proof/p95_ms/2 as p95",
    "proof/p50_ms/3 as all",
    "proof/p95_ms/3 as p95",
    "payment_bytes as bytes",
    "quiet_transmissions_thousandths as quiet minute: thousandths sent",
    "quiet_bytes as bytes",
];
/// Columns of the double-spend loss table. Amounts are in minor units.
const LOSS_COLUMNS: [&str; 10] = [
    "pattern",
    "places",
    "limit",
    "guarantee",
    "accepted",
    "paid",
    "bank_lost",
    "bank_bound as at most",
    "payees_lost",
    "payees_bound as at most",
];

/// Accumulated results of the propagation benchmark.
#[derive(Debug, Default)]
pub(super) struct Results {
    /// One row per network configuration, in order.
    rows: Vec<Row>,
    /// The worst double-spend loss for each number of network partitions and each spending pattern.
    losses: Vec<Loss>,
    expectations: Expectations,
}

impl Results {
    pub(super) fn add_row(&mut self, row: Row) {
        let name = row.name();
        let goal_ms = match (row.setting.links, row.setting.shape) {
            (Links::Wifi, Shape::Random) => Some(WIFI_MS_MAX),
            (Links::Ble, _) => Some(BLE_MS_MAX),
            _ => None,
        };
        for (what, reach) in [("hold a payment", &row.payment), ("bar a cheat", &row.proof)] {
            if let Some(goal_ms) = goal_ms {
                let measured = reach.p95_ms[2].unwrap_or(NEVER_MS);
                let what = format!("{name}: 99 % {what}, ms at p95");
                self.expectations.at_most(what, measured, goal_ms);
            }
            // If phones connect only when they happen to meet, a record may never reach some of
            // them.
            if row.setting.links != Links::Meetings {
                let what =
                    format!("{name}: everybody comes to {what}; waves that did not get so far");
                self.expectations.at_most(what, reach.unfinished, 0);
            }
        }
        self.rows.push(row);
    }

    pub(super) fn add_loss(&mut self, loss: Loss) {
        let name = format!("{} places, {:?}", loss.places, loss.pattern);
        let bank = format!("{name}: the bank lost, minor units");
        self.expectations.at_most(bank, loss.bank_lost, loss.bank_bound());
        let payees = format!("{name}: payees lost, minor units");
        self.expectations.at_most(payees, loss.payees_lost, loss.payees_bound());
        let undecided = format!("{name}: payments that the bank did not get to decide");
        self.expectations.at_most(undecided, loss.undecided, 0);
        let unexplained = format!("{name}: sums that do not add up");
        let wrong = u64::from(!loss.is_within_bounds());
        self.expectations.at_most(unexplained, wrong, 0);
        self.losses.push(loss);
    }

    /// Converts the results into a report with tables and a plot.
    pub(super) fn report(self, elapsed_ms: u64) -> Report {
        let rows = self.rows.iter().map(|row| {
            let mut value = json!(row);
            value["name"] = json!(row.name());
            value
        });
        let losses = self.losses.iter().map(|loss| {
            let mut value = json!(loss);
            value["bank_bound"] = json!(loss.bank_bound());
            value["payees_bound"] = json!(loss.payees_bound());
            value
        });
        let (rows, losses) = (rows.collect::<Vec<_>>(), losses.collect::<Vec<_>>());
        let facts = json!({ "spread": rows, "losses": losses });
        let tables = vec![
            Table::of_list("Milliseconds until so many phones have it", &facts["spread"], &COLUMNS),
            Table::of_list("Loss in minor units, the worst seed", &facts["losses"], &LOSS_COLUMNS),
        ];
        let plot = self.plot();
        Report { facts, tables, expectations: self.expectations, plot, elapsed_ms }
    }

    fn plot(&self) -> String {
        let reach = |title: &str, pick: fn(&Row) -> &Reach| Panel {
            title: title.to_owned(),
            scales: [Scale::Logarithmic, Scale::Linear],
            lines: COLOURS
                .into_iter()
                .zip(&self.rows)
                .map(|(colour, row)| {
                    let points = pick(row).curve.iter().map(|(ms, part)| ((*ms).max(10), *part));
                    (colour, points.collect())
                })
                .collect(),
        };
        let loss = |pick: fn(&Loss) -> u64, pattern: Pattern| -> Vec<(u64, u64)> {
            let some = self.losses.iter().filter(|loss| loss.pattern == pattern);
            some.map(|loss| (u64::from(loss.places), pick(loss))).collect()
        };
        let losses = |title: &str, pick: fn(&Loss) -> u64, bound: fn(&Loss) -> u64| {
            let lines: Vec<Line> = vec![
                (GREY, loss(bound, Pattern::Whole)),
                (COLOURS[0], loss(pick, Pattern::Whole)),
                (COLOURS[1], loss(pick, Pattern::Divided)),
            ];
            Panel { title: title.to_owned(), scales: [Scale::Linear; 2], lines }
        };
        let panels = [
            reach("% of phones that hold a payment, by ms", |row| &row.payment),
            reach("% of phones that bar a cheat, by ms", |row| &row.proof),
            losses("payees' loss by places", |it| it.payees_lost, Loss::payees_bound),
            losses("bank's loss by places", |it| it.bank_lost, Loss::bank_bound),
        ];
        let legend = [
            ("Wi-Fi; whole", COLOURS[0]),
            ("sparse; divided", COLOURS[1]),
            ("Wi-Fi, grid", COLOURS[2]),
            ("Bluetooth", COLOURS[3]),
            ("Bluetooth, grid", COLOURS[4]),
            ("meeting", COLOURS[5]),
            ("bound of loss", GREY),
        ];
        drawing::svg(&panels, &legend)
    }
}
