//! Labels delegated payments in responses, for receipts that read "Paid by Asha via Ravi".

use super::offline_review;
use crate::base::payment_id::PaymentId;
use crate::dto::mandates::Via;
use crate::dto::payments::{Payment, Payments};
use crate::service::Service;
use crate::service::error::Problem;
use crate::storage::db::mandates::{self, Id};
use serde::Serialize;
use utoipa::ToSchema;

/// A page of an account's sent and received payments, newest first.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Payments)]
pub(crate) struct LabelledPayments {
    account: String,
    currency: String,
    /// A delegated payment also has `via`, with `delegation`, `owner_name` and `delegate_name`.
    #[schema(value_type = Vec<Payment>)]
    payments: Vec<LabelledPayment>,
    /// The cursor for older results, if there may be any. Pass it as `before`.
    next: Option<u64>,
}

/// A payment or refund, with the delegate who made it.
#[derive(Debug, Serialize)]
struct LabelledPayment {
    #[serde(flatten)]
    payment: Payment,
    #[serde(skip_serializing_if = "Option::is_none")]
    via: Option<Via>,
}

/// Returns the label of each payment, in the order of `references`.
pub(crate) async fn find(
    app: &Service,
    references: Vec<Option<Id>>,
) -> Result<Vec<Option<Via>>, Problem> {
    app.with_db(move |db| {
        let found = mandates::via(db, &references.iter().flatten().copied().collect::<Vec<_>>())?;
        Ok(references.iter().map(|it| found.get(it.as_ref()?).cloned()).collect())
    })
    .await
}

pub(crate) async fn label(app: &Service, page: Payments) -> Result<LabelledPayments, Problem> {
    let Payments { account, currency, payments, next } = page;
    let offline = |id: &str| id.parse().ok().map(|entry| offline_review::reference(&entry));
    let references = payments
        .iter()
        .map(|it| offline(&it.id).or(it.id.parse().ok().map(|PaymentId(id)| id)))
        .collect();
    let labels = find(app, references).await?;
    let payments = payments
        .into_iter()
        .zip(labels)
        .map(|(payment, via)| LabelledPayment { payment, via })
        .collect();
    Ok(LabelledPayments { account, currency, payments, next })
}
