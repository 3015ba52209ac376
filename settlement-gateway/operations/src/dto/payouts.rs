//! Payouts: wages or subsidies from one account to the members in a spreadsheet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A file to check. Nothing is paid yet.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPayout {
    /// The account that pays.
    pub account: String,
    /// The text on the payees' statements, such as `Wages, January 2027`. Nobody is paid twice under
    /// one name, whatever its case, spaces and punctuation.
    pub name: String,
    /// The CSV file in base64, of at most 16 MiB.
    pub file: String,
    /// The encoding of a file that is not Unicode, such as `windows-1252`.
    pub encoding: Option<String>,
    /// Whether the draft is only for reading. It then expires within an hour, and cannot be paid.
    #[serde(default)]
    pub dry_run: bool,
}

/// A request to pay a draft. It repeats what the approver agrees to.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PayPayout {
    /// The account that pays.
    pub account: String,
    /// The total of the rows that are due, in minor units.
    pub amount_minor: u64,
}

/// A checked file, and how far it has been paid.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Payout {
    /// The payout's ID.
    pub id: String,
    /// How far it is.
    pub status: PayoutStatus,
    /// When the file was checked, in Unix seconds.
    pub created_at: u64,
    /// When a draft expires, in Unix seconds.
    pub expires_at: Option<u64>,
    /// The text on the payees' statements.
    pub name: String,
    /// The ID of the account that pays.
    pub account: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The sum of all amounts that could be read, also in failed rows, in minor units.
    pub file_total_minor: u64,
    /// The rows that are still to be paid.
    pub due: PayoutTally,
    /// The rows that this payout has paid.
    pub paid: PayoutTally,
    /// The rows that an earlier payout of this name has paid.
    pub paid_before: PayoutTally,
    /// The rows with an amount of zero, and the file's own totals.
    pub skipped: PayoutTally,
    /// The rows that are not paid.
    pub failed: PayoutTally,
    /// How the file's columns were understood.
    pub columns: Vec<String>,
    /// The columns that were not used.
    pub ignored: Vec<String>,
    /// For a draft, the name of another payout of the last six days that had most of its payees
    /// and amounts.
    pub same_as: Option<String>,
}

/// How far a payout is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PayoutStatus {
    /// The file is checked, and nothing is paid.
    Draft,
    /// The gateway is paying the rows, and continues after a restart.
    Paying,
    /// Every row has its result.
    Done,
}

/// A number of rows, and their sum.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
pub struct PayoutTally {
    /// The number of rows.
    pub rows: u64,
    /// Their sum, in minor units.
    pub amount_minor: u64,
}

/// Payouts that were approved, newest first.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Payouts {
    /// The payouts on this page.
    pub payouts: Vec<Payout>,
}

/// The result of one row.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PayoutRow {
    /// The row's number in the spreadsheet.
    pub row: u64,
    /// What became of it.
    pub status: PayoutRowStatus,
    /// The number of the payee's account, if it was found.
    pub account: Option<String>,
    /// The bank's name for that account.
    pub name: Option<String>,
    /// The amount in minor units, or 0 if it could not be read.
    pub amount_minor: u64,
    /// The ID of the payment, once it is made.
    pub payment_id: Option<String>,
    /// Why the row failed or was skipped.
    pub detail: Option<String>,
}

/// What became of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PayoutRowStatus {
    /// It is still to be paid.
    Due,
    /// This payout has paid it.
    Paid,
    /// An earlier payout of this name has paid it.
    PaidBefore,
    /// There is nothing to pay.
    Skipped,
    /// It is not paid.
    Failed,
}

impl PayoutRowStatus {
    /// Returns the status in words.
    pub fn label(self) -> &'static str {
        match self {
            Self::Due => "to pay",
            Self::Paid => "paid",
            Self::PaidBefore => "paid before",
            Self::Skipped => "skipped",
            Self::Failed => "failed",
        }
    }
}

/// A payout's rows, in the file's order.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PayoutRows {
    /// The rows on this page.
    pub rows: Vec<PayoutRow>,
}
