//! Recalls that the owner has requested at the bank: the device returns its unspent offline money
//! by paying itself. The bank announces them in the list of payment requests. A stopped device
//! returns the money by closing its limit.

use super::{BankLink, POLL_INTERVAL};
use crate::daemon::{Daemon, Stopped};
use hundi_api::Problem;
use hundi_engine::ask;
use hundi_service::app::requested_recall;
use serde_json::Value;
use std::sync::{PoisonError, Weak};
use std::time::{Duration, Instant};

pub(super) const REQUESTS: &str = "/v1/account/requests";
/// Interval between checks while the link stays up. Each costs the bank a signed request from every
/// connected device, so it is long. An open wallet checks more often.
const CHECK_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// Fetches the account's payment requests, and carries out any recall that comes with them.
pub(super) async fn fetch_requests(link: &BankLink, body: &Value) -> Result<Value, Problem> {
    *link.recall_checked.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    let mut response = link.request(REQUESTS, body).await?;
    if let Some(grants) = response.as_object_mut().and_then(|it| it.remove("recall_grants")) {
        // If the daemon has stopped, the bank repeats the recall after the next start.
        _ = return_unspent(&link.daemon, grants).await;
    }
    Ok(response)
}

async fn return_unspent(daemon: &Daemon, grants: Value) -> Result<(), Stopped> {
    let now = daemon.clock().now_s();
    let recall = daemon.ask(move |engine, shelf| requested_recall(engine, shelf, now, &grants));
    if let Some(recall) = recall.await?
        && let Err(error) = daemon.command(recall).await?
    {
        tracing::warn!(%error, "cannot return the recalled offline money");
    }
    Ok(())
}

/// Closes the limit of a frozen device, which can never spend it. The bank then need not wait for the
/// claim deadline, because the entry says what the device has spent.
async fn close_if_frozen(daemon: &Daemon) -> Result<(), Stopped> {
    let is_frozen = daemon.ask(|engine, _| {
        let replica = engine.replica();
        engine.own_author().is_some_and(|it| replica.is_frozen(&it) && !replica.is_proven(&it))
    });
    if is_frozen.await? {
        // It fails once nothing is left to close.
        _ = daemon.command(ask::Close).await?;
    }
    Ok(())
}

/// Background task: checks for a recall on each connection to the bank, and while it lasts. Skips
/// the brief connections of a device that saves mobile data, whose cost a check would double.
pub(super) async fn poll(weak: Weak<BankLink>) {
    while let Some(link) = weak.upgrade() {
        _ = close_if_frozen(&link.daemon).await;
        if is_due(&link)
            && let Err(refused) = fetch_requests(&link, &Value::Null).await
        {
            tracing::debug!(detail = refused.detail, "cannot check for a recall");
        }
        drop(link);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn is_due(link: &BankLink) -> bool {
    let is_connected = link.is_online() && !link.saves_data() && link.membership.digits().is_none();
    let mut checked = link.recall_checked.lock().unwrap_or_else(PoisonError::into_inner);
    if !is_connected {
        *checked = None;
    }
    is_connected && checked.is_none_or(|at| at.elapsed() >= CHECK_INTERVAL)
}
