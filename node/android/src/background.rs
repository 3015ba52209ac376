//! Work that continues while the wallet is closed: alarm rounds, notifications, integrity reports.

use crate::app::lock;
use crate::device::Device;
use crate::node::Node;
use crate::notifications::{self, Notice, Preferences};
use hundi_node::daemon::{Listener, Peer};
use hundi_node::engine::Event;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Seconds to the next alarm while only the mesh can move held payments. Android may delay it.
const BUSY_WAKE_S: u64 = 60;
/// Seconds to the next alarm otherwise.
const IDLE_WAKE_S: u64 = 300;
/// The longest that an alarm keeps the phone awake.
const ROUND_MAX: Duration = Duration::from_secs(25);
/// Interval of the check for idle links during a round.
const ROUND_STEP: Duration = Duration::from_secs(2);
/// Interval of the check for a new bank connection or changed facts.
const TICK: Duration = Duration::from_secs(1);
/// Interval between polls of the bank while the phone is awake.
const POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Seconds for which an unchanged integrity report is not repeated while the link saves data.
const REPORT_EVERY_S: u32 = 6 * 3_600;
/// How far each poll of the account overlaps the last one, for slow commits and unequal clocks.
const POLL_OVERLAP_S: u64 = 15 * 60;

pub(crate) struct Background {
    state: Mutex<State>,
    /// The earliest time for the next integrity report: the bank orders them by whole seconds.
    next_report: tokio::sync::Mutex<Instant>,
}

struct State {
    /// IDs of the notices that were shown, by a notification or by the page.
    seen: HashSet<String>,
    /// Online activity before this Unix time needs no notification.
    since: u64,
    /// When the account was last polled, in Unix seconds.
    polled: u64,
    decision: Value,
}

impl Background {
    pub(crate) fn new(now: u32) -> Self {
        let state =
            State { seen: HashSet::new(), since: now.into(), polled: 0, decision: Value::Null };
        Self { state: state.into(), next_report: Instant::now().into() }
    }

    pub(crate) fn wallet_closed(&self, now: u32) {
        lock(&self.state).since = now.into();
    }

    /// The bank's decision on the last integrity report, or null.
    pub(crate) fn integrity_decision(&self) -> Value {
        lock(&self.state).decision.clone()
    }

    fn unseen(&self, mut notices: Vec<Notice>) -> Vec<Notice> {
        let mut state = lock(&self.state);
        notices.retain(|notice| state.seen.insert(notice.id.clone()));
        notices
    }
}

/// Starts the tasks, which end with the daemon.
pub(crate) async fn start(node: &Arc<Node>, device: &Arc<Device>, listener: Listener) {
    device.background.unseen(offline_notices(device).await);
    let (node, device) = (Arc::clone(node), Arc::clone(device));
    tokio::spawn(async move {
        tokio::select! {
            () = follow_payments(&node, &device, listener) => {}
            () = follow_bank(&node, &device) => {}
            () = follow_family(&node, &device) => {}
        }
    });
}

async fn follow_payments(node: &Node, device: &Device, mut listener: Listener) {
    let mut events = Vec::new();
    while listener.events.recv_many(&mut events, 1_024).await > 0 {
        if events.drain(..).any(|it| matches!(it.event, Event::PaymentChanged { .. })) {
            node.shared.events.refresh_page();
            notify(node, device, offline_notices(device).await);
        }
    }
}

async fn follow_bank(node: &Node, device: &Device) {
    let (mut last_report, mut polled) = (None, Instant::now());
    // The report that the bank last accepted, and when.
    let mut accepted: Option<(Option<String>, u32)> = None;
    loop {
        // None while offline, so each connection reports again and learns of a changed policy.
        let report = node.facts().integrity_report().filter(|_| device.bank.is_online());
        let is_changed = report != last_report;
        if report.is_some() && (is_changed || polled.elapsed() >= POLL_INTERVAL) {
            let now = device.daemon.clock().now_s();
            let is_reported = accepted.as_ref().is_some_and(|(sent, at)| {
                let may_skip = device.bank.saves_data() && now.abs_diff(*at) < REPORT_EVERY_S;
                *sent == report && (!is_changed || may_skip)
            });
            if !is_reported {
                accepted = report_integrity(node, device).await.then(|| (report.clone(), now));
            }
            poll_account(node, device).await;
            polled = Instant::now();
        }
        last_report = report;
        sleep(TICK).await;
    }
}

/// Keeps a long poll open while the wallet is closed, because somebody waits for each approval.
/// A link that saves data polls once per connection instead.
async fn follow_family(node: &Node, device: &Device) {
    loop {
        let (mut cursor, mut pause) = (None, TICK);
        while !node.facts().foreground && device.bank.is_online() {
            cursor = poll_family(node, device, cursor).await;
            if cursor.is_none() || device.bank.saves_data() {
                pause = POLL_INTERVAL;
                break;
            }
        }
        sleep(pause).await;
    }
}

