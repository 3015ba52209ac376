//! A shop's tills and its daily settlement reports. Tellers' tills are in [`hundi_gateway_types::dto::cash`].

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects one of the caller's accounts.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct AccountQuery {
    /// The account ID. Defaults to your first account.
    pub account: Option<String>,
}

/// A point of sale with its own total.
#[derive(Serialize, ToSchema)]
pub struct Till {
    pub id: String,
    pub account: String,
    pub kind: TillKind,
    pub status: TillStatus,
    /// When the till was created or the phone joined, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// Null for a phone that has neither a name nor a label.
    pub name: Option<String>,
    /// The phone's `author`, as in `/v1/devices`.
    pub(crate) device: Option<String>,
    /// The phone's platform, such as `android`.
    pub(crate) device_kind: Option<String>,
}

/// Named tills are created by the merchant. Each phone of the account is a `device` till.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TillKind {
    Named,
    Device,
}

/// New orders and links cannot name an archived till. A frozen phone's till is archived.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TillStatus {
    Active,
    Archived,
}

/// A page of an account's tills, active ones first.
#[derive(Serialize, ToSchema)]
pub(crate) struct Tills {
    pub(crate) tills: Vec<Till>,
    /// Pass it as `after` for the next page. Null on the last page.
    pub(crate) next: Option<String>,
}

/// Creates a named till.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewTill {
    /// The till's name, which must be unique among the account's tills.
    pub(crate) name: String,
    /// The account ID. Defaults to your first account.
    pub(crate) account: Option<String>,
}

/// Changes a till. Omitted fields keep their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TillUpdate {
    pub(crate) name: Option<String>,
    pub(crate) status: Option<TillStatus>,
}

/// Sales and refunds, each counted on the day that it was posted.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
pub struct Takings {
    pub sales_count: u64,
    pub refunds_count: u64,
    pub gross_minor: i64,
    pub refunds_minor: i64,
    /// Gross minus refunds. It can be negative.
    pub net_minor: i64,
}

/// One account's day: `opening_minor + net_minor + other_minor = closing_minor`, as on its statement.
#[derive(Serialize, ToSchema)]
pub struct Settlement {
    /// The day in the bank's time zone, such as `2026-12-21`.
    pub date: String,
    pub time_zone: String,
    pub status: SettlementStatus,
    pub account: String,
    pub currency: String,
    pub opening_minor: i64,
    #[serde(flatten)]
    pub takings: Takings,
    /// The signed sum of all other movements, such as cash and the shop's own payments.
    pub other_minor: i64,
    pub closing_minor: i64,
    /// The takings by till, largest first, then the unassigned rest. Idle tills are listed only today.
    pub tills: Vec<TillTakings>,
    pub methods: Vec<MethodTakings>,
}

/// Today is `open`, and earlier days are `closed`.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SettlementStatus {
    Open,
    Closed,
}

/// One till's sales and refunds for a day.
#[derive(Serialize, ToSchema)]
pub struct TillTakings {
    /// Null for takings that belong to no till.
    pub till: Option<String>,
    pub name: Option<String>,
    #[serde(flatten)]
    pub takings: Takings,
}

/// One payment method's sales and refunds for a day.
#[derive(Serialize, ToSchema)]
pub struct MethodTakings {
    /// `wallet`, `qr`, `account`, `offline` or `voucher`.
    pub payment_method: &'static str,
    #[serde(flatten)]
    pub takings: Takings,
}

/// A page of days, newest first.
#[derive(Serialize, ToSchema)]
pub struct Settlements {
    pub settlements: Vec<Settlement>,
    /// The cursor for earlier days. Pass it as `after`.
    pub next: Option<String>,
}

/// A statement line, with the sale that it belongs to.
#[derive(Serialize, ToSchema)]
pub struct SettlementLine {
    /// The line's ID on the statement.
    pub id: String,
    pub at: u64,
    /// `sale`, `refund` or `other`.
    #[serde(rename = "type")]
    pub line_type: &'static str,
    /// The line's kind on the statement.
    #[schema(value_type = String)]
    pub kind: hundi_statement::Kind,
    /// Negative for a debit.
    pub amount_minor: i64,
    pub balance_minor: i64,
    pub counterparty: String,
    pub memo: String,
    /// The sale's payment, also on its refunds.
    pub payment: Option<String>,
    /// That payment's ID, the same for payer and merchant.
    pub payment_id: Option<String>,
    pub order: Option<String>,
    /// The order's reference.
    pub reference: Option<String>,
    pub till: Option<String>,
    pub payment_method: Option<&'static str>,
    /// Whether the bank posted the line again after a loss of data. An earlier report may have it too.
    pub recovered: bool,
}

/// A page of a day's lines, oldest first.
#[derive(Serialize, ToSchema)]
pub struct SettlementLines {
    pub lines: Vec<SettlementLine>,
    /// The cursor for later lines. Pass it as `after`.
    pub next: Option<String>,
}
