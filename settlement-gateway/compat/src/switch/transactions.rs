//! Payments and refunds of the legacy payment switch API. Amounts and outcomes come from the
//! ledger; the database adds only client-supplied labels and an index for the dashboards.

mod refusals;
pub mod reviews;

use super::{CURRENCY, DASHBOARD_ROWS, Party, currency, find_account, validate_id};
use crate::client::Client;
use crate::native;
use hundi_api::customer::PaymentReviewState;
use hundi_gateway_external::external::{self, quotes};
use hundi_gateway_runtime::config::rails::BOOKS;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::external::bookings::BOOKINGS;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::{ExternalPayment, Status as ExternalStatus};
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_qr::{MerchantAccount, MerchantCode, Scheme};
use hundi_service::money::show;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Dashboard index of transactions, keyed by creation time and ID. Erased with the payer's account.
const TRANSACTIONS: Collection<Transaction> = Collection::of("switch transaction");
/// Each transaction's merchant details, under the transaction's key. Stored separately so that they
/// are erased with the merchant's account.
const MERCHANTS: Collection<Merchant> = Collection::of("switch merchant");
const LABELS_BYTES_MAX: usize = 4_096;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    #[default]
    Payment,
    Code,
    Token,
    Refund,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    Pending,
    PendingReview,
    Completed,
    Failed,
    PartiallyRefunded,
    Refunded,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Merchant {
    pub id: Option<String>,
    pub name: Option<String>,
}

/// A client's description of its transaction.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Labels {
    pub kind: Kind,
    pub user_id: Option<String>,
    #[serde(skip)]
    pub merchant: Merchant,
    pub method: Option<String>,
    pub rail: Option<String>,
    pub code: Option<String>,
    pub metadata: Value,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Transaction {
    pub id: [u8; 16],
    pub created: u64,
    pub updated: u64,
    /// Time of recording in Unix microseconds, to order transactions within the same second.
    recorded_micros: u64,
    pub status: Status,
    /// The user's account.
    pub account: String,
    /// The currency and amount that the payee receives.
    pub amount: (String, u64),
    /// The payer's currency and amount, if they were converted.
    pub converted_from: Option<(String, u64)>,
    /// The fee, in the payer's currency.
    pub fee_minor: u64,
    pub rate: Option<String>,
    /// The payee's account and the amount that it can still refund.
    refundable: Option<(String, u64)>,
    pub labels: Labels,
}

impl Transaction {
    fn key(&self) -> Vec<u8> {
        [&self.created.to_be_bytes()[..], &self.id].concat()
    }

    pub fn is_open(&self) -> bool {
        matches!(self.status, Status::Pending | Status::PendingReview)
    }

    pub fn is_paid(&self) -> bool {
        !self.is_open() && self.status != Status::Failed
    }

    fn from_external(id: [u8; 16], paid: ExternalPayment) -> Self {
        let terms = paid.terms;
        Self {
            id,
            created: paid.created,
            updated: paid.updated,
            recorded_micros: 0,
            status: match paid.status {
                ExternalStatus::Pending => Status::Pending,
                ExternalStatus::NeedsReview => Status::PendingReview,
                ExternalStatus::Succeeded => Status::Completed,
                ExternalStatus::Failed | ExternalStatus::Expired => Status::Failed,
            },
            account: terms.account,
            amount: (terms.receive_currency, terms.receive_minor),
            converted_from: terms.rate.as_ref().map(|_| (terms.currency, terms.amount_minor)),
            fee_minor: terms.fee_minor,
            rate: terms.rate,
            refundable: None,
            labels: Labels::default(),
        }
    }

    /// Adds what the payee of a converted payment or a collection has refunded, and still can.
    async fn with_refunds(self, app: &Service) -> Result<Self, Problem> {
        let credit = external::refunds::credit_of(app, self.id).await?;
        let Some(credit) = credit.filter(|_| self.is_paid()) else { return Ok(self) };
        let paid = lookup::read(app, credit).await?;
        let left = paid.amount_minor.saturating_sub(paid.returned_minor);
        let status = match paid.returned_minor {
            0 => Status::Completed,
            _ if left > 0 => Status::PartiallyRefunded,
            _ => Status::Refunded,
        };
        Ok(Self { status, refundable: Some((paid.to, left)), ..self })
    }

