//! The bank's account at a provider: what each payment cost, money that went back, other movements
//! and the balance. Amounts are in minor units.

use crate::{Direction, Money, Report, Status};

/// A provider's record of a payment, with its cost to the bank in the payment's currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The payment's status and amount.
    pub report: Report,
    /// What the provider takes for the payment, including tax. `None` if the reply does not say.
    pub charge_minor: Option<u64>,
    /// What the provider pays the bank for the payment. `None` if the reply does not say.
    pub commission_minor: Option<u64>,
    /// Whether the money came in or went out. `None` if the reply does not say.
    pub direction: Option<Direction>,
    /// When the payment got its status, in Unix seconds. `None` if the reply does not say.
    pub changed_at: Option<u64>,
}

impl From<Report> for Record {
    fn from(report: Report) -> Self {
        Self {
            report,
            charge_minor: None,
            commission_minor: None,
            direction: None,
            changed_at: None,
        }
    }
}

/// A refund or chargeback: all or part of a successful payment that goes back to its payer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Return {
    /// The reference of the payment.
    pub reference: String,
    /// The provider's ID for the return.
    pub provider_id: String,
    /// Who caused the return.
    pub kind: ReturnKind,
    /// `Succeeded` once the money has gone back. `Pending` while a chargeback is disputed or a refund
    /// is in progress. `Failed` if the money stays, as after a chargeback that the bank has won.
    pub status: Status,
    /// The amount, in the payment's currency. `None` if it is missing or not exact.
    pub amount_minor: Option<u64>,
    /// When the return got its status, in Unix seconds. `None` if the reply does not say.
    pub changed_at: Option<u64>,
    /// The provider's explanation, or empty.
    pub message: String,
}

/// The cause of a [`Return`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReturnKind {
    /// The payee, or the bank's staff in the provider's dashboard, gave the money back.
    Refund,
    /// The payer's bank took the money back.
    Chargeback,
}

/// A completed movement on the bank's account that belongs to no customer's payment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The provider's reference, which never changes and is unique within the account.
    pub reference: String,
    /// The type of movement.
    pub kind: MovementKind,
    /// The amount, without `charge_minor`.
    pub amount: Money,
    /// What the provider takes for the movement itself.
    pub charge_minor: u64,
    /// When the money moved, in Unix seconds.
    pub at: u64,
}

/// The type of a [`Movement`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MovementKind {
    /// The bank paid money into its account at the provider.
    TopUp,
    /// The provider paid money out to the bank.
    Settlement,
    /// A charge that belongs to no payment, such as a monthly fee.
    Charge,
}

/// The bank's balance at a provider in one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balance {
    /// The ISO 4217 code.
    pub currency: String,
    /// Everything that the provider owes the bank, rounded to a minor unit. Negative for a debt.
    pub total_minor: i64,
    /// The part that can fund payments now.
    pub available_minor: i64,
}
