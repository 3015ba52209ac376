//! Aggregates sync benchmark samples into percentiles and serialises them as JSON. Internally,
//! times are microseconds, ratios are thousandths and trips are one-way. The JSON has decimal
//! milliseconds, ratios and round trips.

use super::measure::{Sample, Spread};
use serde_json::{Map, Value, json};

/// Statistics of one sync benchmark configuration (one table row), over all random seeds.
#[derive(Clone, Copy, Debug)]
pub struct Figures {
    /// Number of samples, one per seed.
    pub seeds: u64,
    /// Protocol overhead in bytes: from the initiator, from the responder, and in total.
    pub metadata: [Spread; 3],
    /// Total traffic, in bytes.
    pub total: Spread,
    /// Size of the items that the nodes lacked before the sync, in bytes.
    pub missing: Spread,
    /// Ratio of total traffic to the size of the items that the nodes lacked, in thousandths.
    /// `None` if they lacked nothing.
    pub ratio: Option<Spread>,
    /// Number of one-way network trips until both nodes held every item.
    pub half_trips: Spread,
    /// Number of one-way network trips until the first new item arrived.
    pub half_trips_first: Option<Spread>,
    /// CPU time that each node spent in the sync session, in microseconds.
    pub cpu_us: [Spread; 2],
    /// CPU time of both nodes for applying received items, in microseconds.
    pub apply_us: Spread,
    /// Peak memory of the sync session on either node, in bytes.
    pub peak_bytes: Spread,
    /// Highest number of sync sessions that the two nodes needed to converge in any sample.
    pub contacts: u64,
    /// Largest amount by which a sample's traffic exceeded 1.25 times the size of the items to
    /// transfer, in bytes.
    pub(super) above_125: u64,
    /// Largest amount by which a sample's traffic exceeded 1.15 times the size of the items to
    /// transfer, in bytes.
    pub(super) above_115: u64,
}

impl Figures {
    /// Computes the statistics of one configuration's samples.
    pub fn of(samples: &[Sample]) -> Self {
        let spread = |figure: &dyn Fn(&Sample) -> u64| Spread::of(samples.iter().map(figure));
        let above = |percent: u64| {
            spread(&|one| one.total().saturating_sub(one.missing() * percent / 100)).max
        };
        let ratios: Vec<u64> = samples.iter().filter_map(Sample::ratio_thousandths).collect();
        let firsts: Vec<u64> = samples.iter().filter_map(|one| one.half_trips_first).collect();
        let some = |values: Vec<u64>| (!values.is_empty()).then(|| Spread::of(values.into_iter()));
        Self {
            seeds: samples.len() as u64,
            metadata: [
                spread(&|one| one.metadata()[0]),
                spread(&|one| one.metadata()[1]),
                spread(&|one| one.total().saturating_sub(one.missing())),
            ],
            total: spread(&Sample::total),
            missing: spread(&Sample::missing),
            ratio: some(ratios),
            half_trips: spread(&|one| one.half_trips),
            half_trips_first: some(firsts),
            cpu_us: [0, 1].map(|side| spread(&|one| one.meter.cpu_ns[side] / 1_000)),
            apply_us: spread(&|one| (one.apply_ns[0] + one.apply_ns[1]) / 1_000),
            peak_bytes: spread(&|one| one.meter.peak_bytes.into_iter().max().unwrap_or(0)),
            contacts: spread(&|one| one.contacts).max,
            above_125: above(125),
            above_115: above(115),
        }
    }

    pub(super) fn to_json(self) -> Map<String, Value> {
        let [up, down, both] = self.metadata;
        let halves = |halves: u64| decimal(halves * 500);
        let first = self.half_trips_first;
        let figures = json!({
            "seeds": self.seeds,
            "metadata_bytes_up": up.p50,
            "metadata_bytes_up_p95": up.p95,
            "metadata_bytes_down": down.p50,
            "metadata_bytes_down_p95": down.p95,
            "metadata_bytes": both.p50,
            "metadata_bytes_p95": both.p95,
            "total_bytes": self.total.p50,
            "total_bytes_p95": self.total.p95,
            "missing_bytes": self.missing.p50,
            "ratio_to_missing": self.ratio.map(|ratio| decimal(ratio.p50)),
            "ratio_to_missing_p95": self.ratio.map(|ratio| decimal(ratio.p95)),
            "round_trips": halves(self.half_trips.p50),
            "round_trips_p95": halves(self.half_trips.p95),
            "round_trips_first_item": first.map(|first| halves(first.p50)),
            "round_trips_first_item_p95": first.map(|first| halves(first.p95)),
            "contacts_max": self.contacts,
            "cpu_ms_a": decimal(self.cpu_us[0].p50),
            "cpu_ms_a_p95": decimal(self.cpu_us[0].p95),
            "cpu_ms_b": decimal(self.cpu_us[1].p50),
            "cpu_ms_b_p95": decimal(self.cpu_us[1].p95),
            "cpu_ms": decimal(self.cpu_us[0].p50 + self.cpu_us[1].p50),
            "apply_ms": decimal(self.apply_us.p50),
            "peak_session_bytes": self.peak_bytes.max,
        });
        match figures {
            Value::Object(figures) => figures,
            _ => Map::new(),
        }
    }
}

/// Converts a count of thousandths to a JSON decimal number.
pub(super) fn decimal(value: u64) -> Value {
    let text = hundi_decimal::format(value, 3);
    serde_json::from_str(&text).unwrap_or(Value::Null)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimal_formats_thousandths() {
        assert_eq!(decimal(1_234).to_string(), "1.234");
        assert_eq!(decimal(42).to_string(), "0.042");
    }
}
