//! The account and this device's offline limit are one sum: fetches the account's figures, and
//! returns money from the limit when the account lacks it.

use super::{Batch, figures, parse, update};
use crate::Refusal;
use crate::flow::Host;
use crate::money::show;
use crate::routes::DeviceView;
use crate::wallet;
use hundi_api::Done;
use hundi_api::app::{WalletBalance, WalletError};
use hundi_api::wallet::Recall;
use hundi_engine::wallet::GrantView;
use hundi_engine::{Engine, ask};
use hundi_ledger::money::Amount;
use hundi_ledger::replica::Shelf;
use serde_json::{Value, json};

/// The note with the account's figures, as the bank last reported them.
const ACCOUNT: &str = "account";
/// Interval between checks of the account's balance, in milliseconds.
pub(super) const PAUSE_MS: u64 = 1_000;
/// How long a payment or refund waits for the account's balance, in milliseconds.
pub(super) const BALANCE_TIMEOUT_MS: u64 = 5_000;
/// How many pauses the link may take to bring entries to the bank. It syncs every 15 seconds.
const LINK_PAUSES: usize = 40;

/// Returns the balance (`GET /v1/wallet/balance`).
pub(super) fn balance(device: &DeviceView<'_>) -> Result<WalletBalance, Refusal> {
    let stored = device.engine.notes().get(ACCOUNT).map(parse).unwrap_or_default();
    figures::balance(device, &stored)
}

/// Fetches the account from the bank, stores its figures, and returns the bank's response.
pub(super) async fn fetch_account(
    host: &Host,
    timeout_ms: Option<u64>,
) -> Result<Value, WalletError> {
    let account = host.bank("/v1/account", json!({}), timeout_ms).await?;
    update(host, move |device, batch| {
        batch.put(ACCOUNT.to_owned(), figures::snapshot(device, &account)?.to_string());
        Ok(account)
    })
    .await
    .map_err(WalletError::from)
}

/// Stores an earlier page's last known balance, unless the bank has reported one since.
pub(super) fn import(engine: &Engine, batch: &mut Batch, [spendable, entries]: [u64; 2]) {
    if engine.notes().get(ACCOUNT).is_none() {
        let stored = json!({ "spendable": spendable, "entries": entries });
        batch.put(ACCOUNT.to_owned(), stored.to_string());
    }
}

async fn shortfall(host: &Host, minor: u64) -> Result<u64, WalletError> {
    let account = fetch_account(host, None).await?;
    // Whatever reaches the account first repays its advances.
    let devices = account["devices"].as_array().into_iter().flatten();
    let needed =
        devices.filter_map(|it| it["advance_minor"].as_u64()).fold(minor, u64::saturating_add);
    Ok(needed.saturating_sub(account["balance_minor"].as_u64().unwrap_or(0)))
}

/// Returns the entries that bring the account to `minor`: none if it has that much, or if the
/// device has too little. A recall pays nobody, so it is safe to repeat.
pub(super) async fn recall(host: &Host, minor: u64) -> Result<Vec<String>, WalletError> {
    let amount_minor = shortfall(host, minor).await?;
    if amount_minor == 0 {
        return Ok(Vec::new());
    }
    let recalled = host.execute(wallet::recall(&Recall { amount_minor })?, None).await;
    Ok(recalled.map(|it| it.entries).unwrap_or_default())
}

/// Refuses a refund that exceeds what a dispute has left of a sale, if the bank answers. It would be
/// rejected after the payer had seen it. `left` is what the device itself has not refunded.
pub(super) async fn check_unrefunded(
    host: &Host,
    sale: &str,
    minor: u64,
    left: u64,
) -> Result<(), WalletError> {
    if !host.is_online {
        return Ok(());
    }
    let query = json!({ "about": format!("sale={sale}") });
    let account = host.bank("/v1/account", query, Some(BALANCE_TIMEOUT_MS)).await.ok();
    let refunded = account.and_then(|it| it["refunded_minor"].as_u64()).unwrap_or(0);
    let most = left.saturating_sub(refunded);
    let currency = host.read(|it| Ok(it.engine.currency(it.shelf))).await?;
    let Some(currency) = currency.filter(|_| minor > most) else { return Ok(()) };
    let detail = format!(
        "your bank has refunded {} of this sale from your account, and {} is left to refund",
        show(refunded, currency),
        show(most, currency)
    );
    Err(Refusal::conflict(detail).because((most == 0).then_some("refunded")).into())
}

/// Refuses a refund that exceeds the owner's money, if the bank answers, and otherwise recalls what
/// the account lacks for it. The bank pays a refund from the account if the limit cannot, and
/// credits the `pending` part of the sale first.
pub(super) async fn fund_refund(host: &Host, minor: u64, pending: u64) -> Result<(), WalletError> {
    let from_limit = host.read(|it| Ok(balance(it)?.offline.can_pay_now_minor)).await?;
    if minor <= from_limit.max(pending)
        || !host.is_online
        || fetch_account(host, Some(BALANCE_TIMEOUT_MS)).await.is_err()
    {
        return Ok(());
    }
    let read = host.read(|it| Ok((balance(it)?.online, it.engine.currency(it.shelf))));
    if let (Some(funds), Some(currency)) = read.await? {
        if minor - pending > funds.spendable_minor {
            let most = show(funds.spendable_minor.saturating_add(pending), currency);
            let detail = format!("you have {most}: refund less, or add money");
            return Err(Refusal::conflict(detail).because(Some("funds")).into());
        }
        recall(host, minor - pending).await?;
    }
    Ok(())
}

/// Waits until the link has brought the account to `minor`, or has had the time to.
async fn await_balance(host: &Host, minor: u64) -> Result<(), WalletError> {
    for _ in 0..LINK_PAUSES {
        if shortfall(host, minor).await? == 0 {
            break;
        }
        host.pause(PAUSE_MS).await;
    }
    Ok(())
}

/// Recalls what the account lacks for a payment that the bank will make later, such as on approval
/// (`POST /v1/wallet/fund-account`).
pub(super) async fn fund_account(host: Host, wanted: Recall) -> Result<Done, WalletError> {
    if !recall(&host, wanted.amount_minor).await?.is_empty() {
        await_balance(&host, wanted.amount_minor).await?;
    }
    Ok(Done {})
}

/// Returns the command for a recall that the owner has requested at the bank, which lists the grants'
/// `serials` as `recall_grants` in its responses to `/v1/account/requests` until it has the money.
pub fn requested_recall(
    engine: &Engine,
    shelf: &dyn Shelf,
    now: u32,
    serials: &Value,
) -> Option<ask::Recall> {
    let serials = serials.as_array()?;
    let balance = engine.balance(now, shelf)?;
    let is_listed = |grant: &&GrantView| serials.iter().any(|it| *it == grant.serial.0);
    // What is withheld lies in the newest grants.
    let withheld = balance.grants.last().filter(is_listed).map(|_| balance.withheld);
    let recalled = balance.grants.iter().filter(is_listed).map(|it| it.left).chain(withheld);
    let amount = Amount::new(recalled.map(Amount::minor).sum()).ok()?;
    (!amount.is_zero()).then_some(ask::Recall { amount })
}
