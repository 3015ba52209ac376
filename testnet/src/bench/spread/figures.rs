//! Aggregates propagation times and traffic for one network configuration over all seeds.

use crate::bench::measure::Spread as Percentiles;
use hundi_sim::spread::{Links, Setting, Spread, Traffic, Wave};
use serde::Serialize;

/// Percentages of all nodes for which the time until a record reaches them is reported.
const COVERAGE_PERCENTS: [u64; 4] = [50, 90, 99, 100];
/// Percentages of all nodes at which the propagation curve has a point.
const CURVE_PERCENTS: [u64; 13] = [1, 5, 10, 20, 30, 40, 50, 60, 70, 80, 90, 99, 100];

/// Propagation times of one kind of record.
#[derive(Clone, Debug, Serialize)]
pub struct Reach {
    /// Number of records whose propagation was measured.
    pub waves: u64,
    /// Number of records that did not reach every node.
    pub unfinished: u64,
    /// Median time for a record to reach 50, 90, 99 and 100 % of the nodes, in milliseconds. `None`
    /// for a percentage that some record never reached.
    pub p50_ms: [Option<u64>; 4],
    /// 95th percentile of the time to reach 50, 90, 99 and 100 % of the nodes, in milliseconds.
    pub p95_ms: [Option<u64>; 4],
    /// Median propagation curve, as (milliseconds, percent of nodes reached).
    pub curve: Vec<(u64, u64)>,
}

impl Reach {
    fn of(waves: &[&Wave]) -> Self {
        let at = |percent: u64| -> Option<Percentiles> {
            let until: Option<Vec<u64>> = waves.iter().map(|wave| wave.until(percent)).collect();
            until.map(|until| Percentiles::of(until.into_iter()))
        };
        let curve = CURVE_PERCENTS.into_iter().filter_map(|it| Some((at(it)?.p50, it))).collect();
        Self {
            waves: waves.len() as u64,
            unfinished: waves.iter().filter(|wave| wave.until(100).is_none()).count() as u64,
            p50_ms: COVERAGE_PERCENTS.map(|part| at(part).map(|it| it.p50)),
            p95_ms: COVERAGE_PERCENTS.map(|part| at(part).map(|it| it.p95)),
            curve,
        }
    }
}

/// Propagation results for one network configuration.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The simulated network configuration.
    pub setting: Setting,
    /// Largest network diameter over all seeds, in hops.
    pub diameter: u64,
    /// Propagation times of a payment.
    pub payment: Reach,
    /// Propagation times of a double-spend proof, measured from the double spend.
    pub proof: Reach,
    /// Extra transmissions per phone that one payment causes, compared with an idle network, in
    /// thousandths.
    pub payment_transmissions_thousandths: u64,
    /// Extra bytes per phone that one payment causes, compared with an idle network.
    pub payment_bytes: u64,
    /// Transmissions per phone in an idle minute, in thousandths.
    pub quiet_transmissions_thousandths: u64,
    /// Bytes per phone in an idle minute.
    pub quiet_bytes: u64,
}

impl Row {
    pub(super) fn new(setting: Setting, spreads: &[Spread]) -> Self {
        let payments: Vec<&Wave> = spreads.iter().flat_map(|one| &one.payments).collect();
        let proofs: Vec<&Wave> = spreads.iter().map(|one| &one.proof).collect();
        let sum = |pick: fn(&Spread) -> Traffic| {
            spreads
                .iter()
                .map(pick)
                .fold((0, 0), |sum, it| (sum.0 + it.transmissions, sum.1 + it.bytes))
        };
        let (quiet, busy) = (sum(|one| one.quiet), sum(|one| one.busy));
        let (nodes, seeds) = (u64::from(setting.nodes), spreads.len() as u64);
        let of_payments = |busy: u64, quiet: u64| {
            busy.saturating_sub(quiet * u64::from(setting.payments))
                / (nodes * payments.len().max(1) as u64)
        };
        Self {
            setting,
            diameter: spreads.iter().map(|one| one.diameter).max().unwrap_or(0),
            payment: Reach::of(&payments),
            proof: Reach::of(&proofs),
            payment_transmissions_thousandths: of_payments(1_000 * busy.0, 1_000 * quiet.0),
            payment_bytes: of_payments(busy.1, quiet.1),
            quiet_transmissions_thousandths: 1_000 * quiet.0 / (nodes * seeds.max(1)),
            quiet_bytes: quiet.1 / (nodes * seeds.max(1)),
        }
    }

    /// Returns a label that describes the configuration.
    pub fn name(&self) -> String {
        let Setting { nodes, links, shape, loss_percent, .. } = self.setting;
        let shape = format!("{shape:?}").to_lowercase();
        match links {
            Links::Wifi => format!("{nodes} phones, Wi-Fi, {shape}, {loss_percent} % lost"),
            Links::Ble => format!("{nodes} phones, Bluetooth held, {shape}"),
            Links::Meetings => format!("{nodes} phones, Bluetooth, meeting"),
        }
    }

    /// Returns a one-line summary for progress output.
    pub fn line(&self) -> String {
        let ms = |reach: &Reach| reach.p95_ms[2].map_or("never".into(), |ms| format!("{ms} ms"));
        format!(
            "{}: 99 % hold a payment after {}, bar a double-spender after {} (p95)",
            self.name(),
            ms(&self.payment),
            ms(&self.proof)
        )
    }
}
