//! Banks that clear by themselves: shared fixtures.

mod failure;
mod online;
mod recovery;
mod refunds;
mod released;
mod windows;

use crate::client::Api;
use crate::command_line::json;
use crate::events::text;
use crate::external::Customer;
use crate::gateway::{DAY, Running, Setup, advance, audited, balance, device};
use axum::body::Bytes;
use axum::http::StatusCode;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_node::home::Home;
use hundi_people::Person;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use tokio::runtime::Runtime;

/// A cap of 10,000 minor units, and a window about twelve hours after a test begins.
const MEMBER: &str = "cap = { INR = 100 }\nwindows = ['00:00']";
const LIMIT: u64 = 100_000;
const OPENING: u64 = crate::external::FUNDS - LIMIT;

/// The network in front of a bank's `/v1/interbank`. Faults name a request type.
#[derive(Default)]
struct Wire {
    url: String,
    loses_requests: Vec<&'static str>,
    loses_replies: Vec<&'static str>,
    lost: Vec<Bytes>,
}

fn deliver(url: &str, body: &[u8]) -> (StatusCode, Vec<u8>) {
    match hundi_kit::http::agent().post(format!("{url}/v1/interbank")).send(body) {
        Ok(mut reply) => (reply.status(), reply.body_mut().read_to_vec().unwrap_or_default()),
        Err(_) => (StatusCode::BAD_GATEWAY, Vec::new()),
    }
}

fn relay(wire: &Mutex<Wire>, body: Bytes) -> (StatusCode, Vec<u8>) {
    let envelope: Value = serde_json::from_slice(&body).unwrap();
    let request: Value = serde_json::from_str(text(&envelope["body"])).unwrap();
    let (url, [loses_request, loses_reply]) = {
        let wire = wire.lock().unwrap();
        let faults = [&wire.loses_requests, &wire.loses_replies];
        (wire.url.clone(), faults.map(|it| it.contains(&text(&request["type"]))))
    };
    (!loses_request).then(|| deliver(&url, &body)).filter(|_| !loses_reply).unwrap_or_else(|| {
        wire.lock().unwrap().lost.push(body);
        (StatusCode::BAD_GATEWAY, Vec::new())
    })
}

/// A bank with one customer, who has a login and a phone.
struct Bank {
    number: u16,
    dir: PathBuf,
    runtime: Arc<Runtime>,
    running: Option<Running>,
    clock: Clock,
    wire: Arc<Mutex<Wire>>,
    staff: Api,
    customer: Customer,
    phone: Person,
}

fn start(runtime: &Runtime, dir: &Path, clock: &Clock) -> (Running, Api) {
    let rails = Rails::read(&dir.with_file_name("rails.toml")).unwrap();
    let home = Home::open(dir).unwrap();
    runtime.block_on(Setup { clock: clock.clone(), rails, ..Setup::default() }.start(&home))
}

/// Runs `test` against two banks that list each other with these settings.
fn with_banks(settings: &str, test: impl FnOnce(&mut Bank, &mut Bank)) {
    let parent = tempfile::tempdir().unwrap();
    crate::clearing::init(&parent.path().join("1"), &parent.path().join("2"));
    with_banks_in(parent.path(), settings, 0, enrol, test);
}

fn enrol(staff: &Api, public: &Api, phone: &Person) -> Customer {
    let customer = Customer::open(staff, public, phone.author.bank.0.into(), &["INR"]);
    staff.grant(&customer.accounts[0], phone, LIMIT);
    customer
}

