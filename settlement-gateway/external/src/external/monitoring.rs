//! Updates the metrics for external payments: provider health, manual reviews, reconciliation
//! differences and exchange rates.

use super::{accounts, rails, rates};
use hundi_gateway_runtime::telemetry::metrics::RailReadings;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::external::{REVIEWS, cases};
use hundi_gateway_storage::db::rails::RECONCILIATIONS;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::rails::RailStatus;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(10);

async fn read(app: &Service) -> Result<RailReadings, Problem> {
    let rails = rails::describe(app, true).await?.rails;
    // An incomplete reconciliation may hide differences. Each provider's newest is yesterday's, or
    // today's if differences have already been found.
    let count = 2 * app.rails.rails.len();
    let stored = app.with_db(move |db| {
        let latest = RECONCILIATIONS.before(db, None, &[u8::MAX], count)?;
        let incomplete = latest.iter().filter(|(_, it)| it.error.is_some()).count();
        let reviews = REVIEWS.before(db, None, &[u8::MAX], DB_PAGE_ROWS)?.len();
        Ok((reviews, cases::open(db)?.len() + incomplete))
    });
    let (reviews, differences) = stored.await?;
    Ok(RailReadings {
        down: rails.into_iter().map(|it| (it.name, it.status == RailStatus::Down)).collect(),
        low_balances: accounts::low_balances(app).await?,
        reviews,
        differences,
        has_rates_error: rates::describe(app, true).await?.error.is_some(),
    })
}

/// Refreshes the external payment metrics.
pub(super) fn job() -> Job {
    Job::new("rail_metrics", INTERVAL, |app| {
        Box::pin(async { read(app).await.map(|readings| app.monitor.metrics.set_rails(readings)) })
    })
    .only_if(|app| app.rails.is_configured())
}
