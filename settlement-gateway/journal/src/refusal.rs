//! Errors for rejected commands. A rejected command changes no state.

use crate::books::account::{Account, CustomerId};
use crate::hold::HoldError;
use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::{BankNumber, Hash, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::sign::KeyError;
use hundi_ledger::trust::VerifyError;

/// The reason why a command was rejected. Submissions never fail as a whole: see
/// [`crate::output::Verdict`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandleError {
    /// The bank is halted until [`crate::input::Input::Resume`]: the journal was restored from a
    /// backup, or lacks a record that the bank signed.
    #[error(
        "the bank has stopped, because its journal was restored from a backup or lacks a record that it signed"
    )]
    Stopped,
    /// No such customer. Open it first.
    #[error("the bank has no account {0}")]
    UnknownCustomer(CustomerId),
    /// No such author. Enrol it first.
    #[error("the bank has no device with key {0}")]
    UnknownAuthor(PublicKey),
    /// The certificate was not installed.
    #[error(transparent)]
    Install(#[from] InstallError),
    /// The key was not enrolled.
    #[error(transparent)]
    Enrol(#[from] EnrolError),
    /// The grant was not issued.
    #[error(transparent)]
    IssueGrant(#[from] IssueGrantError),
    /// The operation was not carried out.
    #[error(transparent)]
    Operate(#[from] OperateError),
    /// The double-spend review was not closed.
    #[error(transparent)]
    CloseCase(#[from] CloseCaseError),
    /// The clearing (batch of interbank payments) was not issued or imported.
    #[error(transparent)]
    Clearing(#[from] ClearingError),
    /// The command on an escrow hold was rejected.
    #[error(transparent)]
    Hold(#[from] HoldError),
    /// The journal has no event that could record the input.
    #[error("the journal cannot record this")]
    Unsupported,
}

/// Why a certificate was not installed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InstallError {
    /// The bytes do not decode as a certificate.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The certificate is not signed by a root key of this network.
    #[error(transparent)]
    Verify(#[from] VerifyError),
    /// The certificate belongs to another bank.
    #[error("the certificate is for another bank")]
    OtherBank,
    /// The certificate would invalidate records already signed under an earlier one. Have the root
    /// key sign one that keeps the earlier certificate valid for longer.
    #[error(
        "certificate {number} honours certificate {earlier} only up to epoch {epoch_last}, and \
         these books are at {epoch}: have the root sign one with a later bound"
    )]
    Bound {
        /// The certificate's number.
        number: u16,
        /// The earlier certificate.
        earlier: u16,
        /// The last epoch (heartbeat number) in which the earlier certificate would be valid.
        epoch_last: u32,
        /// The bank's current epoch (heartbeat number).
        epoch: u32,
    },
}

/// Why an operation was not carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OperateError {
    /// No transfer in this currency has that reference.
    #[error("there is no such transfer")]
    NoTransfer,
    /// The refund exceeds the remaining refundable amount, given here.
    #[error("only {0} minor units are left to refund")]
    Returned(Amount),
    /// The withdrawal would leave too little to back outstanding double-spend guarantees. Holds the
    /// withdrawable amount, in minor units.
    #[error("guarantees may still need the rest of the pool: {0} minor units can be withdrawn")]
    Needed(i128),
    /// The amount is zero.
    #[error("the amount has to be above zero")]
    Zero,
    /// The reference was used for another operation. Choose another reference.
    #[error("this reference was used for another operation: choose another one")]
    Reference,
    /// The account has insufficient funds.
    #[error("insufficient funds in the {} account", .0.kind())]
    Funds(Account),
    /// The amount exceeds the other bank's debt. Import its clearings (payment batches) first.
    #[error("bank {0} owes only {1} minor units")]
    Owed(BankNumber, i128),
    /// The amount includes payments not yet reported to the other bank in a clearing. Those can
    /// still be returned to their payers, so the bank could pay twice. Issue a clearing first.
    #[error("clearings issued to bank {0} cover only {1} minor units")]
    Untold(BankNumber, i128),
    /// The grant has no funds reserved for lost entries, or its claim period has not ended.
    #[error("nothing is left over under this grant, or its claims have not ended")]
    NotMissing,
    /// Cover has paid a lost sale to this account, under this grant.
    #[error(
        "cover has already paid this account for a lost sale under this grant: pay out to the payer instead"
    )]
    Claimed,
    /// The source and destination are the same account.
    #[error("an account cannot pay itself: name another one")]
    Itself,
    /// The amount exceeds the customer's debt, which excludes payouts still under review.
    #[error("the bank's claim on this customer is only {0} minor units")]
    Claim(Amount),
}

/// Why a key was not enrolled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EnrolError {
    /// The key is weak: its signatures would be ambiguous. Generate another key.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The encryption key is a small-order curve point. Generate another key.
    #[error("the sealing key is of small order")]
    SealingKey,
    /// The key is already enrolled at this bank.
    #[error("this key is enrolled already")]
    Known,
    /// The key was enrolled in a lost part of the journal, and a second enrolment would conflict
    /// with that. Rebuild from the device's records, or generate another key.
    #[error("this key was enrolled in a part of the journal that was lost")]
    Lost,
    /// The bank has no encryption key to put in grants.
    #[error("the bank has no sealing key")]
    NoSealingKey,
}

