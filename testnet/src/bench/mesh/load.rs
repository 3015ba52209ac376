//! Measures end-to-end throughput and latency on a market day. Every twelve hours of the clock, each
//! wallet connects to a gateway process over a WebSocket, renews its limit, and pays shops face to
//! face. Payer and shop both upload each payment, the shop with its receipt.

use super::MeshArgs;
use super::crowd::{Crowd, Workload, cpu_time, enrol};
use crate::bench::customer_api::hundredths;
use crate::bench::settle;
use crate::town::expect::Expectations;
use crate::town::process::Process;
use crate::town::progress::Progress;
use anyhow::{Result, ensure};
use hundi_kit::{Node, own_address};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const RATIO_PERCENT_MIN: u64 = 50;
const P95_MS_MAX: u64 = 1_200;

/// File descriptors that a process needs in addition to its sockets.
const SPARE_FILES: u64 = 256;

const PHONES_PER_SHOP: usize = 50;
const PAYMENTS_PER_HALF_DAY: u32 = 4;
/// Slightly more than the age at which a wallet renews.
const HALF_DAY: Duration = Duration::from_secs(12 * 3_600 + 60);

/// Totals over half days.
#[derive(Default)]
struct Totals {
    payments: u64,
    renewals: u64,
    /// The gateway's CPU time while phones were paying.
    paying_cpu: Duration,
    renewing: Duration,
    settling: Duration,
}

impl Totals {
    async fn add_half_day(&mut self, crowd: &mut Crowd, gateway: &Process) -> Result<()> {
        crowd.disconnect().await?;
        let skip = json!({ "seconds": HALF_DAY.as_secs() });
        gateway.client().clone().patient().post::<Value>("/v1/clock/advance", &skip)?;
        crowd.skip(HALF_DAY).await?;
        let begun = Instant::now();
        self.renewals += crowd.run_phase(Workload::Renewal, Duration::ZERO).await?.count;
        self.renewing += begun.elapsed();
        let cpu = cpu_time(gateway.pid())?;
        for _ in 0..PAYMENTS_PER_HALF_DAY {
            let (count, time) = crowd.pay_round().await?;
            self.payments += count;
            self.settling += time;
        }
        self.paying_cpu += cpu_time(gateway.pid())? - cpu;
        Ok(())
    }
}

/// Runs the load case, and returns the results as JSON.
pub(super) fn run(
    args: &MeshArgs,
    progress: &Progress,
    expectations: &mut Expectations,
) -> Result<Value> {
    let (count, duration) = (args.phones, Duration::from_secs(args.seconds));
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
    let address = own_address();
    let flags = ["--reach=none", "--test-clock=0", &format!("--public={address}")];
    let gateway = Node::gateway(home)?.start(&flags)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut crowd = runtime.block_on(Crowd::connect(devices, address, gateway.pid()))?;
    crowd.shops = (count as usize).div_ceil(PHONES_PER_SHOP);
    progress.say(&format!("load: {} earlier payments each", args.history));
    for _ in 0..args.history.div_ceil(PAYMENTS_PER_HALF_DAY) {
        runtime.block_on(Totals::default().add_half_day(&mut crowd, &gateway))?;
    }
    progress.say("load: at peak");
    let (mut peak, begun, cpu) = (Totals::default(), Instant::now(), cpu_time(gateway.pid())?);
    let phones_cpu = cpu_time(std::process::id())?;
    while begun.elapsed() < duration {
        runtime.block_on(peak.add_half_day(&mut crowd, &gateway))?;
    }
    let rate = |time: Duration| peak.payments * 1_000 / time.as_millis().max(1) as u64;
    let (per_s, signed_per_s) = (rate(peak.settling + peak.renewing), rate(begun.elapsed()));
    let phones_cpu = cpu_time(std::process::id())? - phones_cpu;
    let cpu = cpu_time(gateway.pid())? - cpu;
    progress.say("load: at half of that, and idle");
    let half = runtime
        .block_on(crowd.run_phase(Workload::PerSecond(signed_per_s.div_ceil(2)), duration))?;
    let idle = runtime.block_on(crowd.run_phase(Workload::Idle, duration))?;
    let settled = gateway.client().get::<Value>("/v1/status")?["settled"].as_u64();
    ensure!(settled >= Some(peak.payments + half.count), "the bank lacks settled payments");
    let ratio_percent = per_s * 100 / engine_per_s.max(1);
    expectations.at_least("load_percent_of_engine", ratio_percent, RATIO_PERCENT_MIN);
    expectations.at_most("load_p95_ms", half.p95_ms, P95_MS_MAX);
    let each = |cpu: Duration| cpu.as_micros() / u128::from(peak.payments.max(1));
    Ok(json!({
        "phones": count,
        "payments": peak.payments,
        "renewals": peak.renewals,
        "per_s": per_s,
        "per_s_alone": rate(peak.settling),
        "latency_at_per_s": signed_per_s.div_ceil(2),
        "engine_per_s": engine_per_s,
        "ratio_to_engine": hundredths(ratio_percent),
        "p50_ms": half.p50_ms,
        "p95_ms": half.p95_ms,
        "gateway_cpu_us_per_payment": each(cpu),
        "gateway_cpu_us_per_payment_alone": each(peak.paying_cpu),
        "phones_cpu_us_per_payment": each(phones_cpu),
        "gateway_idle_cpu_percent": idle.gateway_cpu.as_millis() * 100 / duration.as_millis(),
        "gateway_memory_kb": gateway.resident_kb()?,
    }))
}
