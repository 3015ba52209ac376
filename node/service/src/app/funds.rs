//! The spendable balance: the account and this device's offline limit are one sum, and the device
//! returns money from its limit when the account lacks it.

use super::{Batch, parse, update};
use crate::Refusal;
use crate::flow::Host;
use crate::routes::DeviceView;
use crate::wallet;
use hundi_api::Done;
use hundi_api::app::{WalletBalance, WalletError};
use hundi_api::routing::AccountFunds;
use hundi_api::wallet::Recall;
use hundi_engine::wallet::{PaymentState, PaymentView};
use hundi_engine::{Engine, ask};
use hundi_ledger::money::Amount;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Shelf;
use serde_json::{Value, json};

/// The note with the account's figures, as the bank last reported them.
const ACCOUNT: &str = "account";
/// Interval between checks of the account's balance, in milliseconds.
pub(super) const PAUSE_MS: u64 = 1_000;
/// How many pauses the link may take to bring entries to the bank. It syncs every 15 seconds.
const LINK_PAUSES: usize = 40;

/// The account at one moment, so that money in transit to or from the limit counts once.
#[derive(Clone, Copy)]
struct Snapshot {
    balance: u64,
    late_owed: u64,
    /// The part of the bank's reserve that is for this device.
    reserved: u64,
}

impl Snapshot {
    fn read(stored: &Value) -> Option<Self> {
        let minor = |field: &str| stored[field].as_u64().unwrap_or(0);
        let balance = stored["balance"].as_u64()?;
        Some(Self { balance, late_owed: minor("late_owed"), reserved: minor("reserved") })
    }

    /// Returns the funds, given what the device has left or is returning (`unspent`) and its late
    /// payments that the bank has yet to hear of.
    fn funds(self, unspent: u64, unreported: u64) -> AccountFunds {
        let (owed, mut funds) =
            (self.late_owed.saturating_add(unreported), AccountFunds::default());
        funds.balance_minor = self.balance.saturating_sub(owed);
        funds.spendable_minor =
            self.balance.saturating_add(unspent.min(self.reserved)).saturating_sub(owed);
        funds
    }
}

/// Returns the balance (`GET /v1/wallet/balance`).
pub(super) fn balance(device: &DeviceView<'_>) -> Result<WalletBalance, Refusal> {
    let stored = device.engine.notes().get(ACCOUNT).map(parse).unwrap_or_default();
    Ok(balance_with(device, &stored)?.0)
}

/// Returns the balance, and the number of entries that the device has signed.
fn balance_with(device: &DeviceView<'_>, stored: &Value) -> Result<(WalletBalance, u64), Refusal> {
    let signed = device.engine.outgoing(device.shelf);
    let total = |is_counted: &dyn Fn(&PaymentView) -> bool| {
        let counted = signed.iter().filter(|it| is_counted(it));
        counted.fold(0_u64, |sum, it| sum.saturating_add(it.sum.minor()))
    };
    let is_payment = |it: &PaymentView| it.party.is_some() && !it.is_recall;
    let returning = total(&|it| it.is_recall && is_undecided(it));
    let [known, counted, at] = match newer_news(device.engine, stored) {
        Some(news) => news.map(Some),
        None => ["spendable", "entries", "at"].map(|field| stored[field].as_u64()),
    };
    let counted = counted.unwrap_or(0);
    let since = total(&|it| is_payment(it) && u64::from(it.sequence) >= counted && !has_failed(it));

    let mut balance = WalletBalance::default();
    balance.offline = wallet::balance(device.engine, device.shelf, device.now)?;
    // After its deadline, a payment's reserve is back in the account.
    let unreported = total(&|it| is_payment(it) && is_undecided(it) && it.claim_until < device.now);
    let (left, snapshot) = (balance.offline.left_minor, Snapshot::read(stored));
    balance.online = snapshot.map(|it| it.funds(left.saturating_add(returning), unreported));
    balance.last_known_minor = known.map(|it| it.saturating_sub(since).max(left));
    balance.last_known_at = at;
    balance.owed_minor = snapshot.map_or(0, |it| it.late_owed).saturating_add(unreported);
    balance.unreported_minor = unreported;
    Ok((balance, signed.iter().map(|it| u64::from(it.sequence) + 1).max().unwrap_or(0)))
}

/// Returns the funds in the bank's last notice, the number of entries that they reflect, and their
/// time, unless the `stored` figures are newer.
fn newer_news(engine: &Engine, stored: &Value) -> Option<[u64; 3]> {
    let mail = engine.mail()?;
    let (news, at) = (mail.news.as_ref()?, u64::from(mail.news_at));
    let is_newer = stored["news_at"].as_u64() != Some(at) && stored["at"].as_u64() <= Some(at);
    is_newer.then(|| [news.funds.minor(), news.undecided_from.into(), at])
}

fn is_undecided(entry: &PaymentView) -> bool {
    matches!(entry.state, PaymentState::Signed | PaymentState::Delivered | PaymentState::Received)
}

fn has_failed(entry: &PaymentView) -> bool {
    matches!(entry.state, PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed)
        || entry.verdict.is_some_and(|it| it != PayeeVerdict::Accepted)
}

/// Fetches the account from the bank, stores its figures, and returns the bank's response.
pub(super) async fn fetch_account(
    host: &Host,
    timeout_ms: Option<u64>,
) -> Result<Value, WalletError> {
    let account = host.bank("/v1/account", json!({}), timeout_ms).await?;
    let this = account["devices"].as_array().into_iter().flatten().find(|it| it["is_this"] == true);
    let mut stored = json!({
        "balance": account["balance_minor"],
        "late_owed": account["owed_minor"].as_u64().or(account["late_owed_minor"].as_u64()),
        "reserved": this.map(|it| &it["reserved_minor"]),
    });
    update(host, move |device, batch| {
        let (balance, entries) = balance_with(device, &stored)?;
        stored["spendable"] = balance.online.map(|it| it.spendable_minor).into();
        stored["entries"] = entries.into();
        // A finer time would cost a write on every refresh.
        stored["at"] = (device.now - device.now % 3_600).into();
        stored["news_at"] = device.engine.mail().map(|it| it.news_at).into();
        batch.put(ACCOUNT.to_owned(), stored.to_string());
        Ok(())
    })
    .await?;
    Ok(account)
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
    Ok(minor.saturating_sub(account["balance_minor"].as_u64().unwrap_or(0)))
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
    let grants = engine.balance(now, shelf)?.grants;
    let recalled = grants.iter().filter(|grant| serials.iter().any(|it| *it == grant.serial.0));
    let amount = Amount::new(recalled.map(|it| it.left.minor()).sum()).ok()?;
    (!amount.is_zero()).then_some(ask::Recall { amount })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_payments_and_unreserved_money_are_not_spendable() {
        let account = Snapshot { balance: 1_000, late_owed: 300, reserved: 100 };
        for (unspent, unreported, expected) in [
            (100, 250, [450, 550]),
            (40, 0, [700, 740]),
            // A new grant has arrived since the snapshot, whose balance still includes it.
            (600, 0, [700, 800]),
            (100, 750, [0, 50]),
            (100, 9_000, [0, 0]),
        ] {
            let funds = account.funds(unspent, unreported);
            assert_eq!([funds.balance_minor, funds.spendable_minor], expected);
        }
    }
}
