//! QR codes of the legacy payment switch API: single-use requests for a fixed amount. The payment's
//! ID is derived from the code, so a code cannot be paid twice.

use super::transactions::{self, Kind, Labels, NewPayment, Status, Transaction, merchant_code};
use super::{CURRENCY, DASHBOARD_ROWS, Party, currency, validate_id};
use crate::client::Client;
use crate::derive_id;
use hundi_gateway_external::external::{self, quotes};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_ledger::money::Currency;
use hundi_qr::Scheme;
use hundi_risk::DAY;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Stored QR codes, keyed by an ID that begins with the creation time. Erased with the merchant's
/// account.
const CODES: Collection<Code> = Collection::of("switch code");
pub const LIFETIME_MAX: u64 = 30 * DAY;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Code {
    pub id: [u8; 16],
    /// The merchant's network: the e-wallet `tng` or `boost`, or `merchant` for an account at this
    /// bank.
    pub kind: String,
    pub merchant: String,
    pub currency: String,
    pub minor: u64,
    pub created: u64,
    pub expires: u64,
    pub scanned: Option<u64>,
}

fn time_prefix(at: u64) -> [u8; 5] {
    std::array::from_fn(|index| at.to_be_bytes()[3 + index])
}

impl Code {
    pub fn status(&self, now: u64) -> &'static str {
        match self.scanned {
            Some(_) => "scanned",
            None if now < self.expires => "active",
            None => "expired",
        }
    }

    /// Returns the fee for paying this QR code from the e-wallet `wallet`, or `None` if no payment
    /// provider supports that.
    pub fn fee(&self, app: &Service, wallet: &str) -> Option<u64> {
        Scheme::from_id(&self.kind).map_or(Some(0), |scheme| {
            quotes::fee(app, scheme.id(), wallet, (&self.currency, self.minor))
        })
    }
}

pub async fn create(
    client: &Client,
    kind: &str,
    merchant: &str,
    (money, minor): (Currency, u64),
    lifetime: u64,
) -> Result<Code, Problem> {
    client.require(&[ApiScope::TakePayments])?;
    let payee = match Scheme::from_id(kind) {
        Some(scheme) => merchant_code(scheme, merchant, (money, minor)).map(|_| None)?,
        None => {
            Some(Party::merchant(client, merchant, money, currency(CURRENCY)?).await?.account.0)
        }
    };
    let (created, mut id) = (client.app.clock.now(), random()?);
    id[..5].copy_from_slice(&time_prefix(created));
    let code = Code {
        id,
        kind: kind.to_owned(),
        merchant: validate_id(merchant)?,
        currency: money.code(),
        minor,
        created,
        expires: created + lifetime.min(LIFETIME_MAX),
        scanned: None,
    };
    let prune = CODES.forgetting_before(&time_prefix(created.saturating_sub(LIFETIME_MAX + DAY)));
    let insert = CODES.adding(&id, payee, &code)?;
    client.app.with_db(move |db| db.change(&[prune, insert])).await.map(|_| code)
}

pub async fn find(app: &Service, id: [u8; 16]) -> Result<Option<Code>, Problem> {
    app.with_db(move |db| CODES.get(db, &id)).await
}

/// Marks an active code as scanned. Returns `None` if it was not active.
pub async fn scan(client: &Client, code: Code) -> Result<Option<Code>, Problem> {
    client.require(&[ApiScope::PayOut])?;
    let marked = client.app.with_db_at(move |db, now| {
        let scanned = Code { scanned: Some(now), ..code.clone() };
        let is_new =
            code.status(now) == "active" && CODES.replace(db, &code.id, &code, &scanned)?;
        Ok(is_new.then_some(scanned))
    });
    marked.await
}

/// Pays a QR code from a user's e-wallet.
pub async fn route(
    client: &Client,
    code: Code,
    user: &str,
    wallet: &str,
) -> Result<(Code, Transaction), Problem> {
    let labels = Labels {
        kind: Kind::Code,
        method: Some("qr_scan".to_owned()),
        rail: Some(wallet.to_owned()),
        metadata: json!({ "qr_type": code.kind, "scanner_wallet": wallet }),
        ..Labels::default()
    };
    let new = NewPayment {
        user: user.to_owned(),
        merchant: code.merchant.clone(),
        scheme: None,
        wallet: Some(wallet.to_owned()),
        currency: currency(&code.currency)?,
        minor: code.minor,
        may_wait: false,
        labels,
    };
    pay(client, code, new).await
}

/// Pays a QR code at most once. A repeated call returns the same transaction.
pub async fn pay(
    client: &Client,
    code: Code,
    mut new: NewPayment,
) -> Result<(Code, Transaction), Problem> {
    client.require(&[ApiScope::PayOut])?;
    let (app, id) = (&client.app, derive_id("hundi 2026 payment of a switch code", &code.id));
    if app.clock.now() >= code.expires
        && external::find(app, ExternalPaymentId(id)).await?.is_none()
    {
        return Err(Problem::conflict("QR code is not valid for payment: expired"));
    }
    if (new.merchant.trim(), &new.currency.code(), new.minor)
        != (&code.merchant, &code.currency, code.minor)
    {
        return Err(Problem::conflict(
            "the merchant, amount or currency differs from the QR code's",
        ));
    }
    (new.scheme, new.labels.code) =
        (Scheme::from_id(&code.kind), Some(PaymentId(code.id).to_string()));
    let paid = transactions::pay(client, id, new).await?;
    if paid.status == Status::Failed {
        return Ok((code, paid));
    }
    Ok((scan(client, code.clone()).await.ok().flatten().unwrap_or(code), paid))
}

pub async fn recent(app: &Service) -> Result<Vec<Code>, Problem> {
    let rows = app.with_db(|db| CODES.before(db, None, &[u8::MAX], DASHBOARD_ROWS)).await?;
    Ok(rows.into_iter().map(|(_, code)| code).collect())
}
