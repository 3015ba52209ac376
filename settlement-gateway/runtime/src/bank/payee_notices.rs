//! Payee notifications: tells connected phones whether the offline payments that they received have
//! settled. The evidence is the bank's signed settlement status of the payer's device (a
//! checkpoint). Notifications are derived from the journal's history ([`hundi_journal::news`]),
//! which is read page by page without blocking the ledger. A phone must authenticate its connection
//! (link) with a device key of this bank, and receives only its own notifications.
//!
//! Each device's delivery cursor is stored with the journal, so any gateway can resume from it. The
//! cursor advances once the phone replies to a sync message sent after the notification, which
//! shows that the notification arrived.
//!
//! Only connections that are affected by a new event or have finished a sync session are checked,
//! in batches.
//!
//! A notification includes the payer's bank-signed name (card). The same task sends each phone its
//! own card (`super::own_cards`).

mod payees;

use super::cards::{CardError, CardIssuer, Cards};
use super::handle::{AskBankError, BankHandle};
use super::own_cards::OwnCards;
use futures::future::{OptionFuture, join_all};
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::{LinkId, Peer, ask};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::bounds::{CARD_CHECK_INTERVAL, PAYEE_NOTICE_INTERVAL};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::input::Input;
use hundi_journal::news::{
    Cursor, IncomingPayment, NEWS_SECONDS, NoticeBatch, NoticeDelivery, Payee,
};
use hundi_journal::past::EventHistory;
use hundi_ledger::id::{AuthorId, BankNumber, NetworkId, PublicKey};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_node_runtime::daemon::Daemon;
use payees::Payees;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Number of journal events that can be scanned for the cost of looking up one payee's new
/// payments. Used to choose the cheaper method.
const EVENTS_PER_LOOKUP: u64 = 8;

/// Number of payees whose notifications are built and sent in one batch.
const PAYEES_PER_BATCH: usize = 128;
/// Interval between scans of all connections, which detect closed ones and recover from missed
/// wake-ups.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// Wakes the payee notification task, and records which connections have changed.
#[derive(Debug, Default)]
pub struct NoticeSignals {
    pub(super) wake: Notify,
    changed: Mutex<BTreeSet<LinkId>>,
}

impl NoticeSignals {
    /// Reports that a connection has authenticated or finished a sync session.
    pub(super) fn link_changed(&self, link: LinkId) {
        self.changed.lock().unwrap_or_else(PoisonError::into_inner).insert(link);
        self.wake.notify_one();
    }

