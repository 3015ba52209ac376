//! Compares the Bluetooth driver alone with raw BlueZ (`transports/ble/examples/two_adapters`): the
//! minimum achievable latency, and the share of raw throughput that the link layer reaches.

use super::super::{Guest, Observations, restart_bluetoothd};
use super::advertising::EXPERIMENTAL_CONFIG;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::process::{Command, Stdio};

/// Runs one `two_adapters` measurement, and prefixes its results with the measurement's name.
pub(super) fn run_measurement(guest: &Guest, arguments: &[&str]) -> Result<Observations> {
    // BlueZ connects to an undiscovered address only in experimental mode.
    restart_bluetoothd(Some(EXPERIMENTAL_CONFIG))?;
    let mut command = Command::new(guest.program("two_adapters"));
    let output = command.args(arguments).stdin(Stdio::null()).output();
    restart_bluetoothd(Some(&super::channels_config(1)))?;
    let output = output.context("the driver's program")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    let figures: Value = serde_json::from_slice(&output.stdout).context("what it printed")?;
    let mut seen = Observations::from(arguments.join(" "));
    flatten(arguments[0], &figures, &mut seen);
    Ok(seen)
}

/// Records every number in `value` under its JSON path. Arrays of times are recorded as
/// percentiles.
fn flatten(path: &str, value: &Value, seen: &mut Observations) {
    if let Some(number) = value.as_u64() {
        seen.figures.insert(path.to_owned(), number);
    }
    if let Some(times) = value.as_array() {
        seen.record_percentiles(path, times.iter().filter_map(Value::as_u64));
    }
    for (name, inner) in value.as_object().into_iter().flatten() {
        flatten(&format!("{path}_{name}"), inner, seen);
    }
}
