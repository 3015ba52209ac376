//! Errors from commands and from loading an engine. Their messages suggest a next step.

use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::limits::REFUNDS_PER_PAYMENT_MAX;
use hundi_ledger::log::DraftError;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::verdict::payer::SpendError;
use thiserror::Error;

/// The reason that the wallet cannot execute any command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum WalletUnavailable {
    /// The engine was loaded without keys, so it only relays.
    #[error("this node has no wallet: start it with a key")]
    NoKeys,
    /// A write to the store has failed ([`crate::Input::PersistFailed`]).
    #[error("the store has failed: check the disk and start the node again")]
    StoreFailed,
    /// The store is a copy, which may lack what the key has signed since ([`crate::Control::Copied`]).
    #[error(
        "this wallet was copied or restored from a backup, so it signs nothing: its key may have \
         signed more since. `hundi resume` says how to go on"
    )]
    Copied,
}

/// The reason that the wallet could not sign an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum SignError {
    /// The wallet is unavailable.
    #[error(transparent)]
    Unable(#[from] WalletUnavailable),
    /// This device's key was also used elsewhere, as after cloning or a restore from backup, so the
    /// device has permanently stopped signing.
    #[error("this key was used elsewhere: enrol a new key with the bank")]
    Stopped,
    /// No usable spending grant is held.
    #[error("you have no offline limit: connect to your bank to get one")]
    NoGrant,
    /// The log has run out of sequence numbers, or its running total would overflow.
    #[error("the log of this key is full: enrol a new key with the bank")]
    Full,
    /// The bank's or the payee's encryption key is invalid.
    #[error("a sealing key is not valid: ask for a new request or grant")]
    SealingKey,
}

impl From<DraftError> for SignError {
    fn from(error: DraftError) -> Self {
        match error {
            DraftError::Stopped => SignError::Stopped,
            DraftError::Closed(_) => SignError::NoGrant,
            DraftError::Full | DraftError::Amount(_) => SignError::Full,
        }
    }
}

/// The reason that [`crate::ask::Request`] failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum RequestError {
    /// The wallet is unavailable.
    #[error(transparent)]
    Unable(#[from] WalletUnavailable),
    /// No grant certifies this device's key yet, so it cannot be paid.
    #[error("this key is not enrolled with its bank yet: connect to the bank first")]
    NotEnrolled,
    /// The requested currency differs from the wallet's, which is given here.
    #[error("this wallet is in {0}: ask for that currency")]
    Currency(Currency),
    /// The requested amount is zero.
    #[error("ask for more than 0, or leave the amount to the payer")]
    ZeroAmount,
    /// The request's lifetime is zero.
    #[error("the request would expire at once: give it more time")]
    Expires,
    /// [`crate::limits::REQUESTS_MAX`] requests are already open.
    #[error("too many open requests: wait until some are paid or expire")]
    TooMany,
}

/// The reason that [`crate::ask::Pay`] or [`crate::ask::Recall`] failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum PayError {
    /// The entry could not be signed.
    #[error(transparent)]
    Sign(#[from] SignError),
    /// The request belongs to another network.
    #[error("the request is for another network")]
    Network,
    /// The request was created by this device.
    #[error("this is your own request: somebody else has to pay it")]
    Own,
    /// The request has expired.
    #[error(
        "the request has expired: ask for a new one; if it was made just now, the clock of one of \
         the two phones is wrong"
    )]
    Expired,
    /// The request and the spending grant have different currencies.
    #[error("the request is in {asked}, but you can pay only in {granted}")]
    Currency {
        /// The request's currency.
        asked: Currency,
        /// The grant's currency.
        granted: Currency,
    },
    /// Neither the request nor the command has an amount.
    #[error("the request has no amount: enter the amount to pay")]
    AmountMissing,
    /// The command's amount differs from the request's, or from that of the payment already made
    /// for it.
    #[error("the request is for {asked} minor units: pay exactly that")]
    AmountDiffers {
        /// The expected amount.
        asked: Amount,
    },
    /// The amount is zero.
    #[error("pay more than 0")]
    ZeroAmount,
    /// The amount exceeds the remaining offline limit.
    #[error("only {left} minor units are left of your limit")]
    Limit {
        /// The remaining limit.
        left: Amount,
    },
    /// The amount exceeds the grant's cap on a single payment.
    #[error("one payment can be at most {cap} minor units now")]
    Cap {
        /// The maximum amount of one payment.
        cap: Amount,
    },
    /// The amount is too large while earlier payments are unsettled, because payees then accept
    /// only smaller ones.
    #[error(
        "{unsettled} payments have not reached your bank yet: until they do, one payment can be at \
         most {cap} minor units"
    )]
    Unsettled {
        /// The number of earlier unsettled entries.
        unsettled: u32,
        /// The maximum amount that payees currently accept.
        cap: Amount,
    },
    /// Too many earlier payments are unsettled for payees to accept any amount.
    #[error("{unsettled} payments have not reached your bank yet: until they do, you cannot pay")]
    TooManyUnsettled {
        /// The number of earlier unsettled entries.
        unsettled: u32,
    },
    /// The bank has frozen this key, or a double-spend proof exists against it.
    #[error("this device is blocked from making payments: contact your bank")]
    Barred,
    /// The grant's policy does not allow this payee or spending category.
    #[error("your bank does not allow payments to this payee, or for this purpose")]
    Policy,
}

