//! Measures end-to-end payment throughput and latency. Connected wallets sign payments, send them
//! over WebSockets to a gateway process, and wait for settlement. Payees are notified too.

use super::crowd::{Crowd, Workload, enrol};
use crate::bench::customer_api::{self, hundredths};
use crate::bench::settle;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::progress::Progress;
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;

const RATIO_PERCENT_MIN: u64 = 50;
const P95_MS_MAX: u64 = 1_200;

/// File descriptors that a process needs in addition to its sockets.
const SPARE_FILES: u64 = 256;

/// Runs the load case with `count` phones and phases of `duration`. Returns the results as JSON.
pub(super) fn run(
    count: u32,
    duration: Duration,
    progress: &Progress,
    expectations: &mut Expectations,
) -> Result<Value> {
    let needed = u64::from(count) * 8 / 5 + SPARE_FILES;
    ensure!(
        hundi_node::serve::open_files() >= needed,
        "{count} phones need {needed} open files: raise `ulimit -Hn`, or lower --phones"
    );
    progress.say("load: the engine in-process");
    let engine_per_s = settle::single_submissions_per_s(count as usize)?;
    progress.say(&format!("load: enrolling {count} phones"));
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("bank");
    let devices = enrol(dir.path(), &home, count, count)?;
    let (gateway, address) = customer_api::start(&Binaries::find()?.gateway, &home)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let [idle, peak, half] = runtime.block_on(async {
        progress.say("load: connecting");
        let mut crowd = Crowd::connect(devices, address, gateway.pid()).await?;
        progress.say("load: idle, at peak, and at half of that");
        let idle = crowd.run_phase(Workload::Idle, duration).await?;
        let peak = crowd.run_phase(Workload::Peak, duration).await?;
        let half = crowd.run_phase(Workload::PerSecond(peak.per_s.div_ceil(2)), duration).await?;
        anyhow::Ok([idle, peak, half])
    })?;
    let settled = gateway.client().get::<Value>("/v1/status")?["settled"].as_u64();
    ensure!(settled >= Some(peak.count + half.count), "the bank lacks settled payments");
    let ratio_percent = peak.per_s * 100 / engine_per_s.max(1);
    expectations.at_least("load_percent_of_engine", ratio_percent, RATIO_PERCENT_MIN);
    expectations.at_most("load_p95_ms", half.p95_ms, P95_MS_MAX);
    let each = |cpu: Duration| cpu.as_micros() / u128::from(peak.count.max(1));
    Ok(json!({
        "phones": count,
        "per_s": peak.per_s,
        "engine_per_s": engine_per_s,
        "ratio_to_engine": hundredths(ratio_percent),
        "p50_ms": half.p50_ms,
        "p95_ms": half.p95_ms,
        "gateway_cpu_us_per_payment": each(peak.gateway_cpu),
        "phones_cpu_us_per_payment": each(peak.phones_cpu),
        "gateway_idle_cpu_percent": idle.gateway_cpu.as_millis() * 100 / duration.as_millis(),
        "gateway_memory_kb": gateway.resident_kb()?,
    }))
}
