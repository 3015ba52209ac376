//! Vouchers: prepaid codes that pay out to the first redeemer (docs/guides/vouchers.md).
//!
//! A sheet is a batch of vouchers issued together from one account.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to issue a sheet (batch) of vouchers.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct IssueSheet {
    /// The funding account, to which unredeemed vouchers are refunded.
    pub account: String,
    /// The number of vouchers.
    pub count: u16,
    /// The value of each voucher, in minor units.
    pub each_minor: u64,
    /// The last valid day in the bank's time zone, such as `2026-12-31`. Defaults to 30 days from
    /// now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_day: Option<String>,
    /// An idempotency key of 32 hexadecimal digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

/// A customer's request to create one voucher.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MakeVoucher {
    /// The funding account. Defaults to the customer's first account.
    #[serde(default)]
    pub from: Option<String>,
    /// The voucher's value, in minor units.
    pub amount_minor: u64,
    /// The validity period, in seconds. Defaults to 24 hours.
    #[serde(default)]
    pub expires_s: Option<u64>,
    /// One of the account's devices. If set, a shop can redeem the voucher only with that device's
    /// signature.
    #[serde(default)]
    pub bound_to: Option<String>,
    /// Hex-encoded offline payments that the customer's device made to itself. Settling them
    /// returns funds reserved for offline spending to the account, which can then pay for the
    /// voucher.
    #[serde(default)]
    pub entries: Vec<String>,
}

/// The state of a voucher batch (sheet).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = SheetState)]
pub enum State {
    /// Some vouchers can still be redeemed.
    Open,
    /// All vouchers have been redeemed.
    Redeemed,
    /// The vouchers have expired. Shops have seven more days to submit those that their wallets
    /// already accepted; the unredeemed value is then refunded.
    Ended,
    /// The voucher batch was cancelled or voided. Until `returned_minor` shows the refund, shops
    /// that accepted its vouchers offline are still paid.
    Stopped,
}

/// A batch of vouchers issued together. A customer-created voucher forms a batch of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = VoucherSheet)]
pub struct Sheet {
    /// The batch's ID: its number as text.
    pub id: String,
    /// The batch (sheet) number, printed on each voucher.
    pub sheet: u32,
    /// The voucher batch's current state.
    pub status: State,
    /// The same as `status`.
    pub state: State,
    /// The funding account.
    pub account: String,
    /// The name on the funding account.
    pub name: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The number of vouchers.
    pub count: u16,
    /// The value of each voucher, in minor units.
    pub each_minor: u64,
    /// When the vouchers were issued, in Unix seconds.
    pub created_at: u64,
    /// The same as `created_at`.
    pub at: u64,
    /// When the vouchers expire, in Unix seconds.
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub until: u64,
    /// The issuing staff member's login; empty if issued from the CLI, null if by the customer.
    pub by: Option<String>,
    /// For staff-issued vouchers, when their codes were first retrieved for printing, in Unix
    /// seconds.
    pub printed: Option<u64>,
    /// The device whose signature is needed to spend the voucher, if any.
    pub bound_to: Option<String>,
    /// The number of redeemed vouchers.
    pub redeemed: u16,
    /// The amount refunded to the funding account, in minor units.
    pub returned_minor: u64,
    /// The individual vouchers. Included when staff fetch a single batch, and for the customer who
    /// created it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub vouchers: Vec<Voucher>,
    /// The printable vouchers as a base64-encoded PDF, if requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pdf: Option<String>,
}

/// One voucher.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Voucher {
    /// The voucher number: its batch (sheet) number followed by its position in the batch.
    pub number: String,
    /// The QR code's text. Any holder of it can redeem the voucher, unless the voucher is bound to
    /// a device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// A short code for typing or reading aloud, redeemable only at the bank.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short_code: Option<String>,
    /// The successful redemption, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redeemed: Option<RedemptionAttempt>,
    /// Unpaid attempts: duplicates, and claims that arrived after the funds had returned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub again: Vec<RedemptionAttempt>,
}

/// An attempt to redeem a voucher.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = VoucherHandedIn)]
pub struct RedemptionAttempt {
    /// The redeemer's account.
    pub account: String,
    /// The redeemer's name.
    #[serde(default)]
    pub name: String,
    /// When the voucher was submitted, in Unix seconds.
    pub at: u64,
    /// The shop's device; null if the voucher was presented directly to the bank.
    pub device: Option<String>,
    /// The login of the staff member who accepted the voucher in the back office.
    pub by: Option<String>,
    /// For a voucher that its owner's device must sign when spending it, the signed voucher code
    /// that the redeemer submitted. Two different signed codes for one voucher prove a double
    /// spend.
    pub signed: Option<String>,
}

/// A list of voucher batches (sheets).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = VoucherSheets)]
pub struct Sheets {
    /// The voucher batches, newest first.
    pub sheets: Vec<Sheet>,
}

/// A request for the codes of a voucher batch (sheet), for printing.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PrintSheet {
    /// The language of the PDF, `en` or `hi`. If omitted, only the codes are returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pdf: Option<String>,
}

/// A request to redeem a voucher at the bank.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TakeVoucher)]
pub struct RedeemVoucher {
    /// The voucher's short code, or the text of its QR code.
    pub code: String,
    /// The account to credit. For customers, it defaults to their first account in the voucher's
    /// currency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
}

/// A voucher that was just redeemed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = TakenVoucher)]
pub struct RedeemedVoucher {
    /// The voucher number.
    pub number: String,
    /// The credited account.
    pub account: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount credited, in minor units.
    pub amount_minor: u64,
}

/// The response to a shop's phone that submitted vouchers for redemption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimResponses {
    /// The bank's signed redemption outcomes, encoded as text.
    pub codes: Vec<String>,
}
