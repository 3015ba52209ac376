//! Courier uploads, for villages without internet. A computer in the village collects offline
//! payments from nearby phones. A travelling customer (courier) uploads them as a batch (parcel),
//! and carries back the banks' signed settlement results (verdicts).

use super::PublicState;
use super::account::authenticate_upload;
use axum::body::Bytes;
use axum::extract::{FromRequest, Request, State};
use hundi_gateway_payments::mail::answer_all;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::Serial;
use hundi_ledger::mail::{self, Envelope};
use hundi_ledger::replica::Shelf;
use hundi_ledger::sign::Verifier;
use hundi_node::container;
use hundi_node::engine::limits::{PARCEL_BYTES_MAX, PUBLISH_ITEMS_MAX};
use hundi_node::engine::parcel::ParcelSubjects;
use hundi_node::engine::{Control, Engine, ask};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Request body limit, in bytes: the largest batch of offline payments, plus 25% for framing.
pub(super) const BYTES_MAX: usize = PARCEL_BYTES_MAX + PARCEL_BYTES_MAX / 4;
/// Maximum number of batches of offline payments that can be uploaded concurrently.
const CONCURRENT_UPLOADS_MAX: usize = 16;
/// One customer's share of them. The second lets a courier retry before a broken upload times out.
const CUSTOMER_UPLOADS_MAX: usize = 2;
/// Maximum number of signed messages per upload, given that each is at least 100 bytes long.
const ITEMS_MAX: usize = PARCEL_BYTES_MAX / 100;
/// Interval at which an upload checks whether the mesh node has what it waits for.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The longest wait for outcomes, and for renewals. What comes later goes with the next trip.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// How much longer each item lets the bank take.
const WAIT_PER_ITEM: Duration = Duration::from_millis(2);
/// The longest wait for the first limit of a device that has none. Some never get one.
const FIRST_LIMIT_WAIT_MAX: Duration = Duration::from_secs(2);

/// The customer behind each upload in progress.
#[derive(Debug, Default)]
pub(super) struct Uploads(Mutex<Vec<CustomerId>>);

/// Counts one upload until it is dropped.
struct Permit<'a>(&'a Uploads, CustomerId);

impl Uploads {
    fn try_acquire(&self, customer: CustomerId) -> Option<Permit<'_>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let own = all.iter().filter(|it| **it == customer).count();
        if all.len() >= CONCURRENT_UPLOADS_MAX || own >= CUSTOMER_UPLOADS_MAX {
            return None;
        }
        all.push(customer);
        Some(Permit(self, customer))
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let Self(uploads, customer) = *self;
        let mut all = uploads.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = all.iter().position(|it| *it == customer) {
            all.swap_remove(index);
        }
    }
}

pub(super) async fn submit_parcel(
    State(public): PublicState,
    request: Request,
) -> Result<Vec<u8>, Problem> {
    let customer = authenticate_upload(&public, request.headers(), "parcel").await?;
    let place = public.parcel_uploads.try_acquire(customer);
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
    let answers = answer(&public.app, items).await?;
    container::encode(answers.iter().map(Vec::as_slice)).map_err(Problem::internal)
}

/// Settles a parcel's payments, renews its people's limits, and answers their mail.
async fn answer(app: &Service, items: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Problem> {
    let wait = WAIT_MAX + WAIT_PER_ITEM * items.len() as u32;
    let (dispatches, items): (Vec<_>, Vec<_>) = items.into_iter().partition(|it| mail::is_mail(it));
    // The peer-to-peer network delivers each payment to the payer's bank, whether that is this bank
    // or another.
    for items in items.chunks(PUBLISH_ITEMS_MAX) {
        app.daemon.command(ask::Publish { items: items.to_vec() }).await?;
    }
    let (trust, network) =
        (app.daemon.ask(|it, _| it.replica().trust().clone()).await?, app.network);
    let (subjects, pages) = blocking(move || {
        let mut verifier = Verifier::default();
        let verified = dispatches.iter().filter_map(|bytes| {
            let page = mail::decode(&network, bytes).ok().filter(|it| !it.header.is_notice())?;
            Some(Envelope::clone(&*mail::verify(page, &trust, &mut verifier).ok()?))
        });
        let pages = Vec::from_iter(verified);
        (Arc::new(ParcelSubjects::read(&trust, &items)), pages)
    })
    .await?;
    let authors = subjects.authors();
    app.daemon.control(Control::ParcelReceived { authors: authors.clone() }).await?;
    let about = Arc::clone(&subjects);
    wait_until(app, wait, move |engine, shelf| engine.has_answers(&about, shelf)).await?;
    let notices = answer_all(app, pages).await;

    let now = u32::try_from(app.clock.now()).unwrap_or(u32::MAX);
    let about = Arc::clone(&subjects);
    let has_limits =
        move |it: &Engine, shelf: &dyn Shelf| it.limits_missing(&about, now, shelf) == 0;
    wait_until(app, FIRST_LIMIT_WAIT_MAX, has_limits).await?;
    _ = timeout(wait, app.monitor.renewals.drained()).await;
    let issued = app.bank.ask(move |bank| {
        let newest = authors.into_iter().filter(|it| it.bank == bank.number()).filter_map(|id| {
            let (serial, newest) = bank.authors().get(&id.key)?.grants.last_key_value()?;
            (*serial != Serial::ENROLMENT && newest.grant.expiry > now).then_some((id, *serial))
        });
        Vec::from_iter(newest)
    });
    let issued = issued.await?;
    let has_grants = move |engine: &Engine, shelf: &dyn Shelf| {
        let has = |(id, serial): &(_, _)| engine.author(id, shelf)?.grant(*serial).map(drop);
        issued.iter().all(|it| has(it).is_some())
    };
    wait_until(app, WAIT_MAX, has_grants).await?;
    let mut answers = app.daemon.ask(move |engine, shelf| engine.answers(&subjects, shelf)).await?;
    answers.extend(notices.into_iter().flatten());
    Ok(answers)
}

/// Waits until `is_done` holds for the mesh node, or `longest` has passed.
async fn wait_until(
    app: &Service,
    longest: Duration,
    is_done: impl Fn(&Engine, &dyn Shelf) -> bool + Send + Sync + 'static,
) -> Result<(), Problem> {
    let is_done = Arc::new(is_done);
    let poll = async {
        loop {
            let is_done = Arc::clone(&is_done);
            if app.daemon.ask(move |engine, shelf| is_done(engine, shelf)).await? {
                return Ok(());
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(longest, poll).await.unwrap_or(Ok(()))
}
