//! Integrity check (audit) of the books while the gateway is running. Only one audit runs at a
//! time, and it is cancelled if the client disconnects.

use hundi_gateway_runtime::recovery::verify;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_types::dto::books::Audit;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use std::sync::Arc;
use tokio::sync::Mutex;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/audit", "Audit the books (can take minutes)", audit).scopes(&[Read]),
        read("/v1/audit/recent", "Audit the books since the last audited month", audit_recent)
            .scopes(&[Read]),
    ]
}

/// Lock that prevents concurrent audits. An audit uses all cores, and memory in proportion to the
/// whole payment history.
#[derive(Debug, Default)]
pub(crate) struct AuditLock(Arc<Mutex<()>>);

impl AuditLock {
    /// Runs `work` on a blocking thread, or fails if an audit is already running. `work` gets a
    /// callback that reports whether the caller is still waiting.
    async fn try_run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Fn() -> bool) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let Ok(turn) = Arc::clone(&self.0).try_lock_owned() else {
            let detail = "an audit is running: try again when it has finished";
            return Err(Problem::unavailable(detail));
        };
        // Cancellation token: if the client disconnects, this `Arc` is dropped with the future, and
        // the worker sees that through its weak reference and stops.
        let alive = Arc::new(());
        let waiting = Arc::downgrade(&alive);
        let work = move || {
            let _turn = turn;
            work(&|| waiting.strong_count() > 0)
        };
        let done = blocking(work).await;
        drop(alive);
        done
    }
}

async fn audit(Call { app, .. }: Call) -> Result<Audit, Problem> {
    run_audit(&app).await
}

async fn audit_recent(Call { app, .. }: Call) -> Result<Audit, Problem> {
    let (journal, bank, dir) =
        (Arc::clone(&app.journal), (app.network, app.number), app.deployment.dir.clone());
    let (past, head) = app.bank.ask(|bank| (bank.past().clone(), bank.journal_head())).await?;
    let work = move |waited_for: &dyn Fn() -> bool| {
        let audited = verify::audit_resumed(&*journal, bank, (&past, head), &dir, waited_for);
        audited.unwrap_or_else(|error| (verify::unreadable(&error, bank.0, bank.1), 0))
    };
    let (outcome, resumed_after) = app.domain::<AuditLock>().try_run(work).await?;
    Ok(Audit { resumed_after, ..outcome.told() })
}

pub(crate) async fn run_audit(app: &Service) -> Result<Audit, Problem> {
    let (journal, network, number) = (Arc::clone(&app.journal), app.network, app.number);
    // Settlement continues during the audit, so snapshot the event count and journal hash and
    // verify up to that point.
    let snapshot = app.bank.ask(|bank| (bank.events(), bank.journal_head())).await?;
    let work = move |waited_for: &dyn Fn() -> bool| {
        let audited = verify::audit_while(&*journal, network, number, Some(snapshot), waited_for);
        audited.unwrap_or_else(|error| verify::unreadable(&error, network, number))
    };
    Ok(app.domain::<AuditLock>().try_run(work).await?.told())
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::StatusCode;
    use axum::response::IntoResponse;
    use std::thread::yield_now;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn audit_runs_exclusively_and_stops_when_caller_disconnects() {
        let turn = AuditLock::default();
        let (begin, begun) = oneshot::channel();
        let mut first = Box::pin(turn.try_run(|waited_for| {
            begin.send(()).unwrap();
            while waited_for() {
                yield_now();
            }
        }));
        tokio::select! {
            _ = &mut first => panic!("the audit stopped while its caller was waiting"),
            it = begun => it.unwrap(),
        }
        let refused = turn.try_run(|_| ()).await.unwrap_err().into_response();
        assert_eq!(refused.status(), StatusCode::SERVICE_UNAVAILABLE);
        drop(first);
        // The cancelled audit stops and releases the lock for the next one.
        while turn.try_run(|_| ()).await.is_err() {
            tokio::task::yield_now().await;
        }
    }
}
