//! Single-use aliases. The payment's reference is derived from the alias, and the journal posts each
//! reference once. Paying the alias and using it up are therefore one atomic step.

use crate::payments::execute::transfer;
use hundi_api::customer::Payment;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_storage::db::aliases::{PAYMENT_KEYS, Terms};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::dto::aliases::AliasScope;

/// Returns the reference of the alias's only payment, or `None` if the alias is reusable.
pub(crate) fn reference(terms: &Terms) -> Option<[u8; 16]> {
    let hash = blake3::derive_key("hundi 2026 payment by alias", &terms.id.0);
    (terms.scope == AliasScope::Once).then(|| std::array::from_fn(|at| hash[at]))
}

pub(super) async fn is_used(app: &Service, terms: &Terms) -> Result<bool, Problem> {
    let Some(reference) = reference(terms) else { return Ok(false) };
    Ok(lookup::find_posted(app, reference).await?.is_some())
}

pub(super) fn used() -> Problem {
    Problem::conflict("this alias was for one payment, which has been made: ask for a new one")
        .with_code(ErrorCode::AliasUsed)
}

/// Fails for a single-use alias. Call it in flows that would not mark the alias as used.
pub fn require_reusable(terms: &Terms) -> Result<(), Problem> {
    if terms.scope != AliasScope::Once {
        return Ok(());
    }
    let detail = "this alias is for one direct payment: pay it, or ask for a reusable alias";
    Err(Problem::conflict(detail).with_code(ErrorCode::AliasOnce))
}

/// Pays a single-use alias. First stores the idempotency key with the payment's reference, so that
/// [`is_retry`] can tell a retry from a second payment of the same amount.
pub(crate) async fn pay(
    app: &Service,
    me: &Customer,
    key: OperationId,
    paid: &Transfer,
) -> Result<Payment, Problem> {
    let reference = paid.id.0;
    let bound = app.with_db(move |db| PAYMENT_KEYS.add(db, &key.0, Some(reference), reference));
    if bound.await? != reference {
        return Err(keyed::used("a payment to another alias"));
    }
    match transfer(app, me, paid).await {
        Err(refused) if !refused.is_server_error() => {
            app.with_db(move |db| PAYMENT_KEYS.forget(db, &key.0)).await?;
            Err(if refused.has_code(ErrorCode::KeyUsed) { used() } else { refused })
        }
        done => done,
    }
}

/// Whether the idempotency `key` may be the one that made the payment `reference`. Also true if a
/// restore from backup has lost the stored keys.
pub(crate) async fn is_retry(
    app: &Service,
    key: OperationId,
    reference: [u8; 16],
) -> Result<bool, Problem> {
    let keys = app.with_db(move |db| PAYMENT_KEYS.ids(db, &reference)).await?;
    Ok(keys.is_empty() || keys.contains(&key.0.to_vec()))
}
