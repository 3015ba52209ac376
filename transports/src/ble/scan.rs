//! Scan scheduling for the mesh duty cycle and for payee discovery, within platform limits.
//!
//! Android silently ignores a scan if the app has started five in the last 30 seconds. The
//! scheduler therefore counts starts and reserves one for a payment.

use std::collections::VecDeque;

/// Scan duty cycle and the platform's rate limit. All times are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScanConfig {
    /// Duration of each mesh scan.
    pub listen_ms: u64,
    /// Pause between mesh scans. Scanning draws about 15 mA extra on a phone, so the default of 4 s
    /// in every 24 averages 2.5 mA.
    pub rest_ms: u64,
    /// Number of scan starts that the platform allows per [`ScanConfig::window_ms`].
    pub starts_max: usize,
    /// Length of the platform's rate limit window.
    pub window_ms: u64,
    /// Interval at which a payee scan restarts, for platforms that report each device only once
    /// (BlueZ). `None` keeps it running.
    pub restart_ms: Option<u64>,
}

impl Default for ScanConfig {
    /// Returns the settings for Android: at most five scan starts per 30 seconds.
    fn default() -> Self {
        ScanConfig {
            listen_ms: 4_000,
            rest_ms: 20_000,
            starts_max: 5,
            window_ms: 30_000,
            restart_ms: None,
        }
    }
}

impl ScanConfig {
    /// Returns the settings for BlueZ, which has no rate limit but needs restarts to recover a
    /// missed report.
    pub fn bluez() -> Self {
        ScanConfig { starts_max: 60, restart_ms: Some(1_500), ..ScanConfig::default() }
    }
}

/// The kind of scan that the radio currently needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Want {
    /// No scan, for example because all connection slots are in use.
    Nothing,
    /// Periodic scans for mesh nodes.
    Mesh,
    /// A continuous, full-duty scan for a payee.
    Payee,
}

/// A scan command for the driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Start scanning.
    Start {
        /// Whether this is a search for a payee, which needs the full duty cycle.
        fast: bool,
    },
    /// Stop scanning.
    Stop,
}

/// Scan scheduler, which applies the duty cycle and rate limit of a [`ScanConfig`].
#[derive(Clone, Debug)]
pub struct ScanPlan {
    config: ScanConfig,
    /// Purpose and start time of the running scan.
    running: Option<(Want, u64)>,
    /// Time at which the last scan stopped, or `None` if no pause applies.
    rests_since_ms: Option<u64>,
    starts: VecDeque<u64>,
}

impl ScanPlan {
    /// Creates an idle scheduler whose first scan can start immediately.
    pub fn new(config: ScanConfig) -> Self {
        let starts = VecDeque::with_capacity(config.starts_max);
        ScanPlan { config, running: None, rests_since_ms: None, starts }
    }

    /// Returns the commands that are due now: none, a start, a stop, or a stop followed by a start.
    pub fn steps(&mut self, now_ms: u64, want: Want) -> Vec<Step> {
        let mut steps = Vec::new();
        if let Some((running, since_ms)) = self.running {
            let over = match (running, want) {
                (_, Want::Nothing) => true,
                (Want::Payee, Want::Payee) => {
                    let again = self.config.restart_ms.is_some_and(|ms| now_ms >= since_ms + ms);
                    again && self.may_start(now_ms, want)
                }
                (Want::Mesh, Want::Payee) => self.may_start(now_ms, want),
                (Want::Payee, Want::Mesh) => true,
                _ => now_ms >= since_ms + self.config.listen_ms,
            };
            if !over {
                return steps;
            }
            steps.push(Step::Stop);
            (self.running, self.rests_since_ms) = (None, Some(now_ms));
        }
        let due = match want {
            Want::Nothing => false,
            Want::Mesh => now_ms >= self.next_mesh_scan_ms(),
            Want::Payee => true,
        };
        if due && self.may_start(now_ms, want) {
            self.starts.push_back(now_ms);
            self.running = Some((want, now_ms));
            steps.push(Step::Start { fast: want == Want::Payee });
        }
        steps
    }

    /// Makes the next mesh scan due now.
    pub(super) fn skip_pause(&mut self) {
        self.rests_since_ms = None;
    }

    /// Returns the time at which the next mesh scan is due.
    fn next_mesh_scan_ms(&self) -> u64 {
        self.rests_since_ms.map_or(0, |since| since + self.config.rest_ms)
    }

    /// Returns whether the rate limit allows a scan to start. The last start in each window is
    /// reserved for a payment.
    fn may_start(&mut self, now_ms: u64, want: Want) -> bool {
        while self.starts.front().is_some_and(|start| start + self.config.window_ms <= now_ms) {
            self.starts.pop_front();
        }
        let kept = usize::from(want != Want::Payee);
        self.starts.len() + kept < self.config.starts_max.max(2)
    }

