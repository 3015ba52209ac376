//! Request and response types for paying a merchant's order offline.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

// Stored in the journal: only append variants.
/// The status of an offline payment. `pending` means that the payer has double-spent, and a review
/// decides the outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[derive(BorshSerialize, BorshDeserialize)]
pub enum OfflinePaymentStatus {
    Pending,
    Succeeded,
    Failed,
}

/// An offline payment that names an order. A wallet may split one amount into several.
#[derive(Debug, Serialize, ToSchema)]
pub struct OfflinePayment {
    /// The payment's ID.
    pub id: String,
    pub status: OfflinePaymentStatus,
    /// The amount, in minor units.
    pub amount_minor: u64,
}

/// The QR codes that a payer's wallet shows for an offline payment.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OfflineCodes {
    /// All codes scanned so far, in any order. Each starts with `HUNDI*`.
    pub codes: Vec<String>,
}

/// The result of submitting an offline payment's QR codes. `incomplete`: scan more codes.
/// `surplus`: the merchant has received the money, but it does not pay the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OfflineOutcome {
    Incomplete,
    Processing,
    Paid,
    Surplus,
    Rejected,
}

/// The result of submitting an offline payment's codes.
#[derive(Debug, Serialize, ToSchema)]
pub struct OfflineSubmission {
    pub status: OfflineOutcome,
    /// The order's ID, once the payment is complete.
    pub order: Option<String>,
    /// The number of different codes received.
    pub read: usize,
    /// The number of codes that the payment has.
    pub of: usize,
}
