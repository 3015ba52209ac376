//! Session terms: scope, filtering, and the negotiation of capabilities.

use super::message::{FLAG_ALERTS, FLAG_FILTERS, FLAG_GATEWAY, FLAG_NAMED, FLAG_VILLAGES, Message};
use super::{Session, Stage};
use crate::id::{AuthorId, Hash};
use crate::replica::Replica;
use crate::replica::range::Range;

/// Session options in addition to [`super::Config`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Terms {
    /// Narrows the replica's scope for this session.
    pub scope: Range,
    /// Hides all but one author from the peer.
    pub filter: Option<Filter>,
    /// Announces that this side is a gateway.
    pub is_gateway: bool,
    /// Announces support for alert sync (the separate comparison of live freezes and proofs) even
    /// in an unscoped opening, at the cost of one message. An initiator needs this to learn its
    /// peer's capabilities.
    pub announces: bool,
    /// Whether a peer of an earlier release has been sent the current alerts on this link. If so,
    /// its head digest, which may never match, is not reconciled again.
    pub has_sent_alerts: bool,
    /// Emulates a release without alert sync, for compatibility tests.
    pub is_earlier_release: bool,
    /// The village hint to send in the opening, or `None` to opt out of villages (named groups of
    /// nodes that replicate each other's records).
    pub village: Option<VillageHint>,
    /// Reconciles only village members and live alerts. Both sides must set it within a named
    /// village.
    pub members_only: bool,
}

/// Whether the sender of an opening belongs to a village, without revealing which.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum VillageHint {
    /// The sender supports villages, but belongs to none.
    Unassigned,
    /// The sender belongs to a named village.
    Named,
}

impl VillageHint {
    /// Extracts the hint from a session's opening message, if it has one.
    pub fn of(opening: &[u8]) -> Option<Self> {
        let Ok(Message::OpenMore(flags, _)) = Message::decode(opening) else { return None };
        let hint = if flags & FLAG_NAMED == 0 { Self::Unassigned } else { Self::Named };
        (flags & FLAG_ALERTS != 0 && flags & FLAG_VILLAGES != 0).then_some(hint)
    }
}

/// Restricts the state that a session reveals to its peer to one author. The peer may still deliver
/// any author's items. The caller must also filter the items that it sends.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Filter {
    /// The position of the key whose ownership the peer has proved.
    pub(super) shown: Range,
    /// Whether a responder skips the filter for an unscoped peer without alert sync.
    pub exempts_earlier: bool,
    /// Whether a responder skips the filter for an unscoped peer with alert sync.
    pub exempts_current: bool,
}

impl Filter {
    /// Creates a filter that reveals only `author`, or no author if it is `None`.
    pub fn new(replica: &Replica, author: Option<&AuthorId>) -> Self {
        Self { shown: replica.range_of(author), exempts_earlier: false, exempts_current: false }
    }
}

/// The capabilities that a peer has announced. None is authenticated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PeerTraits {
    /// The peer supports alert sync, and the device messages introduced with it. Between unscoped
    /// devices, only the responder learns this.
    pub is_current: bool,
    /// The peer reconciles only a range of authors.
    pub is_scoped: bool,
    /// The peer is a bank's gateway.
    pub is_gateway: bool,
    /// The peer is a gateway that filters the records it sends to this side.
    pub filters: bool,
}

/// The method by which a session compares freezes and double-spend proofs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeadMode {
    /// Head symbols cover the banks and all freezes and proofs.
    Evidence,
    /// Head symbols cover the banks and live alerts. Used for a scoped or filtered peer of an
    /// earlier release.
    Live,
    /// Head symbols cover only the banks, and alerts are compared by range sums.
    Alerts,
}

impl Session {
    /// Returns the peer's capabilities, once its first turn has ended.
    pub fn peer(&self) -> Option<PeerTraits> {
        let is_known = match self.stage {
            Stage::Waiting | Stage::Opened { .. } => false,
            Stage::Running => !self.initiator || self.turns > 0,
            Stage::Done => true,
        };
        is_known.then(|| PeerTraits {
            is_current: self.peer_has(FLAG_ALERTS),
            is_scoped: self.peer_scope != Range::ALL,
            is_gateway: self.peer_has(FLAG_GATEWAY),
            filters: self.peer_has(FLAG_FILTERS),
        })
    }

