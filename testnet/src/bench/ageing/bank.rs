//! Ages a gateway process. Every twelve hours of its clock, each scripted customer pays a neighbour,
//! with a receipt, and renews her limit.

use crate::bench::customer_api;
use crate::bench::mesh::cpu_time;
use crate::town::postgres::Server;
use crate::town::process::{Process, check_interrupted};
use crate::town::progress::Progress;
use anyhow::{Result, ensure};
use hundi_kit::files::configure;
use hundi_kit::{Node, staff};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_people::{Payee, Person};
use hundi_transports::container;
use serde_json::{Value, json};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

const HALF_DAY_S: u64 = 12 * 3_600 + 1;
/// How long a renewal may take before the run counts as stuck.
const TIMEOUT: Duration = Duration::from_secs(300);

struct Bank {
    node: Node,
    gateway: Process,
    customers: Vec<Person>,
    half_days: u32,
}

/// Returns the figures at both `ages`, in days.
pub(super) fn run(
    count: u32,
    ages: [u32; 2],
    server: Option<&Server>,
    progress: &Progress,
) -> Result<[Value; 2]> {
    let dir = tempfile::tempdir()?;
    let home = dir.path().join("bank");
    let node = Node::gateway(&home)?.init_bank("Bank", &[])?;
    if let Some(server) = server {
        let socket = server.dir().display().to_string().replace('/', "%2F");
        configure(&home, &format!("store = \"postgres://hundi@{socket}/postgres\"\n"))?;
        node.run(&["migrate"])?;
    }
    let mut bank = Bank::found(node, count)?;
    let books = server.map_or(home.join("journal"), |it| it.dir().join("data/base"));
    // Replay and memory rise between two snapshots, so each age is the mean of many days.
    let window = ages[0] / 3;
    let mut at = |age: u32| {
        progress.say(&format!("ageing {count} customers to day {age}"));
        while bank.half_days < 2 * age.saturating_sub(window) {
            bank.pass_half_day()?;
        }
        let mut figures = bank.measure(window)?;
        let bytes = disk_bytes(&books)? * 2 * 365 / u64::from(bank.half_days * count);
        figures["disk_bytes_per_customer_year"] = bytes.into();
        anyhow::Ok(figures)
    };
    let figures = [at(ages[0])?, at(ages[1])?];
    let audit = bank.node.run(&["audit", "--resume"])?;
    ensure!(audit["settled"] == bank.half_days * count, "payments are missing: {audit}");
    Ok(figures)
}

impl Bank {
    fn found(node: Node, count: u32) -> Result<Self> {
        let gateway = node.start(&["--reach=none", "--test-clock=0"])?;
        let (status, mut customers) = (gateway.client().get("/v1/status")?, Vec::new());
        for number in 0..count as usize {
            let person = customer_api::person(&status, number)?;
            let limit = json!({
                "account": staff::open_account(gateway.client(), "Customer", 500_000)?,
                "author": person.author.to_string(),
                "sealing_key": person.sealing.public().to_string(),
                "limit_minor": 100_000,
            });
            gateway.client().post::<Value>("/v1/limits", &limit)?;
            customers.push(person);
        }
        Ok(Self { node, gateway, customers, half_days: 0 })
    }

    fn pass_half_day(&mut self) -> Result<()> {
        let client = self.gateway.client().patient();
        client.post::<Value>("/v1/clock/advance", &json!({ "seconds": HALF_DAY_S }))?;
        self.half_days += 1;
        let (older, count, mut items) =
            (u16::try_from(self.half_days)?, self.customers.len(), Vec::new());
        for (payer, payee) in (0..count).map(|it| (it, (it + 1) % count)) {
            let to = Payee::from(&self.customers[payee]);
            let paid = self.customers[payer].pay_under(older, to, 100);
            let receipt = self.customers[payee].receipt(&paid, PayeeVerdict::Accepted);
            items.extend([paid.item, receipt, self.customers[payer].ask(older + 1, 0).item]);
        }
        client
            .write::<Value>("/v1/entries", &container::encode(items.iter().map(Vec::as_slice))?)?;
        let begun = Instant::now();
        for path in self.customers.iter().map(|it| format!("/v1/devices/{}", it.author)) {
            while client.get::<Value>(&path)?["offline_minor"] != 100_000 {
                ensure!(begun.elapsed() < TIMEOUT, "timed out waiting for renewals");
                thread::sleep(Duration::from_millis(3));
            }
        }
        let settled = client.get::<Value>("/v1/status")?["settled"].as_u64();
        ensure!(
            settled == Some(u64::from(self.half_days) * 2 * count as u64),
            "entries are missing"
        );
        check_interrupted()
    }

    /// Passes `days` days, killing and restarting the gateway before each.
    fn measure(&mut self, days: u32) -> Result<Value> {
        let (mut cpu, mut restart, mut memory_kb) = (Duration::ZERO, Duration::ZERO, 0);
        for _ in 0..days {
            self.gateway.end()?;
            let clock = format!("--test-clock={}", u64::from(self.half_days) * HALF_DAY_S);
            let begun = Instant::now();
            self.gateway = super::await_start(&self.node, &["--reach=none", &clock], "/v1/status")?;
            restart += begun.elapsed();
            let before = cpu_time(self.gateway.pid())?;
            (0..2).try_for_each(|_| self.pass_half_day())?;
            cpu += cpu_time(self.gateway.pid())? - before;
            memory_kb += self.gateway.resident_kb()?;
        }
        let (client, count) = (self.gateway.client(), self.customers.len());
        Ok(json!({
            "day": self.half_days / 2,
            "events": client.get::<Value>("/v1/status")?["events"],
            "memory_kb": memory_kb / u64::from(days),
            "restart_ms": (restart / days).as_millis(),
            "cpu_us_per_payment": (cpu / (2 * days)).as_micros() / count as u128,
            "export_bytes_per_customer": client.read("/v1/records")?.len() / count,
        }))
    }
}

fn disk_bytes(path: &Path) -> Result<u64> {
    match fs::metadata(path) {
        Ok(it) if it.is_dir() => fs::read_dir(path)?.map(|it| disk_bytes(&it?.path())).sum(),
        // Compaction may just have deleted the file.
        found => Ok(found.map_or(0, |it| it.len())),
    }
}
