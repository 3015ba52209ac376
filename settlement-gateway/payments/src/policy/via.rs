//! Labels payments that a delegate made from another customer's account, for receipts that read
//! "Paid by Asha via Ravi".

use super::offline_review;
use crate::dto::payments::{Payment, Payments};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::{lookup, review_holds, status};
use hundi_gateway_storage::db::mandates;
use hundi_gateway_storage::db::orders;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::extended::Extended;
use hundi_gateway_types::dto::mandates::Via;
use hundi_gateway_types::dto::refunds::PaymentStatus;
use hundi_journal::account::CustomerId;
use serde::Serialize;
use utoipa::ToSchema;

/// A page of an account's sent and received payments, newest first.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Payments)]
pub struct LabelledPayments {
    account: String,
    currency: String,
    payments: Vec<LabelledPayment>,
    /// The cursor for older results, if there may be any. Pass it as `after`.
    next: Option<u64>,
}

type LabelledPayment = Extended<Payment, Labels>;

#[derive(Debug, Serialize, ToSchema)]
struct Labels {
    status: PaymentStatus,
    /// The payment's ID, the same for payer and payee. For a refund, that of the refunded payment.
    payment_id: String,
    /// For a refund, its ID, the same for both parties.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund_id: Option<String>,
    /// While the payment authorizes an order: the time at which the money returns to the payer.
    #[serde(skip_serializing_if = "Option::is_none")]
    capture_before: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    via: Option<Via>,
    /// The step, if this line reverses or reinstates an external payment, or collects its debt.
    #[serde(skip_serializing_if = "Option::is_none")]
    step: Option<StepLine>,
    /// When the payment reached the bank, in Unix seconds.
    created_at: u64,
}

/// Returns a label naming the delegate who made each payment, if any, in the order of `references`.
pub(crate) async fn find(
    app: &Service,
    references: Vec<Option<[u8; 16]>>,
) -> Result<Vec<Option<Via>>, Problem> {
    app.with_db(move |db| {
        let found = mandates::via(db, &references.iter().flatten().copied().collect::<Vec<_>>())?;
        Ok(references.iter().map(|it| found.get(it.as_ref()?).cloned()).collect())
    })
    .await
}

pub async fn label(app: &Service, page: Payments) -> Result<LabelledPayments, Problem> {
    let Payments { account, currency, payments, next } = page;
    let offline = |id: &str| id.parse().ok().map(|entry| offline_review::reference(&entry));
    let references = payments
        .iter()
        .map(|it| offline(&it.id).or(it.id.parse().ok().map(|PaymentId(id)| id)))
        .collect();
    let labels = find(app, references).await?;
    let mut labelled = Vec::with_capacity(payments.len());
    for (base, via) in payments.into_iter().zip(labels) {
        let is_transfer = base.other.is_none() && base.direction == "out" && base.kind == "payment";
        let status = match base.other_account.as_ref().and_then(|it| it.parse().ok()) {
            Some(to) if is_transfer => status::of_transfer(app, &to).await?,
            _ => status::of_standing(&base.standing),
        };
        let capture_before = capture_deadline(app, &base).await?;
        let [payment_id, movement] = shared_ids(app, &base, is_transfer).await?;
        let refund_id = (base.kind == "refund").then_some(movement);
        let (step, created_at) = (find_step(app, &base).await?, base.at);
        let extra = Labels { status, payment_id, refund_id, capture_before, via, step, created_at };
        labelled.push(Extended { base, extra });
    }
    Ok(LabelledPayments { account, currency, payments: labelled, next })
}

/// Returns the IDs that both parties use for a line's payment, and for the line itself.
async fn shared_ids(app: &Service, line: &Payment, is_payer: bool) -> Result<[String; 2], Problem> {
    let other: Option<CustomerId> = line.other_account.as_ref().and_then(|it| it.parse().ok());
    let held = match line.id.parse::<PaymentId>().ok().zip(other).filter(|_| !is_payer) {
        Some((PaymentId(id), other)) => review_holds::payer_ids(app, id, [other; 2]).await?,
        None => None,
    };
    Ok(held
        .unwrap_or_else(|| [line.refund_of.as_ref().unwrap_or(&line.id).clone(), line.id.clone()]))
}

async fn find_step(app: &Service, line: &Payment) -> Result<Option<StepLine>, Problem> {
    let other: Option<CustomerId> = line.other_account.as_ref().and_then(|it| it.parse().ok());
    let Some((PaymentId(id), other)) = line.id.parse::<PaymentId>().ok().zip(other) else {
        return Ok(None);
    };
    lookup::find_step(app, id, [other; 2]).await
}

async fn capture_deadline(app: &Service, payment: &Payment) -> Result<Option<u64>, Problem> {
    let escrow =
        payment.held_until.and(payment.other_account.as_ref()).and_then(|it| it.parse().ok());
    let Some(CustomerId(escrow)) = escrow else { return Ok(None) };
    let attempt = app.with_db(move |db| orders::attempt(db, &escrow)).await?;
    Ok(attempt.filter(|it| !it.payment.needs_review).and(payment.held_until))
}
