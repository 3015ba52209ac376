//! Tests two gateway processes of one bank, each with its own directory, that share a database. The
//! bank must recover from a kill of the database or of a gateway, and records that one gateway
//! signs must reach the other's peers.

use super::block_on;
use super::compatible_databases::run;
use super::engine::url;
use super::proxy::Proxy;
use super::replication::{BARRIERS, CANCEL, count, require_standby};
use data_encoding::BASE64;
use hundi_kit::files::{configure, copy_keys, write_stub_wallet};
use hundi_kit::http::Http;
use hundi_kit::wait::{until, wait_for};
use hundi_kit::{Node, staff};
use hundi_ledger::record::receipt::PayeeVerdict::Accepted;
use hundi_node::client::{Client, ClientError};
use hundi_node::container;
use hundi_node::home::Home;
use hundi_people::{Made, Payee, Person};
use hundi_testnet::town::postgres::Server;
use hundi_testnet::town::process::{Process, Starting, first_listening, pause};
use hundi_testnet::town::responses::{Account, Audit};
use hundi_testnet::town::world::own_address;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use tempfile::TempDir;
use tokio::time::timeout;

const NAMES: [&str; 2] = ["a", "b"];
/// Gateway settings with a short database timeout and periodic task interval, so that an idle
/// gateway soon notices a lost database.
const SETTINGS: &str = "store_timeout_s = 20\ntick_s = 1";
const FUND_MINOR: u64 = 1_000_000;
const EACH_MINOR: u64 = 5;
/// Number of payments submitted in one request.
const BATCH: usize = 4;
/// Number of payments per request when all of them are resubmitted.
const RESUBMIT_BATCH: usize = 500;

/// A bank with two gateway directories and an empty, migrated database.
struct Bank {
    server: Server,
    dir: TempDir,
}

impl Bank {
    fn create() -> Self {
        let bank = Self { server: Server::start(None).unwrap(), dir: tempfile::tempdir().unwrap() };
        let a = bank.node("a").init_bank("Sahakari", &[]).unwrap();
        configure(&a.dir, SETTINGS).and_then(|()| copy_keys(&a.dir, &bank.dir("b"))).unwrap();
        let migrate = ["migrate", "--store", &url(bank.server.dir())];
        for expected in
            [json!(Vec::from_iter(1..=u32::from(hundi_journal::event::FORMAT))), json!([])]
        {
            assert_eq!(a.run(&migrate).unwrap()["migrations"], expected);
        }
        bank
    }

