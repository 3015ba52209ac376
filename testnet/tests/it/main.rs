//! Tests of the benches, of sessions over streams of any grain, of one side of a session for other
//! implementations, and of whole networks of real processes: chaos, power cuts of both stores, the
//! database server to throw away, and what earlier releases have stored.
#![allow(clippy::unwrap_used, missing_docs)]

mod accessible;
mod audit;
mod bench;
mod chaos;
mod checkout;
mod clerks;
mod compatibility;
mod customers;
mod frames;
mod from_account;
mod full_disk;
mod guide;
mod kubernetes;
mod logins;
mod merchant_tools;
mod oracle;
mod packages;
mod page;
mod phones;
mod postgres;
mod power_cut;
mod receiver;
mod released;
mod restored;
mod routes;
mod seeds;
mod settle;
mod sim;
mod spread;
mod sync_peer;
mod till;
mod unusual;

/// Looks until it holds.
fn until(what: &str, mut look: impl FnMut() -> bool) {
    let (took, _) = hundi_testnet::town::expect::wait_until(|| Ok(look()), |seen| *seen).unwrap();
    assert!(took.is_some(), "never: {what}");
}

/// A time zone in which it is about noon, so that no day ends during a test.
fn midday_zone() -> String {
    let hour = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() / 3_600 % 24;
    format!("Etc/GMT{:+}", hour.cast_signed() - 12)
}

/// Moves a browser to [`midday_zone`], for a test that reads today's total in a wallet.
fn set_midday_zone(window: &hundi_testnet::harness::browser::Window<'_>) {
    let zone = serde_json::json!({ "timezoneId": midday_zone() });
    window.command("Emulation.setTimezoneOverride", &zone).unwrap();
}