    /// Reads a transaction from the bank, without labels.
    async fn read(app: &Service, id: [u8; 16]) -> Result<Option<Self>, Problem> {
        let created = match external::find(app, ExternalPaymentId(id)).await? {
            Some(paid)
                if paid.actual_rail == BOOKS
                    && paid.terms.rate.is_none()
                    && paid.status == ExternalStatus::Succeeded =>
            {
                Some(paid.created)
            }
            Some(paid) => return Self::from_external(id, paid).with_refunds(app).await.map(Some),
            None => None,
        };
        let paid = match lookup::read(app, PaymentId(id)).await {
            Err(none) if none.is_not_found() => return Ok(None),
            paid => paid?,
        };
        let left = paid.amount_minor.saturating_sub(paid.returned_minor);
        let review = paid.review.map(|it| it.state);
        let is_refundable =
            review.map_or(created.is_some(), |it| it == PaymentReviewState::Released);
        Ok(Some(Self {
            id,
            created: created.unwrap_or(paid.at),
            updated: paid.at,
            recorded_micros: 0,
            status: match paid.returned_minor {
                _ if review == Some(PaymentReviewState::Held) => Status::PendingReview,
                _ if review.is_some_and(|it| it != PaymentReviewState::Released) => Status::Failed,
                0 => Status::Completed,
                _ if left > 0 => Status::PartiallyRefunded,
                _ => Status::Refunded,
            },
            account: paid.from,
            amount: (paid.currency, paid.amount_minor),
            converted_from: None,
            fee_minor: 0,
            rate: None,
            refundable: is_refundable.then_some((paid.to, left)),
            labels: Labels::default(),
        }))
    }
}

/// Reads a transaction's current state from the ledger, and refreshes its row in the dashboard
/// index. Also finds a recent refusal.
pub async fn find(app: &Service, id: [u8; 16]) -> Result<Option<Transaction>, Problem> {
    let Some(current) = Transaction::read(app, id).await? else {
        return refusals::find(app, id).await;
    };
    app.with_db(move |db| {
        let Some(stored) = TRANSACTIONS.get(db, &current.key())? else { return Ok(Some(current)) };
        let Transaction { labels, recorded_micros, account, .. } = stored.clone();
        let mut current = Transaction { labels, recorded_micros, account, ..current };
        if current != stored {
            TRANSACTIONS.replace(db, &current.key(), &stored, &current)?;
        }
        current.labels.merchant = MERCHANTS.get(db, &current.key())?.unwrap_or_default();
        Ok(Some(current))
    })
    .await
}

/// Adds a transaction to the dashboard index and the audit log. `merchant` is `None` if the payee
/// has no account at this bank.
pub(super) async fn record(
    client: &Client,
    id: [u8; 16],
    (user, merchant): (CustomerId, Option<CustomerId>),
    labels: Labels,
) -> Result<Transaction, Problem> {
    let app = &client.app;
    let new = Transaction::read(app, id).await?;
    let new = new.ok_or_else(|| Problem::internal("a posted payment is missing"))?;
    let (recorded_micros, account) = (app.clock.micros(), user.to_string());
    let new = Transaction { labels, recorded_micros, account, ..new };
    let (_, minor) = new.converted_from.as_ref().unwrap_or(&new.amount);
    client.audit(id, user, *minor).await;
    let insert = [
        TRANSACTIONS.adding(&new.key(), Some(user.0), &new)?,
        MERCHANTS.adding(&new.key(), Some(merchant.unwrap_or(user).0), &new.labels.merchant)?,
    ];
    // Only log a failure: the money has already moved, so the request must still succeed.
    if let Err(problem) = app.with_db(move |db| db.change(&insert)).await {
        tracing::error!(?problem, "failed to index a switch transaction");
    }
    Ok(new)
}

