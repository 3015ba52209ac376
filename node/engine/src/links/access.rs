//! Read access control at a gateway or archive node: which records each peer may receive.
//!
//! Any peer gets certificates, bank heartbeats (bulletins), unexpired freezes and double-spend
//! proofs, and the records of its own authenticated key. A peer can also *follow* (subscribe to)
//! other authors: for a day by submitting one of their entries or, if it is a customer or a village
//! hub, by naming their keys. A peer may ask to sync any range of author ids, so every outgoing
//! item is checked here.

use super::{Link, Links, lacks_limit};
use crate::config::CAN_SERVE;
use crate::control::{LinkRole, MeshStatus};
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
        CAN_SERVE && matches!(self.role, Some(LinkRole::Listed | LinkRole::Gateway(_)))
    }
}

impl Links {
    pub(crate) fn serve_bank(&mut self, bank: BankNumber) {
        self.gateway = Some(bank);
    }

    /// Returns whether this node holds a whole bank's records, and so filters what peers receive.
    pub(crate) fn filters(&self) -> bool {
        CAN_SERVE && (self.gateway.is_some() || self.is_archive)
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
        self.note_trusted_peer(id);
        self.answer_watches(step, replica, id);
    }

    /// Returns the sync filter for a link, or `None` if its peer gets all records.
    pub(super) fn session_filter(&self, replica: &Replica, id: LinkId) -> Option<Filter> {
        let link = self.links.get(&id).filter(|_| self.is_filtered(replica, id))?;
        Some(Filter::new(replica, link.proven.as_ref()))
    }

    /// Returns whether a link's peer gets only the records that concern it. All records pass only
    /// between a bank's own gateways, and between them and their archive nodes.
    pub(super) fn is_filtered(&self, replica: &Replica, id: LinkId) -> bool {
        let gets_all = |link: &Link| {
            self.is_own_bank(link)
                || link.mirrored_bank.is_some()
                || link.is_uplink()
                || link.is_gateway_proved && self.is_archive_peer(replica, link)
        };
        self.filters() && self.links.get(&id).is_some_and(|link| !gets_all(link))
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
        !self.is_filtered(replica, id) || concerns()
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

    /// Returns this node's bank, if the node is a gateway.
    pub(crate) fn gateway_bank(&self) -> Option<BankNumber> {
        self.gateway.filter(|_| CAN_SERVE)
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
        // An archive node's own list of peers says nothing about whom its bank trusts.
        let is_gateway = self.gateway_bank().is_some();
        let is_allowed = |link: &&mut Link| is_customer || is_gateway && link.role.is_some();
        let Some(link) = self.links.get_mut(&id).filter(is_allowed) else { return };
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
        status.is_archive = self.is_archive;
        for (id, link) in self.links.all().filter(|_| self.gateway_bank().is_some()) {
            let is_unnamed = link.may_be_archive() && !self.is_archive_peer(replica, link);
            status.unnamed_archives.extend(link.proven.filter(|_| is_unnamed));
            // Hubs are recognised by their grant subscriptions.
            let may_be_box = !link.watches.is_empty() && link.role.is_none();
            let unknown = link.proven.filter(|key| may_be_box && !replica.is_certified(key));
            status.unknown_boxes.extend(unknown.map(|key| (*id, key)));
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
