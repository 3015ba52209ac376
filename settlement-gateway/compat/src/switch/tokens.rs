//! Offline payment tokens of the legacy payment switch API. Each is implemented as a prepaid
//! voucher, whose short code is the token's secret and is not stored.

use super::transactions::{self, Kind, Labels, Merchant, Transaction};
use super::{DASHBOARD_ROWS, Party, currency};
use crate::client::Client;
use crate::native;
use hundi_gateway_commerce::vouchers::{redeem as redemption, void};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::replay;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::{Service, audit_log, random};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::vouchers;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::vouchers::{RedeemedVoucher, Sheet as SheetResponse};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, EscrowId};
use hundi_ledger::money::Currency;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Stored offline tokens, keyed by creation time and voucher batch number. Erased with the user's
/// account.
const TOKENS: Collection<Token> = Collection::of("switch token");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    pub reference: [u8; 16],
    pub sheet: u32,
    pub user: String,
    pub currency: String,
    pub minor: u64,
    pub created: u64,
    pub expires: u64,
    pub redeemed: Option<u64>,
}

fn key(created: u64, sheet: u32) -> Vec<u8> {
    [&created.to_be_bytes()[..], &sheet.to_be_bytes()].concat()
}

/// Issues an offline token and moves its amount into escrow. Returns the token and its secret.
pub async fn create(
    client: &Client,
    reference: [u8; 16],
    user: &str,
    (money, minor): (Currency, u64),
    lifetime: Option<u64>,
) -> Result<(Token, String), Problem> {
    client.require(&[ApiScope::PayOut])?;
    let Party { owner, account, currency } = Party::user(client, user, money).await?;
    if currency != money {
        return Err(Problem::conflict(format!("the user has no {money} account: use {currency}")));
    }
    let body = json!({ "from": account.to_string(), "amount_minor": minor, "expires_s": lifetime });
    let mut sheet: SheetResponse =
        native::post(client.call(&owner, reference), "/v1/vouchers", body).await?;
    client.audit(reference, account, minor).await;
    let secret = sheet.vouchers.pop().and_then(|it| it.short_code);
    let secret = secret.ok_or_else(|| Problem::conflict("this token is no longer active"))?;
    let token = Token {
        reference,
        sheet: sheet.sheet,
        user: user.to_owned(),
        currency: sheet.currency,
        minor,
        created: sheet.at,
        expires: sheet.until,
        redeemed: None,
    };
    let id = key(token.created, token.sheet);
    let issued = find_sheet(&client.app, token.sheet).await?;
    let stored = client.app.with_db_at(move |db, now| {
        vouchers::mark_printed(db, &issued, now)?;
        TOKENS.add(db, &id, Some(account.0), token)
    });
    Ok((stored.await?, secret.replace('-', "")))
}

async fn find_sheet(app: &Service, number: u32) -> Result<vouchers::Sheet, Problem> {
    let found = app.with_db(move |db| vouchers::sheet(db, number)).await?;
    found.ok_or_else(no_token)
}

fn no_token() -> Problem {
    Problem::not_found("there is no such token").with_code(ErrorCode::NoVoucher)
}

/// Cancels a user's offline token and refunds its amount. Only a short code of it is known, which no
/// shop can accept offline. The user's other vouchers are out of reach.
pub async fn cancel(client: &Client, number: u32, user: &str) -> Result<(), Problem> {
    client.require(MANAGE_FUNDS)?;
    let sheet = find_sheet(&client.app, number).await?;
    let user = Party::user(client, user, currency(&sheet.currency)?).await?;
    let id = key(sheet.made, number);
    let is_token = client.app.with_db(move |db| TOKENS.get(db, &id)).await?.is_some();
    if !is_token || user.account.0 != sheet.account {
        return Err(no_token());
    }
    if lookup::find_posted(&client.app, sheet.escrow().voucher(1)).await?.is_some() {
        return Err(Problem::conflict("this token was redeemed").with_code(ErrorCode::VoucherTaken));
    }
    let (entry, path) = (random()?, format!("/v1/vouchers/{number}/stop"));
    void(&client.app, sheet, Actor::Staff(Some(entry))).await?;
    let (entry, fields) = ((entry, String::new()), json!({}));
    audit_log::record_completed(&client.app, entry, &path, &fields, client.reason()).await
}

