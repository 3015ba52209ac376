//! Transfers: a customer's payment before it is posted, and the errors that reject it.

use super::order_log::Funding;
use crate::error::Problem;
use hundi_api::customer::Place as RequestLocation;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::fact::Fact as StoredFact;
use hundi_journal::hold::{EscrowId, HoldTerms};
use hundi_journal::input::{Input, Operation};
use hundi_ledger::money::{Amount, Currency};
use hundi_risk::place::Place;

/// Money that a customer moves from one account to another.
#[derive(Clone, Debug)]
pub struct Transfer {
    pub id: PaymentId,
    /// The idempotency key, if `id` derives from a single-use code or alias instead.
    pub key: Option<OperationId>,
    pub from: CustomerId,
    pub target: Target,
    pub currency: Currency,
    pub amount: Amount,
    pub memo: Option<String>,
    /// Records signed by the payer's phone that return unspent offline funds to the account, to
    /// fund this transfer.
    pub recalled: Vec<Vec<u8>>,
    pub terms: ScreeningOptions,
}

/// The destination of a [`Transfer`].
#[derive(Clone, Debug)]
pub enum Target {
    Account(CustomerId),
    /// A share of a split bill. `payer` is the share's index.
    Share {
        pot: EscrowId,
        payer: u8,
        payee: CustomerId,
    },
    /// The escrow account of a hold that this transfer opens.
    Hold(Box<HoldTerms>),
    /// The merchant of an order, paid through escrow.
    Order(Box<Funding>),
    /// An external payment, routed through a payment provider.
    Routed(Box<Routed>),
}

/// The data written in the commit that creates an external payment.
#[derive(Clone, Debug)]
pub struct Routed {
    pub posting: RoutedPosting,
    /// The journal record of the payment's initial state. It precedes the posting, so that funds
    /// are never escrowed without a payment record.
    pub intent: Input,
    /// The ID of the `intent` record.
    pub record: [u8; 16],
    /// The payment's claim on a single-use merchant code.
    pub claim: Option<Box<StoredFact>>,
    /// The payee's account, if it is at this bank and so no provider is involved.
    pub payee: Option<CustomerId>,
}

#[derive(Clone, Debug)]
pub enum RoutedPosting {
    Hold(Box<HoldTerms>),
    Transfer(Operation),
    Exchange(Box<[Operation; 2]>),
}

impl Transfer {
    /// Builds the transfer that opens and funds a hold.
    pub fn funding_hold(hold: Box<HoldTerms>, recalled: Vec<Vec<u8>>) -> Self {
        Self {
            key: None,
            id: PaymentId(hold.funding(0)),
            from: hold.owner,
            currency: hold.currency,
            amount: hold.total().unwrap_or_default(),
            memo: None,
            recalled,
            terms: ScreeningOptions::default(),
            target: Target::Hold(hold),
        }
    }

    /// Returns the credited account, which may be an escrow account.
    pub fn to(&self) -> CustomerId {
        match &self.target {
            Target::Account(to) => *to,
            Target::Order(order) => CustomerId(order.next.account),
            Target::Share { pot, .. } => pot.account(),
            Target::Hold(terms) => terms.pot().account(),
            Target::Routed(it) => {
                it.payee.unwrap_or_else(|| EscrowId::new(&self.id.0, 0).account())
            }
        }
    }

    /// Returns the final beneficiary, if known.
    pub fn payee(&self) -> Option<CustomerId> {
        match &self.target {
            Target::Account(payee) | Target::Share { payee, .. } => Some(*payee),
            Target::Hold(terms) => terms.payee,
            Target::Order(order) => order.terms.payee,
            Target::Routed(routed) => routed.payee,
        }
    }
}

pub fn insufficient_funds() -> Problem {
    let detail = "there is not enough money in the account: pay less, or add money first";
    Problem::conflict(detail).with_code(ErrorCode::Funds)
}

/// Converts a posting error to a customer-facing one, without instructions meant for the operator.
pub fn posting_error(error: AskBankError, currency: Currency) -> Problem {
    if matches!(error, AskBankError::Refused(HandleError::Stopped)) {
        let detail = "payments are temporarily unavailable: nothing was paid. Try again later";
        return Problem::conflict(detail).with_code(ErrorCode::Stopped);
    }
    Problem::from(error).in_currency(currency)
}

/// Inputs to risk screening: the payer's location, and whether the payment may be held for review.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScreeningOptions {
    pub place: Option<Place>,
    /// The longest review hold that the payer accepts, in seconds; `None` if the payer accepts
    /// none.
    pub wait: Option<u64>,
    /// Whether this kind of payment can be held for review, given the payer's consent.
    pub can_wait: bool,
}

impl ScreeningOptions {
    /// Validates the payer's location, and builds the options for a payment that cannot be held for
    /// review.
    pub fn from_location(place: Option<RequestLocation>) -> Result<Self, Problem> {
        let place =
            place.map(|RequestLocation { latitude, longitude }| Place { latitude, longitude });
        if place.is_some_and(|it| !it.is_on_earth()) {
            let detail = "latitude must be from -90 to 90 degrees, and longitude from -180 to 180";
            return Err(Problem::input(detail).with_code(ErrorCode::Place));
        }
        Ok(Self { place, ..Self::default() })
    }

    /// Marks the payment as eligible for a review hold. `wait` is the longest delay that the payer
    /// accepts, in seconds.
    pub fn allow_review_hold(self, wait: Option<u64>) -> Self {
        Self { wait, can_wait: true, ..self }
    }
}
