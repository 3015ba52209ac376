//! Replication monitoring for a shared database. Saves the last event seen committed (the
//! [high-water mark](hundi_gateway_runtime::bank::high_water)), to detect data lost in a failover, and warns if all
//! standbys are asynchronous.

use hundi_gateway_operations::system::status::is_asynchronous;
use hundi_gateway_runtime::bank::high_water::HighWater;
use hundi_gateway_service::{Service, blocking};
use std::sync::Arc;
use std::time::Duration;

/// Interval between saves of the last event seen committed (the high-water mark). After a crash,
/// the saved mark is at most this far behind.
const SAVE_EVERY: Duration = Duration::from_secs(1);
const CHECK_STANDBYS_EVERY: Duration = Duration::from_secs(60);

/// Saves the last event seen committed (the high-water mark) to disk and logs any failure.
pub(crate) async fn save(high_water: Arc<HighWater>) {
    if let Ok(Err(error)) = blocking(move || high_water.save()).await {
        tracing::error!(%error, "the high-water mark is not saved: after a restart, lost events may go unnoticed");
    }
}

/// Periodically saves the last event seen committed and warns if the database has only asynchronous
/// standbys. Runs until the gateway stops.
pub(crate) async fn run(app: Arc<Service>, high_water: Arc<HighWater>) {
    let saves = async {
        loop {
            save(Arc::clone(&high_water)).await;
            tokio::time::sleep(SAVE_EVERY).await;
        }
    };
    let warns = async {
        let mut was = false;
        loop {
            let is = is_asynchronous(&app).await.unwrap_or(was);
            if is && !was {
                tracing::warn!(
                    "the database has only asynchronous standbys: a failover can lose acknowledged payments"
                );
            }
            was = is;
            tokio::time::sleep(CHECK_STANDBYS_EVERY).await;
        }
    };
    tokio::join!(saves, warns);
}
