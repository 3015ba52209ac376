//! Sync session options: which authors are reconciled, which are hidden from the peer, and the
//! negotiation of capabilities.

use super::message::{
    FLAG_ALERTS, FLAG_FILTERS, FLAG_GATEWAY, FLAG_INTERBANK, FLAG_NAMED, FLAG_VILLAGES, Message,
};
use super::{Session, Stage};
use crate::id::{AuthorId, Hash};
use crate::replica::Replica;
use crate::replica::range::Range;

/// Session options in addition to [`super::Config`].
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// Restricts the session to the authors whose ids hash into this range.
    pub scope: Range,
    /// Hides all but one author from the peer.
    pub filter: Option<Filter>,
    /// Announces that this side is a gateway.
    pub is_gateway: bool,
    /// Whether to send this side's capability flags even when syncing all authors, at the cost of
    /// one message. An initiator learns its peer's capabilities only if it sends its own.
    pub announces: bool,
    /// Whether the peer, which runs an older release, has already been sent the current freezes and
    /// double-spend proofs on this link. If so, they are not compared again, since the peer's
    /// digest of them may never match.
    pub has_sent_alerts: bool,
    /// Emulates a release that cannot sync freezes and double-spend proofs separately, for
    /// compatibility tests.
    pub is_earlier_release: bool,
    /// Whether this node belongs to a village (a named group of nodes that replicate each other's
    /// records), as announced in the opening message. `None` announces no support for villages.
    pub village: Option<VillageHint>,
    /// Whether to reconcile only active authors (those with a spending grant or an unsettled
    /// entry), and unexpired freezes and double-spend proofs. Within a village (a named group of
    /// nodes), both sides must set it.
    pub members_only: bool,
    /// Announces support for the messages with which gateways route records between banks.
    pub supports_interbank: bool,
    /// Whether to hide all authors, regardless of `filter`, if the peer turns out to be a gateway
    /// that supports routing between banks.
    pub filters_gateways: bool,
}

/// Whether a session's initiator belongs to a village (a named group of nodes), without revealing
/// which.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VillageHint {
    /// The sender supports villages (named groups of nodes), but belongs to none.
    Unassigned,
    /// The sender belongs to a village (a named group of nodes).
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
pub struct Filter {
    /// The hash range that contains only the author that the peer may see: the one whose key the
    /// peer has proved that it owns.
    pub(super) shown: Range,
    /// Whether a responder reveals all authors to a peer that syncs every author and runs an older
    /// release (one without the separate sync of freezes and proofs).
    pub exempts_earlier: bool,
    /// Whether a responder reveals all authors to a peer that syncs every author and runs a current
    /// release (one with the separate sync of freezes and proofs).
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
pub struct PeerTraits {
    /// The peer runs a release that supports the separate sync of freezes and double-spend proofs,
    /// and the device messages introduced with it. If both devices store all authors, only the
    /// responder learns this.
    pub is_current: bool,
    /// The peer syncs only some authors: those whose ids hash into a given range.
    pub is_scoped: bool,
    /// The peer is a bank's gateway.
    pub is_gateway: bool,
    /// The peer is a bank's gateway that sends this side only the records that concern it.
    pub filters: bool,
    /// The peer supports the messages with which gateways route records between banks.
    pub supports_interbank: bool,
}

/// The method by which a session compares freezes and double-spend proofs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeadMode {
    /// Set reconciliation covers the bank records and all freezes and double-spend proofs.
    Evidence,
    /// Set reconciliation covers the bank records and only the unexpired freezes and proofs. Used
    /// for a peer of an earlier release that stores, or may see, only some authors.
    Live,
    /// Set reconciliation covers only the bank records. Freezes and double-spend proofs are
    /// compared by range hashes.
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
            supports_interbank: self.peer_has(FLAG_INTERBANK),
        })
    }

    /// Returns whether the peer sends only the records that concern this side. The peer announces
    /// this before its first turn ends.
    pub fn is_filtered(&self) -> bool {
        self.peer_has(FLAG_FILTERS)
    }

    /// Returns whether this side may lack freezes, because their set reconciliation failed and the
    /// session could not fall back to syncing them separately.
    pub fn has_missed_alerts(&self) -> bool {
        self.is_head_abandoned && self.head_mode() == HeadMode::Evidence
    }

    /// Returns whether the work queue overflowed, so that some authors are left for another
    /// session.
    pub fn has_deferred_authors(&self) -> bool {
        self.has_deferred_authors
    }

    /// Returns whether a session that ended in sync has also shown that this side has all of the
    /// peer's unexpired freezes and double-spend proofs.
    pub fn has_all_alerts(&self, replica: &Replica) -> bool {
        self.head_mode() == HeadMode::Alerts
            || self.whole(replica) == Some(Range::ALL)
            || !self.has_head_differed
    }

    /// Returns whether the peer is a gateway, and both sides support routing between banks.
    pub(super) fn is_peer_router(&self) -> bool {
        self.terms.supports_interbank
            && self.peer_has(FLAG_GATEWAY)
            && self.peer_has(FLAG_INTERBANK)
    }

    fn peer_has(&self, flag: u8) -> bool {
        self.peer_flags & FLAG_ALERTS != 0 && self.peer_flags & flag != 0
    }

    /// Records the peer's capability flags. If the peer sends only the records that concern this
    /// side, a responder narrows the session to its own author.
    pub(super) fn handle_flags(&mut self, flags: u8, replica: &Replica) {
        if self.terms.is_earlier_release {
            return;
        }
        self.peer_flags = flags;
        if self.terms.filters_gateways && self.is_peer_router() {
            self.terms.filter = Some(Filter::new(replica, None));
        }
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
        let interbank = if self.terms.supports_interbank { FLAG_INTERBANK } else { 0 };
        let flags = FLAG_ALERTS | gateway | filters | village | interbank;
        if self.terms.is_earlier_release { 0 } else { flags }
    }

    /// Returns the filter that hides other authors' records from the peer, or `None` if there is
    /// none or the peer is exempt.
    pub(super) fn filter(&self) -> Option<Filter> {
        self.terms.filter.filter(|filter| {
            let exempts = match self.peer_has(FLAG_ALERTS) {
                true => filter.exempts_current,
                false => filter.exempts_earlier,
            };
            !(exempts && !self.initiator && self.peer_scope == Range::ALL)
        })
    }

    /// Returns the range of author-id hashes that this side offers to sync. A responder that shows
    /// the peer only one author narrows the range to that author. It does not for a peer on an
    /// older release, which would then stop uploading other authors' records.
    pub(super) fn scope(&self, replica: &Replica) -> Range {
        let announced = self.filter().filter(|_| !self.initiator && self.peer_has(FLAG_ALERTS));
        let narrowed = announced.map_or(self.terms.scope, |filter| filter.shown);
        replica.scope().and(&narrowed).unwrap_or(narrowed)
    }

    /// Returns the id hash, id and state hash of each author in `range` that the peer may see.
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
