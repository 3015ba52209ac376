//! Projection: replays journal events (recovery records, holds and refunds) into the database.
//!
//! A cursor marks the last event applied. Each batch commits together with it, so gateways that
//! share a database apply every event once and in order. After a restore the whole journal is
//! replayed.

use super::erasure;
use super::recovery_records::{self, Fact};
use crate::Service;
use crate::error::Problem;
use crate::jobs::Job;
use hundi_gateway_runtime::bank::follower::Follower;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::db::cash_debts;
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::projection::{self, Cursor, VERSIONS, Version};
use hundi_gateway_storage::db::risk::RuleChange;
use hundi_gateway_storage::db::rows::SqlStatement;
use hundi_gateway_storage::db::{Database, external, holds, orders, payments};
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::debt::Receivable;
use hundi_journal::event::{Change, Event};
use hundi_journal::fact::Fact as StoredFact;
use hundi_journal::past::Topic;
use hundi_ledger::id::BankNumber;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// The maximum number of events per database transaction.
const BATCH_EVENTS_MAX: usize = 1_000;
/// The interval between checks for journal events not yet applied to the database. Such events
/// remain after a journal reload, or if a gateway crashes just after writing them.
const CATCH_UP_EVERY: Duration = Duration::from_secs(1);

/// The last journal position applied to the database (cursor), once verified to exist in the
/// journal. Locked while events are applied.
#[derive(Debug, Default)]
pub struct Projection(Mutex<Follower<Cursor>>);

/// Waits until the database reflects every journal event committed before the call.
pub async fn catch_up(app: &Service) -> Result<(), Problem> {
    let mut follower = app.projection.0.lock().await;
    let mut target = None;
    loop {
        let verified = follower.resume(&app.monitor);
        // Read the database's cursor before the journal's last event. In the other order, another
        // gateway could advance the cursor in between, making it appear to be ahead of the journal.
        let from = app.with_db(projection::cursor).await?;
        let is_verified = *verified == Some(from);
        let behind = app.bank.ask(move |bank| {
            let last = bank.last_projected();
            (!is_verified || last != from.event).then(|| (last, bank.past().clone()))
        });
        let Some((last, past)) = behind.await? else { return Ok(()) };
        let target = last.min(*target.get_or_insert(last));
        let (network, bank, journal) = (app.network, app.number, Arc::clone(&app.journal));
        let projected = app.with_db(move |db| {
            let since = |after, max| past.since(&network, &Topic::Projected, after, max);
            let is_known = is_verified
                || since(from.event.saturating_sub(1), 1).first().map(cursor_at) == Some(from);
            let start = if is_known { from } else { Cursor::default() };
            let events = since(start.event, BATCH_EVENTS_MAX);
            journal.sound()?;
            let mut batch = Batch { to: start, ..Batch::default() };
            let is_committed = batch.project(db, bank, from, &events)?;
            Ok((is_committed, events.is_empty(), batch))
        });
        let (is_committed, is_end, batch) = projected.await?;
        if batch.changes_access {
            app.state.invalidate_caches();
        }
        if batch.has_notices {
            app.monitor.new_events.notify_one();
        }
        if is_committed && (is_end || batch.to.event >= target) {
            erasure::finish_erasures(app).await?;
            *verified = Some(batch.to);
            return Ok(());
        }
    }
}

/// Runs `query` once the database reflects every journal event committed before the call.
pub async fn with_db<T: Send + 'static>(
    app: &Service,
    query: impl FnOnce(&dyn Database) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Problem> {
    catch_up(app).await?;
    app.with_db(query).await
}

/// Brings the database up to date with the journal before the gateway serves its first request.
pub async fn start(app: &Service) -> Result<(), StoreError> {
    if let Err(problem) = recovery_records::assign_ids(app).await {
        tracing::warn!(?problem, "staff ids are not assigned: a restore may undo changes of roles");
    }
    // If catching up fails, send the ledger thread an empty query, which returns once the journal
    // is reachable again, and then retry. If that thread has exited, return `Ok`: the task that
    // joins it reports the error.
    if catch_up(app).await.is_ok()
        || matches!(app.bank.ask(|_| ()).await, Err(AskBankError::Stopping))
    {
        return Ok(());
    }
    catch_up(app).await.map_err(|problem| StoreError::Refused {
        place: "the customer database".to_owned(),
        error: problem.to_dto().detail,
    })
}

/// Writes the recovery records that were queued while the journal was full, applies new journal
/// events to the database, and purges erased rows.
pub fn job() -> Job {
    Job::new("projection", CATCH_UP_EVERY, |app| {
        Box::pin(async {
            let caught_up = recovery_records::flush_outbox(app).await.and(catch_up(app).await);
            erasure::purge_if_due(app).await;
            caught_up
        })
    })
}

