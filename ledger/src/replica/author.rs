//! Per-author replica state: bank records, entries and any double-spend proof.

use super::cache::is_undecided_claim;
use super::elements::{DomainSeparators, Evidence};
use super::{Change, Key, Status, is_honoured};
use crate::id::{AuthorId, Hash, Serial};
use crate::limits::{CARRY_WINDOW, GRANTS_HELD_MAX};
use crate::record::checkpoint::Checkpoint;
use crate::record::entry::{Class, Entry};
use crate::record::freeze::Freeze;
use crate::record::grant::Grant;
use crate::record::item::{Item, Subject};
use crate::record::proof::{Claim, Proof};
use crate::record::{BankRecord, Signed, Verified};
use crate::sign::Verifier;
use crate::sort::OrderBy;
use crate::sorted::SortedMap;
use crate::trust::Trust;
use alloc::vec::Vec;

/// A replica's state for one author: its grants, latest settlement outcomes (checkpoint), freeze,
/// double-spend proof and log entries.
#[derive(Clone, Debug, Default)]
pub struct Author {
    /// Whether this author's entries are only cached, because the replica stores only some authors
    /// and this is not one of them.
    outside: bool,
    pub(super) grants: SortedMap<Serial, Verified<Signed<Grant>>>,
    pub(super) checkpoint: Option<Verified<Signed<Checkpoint>>>,
    pub(super) freeze: Option<Verified<Signed<Freeze>>>,
    pub(super) proof: Option<Verified<Proof>>,
    pub(super) entries: SortedMap<(Class, u32, Hash), Claim>,
    pub(super) cached: SortedMap<Hash, Claim>,
}

/// The reason why an entry is excluded from the state that all replicas share (the core).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The replica has no unexpired, unrevoked grant with the serial number that the entry uses.
    MissingGrant,
    /// The entry exceeds its grant's spending limit, or precedes the first sequence number that may
    /// use the grant.
    Grant,
    /// The entry is too far ahead of the last one that the bank has processed: its sequence number
    /// is above [`Author::carry_to`].
    BeyondWindow,
    /// The bank has already settled or rejected the entry.
    Decided,
    /// The bank has processed this sequence number, but apparently for a different entry. The entry
    /// is cached as double-spend evidence for the bank. A debt is cached too, until it has ended.
    Disputed,
    /// This replica stores only some authors, and the entry's author is not one of them.
    OutOfScope,
    /// The author is a proven double spender.
    Proven,
}

impl From<Refusal> for Status {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::MissingGrant => Status::MissingGrant,
            Refusal::Grant => Status::Refused,
            Refusal::BeyondWindow => Status::BeyondWindow,
            Refusal::Decided => Status::Decided,
            Refusal::Disputed | Refusal::Proven | Refusal::OutOfScope => Status::Cached,
        }
    }
}

/// The result of inserting a bank record.
pub(super) struct InsertOutcome {
    /// Whether the record was newly stored.
    pub(super) changed: bool,
    /// The id of a stored record with the same identity and version but different content.
    pub(super) contradicts: Option<Hash>,
    /// The grant evicted to make room, if any.
    pub(super) dropped_grant: Option<Serial>,
}

impl Author {
    /// Creates an empty state for an author. `outside` is true if the replica only caches this
    /// author, instead of storing it in full.
    pub(super) fn new(outside: bool) -> Self {
        Self { outside, ..Self::default() }
    }

    /// Rebuilds an author's state from its stored items, in any order. `trust` and `bank_time` must
    /// be those under which the items were stored.
    ///
    /// Entries that the author's grants or settlement outcomes rule out are skipped. So are
    /// undecodable items, since the store reports corruption itself.
    pub(super) fn from_stored(
        author: &AuthorId,
        outside: bool,
        items: impl Iterator<Item = Vec<u8>>,
        trust: &Trust,
        bank_time: u32,
    ) -> Self {
        let network = trust.network().id();
        let mut known = Self::new(outside);
        let mut claims: Vec<Claim> = Vec::new();
        for bytes in items {
            if let Some(entry) = Item::as_entry(&bytes) {
                let claim = Entry::stored_claim(&network, entry).ok();
                claims.extend(claim.filter(|(whose, _)| whose == author).map(|(_, claim)| claim));
            } else if let Ok(item) = Item::decode(&network, &bytes)
                && item.subject() == Subject::Author(*author)
            {
                known.restore_record(item);
            }
        }
        claims.order_by(|claim| claim.id);
        for claim in claims {
            let _ = known.insert_entry(trust, bank_time, claim);
            let _ = known.evict_excess(trust);
        }
        known
    }

