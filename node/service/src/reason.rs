//! User-facing explanations for failed and pending payments.

use crate::duration::in_words;
use crate::money::{in_major_units, show};
use hundi_engine::Engine;
use hundi_engine::output::{PayError, SignError, WalletUnavailable};
use hundi_engine::wallet::{PaymentState, PaymentView, Purpose};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::Shelf;
use hundi_ledger::request::named::ReadRequestError;
use hundi_ledger::request::{ParseRequestError, PaymentRequest};

/// The reason for a late payment that is the payer's debt. Earlier wallet pages look for its first word.
const OWED: &str = "owed: it reached the bank late, and waits for funds or staff";

/// The reason for a refund that has waited for money in vain.
pub(crate) const UNFUNDED: &str = "the refunding account lacked the money for eight days";
/// The bank rejects an unfunded refund after eight days. An earlier rejection has another cause.
const UNFUNDED_SECONDS_MIN: u32 = 7 * 86_400;

/// The error code of a wallet that signs nothing, because it is a copy.
pub(crate) const COPIED: &str = "copied";

/// Explains a payment's state, or returns `None` if the state needs no explanation. `is_proven`
/// says whether the payer is a proven double spender.
pub(crate) fn reason(view: &PaymentView, is_proven: bool) -> Option<String> {
    let decided = match view.state {
        PaymentState::Delivered if view.lacks_part => Some("a part of it has not arrived yet"),
        PaymentState::Contested if !is_proven && is_debt(view) => Some(OWED),
        PaymentState::Settled => return None,
        PaymentState::Refused => view.verdict.and_then(explain_payee_verdict),
        PaymentState::Signed | PaymentState::Delivered | PaymentState::Received
            if view.is_unpromised && view.not_now.is_none() =>
        {
            Some("it will be paid once the refunding account has enough money")
        }
        _ => None,
    };
    let asks = matches!(view.purpose, Purpose::GrantRequest { .. });
    let by_bank = if asks { explain_limit_outcome } else { explain_payment_outcome };
    let decided = decided.or_else(|| view.outcome.and_then(by_bank));
    decided.map(str::to_owned).or_else(|| view.not_now.map(|reason| reason.to_string()))
}

/// Whether a refund from the account waits for money there, or was rejected for lack of it.
pub(crate) fn needs_funds(engine: &Engine, shelf: &dyn Shelf, view: &PaymentView) -> bool {
    let Purpose::Refund { original } = view.purpose else { return false };
    let is_paid =
        || engine.payment(&original, shelf).is_some_and(|it| it.state == PaymentState::Settled);
    view.is_unpromised
        && match view.state {
            PaymentState::Signed | PaymentState::Delivered | PaymentState::Received => true,
            PaymentState::Rejected => {
                view.outcome == Some(Outcome::RejectedRefund)
                    && view.outcome_at >= view.signed_at.checked_add(UNFUNDED_SECONDS_MIN)
                    && is_paid()
            }
            _ => false,
        }
}

/// Whether a contested entry is late. A refund of a late payment waits with it, whatever its own
/// deadline.
pub(crate) fn is_debt(view: &PaymentView) -> bool {
    view.outcome_at >= Some(view.claim_until) || view.is_unpromised
}

/// Formats a payment error for the user, with amounts in major units and the next step.
pub(crate) fn pay_error_message(error: &PayError, request: &PaymentRequest, now: u32) -> String {
    let sum = |amount: &Amount| show(amount.minor(), request.currency);
    match error {
        PayError::Expired if now > request.expires => format!(
            "the request expired {} ago: ask for a new one. If it was made just now, the clock of \
             one of the two phones is wrong: set it",
            in_words((now - request.expires).into())
        ),
        PayError::Limit { left } | PayError::Cap { cap: left } if left.is_zero() => {
            "nothing is left of your limit: it is renewed at the next contact with your bank"
                .to_owned()
        }
        PayError::Limit { left } | PayError::Cap { cap: left } => format!(
            "you can pay at most {} in one payment now: pay in parts, or ask your bank for more \
             with `hundi limit`",
            sum(left)
        ),
        PayError::Unsettled { unsettled, cap } => format!(
            "{unsettled} payments have not reached your bank yet: until they do, one payment can \
             be at most {}",
            sum(cap)
        ),
        PayError::AmountDiffers { asked: paid } if request.amount.is_none() => format!(
            "you have paid {} for this request before: ask for another one to pay more",
            sum(paid)
        ),
        PayError::AmountDiffers { asked } => {
            format!("the request is for {}: pay exactly that", sum(asked))
        }
        error => in_major_units(&error.to_string(), request.currency),
    }
}

