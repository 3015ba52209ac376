//! The one model of a payment. The gateway and the device each build it in one place, and every
//! API, report and screen renders it.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The status of a payment or refund. `pending` money is held or not yet settled. A refunded
/// payment stays `succeeded`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "comments on variants would change the schema")]
pub enum PaymentStatus {
    Pending,
    Succeeded,
    Failed,
    Cancelled,
    Expired,
}

/// The reason that money is pending or unpaid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum StatusReason {
    /// The payee's phone has not answered.
    Payee,
    /// The payer's bank has not decided.
    Bank,
    /// Staff have to decide.
    Review,
    /// The merchant has not captured it.
    Capture,
    /// Other payers have not paid their shares.
    Shares,
    /// The voucher has not been redeemed.
    Redemption,
    /// An external provider has not answered.
    Provider,
    /// The other bank has not paid or answered.
    Interbank,
    /// The payer owes it, and the bank collects it as money arrives.
    Debt,
    /// The payer has spent the same money twice.
    DoubleSpend,
    /// The payee or the provider refused it.
    Refused,
    /// The bank declined it.
    Declined,
    /// It reached the bank after its deadline.
    Late,
    /// The payer's offline limit did not cover it.
    Uncovered,
    /// It was paid, and then reversed or charged back.
    Reversed,
    /// The payer or the merchant cancelled it, or the merchant captured less.
    Cancelled,
    /// Nobody took the held money in time.
    Expired,
}

impl StatusReason {
    /// The status of money that is unpaid for this reason.
    pub fn status(self) -> PaymentStatus {
        match self {
            Self::Payee
            | Self::Bank
            | Self::Review
            | Self::Capture
            | Self::Shares
            | Self::Redemption
            | Self::Provider
            | Self::Interbank
            | Self::Debt
            | Self::DoubleSpend => PaymentStatus::Pending,
            Self::Refused | Self::Declined | Self::Late | Self::Uncovered | Self::Reversed => {
                PaymentStatus::Failed
            }
            Self::Cancelled => PaymentStatus::Cancelled,
            Self::Expired => PaymentStatus::Expired,
        }
    }
}

/// How a payment's money travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = SettlementMethod))]
#[serde(rename_all = "snake_case")]
pub enum Method {
    /// Signed by a device.
    Offline,
    /// Between accounts of one bank.
    Account,
    /// Into or out of vouchers.
    Voucher,
    /// Online, through a provider, a member bank or a currency exchange.
    Rail,
}

/// A part of a payment whose money has one status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = PaymentLeg))]
pub struct Leg {
    /// The ID of its entry or transfer. One that is partly paid has several legs. Empty for the
    /// parts that have not reached the bank.
    pub id: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The status of this amount.
    pub status: PaymentStatus,
    /// Absent if the amount is paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status_reason: Option<StatusReason>,
}

impl Leg {
    /// Creates a leg, which is paid unless there is a `reason`.
    pub fn new(id: String, amount_minor: u64, reason: Option<StatusReason>) -> Self {
        let status = reason.map_or(PaymentStatus::Succeeded, StatusReason::status);
        Self { id, amount_minor, status, status_reason: reason }
    }
}

/// A whole payment or refund, however many entries or transfers carry it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = WholePayment))]
pub struct Payment {
    /// The payment's ID, the same for payer and payee, at any bank and in every part. For a refund,
    /// that of the refunded payment.
    pub payment_id: String,
    /// How the money travels.
    pub method: Method,
    /// `pending` while any money is pending; otherwise `succeeded` if any was paid.
    pub payment_status: PaymentStatus,
    /// Why some money is pending or, if none is, unpaid. Absent if all is paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status_reason: Option<StatusReason>,
    /// The agreed amount: the sum of the paid, pending and unpaid amounts. Refunds do not change it.
    pub total_minor: u64,
    /// The amount that has reached the payee.
    pub paid_minor: u64,
    /// The amount that may still reach the payee.
    pub pending_minor: u64,
    /// The amount that did not reach the payee, and is not owed.
    pub unpaid_minor: u64,
    /// The part of `paid_minor` that the shop's cover paid in the payer's place, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub covered_minor: Option<u64>,
    /// The legs, in order. Absent if there is only one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub legs: Vec<Leg>,
}

