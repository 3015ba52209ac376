//! Live event subscriptions: reads the feed once and fans it out to all subscribers.
//!
//! A subscriber whose buffer overflows reads the feed directly until it has caught up.

use super::cursor::{Cursor, StartPosition};
use super::{EventFilter, head, read};
use crate::events::feed::Feed;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_storage::db::feed::Event;
use hundi_journal::account::CustomerId;
use hundi_node_runtime::serve::{open_files, socket_place};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, SemaphorePermit};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// Minimum pause between broadcasts, so that events are delivered in batches.
const PAUSE: Duration = Duration::from_millis(100);
/// Pause between broadcasts per subscriber woken by the last one, up to [`POLL_INTERVAL`] in total.
/// Waking a subscriber costs far more than delivering one more event.
const PAUSE_PER_WAKEUP: Duration = Duration::from_millis(1);
/// Maximum number of events per broadcast.
const BROADCAST_EVENTS_MAX: usize = 20_000;
/// Polling interval for events written by other gateway instances, which cannot wake this process.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of buffered events per subscriber.
const BUFFERED_MAX: usize = 256;
/// Maximum number of subscribers per account, enough for every till of a large shop.
const PER_ACCOUNT_MAX: usize = 100;
/// Event streams may use at most the file descriptor limit divided by this number, leaving the rest
/// for wallet connections.
const FILE_LIMIT_DIVISOR: u64 = 2;

/// The registry of this gateway's live subscribers.
#[derive(Debug, Default)]
pub struct Subscribers {
    registry: Mutex<Registry>,
    /// Cancelled when the gateway shuts down.
    pub stopped: CancellationToken,
}

#[derive(Debug, Default)]
struct Registry {
    /// The position up to which events have been broadcast. `None` while there are no subscribers.
    broadcast_cursor: Option<Cursor>,
    /// Number of subscribers with a connection of their own.
    count: u64,
    /// Subscriber buffers by account. The `None` key holds bank-wide subscribers.
    inboxes: BTreeMap<Option<CustomerId>, Vec<Arc<Inbox>>>,
}

#[derive(Debug, Default)]
struct Inbox {
    /// Buffered events. `None` means that the subscriber must catch up from the feed, for example
    /// after an overflow.
    buffer: Mutex<Option<Vec<Arc<Event>>>>,
    wakeup: Notify,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Inbox {
    fn invalidate(&self) {
        *locked(&self.buffer) = None;
        self.wakeup.notify_one();
    }

    /// Buffers an event. Returns whether the buffer was empty, so that the subscriber must be woken.
    fn put(&self, event: &Arc<Event>) -> bool {
        let mut waiting = locked(&self.buffer);
        let was_empty = waiting.as_ref().is_some_and(Vec::is_empty);
        match &mut *waiting {
            Some(events) if events.len() < BUFFERED_MAX => events.push(Arc::clone(event)),
            full => *full = None,
        }
        was_empty
    }
}

/// Broadcasts new events to subscribers. Idles while there are none.
pub fn job() -> Job {
    Job::new("event_streams", POLL_INTERVAL, |app| {
        Box::pin(async {
            let Some(pause) = broadcast_page(app).await? else { return Ok(Next::Again) };
            sleep(pause).await;
            Ok(Next::Wait)
        })
    })
    .woken_by(|app| &app.monitor.new_events)
}

/// Ends all streams and long polls, at shutdown.
pub fn stop(app: &Service) {
    app.domain::<Feed>().subscribers.stopped.cancel();
}

/// Broadcasts the next page of events. Returns how long to pause before the next broadcast, or
/// `None` to continue at once.
async fn broadcast_page(app: &Service) -> Result<Option<Duration>, Problem> {
    let all = &app.domain::<Feed>().subscribers.registry;
    let Some(from) = locked(all).broadcast_cursor else { return Ok(Some(PAUSE)) };
    let filter =
        EventFilter { postings: locked(all).inboxes.contains_key(&None), ..EventFilter::default() };
    let (had_bank, part) = (
        filter.postings,
        read(app, filter, StartPosition::Cursor(from), BROADCAST_EVENTS_MAX).await?,
    );
    let mut all = locked(all);
    if all.broadcast_cursor != Some(from) || all.inboxes.contains_key(&None) != had_bank {
        return Ok(None);
    }
    all.broadcast_cursor = Some(part.next);
    let mut woken = Vec::new();
    for event in part.events.into_iter().map(Arc::new) {
        if event.kind == super::RESTORED {
            // A restore from backup may have invalidated subscribers' cursors. Drop their buffers,
            // so that each re-reads the feed and has its cursor validated.
            all.inboxes.values().flatten().for_each(|inbox| inbox.invalidate());
            continue;
        }
        let recipients =
            event.accounts.iter().filter_map(|it| it.parse().ok()).map(Some).chain([None]);
        let inboxes = recipients.filter_map(|it| all.inboxes.get(&it)).flatten();
        woken.extend(inboxes.filter(|inbox| inbox.put(&event)));
    }
    woken.iter().for_each(|inbox| inbox.wakeup.notify_one());
    let pause = PAUSE_PER_WAKEUP * u32::try_from(woken.len()).unwrap_or(u32::MAX);
    Ok((!part.more).then_some(pause.clamp(PAUSE, POLL_INTERVAL)))
}

/// One live subscription to the feed. Dropping it unsubscribes.
#[derive(Debug)]
pub struct Subscriber {
    app: Arc<Service>,
    pub filter: EventFilter,
    after: StartPosition,
    inbox: Arc<Inbox>,
    is_behind: bool,
    /// The initial `socket.opened` event, which gives a client that starts at `now` a cursor to
    /// reconnect with.
    first: Option<Event>,
    /// The connection's place, unless the subscription shares a wallet's link.
    place: Option<SemaphorePermit<'static>>,
}

impl Subscriber {
    /// Subscribes to the feed. Fails if the gateway's or an account's connection limit is reached.
    pub async fn new(
        app: Arc<Service>,
        wanted: EventFilter,
        after: StartPosition,
    ) -> Result<Self, Problem> {
        Self::subscribe(app, wanted, after, true).await
    }

