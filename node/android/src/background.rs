//! Background tasks that continue while the wallet UI is closed: notifications, and integrity and
//! crash reports to the bank.

use crate::app::lock;
use crate::device::Device;
use crate::node::Node;
use crate::notifications::{self, Notice, Preferences};
use crate::rounds;
use hundi_api::Done;
use hundi_node::bank::UNREACHABLE;
use hundi_node::daemon::Listener;
use hundi_node::engine::Event;
use hundi_service::online::BankRequest;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};

/// Interval between checks for a new bank connection or changed platform state.
const TICK: Duration = Duration::from_secs(1);
/// Interval between polls of the bank while the phone is awake.
const POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Seconds before retrying a rejected crash report. In data-saving mode, also the minimum interval
/// between identical integrity reports.
const REPORT_EVERY_S: u32 = 6 * 3_600;
/// Interval between checks for a newer app, in seconds.
const UPDATE_CHECK_S: u32 = 24 * 3_600;
/// Overlap between consecutive account polls, in seconds, to allow for slow commits and clock skew.
const POLL_OVERLAP_S: u64 = 15 * 60;

pub(crate) struct Background {
    state: Mutex<State>,
    /// The earliest time for the next device integrity report. Reports are sent at least a second
    /// apart, because the bank orders them by whole seconds.
    next_report: tokio::sync::Mutex<Instant>,
    /// Bank polling state. The lock is held during a poll.
    polls: tokio::sync::Mutex<Polls>,
}

#[derive(Default)]
struct Polls {
    started: Option<Instant>,
    /// When the bank last rejected a crash report, in Unix seconds.
    refused: Option<u32>,
    /// When the bank last said which app it offers, in Unix seconds.
    update_checked: Option<u32>,
}

struct State {
    /// IDs of the notices already shown, as a notification or in the wallet UI.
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
        Self {
            state: state.into(),
            next_report: Instant::now().into(),
            polls: Polls::default().into(),
        }
    }

    pub(crate) fn wallet_closed(&self, now: u32) {
        lock(&self.state).since = now.into();
    }

    /// Returns the bank's decision on the last device integrity report, or null.
    pub(crate) fn integrity_decision(&self) -> Value {
        lock(&self.state).decision.clone()
    }

    fn take_unseen(&self, mut notices: Vec<Notice>) -> Vec<Notice> {
        let mut state = lock(&self.state);
        notices.retain(|notice| state.seen.insert(notice.id.clone()));
        notices
    }
}

/// Spawns the background tasks, which stop when the daemon does.
pub(crate) async fn start(node: &Arc<Node>, device: &Arc<Device>, listener: Listener) {
    device.background.take_unseen(offline_notices(device).await);
    let (node, device) = (Arc::clone(node), Arc::clone(device));
    tokio::spawn(async move {
        tokio::select! {
            () = watch_payments(&node, &device, listener) => {}
            () = watch_bank_link(&node, &device) => {}
            () = watch_signals(&node, &device) => {}
            () = watch_pending_work(&node, &device) => {}
        }
    });
}

async fn watch_payments(node: &Node, device: &Device, mut listener: Listener) {
    let mut events = Vec::new();
    while listener.events.recv_many(&mut events, 1_024).await > 0 {
        if events.drain(..).any(|it| matches!(it.event, Event::PaymentChanged { .. })) {
            node.shared.events.refresh_page();
            notify(node, device, offline_notices(device).await);
        }
    }
}

/// Reschedules the wake-up alarm when the pending payments change, and records Bluetooth failures.
async fn watch_pending_work(node: &Node, device: &Device) {
    let (mut last_work, mut last_failures) = (rounds::pending_work(device).await, Vec::new());
    loop {
        sleep(TICK).await;
        let (work, failures) = (rounds::pending_work(device).await, node.radio_failures());
        if failures != last_failures {
            node.shared.events.refresh_page();
            let (maker, now) = (node.facts().maker(), device.daemon.clock().now_s());
            node.update_incidents(|incidents| {
                failures.iter().for_each(|it| incidents.add_daily(format!("{it}/{maker}"), now));
            });
        }
        if device.bank.is_online() {
            lock(&node.shared.facts).mark_bank_reachable();
        }
        if work != last_work && !node.facts().foreground {
            node.shared.events.refresh_platform();
        }
        (last_work, last_failures) = (work, failures);
    }
}

