//! Ledger replica: one node's copy of bank records, double-spend proofs and the log entries of
//! authors that have a valid grant.
//!
//! The *core* is the state on which replicas converge. It holds all bank-signed records, whether
//! each author is a proven double spender, and the entries that those records allow
//! ([`author::Author::admits`]). Its contents do not depend on arrival order, so replicas with the
//! same items have the same core and digest. The *cache* (receipts, entries of proven double
//! spenders, entries that conflict with the bank's settlement outcomes or have outlived their
//! grant) is replicated best effort and excluded from digests.
//!
//! Merging applies all items of another replica, records before entries, and is always idempotent.
//! It is also commutative and associative unless one record withdraws an entry that a later record
//! readmits, which honest banks never do. In that case the pruned entry is fetched again from any
//! peer that holds it, and replicas still converge
//! (docs/decisions/0003-merge-replicas-as-a-join.md).
//!
//! The caller stores the items. The replica emits [`Change`]s to write or delete them, keeps a
//! small in-memory index record per author, and loads authors on demand from the item store, a
//! [`Shelf`] (`slot.rs`). Per-author snapshots let a node restart without reading their items
//! (`summary.rs`).

pub mod accumulator;
mod alerts;
pub mod author;
pub mod bank;
mod cache;
mod elements;
pub mod key;
mod late;
mod members;
mod outside;
pub mod range;
mod receipt;
mod refresh;
mod slot;
mod slots;
mod summary;

use crate::id::{AuthorId, BankNumber, Hash, NetworkId};
use crate::record::bulletin::Bulletin;
use crate::record::certificate::Certificate;
use crate::record::entry::{Entry, SignedHeader};
use crate::record::item::{Item, Subject};
use crate::record::network::Network;
use crate::record::proof::{Claim, Proof};
use crate::record::{BankRecord, Record, Signed, Verified};
use crate::sorted::{SortedMap, SortedSet};
use crate::trust::{Trust, VerifiedItem};
use accumulator::Accumulator;
use alerts::Alerts;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use author::Author;
use bank::Fault;
use core::cell::RefCell;
use elements::{DomainSeparators, Evidence};
pub use key::Key;
use range::Range;
use slots::Slots;

/// Read access to the item store, in which the caller persists a replica's [`Change`]s.
pub trait Shelf {
    /// Returns the encoded item stored under `key`, if any.
    fn item(&self, key: &Key) -> Option<Vec<u8>>;

    /// Returns all encoded items about `author`, in any order. Receipts may be omitted.
    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>>;

    /// Whether [`Shelf::archive_page`] works. If not, a wallet keeps all its sales in memory.
    fn has_archive(&self) -> bool {
        false
    }

    /// Returns a page of a wallet's archive: the latest state row with this key, durable or not.
    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        let _ = key;
        None
    }
}

/// An in-memory item store.
impl Shelf for BTreeMap<Key, Vec<u8>> {
    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        self.get(key).cloned()
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        let about = |key: &Key| key.subject() == Subject::Author(*author);
        self.iter().filter(|(key, _)| about(key)).map(|(_, bytes)| bytes.clone()).collect()
    }
}

/// The result of applying an item to a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The item is new, and was added to the state that all replicas share (the core). Forward it
    /// to peers.
    Stored,
    /// The item is new, and was added to the best-effort cache. Forward it to peers at a lower
    /// priority than `Stored` items.
    Cached,
    /// The item is a duplicate, or is superseded by a stored record.
    Known,
    /// Not stored: the bank has already settled or rejected the entry, so it needs no relaying.
    Decided,
    /// Not stored: the replica lacks a valid grant for the item's author, or the grant that the
    /// entry uses. Fetch the grant, then apply the item again.
    MissingGrant,
    /// Not stored: the entry is too far ahead of the last one that the bank has processed, or the
    /// cache for its author is full.
    BeyondWindow,
    /// Not stored: the entry exceeds its grant's spending limit, or precedes the first sequence
    /// number that may use the grant.
    Refused,
}

impl Status {
    /// Returns whether the item was newly stored or cached.
    pub fn is_new(self) -> bool {
        matches!(self, Status::Stored | Status::Cached)
    }
}

/// A write that the caller must apply to the item store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Stores an item, replacing any item under the same key.
    Put {
        /// The item's storage key.
        key: Key,
        /// The encoded item.
        bytes: Vec<u8>,
    },
    /// Deletes an item.
    Delete {
        /// The item's storage key.
        key: Key,
    },
}

