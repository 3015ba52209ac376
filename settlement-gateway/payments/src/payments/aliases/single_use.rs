//! Single-use aliases. The payment's reference is derived from the alias, and the journal posts each
//! reference once. Paying the alias and using it up are therefore one atomic step.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_storage::db::aliases::Terms;
use hundi_gateway_types::base::error_code::ErrorCode;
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

pub(crate) fn used() -> Problem {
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
