//! Index of the freezes and double-spend proofs that payees still need to know about.
//!
//! An *alert* is a freeze or proof, together with a spending grant of the author concerned. It is
//! indexed only until that grant expires, so the index grows with the recent freeze rate and not
//! with the bank's history.

use super::accumulator::Accumulator;
use super::elements::{Evidence, element};
use super::range::Range;
use super::slots::bounds;
use super::{Key, Replica};
use crate::id::{AuthorId, Hash};
use crate::record::item::Subject;
use crate::sorted::SortedMap;

/// Index of a replica's alerts: freezes and double-spend proofs against authors that still have an
/// unexpired spending grant.
#[derive(Clone, Debug, Default)]
pub(super) struct Alerts {
    /// Hash of each alert (freeze or double-spend proof), keyed by its author's id hash and id.
    elements: SortedMap<(u64, AuthorId), Hash>,
    /// Order-independent hash of all alerts and of the banks' own records.
    pub(super) sum: Accumulator,
}

impl Replica {
    /// Returns the storage keys of the records that warn payees against `author`, in dependency
    /// order: grant, freeze, double-spend proof. The iterator is empty unless the author is frozen
    /// or has double-spent, and has an unexpired spending grant.
    pub fn alert(&self, author: &AuthorId) -> impl Iterator<Item = Key> + use<> {
        let keys = self.evidence.get(author).and_then(|evidence| {
            let (_, serial) = evidence.grant?;
            Some([
                Some(Key::Grant(*author, serial)),
                evidence.freeze.map(|_| Key::Freeze(*author)),
                evidence.proven.then_some(Key::Proof(*author)),
            ])
        });
        keys.into_iter().flatten().flatten()
    }

    /// Returns the number of frozen or double-spending authors with an unexpired spending grant.
    pub fn alerts_len(&self) -> usize {
        self.alerts.elements.len()
    }

    /// Returns when the last spending grant of a frozen or double-spending author expires, by the
    /// bank's clock, or `None` if there is no such grant.
    pub(crate) fn alert_until(&self, author: &AuthorId) -> Option<u32> {
        Some(self.evidence.get(author)?.grant?.0)
    }

    /// Returns each unexpired freeze or double-spend proof against an author in `range`, as the
    /// author's id hash, its id and a hash of the records.
    pub(crate) fn alerts_in(&self, range: Range) -> impl Iterator<Item = (u64, &AuthorId, &Hash)> {
        let alerts = self.alerts.elements.range(bounds(range));
        alerts.map(|((position, author), element)| (*position, author, element))
    }

    /// Returns a keyed fingerprint of the banks' records and the unexpired alerts (freezes and
    /// double-spend proofs).
    pub(crate) fn alerts_fingerprint(&self, key: &[u8; 32]) -> [u8; 8] {
        self.alerts.sum.fingerprint(key)
    }

    /// Updates the alert index after an author's freeze or double-spend status has changed.
    pub(super) fn index_alert(&mut self, author: AuthorId, evidence: Option<Evidence>) {
        let new = evidence.and_then(|evidence| {
            let (until, _) = evidence.grant?;
            let mut lapse = Hash([0; 32]);
            lapse.0[..4].copy_from_slice(&until.to_le_bytes());
            let [freeze, proven] = evidence.parts();
            let subject = Subject::Author(author);
            Some(element(&self.network(), "hundi v1 alert", &subject, &[freeze, proven, lapse]))
        });
        let place = (self.positions().of(&author), author);
        let old = match new {
            Some(element) => self.alerts.elements.insert(place, element),
            None => self.alerts.elements.remove(&place),
        };
        self.alerts.sum.replace(old.as_ref(), new.as_ref());
    }
}
