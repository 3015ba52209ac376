//! Graceful shutdown of the real binary: it reports not ready, rejects new requests, finishes those
//! in flight and exits. A second signal stops it at once, and a slow client cannot delay it
//! indefinitely.

use crate::client::Api;
use crate::command_line::{connect, init, json, new_bank, spawn, spawn_with, unused};
use crate::gateway::{new_home, until};
use hundi_gateway::app;
use hundi_gateway_runtime::config::Config;
use hundi_kit::process::Process;
use hundi_kit::wait::wait_for;
use hundi_node::container;
use hundi_people::Person;
use rustix::process::Signal;
use serde_json::{Value, json as object};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;

/// An in-flight HTTP submission whose last byte is withheld.
struct Held {
    stream: TcpStream,
    last: u8,
}

impl Held {
    fn begin(api: &Api, items: &[Vec<u8>]) -> Self {
        let body = container::encode(items.iter().map(Vec::as_slice)).unwrap();
        let (last, first) = body.split_last().unwrap();
        let address = api.base().strip_prefix("http://").unwrap();
        let mut stream = TcpStream::connect(address).unwrap();
        let head = format!(
            "POST /v1/entries HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(head.as_bytes()).unwrap();
        stream.write_all(first).unwrap();
        until(api, "/health/detailed", |it| it["requests"] == 1);
        Self { stream, last: *last }
    }

    fn finish(mut self) -> String {
        self.stream.write_all(&[self.last]).unwrap();
        let mut answer = String::new();
        self.stream.read_to_string(&mut answer).unwrap();
        answer
    }
}

/// Starts a gateway process with a monitoring listener and one enrolled payer.
fn bank(dir: &Path) -> (Process, Api, Api, Person) {
    init(dir);
    let monitoring = unused();
    let process = spawn_with(dir, &["--monitoring", &monitoring, "--drain", "3600"], &[]);
    let api = connect(dir);
    let payer = crate::gateway::device(&api, 71);
    let opened = json(dir, &["account", "open", "Asha", "--currency", "INR"]);
    let account = opened["account"].as_str().unwrap();
    json(dir, &["account", "fund", account, "100"]);
    let (author, sealing) = (payer.author.to_string(), payer.sealing.public().to_string());
    let issue = ["grant", "issue", account, "--author", &author, "--sealing", &sealing];
    json(dir, &[&issue[..], &["--limit", "100"]].concat());
    let monitoring = Api::new(format!("http://{monitoring}"), String::new());
    (process, api, monitoring, payer)
}

/// Waits until `/ready` returns 503, and returns the response body.
fn drains(monitoring: &Api) -> Value {
    wait_for("a drain", || Some(monitoring.get("/ready")).filter(|it| it.0 == 503)).1
}

#[test]
fn sigterm_finishes_in_flight_requests_and_rejects_new_ones() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let (process, api, monitoring, mut payer) = bank(&dir);
    for api in [&api.with_token("none"), &monitoring] {
        assert_eq!(api.get("/health"), (200, object!({ "alive": true })));
        assert_eq!(api.get("/ready"), (200, object!({ "ready": true })));
    }
    assert_eq!(monitoring.get("/v1/status").0, 404, "nothing else is answered there");
    let payee = Person::new(hundi_ledger::id::NetworkId([0; 32]), payer.sealing.public(), 72);
    let made = payer.pay(&payee, 700);
    let held = Held::begin(&api, std::slice::from_ref(&made.item));

    process.signal(Signal::TERM).unwrap();
    assert_eq!(drains(&monitoring)["missing"], object!(["draining"]));
    assert_eq!(monitoring.get("/health").0, 200);
    // While draining, the API still responds but rejects new work.
    assert_eq!(api.get("/ready").1["missing"], object!(["draining"]));
    assert_eq!(api.read("/health/detailed")["phase"], "draining");
    let second = container::encode([made.item.as_slice()]).unwrap();
    for (status, problem) in [
        api.write(&second).unwrap(),
        api.post("/v1/accounts", &object!({ "name": "Binu", "currency": "INR" })),
        api.get("/v1/status"),
    ] {
        assert_eq!(status, 503, "{problem}");
        assert!(problem["detail"].as_str().unwrap().contains("try again"), "{problem}");
    }
    let refused = ureq::post(format!("{}/v1/entries", api.base()));
    let refused = refused.config().http_status_as_error(false).build().send(&second).unwrap();
    assert_eq!(refused.headers().get("retry-after").unwrap(), "1");

