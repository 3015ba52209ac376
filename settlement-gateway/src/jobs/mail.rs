//! Answers the mail that arrives on links, and sends connected devices their news as it changes.

use super::BATCH_PAUSE;
use futures::{StreamExt, stream};
use hundi_gateway_payments::mail::{announce, answer_all};
use hundi_gateway_runtime::telemetry::mail_signals::Changes;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_ledger::id::AuthorId;
use hundi_ledger::mail::{self, Envelope};
use hundi_node::engine::Control;
use std::sync::Arc;
use std::time::Duration;

/// The most pages whose notices are sent together.
const BATCH_PAGES_MAX: usize = 64;
/// The least pause between rounds of news. It is short, because a shop accepts a second payment of a
/// request until it has heard of the first.
const NEWS_PAUSE_MIN: Duration = Duration::from_millis(20);
/// A pause is this many times as long as its round, so a busy bank sends one notice for many payments.
const NEWS_PAUSE_FACTOR: u32 = 10;
const NEWS_PAUSE_MAX: Duration = Duration::from_secs(1);
const IDLE_INTERVAL: Duration = Duration::from_secs(60);
const RENEWAL_WAIT_MAX: Duration = Duration::from_secs(5);
const CONCURRENT_NOTICES_MAX: usize = 4;

pub(super) fn jobs() -> [Job; 2] {
    [
        Job::new("mail", IDLE_INTERVAL, |app| Box::pin(answer(app)))
            .resting(0, BATCH_PAUSE..=BATCH_PAUSE)
            .woken_by(|app| &app.monitor.mail.dispatched),
        Job::new("news", IDLE_INTERVAL, |app| {
            Box::pin(send_news(app, app.monitor.mail.take_changes()))
        })
        .resting(NEWS_PAUSE_FACTOR, NEWS_PAUSE_MIN..=NEWS_PAUSE_MAX)
        .woken_by(|app| &app.monitor.mail.changed),
    ]
}

async fn answer(app: &Arc<Service>) -> Result<Next, Problem> {
    let batch = app.monitor.mail.take_dispatches(BATCH_PAGES_MAX);
    let next = match batch.len() {
        0 => return Ok(Next::Wait),
        BATCH_PAGES_MAX => Next::Again,
        _ => Next::Wait,
    };
    // A courier that has its notices may leave, so it gets the new limits first.
    _ = tokio::time::timeout(RENEWAL_WAIT_MAX, app.monitor.renewals.drained()).await;
    let decoded = batch.into_iter().filter_map(|(link, bytes)| {
        Some((link, Envelope::clone(&*mail::decode(&app.network, &bytes).ok()?)))
    });
    let (links, pages): (Vec<_>, _) = decoded.unzip();
    let notices = app.run_batch(answer_all(app, pages)).await;
    for (link, notice) in links.into_iter().zip(notices) {
        if let Some(bytes) = notice {
            _ = app.daemon.control(Control::Notice { link: Some(link), bytes }).await;
        }
    }
    Ok(next)
}

async fn send_news(
    app: &Service,
    Changes { accounts, mut devices }: Changes,
) -> Result<(), Problem> {
    let devices = app.bank.ask(move |bank| {
        let owners = accounts.iter().filter_map(|it| bank.customers().get(it));
        devices.extend(owners.flat_map(|it| &it.authors));
        Vec::from_iter(devices.into_iter().map(|key| AuthorId { bank: bank.number(), key }))
    });
    let mut devices = devices.await?;
    let connected = app.daemon.ask(move |engine, _| {
        devices.retain(|it| engine.takes_notices(*it));
        devices
    });
    let send = |device| async move {
        if let Some(bytes) = announce(app, device).await {
            _ = app.daemon.control(Control::Notice { link: None, bytes }).await;
        }
    };
    stream::iter(connected.await?).for_each_concurrent(CONCURRENT_NOTICES_MAX, send).await;
    Ok(())
}
