//! Webhook delivery: in order and at least once, with one thread per active webhook. There is no
//! queue; each webhook has a cursor in the event feed. A lease lets one gateway deliver at a time,
//! and another takes over when it expires.
//!
//! A failing webhook is retried on a schedule. A new event also triggers an *early attempt*, so that
//! it does not wait for hours after the receiver has recovered. A failed attempt keeps its lease for
//! a while, which limits the rate of early attempts across all gateways.

mod schedule;

use futures::FutureExt;
use hundi_gateway_operations::events::feed::cursor::{Cursor, StartPosition};
use hundi_gateway_operations::events::feed::{self, EVENTS_MAX, EventFilter, RESTORED, ids};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::webhook_client::{self, RETRY_AFTER_MAX};
use hundi_gateway_service::{Service, parse, secret, secrets};
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::holders;
use hundi_gateway_storage::db::integrations::{StoredWebhook, WEBHOOKS};
use hundi_gateway_types::base::rescan::{RowId, ScanCursor};
use hundi_gateway_types::dto::integrations::WebhookFailure;
use hundi_journal::account::CustomerId;
use schedule::Schedule;
use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Duration of a gateway's exclusive lease on a webhook, in seconds. Must exceed the running time
/// of [`hundi_gateway_service::webhook_client::deliver_batch`].
const LEASE_SECONDS: u64 = 30;
/// Maximum number of concurrent deliveries. Each uses a thread; a failing webhook frees its slot.
const CONCURRENCY_MAX: usize = 500;
/// Retry delays in seconds. The last one repeats.
const RETRY_DELAYS: [u64; 9] = [5, 30, 120, 600, 1_800, 3_600, 7_200, 14_400, RETRY_AFTER_MAX];
/// Minimum number of seconds between a failed attempt and an early attempt.
const EARLY_PAUSE: u64 = 60;
/// Seconds of continuous failure after which a webhook is parked (no longer retried).
const PARKED_AFTER: u64 = 3 * 86_400;

#[derive(Default)]
struct Dispatcher {
    /// Position up to which the event feed was scanned for webhooks with new events.
    seen: Option<Cursor>,
    sweep: ScanCursor,
    schedule: Schedule,
    /// Running delivery tasks. Each returns its webhook's id and whether all events were delivered.
    deliveries: JoinSet<(RowId, bool)>,
}

pub(super) fn job() -> Job {
    let start = |_: &_| Dispatcher::default();
    Job::with_state("webhooks", POLL_INTERVAL, start, |app, it| Box::pin(it.poll(app)))
}

impl Dispatcher {
    async fn poll(&mut self, app: &Arc<Service>) -> Result<(), Problem> {
        while let Some(ended) = self.deliveries.try_join_next() {
            let (id, caught_up) = ended.map_err(Problem::internal)?;
            self.schedule.finish_delivery(id, caught_up);
            if !caught_up {
                app.state.dirty_webhooks.mark(id);
            }
        }
        self.refresh(app).await?;
        app.monitor.metrics.set_parked_webhooks(self.schedule.parked());
        if self.schedule.is_empty() {
            self.seen = None;
            return Ok(());
        }
        self.wake(app).await?;
        for (id, has_news) in self.schedule.start_deliveries(app.clock.now()) {
            let app = Arc::clone(app);
            self.deliveries.spawn(async move {
                // The schedule must learn that the delivery has ended, even by a panic.
                let delivered = AssertUnwindSafe(deliver(&app, id, has_news)).catch_unwind().await;
                (id, matches!(delivered, Ok(Ok(true))))
            });
        }
        Ok(())
    }

    async fn refresh(&mut self, app: &Service) -> Result<(), Problem> {
        for id in app.state.dirty_webhooks.take() {
            self.schedule.set(id, app.with_db(move |db| WEBHOOKS.get(db, &id)).await?);
        }
        loop {
            let after = self.sweep.after();
            let page = app.with_db(move |db| WEBHOOKS.after(db, &after)).await?;
            let page: Vec<_> =
                page.into_iter().filter_map(|(id, it)| Some((id.try_into().ok()?, it))).collect();
            self.schedule.set_range(self.sweep.advance(&page), page);
            if self.sweep.has_wrapped() {
                return Ok(());
            }
        }
    }

