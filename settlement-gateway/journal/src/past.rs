//! Event history, indexed by topic. An entry is evicted from memory once it and all its
//! predecessors have outcomes. A retry, late receipt, refund or double spend reloads it from its
//! events. Eviction never changes a result.
//!
//! Recent events stay in memory until the caller confirms that an [`Archive`] has them, or
//! indefinitely if there is no archive.

mod grants;
mod page;
mod since;

pub use page::Page;

use crate::account_refund::{self, AccountRefund};
use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Transaction};
use crate::debt::{ReturnProgress, UnpaidEntry};
use crate::state::archived::ArchivedGrants;
use crate::state::event::{Change, Event};
use crate::state::{EntryIndex, EntryState};
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::OnceCell;
use core::fmt;
use hundi_ledger::id::{Hash, NetworkId, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::clearing::Clearing;

/// The topic of the events after which every gateway indexes [`Topic::Transfers`].
const TRANSFERS_INDEXED: Topic = Topic::Record(*b"transfers index ");

/// An index key for looking up events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// An entry, by the hash of its header.
    Entry(Hash),
    /// The events that first recorded this author's entries or their headers.
    Author(PublicKey),
    /// The events that changed this customer's online balance.
    Customer(CustomerId),
    /// The operations that changed this customer's online balance, without a shop's many offline
    /// sales. Earlier releases did not index it, so read it through [`EventHistory::transfers`].
    Transfers(CustomerId),
    /// The reference of an operation.
    Operation([u8; 16]),
    /// The events that decrypted a payment to this device or changed its suspense account. Payments
    /// settled in a single event are indexed under the customer instead.
    Payee(PublicKey),
    /// An [`Event::record_id`].
    Record([u8; 16]),
    /// The events that a gateway copies into its customer database: opened holds, refunds and
    /// security state such as key revocations.
    Projected,
}

impl Topic {
    /// A 64-bit digest for indexes. Collisions are possible, so check each event found against the
    /// full topic.
    pub fn short(&self) -> u64 {
        let bytes: &[u8] = match self {
            Topic::Entry(id) => &id.0,
            Topic::Author(key) => &key.0,
            Topic::Customer(customer) => &customer.0,
            Topic::Operation(reference) | Topic::Record(reference) => reference,
            Topic::Projected => b"projects",
            // Inverted, to differ from the same key's `Author` topic.
            Topic::Payee(key) => return !Topic::Author(*key).short(),
            Topic::Transfers(customer) => return !Topic::Customer(*customer).short(),
        };
        bytes.as_chunks().0.iter().fold(0, |short, eight| short ^ u64::from_be_bytes(*eight))
    }
}

impl Event {
    /// Calls `tell` with each of the event's topics, possibly with duplicates.
    pub fn topics(&self, network: &NetworkId, mut tell: impl FnMut(Topic)) {
        match &self.change {
            Change::Paid { entry, header, .. } => {
                tell(Topic::Entry(*entry));
                tell(Topic::Author(header.header.author.key));
            }
            Change::HeaderReceived { header } | Change::EntryReceived { header, .. } => {
                tell(Topic::Entry(header.header.id(network)));
                tell(Topic::Author(header.header.author.key));
            }
            Change::ClearingGiven { record } | Change::ClearingTaken { record } => {
                if let Ok(it) = Signed::<Clearing>::decode(network, record) {
                    tell(Topic::Record(crate::record::clearing_id([it.bank, it.to], it.number)));
                    if matches!(self.change, Change::ClearingTaken { .. }) {
                        it.payments.iter().for_each(|cleared| tell(Topic::Entry(cleared.entry)));
                    }
                }
            }
            change if change.starts_transfer_index() => tell(TRANSFERS_INDEXED),
            change => change.entries().into_iter().flatten().for_each(|id| tell(Topic::Entry(id))),
        }
        if let Change::EntryOpened { opened, .. } = &self.change {
            tell(Topic::Payee(opened.payee().key));
        }
        if let Some(previous) = self.change.part().and_then(|it| it.previous) {
            tell(crate::sale::successors(&previous));
        }
        if let Some(refund) = AccountRefund::of(&self.change) {
            refund.shares.iter().for_each(|it| tell(account_refund::topic(&it.entry)));
        }
        if let Some(archived) = ArchivedGrants::of(&self.change) {
            let topics = archived.serials().map(|it| grants::topic(&archived.author, it));
            BTreeSet::from_iter(topics).into_iter().for_each(&mut tell);
        }
        if let Some(id) = self.record_id() {
            tell(Topic::Record(id));
            if let Some(pot) = self.change.pot() {
                tell(Topic::Customer(pot.account()));
            }
            if let Change::HoldOpened { hold, .. } = &self.change
                && let Some(number) = hold.terms.number()
            {
                tell(Topic::Record(crate::record::sheet_id(number)));
            }
            if self.change.is_projected() {
                tell(Topic::Projected);
            }
        }
        for transaction in &self.transactions {
            if let Key::Operation(reference) = transaction.key() {
                tell(Topic::Operation(reference));
            }
            for posting in transaction.postings() {
                match posting.account {
                    Account::Customer(customer) => {
                        tell(Topic::Customer(customer));
                        if let Key::Operation(_) = transaction.key() {
                            tell(Topic::Transfers(customer));
                        }
                    }
                    Account::Suspense(payee) => tell(Topic::Payee(payee.key)),
                    _ => {}
                }
            }
        }
    }

