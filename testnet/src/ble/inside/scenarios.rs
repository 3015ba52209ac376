//! The Bluetooth scenarios, in execution order. Each starts and stops its own devices. A device
//! that should be out of range is switched off.

mod advertising;
mod bank;
mod crowd;
mod double_spend;
mod driver;
mod foreign;
mod interruptions;

use super::super::Machine;
use super::node::{Node, PayResult};
use super::{Guest, Observations, last_logged, restart_bluetoothd};
use anyhow::{Result, ensure};
use std::time::SystemTime;

/// Log text that the payer's Bluetooth driver writes when it connects.
const CONNECTED_LOG: &str = "owner::connections: a connection ";

/// A scenario's entry point.
type ScenarioFn = fn(&mut Guest) -> Result<Observations>;

/// Returns the named scenarios that run on this virtual machine configuration.
pub(super) fn for_machine(machine: Machine) -> &'static [(&'static str, ScenarioFn)] {
    match machine {
        Machine::Pair => PAIR,
        Machine::Crowd => CROWD,
    }
}

const CROWD: &[(&str, ScenarioFn)] = &[("three-at-once", crowd::three_payers)];

const PAIR: &[(&str, ScenarioFn)] = &[
    ("pay-l2cap", |guest| pay(guest, &[])),
    ("pay-gatt", advertising::pay_discoverable),
    ("pay-parts", pay_in_parts),
    ("refusal", refusal),
    ("strangers-sync", strangers),
    ("traveller", traveller),
    ("double-spend", double_spend::double_spend),
    ("payee-vanishes-first", |guest| {
        interruptions::kill_payee(guest, interruptions::KillPoint::First)
    }),
    ("payee-vanishes-middle", |guest| {
        interruptions::kill_payee(guest, interruptions::KillPoint::Middle)
    }),
    ("payee-vanishes-last", |guest| {
        interruptions::kill_payee(guest, interruptions::KillPoint::Last)
    }),
    ("payee-restarts", interruptions::restarts),
    ("bluetoothd-killed", |guest| interruptions::interrupted(guest, || restart_bluetoothd(None))),
    ("adapter-off", |guest| interruptions::interrupted(guest, foreign::switch_off_and_on)),
    ("foreign-gatt", |guest| foreign::pays(guest, "gatt")),
    ("foreign-l2cap", |guest| foreign::pays(guest, "l2cap")),
    ("foreign-l2cap-info", |guest| foreign::pays(guest, "l2cap-info")),
    ("hostile", foreign::attacks),
    ("eatt-off", |guest| eatt(guest, 1)),
    ("eatt-on", eatt_on),
    ("intervals", advertising::intervals),
    ("floor", |guest| driver::run_measurement(guest, &["floor", &guest.payments.to_string()])),
    ("times-l2cap", |guest| time_payments(guest, "l2cap", "mira", &[])),
    ("times-gatt", |guest| time_payments(guest, "gatt", "sita", &["--gatt-only"])),
    ("goodput", |guest| driver::run_measurement(guest, &["goodput"])),
    ("bank-settles", bank::settles),
];

/// Pays a QR code request over Bluetooth with no network, and checks that both devices show it as
/// received.
fn pay(guest: &mut Guest, more: &[&str]) -> Result<Observations> {
    let (payer, payee) = guest.pair(more)?;
    let paid = payer.pay_received(&payee.request("12.50")?)?;
    let row = payee.row(&paid.id)?;
    ensure!(row.is_some_and(|row| row.state == "received"), "the payee does not have it");
    guest.accepted.push(paid.id);
    payer.stop()?;
    payee.stop()?;
    let ms = paid.took.as_millis();
    Ok(format!("received after {ms} ms, attempts: {}", paid.attempts).into())
}

/// Pays more than one half of the limit with one tap.
fn pay_in_parts(guest: &mut Guest) -> Result<Observations> {
    let (payee, payer) = (guest.start("ravi", "hci0", &[])?, guest.start("tara", "hci1", &[])?);
    let paid = payer.pay_received(&payee.request("12000")?)?;
    let shown = payee.row(&paid.id)?.map(|row| (row.state, row.amount_minor, row.parts.len()));
    ensure!(shown == Some(("received".to_owned(), 1_200_000, 2)), "the payee has {shown:?}");
    guest.accepted.push(paid.id);
    payer.stop()?;
    payee.stop()?;
    let ms = paid.took.as_millis();
    Ok(format!("two parts received after {ms} ms, attempts: {}", paid.attempts).into())
}

/// Checks that the second payer of an already paid request gets a signed refusal. The first pays
/// over the network, so that the request is still advertised over Bluetooth.
fn refusal(guest: &mut Guest) -> Result<Observations> {
    let payee = guest.start("ravi", "hci0", &[])?;
    let uri = payee.request("3.00")?;
    let first = pay_by_network(guest, &payee, &uri, "asha")?;
    let second = guest.start("sita", "hci1", &[])?;
    let refused = second.pay(&uri, 60)?;
    ensure!(refused.state == "refused", "the second payer got {}", refused.state);
    for node in [first, second, payee] {
        node.stop()?;
    }
    Ok(format!("refused after {} ms", refused.took.as_millis()).into())
}

