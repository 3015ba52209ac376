//! Checks that a gateway's CPU time per payment and per idle sync session does not grow with the
//! number of customers, and times its restart. A small and a large bank are measured alternately,
//! so that drift in machine speed affects both equally.

use super::crowd::{Crowd, Workload, enrol};
use super::{customers, wait_until};
use crate::bench::customer_api::{self, hundredths};
use crate::bench::measure::on_reference_machine;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::Process;
use crate::town::progress::Progress;
use anyhow::Result;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Number of phones connected to each bank. Kept low because each phone verifies the signature of
/// every freeze that is still in force.
const PHONES: u32 = 200;
const ROUNDS: u32 = 3;
const GROWTH_PERCENT_MAX: u64 = 150;
/// The recorded restart time and half for noise, in milliseconds on the reference machine.
const RESTART_MS_MAX: u64 = 19_000;

/// Compares a bank with `customers` customers and one a hundredth its size. Each measurement lasts
/// `duration`.
pub(super) fn run(
    customers: u32,
    duration: Duration,
    progress: &Progress,
    expectations: &mut Expectations,
) -> Result<Value> {
    let sizes = [customers / 100, customers];
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut started = Vec::new();
    for size in sizes {
        progress.say(&format!("scale: seeding {size} customers"));
        let dir = tempfile::tempdir()?;
        let devices = enrol(dir.path(), &dir.path().join("bank"), PHONES.min(sizes[0] / 2), size)?;
        progress.say("scale: publishing their records");
        let (gateway, address) = start(&dir)?;
        await_records(&gateway, size)?;
        started.push((dir, gateway, address, devices));
    }
    progress.say("scale: connecting");
    let mut banks = Vec::new();
    for (dir, gateway, address, devices) in started {
        let crowd = runtime.block_on(Crowd::connect(devices, address, gateway.pid()))?;
        banks.push((crowd, gateway, dir));
    }
    let mut facts = json!({ "customers": sizes });
    for (name, offer) in [("payment", Workload::Peak), ("idle_session", Workload::Sessions)] {
        progress.say(&format!("scale: CPU time per {name}"));
        let mut totals = [(Duration::ZERO, 0); 2];
        for _ in 0..ROUNDS {
            for ((crowd, ..), (cpu, count)) in banks.iter_mut().zip(&mut totals) {
                let phase = runtime.block_on(crowd.run_phase(offer, duration / ROUNDS))?;
                (*cpu, *count) = (*cpu + phase.gateway_cpu, *count + phase.count);
            }
        }
        let [small, large] = totals.map(|(cpu, count)| cpu.as_micros() as u64 / count.max(1));
        let percent = (large * 100).div_ceil(small.max(1));
        facts[format!("{name}_cpu_us")] = json!([small, large]);
        facts[format!("{name}_ratio")] = hundredths(percent);
        expectations.at_most(format!("scale_{name}_percent"), percent, GROWTH_PERCENT_MAX);
    }
    progress.say("scale: killing and restarting the gateways");
    banks.iter_mut().try_for_each(|(crowd, ..)| runtime.block_on(crowd.disconnect()))?;
    let (mut memory_kb, mut restart_ms) = (Vec::new(), Vec::new());
    for (crowd, gateway, dir) in banks {
        memory_kb.push(gateway.resident_kb()?);
        gateway.kill()?;
        let begun = Instant::now();
        let (_gateway, address) = start(&dir)?;
        runtime.block_on(crowd.pay_once(address))?;
        restart_ms.push(u64::try_from(begun.elapsed().as_millis())?);
    }
    expectations.at_most("scale_restart_ms", on_reference_machine(restart_ms[1]), RESTART_MS_MAX);
    (facts["memory_kb"], facts["restart_ms"]) = (json!(memory_kb), json!(restart_ms));
    Ok(facts)
}

fn start(dir: &TempDir) -> Result<(Process, SocketAddr)> {
    customer_api::start(&Binaries::find()?.gateway, &dir.path().join("bank"))
}

/// Waits until the gateway has passed the pre-populated customers' signed records to its
/// peer-to-peer node.
fn await_records(gateway: &Process, size: u32) -> Result<()> {
    let staff = gateway.client().patient();
    wait_until("the gateway has published its records", || {
        thread::sleep(Duration::from_millis(u64::from(size) / 200));
        Ok(customers::are_published(&staff.get("/v1/status")?, size))
    })
}
