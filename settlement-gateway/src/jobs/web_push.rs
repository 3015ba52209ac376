//! Web Push delivery (RFC 8030) to web wallets that are not open. All gateways of a bank share one
//! cursor in the event feed, and only the gateway that advances it sends those events, which
//! prevents duplicates. Pending notifications are held only in memory: losing one is harmless,
//! because the wallet shows all activity when opened.

mod vapid;

use hundi_gateway_operations::events::family::{is_family_event, notices};
use hundi_gateway_operations::events::feed::{self, EVENTS_MAX, EventFilter};
use hundi_gateway_operations::events::push::{build_payload, encryption_keys, signer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_service::run_on_thread;
use hundi_gateway_service::webhook_client::Client;
use hundi_gateway_service::{Service, parse, secret, secrets};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::feed::Event;
use hundi_gateway_storage::db::push::{SENDER, SINGLETON_ID, Sender, WALLETS, Wallet};
use hundi_gateway_storage::db::secret::Secret;
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};
use vapid::Vapid;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time to live of a notification in seconds. The push service holds it this long for an offline
/// phone.
const TTL_SECONDS: u64 = 86_400;
/// Retry delays in seconds. After the last retry fails, the wallet's queue is dropped.
const RETRY_DELAYS: [u64; 3] = [5, 60, 600];
/// Maximum number of queued notifications per wallet. The oldest are dropped first.
const QUEUED_MAX: usize = 20;
/// Maximum number of concurrent deliveries. Each uses a thread.
const CONCURRENCY_MAX: usize = 200;
/// Payloads are padded to a multiple of this many bytes, so that their length does not reveal their
/// content.
const PADDING_BYTES: usize = 512;

/// Pending notifications and retry state of one wallet.
struct Queue {
    wallet: Wallet,
    notes: VecDeque<Value>,
    failures: usize,
    next_try: Instant,
    /// Earliest retry time, from the push service's `Retry-After`. New notifications do not bring
    /// it forward.
    not_before: Instant,
}

/// Outcome of posting a notification to a push service.
enum PushOutcome {
    /// The notification was accepted or permanently rejected.
    Done,
    /// Delivery failed temporarily. Holds the delay in seconds that the push service requested, or
    /// 0.
    Retry(u64),
    /// The push subscription has ended, or the bank has blocked (frozen) the device.
    Gone,
}

struct Pusher {
    app: Arc<Service>,
    client: Client,
    /// The stored signing key and its signer, so that a poll needs no call to the HSM.
    vapid: Option<(Secret, Arc<Vapid>)>,
    /// Unsent notifications by device id. While a delivery task runs for a device, it owns the
    /// earlier notifications and only new ones collect here.
    waiting: BTreeMap<String, Queue>,
    busy: BTreeSet<String>,
    deliveries: JoinSet<Queue>,
}

pub(super) fn job() -> Job {
    let start = |app: &Arc<Service>| {
        let client = app.outbound.client(&app.outbound.customer_networks);
        let (waiting, busy, deliveries) = Default::default();
        Pusher { app: Arc::clone(app), client, vapid: None, waiting, busy, deliveries }
    };
    Job::with_state("web_push", POLL_INTERVAL, start, |_, pusher| {
        Box::pin(async { Ok(if pusher.poll().await? { Next::Again } else { Next::Wait }) })
    })
}

impl Pusher {
    /// Queues notifications for new events, then sends them until the next poll is due. Returns
    /// `false` if the bank has no Web Push signing key.
    async fn poll(&mut self) -> Result<bool, Problem> {
        let Some(sender) = self.app.with_db(|db| SENDER.get(db, SINGLETON_ID)).await? else {
            return Ok(false);
        };
        if self.vapid.as_ref().is_none_or(|(stored, _)| *stored != sender.secret) {
            let key = signer(&self.app, &sender).await?;
            let vapid = key.map(|it| Arc::new(Vapid::new(it, self.app.public_url.clone())));
            self.vapid = vapid.map(|it| (sender.secret.clone(), it));
        }
        let Some(vapid) = self.vapid.as_ref().map(|(_, it)| Arc::clone(it)) else {
            return Ok(false);
        };
        let more = self.claim_page(sender).await;
        let next_poll =
            Instant::now() + if matches!(more, Ok(true)) { Duration::ZERO } else { POLL_INTERVAL };
        loop {
            self.start_deliveries(&vapid);
            let Ok(Some(ended)) = timeout_at(next_poll, self.deliveries.join_next()).await else {
                sleep_until(next_poll).await;
                return more.map(|_| true);
            };
            self.finish_delivery(ended.map_err(Problem::internal)?);
            while let Some(ended) = self.deliveries.try_join_next() {
                self.finish_delivery(ended.map_err(Problem::internal)?);
            }
            if Instant::now() >= next_poll {
                return Ok(true);
            }
        }
    }

