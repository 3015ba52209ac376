//! Disputes: complaints about a payment, which a reviewer decides (docs/operating/risk.md).
//!
//! A dispute has its complaint's ID, and its decision is the complaint's answer. The customer's words are
//! stored with her, and the review with the other party, so that each can be erased alone.

mod refund;

use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::payments::complaints;
use hundi_gateway_payments::risk::reviews::{self, Parties};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::{Service, effects};
use hundi_gateway_storage::db::complaints::{Call as Complaint, waiting_for_owner};
use hundi_gateway_storage::db::risk::Review;
use hundi_gateway_storage::db::{customer_details, risk};
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::complaints::DisputeCall;
use hundi_gateway_types::dto::effects::Effect;
use hundi_gateway_types::dto::integrations::ApiScope::Manage;
use hundi_gateway_types::dto::risk::{
    ConfirmReview, FlagRequest, Review as ReviewResponse, ReviewCause, ReviewedPayment, State,
};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_node_runtime::api::openapi::describe_operation;
use refund::Plan;
use serde::Deserialize;
use serde_json::Value;

/// Time within which a dispute that staff have recorded should be decided.
const DECIDE_WITHIN_SECONDS: u64 = 7 * 86_400;

pub fn commands() -> Vec<Command> {
    let summary = "Confirm a review, returning a held or disputed payment";
    vec![
        change(Support, "/v1/accounts/{id}/dispute", "Record a dispute", open_against)
            .scopes(&[Manage]),
        change(Support, "/v1/calls/{id}/dispute", "Make a complaint a dispute", open_for_complaint)
            .scopes(&[Manage]),
        change(Reviewer, "/v1/reviews/{id}/confirm", summary, confirm)
            .optional_body(describe_operation::<OptionalBody<ConfirmReview>, Body<ReviewResponse>>)
            .scopes(MANAGE_FUNDS)
            .audited()
            .with_preview(preview)
            .with_approval_policy(|app, _, id, body| Box::pin(approval_policy(app, id, body))),
    ]
}

/// Records a dispute against an account. The payment's other party is the complainant, whose complaint
/// about it becomes the dispute.
async fn open_against(call: Call, body: FlagRequest) -> Result<ReviewResponse, Problem> {
    let (mut new, parties) = reviews::draft(&call, body, ReviewCause::Dispute).await?;
    let app = &*call.app;
    let other = parties.into_iter().flatten().find(|it| it.to_string() != new.account);
    let Some((complainant, payment)) = other.zip(new.payment.clone()) else {
        return reviews::open(app, new).await;
    };
    if let Some(earlier) = reviews::find_repeated(app, &new).await? {
        return reviews::open(app, earlier).await;
    }
    match complaint_about(app, complainant, &payment).await? {
        Some(complaint) => new.id = complaint.id,
        None => {
            let (text, due) = (new.note.take().unwrap_or_default(), new.at + DECIDE_WITHIN_SECONDS);
            complaints::log_for_payment(&call, (&new.id, complainant), text, payment.id, due)
                .await?;
        }
    }
    reviews::open(app, new).await
}

/// Finds a customer's unanswered complaint about a payment.
async fn complaint_about(
    app: &Service,
    complainant: CustomerId,
    payment: &ReviewedPayment,
) -> Result<Option<Complaint>, Problem> {
    for complaint in app.with_db(move |db| waiting_for_owner(db, &complainant)).await? {
        let Some(id) = &complaint.payment else { continue };
        // A receipt may show the ID of one part, or of a payment that the bank does not have.
        match reviews::find_payment(app, id).await {
            Ok((named, _)) if named.id == payment.id => return Ok(Some(complaint)),
            Err(problem) if problem.is_server_error() => return Err(problem),
            _ => {}
        }
    }
    Ok(None)
}

async fn open_for_complaint(
    Call { app, at: id, .. }: Call,
    body: DisputeCall,
) -> Result<ReviewResponse, Problem> {
    let complaint = complaints::load(&app, &id).await?;
    let id = complaint.id.clone();
    if let Some(opened) = app.with_db(move |db| risk::review(db, &id)).await? {
        return reviews::open(&app, opened).await;
    }
    if !complaint.is_waiting() {
        return Err(Problem::conflict("this call needs no more answer: record a new complaint"));
    }
    let payment = body.payment.or(complaint.payment);
    let payment = payment.ok_or_else(|| Problem::input("give the ID of the disputed payment"))?;
    let (payment, parties) = reviews::find_payment(&app, &payment).await?;
    let against = other_party(&app, &complaint.account, parties).await?;
    let new = Review::new(complaint.id, ReviewCause::Dispute, against, app.clock.now());
    let new = Review { payment: Some(payment), ..new };
    match reviews::find_repeated(&app, &new).await? {
        Some(earlier) if earlier.id != new.id => Err(Problem::conflict(format!(
            "dispute {} is about the same payment: answer this complaint instead",
            earlier.id
        ))),
        _ => reviews::open(&app, new).await,
    }
}

/// Returns the party of a payment that is not the owner of `account`.
async fn other_party(
    app: &Service,
    account: &str,
    parties: Parties,
) -> Result<CustomerId, Problem> {
    let (account, _) = manage::find(app, account).await?;
    let own = app.with_db(move |db| customer_details::accounts(db, &account)).await?;
    let is_own = |it: &CustomerId| *it == account || own.contains(it);
    if !parties.iter().flatten().any(is_own) {
        return Err(reviews::no_such_payment());
    }
    parties.into_iter().flatten().find(|it| !is_own(it)).ok_or_else(|| {
        Problem::conflict(
            "a dispute needs another customer of this bank as the payment's other party: answer this complaint instead",
        )
    })
}

/// Works out what confirming a review would refund.
async fn plan(app: &Service, id: &str, body: &ConfirmReview) -> Result<Option<Plan>, Problem> {
    let review = reviews::load(app, id).await?;
    Box::pin(refund::plan(app, &review, body.refund_minor)).await
}

/// Money leaves an account without its owner's consent, so any amount needs a second person.
async fn approval_policy(
    app: &Service,
    id: &str,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    // The handler explains a malformed body, and the preview a refund that cannot be made.
    match plan(app, id, &ConfirmReview::deserialize(body).unwrap_or_default()).await {
        Err(problem) if problem.is_server_error() => Err(problem),
        planned => Ok(planned.ok().flatten().map(|_| ApprovalReason::Always)),
    }
}

async fn preview(call: Call, body: ConfirmReview) -> Result<Vec<Effect>, Problem> {
    match plan(&call.app, &call.at, &body).await? {
        Some(plan) => Ok(vec![plan.effect()]),
        None => reviews::preview(call, State::Confirmed).await,
    }
}

/// Pays the refund before recording the decision, so a confirmed dispute never lacks its money. After an
/// interruption, confirming again finds the refund made.
async fn confirm(call: Call, body: ConfirmReview) -> Result<ReviewResponse, Problem> {
    let app = &*call.app;
    if let Some(plan) = plan(app, &call.at, &body).await? {
        let shown = match call.number {
            Some(request) => effects::shown(app, request.0).await?,
            None => None,
        };
        if call.by.acts_alone() || shown.is_some_and(|it| it != [plan.effect()]) {
            return Err(effects::changed());
        }
        Box::pin(plan.pay(app)).await?;
    }
    reviews::close(call, State::Confirmed).await
}