    fn dir(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn node(&self, name: &str) -> Node {
        Node::gateway(self.dir(name)).unwrap()
    }

    /// Spawns a gateway on the database whose socket is in `store`, without waiting for it to be
    /// ready.
    fn begin(&self, name: &str, store: &Path, reach: &str) -> Starting {
        self.node(name).begin(&["--reach", reach, "--store", &url(store)]).unwrap()
    }

    /// Starts a gateway, and waits for its first answer: until then, it exits if the database fails.
    fn start(&self, name: &str) -> Process {
        let gateway = self.begin(name, self.server.dir(), "none").finish().unwrap();
        status(&gateway);
        gateway
    }

    /// Starts both gateways, and returns them with their public addresses.
    fn start_for_people(&self) -> ([Process; 2], [String; 2]) {
        let addresses = NAMES.map(|_| own_address().to_string());
        let page = write_stub_wallet(&self.dir("page")).unwrap();
        let gateways = [0, 1].map(|at| {
            configure(&self.dir(NAMES[at]), &format!("{page}public = {:?}", addresses[at]))
                .unwrap();
            self.start(NAMES[at])
        });
        (gateways, addresses)
    }
}

/// Creates a funded account and a phone with a spending grant. Returns the phone and the account
/// ID.
fn enrol(client: &Client, seed: u8) -> (Person, String) {
    let terms = json!({ "limit_minor": FUND_MINOR });
    staff::add_customer(client, ("Somebody", seed), FUND_MINOR, terms).unwrap()
}

/// Returns the HTTP status of the gateway's `/ready` endpoint.
fn readiness(gateway: &Process) -> u16 {
    match gateway.client().get::<Value>("/ready") {
        Ok(_) => 200,
        Err(ClientError::Refused { status, .. }) => status,
        Err(error) => panic!("{error}"),
    }
}

/// Submits payments to the gateway in `dir`, and returns its result for each. Returns `None` if the
/// gateway is unavailable, in which case the caller should retry.
fn submit_payments(dir: &Path, payments: &[Made]) -> Option<Vec<Value>> {
    let client = Client::find(&Home::open(dir).unwrap()).ok()?;
    let body = container::encode(payments.iter().map(|it| it.item.as_slice())).unwrap();
    match client.write::<Value>("/v1/entries", &body) {
        Ok(answer) => Some(answer["items"].as_array().unwrap().clone()),
        Err(ClientError::Refused { status: 503, .. } | ClientError::Unreachable { .. }) => None,
        Err(error) => panic!("{error}"),
    }
}

/// Submits batches of payments to the gateway in `dir` until the sender of `goes_on` is dropped.
/// Counts the settled batches in `answered`, and returns all the payments.
fn pay(
    dir: &Path,
    payer: &mut Person,
    payee: &Payee,
    answered: &AtomicUsize,
    goes_on: &Receiver<()>,
) -> Vec<Made> {
    let mut made = Vec::new();
    while goes_on.try_recv() != Err(TryRecvError::Disconnected) {
        let pay = |_| payer.pay(*payee, EACH_MINOR);
        let batch: Vec<Made> = (0..BATCH).map(pay).collect();
        until("a batch is answered", || {
            let lines = submit_payments(dir, &batch);
            lines.is_some_and(|lines| {
                assert!(lines.iter().all(|line| line["outcome"] == "settled"), "{lines:?}");
                true
            })
        });
        made.extend(batch);
        answered.fetch_add(1, Ordering::SeqCst);
        pause().unwrap();
    }
    made
}

#[test]
#[ignore = "postgres: needs postgres"]
fn payments_settle_once_across_database_and_gateway_kills() {
    let mut bank = Bank::create();
    let mut books = bank.node("b").command(&["init", "--books"]);
    assert!(books.env("HUNDI_GATEWAY_STORE", url(bank.server.dir())).status().unwrap().success());
    let starting = NAMES.map(|name| bank.begin(name, bank.server.dir(), "none"));
    let mut gateways = starting.map(|gateway| gateway.finish().unwrap());
    let dirs = NAMES.map(|name| bank.dir(name));
    let (payee, account) = enrol(gateways[0].client(), 9);
    let (payee, answered) = (Payee::from(&payee), [AtomicUsize::new(0), AtomicUsize::new(0)]);
    let made: Vec<Made> = std::thread::scope(|scope| {
        // If this thread panics, the senders are dropped and the paying threads stop.
        let (mut paying, mut going_on) = (Vec::new(), Vec::new());
        for (at, gateway) in gateways.iter().enumerate() {
            let (mut payer, _) = enrol(gateway.client(), at as u8);
            let (until, goes_on) = channel();
            let (dir, answered) = (&dirs[at], &answered[at]);
            let pay = move || pay(dir, &mut payer, &payee, answered, &goes_on);
            paying.push(scope.spawn(pay));
            going_on.push(until);
        }
        // Wait for two batches, because the first may already have been in flight.
        let settles = |at: usize| {
            let before = answered[at].load(Ordering::SeqCst);
            until("payments settle", || answered[at].load(Ordering::SeqCst) >= before + 2);
        };
        let wait_for_readiness = |gateways: &[Process], status| {
            until("/ready", || gateways.iter().all(|gateway| readiness(gateway) == status));
        };
        (0..2).for_each(settles);
        wait_for_readiness(&gateways, 200);

        bank.server.kill().unwrap();
        wait_for_readiness(&gateways, 503);
        bank.server.start_again().unwrap();
        wait_for_readiness(&gateways, 200);
        (0..2).for_each(settles);

        gateways[0].end().unwrap();
        settles(1);
        gateways[0] = bank.start(NAMES[0]);
        (0..2).for_each(settles);
        drop(going_on);
        paying.into_iter().flat_map(|paying| paying.join().unwrap()).collect()
    });

    for (gateway, dir) in gateways.iter().zip(&dirs) {
        for payments in made.chunks(RESUBMIT_BATCH) {
            let lines = wait_for("they are answered", || submit_payments(dir, payments));
            let known =
                |line: &Value| line["verdict"] == "duplicate" && line["outcome"] == "settled";
            assert!(lines.len() == payments.len() && lines.iter().all(known), "{lines:?}");
        }
        let paid: Account = gateway.client().get(&format!("/v1/accounts/{account}")).unwrap();
        assert_eq!(paid.balance_minor, made.len() as u64 * EACH_MINOR, "each settled once");
    }
    for gateway in &mut gateways {
        gateway.stop().unwrap();
    }
    // The audit command exits with an error if it has any findings.
    let args = ["audit", "--store", &url(bank.server.dir())];
    let audit: Audit = serde_json::from_value(bank.node("b").run(&args).unwrap()).unwrap();
    assert_eq!((audit.findings, audit.settled), (Vec::new(), made.len() as u64));
}

/// A phone returns unspent offline funds to its account through one gateway. An online payment that
/// spends them is sent to both gateways, with and without the log entry that returns the funds, and
/// must be paid once.
#[test]
#[ignore = "postgres: needs postgres"]
fn payment_sent_to_both_gateways_pays_once() {
    let bank = Bank::create();
    let (gateways, addresses) = bank.start_for_people();
    let staff = gateways[0].client();
    let [(mut phone, from), (_, to)] = [9, 10].map(|seed| enrol(staff, seed));
    let post = |at: usize, path: &str, token: &str, body: &Value| -> Value {
        let client = Http::new(format!("http://{}", addresses[at])).with_token(token);
        client.with_key(Some("rice")).call(path, Some(body)).unwrap()
    };
    let holder = json!({ "account": from, "phone": "+91 98765 43210", "tier": 1 });
    let link: Value = staff.post("/v1/holders", &holder).unwrap();
    let secret = link["url"].as_str().unwrap().split_once("#set=").unwrap().1;
    let chosen = json!({ "secret": secret, "password": "correct horse battery" });
    let login = post(0, "/v1/passwords", "", &chosen);

    let own = Payee::from(&phone);
    let recalled = phone.pay(own, 3_000);
    let entries = [data_encoding::HEXLOWER.encode(&recalled.item)];
    submit_payments(&bank.dir("a"), &[recalled]).unwrap();
    let paid = [(1, json!([])), (0, json!(entries)), (1, json!(entries))].map(|(at, entries)| {
        let order = json!({ "to": to, "amount_minor": 3_000, "entries": entries });
        post(at, "/v1/payments", login["token"].as_str().unwrap(), &order)["id"].clone()
    });
    assert!(paid.iter().all(|id| id.is_string() && *id == paid[0]), "{paid:?}");
    let held = [from, to].map(|it| staff.get::<Account>(&format!("/v1/accounts/{it}")).unwrap());
    assert_eq!(held.each_ref().map(|it| it.balance_minor), [0, 3_000]);

    // A feature switch set at one gateway also applies at the other.
    let (fund, cash) =
        (format!("/v1/accounts/{}/fund", held[0].account), json!({ "amount_minor": 1 }));
    let is_taken = || gateways[1].client().post::<Value>(&fund, &cash).is_ok();
    assert!(is_taken());
    staff
        .post::<Value>("/v1/switches/off", &json!({ "way": "cash_in", "notice": "Counting" }))
        .unwrap();
    until("the other gateway takes no cash", || !is_taken());
    staff.post::<Value>("/v1/switches/on", &json!({ "way": "cash_in" })).unwrap();
    until("it takes cash again", is_taken);

    // Both gateways return the same ID for an idempotent request, and the same event feed.
    let token = login["token"].as_str().unwrap();
    let ask = |at: usize| {
        post(at, "/v1/requests", token, &json!({ "from": held[1].account, "amount_minor": 1 }))
    };
    assert_eq!(ask(0)["id"], ask(1)["id"]);
    let events =
        |at: usize| gateways[at].client().get::<Value>("/v1/events").unwrap()["events"].clone();
    until("both have the same events", || events(0) == events(1));
    assert_eq!(events(1).to_string().matches("request.created").count(), 1);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn claim_sent_to_both_gateways_at_once_pays_once() {
    let bank = Bank::create();
    let (gateways, addresses) = bank.start_for_people();
    let staff = gateways[0].client();
    let [(mut cheat, _), (other, _), (shop, account)] = [9, 10, 11].map(|seed| enrol(staff, seed));
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 4 * FUND_MINOR });
    staff.post::<Value>("/v1/operations", &pool).unwrap();
    let cover = json!({ "author": shop.author.to_string(), "ceiling_minor": 4 * FUND_MINOR });
    staff.post::<Value>("/v1/covers", &cover).unwrap();
    let start = cheat.log.clone();
    submit_payments(&bank.dir("b"), &[cheat.pay(&other, FUND_MINOR)]).unwrap();
    cheat.log = start;
    let sale = cheat.pay(&shop, FUND_MINOR);

