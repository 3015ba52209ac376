//! Mobile data use: the owner's settings, and the schedule of the uplink (the WebSocket link to the
//! bank).
//!
//! On a metered network the uplink stays open only while a user is waiting on it. Otherwise it
//! connects when there is data for the bank, and every half hour.

use crate::daemon::Daemon;
use hundi_api::mesh::{DataPlanChange, Metered};
use hundi_engine::Control;
use hundi_engine::control::UplinkDemand;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// A phone's default daily data budget for relaying other people's payments. Enough for about 200
/// neighbours.
const PHONE_BYTES_PER_DAY: u32 = 700_000;
/// A village hub's default daily data budget. Ample for a village of 2,000.
const BOX_BYTES_PER_DAY: u32 = 20_000_000;
/// Interval between connections when there is nothing to send, in seconds.
const CONNECT_EVERY_S: u32 = 30 * 60;
/// Minimum interval between connections that only relay other people's payments, in seconds, so
/// that each sends a batch.
const RELAY_EVERY_S: u32 = 5 * 60;
/// Estimated overhead of one connection made to relay other people's payments, in bytes, including
/// TLS and TCP/IP headers.
const CONNECTION_BYTES: u32 = 8_000;
/// How long the wallet counts as open after its last status request.
const WALLET_OPEN: Duration = Duration::from_secs(60);
/// Idle time, in milliseconds, after which the exchange with the bank is considered complete.
const LINGER_MS: u64 = 2_000;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The owner's settings, as stored in `bank.json`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct DataPlan {
    budget_bytes_per_day: Option<u32>,
    pub(super) metered: Metered,
    pub(super) stay_connected: bool,
}

impl DataPlan {
    pub(super) fn apply(&mut self, change: &DataPlanChange) {
        self.budget_bytes_per_day = change.budget_bytes_per_day.or(self.budget_bytes_per_day);
        self.metered = change.metered.unwrap_or(self.metered);
        self.stay_connected = change.stay_connected.unwrap_or(self.stay_connected);
    }

    pub(super) fn budget(&self, is_box: bool) -> u32 {
        let default = if is_box { BOX_BYTES_PER_DAY } else { PHONE_BYTES_PER_DAY };
        self.budget_bytes_per_day.unwrap_or(default)
    }
}

/// Shared network state that determines when a device, and each key that it holds for another
/// person's account, connects to the bank.
#[derive(Debug, Default)]
pub(super) struct Connectivity {
    state: Mutex<State>,
    changed: Notify,
    /// The bank has signalled a change of the account.
    pub(super) signal: Notify,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct State {
    pub(super) plan: DataPlan,
    /// Whether the network is metered and whether the wallet is open, if the platform reports them.
    pub(super) platform: Option<(bool, bool)>,
    pub(super) wallet_seen: Option<Instant>,
    /// Number of requests for an immediate sync so far.
    pub(super) sync_requests: u64,
}

impl State {
    pub(super) fn is_metered(&self) -> bool {
        match self.plan.metered {
            Metered::Yes => true,
            Metered::No => false,
            _ => self.platform.map_or_else(has_mobile_route, |(is_metered, _)| is_metered),
        }
    }

    /// Returns whether this is a phone whose link stays open while it sleeps.
    pub(super) fn sleeps_connected(&self) -> bool {
        self.platform.is_some() && (!self.is_metered() || self.plan.stay_connected)
    }

    /// Returns whether the link to the bank should stay open even when idle.
    pub(super) fn keeps_link_open(&self) -> bool {
        let was_seen = || self.wallet_seen.is_some_and(|at| at.elapsed() < WALLET_OPEN);
        !self.is_metered()
            || self.plan.stay_connected
            || self.platform.map_or_else(was_seen, |(_, is_wallet_open)| is_wallet_open)
    }
}

impl Connectivity {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn state(&self) -> State {
        *self.lock()
    }

    pub(super) fn update(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.lock());
        self.changed.notify_waiters();
    }
}

/// Decides when one link to the bank connects and disconnects.
pub(super) struct Schedule<'a> {
    daemon: &'a Daemon,
    connectivity: &'a Connectivity,
    /// The daily data budget last sent to the engine.
    budget: Option<Option<u32>>,
    /// Set when a connection closes as idle: when it went idle (Unix seconds), and the value of
    /// `sync_requests` at closing.
    served: Option<(u32, u64)>,
}

/// Snapshot of the engine state and user settings that drive the schedule.
struct ScheduleInputs {
    keep_open: bool,
    demand: Option<UplinkDemand>,
    idle_since_ms: Option<u64>,
    sync_requests: u64,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(daemon: &'a Daemon, connectivity: &'a Connectivity) -> Self {
        Self { daemon, connectivity, budget: None, served: None }
    }

