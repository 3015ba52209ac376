//! Converts spending policy violations to API errors, with parameters from which a client can build
//! its own message.

use super::changes;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::mandate_log::{Change, Spend};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate};
use hundi_gateway_types::base::policy::Refusal;
use hundi_gateway_types::dto::mandates::SpendingPolicy;
use hundi_service::money::{parse_currency, show};
use serde_json::json;

/// Whether the account owner or guardian can override this policy violation for one payment.
pub(super) fn is_waivable(refusal: Refusal, kind: Kind) -> bool {
    use Refusal::*;
    match refusal {
        PaymentCap { .. } | DayCap { .. } => true,
        PayeeDenied | CategoryDenied(_) | PayeeNotAllowed | Area { .. } | Hours => {
            kind == Kind::Minor
        }
        Inactive | Suspended | Currency | Bearer | AgeRestricted => false,
    }
}

/// Logs a payment that a spending policy rejected, and notifies both parties. Rate-limited.
pub(crate) async fn log(
    app: &Service,
    mandate: &Mandate,
    spend: Spend,
    refusal: Refusal,
) -> Result<(), Problem> {
    let limiter_key = format!("{} {}", refusal.code(), mandate.id);
    if !mandate.is_in_force() || !app.cache.may_record_refusal(&limiter_key) {
        return Ok(());
    }
    changes::record(app, mandate, Change::Refused(spend, refusal.code().to_string())).await
}

/// Builds the API error for a spending policy violation. `can_ask` says whether the payer can
/// request an approval.
pub(crate) async fn explain(
    app: &Service,
    mandate: &Mandate,
    refusal: Refusal,
    can_ask: bool,
) -> Result<Problem, Problem> {
    let supervisor = mandate.supervisor;
    let name = app.with_db(move |db| mandates::party(db, supervisor)).await?.name;
    let currency = parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let policy = SpendingPolicy::from(&mandate.policy);
    let plain = |cause: &str| (cause.to_owned(), json!({}));
    let (cause, mut params) = match refusal {
        Refusal::Inactive => plain("this delegation is not active"),
        Refusal::Suspended => plain("your payments are suspended"),
        Refusal::Currency => plain(&format!("you can only pay in {currency}")),
        Refusal::Bearer => plain("you cannot create vouchers, because they can be spent anywhere"),
        Refusal::AgeRestricted => plain("this shop is for adults only"),
        Refusal::PayeeDenied => plain("this payee is blocked"),
        Refusal::CategoryDenied(category) => (
            format!("shops of the category {category} are blocked"),
            json!({ "category": category.to_string() }),
        ),
        Refusal::PayeeNotAllowed => (
            "this payee is not among those that you may pay".to_owned(),
            json!({ "allow_categories": policy.allow_categories }),
        ),
        Refusal::Area { radius_km } => (
            "this payee is not registered in your allowed area".to_owned(),
            json!({ "radius_km": radius_km }),
        ),
        Refusal::Hours => {
            ("it is outside your allowed hours".to_owned(), json!({ "hours": policy.hours }))
        }
        Refusal::PaymentCap { limit_minor } => (
            format!("your limit is {} per payment", show(limit_minor, currency)),
            json!({ "limit_minor": limit_minor }),
        ),
        Refusal::DayCap { limit_minor, left_minor } => (
            format!("only {} of your daily limit is left", show(left_minor, currency)),
            json!({ "limit_minor": limit_minor, "left_minor": left_minor }),
        ),
    };
    params["mandate"] = json!(mandate.id.to_string());
    params["kind"] = json!(mandate.kind);
    params["supervisor_name"] = json!(name);
    params["currency"] = json!(mandate.currency);
    params["can_ask"] = json!(can_ask);
    Ok(Problem::forbidden(format!("{cause}: ask {name}"))
        .with_code(refusal.code())
        .with_params(params))
}
