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
//! A notification includes the payer's name card. The same task sends each phone its own
//! ([`super::own_cards`]).

use super::cards::{CardError, CardIssuer};
use super::handle::{AskBankError, BankHandle};
use super::own_cards::OwnCards;
use crate::base::bounds::{CARD_CHECK_INTERVAL, PAYEE_NOTICE_INTERVAL, UNACKED_NOTICES_MAX};
use crate::base::clock::Clock;
use crate::storage::journal::{JournalStore, StoreError};
use hundi_journal::input::Input;
use hundi_journal::news::{
    Cursor, IncomingPayment, NEWS_SECONDS, NoticeBatch, NoticeDelivery, Payee,
};
use hundi_journal::past::{EventHistory, Topic};
use hundi_ledger::id::{AuthorId, BankNumber, NetworkId, PublicKey};
use hundi_ledger::record::item::{Item, Subject};
use hundi_node::daemon::Daemon;
use hundi_node::engine::limits::PUBLISH_ITEMS_MAX;
use hundi_node::engine::{LinkId, Peer, ask};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Number of journal events that can be scanned for the cost of looking up one payee's new
/// payments. Used to choose the cheaper method.
const EVENTS_PER_LOOKUP: u64 = 8;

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
    /// Signalled when a phone may have finished syncing or a payment may have arrived.
    wake: Arc<Notify>,
    links: BTreeMap<LinkId, DeliveryState>,
    /// Number of the journal's last event when new events were last checked for connected payees.
    seen: u64,
    clock: Clock,
}

