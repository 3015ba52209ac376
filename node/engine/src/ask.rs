//! Typed engine commands, each paired with its response type.

use crate::input::{Command, LinkId};
use crate::output::{Answer, PayError, Published, RefundError, RequestError, SignError};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{Hash, RequestId};
use hundi_ledger::limits::MEMO_BYTES_MAX;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::request::{HINT_BYTES_MAX, HINTS_MAX, PaymentRequest};

/// A command with a statically known response type.
///
/// Convert it into a [`Command`], submit it as [`crate::Input::Command`], and pass the resulting
/// [`Answer`] to [`Ask::read`].
pub trait Ask: Into<Command> {
    /// The command's response type.
    type Answer;

    /// Extracts the typed response. Returns `None` if `answer` belongs to another kind of command.
    fn read(answer: Answer) -> Option<Self::Answer>;
}

macro_rules! answered {
    ($($asked:ident: $answer:ty,)*) => {$(
        impl From<$asked> for Command {
            fn from(asked: $asked) -> Self {
                Self::$asked(asked)
            }
        }

        impl Ask for $asked {
            type Answer = $answer;

            fn read(answer: Answer) -> Option<Self::Answer> {
                match answer {
                    Answer::$asked(answer) => Some(answer),
                    _ => None,
                }
            }
        }
    )*};
}

answered! {
    Request: Result<PaymentRequest, RequestError>,
    Pay: Result<Hash, PayError>,
    Refund: Result<Hash, RefundError>,
    Close: Result<Hash, SignError>,
    RequestGrant: Result<Hash, SignError>,
    Publish: Vec<Published>,
    Tell: Option<u64>,
    Withdraw: Option<Hash>,
    Recall: Result<Vec<Hash>, PayError>,
}

/// Creates a payment request to show to a payer, for example as a QR code.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Request {
    /// The currency, which must be that of this device's grants. `None` selects that currency.
    pub currency: Option<Currency>,
    /// The amount to request. `None` lets the payer choose.
    pub amount: Option<Amount>,
    /// A description of the payment, for the payer.
    pub memo: Text<MEMO_BYTES_MAX>,
    /// Seconds from now until the request expires.
    pub expires_s: u32,
    /// Whether the request accepts any number of payments, like a printed QR code, instead of one.
    pub standing: bool,
    /// Addresses at which the payer can reach this node on the local network.
    pub hints: List<Text<HINT_BYTES_MAX>, HINTS_MAX>,
}

/// Pays a payment request, and responds with the payment's id.
///
/// The command is idempotent: unless `again` is set, paying the same request twice returns the
/// first payment.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Pay {
    /// The payee's request.
    pub request: PaymentRequest,
    /// The amount to pay. Required if the request has none, and otherwise `None` or equal to the
    /// request's.
    pub amount: Option<Amount>,
    /// A note for the payee. `None` copies the request's memo.
    pub memo: Option<Text<MEMO_BYTES_MAX>>,
    /// The spending category, in the network's numbering, or 0 if unspecified.
    pub category: u8,
    /// Whether to make a new payment even if this device has already paid the request, as a
    /// standing (reusable) request allows.
    pub again: bool,
}

/// Refunds all or part of a received payment, and responds with the refund's id.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Refund {
    /// The id of the payment to refund, as in [`crate::wallet::PaymentView::id`].
    pub payment: Hash,
    /// The amount to refund. `None` refunds the remainder.
    pub sum: Option<Amount>,
    /// The total that the caller believes is already refunded. If earlier refunds add up to another
    /// amount, the command fails with [`RefundError::Already`], so a retry cannot refund twice.
    pub returned: Amount,
    /// A note for the payer.
    pub memo: Text<MEMO_BYTES_MAX>,
}

/// Ends the newest spending grant early, so that the bank releases the unspent money reserved for
/// it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Close;

/// Signs a request for the next spending grant, which travels to the bank over the mesh.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RequestGrant {
    /// The requested offline limit.
    pub limit: Amount,
}

/// Imports items, for example from a file or from this node's own bank, and forwards the new ones.
/// Items are verified as if a peer had sent them.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Publish {
    /// Encoded items. Any beyond [`crate::limits::PUBLISH_ITEMS_MAX`] are ignored.
    pub items: Vec<Vec<u8>>,
}

/// Sends a batch of items, in order, to one peer. A gateway uses it to notify a payee of the bank's
/// decisions on payments.
///
/// It works only between sync sessions, after the link's first one has ended. The response is the
/// batch's number on that link, or `None` if nothing was sent. Delivery is confirmed once
/// [`crate::Peer::told`] reaches that number.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Tell {
    /// The link to send on.
    pub link: LinkId,
    /// Encoded items. Any beyond [`crate::limits::PUBLISH_ITEMS_MAX`] are ignored.
    pub items: Vec<Vec<u8>>,
}

/// Cancels an unpaid payment request. Later payments of it get a signed refusal, which returns the
/// money to their payers.
///
/// If the request is already paid, nothing changes and the response is that payment's id.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Withdraw {
    /// The request to cancel.
    pub request: RequestId,
}

/// Moves unspent offline funds back to the bank account. The device does so by signing payments to
/// itself.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Recall {
    /// The total to move back to the account. Amounts from earlier `Recall` commands that the bank
    /// has not processed yet count towards it, so a retry does not move the money twice.
    pub amount: Amount,
}
