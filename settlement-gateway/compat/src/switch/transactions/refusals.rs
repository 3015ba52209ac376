//! Payments that the bank refused before they reached the journal. The dashboards show them as
//! failed transactions.

use super::{Labels, Merchant, NewPayment, Status, Transaction};
use crate::client::Client;
use crate::derive_id;
use crate::switch::{DASHBOARD_ROWS, find_account};
use axum::http::StatusCode;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_types::base::error_code::ErrorCode;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Refused payments, under [`Transaction::key`]. Erased with the payer's account.
const REFUSALS: Collection<Transaction> = Collection::of("switch refusal");
/// Their merchant details, under the same key. Erased with the merchant's account.
const MERCHANTS: Collection<Merchant> = Collection::of("switch refusal merchant");
/// An empty record under the same key, whose secondary key is the refusal's ID.
const IDS: Collection<()> = Collection::of("switch refusal id");
/// One refusal in this many deletes those that are too old for a dashboard.
const PRUNE_INTERVAL: u8 = 64;

/// Returns the ID that a payment shares with its retries. All payers of a QR code use one payment
/// ID, but their attempts are distinct.
fn attempt_id(it: &Transaction) -> [u8; 16] {
    if it.labels.code.is_none() {
        return it.id;
    }
    derive_id(
        "hundi 2026 attempt to pay a switch code",
        &[&it.id[..], it.account.as_bytes()].concat(),
    )
}

/// Returns the legacy API's name for the cause, or else the error code. The message is not stored,
/// because it may name a customer.
fn reason(why: &Problem) -> Value {
    if why.has_any_code(&[ErrorCode::RefusedByRule, ErrorCode::CannotWait]) {
        return "blocked_by_risk_assessment".into();
    }
    why.to_response().code.into()
}

/// Records the refusal of the payment `id`, once however often it is retried. Ignores errors that
/// leave the outcome open.
pub(super) async fn record(client: &Client, id: [u8; 16], new: NewPayment, why: &Problem) {
    if why.is_server_error() || why.status == StatusCode::TOO_MANY_REQUESTS {
        return;
    }
    if let Err(problem) = store(client, id, new, reason(why)).await {
        tracing::warn!(?problem, "failed to record a refused switch payment");
    }
}

async fn store(
    client: &Client,
    id: [u8; 16],
    new: NewPayment,
    reason: Value,
) -> Result<(), Problem> {
    let app = &client.app;
    let payer = find_account(client, &new.user, new.currency).await.ok().flatten().map(|it| it.0);
    let payee = match new.scheme {
        None => {
            find_account(client, &new.merchant, new.currency).await.ok().flatten().map(|it| it.0)
        }
        Some(_) => payer,
    };
    // Keep what describes a party only if it has an account, whose erasure deletes it again.
    let mut metadata = if payer.is_some() { new.labels.metadata } else { Value::Null };
    metadata["failure_reason"] = reason;
    let merchant = Merchant { id: Some(new.merchant), name: new.labels.merchant.name };
    let now = app.clock.now();
    let mut refusal = Transaction {
        id,
        created: now,
        updated: now,
        recorded_micros: app.clock.micros(),
        status: Status::Failed,
        account: payer.map(|it| it.to_string()).unwrap_or_default(),
        amount: (new.currency.code(), new.minor),
        converted_from: None,
        fee_minor: 0,
        rate: None,
        refundable: None,
        labels: Labels {
            user_id: payer.and(Some(new.user)),
            merchant: Merchant::default(),
            metadata,
            ..new.labels
        },
    };
    refusal.id = attempt_id(&refusal);
    let (id, key) = (refusal.id, refusal.key());
    let mut changes = vec![
        IDS.adding(&key, Some(id), &())?,
        REFUSALS.adding(&key, payer.map(|it| it.0), &refusal)?,
    ];
    if let Some(payee) = payee {
        changes.push(MERCHANTS.adding(&key, Some(payee.0), &merchant)?);
    }
    let must_prune = random()?[0].is_multiple_of(PRUNE_INTERVAL);
    app.with_db(move |db| {
        if !IDS.ids(db, &id)?.is_empty() {
            return Ok(());
        }
        if must_prune
            && let Some((oldest, ())) =
                IDS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)?.get(DASHBOARD_ROWS - 1)
        {
            changes.extend([
                IDS.forgetting_before(oldest),
                REFUSALS.forgetting_before(oldest),
                MERCHANTS.forgetting_before(oldest),
            ]);
        }
        db.change(&changes).map(drop)
    })
    .await
}

pub(super) async fn find(app: &Service, id: [u8; 16]) -> Result<Option<Transaction>, Problem> {
    app.with_db(move |db| {
        let Some(key) = IDS.ids(db, &id)?.pop() else { return Ok(None) };
        let Some(mut refusal) = REFUSALS.get(db, &key)? else { return Ok(None) };
        refusal.labels.merchant = MERCHANTS.get(db, &key)?.unwrap_or_default();
        Ok(Some(refusal))
    })
    .await
}

/// Adds the newest refusals to `all`, except those whose retry is among them.
pub(super) async fn add_recent(app: &Service, all: &mut Vec<Transaction>) -> Result<(), Problem> {
    let read = app.with_db(|db| {
        let rows = REFUSALS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)?;
        Ok((rows, BTreeMap::from_iter(MERCHANTS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)?)))
    });
    let (rows, mut merchants) = read.await?;
    let mut seen = BTreeSet::from_iter(all.iter().map(attempt_id));
    for (key, mut refusal) in rows {
        if seen.insert(refusal.id) {
            refusal.labels.merchant = merchants.remove(&key).unwrap_or_default();
            all.push(refusal);
        }
    }
    Ok(())
}