/// Runs `test` against the existing banks in the directories `1` and `2` of `parent`.
fn with_banks_in(
    parent: &Path,
    settings: &str,
    skew_s: i64,
    customer: impl Fn(&Api, &Api, &Person) -> Customer,
    test: impl FnOnce(&mut Bank, &mut Bank),
) {
    // The check's copies have no members.
    crate::gateway::restore_check::bypass_mirror();
    let runtime = Arc::new(Runtime::new().unwrap());
    let dir = |number: u16| parent.join(number.to_string());
    let mut rails = String::new();
    let wires = [1_u8, 2].map(|number| {
        let wire = Arc::<Mutex<Wire>>::default();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let (address, shared) = (listener.local_addr().unwrap(), Arc::clone(&wire));
        rails += &format!("[[members]]\nbank = {number}\nurl = 'http://{address}'\n");
        rails += &format!("timeout_s = 500\n{settings}\n");
        let forward = move |body: Bytes| async move {
            tokio::task::spawn_blocking(move || relay(&shared, body)).await.unwrap()
        };
        runtime.spawn(axum::serve(listener, axum::Router::new().fallback(forward)).into_future());
        (number, wire)
    });
    std::fs::write(parent.join("rails.toml"), rails).unwrap();
    let [mut one, mut two] = wires.map(|(seed, wire)| {
        let (number, clock) = (u16::from(seed), Clock::movable());
        clock.offset().unwrap().set_skew(skew_s);
        let (running, public) = start(&runtime, &dir(number), &clock);
        wire.lock().unwrap().url = public.base().to_owned();
        let staff = running.api.clone();
        let phone = device(&staff, seed).at_bank(BankNumber(number));
        let customer = customer(&staff, &public, &phone);
        let (dir, runtime, running) = (dir(number), Arc::clone(&runtime), Some(running));
        Bank { number, dir, runtime, running, clock, wire, staff, customer, phone }
    });
    sync(&one, &two);
    test(&mut one, &mut two);
    for bank in [&mut one, &mut two] {
        audited(&bank.staff);
        bank.stop();
    }
}

impl Bank {
    fn stop(&mut self) {
        self.wire.lock().unwrap().url.clear();
        self.runtime.block_on(self.running.take().unwrap().stop());
        // Its tasks may outlive it, and still use the files that a test is about to replace.
        let stores = ["journal", "store"].map(|it| self.dir.join(it));
        stores.iter().filter(|it| it.is_dir()).for_each(|it| crate::api::closed(it));
    }

    fn start(&mut self) {
        let (running, public) = start(&self.runtime, &self.dir, &self.clock);
        self.wire.lock().unwrap().url = public.base().to_owned();
        (self.staff, self.customer.api) = (running.api.clone(), self.customer.api.at(&public));
        self.running = Some(running);
    }

    fn command(&self, arguments: &[&str]) -> Value {
        json(&self.dir, arguments)
    }

    /// Runs a round, and returns the other bank as this one sees it.
    fn exchange(&self) -> Value {
        self.staff.ok(&format!("/v1/members/{}/exchange", 3 - self.number), &json!({}))
    }

    fn position(&self, field: &str) -> i64 {
        self.staff.read("/v1/members")["members"][0]["positions"][0][field].as_i64().unwrap()
    }

    /// Returns the change in the customer's online balance.
    fn gain(&self) -> i64 {
        balance(&self.staff, &self.customer.accounts[0]).cast_signed() - OPENING.cast_signed()
    }

    /// Settles an offline payment that its payee has accepted, and returns its records.
    fn pay_offline(&mut self, to: &Self, minor: u64) -> [Vec<u8>; 2] {
        let paid = self.phone.pay(&to.phone, minor);
        let items = [paid.item.clone(), to.phone.receipt(&paid, PayeeVerdict::Accepted)];
        assert_eq!(self.staff.submit(&items)[0]["outcome"], "settled");
        items
    }

    /// Returns the request for a quote that pays this bank's customer by phone number.
    fn payee(&self, minor: u64) -> Value {
        let (bank, phone) =
            (format!("bank-{}", self.number), format!("+234 803 555 000{}", self.number + 1));
        json!({ "type": "withdrawal", "amount_minor": minor, "bank": bank, "account_number": phone })
    }

    fn pay_online(&self, quote: &Value) -> Value {
        self.customer.reaches(&self.customer.pay(quote, false), "succeeded")
    }

    fn open_settlements(&self) -> Vec<Value> {
        self.staff.read("/v1/interbank-settlements?open=true")["settlements"]
            .as_array()
            .unwrap()
            .clone()
    }

    fn confirm(&self, id: &str, minor: u64, line: &str) -> (u16, Value) {
        let body = json!({ "amount_minor": minor, "currency": "INR", "statement_line": line });
        self.staff.post(&format!("/v1/interbank-settlements/{id}/confirm"), &body)
    }
}

/// Runs rounds until both banks hold the same records and positions.
fn sync(one: &Bank, two: &Bank) {
    wait_for("equal positions", || {
        let [.., first, second] = [one, two, one, two, one].map(Bank::exchange);
        let agrees = |it: &Value| it["error"].is_null() && it["positions"][0]["is_agreed"] == true;
        (agrees(&first) && agrees(&second)).then_some(())
    });
}

fn next_day(one: &Bank, two: &Bank) {
    [one, two].iter().for_each(|it| advance(&it.staff, DAY));
    sync(one, two);
}
