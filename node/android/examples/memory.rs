//! Measures the node's peak resident memory while it downloads the records of 10,000 payers, each
//! with two spending grants and an unsettled payment, and again after a restart. A relay daemon
//! serves the records.
//!
//! `cargo run --profile android -p hundi-android --example memory`

use anyhow::{Context, Result, ensure};
use axum::routing::{get, post};
use axum::{Json, Router};
use data_encoding::{BASE32_NOPAD, HEXLOWER};
use hundi_android::App;
use hundi_ledger::seal::SealingSecret;
use hundi_node::daemon::{Config, Daemon};
use hundi_node::engine::ask::Publish;
use hundi_node::phone_listener::PhoneListener;
use hundi_people::{Issuer, Person, START};
use hundi_service::enrolment::Invitation;
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

const AUTHORS: u32 = 10_000;
const LIMIT_MB: u64 = 60;

fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().collect();
    if let [_, label, settings] = &args[..] {
        return measure_phone(label, settings);
    }
    let (dir, runtime) = (tempfile::tempdir()?, hundi_node::runtime::start()?);
    let origin = runtime.block_on(serve(&dir.path().join("relay")))?;
    let settings = json!({ "dir": dir.path(), "origin": origin, "listen": [], "mdns": false });
    for label in ["first sync", "restart"] {
        let mut child = std::process::Command::new(std::env::current_exe()?);
        ensure!(child.args([label, &settings.to_string()]).status()?.success(), "{label} failed");
    }
    Ok(())
}

fn measure_phone(label: &str, settings: &str) -> Result<()> {
    let (app, started) = (App::default(), Instant::now());
    let call = |path: &str, body: Value| {
        let response = app.call(&json!({ "path": path, "body": body }).to_string());
        serde_json::from_str::<Value>(&response)?.get("answer").cloned().context(response)
    };
    app.start(settings, &[1; 32]);
    call("/v1/join", json!({ "invitation": BASE32_NOPAD.encode(&Invitation::default()) }))?;
    while call("/v1/phone", Value::Null)?["carried"] != AUTHORS {
        ensure!(started.elapsed().as_secs() < 600, "{}", call("/v1/status", Value::Null)?);
        std::thread::sleep(Duration::from_millis(100));
    }
    let elapsed = started.elapsed();
    call("/app/wake", json!({}))?;
    let status = std::fs::read_to_string("/proc/self/status")?;
    let peak = status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1);
    let mb = (peak.context("no VmHWM")?.parse::<u64>()? * 1_024).div_ceil(1_000_000);
    println!("{label}: {elapsed:.1?}, peak {mb} MB, {}% of {LIMIT_MB} MB", mb * 100 / LIMIT_MB);
    Ok(())
}

/// Starts the relay with the three HTTP routes that a phone needs, and returns its origin URL.
async fn serve(store: &Path) -> Result<String> {
    let issuer = Arc::new(Issuer::new("memory"));
    let config = Config {
        network: issuer.network.clone(),
        store: store.to_owned(),
        keys: None,
        listen: Vec::new(),
        mdns: false,
        reach: None,
        bluetooth: None,
        engine: Default::default(),
        free_bytes_min: 0,
    };
    let (daemon, ..) = Daemon::start(config).await?;
    let mut items = vec![issuer.certificate(), issuer.bulletin(1, START)];
    let person = |number: u32| {
        let seed = std::array::from_fn(|at| number.to_le_bytes()[at % 4]);
        Person::of_seed(issuer.id(), SealingSecret::from_bytes(&[1; 32]).public(), seed)
    };
    let payee = person(AUTHORS);
    for mut payer in (0..AUTHORS).map(person) {
        let grant =
            |(serial, limit)| issuer.grant(payer.author, payer.sealing.public(), serial, limit);
        items.extend([(0, 0), (1, 1_000)].map(grant).map(|grant| issuer.granted(grant)));
        items.push(payer.pay(&payee, 10).item);
    }
    println!("records: {} kB", items.iter().map(Vec::len).sum::<usize>() / 1_000);
    for items in items.chunks(256) {
        daemon.command(Publish { items: items.to_vec() }).await?;
    }
    let (genesis, now_ms) = (HEXLOWER.encode(&issuer.network.encode()), u64::from(START) * 1_000);
    let bank = json!({ "bank": 1, "name": "", "genesis": genesis, "now_ms": now_ms });
    let phones = Arc::new(PhoneListener::new(daemon.clone(), 0));
    let join = async move |Json(join): Json<Value>| {
        let (author, sealing) = (join["author"].as_str()?, join["sealing_key"].as_str()?);
        let grant = issuer.granted(issuer.grant(author.parse().ok()?, sealing.parse().ok()?, 0, 0));
        daemon.command(Publish { items: vec![grant] }).await.ok()
    };
    let routes = Router::new()
        .route("/v1/bank", get(Json(bank)))
        .route(
            "/v1/join",
            post(async move |it| Json(json!({ "confirmed": join(it).await.is_some() }))),
        )
        .route("/v1/link", get(async move |upgrade| phones.carry(upgrade).unwrap_or_default()));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let origin = format!("http://{}", listener.local_addr()?);
    tokio::spawn(hundi_node::serve::serve(listener, routes, std::future::pending()));
    Ok(origin)
}
