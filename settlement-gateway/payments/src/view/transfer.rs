//! Online payments: plain transfers, those through escrow, and those through a rail.

use super::offline::Entries;
use super::{Transfer, View};
use hundi_api::customer::PaymentReviewState;
use hundi_api::payment::{Leg, Method, Payment, StatusReason};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::review_holds::{is_authorization, review_state};
use hundi_gateway_service::posting::{holds, lookup};
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::holds::{convert, refunded_share};
use hundi_gateway_storage::db::orders::offline;
use hundi_gateway_storage::db::{external, if_migrated, payments};
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::hold::{Ending, EscrowId, Hold, Purpose};
use hundi_journal::input::{PARTS_MAX, is_part, part_of};
use hundi_ledger::id::Hash;

/// The line that a refund refunds.
#[derive(Clone, Copy)]
enum Original {
    Transfer([u8; 16]),
    Entry(Hash),
}

/// Amounts in minor units, each with the reason why it is not paid.
type Amounts = Vec<(u64, Option<StatusReason>)>;

/// Reads the payment of a transfer. An ordinary one needs no read.
pub(super) async fn load(app: &Service, transfer: Transfer) -> Result<View, Problem> {
    let Transfer { reference, from, to, minor } = transfer;
    let is_special = |it| is_house(it) || EscrowId::of(it).is_some();
    if is_part(&reference) || is_special(&from) || is_special(&to) {
        return Box::pin(load_special(app, transfer)).await;
    }
    Ok(View::paid(hex(reference), Method::Account, minor))
}

async fn load_special(app: &Service, transfer: Transfer) -> Result<View, Problem> {
    let Transfer { reference, from, to, minor } = transfer;
    let hold = match [from, to].iter().find_map(EscrowId::of) {
        Some(escrow) => holds::find(app, escrow).await?,
        None => None,
    };
    let step = lookup::find_step(app, reference, [from, to]).await?;
    let original = match step.as_ref().and_then(|it| it.refund_of()?.parse().ok()) {
        Some(PaymentId(payment)) => Some(Original::Transfer(payment)),
        None => find_original(app, transfer).await?,
    };
    let [mut payment, mut line] =
        match (hold.as_ref().and_then(|it| payer_ids(it, reference)), original) {
            (Some(ids), _) => ids,
            (None, Some(Original::Transfer(original))) => [original, reference],
            (None, _) => [reference; 2],
        };
    let method = match hold.as_ref().map(|it| &it.terms.purpose) {
        Some(Purpose::Sheet(_) | Purpose::Cover { .. }) => Method::Voucher,
        Some(purpose) if *purpose == convert::EXTERNAL => Method::Rail,
        _ if is_house(&from) || is_house(&to) => Method::Rail,
        _ => Method::Account,
    };
    let is_authorized = match &hold {
        Some(hold) if hold.terms.reference == reference => is_authorization(app, hold).await?,
        _ => false,
    };
    let held = hold.as_ref().and_then(|it| held_amounts(it, transfer, is_authorized));
    let mut amounts = held.unwrap_or_else(|| vec![(minor, None)]);
    if method == Method::Rail {
        let read = projection::with_db(app, move |db| {
            let state = external::PAYMENTS.get(db, &reference)?;
            let booked = state.as_ref().map(|it| external::booked_status(db, it)).transpose()?;
            Ok((
                state.zip(booked),
                [external::shared_id(db, payment)?, external::shared_id(db, line)?],
            ))
        });
        let external;
        (external, [payment, line]) = read.await?;
        if let Some((state, booked)) = external {
            follow_external(&mut amounts, &state, booked);
        }
    }
    let payment_id = match original {
        Some(Original::Entry(entry)) => Entries::payment_id_of(app, entry).await?.to_string(),
        _ => hex(payment),
    };
    let legs = amounts.into_iter().map(|(minor, reason)| Leg::new(hex(line), minor, reason));
    let payment = Payment::new(payment_id, method, legs.collect());
    Ok(View {
        is_cash: false,
        status: payment.payment_status,
        is_first: true,
        standing: None,
        payment,
        refund_id: (is_part(&reference) || original.is_some()).then(|| hex(line)),
        refund_of: original.map(|it| match it {
            Original::Transfer(reference) => hex(reference),
            Original::Entry(entry) => entry.to_string(),
        }),
        capture_before: hold.as_ref().and_then(|it| it.terms.deadline).filter(|_| is_authorized),
        hold,
        step,
    })
}

