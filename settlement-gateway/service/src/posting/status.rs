//! Derives a payment's API `status` from its fraud review, its escrow hold or its offline
//! settlement state.

use super::holds;
use super::review_holds::review_state;
use crate::Service;
use crate::error::Problem;
use hundi_api::customer::PaymentReviewState;
use hundi_gateway_types::dto::refunds::PaymentStatus::{
    self, Cancelled, Expired, Failed, Pending, Succeeded,
};
pub use hundi_gateway_types::dto::refunds::of_standing;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;

pub fn of_review(state: Option<PaymentReviewState>) -> PaymentStatus {
    match state {
        None | Some(PaymentReviewState::Released) => Succeeded,
        Some(PaymentReviewState::Held) => Pending,
        Some(PaymentReviewState::Declined) => Failed,
        Some(PaymentReviewState::Withdrawn) => Cancelled,
        Some(PaymentReviewState::Expired) => Expired,
    }
}

/// Returns the status of a posted payment to the account `to`. A payment into escrow takes the
/// status of its hold, unless it funds vouchers.
pub async fn of_transfer(app: &Service, to: &CustomerId) -> Result<PaymentStatus, Problem> {
    let Some(pot) = EscrowId::of(to) else { return Ok(Succeeded) };
    let hold = holds::find(app, pot).await?.filter(|it| it.terms.number().is_none());
    Ok(of_review(hold.as_ref().map(review_state)))
}
