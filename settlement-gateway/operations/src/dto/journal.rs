//! The journal report: one human-readable line per money movement.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The kind of transaction in a journal line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = JournalKind)]
pub enum Kind {
    /// An offline payment signed by a device.
    Payment,
    /// An online payment from an account.
    Online,
    /// A full or partial refund.
    Refund,
    /// A cash deposit.
    CashIn,
    /// A cash withdrawal.
    CashOut,
    /// A transfer between two accounts, made by staff.
    Transfer,
    /// A correction to a posted amount.
    Correction,
    /// A till's cash surplus or shortage.
    Difference,
    /// An automatic sweep between a customer's own accounts.
    Rule,
    /// A reservation or release of funds for a device's offline limit.
    Limit,
    /// Payments from another bank, interbank settlement, and money sent to or received from a
    /// provider.
    Clearing,
    /// An internal posting: double-spend cases, debts, the bank's fund for guaranteeing offline
    /// payments, deposits into or refunds from escrow, and the fees and charges of external payments.
    Bank,
}

/// The debited or credited side of a journal line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = JournalParty)]
pub struct Party {
    /// The kind of ledger account, such as `customer`, `reserve` or `nostro`.
    pub book: String,
    /// The account ID, if this party is a customer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The customer-facing account number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number: Option<String>,
    /// The customer's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// One money movement in the journal report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = JournalLine)]
pub struct Line {
    /// The posting time, in Unix seconds.
    pub at: u64,
    /// The kind of transaction.
    pub kind: Kind,
    /// The ID under which to look up this movement: the transaction's reference, or the ID of the
    /// payment, device or till concerned.
    pub id: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The debited party.
    pub from: Party,
    /// The credited party.
    pub to: Party,
    /// The login of the staff member who made the posting; `-` for the gateway's operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The ID of the change request (a staff action, recorded with its reason) that caused the
    /// posting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deed: Option<String>,
    /// The number of the teller's paper slip for this transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slip: Option<String>,
    /// The description on the customer's statement, or the reason for a till's surplus or shortage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Whether the transaction was re-entered during recovery of lost journal data. If so, `at` is
    /// the time of recovery, not the original time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
    /// The external payment or provider's booking to which the line belongs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<JournalExternal>,
}

/// The external payment or provider's booking behind a journal line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JournalExternal {
    /// What the line is, in English, such as `Payout - Provider's charge` or `Top-up`.
    pub title: String,
    /// The external payment's ID, which all of its lines share.
    pub payment: Option<String>,
    /// The name of the payment's customer.
    pub name: Option<String>,
    /// The rail's name. Null for a payment within this bank.
    pub rail: Option<String>,
    /// The reference on the provider's statement.
    pub provider_reference: Option<String>,
}

/// The total of all journal lines of one kind and currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = JournalTotal)]
pub struct Total {
    /// The kind of transaction.
    pub kind: Kind,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The number of lines.
    pub count: u64,
    /// The net total, in minor units. Corrections that debit customers and till shortages count as
    /// negative.
    pub sum_minor: i64,
}

/// A page of the journal report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Journal {
    /// The lines on this page, newest first.
    pub lines: Vec<Line>,
    /// The totals of all matching lines, across all pages.
    pub totals: Vec<Total>,
    /// The cursor for older results, if there may be any. Pass it as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}