    /// Starts delivery tasks for the queues that are due, longest-waiting first.
    fn start_deliveries(&mut self, vapid: &Arc<Vapid>) {
        let due = self.waiting.iter().filter(|(author, it)| {
            it.next_try.max(it.not_before) <= Instant::now() && !self.busy.contains(*author)
        });
        let mut due: Vec<_> = due.map(|(author, it)| (it.next_try, author.clone())).collect();
        due.sort_unstable();
        for (_, author) in due.into_iter().take(CONCURRENCY_MAX - self.busy.len()) {
            let Some(queue) = self.waiting.remove(&author) else { continue };
            self.deliveries.spawn(queue.deliver(
                Arc::clone(&self.app),
                self.client.clone(),
                Arc::clone(vapid),
            ));
            self.busy.insert(author);
        }
    }

    fn finish_delivery(&mut self, mut left: Queue) {
        let author = left.wallet.author.clone();
        self.busy.remove(&author);
        self.waiting
            .remove(&author)
            .into_iter()
            .flat_map(|it| it.notes)
            .for_each(|note| left.add(note));
        if !left.notes.is_empty() {
            self.waiting.insert(author, left);
        }
    }

    /// Queues notifications for the next page of events, unless another gateway advances the shared
    /// event cursor past that page first. Returns whether more pages remain.
    async fn claim_page(&mut self, sender: Sender) -> Result<bool, Problem> {
        let app = Arc::clone(&self.app);
        let part =
            feed::read(&app, EventFilter::with_postings(), sender.after.parse()?, EVENTS_MAX)
                .await?;
        if part.events.is_empty() && !part.more {
            return Ok(false);
        }
        let (mut notes, mut subscribed) = (Vec::new(), BTreeSet::new());
        for wallet in subscriptions(&app, &part.events).await? {
            // Leave the whole page to a gateway that can send all of it.
            if secrets::needs_restart(&app, &wallet.auth).await? {
                return Ok(false);
            }
            subscribed.insert(wallet.account);
        }
        for event in
            part.events.iter().filter(|it| it.at.saturating_add(TTL_SECONDS) > app.clock.now())
        {
            for account in event.accounts.iter().filter(|it| subscribed.contains(*it)) {
                match account_notifications(&app, event, account).await {
                    Err(problem) if problem.is_server_error() => return Err(problem),
                    // Queue family notifications at once: they were already claimed one by one,
                    // regardless of which gateway advances the shared cursor.
                    Ok(found) if is_family_event(event) => self.enqueue(found),
                    found => notes.extend(found.into_iter().flatten()),
                }
            }
        }
        let moved = Sender { after: part.next.to_string(), by: secret()?, ..sender.clone() };
        let by = moved.by.clone();
        let stored = app.with_db(move |db| SENDER.swap(db, SINGLETON_ID, &sender, &moved)).await?;
        if stored.is_some_and(|it| it.by == by) {
            self.enqueue(notes);
        }
        Ok(part.more)
    }

    fn enqueue(&mut self, notes: Vec<(Wallet, Value)>) {
        for (wallet, note) in notes {
            let new = || Queue {
                wallet: wallet.clone(),
                notes: VecDeque::new(),
                failures: 0,
                next_try: Instant::now(),
                not_before: Instant::now(),
            };
            self.waiting.entry(wallet.author.clone()).or_insert_with(new).add(note);
        }
    }
}

/// Returns the push subscriptions of the accounts in these events.
async fn subscriptions(app: &Service, events: &[Event]) -> Result<Vec<Wallet>, Problem> {
    let accounts = events.iter().flat_map(|it| &it.accounts).filter_map(|it| it.parse().ok());
    let accounts: BTreeSet<_> = accounts.map(|CustomerId(id)| id).collect();
    app.with_db(|db| WALLETS.about_any(db, &Vec::from_iter(accounts))).await
}