impl Payment {
    /// Adds up a payment from its legs. Those without an amount are dropped.
    pub fn new(payment_id: String, method: Method, mut legs: Vec<Leg>) -> Self {
        legs.retain(|it| it.amount_minor > 0);
        let (mut paid, mut pending, mut unpaid) = (0_u64, 0_u64, 0_u64);
        let (mut waits_for, mut failed_for) = (None, None);
        for leg in &legs {
            let sum = match leg.status {
                PaymentStatus::Succeeded => &mut paid,
                PaymentStatus::Pending => {
                    waits_for = waits_for.or(leg.status_reason);
                    &mut pending
                }
                PaymentStatus::Failed | PaymentStatus::Cancelled | PaymentStatus::Expired => {
                    failed_for = failed_for.or(leg.status_reason);
                    &mut unpaid
                }
            };
            // An amount has 48 bits, so a few legs cannot saturate this.
            *sum = sum.saturating_add(leg.amount_minor);
        }
        let decisive = waits_for.or(failed_for.filter(|_| paid == 0));
        Self {
            payment_id,
            method,
            payment_status: decisive.map_or(PaymentStatus::Succeeded, StatusReason::status),
            status_reason: waits_for.or(failed_for),
            total_minor: paid.saturating_add(pending).saturating_add(unpaid),
            paid_minor: paid,
            pending_minor: pending,
            unpaid_minor: unpaid,
            covered_minor: None,
            legs: if legs.len() > 1 { legs } else { Vec::new() },
        }
    }

    /// Records how much of the paid amount the shop's cover has paid.
    #[must_use]
    pub fn with_cover(self, minor: u64) -> Self {
        Self { covered_minor: Some(minor.min(self.paid_minor)).filter(|it| *it > 0), ..self }
    }

    /// The status of the legs with this ID, by the same rule as `payment_status`.
    pub fn status_of(&self, id: &str) -> PaymentStatus {
        let legs = Vec::from_iter(self.legs.iter().filter(|it| it.id == id).cloned());
        if legs.is_empty() {
            return self.payment_status;
        }
        Self::new(String::new(), self.method, legs).payment_status
    }
}

#[cfg(test)]
mod tests {
    use super::PaymentStatus::{Expired, Failed, Pending, Succeeded};
    use super::StatusReason as Why;
    use super::*;

    fn payment(legs: &[(&str, u64, Option<Why>)]) -> Payment {
        let legs = legs.iter().map(|(id, minor, why)| Leg::new((*id).into(), *minor, *why));
        Payment::new("a".into(), Method::Offline, legs.collect())
    }

    #[test]
    fn pending_money_outranks_paid_money_which_outranks_failure() {
        let (paid, owed, late) =
            (("a", 4, None), ("b", 2, Some(Why::Debt)), ("c", 1, Some(Why::Late)));
        for (legs, status, reason, sums) in [
            (&[paid][..], Succeeded, None, [4, 4, 0, 0]),
            (&[late, paid, owed], Pending, Some(Why::Debt), [7, 4, 2, 1]),
            (&[paid, late], Succeeded, Some(Why::Late), [5, 4, 0, 1]),
            (&[late, ("a", 0, None), ("b", 0, Some(Why::Debt))], Failed, late.2, [1, 0, 0, 1]),
            (&[("a", 3, Some(Why::Expired))], Expired, Some(Why::Expired), [3, 0, 0, 3]),
        ] {
            let it = payment(legs);
            assert_eq!((it.payment_status, it.status_reason), (status, reason));
            assert_eq!([it.total_minor, it.paid_minor, it.pending_minor, it.unpaid_minor], sums);
        }
    }

    #[test]
    fn each_part_keeps_its_own_status() {
        let it = payment(&[("a", 4, None), ("b", 1, None), ("b", 2, Some(Why::Debt))]);
        assert_eq!([it.status_of("a"), it.status_of("b")], [Succeeded, Pending]);
        assert_eq!(payment(&[("a", 1, Some(Why::Late))]).status_of("a"), Failed);
    }
}
