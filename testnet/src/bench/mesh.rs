//! Benchmarks the mesh. This module measures one phone's monthly data usage at several bank sizes:
//! an Android app's node and a web wallet pay each other through a real gateway, whose clock
//! advances in half-hour steps. Every other [`Case`] has its own submodule.

mod app;
mod bank;
mod crowd;
mod customers;
mod device;
mod district;
mod load;
mod mint;
mod scale;
mod village;
mod wallet;

use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::{Report, Table};
use crate::town::tcp_proxy::Road;
use anyhow::{Result, bail, ensure};
use app::Phone;
use bank::Bank;
use clap::{Args, ValueEnum, value_parser};
use customers::Customers;
use serde::Serialize;
use serde_json::{Value, json};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};
use wallet::Wallet;

pub(super) use {crowd::cpu_time, device::Device, wallet::ignore_would_block};

const FIRST_SYNC_BYTES_MAX: u64 = 1_000_000;
const MONTH_BYTES_MAX: u64 = 15_000_000;
const BYTES_PER_PAYMENT_MAX: u64 = 5_000;
/// Maximum traffic growth from the first day to the last, in percent. Extrapolating to a month
/// requires steady traffic.
const GROWTH_PERCENT_MAX: u64 = 10;

/// Number of half-hour time slots per day. A phone on mobile data connects once per slot.
const SLOTS_PER_DAY: u32 = 48;
/// Number of half-hour slots between a customer's payments. Each customer pays, and so renews their
/// offline limit, twice a day.
const SLOTS_PER_PAYMENT: u32 = SLOTS_PER_DAY / 2;
const LIMIT_MINOR: u64 = 128_000;
/// Amount of each payment, in minor units. It uses up a whole spending grant, so that the bank must
/// issue a new one.
const PAYMENT_MINOR: u64 = LIMIT_MINOR / 2;
/// Number of warm-up payments per measured device. The bank's signed statement (checkpoint) lists a
/// device's last 64 entries, so this makes it as large as a long-time customer's.
const HISTORY_PAYMENTS: u64 = 64;
/// Number of web wallets that pay while the gateway's outgoing traffic per payment is measured.
const PAYING_WALLETS: usize = 4;
/// Number of web wallets connected while the gateway's outgoing traffic per payment is measured.
const CONNECTED_WALLETS: usize = 64;
/// Timeout for each wait on a device or the gateway. Only a stuck run reaches it.
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// A mesh benchmark case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Case {
    /// One phone's mobile data usage, at several bank sizes.
    Traffic,
    /// Payment throughput and latency with many connected phones.
    Load,
    /// Gateway CPU time and restart time, for a large bank and one a hundredth its size.
    Scale,
    /// One phone's storage and radio traffic, in villages of 200 and 2,000 phones.
    Village,
    /// Payees' losses in a simulated district, when phones replicate only their village's records
    /// or all records.
    District,
}

/// Options for the mesh benchmark.
#[derive(Clone, Debug, Args)]
pub struct MeshArgs {
    /// Number of customers in each bank.
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [1_000, 10_000, 100_000], value_parser = value_parser!(u32).range(20..=5_000_000))]
    pub customers: Vec<u32>,
    /// Maximum number of customers who make payments. The rest only hold an offline limit, and
    /// their phones may be frozen.
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    pub active: u32,
    /// Simulated days, from which a month is extrapolated.
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = value_parser!(u32).range(1..=5))]
    pub days: u32,
    /// Number of connected phones in the `load` case.
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = value_parser!(u32).range(2..=16_000))]
    pub phones: u32,
    /// Number of payments that each phone makes before `load` measures.
    #[arg(long, value_name = "N", default_value_t = 64)]
    pub history: u32,
    /// The `cdk-mintd` program that `load` compares with. `testnet/install.sh cdk-mintd` builds it.
    #[arg(long, value_name = "FILE")]
    pub peer: Option<PathBuf>,
    /// Number of customers of the large bank in the `scale` case.
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = value_parser!(u32).range(1_000..=5_000_000))]
    pub large: u32,
    /// Duration of each phase of `load` and `scale`, in seconds.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u64).range(1..=600))]
    pub seconds: u64,
    /// Run only these cases (default: traffic and load).
    #[arg(long, value_name = "CASES", value_delimiter = ',', value_enum)]
    pub only: Vec<Case>,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Traffic results for one bank size. Byte counts are TCP payload in both directions. Unless a
/// field names a device, it is the higher of the Android app's and the web wallet's.
#[derive(Debug, Serialize)]
struct TrafficStats {
    customers: u32,
    active_customers: u32,
    first_sync_bytes: u64,
    month_bytes: u64,
    app_month_bytes: u64,
    wallet_month_bytes: u64,
    /// Daily traffic of both devices combined, which reveals costs that grow with a device's
    /// history.
    daily_bytes: Vec<u64>,
    /// Bytes that the gateway sends to all connected devices per payment.
    gateway_bytes_per_payment: u64,
    /// Bytes that the gateway sends for a payment that uses up a grant, including the renewal.
    gateway_bytes_per_payment_and_renewal: u64,
    freezes_live: u64,
    freezes_known: u64,
}