/// Notification delivery state of one connected payee.
#[derive(Debug)]
struct DeliveryState {
    payee: Payee,
    /// Journal position up to which notifications were sent, whether acknowledged or not.
    cursor: Cursor,
    /// Unacknowledged batches: sequence number, payment count, and the cursor after the batch.
    sent: VecDeque<(u64, usize, Cursor)>,
    /// Event number up to which there is nothing left to send to this payee.
    checked_up_to: u64,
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
        wake: Arc<Notify>,
        clock: Clock,
    ) -> Self {
        Self {
            daemon,
            bank,
            journal,
            cards,
            own_cards: OwnCards::default(),
            network,
            number,
            wake,
            links: BTreeMap::new(),
            seen: 0,
            clock,
        }
    }

    /// After each wake-up, notifies the connected payees that are not busy syncing. Runs until the
    /// gateway shuts down.
    pub(crate) async fn run(mut self) {
        loop {
            let woken = tokio::time::timeout(CARD_CHECK_INTERVAL, self.wake.notified()).await;
            if woken.is_ok() && matches!(self.notify_all().await, Err(RoundError::Stopping)) {
                return;
            }
            match self.own_cards.deliver(&self.cards, &self.daemon, self.clock.now()).await {
                Ok(true) => self.wake.notify_one(),
                Ok(false) => {}
                Err(CardError::Bank(AskBankError::Stopping)) => return,
                Err(error) => tracing::warn!(%error, "name cards are delayed"),
            }
            tokio::time::sleep(PAYEE_NOTICE_INTERVAL).await;
        }
    }

    async fn notify_all(&mut self) -> Result<(), RoundError> {
        let peers = self.daemon.ask(|engine, _| engine.peers()).await;
        let mut peers = peers.map_err(|_| RoundError::Stopping)?;
        peers.retain(|peer| peer.author.is_some_and(|author| author.bank == self.number));
        self.process_acks(&peers).await?;
        if !self.links.is_empty() {
            self.skip_unaffected().await?;
        }
        let can_notify = |it: &DeliveryState| {
            it.checked_up_to < self.seen.max(1) && it.unacknowledged() < UNACKED_NOTICES_MAX
        };
        peers.retain(|peer| {
            !peer.syncing
                && peer.in_sync.is_some()
                && self.links.get(&peer.link).is_none_or(can_notify)
        });
        // Serve connections that were served before, then new ones from newest to oldest, so that a
        // backlog of new connections does not delay a payee who was just paid.
        peers.sort_by_key(|peer| (!self.links.contains_key(&peer.link), Reverse(peer.link)));
        let begun = peers.partition_point(|peer| self.links.contains_key(&peer.link));
        if peers.is_empty() {
            return Ok(());
        }
        let authors: Vec<AuthorId> = peers.iter().filter_map(|peer| peer.author).collect();
        let query = self.bank.ask(move |bank| {
            let payees: Vec<Option<Payee>> = authors.iter().map(|it| bank.payee(it)).collect();
            (payees, bank.past().clone())
        });
        let (payees, past) = query.await?;
        let since = Instant::now();
        for (at, (peer, payee)) in peers.iter().zip(payees).enumerate() {
            if at > begun && payee.is_some() && since.elapsed() > PAYEE_NOTICE_INTERVAL {
                self.wake.notify_one();
                break;
            }
            if let Some(payee) = payee {
                self.notify_peer(peer.link, payee, &past).await?;
            }
        }
        Ok(())
    }

    /// Marks payees that the new events do not affect as up to date. With many connections,
    /// scanning those events once is cheaper than one lookup per payee.
    async fn skip_unaffected(&mut self) -> Result<(), RoundError> {
        let (network, last) = (self.network, self.bank.ask(|bank| bank.past().last()).await?);
        let before = std::mem::replace(&mut self.seen, last);
        if before == 0
            || before >= last
            || last - before > EVENTS_PER_LOOKUP * self.links.len() as u64
        {
            return Ok(());
        }
        let topics = self.with_journal(move |journal| {
            let mut topics = BTreeSet::new();
            let read = journal.read(before + 1, &mut |event| {
                event.topics(&network, |topic| _ = topics.insert(topic));
                event.number < last
            });
            read.map(|()| topics)
        });
        let topics = topics.await??;
        for held in self
            .links
            .values_mut()
            .filter(|it| it.checked_up_to >= before && it.cursor.open.is_empty())
        {
            let own = [Topic::Customer(held.payee.customer), Topic::Payee(held.payee.author.key)];
            if !own.iter().any(|it| topics.contains(it)) {
                held.checked_up_to = held.checked_up_to.max(last);
            }
        }
        Ok(())
    }

    /// Persists the delivery cursors of acknowledged notifications and forgets closed connections.
    async fn process_acks(&mut self, peers: &[Peer]) -> Result<(), RoundError> {
        let told: BTreeMap<LinkId, &Peer> = peers.iter().map(|peer| (peer.link, peer)).collect();
        self.links.retain(|id, held| {
            told.get(id).is_some_and(|peer| peer.author == Some(held.payee.author))
        });
        self.own_cards.retain(|id| self.links.contains_key(id));
        let mut moved = Vec::new();
        for (id, held) in &mut self.links {
            let acknowledged = told.get(id).map_or(0, |peer| peer.told);
            while let Some((_, _, cursor)) = held.sent.pop_front_if(|(at, ..)| *at <= acknowledged)
            {
                moved.push((held.payee.author.key, cursor));
            }
        }
        self.move_cursors(moved).await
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

    /// Sends one peer its next batch of payment notifications.
    async fn notify_peer(
        &mut self,
        link: LinkId,
        payee: Payee,
        past: &EventHistory,
    ) -> Result<(), RoundError> {
        if !self.links.contains_key(&link) {
            let cursor = self.load_cursor(payee.author.key, past).await?;
            let delivery_state =
                DeliveryState { payee, cursor, sent: VecDeque::new(), checked_up_to: 0 };
            self.links.insert(link, delivery_state);
            self.own_cards.add(link, payee);
        }
        let Some(held) = self.links.get(&link).filter(|held| held.checked_up_to < past.last())
        else {
            return Ok(());
        };
        let cursor = held.cursor.clone();
        let (NoticeBatch { paid, more, .. }, NoticeDelivery { items, unnamed, cursor }) =
            self.compose(payee, cursor, past).await?;
        let payments = paid.len() - unnamed.len();
        // A payee is notified only of payments listed in a bank-signed statement (checkpoint),
        // which has limited room. If some were listed and others (`unnamed`) were not, run again to
        // get a statement for the rest.
        let more = more || (payments > 0 && !unnamed.is_empty());
        if !items.is_empty() {
            let items = self.with_payers_cards(items).await;
            let told = self.daemon.command(ask::Tell { link, items }).await;
            let Some(at) = told.map_err(|_| RoundError::Stopping)? else {
                return Ok(()); // The peer is syncing again or has disconnected.
            };
            tracing::debug!(payments, "payee notified");
            self.update_link(link, |held| held.sent.push_back((at, payments, cursor.clone())));
        } else if more && self.links.get(&link).is_some_and(|held| held.sent.is_empty()) {
            // This page of journal events had nothing for the payee. Save the cursor anyway, so
            // that the page is not scanned again when the payee reconnects.
            self.move_cursors(vec![(payee.author.key, cursor.clone())]).await?;
        }
        self.update_link(link, |held| {
            held.cursor = cursor;
            held.checked_up_to = if more { 0 } else { past.last() };
        });
        if more {
            self.wake.notify_one();
        }
        Ok(())
    }

    /// Puts the card of each payer that shows its name directly before that payer's items. Names
    /// are optional, so a failed lookup does not delay the notification.
    async fn with_payers_cards(&self, items: Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        let payer_of = |bytes: &Vec<u8>| match Item::decode(&self.network, bytes).ok()?.subject() {
            Subject::Author(author) => Some(author.key),
            Subject::Bank(_) => None,
        };
        let payers: Vec<Option<PublicKey>> = items.iter().map(payer_of).collect();
        let distinct: BTreeSet<PublicKey> = payers.iter().flatten().copied().collect();
        // The node would drop the items beyond its limit.
        let room = PUBLISH_ITEMS_MAX.saturating_sub(items.len());
        let cards = self.cards.current(distinct.into_iter().take(room).collect()).await;
        let warn = |error: &CardError| tracing::warn!(%error, "a payee is notified without names");
        let mut cards = cards.inspect_err(warn).unwrap_or_default();
        let mut all = Vec::new();
        for (payer, item) in payers.into_iter().zip(items) {
            let card = payer.and_then(|key| cards.remove(&key)).filter(|card| card.is_named());
            all.extend(card.map(|card| Item::Grant(card).encode()));
            all.push(item);
        }
        all
    }

    fn update_link(&mut self, link: LinkId, change: impl FnOnce(&mut DeliveryState)) {
        if let Some(held) = self.links.get_mut(&link) {
            change(held);
        }
    }

    /// Loads or creates the notification cursor of a device that has just connected.
    async fn load_cursor(&self, key: PublicKey, past: &EventHistory) -> Result<Cursor, RoundError> {
        let (last, now) = (past.last(), self.clock.now());
        let (begun, is_new) = self
            .with_journal(move |journal| {
                let held = match journal.cursor(&key) {
                    Err(error) if !error.is_passing() => None,
                    held => held?,
                };
                if let Some(cursor) = held
                    // Ignore a cursor that points to an event lost in a restore.
                    && (cursor.told == 0 || journal.decided_at(cursor.told)?.is_some())
                {
                    return Ok::<_, StoreError>((cursor, false));
                }
                let since = now.saturating_sub(NEWS_SECONDS);
                Ok((Cursor { told: last_before(journal, since, last)?, ..Cursor::default() }, true))
            })
            .await??;
        if is_new {
            // A device's first notifications cover the past 30 days. Save that starting point now:
            // recomputing it after the phone has long been offline would skip payments.
            self.move_cursors(vec![(key, begun.clone())]).await?;
        }
        Ok(begun)
    }

    /// Builds a payee's next batch of notifications.
    ///
    /// A payment can be reported only once the bank has listed it in a signed statement
    /// (checkpoint) for the payer's device. This requests a checkpoint for unlisted payments,
    /// unless one is already due. In that case they are reported on the pass after it is signed.
    async fn compose(
        &self,
        payee: Payee,
        cursor: Cursor,
        past: &EventHistory,
    ) -> Result<(NoticeBatch, NoticeDelivery), RoundError> {
        let (network, past, after) = (self.network, past.clone(), past.last());
        let now = self.clock.now();
        let (news, told, names) = self
            .with_journal(move |journal| {
                let news = past.news(&network, &payee, &cursor);
                let told = build_notices(journal, &network, &news, now)?;
                let mut payers: BTreeMap<PublicKey, Vec<IncomingPayment>> = BTreeMap::new();
                for paid in &told.unnamed {
                    payers.entry(paid.header.header.author.key).or_default().push(paid.clone());
                }
                let names =
                    payers.into_iter().map(|(key, paid)| (key, past.around(&network, &paid)));
                let names: Vec<_> = names.collect();
                Ok::<_, StoreError>((news, told, names))
            })
            .await??;
        if names.is_empty() {
            return Ok((news, told));
        }
        let query = self.bank.ask(move |bank| {
            let is_due = |key: &_| bank.authors().get(key).is_some_and(|it| it.due.is_some());
            names.into_iter().filter(|(key, _)| !is_due(key)).collect::<Vec<_>>()
        });
        let names = query.await?;
        if names.is_empty() {
            return Ok((news, told));
        }
        let again = |(author, names)| Input::NameAgain { author, names, after };
        match self.bank.handle(names.into_iter().map(again).collect()).await {
            // A halted bank signs no new settlement statuses, so send only those signed earlier.
            Err(AskBankError::Refused(_)) => return Ok((news, told)),
            done => done?,
        };
        self.with_journal(move |journal| {
            let told = build_notices(journal, &network, &news, now)?;
            Ok::<_, StoreError>((news, told))
        })
        .await?
        .map_err(RoundError::from)
    }
}

impl DeliveryState {
    /// Counts the payments whose notifications are sent but not yet acknowledged.
    fn unacknowledged(&self) -> usize {
        self.sent.iter().map(|(_, payments, _)| payments).sum()
    }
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
