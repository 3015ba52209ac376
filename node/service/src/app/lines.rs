//! The device's copy of the account's payments that it has not signed or received itself, for
//! times without a network. Each line is stored as the bank lists it. The bank's notices add those
//! that the device has not fetched.

use super::{Batch, parse, submissions, text, update};
use crate::flow::Host;
use crate::receipts;
use crate::routes::DeviceView;
use hundi_api::app::{NewReceipt, RecordedReceipt, SetAside, SetAsideReason, WalletError};
use hundi_engine::Engine;
use hundi_ledger::mail::contents::Line;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;
use serde_json::{Value, json};

const PREFIX: &str = "line/";
/// The note with the time of the newest line, that of the newest clearing, and the number of lines
/// that were ever fetched.
const PROGRESS: &str = "lines";
/// Prefix of the notes that mark a receipt as recorded, with its time and amount. They outlive its
/// line.
const RECEIPT_PREFIX: &str = "receipt/";
/// The most lines that are kept, about 6 MB. Statements have the older ones.
const LINES_MAX: usize = 10_000;
/// Lines per request to the bank.
const PAGE: usize = 200;
/// How far back the list is read again after a start, in seconds. A payee may have refused what the
/// bank had paid.
pub(super) const REREAD_S: u64 = 7 * 86_400;
/// Interval at which the undecided lines are read again, in seconds.
const REREAD_INTERVAL_S: u32 = 30;
/// The same for a voucher. It can stay unredeemed for months, and every later line is read with it.
const VOUCHER_REREAD_INTERVAL_S: u32 = 900;
/// Length of the ID of a clearing. Only an older journal has one as a line.
const CLEARING_ID_LENGTH: usize = 12;
pub(super) const ENTRY_ID_LENGTH: usize = 64;
/// "saving:", which begins the ID of a transfer from or to savings.
const SAVINGS_PREFIX: &str = "736176696e673a";

pub(super) fn get(engine: &Engine, id: &str) -> Option<Value> {
    engine.notes().get(&format!("{PREFIX}{id}")).map(parse)
}

/// Returns the lines that mention `word` anywhere, which is faster than parsing all of them.
pub(super) fn mentioning(engine: &Engine, word: &str) -> Vec<Value> {
    let mut lines = fetched(engine, word);
    let since = engine.notes().get(PROGRESS).and_then(|it| parse(it)["since"].as_u64());
    // An unanswered payment is listed as a submission.
    let is_submitting = !submissions::list(engine).submissions.is_empty();
    let news = engine.mail().and_then(|it| it.news.as_ref());
    for line in news.iter().flat_map(|it| &it.lines) {
        if since <= Some(line.at.into()) && !(line.is_outgoing && is_submitting) {
            let line = mailed(line);
            let is_wanted = get(engine, id(&line)).is_none() && line.to_string().contains(word);
            lines.extend(is_wanted.then_some(line));
        }
    }
    lines
}

fn fetched(engine: &Engine, word: &str) -> Vec<Value> {
    engine.notes().below(PREFIX).filter(|it| it.contains(word)).map(parse).collect()
}

/// Converts a notice's line to the form in which the bank lists it.
fn mailed(line: &Line) -> Value {
    let mut listed = json!({});
    let words = [
        ("id", Some(line.id.to_string())),
        ("direction", Some(if line.is_outgoing { "out" } else { "in" }.to_owned())),
        ("kind", Some(line.refund_of.map_or("payment", |_| "refund").to_owned())),
        ("standing", Some("settled".to_owned())),
        ("refund_of", line.refund_of.map(|it| it.to_string())),
        ("request", line.request.map(|it| it.to_string())),
        ("other", line.other.map(|it| it.to_string())),
        ("other_name", Some(line.name.clone())),
        ("memo", Some(line.memo.clone())),
    ];
    for (field, word) in words {
        listed[field] = word.filter(|it| !it.is_empty()).into();
    }
    (listed["at"], listed["amount_minor"]) = (line.at.into(), line.amount.minor().into());
    listed
}

pub(super) fn id(line: &Value) -> &str {
    line["id"].as_str().unwrap_or_default()
}

pub(super) fn time(line: &Value) -> u64 {
    line["at"].as_u64().unwrap_or(0)
}

/// Returns how far a line is, in the words of a device's history.
pub(super) fn state(line: &Value) -> &'static str {
    match line["standing"].as_str() {
        _ if line["held_until"].is_u64() => "held",
        // The bank holds the money until its provider has paid it out.
        Some("submitted") if line["method"] == "rail" && line["direction"] == "out" => "held",
        Some("settled") => "settled",
        Some("contested") => "contested",
        Some("submitted" | "provisional" | "header_only") => "delivered",
        _ => "rejected",
    }
}

fn is_undecided(line: &Value) -> bool {
    !matches!(state(line), "settled" | "rejected") || line["payment_status"] == "pending"
}

