//! Recalls that a customer requests online: a device is asked to return its unspent reserve, and
//! is not renewed until it has.
//!
//! A recall moves no money itself. The journal releases a reserve only for the device's signed
//! entries or at the claim deadline, so a recall that a restore loses is merely cancelled.

use super::supervised;
use crate::accounts::reserves::{self, Reserve};
use crate::accounts::trial_balance::available_balance;
use crate::dto::recalls::DeviceRecall;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::collections::Collection;
use hundi_journal::account::{Account, CustomerId};
use hundi_ledger::id::{AuthorId, PublicKey};
use serde::{Deserialize, Serialize};

/// How long renewal leaves recalled money online, after the request and again after its return.
const KEEP_SECONDS: u64 = 86_400;

/// Each device's latest recall, by device key. Erased with the account.
const RECALLS: Collection<Recall> = Collection::of("device recall");

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Recall {
    device: [u8; 32],
    currency: String,
    /// The newest grant that is recalled.
    last_serial: u16,
    keep_online_minor: u64,
    created_at: u64,
    back_by: u64,
    completed_at: Option<u64>,
    is_cancelled: bool,
}

impl Recall {
    fn is_pending(&self) -> bool {
        self.completed_at.is_none() && !self.is_cancelled
    }

    fn kept_until(&self, now: u64) -> Option<u64> {
        let since = self.completed_at.unwrap_or(self.created_at);
        // A time that a wrong clock put far into the future must not block renewal until then.
        let is_kept = !self.is_cancelled && now.abs_diff(since) < KEEP_SECONDS;
        is_kept.then(|| since.saturating_add(KEEP_SECONDS))
    }
}

/// Recalls a device's reserve, replacing any earlier recall.
pub async fn create(
    app: &Service,
    key: PublicKey,
    keep_online_minor: Option<u64>,
) -> Result<DeviceRecall, Problem> {
    supervised::check_not_delegate_key(app, key).await?;
    let read = app.bank.ask(move |bank| {
        let (account, currency) = bank.authors().get(&key).map(|it| (it.customer, it.currency))?;
        let online = available_balance(bank, Account::Customer(account), currency);
        Some((account, currency, online, reserves::of_device(bank, key), bank.lent_to(&key)))
    });
    let (account, currency, online, reserved, lent) = read.await?.ok_or_else(missing)?;
    let now = app.clock.now();
    let (minor, back_by) = reserves::total(&reserved).unwrap_or((0, now));
    let recall = Recall {
        device: key.0,
        currency: currency.code(),
        last_serial: reserved.last().map_or(0, |it| it.serial),
        keep_online_minor: keep_online_minor
            .unwrap_or(online.saturating_add(minor).saturating_sub(lent.minor())),
        created_at: now,
        back_by,
        completed_at: None,
        is_cancelled: false,
    };
    app.with_db(move |db| {
        db.change(&[RECALLS.forgetting(&key.0), RECALLS.adding(&key.0, Some(account.0), &recall)?])
    })
    .await?;
    app.monitor.renewals.schedule_check(key);
    show(app, key).await
}

/// Withdraws a recall, so that renewal may use the money at once.
pub async fn cancel(app: &Service, key: PublicKey) -> Result<DeviceRecall, Problem> {
    loop {
        let (recall, _) = find(app, key).await?.ok_or_else(missing)?;
        let cancelled = Recall { is_cancelled: true, ..recall.clone() };
        if app.with_db(move |db| RECALLS.replace(db, &key.0, &recall, &cancelled)).await? {
            app.monitor.renewals.schedule_check(key);
            return show(app, key).await;
        }
    }
}

pub async fn show(app: &Service, key: PublicKey) -> Result<DeviceRecall, Problem> {
    let (recall, awaited) = find(app, key).await?.ok_or_else(missing)?;
    let total = reserves::total(&awaited);
    let lent = app.bank.ask(move |bank| bank.lent_to(&key).minor()).await?;
    Ok(DeviceRecall {
        id: AuthorId { bank: app.number, key }.to_string(),
        status: match recall.completed_at {
            Some(_) => "completed",
            None if recall.is_cancelled => "cancelled",
            None => "pending",
        },
        created_at: recall.created_at,
        offline_minor: total.map_or(0, |(minor, _)| minor.saturating_sub(lent)),
        back_by: total.map(|(_, back_by)| back_by),
        keep_online_minor: recall.keep_online_minor,
        kept_until: recall.kept_until(app.clock.now()),
        currency: recall.currency,
    })
}

/// Returns the serial numbers of the grants whose unspent money the device should return.
pub async fn requested_grants(app: &Service, key: PublicKey) -> Result<Vec<u16>, Problem> {
    let awaited = find(app, key).await?.map(|(_, awaited)| awaited).unwrap_or_default();
    // A device returns its oldest grants first, and returning credit would draw a loan.
    Ok(awaited.iter().take_while(|it| !it.is_credit).map(|it| it.serial).collect())
}

/// Returns the online balance that the account's recalls withhold from the renewal of one device:
/// everything, while that device's own recall is pending.
pub(super) async fn kept_online(
    app: &Service,
    account: CustomerId,
    key: PublicKey,
) -> Result<u64, Problem> {
    let mut kept = 0;
    for recall in app.with_db(move |db| RECALLS.about(db, &account.0)).await? {
        let (recall, _) = refresh(app, recall).await?;
        if recall.is_pending() && recall.device == key.0 {
            return Ok(u64::MAX);
        }
        if recall.kept_until(app.clock.now()).is_some() {
            kept = recall.keep_online_minor.max(kept);
        }
    }
    Ok(kept)
}

async fn find(app: &Service, key: PublicKey) -> Result<Option<(Recall, Vec<Reserve>)>, Problem> {
    match app.with_db(move |db| RECALLS.get(db, &key.0)).await? {
        Some(recall) => refresh(app, recall).await.map(Some),
        None => Ok(None),
    }
}

/// Returns a recall with the reserves that it still awaits. Marks it completed if there are none.
async fn refresh(app: &Service, recall: Recall) -> Result<(Recall, Vec<Reserve>), Problem> {
    if !recall.is_pending() {
        return Ok((recall, Vec::new()));
    }
    let key = PublicKey(recall.device);
    let mut awaited = app.bank.ask(move |bank| reserves::of_device(bank, key)).await?;
    awaited.retain(|it| it.serial <= recall.last_serial);
    if reserves::total(&awaited).is_some() {
        return Ok((recall, awaited));
    }
    let completed_at = Some(app.clock.now().min(recall.back_by));
    let completed = Recall { completed_at, ..recall.clone() };
    let stored = completed.clone();
    app.with_db(move |db| RECALLS.replace(db, &key.0, &recall, &stored)).await?;
    Ok((completed, Vec::new()))
}

fn missing() -> Problem {
    Problem::not_found("this device has no recall: request one first")
}
