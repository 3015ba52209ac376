//! Trace export with the `otel` feature: a trace follows a request from HTTP or the mesh to its
//! journal commit, and contains no personal data.
//!
//! `testnet/test.sh` builds and runs this test binary, together with the command-line tests, which
//! must also pass for this build.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, missing_docs, unreachable_pub, dead_code)]

mod client;
mod command_line;
mod gateway;
mod protobuf;

use axum::Router;
use axum::body::Bytes;
use axum::http::HeaderMap;
use axum::routing::post;
use command_line::{connect, init, spawn_with, unused};
use data_encoding::HEXLOWER;
use gateway::{open, until};
use hundi_node::container;
use hundi_node::daemon::{Config, Daemon};
use hundi_node::engine;
use hundi_node::engine::ask;
use protobuf::{Value, fields, numbers, parts, text};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// A name and amounts that are distinctive enough never to appear in the output by accident.
const NAME: &str = "Zubeida Quartzmoor";
const FUNDED_MINOR: u64 = 987_654_300;
const LIMIT_MINOR: u64 = 900_000_100;
const PAID_MINOR: u64 = 271_828_100;
const CARRIED_MINOR: u64 = 161_803_300;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CALLER: &str = "00f067aa0ba902b7";

/// All bytes that the mock collector has received. Concatenated protobuf messages parse as one
/// message.
type Heard = Arc<Mutex<Vec<u8>>>;

/// Starts a mock trace collector, and returns its URL and the buffer of received bytes.
async fn collect() -> (String, Heard) {
    let heard = Heard::default();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let into = Arc::clone(&heard);
    let take = async move |headers: HeaderMap, body: Bytes| {
        assert_eq!(headers["content-type"], "application/x-protobuf");
        into.lock().unwrap().extend_from_slice(&body);
    };
    let routes = Router::new().route("/v1/traces", post(take));
    tokio::spawn(async move { axum::serve(listener, routes).await });
    (address, heard)
}

/// A span decoded from a trace export.
#[derive(Debug)]
struct Span {
    trace: String,
    id: String,
    parent: String,
    name: String,
    kind: u64,
    attributes: BTreeMap<String, String>,
}

/// Decodes all spans in a trace export.
fn spans(export: &[u8]) -> Vec<Span> {
    let scopes = parts(export, 1).into_iter().flat_map(|it| parts(it, 2));
    let spans = scopes.flat_map(|it| parts(it, 2));
    let spans = spans.map(|span| {
        let hex = |number| HEXLOWER.encode(parts(span, number).first().unwrap_or(&&[][..]));
        let kind = fields(span).unwrap().into_iter().find_map(|field| match field {
            (6, Value::Number(kind)) => Some(kind),
            _ => None,
        });
        Span {
            trace: hex(1),
            id: hex(2),
            parent: hex(4),
            name: text(parts(span, 5)[0]),
            kind: kind.unwrap(),
            attributes: attributes(span, 9),
        }
    });
    spans.collect()
}

