//! Read access control at a gateway: which records each peer may receive.
//!
//! Any peer gets certificates, bank heartbeats (bulletins), unexpired freezes and double-spend
//! proofs, and the records of its own authenticated key. A peer can also *follow* (subscribe to)
//! other authors: for a day by submitting one of their entries or, if it is a customer or a village
//! hub, by naming their keys. A peer may ask to sync any range of author ids, so every outgoing
//! item is checked here.

use super::{Link, Links, lacks_limit};
use crate::control::{FullSync, LinkRole, MeshStatus};
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::limits::{
    ENROLMENT_ENTRY_AGE_S, FOLLOWED_MAX, FOLLOWED_PER_LINK_MAX, FOLLOWED_PER_LINK_MIN, FOLLOWED_S,
    WATCHED_MAX,
};
use crate::message::Watched;
use crate::output::{Event, Payload};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, BankNumber, Serial};
use hundi_ledger::record::entry::{Class, Header};
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sync::Filter;

/// The level of a peer's subscription to an author.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Follow {
    Grants,
    /// Subscribed to the author's grants and future checkpoints (signed payment outcomes).
    Outcomes,
    /// Subscribed to the author's grants and checkpoints (signed payment outcomes), and the current
    /// checkpoint has already been sent.
    Answered,
}

impl Link {
    /// Returns whether the peer is listed in the configuration or is an authenticated gateway.
    pub(super) fn is_trusted(&self) -> bool {
        matches!(self.role, Some(LinkRole::Listed | LinkRole::Gateway(_)))
    }

    /// Returns whether the peer runs an earlier release and replicates all authors.
    pub(super) fn is_earlier_full_node(&self) -> bool {
        self.peer.is_some_and(|peer| !peer.is_current && !peer.is_scoped)
    }
}

impl Links {
    pub(crate) fn filter(&mut self, bank: BankNumber, full_sync: FullSync) {
        self.gateway = Some((bank, full_sync));
    }

    /// Returns whether this node is a gateway that filters what its peers receive.
    pub(crate) fn filters(&self) -> bool {
        self.gateway.is_some()
    }

    pub(crate) fn set_role(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        role: LinkRole,
    ) {
        let Some(link) = self.links.get_mut(&id) else {
            self.expected = Some((id, role));
            return;
        };
        if matches!(link.role, Some(LinkRole::Gateway(_))) {
            return;
        }
        if !link.is_trusted() || role != LinkRole::VillageBox {
            link.role = Some(role);
        }
        link.next_sync_ms = step.now_ms;
        self.note_trusted_peer(step, id);
        self.answer_watches(step, replica, id);
    }

    /// Returns the sync filter for a link, or `None` if its peer gets all records.
    pub(super) fn session_filter(&self, replica: &Replica, id: LinkId) -> Option<Filter> {
        let (link, (_, full_sync)) = (self.links.get(&id)?, self.gateway?);
        if self.is_other_bank(replica, link) {
            return Some(Filter::new(replica, None));
        }
        if link.is_trusted() || link.initiator && !self.is_filtered(replica, id) {
            return None;
        }
        let mut filter = Filter::new(replica, link.proven.as_ref());
        filter.exempts_current = full_sync == FullSync::Anybody;
        filter.exempts_earlier = self.exempts_earlier(replica, id, full_sync);
        Some(filter)
    }

    fn exempts_earlier(&self, replica: &Replica, id: LinkId, full_sync: FullSync) -> bool {
        match full_sync {
            FullSync::Anybody => true,
            FullSync::Customers => {
                let is_box = |link: &Link| link.role == Some(LinkRole::VillageBox);
                self.honest_peer(replica, id).is_some() || self.links.get(&id).is_some_and(is_box)
            }
            FullSync::Listed => false,
        }
    }

    pub(super) fn is_filtered(&self, replica: &Replica, id: LinkId) -> bool {
        let (Some(link), Some((_, full_sync))) = (self.links.get(&id), self.gateway) else {
            return false;
        };
        let is_exempt = || match link.peer.filter(|peer| !peer.is_scoped) {
            Some(peer) if peer.is_current => full_sync == FullSync::Anybody,
            Some(_) => self.exempts_earlier(replica, id, full_sync),
            None => false,
        };
        self.is_other_bank(replica, link) || !link.is_trusted() && !is_exempt()
    }

