//! The wallet's money rules, served below `/v1/wallet` to the page, the commands and a bank's own
//! app.
//!
//! `figures` has the balance, and `funds` moves money from the limit to the account. `lines` is the
//! device's copy of the account's payments, and `history` the one list of those and the device's
//! own. `payments` pays once by either route, and `submissions` stores each online payment before it
//! is sent. All state is in the engine's [notes](hundi_engine::notes).

mod figures;
mod funds;
mod history;
mod import;
mod lines;
mod payments;
mod submissions;

pub use funds::requested_recall;
pub use history::check_clearings;
pub(crate) use history::{find, paid_from_account, with_clearing};
pub use payments::pay_offline;

use crate::Refusal;
use crate::flow::Host;
use crate::routes::{DeviceView, Driver};
use hundi_api::app::{Refresh, RefreshPart, Refreshed, WalletError};
use hundi_api::wallet::{Withdraw, Withdrawn};
use hundi_engine::Control;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// How long a withdrawal waits for the bank, in milliseconds. A shop without a network must not stall.
const WITHDRAW_TIMEOUT_MS: u64 = 2_000;

/// Registers the routes.
pub(crate) fn routes<D: Driver>(driver: D) -> D {
    driver
        .read("/v1/wallet/balance", "Get the spendable balance", |it, ()| funds::balance(it))
        .list("/v1/wallet/payments", "List the device's and the account's payments", history::list)
        .flow("/v1/wallet/payments", "Pay a request once, offline or online", |host, body| {
            Box::pin(payments::pay(host, body))
        })
        .read("/v1/wallet/payments/{id}", "Get a payment of the device or the account", |it, ()| {
            find(it.engine, it.shelf, it.now, it.at)
        })
        .flow("/v1/wallet/refunds", "Refund an offline or online payment once", |host, body| {
            Box::pin(payments::refund(host, body))
        })
        .list("/v1/wallet/events", "List the payments that changed after a cursor", history::events)
        .flow("/v1/wallet/refresh", "Fetch the account's balance and payments", |host, body| {
            Box::pin(refresh(host, body))
        })
        .flow("/v1/wallet/receipts", "Verify and record a bank's receipt", |host, body| {
            Box::pin(lines::record_receipt(host, body))
        })
        .read("/v1/wallet/submissions", "List the unanswered online payments", |it, ()| {
            Ok(submissions::list(it.engine))
        })
        .flow("/v1/wallet/submissions", "Store and send an online payment", |host, body| {
            Box::pin(submissions::submit(host, body))
        })
        .flow("/v1/wallet/submissions/discard", "Forget an unanswered payment", |host, body| {
            Box::pin(submissions::discard(host, body))
        })
        .flow("/v1/wallet/fund-account", "Bring the account up to an amount", |host, body| {
            Box::pin(funds::fund_account(host, body))
        })
        .flow("/v1/wallet/import", "Import an earlier wallet page's state", |host, body| {
            Box::pin(import::import(host, body))
        })
}

async fn refresh(host: Host, Refresh { only, brief }: Refresh) -> Result<Refreshed, WalletError> {
    let mut refreshed = Refreshed::default();
    // The account's figures include the holds among the lines.
    if only != Some(RefreshPart::Account) {
        lines::fetch_new(&host).await?;
    }
    if only != Some(RefreshPart::Payments) {
        refreshed.account = (!brief).then_some(funds::fetch_account(&host, None).await?);
    }
    refreshed.cursor = host.read(|it| Ok(it.engine.notes().cursor().to_string())).await?;
    Ok(refreshed)
}

/// Cancels an unpaid request on the device and, if it can be reached, at the bank, which would
/// otherwise take an online payment for it.
pub(crate) async fn withdraw(host: Host, body: Withdraw) -> Result<Withdrawn, WalletError> {
    let order = crate::wallet::withdraw(&body)?;
    let withdrawn = host.execute(order, None).await?;
    if withdrawn.paid.is_none() {
        let query = json!({ "about": body.request });
        drop(host.bank("/v1/account/withdrawn", query, Some(WITHDRAW_TIMEOUT_MS)).await);
    }
    Ok(withdrawn)
}

/// Changes of the notes that are stored together.
#[derive(Default)]
struct Batch {
    writes: Vec<(String, Option<String>)>,
    /// The IDs of the payments that get an event.
    changed: Vec<String>,
}

impl Batch {
    fn put(&mut self, name: String, text: String) {
        self.writes.push((name, Some(text)));
    }

    fn delete(&mut self, name: String) {
        self.writes.push((name, None));
    }
}

/// Reads and changes the notes, with no other operation's change in between.
async fn update<T: Send + 'static>(
    host: &Host,
    change: impl FnOnce(&DeviceView<'_>, &mut Batch) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let _notes = host.lock("notes".to_owned()).await;
    let planned = host.read(|device| {
        let mut batch = Batch::default();
        change(device, &mut batch).map(|result| (result, batch))
    });
    let (result, Batch { writes, changed }) = planned.await?;
    if !writes.is_empty() {
        host.control(Control::Notes { writes, changed }).await;
    }
    Ok(result)
}

fn parse(note: &str) -> Value {
    serde_json::from_slice(note.as_bytes()).unwrap_or_default()
}

/// Decodes a note. Going through [`Value`] spares the web wallet a second deserialiser for `T`.
fn decode<T: DeserializeOwned>(note: &str) -> Option<T> {
    serde_json::from_value(parse(note)).ok()
}

fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}