impl From<WalletUnavailable> for PayError {
    fn from(unable: WalletUnavailable) -> Self {
        SignError::from(unable).into()
    }
}

impl From<SpendError> for PayError {
    fn from(error: SpendError) -> Self {
        match error {
            SpendError::NoGrant => SignError::NoGrant.into(),
            SpendError::Limit { left } => PayError::Limit { left },
            SpendError::Cap { cap } => PayError::Cap { cap },
            SpendError::Unsettled { unsettled, cap } => PayError::Unsettled { unsettled, cap },
            SpendError::TooManyUnsettled { unsettled } => PayError::TooManyUnsettled { unsettled },
            SpendError::Barred => PayError::Barred,
        }
    }
}

/// The reason that [`crate::ask::Refund`] failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, BorshSerialize, BorshDeserialize)]
pub enum RefundError {
    /// The entry could not be signed.
    #[error(transparent)]
    Sign(#[from] SignError),
    /// This device has not received a payment with that id.
    #[error("no payment with this id was received here: look it up in the history")]
    Unknown,
    /// The payment has failed, is not accepted yet, or is contested.
    #[error("this payment was not accepted, or is not paid in full yet: check it in the history")]
    NotReceived,
    /// The payment is already fully refunded, or the total refunded so far differs from what the
    /// caller expected ([`crate::ask::Refund::returned`]).
    #[error(
        "this payment was already refunded by {refund}: {returned} minor units returned so far"
    )]
    Already {
        /// The id of the newest refund.
        refund: Hash,
        /// The total refunded so far.
        returned: Amount,
    },
    /// The owner has an advance, and the refund exceeds her own money and guaranteed sales.
    #[error(
        "you can refund at most {left} minor units until your bank has paid more of your sales"
    )]
    Funds {
        /// What she can spend.
        left: Amount,
    },
    /// The payment already has the maximum number of partial refunds.
    #[error(
        "a payment can be refunded in at most {REFUNDS_PER_PAYMENT_MAX} parts: for the rest, ask \
         the payer to send you a payment request"
    )]
    Parts,
    /// The amount is zero or exceeds the unrefunded remainder.
    #[error("the refund must be more than 0 and at most {left} minor units")]
    Sum {
        /// The unrefunded remainder.
        left: Amount,
    },
    /// The bank has frozen this key, or a double-spend proof exists against it.
    #[error("this device is blocked from making payments: contact your bank")]
    Barred,
    /// The owner has closed the offline limit, so no grant is left to sign the refund under.
    #[error(
        "you have closed your offline limit, so this device cannot make refunds: ask your bank for \
         a new limit, or make the refund at the bank"
    )]
    Ended,
    /// The payer uses another bank, so the refund must be paid from this device's offline limit,
    /// which cannot cover it.
    #[error(
        "the payer is at another bank, so a refund uses your limit: ask your bank for a larger one \
         ({0})"
    )]
    OtherBank(SpendError),
}

impl From<WalletUnavailable> for RefundError {
    fn from(unable: WalletUnavailable) -> Self {
        SignError::from(unable).into()
    }
}

/// The reason that an engine could not be loaded: the store is corrupt, or does not match the
/// network or keys.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LoadError {
    /// A stored item cannot be decoded as an item of this network.
    #[error("a stored item cannot be read ({0}): is this the store of another network?")]
    Item(DecodeError),
    /// The engine state row with this key cannot be decoded.
    #[error("the stored state under {0:?} cannot be read: restore the store, or enrol a new key")]
    State(Vec<u8>),
    /// The signing key in [`crate::Keys`] does not match its author.
    #[error("the signing key is not that of author {0}")]
    Key(AuthorId),
    /// The store holds the log of another author, which is given here.
    #[error("the store belongs to author {0}: use its keys, or another directory")]
    OtherAuthor(AuthorId),
    /// The store contains entries that this device signed, but has lost the log state needed to
    /// sign the next one.
    #[error("the store has lost the state of the log: enrol a new key")]
    LogMissing,
}
