//! Payments by delegates and minors, with their approval requests. A delegate's payment runs as the
//! account's owner, so that all of the owner's limits apply.

use super::{approvals, find_own, load, require_role};
use crate::payments::detail::{self, PaymentDetail};
use crate::payments::new_payment::{NewPayment, Payee};
use crate::payments::{kyc_limits, order_payment, pay};
use crate::policy::{enforce, refusal};
use axum::http::StatusCode;
use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_gateway_service::auth::customer_login::load_customer;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::holders;
use hundi_gateway_storage::db::mandate_log::Spend;
use hundi_gateway_storage::db::mandates::{Kind, Mandate, party};
use hundi_gateway_storage::db::payment_approvals::{self, Approval};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{ApprovalId, MandateId, OperationId};
use hundi_gateway_types::dto::mandates::{ApprovalResponse, Role};
use hundi_journal::account::CustomerId;
use hundi_service::money::parse_currency;
use serde::Serialize;
use serde_json::json;
use std::sync::Arc;
use utoipa::ToSchema;

/// A payment, or the approval that it waits for.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub enum PaymentOutcome {
    Paid(Box<PaymentDetail>),
    Pending { approval: Box<ApprovalResponse> },
}

impl PaymentOutcome {
    /// Whether the payment awaits an approval or a review.
    pub fn is_pending(&self) -> bool {
        let Self::Paid(paid) = self else { return true };
        paid.line.review.as_ref().is_some_and(|it| it.state == PaymentReviewState::Held)
    }
}

/// Pays from the owner's account under the caller's delegation `id`.
pub(crate) async fn as_delegate(
    app: &Service,
    me: &Customer,
    id: &str,
    (key, mut body): (OperationId, NewPayment),
) -> Result<PaymentOutcome, Problem> {
    let (mandate, role) = find_own(app, me, Kind::Delegation, id).await?;
    require_role(role, Role::Spender)?;
    if body.from.is_some() || !body.entries.is_empty() {
        let detail = "a delegation pays from its owner's account: omit `from` and `entries`";
        return Err(Problem::input(detail).with_code(ErrorCode::DelegatedAccount));
    }
    (body.from, body.ask_guardian) = (Some(CustomerId(mandate.supervisor).to_string()), false);
    pay_or_ask(app, me, &mandate, (key, &body), true).await
}

/// Pays under the caller's guardianship `id`.
pub(crate) async fn as_minor(
    app: &Service,
    me: &Customer,
    id: MandateId,
    (key, mut body): (OperationId, NewPayment),
) -> Result<PaymentOutcome, Problem> {
    let (mandate, asks) = (load(app, id).await?, std::mem::take(&mut body.ask_guardian));
    // An approved payment runs later without the API key, so it must name its account.
    if body.from.is_none() && me.reach.is_limited() {
        let default = me.account(None)?.0;
        body.from = Some(me.account_in(&mandate.currency).unwrap_or(default).to_string());
    }
    pay_or_ask(app, me, &mandate, (key, &body), asks).await
}

/// Pays under a delegation's or guardianship's spending policy. If `asks` is set and the policy
/// rejects the payment for a waivable reason, requests approval from the account owner or guardian.
async fn pay_or_ask(
    app: &Service,
    me: &Customer,
    mandate: &Mandate,
    (key, body): (OperationId, &NewPayment),
    asks: bool,
) -> Result<PaymentOutcome, Problem> {
    let id = ApprovalId(key.0);
    let paid = match app.with_db(move |db| payment_approvals::find(db, &id)).await? {
        Some(approval) => return follow(app, me, mandate, &approval, body).await,
        None => pay_under(app, me, mandate, (key, body), asks, None).await,
    };
    match paid {
        Ok(payment) => {
            projection::catch_up(app).await?;
            let paid = detail::online(app, Some(me), payment).await?;
            // Check that this delegate made the payment: the account owner or another delegate may
            // already have paid the same single-use QR code.
            let is_own =
                paid.via.as_ref().is_some_and(|it| it.delegation == mandate.id.to_string());
            if mandate.kind == Kind::Delegation && !is_own {
                return Err(already_paid());
            }
            Ok(PaymentOutcome::Paid(paid.into()))
        }
        Err(refused) if asks && refused.params.as_ref().is_some_and(|it| it["can_ask"] == true) => {
            let reason = refused.to_dto().code.unwrap_or_default();
            let approval = approvals::request(app, me, mandate, (id, body), reason).await?;
            follow(app, me, mandate, &approval, body).await
        }
        Err(refused) => Err(hide_owner(app, me, mandate, refused).await?),
    }
}

pub(super) fn already_paid() -> Problem {
    Problem::conflict("this was already paid: ask the payee for a new code")
        .with_code(ErrorCode::CodePaid)
}

/// Responds to a payment request with the state of its approval.
async fn follow(
    app: &Service,
    me: &Customer,
    mandate: &Mandate,
    approval: &Approval,
    body: &NewPayment,
) -> Result<PaymentOutcome, Problem> {
    let request = json!(body);
    keyed::compare("approval", approval.id, &[("delegation", approval.mandate == mandate.id)])?;
    let fields =
        ["from", "to", "amount_minor", "memo"].map(|it| (it, request[it] == approval.request[it]));
    keyed::compare("approval", approval.id, &fields)?;
    let completed = approvals::complete(app, mandate, approval).await;
    completed
        .map_err(|why| if why.is_server_error() { why } else { approvals::closed("failed") })?;
    let shown = approvals::render(app, approval, mandate, Role::Spender).await?;
    match &shown.payment {
        Some(id) => {
            let payment =
                pay::check_review_state(lookup::read(app, parse(id, "payment")?).await?, body)?;
            Ok(PaymentOutcome::Paid(detail::online(app, Some(me), payment).await?.into()))
        }
        None if shown.state == "pending" => Ok(PaymentOutcome::Pending { approval: shown.into() }),
        None => Err(approvals::closed(shown.state)),
    }
}

