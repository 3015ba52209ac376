//! Payment approvals: an account owner allows a delegate's payment above a spending cap, or a
//! guardian allows one payment that breaks a minor's policy.
//!
//! The first decision in the journal is final. Approving then runs the spender's original request
//! under its idempotency key, with every other check, so the payment is made at most once.

use super::{LISTED_MAX, load, load_all, own_role, pay, require_role};
use crate::accounts::cash_slips::parse_memo;
use crate::payments::new_payment::{NewPayment, Payee};
use crate::payments::payees::resolve_payee;
use crate::policy::changes;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{NoParams, act, find_page, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::reach::Reach;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::deadlines::{self, Deadline, Subject};
use hundi_gateway_storage::db::mandate_log::Change;
use hundi_gateway_storage::db::mandates::{Mandate, party};
use hundi_gateway_storage::db::payment_approvals::{
    self, APPROVALS, Approval, DECISIONS, Decision, PAYMENTS,
};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::ApprovalId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::{ApprovalResponse, Role};
use hundi_journal::account::CustomerId;
use hundi_service::money::parse_currency;
use serde::Serialize;
use serde_json::json;
use std::cmp::Reverse;
use utoipa::ToSchema;

pub(super) fn commands() -> Vec<Command> {
    let step = |decision: Decision, path, summary| {
        act(Authenticated, path, summary, move |call| decide(call, decision))
    };
    vec![
        find_page("/v1/approvals", "List payment approvals", list_own).scopes(&[Read]),
        read("/v1/approvals/{id}", "Get a payment approval", show).scopes(&[Read]),
        step(Decision::Approved, "/v1/approvals/{id}/approve", "Approve and make a payment"),
        step(Decision::Declined, "/v1/approvals/{id}/decline", "Decline a payment"),
        step(Decision::Cancelled, "/v1/approvals/{id}/cancel", "Cancel a request for approval"),
    ]
}

/// Time allowed to approve or decline a payment, in seconds. It is short because the payer may be
/// waiting at a checkout.
const LIFETIME_SECONDS: u64 = 600;
/// Maximum number of pending approval requests per delegation or guardianship.
const PENDING_MAX: usize = 5;
/// Number of answered approval requests kept per payer. Older ones remain only in the activity log.
const KEPT_MAX: usize = 100;

/// The caller's approvals in both roles, newest first.
#[derive(Serialize, ToSchema)]
struct PaymentApprovals {
    approvals: Vec<ApprovalResponse>,
}

/// Stores a request to approve a payment, and notifies the account owner or guardian.
pub(super) async fn request(
    app: &Service,
    me: &Customer,
    mandate: &Mandate,
    (id, body): (ApprovalId, &NewPayment),
    reason: String,
) -> Result<Approval, Problem> {
    app.cache.check_update_rate(&me.key)?;
    let currency = parse_currency(&mandate.currency).map_err(Problem::internal)?;
    let (payee, memo) = match &body.to {
        Payee::Order(order) => (order.merchant, None),
        Payee::Text(to) => {
            resolve_payee(app, me, to, &[currency]).await.map(|it| (it.account.0.0, it.memo()))?
        }
    };
    let now = app.clock.now();
    let new = Approval {
        id,
        mandate: mandate.id,
        requester: me.account(None)?.0.0,
        request: json!(body),
        payee,
        amount_minor: body.amount_minor,
        memo: parse_memo(body.memo.clone())?.or(memo),
        reason,
        created_at: now,
        expires_at: now.saturating_add(LIFETIME_SECONDS),
        failure: None,
    };
    let spender = mandate.spender;
    let stored = app.with_db(move |db| {
        let (mut all, mut pending) = (APPROVALS.about(db, &spender)?, 0);
        all.sort_by_key(|it| Reverse(it.created_at));
        for (index, it) in all.iter().enumerate() {
            if is_current(it, now) {
                pending += usize::from(
                    it.mandate == new.mandate && DECISIONS.get(db, &it.id.0)?.is_none(),
                );
            } else if index >= KEPT_MAX {
                APPROVALS.forget(db, &it.id.0)?;
            }
        }
        if pending >= PENDING_MAX {
            return Ok(None);
        }
        deadlines::add(
            db,
            &[Deadline { at: new.expires_at, subject: Subject::Approval, id: id.0 }],
        )?;
        let is_new = db.change(&[APPROVALS.adding(&id.0, Some(spender), &new)?])? == [1];
        Ok(payment_approvals::find(db, &id)?.map(|it| (it, is_new)))
    });
    let (approval, is_new) = stored.await?.ok_or_else(|| {
        Problem::conflict(format!(
            "{PENDING_MAX} payments already await approval: cancel one, or wait"
        ))
        .with_code(ErrorCode::ManyApprovals)
    })?;
    if is_new {
        changes::record(app, mandate, Change::Requested(approval.spend(), approval.reason.clone()))
            .await?;
    }
    Ok(approval)
}

/// Whether an approval request can still be answered. One dated far in the future cannot, so that a
/// wrong clock does not extend its lifetime.
fn is_current(approval: &Approval, now: u64) -> bool {
    (approval.created_at.saturating_sub(LIFETIME_SECONDS)..approval.expires_at).contains(&now)
}

/// Makes the payment if it is approved and has not expired. Retries by either party also call this,
/// to complete a payment that a crash interrupted.
pub(super) async fn complete(
    app: &Service,
    mandate: &Mandate,
    approval: &Approval,
) -> Result<(), Problem> {
    let id = approval.id;
    let stored = projection::with_db(app, move |db| {
        Ok((DECISIONS.get(db, &id.0)?, PAYMENTS.get(db, &id.0)?))
    })
    .await?;
    if stored != (Some(Decision::Approved), None) || approval.failure.is_some() {
        return Ok(());
    }
    let paid = match is_abandoned(approval, app.clock.now()) {
        true => Err(closed("expired")),
        false => pay::pay_approved(app, mandate, approval).await,
    };
    projection::catch_up(app).await?;
    let problem = match paid {
        Err(problem) if problem.is_server_error() => return Err(problem),
        _ if app.with_db(move |db| PAYMENTS.get(db, &id.0)).await?.is_some() => return Ok(()),
        Ok(()) => pay::already_paid(),
        Err(problem) => problem,
    };
    let (before, failure) =
        (approval.clone(), problem.to_dto().code.or_else(|| Some("other".to_owned())));
    app.with_db(move |db| {
        APPROVALS.swap(db, &id.0, &before, &Approval { failure, ..before.clone() })
    })
    .await?;
    changes::publish(app, mandate, "approval.failed", id.0).await?;
    Err(problem)
}

/// Whether it is too late to make an approved payment. Allows 60 seconds past expiry, for a
/// last-second approval.
fn is_abandoned(approval: &Approval, now: u64) -> bool {
    !is_current(approval, now) && !is_current(approval, now.saturating_sub(60))
}

/// Returns the error for an approval request that has already ended, such as by being declined.
pub(super) fn closed(state: &str) -> Problem {
    let (code, detail) = match state {
        "declined" => {
            (ErrorCode::ApprovalDeclined, "the request was declined, and nothing was paid")
        }
        "cancelled" => {
            (ErrorCode::ApprovalCancelled, "the request was cancelled, and nothing was paid")
        }
        "expired" => (ErrorCode::ApprovalExpired, "the request has expired, and nothing was paid"),
        "failed" => {
            (ErrorCode::ApprovalFailed, "the approved payment failed, and nothing was paid")
        }
        _ => {
            return Problem::conflict(
                "the payment is already approved: ask the payee for a refund",
            )
            .with_code(ErrorCode::ApprovalApproved);
        }
    };
    Problem::conflict(format!("{detail}: start a new payment if it is still needed"))
        .with_code(code)
}

fn missing() -> Problem {
    Problem::not_found("you have no such approval: check its ID").with_code(ErrorCode::NoApproval)
}

async fn find(app: &Service, id: &str) -> Result<(Approval, Mandate), Problem> {
    let id = id.parse().map_err(|_| missing())?;
    let approval =
        app.with_db(move |db| payment_approvals::find(db, &id)).await?.ok_or_else(missing)?;
    let mandate = load(app, approval.mandate).await?;
    Ok((approval, mandate))
}

/// Reads any approval request for staff, in the form shown to the approving account owner or
/// guardian.
pub async fn for_staff(app: &Service, id: &str) -> Result<ApprovalResponse, Problem> {
    let (approval, mandate) = find(app, id).await?;
    render(app, &approval, &mandate, Role::Supervisor).await
}

async fn find_own(
    app: &Service,
    me: &Customer,
    id: &str,
) -> Result<(Approval, Mandate, Role), Problem> {
    let (approval, mandate) = find(app, id).await?;
    let role = own_role(&mandate, me).ok_or_else(missing)?;
    Ok((approval, mandate, role))
}

async fn decide(
    Call { app, by: me, at: id, .. }: Call,
    decision: Decision,
) -> Result<ApprovalResponse, Problem> {
    let (approval, mandate, role) = find_own(&app, &me, &id).await?;
    require_role(
        role,
        if decision == Decision::Cancelled { Role::Spender } else { Role::Supervisor },
    )?;
    if render(&app, &approval, &mandate, role).await?.state == "pending" {
        if decision == Decision::Approved {
            me.check_unpaused(&app)?;
        }
        changes::record(&app, &mandate, Change::Decided(approval.spend(), decision)).await?;
        if decision == Decision::Approved {
            complete(&app, &mandate, &approval).await?;
        }
    }
    let shown = render(&app, &approval, &mandate, role).await?;
    if shown.state == decision.name() { Ok(shown) } else { Err(closed(shown.state)) }
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<ApprovalResponse, Problem> {
    let (approval, mandate, role) = find_own(&app, &me, &id).await?;
    render(&app, &approval, &mandate, role).await
}

async fn list_own(
    Call { app, by: me, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<PaymentApprovals>, Problem> {
    let (approvals, next) = list(&app, me.all_accounts(), 0, &me.reach, page).await?;
    Ok(paged(PaymentApprovals { approvals }, next))
}

/// Lists the approvals of `accounts` that were requested at or after `since`, newest first.
pub async fn list(
    app: &Service,
    accounts: Vec<CustomerId>,
    since: u64,
    reach: &Reach,
    page: Page,
) -> Result<(Vec<ApprovalResponse>, Option<String>), Problem> {
    let mut own = load_all(app, accounts).await?;
    own.retain(|(it, role)| reach.includes(it.kind, *role));
    let mut spenders: Vec<[u8; 16]> = own.iter().map(|(it, _)| it.spender).collect();
    spenders.sort_unstable();
    spenders.dedup();
    let mut all = app.with_db(move |db| APPROVALS.about_any(db, &spenders)).await?;
    all.sort_by_key(|it| Reverse((it.created_at, it.id)));
    all.retain(|it| it.created_at >= since && own.iter().any(|(own, _)| own.id == it.mandate));
    let next = page.at_most(LISTED_MAX)?.cut(&mut all, |it| it.id.to_string())?;
    let mut listed = Vec::new();
    for approval in all {
        if let Some((mandate, role)) = own.iter().find(|(it, _)| it.id == approval.mandate) {
            listed.push(render(app, &approval, mandate, *role).await?);
        }
    }
    Ok((listed, next))
}

/// Builds the response for an approval request. First closes the request if it has expired, or its
/// delegation or guardianship has ended.
pub(super) async fn render(
    app: &Service,
    approval: &Approval,
    mandate: &Mandate,
    role: Role,
) -> Result<ApprovalResponse, Problem> {
    let (id, now) = (approval.id, app.clock.now());
    if (mandate.has_ended() || !is_current(approval, now))
        && app.with_db(move |db| DECISIONS.get(db, &id.0)).await?.is_none()
    {
        let decision =
            if is_current(approval, now) { Decision::Cancelled } else { Decision::Expired };
        changes::record(app, mandate, Change::Decided(approval.spend(), decision)).await?;
    }
    let (approval, mandate) = (approval.clone(), mandate.clone());
    app.with_db(move |db| {
        let payment = PAYMENTS.get(db, &id.0)?;
        let state = match DECISIONS.get(db, &id.0)? {
            _ if payment.is_some() => "approved",
            Some(Decision::Approved)
                if approval.failure.is_some() || is_abandoned(&approval, now) =>
            {
                "failed"
            }
            Some(Decision::Approved) | None => "pending",
            Some(decision) => decision.name(),
        };
        Ok(ApprovalResponse {
            id: id.to_string(),
            mandate: mandate.id.to_string(),
            kind: mandate.kind,
            role,
            state,
            status: state,
            supervisor: party(db, mandate.supervisor)?,
            spender: party(db, mandate.spender)?,
            payee: party(db, approval.payee)?,
            currency: mandate.currency,
            amount_minor: approval.amount_minor,
            memo: approval.memo,
            reason: approval.reason,
            created_at: approval.created_at,
            expires_at: approval.expires_at,
            payment: payment.map(|it| CustomerId(it).to_string()),
            failure: approval.failure.filter(|_| payment.is_none()),
        })
    })
    .await
}
