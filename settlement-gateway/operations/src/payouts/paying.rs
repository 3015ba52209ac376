//! The job that pays approved payouts, a chunk of rows at a time. Each step can be repeated, so a
//! restart continues where the last one stopped.

use super::store::{self, APPROVED, Batch, CHUNKS, Line, PAYING};
use crate::dto::payouts::PayoutRowStatus::{Due, Failed, Paid};
use crate::dto::payouts::PayoutStatus;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::{Service, amount};
use hundi_gateway_types::base::id::PayoutId;
use hundi_journal::account::CustomerId;
use hundi_journal::input::{Operation, OperationKind};
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

const POLL: Duration = Duration::from_secs(10);
/// After this long without progress, another gateway of the same journal takes over.
const TAKEOVER_SECONDS: u64 = 30;
/// Keeps an expired draft from being deleted while it is approved.
const DRAFT_GRACE_SECONDS: u64 = 3_600;

#[derive(Debug, Default)]
struct Work {
    is_due: Notify,
    /// The payouts that this gateway is paying.
    own: Mutex<BTreeSet<PayoutId>>,
}

fn own(app: &Service) -> MutexGuard<'_, BTreeSet<PayoutId>> {
    app.domain::<Work>().own.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn job() -> Job {
    Job::new("payouts", POLL, |app| Box::pin(round(app)))
        .woken_by(|app| &app.domain::<Work>().is_due)
}

pub(super) fn start(app: &Service, id: PayoutId) {
    own(app).insert(id);
    app.domain::<Work>().is_due.notify_one();
}

/// Advances each payout by one chunk, so that a small one does not wait for a large one.
async fn round(app: &Service) -> Result<Next, Problem> {
    let (mut next, mut failure) = (Next::Wait, None);
    for id in app.with_db(|db| PAYING.all(db)).await? {
        match advance(app, id).await {
            Ok(true) => next = Next::Again,
            Ok(false) => {}
            Err(problem) => failure = Some(problem),
        }
    }
    if next == Next::Wait {
        app.with_db_at(|db, now| store::delete_drafts(db, now.saturating_sub(DRAFT_GRACE_SECONDS)))
            .await?;
    }
    failure.filter(|_| next == Next::Wait).map_or(Ok(next), Err)
}

/// Returns whether it has made progress.
async fn advance(app: &Service, id: PayoutId) -> Result<bool, Problem> {
    let batch = app.with_db(move |db| APPROVED.get(db, &id.0)).await?;
    let Some(batch) = batch.filter(|it| it.status == PayoutStatus::Paying) else {
        own(app).remove(&id);
        return app.with_db(move |db| PAYING.forget(db, &id.0).map(|()| false)).await;
    };
    if !app.journal.is_shared() || app.clock.now().abs_diff(batch.touched_at) >= TAKEOVER_SECONDS {
        own(app).insert(id);
    }
    if !own(app).contains(&id) {
        return Ok(false);
    }
    let is_first = app.run_batch(pay_chunk(app, batch)).await?;
    if !is_first {
        own(app).remove(&id);
    }
    Ok(is_first)
}

/// Pays the next chunk. Returns false if another gateway has done so first.
async fn pay_chunk(app: &Service, batch: Batch) -> Result<bool, Problem> {
    let (chunk, copy) = (batch.chunks_done, batch.clone());
    let before = app.with_db(move |db| copy.lines(db, chunk)).await?;
    let (from, currency, hash) = (batch.payer(), batch.currency()?, store::name_hash(&batch.name));
    let (mut after, mut due, mut instructions) = (before.clone(), Vec::new(), Vec::new());
    for line in after.iter_mut().filter(|it| it.status == Due) {
        let Some(to) = line.account else { continue };
        let operation = Operation {
            kind: OperationKind::Transfer { from, to: CustomerId(to) },
            currency,
            amount: amount(line.minor)?,
            reference: store::reference(&hash, &to),
        };
        instructions.push(Instruction::operation(operation, Some(batch.name.clone()), None));
        due.push(line);
    }
    if !instructions.is_empty() {
        for (line, refusal) in due.into_iter().zip(Instruction::post_all(app, instructions).await?)
        {
            line.status = if refusal.is_some() { Failed } else { Paid };
            line.detail = refusal.map(|it| it.in_currency(currency).to_dto().detail);
        }
    }
    app.with_db_at(move |db, now| {
        let stored = CHUNKS.swap(db, &batch.chunk_key(chunk), &before, &after)?.unwrap_or(after);
        APPROVED.replace(db, &batch.id.0, &batch, &with_chunk(&batch, &stored, now))
    })
    .await
}

fn with_chunk(batch: &Batch, lines: &[Line], now: u64) -> Batch {
    let mut next = Batch { chunks_done: batch.chunks_done + 1, touched_at: now, ..batch.clone() };
    for line in lines.iter().filter(|it| it.is_planned) {
        next.tallies.remove(Due, line.minor);
        next.tallies.add(line.status, line.minor);
    }
    if next.chunks_done >= next.chunks {
        next.status = PayoutStatus::Done;
    }
    next
}
