//! Benchmark of the Bluetooth transport against plain BlueZ, on two real or virtual adapters of one
//! machine. `hundi-testnet ble` runs it in its emulated machine.
//!
//! `two_adapters goodput` measures throughput and `two_adapters floor TIMES` measures baseline
//! latency. Both print JSON. The adapters are `hci0` and `hci1` unless `HUNDI_ADAPTERS` names two
//! others, separated by a comma.

mod node;
mod plain_device;
mod raw;

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use hundi_transports::link::LinkId;
use serde_json::{Value, json};

use node::Node;

/// Number of transfers per measurement.
const ROUNDS: usize = 3;

/// Number of messages per transfer.
const MESSAGES: usize = 50;
const MESSAGE_BYTES: usize = 4_000;

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let adapters = std::env::var("HUNDI_ADAPTERS").unwrap_or_else(|_| "hci0,hci1".to_owned());
    let Some((first, second)) = adapters.split_once(',') else {
        bail!("HUNDI_ADAPTERS takes two names with a comma between them, not {adapters}");
    };
    let adapters = [first, second];
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let figures = match arguments[..] {
        ["goodput"] => goodput(adapters).await?,
        ["floor", times] => floor(adapters, times.parse().context("TIMES is a number")?).await?,
        _ => bail!("two_adapters goodput | floor TIMES"),
    };
    println!("{figures}");
    Ok(())
}

/// Measures the median throughput of 200 kB transfers from central to peripheral, over GATT and
/// L2CAP, with plain BlueZ and with the driver.
async fn goodput(adapters: [&str; 2]) -> anyhow::Result<Value> {
    let bytes = MESSAGES * MESSAGE_BYTES;
    let mut figures = serde_json::Map::new();
    for (bearer, channels) in [("gatt", false), ("l2cap", true)] {
        let raw = match channels {
            false => raw::gatt(adapters, bytes, ROUNDS).await,
            true => raw::l2cap(adapters, bytes, ROUNDS).await,
        };
        let raw = raw.with_context(|| format!("{bearer}, by BlueZ alone"))?;
        let arrived = raw.iter().map(|transfer| transfer.bytes).min();
        let raw = median(raw.iter().map(|transfer| rate(transfer.bytes, transfer.took)).collect());
        let ours = driver_throughput(adapters, channels)
            .await
            .with_context(|| format!("{bearer}, driven"))?;
        figures.insert(
            bearer.to_owned(),
            json!({
                "raw_bytes_per_s": raw, "raw_arrived_min": arrived, "bytes_per_s": ours,
                "percent": ours * 100 / raw.max(1),
            }),
        );
    }
    Ok(figures.into())
}

/// Returns the driver's median throughput from central to peripheral, in bytes per second.
async fn driver_throughput([left, right]: [&str; 2], channels: bool) -> anyhow::Result<u128> {
    let mut left = Node::start(left, channels, 1).await?;
    let mut right = Node::start(right, channels, 2).await?;
    let links = tokio::join!(left.link(), right.link());
    let ((left_link, left_is_central), (right_link, _)) = (links.0?, links.1?);
    let mut rates = Vec::new();
    for _ in 0..ROUNDS {
        let took = match left_is_central {
            true => send_all(&left, left_link, &mut right).await?,
            false => send_all(&right, right_link, &mut left).await?,
        };
        rates.push(rate(MESSAGES * MESSAGE_BYTES, took));
    }
    left.handle.close(left_link).await;
    let ends = tokio::join!(left.down(), right.down());
    ends.0?;
    ends.1?;
    tokio::join!(left.stop(), right.stop());
    Ok(median(rates))
}

/// Sends 200 kB as messages and returns the time until the last one arrives.
async fn send_all(from: &Node, link: LinkId, to: &mut Node) -> anyhow::Result<Duration> {
    let began = Instant::now();
    let handle = from.handle.clone();
    let sending = tokio::spawn(async move {
        for number in 0..MESSAGES {
            handle.send(link, message(number)).await?;
        }
        anyhow::Ok(())
    });
    for number in 0..MESSAGES {
        ensure!(to.message().await? == message(number), "message {number} is another one");
    }
    sending.await??;
    Ok(began.elapsed())
}

fn message(number: usize) -> Vec<u8> {
    (0..MESSAGE_BYTES).map(|at| (at * 31 + number) as u8).collect()
}

/// Returns the throughput in bytes per second.
fn rate(bytes: usize, took: Duration) -> u128 {
    bytes as u128 * 1_000 / took.as_millis().max(1)
}

fn median(mut values: Vec<u128>) -> u128 {
    values.sort_unstable();
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// Measures the time that plain BlueZ needs to connect to a known device and echo one value.
async fn floor(adapters: [&str; 2], times: usize) -> anyhow::Result<Value> {
    let gatt = raw::echoes(adapters, times).await.context("over GATT")?;
    let l2cap = raw::channel_echoes(adapters, times).await.context("over a channel")?;
    let ms = |took: &Duration| took.as_millis() as u64;
    let [gatt, l2cap] = [gatt, l2cap].map(|took| took.iter().map(ms).collect::<Vec<_>>());
    Ok(json!({ "gatt": gatt, "l2cap": l2cap }))
}
