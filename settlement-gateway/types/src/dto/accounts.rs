//! Customer accounts, manual postings and statements.
//!
//! An author ID identifies a device by its bank number and public key. A grant is a device's
//! offline spending allowance.

use super::customer_details::Details;
use clap::ValueEnum;
use hundi_api::customer::AccountStatus;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// A request to open an account.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenAccount {
    /// The customer's name. It is not written to the journal.
    pub name: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// An idempotency key of 32 hexadecimal digits. A retry does not open a second account.
    pub reference: Option<String>,
}

/// A newly opened account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Opened)]
pub struct OpenedAccount {
    /// The account ID.
    pub id: String,
    /// The same as `id`, under the name that requests use.
    pub account: String,
    /// Whether the account is open.
    pub status: AccountStatus,
    /// When the account was opened, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
}

/// A request to deposit money into an account.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Fund {
    /// The amount to deposit, in minor units.
    pub amount_minor: u64,
    /// An idempotency key of 32 hexadecimal digits. A retry does not post twice.
    pub reference: Option<String>,
    /// A description for the customer's statement.
    pub memo: Option<String>,
    /// The number of the teller's paper deposit slip, shown on the customer's statement.
    pub slip: Option<String>,
}

/// A request to mark two customers as related parties. If one double-spends, the bank's guarantee
/// does not compensate the other, because they could be colluding.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkAccounts {
    /// The other customer's account.
    pub account: String,
}

/// Two accounts marked as related parties: if one double-spends, the bank does not compensate the
/// other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Linked)]
pub struct LinkedAccounts {
    /// The IDs of both accounts.
    pub linked: Vec<String>,
}

/// A kind of manual posting, other than a deposit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum OperationKind {
    /// Withdraw money from a customer's account.
    Withdraw,
    /// Add the bank's money to its fund for compensating double-spend victims (guarantee pool).
    Provision,
    /// Write off a double spender's debt to the bank.
    WriteOff,
    /// Collect a double spender's debt from their balance.
    Recover,
    /// Record a settlement payment to another bank.
    SettleWindow,
    /// Record a settlement payment from another bank.
    ReceiveWindow,
    /// Pay a payee from the payer's reserved funds, for an offline payment whose settlement was
    /// lost with the bank's journal and that was never resubmitted.
    PayOut,
    /// Transfer money between two customer accounts.
    Transfer,
    /// Withdraw surplus money from the bank's fund for compensating double-spend victims (guarantee
    /// pool).
    TakeBack,
}

/// A request for a manual posting between accounts.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Operate)]
pub struct OperationRequest {
    /// The kind of posting.
    pub kind: OperationKind,
    /// The customer's account, for `withdraw`, `write_off`, `recover`, `pay_out` and `transfer`.
    pub account: Option<String>,
    /// The destination account, for `transfer`.
    pub to: Option<String>,
    /// The other bank's number, for `settle_window` and `receive_window`.
    pub bank: Option<u16>,
    /// For `pay_out`, the ID of the device whose settled payments were lost with the journal.
    pub author: Option<String>,
    /// For `pay_out`, the serial number of the offline spending allowance (grant) that the lost
    /// payments drew on.
    pub grant: Option<u16>,
    /// The currency code. Needed only if the posting names no customer account.
    pub currency: Option<String>,
    /// The amount to post, in minor units.
    pub amount_minor: u64,
    /// An idempotency key of 32 hexadecimal digits. A retry does not post twice.
    pub reference: Option<String>,
    /// A description for the customer's statement.
    pub memo: Option<String>,
    /// The number of the teller's paper slip for this transaction, shown on the customer's
    /// statement.
    pub slip: Option<String>,
}

/// The result of a manual posting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Operated)]
pub struct OperationResponse {
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount posted, in minor units.
    pub amount_minor: u64,
}

