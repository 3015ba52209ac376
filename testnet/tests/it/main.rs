//! Integration tests for the whole system: benchmarks and sync sessions; the wallet,
//! customer portal and back office in real browsers; and networks of real processes under faults,
//! on PostgreSQL and with earlier releases.
#![allow(clippy::unwrap_used, missing_docs)]

mod accessibility;
mod ageing;
mod back_office;
mod bench;
mod chaos;
mod checkout;
mod compatibility;
mod customer_portal;
mod frames;
mod from_account;
mod full_disk;
mod guide;
mod help;
mod interbank;
mod kubernetes;
mod logins;
mod merchant_tools;
mod oracle;
mod packages;
mod page;
mod phones;
mod pilot;
mod postgres;
mod power_cut;
mod receiver;
mod released;
mod restored;
mod routes;
mod settle;
mod spread;
mod sync_peer;
mod terminal;
mod till;
mod wallet_edge_cases;

/// Returns a time zone in which it is about noon, so that the date does not change during a test.
fn midday_zone() -> String {
    let hour = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() / 3_600 % 24;
    format!("Etc/GMT{:+}", hour.cast_signed() - 12)
}

/// Sets the browser's time zone to [`midday_zone`], for tests that read today's total in a wallet.
fn set_midday_zone(window: &hundi_testnet::harness::browser::Window<'_>) {
    let zone = serde_json::json!({ "timezoneId": midday_zone() });
    window.command("Emulation.setTimezoneOverride", &zone).unwrap();
}
