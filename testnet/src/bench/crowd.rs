//! Benchmarks a gateway with many connected clients: event subscribers (followers), phones with
//! open WebSocket links, and a stalled reader of the full event feed. Each figure is compared with
//! a baseline without those clients.

mod phones;

use super::customer_api::{
    Connection, Login, PhaseStats, add_customers, hundredths, open, pay, person, thousandths,
};
use crate::town::expect::Expectations;
use crate::town::process::{Process, check_interrupted};
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result, ensure};
use clap::Args;
use futures::StreamExt;
use hundi_node::home::Home;
use hundi_transports::conformance::PATIENCE;
use phones::Phones;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::handshake::client::Request;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{self, Message};

/// Numbers of phones, event subscribers and unread events in a full run.
const FULL_SIZES: [usize; 3] = [10_000, 1_000, 1_000_000];
const QUICK_SIZES: [usize; 3] = [400, 20, 500];
/// Number of sequential payments in a latency measurement.
const SEQUENTIAL_PAYMENTS: usize = 300;
/// Number of payments for which the delivery time to the payee's phone is measured.
const DELIVERY_SAMPLES: usize = 3;
/// Interval between polling requests from all open wallets combined, at the rate that the gateway
/// prescribes.
const POLL_INTERVAL: Duration = Duration::from_micros(2_500);
/// Maximum latency or cost with the extra clients connected, in percent of that without them.
/// Allows for run-to-run noise.
const SLOWDOWN_PERCENT_MAX: u64 = 130;
const SETTLED_EVENT: &str = "payment.settled";
const PHONE_KB_MAX: u64 = 64;

/// Options for the connected-clients benchmark.
#[derive(Clone, Copy, Debug, Args)]
pub struct CrowdArgs {
    /// Duration of each measurement phase, in seconds.
    #[arg(long, value_name = "N", default_value_t = 15, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub seconds: u64,
    /// Run a smoke test with few clients.
    #[arg(long)]
    pub quick: bool,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Benchmark state: a running gateway, its logged-in customers and the results so far.
struct Bench {
    gateway: Process,
    people: SocketAddr,
    logins: Vec<Login>,
    duration: Duration,
    runtime: Runtime,
    facts: serde_json::Map<String, Value>,
    expectations: Expectations,
    /// Whether the time and memory targets are checked. False with `--quick`.
    checks_targets: bool,
}

/// Runs the connected-clients benchmark.
///
/// # Errors
/// Fails if the gateway returns an error, or on interruption.
pub fn run(args: &CrowdArgs) -> Result<Report> {
    let [phones, followers, events] = if args.quick { QUICK_SIZES } else { FULL_SIZES };
    let files = hundi_node::serve::open_files();
    ensure!(
        files >= 2 * phones as u64,
        "a process may open {files} files here: allow {} with `ulimit -n`",
        2 * phones
    );
    let (progress, dir) = (Progress::new(Instant::now()), tempfile::tempdir()?);
    let (gateway, people) = open(dir.path(), &dir.path().join("bank"))?;
    let mut logins = Vec::new();
    add_customers(gateway.client(), people, &mut logins, phones + 1)?;
    let (lasts, runtime) = (Duration::from_secs(args.seconds), Runtime::new()?);
    let (facts, expectations) = Default::default();
    let mut bench = Bench {
        gateway,
        people,
        logins,
        duration: lasts,
        runtime,
        facts,
        expectations,
        checks_targets: !args.quick,
    };
    bench.phones(phones)?;
    bench.followers(followers)?;
    bench.slow_reader(events as u64)?;
    let Bench { facts, expectations, .. } = bench;
    Ok(Report {
        facts: facts.into(),
        expectations,
        elapsed_ms: progress.elapsed_ms(),
        ..Report::default()
    })
}

/// Returns a WebSocket configuration with small buffers, to save memory on low-traffic sockets.
fn small_buffers() -> Option<WebSocketConfig> {
    Some(WebSocketConfig::default().read_buffer_size(2_048).write_buffer_size(0))
}

fn subscribe_request(address: SocketAddr, token: &str, after: &str) -> Result<Request> {
    let mut request =
        format!("ws://{address}/v1/events/socket?after={after}").into_client_request()?;
    request.headers_mut().insert("authorization", format!("Bearer {token}").parse()?);
    Ok(request)
}

/// Runs `pay` while each customer is subscribed to their account's events. Also returns the number
/// of payment events received, after waiting for two per payment.
pub(super) fn with_followers(
    runtime: &Runtime,
    people: SocketAddr,
    logins: &[Login],
    pay: impl FnOnce() -> Result<PhaseStats>,
) -> Result<(PhaseStats, u64)> {
    let (heard, mut all) = (Arc::new(AtomicU64::new(0)), JoinSet::new());
    for login in logins {
        let request = subscribe_request(people, &login.token, "now")?;
        let (socket, _) = runtime.block_on(tokio_tungstenite::connect_async_with_config(
            request,
            small_buffers(),
            true,
        ))?;
        let heard = Arc::clone(&heard);
        let hears = socket.for_each(move |message| {
            heard.fetch_add(
                message
                    .is_ok_and(|it| it.to_text().is_ok_and(|it| it.contains(SETTLED_EVENT)))
                    .into(),
                Ordering::Relaxed,
            );
            std::future::ready(())
        });
        all.spawn_on(hears, runtime.handle());
    }
    let (followed, paid) = (pay()?, Instant::now());
    let due = 2 * followed.count;
    while heard.load(Ordering::Relaxed) < due {
        ensure!(all.try_join_next().is_none(), "a follower was cut off");
        ensure!(paid.elapsed() < PATIENCE, "followers wait in vain");
        crate::town::process::pause()?;
        thread::sleep(Duration::from_millis(20));
    }
    runtime.block_on(all.shutdown());
    Ok((followed, heard.load(Ordering::Relaxed)))
}

impl Bench {
    fn record(&mut self, name: &str, value: impl Into<Value>) {
        self.facts.insert(name.to_owned(), value.into());
    }

