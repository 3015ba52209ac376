//! Measures end-to-end throughput and latency on a market day. Every twelve hours of the clock, each
//! wallet connects to a gateway process over a WebSocket, renews its limit, and pays shops face to
//! face. Payer and shop both upload each payment, the shop with its receipt.
//!
//! The gateway's cost is counted until it is idle, and is given in single signature checks. Those are
//! timed between the rounds, because the machine's speed drifts.

use super::MeshArgs;
use super::crowd::{Crowd, Workload, cpu_time, enrol};
use super::mint::Mint;
use crate::bench::customer_api::hundredths;
use crate::bench::measure::thread_ns;
use crate::town::expect::Expectations;
use crate::town::process::Process;
use crate::town::progress::Progress;
use anyhow::{Result, ensure};
use hundi_kit::{Node, own_address};
use hundi_ledger::id::Hash;
use hundi_ledger::sign::{SecretKey, verify};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// The recorded cost in `docs/benchmarks/mesh.md`, and half for noise.
const SIGNATURE_CHECKS_MAX: u64 = 33;
/// The most that a payment in the second half of a run may cost, in percent of one in the first.
const GROWTH_PERCENT_MAX: u64 = 125;
/// The recorded payments per CPU second, in percent of the peer's, less a quarter for noise.
const PEER_PERCENT_MIN: u64 = 108;
/// How long the peer runs before each half. The connected phones stay silent meanwhile.
const PEER_TURN: Duration = Duration::from_secs(5);

/// File descriptors that a process needs in addition to its sockets.
const SPARE_FILES: u64 = 256;

const PHONES_PER_SHOP: usize = 50;
const PAYMENTS_PER_HALF_DAY: u32 = 4;
/// Slightly more than the age at which a wallet renews.
const HALF_DAY: Duration = Duration::from_secs(12 * 3_600 + 60);

/// The gateway is idle once it uses less than a twentieth of this time. That spans a round of notices
/// and their acknowledgement.
const IDLE_WINDOW: Duration = Duration::from_secs(2);
const CHECKS_PER_ROUND: u64 = 64;

/// Totals over half days.
#[derive(Default)]
struct Totals {
    payments: u64,
    renewals: u64,
    /// The gateway's CPU time while phones were paying.
    paying_cpu: Duration,
    renewing: Duration,
    settling: Duration,
    elapsed: Duration,
    checks: u64,
    checks_ns: u64,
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
            self.time_signature_checks()?;
        }
        self.paying_cpu += cpu_time(gateway.pid())? - cpu;
        Ok(())
    }

    fn add(&mut self, other: &Self) {
        self.payments += other.payments;
        self.renewals += other.renewals;
        self.paying_cpu += other.paying_cpu;
        self.renewing += other.renewing;
        self.settling += other.settling;
        self.elapsed += other.elapsed;
        self.checks += other.checks;
        self.checks_ns += other.checks_ns;
    }

    fn time_signature_checks(&mut self) -> Result<()> {
        let (key, id) = (SecretKey::from_seed(&[1; 32]), Hash([2; 32]));
        let (public, signature, from) = (key.public(), key.sign(&id), thread_ns());
        (0..CHECKS_PER_ROUND).try_for_each(|_| verify(&public, &id, &signature))?;
        self.checks += CHECKS_PER_ROUND;
        self.checks_ns += thread_ns() - from;
        Ok(())
    }

    /// Runs half days for `duration`, and waits until the gateway is idle. Returns its CPU time.
    async fn add_for(
        &mut self,
        duration: Duration,
        crowd: &mut Crowd,
        gateway: &Process,
    ) -> Result<Duration> {
        let (begun, before) = (Instant::now(), cpu_time(gateway.pid())?);
        while begun.elapsed() < duration {
            self.add_half_day(crowd, gateway).await?;
        }
        self.elapsed += begun.elapsed();
        wait_until_idle(crowd).await?;
        Ok(cpu_time(gateway.pid())? - before)
    }

    /// Converts the CPU time of these payments to hundredths of a signature check for each.
    fn in_checks(&self, cpu: Duration) -> u64 {
        let check_ns = self.checks_ns / self.checks.max(1);
        cpu.as_nanos() as u64 * 100 / (self.payments * check_ns).max(1)
    }
}

