//! Benchmarks payment throughput of the customer HTTP API (`bench counter`). Logged-in customers
//! pay each other over 64 connections, each waiting until its payment is durable. Also measures the
//! in-memory ledger alone, and the latency with ten times as many customers.

use super::measure::on_reference_machine;
use crate::town::expect::Expectations;
use crate::town::paths::Binaries;
use crate::town::process::{Process, check_interrupted};
use crate::town::progress::Progress;
use crate::town::report::Report;
use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_kit::files::{configure, write_stub_wallet};
use hundi_kit::{Node, own_address, staff};
use hundi_ledger::money::{Amount, Currency};
use hundi_node::client::Client;
use hundi_people::{BANK, Person};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// Number of concurrent HTTP connections.
const CONNECTIONS: usize = 64;
/// Number of customers in the baseline measurement.
const CUSTOMERS: usize = 1_000;
/// Number of customers in the baseline measurement with `--quick`.
const QUICK_CUSTOMERS: usize = 64;
/// Factor by which the number of customers grows after the baseline measurement.
const GROWTH_FACTOR: usize = 10;
/// Opening balance of each account, in minor units. Large enough never to run out.
const FUND_MINOR: u64 = 1_000_000_000;
/// The recorded time between payments and half for noise, in microseconds on the reference machine.
const PAYMENT_US_MAX: u64 = 80;
/// Maximum median latency with ten times the customers, in percent of the baseline. Allows for
/// run-to-run noise.
const GROWTH_PERCENT_MAX: u64 = 150;
/// Maximum gateway memory at the end of a load phase, in percent of its memory a tenth of the way
/// through.
const MEMORY_PERCENT_MAX: u64 = 125;

/// Options for the customer API benchmark.
#[derive(Clone, Copy, Debug, Args)]
pub struct CounterArgs {
    /// Duration of each load phase, in seconds.
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=36_000))]
    pub seconds: u64,
    /// Run a smoke test with few customers.
    #[arg(long)]
    pub quick: bool,
    /// Print exactly one JSON object on standard output instead of the table.
    #[arg(long)]
    pub json: bool,
}

/// Throughput, latency and memory growth measured in one load phase.
#[derive(Clone, Copy, Debug)]
pub(super) struct PhaseStats {
    pub(super) count: u64,
    pub(super) per_s: u64,
    p50_us: u64,
    p95_us: u64,
    memory_percent: u64,
}

/// Runs the customer API benchmark.
///
/// # Errors
/// Fails if the gateway returns an error, or on interruption.
pub fn run(args: &CounterArgs) -> Result<Report> {
    let progress = Progress::new(Instant::now());
    let (dir, customers) =
        (tempfile::tempdir()?, if args.quick { QUICK_CUSTOMERS } else { CUSTOMERS });
    let home = dir.path().join("bank");
    let people = open(dir.path(), &home)?;
    let gateway = &people.0;
    let mut logins = Vec::new();
    add_customers(gateway.client(), people.1, &mut logins, customers)?;
    let duration = Duration::from_secs(args.seconds);
    let few = pay(gateway, people.1, &logins, duration, "few")?;
    add_customers(gateway.client(), people.1, &mut logins, customers * GROWTH_FACTOR)?;
    let many = pay(gateway, people.1, &logins, duration, "many")?;
    // Repeat the baseline afterwards, because the gateway's history grows and the machine's speed
    // drifts.
    let again = pay(gateway, people.1, &logins[..customers], duration, "few again")?;
    let growth_percent = many.p50_us * 200 / (few.p50_us + again.p50_us).max(1);
    let engine_per_s = engine_throughput(customers, if args.quick { 2_000 } else { 200_000 })?;
    let mut expectations = Expectations::default();
    if !args.quick {
        let payment_us = on_reference_machine(1_000_000 / few.per_s.max(1));
        expectations.at_most("payment_us", payment_us, PAYMENT_US_MAX);
        expectations.at_most("growth_percent", growth_percent, GROWTH_PERCENT_MAX);
        expectations.at_most("memory_percent", many.memory_percent, MEMORY_PERCENT_MAX);
    }
    let facts = json!({
        "connections": CONNECTIONS,
        "customers": customers,
        "per_s": few.per_s,
        "p50_ms": thousandths(few.p50_us),
        "p95_ms": thousandths(few.p95_us),
        "p50_ms_many": thousandths(many.p50_us),
        "p50_ms_again": thousandths(again.p50_us),
        "engine_per_s": engine_per_s,
        "growth_ratio": hundredths(growth_percent),
        "memory_ratio": hundredths(many.memory_percent),
    });
    Ok(Report { facts, expectations, elapsed_ms: progress.elapsed_ms(), ..Report::default() })
}

/// Converts a count of thousandths to a JSON decimal number.
pub(super) fn thousandths(number: u64) -> Value {
    let text = hundi_decimal::format(number, 3);
    text.parse::<serde_json::Number>().map_or(Value::Null, Value::Number)
}