    /// Subscribes from now on, for a wallet's link, which has its place among the connections.
    pub async fn on_link(app: Arc<Service>, wanted: EventFilter) -> Result<Self, Problem> {
        Self::subscribe(app, wanted, StartPosition::Now, false).await
    }

    async fn subscribe(
        app: Arc<Service>,
        wanted: EventFilter,
        after: StartPosition,
        needs_place: bool,
    ) -> Result<Self, Problem> {
        let (head, inbox) = (head(&app).await?, Arc::new(Inbox::default()));
        let mut all = locked(&app.domain::<Feed>().subscribers.registry);
        let take_place = || {
            let place = socket_place().filter(|_| all.count < open_files() / FILE_LIMIT_DIVISOR);
            place.ok_or_else(|| Problem::unavailable("too many connections: try again in a minute"))
        };
        let place = needs_place.then(take_place).transpose()?;
        let is_full = |it: &CustomerId| {
            all.inboxes.get(&Some(*it)).is_some_and(|it| it.len() >= PER_ACCOUNT_MAX)
        };
        if wanted.scope.iter().flatten().any(is_full) {
            let detail =
                format!("this account already has {PER_ACCOUNT_MAX} open event streams: close one");
            return Err(Problem::conflict(detail));
        }
        all.count += u64::from(needs_place);
        all.broadcast_cursor.get_or_insert(head);
        for key in keys(&wanted) {
            all.inboxes.entry(key).or_default().push(Arc::clone(&inbox));
        }
        drop(all);
        let first = (after == StartPosition::Now)
            .then(|| head.event("socket.opened", String::new(), head.at));
        let after = if after == StartPosition::Now { StartPosition::Cursor(head) } else { after };
        Ok(Self { app, filter: wanted, after, inbox, is_behind: false, first, place })
    }

    /// Waits for the next events. Cancel-safe: dropping the future loses no events.
    pub async fn next(&mut self) -> Result<Vec<Event>, Problem> {
        if let Some(first) = self.first.take() {
            return Ok(vec![first]);
        }
        loop {
            let events = match self.is_behind {
                true => {
                    let part =
                        read(&self.app, self.filter.clone(), self.after, BUFFERED_MAX).await?;
                    (self.after, self.is_behind) = (StartPosition::Cursor(part.next), part.more);
                    part.events
                }
                false => self.drain_inbox(),
            };
            if !events.is_empty() {
                return Ok(events);
            }
            if !self.is_behind && locked(&self.inbox.buffer).as_ref().is_some_and(Vec::is_empty) {
                self.inbox.wakeup.notified().await;
            }
        }
    }

    fn drain_inbox(&mut self) -> Vec<Event> {
        let waiting = locked(&self.inbox.buffer).replace(Vec::new());
        self.is_behind = waiting.is_none();
        let mut events = Vec::new();
        for event in waiting.unwrap_or_default() {
            if matches!(self.after, StartPosition::Cursor(after) if after.sequence < event.sequence)
            {
                self.after = StartPosition::Cursor(Cursor::from_event(&event));
                events.extend(self.filter.apply(Arc::unwrap_or_clone(event)));
            }
        }
        events
    }
}

fn keys(filter: &EventFilter) -> Vec<Option<CustomerId>> {
    filter.scope.as_ref().map_or(vec![None], |own| own.iter().copied().map(Some).collect())
}

impl Drop for Subscriber {
    fn drop(&mut self) {
        let mut all = locked(&self.app.domain::<Feed>().subscribers.registry);
        for key in keys(&self.filter) {
            let mut others = all.inboxes.remove(&key).unwrap_or_default();
            others.retain(|it| !Arc::ptr_eq(it, &self.inbox));
            all.inboxes.extend(Some((key, others)).filter(|(_, others)| !others.is_empty()));
        }
        all.count -= u64::from(self.place.is_some());
        if all.inboxes.is_empty() {
            all.broadcast_cursor = None;
        }
    }
}