    /// Sends any budget change to the engine and takes a snapshot. Returns `None` if the daemon has
    /// stopped.
    async fn read(&mut self) -> Option<ScheduleInputs> {
        let (state, now) = (self.connectivity.state(), self.daemon.clock().now_s());
        let is_box = self.daemon.is_box();
        let bytes_per_day = state.is_metered().then(|| state.plan.budget(is_box));
        if self.budget.replace(bytes_per_day) != Some(bytes_per_day) {
            self.daemon.control(Control::Budget { bytes_per_day }).await.ok()?;
        }
        let (keep_open, sync_requests) = (is_box || state.keeps_link_open(), state.sync_requests);
        if keep_open {
            return Some(ScheduleInputs {
                keep_open,
                demand: None,
                idle_since_ms: None,
                sync_requests,
            });
        }
        let query =
            self.daemon.ask(move |it, _| (it.uplink_demand(now), it.uplink_idle_since_ms()));
        let (demand, idle_since_ms) = query.await.ok()?;
        Some(ScheduleInputs { keep_open, demand, idle_since_ms, sync_requests })
    }

    async fn pause(&self) {
        drop(tokio::time::timeout(POLL_INTERVAL, self.connectivity.changed.notified()).await);
    }

    /// Waits until the link to the bank should connect.
    pub(super) async fn needed(&mut self) {
        while let Some(reading) = self.read().await {
            // `served` stays cleared until a connection completes, so failed attempts are retried.
            let Some((at, requests)) = self.served.take().filter(|_| !reading.keep_open) else {
                return;
            };
            let since = self.daemon.clock().now_s().abs_diff(at);
            match reading.demand {
                _ if since >= CONNECT_EVERY_S || requests != reading.sync_requests => return,
                Some(UplinkDemand::Others) if since >= RELAY_EVERY_S => {
                    // Ignore the error: a stopped daemon needs no budget accounting.
                    let _ = self.daemon.control(Control::Charge { bytes: CONNECTION_BYTES }).await;
                    return;
                }
                Some(UplinkDemand::Others) | None => {
                    self.served = Some((at, requests));
                    self.pause().await;
                }
                Some(_) => return,
            }
        }
    }

    /// Waits until the open link to the bank is idle and should close.
    pub(super) async fn idle(&mut self) {
        while let Some(ScheduleInputs { demand, idle_since_ms, sync_requests, .. }) =
            self.read().await
        {
            let now_ms = self.daemon.clock().now_ms();
            if let Some(since_ms) =
                idle_since_ms.filter(|since| now_ms.abs_diff(*since) >= LINGER_MS)
                && demand.is_none_or(|demand| demand == UplinkDemand::Others)
            {
                // Record when the link went idle, not the current time: the device may have slept
                // since.
                self.served =
                    Some((u32::try_from(since_ms / 1_000).unwrap_or(u32::MAX), sync_requests));
                return;
            }
            self.pause().await;
        }
    }

    /// Whether the last connection ended because it was idle.
    pub(super) fn is_resting(&self) -> bool {
        self.served.is_some()
    }
}

/// Whether Linux's default route leads through a modem or a phone on a USB cable.
fn has_mobile_route() -> bool {
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    default_interface(&routes).is_some_and(|name| {
        let dir = Path::new("/sys/class/net").join(name);
        let read = |file| std::fs::read_to_string(dir.join(file)).unwrap_or_default();
        is_mobile(&(read("uevent") + &read("device/uevent")))
    })
}

/// Returns the interface of the default route with the lowest metric, given the text of
/// `/proc/net/route`.
fn default_interface(routes: &str) -> Option<&str> {
    let rows =
        routes.lines().filter_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [name, "00000000", _, _, _, _, metric, "00000000", ..] => {
                Some((metric.parse::<u32>().ok()?, name))
            }
            _ => None,
        });
    rows.min().map(|(_, name)| name)
}

fn is_mobile(uevent: &str) -> bool {
    let mobile = ["DEVTYPE=wwan", "DEVTYPE=ppp", "DRIVER=rndis_host", "DRIVER=ipheth"];
    uevent.lines().any(|line| mobile.contains(&line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mobile_network_is_detected_from_default_route() {
        let routes = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\n\
            wwan0\t00000000\t0100000A\t0003\t0\t0\t700\t00000000\t0\t0\t0\n\
            wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0\n\
            eth0\t0001A8C0\t00000000\t0001\t0\t0\t100\t00FFFFFF\t0\t0\t0\n";
        assert_eq!(default_interface(routes), Some("wlan0"));
        assert_eq!(default_interface(""), None);
        assert!(is_mobile("DEVTYPE=wwan\nINTERFACE=wwan0\n"));
        assert!(!is_mobile("DEVTYPE=wlan\nINTERFACE=wlan0\nDRIVER=iwlwifi\n"));
    }

    #[test]
    fn metered_connection_to_bank_stays_open_only_when_needed() {
        let closed = State { platform: Some((true, false)), ..State::default() };
        assert!(!closed.keeps_link_open());
        // Polling by the page does not count if the platform reports that the wallet is off screen.
        assert!(!State { wallet_seen: Some(Instant::now()), ..closed }.keeps_link_open());
        assert!(State { platform: Some((true, true)), ..closed }.keeps_link_open());
        assert!(State { platform: Some((false, false)), ..closed }.keeps_link_open());
        let plan = DataPlan { stay_connected: true, ..DataPlan::default() };
        assert!(State { plan, ..closed }.keeps_link_open());
        let plan = DataPlan { metered: Metered::No, ..DataPlan::default() };
        assert!(State { plan, ..closed }.keeps_link_open());
    }
}
