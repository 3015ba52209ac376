//! Background job that keeps a bank's size independent of its age: it archives ended grants, deletes
//! their signed records, and compacts the journal.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Grants per unit of work. Payments run between two, also while old books convert.
const PAGE_GRANTS: usize = 4_096;

pub fn job() -> Job {
    Job::new("archive", POLL_INTERVAL, |app| {
        Box::pin(async { archive_grants(app).await.and(compact(app).await) })
    })
    .long()
}

/// Archives all grants that are due.
pub(super) async fn archive_grants(app: &Service) -> Result<(), Problem> {
    let now = app.clock.now();
    while app.monitor.writes.is_journal_writable()
        && let Some(plan) = app.bank.ask(move |bank| bank.plan_archive(now, PAGE_GRANTS)).await?
    {
        let records = plan.records();
        app.with_journal(move |journal| journal.delete_records(&records)).await?;
        app.bank.run(move |bank, now, _, keys| Ok(bank.archive_grants(now, &plan, keys))).await?;
    }
    Ok(())
}

async fn compact(app: &Service) -> Result<(), Problem> {
    while app.with_journal(|journal| journal.compact()).await? {}
    Ok(())
}