async fn watch_bank_link(node: &Node, device: &Device) {
    let (mut last_report, mut polled, mut checked) = (None, Instant::now(), Instant::now());
    // The last integrity report that the bank accepted, with its Unix time.
    let mut accepted: Option<(Option<String>, u32)> = None;
    loop {
        // `None` while offline, so that each new connection resends the report and picks up any
        // policy change.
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
            poll_bank(node, device, checked).await;
            polled = Instant::now();
        }
        (last_report, checked) = (report, Instant::now());
        sleep(TICK).await;
    }
}

/// Polls the bank whenever it signals a change of the account.
async fn watch_signals(node: &Node, device: &Device) {
    loop {
        device.bank.signalled().await;
        if !node.facts().foreground {
            node.shared.events.set_awake(true);
            poll_bank(node, device, Instant::now()).await;
            node.client.close_idle_connections();
            node.shared.events.set_awake(false);
        }
    }
}

/// Shows new notices about spending by delegates and minors.
async fn poll_family(node: &Node, device: &Device, since: u64) {
    if let Ok(view) = device.api.call("/v1/account/family", Some(json!({}))).await {
        notify(node, device, notifications::of_family(&view, since));
    }
}

/// Sends the device integrity report, and returns whether the bank accepted it.
pub(crate) async fn report_integrity(node: &Node, device: &Device) -> bool {
    let mut next_report = device.background.next_report.lock().await;
    sleep_until(*next_report).await;
    let Some(report) = node.facts().integrity_report() else { return false };
    let response = device.api.call("/v1/account/integrity", Some(json!({ "about": report }))).await;
    *next_report = Instant::now() + Duration::from_secs(1);
    response.map(|it| lock(&device.background.state).decision = it["decision"].clone()).is_ok()
}

async fn offline_notices(device: &Device) -> Vec<Notice> {
    let history =
        device.daemon.ask(|engine, shelf| hundi_service::wallet::covered_history(engine, shelf));
    history.await.map(|it| notifications::of_history(&it)).unwrap_or_default()
}

/// Polls the account, checks for a newer app, and sends any due crash report. Does nothing if another poll began after
/// `since`.
pub(crate) async fn poll_bank(node: &Node, device: &Device, since: Instant) {
    let mut polls = device.background.polls.lock().await;
    if polls.started.is_some_and(|started| started > since) {
        return;
    }
    polls.started = Some(Instant::now());
    poll_account(node, device).await;

    let now = device.daemon.clock().now_s();
    if polls.update_checked.is_none_or(|at| now.abs_diff(at) >= UPDATE_CHECK_S)
        && let Ok(offer) = node.client.send::<Value>(BankRequest::new("/v1/app", None)).await
    {
        polls.update_checked = Some(now);
        node.offered_version
            .store(offer["android"]["version_code"].as_u64().unwrap_or(0), Ordering::Relaxed);
        node.shared.events.refresh_page();
    }
    let may_report = polls.refused.is_none_or(|at| now.abs_diff(at) >= REPORT_EVERY_S);
    let Some(report) = node.incidents().report(now).filter(|_| may_report) else { return };
    let request = BankRequest::new("/v1/crashes/android/reports", Some(json!(report)));
    match node.client.send::<Done>(request).await {
        Ok(_) => node.update_incidents(|incidents| incidents.acknowledge(&report, now)),
        Err(problem) if problem.code.as_deref() == Some(UNREACHABLE) => {}
        Err(_) => polls.refused = Some(now),
    }
}

/// Polls the bank for online payments, deposits and payment requests, which the mesh does not
/// carry.
async fn poll_account(node: &Node, device: &Device) {
    if node.facts().foreground || !Preferences::load(&node.settings.dir).wants_any() {
        return;
    }
    let (since, polled) = {
        let state = lock(&device.background.state);
        (state.since, state.polled)
    };
    poll_family(node, device, since).await;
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
    let unseen = device.background.take_unseen(notices);
    // In the foreground, the wallet UI shows these notices itself.
    if !node.facts().foreground {
        let preferences = Preferences::load(&node.settings.dir);
        for event in unseen.iter().rev().filter_map(|notice| notice.event(&preferences)) {
            node.shared.events.push(event);
        }
    }
}
