//! The model of one order. Its status follows from its payments and the time.

use crate::oracle::model::Customer;
use anyhow::{Result, ensure};
use serde_json::{Value, json};

#[derive(Clone, Default)]
pub(crate) struct Order {
    pub(crate) id: String,
    pub(super) merchant: Customer,
    pub(super) amount: u64,
    pub(super) is_manual: bool,
    pub(super) expires_at: u64,
    pub(super) is_cancelled: bool,
    /// Every payment that put funds on hold for this order. All but the last have been returned to
    /// their payers.
    pub(super) payments: Vec<Payment>,
    pub(super) captured: u64,
    pub(super) refunded: u64,
}

#[derive(Clone)]
pub(super) struct Payment {
    pub(super) key: String,
    pub(super) id: String,
    pub(super) payer: Customer,
    /// Time at which the held funds return to the payer unless the merchant captures them first, in
    /// Unix seconds.
    pub(super) until: u64,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    InReview,
    Approved,
    Declined,
    Withdrawn,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Open,
    Processing,
    Authorized,
    Paid,
    Cancelled,
    Expired,
}

impl Status {
    /// Returns the error code for a request that is invalid in this status.
    pub(super) fn code(self) -> &'static str {
        match self {
            Self::Open => "order-unpaid",
            Self::Processing => "order-processing",
            Self::Authorized => "order-authorized",
            Self::Paid => "order-paid",
            Self::Cancelled => "order-cancelled",
            Self::Expired => "order-expired",
        }
    }
}

impl Order {
    pub(super) fn status(&self, now: u64) -> Status {
        match self.payments.last().map(|it| (it.stage, now < it.until)) {
            _ if self.is_cancelled => Status::Cancelled,
            _ if self.captured > 0 => Status::Paid,
            Some((Stage::InReview, true)) => Status::Processing,
            Some((Stage::Approved, true)) => Status::Authorized,
            Some((Stage::Approved, false)) => Status::Expired,
            _ if now < self.expires_at => Status::Open,
            _ => Status::Expired,
        }
    }

    /// Returns the payment whose funds are on hold for this order or have been paid to the
    /// merchant.
    pub(super) fn live_payment(&self, now: u64) -> Option<&Payment> {
        let is_live =
            matches!(self.status(now), Status::Processing | Status::Authorized | Status::Paid);
        self.payments.last().filter(|_| is_live)
    }

    pub(crate) fn has_payment(&self, id: &Value) -> bool {
        self.payments.iter().any(|it| *id == it.id)
    }

    pub(super) fn deadlines(&self, now: u64) -> Vec<u64> {
        match (self.status(now), self.payments.last()) {
            (Status::Open, _) => vec![self.expires_at],
            (Status::Processing, Some(it)) => vec![self.expires_at, it.until],
            (Status::Authorized, Some(it)) => vec![it.until],
            _ => Vec::new(),
        }
    }

    pub(super) fn status_name(&self, now: u64) -> String {
        match self.refunded {
            0 => format!("{:?}", self.status(now)).to_lowercase(),
            part if part < self.captured => "partially_refunded".to_owned(),
            _ => "refunded".to_owned(),
        }
    }

    /// Compares the order with the bank's view of it.
    pub(crate) fn check(&self, now: u64, shown: &Value) -> Result<()> {
        let fields = ["id", "status", "amount_minor", "captured_minor", "refunded_minor"];
        let expected =
            json!([self.id, self.status_name(now), self.amount, self.captured, self.refunded]);
        ensure!(json!(fields.map(|it| &shown[it])) == expected, "expected {expected} in {shown}");
        Ok(())
    }
}
