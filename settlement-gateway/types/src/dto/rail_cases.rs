//! Rail cases: differences between the books and a provider's records, open until they are resolved.

use super::bookings::BookingKind;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// What differs between the books and the provider's records.
// Stored in the journal: only append variants.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum RailCaseType {
    /// The provider has a payment that the bank does not know.
    #[default]
    UnknownToBank,
    /// The provider has paid, and the books have the payment as unpaid.
    PaidAtProviderOnly,
    /// The books have the payment as paid, and the provider does not.
    PaidAtBankOnly,
    /// The amounts or currencies differ.
    Amount,
    /// The provider has paid or collected more than once.
    Duplicate,
    /// The payment is under review.
    Unresolved,
    /// This rail has paid a payment that the bank moved to another rail.
    PaidOnOtherRail,
    /// The provider lists a refund that the books lack.
    RefundNotBooked,
    /// The provider lists a lost chargeback that the books lack.
    ChargebackNotBooked,
    /// The books have a refund or chargeback that has failed at the provider.
    ReturnUndone,
    /// A chargeback is not decided yet.
    Dispute,
    /// A refund is in progress at the provider.
    RefundPending,
    /// The provider's balance differs from its account in the books.
    Balance,
}

/// How a case was closed.
// Stored in the journal: only append variants.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum RailCaseResolution {
    /// Somebody closed it with a reason.
    Staff,
    /// A movement was booked under its reference.
    RailBooking,
    /// A step of the payment was booked.
    Step,
    /// The payment's outcome was booked.
    PaymentEnded,
    /// The provider gave the money back to its payer.
    Returned,
    /// The dispute was won, or the refund failed.
    NotReturned,
    /// The provider's records now agree with the books.
    RecordsAgree,
}

/// Whether money came into the bank's account at the provider, or left it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RailCaseDirection {
    In,
    Out,
}

/// Whether a case still needs attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RailCaseStatus {
    Open,
    Closed,
}

/// A difference between the books and a provider's records. There is one per rail and reference.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailCase {
    /// The case's ID.
    pub id: String,
    /// Whether the case still needs attention.
    pub status: RailCaseStatus,
    /// When the difference was first found, in Unix seconds.
    pub created_at: u64,
    /// When the difference last changed or, for balances, last appeared, in Unix seconds.
    pub updated_at: u64,
    /// The rail's name.
    pub rail: String,
    /// The provider's reference, or `balance` and a currency. Empty if a restore has lost it.
    pub reference: String,
    /// What differs.
    #[serde(rename = "type")]
    pub kind: RailCaseType,
    /// What differs, in plain words.
    pub description: String,
    /// What to do about it. Null once the case is closed.
    pub next_step: Option<String>,
    /// The external payment's ID.
    pub payment: Option<String>,
    /// The payment's account.
    pub account: Option<String>,
    /// Whether the payment was under review when it was last compared.
    pub is_under_review: bool,
    /// The merchant ID of an incoming payment.
    pub payee: Option<String>,
    /// The currency in the books.
    pub bank_currency: Option<String>,
    /// The amount in the books. In a case about a refund or chargeback, what is left after returns.
    pub bank_minor: Option<u64>,
    /// The currency at the provider.
    pub provider_currency: Option<String>,
    /// The amount at the provider, in the same sense. For a duplicate, the total of all payments.
    pub provider_minor: Option<u64>,
    /// For a balance, the provider's minus that in the books, less what open payments can explain.
    pub difference_minor: Option<i64>,
    /// The total of the undecided chargebacks and refunds.
    pub pending_minor: Option<u64>,
    /// The payment's direction, if the provider states it.
    pub direction: Option<RailCaseDirection>,
    /// The provider's charge for a payment that is not booked on its account.
    pub charge_minor: Option<u64>,
    /// The type of the booking that usually resolves the case.
    pub booking_type: Option<BookingKind>,
    /// That booking's `amount_minor`.
    pub booking_minor: Option<i64>,
    /// The provider's own words.
    pub provider_message: Option<String>,
    /// When the case was closed, in Unix seconds.
    pub closed_at: Option<u64>,
    /// How the case was closed.
    pub resolution: Option<RailCaseResolution>,
    /// The login of the staff member who closed it, or empty for the operator or an API key.
    pub closed_by: Option<String>,
    /// Why the case was closed.
    pub reason: Option<String>,
}

/// A page of cases, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailCases {
    /// The cases.
    pub cases: Vec<RailCase>,
}

/// Filter for the list of cases.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct RailCaseFilter {
    /// Only open or only closed cases.
    #[param(inline)]
    pub status: Option<RailCaseStatus>,
    /// Only this rail's cases.
    pub rail: Option<String>,
    /// Only cases of this type.
    #[serde(rename = "type")]
    #[param(inline)]
    pub kind: Option<RailCaseType>,
}

/// A request to close a case.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseRailCase {
    /// Why the difference needs no further action. Required, except in a change request, whose own
    /// reason is the default.
    pub reason: Option<String>,
}

/// The open rail cases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OpenRailCases {
    /// Their number.
    pub count: usize,
    /// The oldest 100 of them.
    pub cases: Vec<OpenRailCase>,
}

/// A summary of an open rail case, without personal data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OpenRailCase {
    /// The case's ID.
    pub id: String,
    /// The rail's name.
    pub rail: String,
    /// What differs.
    #[serde(rename = "type")]
    pub kind: RailCaseType,
    /// When the difference was first found, in Unix seconds.
    pub created_at: u64,
    /// The external payment's ID.
    pub payment: Option<String>,
}
