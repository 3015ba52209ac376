//! Payments by delegates or minors that await a supervisor's approval. The request is stored only
//! in the database, because it holds no money. The decision and the payment are derived from the
//! journal.

use super::Database;
use super::collections::Collection;
use super::mandate_log::Spend;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::{ApprovalId, MandateId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Approval requests, indexed by the account of the delegate or minor.
pub const APPROVALS: Collection<Approval> = Collection::of("payment approval");
pub const DECISIONS: Collection<Decision> = Collection::of("payment approval decision");
/// The reference of the payment made under each approval.
pub const PAYMENTS: Collection<[u8; 16]> = Collection::of("payment approval payment");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The ID derived from the spender's idempotency key.
    pub id: ApprovalId,
    pub mandate: MandateId,
    /// The account with which the delegate or minor was logged in when requesting approval.
    pub requester: [u8; 16],
    /// The body of the payment request, which runs again once it is approved.
    pub request: Value,
    pub payee: [u8; 16],
    pub amount_minor: u64,
    pub memo: Option<String>,
    pub reason: String,
    pub created_at: u64,
    pub expires_at: u64,
    /// The error code with which the approved payment failed.
    pub failure: Option<String>,
}

impl Approval {
    pub fn spend(&self) -> Spend {
        Spend {
            reference: self.id.0,
            minor: self.amount_minor,
            payee: Some(self.payee),
            approval: Some(self.id),
        }
    }
}

/// The outcome of a request for payment approval. Stored in the journal: only append variants.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum Decision {
    Approved,
    Declined,
    Cancelled,
    Expired,
}

impl Decision {
    pub fn name(self) -> &'static str {
        match self {
            Self::Approved => "approved",
            Self::Declined => "declined",
            Self::Cancelled => "cancelled",
            Self::Expired => "expired",
        }
    }
}

pub fn find(db: &dyn Database, id: &ApprovalId) -> Result<Option<Approval>, StoreError> {
    APPROVALS.get(db, &id.0)
}
