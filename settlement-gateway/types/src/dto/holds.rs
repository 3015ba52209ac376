//! Holds: funds in escrow, such as a split payment that waits until every payer has paid their
//! share.
//!
//! A hold is frozen if its terms (payee, payers and deadline) were lost from the database.

use hundi_api::customer::MoneyRequestState;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to collect shares of one payment from several payers into escrow.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenHold {
    /// 32 random hexadecimal digits that identify the bill. It is paid at most once, even if
    /// several customers submit it. Only a payer, the payee or the creator can read the hold.
    pub reference: String,
    /// The number of this attempt to collect the split payment, starting at 0. To retry after all
    /// shares were refunded, pass the previous `attempt` plus one.
    #[serde(default)]
    pub attempt: u8,
    /// The payee, in the same format as a payment's `to`.
    pub to: String,
    /// The payers and their amounts.
    pub shares: Vec<RequestedShare>,
    /// The time allowed for paying the shares, in seconds. Defaults to one week.
    #[serde(default)]
    pub expires_s: Option<u64>,
}

/// The share requested from one payer.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AskShare)]
pub struct RequestedShare {
    /// The payer's account or device.
    pub from: String,
    /// The share's amount, in minor units.
    pub amount_minor: u64,
}

/// The latest attempt to collect a split payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Hold {
    /// The hold's ID, which equals its `reference`.
    pub id: String,
    /// When this attempt was opened, in Unix seconds.
    pub created_at: u64,
    /// The caller-chosen ID of the split payment: 32 hexadecimal digits.
    pub reference: String,
    /// The number of this attempt to collect the split payment, starting at 0.
    pub attempt: u8,
    /// The hold's state: `paid` once the payee is credited. With `declined`, `withdrawn` or
    /// `expired`, all shares are refunded.
    pub status: MoneyRequestState,
    /// The same as `status`.
    pub state: MoneyRequestState,
    /// The payee's name.
    pub to_name: String,
    /// The payee's device ID, if the request identified the payee by device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_device: Option<String>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The total of the split bill, including any share that the payee bears, in minor units.
    pub amount_minor: u64,
    /// The deadline for paying the shares, in Unix seconds.
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub expires: u64,
    /// Each payer's share and its status.
    pub shares: Vec<Share>,
}

/// One payer's share of a split payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Share {
    /// The payer, as given when the hold was opened.
    pub from: String,
    /// The share's amount, in minor units.
    pub amount_minor: u64,
    /// Whether the share is paid. The payee's own share counts as paid without a transfer.
    pub is_paid: bool,
    /// Whether this payer declined, which cancels the hold.
    pub has_declined: bool,
    /// The ID of the payment request to accept or decline. Visible only to this payer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

/// All funds that the bank holds in escrow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Holdings)]
pub struct EscrowBalances {
    /// The escrow accounts that have a balance.
    pub holds: Vec<EscrowBalance>,
}

/// The escrow account of a hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Holding)]
pub struct EscrowBalance {
    /// The escrow account's ID in the ledger.
    pub id: String,
    /// Whether the hold's terms are known.
    pub status: EscrowStatus,
    /// When the hold was opened, in Unix seconds. Null if it is frozen.
    pub created_at: Option<u64>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The balance in escrow, in minor units.
    pub held_minor: u64,
    /// The hold's payee, payers and deadline. Null if these terms were lost from the database; the
    /// funds are then frozen in escrow.
    pub hold: Option<Hold>,
    /// Each payer's money in escrow. Listed only if the hold is frozen because its terms were lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deposits: Vec<Deposit>,
}

/// Whether the funds in an escrow account can move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum EscrowStatus {
    /// The funds move as the hold's terms say.
    Held,
    /// The hold's terms were lost.
    Frozen,
}

/// The money that one payer has paid into escrow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Deposit {
    /// The payer's account.
    pub account: String,
    /// When the payer paid into escrow, in Unix seconds. For a deposit restored by the `rebuild`
    /// command, the time of recovery.
    pub at: u64,
    /// The deposit's remaining balance, in minor units.
    pub held_minor: u64,
}

/// The result of refunding the payers of an escrow hold whose terms (payee, payers and deadline)
/// were lost from the database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Voided)]
pub struct VoidedHold {
    /// The deposits that this request refunded; empty if the hold had no balance.
    pub returned: Vec<Deposit>,
}
