//! Replica digests: one state hash (element) per bank or author, and two order-independent sums of
//! these hashes.
//!
//! The *core* sum covers every bank and every author with a valid grant. The *head* sum covers the
//! state that syncs first: the banks' own records, freezes, and which authors are proven double
//! spenders.

use super::author::Author;
use super::range::Range;
use super::{Replica, bank_range, is_honoured, key};
use crate::id::{AuthorId, BankNumber, Hash, NetworkId, Serial, hash_in};
use crate::record::bulletin::freezes_digest;
use crate::record::item::Subject;
use alloc::vec::Vec;

/// Constant hashes that separate the sections of the input to an author's state hash.
#[derive(Clone, Copy, Debug)]
pub(super) struct DomainSeparators {
    pub(super) checkpoint: Hash,
    pub(super) evidence: Hash,
    pub(super) entries: Hash,
}

impl DomainSeparators {
    pub(super) fn new(network: &NetworkId) -> Self {
        Self {
            checkpoint: hash_in("hundi v1 element checkpoint", network, &[]),
            evidence: hash_in("hundi v1 element evidence", network, &[]),
            entries: hash_in("hundi v1 element entries", network, &[]),
        }
    }
}

/// The status of an author that is frozen, a proven double spender, or both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Evidence {
    /// The author's freeze, if any: the number of the bank's latest status bulletin when it signed
    /// the freeze, and the freeze's id.
    pub(super) freeze: Option<(u32, Hash)>,
    /// Whether a double-spend proof is stored.
    pub(super) proven: bool,
    /// Hash of this status for comparison with peers, or `None` while the author has no valid
    /// grant.
    pub(super) element: Option<Hash>,
    /// The expiry time and serial number of the author's spending grant that expires last. Peers
    /// are sent the freeze or double-spend proof until then.
    pub(super) grant: Option<(u32, Serial)>,
}

impl Evidence {
    pub(super) fn of(known: &Author) -> Option<Self> {
        let freeze = known.freeze().map(|freeze| (freeze.epoch, freeze.id()));
        let proven = known.proof().is_some();
        (freeze.is_some() || proven).then_some(Self { freeze, proven, element: None, grant: None })
    }

    /// Returns the inputs of the status hash: the freeze id and the `proven` flag. The proof id is
    /// excluded, because replicas may hold different proofs against one author.
    pub(super) fn parts(&self) -> [Hash; 2] {
        let freeze = self.freeze.map_or(Hash([0; 32]), |(_, id)| id);
        [freeze, Hash([u8::from(self.proven); 32])]
    }

    /// Computes the status hash if the author has a valid grant, and clears it otherwise.
    pub(super) fn with_element(
        mut self,
        network: &NetworkId,
        author: AuthorId,
        is_certified: bool,
    ) -> Self {
        let subject = Subject::Author(author);
        self.element =
            is_certified.then(|| element(network, "hundi v1 evidence", &subject, &self.parts()));
        self
    }
}

impl Replica {
    /// Returns the state hash of every bank, then of every author that has a valid grant and that
    /// this replica stores in full.
    pub fn elements(&self) -> impl Iterator<Item = (Subject, Hash)> {
        let authors = self.authors_in(Range::ALL);
        let authors = authors.map(|(author, element)| (Subject::Author(*author), *element));
        self.bank_elements().chain(authors)
    }

    /// Returns the number of authors that the replica's digest covers.
    pub fn core_len(&self) -> usize {
        self.core_len
    }

    /// Returns the number of fully replicated log entries, which excludes cached ones.
    pub fn entries_len(&self) -> usize {
        self.entries_len
    }

    /// Returns each author with stored or cached entries that the bank has not processed, and a
    /// hash that changes whenever that author's state does.
    pub fn undecided(&self) -> impl Iterator<Item = (&AuthorId, Hash)> {
        let is_any = self.entries_len > 0 || !self.cached.is_empty();
        let slots = is_any.then(|| self.slots.iter()).into_iter().flatten();
        slots.filter_map(|(author, slot)| {
            let cached = self.cached.get(author);
            let element = slot.element.filter(|_| slot.entries > 0 || cached.is_some())?;
            Some((author, cached.into_iter().flatten().fold(element, xor)))
        })
    }

