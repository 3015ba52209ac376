//! Multi-part payments, merged into a single payment for users and API clients.

use hundi_engine::Engine;
use hundi_engine::wallet::{PaymentAssurance, PaymentState, PaymentView};
use hundi_ledger::money::Amount;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Shelf;

/// Merges all parts of the payment that `entry` belongs to. The result has the first part's ID and
/// the least advanced part's state. If only some parts failed, the amount is the total of the
/// others.
pub(crate) fn merge_parts(engine: &Engine, shelf: &dyn Shelf, entry: PaymentView) -> PaymentView {
    let mut parts: Vec<_> = entry.parts.iter().filter_map(|id| engine.payment(id, shelf)).collect();
    let Some(id) = parts.first().map(|first| first.id) else { return entry };
    // A payee that refused one part refuses them all, whatever the bank has decided so far.
    let any_verdict =
        |is: fn(PayeeVerdict) -> bool| parts.iter().any(|it| it.verdict.is_some_and(is));
    let is_refused = any_verdict(|it| it != PayeeVerdict::Accepted)
        && !any_verdict(|it| it == PayeeVerdict::Accepted);
    let is_live = !is_refused && parts.iter().any(|part| progress(part).is_some());
    parts.retain(|part| !is_live || progress(part).is_some());
    let add = |sum: Amount, more: Amount| sum.add(more).unwrap_or(Amount::MAX);
    let sum = parts.iter().map(|part| part.sum).fold(Amount::ZERO, add);
    let refunds = parts.iter().filter_map(|part| part.refund);
    let refund = refunds.reduce(|(_, before), (refund, more)| (refund, add(before, more)));
    let last = parts.into_iter().min_by_key(progress).unwrap_or(entry);
    if is_live && last.lacks_part {
        let (state, sureness) = (PaymentState::Delivered, PaymentAssurance::None);
        return PaymentView { id, sum, refund, state, sureness, ..last };
    }
    PaymentView { id, sum, refund, ..last }
}

/// Ranks a part by its progress towards settlement, or returns `None` if it has failed.
fn progress(part: &PaymentView) -> Option<u8> {
    match (part.state, part.sureness) {
        _ if part.verdict.is_some_and(|verdict| verdict != PayeeVerdict::Accepted) => None,
        (PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed, _) => None,
        (PaymentState::Contested, _) => Some(0),
        (PaymentState::Signed, _) => Some(1),
        (PaymentState::Delivered, _) => Some(2),
        (PaymentState::Received, PaymentAssurance::Unsure) => Some(3),
        (PaymentState::Received, PaymentAssurance::Verified) => Some(4),
        (PaymentState::Received, _) => Some(5),
        (PaymentState::Settled, _) => Some(6),
    }
}