fn cursor_at(event: &Event) -> Cursor {
    Cursor { event: event.number, record: event.record_id().unwrap_or_default() }
}

/// Builds the statements that announce a change of an interbank settlement instruction.
fn settlement_stmts(
    db: &dyn Database,
    event: &Event,
    fact: &StoredFact,
    (id, change): (&str, &str),
) -> Result<Vec<SqlStatement>, StoreError> {
    let notice = Notice {
        kind: format!("interbank_settlement.{change}"),
        // An instruction is created once, so its webhook keeps its ID after any restore.
        id: if change == "created" { id.to_owned() } else { format!("{id}#{}", fact.at_micros) },
        accounts: Vec::new(),
        made: fact.at_micros,
        after: event.number,
    };
    orders::project::unless_announced(db, event, &fact.id, vec![notice.insert_stmt()?])
}

/// Uncommitted database changes for the events up to cursor `to`.
#[derive(Default)]
struct Batch {
    to: Cursor,
    statements: Vec<SqlStatement>,
    versions: BTreeMap<Vec<u8>, Version>,
    changes_access: bool,
    has_notices: bool,
}

impl Batch {
    /// Applies and commits `events`. Returns false if another gateway moved the cursor
    /// concurrently.
    fn project(
        &mut self,
        db: &dyn Database,
        bank: BankNumber,
        mut from: Cursor,
        events: &[Event],
    ) -> Result<bool, StoreError> {
        for event in events {
            match &event.change {
                Change::Noted { fact: stored } => {
                    if let Some(mut fact) = Fact::decode(stored) {
                        // A rebuild numbers the events anew.
                        if let Fact::Rule(RuleChange { after: Some(after), .. }) = &mut fact {
                            *after = event.number.min(*after);
                        }
                        let must_commit = fact.reads_projection() && !self.statements.is_empty();
                        if must_commit && !self.commit(db, &mut from)? {
                            return Ok(false);
                        }
                        self.add(db, &fact, (stored.at_micros, stored.id))?;
                        let version = match &fact {
                            Fact::Order(it) => orders::project::version_stmts(db, event, it)?,
                            Fact::External(it) => external::version_stmts(db, event, it)?,
                            Fact::Booked(it) => it.project_stmts(db, event)?,
                            Fact::SettlementChanged { id, change } => {
                                settlement_stmts(db, event, stored, (id, change))?
                            }
                            _ => Vec::new(),
                        };
                        self.has_notices |= !version.is_empty();
                        self.statements.extend(version);
                    } else if let Some(instalment) = Receivable::instalment(stored) {
                        self.statements.extend(cash_debts::instalment_stmts(
                            db,
                            event,
                            &instalment,
                        )?);
                    }
                }
                Change::HoldOpened { hold, actor } => {
                    self.statements.extend(holds::project_stmts(db, bank, (hold, *actor))?)
                }
                Change::RefundPosted { refund } => {
                    if refund.funding.is_some() {
                        if !self.commit(db, &mut from)? {
                            return Ok(false);
                        }
                        self.statements.extend(orders::project::refund_stmts(db, event, refund)?);
                        self.has_notices = true;
                    }
                    self.statements.extend(payments::project_stmts(refund))
                }
                _ => {}
            }
            self.to = cursor_at(event);
        }
        self.commit(db, &mut from)
    }

    /// Adds a recovery record's SQL to the batch, unless a newer record has overwritten the same
    /// setting, such as an account's pause. The newest record is applied even if it was before,
    /// because a restore may have reverted its rows.
    fn add(&mut self, db: &dyn Database, fact: &Fact, version: Version) -> Result<(), StoreError> {
        if let Some(subject) = fact.subject() {
            let current = match self.versions.get(&subject) {
                Some(current) => Some(*current),
                None => VERSIONS.get(db, &subject)?,
            };
            if current > Some(version) {
                return Ok(());
            }
            self.versions.insert(subject, version);
        }
        self.changes_access |= fact.changes_access();
        self.statements.extend(fact.statements(db)?);
        Ok(())
    }

    fn commit(&mut self, db: &dyn Database, from: &mut Cursor) -> Result<bool, StoreError> {
        let mut statements = std::mem::take(&mut self.statements);
        for (subject, version) in std::mem::take(&mut self.versions) {
            statements.extend(projection::set_version_stmts(&subject, version)?);
        }
        let from = std::mem::replace(from, self.to);
        if from == self.to && statements.is_empty() {
            return Ok(true);
        }
        projection::advance(db, (from, self.to), statements)
    }
}