/// Runs the selected mesh benchmark cases.
///
/// # Errors
/// Fails if a gateway or a device fails, or on interruption.
pub fn run(args: &MeshArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let cases = if args.only.is_empty() { &[Case::Traffic, Case::Load] } else { &args.only[..] };
    let (runs, duration) = (|case| cases.contains(&case), Duration::from_secs(args.seconds));
    let (mut facts, mut expectations) = (json!({}), Expectations::default());
    if runs(Case::Traffic) {
        facts = traffic(args, &progress, &mut expectations)?;
    }
    if runs(Case::Load) {
        facts["load"] = load::run(args, &progress, &mut expectations)?;
    }
    if runs(Case::Scale) {
        facts["scale"] = scale::run(args.large, duration, &progress, &mut expectations)?;
    }
    if runs(Case::Village) {
        facts["villages"] = village::run(&progress, &mut expectations)?;
    }
    if runs(Case::District) {
        facts["district"] = district::run(&progress, &mut expectations)?;
    }
    let (tables, elapsed_ms) = (Table::of_nested(&facts), progress.elapsed_ms());
    Ok(Report { facts, tables, expectations, elapsed_ms, ..Report::default() })
}

/// Measures all bank sizes in parallel, because most of the time is spent waiting.
fn traffic(args: &MeshArgs, progress: &Progress, expectations: &mut Expectations) -> Result<Value> {
    let sizes: Vec<TrafficStats> = thread::scope(|scope| {
        let start = |&customers| scope.spawn(move || measure(customers, args, progress));
        let runs: Vec<_> = args.customers.iter().map(start).collect();
        let runs = runs.into_iter().map(thread::ScopedJoinHandle::join);
        runs.map(|run| run.unwrap_or_else(|_| bail!("a run panicked"))).collect::<Result<_>>()
    })?;
    for size in &sizes {
        let (first, last) = (size.daily_bytes[0], size.daily_bytes[size.daily_bytes.len() - 1]);
        for (name, value, most) in [
            ("first_sync_bytes", size.first_sync_bytes, FIRST_SYNC_BYTES_MAX),
            ("month_bytes", size.month_bytes, MONTH_BYTES_MAX),
            ("gateway_bytes_per_payment", size.gateway_bytes_per_payment, BYTES_PER_PAYMENT_MAX),
            ("growth_percent", last.saturating_sub(first) * 100 / first, GROWTH_PERCENT_MAX),
            ("freezes_unknown", size.freezes_live.saturating_sub(size.freezes_known), 0),
        ] {
            expectations.at_most(format!("{name}_at_{}", size.customers), value, most);
        }
    }
    Ok(json!({ "days": args.days, "sizes": sizes }))
}

fn measure(count: u32, args: &MeshArgs, progress: &Progress) -> Result<TrafficStats> {
    progress.say(&format!("{count} customers: seeding"));
    let bank = Bank::start(count)?;
    let mut customers = Customers::new(&bank, count, args.active)?;
    let (app_meter, wallet_meter) = (&bank.origin, Road::new(bank.public)?);
    let app = Phone::join(&bank)?;
    let mut wallet = Wallet::join(&bank, &wallet_meter, "Web wallet")?;
    let first_sync_bytes = app_meter.bytes().max(wallet_meter.bytes());
    exchange_payments(&app, &mut wallet, HISTORY_PAYMENTS)?;
    wallet.disconnect()?;
    let before = [app_meter.bytes(), wallet_meter.bytes()];
    let mut totals = vec![before[0] + before[1]];
    for slot in 0..args.days * SLOTS_PER_DAY {
        if slot % SLOTS_PER_DAY == 0 {
            progress.say(&format!("{count} customers: day {}", 1 + slot / SLOTS_PER_DAY));
        }
        customers.run_slot(&bank, slot)?;
        bank.advance(86_400 / SLOTS_PER_DAY)?;
        // The wallet stays open for as long as the app's connection lasts.
        wallet.connect()?;
        app.sync(|| wallet.serve())?;
        if slot % SLOTS_PER_PAYMENT == SLOTS_PER_PAYMENT / 2 {
            exchange_payments(&app, &mut wallet, 1)?;
        }
        wallet.disconnect()?;
        if (slot + 1) % SLOTS_PER_DAY == 0 {
            totals.push(app_meter.bytes() + wallet_meter.bytes());
        }
    }
    let month = |meter: &Road, first: u64| (meter.bytes() - first) * 30 / u64::from(args.days);
    let month = [month(app_meter, before[0]), month(&wallet_meter, before[1])];
    progress.say(&format!("{count} customers: {CONNECTED_WALLETS} connected wallets"));
    let ([gateway_bytes_per_payment, gateway_bytes_per_payment_and_renewal], known_to_new) =
        measure_fan_out(&bank)?;
    Ok(TrafficStats {
        customers: count,
        active_customers: customers.active(),
        first_sync_bytes,
        month_bytes: month[0].max(month[1]),
        app_month_bytes: month[0],
        wallet_month_bytes: month[1],
        daily_bytes: totals.windows(2).map(|pair| pair[1] - pair[0]).collect(),
        gateway_bytes_per_payment,
        gateway_bytes_per_payment_and_renewal,
        freezes_live: customers.freezes_live(),
        freezes_known: app.alerts()?.min(wallet.alerts()?).min(known_to_new),
    })
}