    // The in-flight request completes, and its payment survives a restart.
    let answer = held.finish();
    assert!(answer.starts_with("HTTP/1.1 200") && answer.contains("\"settled\""), "{answer}");
    assert_eq!(process.wait().unwrap(), Some(0));
    assert!(!dir.join("api.json").exists(), "nothing is announced any more");
    let process = spawn(&dir);
    let entry = connect(&dir).read(&format!("/v1/entries/{}", made.id));
    assert_eq!(entry["outcome"], "settled");
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[tokio::test(flavor = "multi_thread")]
async fn health_endpoint_responds_before_gateway_is_ready() {
    let (_dir, home) = new_home();
    let address = unused();
    let monitoring = Some(address.parse().unwrap());
    let application = app::build(Config { monitoring, ..Config::new(home) }).await.unwrap();
    let watching = Api::new(format!("http://{address}"), String::new());
    let ask = move || (watching.get("/health").0, watching.get("/ready"), watching);
    let (health, (status, answer), watching) = tokio::task::spawn_blocking(ask).await.unwrap();
    assert_eq!((health, status), (200, 503));
    assert_eq!(answer["missing"], object!(["caught_up"]));
    let (stop, stopped) = tokio::sync::oneshot::channel();
    let runs = tokio::spawn(application.run(async { stopped.await.unwrap() }));
    let ask = move || until(&watching, "/health", |_| watching.get("/ready").0 == 200);
    tokio::task::spawn_blocking(ask).await.unwrap();
    stop.send(()).unwrap();
    runs.await.unwrap().unwrap();
}

#[test]
fn second_signal_stops_gateway_immediately() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let (process, api, monitoring, mut payer) = bank(&dir);
    let payee = Person::new(hundi_ledger::id::NetworkId([0; 32]), payer.sealing.public(), 72);
    let held = Held::begin(&api, &[payer.pay(&payee, 700).item]);
    process.signal(Signal::INT).unwrap();
    drains(&monitoring);
    process.signal(Signal::TERM).unwrap();
    assert_eq!(
        process.wait().unwrap(),
        Some(1),
        "it did not wait for the half hour that it might have"
    );
    drop(held);
    let log = std::fs::read_to_string(dir.join("log")).unwrap();
    assert!(log.contains("second signal"), "{log}");
    assert_eq!(json(&dir, &["audit"])["ok"], true);
}

#[test]
fn stalled_request_delays_shutdown_only_until_drain_timeout() {
    let (parent, dir) = new_bank();
    // The environment variable must override the file's one-hour drain timeout.
    let file = parent.path().join("gateway.toml");
    std::fs::write(&file, "drain_s = 3600\n").unwrap();
    let config = ["--config", file.to_str().unwrap()];
    let ends = |drain_s| {
        let process = spawn_with(&dir, &config, &[("HUNDI_GATEWAY_DRAIN_S", drain_s)]);
        let held = Held::begin(&connect(&dir), &[vec![7]]);
        process.signal(Signal::TERM).unwrap();
        let ended = process.wait().unwrap();
        drop(held);
        ended
    };
    // On a busy machine the remaining shutdown steps may exceed their share of 4 s, so retry with
    // 40 s.
    let ended = ["4", "40"].into_iter().map(ends).find(|ended| *ended != Some(1));
    assert_eq!(ended, Some(Some(0)));
    let log = std::fs::read_to_string(dir.join("log")).unwrap();
    assert!(log.contains("timed out draining requests"), "{log}");
}
