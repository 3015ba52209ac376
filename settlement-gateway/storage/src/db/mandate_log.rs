//! Activity log of a mandate (a delegation, or a minor's guardianship): state and policy changes,
//! payments, refusals and approvals.
//!
//! Entries are also stored in the journal, so only append variants and never reorder fields.

use super::Database;
use super::collections::Collection;
use super::mandates::{Mandate, derive_id};
use super::payment_approvals::Decision;
use super::rows::{SqlStatement, Value, select_all};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::{ApprovalId, MandateId};
use hundi_gateway_types::base::policy::Policy;
use hundi_gateway_types::dto::mandates::Suspension;
use hundi_ledger::codec;
use serde::{Deserialize, Serialize};

/// Log entries, keyed by mandate and inverted time, so that the newest comes first. They are erased
/// with the supervised customer.
const LOG: Collection<Entry> = Collection::of("mandate log");
pub const PAGE_ENTRIES: usize = 200;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Entry {
    pub mandate: MandateId,
    pub at_micros: u64,
    pub change: Change,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub enum Change {
    Invited(Box<Mandate>),
    Accepted,
    Declined,
    Suspended(Suspension),
    Resumed,
    Revoked,
    Policy(Box<Policy>),
    Paid(Spend),
    /// A refused payment and its error code.
    Refused(Spend, String),
    /// A request for approval, and the error code of the rule that the payment breaks.
    Requested(Spend, String),
    Decided(Spend, Decision),
    /// An offline payment, and the error code of the rule that it broke.
    Violated(Spend, String),
}

/// A payment or an attempt to make one.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Spend {
    /// The ID of the payment, or of the approval that was requested or decided.
    pub reference: [u8; 16],
    pub minor: u64,
    pub payee: Option<[u8; 16]>,
    pub approval: Option<ApprovalId>,
}

impl Change {
    /// Returns the past-tense verb used in log entries and feed events.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Invited(_) => "invited",
            Self::Accepted => "accepted",
            Self::Declined => "declined",
            Self::Suspended(_) => "suspended",
            Self::Resumed => "resumed",
            Self::Revoked => "revoked",
            Self::Policy(_) => "policy_changed",
            Self::Paid(_) => "paid",
            Self::Refused(..) => "refused",
            Self::Violated(..) => "violated",
            Self::Requested(..) => "requested",
            Self::Decided(_, decision) => decision.name(),
        }
    }

    pub fn spend(&self) -> Option<&Spend> {
        match self {
            Self::Paid(it)
            | Self::Refused(it, _)
            | Self::Violated(it, _)
            | Self::Requested(it, _)
            | Self::Decided(it, _) => Some(it),
            _ => None,
        }
    }

    /// Returns the name of the setting that this change overwrites, if any.
    pub fn setting(&self) -> Option<&'static str> {
        match self {
            Self::Suspended(_) | Self::Resumed => Some("mandate suspension"),
            Self::Policy(_) => Some("mandate policy"),
            _ => None,
        }
    }
}

impl Entry {
    /// Returns the time in Unix seconds.
    pub fn at(&self) -> u64 {
        self.at_micros / 1_000_000
    }

    pub fn insert_stmt(&self, mandate: &Mandate) -> Result<SqlStatement, StoreError> {
        let tie_breaker = derive_id(&[b"log", &codec::encode(&self.change)]);
        LOG.adding(&key(&self.mandate, self.at_micros, tie_breaker), Some(mandate.spender), self)
    }
}

fn key(mandate: &MandateId, at_micros: u64, tie_breaker: [u8; 16]) -> Vec<u8> {
    [&mandate.0[..], &(!at_micros).to_be_bytes(), &tie_breaker].concat()
}

/// Returns a mandate's newest 40 log entries. It is cheaper than [`page`], because open wallets
/// poll it.
pub fn recent(db: &dyn Database, mandate: &Mandate) -> Result<Vec<Entry>, StoreError> {
    const RECENT: &str = "SELECT body FROM drawer WHERE kind = 'mandate log' AND id > $1 AND id <= $2 ORDER BY id LIMIT 40";
    let range = vec![mandate.id.0.into(), Value::Bytes(key(&mandate.id, 0, [u8::MAX; 16]))];
    select_all(db, &(RECENT, range), |mut row| row.text())?
        .into_iter()
        .map(|text| LOG.read(db, &text))
        .collect()
}

/// Returns a page of entries older than `before` (Unix microseconds), newest first.
pub fn page(
    db: &dyn Database,
    mandate: &Mandate,
    before: Option<u64>,
) -> Result<Vec<Entry>, StoreError> {
    let after = key(&mandate.id, before.unwrap_or(u64::MAX), [u8::MAX; 16]);
    let found = LOG.about_after(db, &mandate.spender, &after)?.into_iter();
    Ok(found.take_while(|it| it.mandate == mandate.id).take(PAGE_ENTRIES).collect())
}