    /// Schedules the webhooks that have new events since the last poll.
    async fn wake(&mut self, app: &Service) -> Result<(), Problem> {
        loop {
            let after = self.seen.map_or(StartPosition::Now, StartPosition::Cursor);
            let part = feed::read(app, EventFilter::default(), after, EVENTS_MAX).await?;
            if part.events.iter().any(|it| it.kind == RESTORED) {
                self.schedule.wake_all();
            }
            let touched = part
                .events
                .into_iter()
                .flat_map(|it| it.accounts.into_iter().map(Some).chain([None]));
            touched.collect::<BTreeSet<_>>().into_iter().for_each(|it| self.schedule.wake(it));
            self.seen = Some(part.next);
            if !part.more {
                return Ok(());
            }
        }
    }
}

fn is_due(webhook: &StoredWebhook, now: u64) -> bool {
    // A retry time or lease expiry is set at most `most` seconds ahead. Treat one over twice as far
    // ahead as passed, so that a wrong clock cannot block delivery.
    let has_come = |at: u64, most: u64| at <= now || at > now + 2 * most;
    let may_try = |it: &WebhookFailure| {
        it.next_try.is_some_and(|at| has_come(at, RETRY_DELAYS[RETRY_DELAYS.len() - 1]))
    };
    webhook.hook.failing.as_ref().is_none_or(may_try)
        && webhook.lease.as_ref().is_none_or(|(until, _)| has_come(*until, LEASE_SECONDS))
}

/// Returns whether a failing webhook may be tried before its next scheduled retry.
fn may_try_early(webhook: &StoredWebhook, now: u64) -> bool {
    webhook.hook.failing.as_ref().is_some_and(|it| it.next_try.is_some())
        && webhook.lease.as_ref().is_none_or(|(until, _)| *until <= now)
}

/// Records a failed attempt in a leased webhook. An early attempt neither counts as a try nor
/// advances the retry schedule.
fn record_failure(
    webhook: &mut StoredWebhook,
    refused: webhook_client::DeliveryError,
    is_early: bool,
    now: u64,
) {
    let pause_ends = now + EARLY_PAUSE.max(refused.retry_after);
    let failing = match webhook.hook.failing.take() {
        Some(before) if is_early && !refused.is_gone => WebhookFailure {
            problem: refused.problem,
            next_try: before.next_try.max(Some(now + refused.retry_after)),
            ..before
        },
        before => next_retry_state(before.as_ref(), refused, now),
    };
    let until = failing.next_try.map(|at| at.min(pause_ends));
    webhook.lease = until.zip(webhook.lease.take().map(|(_, holder)| holder));
    if failing.next_try.is_none() {
        tracing::warn!(webhook = webhook.hook.id, failing.problem, "a webhook is parked");
    }
    webhook.hook.failing = Some(failing);
}

/// Computes a webhook's retry state after another failed attempt.
fn next_retry_state(
    before: Option<&WebhookFailure>,
    refused: webhook_client::DeliveryError,
    now: u64,
) -> WebhookFailure {
    let (since, tries) = before.map_or((now, 0), |it| (it.since, it.tries));
    let pause = RETRY_DELAYS[(tries as usize).min(RETRY_DELAYS.len() - 1)];
    let should_retry = !refused.is_gone && now.saturating_sub(since) < PARKED_AFTER;
    WebhookFailure {
        since,
        tries: tries + 1,
        problem: refused.problem,
        next_try: should_retry.then_some(now + pause.max(refused.retry_after)),
    }
}