    /// Whether the event is about a topic.
    pub fn is_about(&self, network: &NetworkId, topic: &Topic) -> bool {
        let mut found = false;
        self.topics(network, |told| found |= told == *topic);
        found
    }
}

impl Change {
    /// The previously recorded entries that this change refers to.
    pub(crate) fn entries(&self) -> [Option<Hash>; 2] {
        match self {
            Change::ReceiptWaiting { entry, .. }
            | Change::ReceiptTaken { entry, .. }
            | Change::EntryOpened { entry, .. }
            | Change::Decided { entry, .. }
            | Change::ReturnDue { entry }
            | Change::RefundWaiting { entry, .. }
            | Change::PaidProvisionally { entry, .. } => [Some(*entry), None],
            Change::Refunded { original, .. } => [Some(*original), None],
            Change::TakenBack { entry, original } => [Some(*entry), *original],
            other => {
                let returned = || ReturnProgress::of(other).map(|it| it.entry);
                [UnpaidEntry::of(other).map(|it| it.entry).or_else(returned), None]
            }
        }
    }
}

/// Storage for events that the bank has evicted from memory.
pub trait Archive {
    /// At most `max` of the events about `topic` with a number below `before`, newest first.
    ///
    /// On an IO error, the implementation must record the failure, and its owner must discard the
    /// bank's outputs.
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event>;

    /// Returns up to `max` events about `topic` numbered above `after`, oldest first. They may
    /// overlap those still in memory. The default reads the whole topic, so large archives should
    /// override it.
    fn since(&self, topic: &Topic, after: u64, max: usize) -> Vec<Event> {
        let all = self.about(topic, u64::MAX, usize::MAX);
        all.into_iter().rev().filter(|event| event.number > after).take(max).collect()
    }

    /// Returns the lowest offline limit that the bank has declined for a device
    /// ([`crate::rules::renewal::RenewalSettings`]), or zero if none.
    fn refused(&self, author: &PublicKey) -> Amount {
        let _ = author;
        Amount::ZERO
    }
}

/// The queryable event history: recent pages in memory and an optional archive. Cheap to clone.
#[derive(Clone, Default)]
pub struct EventHistory {
    /// The pages in memory, oldest first. New events go into the last page.
    pages: Vec<Arc<Page>>,
    /// The number of the last event added. While a bank replays events, the archive may already
    /// hold later ones.
    last: u64,
    archive: Option<Arc<dyn Archive + Send + Sync>>,
}

impl fmt::Debug for EventHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Past").field("pages", &self.pages.len()).finish_non_exhaustive()
    }
}

impl EventHistory {
    /// Creates a history backed by `archive`.
    pub fn new(archive: Arc<dyn Archive + Send + Sync>) -> Self {
        Self { pages: Vec::new(), last: 0, archive: Some(archive) }
    }

