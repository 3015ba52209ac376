//! Review holds: reads the state of payments that are held for risk review.

use super::holds::find;
use crate::Service;
use crate::error::Problem;
use hundi_api::customer::{PaymentReview, PaymentReviewState};
use hundi_gateway_storage::db::holds::{Hold as Row, convert};
use hundi_gateway_storage::db::{Database, orders, risk};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, EscrowId, Hold, HoldTerms, Purpose};

pub fn is_review(hold: &Hold) -> bool {
    [convert::REVIEW, convert::ORDER_REVIEW].contains(&hold.terms.purpose)
}

/// Returns the hold if either account of a transfer is the escrow account of a single payment, held
/// for review or for later capture.
pub(crate) async fn find_for_transfer(
    app: &Service,
    ends: [CustomerId; 2],
) -> Result<Option<Hold>, Problem> {
    let Some(pot) = ends.iter().find_map(EscrowId::of) else { return Ok(None) };
    Ok(find(app, pot).await?.filter(|it| matches!(it.terms.purpose, Purpose::Payment { .. })))
}

/// Whether the API reports this escrow hold in the payment's `review` field. That includes an
/// uncaptured order payment, which older clients without order support would otherwise show as
/// paid.
pub fn reads_as_held(hold: &Hold) -> bool {
    is_review(hold) || !hold.progress.is_captured
}

/// Whether an escrow hold is an authorised order payment that only awaits the merchant's capture.
pub async fn is_authorization(app: &Service, hold: &Hold) -> Result<bool, Problem> {
    let terms = hold.terms.clone();
    Ok(hold.end.is_none()
        && (terms.purpose == convert::ORDER
            || app.with_db(move |db| is_cleared(db, &terms)).await?))
}

/// Whether a reviewer has cleared an order's payment. Its hold may stay open for a later capture.
pub fn is_cleared(db: &dyn Database, terms: &HoldTerms) -> Result<bool, StoreError> {
    Ok(terms.purpose == convert::ORDER_REVIEW
        && orders::attempt(db, &terms.pot().account().0)?
            .is_some_and(|it| !it.payment.needs_review))
}

/// Maps a hold's state to the review state of the held payment.
pub fn review_state(hold: &Hold) -> PaymentReviewState {
    match hold.end {
        Some((Ending::Captured, _)) => PaymentReviewState::Released,
        // Report the payment as held until its escrow account is empty: under the old journal
        // format (1), a declined payment could still be released until its money was returned.
        _ if !hold.progress.balance.is_zero() => PaymentReviewState::Held,
        None => PaymentReviewState::Held,
        Some((Ending::Voided, Actor::Account(_))) => PaymentReviewState::Withdrawn,
        Some((Ending::Voided, _)) => PaymentReviewState::Declined,
        Some((Ending::Expired, _)) => PaymentReviewState::Expired,
    }
}

/// Builds the review status shown to the payer: state, deadline and reasons.
pub(crate) async fn render_review_status(
    app: &Service,
    hold: &Row,
    state: PaymentReviewState,
) -> Result<PaymentReview, Problem> {
    let id = PaymentId(hold.reference).to_string();
    let review = app.with_db(move |db| risk::review(db, &id)).await?;
    let reasons = review.into_iter().flat_map(|it| it.rules).map(|it| it.text).collect();
    Ok(PaymentReview { state, until: hold.until, reasons })
}