/// The status and side effects of [`Replica::apply`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Applied {
    /// Whether the item was stored, or why not.
    pub status: Status,
    /// Writes to apply to the item store, in order.
    pub changes: Vec<Change>,
    /// The author that this item proved to be a double spender, if the replica had no proof yet.
    pub proven: Option<AuthorId>,
    /// Set if the item conflicts with another record signed by the same bank.
    pub fault: Option<Fault>,
}

impl Applied {
    fn only(status: Status) -> Self {
        Self { status, changes: Vec::new(), proven: None, fault: None }
    }
}

/// Counts of evictions caused by a replica's capacity limits, since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Overflows {
    /// Number of authors evicted from a replica that stores only some authors, because its cache of
    /// the others reached [`crate::limits::OUTSIDE_AUTHORS_MAX`].
    pub outside_authors: u64,
    /// Receipts dropped at [`crate::limits::CACHE_RECEIPTS_PER_SIGNER_MAX`].
    pub receipts: u64,
}

/// One node's copy of the ledger.
///
/// A replica performs no IO. It indexes items, while the caller stores their bytes and provides
/// read access through a [`Shelf`]. To process an incoming item:
///
/// 1. Decode it with [`Item::decode`].
/// 2. Verify it with [`Trust::verify`], using [`Replica::trust`].
/// 3. Pass it to [`Replica::apply`].
/// 4. Persist [`Applied::changes`], and forward the item to peers if [`Status::is_new`].
///
/// See the [module documentation](self) for what a replica retains, and [`crate::sync::Session`]
/// for reconciling two replicas.
#[derive(Clone, Debug)]
pub struct Replica {
    trust: Trust,
    bulletins: SortedMap<BankNumber, Verified<Signed<Bulletin>>>,
    /// The range of author-id hashes that this replica is responsible for. Other authors are only
    /// cached.
    scope: Range,
    /// Eviction queue, oldest first, of the authors that are only cached because they are outside
    /// `scope`.
    outside: VecDeque<AuthorId>,
    /// Number of cached authors outside `scope` that are exempt from eviction, such as frozen ones.
    /// They are not in the `outside` queue.
    outside_stay: usize,
    /// Whether stored items are being reloaded, which suspends eviction.
    is_loading: bool,
    /// Authors that are never evicted, even if their ids hash outside `scope`.
    kept: BTreeSet<AuthorId>,
    slots: Slots,
    /// Authors currently loaded in memory, in load order.
    loaded: RefCell<VecDeque<AuthorId>>,
    /// Freeze and double-spend status of each author that has either.
    evidence: SortedMap<AuthorId, Evidence>,
    alerts: Alerts,
    overflows: Overflows,
    /// Per author, the ids of the log entries in the best-effort cache.
    cached: SortedMap<AuthorId, Vec<Hash>>,
    receipts: SortedMap<AuthorId, VecDeque<Hash>>,
    /// The number of ids in `cached` and `receipts`.
    cached_len: usize,
    /// The ids of expired receipts, each with the time (by the bank's clock) until which the
    /// replica refuses it.
    tombstones: SortedMap<Hash, u32>,
    /// The authors with a grant that will expire, by bank and by the time of the first.
    lapses: SortedSet<(BankNumber, u32, AuthorId)>,
    /// Whether expired grants are removed in batches.
    lapses_in_pages: bool,
    /// XOR of the state hashes of all authors that have a spending grant or an unsettled entry.
    members: Hash,
    bank_elements: SortedMap<BankNumber, Hash>,
    core: Accumulator,
    head: Accumulator,
    core_len: usize,
    entries_len: usize,
    marks: DomainSeparators,
    /// Authors whose restart snapshot has changed since [`Replica::take_summaries`] last returned
    /// it.
    changed: SortedSet<AuthorId>,
}

impl Replica {
    /// Creates an empty full replica, which stores the records of every author.
    pub fn new(network: Network) -> Self {
        Self::scoped(network, Range::ALL, BTreeSet::new())
    }

