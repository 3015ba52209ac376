//! Index of live alerts.
//!
//! An *alert* is a freeze or double-spend proof, together with the spending grant that gives it
//! effect. It is live until that grant expires, so the index grows with the recent freeze rate and
//! not with the bank's history.

use super::accumulator::Accumulator;
use super::elements::{Evidence, element};
use super::range::Range;
use super::slots::bounds;
use super::{Key, Replica};
use crate::id::{AuthorId, Hash};
use crate::record::item::Subject;
use alloc::collections::BTreeMap;

/// The live alerts of a replica.
#[derive(Clone, Debug, Default)]
pub(super) struct Alerts {
    /// Digest element of each alert, ordered by its author's position.
    elements: BTreeMap<(u64, AuthorId), Hash>,
    /// Set hash of the alerts' and the banks' digest elements.
    pub(super) sum: Accumulator,
    version: u64,
}

impl Replica {
    /// Returns the keys of the items in an author's live alert, in dependency order: grant, freeze,
    /// double-spend proof. The iterator is empty if the author has no live alert.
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

    /// Returns a counter that increases whenever a live alert is added, changed or removed.
    #[doc(hidden)]
    pub fn alerts_version(&self) -> u64 {
        self.alerts.version
    }

    /// Returns the bank time after which an author's live alert expires, if it has one.
    pub(crate) fn alert_until(&self, author: &AuthorId) -> Option<u32> {
        Some(self.evidence.get(author)?.grant?.0)
    }

    /// Returns the position, author and digest element of each live alert in `range`.
    pub(crate) fn alerts_in(&self, range: Range) -> impl Iterator<Item = (u64, &AuthorId, &Hash)> {
        let alerts = self.alerts.elements.range(bounds(range));
        alerts.map(|((position, author), element)| (*position, author, element))
    }

    /// Returns a keyed fingerprint of the banks' records and the live alerts.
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
        self.alerts.version += u64::from(old != new);
    }
}
