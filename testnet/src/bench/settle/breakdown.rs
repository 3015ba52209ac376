//! Cost breakdown for gateways that share a journal: time under the write lock, and CPU time.
//! [`super::postgres`] runs the gateways.

use crate::bench::figures::decimal;
use anyhow::{Context, Result};
use hundi_gateway_storage::journal::LockTimes;
use serde_json::{Value, json};
use std::time::Duration;

/// Length of a clock tick in `/proc/PID/stat` (Linux's `USER_HZ` is 100).
const TICK: Duration = Duration::from_millis(10);

/// Totals of one run with gateways that share a journal.
#[derive(Clone, Debug, Default)]
pub struct Split {
    /// Payments settled.
    pub payments: u64,
    /// Journal events appended.
    pub events: u64,
    /// Queries answered meanwhile by the gateways that only read.
    pub reads: u64,
    /// Time from the first submission to the last response.
    pub wall: Duration,
    /// Time that each gateway spent holding the journal's write lock.
    pub locks: Vec<LockTimes>,
    /// CPU time of all gateways and their clients.
    pub gateways_cpu: Duration,
    /// CPU time of all PostgreSQL processes.
    pub postgres_cpu: Duration,
}

impl Split {
    /// Returns the throughput, in payments per second.
    pub(super) fn per_s(&self) -> u64 {
        quotient(u128::from(self.payments) * 1_000_000_000, self.wall.as_nanos())
    }

    /// Returns this run's report row. `one` is the single-gateway baseline.
    pub(super) fn to_json(&self, one: &Self) -> Value {
        let each = |time: Duration| decimal(quotient(time.as_nanos(), self.payments.into()));
        let ratio = |per_s: u64| decimal(quotient(u128::from(per_s) * 1_000, one.per_s().into()));
        let turns: u64 = self.locks.iter().map(|lock| lock.turns).sum();
        json!({
            "gateways": self.locks.len(),
            "per_s": self.per_s(),
            "ratio": ratio(self.per_s()),
            "events": self.events,
            "reads_per_s": quotient(u128::from(self.reads) * 1_000_000_000, self.wall.as_nanos()),
            "payments_per_turn": self.payments / turns.max(1),
            "catching_up_us": each(self.lock_time(|lock| lock.catching_up)),
            "deciding_us": each(self.lock_time(|lock| lock.deciding)),
            "committing_us": each(self.lock_time(|lock| lock.committing)),
            "hand_over_us": each(self.hand_over()),
            "gateways_cpu_us": each(self.gateways_cpu),
            "postgres_cpu_us": each(self.postgres_cpu),
        })
    }

    fn lock_time(&self, phase: impl Fn(&LockTimes) -> Duration) -> Duration {
        self.locks.iter().map(phase).sum()
    }

    /// Returns the time spent passing the write lock between gateways, when none was using it.
    fn hand_over(&self) -> Duration {
        self.wall.saturating_sub(self.lock_time(|it| it.catching_up + it.deciding + it.committing))
    }
}

fn quotient(dividend: u128, divisor: u128) -> u64 {
    u64::try_from(dividend / divisor.max(1)).unwrap_or(u64::MAX)
}

/// Returns the CPU time used by a process and its children, both running and exited.
///
/// # Errors
/// Fails if `/proc` cannot be listed.
pub(super) fn family_cpu(pid: u32) -> Result<Duration> {
    let processes = std::fs::read_dir("/proc").context("cannot list processes")?.flatten();
    // Entries without a readable `stat` are not processes, or have just exited.
    let stats = processes.filter_map(|it| std::fs::read_to_string(it.path().join("stat")).ok());
    Ok(TICK * stats.filter_map(|stat| family_ticks(&stat, pid)).sum::<u32>())
}

/// Parses the CPU ticks from a `/proc/PID/stat` line, if it describes process `pid` or one of its
/// children.
fn family_ticks(stat: &str, pid: u32) -> Option<u32> {
    let (own, _) = stat.split_once(' ')?;
    // The command name may contain spaces and parentheses.
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let is_family = [own, fields.get(1)?].iter().any(|id| id.parse() == Ok(pid));
    // utime, stime, cutime and cstime.
    let ticks = fields.get(11..15).filter(|_| is_family)?;
    ticks.iter().map(|ticks| ticks.parse::<u32>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds the totals of a million-payment run from times in seconds, so that each second equals
    /// one microsecond per payment.
    fn run(gateways: usize, wall: u64, lock: [u64; 3], cpu: [u64; 2]) -> Split {
        let [catching_up, deciding, committing] = lock.map(Duration::from_secs);
        let [gateways_cpu, postgres_cpu] = cpu.map(Duration::from_secs);
        let locks = vec![LockTimes { turns: 100, catching_up, deciding, committing }; gateways];
        let (payments, wall) = (1_000_000, Duration::from_secs(wall));
        Split { payments, events: payments, reads: 0, wall, locks, gateways_cpu, postgres_cpu }
    }

    #[test]
    fn row_has_rate_ratio_and_times_per_payment() {
        let one = run(1, 25, [0, 8, 12], [15, 20]);
        let row = run(4, 50, [4, 3, 5], [30, 20]).to_json(&one);
        assert_eq!((&row["per_s"], &row["ratio"]), (&json!(20_000), &json!(0.5)));
        assert_eq!((&row["catching_up_us"], &row["hand_over_us"]), (&json!(16.0), &json!(2.0)));
        assert_eq!(row["payments_per_turn"], 2_500);
    }

    #[test]
    fn cpu_ticks_are_counted_only_for_process_and_children() {
        let stat = "12 (a) b) S 7 12 12 0 -1 4194304 90 0 0 0 1 20 300 4000 20 0 1 0";
        assert_eq!([12, 7, 1].map(|pid| family_ticks(stat, pid)), [Some(4_321), Some(4_321), None]);
    }
}
