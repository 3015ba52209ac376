//! Timing of kills relative to in-flight requests. A kill is aimed by watching the store's segment
//! files grow, and classified after the restart by comparing the client's responses with the
//! store's contents.

use serde::Serialize;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

/// Upper bounds of the histogram buckets, in microseconds from sending a request to the kill. One
/// more bucket holds longer times.
const BUCKETS_US: [u64; 9] = [250, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 64_000];

/// State of a process's latest request at the moment when the process was killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KillPhase {
    /// No request was in flight.
    Idle,
    /// A request was in flight, and had not been persisted.
    BeforePersist,
    /// A request had been persisted, but not acknowledged.
    BeforeAcknowledgement,
}

/// Kill counts in one histogram bucket.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Bucket {
    before_persist: u64,
    before_acknowledgement: u64,
}

/// Kill counts by request state and time since the request.
#[derive(Clone, Debug, Default)]
pub(super) struct Histogram {
    idle: u64,
    rows: [Bucket; BUCKETS_US.len() + 1],
}

impl Histogram {
    /// Records a kill that came `since` after the interrupted request was sent.
    pub(super) fn count(&mut self, instant: KillPhase, since: Duration) {
        let us = u64::try_from(since.as_micros()).unwrap_or(u64::MAX);
        let row = &mut self.rows[BUCKETS_US.iter().take_while(|end| us >= **end).count()];
        match instant {
            KillPhase::Idle => self.idle += 1,
            KillPhase::BeforePersist => row.before_persist += 1,
            KillPhase::BeforeAcknowledgement => row.before_acknowledgement += 1,
        }
    }

    /// Returns the number of kills between a write and its acknowledgement.
    pub(super) fn before_acknowledgement(&self) -> u64 {
        self.rows.iter().map(|row| row.before_acknowledgement).sum()
    }

    /// Returns the histogram as JSON. The last bucket's `until_us` is null.
    pub(super) fn to_json(&self) -> Value {
        let ends = BUCKETS_US.iter().map(Some).chain([None]);
        let rows = self.rows.iter().zip(ends).map(|(row, end)| {
            let Bucket { before_persist, before_acknowledgement } = row;
            json!({
                "until_us": end,
                "before_persist": before_persist,
                "between_persist_and_ack": before_acknowledgement,
            })
        });
        json!({ "idle": self.idle, "in_flight": rows.collect::<Vec<_>>() })
    }
}

/// Returns the total size of a store's segment files. It grows when a batch is written, before the
/// batch is synced, indexed and acknowledged.
pub(super) fn segment_bytes(store: &Path) -> u64 {
    let Ok(segments) = std::fs::read_dir(store.join("segments")) else { return 0 };
    segments.flatten().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histogram_counts_each_process_kill_in_exactly_one_bucket() {
        let mut histogram = Histogram::default();
        for us in [0, 249, 250, 63_999, 64_000, 10_000_000] {
            histogram.count(KillPhase::BeforePersist, Duration::from_micros(us));
            histogram.count(KillPhase::BeforeAcknowledgement, Duration::from_micros(us));
        }
        histogram.count(KillPhase::Idle, Duration::ZERO);
        assert_eq!(histogram.before_acknowledgement(), 6);
        let rows = histogram.rows.map(|row| row.before_persist);
        assert_eq!(rows, [2, 1, 0, 0, 0, 0, 0, 0, 1, 2]);
        assert_eq!(histogram.idle, 1);
    }
}