/// Posts a webhook's undelivered events. `has_news` allows an early attempt. Returns whether the
/// webhook has caught up.
async fn deliver(app: &Service, id: RowId, has_news: bool) -> Result<bool, Problem> {
    let held = app.with_db(move |db| WEBHOOKS.get(db, &id)).await?;
    let now = app.clock.now();
    let held = held.filter(|it| is_due(it, now) || has_news && may_try_early(it, now));
    let Some(mut held) = held else { return Ok(false) };
    let is_early = !is_due(&held, now);
    let account: Option<CustomerId> =
        held.hook.account.as_deref().map(|it| parse(it, "account")).transpose()?;
    loop {
        let wanted = EventFilter::for_scope(account.map(|it| vec![it]));
        let part = feed::read(app, wanted, held.hook.after.parse()?, EVENTS_MAX).await?;
        if part.events.is_empty() && !part.more
            || !creator_owns_account(app, &held, account).await?
        {
            return Ok(true);
        }
        // A lease would keep out the gateway that can open the secret.
        if let Some(stored) = &held.hook.secret
            && secrets::needs_restart(app, stored).await?
        {
            return Ok(false);
        }
        let leased = StoredWebhook {
            lease: Some((app.clock.now() + LEASE_SECONDS, secret()?)),
            ..held.clone()
        };
        if !compare_and_swap(app, held, &leased).await? {
            return Ok(false);
        }
        let (types, mut events) = (&leased.hook.types, part.events);
        let is_wanted = |it: &Event| {
            it.kind == RESTORED || types.iter().any(|named| feed::matches_type(&it.kind, named))
        };
        events.retain(|it| types.is_empty() || is_wanted(it));
        let events = ids::identify(app, events).await?;
        let client = app.outbound.client(app.outbound.networks(&leased.who));
        let key = match &leased.hook.secret {
            Some(stored) if !events.is_empty() => secrets::open(app, stored).await?,
            _ => None,
        };
        let posted =
            webhook_client::deliver_batch(leased.hook.url.clone(), key, events, client).await?;
        held = leased.clone();
        if let Some(after) = posted.is_complete.then(|| part.next.to_string()).or(posted.last) {
            (held.hook.after, held.hook.failing) = (after, None);
        }
        match posted.failure {
            Some(refused) => record_failure(&mut held, refused, is_early, app.clock.now()),
            None => held.lease = None,
        }
        if !compare_and_swap(app, leased, &held).await? || held.hook.failing.is_some() {
            return Ok(false);
        }
        if posted.is_complete && !part.more {
            return Ok(true);
        }
    }
}

/// Returns whether the customer who created the webhook still owns its account. Always true for the
/// bank's own webhooks.
async fn creator_owns_account(
    app: &Service,
    webhook: &StoredWebhook,
    account: Option<CustomerId>,
) -> Result<bool, Problem> {
    let Some(account) = account.filter(|_| !webhook.who.is_empty()) else { return Ok(true) };
    let holder = app.with_db(move |db| holders::holder_of(db, &account)).await?;
    Ok(holder.is_some_and(|it| it.key() == webhook.who))
}

async fn compare_and_swap(
    app: &Service,
    from: StoredWebhook,
    to: &StoredWebhook,
) -> Result<bool, Problem> {
    let (CustomerId(id), new) = (parse(&from.hook.id, "webhook")?, to.clone());
    let stored = app.with_db(move |db| WEBHOOKS.swap(db, &id, &from, &new)).await?;
    Ok(stored.as_ref() == Some(to))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn retries_back_off_for_three_days_then_stop() {
        let down = |is_gone| webhook_client::DeliveryError {
            problem: "down".to_owned(),
            is_gone,
            retry_after: 0,
        };
        let (mut failing, mut times) = (next_retry_state(None, down(false), 0), vec![0]);
        while let Some(now) = failing.next_try {
            times.push(now);
            failing = next_retry_state(Some(&failing), down(false), now);
        }
        let pauses: Vec<u64> = times.windows(2).map(|it| it[1] - it[0]).collect();
        assert!(pauses.is_sorted() && pauses[0] == 5, "{pauses:?}");
        assert!((PARKED_AFTER..PARKED_AFTER + 21_600).contains(&times[times.len() - 1]));
        assert_eq!((failing.since, failing.tries), (0, 20));
        assert_eq!(next_retry_state(None, down(true), 0).next_try, None);
    }

    #[test]
    fn early_attempts_are_spaced_and_keep_the_retry_schedule() {
        for (retry_after, is_gone, early, next_try, tries) in [
            (0, false, Some(160), Some(7_200), 7),
            (600, false, Some(700), Some(7_200), 7),
            (9_000, false, Some(9_100), Some(9_100), 7),
            (0, true, None, None, 8),
        ] {
            let failing = json!({ "since": 0, "tries": 7, "problem": "down", "next_try": 7_200 });
            let row = json!({ "id": "", "url": "", "types": [], "made": 0, "after": "0", "who": "", "replays": 0, "lease": [130, "l"], "failing": failing });
            let mut row: StoredWebhook = serde_json::from_value(row).unwrap();
            let refused =
                webhook_client::DeliveryError { problem: String::new(), is_gone, retry_after };
            record_failure(&mut row, refused, true, 100);
            assert_eq!((100..10_000).find(|now| may_try_early(&row, *now)), early);
            assert_eq!((100..10_000).find(|now| is_due(&row, *now)), next_try);
            assert_eq!(row.hook.failing.unwrap().tries, tries);
        }
    }
}