    /// Creates an empty partial replica for a device with little storage.
    ///
    /// It stores the records of the authors whose ids hash into `scope` or that are in `kept`, all
    /// bank certificates and status bulletins, and all freezes and double-spend proofs. It also
    /// caches a bounded number of other authors.
    pub fn scoped(network: Network, scope: Range, kept: BTreeSet<AuthorId>) -> Self {
        Self {
            scope,
            outside: VecDeque::new(),
            outside_stay: 0,
            is_loading: false,
            kept,
            marks: DomainSeparators::new(&network.id()),
            slots: Slots::new(&network.id()),
            trust: Trust::new(network),
            bulletins: SortedMap::new(),
            loaded: RefCell::default(),
            evidence: SortedMap::new(),
            alerts: Alerts::default(),
            overflows: Overflows::default(),
            cached: SortedMap::new(),
            receipts: SortedMap::new(),
            cached_len: 0,
            tombstones: SortedMap::new(),
            lapses: SortedSet::new(),
            lapses_in_pages: false,
            members: Hash([0; 32]),
            bank_elements: SortedMap::new(),
            core: Accumulator::default(),
            head: Accumulator::default(),
            core_len: 0,
            entries_len: 0,
            changed: SortedSet::new(),
        }
    }

    /// Returns the banks' root keys and certificates, with which incoming items are verified.
    pub fn trust(&self) -> &Trust {
        &self.trust
    }

    /// Returns the network id.
    pub fn network(&self) -> NetworkId {
        self.trust.network().id()
    }

    /// Returns all known authors, ordered by the [hash of their id](range::Positions).
    pub fn authors(&self) -> impl ExactSizeIterator<Item = &AuthorId> {
        self.slots.authors()
    }

    /// Returns whether the replica holds any state for `author`.
    pub fn knows(&self, author: &AuthorId) -> bool {
        self.slots.get(author).is_some()
    }

    /// Returns whether `author` has a grant that is neither expired nor revoked.
    pub fn is_certified(&self, author: &AuthorId) -> bool {
        self.slots.get(author).is_some_and(|slot| slot.element.is_some())
    }

    /// Returns the newest stored bulletin (periodic signed status) of `bank`.
    pub fn bulletin(&self, bank: BankNumber) -> Option<&Verified<Signed<Bulletin>>> {
        self.bulletins.get(&bank)
    }

    /// Returns the latest time that `bank` has signed in a status bulletin, in Unix seconds.
    /// Returns 0 if there is no bulletin, or a later certificate has revoked it.
    pub fn bank_time(&self, bank: BankNumber) -> u32 {
        let bulletin = self.bulletins.get(&bank).filter(|held| is_honoured(&self.trust, held));
        bulletin.map_or(0, |bulletin| bulletin.time)
    }

    /// Returns the key and id of everything in the best-effort cache: log entries first, then
    /// receipts.
    pub fn cached(&self) -> impl Iterator<Item = (Key, Hash)> {
        let entries = self
            .cached
            .iter()
            .flat_map(|(author, ids)| ids.iter().map(move |id| (Key::Entry(*author, *id), *id)));
        entries.chain(self.receipts().map(|(signer, id)| (Key::Receipt(*signer, *id), *id)))
    }

    /// Returns the number of log entries and receipts in the best-effort cache.
    pub fn cached_len(&self) -> usize {
        self.cached_len
    }

    /// Returns the eviction counters.
    pub fn overflows(&self) -> Overflows {
        self.overflows
    }

    /// Returns whether `key` identifies a cached entry or receipt.
    pub fn is_cached(&self, key: &Key) -> bool {
        match key {
            Key::Entry(author, id) => self.cached.get(author).is_some_and(|held| held.contains(id)),
            Key::Receipt(signer, id) => {
                self.receipts.get(signer).is_some_and(|held| held.contains(id))
            }
            _ => false,
        }
    }

    /// Merges a verified item into the replica.
    ///
    /// `shelf` must reflect all changes returned so far, so the caller must apply
    /// [`Applied::changes`] to it before the next call.
    pub fn apply(&mut self, item: VerifiedItem, shelf: &dyn Shelf) -> Applied {
        match item {
            VerifiedItem::Certificate(record) => self.apply_certificate(record, shelf),
            VerifiedItem::Bulletin(record) => self.apply_bulletin(record, shelf),
            VerifiedItem::Grant(record) => {
                let (author, item) = (record.author, Item::Grant((*record).clone()));
                if record.is_private() || record.claim_until < self.bank_time(author.bank) {
                    return Applied::only(Status::Known);
                }
                let changes = self.make_room_outside(author, shelf);
                let known = self.author_or_new(author, shelf);
                let outcome = known.map(|(known, _)| known.insert_grant(record));
                let mut applied = self.finish_insert(author, item, outcome, shelf);
                applied.changes.splice(0..0, changes);
                applied
            }
            VerifiedItem::Checkpoint(record) => {
                let (author, item) = (record.author, Item::Checkpoint((*record).clone()));
                let known = self.certified_mut(&author, shelf);
                let outcome = known.map(|known| known.insert_checkpoint(record));
                self.finish_insert(author, item, outcome, shelf)
            }
            VerifiedItem::Freeze(record) => {
                let (author, item) = (record.author, Item::Freeze((*record).clone()));
                // Ignore a freeze signed by a revoked key, which could otherwise replace the bank's
                // genuine freeze.
                if self.is_certified(&author) && !is_honoured(&self.trust, &record) {
                    return Applied::only(Status::Known);
                }
                let known = self.certified_mut(&author, shelf);
                let outcome = known.map(|known| known.insert_freeze(record));
                self.finish_insert(author, item, outcome, shelf)
            }
            VerifiedItem::Proof(proof) => self.apply_proof(proof, shelf),
            VerifiedItem::Entry(entry) => self.apply_entry(entry, shelf),
            VerifiedItem::Receipt(receipt) => self.apply_receipt(receipt),
        }
    }

