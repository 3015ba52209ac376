//! Background sync rounds, which an alarm starts while the wallet is closed. Java holds a wake lock
//! for the duration of each round.

use crate::app::lock;
use crate::device::Device;
use crate::node::Node;
use crate::notifications::Preferences;
use crate::platform::Facts;
use crate::schedule::{Situation, Work};
use crate::{background, vouchers};
use hundi_node::daemon::Peer;
use hundi_node::engine::control::UplinkDemand;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Maximum duration of a background sync round.
pub(crate) const ROUND_MAX: Duration = Duration::from_secs(25);
/// Seconds until the next wake-up alarm if the phone is not enrolled, or in case a sync round never
/// ends.
const FALLBACK_S: u64 = 30 * 60;
/// Interval between checks of whether a sync round has finished.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time allowed for the bank link to start a connection that is due. The link checks only once a
/// second.
const UPLINK_WAIT: Duration = Duration::from_millis(1_200);
/// Time allowed for Wi-Fi peers to connect, equal to the duration of a Bluetooth scan.
const WIFI_WAIT: Duration = Duration::from_secs(4);

pub(crate) async fn pending_work(device: &Device) -> Work {
    let now = device.daemon.clock().now_s();
    let work = device.daemon.ask(move |engine, _| Work {
        has_own: engine.uplink_demand(now).is_some_and(|it| it != UplinkDemand::Others)
            || engine.cover(now).claims_due > 0,
        entries: engine.replica().entries_len(),
    });
    work.await.unwrap_or_default()
}

async fn situation(node: &Node, device: &Device, facts: &Facts) -> Situation {
    let mut work = pending_work(device).await;
    work.has_own |=
        !facts.foreground && vouchers::open_claims(node).iter().any(|it| it["is_own"] == true);
    Situation {
        work,
        carry: Preferences::load(&node.settings.dir).carry,
        is_charging: facts.charging,
        saves_battery: facts.battery_saver,
        is_wallet_open: facts.foreground,
        has_internet: facts.has_internet(),
        saves_data: device.bank.saves_data(),
    }
}

/// Updates the sync schedule, and returns the seconds until the next wake-up alarm.
pub(crate) async fn plan(node: &Node, device: Option<&Device>, facts: &Facts) -> u64 {
    let Some(device) = device else { return FALLBACK_S };
    let situation = situation(node, device, facts).await;
    let mut schedule = lock(&node.schedule);
    schedule.observe(facts.uptime_s, facts.awake_ms, situation);
    if facts.in_round { FALLBACK_S } else { schedule.wake_in_s() }
}

/// Runs one background sync round, and returns the seconds until the next wake-up alarm.
pub(crate) async fn run(node: &Arc<Node>) -> u64 {
    let Ok(Some(device)) = node.device().await else { return FALLBACK_S };
    if !node.facts().foreground {
        let is_mesh_round = lock(&node.schedule).begin_round();
        let work = async {
            tokio::join!(round(node, &device, is_mesh_round), vouchers::submit(node, &device));
        };
        drop(timeout(ROUND_MAX, work).await);
        node.client.close_idle_connections();
        let has_reached_bank = device.bank.is_online() || device.bank.is_resting();
        lock(&node.schedule).end_round(is_mesh_round, has_reached_bank);
        if !has_reached_bank {
            lock(&node.shared.facts).proven_network = None;
        }
    }
    lock(&node.schedule).wake_in_s()
}

async fn round(node: &Node, device: &Device, is_mesh_round: bool) {
    let (started, facts, bank) = (Instant::now(), node.facts(), &device.bank);
    if is_mesh_round && facts.can_scan() {
        node.shared.radio.wake();
    }
    if is_mesh_round && facts.has_wifi() {
        device.daemon.transport().query_neighbours();
    }
    bank.resume();
    // A link that was closed to save data ("resting") reconnects by itself when due.
    if facts.has_internet() && !bank.is_online() && !bank.is_resting() && !bank.is_connecting() {
        bank.reconnect();
    }
    let mut has_polled = false;
    loop {
        sleep(POLL_INTERVAL).await;
        if bank.is_online() && !has_polled {
            background::poll_bank(node, device, started).await;
            has_polled = true;
        }
        let awaits_bank = if bank.is_online() {
            !has_polled || !is_done_with_bank(device).await
        } else {
            facts.has_internet() && (bank.is_connecting() || started.elapsed() < UPLINK_WAIT)
        };
        let awaits_claims = (bank.is_online() || bank.is_reopening())
            && facts.has_internet()
            && device.daemon.ask(|engine, _| engine.cover_exchange().is_due).await == Ok(true);
        let awaits_wifi = is_mesh_round && facts.has_wifi() && started.elapsed() < WIFI_WAIT;
        let is_syncing = device.daemon.ask(|engine, _| engine.peers().iter().any(|it| it.syncing));
        let is_syncing = is_syncing.await == Ok(true);
        if !(awaits_bank
            || awaits_claims
            || awaits_wifi
            || is_syncing
            || node.shared.radio.is_busy())
        {
            return;
        }
    }
}

/// Returns whether the connection to the bank has synchronised and is not about to close to save
/// data. A sync round waits for such a close, because a connection left open during sleep would
/// reconnect in the next round.
async fn is_done_with_bank(device: &Device) -> bool {
    let now = device.daemon.clock().now_s();
    let demand = device.daemon.ask(move |engine, _| engine.uplink_demand(now)).await;
    let stays_open = !device.bank.saves_data() || demand == Ok(Some(UplinkDemand::Request));
    let peers = device.daemon.peers().await.unwrap_or_default();
    stays_open && peers.iter().any(|it| it.address == Peer::BANK && it.in_sync.is_some())
}