/// Lists the newest transactions first, including refused payments.
pub async fn recent(client: &Client) -> Result<Vec<Transaction>, Problem> {
    client.require(&[ApiScope::Read])?;
    let app = &client.app;
    let read = app.with_db(|db| {
        let rows = TRANSACTIONS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)?;
        let bookings = BOOKINGS.about_any(db, &Vec::from_iter(rows.iter().map(|(_, it)| it.id)))?;
        let steps = bookings.iter().filter(|it| it.kind.changes_payment()).filter_map(|it| it.step);
        let changed = Vec::from_iter(steps.map(|it| it.payment.0));
        let merchants = MERCHANTS.before(db, None, &[u8::MAX], DASHBOARD_ROWS)?;
        Ok((rows, changed, BTreeMap::from_iter(merchants)))
    });
    let (rows, changed, mut merchants) = read.await?;
    let mut all = Vec::with_capacity(rows.len());
    for (key, mut stored) in rows {
        stored.labels.merchant = merchants.remove(&key).unwrap_or_default();
        let may_differ = stored.is_open() || changed.contains(&stored.id);
        all.extend(if may_differ { find(app, stored.id).await? } else { Some(stored) });
    }
    refusals::add_recent(app, &mut all).await?;
    all.sort_by_key(|it| std::cmp::Reverse(it.recorded_micros));
    all.truncate(DASHBOARD_ROWS);
    Ok(all)
}

/// A payment from a user to a merchant.
#[derive(Debug)]
pub struct NewPayment {
    pub user: String,
    pub merchant: String,
    /// The external QR payment scheme in which `merchant` is registered, or `None` for an account
    /// at this bank.
    pub scheme: Option<Scheme>,
    /// The payer's e-wallet, which selects the cross-wallet fee.
    pub wallet: Option<String>,
    pub currency: Currency,
    pub minor: u64,
    /// Whether the client accepts that a fraud rule holds the payment for review.
    pub may_wait: bool,
    pub labels: Labels,
}

/// Builds the QR code payload that addresses a payment to a merchant in an external payment scheme.
pub(super) fn merchant_code(
    scheme: Scheme,
    merchant: &str,
    (currency, minor): (Currency, u64),
) -> Result<String, Problem> {
    let id = validate_id(merchant)?;
    let code = MerchantCode {
        accounts: vec![MerchantAccount { scheme, id: id.clone(), acquirer: None }],
        name: id,
        currency: currency.code(),
        amount_minor: Some(minor),
        ..MerchantCode::default()
    };
    hundi_qr::write(&code).map_err(Problem::input)
}

/// Makes the payment `id` through the bank's pipeline of payment plugins, unless it already exists.
pub async fn pay(client: &Client, id: [u8; 16], new: NewPayment) -> Result<Transaction, Problem> {
    client.require(&[ApiScope::PayOut])?;
    if json!((&new.labels, &new.labels.merchant)).to_string().len() > LABELS_BYTES_MAX {
        return Err(Problem::input(format!(
            "metadata and names must total less than {LABELS_BYTES_MAX} bytes"
        )));
    }
    let paid = Box::pin(pay_or_hold(client, id, &new)).await;
    if let Err(why) = &paid {
        refusals::record(client, id, new, why).await;
    }
    paid
}

async fn pay_or_hold(
    client: &Client,
    id: [u8; 16],
    new: &NewPayment,
) -> Result<Transaction, Problem> {
    let (app, mut labels) = (&client.app, new.labels.clone());
    let payer = Party::user(client, &new.user, new.currency).await?;
    let mut name = None;
    // A held payment is not an external payment, so its retry must not execute a quote.
    if !reviews::was_held(app, id, new).await? {
        match pay_by_quote(client, id, &payer, new).await {
            Err(refused) if refused.has_code(ErrorCode::CannotWait) => {
                Box::pin(reviews::hold(client, id, &payer, new, refused)).await?;
            }
            paid => name = Some(paid?.terms.to_name),
        }
    }
    if name.is_none() {
        name = Some(lookup::read(app, PaymentId(id)).await?.to_name);
        labels.metadata["review_reason"] = "risk_assessment_review_required".into();
    }
    let payee = match new.scheme {
        None => find_account(client, &new.merchant, new.currency).await?.map(|it| it.0),
        Some(_) => None,
    };
    let merchant =
        Merchant { id: Some(new.merchant.clone()), name: labels.merchant.name.take().or(name) };
    let labels = Labels { user_id: Some(new.user.clone()), merchant, ..labels };
    record(client, id, (payer.account, payee), labels).await
}