pub(super) fn is_clearing(line: &Value) -> bool {
    id(line).len() == CLEARING_ID_LENGTH && line["voucher"].is_null()
}

/// Whether a line is a transfer from or to savings, or undoes one.
pub(super) fn is_savings(line: &Value) -> bool {
    let ids = [&line["id"], &line["refund_of"], &line["step"]["external_payment"]];
    ids.into_iter().filter_map(Value::as_str).any(|it| it.starts_with(SAVINGS_PREFIX))
}

/// Whether a line credits an offline payment from another bank, which names no payer.
pub(super) fn is_cleared(line: &Value) -> bool {
    line["direction"] == "in"
        && id(line).len() == ENTRY_ID_LENGTH
        && line["other"].is_null()
        && line["voucher"].is_null()
}

/// Whether the device has signed or received the line's entry itself.
pub(super) fn is_own(device: &DeviceView<'_>, line: &Value) -> bool {
    id(line).parse().is_ok_and(|id| device.engine.payment(&id, device.shelf).is_some())
}

/// Returns the time after which each credited payment from another bank has a line of its own, or
/// `None` if the bank's list was never read.
pub(super) fn itemised_after(engine: &Engine) -> Option<u64> {
    engine.notes().get(PROGRESS).map(|it| parse(it)["clearing"].as_u64().unwrap_or(0))
}

pub(super) fn store(batch: &mut Batch, line: &Value) {
    batch.put(format!("{PREFIX}{}", id(line)), line.to_string());
    announce(batch, line);
}

/// Adds an event for a line, and for the payment that it refunds.
fn announce(batch: &mut Batch, line: &Value) {
    batch.changed.extend([&line["id"], &line["refund_of"]].into_iter().filter_map(text));
}

/// Copies to the bank's `line` what only this device knows of a payment that it has submitted.
pub(super) fn keep_own_fields(line: &mut Value, own: &Value) {
    for field in ["key", "context", "request", "other"] {
        if own["key"].is_string() && !own[field].is_null() {
            line[field] = own[field].clone();
        }
    }
}

/// Fetches the lines that are new since the last time. Now and then, it also reads the undecided
/// ones again, and deletes those that the bank no longer lists.
pub(super) async fn fetch_new(host: &Host) -> Result<(), WalletError> {
    let _fetching = host.lock("lines".to_owned()).await;
    let reread_at = host.memory().reread_at;
    let plan = host.read(move |device| {
        let progress = device.engine.notes().get(PROGRESS).map(parse).unwrap_or_default();
        let since = progress["since"].as_u64().unwrap_or(0);
        let is_due = reread_at.is_none_or(|at| at.abs_diff(device.now) >= REREAD_INTERVAL_S);
        let known = if is_due { fetched(device.engine, "") } else { Vec::new() };
        let period = |at: u32| at / VOUCHER_REREAD_INTERVAL_S;
        let skips_vouchers = reread_at.map(period) == Some(period(device.now));
        let is_skipped = |it: &Value| skips_vouchers && it["status_reason"] == "redemption";
        let open = known.iter().filter(|it| is_undecided(it) && !is_skipped(it));
        let back = if reread_at.is_some() { 0 } else { REREAD_S };
        let from = open.map(time).fold(since.saturating_sub(back), u64::min);
        Ok((device.now, is_due, known, from))
    });
    let (now, is_due, mut known, from) = plan.await?;
    let listed = fetch(host, from, LINES_MAX, None).await?;
    let ids = SortedSet::from_iter(listed.iter().map(id));
    // A delegate's payments are on the owner's list, and a receipt can be newer than the list.
    let is_gone = |it: &Value| {
        time(it) >= from
            && !ids.contains(&id(it))
            && it["key"].is_null()
            && it["is_receipt"] != true
    };
    let gone = Vec::from_iter(known.extract_if(.., |it| is_gone(it)));
    known.order_by(time);
    known.truncate(known.len().saturating_sub(LINES_MAX));
    let (newest, clearing) =
        (listed.first().map(time), listed.iter().find(|it| is_clearing(it)).map(time));
    merge(host, listed).await?;
    update(host, move |device, batch| {
        for id in gone.iter().chain(&known).map(id) {
            batch.delete(format!("{PREFIX}{id}"));
        }
        gone.iter().for_each(|line| announce(batch, line));
        let mut progress = device.engine.notes().get(PROGRESS).map_or(json!({}), parse);
        for (field, time) in [("since", newest), ("clearing", clearing)] {
            progress[field] = progress[field].as_u64().max(time).into();
        }
        batch.put(PROGRESS.to_owned(), progress.to_string());
        Ok(())
    })
    .await?;
    let mut memory = host.memory();
    (memory.refreshed_at, memory.reread_at) =
        (Some(now), if is_due { Some(now) } else { reread_at });
    Ok(())
}