    /// Returns whether a link's peer may receive an item.
    pub(super) fn may_read(&self, replica: &Replica, id: LinkId, key: &Key) -> bool {
        let (Some(link), Some(author)) = (self.links.get(&id), key.author()) else { return true };
        let follow = || link.follows.get(&author).copied();
        let concerns = || match key {
            Key::Receipt(..) => false,
            _ if link.proven == Some(author) => true,
            Key::Entry(..) => false,
            _ if replica.alert(&author).any(|it| it == *key) => true,
            Key::Grant(..) => follow().is_some(),
            _ => follow() >= Some(Follow::Outcomes),
        };
        // A listed peer that has yet to announce itself may be another bank's gateway.
        let is_identified = link.peer.is_some() || !self.supports_interbank(replica);
        !self.filters() || concerns() || is_identified && !self.is_filtered(replica, id)
    }

    /// Subscribes a link to an author, or raises the subscription's level. Returns the previous
    /// level, or `Err` at a limit.
    pub(super) fn follow(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        author: AuthorId,
        follow: Follow,
    ) -> Result<Option<Follow>, ()> {
        let is_full = self.links.followers.len() >= FOLLOWED_MAX;
        let link = self.links.get_mut(&id).ok_or(())?;
        let before = link.follows.get(&author).copied();
        let most = if is_full { FOLLOWED_PER_LINK_MIN } else { FOLLOWED_PER_LINK_MAX };
        if before.is_none() && link.follows.len() >= most {
            step.limit_reached(Cap::FollowedAuthors);
            return Err(());
        }
        link.follows.insert(author, before.map_or(follow, |before| before.max(follow)));
        if follow == Follow::Grants {
            link.submitted_at.remove(&author);
        } else if before.is_none() || link.submitted_at.contains_key(&author) {
            link.submitted_at.insert(author, step.now());
        }
        self.links.followers.insert((author, id));
        Ok(before)
    }

    /// Returns this node's bank, if the node is a gateway that filters what its peers receive.
    pub(crate) fn gateway_bank(&self) -> Option<BankNumber> {
        self.gateway.map(|(bank, _)| bank)
    }

    /// Ends a link's subscriptions to authors whose entries it has not submitted for a day.
    /// Otherwise a permanently connected village hub would receive the records of every past
    /// visitor forever.
    pub(super) fn expire_follows(&mut self, now: u32, id: LinkId) {
        let Some(link) = self.links.get_mut(&id) else { return };
        let expired = link.submitted_at.extract_if(.., |_, at| at.abs_diff(now) > FOLLOWED_S);
        let expired: Vec<AuthorId> = expired.map(|(author, _)| author).collect();
        expired.iter().for_each(|author| _ = link.follows.remove(author));
        expired.into_iter().for_each(|author| _ = self.links.followers.remove(&(author, id)));
    }

    /// Replies to a peer that has uploaded another author's log entry. Sends that author's newer
    /// grants and, if the bank has processed the entry, the bank's signed outcomes (checkpoint) for
    /// that author.
    pub(crate) fn answer_submitted_entry(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        (header, is_undecided): (&Header, bool),
    ) {
        let author = header.author;
        let is_own = self.links.get(&id).is_some_and(|link| link.proven == Some(author));
        if is_own || self.is_router(id) || !self.is_filtered(replica, id) {
            return;
        }
        let Some(known) = replica.author(&author, step) else { return };
        let is_undecided = is_undecided || is_late(known, header);
        if !entitles(replica, known, header, is_undecided) {
            return;
        }
        let level = if is_undecided { Follow::Outcomes } else { Follow::Answered };
        // At the subscription limit the peer still gets this reply, but no later updates.
        let before = self.follow(step, id, author, level).unwrap_or_default();
        let mut keys = Vec::new();
        if before.is_none() {
            keys.extend(newer_grants(replica, known, Some(header.serial)));
        }
        if level == Follow::Answered && before < Some(level) {
            keys.extend(known.checkpoint().map(|_| Key::Checkpoint(author)));
        }
        keys.into_iter().for_each(|key| step.send(id, Payload::Item(key)));
    }

    /// Subscribes a peer to the grants of the `watched` authors. The request is queued until the
    /// peer is authorised.
    pub(super) fn watch(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        watched: &[Watched],
    ) {
        let Some(link) = self.links.get_mut(&id) else { return };
        let room = WATCHED_MAX.saturating_sub(link.watches.len());
        if watched.len() > room {
            step.limit_reached(Cap::FollowedAuthors);
        }
        link.watches.extend(watched.iter().take(room));
        self.answer_watches(step, replica, id);
    }

