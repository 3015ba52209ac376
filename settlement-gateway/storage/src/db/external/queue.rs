//! Durable queue of external payments whose status must be confirmed with their provider: open
//! payments, and those named by a verified webhook.

use super::State;
use crate::db::Database;
use crate::db::collections::Collection;
use crate::db::rows::SqlStatement;
use crate::journal::StoreError;
use hundi_gateway_types::base::id::ExternalPaymentId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const QUEUE: Collection<Task> = Collection::of_work("external queue");
/// Delay before a payment's first queued check, in seconds. It lets the request that created the
/// payment submit it first.
const FIRST_DELAY_SECONDS: u64 = 5;
const DELAY_SECONDS_MAX: u64 = 1_800;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    pub payment: ExternalPaymentId,
    pub due_at: u64,
    pub tries: u32,
    pub webhook: Option<Webhook>,
}

/// The payment that a provider's webhook refers to. Nothing else in a webhook is trusted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    pub rail: String,
    pub reference: String,
}

impl Task {
    pub(super) fn first(state: &State) -> Self {
        let due_at = state.created_micros / 1_000_000 + FIRST_DELAY_SECONDS;
        Self { payment: state.id, due_at, tries: 0, webhook: None }
    }

    fn key(&self) -> Vec<u8> {
        let origin = [u8::from(self.webhook.is_some())];
        [&self.due_at.to_be_bytes()[..], &self.payment.0, &self.tries.to_be_bytes(), &origin]
            .concat()
    }

    pub(super) fn insert_stmt(&self) -> Result<SqlStatement, StoreError> {
        QUEUE.adding(&self.key(), Some(self.payment.0), self)
    }

    pub fn delete_stmt(&self) -> SqlStatement {
        QUEUE.forgetting(&self.key())
    }

    /// Queues this task in place of any others for its payment.
    pub fn replace_others(&self, db: &dyn Database) -> Result<(), StoreError> {
        db.change(&[QUEUE.forgetting_about(&self.payment.0), self.insert_stmt()?]).map(drop)
    }

    /// Claims the task by rescheduling it with exponential backoff. Returns `None` if another
    /// gateway claimed it first.
    pub fn claim(&self, db: &dyn Database, now: u64) -> Result<Option<Self>, StoreError> {
        let delay = (FIRST_DELAY_SECONDS << self.tries.min(16)).min(DELAY_SECONDS_MAX);
        let next = Self { due_at: now + delay, tries: self.tries + 1, ..self.clone() };
        Ok(QUEUE.rename(db, &self.key(), &next.key(), &next)?.then_some(next))
    }
}

/// Lists the IDs of the queued payments, which include all open ones.
pub fn payments(db: &dyn Database) -> Result<Vec<[u8; 16]>, StoreError> {
    let ids = BTreeSet::from_iter(QUEUE.all(db)?.into_iter().map(|it| it.payment.0));
    Ok(ids.into_iter().collect())
}

/// Lists the tasks that are due, or that a wrong clock has scheduled too far ahead.
pub fn due(db: &dyn Database, now: u64, limit: usize) -> Result<Vec<Task>, StoreError> {
    let key = |at: u64| at.to_be_bytes();
    let mut tasks = QUEUE.between(db, &[], &key(now + 1), limit)?;
    let ahead = key(now + 2 * DELAY_SECONDS_MAX);
    tasks.extend(QUEUE.between(db, &ahead, &key(u64::MAX), limit - tasks.len())?);
    Ok(tasks.into_iter().map(|(_, task)| task).collect())
}
