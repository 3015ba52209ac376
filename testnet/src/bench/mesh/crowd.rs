//! Load generator: connects many phones to a gateway process, and measures the cost of their
//! payments and sync sessions.

mod phone;

use super::device::Device;
use super::{LIMIT_MINOR, TIMEOUT, customers};
use crate::bench::customer_api;
use crate::bench::scale::seed::fill_with;
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, ensure};
use hundi_browser::call::CallKind;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::input::Input;
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Amount;
use hundi_node::home::Home;
use phone::{Event, PhoneCommand};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// At most one in this many phones is connecting (waiting for its first offline limit) at a time.
/// All phones share one thread, and the gateway drops connections that respond too slowly.
const CONNECTING_ONE_IN: usize = 150;
/// The most phones that wait for a renewal at a time.
const RENEWING_MAX: usize = 100;

/// Creates a bank, and writes its customers into the stopped gateway's journal. Returns devices for
/// the first `count` customers, whose limits renew themselves.
pub(super) fn enrol(dir: &Path, home: &Path, count: u32, customers: u32) -> Result<Vec<Device>> {
    let (mut gateway, address) = customer_api::open(dir, home)?;
    let shown = customer_api::Connection::open(address)?.get("/v1/bank", "")?;
    gateway.stop()?;
    let (mut devices, mut inputs, mut limits) = (Vec::new(), Vec::new(), Vec::new());
    let standing =
        RenewalSettings { limit: Amount::new(LIMIT_MINOR)?, asks: true, ..Default::default() };
    for number in 0..count {
        let mut device = Device::new(&format!("Phone {number}"))?;
        let (bank, origin) = (serde_json::from_slice(&shown)?, format!("http://{address}"));
        // A dummy invitation: the join request is never sent to the bank.
        let invitation = Some("a".repeat(26));
        let join = device.call(CallKind::Join { bank, origin, invitation }, &[])?;
        let field = |name| join[name].as_str().context("a join request has keys");
        let author: AuthorId = field("author")?.parse()?;
        inputs.extend(customers::enrolment(number, author.key, field("sealing_key")?.parse()?));
        inputs.push(Input::Renew { author: author.key, standing, is_here: true });
        limits.push((author.key, standing));
        device.call(CallKind::Joined { confirmed: true }, &[])?;
        devices.push(device);
    }
    let others = (count..customers).flat_map(|number| customers::history(customers, number));
    fill_with(home, customers, |_, _| inputs.into_iter().chain(others))?;
    let home = Home::open(home)?;
    Embedded::open(&journal_dir(&home), home.network()?.id())?.restore_standings(&limits)?;
    Ok(devices)
}

#[derive(Clone, Copy)]
pub(super) enum Workload {
    Idle,
    /// Every phone pays again as soon as its previous payment has settled.
    Peak,

    /// Every payer connects, and waits for its next grant.
    Renewal,
    /// Payments are scheduled at a fixed rate. Latency is measured from the scheduled time.
    PerSecond(u64),
    /// Every phone reconnects as soon as its sync session ends, and makes no payments.
    Sessions,
}

/// Results of one load phase, including the wait for its last operations to finish.
pub(super) struct Phase {
    /// Number of payments or sync sessions.
    pub(super) count: u64,
    pub(super) p50_ms: u64,
    pub(super) p95_ms: u64,
    pub(super) gateway_cpu: Duration,
}

/// The load generator's connected phones. Each pays the next phone's reusable payment request (wall
/// code), or that of a shop.
pub(super) struct Crowd {
    /// The number of phones that only sell. They scan each payment, and send the bank a receipt.
    pub(super) shops: usize,
    payments: usize,
    orders: Vec<mpsc::Sender<PhoneCommand>>,
    wall_codes: Vec<Value>,
    events: mpsc::Receiver<Result<Event>>,
    address: SocketAddr,
    gateway_pid: u32,
}

