//! Builds the [`Payment`] model from the device's own records.

use crate::reason::is_debt;
use hundi_api::payment::{Leg, Method, Payment, StatusReason};
use hundi_engine::Engine;
use hundi_engine::cover::GuaranteeStatus;
use hundi_engine::wallet::{PaymentState, PaymentView, Purpose};
use hundi_ledger::id::Hash;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Shelf;

/// Returns why an entry with this outcome is not paid, or `None` if it is.
pub fn unpaid_reason(outcome: Outcome) -> Option<StatusReason> {
    Some(match outcome {
        Outcome::Settled => return None,
        Outcome::Contested => StatusReason::DoubleSpend,
        Outcome::Returned | Outcome::RejectedRefused => StatusReason::Refused,
        Outcome::RejectedLate => StatusReason::Late,
        Outcome::RejectedUncovered => StatusReason::Uncovered,
        Outcome::RejectedFrozen
        | Outcome::RejectedUnopened
        | Outcome::RejectedRefund
        | Outcome::RejectedKind => StatusReason::Declined,
    })
}

/// Returns the payment or refund that an entry belongs to. Limit requests, closes and recalls have
/// none.
pub(crate) fn of_entry(engine: &Engine, shelf: &dyn Shelf, entry: &PaymentView) -> Option<Payment> {
    let id = match entry.purpose {
        Purpose::Payment { .. } if !entry.is_recall => first_part(entry),
        Purpose::Refund { original } => {
            engine.payment(&original, shelf).as_ref().map_or(original, first_part)
        }
        _ => return None,
    };
    let parts = Vec::from_iter(entry.parts.iter().filter_map(|id| engine.payment(id, shelf)));
    let parts = if parts.is_empty() { std::slice::from_ref(entry) } else { &parts };
    // A payee that refused one part refuses them all, whatever the bank has decided so far.
    let is_refused = parts.iter().any(has_refusal)
        && !parts.iter().any(|it| it.verdict == Some(PayeeVerdict::Accepted));
    let (mut legs, mut covered_minor) = (Vec::new(), 0);
    for part in parts {
        let is_covered =
            engine.guarantee(&part.id).is_some_and(|it| it.status == GuaranteeStatus::Paid);
        covered_minor += if is_covered { part.sum.minor() } else { 0 };
        let reason = match part.state {
            _ if is_covered => None,
            _ if is_refused || has_refusal(part) => Some(StatusReason::Refused),
            PaymentState::Settled => None,
            PaymentState::Signed | PaymentState::Delivered => Some(StatusReason::Payee),
            PaymentState::Received => Some(StatusReason::Bank),
            PaymentState::Contested if is_debt(part) && !is_payer_proven(engine, part) => {
                Some(StatusReason::Debt)
            }
            PaymentState::Contested => Some(StatusReason::DoubleSpend),
            PaymentState::Refused => Some(StatusReason::Refused),
            PaymentState::Lapsed => Some(StatusReason::Late),
            PaymentState::Rejected => {
                part.outcome.and_then(unpaid_reason).or(Some(StatusReason::Declined))
            }
        };
        legs.push(Leg::new(part.id.to_string(), part.sum.minor(), reason));
    }
    Some(Payment::new(id.to_string(), Method::Offline, legs).with_cover(covered_minor))
}

/// Whether the entry's payer is a proven double spender.
pub(crate) fn is_payer_proven(engine: &Engine, entry: &PaymentView) -> bool {
    let payer = if entry.outgoing { engine.own_author() } else { entry.party };
    payer.is_some_and(|it| engine.replica().is_proven(&it))
}

pub(crate) fn first_part(entry: &PaymentView) -> Hash {
    entry.parts.first().copied().unwrap_or(entry.id)
}

fn has_refusal(part: &PaymentView) -> bool {
    part.verdict.is_some_and(|it| it != PayeeVerdict::Accepted)
}