/// A customer's account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Account {
    /// The account ID.
    pub id: String,
    /// The same as `id`, under the name that requests use.
    pub account: String,
    /// Whether the account is open.
    pub status: AccountStatus,
    /// When the account was opened, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The customer-facing account number: twelve digits, the last of which is a check digit.
    #[serde(default)]
    pub number: String,
    /// The customer's name.
    pub name: String,
    /// Personal details that distinguish customers with the same name. Only present in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub details: Option<Details>,
    /// The account's village. Only present in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub village: Option<String>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The balance, excluding funds reserved for offline payments, in minor units.
    pub balance_minor: u64,
    /// Incoming payments that other banks still owe, in minor units.
    pub pending_minor: u64,
    /// The customer's funds reserved for offline payments by the account's devices, in minor units.
    pub reserved_minor: u64,
    /// What the bank has lent for the devices' limits under advances, and not got back. It is in
    /// neither `reserved_minor` nor `owes_minor`.
    #[serde(default)]
    pub advance_minor: u64,
    /// The part of that loan which is spent, and which sales have yet to repay.
    #[serde(default)]
    pub advance_spent_minor: u64,
    /// The IDs of the devices enrolled on the account.
    pub devices: Vec<String>,
    /// The IDs of the account's devices that the bank has frozen (blocked from paying).
    #[serde(default)]
    pub frozen: Vec<String>,
    /// The customer's debt to the bank, in minor units: credit used, plus compensation that the
    /// bank paid to victims of the customer's double spending. Also includes uncollected cash
    /// corrections, and what the bank still collects for late offline payments.
    #[serde(default)]
    pub owes_minor: u64,
    /// The part of `owes_minor` that a guarantee has paid, which `recover` and `write_off` settle.
    #[serde(default)]
    pub guarantee_owed_minor: u64,
    /// Staff-assigned device labels, by device ID.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// When the account was closed, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed: Option<u64>,
    /// The phone number with which the account holder logs in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
    /// Whether the search match was fuzzy: a similar spelling of the name, or part of the phone
    /// number.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub similar: bool,
    /// When the bank verified the account as a shop, in Unix seconds. Payers see this status beside
    /// its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shop: Option<u64>,
    /// The accounts of related parties, whom the bank does not compensate if this customer
    /// double-spends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<String>,
}

/// A summary of an account export that is about to be downloaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Exported)]
pub struct ExportSummary {
    /// The number of accounts in the export.
    pub accounts: usize,
}

/// A request to change a customer's name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rename {
    /// The new name.
    pub name: String,
}

/// A request to label a device.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Label {
    /// A short description for staff. An empty string removes the label.
    pub label: String,
}

/// An account's historical balance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PastBalance {
    /// The account ID.
    pub account: String,
    /// The customer's name.
    pub name: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The balance at the requested time, in minor units.
    pub balance_minor: i64,
    /// The time as of which the balance is reported, in Unix seconds.
    pub at: u64,
}

/// An account's current state, or its balance at a requested time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
#[schema(as = Shown)]
pub enum AccountView {
    /// The account's current state.
    Now(Box<Account>),
    /// The balance at the requested time.
    Then(PastBalance),
}

/// A page of accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Accounts {
    /// The accounts on this page.
    pub accounts: Vec<Account>,
    /// The cursor of the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A page of an account statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Statement {
    /// The account ID.
    pub account: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The statement lines, newest first.
    pub lines: Vec<StatementLine>,
    /// Whether older lines match the query.
    pub more: bool,
    /// The cursor for older results, if there may be any. Pass it as `after`.
    pub next: Option<u64>,
}

/// A debit or credit on a statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StatementLine {
    /// The number of the event in the bank's journal.
    pub event: u64,
    /// The posting time, in Unix seconds.
    pub at: u64,
    /// The kind of line: `operation`, `grant` (funds reserved for offline use), `release` (reserved
    /// funds freed), `recall` (reserved funds that the device moved back to the account),
    /// `advance` (a loan for the offline limit, or its repayment),
    /// `payment`, `refund`, `return`, `review` (result of a double-spend case),
    /// `suspense` (money received before the device was enrolled) or `clearing`. Outgoing offline
    /// payments do not appear, because they are paid from reserved funds. `GET
    /// /v1/accounts/ID/payments` lists them.
    pub what: String,
    /// The ID of the line's cause: an operation's reference, an offline payment's ID, or the device
    /// and serial number of an offline spending allowance (grant).
    pub of: String,
    /// The change in balance, in minor units. Debits are negative.
    pub change_minor: i64,
    /// The balance after this line, in minor units.
    pub balance_minor: i64,
}