    pub(super) fn answer_watches(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        let is_customer = self.honest_peer(replica, id).is_some();
        let Some(link) = self.links.get_mut(&id).filter(|it| is_customer || it.role.is_some())
        else {
            return;
        };
        for Watched { author, held } in core::mem::take(&mut link.watches) {
            self.report_for_renewal(step, replica, author);
            if self.follow(step, id, author, Follow::Grants) != Ok(None) {
                continue;
            }
            self.update_subscription(step, replica, author);
            let known = replica.peek(&author, step);
            let keys = known.map(|known| newer_grants(replica, &known, held));
            keys.into_iter().flatten().for_each(|key| step.send(id, Payload::Item(key)));
        }
    }

    /// Tells this gateway's bank that somebody would carry a new grant to `author`. An author with a
    /// valid grant is not reported, so others can cause one renewal per grant lifetime at most.
    pub(crate) fn report_for_renewal(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        author: AuthorId,
    ) {
        if self.gateway_bank() != Some(author.bank) {
            return;
        }
        let (now, period) = (step.now(), (step.now() / 60, replica.bank_time(author.bank)));
        if self.reported.0 != period {
            self.reported = (period, Default::default());
        }
        if replica.knows(&author)
            && self.reported.1.insert(author)
            && lacks_limit(replica, step, &author, now)
            && let Some(bytes) = step.item(&Key::Grant(author, Serial::ENROLMENT))
        {
            step.event(Event::Intake { bytes });
        }
    }

    pub(crate) fn count_peers(&self, replica: &Replica, status: &mut MeshStatus) {
        let is_ordinary =
            |link: &Link| link.peer.is_some_and(|peer| peer.is_scoped) && link.watches.is_empty();
        let counts = |link: &Link| self.filters() && !link.is_trusted() && !is_ordinary(link);
        for (id, link) in self.links.all().filter(|(_, link)| counts(link)) {
            match self.is_filtered(replica, *id) {
                true => status.earlier_peers_filtered += usize::from(link.is_earlier_full_node()),
                false => status.full_sync_peers += 1,
            }
            // Hubs are recognised by their grant subscriptions. A hub on an earlier release sends
            // none, so any such peer that syncs all records may be one.
            let may_be_box = !link.watches.is_empty() || link.is_earlier_full_node();
            let is_unknown =
                |key: &AuthorId| may_be_box && link.role.is_none() && !replica.is_certified(key);
            status.unknown_boxes.extend(link.proven.filter(is_unknown).map(|key| (*id, key)));
        }
    }
}

/// Returns whether an entry has outlived its grant, and the bank has yet to reach it. The replica
/// does not hold one that is newer than the bank's last bulletin, but the bank still decides it.
pub(crate) fn is_late(known: &Author, header: &Header) -> bool {
    header.kind.class() == Class::Money
        && known.grant(header.serial).is_none()
        && header.sequence() >= known.checkpoint().map_or(0, |it| it.undecided_from())
}

/// Returns whether a peer that uploads this entry may read its author's payment outcomes. The
/// entry must be unprocessed, listed in the bank's latest outcomes, or under a valid grant. If that
/// is an enrolment grant, which never expires, the entry must be recent.
pub(crate) fn entitles(
    replica: &Replica,
    known: &Author,
    header: &Header,
    is_undecided: bool,
) -> bool {
    let bank_time = replica.bank_time(header.author.bank);
    let is_recent = header.time.abs_diff(bank_time) <= ENROLMENT_ENTRY_AGE_S;
    let is_named = || {
        let id = header.id(&replica.network());
        known.checkpoint().is_some_and(|it| it.outcome(header.sequence(), &id).is_some())
    };
    let is_valid = known.grant_in_effect(replica.trust(), bank_time, header.serial).is_some();
    is_valid && (header.serial != Serial::ENROLMENT || is_recent) || is_undecided || is_named()
}

/// Returns the keys of an author's unexpired grants with a serial number above `held`, or all of
/// them if `held` is `None`.
pub(crate) fn newer_grants(replica: &Replica, known: &Author, held: Option<Serial>) -> Vec<Key> {
    let grants = known.grants().filter(|grant| {
        Some(grant.serial) > held && replica.bank_time(grant.author.bank) <= grant.expiry
    });
    grants.map(|grant| Key::Grant(grant.author, grant.serial)).collect()
}