    /// See [`Archive::refused`].
    pub(crate) fn refused(&self, author: &PublicKey) -> Amount {
        self.archive.as_ref().map_or(Amount::ZERO, |archive| archive.refused(author))
    }

    /// Limits the history to events up to number `last`.
    pub(crate) fn until(mut self, last: u64) -> Self {
        self.last = last;
        self
    }

    /// Adds the next event, and returns its encoding.
    pub fn add(&mut self, network: &NetworkId, event: &Event) -> &[u8] {
        self.last = event.number;
        if self.pages.is_empty() {
            self.pages.push(Arc::default());
        }
        let Some(page) = self.pages.last_mut().map(Arc::make_mut) else { return &[] };
        let number = event.number;
        event.topics(network, |topic| {
            page.mentions.insert(topic.short(), number);
        });
        page.add(event)
    }

    /// The number of events in the current page.
    pub fn fresh(&self) -> usize {
        self.pages.last().map_or(0, |page| page.len())
    }

    /// Starts a new page and returns the finished one for archiving.
    pub(crate) fn turn(&mut self) -> Option<Arc<Page>> {
        let full = self.pages.last().filter(|page| !page.is_empty()).map(Arc::clone);
        self.pages.extend(full.as_ref().map(|_| Arc::default()));
        full
    }

    /// Drops the pages up to event `last`: they can be read from the archive.
    pub(crate) fn evict_pages(&mut self, last: u64) {
        self.pages.retain(|page| page.is_empty() || page.last() > last);
    }

    /// At most `max` of the events about `topic` with a number below `before`, newest first.
    pub fn about(&self, network: &NetworkId, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        let mut found = self.in_memory_about(network, topic, before, max);
        if let Some(archive) = self.archive.as_ref().filter(|_| found.len() < max) {
            let before = before.min(self.first_in_memory()).min(self.last + 1);
            found.extend(archive.about(topic, before, max - found.len()));
        }
        found
    }

    /// Like [`EventHistory::about`], but searches only the pages in memory.
    fn in_memory_about(
        &self,
        network: &NetworkId,
        topic: &Topic,
        before: u64,
        max: usize,
    ) -> Vec<Event> {
        let (short, before) = (topic.short(), before.min(self.last + 1));
        let pages = self.pages.iter().rev();
        let events = pages.flat_map(|page| {
            let numbers = page.mentions.of(short, before).into_iter();
            numbers.filter_map(|number| page.event(number))
        });
        events.filter(|event| event.is_about(network, topic)).take(max).collect()
    }

    /// The number of the oldest event in memory, or of the next event if there is none.
    fn first_in_memory(&self) -> u64 {
        let first = self.pages.iter().find(|page| !page.is_empty()).map(|page| page.first);
        first.unwrap_or(self.last + 1)
    }

    /// Reconstructs an entry's state from its events.
    pub fn entry(&self, network: &NetworkId, id: &Hash) -> Option<EntryState> {
        follow(None, network, id, &self.events_of_entry(network, id))
    }

    /// An entry's events, newest first.
    pub(crate) fn events_of_entry(&self, network: &NetworkId, id: &Hash) -> Vec<Event> {
        let mut events = self.in_memory_about(network, &Topic::Entry(*id), u64::MAX, usize::MAX);
        events.append(&mut self.archived_before(network, id, &events));
        events
    }

    /// The archived events of an entry whose events in memory are `kept`.
    fn archived_before(&self, network: &NetworkId, id: &Hash, kept: &[Event]) -> Vec<Event> {
        // If the entry's first event is in memory, so are all its others.
        let is_whole = kept.iter().any(|it| EntryState::after(None, network, id, it).is_some());
        let archive = self.archive.as_ref().filter(|_| !is_whole);
        let until = self.first_in_memory();
        archive.map_or_else(Vec::new, |it| it.about(&Topic::Entry(*id), until, usize::MAX))
    }

