//! The throughput and latency of the path that real payments take. Connected wallets sign, send
//! over WebSockets to a gateway process, and wait for its outcome. Payees are notified too.

mod phone;

use super::device::Device;
use super::{TIMEOUT, customers};
use crate::bench::counter::{self, hundredths};
use crate::bench::scale::seed::fill_with;
use crate::bench::settle;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::{Context, Result, ensure};
use hundi_browser::call::CallKind;
use hundi_ledger::id::AuthorId;
use phone::{Event, Order};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

const RATIO_PERCENT_MIN: u64 = 50;
const P95_MS_MAX: u64 = 1_200;
/// Phones that are between connecting and their first limit at once.
const CONNECTING_MAX: usize = 64;
/// Open files that a process needs besides its sockets.
const SPARE_FILES: u64 = 256;

/// Measures with `count` phones, in phases of `lasts`. Returns the facts.
pub(super) fn run(
    count: u32,
    lasts: Duration,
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
    let devices = enrol(dir.path(), &home, count)?;
    let (gateway, address) = counter::start(&Binaries::find()?.gateway, dir.path(), &home)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let [idle, peak, half] = runtime.block_on(async {
        progress.say("load: connecting");
        let mut crowd = Crowd::connect(devices, address, gateway.pid()).await?;
        progress.say("load: idle, at peak, and at half of that");
        let idle = crowd.offer(Offer::Nothing, lasts).await?;
        let peak = crowd.offer(Offer::Peak, lasts).await?;
        let half = crowd.offer(Offer::PerSecond(peak.per_s.div_ceil(2)), lasts).await?;
        anyhow::Ok([idle, peak, half])
    })?;
    let settled = gateway.client().get::<Value>("/v1/status")?["settled"].as_u64();
    ensure!(settled >= Some(peak.payments + half.payments), "the bank lacks settled payments");
    let ratio_percent = peak.per_s * 100 / engine_per_s.max(1);
    expectations.at_least("load_percent_of_engine", ratio_percent, RATIO_PERCENT_MIN);
    expectations.at_most("load_p95_ms", half.p95_ms, P95_MS_MAX);
    let each = |cpu: Duration| cpu.as_micros() / u128::from(peak.payments.max(1));
    Ok(json!({
        "phones": count,
        "per_s": peak.per_s,
        "engine_per_s": engine_per_s,
        "ratio_to_engine": hundredths(ratio_percent),
        "p50_ms": half.p50_ms,
        "p95_ms": half.p95_ms,
        "gateway_cpu_us_per_payment": each(peak.gateway_cpu),
        "phones_cpu_us_per_payment": each(peak.phones_cpu),
        "gateway_idle_cpu_percent": idle.gateway_cpu.as_millis() * 100 / lasts.as_millis(),
        "gateway_memory_kb": gateway.resident_kb()?,
    }))
}

/// Creates a bank, and writes its customers into the stopped gateway's books.
fn enrol(dir: &Path, home: &Path, count: u32) -> Result<Vec<Device>> {
    let (mut gateway, address) = counter::open(dir, home)?;
    let shown = counter::Connection::open(address)?.get("/v1/bank", "")?;
    gateway.stop()?;
    let (mut devices, mut inputs) = (Vec::new(), Vec::new());
    for number in 0..count {
        let mut device = Device::new(&format!("Phone {number}"))?;
        let (bank, origin) = (serde_json::from_slice(&shown)?, format!("http://{address}"));
        // No bank reads this invitation.
        let invitation = Some("a".repeat(26));
        let join = device.call(CallKind::Join { bank, origin, invitation }, &[])?;
        let field = |name| join[name].as_str().context("a join request has keys");
        let author: AuthorId = field("author")?.parse()?;
        inputs.extend(customers::enrolment(number, author.key, field("sealing_key")?.parse()?));
        inputs.push(customers::limit(author.key));
        device.call(CallKind::Joined { confirmed: true }, &[])?;
        devices.push(device);
    }
    fill_with(home, count, |_, _| inputs.into_iter()).map(|()| devices)
}

#[derive(Clone, Copy)]
enum Offer {
    Nothing,
    /// Every phone pays again as soon as it has its outcome.
    Peak,
    /// Payments are due at even intervals, and their latency counts from then.
    PerSecond(u64),
}