async fn find_original(app: &Service, transfer: Transfer) -> Result<Option<Original>, Problem> {
    let Transfer { reference, from, .. } = transfer;
    if !is_part(&reference) {
        return Ok(None);
    }
    projection::with_db(app, move |db| {
        if let Some(refund) = offline::REFUNDS.get(db, &reference)? {
            return Ok(Some(Original::Entry(Hash(refund.entry))));
        }
        let original = if_migrated(payments::refunded_transfer(db, &reference))?;
        Ok(original.or_else(|| refunded_share(&from, &reference)).map(Original::Transfer))
    })
    .await
}

/// A held payment, and each of its refunds, is two transfers: one on the payer's statement and one on
/// the payee's. Given either, returns the payer's references of the payment and of that same movement,
/// which both parties use.
fn payer_ids(hold: &Hold, reference: [u8; 16]) -> Option<[[u8; 16]; 2]> {
    let (payment, credit) = (hold.terms.reference, hold.terms.pot().sum());
    // The hold of a refund through a rail is not a payment.
    if !matches!(hold.terms.purpose, Purpose::Payment { .. }) || is_part(&payment) {
        return None;
    }
    if !is_part(&reference) {
        return Some([payment; 2]);
    }
    let part = (0..PARTS_MAX).find(|part| part_of(&credit, *part) == reference);
    Some([payment, part.map_or(reference, |part| part_of(&payment, part))])
}

/// Splits a transfer by what has become of its hold. Returns `None` if the hold does not affect it.
fn held_amounts(hold: &Hold, transfer: Transfer, is_authorized: bool) -> Option<Amounts> {
    let Hold { terms, progress, .. } = hold;
    let (balance, returned) = (progress.balance.minor(), progress.returned.minor());
    let is_funding = EscrowId::of(&transfer.to).is_some() && !is_part(&transfer.reference)
        || transfer.reference == terms.reference;
    let waits_for = match terms.purpose {
        Purpose::Payment { .. } if transfer.reference == terms.pot().sum() => {
            let rest = terms.total()?.minor().saturating_sub(transfer.minor);
            return Some(vec![(transfer.minor, None), (rest, Some(StatusReason::Cancelled))]);
        }
        _ if !is_funding => return None,
        Purpose::Cover { .. } => return None,
        Purpose::Sheet(_) => {
            let is_expired = hold.ending() == Some(Ending::Expired);
            let ended = if is_expired { StatusReason::Expired } else { StatusReason::Cancelled };
            let redeemed = transfer.minor.saturating_sub(balance + returned);
            return Some(vec![
                (redeemed, None),
                (balance, Some(StatusReason::Redemption)),
                (returned, Some(ended)),
            ]);
        }
        Purpose::Shares { .. } => StatusReason::Shares,
        _ if terms.purpose == convert::EXTERNAL => StatusReason::Provider,
        _ if is_authorized => StatusReason::Capture,
        Purpose::Payment { .. } => StatusReason::Review,
    };
    let is_external = waits_for == StatusReason::Provider;
    Some(match hold_reason(review_state(hold), waits_for) {
        Some(StatusReason::Declined) if is_external => {
            vec![(transfer.minor, Some(StatusReason::Refused))]
        }
        Some(reason) => vec![(transfer.minor, Some(reason))],
        None => {
            let rest = balance + returned;
            // What an external payment gets back is the fee of a fallback that it did not need.
            let uncaptured = if is_external { 0 } else { rest };
            vec![
                (transfer.minor.saturating_sub(rest), None),
                (uncaptured, Some(StatusReason::Cancelled)),
            ]
        }
    })
}

/// Returns why held money is not paid, or `None` if it is. An open hold `waits_for` something.
pub(crate) fn hold_reason(
    state: PaymentReviewState,
    waits_for: StatusReason,
) -> Option<StatusReason> {
    match state {
        PaymentReviewState::Released => None,
        PaymentReviewState::Held => Some(waits_for),
        PaymentReviewState::Declined => Some(StatusReason::Declined),
        PaymentReviewState::Withdrawn => Some(StatusReason::Cancelled),
        PaymentReviewState::Expired => Some(StatusReason::Expired),
    }
}

/// Applies what only an external payment's own records show: its member bank, and later steps.
fn follow_external(amounts: &mut Amounts, state: &external::State, booked: Status) {
    for (_, reason) in amounts {
        *reason = match (state.status, booked) {
            (Status::Succeeded, Status::Failed) => Some(StatusReason::Reversed),
            (Status::Failed, Status::Succeeded) => None,
            _ if *reason == Some(StatusReason::Provider) && state.member().is_some() => {
                Some(StatusReason::Interbank)
            }
            _ => *reason,
        };
    }
}

fn hex(reference: [u8; 16]) -> String {
    PaymentId(reference).to_string()
}