    /// Records the ratio of a measurement under load to its baseline, and checks it against the
    /// target.
    fn compare(&mut self, name: &str, with: u64, without: u64) {
        let percent = with * 100 / without.max(1);
        self.record(&format!("{name}_ratio"), hundredths(percent));
        if self.checks_targets {
            self.expectations.at_most(format!("{name}_percent"), percent, SLOWDOWN_PERCENT_MAX);
        }
    }

    /// Returns the median latency of sequential payments, in microseconds.
    fn sequential_latency_us(&self, part: &str) -> Result<u64> {
        let (mut connection, mut times) = (Connection::open(self.people)?, Vec::new());
        let body = json!({ "to": self.logins[1].account, "amount_minor": 1 }).to_string();
        for round in 0..SEQUENTIAL_PAYMENTS {
            let since = Instant::now();
            connection.post(
                "/v1/payments",
                &self.logins[0].token,
                &format!("{part}-{round}"),
                &body,
            )?;
            times.push(u64::try_from(since.elapsed().as_micros())?);
            thread::sleep(self.duration / SEQUENTIAL_PAYMENTS as u32);
        }
        times.sort_unstable();
        Ok(times[SEQUENTIAL_PAYMENTS / 2])
    }

    /// Polls the payment history for each wallet in turn, until `stop` is set.
    fn poll_history(&self, status: &Value, stop: &AtomicBool) -> Result<()> {
        let (mut connection, origin) =
            (Connection::open(self.people)?, format!("http://{}", self.people));
        let (begun, mut numbers) = (Instant::now(), (2..self.logins.len()).cycle().zip(1..));
        while let Some((number, asked)) = numbers.next().filter(|_| !stop.load(Ordering::Relaxed)) {
            let (person, at) =
                (person(status, number)?, SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs());
            let about = format!("from={at}&limit=200");
            let signature = person.inquire(&origin, &about, at).to_string();
            let question = json!({ "author": person.author.to_string(), "at": at, "about": about, "signature": signature });
            connection.post("/v1/account/payments", "", "", &question.to_string())?;
            thread::sleep((POLL_INTERVAL * asked).saturating_sub(begun.elapsed()));
        }
        Ok(())
    }

    fn phones(&mut self, count: usize) -> Result<()> {
        let bank = self.gateway.client().clone();
        let status: Value = bank.get("/v1/status")?;
        let (mut payer, payee) = (person(&status, count)?, person(&status, 0)?);
        let _granted: Value = bank.post(
            "/v1/limits",
            &json!({ "author": payer.author.to_string(), "limit_minor": 100_000 }),
        )?;
        let mut phones = self.runtime.block_on(Phones::new(self.people))?;
        // The payee is the phone that connected first, so it is the oldest link. The newest phone
        // submits the payments.
        let mut pay_first = |phones: &mut Phones| -> Result<u64> {
            let once = |_| self.runtime.block_on(phones.pay_first(payer.pay(&payee, 1)));
            let mut times = (0..DELIVERY_SAMPLES).map(once).collect::<Result<Vec<_>>>()?;
            times.sort_unstable();
            Ok(u64::try_from(times[DELIVERY_SAMPLES / 2].as_millis())?)
        };
        self.runtime.block_on(phones.connect(2))?;
        let told_alone = pay_first(&mut phones)?;
        let (alone, before_kb, begun) =
            (self.sequential_latency_us("alone")?, self.gateway.resident_kb()?, Instant::now());
        self.runtime.block_on(phones.connect(count))?;
        let (connect, over) = (begun.elapsed(), AtomicBool::new(false));
        let beside = |phones: &mut Phones, part| {
            thread::scope(|scope| {
                let pays = scope.spawn(|| self.sequential_latency_us(part));
                self.runtime.block_on(phones.run_until(|_| pays.is_finished()))?;
                pays.join().ok().context("the payer broke down")?
            })
        };
        // Measure twice, because newly connected phones sync more often than long-connected ones.
        let (arrived, held) = (beside(&mut phones, "arrived")?, beside(&mut phones, "held")?);
        let (asked, told) = thread::scope(|scope| -> Result<_> {
            let asks = scope.spawn(|| self.poll_history(&status, &over));
            let both =
                beside(&mut phones, "asked").and_then(|it| Ok((it, pay_first(&mut phones)?)));
            over.store(true, Ordering::Relaxed);
            asks.join().ok().context("the wallets broke down")?.and(both)
        })?;
        let each_kb = self.gateway.resident_kb()?.saturating_sub(before_kb) / count as u64;
        self.expectations.equal("phones_connected", &count, &phones.connected());
        if self.checks_targets {
            self.expectations.at_most("phone_kb", each_kb, PHONE_KB_MAX);
        }
        self.record("phones", count);
        self.record("phones_connect_s", connect.as_secs());
        self.record("phone_kb", each_kb);
        self.record("payment_ms_alone", thousandths(alone));
        self.record("payment_ms_phones_arrived", thousandths(arrived));
        self.record("payment_ms_phones_held", thousandths(held));
        self.record("payment_ms_phones_asking", thousandths(asked));
        self.compare("payment_phones_held", held, alone);
        self.record("payee_told_ms_alone", told_alone);
        self.record("payee_told_ms_phones_asking", told);
        Ok(())
    }

