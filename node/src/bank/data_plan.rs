//! Mobile data use: the owner's settings, and when the uplink is connected.
//!
//! On a metered network the uplink stays open only while somebody is waiting on it. Otherwise it
//! connects when there is work for the bank, and every half hour.

use crate::daemon::Daemon;
use hundi_api::mesh::{DataPlanChange, Metered};
use hundi_engine::Control;
use hundi_engine::control::UplinkDemand;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// The default budget for other people's payments, which serves about 200 neighbours.
const PHONE_BYTES_PER_DAY: u32 = 700_000;
/// The default of a box, which serves a village of 2,000 with room to spare.
const BOX_BYTES_PER_DAY: u32 = 20_000_000;
/// Seconds between connections without work.
const CONNECT_EVERY_S: u32 = 30 * 60;
/// Seconds between connections for other people's payments, so that each takes several along.
const CARRY_EVERY_S: u32 = 5 * 60;
/// What such a connection is assumed to cost, with TLS and its packets' headers.
const CONNECTION_BYTES: u32 = 8_000;
/// How long a wallet counts as open after it has asked for its status.
const WALLET_OPEN: Duration = Duration::from_secs(60);
/// Milliseconds of silence after which the bank has nothing more to say.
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

/// What decides about the uplinks of a device and its delegate keys.
#[derive(Debug, Default)]
pub(super) struct Connectivity {
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct State {
    pub(super) plan: DataPlan,
    /// Whether the network is metered and whether the wallet is open, if the platform reports them.
    pub(super) platform: Option<(bool, bool)>,
    pub(super) wallet_seen: Option<Instant>,
    /// Counts the requests to connect at once.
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

    /// Whether the uplink stays open even without work.
    pub(super) fn holds(&self) -> bool {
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

/// Decides when one uplink connects and disconnects.
pub(super) struct Schedule<'a> {
    daemon: &'a Daemon,
    connectivity: &'a Connectivity,
    /// The budget that the engine was last given.
    budget: Option<Option<u32>>,
    /// When the last connection was idle, in Unix seconds, and the requests that it has served.
    served: Option<(u32, u64)>,
}

/// The engine's and the owner's side of that decision.
struct Reading {
    holds: bool,
    demand: Option<UplinkDemand>,
    idle_since_ms: Option<u64>,
    sync_requests: u64,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(daemon: &'a Daemon, connectivity: &'a Connectivity) -> Self {
        Self { daemon, connectivity, budget: None, served: None }
    }

    /// Keeps the engine's budget current, and reads the state. None once the daemon has stopped.
    async fn read(&mut self) -> Option<Reading> {
        let (state, now) = (self.connectivity.state(), self.daemon.clock().now_s());
        let is_box = self.daemon.is_box();
        let bytes_per_day = state.is_metered().then(|| state.plan.budget(is_box));
        if self.budget.replace(bytes_per_day) != Some(bytes_per_day) {
            self.daemon.control(Control::Budget { bytes_per_day }).await.ok()?;
        }
        let (holds, sync_requests) = (is_box || state.holds(), state.sync_requests);
        if holds {
            return Some(Reading { holds, demand: None, idle_since_ms: None, sync_requests });
        }
        let query =
            self.daemon.ask(move |it, _| (it.uplink_demand(now), it.uplink_idle_since_ms()));
        let (demand, idle_since_ms) = query.await.ok()?;
        Some(Reading { holds, demand, idle_since_ms, sync_requests })
    }

    async fn pause(&self) {
        drop(tokio::time::timeout(POLL_INTERVAL, self.connectivity.changed.notified()).await);
    }

    /// Returns when the uplink should connect.
    pub(super) async fn needed(&mut self) {
        while let Some(reading) = self.read().await {
            // Whatever ends the rest, the need lasts until a connection has served it.
            let Some((at, requests)) = self.served.take().filter(|_| !reading.holds) else {
                return;
            };
            let since = self.daemon.clock().now_s().abs_diff(at);
            match reading.demand {
                _ if since >= CONNECT_EVERY_S || requests != reading.sync_requests => return,
                Some(UplinkDemand::Others) if since >= CARRY_EVERY_S => {
                    // A stopped daemon needs no budget.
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

    /// Returns when an open uplink should close.
    pub(super) async fn idle(&mut self) {
        while let Some(Reading { demand, idle_since_ms, sync_requests, .. }) = self.read().await {
            let now_ms = self.daemon.clock().now_ms();
            if let Some(since_ms) =
                idle_since_ms.filter(|since| now_ms.abs_diff(*since) >= LINGER_MS)
                && demand.is_none_or(|demand| demand == UplinkDemand::Others)
            {
                // Not the present time: a link that the device has slept through has served nothing since.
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

/// The interface of the default route with the lowest metric, from the text of `/proc/net/route`.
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
    fn preferred_default_route_decides_whether_the_network_is_mobile() {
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
    fn metered_uplink_is_held_only_for_a_reason() {
        let closed = State { platform: Some((true, false)), ..State::default() };
        assert!(!closed.holds());
        // A page that keeps polling behind a dark screen does not count.
        assert!(!State { wallet_seen: Some(Instant::now()), ..closed }.holds());
        assert!(State { platform: Some((true, true)), ..closed }.holds());
        assert!(State { platform: Some((false, false)), ..closed }.holds());
        let plan = DataPlan { stay_connected: true, ..DataPlan::default() };
        assert!(State { plan, ..closed }.holds());
        let plan = DataPlan { metered: Metered::No, ..DataPlan::default() };
        assert!(State { plan, ..closed }.holds());
    }
}