    /// Returns whether the peer filters the records that it sends. The peer announces this before
    /// its first turn ends.
    pub fn is_filtered(&self) -> bool {
        self.peer_has(FLAG_FILTERS)
    }

    /// Returns whether this side may lack freezes, because the head symbols did not decode and the
    /// session could not use alert sync.
    pub fn has_missed_alerts(&self) -> bool {
        self.is_head_abandoned && self.head_mode() == HeadMode::Evidence
    }

    /// Returns whether the work queue overflowed, so that some authors are left for another
    /// session.
    pub fn has_deferred_authors(&self) -> bool {
        self.has_deferred_authors
    }

    /// Returns whether a session that ended in sync has also shown that this side has all of the
    /// peer's live freezes and proofs.
    pub fn has_all_alerts(&self, replica: &Replica) -> bool {
        self.head_mode() == HeadMode::Alerts
            || self.whole(replica) == Some(Range::ALL)
            || !self.has_head_differed
    }

    fn peer_has(&self, flag: u8) -> bool {
        self.peer_flags & FLAG_ALERTS != 0 && self.peer_flags & flag != 0
    }

    /// Records the peer's flags. If the peer filters, a responder narrows its scope to its own
    /// author.
    pub(super) fn handle_flags(&mut self, flags: u8, replica: &Replica) {
        if self.terms.is_earlier_release {
            return;
        }
        self.peer_flags = flags;
        if !self.initiator && self.peer_has(FLAG_FILTERS) {
            self.terms.scope = replica.range_of(self.config.own.first());
        }
    }

    /// Returns the capability flags that this side announces.
    pub(super) fn flags(&self) -> u8 {
        let gateway = if self.terms.is_gateway { FLAG_GATEWAY } else { 0 };
        let filters = if self.filter().is_some() { FLAG_FILTERS } else { 0 };
        let village = match self.terms.village.filter(|_| self.initiator) {
            None => 0,
            Some(VillageHint::Unassigned) => FLAG_VILLAGES,
            Some(VillageHint::Named) => FLAG_VILLAGES | FLAG_NAMED,
        };
        if self.terms.is_earlier_release { 0 } else { FLAG_ALERTS | gateway | filters | village }
    }

    /// Returns the active filter, unless the peer is exempt from it.
    pub(super) fn filter(&self) -> Option<Filter> {
        self.terms.filter.filter(|filter| {
            let exempts = match self.peer_has(FLAG_ALERTS) {
                true => filter.exempts_current,
                false => filter.exempts_earlier,
            };
            !(exempts && !self.initiator && self.peer_scope == Range::ALL)
        })
    }

    /// Returns the scope that this side announces. A filter narrows it only for a peer with alert
    /// sync, because an earlier release would stop delivering its backlog.
    pub(super) fn scope(&self, replica: &Replica) -> Range {
        let announced = self.filter().filter(|_| !self.initiator && self.peer_has(FLAG_ALERTS));
        let narrowed = announced.map_or(self.terms.scope, |filter| filter.shown);
        replica.scope().and(&narrowed).unwrap_or(narrowed)
    }

    /// Returns the position, id and digest element of each author in `range` that the peer may see.
    pub(super) fn visible_in<'a>(
        &self,
        replica: &'a Replica,
        range: Range,
    ) -> impl Iterator<Item = (u64, &'a AuthorId, &'a Hash)> + use<'a> {
        let shown = self.filter().map_or(self.terms.scope, |filter| filter.shown);
        let is_village = self.terms.members_only;
        range
            .and(&shown)
            .into_iter()
            .flat_map(move |range| replica.reconciled_in(range, is_village))
    }

    pub(super) fn is_hidden(&self, position: u64) -> bool {
        self.filter().is_some_and(|filter| !filter.shown.contains(position))
    }

    pub(super) fn head_mode(&self) -> HeadMode {
        let is_peer_limited = self.peer_scope != Range::ALL || self.filter().is_some();
        match self.peer_has(FLAG_ALERTS) {
            _ if self.terms.is_earlier_release => HeadMode::Evidence,
            _ if self.terms.members_only => HeadMode::Alerts,
            true if is_peer_limited || self.is_scoped || self.peer_has(FLAG_FILTERS) => {
                HeadMode::Alerts
            }
            false if is_peer_limited => HeadMode::Live,
            _ => HeadMode::Evidence,
        }
    }
}