    /// Reconstructs an entry's state from archived events only.
    pub(crate) fn archived(&self, network: &NetworkId, id: &Hash) -> ArchivedEntry {
        let kept = self.in_memory_about(network, &Topic::Entry(*id), u64::MAX, usize::MAX);
        let entry = follow(None, network, id, &self.archived_before(network, id, &kept));
        ArchivedEntry { entry, until: self.first_in_memory() }
    }

    /// Brings an archived entry state up to date with the events in memory.
    pub(crate) fn entry_after(
        &self,
        archived: &ArchivedEntry,
        network: &NetworkId,
        id: &Hash,
    ) -> Option<EntryState> {
        let kept = self.in_memory_about(network, &Topic::Entry(*id), u64::MAX, usize::MAX);
        let kept: Vec<Event> =
            kept.into_iter().filter(|event| event.number >= archived.until).collect();
        follow(archived.entry.clone(), network, id, &kept)
    }

    /// Whether all events after `archived` are still in memory.
    fn continues_from(&self, archived: &ArchivedEntry) -> bool {
        (self.first_in_memory()..=self.last + 1).contains(&archived.until)
    }

    /// Reconstructs all of an author's entries from the event history.
    pub(crate) fn entries_of(
        &self,
        network: &NetworkId,
        author: &PublicKey,
    ) -> BTreeMap<Hash, EntryState> {
        let about = self.about(network, &Topic::Author(*author), u64::MAX, usize::MAX);
        let mut entries = BTreeMap::new();
        for event in about {
            event.topics(network, |topic| {
                if let Topic::Entry(id) = topic
                    && !entries.contains_key(&id)
                {
                    entries.extend(self.entry(network, &id).map(|entry| (id, entry)));
                }
            });
        }
        entries
    }

    /// The event after which every operation is indexed under [`Topic::Transfers`], if there is one.
    pub(crate) fn transfers_indexed(&self, network: &NetworkId) -> Option<Event> {
        self.about(network, &TRANSFERS_INDEXED, u64::MAX, usize::MAX).pop()
    }

    /// The transaction that was posted under the reference of an operation.
    pub fn operation(&self, network: &NetworkId, reference: [u8; 16]) -> Option<Transaction> {
        let about = self.about(network, &Topic::Operation(reference), u64::MAX, 1);
        let mut posted = about.iter().flat_map(|event| &event.transactions);
        posted.find(|transaction| transaction.key() == Key::Operation(reference)).cloned()
    }
}

/// Cache of entries reloaded since the last event. It is a binary trie on the id, so even crafted
/// ids cannot make it deeper than 256 levels.
#[derive(Clone, Debug, Default)]
pub(crate) struct EntryCache(OnceCell<Box<EntryCacheNode>>);

#[derive(Clone, Debug)]
struct EntryCacheNode {
    id: Hash,
    entry: Option<EntryState>,
    next: [EntryCache; 2],
}

impl EntryCache {
    pub(crate) fn get_or_read(
        &self,
        id: &Hash,
        read: impl Fn() -> Option<EntryState>,
    ) -> Option<&EntryState> {
        let mut bits = id.0.iter().flat_map(|byte| (0..8).map(move |bit| byte >> bit & 1 == 1));
        let mut place = self;
        loop {
            let first =
                || Box::new(EntryCacheNode { id: *id, entry: read(), next: Default::default() });
            let held = place.0.get_or_init(first);
            if held.id == *id {
                return held.entry.as_ref();
            }
            place = &held.next[usize::from(bits.next().unwrap_or_default())];
        }
    }
}

/// An entry's state as of a point in the archive. Any instance of this bank that has the later
/// events can bring it up to date.
#[derive(Clone, Debug)]
pub(crate) struct ArchivedEntry {
    entry: Option<EntryState>,
    /// The number of the first event not included.
    until: u64,
}

/// Applies `events`, given newest first, to an entry's state.
fn follow(
    held: Option<EntryState>,
    network: &NetworkId,
    id: &Hash,
    events: &[Event],
) -> Option<EntryState> {
    events.iter().rev().fold(held, |held, event| EntryState::after(held, network, id, event))
}

