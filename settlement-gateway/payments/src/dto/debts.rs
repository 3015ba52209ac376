//! Unpaid sales: offline payments that were late, spent twice or refused, and are still owed.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most payments that one request decides.
pub const DECIDED_MAX: usize = 50;

/// A whole offline payment that its payer still owes, or that its payee has refused and owes back.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PaymentDebt {
    /// The payment's ID.
    pub id: String,
    /// `unpaid_sale`, `payout` once the bank has paid all of it, or `refused_sale`. For a refused sale,
    /// the account and name are those of the payee who owes it back, and the payee is its payer.
    #[serde(default)]
    pub cause: String,
    /// The decisions that can succeed now: `charge`, `pay`, `deny` and `write-off`.
    #[serde(default)]
    pub actions: Vec<String>,
    /// `collecting` as money arrives, `held` for staff, or `rejected` before journal format 8.
    pub status: String,
    /// Why it is held: `overdue`, `blocked`, `double_spend`, `delegate`, `unknown_payee`,
    /// `original_held`, `stolen`, `rejected` or `paid_out`.
    pub hold_reason: Option<String>,
    /// If this is a refund, the ID of the payment that it refunds.
    pub refund_of: Option<String>,
    /// The debtor's account, or its device if that is at another bank.
    pub account: String,
    /// The debtor's name.
    pub name: Option<String>,
    /// The device that was paid, if the bank could decrypt the payment.
    pub payee: Option<String>,
    /// The payee's account, if it is at this bank.
    pub payee_account: Option<String>,
    /// The payee's name.
    pub payee_name: Option<String>,
    /// The currency's ISO 4217 code.
    pub currency: String,
    /// The payment's amount, in minor units.
    pub amount_minor: u64,
    /// The part that has not been collected from the payer, in minor units.
    pub owed_minor: u64,
    /// The part that is collected, but is not the payee's until staff decide, in minor units.
    #[serde(default)]
    pub set_aside_minor: u64,
    /// If the bank has paid the payee and taken over the debt: `cover` or `staff`.
    #[serde(default)]
    pub paid_by: Option<String>,
    /// The ID of the paying device's double-spend case, which has the evidence.
    #[serde(default)]
    pub case: Option<String>,
    /// When the payment was signed, by the payer's clock, in Unix seconds. If a restore has lost
    /// the payment, when the bank paid its payee.
    pub signed_at: u64,
    /// When the payment reached the bank, in Unix seconds.
    pub created_at: u64,
}

/// A page of debts, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PaymentDebts {
    /// The debts.
    pub debts: Vec<PaymentDebt>,
    /// Pass it as `after` for the next page. Absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The debts to decide.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DecideDebts {
    /// The IDs of 1 to 50 payments. That of any part stands for the whole payment.
    pub(crate) entries: Vec<String>,
}

/// An account's totals of debts.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = LateTotals)]
pub struct DebtTotals {
    /// All that the account owes, whatever the cause, in minor units. Absent if nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owed_minor: Option<u64>,
    /// The part of `owed_minor` that is for late, double-spent or refused offline payments. Absent if nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_owed_minor: Option<u64>,
    /// The total that others still owe it for such payments, in minor units. Absent if nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_due_minor: Option<u64>,
}