    /// Inserts a stored grant, checkpoint, freeze or proof without verifying it again.
    fn restore_record(&mut self, item: Item) {
        match item {
            Item::Grant(record) => {
                let _ = self.insert_grant(Verified::stored(record));
            }
            Item::Checkpoint(record) => {
                let _ = self.insert_checkpoint(Verified::stored(record));
            }
            Item::Freeze(record) => {
                let _ = self.insert_freeze(Verified::stored(record));
            }
            Item::Proof(proof) => self.proof = Some(Verified::stored(proof)),
            Item::Entry(_) | Item::Receipt(_) | Item::Certificate(_) | Item::Bulletin(_) => {}
        }
    }

    /// Returns the grant with this serial number, even if it is expired or revoked.
    pub fn grant(&self, serial: Serial) -> Option<&Verified<Signed<Grant>>> {
        self.grants.get(&serial)
    }

    /// Returns all stored grants, by ascending serial number.
    pub fn grants(&self) -> impl DoubleEndedIterator<Item = &Verified<Signed<Grant>>> {
        self.grants.values()
    }

    /// Returns the bank's newest signed settlement outcomes (checkpoint) for this author, even if
    /// revoked.
    pub fn checkpoint(&self) -> Option<&Verified<Signed<Checkpoint>>> {
        self.checkpoint.as_ref()
    }

    /// Returns the author's freeze, if any. Revoked freezes are not retained.
    pub fn freeze(&self) -> Option<&Verified<Signed<Freeze>>> {
        self.freeze.as_ref()
    }

    /// Returns the double-spend proof against the author, if any.
    pub fn proof(&self) -> Option<&Verified<Proof>> {
        self.proof.as_ref()
    }