    fn certified_mut(&mut self, author: &AuthorId, shelf: &dyn Shelf) -> Option<&mut Author> {
        if !self.is_certified(author) {
            return None;
        }
        self.author_mut(author, shelf).map(|(known, _)| known)
    }

    fn apply_certificate(
        &mut self,
        record: Verified<Signed<Certificate>>,
        shelf: &dyn Shelf,
    ) -> Applied {
        let (bank, number, id) = (record.bank, record.number, record.id());
        let bounds = !record.honours.is_empty();
        let (trust, bank_time) = (self.trust.clone(), self.bank_time(bank));
        let item = Item::Certificate((*record).clone());
        let held = self.trust.of(bank).find(|held| held.number == number).map(|held| held.id());
        let is_retirement = record.is_retired() || self.trust.key(bank, number).is_none();
        let fault =
            held.filter(|held| *held != id && !is_retirement).map(|held| Fault::new(&item, held));
        let numbers: Vec<u16> = self.trust.of(bank).map(|held| held.number).collect();
        if !self.trust.insert(record) {
            return Applied { fault, ..Applied::only(Status::Known) };
        }
        let mut changes = put(&item);
        let gone = numbers.into_iter().filter(|number| !self.trust.holds(bank, *number));
        changes.extend(gone.map(|number| Change::Delete { key: Key::Certificate(bank, number) }));
        let displaced = held.is_some() || changes.len() > 1;
        if displaced {
            changes.extend(self.drop_unverifiable(bank));
        }
        // A certificate that revokes earlier keys, or that evicts another certificate, can change
        // which records are valid for every author of the bank. Any other certificate affects no
        // author.
        if displaced || bounds {
            changes.extend(self.refresh_bank(bank, displaced, (&trust, bank_time), shelf));
        }
        self.reindex_bank(bank);
        Applied { status: Status::Stored, changes, proven: None, fault }
    }

    fn apply_bulletin(&mut self, record: Verified<Signed<Bulletin>>, shelf: &dyn Shelf) -> Applied {
        let bank = record.bank;
        let item = Item::Bulletin((*record).clone());
        let rank = |held: &Signed<Bulletin>| (held.certificate, held.epoch, held.id());
        let held = self.bulletins.get(&bank);
        let fault = held
            .filter(|held| {
                (held.certificate, held.epoch) == (record.certificate, record.epoch)
                    && held.id() != record.id()
            })
            .map(|held| Fault::new(&item, held.id()));
        if held.is_some_and(|held| rank(held) >= rank(&record)) {
            return Applied { fault, ..Applied::only(Status::Known) };
        }
        self.bulletins.insert(bank, record);
        let mut changes = put(&item);
        changes.extend(self.lapse_page(shelf));
        self.reindex_bank(bank);
        Applied { status: Status::Stored, changes, proven: None, fault }
    }

    fn apply_proof(&mut self, proof: Verified<Proof>, shelf: &dyn Shelf) -> Applied {
        let author = proof.author();
        let item = Item::Proof((*proof).clone());
        let Some(known) = self.certified_mut(&author, shelf) else {
            return Applied::only(Status::MissingGrant);
        };
        if known.proof.is_some() {
            return Applied::only(Status::Known);
        }
        known.proof = Some(proof);
        let mut changes = put(&item);
        changes.extend(self.refresh_author(author, shelf));
        Applied { status: Status::Stored, changes, proven: Some(author), fault: None }
    }