    /// Returns the hashes of the state that syncs first: every bank's own records, and the status
    /// of every frozen or double-spending author.
    pub fn head_elements(&self) -> impl Iterator<Item = (Subject, Hash)> {
        let evidence = self.evidence_elements();
        let evidence = evidence.map(|(author, element)| (Subject::Author(*author), *element));
        self.bank_elements().chain(evidence)
    }

    /// Returns a hash of the freeze and double-spend status of each author that has either.
    pub fn evidence_elements(&self) -> impl Iterator<Item = (&AuthorId, &Hash)> {
        let evidence = self.evidence.iter();
        evidence.filter_map(|(author, held)| Some((author, held.element.as_ref()?)))
    }

    pub(crate) fn bank_elements(&self) -> impl Iterator<Item = (Subject, Hash)> {
        self.bank_elements.iter().map(|(bank, element)| (Subject::Bank(*bank), *element))
    }

    /// Returns the digest of the replicated state, excluding the cache. Two replicas have equal
    /// digests only if that state is equal.
    pub fn digest(&self) -> Hash {
        self.core.digest(&self.network())
    }

    /// Returns a short keyed hash of the replicated state, for comparison with a peer. Use a fresh
    /// `key`.
    pub fn fingerprint(&self, key: &[u8; 32]) -> [u8; 8] {
        self.core.fingerprint(key)
    }

    /// Returns a short keyed hash of [`Replica::head_elements`]. Use a fresh `key`.
    pub fn head_fingerprint(&self, key: &[u8; 32]) -> [u8; 8] {
        self.head.fingerprint(key)
    }

    /// Checks that no freeze issued by `bank` is missing, against the freeze digest in its newest
    /// bulletin (periodic signed status). Returns that bulletin's number, or 0 if a freeze is
    /// missing or the bulletin is absent or revoked.
    pub fn freezes_epoch(&self, bank: BankNumber) -> u32 {
        let bulletin = self.bulletins.get(&bank).filter(|held| is_honoured(&self.trust, held));
        let Some(bulletin) = bulletin else { return 0 };
        let held = self.evidence.range(bank_range(bank)).filter_map(|(_, held)| held.freeze);
        let freezes: Vec<Hash> =
            held.filter(|(epoch, _)| *epoch <= bulletin.epoch).map(|(_, id)| id).collect();
        let complete = freezes.len() == bulletin.freezes as usize
            && freezes_digest(&self.network(), freezes) == bulletin.freezes_digest;
        if complete { bulletin.epoch } else { 0 }
    }

    /// Returns whether the author's bank has frozen it.
    pub fn is_frozen(&self, author: &AuthorId) -> bool {
        self.evidence.get(author).is_some_and(|held| held.freeze.is_some())
    }

    /// Returns whether the replica holds a double-spend proof against `author`.
    pub fn is_proven(&self, author: &AuthorId) -> bool {
        self.evidence.get(author).is_some_and(|held| held.proven)
    }

    /// Returns all frozen authors, in ascending order.
    pub fn frozen(&self) -> impl Iterator<Item = &AuthorId> {
        self.evidence.iter().filter(|(_, held)| held.freeze.is_some()).map(|(author, _)| author)
    }

    /// Returns all proven double spenders, in ascending order.
    pub fn proven(&self) -> impl Iterator<Item = &AuthorId> {
        self.evidence.iter().filter(|(_, held)| held.proven).map(|(author, _)| author)
    }

    /// Recomputes a bank's state hash from its certificates and bulletin, and updates the replica's
    /// digests.
    pub(super) fn reindex_bank(&mut self, bank: BankNumber) {
        let mut parts: Vec<Hash> = self.trust.of(bank).map(|held| held.id()).collect();
        parts.extend(self.bulletins.get(&bank).map(|held| held.id()));
        let network = self.network();
        let new = (!parts.is_empty())
            .then(|| element(&network, "hundi v1 core element", &Subject::Bank(bank), &parts));
        let old = match new {
            Some(hash) => self.bank_elements.insert(bank, hash),
            None => self.bank_elements.remove(&bank),
        };
        self.core.replace(old.as_ref(), new.as_ref());
        self.head.replace(old.as_ref(), new.as_ref());
        self.alerts.sum.replace(old.as_ref(), new.as_ref());
    }

