//! What the mesh costs one phone in a month, as its bank grows. An Android app's node and a web
//! wallet pay each other beside a real gateway, whose clock advances half an hour at a time.

mod app;
mod bank;
mod customers;
mod meter;
mod wallet;

use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Result, bail, ensure};
use app::Phone;
use bank::Bank;
use clap::{Args, value_parser};
use customers::Customers;
use meter::Meter;
use serde::Serialize;
use serde_json::json;
use std::thread;
use std::time::{Duration, Instant};
use wallet::Wallet;

const FIRST_SYNC_BYTES_MAX: u64 = 1_000_000;
const MONTH_BYTES_MAX: u64 = 15_000_000;
const BYTES_PER_PAYMENT_MAX: u64 = 5_000;

/// A phone on mobile data connects every half hour.
const SLOTS_PER_DAY: u32 = 48;
/// Everybody pays, and so renews, twice a day.
const SLOTS_PER_PAYMENT: u32 = SLOTS_PER_DAY / 2;
const LIMIT_MINOR: u64 = 100_000;
/// One whole grant, so that each payment causes a renewal.
const PAYMENT_MINOR: u64 = LIMIT_MINOR / 2;
/// Web wallets that are connected while the gateway's output per payment is measured.
const CONNECTED_WALLETS: usize = 64;
/// Only a stuck run waits this long.
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// Options of the bench.
#[derive(Clone, Debug, Args)]
#[non_exhaustive]
pub struct MeshArgs {
    /// Customers of each bank.
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_values_t = [1_000, 10_000, 100_000], value_parser = value_parser!(u32).range(20..=5_000_000))]
    pub customers: Vec<u32>,
    /// Customers who pay and renew, at most. The others hold a limit and can be frozen.
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    pub active: u32,
    /// Simulated days, from which a month is extrapolated.
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = value_parser!(u32).range(1..=5))]
    pub days: u32,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// The figures of one bank. Bytes are TCP payload in both directions, and of the two devices the
/// worse counts.
#[derive(Debug, Serialize)]
struct Size {
    customers: u32,
    active_customers: u32,
    first_sync_bytes: u64,
    month_bytes: u64,
    app_month_bytes: u64,
    wallet_month_bytes: u64,
    /// Both devices together, on each day. It shows costs that grow with a device's history.
    daily_bytes: Vec<u64>,
    /// Sent by the gateway to all connected devices, for a payment and its renewal.
    gateway_bytes_per_payment: u64,
    freezes_live: u64,
    freezes_known: u64,
}

/// Measures all sizes side by side, because most of the time is spent waiting.
///
/// # Errors
/// When a gateway or a device fails, or a person interrupts.
pub fn run(args: &MeshArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let sizes: Vec<Size> = thread::scope(|scope| {
        let progress = &progress;
        let start = |&customers| scope.spawn(move || measure(customers, args, progress));
        let runs: Vec<_> = args.customers.iter().map(start).collect();
        let runs = runs.into_iter().map(thread::ScopedJoinHandle::join);
        runs.map(|run| run.unwrap_or_else(|_| bail!("a run panicked"))).collect::<Result<_>>()
    })?;
    let mut expectations = Expectations::default();
    for size in &sizes {
        for (name, value, most) in [
            ("first_sync_bytes", size.first_sync_bytes, FIRST_SYNC_BYTES_MAX),
            ("month_bytes", size.month_bytes, MONTH_BYTES_MAX),
            ("gateway_bytes_per_payment", size.gateway_bytes_per_payment, BYTES_PER_PAYMENT_MAX),
            ("freezes_unknown", size.freezes_live.saturating_sub(size.freezes_known), 0),
        ] {
            expectations.at_most(format!("{name}_at_{}", size.customers), value, most);
        }
    }
    let facts = json!({ "days": args.days, "sizes": sizes });
    Ok(Report { facts, expectations, elapsed_ms: progress.elapsed_ms(), ..Report::default() })
}

