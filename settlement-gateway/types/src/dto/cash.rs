//! Cash: tills, receipts and corrections.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to open a till for the caller.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenTill {
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The opening float, in minor units.
    pub float_minor: u64,
    /// An idempotency key of 32 hexadecimal digits. Use a new key to open another till with the
    /// same float; an identical request may be treated as a retry.
    pub reference: Option<String>,
}

/// A request to close a till with a cash count.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseTill {
    /// The cash counted, in minor units.
    pub counted_minor: u64,
    /// The till's expected balance at the time of the count, in minor units. The request is
    /// rejected if that balance has changed since.
    pub expected_minor: Option<i64>,
}

/// A teller's till, from opening float to closing count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Till {
    /// The till ID.
    pub id: String,
    /// Whether the till is open.
    pub status: TillStatus,
    /// The teller's login.
    pub teller: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// When the till was opened, in Unix seconds.
    pub created_at: u64,
    /// The opening float, in minor units.
    pub float_minor: u64,
    /// Total deposits after corrections, in minor units. Absent when `expected_minor` is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_minor: Option<u64>,
    /// Total withdrawals after corrections, in minor units. Absent when `expected_minor` is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub out_minor: Option<u64>,
    /// The cash that the till should contain, in minor units. Until the teller has recorded a blind
    /// count, it is absent for the teller, and for all other tellers and support staff.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_minor: Option<i64>,
    /// The closing count. Absent while the till is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<Count>,
}

/// Whether a teller's till is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = TellerTillStatus)]
pub enum TillStatus {
    /// The till takes and pays cash.
    Open,
    /// The till was counted and closed.
    Closed,
}

/// A till's closing cash count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = TillCount)]
pub struct Count {
    /// When the cash was counted, in Unix seconds.
    pub at: u64,
    /// The login of the staff member who counted.
    pub by: String,
    /// The ID of the audit-logged change request that closed the till. It holds the reason given by
    /// staff.
    pub deed: String,
    /// The cash counted, in minor units.
    pub counted_minor: u64,
    /// The cash surplus, in minor units. A shortage is negative.
    pub difference_minor: i64,
    /// Later corrections that explain all or part of the surplus or shortage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub explained: Vec<CountAdjustment>,
}

/// An adjustment to a till's surplus or shortage, made when a wrongly posted amount was corrected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Explained)]
pub struct CountAdjustment {
    /// When the correction was made, in Unix seconds.
    pub at: u64,
    /// The ID of the change request that made the correction.
    pub deed: String,
    /// The amount added to the till's recorded cash surplus (`difference_minor`), in minor units.
    pub change_minor: i64,
}

/// A list of tills.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Tills {
    /// Open tills first, then closed tills, most recent first.
    pub tills: Vec<Till>,
}

/// A till with its cash transactions and blind counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TillSheet {
    /// The till summary.
    #[serde(flatten)]
    pub till: Till,
    /// The cash transactions, oldest first.
    pub cash: Vec<Cash>,
    /// The blind counts, oldest first.
    pub blind_counts: Vec<BlindCount>,
}

/// A request to record a blind count.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewBlindCount {
    /// The cash counted, in minor units.
    pub counted_minor: u64,
}

/// A count that was entered before the expected cash was shown. It cannot be changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BlindCount {
    /// When the cash was counted, in Unix seconds.
    pub at: u64,
    /// The login of the staff member who counted.
    pub by: String,
    /// The number of cash transactions in the till at the time.
    pub transactions: u64,
    /// The cash counted, in minor units.
    pub counted_minor: u64,
    /// The cash surplus, in minor units. A shortage is negative.
    pub difference_minor: i64,
}

/// A cash deposit or withdrawal, as shown on its receipt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Cash {
    /// The transaction's reference. If staff posted it in the back office, this is also the ID of
    /// its audit-logged change request.
    pub id: String,
    /// Whether the amount was corrected.
    pub status: CashStatus,
    /// The posting time, in Unix seconds.
    pub created_at: u64,
    /// The customer's account.
    pub account: String,
    /// The customer-facing account number.
    pub number: String,
    /// The customer's name.
    pub name: String,
    /// True for a deposit, false for a withdrawal.
    pub is_in: bool,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount after all corrections, in minor units.
    pub amount_minor: u64,
    /// The number of the teller's paper deposit or withdrawal slip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slip: Option<String>,
    /// Corrections to the amount, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub corrections: Vec<Correction>,
    /// The amount still to collect because the balance did not cover a correction, in minor units.
    pub owed_minor: u64,
}

/// Whether a cash transaction was corrected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CashStatus {
    /// The amount is as first posted.
    Posted,
    /// The amount was corrected.
    Corrected,
}

/// A correction to a cash transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Correction {
    /// When the correction was made, in Unix seconds.
    pub at: u64,
    /// The amount before the correction, in minor units.
    pub was_minor: u64,
    /// The ID of the audit-logged change request that made the correction. Absent if that record
    /// was lost from the database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deed: Option<String>,
}

/// A request to correct the amount of a posted cash transaction.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Correct)]
pub struct CorrectCash {
    /// The `id` of the cash transaction to correct: the ID of the change request that posted it or,
    /// if there was none, the `reference` it was posted with.
    pub of: String,
    /// The correct amount, in minor units. 0 reverses the transaction.
    pub corrected_minor: u64,
    /// A description for the customer's statement.
    pub memo: Option<String>,
    /// An idempotency key of 32 hexadecimal digits. Use a new key to repeat an earlier correction;
    /// an identical request may be treated as a retry.
    pub reference: Option<String>,
}