    fn apply_entry(&mut self, entry: Verified<Entry>, shelf: &dyn Shelf) -> Applied {
        let author = entry.header().author;
        let claim = entry.claim();
        let network = self.network();
        let bank_time = self.bank_time(author.bank);
        let certified = self.is_certified(&author);
        let may_be_late = self.may_be_late(&entry);
        let Some(known) = self.author(&author, shelf) else {
            return Applied::only(Status::MissingGrant);
        };
        if known.holds(&claim) {
            return Applied::only(Status::Known);
        }
        // Check every verified entry for a double spend, even one that will not be stored. A
        // resulting proof is applied as a separate record.
        let contradicted = known.contradicted_by(&claim).filter(|_| certified);
        let contradicted = contradicted.filter(|_| known.proof.is_none()).map(|held| held.id);
        let proof = contradicted
            .and_then(|id| self.stored_header(&author, &id, shelf))
            .and_then(|held| Proof::new(&network, &held, &entry.verified_header()));
        let proven = proof.is_some().then_some(author);
        let mut changes =
            proof.map_or_else(Vec::new, |proof| self.apply_proof(proof, shelf).changes);
        let Some((known, trust)) = self.author_mut(&author, shelf) else {
            return Applied::only(Status::MissingGrant);
        };
        let status = match may_be_late || !known.lacks_grant(&claim) {
            true => known.insert_entry(trust, bank_time, claim),
            false => Status::MissingGrant,
        };
        if status.is_new() {
            let gone = known.evict_excess(trust);
            changes.extend(put(&Item::Entry(entry.into_inner())));
            changes.extend(gone.map(|id| Change::Delete { key: Key::entry(author, id) }));
            self.reindex_author(author);
        }
        Applied { status, changes, proven, fault: None }
    }

    /// Builds a double-spend proof if `header` contradicts a stored entry and its author has no
    /// proof yet. The proof is not applied.
    pub fn proof_by(
        &self,
        header: &Verified<SignedHeader>,
        shelf: &dyn Shelf,
    ) -> Option<Verified<Proof>> {
        let (author, network) = (header.header.author, self.network());
        let claim = Claim::of(&header.header, header.header.id(&network));
        let known = self.author(&author, shelf).filter(|known| known.proof.is_none())?;
        let held = known.contradicted_by(&claim)?.id;
        Proof::new(&network, &self.stored_header(&author, &held, shelf)?, header)
    }

    /// Loads and verifies the header of a stored entry.
    fn stored_header(
        &self,
        author: &AuthorId,
        id: &Hash,
        shelf: &dyn Shelf,
    ) -> Option<Verified<SignedHeader>> {
        let bytes = shelf.item(&Key::entry(*author, *id))?;
        match Item::decode(&self.network(), &bytes) {
            Ok(Item::Entry(entry)) if entry.id() == *id => {
                entry.signed_header().verify(&self.network()).ok()
            }
            _ => None,
        }
    }

    /// Builds the result of inserting a grant or other record about an author. If the record is
    /// new, also rechecks which of the author's entries to keep. `outcome` is `None` if the author
    /// has no valid grant.
    fn finish_insert(
        &mut self,
        author: AuthorId,
        item: Item,
        outcome: Option<author::InsertOutcome>,
        shelf: &dyn Shelf,
    ) -> Applied {
        let Some(outcome) = outcome else { return Applied::only(Status::MissingGrant) };
        let fault = outcome.contradicts.map(|held| Fault::new(&item, held));
        if !outcome.changed {
            return Applied { fault, ..Applied::only(Status::Known) };
        }
        let mut changes = put(&item);
        let dropped = outcome.dropped_grant;
        changes.extend(dropped.map(|serial| Change::Delete { key: Key::grant(author, serial) }));
        changes.extend(self.refresh_author(author, shelf));
        let status = if self.is_outside(&author) { Status::Cached } else { Status::Stored };
        Applied { status, changes, proven: None, fault }
    }
}

fn put(item: &Item) -> Vec<Change> {
    alloc::vec![Change::Put { key: Key::of(item), bytes: item.encode() }]
}

fn bank_range(bank: BankNumber) -> core::ops::RangeInclusive<AuthorId> {
    use crate::id::PublicKey;
    AuthorId { bank, key: PublicKey([0; 32]) }..=AuthorId { bank, key: PublicKey([0xff; 32]) }
}

/// Returns whether a bank-signed record is still valid, meaning that no later certificate has
/// revoked it.
pub(crate) fn is_honoured<T: BankRecord + Record>(
    trust: &Trust,
    record: &Verified<Signed<T>>,
) -> bool {
    trust.honours(&***record)
}
