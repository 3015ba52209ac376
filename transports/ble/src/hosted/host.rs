//! The queues between the application's threads and the driver's task.

use std::collections::VecDeque;
use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use tokio::sync::{Notify, OwnedMutexGuard};

use crate::hosted::clock;
use crate::hosted::frame::{Command, Report};
use crate::hosted::nearby::Nearby;
use crate::hosted::scanner::Scanner;

/// Length of the incoming event queue at which scan results are dropped. This is safe because
/// advertisements repeat.
const SIGHTINGS_MAX: usize = 128;

/// Length of the incoming event queue at which received values are dropped (1 MiB). Links
/// retransmit them.
const VALUES_MAX: usize = 512;

/// Length of the incoming event queue above which it is discarded and all connections are closed.
pub(super) const REPORTS_MAX: usize = 4_096;

/// Number of consecutive failures at which scanning or advertising counts as broken. Isolated
/// failures are common.
const FAILURES_MAX: u32 = 3;

/// The embedding application's interface to the driver: it passes in Bluetooth events (reports) and
/// takes out commands. Clones share the same radio.
#[derive(Clone, Debug, Default)]
pub struct Host(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    command_ready: Condvar,
    driver_needed: Notify,
    /// Locked by the running driver. Kept here because Android's count of scan starts outlives a
    /// driver.
    scanner: Arc<tokio::sync::Mutex<Scanner>>,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) reports: VecDeque<Report>,
    pub(super) commands: VecDeque<Command>,
    pub(super) nearby: Nearby,
    pub(super) busy: bool,
    pub(super) wake_requested: bool,
    pub(super) scans_on_demand: bool,
    pub(super) forces_filter: bool,
    /// Number of consecutive scan failures.
    pub(super) scan_failures: u32,
    pub(super) advertising_failures: u32,
    /// The last adapter power event (`On` or `Off`) that the application reported.
    power: Option<Report>,
    attached: bool,
}

impl Host {
    /// Passes an encoded Bluetooth event to the driver without waiting. Malformed frames are
    /// ignored.
    pub fn report(&self, frame: &[u8]) {
        let Some(report) = Report::decode(frame) else {
            return tracing::debug!(bytes = frame.len(), "malformed radio frame ignored");
        };
        let mut state = self.state();
        match report {
            Report::Sighted { .. } if state.reports.len() >= SIGHTINGS_MAX => return,
            Report::Received { .. } if state.reports.len() >= VALUES_MAX => return,
            Report::On { .. } => state.power = Some(report.clone()),
            Report::Off(_) => {
                state.power = Some(report.clone());
                state.commands.clear();
            }
            _ => {}
        }
        state.reports.push_back(report);
        if !state.attached || state.reports.len() > REPORTS_MAX {
            self.reset(&mut state);
        }
        self.0.driver_needed.notify_one();
    }

    /// Blocks until a command is available, and returns its frame.
    pub fn next_command(&self) -> Vec<u8> {
        let mut state = self.state();
        loop {
            if let Some(command) = state.commands.pop_front() {
                return command.encode();
            }
            state = self.0.command_ready.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Estimates the number of other nodes discovered or connected in the last three minutes.
    pub fn nearby(&self) -> usize {
        self.state().nearby.count(clock::now_ms())
    }

    /// Returns the total number of advertisements received from other nodes.
    pub fn sightings(&self) -> u64 {
        self.state().nearby.sightings
    }

    /// Processes overdue timers and starts a mesh scan if the system's limit allows. Call this
    /// after deep sleep. [`Host::is_busy`] returns `true` until that work is done.
    pub fn wake(&self) {
        let mut state = self.state();
        state.wake_requested = state.attached;
        self.0.driver_needed.notify_one();
    }

    /// Restricts mesh scans to those started by [`Host::wake`], so that the device can sleep. The
    /// radio still advertises, accepts connections and searches for payees.
    pub fn set_scans_on_demand(&self, on_demand: bool) {
        self.state().scans_on_demand = on_demand;
        self.0.driver_needed.notify_one();
    }

    /// Makes mesh scans use the hardware filter even while the screen is on, to test the filter.
    pub fn set_forces_filter(&self, forces: bool) {
        self.state().forces_filter = forces;
        self.0.driver_needed.notify_one();
    }

    /// Returns whether the last three scans all failed.
    pub fn is_scanning_broken(&self) -> bool {
        self.state().scan_failures >= FAILURES_MAX
    }

    /// Returns whether the last three attempts to advertise all failed.
    pub fn is_advertising_broken(&self) -> bool {
        self.state().advertising_failures >= FAILURES_MAX
    }

    /// Returns whether the radio is scanning, connecting or connected.
    pub fn is_busy(&self) -> bool {
        let state = self.state();
        state.busy || state.wake_requested
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Attaches a driver, waiting until the previous one has stopped.
    pub(super) async fn attach(&self) -> OwnedMutexGuard<Scanner> {
        let scanner = self.0.scanner.clone().lock_owned().await;
        self.state().attached = true;
        scanner
    }

    pub(super) fn detach(&self) {
        let mut state = self.state();
        (state.attached, state.busy, state.wake_requested) = (false, false, false);
        self.reset(&mut state);
    }

    /// Waits for a Bluetooth event from the application, or a wake-up.
    pub(super) async fn changed(&self) {
        if self.state().reports.is_empty() {
            self.0.driver_needed.notified().await;
        } else {
            tokio::task::yield_now().await;
        }
    }

    pub(super) fn next_report(&self) -> Option<Report> {
        self.state().reports.pop_front()
    }

    /// Queues a command for the host application. An advertising, scan or INFO command replaces an
    /// unread one of its kind, and all others respond to a reported event, so the queue stays
    /// bounded if the application stalls.
    pub(super) fn send(&self, mut command: Command) {
        use Command::{Advertise, Scan, SetInfo, StopAdvertising, StopScan};
        let mut state = self.state();
        // Drop commands for a lost adapter, so that they are not executed once it is back on.
        if state.reports.iter().any(|report| matches!(report, Report::Off(_))) {
            return;
        }
        if let Advertise { new_address, .. } = &mut command {
            *new_address |=
                state.commands.iter().any(|old| matches!(old, Advertise { new_address: true, .. }));
        }
        if matches!(command, Advertise { .. } | StopAdvertising | Scan(_) | StopScan | SetInfo(_)) {
            state.commands.retain(|old| mem::discriminant(old) != mem::discriminant(&command));
        }
        state.commands.push_back(command);
        self.0.command_ready.notify_one();
    }

    /// Discards unread Bluetooth events and closes the connections that they announced. Requeues
    /// the last power state, from which a driver restarts.
    fn reset(&self, state: &mut State) {
        for report in state.reports.drain(..) {
            if let Report::Connected(connected) = report {
                state.commands.push_back(Command::Disconnect(connected.connection));
                self.0.command_ready.notify_one();
            }
        }
        state.reports.extend(state.power.clone());
    }
}
