//! Replication monitoring for a shared database. Saves the last event seen committed (the
//! [high-water mark](hundi_gateway_runtime::bank::high_water)), to detect data lost in a failover, and warns if all
//! standbys are asynchronous.

use hundi_gateway_operations::system::status::is_asynchronous;
use hundi_gateway_runtime::bank::high_water::HighWater;
use hundi_gateway_service::blocking;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use std::sync::Arc;
use std::time::Duration;

/// Interval between saves of the last event seen committed (the high-water mark). After a crash,
/// the saved mark is at most this far behind.
const SAVE_EVERY: Duration = Duration::from_secs(1);
const CHECK_STANDBYS_EVERY: Duration = Duration::from_secs(60);

/// Saves the last event seen committed (the high-water mark) to disk.
pub(crate) async fn save(high_water: Arc<HighWater>) -> Result<(), Problem> {
    blocking(move || high_water.save()).await?.map_err(Problem::internal)
}

pub(crate) fn jobs(high_water: Arc<HighWater>) -> [Job; 2] {
    [
        Job::with_state(
            "high_water",
            SAVE_EVERY,
            move |_| Arc::clone(&high_water),
            |_, it| Box::pin(save(Arc::clone(it))),
        ),
        Job::with_state(
            "standbys",
            CHECK_STANDBYS_EVERY,
            |_| false,
            |app, was| {
                Box::pin(async move {
                    let is = is_asynchronous(app).await?;
                    if !std::mem::replace(was, is) && is {
                        tracing::warn!(
                            "the database has only asynchronous standbys: a failover can lose acknowledged payments"
                        );
                    }
                    Ok(())
                })
            },
        ),
    ]
}