/// Fetches one page of the newest lines since the Unix time `from`.
pub(super) async fn fetch_recent(
    host: &Host,
    from: u64,
    timeout_ms: u64,
) -> Result<(), WalletError> {
    merge(host, fetch(host, from, PAGE, Some(timeout_ms)).await?).await
}

/// Returns the bank's lines since `from`, newest first.
async fn fetch(
    host: &Host,
    from: u64,
    most: usize,
    timeout_ms: Option<u64>,
) -> Result<Vec<Value>, WalletError> {
    let (mut listed, mut before) = (Vec::new(), String::new());
    for _ in 0..most.div_ceil(PAGE) {
        let query = json!({ "about": format!("from={from}&limit={PAGE}{before}") });
        let mut page = host.bank("/v1/account/payments", query, timeout_ms).await?;
        let Some(Value::Array(lines)) = page.get_mut("payments").map(Value::take) else { break };
        for mut line in lines.into_iter().filter(|it| it["id"].is_string()) {
            line["elsewhere"] = page["elsewhere"][id(&line)].clone();
            listed.push(line);
        }
        let Some(next) = page["next"].as_u64() else { break };
        before = format!("&before={next}");
    }
    Ok(listed)
}

/// Stores the bank's lines, oldest first, and ends the submissions that they answer.
async fn merge(host: &Host, mut listed: Vec<Value>) -> Result<(), WalletError> {
    while !listed.is_empty() {
        let oldest = listed.split_off(listed.len().saturating_sub(PAGE));
        update(host, move |device, batch| {
            let unanswered = submissions::list(device.engine).submissions;
            for (place, mut line) in (0..).zip(oldest.into_iter().rev()) {
                if is_own(device, &line) && !is_cleared(&line) {
                    continue;
                }
                let stored = get(device.engine, id(&line)).unwrap_or_default();
                keep_own_fields(&mut line, &stored);
                // Times are whole seconds, so the order of arrival keeps the bank's order.
                let next = device.engine.notes().cursor() + place;
                line["position"] = stored["position"].as_u64().unwrap_or(next).into();
                submissions::answer_by_line(batch, &unanswered, &mut line);
                if line != stored {
                    store(batch, &line);
                }
            }
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// Verifies a bank's receipt, and records its payment once (`POST /v1/wallet/receipts`).
pub(super) async fn record_receipt(
    host: Host,
    code: NewReceipt,
) -> Result<RecordedReceipt, WalletError> {
    let recorded = update(&host, move |device, batch| {
        let receipt = receipts::verify(device.engine, &code.text, device.now)?;
        let paid = [receipt.time, receipt.amount_minor];
        let is_replay = mark_receipt(device.engine, batch, &receipt.payment, paid);
        let is_listed = get(device.engine, &receipt.payment).is_some();
        if !is_listed && !is_replay {
            let line = json!({
                "id": receipt.payment, "at": receipt.time, "direction": "in", "kind": "payment",
                "standing": "settled", "amount_minor": receipt.amount_minor,
                "other_name": receipt.name, "request": receipt.request, "memo": code.memo,
                "is_receipt": true,
            });
            store(batch, &line);
        }
        Ok(RecordedReceipt::new(receipt, is_replay, is_listed || is_replay))
    });
    Ok(recorded.await?)
}

/// Marks a payment's receipt as recorded, and returns whether it already was.
pub(super) fn mark_receipt(
    engine: &Engine,
    batch: &mut Batch,
    payment: &str,
    [time, minor]: [u64; 2],
) -> bool {
    let name = format!("{RECEIPT_PREFIX}{payment}");
    let is_replay = engine.notes().get(&name).is_some();
    batch.put(name, format!("{time} {minor}"));
    is_replay
}

/// Returns the total of the recorded receipts that the bank has dated after `time`.
pub(super) fn scanned_after(engine: &Engine, time: u64) -> u64 {
    let amounts = engine.notes().below(RECEIPT_PREFIX).filter_map(|note| {
        let (at, minor) = note.split_once(' ')?;
        minor.parse().ok().filter(|_| at.parse().is_ok_and(|at: u64| at > time))
    });
    amounts.fold(0, u64::saturating_add)
}

/// Lists the owner's money that the bank holds for a share, an order or a review.
pub(super) fn held(engine: &Engine) -> Vec<SetAside> {
    let mut lines = fetched(engine, "\"pending\"");
    lines.retain(|it| {
        it["direction"] == "out"
            && matches!(it["status_reason"].as_str(), Some("review" | "capture" | "shares"))
    });
    Vec::from_iter(lines.iter().map(|it| SetAside {
        amount_minor: it["pending_minor"].as_u64().unwrap_or(0),
        reason: SetAsideReason::Hold,
        until: it["held_until"].as_u64(),
    }))
}
