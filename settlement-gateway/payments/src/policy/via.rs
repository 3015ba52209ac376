//! Labels payments that a delegate made from another customer's account, for receipts that read
//! "Paid by Asha via Ravi".

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::mandates;
use hundi_gateway_types::dto::mandates::Via;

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
