//! Double-spend cases: investigations of devices that signed conflicting offline payments.
//!
//! Each payment is an entry in the device's signed log, and draws on a grant (an offline spending
//! allowance).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A page of double-spend cases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Cases {
    /// The cases on this page.
    pub cases: Vec<Case>,
    /// The cursor of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A double-spend case against one device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Case {
    /// The case ID, which equals the ID of the device that double-spent.
    pub id: String,
    /// Whether the case is open.
    pub status: CaseStatus,
    /// The ID of the device that signed conflicting offline payments.
    pub author: String,
    /// The device's account.
    pub account: Option<String>,
    /// The account's currency.
    pub currency: Option<String>,
    /// When the case was opened, in Unix seconds.
    pub created_at: u64,
    /// When the case was closed, in Unix seconds.
    pub closed: Option<u64>,
    /// The deadline for payees to submit payments received from this device, in Unix seconds. The
    /// case can be closed earlier only if the payer's money covers it.
    pub claim_until: Option<u64>,
    /// The serial numbers of the device's affected offline spending allowances (grants).
    pub serials: Vec<u16>,
    /// The customer's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// Whether a double-spend case is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CaseStatus {
    /// Payees may still be paid.
    Open,
    /// Staff have closed the case.
    Closed,
}

/// A double-spend case with its evidence and affected payees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CaseInFull)]
pub struct CaseDetails {
    /// The case summary.
    #[serde(flatten)]
    pub case: Case,
    /// The payee and payout of each offline payment affected by the double spend.
    pub payees: Vec<Payee>,
    /// The hex-encoded double-spend proof.
    pub proof: Option<String>,
    /// The two conflicting entries from the device's payment log that prove the double spend.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
    /// Suggested explanations for the customer and the payees.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tell: Option<CaseExplanations>,
}

/// One of two conflicting log entries signed by the same device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Evidence {
    /// The ID of this entry in the device's signed payment log.
    pub entry: String,
    /// The sequence number in the device's log. An honest device never reuses one.
    pub sequence: u32,
    /// The serial number of the offline spending allowance (grant) that the payment draws on.
    pub serial: u16,
    /// The signing time by the device's clock, in Unix seconds.
    pub signed_at: u64,
    /// The payment amount, in minor units.
    pub amount_minor: u64,
    /// The cumulative spending from the device's offline allowance, including this payment, in
    /// minor units.
    pub total_minor: u64,
    /// The payee, if known.
    pub payee: Option<String>,
    /// The payee's name, if they have an account at this bank.
    pub payee_name: Option<String>,
}

/// Plain-language explanations of a double-spend case, for staff to pass on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Tell)]
pub struct CaseExplanations {
    /// The explanation for the device's owner.
    pub customer: String,
    /// The explanation for the payees.
    pub payees: String,
}

/// The payout for one payment in a double-spend case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Payee {
    /// The offline payment's ID.
    pub entry: String,
    /// The ID of the whole payment, which all its parts share.
    #[serde(default)]
    pub payment_id: String,
    /// The total of all its parts, in minor units.
    #[serde(default)]
    pub total_minor: u64,
    /// The sequence number in the paying device's log.
    pub sequence: u32,
    /// The serial number of the offline spending allowance (grant) that the payment draws on.
    pub serial: u16,
    /// The payee, if known.
    pub payee: Option<String>,
    /// The payee's account, if it is at this bank.
    pub account: Option<String>,
    /// The payment amount, in minor units.
    pub amount_minor: u64,
    /// The amount that the payee has received, in minor units.
    pub got_minor: u64,
    /// Whether the payout to the payee may still be reversed when the double-spend case is closed.
    pub provisional: bool,
    /// Who was paid provisionally while the double-spend case is open: an account ID, or a device
    /// ID if no account at this bank was credited.
    pub provisional_to: Option<String>,
    /// The settlement outcome, once the bank has decided.
    pub outcome: Option<String>,
}

/// A request to close a double-spend case.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseCase {
    /// The IDs of the contested offline payments that the bank will not pay.
    #[serde(default)]
    pub denied: Vec<String>,
}