impl Crowd {
    pub(super) async fn connect(
        devices: Vec<Device>,
        address: SocketAddr,
        gateway_pid: u32,
    ) -> Result<Self> {
        // Size the channel for the worst case: one unread event and one error per phone.
        let (report, events) = mpsc::channel(2 * devices.len());
        let wall_codes = vec![Value::Null; devices.len()];
        let mut crowd = Self {
            shops: 0,
            payments: 0,
            orders: Vec::new(),
            wall_codes,
            events,
            address,
            gateway_pid,
        };
        let mut waiting = devices.into_iter().enumerate();
        for ready in 0..crowd.wall_codes.len() {
            let room =
                ready + crowd.wall_codes.len().div_ceil(CONNECTING_ONE_IN) - crowd.orders.len();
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

    /// Connects the first phone to a restarted gateway, and waits until a payment has settled.
    pub(super) async fn pay_once(mut self, address: SocketAddr) -> Result<()> {
        for order in [PhoneCommand::Connect(address), self.payment(0, Instant::now())] {
            self.orders[0].send(order).await.ok().context("the phone has ended")?;
        }
        self.next(TIMEOUT).await?.context("timed out waiting for an outcome").map(drop)
    }

    fn payment(&mut self, phone: usize, due: Instant) -> PhoneCommand {
        self.payments += 1;
        // Each payer is a regular at three shops.
        let shop = (phone + self.payments % 3).checked_rem(self.shops);
        let uri = &self.wall_codes[shop.unwrap_or((phone + 1) % self.wall_codes.len())];
        let body = json!({ "uri": uri, "amount_minor": 1, "again": true });
        PhoneCommand::Pay { body, due, shop: shop.map(|it| self.orders[it].clone()) }
    }

    /// Advances the clocks of the disconnected phones, and connects the shops.
    pub(super) async fn skip(&self, time: Duration) -> Result<()> {
        let skips = self.orders.iter().map(|it| (it, PhoneCommand::Skip(time)));
        let shops =
            self.orders[..self.shops].iter().map(|it| (it, PhoneCommand::Connect(self.address)));
        for (phone, order) in skips.chain(shops) {
            phone.send(order).await.ok().context("a phone has ended")?;
        }
        Ok(())
    }

    /// Closes all connections.
    pub(super) async fn disconnect(&mut self) -> Result<()> {
        self.order_all(|| PhoneCommand::Disconnect, self.orders.len()).await
    }

    /// Gives every phone a command, and waits for `reports` reports.
    async fn order_all(&mut self, command: fn() -> PhoneCommand, reports: usize) -> Result<()> {
        for orders in &self.orders {
            orders.send(command()).await.ok().context("a phone has ended")?;
        }
        for _ in 0..reports {
            self.next(TIMEOUT).await?.context("timed out waiting for the phones")?;
        }
        Ok(())
    }

    /// Lets every payer pay once, and then everybody upload. Returns the number of payments, and the
    /// time from the first upload to the last outcome. Real phones do not sign on the gateway's cores.
    pub(super) async fn pay_round(&mut self) -> Result<(u64, Duration)> {
        let payers = self.shops..self.orders.len();
        self.order_all(|| PhoneCommand::Hold, payers.end).await?;
        for phone in payers.clone() {
            let payment = self.payment(phone, Instant::now());
            self.orders[phone].send(payment).await.ok().context("a phone has ended")?;
        }
        // A phone answers only after it has paid.
        self.order_all(|| PhoneCommand::Hold, payers.end).await?;
        let begun = Instant::now();
        self.order_all(|| PhoneCommand::Release, payers.len()).await?;
        Ok((payers.len() as u64, begun.elapsed()))
    }

    pub(super) async fn run_phase(&mut self, offer: Workload, duration: Duration) -> Result<Phase> {
        let (begun, before) = (Instant::now(), cpu_time(self.gateway_pid)?);
        let payers = self.shops..self.orders.len();
        let (count, is_once) = (payers.len(), matches!(offer, Workload::Renewal));
        let (mut free, mut sent, mut latencies) = (VecDeque::from_iter(payers), 0, Vec::new());
        while begun.elapsed() < duration || free.len() < count || is_once && sent < count as u64 {
            ensure!(begun.elapsed() < duration + TIMEOUT, "timed out waiting for outcomes");
            let due = match offer {
                Workload::Idle => duration,
                Workload::Renewal => Duration::ZERO,
                Workload::Peak | Workload::Sessions => begun.elapsed(),
                Workload::PerSecond(rate) => Duration::from_micros(sent * 1_000_000 / rate.max(1)),
            };
            let wait = due.saturating_sub(begun.elapsed());
            let has_more = if is_once { sent < count as u64 } else { due < duration };
            let has_room = !is_once || count - free.len() < RENEWING_MAX;
            if let Some(phone) = free.pop_front_if(|_| has_more && has_room && wait.is_zero()) {
                let order = match offer {
                    Workload::Sessions => PhoneCommand::Sync(self.address),
                    Workload::Renewal => PhoneCommand::Renew(self.address),
                    _ => self.payment(phone, begun + due),
                };
                // Ignore send errors: a phone task that has exited has already reported why.
                drop(self.orders[phone].send(order).await);
                sent += 1;
            } else if let Some(Event::Done { phone, latency }) =
                self.next(if wait.is_zero() { Duration::from_millis(100) } else { wait }).await?
            {
                free.push_back(phone);
                latencies.push(u64::try_from(latency.as_millis())?);
            }
        }
        latencies.sort_unstable();
        let at = |percent| latencies.get(latencies.len() * percent / 100).copied().unwrap_or(0);
        Ok(Phase {
            count: sent,
            p50_ms: at(50),
            p95_ms: at(95),
            gateway_cpu: cpu_time(self.gateway_pid)? - before,
        })
    }
}

/// Returns a process's user plus system CPU time.
pub(in crate::bench) fn cpu_time(pid: u32) -> Result<Duration> {
    const TICK_MS: u64 = 10;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(')').context("a process has a name")?;
    let ticks = fields.split_whitespace().skip(11).take(2).map(str::parse::<u64>);
    Ok(Duration::from_millis(ticks.sum::<Result<u64, _>>()? * TICK_MS))
}