/// Shows new notices about delegates and minors. Returns the next cursor, if the customer has any.
async fn poll_family(node: &Node, device: &Device, after: Option<String>) -> Option<String> {
    if !Preferences::load(&node.settings.dir).wants_any() {
        return None;
    }
    let query = json!({ "about": after.map(|it| format!("after={it}")) });
    let view = device.api.call("/v1/account/family", Some(query)).await.ok()?;
    let since = lock(&device.background.state).since;
    notify(node, device, notifications::of_family(&view, since));
    view["cursor"].as_str().map(str::to_owned)
}

/// Sends the integrity signals. Returns whether the bank accepted the report.
pub(crate) async fn report_integrity(node: &Node, device: &Device) -> bool {
    let mut next_report = device.background.next_report.lock().await;
    sleep_until(*next_report).await;
    let Some(report) = node.facts().integrity_report() else { return false };
    let response = device.api.call("/v1/account/integrity", Some(json!({ "about": report }))).await;
    *next_report = Instant::now() + Duration::from_secs(1);
    response.map(|it| lock(&device.background.state).decision = it["decision"].clone()).is_ok()
}

async fn offline_notices(device: &Device) -> Vec<Notice> {
    let history = device.daemon.ask(|engine, shelf| hundi_service::wallet::history(engine, shelf));
    history.await.map(|it| notifications::of_history(&it)).unwrap_or_default()
}

/// Looks for online payments, deposits and requests, which the mesh does not carry.
async fn poll_account(node: &Node, device: &Device) {
    if node.facts().foreground || !Preferences::load(&node.settings.dir).wants_any() {
        return;
    }
    let (since, polled) = {
        let state = lock(&device.background.state);
        (state.since, state.polled)
    };
    let now = u64::from(device.daemon.clock().now_s());
    let credits_since = since.max(polled.min(now).saturating_sub(POLL_OVERLAP_S));
    let query = json!({ "about": format!("credits_since={credits_since}") });
    let Ok(account) = device.api.call("/v1/account", Some(query)).await else { return };
    lock(&device.background.state).polled = now;
    let requests = device.api.call("/v1/account/requests", Some(json!({}))).await;
    let requests = requests.unwrap_or_default();
    let account = serde_json::from_value(account).map(|it| notifications::of_account(&it, since));
    let requests =
        serde_json::from_value(requests).map(|it| notifications::of_requests(&it, since));
    notify(node, device, account.into_iter().chain(requests).flatten().collect());
}

fn notify(node: &Node, device: &Device, notices: Vec<Notice>) {
    let unseen = device.background.unseen(notices);
    // An open wallet announces them itself.
    if !node.facts().foreground {
        let preferences = Preferences::load(&node.settings.dir);
        for event in unseen.iter().rev().filter_map(|notice| notice.event(&preferences)) {
            node.shared.events.push(event);
        }
    }
}

/// Scans and synchronises once. Returns the seconds until the next alarm.
pub(crate) async fn wake(node: &Arc<Node>) -> u64 {
    let Ok(Some(device)) = node.device().await else { return IDLE_WAKE_S };
    if !node.facts().foreground {
        drop(timeout(ROUND_MAX, round(node, &device)).await);
    }
    let is_busy = device.daemon.ask(|engine, _| engine.replica().entries_len() > 0);
    let is_cut_off = !device.bank.is_online() && !device.bank.is_resting();
    if is_cut_off && is_busy.await == Ok(true) { BUSY_WAKE_S } else { IDLE_WAKE_S }
}

async fn round(node: &Node, device: &Device) {
    node.shared.radio.wake();
    device.bank.resume();
    let has_network = node.facts().default_network != 0;
    // A resting link connects by itself when it is due, and the polls follow.
    if has_network && !device.bank.is_resting() {
        if !device.bank.is_online() {
            device.bank.reconnect();
        }
        poll_account(node, device).await;
        poll_family(node, device, None).await;
    }
    loop {
        sleep(ROUND_STEP).await;
        let peers = device.daemon.peers().await.unwrap_or_default();
        let has_met_bank = peers.iter().any(|it| it.address == Peer::BANK && it.in_sync.is_some());
        let is_syncing = device.daemon.ask(|engine, _| engine.peers().iter().any(|it| it.syncing));
        let is_idle = is_syncing.await != Ok(true) && !node.shared.radio.is_busy();
        if is_idle && (has_met_bank || !has_network || device.bank.is_resting()) {
            return;
        }
    }
}
