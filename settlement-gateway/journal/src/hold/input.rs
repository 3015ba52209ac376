//! Hold commands and their errors.

use super::{Actor, Ending, EscrowId, HoldTerms};
use crate::books::account::CustomerId;
use alloc::boxed::Box;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::money::{Amount, Currency};

/// A command on a hold (money in escrow). Each is atomic and idempotent.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum HoldInput {
    /// Open a hold, and fund it unless it is a shared bill.
    Open {
        /// The terms.
        terms: Box<HoldTerms>,
        /// The initiator.
        actor: Actor,
    },
    /// Pay one share of a shared bill. The last share triggers the payment to the payee.
    Fund {
        /// The hold.
        pot: EscrowId,
        /// The payer's index.
        payer: u8,
    },
    /// Pay a held payment to its payee, and return any remainder to the payer.
    Capture {
        /// The hold.
        pot: EscrowId,
        /// The amount to capture; `None` for all of it.
        amount: Option<Amount>,
        /// The initiator.
        actor: Actor,
    },
    /// Redeem a voucher.
    Redeem {
        /// The hold that funds the batch of vouchers.
        pot: EscrowId,
        /// The voucher's position in its batch, from 1.
        place: u16,
        /// The account to pay.
        payee: CustomerId,
        /// Whether a shop accepted the voucher offline, so that it can still be redeemed for a
        /// while after expiry.
        is_claim: bool,
        /// The initiator.
        actor: Actor,
    },
    /// End a hold and return its money. Does nothing if it has ended.
    Void {
        /// The hold.
        pot: EscrowId,
        /// The initiator.
        actor: Actor,
    },
    /// Release funds that back an account's offline app tokens.
    ReleaseCover(CoverRelease),
    /// Import a legacy hold (journal format 1), whose terms were stored outside the journal.
    Adopt {
        /// The terms.
        terms: Box<HoldTerms>,
        /// Who cancelled the hold, if it was already cancelled.
        voided_by: Option<Actor>,
    },
    /// Return the money of a legacy hold (journal format 1) whose terms are lost.
    VoidFrozen {
        /// The hold.
        pot: EscrowId,
        /// The initiator.
        actor: Actor,
    },
}

/// A request to move funds that back an app's offline tokens out of escrow and into the owner's
/// account, earliest deadline first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CoverRelease {
    /// The idempotency reference, also used for the payment to `payee`.
    pub reference: [u8; 16],
    /// The account that owns the funds.
    pub account: CustomerId,
    /// The currency.
    pub currency: Currency,
    /// The maximum amount to release.
    pub amount: Amount,
    /// The minimum balance to leave in escrow.
    pub keep: Amount,
    /// If set, the account pays `amount` to this payee atomically with the release.
    pub payee: Option<CustomerId>,
}

/// The reason why a hold command was rejected. Retrying never helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HoldError {
    /// The journal has no such hold.
    #[error("there is no such hold")]
    Unknown,
    /// The hold has ended, or its deadline has passed.
    #[error("this hold has ended")]
    Ended(Ending),
    /// The reference belongs to a hold with other terms.
    #[error("this reference was used for another hold: choose another one")]
    Exists,
    /// Another batch of vouchers has this number.
    #[error("another sheet has this number")]
    NumberTaken,
    /// The terms are inconsistent, or do not allow the request.
    #[error("the terms of the hold do not allow this")]
    Terms,
    /// An ordinary account operation tried to use an escrow account.
    #[error("an escrow account is changed only through its hold")]
    Escrow,
}