pub(super) fn hundredths(number: u64) -> Value {
    thousandths(number * 10)
}

/// Creates a bank and starts its gateway. Returns the process and its public HTTP address.
pub(super) fn open(dir: &Path, home: &Path) -> Result<(Process, SocketAddr)> {
    let binary = &Binaries::find()?.gateway;
    init(binary, dir, home, "")?;
    start(binary, home)
}

/// Creates a bank, and appends `settings` to its `gateway.toml`.
pub(super) fn init(binary: &Path, dir: &Path, home: &Path, settings: &str) -> Result<()> {
    Node::new(binary, home).init_bank("Bank", &[])?;
    configure(home, &(write_stub_wallet(&dir.join("page"))? + settings))
}

/// Starts the gateway of an existing bank. Returns the process and its public HTTP address.
pub(super) fn start(binary: &Path, home: &Path) -> Result<(Process, SocketAddr)> {
    let public = own_address();
    Ok((Node::new(binary, home).start(&["--reach=none", &format!("--public={public}")])?, public))
}

/// A logged-in customer's account and bearer token.
#[derive(Clone, Debug)]
pub(super) struct Login {
    pub(super) account: String,
    pub(super) token: String,
}

/// Returns the seed from which the keys of customer `number`'s phone are derived.
pub(super) fn seed(number: usize) -> [u8; 32] {
    let mut seed = [7; 32];
    seed[8..16].copy_from_slice(&(number as u64).to_le_bytes());
    seed
}

/// Returns the test identity of customer `number`, at the bank whose `/v1/status` response is
/// `status`.
pub(super) fn person(status: &Value, number: usize) -> Result<Person> {
    let text = |name: &str| status[name].as_str().unwrap_or_default();
    Ok(Person::of_seed(text("network").parse()?, text("sealing_key").parse()?, seed(number)))
}

/// Creates, funds and logs in customers until `logins` has `until` elements.
pub(super) fn add_customers(
    bank: &Client,
    people: SocketAddr,
    logins: &mut Vec<Login>,
    until: usize,
) -> Result<()> {
    let status: Value = bank.get("/v1/status")?;
    let new: Vec<usize> = (logins.len()..until).collect();
    let open = |number: usize, connection: &mut Connection| -> Result<Login> {
        let mut person = person(&status, number)?;
        person.author.bank.0 = serde_json::from_value(status["bank"].clone())?;
        let author = person.author.to_string();
        let account = staff::open_account(bank, &format!("Customer {number}"), FUND_MINOR)?;
        staff::grant(bank, &account, &(&person).into(), json!({ "limit_minor": 0 }))?;
        let at = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        let signature = person.inquire(&format!("http://{people}"), "login", at).to_string();
        let login = json!({ "author": author, "at": at, "signature": signature });
        let answer = connection.post("/v1/logins/device", "", "", &login.to_string())?;
        let answer: Value = serde_json::from_slice(&answer)?;
        let token = answer["token"].as_str().context("a login has a token")?.to_owned();
        Ok(Login { account, token })
    };
    let parts = new.chunks(new.len().div_ceil(16).max(1));
    let part = |numbers: &[usize]| -> Result<Vec<Login>> {
        let mut connection = Connection::open(people)?;
        numbers.iter().map(|number| open(*number, &mut connection)).collect()
    };
    let welcomed: Result<Vec<Vec<Login>>> = thread::scope(|scope| {
        let part = &part;
        let all: Vec<_> = parts.map(|numbers| scope.spawn(move || part(numbers))).collect();
        all.into_iter()
            .map(|one| one.join().unwrap_or_else(|_| bail!("a part broke down")))
            .collect()
    });
    logins.extend(welcomed?.into_iter().flatten());
    Ok(())
}

/// Sends payments from each customer to the next, round-robin, for `duration`.
pub(super) fn pay(
    gateway: &Process,
    people: SocketAddr,
    logins: &[Login],
    duration: Duration,
    part: &str,
) -> Result<PhaseStats> {
    let begun = Instant::now();
    let one = |number: usize| -> Result<Vec<u64>> {
        let (mut connection, mut times) = (Connection::open(people)?, Vec::new());
        for round in 0.. {
            if begun.elapsed() >= duration {
                break;
            }
            let payer = (number + round * CONNECTIONS) % logins.len();
            let payee = &logins[(payer + 1) % logins.len()].account;
            let body = format!("{{\"to\":\"{payee}\",\"amount_minor\":1}}");
            let key = format!("{part}-{number}-{round}");
            let since = Instant::now();
            connection.post("/v1/payments", &logins[payer].token, &key, &body)?;
            times.push(u64::try_from(since.elapsed().as_micros())?);
        }
        Ok(times)
    };
    let (times, memory) = thread::scope(|scope| -> Result<(Vec<u64>, u64)> {
        let one = &one;
        let all: Vec<_> = (0..CONNECTIONS).map(|at| scope.spawn(move || one(at))).collect();
        thread::sleep(duration / 10);
        let early = gateway.resident_kb()?;
        let mut times = Vec::new();
        for one in all {
            times.extend(one.join().unwrap_or_else(|_| bail!("a connection broke down"))?);
        }
        Ok((times, gateway.resident_kb()? * 100 / early.max(1)))
    })?;
    check_interrupted()?;
    let elapsed = u64::try_from(begun.elapsed().as_millis())?.max(1);
    let mut sorted = times;
    sorted.sort_unstable();
    ensure!(!sorted.is_empty(), "nothing was paid");
    let at = |percent: usize| sorted[(sorted.len() - 1) * percent / 100];
    let per_s = sorted.len() as u64 * 1_000 / elapsed;
    Ok(PhaseStats {
        count: sorted.len() as u64,
        per_s,
        p50_us: at(50),
        p95_us: at(95),
        memory_percent: memory,
    })
}

