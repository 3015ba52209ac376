//! Request and response types for paying by QR code when two phones have no other link.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// QR codes to show to the other party of a payment (`GET /v1/payments/ID/codes`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Codes {
    /// Codes to display in a loop. Empty if the other party is already up to date.
    pub codes: Vec<String>,
}

/// A scanned or pasted QR code (`POST /v1/codes`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Code {
    /// The decoded text.
    pub text: String,
}

/// Progress of scanning a series of QR codes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = Heard))]
pub struct ScanProgress {
    /// Payment ID, once this device knows the payment.
    pub payment: Option<String>,
    /// Number of codes scanned so far.
    pub read: usize,
    /// Number of codes in the series. If all are scanned and `payment` is null, the series is meant
    /// for another device.
    pub of: usize,
}

/// The bank's signed receipt for an online payment (`GET /v1/payments/ID/receipt` at the bank).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct ReceiptCode {
    /// Text to show to the payee as a QR code.
    pub code: String,
    /// Amount credited to the payee, in minor units. For a share of a split bill, this is the whole
    /// bill.
    pub amount_minor: u64,
    /// ISO 4217 currency code.
    pub currency: String,
}

/// An online payment to this device's account, proven by a receipt (`POST /v1/receipts/verify`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct VerifiedReceipt {
    /// Payment ID, as in the bank's list. A receipt can be shown again: count each ID once.
    pub payment: String,
    /// Amount in minor units.
    pub amount_minor: u64,
    /// ISO 4217 currency code.
    pub currency: String,
    /// Posting time by the bank's clock, in Unix seconds.
    pub time: u64,
    /// Seconds since the payment was posted.
    pub age_s: u64,
    /// The payer's name.
    pub name: Option<String>,
    /// ID of the single-use request that was paid, if any.
    pub request: Option<String>,
    /// Whether the paid request is still open on this device, and the amount covers it.
    pub pays_request: bool,
    /// Whether the account's other devices can accept this receipt too, because the payment names no
    /// till. Hand over nothing until you know that none of them has.
    #[serde(default)]
    pub is_shared: bool,
}