/// Makes each device pay the other one grant's value, split into `count` payments, and waits for
/// settlement.
fn exchange_payments(app: &Phone, wallet: &mut Wallet, count: u64) -> Result<()> {
    for batch in batches(count) {
        let mut payments = Vec::new();
        for _ in 0..batch {
            payments.push(app.pay(&wallet.request(PAYMENT_MINOR / count)?)?);
            payments.push(wallet.pay(&app.request(PAYMENT_MINOR / count)?)?);
        }
        wait_until("the payments settle", || {
            wallet.serve()?;
            Ok(payments.iter().all(|it| app.is_settled(it) && wallet.is_settled(it)))
        })?;
    }
    // The bank stops issuing spending grants in advance once a device has many unexpired ones, so
    // wait for only one new grant.
    wait_until("a limit is renewed", || {
        wallet.serve().and_then(|()| Ok(wallet.left_minor()? >= PAYMENT_MINOR))
    })?;
    app.await_disconnect(|| wallet.serve())
}

/// Connects new wallets, some of which pay. Returns the bytes that the gateway sends per payment,
/// without and with a grant renewal, and the lowest number of freezes that any wallet held after
/// its first sync.
fn measure_fan_out(bank: &Bank) -> Result<([u64; 2], u64)> {
    let (meter, mut wallets, mut known) = (Road::new(bank.public)?, Vec::new(), u64::MAX);
    for number in 0..CONNECTED_WALLETS {
        let wallet = Wallet::join(bank, &meter, &format!("Shop {number}"))?;
        known = known.min(wallet.alerts_after_first_session);
        wallets.push(wallet);
        wallets.iter_mut().try_for_each(Wallet::serve)?;
    }
    for batch in batches(HISTORY_PAYMENTS) {
        pay_shops(&mut wallets, 1, batch, PAYMENT_MINOR / HISTORY_PAYMENTS)?;
    }
    await_renewals(&mut wallets)?;
    let start = meter.bytes_down();
    pay_shops(&mut wallets, 2, 1, PAYMENT_MINOR / 2)?;
    let paid = meter.bytes_down();
    pay_shops(&mut wallets, 3, 1, PAYMENT_MINOR / 2)?;
    await_renewals(&mut wallets)?;
    let bytes = [paid - start, meter.bytes_down() - paid];
    Ok((bytes.map(|bytes| bytes / PAYING_WALLETS as u64), known))
}

/// Makes each paying wallet send `count` payments to its counterpart in the `group`th block of
/// `PAYING_WALLETS` wallets. Returns once both parties see the payments as settled.
fn pay_shops(wallets: &mut [Wallet], group: usize, count: u64, minor: u64) -> Result<()> {
    let mut payments = Vec::new();
    for (payer, payee) in (0..PAYING_WALLETS).zip(group * PAYING_WALLETS..) {
        for _ in 0..count {
            let request = wallets[payee].request(minor)?;
            payments.push(([payer, payee], wallets[payer].pay(&request)?));
        }
    }
    wait_until("the payments settle", || {
        wallets.iter_mut().try_for_each(Wallet::serve)?;
        let mut is_known = |(parties, payment): &([usize; 2], String)| {
            parties.iter().all(|party| wallets[*party].is_settled(payment))
        };
        Ok(payments.iter().all(&mut is_known))
    })
}

fn await_renewals(wallets: &mut [Wallet]) -> Result<()> {
    (0..PAYING_WALLETS).try_for_each(|payer| {
        wait_until("a limit is renewed", || {
            wallets.iter_mut().try_for_each(Wallet::serve)?;
            wallets[payer].has_both_grants()
        })
    })
}

/// Splits `count` payments into batches that a device may have unsettled at once.
fn batches(count: u64) -> impl Iterator<Item = u64> {
    const BATCH_SIZE: u64 = 8;
    (0..count.div_ceil(BATCH_SIZE)).map(move |done| (count - done * BATCH_SIZE).min(BATCH_SIZE))
}

fn wait_until(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    let begun = Instant::now();
    while !holds()? {
        check_interrupted()?;
        ensure!(begun.elapsed() < TIMEOUT, "timed out waiting until {what}");
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}