    /// Measures throughput while every customer is subscribed to their own account, so that each
    /// payment yields two events.
    fn followers(&mut self, count: usize) -> Result<()> {
        let pay =
            |part| pay(&self.gateway, self.people, &self.logins[..count], self.duration, part);
        let before = pay("before")?;
        let (followed, received) =
            with_followers(&self.runtime, self.people, &self.logins[..count], || pay("followed"))?;
        let without = (before.per_s + pay("after")?.per_s) / 2;
        self.expectations.equal("events_heard", &(2 * followed.count), &received);
        self.record("followers", count);
        self.record("per_s_alone", without);
        self.record("per_s_followed", followed.per_s);
        self.compare("followed", without, followed.per_s);
        Ok(())
    }

    /// Measures gateway memory while a subscriber to the full feed stalls for `events` events and
    /// then catches up.
    fn slow_reader(&mut self, events: u64) -> Result<()> {
        let bank = self.gateway.client();
        let key: Value =
            bank.post("/v1/keys", &json!({ "name": "Main system", "rights": ["read"] }))?;
        let (token, address) = (
            key["secret"].as_str().context("a key has a secret")?,
            Home::open(bank.dir())?.find_api()?.0.address,
        );
        let connect = |after: &str| -> Result<_> {
            let opened = tungstenite::client(
                subscribe_request(address, token, after)?,
                TcpStream::connect(address)?,
            );
            Ok(opened.ok().context("the feed does not open")?.0)
        };
        let head: Value = bank.get("/v1/events?after=now")?;
        let mut cursor = head["next"].as_str().context("the feed has an end")?.to_owned();
        let (mut socket, mut paid, mut read) = (connect(&cursor)?, 0, 0);
        let (before_kb, mut most_kb) = (self.gateway.resident_kb()?, 0);
        while paid < events {
            paid += pay(
                &self.gateway,
                self.people,
                &self.logins,
                self.duration,
                &format!("unread-{paid}"),
            )?
            .count;
            most_kb = most_kb.max(self.gateway.resident_kb()?);
        }
        let (begun, unread_kb) = (Instant::now(), most_kb);
        while read < paid {
            check_interrupted()?;
            ensure!(begun.elapsed() < PATIENCE, "{read} of {paid} events have come");
            match socket.read() {
                Ok(Message::Text(text)) => {
                    let event: Value = serde_json::from_str(&text)?;
                    event["cursor"]
                        .as_str()
                        .context("an event has a cursor")?
                        .clone_into(&mut cursor);
                    read += u64::from(event["type"] == SETTLED_EVENT);
                    if read % 10_000 == 0 {
                        most_kb = most_kb.max(self.gateway.resident_kb()?);
                    }
                }
                Ok(Message::Close(_)) | Err(_) => socket = connect(&cursor)?,
                Ok(_) => {}
            }
        }
        let read_per_s = read * 1_000 / u64::try_from(begun.elapsed().as_millis())?.max(1);
        let left: Value = bank.get(&format!("/v1/events?after={cursor}"))?;
        self.expectations.equal(
            "payments_left",
            &0,
            &left.to_string().matches(SETTLED_EVENT).count(),
        );
        self.record("unread_events", paid);
        self.record("read_per_s", read_per_s);
        self.record("memory_mb_before", before_kb / 1_024);
        self.record("memory_mb_unread", unread_kb / 1_024);
        self.record("memory_mb_read", most_kb / 1_024);
        self.compare("memory_with_slow_reader", most_kb, before_kb);
        Ok(())
    }
}