    let claim = [&sale.item, &shop.receipt(&sale, Accepted)].map(|it| BASE64.encode(it));
    let about = json!({ "claims": [claim] }).to_string();
    let at = staff.get::<Value>("/v1/status").unwrap()["time"].as_u64().unwrap();
    let send = |address: &String| {
        let origin = format!("http://{address}");
        let signature = shop.inquire(&origin, &about, at).to_string();
        let query = json!({ "author": shop.author.to_string(), "at": at, "about": about, "signature": signature });
        Http::new(origin).call("/v1/account/cover", Some(&query)).unwrap()["claims"][0]["code"]
            .to_string()
    };
    let mut codes = std::thread::scope(|scope| {
        addresses.each_ref().map(|it| scope.spawn(move || send(it))).map(|it| it.join().unwrap())
    });
    codes.sort();
    assert_eq!(codes, ["\"already_paid\"", "\"paid\""]);
    let paid: Account = staff.get(&format!("/v1/accounts/{account}")).unwrap();
    assert_eq!(paid.balance_minor, FUND_MINOR);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn webhook_delivery_fails_over_to_other_gateway() {
    let (bank, receiver) = (Bank::create(), crate::receiver::Receiver::start());
    for name in NAMES {
        configure(&bank.dir(name), "webhook_networks = ['127.0.0.1/32']").unwrap();
    }
    let a = bank.start("a");
    let _made: Value = a.client().post("/v1/webhooks", &json!({ "url": receiver.url })).unwrap();
    enrol(a.client(), 1);
    let (first, _unanswered) = (receiver.next().acknowledge(), receiver.next());
    let b = bank.start("b");
    a.kill().unwrap();
    enrol(b.client(), 2);
    let feed: Value = b.client().get("/v1/events").unwrap();
    let mut got: Vec<Value> = vec![serde_json::from_slice(&first).unwrap()];
    // Delivery is at least once. A duplicate is identical to the original, including its cursor, so
    // skip it.
    while got.len() < feed["events"].as_array().unwrap().len() {
        let event = serde_json::from_slice(&receiver.next().acknowledge()).unwrap();
        got.extend(Some(event).filter(|it| !got.contains(it)));
    }
    assert_eq!(json!(got), feed["events"]);
}

/// Each gateway reads the current journal before it issues a device's grants, so concurrent
/// requests issue them once.
#[test]
#[ignore = "postgres: needs postgres"]
fn concurrent_offline_limit_requests_issue_grants_once() {
    let bank = Bank::create();
    let gateways = NAMES.map(|name| bank.start(name));
    let (first, account) = enrol(gateways[0].client(), 9);
    let path = format!("/v1/accounts/{account}/fund");
    let _funded: Value =
        gateways[1].client().post(&path, &json!({ "amount_minor": FUND_MINOR })).unwrap();
    let status: Value = gateways[0].client().get("/v1/status").unwrap();
    let second = staff::person(&status, 10).unwrap();
    let terms = json!({ "limit_minor": 0 });
    staff::grant(gateways[0].client(), &account, &(&second).into(), terms).unwrap();
    assert_ne!(first.author, second.author);
    let limit = json!({ "author": second.author.to_string(), "limit_minor": 1_000 });
    std::thread::scope(|scope| {
        for gateway in gateways.iter().cycle().take(6) {
            let limit = &limit;
            scope.spawn(move || gateway.client().post::<Value>("/v1/limits", limit).unwrap());
        }
    });
    for gateway in &gateways {
        let shown: Value = gateway.client().get(&format!("/v1/grants/{}", second.author)).unwrap();
        let grants = shown["grants"].as_array().unwrap();
        let limits: Vec<&Value> = grants.iter().map(|grant| &grant["limit_minor"]).collect();
        assert_eq!(limits, [&json!(0), &json!(500), &json!(500)]);
        assert_eq!(shown["standing"]["limit_minor"], 1_000);
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn records_signed_by_one_gateway_reach_devices_connected_to_another() {
    let bank = Bank::create();
    let a = bank.start("a");
    let lost = [1, 2, 3].map(|seed| enrol(a.client(), seed).0.author.to_string());
    let ((mut payer, _), (payee, _)) = (enrol(a.client(), 4), enrol(a.client(), 5));
    let freeze = |author: &str| {
        let _frozen: Value = a.client().post("/v1/freezes", &json!({ "author": author })).unwrap();
    };
    let device = Node::device(bank.dir("device")).unwrap();
    device.join(&bank.node("a"), 1).unwrap();
    let device = device.start(&["--reach=none"]).unwrap();
    let address = first_listening(device.client()).unwrap().to_string();
    let wait_for_freeze = |what: &str, author: &str| {
        until(what, || {
            let status: Value = device.client().get("/v1/status").unwrap();
            status["frozen"].as_array().unwrap().iter().any(|it| it == author)
        });
    };

    let proxy = Proxy::start(bank.server.dir());
    let starting = bank.begin("b", proxy.dir(), &address);
    block_on(async {
        let client = bank.server.connect().await.unwrap();
        client.batch_execute("BEGIN; LOCK TABLE snapshot").await.unwrap();
        let waits = "SELECT FROM pg_locks WHERE relation = 'snapshot'::regclass AND NOT granted";
        let waiting = async { while client.query(waits, &[]).await.unwrap().is_empty() {} };
        timeout(PATIENCE, waiting).await.expect("the other one starts");
        freeze(&lost[0]);
        client.batch_execute("COMMIT").await.unwrap();
    });
    let b = starting.finish().unwrap();
    let reach = json!({ "reach": [first_listening(b.client()).unwrap()] });
    let _taken: Value = device.client().post("/v1/reach", &reach).unwrap();
    wait_for_freeze("what was signed while it started", &lost[0]);

    freeze(&lost[1]);
    wait_for_freeze("what is signed while it runs", &lost[1]);

    // A device that relays payments gets the payer's spending grants from the payer, not from a
    // gateway, so import them here.
    let records = a.client().read("/v1/records").unwrap();
    let _imported: Value = device.client().write("/v1/import", &records).unwrap();
    proxy.block_all();
    let payment = payer.pay(Payee::from(&payee), EACH_MINOR);
    let carried = container::encode([payment.item.as_slice()]).unwrap();
    let _carried: Value = device.client().write("/v1/import", &carried).unwrap();
    until("its database is away", || readiness(&b) == 503);
    freeze(&lost[2]);
    proxy.cut_after(i64::MAX);
    wait_for_freeze("what was signed while its database was away", &lost[2]);
    until("what the mesh brought meanwhile settles", || {
        let entry = a.client().get::<Value>(&format!("/v1/entries/{}", payment.id));
        entry.is_ok_and(|entry| entry["outcome"] == "settled")
    });
}

fn copy_while_down(server: &mut Server, from: &Path, to: &Path) {
    server.kill().unwrap();
    drop(fs::remove_dir_all(to));
    assert!(
        std::process::Command::new("cp").arg("-a").args([from, to]).status().unwrap().success()
    );
    server.start_again().unwrap();
}

fn status(gateway: &Process) -> Value {
    gateway.client().get("/v1/status").unwrap_or_default()
}

#[test]
#[ignore = "postgres: needs postgres"]
fn bank_keeps_running_after_failover_loses_unacknowledged_commit() {
    let mut bank = Bank::create();
    let [data, standby] = [bank.server.dir().join("data"), bank.dir("standby")];
    let [a, b] = NAMES.map(|name| bank.start(name));
    let opened = a.client().post("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
    let Account { account, .. } = opened.unwrap();
    // From here on, every commit waits for a standby that never connects. A copy of the data
    // directory simulates that standby.
    require_standby(&bank.server, "absent");
    copy_while_down(&mut bank.server, &data, &standby);
    fs::write(standby.join("postgresql.auto.conf"), "").unwrap();
    let head = |server: &Server| count(server, "SELECT number FROM head WHERE name = 'journal'");
    let before = head(&bank.server);

    let (client, path) = (a.client().clone(), format!("/v1/accounts/{account}/fund"));
    let fund = move || client.post::<Value>(&path, &json!({ "amount_minor": 5 }));
    let mut funding = std::thread::spawn(fund.clone());
    until("an unreplicated commit is visible", || {
        if funding.is_finished() {
            funding = std::thread::spawn(fund.clone());
        }
        run(&bank.server, CANCEL);
        head(&bank.server) > before
    });
    // Cancelling a gateway's wait for the standby makes it reload the journal, and so read the
    // unreplicated commit.
    until("both gateways have read it", || count(&bank.server, BARRIERS) >= 2);
    run(&bank.server, CANCEL);
    until("both wait again", || count(&bank.server, BARRIERS) >= 2);

    copy_while_down(&mut bank.server, &standby, &data);
    for (gateway, seed) in [(&a, 11), (&b, 12)] {
        until("the gateway is back", || status(gateway)["stopped"].is_boolean());
        assert_eq!(status(gateway)["stopped"], false);
        until("it is ready", || readiness(gateway) == 200);
        enrol(gateway.client(), seed);
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn bank_halts_after_database_rollback_until_operator_resumes_it() {
    let mut bank = Bank::create();
    let [data, old] = [bank.server.dir().join("data"), bank.dir("old")];
    let [mut a, mut b] = NAMES.map(|name| bank.start(name));
    enrol(a.client(), 11);
    copy_while_down(&mut bank.server, &data, &old);
    until("both are back", || [&a, &b].into_iter().all(|it| status(it)["stopped"] == false));
    enrol(a.client(), 12);
    enrol(b.client(), 13);
    b.stop().unwrap();

    // Roll the database back, as a failover to a lagging standby would. Gateway A keeps running
    // meanwhile.
    copy_while_down(&mut bank.server, &old, &data);
    until("the bank stops", || status(&a)["stopped"] == true);
    a.stop().unwrap();
    let rebuild = ["rebuild", "--store", &url(bank.server.dir())];
    assert!(bank.node("a").run(&rebuild).is_err(), "it has nothing to take");
    let mut a = bank.start("a");
    let newer = status(&a)["newer"].clone();
    assert!(newer["detail"].as_str().unwrap().contains("the database has lost events"), "{newer}");
    assert!(a.client().post::<Value>("/v1/resume", &json!({})).is_err());
    a.client().post::<Value>("/v1/resume", &json!({ "lost": newer["number"] })).unwrap();
    a.stop().unwrap();

    // Gateway B was down when the operator accepted the loss of journal events, and must not report
    // it again, although it still holds a spending grant that those events issued.
    let reports_loss = |gateway: &Process| {
        status(gateway)["newer"].to_string().contains("the database has lost events")
    };
    let mut b = bank.start("b");
    assert_eq!((reports_loss(&b), &status(&b)["asynchronous_standbys"]), (false, &json!(false)));
    b.stop().unwrap();

    // A loss that happens while no gateway is running is detected at the next start.
    copy_while_down(&mut bank.server, &old, &data);
    assert!(reports_loss(&bank.start("a")));
}