/// The figures of one phase, including the wait for its last outcomes.
struct Phase {
    payments: u64,
    per_s: u64,
    p50_ms: u64,
    p95_ms: u64,
    gateway_cpu: Duration,
    phones_cpu: Duration,
}

/// The connected phones. Each pays the wall code of the next one.
struct Crowd {
    orders: Vec<mpsc::Sender<Order>>,
    wall_codes: Vec<Value>,
    events: mpsc::Receiver<Result<Event>>,
    gateway_pid: u32,
}

impl Crowd {
    async fn connect(devices: Vec<Device>, address: SocketAddr, gateway_pid: u32) -> Result<Self> {
        // A phone has at most one unread event and one error.
        let (report, events) = mpsc::channel(2 * devices.len());
        let wall_codes = vec![Value::Null; devices.len()];
        let mut crowd = Self { orders: Vec::new(), wall_codes, events, gateway_pid };
        let mut waiting = devices.into_iter().enumerate();
        for ready in 0..crowd.wall_codes.len() {
            let room = ready + CONNECTING_MAX - crowd.orders.len();
            for (number, device) in waiting.by_ref().take(room) {
                crowd.orders.push(phone::spawn(number, device, address, report.clone()));
            }
            if let Some(Event::Ready { phone, wall_code }) = crowd.next(TIMEOUT).await? {
                crowd.wall_codes[phone] = wall_code;
            }
        }
        ensure!(!crowd.wall_codes.contains(&Value::Null), "timed out waiting for offline limits");
        Ok(crowd)
    }

    async fn next(&mut self, wait: Duration) -> Result<Option<Event>> {
        check_interrupted()?;
        tokio::time::timeout(wait, self.events.recv()).await.ok().flatten().transpose()
    }

    async fn offer(&mut self, offer: Offer, lasts: Duration) -> Result<Phase> {
        let pids = [self.gateway_pid, std::process::id()];
        let (begun, before) = (Instant::now(), [cpu_time(pids[0])?, cpu_time(pids[1])?]);
        let count = self.orders.len();
        let (mut free, mut sent, mut latencies) = (VecDeque::from_iter(0..count), 0, Vec::new());
        while begun.elapsed() < lasts || free.len() < count {
            ensure!(begun.elapsed() < lasts + TIMEOUT, "timed out waiting for outcomes");
            let due = match offer {
                Offer::Nothing => lasts,
                Offer::Peak => begun.elapsed(),
                Offer::PerSecond(rate) => Duration::from_micros(sent * 1_000_000 / rate.max(1)),
            };
            let wait = due.saturating_sub(begun.elapsed());
            if let Some(phone) = free.pop_front_if(|_| due < lasts && wait.is_zero()) {
                let uri = &self.wall_codes[(phone + 1) % count];
                let body = json!({ "uri": uri, "amount_minor": 1, "again": true });
                // A phone that has ended has reported why.
                drop(self.orders[phone].try_send(Order { body, due: begun + due }));
                sent += 1;
            } else if let Some(Event::Settled { phone, latency }) =
                self.next(if wait.is_zero() { Duration::from_millis(100) } else { wait }).await?
            {
                free.push_back(phone);
                latencies.push(u64::try_from(latency.as_millis())?);
            }
        }
        latencies.sort_unstable();
        let at = |percent| latencies.get(latencies.len() * percent / 100).copied().unwrap_or(0);
        Ok(Phase {
            payments: sent,
            per_s: sent * 1_000 / u64::try_from(begun.elapsed().as_millis())?,
            p50_ms: at(50),
            p95_ms: at(95),
            gateway_cpu: cpu_time(pids[0])? - before[0],
            phones_cpu: cpu_time(pids[1])? - before[1],
        })
    }
}

/// Returns a process's user and system time.
fn cpu_time(pid: u32) -> Result<Duration> {
    const TICK_MS: u64 = 10;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(')').context("a process has a name")?;
    let ticks = fields.split_whitespace().skip(11).take(2).map(str::parse::<u64>);
    Ok(Duration::from_millis(ticks.sum::<Result<u64, _>>()? * TICK_MS))
}
