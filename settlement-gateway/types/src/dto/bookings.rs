//! Bookings on providers' accounts, the later steps of external payments, and receivables.

use super::external::Kind;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The cause of a booking.
// Stored in the journal: only append variants.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum BookingKind {
    /// A payment succeeded or failed.
    Payment,
    /// The provider undid a successful payment. The customer's fee is returned too.
    Reversal,
    /// All or part of a payment was given back to its payer.
    Refund,
    /// The payer's bank took all or part of a payment back.
    Chargeback,
    /// A payment that had failed, or was reversed or charged back, stands after all.
    Reinstatement,
    /// Money that the customer owed was debited.
    Recovery,
    /// Money that the customer owed was written off.
    WriteOff,
    /// The provider charged the bank.
    Charge,
    /// The provider paid the bank a commission.
    Commission,
    /// The bank paid money into its account at the provider.
    TopUp,
    /// The provider paid money out to the bank.
    Settlement,
    /// A difference with the provider was written off.
    Loss,
    /// The provider's balance from before it had an account was moved out of `nostro`.
    OpeningBalance,
    /// Fees from before there was an income account were moved out of "External payments".
    EarlierFees,
    /// Money moved at the provider for a stranger, or for a payment that the bank has lost.
    Unidentified,
}

impl BookingKind {
    /// Whether a payment's step undoes or restores it, rather than settling a debt or a charge.
    pub fn changes_payment(self) -> bool {
        matches!(self, Self::Reversal | Self::Refund | Self::Chargeback | Self::Reinstatement)
    }

    /// Whether all or part of a payment goes back to its payer.
    pub fn is_return(self) -> bool {
        matches!(self, Self::Reversal | Self::Refund | Self::Chargeback)
    }
}

/// A movement to book on a provider's account.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRailBooking {
    /// The rail's name.
    pub rail: String,
    /// `top_up`, `settlement`, `charge`, `commission`, `loss`, `unidentified`, `opening_balance` or
    /// `earlier_fees`.
    #[serde(rename = "type")]
    pub kind: BookingKind,
    /// The ISO 4217 code.
    pub currency: String,
    /// The amount, in minor units. A negative amount corrects an earlier booking.
    pub amount_minor: i64,
    /// What the provider charged under the same reference, in minor units.
    pub charge_minor: Option<i64>,
    /// For `unidentified`, the customer's account to credit instead of `unidentified_receipts`, or to
    /// debit if the amount is negative.
    pub account: Option<String>,
    /// The reference on the provider's statement, in either letter case. Each is booked once, by staff
    /// or automatically.
    pub provider_reference: String,
    /// The date on the provider's statement, such as `2026-12-21`. In the last year. Defaults to today.
    pub value_date: Option<String>,
}

/// A movement on a provider's account that belongs to no customer's payment.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailBooking {
    /// The booking's ID.
    pub id: String,
    /// Always `booked`.
    pub status: &'static str,
    /// When it was booked, in Unix seconds.
    pub created_at: u64,
    /// The rail's name.
    pub rail: String,
    /// The type of movement.
    #[serde(rename = "type")]
    pub kind: BookingKind,
    /// The ISO 4217 code.
    pub currency: String,
    /// The amount, in minor units. Negative for a correction.
    pub amount_minor: i64,
    /// What the provider charged under the same reference, in minor units.
    pub charge_minor: i64,
    /// The change in the balance at the provider, with the charge. It has the sign of statements.
    pub balance_change_minor: i64,
    /// The customer's account that was credited or debited.
    pub account: Option<String>,
    /// The reference on the provider's statement.
    pub provider_reference: String,
    /// The date on the provider's statement, if it is before the day of booking.
    pub value_date: Option<String>,
    /// Whether it was booked from the provider's records rather than by staff.
    pub automatic: bool,
}

/// A page of bookings, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct RailBookings {
    /// The bookings.
    pub bookings: Vec<RailBooking>,
}

/// Filter for the list of bookings.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct RailBookingFilter {
    /// Only this rail's bookings.
    pub rail: Option<String>,
}

/// A step to book on a finished external payment.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewExternalPaymentStep {
    /// `reversal`, `refund`, `chargeback`, `reinstatement` or `write_off`.
    #[serde(rename = "type")]
    pub kind: BookingKind,
    /// For a refund or chargeback, the amount in minor units of `receive_currency`. Defaults to all
    /// that has not gone back.
    pub amount_minor: Option<u64>,
    /// The date on the provider's statement, such as `2026-12-21`. In the last year. Defaults to today.
    pub value_date: Option<String>,
    /// An idempotency key of 32 hexadecimal digits. A retry with the same key is not booked twice.
    pub reference: Option<String>,
}

/// Something that happened to an external payment after it had ended.
#[derive(Debug, Serialize, ToSchema)]
pub struct ExternalPaymentStep {
    /// The step's ID. If it changed the balance, it is also the ID of its line on the statement.
    pub id: String,
    /// `reversal`, `refund`, `chargeback`, `reinstatement`, `recovery` or `write_off`.
    #[serde(rename = "type")]
    pub kind: BookingKind,
    /// When it was booked, in Unix seconds.
    pub created_at: u64,
    /// The amount in minor units of the account's currency. Negative if it is taken from the customer.
    pub amount_minor: i64,
}

/// The step of an external payment that caused a line of an account, or a debt.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct StepLine {
    /// The step's ID.
    pub id: String,
    /// `reversal`, `refund`, `chargeback`, `reinstatement` or `recovery`.
    #[serde(rename = "type")]
    pub kind: BookingKind,
    /// The external payment's ID.
    pub external_payment: String,
    /// The external payment's type.
    pub payment_type: Kind,
    /// When the external payment was made, in Unix seconds.
    pub payment_created_at: u64,
}

impl StepLine {
    /// Returns the payment whose money the line returns. A reinstatement pays it again instead.
    pub fn refund_of(&self) -> Option<String> {
        (self.kind != BookingKind::Reinstatement).then(|| self.external_payment.clone())
    }
}

/// Money that an account owes the bank. It is debited as money arrives.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountDebt)]
pub struct Debt {
    /// The ID of the cash transaction or external payment.
    pub id: String,
    /// `cash_correction` or `external_payment`.
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// When that transaction or payment was made, in Unix seconds.
    pub created_at: u64,
    /// The amount still owed, in minor units.
    pub owed_minor: u64,
    /// For an external payment, the step that left the debt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<StepLine>,
}

/// Filter for the list of receivables.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct ReceivableFilter {
    /// Only this account's debts.
    pub account: Option<String>,
}

/// Money that a customer owes because an external payment was undone after they had spent it.
#[derive(Debug, Serialize, ToSchema)]
pub struct Receivable {
    /// The external payment's ID.
    pub id: String,
    /// Always `open`.
    pub status: &'static str,
    /// When the amount owed last changed, in Unix seconds.
    pub created_at: u64,
    /// The customer's account.
    pub account: String,
    /// The account's twelve-digit number.
    pub account_number: String,
    /// The name on the account.
    pub name: Option<String>,
    /// The rail's name.
    pub rail: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// The amount still owed, in minor units.
    pub owed_minor: u64,
}

/// A page of receivables.
#[derive(Debug, Serialize, ToSchema)]
pub struct Receivables {
    /// The receivables.
    pub receivables: Vec<Receivable>,
}
