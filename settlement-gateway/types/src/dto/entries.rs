//! Submission and settlement status of offline payments.
//!
//! An entry is a signed record in a device's payment log: a payment, a refund or a limit request.
//! An item is any signed protocol record, such as an entry or a payee's receipt.

use hundi_api::payment::PaymentStatus;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The response to a submitted batch of signed records, such as offline payments and receipts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Submitted)]
pub struct SubmitResponse {
    /// The result for each submitted record, in submission order.
    pub items: Vec<ItemVerdict>,
}

/// A preview of a file of offline payments exported from a device, uploaded but not yet imported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ReadItems)]
pub struct ItemsPreview {
    /// The upload ID to pass to `POST /v1/entries/take`.
    pub file: String,
    /// The number of signed records of any kind in the file.
    pub items: usize,
    /// The number of records in the file that come from devices' payment logs, such as payments and
    /// refunds.
    pub entries: usize,
    /// Whether the file is complete. A truncated file is imported up to the point of truncation.
    pub whole: bool,
}

/// A request to import an uploaded file of a device's offline payments.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TakeItems)]
pub struct ImportItems {
    /// The upload ID returned by `POST /v1/entries/read`.
    pub file: String,
}

/// The result of importing a file of a device's offline payments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = TakenItems)]
pub struct ImportedItems {
    /// The number of records in the file with each result, such as `accepted` or `duplicate`.
    pub counts: BTreeMap<String, usize>,
    /// The first few records in the file that were rejected or must be retried, with their reasons.
    pub open: Vec<ItemVerdict>,
}

/// The result for one submitted record, such as an offline payment or receipt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemVerdict {
    /// The submitted record's ID; null if it could not be decoded.
    pub id: Option<String>,
    /// The result: `accepted`, `rejected`, `adjusted` (affected by a double spend, or returned to
    /// the payer), `duplicate` or `retry`.
    pub verdict: String,
    /// The settlement outcome, once the bank has decided.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// A stable code that explains the record's `verdict`, such as why it was rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The hex-encoded double-spend proof, if the paying device signed conflicting payments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<String>,
}

/// The settlement status of an offline payment or other entry in a device's signed log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Entry {
    /// The ID of this entry in the device's signed payment log.
    pub id: String,
    /// The ID of the device that signed the entry.
    pub author: String,
    /// The sequence number in the device's log.
    pub sequence: u32,
    /// The serial number of the offline spending allowance (grant) that the payment draws on.
    pub serial: u16,
    /// The amount charged against the device's offline spending allowance, in minor units.
    pub amount_minor: u64,
    /// The amount that the payment or refund transfers to the payee, in minor units.
    pub sum_minor: u64,
    /// The signing time by the device's clock, in Unix seconds.
    pub created_at: u64,
    /// Whether the entry has settled. `standing` says more.
    pub status: PaymentStatus,
    /// The settlement stage. While pending: `header_only` (known only from a double-spend proof),
    /// `submitted`, `contested` (unpaid because of a double spend) or `provisional` (paid, but
    /// reversible until the double-spend case closes). Then `settled`, `returned`, or `rejected_`
    /// followed by the reason.
    pub standing: String,
    /// The settlement outcome, once the bank has decided.
    pub outcome: Option<String>,
    /// The payee, once known.
    pub payee: Option<String>,
    /// For a refund, the ID of the original payment.
    pub original: Option<String>,
    /// The amount paid to the payee so far, in minor units.
    pub paid_minor: u64,
    /// Whether the payee refused the payment.
    pub refused: bool,
    /// The reason code with which the payee's device refused the payment: `RefusedContradiction`,
    /// `RefusedFrozen`, `RefusedRequest`, `RefusedMismatch`, `RefusedLimit`, `RefusedTerms` or
    /// `RefusedDeclined`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<String>,
    /// The amount refunded, if any, in minor units.
    pub refunded_minor: Option<u64>,
}
