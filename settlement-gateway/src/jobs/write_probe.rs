//! Write probe: periodically checks that the journal and the customer database are writable.

use hundi_gateway_runtime::telemetry::write_probe::{CUSTOMER_DB, JOURNAL, MIRROR};
use hundi_gateway_service::Service;
use hundi_gateway_storage::db::{if_migrated, login_attempts};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Interval between probes, matching the usual file system commit interval.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// Tests writes to the journal and the customer database until the gateway stops, and logs when
/// either becomes unwritable or recovers. The test also reattaches the mirror (the copy on a second
/// disk) once it is available again.
pub(crate) async fn run(app: Arc<Service>) {
    let mut reported = BTreeMap::new();
    loop {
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
                Some((
                    if has_mirror && error.is_passing() { MIRROR } else { store },
                    error.to_string(),
                ))
            })
        };
        // Joining fails only at runtime shutdown or after a panic, which is already logged.
        if let Ok(refused) = tokio::task::spawn_blocking(try_out).await {
            *app.monitor.writes.probe_errors() = refused.collect();
        }
        let refused = app.monitor.unwritable_stores();
        for (store, why) in refused.iter().filter(|(store, _)| !reported.contains_key(*store)) {
            tracing::error!(store, why, "a store is not writable");
        }
        for store in reported.keys().filter(|store| !refused.contains_key(*store)) {
            tracing::warn!(store, "a store is writable again");
        }
        reported = refused;
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}
