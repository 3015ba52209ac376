//! Payment lifecycle states and purposes.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, RequestId};
use hundi_ledger::money::Amount;

/// The state of a payment, refund or other wallet entry, as far as this device knows.
///
/// A successful payment normally goes from `Signed` through `Received` to `Settled`. The bank's
/// intermediate states (submitted, posted) are not visible here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum PaymentState {
    /// The payer has signed and stored the entry, and it counts against the offline limit.
    Signed,
    /// The payee has the entry, but has not yet accepted or refused it.
    Delivered,
    /// The payee has accepted the payment with a signed receipt.
    Received,
    /// The bank has paid the payee. This is final unless the payee refuses the payment, or the bank
    /// returns it.
    Settled,
    /// The payee has refused the payment with a signed receipt, or the bank has returned it.
    Refused,
    /// The bank has rejected the entry.
    Rejected,
    /// The bank has found a conflicting entry by the payer, and a review will decide. Or the
    /// payment reached the bank late, and the payer owes it.
    Contested,
    /// The deadline for reaching the bank has passed without a known outcome, for a voucher or an
    /// entry that moves no money. Other payments remain owed, and keep their state.
    Lapsed,
}

impl PaymentState {
    /// Returns the state's lower-case name, as used in all user interfaces and APIs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Signed => "signed",
            Self::Delivered => "delivered",
            Self::Received => "received",
            Self::Settled => "settled",
            Self::Refused => "refused",
            Self::Rejected => "rejected",
            Self::Contested => "contested",
            Self::Lapsed => "lapsed",
        }
    }
}

/// The purpose of a wallet entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Purpose {
    /// Pays a payment request.
    Payment {
        /// The id of the payment request.
        request: RequestId,
        /// The spending category, in the network's numbering, or 0 if unspecified.
        category: u8,
    },
    /// Refunds all or part of a payment.
    Refund {
        /// The id of the refunded payment.
        original: Hash,
    },
    /// Asks the bank for a spending grant. Moves no money.
    GrantRequest {
        /// The requested offline limit, or zero to let the bank choose.
        limit: Amount,
    },
    /// Closes a spending grant. Moves no money.
    Close,
}