async fn wait_until_idle(crowd: &mut Crowd) -> Result<()> {
    let begun = Instant::now();
    while crowd.run_phase(Workload::Idle, IDLE_WINDOW).await?.gateway_cpu > IDLE_WINDOW / 20 {
        ensure!(begun.elapsed() < IDLE_WINDOW * 60, "the gateway is still busy two minutes later");
    }
    Ok(())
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
    progress.say(&format!("load: enrolling {count} phones"));
    let dir = tempfile::tempdir()?;
    let mint = args.peer.as_ref().map(|it| Mint::start(it, &dir.path().join("mint")));
    let mut mint = mint.transpose()?;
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
    runtime.block_on(wait_until_idle(&mut crowd))?;
    let mut phones_cpu = Duration::ZERO;
    let mut run_half = || {
        mint.iter_mut().try_for_each(|it| it.run(PEER_TURN))?;
        progress.say("load: at peak");
        let (mut totals, before) = (Totals::default(), cpu_time(std::process::id())?);
        let cpu = runtime.block_on(totals.add_for(duration / 2, &mut crowd, &gateway))?;
        phones_cpu += cpu_time(std::process::id())? - before;
        anyhow::Ok((totals, cpu))
    };
    let ((mut peak, first_cpu), (second, second_cpu)) = (run_half()?, run_half()?);
    let first_half = peak.in_checks(first_cpu);
    let growth_percent = second.in_checks(second_cpu) * 100 / first_half.max(1);
    peak.add(&second);
    let cpu = first_cpu + second_cpu;
    let rate = |time: Duration| peak.payments * 1_000 / time.as_millis().max(1) as u64;
    let steady_per_s = rate(peak.elapsed).div_ceil(2);
    progress.say("load: at half of that");
    let half =
        runtime.block_on(crowd.run_phase(Workload::PerSecond(steady_per_s), duration / 4))?;
    let settled = gateway.client().get::<Value>("/v1/status")?["settled"].as_u64();
    ensure!(settled >= Some(peak.payments + half.count), "the bank lacks settled payments");
    expectations.at_most("load_signature_checks", peak.in_checks(cpu) / 100, SIGNATURE_CHECKS_MAX);
    expectations.at_most("load_growth_percent", growth_percent, GROWTH_PERCENT_MAX);
    let each = |cpu: Duration| cpu.as_micros() / u128::from(peak.payments.max(1));
    let mut facts = json!({
        "phones": count,
        "payments": peak.payments,
        "renewals": peak.renewals,
        "per_s": rate(peak.settling + peak.renewing),
        "per_s_alone": rate(peak.settling),
        "latency_at_per_s": steady_per_s,
        "p50_ms": half.p50_ms,
        "p95_ms": half.p95_ms,
        "signature_check_ns": peak.checks_ns / peak.checks.max(1),
        "gateway_signature_checks_per_payment": hundredths(peak.in_checks(cpu)),
        "gateway_cpu_us_per_payment": each(cpu),
        "gateway_cpu_us_per_payment_alone": each(peak.paying_cpu),
        "second_half_percent_of_first": growth_percent,
        "phones_cpu_us_per_payment": each(phones_cpu),
        "gateway_memory_kb": gateway.resident_kb()?,
    });
    if let Some(mint) = mint {
        let swap_us = mint.cpu.as_micros() / u128::from(mint.swaps.max(1));
        let percent = u64::try_from(swap_us * 100 / each(cpu).max(1))?;
        expectations.at_least("load_percent_of_peer", percent, PEER_PERCENT_MIN);
        facts["peer_swaps"] = json!(mint.swaps);
        facts["peer_cpu_us_per_swap"] = json!(swap_us);
        facts["payments_per_cpu_second_against_peer"] = hundredths(percent);
    }
    Ok(facts)
}
