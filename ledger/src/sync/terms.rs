//! Sync session options: which authors are reconciled, which are hidden from the peer, and the
//! negotiation of capabilities.

use super::message::{
    FLAG_ALERTS, FLAG_FILTERS, FLAG_GATEWAY, FLAG_INTERBANK, FLAG_MAIL, FLAG_NAMED, FLAG_VILLAGES,
    Message,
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
    /// Whether this node belongs to a village (a named group of nodes that replicate each other's
    /// records), as announced in the opening message. `None` announces no support for villages.
    pub village: Option<VillageHint>,
    /// Whether to reconcile only active authors (those with a spending grant or an unsettled
    /// entry), and unexpired freezes and double-spend proofs. Within a village (a named group of
    /// nodes), both sides must set it.
    pub members_only: bool,
    /// Announces support for the messages with which gateways route records between banks.
    pub supports_interbank: bool,
    /// Announces support for the messages that carry [mail](crate::mail).
    pub supports_mail: bool,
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
}

impl Filter {
    /// Creates a filter that reveals only `author`, or no author if it is `None`.
    pub fn new(replica: &Replica, author: Option<&AuthorId>) -> Self {
        Self { shown: replica.range_of(author) }
    }
}

/// The capabilities that a peer has announced. None is authenticated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerTraits {
    /// The peer syncs only some authors: those whose ids hash into a given range.
    pub is_scoped: bool,
    /// The peer is a bank's gateway.
    pub is_gateway: bool,
    /// The peer, a gateway or archive node, sends this side only the records that concern it.
    pub filters: bool,
    /// The peer supports the messages with which gateways route records between banks.
    pub supports_interbank: bool,
    /// The peer supports the messages that carry [mail](crate::mail).
    pub supports_mail: bool,
}

/// The method by which a session compares freezes and double-spend proofs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeadMode {
    /// Set reconciliation covers the bank records and all freezes and double-spend proofs.
    Evidence,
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
            is_scoped: self.peer_scope != Range::ALL,
            is_gateway: self.peer_has(FLAG_GATEWAY),
            filters: self.peer_has(FLAG_FILTERS),
            supports_interbank: self.peer_has(FLAG_INTERBANK),
            supports_mail: self.peer_has(FLAG_MAIL),
        })
    }

    /// Returns whether the peer sends only the records that concern this side. The peer announces
    /// this before its first turn ends.
    pub fn is_filtered(&self) -> bool {
        self.peer_has(FLAG_FILTERS)
    }

    /// Returns whether the work queue overflowed, so that some authors are left for another
    /// session.
    pub fn has_deferred_authors(&self) -> bool {
        self.has_deferred_authors
    }

    /// Returns whether the peer is a gateway, and both sides support routing between banks.
    pub(super) fn is_peer_router(&self) -> bool {
        self.terms.supports_interbank
            && self.peer_has(FLAG_GATEWAY)
            && self.peer_has(FLAG_INTERBANK)
    }

    /// Returns whether both sides support mail.
    pub(super) fn exchanges_mail(&self) -> bool {
        self.terms.supports_mail && self.peer_has(FLAG_MAIL)
    }

    fn peer_has(&self, flag: u8) -> bool {
        self.peer_flags & FLAG_ALERTS != 0 && self.peer_flags & flag != 0
    }

    /// Records the peer's capability flags. If the peer sends only the records that concern this
    /// side, a responder narrows the session to its own author.
    pub(super) fn handle_flags(&mut self, flags: u8, replica: &Replica) {
        self.peer_flags = flags;
        if !self.initiator && self.peer_has(FLAG_FILTERS) {
            self.terms.scope = replica.range_of(self.config.own.first());
        }
    }

    /// Returns the capability flags that this side announces.
    pub(super) fn flags(&self) -> u8 {
        let gateway = if self.terms.is_gateway { FLAG_GATEWAY } else { 0 };
        let filters = if self.terms.filter.is_some() { FLAG_FILTERS } else { 0 };
        let village = match self.terms.village.filter(|_| self.initiator) {
            None => 0,
            Some(VillageHint::Unassigned) => FLAG_VILLAGES,
            Some(VillageHint::Named) => FLAG_VILLAGES | FLAG_NAMED,
        };
        let interbank = if self.terms.supports_interbank { FLAG_INTERBANK } else { 0 };
        let mail = if self.terms.supports_mail { FLAG_MAIL } else { 0 };
        FLAG_ALERTS | gateway | filters | village | interbank | mail
    }

    /// Returns the range of author-id hashes that this side offers to sync. A responder that shows
    /// the peer only one author narrows the range to that author.
    pub(super) fn scope(&self, replica: &Replica) -> Range {
        let announced = self.terms.filter.filter(|_| !self.initiator);
        let narrowed = announced.map_or(self.terms.scope, |filter| filter.shown);
        replica.scope().and(&narrowed).unwrap_or(narrowed)
    }

    /// Returns the id hash, id and state hash of each author in `range` that the peer may see.
    pub(super) fn visible_in<'a>(
        &self,
        replica: &'a Replica,
        range: Range,
    ) -> impl Iterator<Item = (u64, &'a AuthorId, &'a Hash)> + use<'a> {
        let shown = self.terms.filter.map_or(self.terms.scope, |filter| filter.shown);
        let is_village = self.terms.members_only;
        range
            .and(&shown)
            .into_iter()
            .flat_map(move |range| replica.reconciled_in(range, is_village))
    }

    pub(super) fn is_hidden(&self, position: u64) -> bool {
        self.terms.filter.is_some_and(|filter| !filter.shown.contains(position))
    }

    pub(super) fn head_mode(&self) -> HeadMode {
        let is_scoped = self.is_scoped || self.peer_scope != Range::ALL;
        let is_filtered = self.terms.filter.is_some() || self.peer_has(FLAG_FILTERS);
        match is_scoped || is_filtered || self.terms.members_only {
            true => HeadMode::Alerts,
            false => HeadMode::Evidence,
        }
    }
}