    /// Records that the scan stopped unexpectedly, for example because the adapter was lost.
    pub fn lost(&mut self) {
        self.running = None;
    }

    /// Returns the next time at which [`ScanPlan::steps`] may return a command for `want`.
    pub fn deadline(&self, want: Want) -> Option<u64> {
        let start_free = || {
            let kept = usize::from(want != Want::Payee);
            let last = self.starts.len().checked_sub(self.config.starts_max.max(2) - kept)?;
            self.starts.get(last).map(|start| start + self.config.window_ms)
        };
        match (self.running, want) {
            (None, Want::Nothing) => None,
            (Some((_, since_ms)), Want::Nothing) => Some(since_ms),
            (Some((Want::Payee, since_ms)), Want::Payee) => {
                let again = since_ms + self.config.restart_ms?;
                Some(start_free().map_or(again, |free| free.max(again)))
            }
            (Some((_, since_ms)), Want::Payee) => Some(start_free().unwrap_or(since_ms)),
            (Some((_, since_ms)), Want::Mesh) => Some(since_ms + self.config.listen_ms),
            (None, Want::Payee) => Some(start_free().unwrap_or(0)),
            (None, Want::Mesh) => {
                let rested = self.next_mesh_scan_ms();
                Some(start_free().map_or(rested, |free| free.max(rested)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn scanning_for_mesh_peers_runs_one_sixth_of_time() {
        let mut plan = ScanPlan::new(ScanConfig::default());
        let (mut listening_since, mut listened, mut starts) = (None, 0, 0);
        for now_ms in (0..240_000).step_by(100) {
            for step in plan.steps(now_ms, Want::Mesh) {
                match step {
                    Step::Start { fast } => {
                        assert!(!fast);
                        starts += 1;
                        listening_since = Some(now_ms);
                    }
                    Step::Stop => listened += now_ms - listening_since.take().unwrap(),
                }
            }
        }
        assert_eq!((starts, listened), (10, 40_000));
    }

    #[test]
    fn scanning_for_payee_interrupts_scanning_for_mesh_peers() {
        let mut plan = ScanPlan::new(ScanConfig::bluez());
        assert_eq!(plan.steps(0, Want::Mesh), [Step::Start { fast: false }]);
        assert_eq!(plan.steps(100, Want::Payee), [Step::Stop, Step::Start { fast: true }]);
        assert_eq!(plan.steps(200, Want::Payee), []);
        assert_eq!(plan.deadline(Want::Payee), Some(1_600));
        assert_eq!(plan.steps(1_600, Want::Payee), [Step::Stop, Step::Start { fast: true }]);
        assert_eq!(plan.steps(1_700, Want::Mesh), [Step::Stop]);
        assert_eq!(plan.steps(1_700, Want::Nothing), []);
        assert_eq!(plan.deadline(Want::Nothing), None);
    }

    proptest! {
        #[test]
        fn rate_limit_always_leaves_one_scan_for_payment(
            wants in proptest::collection::vec((0_u8..3, 0_u64..3_000), 1..300),
            restart in any::<bool>(),
        ) {
            let restart_ms = restart.then_some(1_500);
            let config = ScanConfig { restart_ms, listen_ms: 500, rest_ms: 500, ..ScanConfig::default() };
            let mut plan = ScanPlan::new(config);
            let (mut now_ms, mut starts): (u64, Vec<u64>) = (0, Vec::new());
            for (want, wait_ms) in wants {
                now_ms += wait_ms;
                let want = [Want::Nothing, Want::Mesh, Want::Payee][usize::from(want)];
                for step in plan.steps(now_ms, want) {
                    if let Step::Start { fast } = step {
                        starts.push(now_ms);
                        let lately = starts.iter().filter(|start| **start + 30_000 > now_ms).count();
                        let allowed = if fast { 5 } else { 4 };
                        prop_assert!(lately <= allowed);
                    }
                }
                if let Some(deadline) = plan.deadline(want).filter(|due| *due > now_ms) {
                    // No command is due before the deadline.
                    prop_assert_eq!(plan.clone().steps(deadline - 1, want), []);
                }
                prop_assert_eq!(plan.steps(now_ms, want), []);
            }
        }

        #[test]
        fn scheduler_starts_or_stops_scan_at_every_deadline(
            wants in proptest::collection::vec(1_u8..3, 1..60),
        ) {
            let mut plan = ScanPlan::new(ScanConfig { restart_ms: Some(1_500), ..ScanConfig::default() });
            let mut now_ms = 0;
            for want in wants {
                let want = [Want::Nothing, Want::Mesh, Want::Payee][usize::from(want)];
                plan.steps(now_ms, want);
                let due = plan.deadline(want).unwrap();
                prop_assert!(due > now_ms, "{due} at {now_ms}");
                now_ms = due;
                prop_assert!(!plan.steps(now_ms, want).is_empty());
            }
        }
    }
}