    /// Recomputes a loaded author's index entries and state hash after its state has changed.
    pub(super) fn reindex_author(&mut self, author: AuthorId) {
        let (network, bank_time) = (self.network(), self.bank_time(author.bank));
        let Some(known) = self.slots.get(&author).and_then(|slot| slot.resident()) else { return };
        let certified = known.is_certified(&self.trust, bank_time);
        let new = certified.then(|| {
            let parts = known.element_parts(&self.marks);
            element(&network, "hundi v1 core element", &Subject::Author(author), &parts)
        });
        let evidence = Evidence::of(known).map(|held| Evidence {
            grant: known.last_to_lapse(&self.trust, bank_time),
            ..held.with_element(&network, author, certified)
        });
        let cached: Vec<Hash> = known.cached().map(|claim| claim.id).collect();
        let lapses = known.grants().map(|grant| grant.claim_until).min().unwrap_or(0);
        let entries = u16::try_from(known.entries().len()).unwrap_or(u16::MAX);
        let mut changed = self.set_evidence(author, evidence);
        changed |= self.set_cached(author, cached);
        changed |= self.set_slot(author, new, lapses, entries);
        if changed {
            self.changed.insert(author);
        }
    }

    /// Removes an author from all indexes and digests.
    pub(super) fn remove(&mut self, author: &AuthorId) {
        self.set_evidence(*author, None);
        self.set_cached(*author, Vec::new());
        self.set_slot(*author, None, 0, 0);
        self.leave_outside(author);
        self.slots.remove(author);
        self.changed.insert(*author);
    }

    /// Updates an author's in-memory index record, and the replica's digests and counters that
    /// depend on it. Returns whether the record changed.
    pub(super) fn set_slot(
        &mut self,
        author: AuthorId,
        element: Option<Hash>,
        lapses: u32,
        entries: u16,
    ) -> bool {
        let outside = self.is_outside(&author);
        let Some(slot) = self.slots.get_mut(&author) else { return false };
        let old = (slot.element, slot.lapses, slot.entries);
        let was_member = slot.member().copied();
        (slot.element, slot.lapses, slot.entries) = (element, lapses, entries);
        if old.1 != lapses {
            self.lapses.remove(&(author.bank, old.1, author));
            if !matches!(lapses, 0 | u32::MAX) {
                self.lapses.insert((author.bank, lapses, author));
            }
        }
        if outside {
            return old != (element, lapses, entries);
        }
        self.members = was_member.iter().chain(slot.member()).fold(self.members, xor);
        self.core.replace(old.0.as_ref(), element.as_ref());
        // The counters already include this author's old values, so the subtraction cannot
        // underflow.
        self.core_len =
            self.core_len + usize::from(element.is_some()) - usize::from(old.0.is_some());
        self.entries_len = self.entries_len + usize::from(entries) - usize::from(old.2);
        old != (element, lapses, entries)
    }

    /// Sets an author's freeze and double-spend status. Returns whether it changed.
    pub(super) fn set_evidence(&mut self, author: AuthorId, new: Option<Evidence>) -> bool {
        let old = match new {
            Some(held) => self.evidence.insert(author, held),
            None => self.evidence.remove(&author),
        };
        let element = |held: &Option<Evidence>| held.and_then(|held| held.element);
        self.head.replace(element(&old).as_ref(), element(&new).as_ref());
        if old != new {
            self.index_alert(author, new);
        }
        old != new
    }

    /// Sets the ids of an author's cached entries. Returns whether they changed.
    pub(super) fn set_cached(&mut self, author: AuthorId, ids: Vec<Hash>) -> bool {
        self.cached_len =
            self.cached_len + ids.len() - self.cached.get(&author).map_or(0, Vec::len);
        if ids.is_empty() {
            return self.cached.remove(&author).is_some();
        }
        let changed = self.cached.get(&author) != Some(&ids);
        self.cached.insert(author, ids);
        changed
    }
}

fn xor(sum: Hash, id: &Hash) -> Hash {
    Hash(core::array::from_fn(|at| sum.0[at] ^ id.0[at]))
}

pub(super) fn element(
    network: &NetworkId,
    context: &'static str,
    subject: &Subject,
    parts: &[Hash],
) -> Hash {
    let name = key::subject_bytes(subject);
    let mut input: Vec<&[u8]> = alloc::vec![&name];
    input.extend(parts.iter().map(|part| &part.0[..]));
    hash_in(context, network, &input)
}
