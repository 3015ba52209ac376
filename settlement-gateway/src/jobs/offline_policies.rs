//! Background job that checks arriving offline payments against the spending policies of delegates
//! and minors (mandates). A slow scan of all mandates completes any checks missed after a crash,
//! restore or gateway failure.

use hundi_gateway_payments::offline::supervised::reconcile;
use hundi_gateway_service::Service;
use hundi_gateway_storage::db::mandates;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

const SWEEP_INTERVAL: Duration = Duration::from_secs(3_600);
const SWEEP_PAUSE: Duration = Duration::from_millis(10);
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Checks offline payments against spending policies until shutdown.
pub(crate) async fn run(app: Arc<Service>) {
    let signals = &app.monitor.renewals.mandates;
    let (mut sweep, mut next_sweep) = (Vec::new(), Instant::now());
    loop {
        if sweep.is_empty() && Instant::now() >= next_sweep {
            let all = app.with_db(mandates::accepted_ids).await;
            next_sweep = Instant::now() + if all.is_ok() { SWEEP_INTERVAL } else { RETRY_PAUSE };
            sweep = all.unwrap_or_default();
        }
        let mut failed = Vec::new();
        for id in signals.take().into_iter().chain(sweep.pop()) {
            if let Err(problem) = reconcile(&app, id, false).await {
                tracing::debug!(?problem, "cannot apply a policy to offline payments; will retry");
                failed.push(id);
            }
        }
        if !failed.is_empty() {
            signals.schedule(failed);
            sleep(RETRY_PAUSE).await;
        }
        let until = if sweep.is_empty() { next_sweep } else { Instant::now() + SWEEP_PAUSE };
        _ = timeout_at(until, signals.wake.notified()).await;
    }
}