/// Makes a payment that the account owner or guardian has approved, on behalf of the delegate or
/// minor who requested it.
pub(super) async fn pay_approved(
    app: &Service,
    mandate: &Mandate,
    approval: &Approval,
) -> Result<(), Problem> {
    let body: NewPayment =
        serde_json::from_value(approval.request.clone()).map_err(Problem::internal)?;
    let (spender, is_blocked) = load_owner(app, approval.requester).await?;
    if is_blocked
        || mandate.kind == Kind::Minor && spender.restrictions.guardianship != Some(mandate.id)
    {
        return Err(blocked());
    }
    let key = OperationId(approval.id.0);
    pay_under(app, &spender, mandate, (key, &body), false, Some(approval.spend())).await.map(drop)
}

async fn pay_under(
    app: &Service,
    spender: &Customer,
    mandate: &Mandate,
    (key, body): (OperationId, &NewPayment),
    asks: bool,
    approved: Option<Spend>,
) -> Result<Payment, Problem> {
    let mut payer = spender.clone();
    if mandate.kind == Kind::Delegation {
        let (owner, is_blocked) = load_owner(app, mandate.supervisor).await?;
        // Pay as the account owner, but keep the delegate's user ID (`key`), so that the delegate's
        // rate limits apply.
        payer = Customer { key: payer.key, ..owner };
        payer.restrictions.delegate = Some((mandate.id, Arc::new(spender.clone())));
        let original = match &body.to {
            Payee::Order(order) => {
                order_payment::find_original(app, &payer, key, *order, body).await?
            }
            Payee::Text(to) => pay::find_original(app, &payer, key, to, body).await?,
        };
        if let Some(before) = original {
            return pay::check_review_state(before, body);
        }
        check_delegate(app, spender, mandate, (key.0, body.amount_minor)).await?;
        if is_blocked {
            return Err(blocked());
        }
        // The owner's session was checked when it approved.
        payer.restrictions.cooling_off_until.take_if(|_| approved.is_some());
        payer.check_unpaused(app)?;
    }
    payer.restrictions.requests_approval = asks;
    payer.restrictions.approved = approved;
    Box::pin(body.pay(app, &payer, key)).await
}

/// Checks that the delegation is usable, and that the delegate is not barred from making payments.
async fn check_delegate(
    app: &Service,
    delegate: &Customer,
    mandate: &Mandate,
    (reference, minor): ([u8; 16], u64),
) -> Result<(), Problem> {
    if let Err(why) = enforce::check_state(mandate) {
        refusal::log(app, mandate, Spend { reference, minor, payee: None, approval: None }, why)
            .await?;
        return Err(refusal::explain(app, mandate, why, false).await?);
    }
    let currency = parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let checked = kyc_limits::check_can_pay(app, delegate, delegate.account(None)?.0).await;
    let checked = checked.and(kyc_limits::check_allowance(delegate, minor, currency));
    checked.map_err(|it| it.with_params(json!({ "of": "delegate" })))
}

/// Loads the customer who owns an account, and whether the bank has disabled their login.
async fn load_owner(app: &Service, account: [u8; 16]) -> Result<(Customer, bool), Problem> {
    let account = CustomerId(account);
    let found = app.with_db_at(move |db, now| {
        let key = holders::holder_of(db, &account)?
            .map_or_else(|| format!("account:{account}"), |it| it.key());
        Ok(load_customer(db, key, now)?.zip(Some(holders::is_login_revoked(db, &account)?)))
    });
    found.await?.ok_or_else(blocked)
}

fn blocked() -> Problem {
    Problem::forbidden("this account cannot pay online now: its owner must ask the bank")
        .with_code(ErrorCode::AccountBlocked)
}

/// Redacts an error message that would reveal the account owner's limits or payment history to a
/// delegate paying from their account.
async fn hide_owner(
    app: &Service,
    me: &Customer,
    mandate: &Mandate,
    refused: Problem,
) -> Result<Problem, Problem> {
    let is_own = refused.params.as_ref().is_some_and(|it| {
        let mut own = me.restrictions.guardianship.into_iter().chain([mandate.id]);
        it["of"] == "delegate" || own.any(|id| it["mandate"] == id.to_string())
    });
    let is_private = refused.status == StatusCode::FORBIDDEN
        || refused.has_any_code(&[ErrorCode::Funds, ErrorCode::ManyWait, ErrorCode::NoAccount]);
    if mandate.kind == Kind::Minor || is_own || !is_private {
        return Ok(refused);
    }
    let owner = mandate.supervisor;
    let name = app.with_db(move |db| party(db, owner)).await?.name;
    let hidden =
        refused.redacted(format!("the owner's account cannot make this payment: ask {name}"));
    Ok(hidden.with_params(json!({ "of": "owner", "supervisor_name": name })))
}
