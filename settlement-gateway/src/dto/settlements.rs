//! A shop's tills and its daily settlement reports. Tellers' tills are in [`super::cash`].

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects one of the caller's accounts.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct AccountQuery {
    /// The account ID. Defaults to your first account.
    pub(crate) account: Option<String>,
}

/// A point of sale with its own total.
#[derive(Serialize, ToSchema)]
pub(crate) struct Till {
    pub(crate) id: String,
    pub(crate) account: String,
    pub(crate) kind: TillKind,
    pub(crate) status: TillStatus,
    /// When the till was created or the phone joined, in Unix seconds. Null if that was not recorded.
    pub(crate) created_at: Option<u64>,
    /// Null for a phone that has neither a name nor a label.
    pub(crate) name: Option<String>,
    /// The phone's `author`, as in `/v1/devices`.
    pub(crate) device: Option<String>,
    /// The phone's platform, such as `android`.
    pub(crate) device_kind: Option<String>,
}

/// Named tills are created by the merchant. Each phone of the account is a `device` till.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TillKind {
    Named,
    Device,
}

/// New orders and links cannot name an archived till. A frozen phone's till is archived.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TillStatus {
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
pub(crate) struct Takings {
    pub(crate) sales_count: u64,
    pub(crate) refunds_count: u64,
    pub(crate) gross_minor: i64,
    pub(crate) refunds_minor: i64,
    /// Gross minus refunds. It can be negative.
    pub(crate) net_minor: i64,
}

/// One account's day: `opening_minor + net_minor + other_minor = closing_minor`, as on its statement.
#[derive(Serialize, ToSchema)]
pub(crate) struct Settlement {
    /// The day in the bank's time zone, such as `2026-12-21`.
    pub(crate) date: String,
    pub(crate) time_zone: String,
    pub(crate) status: SettlementStatus,
    pub(crate) account: String,
    pub(crate) currency: String,
    pub(crate) opening_minor: i64,
    #[serde(flatten)]
    pub(crate) takings: Takings,
    /// The signed sum of all other movements, such as cash and the shop's own payments.
    pub(crate) other_minor: i64,
    pub(crate) closing_minor: i64,
    /// The takings by till, largest first, then the unassigned rest. Idle tills are listed only today.
    pub(crate) tills: Vec<TillTakings>,
    pub(crate) methods: Vec<MethodTakings>,
}

/// Today is `open`, and earlier days are `closed`.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SettlementStatus {
    Open,
    Closed,
}

/// One till's sales and refunds for a day.
#[derive(Serialize, ToSchema)]
pub(crate) struct TillTakings {
    /// Null for takings that belong to no till.
    pub(crate) till: Option<String>,
    pub(crate) name: Option<String>,
    #[serde(flatten)]
    pub(crate) takings: Takings,
}

/// One payment method's sales and refunds for a day.
#[derive(Serialize, ToSchema)]
pub(crate) struct MethodTakings {
    /// `wallet`, `qr`, `account`, `offline` or `voucher`.
    pub(crate) payment_method: &'static str,
    #[serde(flatten)]
    pub(crate) takings: Takings,
}

/// A page of days, newest first.
#[derive(Serialize, ToSchema)]
pub(crate) struct Settlements {
    pub(crate) settlements: Vec<Settlement>,
    /// The cursor for earlier days. Pass it as `after`.
    pub(crate) next: Option<String>,
}

/// A statement line, with the sale that it belongs to.
#[derive(Serialize, ToSchema)]
pub(crate) struct SettlementLine {
    /// The line's ID on the statement.
    pub(crate) id: String,
    pub(crate) at: u64,
    /// `sale`, `refund` or `other`.
    #[serde(rename = "type")]
    pub(crate) line_type: &'static str,
    /// The line's kind on the statement.
    #[schema(value_type = String)]
    pub(crate) kind: hundi_statement::Kind,
    /// Negative for a debit.
    pub(crate) amount_minor: i64,
    pub(crate) balance_minor: i64,
    pub(crate) counterparty: String,
    pub(crate) memo: String,
    /// The sale's payment, also on its refunds.
    pub(crate) payment: Option<String>,
    /// That payment's ID, the same for payer and merchant.
    pub(crate) payment_id: Option<String>,
    pub(crate) order: Option<String>,
    /// The order's reference.
    pub(crate) reference: Option<String>,
    pub(crate) till: Option<String>,
    pub(crate) payment_method: Option<&'static str>,
    /// Whether the bank posted the line again after a loss of data. An earlier report may have it too.
    pub(crate) recovered: bool,
}

/// A page of a day's lines, oldest first.
#[derive(Serialize, ToSchema)]
pub(crate) struct SettlementLines {
    pub(crate) lines: Vec<SettlementLine>,
    /// The cursor for later lines. Pass it as `after`.
    pub(crate) next: Option<String>,
}