async fn account_notifications(
    app: &Service,
    event: &Event,
    account: &str,
) -> Result<Vec<(Wallet, Value)>, Problem> {
    let account = parse(account, "account")?;
    let notes: Vec<Value> = if is_family_event(event) {
        notices::take_unpushed(app, account, event.at).await?.iter().map(|it| json!(it)).collect()
    } else {
        build_payload(app, event, account).await?.iter().map(|it| json!(it)).collect()
    };
    if notes.is_empty() {
        return Ok(Vec::new());
    }
    let wallets = app.with_db(move |db| WALLETS.about(db, &account.0)).await?;
    Ok(wallets
        .iter()
        .flat_map(|wallet| notes.iter().map(move |note| (wallet.clone(), note.clone())))
        .collect())
}

impl Queue {
    fn add(&mut self, note: Value) {
        // A new notification resets the backoff, since the push service may have recovered.
        (self.failures, self.next_try) = (0, self.next_try.min(Instant::now()));
        self.notes.push_back(note);
        self.notes.drain(..self.notes.len().saturating_sub(QUEUED_MAX));
    }

    /// Posts notifications in order until one fails. Returns the remaining queue.
    async fn deliver(mut self, app: Arc<Service>, client: Client, vapid: Arc<Vapid>) -> Self {
        while let Some(note) = self.notes.front() {
            match post_one(&app, client.clone(), &vapid, &self.wallet, note)
                .await
                .unwrap_or(PushOutcome::Retry(0))
            {
                PushOutcome::Retry(wait) if self.failures < RETRY_DELAYS.len() => {
                    self.not_before = Instant::now() + Duration::from_secs(wait);
                    self.next_try =
                        Instant::now() + Duration::from_secs(RETRY_DELAYS[self.failures]);
                    self.failures += 1;
                    break;
                }
                PushOutcome::Done => (self.failures, _) = (0, self.notes.pop_front()),
                PushOutcome::Retry(_) | PushOutcome::Gone => {
                    (self.failures, self.notes) = (0, VecDeque::new())
                }
            }
        }
        self
    }
}

async fn post_one(
    app: &Service,
    client: Client,
    vapid: &Vapid,
    wallet: &Wallet,
    note: &Value,
) -> Result<PushOutcome, Problem> {
    // Recheck just before sending: since the notification was queued, the phone may have been
    // blocked as lost or stolen, or the customer may have unsubscribed.
    let key = parse::<AuthorId>(&wallet.author, "author")?.key;
    let is_stopped = app
        .bank
        .ask(move |bank| bank.authors().get(&key).is_none_or(|it| it.freeze.is_some()))
        .await?;
    let subscription = app.with_db(move |db| WALLETS.get(db, &key.0)).await?;
    let Some(wallet) = subscription.filter(|_| !is_stopped) else { return Ok(PushOutcome::Gone) };
    let auth = secrets::open(app, &wallet.auth).await?;
    let Some((public, auth)) = auth.and_then(|it| encryption_keys(&wallet.p256dh, &it)) else {
        return Ok(PushOutcome::Gone);
    };
    let mut text = json!({ "note": note, "language": wallet.language }).to_string().into_bytes();
    text.resize(text.len().next_multiple_of(PADDING_BYTES), b' ');
    let sealed = web_push_native::encrypt(text, &public, &auth).map_err(Problem::internal)?;
    let (url, ttl) = (wallet.endpoint.clone(), TTL_SECONDS.to_string());
    let token = vapid.header(&url, Clock::system().now());
    let reply = run_on_thread(move |_| {
        let headers = [
            ("authorization", &*token),
            ("content-encoding", "aes128gcm"),
            ("content-type", "application/octet-stream"),
            ("ttl", &ttl),
            ("urgency", "high"),
        ];
        client.post(&url, &headers, &sealed)
    });
    Ok(match reply.await? {
        Ok((status, _)) if matches!(status.as_u16(), 404 | 410) => {
            let forget = move |db: &dyn Database| match WALLETS.get(db, &key.0)? == Some(wallet) {
                true => WALLETS.forget(db, &key.0),
                false => Ok(()),
            };
            app.with_db(forget).await.map(|()| PushOutcome::Gone)?
        }
        Ok((status, _)) if status.is_success() => PushOutcome::Done,
        Ok((status, _)) if status.is_client_error() && status != 429 => {
            tracing::warn!(%status, "a push service rejected the request: check the system clock and public_url");
            PushOutcome::Done
        }
        reply => PushOutcome::Retry(reply.map_or(0, |(_, wait)| wait)),
    })
}
