//! Index of live alerts. An *alert* is a freeze or double-spend proof, together with the spending
//! grant that gives it effect. It is live until that grant lapses, so the set follows the recent
//! freeze rate and not the bank's history.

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
    /// Each alert's element, by position.
    elements: BTreeMap<(u64, AuthorId), Hash>,
    /// The sum of those elements and the banks'.
    pub(super) sum: Accumulator,
    version: u64,
}

impl Replica {
    /// The items of an author's live alert, in the order in which a peer can apply them. Empty if
    /// the author has none.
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

    /// The number of live alerts.
    pub fn alerts_len(&self) -> usize {
        self.alerts.elements.len()
    }

    /// A counter that rises whenever a live alert is added, changed or removed.
    pub fn alerts_version(&self) -> u64 {
        self.alerts.version
    }

    /// The bank time after which an author's alert lapses, if it has a live one.
    pub(crate) fn alert_until(&self, author: &AuthorId) -> Option<u32> {
        Some(self.evidence.get(author)?.grant?.0)
    }

    /// The position, author and element of each live alert in `range`.
    pub(crate) fn alerts_in(&self, range: Range) -> impl Iterator<Item = (u64, &AuthorId, &Hash)> {
        let alerts = self.alerts.elements.range(bounds(range));
        alerts.map(|((position, author), element)| (*position, author, element))
    }

    /// The keyed fingerprint of the banks' records and the live alerts.
    pub(crate) fn alerts_fingerprint(&self, key: &[u8; 32]) -> [u8; 8] {
        self.alerts.sum.fingerprint(key)
    }

    /// Updates the index after an author's evidence has changed.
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
