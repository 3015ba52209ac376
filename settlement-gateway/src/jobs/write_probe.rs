//! Probes of what payments need: writable stores, and the rows that each payment reads.

use hundi_gateway_runtime::telemetry::jobs::PAYMENT_READS;
use hundi_gateway_runtime::telemetry::write_probe::{CUSTOMER_DB, JOURNAL, MIRROR};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::{if_migrated, kill_switches, login_attempts, risk};
use hundi_gateway_types::base::bounds::COMMIT_STUCK;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Interval between probes, matching the usual file system commit interval.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn jobs() -> [Job; 2] {
    let start = |_: &_| BTreeMap::new();
    [
        Job::with_state("write_probe", PROBE_INTERVAL, start, |app, it| Box::pin(probe(app, it)))
            .long(),
        Job::new(PAYMENT_READS, PROBE_INTERVAL, |app| {
            Box::pin(projection::with_db(app, |db| {
                kill_switches::all(db)?;
                risk::rules(db).and(risk::flow_rules(db)).map(drop)
            }))
        }),
    ]
}

/// Tests writes to the journal and the customer database, and logs when either becomes unwritable
/// or recovers. The test also reattaches the mirror (the copy on a second disk) once it is
/// available again.
async fn probe(
    app: &Service,
    reported: &mut BTreeMap<&'static str, String>,
) -> Result<(), Problem> {
    let (journal, db) = (Arc::clone(&app.journal), Arc::clone(&app.db));
    let (now, has_mirror) = (app.clock.now(), app.deployment.mirror.is_some());
    let monitor = Arc::clone(&app.monitor);
    let try_out = move || {
        let probe_db = || if_migrated(login_attempts::probe_write(&*db, now));
        let mut tried = probe_db();
        // Publish a mirror outage at once. Reattaching the mirror can take minutes, during
        // which the bank must reject writes instead of attempting them.
        let outage = tried.as_ref().err().filter(|error| has_mirror && error.is_passing());
        let outage = outage.map(|error| (MIRROR, error.to_string()));
        monitor.writes.probe_errors().extend(outage.clone());
        let journal = (JOURNAL, journal.try_out());
        if outage.is_some() {
            tried = probe_db();
        }
        let db = (CUSTOMER_DB, tried);
        [db, journal].into_iter().filter_map(move |(store, tried)| {
            // Attribute a transient error to the mirror, because the embedded stores themselves
            // have none.
            let error = tried.err()?;
            Some((if has_mirror && error.is_passing() { MIRROR } else { store }, error.to_string()))
        })
    };
    let mut trying = tokio::task::spawn_blocking(try_out);
    let tried = match tokio::time::timeout(COMMIT_STUCK, &mut trying).await {
        Ok(tried) => tried,
        Err(_) => {
            // A mirror that is being copied again has been reported already.
            if app.monitor.writes.probe_errors().is_empty() {
                let why = "a test write does not end".to_owned();
                app.monitor.writes.probe_errors().insert(CUSTOMER_DB, why);
            }
            trying.await
        }
    };
    *app.monitor.writes.probe_errors() = tried.map_err(Problem::internal)?.collect();
    let refused = app.monitor.unwritable_stores();
    for (store, why) in refused.iter().filter(|(store, _)| !reported.contains_key(*store)) {
        tracing::error!(store, why, "a store is not writable");
    }
    for store in reported.keys().filter(|store| !refused.contains_key(*store)) {
        tracing::warn!(store, "a store is writable again");
    }
    *reported = refused;
    Ok(())
}