/// Pays a request over the network. Returns the payer's node, still running and connected.
fn pay_by_network(guest: &mut Guest, payee: &Node, uri: &str, payer: &'static str) -> Result<Node> {
    let payer = guest.start_node(payer, &["--reach", &payee.listen_address()?])?;
    payee.post("/v1/reach", &serde_json::json!({ "reach": [payer.listen_address()?] }))?;
    guest.accepted.push(payer.pay_received(uri)?.id);
    Ok(payer)
}

/// Checks that two devices that have never been in contact sync their records over Bluetooth.
fn strangers(guest: &mut Guest) -> Result<Observations> {
    let one = guest.start("ravi", "hci0", &[])?;
    let uri = one.request_by_network("1.00")?;
    pay_by_network(guest, &one, &uri, "asha")?.stop()?;
    let other = guest.start("mira", "hci1", &[])?;
    let start = std::time::Instant::now();
    ensure!(one.status()?["entries"] != other.status()?["entries"], "there is nothing to tell");
    one.until("both hold the same", || Ok(one.digest()? == other.digest()?))?;
    let took = start.elapsed();
    let entries = other.status()?["entries"].clone();
    one.stop()?;
    other.stop()?;
    Ok(format!("the same {entries} entries after {} ms", took.as_millis()).into())
}

/// Checks that a payment by a visitor from another village reaches the shop's neighbour after the
/// visitor has left.
fn traveller(guest: &mut Guest) -> Result<Observations> {
    let shop = guest.start("ravi", "hci0", &["--village", "Rampur"])?;
    let traveller = guest.start("mira", "hci1", &["--village", "Sitapur"])?;
    guest.accepted.push(traveller.pay_received(&shop.request("2.00")?)?.id);
    traveller.stop()?;
    let neighbour = guest.start("sita", "hci1", &["--village", "Rampur"])?;
    let start = std::time::Instant::now();
    let entries = |node: &Node| Ok::<_, anyhow::Error>(node.status()?["entries"].clone());
    shop.until("its neighbour has its entries", || Ok(entries(&neighbour)? == entries(&shop)?))?;
    let (entries, ms) = (entries(&neighbour)?, start.elapsed().as_millis());
    shop.stop()?;
    neighbour.stop()?;
    Ok(format!("the neighbour has the same {entries} entries after {ms} ms").into())
}

/// Makes three payments with `count` ATT channels (EATT). With several channels, notifications can
/// arrive out of order.
fn eatt(guest: &mut Guest, count: u32) -> Result<Observations> {
    restart_bluetoothd(Some(&channels_config(count)))?;
    let (payer, payee) = guest.pair(&["--gatt-only"])?;
    for _ in 0..3 {
        let paid = payer.pay_received(&payee.request("1.00")?)?;
        guest.accepted.push(paid.id);
    }
    payer.stop()?;
    payee.stop()?;
    Ok("three payments".to_owned().into())
}

/// Tests three ATT channels, the default before BlueZ 5.67, then restores the single channel that
/// the other scenarios use.
fn eatt_on(guest: &mut Guest) -> Result<Observations> {
    let seen = eatt(guest, 3);
    restart_bluetoothd(Some(&channels_config(1)))?;
    seen
}

/// Returns a BlueZ configuration with `count` ATT channels.
fn channels_config(count: u32) -> String {
    format!("[GATT]\nChannels = {count}\n")
}

/// Times consecutive payments, each on a new session and connection. Each transport uses a
/// different payer, because a device can make only 64 payments without reaching the bank. Restarts
/// `bluetoothd` first, so that its cache of earlier devices does not affect the times.
fn time_payments(
    guest: &mut Guest,
    bearer: &str,
    payer: &'static str,
    more: &[&str],
) -> Result<Observations> {
    restart_bluetoothd(None)?;
    let payee = guest.start("ravi", "hci0", more)?;
    let payer = guest.start(payer, "hci1", more)?;
    let (mut cold, mut warm) = (Vec::new(), Vec::new());
    for _ in 0..guest.payments {
        let PayResult { id, took, attempts, .. } = payer.pay_received(&payee.request("1.00")?)?;
        let connected = last_logged(payer.log(), CONNECTED_LOG)?;
        let since = SystemTime::now().duration_since(connected).unwrap_or_default();
        guest.accepted.push(id);
        let [took, since] = [took, since].map(|one| one.as_millis() as u64);
        eprintln!("{bearer}: received after {took} ms, connected {since}, attempts: {attempts}");
        cold.push(took);
        warm.push(since);
    }
    payer.stop()?;
    payee.stop()?;
    let mut seen = Observations::from(format!("{} payments", cold.len()));
    seen.record_percentiles(&format!("{bearer}_from_command"), cold.into_iter());
    seen.record_percentiles(&format!("{bearer}_from_connection"), warm.into_iter());
    Ok(seen)
}
