//! Renews the device's cover and sends its claims, whenever the engine says that either is due.

use super::{BankLink, POLL_INTERVAL};
use hundi_api::Problem;
use hundi_service::cover::{ROUTE, request};
use serde_json::{Value, json};
use std::sync::Weak;
use std::time::{Duration, Instant};

/// Time before a request that changed nothing is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Fetches the cover and sends the next claims, whether or not that is due.
pub(super) async fn exchange(link: &BankLink) -> Result<Value, Problem> {
    let next = link.query(|_, engine, _| request(engine)).await?;
    link.request(ROUTE, &json!({ "about": next.about })).await
}

/// Background task. A link that rests to save mobile data does not delay a claim.
pub(super) async fn poll(weak: Weak<BankLink>) {
    let mut last: Option<(String, Instant)> = None;
    while let Some(link) = weak.upgrade() {
        if !(link.is_online() || link.is_resting()) {
            last = None;
        } else if let Ok(next) = link.query(|_, engine, _| request(engine)).await
            && next.due
            && last
                .as_ref()
                .is_none_or(|(sent, at)| *sent != next.about || at.elapsed() >= RETRY_INTERVAL)
        {
            if let Err(refused) = exchange(&link).await {
                tracing::debug!(detail = refused.detail, "cannot renew or claim cover");
            }
            last = Some((next.about, Instant::now()));
        }
        drop(link);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