/// Formats the error of a payment that exceeds all that a device can pay, so that paying in parts
/// would not help. With an advance, that is the lower of its grants and of its owner's money and
/// guaranteed sales.
pub(crate) fn limit_message(
    error: &PayError,
    engine: &Engine,
    shelf: &dyn Shelf,
    request: &PaymentRequest,
    now: u32,
) -> Option<String> {
    let PayError::Limit { left } = *error else { return None };
    let balance = engine.balance(now, shelf)?;
    let left = if engine.advance().is_binding { left.min(balance.in_parts) } else { left };
    let offered: u64 = balance.grants.iter().map(|it| it.left.minor()).sum();
    Some(if left.minor() < offered || offered == 0 && balance.withheld.is_zero() {
        pay_error_message(&PayError::Limit { left }, request, now)
    } else if balance.withheld.is_zero() {
        format!(
            "you can pay at most {} offline now: connect to your bank, or ask it for more with \
             `hundi limit`",
            show(offered, request.currency)
        )
    } else {
        format!(
            "your own offline money and your guaranteed sales come to {}: pay at most that, sell \
             more first, or connect to your bank",
            show(offered, request.currency)
        )
    })
}

/// Returns the stable code of a payment error, if it has one of its own.
pub(crate) fn pay_error_code(error: &PayError) -> Option<&'static str> {
    Some(match error {
        PayError::Own => "own",
        PayError::Network => "other-network",
        PayError::Currency { .. } => "currency",
        PayError::Limit { .. } | PayError::Cap { .. } => "limit",
        PayError::Unsettled { .. } | PayError::TooManyUnsettled { .. } => "unsettled",
        PayError::Sign(SignError::NoGrant) => "no-limit",
        PayError::Barred | PayError::Sign(SignError::Stopped) => "stopped",
        PayError::Sign(SignError::Unable(WalletUnavailable::Copied)) => COPIED,
        PayError::Policy => "not-allowed",
        PayError::Expired => "request-over",
        PayError::AmountMissing | PayError::AmountDiffers { .. } | PayError::ZeroAmount => "amount",
        _ => return None,
    })
}

/// Returns the stable code of an error in parsing a payment request.
pub(crate) fn request_error_code(error: &ReadRequestError) -> &'static str {
    match error {
        ReadRequestError::OtherNetwork => "other-network",
        ReadRequestError::Parse(ParseRequestError::Damaged) => "damaged",
        ReadRequestError::Parse(_) => "no-request",
    }
}

/// Explains why the bank rejected a request for an offline limit.
fn explain_limit_outcome(outcome: Outcome) -> Option<&'static str> {
    Some(match outcome {
        Outcome::RejectedUncovered => "your account holds no money: pay some in, then ask again",
        Outcome::RejectedRefused => "your bank declined a limit this high: contact the bank",
        outcome => return explain_payment_outcome(outcome),
    })
}

fn explain_payment_outcome(outcome: Outcome) -> Option<&'static str> {
    Some(match outcome {
        Outcome::Settled => return None,
        Outcome::Contested => {
            "the payer spent the same money twice: the bank decides whether it is paid"
        }
        Outcome::Returned => "the payee returned it",
        Outcome::RejectedUncovered => {
            "the payer's limit does not cover it, or the bank denied it: ask the bank"
        }
        Outcome::RejectedLate => "it reached the bank late, and the bank does not collect it",
        Outcome::RejectedFrozen => "the payer was frozen, and the payee's device knew it",
        Outcome::RejectedUnopened => "the bank could not read it in time",
        Outcome::RejectedRefund => {
            "the sale was not paid or is already refunded, or the refunding phone was stopped"
        }
        Outcome::RejectedRefused => "the payee refused it",
        Outcome::RejectedKind => "the bank does not know this kind of payment",
    })
}

fn explain_payee_verdict(verdict: PayeeVerdict) -> Option<&'static str> {
    Some(match verdict {
        PayeeVerdict::Accepted => return None,
        PayeeVerdict::RefusedContradiction => "the payer spent the same money twice",
        PayeeVerdict::RefusedFrozen => "the payer is frozen",
        PayeeVerdict::RefusedRequest => "its request is unknown, cancelled or already paid",
        PayeeVerdict::RefusedMismatch => "it is not what the payee asked for",
        PayeeVerdict::RefusedLimit => "it is more than the payer's bank allows for one payment",
        PayeeVerdict::RefusedTerms => "the payer's bank does not allow it",
        PayeeVerdict::RefusedDeclined => {
            "the payee takes only guaranteed sales, or no payments from the payer's bank: pay less or another way"
        }
    })
}