/// Returns the voucher sheet of a token that can be redeemed now, or else the error that redeeming
/// it would get.
pub async fn validate(
    client: &Client,
    (number, secret): (u32, &str),
) -> Result<vouchers::Sheet, Problem> {
    client.require(&[ApiScope::TakePayments])?;
    find_sheet(&client.app, number).await?;
    // Count wrong secrets per token: one API key serves all merchants, and must not be locked out.
    redemption::check(&client.app, secret, format!("token:{number}")).await
}

/// Redeems an offline token, paying its amount to a merchant.
pub async fn redeem(
    client: &Client,
    (number, secret): (u32, &str),
    merchant: &str,
) -> Result<Transaction, Problem> {
    client.require(&[ApiScope::TakePayments])?;
    let app = &client.app;
    let money = currency(&find_sheet(app, number).await?.currency)?;
    let payee = Party::merchant(client, merchant, money, money).await?;
    let body = json!({ "code": secret, "account": payee.account.to_string() });
    let keyed = client.keyed(&body)?;
    let take = native::run(client.call(&payee.owner, random()?), "/v1/vouchers/take", Some(body));
    let taken: RedeemedVoucher = native::decode(&match keyed {
        Some(keyed) => replay::once(Arc::clone(app), keyed, Box::pin(take)).await?,
        None => take.await?,
    })?;
    // Use the number of the voucher that was actually redeemed: the secret selects it, whatever
    // `number` the client sent.
    let parts = taken.number.split_once('-');
    let parts = parts.and_then(|(sheet, place)| sheet.parse().ok().zip(place.parse().ok()));
    let (number, place) = parts.ok_or_else(|| Problem::internal("malformed voucher number"))?;
    let sheet = find_sheet(app, number).await?;
    let id = key(sheet.made, number);
    let marked = app.with_db_at(move |db, now| {
        let Some(token) = TOKENS.get(db, &id)? else { return Ok(None) };
        let redeemed = Token { redeemed: token.redeemed.or(Some(now)), ..token.clone() };
        TOKENS.replace(db, &id, &token, &redeemed).map(|_| Some(token.user))
    });
    let labels = Labels {
        kind: Kind::Token,
        user_id: marked.await.ok().flatten(),
        merchant: Merchant { id: Some(merchant.to_owned()), name: None },
        method: Some("offline_token".to_owned()),
        rail: Some("offline".to_owned()),
        ..Labels::default()
    };
    let parties = (CustomerId(sheet.account), Some(payee.account));
    transactions::record(client, sheet.escrow().voucher(place), parties, labels).await
}

/// Lists the newest tokens first, each with its status.
pub async fn recent(client: &Client) -> Result<Vec<(Token, &'static str)>, Problem> {
    client.require(&[ApiScope::Read])?;
    let (app, now) = (&client.app, client.app.clock.now());
    let rows = app.with_db(|db| TOKENS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)).await?;
    let ids = Vec::from_iter(rows.iter().map(|(_, it)| EscrowId::new(&it.reference, 0)));
    let held = app
        .bank
        .ask(move |bank| Vec::from_iter(ids.iter().map(|it| bank.open_holds().contains_key(it))));
    let mut all = Vec::with_capacity(rows.len());
    for ((_, token), is_held) in rows.into_iter().zip(held.await?) {
        // Check the ledger too: the token may have been redeemed or cancelled through the bank's
        // native API.
        let payment = EscrowId::new(&token.reference, 0).voucher(1);
        let is_paid = token.redeemed.is_some()
            || !is_held && lookup::find_posted(app, payment).await?.is_some();
        let status = match (is_paid, is_held) {
            (true, _) => "redeemed",
            _ if now >= token.expires => "expired",
            (_, true) => "active",
            (_, false) => "cancelled",
        };
        all.push((token, status));
    }
    Ok(all)
}
