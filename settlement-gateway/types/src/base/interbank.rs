//! Online payments between member banks: their rails, references and outcomes.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::BankNumber;
use serde::{Deserialize, Serialize};

const RAIL_PREFIX: &str = "bank-";
const REFERENCE_PREFIX: &str = "interbank-";

/// Returns the name of a member's rail.
pub fn rail(member: BankNumber) -> String {
    format!("{RAIL_PREFIX}{member}")
}

/// Returns the reference under which both banks know a payment.
pub fn reference(payment: &[u8; 16]) -> String {
    format!("{REFERENCE_PREFIX}{:032x}", u128::from_be_bytes(*payment))
}

/// Returns the member that a payment is with, even if it is no longer configured. The rail's name
/// is not enough, because a provider's rail may also be called `bank-2`.
pub fn member(rail: &str, reference: &str) -> Option<BankNumber> {
    let number = rail.strip_prefix(RAIL_PREFIX)?.parse().ok()?;
    reference.starts_with(REFERENCE_PREFIX).then_some(BankNumber(number))
}

/// The final decision of the payee's bank. It is stored in the journal, so only append variants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Credited { currency: String, minor: u64 },
    Refused(Refusal),
}

/// The reason why the payee's bank refuses a payment. Only append variants.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    thiserror::Error,
)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    #[error("there is no such open account")]
    NoPayee,
    #[error("the account is in another currency")]
    OtherCurrency,
    #[error("the code is not valid for this payment")]
    CodeInvalid,
    #[error("the code is already paid")]
    CodePaid,
    #[error("the paying bank is suspended")]
    Suspended,
    #[error("the payment would exceed the paying bank's cap")]
    CapReached,
    #[error("the payment had not arrived when the paying bank cancelled it")]
    Cancelled,
}
