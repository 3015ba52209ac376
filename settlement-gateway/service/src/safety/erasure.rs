//! Erasure of customers' personal data from the database, and of their names from the journal's
//! records.

use crate::error::Problem;
use crate::idempotency::replay;
use crate::jobs::Job;
use crate::{Service, run_on_thread};
use hundi_engine::Control;
use hundi_gateway_runtime::recovery::named_grants;
use hundi_gateway_storage::db::erase::{self, ErasureTarget};
use hundi_journal::account::CustomerId;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// The interval between looks for erasures that another gateway, or a failure, has left unpurged.
const PURGE_CHECK_EVERY: Duration = Duration::from_secs(300);
/// A purge copies the whole customer database, so the job rests this many times as long as it took.
/// Erasures made meanwhile share the next one.
const PURGE_REST_FACTOR: u32 = 20;

/// The state of the job that purges a database server's files.
#[derive(Debug, Default)]
struct Purges {
    is_due: Notify,
    failure: Mutex<Option<String>>,
}

/// Completes erasures that are in the journal but not yet applied to the database, as after a crash
/// or restore.
pub(crate) async fn finish_erasures(app: &Service) -> Result<(), Problem> {
    let due = app.with_db(|db| erase::DUE.all(db)).await?;
    if due.is_empty() {
        return Ok(());
    }
    erase_accounts(app, due.into_iter().map(CustomerId).collect()).await
}

pub async fn erase_accounts(app: &Service, accounts: Vec<CustomerId>) -> Result<(), Problem> {
    let mut all = Vec::new();
    for &account in &accounts {
        let snapshot = app.bank.ask(move |bank| {
            let devices = bank
                .customers()
                .get(&account)
                .into_iter()
                .flat_map(|it| it.authors.iter().copied());
            (devices.collect(), bank.statement(account))
        });
        let (devices, statement): (Vec<PublicKey>, _) = snapshot.await?;
        let references = app.with_journal(move |journal| {
            let operation =
                |key| if let Key::Operation(reference) = key { Some(reference) } else { None };
            let references = statement.filter_map(|line| operation(line.key)).collect();
            journal.sound().map(|()| references)
        });
        let references = references.await?;
        let delegate_keys =
            app.with_db(move |db| erase::delegate_keys(db, &[account].into())).await?;
        erase_named_grants(app, [&devices[..], &delegate_keys].concat()).await?;
        all.push(ErasureTarget { account, devices, delegate_keys, references });
    }
    app.with_db(move |db| replay::erase(db, &accounts)).await?;
    app.with_db_at(move |db, now| erase::erase(db, &all, now)).await?;
    app.state.invalidate_caches();
    purge(app).await;
    app.domain::<Purges>().is_due.notify_one();
    Ok(())
}

/// Erases the names of those whose invitations have ended unused long before `now`.
pub async fn erase_invitees(app: &Service, now: u64) -> Result<(), Problem> {
    if app.with_db(move |db| erase::erase_invitees(db, now)).await? {
        purge(app).await;
    }
    Ok(())
}

/// Retries removing deleted rows from the database's files, if a reader such as a backup blocked
/// that, or a crash may have interrupted it.
pub(crate) async fn purge_if_due(app: &Service) {
    if app.state.is_purge_due.load(Ordering::SeqCst) {
        purge(app).await;
    }
}

/// Physically removes deleted rows from the database's files. On failure, [`purge_if_due`] retries
/// later.
async fn purge(app: &Service) {
    app.state.is_purge_due.store(false, Ordering::SeqCst);
    if !matches!(app.with_db(|db| db.purge_deleted()).await, Ok(true)) {
        app.state.is_purge_due.store(true, Ordering::SeqCst);
    }
}

/// Removes erased customers from a database server's files.
pub fn job() -> Job {
    Job::new("erasure_purge", PURGE_CHECK_EVERY, |app| Box::pin(purge_server(app)))
        .resting(PURGE_REST_FACTOR, Duration::ZERO..=Duration::MAX)
        .woken_by(|app| &app.domain::<Purges>().is_due)
        .long()
        .only_if(|app| app.journal.is_shared())
}

async fn purge_server(app: &Service) -> Result<(), Problem> {
    let db = Arc::clone(&app.db);
    let failure = run_on_thread(move |is_wanted| db.purge_erased(is_wanted)).await?;
    let failure = failure.err().map(|it| it.to_string());
    let mut last = app.domain::<Purges>().failure.lock().unwrap_or_else(PoisonError::into_inner);
    last.clone_from(&failure);
    failure.map_or(Ok(()), |why| Err(Problem::internal(why)))
}

/// Returns why this gateway's last purge failed, if it did.
pub fn purge_failure(app: &Service) -> Option<String> {
    app.domain::<Purges>().failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Tells the peer-to-peer node to reject unexpired spending grants that contain an erased
/// customer's name. Peers would otherwise send them back after a restart, or after an erasure on
/// another gateway.
pub async fn refuse_erased_names(app: &Service) -> Result<(), Problem> {
    let found = app.with_db(|db| {
        let erased = erase::all_erased(db)?;
        Ok((erase::delegate_keys(db, &erased)?, erased))
    });
    let ((delegate_keys, erased), now) = (found.await?, app.clock.now());
    let query = app.bank.ask(move |bank| {
        let customers = erased.iter().filter_map(|account| bank.customers().get(account));
        let devices = customers.flat_map(|it| &it.authors).chain(&delegate_keys);
        let has_unlapsed_grant = |key: &&PublicKey| {
            let grants = bank.authors().get(*key).into_iter().flat_map(|it| it.grants.values());
            let mut spending = grants.filter(|it| it.grant.serial != Serial::ENROLMENT);
            spending.any(|it| now <= u64::from(it.grant.claim_until))
        };
        let devices = devices.filter(has_unlapsed_grant);
        devices.map(|key| AuthorId { bank: bank.number(), key: *key }).collect()
    });
    Ok(app.daemon.control(Control::ForgetNames { authors: query.await? }).await?)
}

/// Deletes these devices' spending grants that contain the customer's name, as signed by earlier
/// releases.
async fn erase_named_grants(app: &Service, devices: Vec<PublicKey>) -> Result<(), Problem> {
    let network = app.network;
    let authors = devices.iter().map(|key| AuthorId { bank: app.number, key: *key }).collect();
    app.daemon.control(Control::ForgetNames { authors }).await?;
    let grants = app.bank.ask(move |bank| named_grants::grant_keys(bank, &devices)).await?;
    if app.with_journal(move |journal| named_grants::delete(journal, &network, &grants)).await? {
        app.flush.record_deletions.fetch_add(1, Ordering::SeqCst);
    }
    Ok(())
}
