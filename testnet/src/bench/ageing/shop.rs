//! Times a shop's daemon from its start until it has listed its balance and latest payments. The old
//! shop's sales are copies of one real sale, stored as earlier releases did.

use super::await_start;
use crate::town::process::first_listening;
use crate::town::progress::Progress;
use anyhow::{Context, Result, ensure};
use hundi_engine::limits::CHANGES_MAX;
use hundi_kit::wait::poll_until;
use hundi_kit::{Node, staff};
use hundi_ledger::codec;
use hundi_node::store::{Store, StoreOptions, Write};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Instant;

const STARTS: usize = 15;
/// Sales per page of the archive. Two pages stay in memory.
const PAGE_SALES: u32 = 80;
const RECENT: &str = "/v1/wallet/payments?archive=0";

/// Returns the figures with one sale, and with `sales` more.
pub(super) fn run(sales: u32, progress: &Progress) -> Result<[Value; 2]> {
    progress.say(&format!("a shop with {sales} sales"));
    let dir = tempfile::tempdir()?;
    let shop = sell_once(dir.path())?;
    let young = measure(&shop, 1)?;
    copy_sale(&shop.dir.join("store"), sales)?;
    let mut converting = shop.start(&["--reach=none"])?;
    poll_until("the shop has archived its sales", || {
        let page: Value = converting.client().patient().get("/v1/wallet/payments?archive=1")?;
        Ok(page["archive_pages"].as_u64() >= Some((sales / PAGE_SALES).saturating_sub(2).into()))
    })?;
    let all: Value = converting.client().patient().get("/v1/wallet/payments")?;
    ensure!(
        all["payments"].as_array().map(Vec::len) == Some(sales as usize + 1),
        "sales are missing"
    );
    converting.stop()?;
    Ok([young, measure(&shop, sales + 1)?])
}

fn sell_once(dir: &Path) -> Result<Node> {
    let bank = Node::gateway(dir.join("bank"))?.init_bank("Bank", &[])?;
    let gateway = bank.start(&[])?;
    let reach = format!("--reach={}", first_listening(gateway.client())?);
    let join = |name: &str| {
        let node = Node::device(dir.join(name))?;
        let account = staff::open_account(gateway.client(), name, 500_000)?;
        staff::set_limit(
            gateway.client(),
            &account,
            &node.init_device(&bank, 1)?,
            json!({ "limit_minor": 100_000 }),
        )?;
        let daemon = node.start(&[&reach])?;
        poll_until("the device has a limit", || {
            Ok(daemon.client().get::<Value>("/v1/balance")?["left_minor"] == 100_000)
        })?;
        anyhow::Ok((node, daemon))
    };
    let ((_, payer), (shop, mut till)) = (join("payer")?, join("shop")?);
    let request: Value = till.client().post("/v1/requests", &json!({ "amount_minor": 100 }))?;
    payer.client().post::<Value>("/v1/payments", &json!({ "uri": request["uri"] }))?;
    poll_until("the sale has settled", || {
        Ok(till.client().get::<Value>(RECENT)?["payments"][0]["state"] == "settled")
    })?;
    till.stop().map(|()| shop)
}

/// Adds ended copies of the store's one sale, and fills the log of changes.
fn copy_sale(dir: &Path, count: u32) -> Result<()> {
    let (store, _) =
        Store::open(dir, StoreOptions { segment_bytes: 4 << 20, ..StoreOptions::default() })?;
    let sale = store.values(b"state")?.into_iter().find(|(key, _)| key.starts_with(b"entry/"));
    let (_, sale) = sale.context("the shop has stored no sale")?;
    let put = |key: [&[u8]; 2], value| Write::Put {
        subject: b"state".to_vec(),
        key: key.concat(),
        value,
    };
    let mut writes = Vec::new();
    for number in 0..u64::from(count) {
        // A record begins with its id, and ends with the flag `ended`.
        let id = blake3::hash(&number.to_le_bytes());
        writes.push(put(
            [b"entry/", id.as_bytes()],
            [id.as_bytes(), &sale[32..sale.len() - 1], &[1]].concat(),
        ));
        if number < CHANGES_MAX as u64 && number % 16 == 1 {
            writes.push(put(
                [b"author/notes/change/", &number.to_be_bytes()],
                codec::encode(&(number, vec![id.to_string(); 16].join("\n"))),
            ));
        }
    }
    Ok(writes.chunks(2_000).try_for_each(|part| store.commit(part))?)
}

fn measure(shop: &Node, sales: u32) -> Result<Value> {
    let mut starts = Vec::new();
    for _ in 0..STARTS {
        let begun = Instant::now();
        let mut daemon = await_start(shop, &["--reach=none"], RECENT)?;
        daemon.client().read("/v1/wallet/balance")?;
        starts.push((begun.elapsed(), daemon.resident_kb()?));
        daemon.stop()?;
    }
    starts.sort_unstable();
    let (time, memory_kb) = starts[STARTS / 2];
    Ok(json!({ "sales": sales, "open_us": time.as_micros(), "memory_kb": memory_kb }))
}