/// Reconstructs the state of every entry in `events`, for external checkers.
pub fn entries<'a>(
    network: &NetworkId,
    events: impl IntoIterator<Item = &'a Event>,
) -> BTreeMap<Hash, EntryState> {
    let mut entries: BTreeMap<Hash, EntryState> = BTreeMap::new();
    for event in events {
        let mut about = BTreeSet::new();
        event.topics(network, |topic| {
            if let Topic::Entry(id) = topic {
                about.insert(id);
            }
        });
        for id in about {
            let held = entries.remove(&id);
            entries.extend(EntryState::after(held, network, &id, event).map(|entry| (id, entry)));
        }
    }
    entries
}

impl Bank {
    /// The event history.
    pub fn past(&self) -> &EventHistory {
        &self.past
    }

    /// Returns the page of events since the last call, for the caller to archive. `None` if there
    /// are no new events.
    pub fn turn_page(&mut self) -> Option<Arc<Page>> {
        self.past.turn()
    }

    /// Evicts archived events up to `last`, which must be the last event of a page.
    pub fn let_go(&mut self, last: u64) {
        self.past.evict_pages(last);
    }

    /// Moves reloaded entries into the state until the call ends, so that events can update them.
    pub(crate) fn load_cached(&mut self, read: EntryCache) {
        let Some(read) = read.0.into_inner() else { return };
        let EntryCacheNode { id, entry, next } = *read;
        if let Some(entry) = entry {
            self.state.entries.insert(id, entry);
            self.state.evictable.push(id);
        }
        next.into_iter().for_each(|next| self.load_cached(next));
    }

    /// Loads an entry into the state until the call ends, if it exists.
    fn load_entry(&mut self, id: &Hash) {
        if !self.state.entries.contains_key(id) {
            let archived = self.past.archived(&self.network.id(), id);
            self.load_archived(id, &archived);
        }
    }

    /// Like [`Bank::load_entry`], but reuses an earlier archive lookup. Does nothing if that is stale.
    pub(crate) fn load_archived(&mut self, id: &Hash, archived: &ArchivedEntry) {
        if !self.state.entries.contains_key(id)
            && self.past.continues_from(archived)
            && let Some(entry) = self.past.entry_after(archived, &self.network.id(), id)
        {
            self.state.entries.insert(*id, entry);
            self.state.evictable.push(*id);
        }
    }

    /// Loads all of an author's entries and pins them in memory. Returns the earlier index, unless
    /// they were pinned already.
    pub(crate) fn load_author(&mut self, key: &PublicKey) -> Option<EntryIndex> {
        let before = self.state.authors.get(key).filter(|author| !author.whole)?.index.clone();
        let entries = self.past.entries_of(&self.network.id(), key);
        self.state.pin_author(key, entries);
        Some(before)
    }

    /// Loads the entries needed to apply `change`.
    pub(crate) fn load_for(&mut self, change: &Change) {
        if let Change::Contradicted { author, .. } = change {
            self.load_author(author);
        }
        if let Change::ClaimsEnded { author, .. } = change {
            let waiting = self.state.authors.get(author).map(|author| author.waiting.clone());
            waiting.iter().flatten().for_each(|id| self.load_entry(id));
        }
        change.entries().into_iter().flatten().for_each(|id| self.load_entry(&id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use core::cell::Cell;

    #[test]
    fn entry_cache_loads_each_id_only_once() {
        let (read_back, reads) = (EntryCache::default(), Cell::new(0));
        let read = || {
            reads.set(reads.get() + 1);
            None
        };
        // Adversarial ids with long common prefixes, plus many random ones.
        let alike = (0..256).map(|bit: usize| {
            let mut id = Hash([0; 32]);
            id.0[bit / 8] = 1 << (bit % 8);
            id
        });
        let many = (0..100_000_u32).map(|it| Hash(*blake3::hash(&it.to_be_bytes()).as_bytes()));
        let ids: Vec<Hash> = alike.chain([Hash([0; 32])]).chain(many).collect();
        for id in ids.iter().chain(&ids) {
            assert!(read_back.get_or_read(id, read).is_none());
        }
        assert_eq!(reads.get(), ids.len());
    }
}