/// A minimal keep-alive HTTP client, which leaves as much CPU time as possible to the gateway.
pub(super) struct Connection {
    reader: BufReader<TcpStream>,
    address: SocketAddr,
}

impl Connection {
    pub(super) fn open(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        Ok(Self { reader: BufReader::new(stream), address })
    }

    /// Sends a POST request and returns the response body. Fails unless the status is 200.
    pub(super) fn post(
        &mut self,
        path: &str,
        token: &str,
        key: &str,
        body: &str,
    ) -> Result<Vec<u8>> {
        self.send("POST", path, token, key, body)
    }

    /// Sends a GET request and returns the response body. Fails unless the status is 200.
    pub(super) fn get(&mut self, path: &str, token: &str) -> Result<Vec<u8>> {
        self.send("GET", path, token, "", "")
    }

    fn send(
        &mut self,
        method: &str,
        path: &str,
        token: &str,
        key: &str,
        body: &str,
    ) -> Result<Vec<u8>> {
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: {}\r\nauthorization: Bearer {token}\r\nidempotency-key: {key}\r\n\
             content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        self.reader.get_mut().write_all(request.as_bytes())?;
        let (mut line, mut length, mut status) = (String::new(), 0, String::new());
        loop {
            line.clear();
            ensure!(self.reader.read_line(&mut line)? > 0, "the gateway has hung up");
            let text = line.trim_end().to_ascii_lowercase();
            if status.is_empty() {
                status = text;
            } else if let Some(given) = text.strip_prefix("content-length:") {
                length = given.trim().parse()?;
            } else if text.is_empty() {
                break;
            }
        }
        let mut answer = vec![0; length];
        self.reader.read_exact(&mut answer)?;
        ensure!(status.contains(" 200 "), "{status}: {}", String::from_utf8_lossy(&answer));
        Ok(answer)
    }
}

/// Measures transfers per second of the in-memory ledger alone, without disk or HTTP.
fn engine_throughput(customers: usize, transfers: usize) -> Result<u64> {
    let bank = hundi_people::Bank::new(BANK, [1, 2, 3, 4]);
    let (network, keys) = (hundi_people::network("counter", 0, 3_600, &[bank]), bank.keys());
    let books = Bank::new(network.clone(), BANK, Profile::default());
    let mut books = books.context("the network has the bank")?;
    let customer = |number: usize| {
        let mut id = [0; 16];
        id[..8].copy_from_slice(&(number as u64).to_le_bytes());
        CustomerId(id)
    };
    let mut call = 0_u64;
    let mut handle = |books: &mut Bank, input: Input| -> Result<()> {
        call += 1;
        let mut entropy = [0; 32];
        entropy[..8].copy_from_slice(&call.to_le_bytes());
        // Discard the outputs: this measurement excludes persistence.
        drop(books.handle(1_000, entropy, input, &keys)?);
        Ok(())
    };
    for input in bank.founding(&network.id()) {
        handle(&mut books, input)?;
    }
    let operation = |kind, number: usize, minor| -> Result<Input> {
        let mut reference = [1; 16];
        reference[..8].copy_from_slice(&(number as u64).to_le_bytes());
        let (currency, amount) = (Currency::new("INR")?, Amount::new(minor)?);
        Ok(Input::Operate(Operation { kind, currency, amount, reference }))
    };
    for number in 0..customers {
        handle(&mut books, Input::OpenCustomer { customer: customer(number) })?;
        let fund = OperationKind::Fund(customer(number));
        handle(&mut books, operation(fund, transfers + number, FUND_MINOR)?)?;
    }
    let begun = Instant::now();
    for number in 0..transfers {
        let (from, to) = (customer(number % customers), customer((number + 1) % customers));
        handle(&mut books, operation(OperationKind::Transfer { from, to }, number, 1)?)?;
    }
    let elapsed = u64::try_from(begun.elapsed().as_micros())?.max(1);
    Ok(transfers as u64 * 1_000_000 / elapsed)
}