    fn take(&self) -> BTreeSet<LinkId> {
        mem::take(&mut self.changed.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Task that notifies connected payees of the outcomes of their incoming payments.
#[derive(Debug)]
pub(crate) struct PayeeNotifier {
    daemon: Daemon,
    bank: BankHandle,
    journal: Arc<dyn JournalStore>,
    cards: CardIssuer,
    own_cards: OwnCards,
    network: NetworkId,
    number: BankNumber,
    signals: Arc<NoticeSignals>,
    payees: Payees,
    /// Number of the journal's last event when new events were last checked for connected payees.
    seen: u64,
    swept_at: Instant,
    clock: Clock,
}

/// Reason that a pass over the connected payees ended early.
enum RoundError {
    /// The gateway is shutting down.
    Stopping,
    /// A journal or ledger request failed. Notifying is retried at the next wake-up.
    Failed,
}

impl From<AskBankError> for RoundError {
    fn from(error: AskBankError) -> Self {
        if matches!(error, AskBankError::Stopping) {
            RoundError::Stopping
        } else {
            RoundError::Failed
        }
    }
}

impl From<StoreError> for RoundError {
    fn from(error: StoreError) -> Self {
        tracing::warn!(%error, "payee notifications are delayed");
        RoundError::Failed
    }
}

impl PayeeNotifier {
    pub(crate) fn new(
        daemon: Daemon,
        bank: BankHandle,
        journal: Arc<dyn JournalStore>,
        cards: CardIssuer,
        (network, number): (NetworkId, BankNumber),
        signals: Arc<NoticeSignals>,
        clock: Clock,
    ) -> Self {
        let (own_cards, payees, seen) = Default::default();
        let swept_at = Instant::now();
        Self {
            daemon,
            bank,
            journal,
            cards,
            own_cards,
            network,
            number,
            signals,
            payees,
            seen,
            swept_at,
            clock,
        }
    }

    /// After each wake-up, notifies the connected payees that are not busy syncing. Runs until the
    /// gateway shuts down.
    pub(crate) async fn run(mut self) {
        loop {
            let woken =
                tokio::time::timeout(CARD_CHECK_INTERVAL, self.signals.wake.notified()).await;
            if woken.is_ok() && matches!(self.notify_all().await, Err(RoundError::Stopping)) {
                return;
            }
            match self.own_cards.deliver(&self.cards, &self.daemon, self.clock.now()).await {
                Ok(true) => self.signals.wake.notify_one(),
                Ok(false) => {}
                Err(CardError::Bank(AskBankError::Stopping)) => return,
                Err(error) => tracing::warn!(%error, "name cards are delayed"),
            }
            tokio::time::sleep(PAYEE_NOTICE_INTERVAL).await;
        }
    }

    async fn notify_all(&mut self) -> Result<(), RoundError> {
        self.payees.pending.append(&mut self.signals.take());
        self.mark_affected().await?;
        let (mut ready, mut moved) = (Vec::new(), Vec::new());
        for (link, peer) in self.pending_peers().await? {
            let author = peer.as_ref().and_then(|peer| peer.author);
            if self.payees.forget_unless(link, author) {
                self.own_cards.remove(&link);
            }
            let Some(peer) = peer.filter(|_| author.is_none_or(|it| it.bank == self.number)) else {
                self.payees.pending.remove(&link);
                continue;
            };
            moved.extend(self.payees.acknowledge(link, peer.told));
            // Unflag connections that are syncing or up to date: the end of a sync session flags
            // them again. The others stay flagged, because enrolling a connected phone sends no
            // signal.
            if peer.syncing || peer.in_sync.is_none() || !self.payees.is_due(link) {
                self.payees.pending.remove(&link);
            } else {
                ready.extend(author.map(|author| (link, author)));
            }
        }
        self.move_cursors(moved).await?;
        // Serve connections that were served before, then new ones from newest to oldest, so that a
        // backlog of new connections does not delay a payee who was just paid.
        ready.sort_by_key(|(link, _)| (self.payees.cursor(*link).is_none(), Reverse(*link)));
        let since = Instant::now();
        for batch in ready.chunks(PAYEES_PER_BATCH) {
            if self.payees.cursor(batch[0].0).is_none() && since.elapsed() > PAYEE_NOTICE_INTERVAL {
                self.signals.wake.notify_one();
                break;
            }
            self.notify(batch.to_vec()).await?;
        }
        Ok(())
    }

    /// Looks up the peers of the connections flagged for checking, or of all connections when the
    /// periodic full scan is due.
    async fn pending_peers(&mut self) -> Result<Vec<(LinkId, Option<Peer>)>, RoundError> {
        let mut links = self.payees.pending.clone();
        let is_sweep = self.swept_at.elapsed() >= SWEEP_INTERVAL;
        if is_sweep {
            self.swept_at = Instant::now();
            links.extend(self.payees.links());
        }
        let peers = self.daemon.ask(move |engine, _| {
            links.extend(is_sweep.then(|| engine.peers()).into_iter().flatten().map(|it| it.link));
            links.into_iter().map(|link| (link, engine.peer(link))).collect()
        });
        peers.await.map_err(|_| RoundError::Stopping)
    }

    /// Flags the connected payees that new journal events affect. With many connections, scanning
    /// those events once is cheaper than one lookup per payee.
    async fn mark_affected(&mut self) -> Result<(), RoundError> {
        let (network, before) = (self.network, self.seen);
        let last = self.bank.ask(|bank| bank.past().last()).await?;
        if last < before || last - before > EVENTS_PER_LOOKUP * self.payees.links().len() as u64 {
            self.payees.mark_all();
        } else if last > before {
            let topics = self.with_journal(move |journal| {
                let mut topics = Vec::new();
                let read = journal.read(before + 1, &mut |event| {
                    event.topics(&network, |topic| topics.push(topic));
                    event.number < last
                });
                read.map(|()| topics)
            });
            let topics = topics.await??;
            self.payees.mark(topics);
        }
        self.seen = last;
        Ok(())
    }

    async fn move_cursors(&self, moved: Vec<(PublicKey, Cursor)>) -> Result<(), RoundError> {
        if moved.is_empty() {
            return Ok(());
        }
        // Deduplicate, so that only each device's latest delivery cursor is written.
        let moved: BTreeMap<PublicKey, Cursor> = moved.into_iter().collect();
        let moved: Vec<(PublicKey, Cursor)> = moved.into_iter().collect();
        if let Err(error) = self.with_journal(move |journal| journal.move_cursors(&moved)).await? {
            tracing::warn!(%error, "cannot save cursors: payees may be notified twice");
        }
        Ok(())
    }

    /// Runs a journal operation on the blocking thread pool.
    async fn with_journal<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn JournalStore) -> T + Send + 'static,
    ) -> Result<T, RoundError> {
        let journal = Arc::clone(&self.journal);
        let done = tokio::task::spawn_blocking(move || work(&*journal)).await;
        // Joining fails only at runtime shutdown or after a panic, which is already logged.
        done.map_err(|_| RoundError::Stopping)
    }

    /// Sends each of these peers its next payment notifications.
    async fn notify(&mut self, peers: Vec<(LinkId, AuthorId)>) -> Result<(), RoundError> {
        let query = self.bank.ask(move |bank| {
            let payee = |(link, author)| Some((link, bank.payee(&author)?));
            (peers.into_iter().filter_map(payee).collect::<Vec<_>>(), bank.past().clone())
        });
        let (payees, past) = query.await?;
        self.add_new(&payees, past.last()).await?;
        let notices = self.compose(payees, past).await?;
        let cards = self.payers_cards(&notices).await;
        let tell = |Notice { link, delivery, .. }: &Notice| {
            let (link, items) = (*link, self.with_cards(&delivery.items, &cards));
            OptionFuture::from(
                (!items.is_empty()).then(|| self.daemon.command(ask::Tell { link, items })),
            )
        };
        let told = join_all(notices.iter().map(tell)).await;
        let mut moved = Vec::new();
        for (Notice { link, news, delivery }, told) in notices.into_iter().zip(told) {
            let payments = news.paid.len() - delivery.unnamed.len();
            let sent = match told.transpose().map_err(|_| RoundError::Stopping)? {
                // The peer is syncing again or has disconnected.
                Some(None) => continue,
                told => told.flatten().inspect(|_| tracing::debug!(payments, "payee notified")),
            };
            // A signed settlement status (checkpoint) lists a limited number of payments. If some
            // were left out, run again to get another checkpoint for them.
            let more = news.more || (payments > 0 && !delivery.unnamed.is_empty());
            moved.extend(self.payees.advance(
                link,
                delivery.cursor,
                sent.map(|at| (at, payments)),
                more,
            ));
            if more {
                self.signals.wake.notify_one();
            }
        }
        self.move_cursors(moved).await
    }

    /// Looks up the bank-signed names (cards) of the payers in these notifications. Names are
    /// optional, so a failed lookup does not delay delivery.
    async fn payers_cards(&self, notices: &[Notice]) -> Cards {
        let told = notices.iter().filter(|it| !it.delivery.items.is_empty());
        let payers = told.flat_map(|it| &it.news.paid).map(|paid| paid.header.header.author.key);
        let payers = Vec::from_iter(payers.collect::<BTreeSet<_>>());
        if payers.is_empty() {
            return Cards::new();
        }
        let warn = |error: &CardError| tracing::warn!(%error, "payees are notified without names");
        self.cards.current(payers).await.inspect_err(warn).unwrap_or_default()
    }

    /// Inserts each payer's name card directly before that payer's messages, unless the payer hides
    /// its name.
    fn with_cards(&self, items: &[Vec<u8>], cards: &Cards) -> Vec<Vec<u8>> {
        // Add only as many name cards as fit: the mesh node drops messages beyond its batch limit.
        let room = PUBLISH_ITEMS_MAX.saturating_sub(items.len());
        let (mut all, mut named) = (Vec::new(), BTreeSet::new());
        for item in items {
            if let Some(payer) = Key::of_encoded(&self.network, item).and_then(|it| it.author())
                && let Some(card) = cards.get(&payer.key).filter(|card| card.is_named())
                && named.len() < room
                && named.insert(payer.key)
            {
                all.push(Item::Grant(card.clone()).encode());
            }
            all.push(item.clone());
        }
        all
    }

    /// Loads or creates the notification cursors of the devices that have just connected.
    async fn add_new(&mut self, payees: &[(LinkId, Payee)], last: u64) -> Result<(), RoundError> {
        let new: Vec<_> =
            payees.iter().filter(|(it, _)| self.payees.cursor(*it).is_none()).copied().collect();
        if new.is_empty() {
            return Ok(());
        }
        let since = self.clock.now().saturating_sub(NEWS_SECONDS);
        let loaded = self.with_journal(move |journal| {
            let load = |(link, payee): (_, Payee)| {
                Ok((link, payee, load_cursor(journal, &payee.author.key)?))
            };
            let loaded = new.into_iter().map(load).collect::<Result<Vec<_>, StoreError>>()?;
            let is_any_new = loaded.iter().any(|(.., cursor)| cursor.is_none());
            let told = if is_any_new { last_before(journal, since, last)? } else { 0 };
            Ok::<_, StoreError>((loaded, Cursor { told, ..Cursor::default() }))
        });
        let ((loaded, first), mut moved) = (loaded.await??, Vec::new());
        for (link, payee, cursor) in loaded {
            // A device's first notifications cover the past 30 days. Save that starting point now:
            // recomputing it after the phone has long been offline would skip payments.
            moved.extend(cursor.is_none().then(|| (payee.author.key, first.clone())));
            self.payees.add(link, payee, cursor.unwrap_or_else(|| first.clone()));
            self.own_cards.add(link, payee);
        }
        self.move_cursors(moved).await
    }

    /// Builds each payee's next batch of notifications.
    ///
    /// A payment can be reported only once the bank has listed it in a signed statement
    /// (checkpoint) for the payer's device. This requests a checkpoint for unlisted payments,
    /// unless one is already due. In that case they are reported on the pass after it is signed.
    async fn compose(
        &self,
        payees: Vec<(LinkId, Payee)>,
        past: EventHistory,
    ) -> Result<Vec<Notice>, RoundError> {
        let (network, now, history) = (self.network, self.clock.now(), past.clone());
        let with_cursor = |(link, payee)| Some((link, payee, self.payees.cursor(link)?.clone()));
        let payees: Vec<_> = payees.into_iter().filter_map(with_cursor).collect();
        let notices = self.with_journal(move |journal| {
            let compose = |(link, payee, cursor)| {
                let news = history.news(&network, &payee, &cursor);
                Ok(Notice { link, delivery: build_notices(journal, &network, &news, now)?, news })
            };
            payees.into_iter().map(compose).collect::<Result<Vec<_>, StoreError>>()
        });
        let mut notices = notices.await??;
        let mut payers: BTreeSet<PublicKey> =
            notices.iter().flat_map(Notice::unnamed_payers).collect();
        if payers.is_empty() {
            return Ok(notices);
        }
        let query = self.bank.ask(move |bank| {
            payers.retain(|key| bank.authors().get(key).is_none_or(|it| it.due.is_none()));
            payers
        });
        let payers = query.await?;
        // Handle one payee at a time, because each new settlement status (checkpoint) of a payer
        // replaces the one signed for the previous payee.
        for notice in &mut notices {
            if notice.unnamed_payers().any(|key| payers.contains(&key)) {
                self.name_again(notice, &payers, &past).await?;
            }
        }
        Ok(notices)
    }

    /// Requests new signed settlement statuses (checkpoints) from the bank, to cover the
    /// notification's payments from these payers that none lists yet.
    async fn name_again(
        &self,
        notice: &mut Notice,
        payers: &BTreeSet<PublicKey>,
        past: &EventHistory,
    ) -> Result<(), RoundError> {
        // Rebuild the notification first: a pending checkpoint that lists the payments may have
        // been signed meanwhile.
        self.rebuild(notice).await?;
        let mut unnamed: BTreeMap<PublicKey, Vec<IncomingPayment>> = BTreeMap::new();
        for paid in &notice.delivery.unnamed {
            unnamed.entry(paid.header.header.author.key).or_default().push(paid.clone());
        }
        unnamed.retain(|payer, _| payers.contains(payer));
        if unnamed.is_empty() {
            return Ok(());
        }
        let (network, past) = (self.network, past.clone());
        let inputs = self.with_journal(move |_| {
            let again = |(author, paid): (_, Vec<_>)| Input::NameAgain {
                author,
                names: past.around(&network, &paid),
                after: past.last(),
            };
            unnamed.into_iter().map(again).collect()
        });
        match self.bank.handle(inputs.await?).await {
            // A halted bank signs no new settlement statuses, so send only those signed earlier.
            Err(AskBankError::Refused(_)) => return Ok(()),
            done => done?,
        };
        self.rebuild(notice).await
    }

    async fn rebuild(&self, notice: &mut Notice) -> Result<(), RoundError> {
        let (network, news, now) = (self.network, notice.news.clone(), self.clock.now());
        notice.delivery =
            self.with_journal(move |it| build_notices(it, &network, &news, now)).await??;
        Ok(())
    }
}

/// One payee's next batch of notifications.
struct Notice {
    link: LinkId,
    news: NoticeBatch,
    delivery: NoticeDelivery,
}

impl Notice {
    fn unnamed_payers(&self) -> impl Iterator<Item = PublicKey> {
        self.delivery.unnamed.iter().map(|paid| paid.header.header.author.key)
    }
}

/// Reads a device's notification cursor. Returns `None` if it is missing, damaged or points to an
/// event lost in a restore.
fn load_cursor(journal: &dyn JournalStore, key: &PublicKey) -> Result<Option<Cursor>, StoreError> {
    let held = match journal.cursor(key) {
        Err(error) if !error.is_passing() => None,
        held => held?,
    };
    let Some(cursor) = held else { return Ok(None) };
    Ok((cursor.told == 0 || journal.decided_at(cursor.told)?.is_some()).then_some(cursor))
}

fn build_notices(
    journal: &dyn JournalStore,
    network: &NetworkId,
    news: &NoticeBatch,
    now: u64,
) -> Result<NoticeDelivery, StoreError> {
    news.tell(network, now, |key| journal.record(key))
}

/// Finds the number of the last event before `time` (Unix seconds), by binary search up to `last`.
fn last_before(journal: &dyn JournalStore, time: u64, last: u64) -> Result<u64, StoreError> {
    let (mut before, mut after) = (0, last + 1);
    while after - before > 1 {
        let middle = before + (after - before) / 2;
        match journal.decided_at(middle)? {
            Some(at) if at < time => before = middle,
            _ => after = middle,
        }
    }
    Ok(before)
}
