//! Diagnostic checks for the self-test screen. The report contains no keys, names or amounts.

use crate::node::{LOW_DISK_BYTES, Node};
use hundi_node::daemon::{Adapter, Clock};
use hundi_node::disk;
use hundi_node::home::replace_private;
use hundi_transport_ble::hosted::Host;
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// Time allowed for one Bluetooth scan.
const SCAN_DURATION: Duration = Duration::from_secs(5);
/// Maximum number of scan attempts, enough to outlast Android's limit of five scans in 30 seconds.
const SCANS_MAX: usize = 8;
/// Time allowed for late results of the previous scan to arrive.
const SETTLE: Duration = Duration::from_millis(500);

/// A check's result: whether it passed, and a detail message.
type Outcome = (bool, String);

pub(crate) async fn run(node: &Arc<Node>) -> Value {
    let (facts, radio) = (node.facts(), &node.shared.radio);
    let device = node.device().await;
    let storage = match &device {
        Ok(_) => {
            check_storage(&node.settings.dir).unwrap_or_else(|error| (false, error.to_string()))
        }
        Err(refusal) => (false, refusal.detail.clone()),
    };
    let device = device.unwrap_or_default();
    radio.wake();
    let (bank, clock) = check_bank(node).await;
    let (bluetooth, psm) = match device.as_ref().and_then(|it| it.daemon.bluetooth()) {
        Some(Adapter::On { psm, .. }) => ((true, "on".to_owned()), psm),
        Some(_) => ((false, facts.problems(true, &[]).first().unwrap_or(&"off").to_string()), None),
        None => ((false, "starts after joining".to_owned()), None),
    };
    let filter = if bluetooth.0 {
        check_scan_filter(radio).await
    } else {
        (false, "needs Bluetooth".to_owned())
    };
    let failures = node.failures();
    let bluetooth = node.radio_failures().first().map_or(bluetooth, |it| (false, (*it).to_owned()));
    let (nearby, sightings) = (radio.nearby(), radio.sightings());
    let wifi = if let Some(device) = &device { device.wifi_peers().await } else { 0 };
    let allowed =
        |is_allowed| (is_allowed, if is_allowed { "allowed" } else { "not allowed" }.to_owned());
    let background = if failures.contains(&"stopped") {
        (false, "an alarm was missed".to_owned())
    } else {
        allowed(facts.battery_exempt)
    };
    let checks = [
        ("storage", storage),
        ("keystore", (matches!(&*facts.keystore, "strongbox" | "tee"), facts.keystore.clone())),
        ("bank", bank),
        ("clock", clock),
        ("bluetooth", bluetooth),
        ("l2cap", (psm.is_some(), psm.map_or("none".to_owned(), |psm| format!("PSM {psm}")))),
        ("bluetooth-peer", (nearby > 0, format!("{nearby} nearby, {sightings} sightings"))),
        ("bluetooth-filter", filter),
        ("wifi-peer", (wifi > 0, format!("{wifi} connected"))),
        ("background", background),
        ("notifications", allowed(facts.notifications)),
        ("nfc", (facts.nfc == "on", facts.nfc.clone())),
    ];
    let architecture = std::env::consts::ARCH;
    let mut report = format!(
        "hundi {} on {}, API {}, {architecture}",
        facts.app_version, facts.model, facts.sdk
    );
    for (name, (ok, detail)) in &checks {
        report += &format!("\n{} {name}: {detail}", if *ok { "ok  " } else { "FAIL" });
    }
    let checks =
        checks.map(|(name, (ok, detail))| json!({ "name": name, "ok": ok, "detail": detail }));
    json!({ "checks": checks, "report": report })
}

/// Compares Bluetooth scans with and without the hardware filter, which Android requires for scans
/// while the screen is off.
async fn check_scan_filter(radio: &Host) -> Outcome {
    let mut unfiltered = scan(radio, 1).await;
    if radio.nearby() == 0 {
        return (false, "needs a device nearby".to_owned());
    }
    if unfiltered == 0 {
        unfiltered = scan(radio, SCANS_MAX).await;
    }
    radio.set_forces_filter(true);
    sleep(SETTLE).await;
    let filtered = scan(radio, SCANS_MAX).await;
    radio.set_forces_filter(false);
    (filtered > 0, format!("sightings: {filtered} with the filter, {unfiltered} without"))
}

/// Scans until a device is detected, at most `scans_max` times. Returns the number of detections.
async fn scan(radio: &Host, scans_max: usize) -> u64 {
    let before = radio.sightings();
    for _ in 0..scans_max {
        radio.wake();
        sleep(SCAN_DURATION).await;
        if radio.sightings() > before {
            break;
        }
    }
    radio.sightings() - before
}

fn check_storage(dir: &Path) -> anyhow::Result<Outcome> {
    std::fs::create_dir_all(dir)?;
    let (file, started) = (dir.join("self-test"), Instant::now());
    replace_private(&file, &[0; 4096])?;
    let ms = started.elapsed().as_millis();
    std::fs::remove_file(file)?;
    let free = disk::free_bytes(dir).unwrap_or_default();
    let advice = if free < LOW_DISK_BYTES { ": free some space" } else { "" };
    Ok((advice.is_empty(), format!("synced in {ms} ms, {} MB free{advice}", free / 1_000_000)))
}

/// Checks that the bank is reachable, and compares the phone's clock with the bank's.
async fn check_bank(node: &Node) -> (Outcome, Outcome) {
    let started = Instant::now();
    match node.client.bank().await {
        Ok(bank) => {
            let seconds = Clock::system_ms().abs_diff(bank.now_ms) / 1_000;
            let route = if node.facts().uses_cellular() { " by mobile data" } else { "" };
            let reached = (true, format!("{} ms{route}", started.elapsed().as_millis()));
            (reached, (seconds < 60, format!("{seconds} s from the bank's")))
        }
        Err(problem) => ((false, problem.detail), (false, "needs the bank".to_owned())),
    }
}
