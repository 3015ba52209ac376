//! Courier uploads, for villages without internet. A computer in the village collects offline
//! payments from nearby phones. A travelling customer (courier) uploads them as a batch (parcel),
//! and carries back the banks' signed settlement results (verdicts).

use super::PublicState;
use super::account::authenticate_upload;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request, State};
use hundi_gateway_service::blocking;
use hundi_gateway_service::error::Problem;
use hundi_node::container;
use hundi_node::daemon::{Daemon, Stopped};
use hundi_node::engine::limits::{PARCEL_BYTES_MAX, PUBLISH_ITEMS_MAX};
use hundi_node::engine::parcel::ParcelSubjects;
use hundi_node::engine::{Control, ask};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Request body limit, in bytes: the largest batch of offline payments, plus 25% for framing.
pub(super) const BYTES_MAX: usize = PARCEL_BYTES_MAX + PARCEL_BYTES_MAX / 4;
/// Maximum number of batches of offline payments that can be uploaded concurrently.
pub(super) const CONCURRENT_UPLOADS_MAX: usize = 16;
/// Maximum number of signed messages per upload, given that each is at least 100 bytes long.
const ITEMS_MAX: usize = PARCEL_BYTES_MAX / 100;
/// How many times, and at what interval, an upload checks for its payments' settlement results
/// before responding. Results that come later are returned with a later upload.
const VERDICT_POLLS: (usize, Duration) = (50, Duration::from_millis(100));
/// Extra wait before responding, so that the response includes renewed offline spending limits. The
/// bank issues those shortly after the settlement results.
const RENEWAL_DELAY: Duration = Duration::from_millis(400);
/// How often that wait is repeated while a device in the parcel has no limit. Some never get one.
const RENEWAL_POLLS: usize = 5;

pub(super) async fn submit_parcel(
    State(public): PublicState,
    request: Request,
) -> Result<Vec<u8>, Problem> {
    authenticate_upload(&public, request.headers(), "parcel").await?;
    let place = public.parcel_permits.try_acquire().ok();
    if place.is_none() {
        public.app.monitor.limits.count("parcel_uploads");
    }
    let Some(_place) = place.filter(|_| public.app.monitor.writes.is_journal_writable()) else {
        return Err(Problem::unavailable("the bank is busy: try again in a minute"));
    };
    let body = Bytes::from_request(request, &()).await?;
    // If the upload was damaged in transit, the payments that are intact are still accepted.
    let items = container::decode(&body).map_err(Problem::input)?.items;
    if items.len() > ITEMS_MAX {
        return Err(Problem::too_large("this parcel is too large: collect a new one from the box"));
    }
    let daemon = &public.app.daemon;
    let stopping = |_| Problem::unavailable("the gateway is stopping: try again in a minute");
    // Publish the uploaded payments to the peer-to-peer network, which delivers each to the payer's
    // bank, whether that is this bank or another.
    for items in items.chunks(PUBLISH_ITEMS_MAX) {
        daemon.command(ask::Publish { items: items.to_vec() }).await.map_err(stopping)?;
    }
    let trust = daemon.ask(|engine, _| engine.replica().trust().clone()).await.map_err(stopping)?;
    let subjects = blocking(move || ParcelSubjects::read(&trust, &items)).await?;
    daemon
        .control(Control::ParcelReceived { authors: subjects.authors() })
        .await
        .map_err(stopping)?;
    let now = u32::try_from(public.app.clock.now()).unwrap_or(u32::MAX);
    let answers = wait_for_verdicts(daemon, Arc::new(subjects), now).await.map_err(stopping)?;
    container::encode(answers.iter().map(Vec::as_slice)).map_err(Problem::internal)
}

async fn wait_for_verdicts(
    daemon: &Daemon,
    subjects: Arc<ParcelSubjects>,
    now: u32,
) -> Result<Vec<Vec<u8>>, Stopped> {
    for _ in 0..VERDICT_POLLS.0 {
        let subjects = Arc::clone(&subjects);
        if daemon.ask(move |engine, shelf| engine.has_answers(&subjects, shelf)).await? {
            break;
        }
        sleep(VERDICT_POLLS.1).await;
    }
    for _ in 0..RENEWAL_POLLS {
        sleep(RENEWAL_DELAY).await;
        let subjects = Arc::clone(&subjects);
        if daemon.ask(move |engine, shelf| engine.limits_missing(&subjects, now, shelf)).await? == 0
        {
            break;
        }
    }
    daemon.ask(move |engine, shelf| engine.answers(&subjects, shelf)).await
}
