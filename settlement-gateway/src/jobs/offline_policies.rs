//! Background job that checks arriving offline payments against the spending policies of delegates
//! and minors (mandates). A slow scan of all mandates completes any checks missed after a crash,
//! restore or gateway failure.

use hundi_gateway_payments::offline::supervised::reconcile;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_storage::db::mandates;
use hundi_gateway_types::base::id::MandateId;
use std::time::{Duration, Instant};

const SWEEP_INTERVAL: Duration = Duration::from_secs(3_600);
const SWEEP_PAUSE: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_secs(10);

/// The mandates that the slow scan has yet to check.
#[derive(Default)]
struct Sweep {
    remaining: Vec<MandateId>,
    begun: Option<Instant>,
}

pub(super) fn job() -> Job {
    let start = |_: &_| Sweep::default();
    Job::with_state("offline_policies", IDLE_INTERVAL, start, |app, it| Box::pin(check(app, it)))
        .resting(0, SWEEP_PAUSE..=SWEEP_PAUSE)
        .woken_by(|app| &app.monitor.renewals.mandates.wake)
}

/// Checks the mandates with new payments, and the next one of the scan.
async fn check(app: &Service, sweep: &mut Sweep) -> Result<(), Problem> {
    let (signals, mut result) = (&app.monitor.renewals.mandates, Ok(()));
    if sweep.remaining.is_empty() && sweep.begun.is_none_or(|it| it.elapsed() >= SWEEP_INTERVAL) {
        let all = app.with_db(mandates::accepted_ids).await;
        result = all.map(|remaining| *sweep = Sweep { remaining, begun: Some(Instant::now()) });
    }
    for id in signals.take().into_iter().chain(sweep.remaining.pop()) {
        let checked = reconcile(app, id, false).await;
        result = result.and(checked.inspect_err(|_| signals.schedule([id])));
    }
    if !sweep.remaining.is_empty() {
        signals.wake.notify_one();
    }
    result
}
