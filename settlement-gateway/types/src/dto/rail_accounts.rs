//! The bank's accounts at providers: their balances, and their statements.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

/// A provider's balance beside the book balance of the same moment. Amounts are in minor units.
// Stored: only add optional fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RailReading {
    /// When the provider was asked, in Unix seconds.
    pub read_at: u64,
    /// What the provider owed the bank according to the books.
    pub book_minor: i64,
    /// The number of the last journal event that `book_minor` includes.
    #[serde(default)]
    pub book_event: u64,
    /// What it owed according to the provider. Null if it reports no balance in this currency.
    pub provider_minor: Option<i64>,
    /// The part of `provider_minor` that could fund payments.
    pub available_minor: Option<i64>,
    /// `provider_minor` less `book_minor`. Null if the two could not be compared.
    pub difference_minor: Option<i64>,
    /// The total of the open outgoing payments, which the provider may have debited already.
    pub outgoing_minor: u64,
    /// An estimate of the provider's charges for them.
    #[serde(default)]
    pub outgoing_charges_minor: u64,
    /// The total of the open incoming payments, which the provider may have credited already.
    pub incoming_minor: u64,
    /// The part of `difference_minor` that payments in flight cannot explain.
    pub unexplained_minor: Option<i64>,
}

/// A reading compared again, with what was booked after it. Amounts are in minor units.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailComparison {
    /// The sum of the lines booked after the reading with a value date up to its day.
    pub booked_since_minor: i64,
    /// The reading's difference less that sum. Zero if the books agree with the provider.
    pub difference_minor: i64,
    /// The part of `difference_minor` that payments in flight cannot explain.
    pub unexplained_minor: i64,
}

/// The bank's account at a provider in one currency. Amounts are in minor units.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailAccount {
    /// The rail's name.
    pub rail: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// What the provider owes the bank now, according to the books.
    pub balance_minor: i64,
    /// The latest reading.
    pub reading: Option<RailReading>,
    /// Why the latest attempt to read the provider's balances or movements failed.
    pub error: Option<String>,
    /// The rail's `low_balance`, or else its largest daily outflow of the last week.
    pub low_balance_minor: Option<u64>,
    /// Whether the funds at the latest reading were below `low_balance_minor`.
    pub is_low: bool,
    /// The amount to book as `opening_balance`, while that upgrade step is due.
    pub opening_due_minor: Option<i64>,
}

/// The bank's accounts at providers.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailAccounts {
    /// One account for each rail and currency.
    pub accounts: Vec<RailAccount>,
    /// The amounts to book as `earlier_fees`, by currency, while that upgrade step is due.
    pub earlier_fees_minor: BTreeMap<String, u64>,
}

/// The type of a line on a provider's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RailLineType {
    /// The balance from before the account existed.
    OpeningBalance,
    /// A customer's deposit, with its fee.
    Deposit,
    /// A customer's withdrawal.
    Payout,
    /// Airtime or a data plan.
    Airtime,
    /// A customer paid another system's code.
    CodePaid,
    /// Another system's user paid a customer's code.
    CodeReceived,
    /// The provider's charge, for a payment or by itself.
    Charge,
    /// The provider's commission to the bank.
    Commission,
    /// A payment was undone.
    Reversal,
    /// A payment was given back to its payer.
    Refund,
    /// The payer's bank took a payment back.
    Chargeback,
    /// A payment that had failed or gone back stands after all.
    Reinstatement,
    /// The bank paid money in.
    TopUp,
    /// The provider paid money out to the bank.
    Settlement,
    /// A difference was written off.
    Loss,
    /// Money that belongs to no payment that the bank knows.
    Unidentified,
    /// Anything else.
    Other,
}

/// The sum of a statement's lines of one type.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailTotal {
    /// The lines' type.
    #[serde(rename = "type")]
    pub kind: RailLineType,
    /// The number of lines.
    pub count: u64,
    /// Their sum, in minor units. Negative if they lower the balance.
    pub amount_minor: i64,
}

/// A period of the bank's account at a provider, according to the books.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailStatement {
    /// The rail's name.
    pub rail: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// The first day, such as `2026-12-01`.
    pub from: String,
    /// The last day, which is today at the latest.
    pub to: String,
    /// The balance at the start, in minor units.
    pub opening_minor: i64,
    /// The totals of the types that occur.
    pub totals: Vec<RailTotal>,
    /// The balance at the end, in minor units.
    pub closing_minor: i64,
    /// The lines booked after the period whose value date is in it or before it. Their balances run
    /// on from `closing_minor`.
    pub booked_later: Vec<RailLine>,
    /// Their sum, in minor units.
    pub booked_later_minor: i64,
    /// `closing_minor` plus `booked_later_minor`, which must equal the provider's statement.
    pub adjusted_closing_minor: i64,
    /// The period's last reading of the provider's balance.
    pub reading: Option<RailReading>,
    /// Whether the books now agree with that reading. Null if it compared no balances.
    pub comparison: Option<RailComparison>,
}

/// Statements of the bank's accounts at providers.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailStatements {
    /// One statement for each rail and currency.
    pub statements: Vec<RailStatement>,
}

/// One transaction on the bank's account at a provider.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailLine {
    /// The rail's name.
    pub rail: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// The line's position in its statement, from 1.
    pub number: u64,
    /// When it was booked, in Unix seconds.
    pub booked_at: u64,
    /// The date on the provider's statement, if it is before the day of booking.
    pub value_date: Option<String>,
    /// The line's type.
    #[serde(rename = "type")]
    pub kind: RailLineType,
    /// The amount, in minor units. Negative if it lowers the balance.
    pub amount_minor: i64,
    /// The balance after it, in minor units.
    pub balance_minor: i64,
    /// The reference at the provider.
    pub provider_reference: Option<String>,
    /// The external payment's ID, if the line belongs to one.
    pub payment: Option<String>,
}

/// A page of the statements' lines.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailLines {
    /// The lines of one account after another, each oldest first.
    pub lines: Vec<RailLine>,
}

/// Selects statements.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct RailStatementFilter {
    /// Period: `2026`, `2026-12`, `2026-12-21` or `2026-12-01_2026-12-15`. Defaults to this month.
    /// Exports take the period from the file name.
    pub days: Option<String>,
    /// Only this rail's accounts.
    pub rail: Option<String>,
    /// Only the accounts in this currency.
    pub currency: Option<String>,
}