async fn pay_by_quote(
    client: &Client,
    id: [u8; 16],
    payer: &Party,
    new: &NewPayment,
) -> Result<ExternalPayment, Problem> {
    let (app, amount) = (&client.app, (new.currency, new.minor));
    let quote = async {
        let call = native::call(app, &payer.owner, None);
        let Some(scheme) = new.scheme else {
            let to = Party::merchant(client, &new.merchant, new.currency, currency(CURRENCY)?);
            let ends = [payer.account, to.await?.account];
            return Ok(json!(quotes::create_on_books(call, ends, amount).await?));
        };
        let body = json!({
            "type": "qr", "account": payer.account.to_string(), "wallet": new.wallet,
            "code": merchant_code(scheme, &new.merchant, amount)?,
        });
        native::post(call, "/v1/quotes", body).await
    };
    let paid = native::pay_quote(app, &payer.owner, id, Box::pin(quote)).await;
    // All payers of a code share its payment's ID.
    let first = match &new.labels.code {
        Some(_) => external::find(app, ExternalPaymentId(id)).await?,
        None => None,
    };
    if let Some(paid) = first.filter(|it| it.terms.account != payer.account.to_string()) {
        return Err(Problem::conflict(if paid.status == ExternalStatus::Failed {
            "this code's payment has failed: generate a new one"
        } else {
            "another user has paid this code: generate a new one"
        }));
    }
    paid
}

/// Refunds `minor` minor units of a payment, or by default all that is not yet refunded.
pub async fn refund(
    client: &Client,
    key: [u8; 16],
    original: &Transaction,
    minor: Option<u64>,
    reason: &str,
) -> Result<Transaction, Problem> {
    client.require(&[ApiScope::Refund])?;
    let Some((payee, left)) = &original.refundable else {
        let detail = if original.is_paid() {
            "Only a payment to a merchant of this bank can be refunded"
        } else {
            "Cannot refund non-completed transaction"
        };
        return Err(Problem::conflict(detail).with_code(ErrorCode::NotRefundable));
    };
    let payee: CustomerId = parse(payee, "account")?;
    let merchant = client.act_for(payee).await?;
    let merchant = merchant.ok_or_else(|| Problem::conflict("the merchant's account is closed"))?;
    let call = Call { at: PaymentId(original.id).to_string(), ..client.call(&merchant, key) };
    let body = json!({ "amount_minor": minor, "reason": reason });
    let refunded: Value = match native::post(call, "/v1/payments/{id}/refunds", body).await {
        Err(refused)
            if refused.has_code(ErrorCode::Returned) && minor.is_some_and(|it| it > *left) =>
        {
            let left = show(*left, currency(&original.amount.0)?);
            let detail = format!("Refund amount cannot exceed original amount: {left} is left");
            return Err(Problem::conflict(detail));
        }
        refunded => refunded?,
    };
    let PaymentId(id) = parse(refunded["refund"].as_str().unwrap_or_default(), "refund")?;
    let labels = Labels {
        kind: Kind::Refund,
        method: Some("refund".to_owned()),
        metadata: json!({ "refund_of": PaymentId(original.id).to_string(), "refund_reason": reason }),
        ..original.labels.clone()
    };
    let parties = (parse(&original.account, "account")?, Some(payee));
    let refund = record(client, id, parties, labels).await?;
    drop(find(&client.app, original.id).await);
    Ok(refund)
}
