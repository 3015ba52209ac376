//! Review holds: reads the state of payments that are held for risk review.

use super::holds::find;
use crate::base::payment_id::PaymentId;
use crate::service::Service;
use crate::service::error::Problem;
use crate::storage::db::holds::{Hold as Row, convert};
use crate::storage::db::risk;
use hundi_api::counter::{PaymentReview, PaymentReviewState};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, EscrowId, Hold, Purpose};

pub(crate) fn is_review(hold: &Hold) -> bool {
    hold.terms.purpose == convert::REVIEW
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

/// Maps a hold's state to the review state of the held payment.
pub(crate) fn review_state(hold: &Hold) -> PaymentReviewState {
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