fn measure(count: u32, args: &MeshArgs, progress: &Progress) -> Result<Size> {
    progress.say(&format!("{count} customers: seeding"));
    let bank = Bank::start(count)?;
    let mut customers = Customers::new(&bank, count, args.active)?;
    let (app_meter, wallet_meter) = (&bank.origin, Meter::start(bank.public)?);
    let app = Phone::join(&bank)?;
    let mut wallet = Wallet::join(&bank, &wallet_meter, "Web wallet")?;
    wallet.disconnect()?;
    let first_sync = [app_meter.bytes(), wallet_meter.bytes()];
    let mut totals = vec![first_sync[0] + first_sync[1]];
    for slot in 0..args.days * SLOTS_PER_DAY {
        if slot % SLOTS_PER_DAY == 0 {
            progress.say(&format!("{count} customers: day {}", 1 + slot / SLOTS_PER_DAY));
        }
        customers.act(&bank, slot)?;
        bank.advance(86_400 / SLOTS_PER_DAY)?;
        // The wallet stays open for as long as the app's connection lasts.
        wallet.connect()?;
        app.sync(|| wallet.serve())?;
        if slot % SLOTS_PER_PAYMENT == SLOTS_PER_PAYMENT / 2 {
            trade(&app, &mut wallet)?;
        }
        wallet.disconnect()?;
        if (slot + 1) % SLOTS_PER_DAY == 0 {
            totals.push(app_meter.bytes() + wallet_meter.bytes());
        }
    }
    let month = |meter: &Meter, first: u64| (meter.bytes() - first) * 30 / u64::from(args.days);
    let month = [month(app_meter, first_sync[0]), month(&wallet_meter, first_sync[1])];
    progress.say(&format!("{count} customers: {CONNECTED_WALLETS} connected wallets"));
    let (gateway_bytes_per_payment, known_to_new) = connected_crowd(&bank)?;
    Ok(Size {
        customers: count,
        active_customers: customers.active(),
        first_sync_bytes: first_sync[0].max(first_sync[1]),
        month_bytes: month[0].max(month[1]),
        app_month_bytes: month[0],
        wallet_month_bytes: month[1],
        daily_bytes: totals.windows(2).map(|pair| pair[1] - pair[0]).collect(),
        gateway_bytes_per_payment,
        freezes_live: customers.freezes_live(),
        freezes_known: app.alerts()?.min(wallet.alerts()?).min(known_to_new),
    })
}

/// Each device pays the other, and waits for the outcome.
fn trade(app: &Phone, wallet: &mut Wallet) -> Result<()> {
    let sent = app.pay(&wallet.request()?)?;
    let received = wallet.pay(&app.request()?)?;
    for payment in [sent, received] {
        until("a payment settles", || {
            wallet.serve()?;
            Ok(app.is_settled(&payment) && wallet.is_settled(&payment))
        })?;
    }
    until("a limit is renewed", || wallet.serve().and_then(|()| wallet.can_pay()))?;
    app.rest(|| wallet.serve())
}

/// Connects new wallets, each of which pays the next. Returns the gateway's output per payment, and
/// the fewest freezes that a wallet knew after its first session.
fn connected_crowd(bank: &Bank) -> Result<(u64, u64)> {
    let (meter, mut wallets, mut known) = (Meter::start(bank.public)?, Vec::new(), u64::MAX);
    for number in 0..CONNECTED_WALLETS {
        let wallet = Wallet::join(bank, &meter, &format!("Shop {number}"))?;
        known = known.min(wallet.alerts_after_first_session);
        wallets.push(wallet);
        wallets.iter_mut().try_for_each(Wallet::serve)?;
    }
    let before = meter.bytes_down();
    let mut payments = Vec::new();
    for payer in 0..wallets.len() {
        let payee = (payer + 1) % wallets.len();
        let request = wallets[payee].request()?;
        payments.push((payer, payee, wallets[payer].pay(&request)?));
    }
    for (payer, payee, payment) in payments {
        until("a payment settles and its payer's limit is renewed", || {
            wallets.iter_mut().try_for_each(Wallet::serve)?;
            let is_settled = [payer, payee].iter().all(|it| wallets[*it].is_settled(&payment));
            Ok(is_settled && wallets[payer].can_pay()?)
        })?;
    }
    Ok(((meter.bytes_down() - before) / CONNECTED_WALLETS as u64, known))
}

fn until(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    let begun = Instant::now();
    while !holds()? {
        check_interrupted()?;
        ensure!(begun.elapsed() < TIMEOUT, "timed out waiting until {what}");
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}
