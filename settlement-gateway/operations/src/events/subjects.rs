//! Endpoints for fetching objects that feed events refer to and that have no other endpoint on both
//! APIs: non-payment transactions, devices and voucher redemptions. Customers can read only those
//! whose events they receive.

use super::family::digest;
use super::feed;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_service::command::{Call, Caller, Command, find, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::parse;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::compat::TOKENS;
use hundi_gateway_storage::db::vouchers;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::events::Posting;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::refunds::PaymentStatus;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::OperationKind;
use hundi_ledger::id::AuthorId;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

pub fn commands<By: Caller>() -> Vec<Command<By>> {
    vec![
        find("/v1/transactions/{id}", "Get a transaction", transaction).scopes(&[Read]),
        read("/v1/devices/{author}", "Get a device's status", device).scopes(&[Read]),
        read("/v1/redemptions/{id}", "Get a voucher's redemption", redemption).scopes(&[Read]),
        read("/v1/family/digests/{id}", "Get a weekly digest", digest::show_announced)
            .scopes(&[Read]),
    ]
}

pub(super) fn may_read(by: &impl Caller, account: &CustomerId) -> bool {
    by.customer().is_none_or(|me| me.all_accounts().contains(account))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct TransactionQuery {
    /// The event's `sequence`. Required unless the ID has 32 digits, because other IDs recur.
    sequence: Option<u64>,
}

/// A posted transaction, such as a cash deposit or a clearing.
#[derive(Serialize, ToSchema)]
struct PostedTransaction {
    id: String,
    /// The type of its event, such as `cash.in`.
    #[serde(rename = "type")]
    kind: String,
    status: PaymentStatus,
    /// The posting time, in Unix seconds.
    created_at: u64,
    at: u64,
    /// Customers see only the postings of their own accounts.
    postings: Vec<Posting>,
}

async fn transaction<By: Caller>(
    Call { app, by, at, .. }: Call<By>,
    query: TransactionQuery,
) -> Result<PostedTransaction, Problem> {
    let missing = || {
        Problem::not_found("there is no such transaction: use its event's `url`")
            .with_code(ErrorCode::NoTransaction)
    };
    let mut event = feed::find_posting(&app, at, query.sequence).await?.ok_or_else(missing)?;
    if by.customer().is_some() {
        let is_own = |account: &String| account.parse().is_ok_and(|it| may_read(&by, &it));
        event.postings.retain(|it| it.account.as_ref().is_some_and(is_own));
    }
    if event.postings.is_empty() {
        return Err(missing());
    }
    let status = PaymentStatus::Succeeded;
    Ok(PostedTransaction {
        id: event.id,
        kind: event.kind,
        status,
        created_at: event.at,
        at: event.at,
        postings: event.postings,
    })
}

/// A device's ability to pay offline.
#[derive(Serialize, ToSchema)]
struct DeviceSummary {
    id: String,
    account: String,
    /// `active` or `frozen`.
    status: &'static str,
    /// When it joined, in Unix seconds. Null unless it joined by an invitation.
    created_at: Option<u64>,
    currency: String,
    /// The funds reserved for its offline payments, in minor units.
    offline_minor: u64,
    /// `open` or `closed`, if it has had a double-spend review.
    review: Option<&'static str>,
}

async fn device<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<DeviceSummary, Problem> {
    let id: AuthorId = parse(&at, "device")?;
    let created_at = app.with_db(move |db| db.device(&id.key)).await?.map(|it| it.joined);
    let found = app.bank.ask(move |bank| {
        let device = bank
            .authors()
            .get(&id.key)
            .filter(|it| id.bank == bank.number() && may_read(&by, &it.customer))?;
        let reserves = device.grants.keys().map(|serial| Account::Reserve(id, *serial));
        let reserved: u64 = reserves.map(|it| available_balance(bank, it, device.currency)).sum();
        Some(DeviceSummary {
            id: id.to_string(),
            account: device.customer.to_string(),
            status: if device.freeze.is_some() { "frozen" } else { "active" },
            created_at,
            currency: device.currency.code(),
            offline_minor: reserved.saturating_sub(bank.lent_to(&id.key).minor()),
            review: bank.cases().get(&id.key).map(|it| it.closed.map_or("open", |_| "closed")),
        })
    });
    found
        .await?
        .ok_or_else(|| Problem::not_found("there is no such device").with_code(ErrorCode::NoDevice))
}

/// The one payment of a voucher or an offline token.
#[derive(Serialize, ToSchema)]
struct VoucherRedemption {
    /// The voucher's number, or the token's ID.
    id: String,
    status: PaymentStatus,
    /// The payment's time, in Unix seconds.
    created_at: u64,
    at: u64,
    currency: String,
    amount_minor: u64,
    /// The account that was paid. Null if it is another customer's.
    account: Option<String>,
}

async fn redemption<By: Caller>(
    Call { app, by, at: id, .. }: Call<By>,
) -> Result<VoucherRedemption, Problem> {
    let missing =
        || Problem::not_found("there is no such redemption").with_code(ErrorCode::NoRedemption);
    let (reference, is_holder) = match id.split_once('-') {
        Some((sheet, place)) => {
            let (number, place) = sheet.parse().ok().zip(place.parse().ok()).ok_or_else(missing)?;
            let sheet =
                app.with_db(move |db| vouchers::sheet(db, number)).await?.ok_or_else(missing)?;
            (sheet.escrow().voucher(place), may_read(&by, &CustomerId(sheet.account)))
        }
        // A token's ID is random, so knowing it grants read access, even to a shop that was shown
        // the token but not paid.
        None => {
            let PaymentId(token) = parse(&id, "token")?;
            app.with_db(move |db| TOKENS.get(db, &token)).await?.ok_or_else(missing)?;
            (token, true)
        }
    };
    let (paid, at) = lookup::find_posted(&app, reference).await?.ok_or_else(missing)?;
    let OperationKind::Transfer { to, .. } = paid.kind else { return Err(missing()) };
    let account = may_read(&by, &to).then(|| to.to_string());
    if !is_holder && account.is_none() {
        return Err(missing());
    }
    let (currency, amount_minor) = (paid.currency.code(), paid.amount.minor());
    Ok(VoucherRedemption {
        id,
        status: PaymentStatus::Succeeded,
        created_at: at,
        at,
        currency,
        amount_minor,
        account,
    })
}
