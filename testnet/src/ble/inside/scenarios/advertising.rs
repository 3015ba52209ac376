//! Scenarios for the payee's Bluetooth advertising. Intervals are read from the kernel's commands
//! to the controller, because virtual controllers ignore them and send immediately.

use super::super::node::until;
use super::super::{Guest, Observations, count_in_log, restart_bluetoothd};
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// The payee's adapter.
const ADAPTER: &str = "hci0";
/// Warning that the driver logs when slow advertising delays discovery by payers.
const WARNING: &str = "BlueZ advertises this device only every 1.28 s";
/// Advertising interval that BlueZ before 5.77 uses regardless of the one requested, in
/// milliseconds.
const SLOW_MS: u64 = 1_280;
/// Longest advertising interval that the driver requests while awaiting a payment, in milliseconds.
const FAST_MS: u64 = 100;
/// BlueZ configuration from `docs/guides/laptops.md`, which sets a fast advertising interval.
const FIXED_INTERVAL_CONFIG: &str =
    "[GATT]\nChannels = 1\n[LE]\nMinAdvertisementInterval = 160\nMaxAdvertisementInterval = 160\n";
/// BlueZ configuration that honours the advertising interval requested by applications.
pub(super) const EXPERIMENTAL_CONFIG: &str =
    "[General]\nExperimental = true\n[GATT]\nChannels = 1\n";

/// Pays a payee whose adapter is also discoverable over classic Bluetooth. BlueZ prefers that
/// transport, which does not offer the payment service.
pub(super) fn pay_discoverable(guest: &mut Guest) -> Result<Observations> {
    set_discoverable(true)?;
    let paid = super::pay(guest, &["--gatt-only"]);
    set_discoverable(false)?;
    paid
}

/// Checks the payee's advertising interval under each BlueZ configuration, and that only the slow
/// one logs a warning.
pub(super) fn intervals(guest: &mut Guest) -> Result<Observations> {
    let debian = super::channels_config(1);
    for (configuration, ms, warnings) in [
        (debian.as_str(), SLOW_MS, 1),
        (FIXED_INTERVAL_CONFIG, FAST_MS, 0),
        (EXPERIMENTAL_CONFIG, FAST_MS, 0),
    ] {
        restart_bluetoothd(Some(configuration))?;
        let monitor = Monitor::start(guest.payload.join("air.btsnoop"))?;
        let payee = guest.start("ravi", ADAPTER, &[])?;
        payee.request("1.00")?;
        let advertised = || Ok(monitor.intervals_ms()?.last() == Some(&ms));
        until(advertised).with_context(|| format!("{ms} ms, with {configuration}"))?;
        let told = count_in_log(payee.log(), WARNING);
        ensure!(told == warnings, "warned {told} times, with {configuration}");
        payee.stop()?;
    }
    restart_bluetoothd(Some(&debian))?;
    Ok(format!("every {SLOW_MS} ms as Debian has it, every {FAST_MS} ms as configured").into())
}

/// Sets whether the adapter is discoverable over classic Bluetooth.
fn set_discoverable(wanted: bool) -> Result<()> {
    // Disable the default three-minute timeout.
    set_property("DiscoverableTimeout", "variant:uint32:0")?;
    set_property("Discoverable", &format!("variant:boolean:{wanted}"))
}

fn set_property(name: &str, value: &str) -> Result<()> {
    let mut command = Command::new("dbus-send");
    command.args(["--system", "--print-reply", "--dest=org.bluez"]);
    command.arg(format!("/org/bluez/{ADAPTER}")).arg("org.freedesktop.DBus.Properties.Set");
    command.args(["string:org.bluez.Adapter1", &format!("string:{name}"), value]);
    let status = command.stdout(Stdio::null()).status().context("dbus-send")?;
    ensure!(status.success(), "the adapter's {name} cannot be set");
    Ok(())
}

/// A `btmon` process that records the HCI traffic between the kernel and the payee's controller.
struct Monitor {
    process: Child,
    trace: PathBuf,
}

impl Monitor {
    fn start(trace: PathBuf) -> Result<Self> {
        let mut command = Command::new("btmon");
        command.args(["--index", ADAPTER, "--write"]).arg(&trace).stdout(Stdio::null());
        Ok(Self { process: command.spawn().context("btmon")?, trace })
    }

    /// Returns the maximum advertising interval of each command sent to the controller, in order.
    fn intervals_ms(&self) -> Result<Vec<u64>> {
        let output = Command::new("btmon").arg("--read").arg(&self.trace).output();
        Ok(intervals_ms(&String::from_utf8_lossy(&output.context("btmon")?.stdout)))
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        // Ignore errors: the process may already have exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Parses the maximum advertising intervals from `btmon` output. Uses only HCI commands, because
/// BlueZ's management commands contain the same field.
fn intervals_ms(text: &str) -> Vec<u64> {
    let mut is_command = false;
    let mut found = Vec::new();
    for line in text.lines() {
        if !line.starts_with(' ') {
            is_command = line.starts_with("< HCI Command");
        }
        let ms = line.trim_start().strip_prefix("Max advertising interval: ");
        let ms = ms.and_then(|rest| rest.split('.').next()).and_then(|ms| ms.parse::<u64>().ok());
        found.extend(ms.filter(|_| is_command));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advertising_interval_is_parsed_only_from_hci_commands() {
        let text = "@ MGMT Command: Add Extended Adver.. (0x0054) plen 18  {0x0001} [hci0] 2.394\n\
                    \x20       Max advertising interval: 0.000 msec (0x0000)\n\
                    < HCI Command: LE Set Extended Adve.. (0x08|0x0036) plen 25  #1 [hci0] 2.397287\n\
                    \x20       Min advertising interval: 20.000 msec (0x0020)\n\
                    \x20       Max advertising interval: 1280.000 msec (0x0800)\n";
        assert_eq!(intervals_ms(text), [1_280]);
    }
}