/// Decodes the key-value attributes in field `number` of a message, with integers as decimal
/// strings.
fn attributes(message: &[u8], number: u64) -> BTreeMap<String, String> {
    let pairs = parts(message, number).into_iter().map(|pair| {
        let value = fields(parts(pair, 2)[0]).unwrap().remove(0).1;
        let value = match value {
            Value::Number(number) => number.to_string(),
            Value::Bytes(bytes) => text(bytes),
        };
        (text(parts(pair, 1)[0]), value)
    });
    pairs.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn trace_follows_request_to_commit_without_personal_data() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    let (collector, heard) = collect().await;
    let process = spawn_with(&dir, &["--traces", &collector], &[]);
    let api = connect(&dir);
    let (mut payer, _) = open(&api, NAME, 71, FUNDED_MINOR, LIMIT_MINOR);
    let (payee, _) = open(&api, NAME, 72, FUNDED_MINOR, LIMIT_MINOR);

    // Submit one payment over HTTP, with the caller's trace context.
    let paid = payer.pay(&payee, PAID_MINOR);
    let body = container::encode([paid.item.as_slice()]).unwrap();
    let request = ureq::post(format!("{}/v1/entries", api.base()))
        .header("x-request-id", "trace-me-1")
        .header("traceparent", format!("00-{TRACE}-{CALLER}-01"))
        .header("tracestate", "who=Zubeida");
    assert_eq!(request.send(&body).unwrap().status(), 200);

    // Submit a second payment over the mesh.
    let status = until(&api, "/v1/status", |it| it["listen"].as_array().unwrap().len() == 1);
    let address = status["listen"][0].as_str().unwrap().parse().unwrap();
    let (carrier, _listener, task) = Daemon::start(Config {
        network: hundi_node::home::read_genesis(&dir.join("genesis")).unwrap(),
        store: parent.path().join("carrier"),
        keys: None,
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        mdns: false,
        bluetooth: None,
        reach: Some([address].into()),
        engine: engine::Config { sync_interval_ms: 200, ..engine::Config::default() },
        free_bytes_min: 0,
    })
    .await
    .unwrap();
    // The gateway sends no grants to an unknown peer, so import them directly.
    let items = container::decode(&api.download("/v1/records")).unwrap().items;
    carrier.command(ask::Publish { items }).await.unwrap();
    let carried = payer.pay(&payee, CARRIED_MINOR);
    let items = vec![carried.item.clone()];
    carrier.command(ask::Publish { items }).await.unwrap();
    until(&api, "/v1/status", |status| status["settled"] == 2);
    carrier.stop().await;
    task.await.unwrap().unwrap();
    let token = std::fs::read_to_string(dir.join("api.token")).unwrap();
    assert_eq!(process.terminate().unwrap(), Some(0));

    let export = heard.lock().unwrap().clone();
    let spans = spans(&export);
    let resource = attributes(parts(parts(&export, 1)[0], 1)[0], 1);
    assert_eq!(resource["service.name"], "hundi-gateway");
    assert_eq!(resource["service.version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(resource["hundi.bank"], "1");

    let request = spans.iter().find(|it| it.trace == TRACE && it.parent == CALLER).unwrap();
    assert_eq!((request.name.as_str(), request.kind), ("POST /v1/entries", 2));
    assert_eq!(request.attributes["id"], "trace-me-1");
    assert_eq!(request.attributes["status"], "200");
    let below = |span: &Span| -> Vec<&str> {
        let below = spans.iter().filter(|it| it.parent == span.id && it.trace == span.trace);
        below.map(|it| it.name.as_str()).collect()
    };
    assert_eq!(below(request), ["decide", "unit_of_work"]);
    let from_mesh = |span: &&Span| span.name == "mesh" && span.attributes["id"].len() == 32;
    let mut from_mesh = spans.iter().filter(from_mesh);
    assert!(from_mesh.any(|span| below(span) == ["decide", "unit_of_work"]), "{spans:#?}");
    // The bank's background work starts no traces.
    let first = |span: &&Span| span.parent.is_empty();
    let whole = |span: &Span| span.name == "mesh" || span.name.contains(" /v1/");
    assert!(spans.iter().filter(first).all(whole), "{spans:#?}");

    // The export contains both payments' IDs, but no names or amounts.
    let said = text(&export);
    assert!(said.contains(&paid.id.to_string()) && said.contains(&carried.id.to_string()));
    assert!(numbers(&export).contains(&200), "the status is a number in it");
    let sums = [FUNDED_MINOR, LIMIT_MINOR, PAID_MINOR, CARRIED_MINOR, FUNDED_MINOR - LIMIT_MINOR];
    for sum in sums {
        assert!(!numbers(&export).contains(&sum), "{sum} is a number in it");
        for shown in [sum.to_string(), format!("{}.{:02}", sum / 100, sum % 100)] {
            assert!(!said.contains(&shown), "{shown} is in it");
        }
    }
    for secret in ["Zubeida", "Quartzmoor", "tea", token.trim()] {
        assert!(!said.contains(secret), "{secret} is in it");
    }
    let sealed = &paid.item[paid.item.len() - 16..];
    assert!(!export.windows(16).any(|window| window == sealed));
    assert!(!said.contains(&HEXLOWER.encode(sealed)));
}

#[test]
fn unreachable_trace_collector_does_not_affect_gateway() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    let nobody = format!("http://{}", unused());
    let process = spawn_with(&dir, &["--traces", &nobody], &[]);
    open(&connect(&dir), NAME, 73, FUNDED_MINOR, LIMIT_MINOR);
    assert_eq!(process.terminate().unwrap(), Some(0));
    let log = std::fs::read_to_string(dir.join("log")).unwrap();
    assert_eq!(log.matches("trace export failed").count(), 1, "{log}");
}