    /// Returns the author's fully replicated entries (not the cached ones), ordered by log class,
    /// sequence number and hash.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Claim> + ExactSizeIterator {
        self.entries.values()
    }

    /// Returns the entries in the best-effort cache.
    pub fn cached(&self) -> impl Iterator<Item = &Claim> {
        self.cached.values()
    }

    /// Returns the author's entries to send to peers, ordered by log (payments or documents),
    /// sequence number and hash. They include the [late](Self::late) ones. If the replica only
    /// caches this author, they are the cached entries that the bank has not processed.
    pub fn carried(&self) -> Vec<Claim> {
        let decided = self.checkpoint.as_ref().map_or(0, |held| held.undecided_from());
        let open = self.cached.values().filter(|claim| is_undecided_claim(decided, claim));
        let open = open.filter(|claim| self.outside || self.lacks_grant(claim));
        let mut carried: Vec<Claim> = self.entries.values().chain(open).copied().collect();
        carried.order_by(|claim| (claim.kind.class(), claim.sequence(), claim.id));
        carried
    }

    /// Returns the storage keys of all the author's items, except receipts.
    pub(super) fn keys(&self, author: AuthorId) -> Vec<Key> {
        let mut keys: Vec<Key> = self.grants.keys().map(|at| Key::Grant(author, *at)).collect();
        keys.extend(self.checkpoint.as_ref().map(|_| Key::Checkpoint(author)));
        keys.extend(self.freeze.as_ref().map(|_| Key::Freeze(author)));
        keys.extend(self.proof.as_ref().map(|_| Key::Proof(author)));
        let entries = self.entries.values().map(|claim| claim.id);
        let ids = entries.chain(self.cached.keys().copied());
        keys.extend(ids.map(|id| Key::Entry(author, id)));
        keys
    }

    /// Returns the bank's newest signed settlement outcomes (checkpoint) for this author, unless a
    /// later certificate has revoked them.
    pub fn checkpoint_in_effect(&self, trust: &Trust) -> Option<&Verified<Signed<Checkpoint>>> {
        self.checkpoint.as_ref().filter(|checkpoint| is_honoured(trust, checkpoint))
    }

    /// Returns the grant with this serial number, unless it is revoked or its deadline for payments
    /// to reach the bank is before `bank_time`.
    pub fn grant_in_effect(
        &self,
        trust: &Trust,
        bank_time: u32,
        serial: Serial,
    ) -> Option<&Verified<Signed<Grant>>> {
        let grant = self.grants.get(&serial)?;
        (grant.claim_until >= bank_time && is_honoured(trust, grant)).then_some(grant)
    }

    /// Returns whether the author has any grant that is neither expired nor revoked.
    pub fn is_certified(&self, trust: &Trust, bank_time: u32) -> bool {
        self.grants.keys().any(|serial| self.grant_in_effect(trust, bank_time, *serial).is_some())
    }

    /// Returns the expiry (the deadline for payments to reach the bank) and serial number of the
    /// author's valid spending grant that expires last.
    pub(super) fn last_to_lapse(&self, trust: &Trust, bank_time: u32) -> Option<(u32, Serial)> {
        let spending = self.grants.keys().filter(|serial| **serial != Serial::ENROLMENT);
        let grants = spending.filter_map(|serial| self.grant_in_effect(trust, bank_time, *serial));
        grants.map(|grant| (grant.claim_until, grant.serial)).max()
    }

    /// Returns the highest sequence number of the author's payment log that nodes may store and
    /// relay. The bank sets this limit in grants and settlement checkpoints, and the highest
    /// unrevoked value applies.
    pub fn carry_to(&self, trust: &Trust) -> u32 {
        let grants = self.grants.values().filter(|grant| is_honoured(trust, grant));
        let granted = grants.map(|grant| grant.carry_to).max().unwrap_or(0);
        self.checkpoint_in_effect(trust).map_or(granted, |held| held.carry_to.max(granted))
    }

    /// Checks whether an entry belongs in the state that all replicas share. The result depends
    /// only on the stored records and not on other entries, so that state is independent of arrival
    /// order.
    ///
    /// # Errors
    /// Returns the [`Refusal`] that excludes the entry.
    pub fn admits(&self, trust: &Trust, bank_time: u32, claim: &Claim) -> Result<(), Refusal> {
        if self.is_owed(trust, claim) {
            return Err(Refusal::Disputed);
        }
        let grant =
            self.grant_in_effect(trust, bank_time, claim.serial).ok_or(Refusal::MissingGrant)?;
        if claim.spent_total > grant.limit || claim.sequence() < grant.first_sequence {
            return Err(Refusal::Grant);
        }
        // Check against the bank's settlement outcomes first. The sequence-number check below would
        // discard an entry that conflicts with them as already processed, losing evidence of a
        // double spend.
        if claim.kind.class() == Class::Money
            && let Some(checkpoint) = self.checkpoint_in_effect(trust)
        {
            admits_undecided(checkpoint, claim)?;
        }
        self.admits_sequence(self.carry_to(trust), claim)?;
        if self.proof.is_some() {
            return Err(Refusal::Proven);
        }
        if self.outside { Err(Refusal::OutOfScope) } else { Ok(()) }
    }

    /// Checks that an entry's sequence number is in the window that nodes relay: for payments, the
    /// `CARRY_WINDOW` numbers up to `carry_to`. The lower bound limits storage even if the author's
    /// settlement outcomes have not arrived.
    pub(super) fn admits_sequence(&self, carry_to: u32, claim: &Claim) -> Result<(), Refusal> {
        let sequence = claim.sequence();
        match claim.kind.class() {
            Class::Money if sequence > carry_to => Err(Refusal::BeyondWindow),
            Class::Money if sequence.saturating_add(CARRY_WINDOW) <= carry_to => {
                Err(Refusal::Decided)
            }
            // Document entries are never settled and have no other pruning rule, so only an
            // author's first `CARRY_WINDOW` are relayed.
            Class::Document if sequence >= CARRY_WINDOW => Err(Refusal::BeyondWindow),
            Class::Money | Class::Document => Ok(()),
        }
    }

    /// Returns whether the entry is stored, either as fully replicated or in the cache.
    pub fn holds(&self, claim: &Claim) -> bool {
        self.cached.contains_key(&claim.id)
            || self.entries.contains_key(&(claim.kind.class(), claim.sequence(), claim.id))
    }

    /// Returns a stored entry that contradicts `claim`, if any. An entry never contradicts itself.
    pub fn contradicted_by(&self, claim: &Claim) -> Option<&Claim> {
        self.entries.values().chain(self.cached.values()).find(|held| held.contradicts(claim))
    }

    pub(super) fn insert_grant(&mut self, grant: Verified<Signed<Grant>>) -> InsertOutcome {
        let serial = grant.serial;
        let held = self.grants.get(&serial).map(|held| held.id());
        // After a key rotation, the bank signs a grant again under a later certificate.
        let terms = |it: &Grant| (it.epoch, it.author_sealing, it.limit, it.expiry);
        let is_signed_again = self.grants.get(&serial).is_some_and(|held| {
            held.certificate != grant.certificate && terms(held) == terms(&grant)
        });
        let contradicts = held.filter(|held| *held != grant.id() && !is_signed_again);
        if held.is_some_and(|held| held >= grant.id()) {
            return InsertOutcome { changed: false, contradicts, dropped_grant: None };
        }
        self.grants.insert(serial, grant);
        // Over capacity, evict the spending grant with the lowest serial number. The enrolment
        // grant, which certifies the author's key, is always kept.
        let lowest = self.grants.keys().find(|held| **held != Serial::ENROLMENT).copied();
        let spending =
            self.grants.len() - usize::from(self.grants.contains_key(&Serial::ENROLMENT));
        let dropped_grant = lowest.filter(|_| spending > GRANTS_HELD_MAX);
        if let Some(dropped) = dropped_grant {
            self.grants.remove(&dropped);
        }
        InsertOutcome { changed: dropped_grant != Some(serial), contradicts, dropped_grant }
    }

    pub(super) fn insert_checkpoint(&mut self, new: Verified<Signed<Checkpoint>>) -> InsertOutcome {
        let rank = |one: &Signed<Checkpoint>| (one.certificate, one.number, one.id());
        let held = self.checkpoint.as_ref();
        let contradicts = held
            .filter(|held| (held.certificate, held.number) == (new.certificate, new.number))
            .map(|held| held.id())
            .filter(|id| *id != new.id());
        let changed = held.is_none_or(|held| rank(held) < rank(&new));
        if changed {
            self.checkpoint = Some(new);
        }
        InsertOutcome { changed, contradicts, dropped_grant: None }
    }

    pub(super) fn insert_freeze(&mut self, new: Verified<Signed<Freeze>>) -> InsertOutcome {
        let rank = |one: &Signed<Freeze>| (one.epoch, one.id());
        let held = self.freeze.as_ref();
        let contradicts = held
            .filter(|held| (held.certificate, held.epoch) == (new.certificate, new.epoch))
            .map(|held| held.id())
            .filter(|id| *id != new.id());
        let changed = held.is_none_or(|held| rank(held) > rank(&new));
        if changed {
            self.freeze = Some(new);
        }
        InsertOutcome { changed, contradicts, dropped_grant: None }
    }

    /// Deletes the grants whose deadline for payments to reach the bank has passed, and all the
    /// author's other state once no grant is left.
    pub(super) fn remove_expired(&mut self, author: AuthorId, bank_time: u32) -> Vec<Change> {
        let lapsed: Vec<Serial> = self
            .grants
            .values()
            .filter(|grant| grant.claim_until < bank_time)
            .map(|grant| grant.serial)
            .collect();
        let mut keys = Vec::new();
        for serial in lapsed {
            self.grants.remove(&serial);
            keys.push(Key::Grant(author, serial));
        }
        if self.grants.is_empty() {
            keys.extend(self.checkpoint.take().map(|_| Key::Checkpoint(author)));
            keys.extend(self.freeze.take().map(|_| Key::Freeze(author)));
            keys.extend(self.proof.take().map(|_| Key::Proof(author)));
            let entries = core::mem::take(&mut self.entries);
            keys.extend(entries.values().map(|claim| Key::Entry(author, claim.id)));
            let cached = core::mem::take(&mut self.cached);
            keys.extend(cached.keys().map(|id| Key::Entry(author, *id)));
        }
        keys.into_iter().map(|key| Change::Delete { key }).collect()
    }

    /// Re-evaluates every entry against the author's current records: each is kept as fully
    /// replicated, moved to the cache for payees or the bank, or deleted. Also deletes a revoked
    /// freeze.
    pub(super) fn reclassify_entries(
        &mut self,
        trust: &Trust,
        bank_time: u32,
        author: AuthorId,
    ) -> Vec<Change> {
        let mut changes = Vec::new();
        if self.freeze.as_ref().is_some_and(|held| !is_honoured(trust, held)) {
            self.freeze = None;
            changes.push(Change::Delete { key: Key::Freeze(author) });
        }
        let cached = core::mem::take(&mut self.cached);
        let entries = core::mem::take(&mut self.entries);
        for claim in cached.into_values().chain(entries.into_values()) {
            let placed = self.insert_entry(trust, bank_time, claim).is_new();
            let gone = self.evict_excess(trust).or_else(|| (!placed).then_some(claim.id));
            changes.extend(gone.map(|id| Change::Delete { key: Key::Entry(author, id) }));
        }
        changes
    }

    /// Stores an entry as fully replicated, caches it or rejects it, as the author's records
    /// dictate.
    pub(super) fn insert_entry(&mut self, trust: &Trust, bank_time: u32, claim: Claim) -> Status {
        match self.admits(trust, bank_time, &claim) {
            Ok(()) => {
                self.entries.insert((claim.kind.class(), claim.sequence(), claim.id), claim);
                Status::Stored
            }
            Err(Refusal::MissingGrant) if !self.admits_late(trust, bank_time, &claim) => {
                Status::MissingGrant
            }
            Err(
                Refusal::Proven | Refusal::Disputed | Refusal::OutOfScope | Refusal::MissingGrant,
            ) => {
                if self.displaced_by(trust, &claim) == Some(claim.id) {
                    return Status::BeyondWindow;
                }
                self.cached.insert(claim.id, claim);
                Status::Cached
            }
            Err(refusal) => refusal.into(),
        }
    }

    /// Drops the records that no longer verify under the bank's certificates.
    pub(super) fn drop_unverifiable(&mut self, trust: &Trust, author: AuthorId) -> Vec<Change> {
        fn fails<T: BankRecord + Clone>(trust: &Trust, held: &Verified<Signed<T>>) -> bool {
            trust.verify_record((**held).clone(), &mut Verifier::default()).is_err()
        }
        let mut keys = Vec::new();
        self.grants.retain(|serial, held| {
            let fails = fails(trust, held);
            keys.extend(fails.then_some(Key::Grant(author, *serial)));
            !fails
        });
        if self.checkpoint.as_ref().is_some_and(|held| fails(trust, held)) {
            self.checkpoint = None;
            keys.push(Key::Checkpoint(author));
        }
        if self.freeze.as_ref().is_some_and(|held| fails(trust, held)) {
            self.freeze = None;
            keys.push(Key::Freeze(author));
        }
        keys.into_iter().map(|key| Change::Delete { key }).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.grants.is_empty()
            && self.checkpoint.is_none()
            && self.freeze.is_none()
            && self.proof.is_none()
            && self.entries.is_empty()
            && self.cached.is_empty()
    }

    /// Returns the values that are hashed into the author's state hash, in order: the ids of its
    /// grants, settlement checkpoint and freeze, its double-spend flag, and the ids of its fully
    /// replicated entries.
    pub(super) fn element_parts(&self, marks: &DomainSeparators) -> Vec<Hash> {
        let mut parts: Vec<Hash> = self.grants.values().map(|grant| grant.id()).collect();
        parts.push(marks.checkpoint);
        parts.extend(self.checkpoint.as_ref().map(|held| held.id()));
        parts.push(marks.evidence);
        parts.extend(Evidence::of(self).iter().flat_map(Evidence::parts));
        parts.push(marks.entries);
        parts.extend(self.entries.values().map(|claim| claim.id));
        parts
    }
}

/// Accepts an entry only if the bank's signed settlement outcomes (`checkpoint`) show it as not yet
/// processed. Any other entry already has an outcome, or conflicts with what the bank processed.
fn admits_undecided(checkpoint: &Checkpoint, claim: &Claim) -> Result<(), Refusal> {
    if checkpoint.outcome(claim.sequence(), &claim.id).is_some() {
        return Err(Refusal::Decided);
    }
    if claim.sequence() >= checkpoint.undecided_from() {
        return Ok(());
    }
    Err(if checkpoint.disputes(claim) { Refusal::Disputed } else { Refusal::Decided })
}