/// Why no grant was issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IssueGrantError {
    /// The limit is zero.
    #[error("the limit of a grant has to be above zero")]
    Nothing,
    /// The author is frozen: enrol a new key.
    #[error("the device is frozen")]
    Frozen,
    /// The device has too many active grants, or has used up its grant serial numbers.
    #[error("the device has reached the maximum number of grants")]
    TooMany,
    /// The author's checkpoints have no room to list the outcomes of more payments.
    #[error("the device has paid too often to get another grant now")]
    Crowded {
        /// The time at which enough older grants' claim periods will have ended to make room, Unix
        /// seconds.
        until: u32,
    },
    /// The limit plus the double-spend guarantee overflows `Amount`.
    #[error("limit and guarantee together are too large")]
    TooMuch,
    /// The customer's balance does not cover the limit.
    #[error("the balance does not cover the limit")]
    Funds,
    /// The bank's pool for double-spend guarantees is too small to back another one.
    #[error("the guarantee pool does not cover this guarantee")]
    Pool,
    /// The terms fail the grant record's validation.
    #[error(transparent)]
    Terms(#[from] DecodeError),
    /// The bank has no encryption key to put in grants.
    #[error("the bank has no sealing key")]
    NoSealingKey,
}

/// The reason why a double-spend review could not be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CloseCaseError {
    /// The device has no open review case.
    #[error("this device has no open case")]
    NotOpen,
    /// Payees may still submit payments under one of the device's grants. Close the review after
    /// this time (Unix seconds).
    #[error("payees may still claim until {0} (Unix seconds)")]
    TooEarly(u64),
    /// A payment listed for denial is not pending in this review.
    #[error("payment {0} is not pending in this case")]
    NotProvisional(Hash),
}

/// The reason why a clearing (batch of interbank payments) was not issued or imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClearingError {
    /// The network has no other bank of that number.
    #[error("the network has no other bank {0}")]
    Bank(BankNumber),
    /// The bytes do not decode as a clearing.
    #[error("not a clearing of this network: {0}")]
    Decode(#[from] DecodeError),
    /// The signature or its certificate is invalid.
    #[error(transparent)]
    Verify(#[from] VerifyError),
    /// A later certificate has revoked the signing key.
    #[error(
        "clearing {number} of bank {bank} was signed with a key that is no longer valid: ask that \
         bank for a new file"
    )]
    Certificate {
        /// The issuing bank.
        bank: BankNumber,
        /// The clearing's number.
        number: u32,
    },
    /// The clearing is between two other banks.
    #[error("the clearing is from bank {bank} to bank {to}")]
    NotForUs {
        /// The debtor bank.
        bank: BankNumber,
        /// The creditor bank.
        to: BankNumber,
    },
    /// An earlier clearing has not been imported yet.
    #[error("clearing {given} of bank {bank} is not the next one: take {expected} first")]
    Gap {
        /// The issuing bank.
        bank: BankNumber,
        /// The number of the next clearing to import.
        expected: u32,
        /// The number of the submitted clearing.
        given: u32,
    },
    /// A different clearing with this number is already recorded.
    #[error(
        "bank {bank} already issued another clearing with number {number}: ask it which one is valid"
    )]
    Other {
        /// The issuing bank.
        bank: BankNumber,
        /// The clearing's number.
        number: u32,
    },
    /// This payment already appeared in an earlier clearing.
    #[error("payment {0} was in an earlier clearing: ask the issuing bank which one is valid")]
    Twice(Hash),
}
