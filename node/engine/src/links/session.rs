//! Sync session scheduling, budgets and result handling.

use super::{Link, Links, PeerMessage};
use crate::input::{LinkId, LinkKind};
use crate::limit_counters::Cap;
use crate::limits::{
    CERTIFIED_SCANS_PER_MINUTE, OWN_PUSHES_MAX, STRANGER_SCANS_PER_MINUTE, SYNC_BACKOFF_MAX,
    SYNC_FORCED_ONE_IN,
};
use crate::message::{TAG_SYNC_OPEN, TAG_SYNC_OPEN_MORE};
use crate::output::Event;
use crate::step::Step;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hundi_ledger::replica::Replica;
use hundi_ledger::replica::range::Range;
use hundi_ledger::sync::{
    CACHE_OFFERED_MAX, Config as SyncConfig, Out, Session, SyncError, TAG_ITEM, Terms,
};

impl Links {
    /// Starts a sync session on a link, if this end is the one that starts them.
    pub(crate) fn start_session(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
    ) -> Vec<Out> {
        if !self.links.get(&id).is_some_and(Link::opens_sessions) {
            return Vec::new();
        }
        let force = step.random_bytes()[0].is_multiple_of(SYNC_FORCED_ONE_IN);
        self.open_session(step, replica, id, force)
    }

    /// Opens a sync session as initiator or responder. Only the initiator gets initial outputs.
    pub(super) fn open_session(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        force: bool,
    ) -> Vec<Out> {
        let has_role = self.links.get(&id).is_some_and(|link| link.role.is_some());
        let scans = match has_role || self.proven_peer(replica, id).is_some() {
            true => CERTIFIED_SCANS_PER_MINUTE,
            false => STRANGER_SCANS_PER_MINUTE,
        };
        let (terms, is_filtered) = (self.terms(replica, id), self.is_filtered(replica, id));
        let is_carrying = self.is_scoped_to_self(id) || self.is_foreign(id);
        let is_gossiped = self.links.get(&id).is_some_and(|link| self.is_gossiped(link));
        // A peer with restricted access compares only freezes, double-spend proofs and its own
        // records, so its scan cost is lower.
        let core = if is_filtered { replica.alerts_len() } else { replica.core_len() };
        let (core, value) = (core as u64, core_fingerprint(replica));
        let is_in_front = self.links.front.contains_key(&id);
        self.note_outage(step, replica, step.now());
        let listed = if is_carrying { Vec::new() } else { self.next_listed(replica, id) };
        let Some(link) = self.links.get_mut(&id) else { return Vec::new() };
        link.end_session();
        link.notifications.start_session();
        link.carrying.chosen = None;
        link.skipped_entries = 0;
        let looks_max = link.scan_budget.left(step.now_ms, scans, core);
        if looks_max < core {
            step.limit_reached(Cap::SessionWork);
            self.schedule(step, id); // The peer has used up its rate limit on sync work, so retry later.
            return Vec::new();
        }
        // Do not offer cached items to phones if there are many: a hub caches a whole village's
        // receipts, and a large bank more than a phone can process.
        let is_much = !is_in_front || replica.cached_len() > CACHE_OFFERED_MAX;
        let offers = !(link.is_web_wallet() || link.kind == LinkKind::Bank && is_much);
        link.offered.retain(|key| offers && replica.is_cached(key));
        // A sync session ends early if both peers' record hashes match, but those hashes exclude
        // cached items. Force a full session if any cached item has not been offered to this peer.
        let force = force
            || offers && !is_carrying && !is_filtered && link.offered.len() < replica.cached_len();
        let force = force || link.notifications.is_unanswered() || !listed.is_empty();
        let config = SyncConfig {
            own: self.own.into_iter().collect(),
            // No limit here: `send_item` rate-limits other people's items, both in sync sessions
            // and in pushes.
            others_items_max: usize::MAX,
            force,
            // Predict whether the peer's records differ. Local changes do not imply that on a
            // gossip link, because the peer has received them too.
            differs: match link.in_sync {
                None => false,
                Some(true) => !is_gossiped && link.synced_value != Some(value),
                Some(false) => true,
            },
            looks_max,
            offered: if is_carrying { BTreeSet::new() } else { core::mem::take(&mut link.offered) },
            ..SyncConfig::default()
        };
        let hash = &link.handshake_hash;
        let (mut session, outs) =
            Session::open_with(link.initiator, hash, replica, step, config, terms);
        if !offers {
            session.offer_no_cache();
        }
        session.list_authors(listed);
        link.session = Some(session);
        link.busy = false;
        outs
    }

    fn terms(&self, replica: &Replica, id: LinkId) -> Terms {
        let mut terms = Terms::default();
        let Some(link) = self.links.get(&id) else { return terms };
        if link.is_uplink() {
            terms.scope = replica.range_of(self.own.as_ref());
        }
        self.apply_boundary(replica, link, &mut terms);
        terms.filter = self.session_filter(replica, id);
        terms.is_gateway = self.gateway_bank().is_some();
        terms.supports_interbank = self.supports_interbank(replica);
        terms.supports_mail = true;
        // Announce this node's sync capabilities, unless both ends are ordinary nodes that
        // replicate everything and have already exchanged them.
        terms.announces =
            self.filters() || link.peer.is_none_or(|peer| peer.is_scoped || peer.is_gateway);
        terms
    }

    pub(super) fn handle_session_message(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        bytes: &[u8],
    ) -> Option<PeerMessage> {
        if matches!(bytes.first(), Some(&(TAG_SYNC_OPEN | TAG_SYNC_OPEN_MORE))) {
            // Only the link's initiator opens sessions. A new session replaces the running one.
            if self.links.get(&id)?.initiator {
                self.penalise(step, id);
                return None;
            }
            if self.defers_opening(step, id, bytes) {
                return None;
            }
            self.open_session(step, replica, id, false);
        }
        let is_router = self.is_router(id);
        let is_customer = self.filters() && self.honest_peer(replica, id).is_some();
        let link = self.links.get_mut(&id)?;
        // Without a session, this message was in flight when the last one ended, so ignore it.
        let session = link.session.as_mut()?;
        link.notifications.handle_message(bytes);
        // Another gateway forwards entries at any time, and no session would repeat them.
        let is_early = session.is_unanswered() || is_router;
        let handled = session.handle(bytes, replica, step);
        if handled.is_ok() {
            link.peer = session.peer().or(link.peer);
            link.mail.is_supported |= link.peer.is_some_and(|peer| peer.supports_mail);
        }
        match handled {
            Ok(outs) if !outs.is_empty() => return Some(PeerMessage::Session(outs)),
            Ok(_) => {
                let item = bytes.strip_prefix(&[TAG_ITEM])?.to_vec();
                // A payee's contested payments look suspicious, but its bank needs them all.
                link.skipped_entries += 1;
                let is_early = is_early || is_customer && link.skipped_entries <= OWN_PUSHES_MAX;
                return Some(PeerMessage::Skipped { item, is_early });
            }
            Err(error) => {
                link.end_session();
                self.schedule(step, id);
                // A late message from a replaced session is not a protocol violation.
                match error {
                    SyncError::Decode(_) => self.penalise(step, id),
                    SyncError::TooManyMessages | SyncError::TooManySymbols => {
                        self.penalise(step, id);
                    }
                    SyncError::TooManyTurns | SyncError::TooManyLooks => {
                        step.limit_reached(Cap::SessionWork);
                    }
                    SyncError::NotDue => {}
                }
            }
        }
        None
    }

    /// Records that the link's sync session has transferred an item, which resets the idle backoff.
    pub(crate) fn mark_busy(&mut self, id: LinkId) {
        if let Some(link) = self.links.get_mut(&id) {
            link.busy = true;
        }
    }

    /// Finishes a sync session. Returns the ranges of author ids for which this node and the peer
    /// hold the same records. The list is empty if the two did not end in sync.
    pub(crate) fn session_done(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        in_sync: bool,
    ) -> Vec<Range> {
        let mut same = self.finish_crossing(step.now(), replica, id);
        let has_more_to_list = self.finish_listing(step, replica, id);
        let Some(link) = self.links.get_mut(&id) else { return same };
        let compared = link.session.as_ref().and_then(|session| session.whole(replica));
        if link.session.as_ref().is_some_and(Session::has_deferred_authors) {
            step.limit_reached(Cap::SessionWork);
        }
        link.end_session();
        link.synced_value = in_sync.then(|| core_fingerprint(replica));
        link.in_sync = Some(in_sync);
        link.idle_sessions =
            if in_sync && !link.busy { link.idle_sessions.saturating_add(1) } else { 0 };
        step.event(Event::Synced { link: id, in_sync });
        self.schedule(step, id);
        if has_more_to_list {
            self.sync_soon(step.now_ms, id);
        }
        self.finish_upload(step, id);
        self.answer_watches(step, replica, id);
        self.retry_gateway_proof(step, replica, id);
        self.note_trusted_peer(id);
        self.deliver_queued(step, replica, id);
        self.announce_restore(step, replica, id);
        self.expire_follows(step.now(), id);
        self.demote_if_passive(step, replica, id);
        same.extend(compared);
        if in_sync { same } else { Vec::new() }
    }

    /// Schedules a link's next sync session, with exponential backoff while idle and 25% jitter
    /// either way so that nodes do not all sync at once.
    fn schedule(&mut self, step: &mut Step<'_>, id: LinkId) {
        let jitter = u64::from(step.random_bytes()[0]);
        let interval = self.sync_interval_ms;
        let Some(link) = self.links.get_mut(&id) else { return };
        let backed_off = interval.saturating_mul(1 << link.idle_sessions.min(SYNC_BACKOFF_MAX));
        let spread = backed_off / 2 * jitter / 255;
        let wait = (backed_off - backed_off / 4).saturating_add(spread);
        link.next_sync_ms = step.now_ms.saturating_add(wait);
    }

    /// Returns the links on which a sync session is due, and resets their stall timers.
    pub(crate) fn take_due(&mut self, now_ms: u64) -> Vec<LinkId> {
        let due = |link: &Link| link.opens_sessions() && link.due_ms() <= now_ms;
        let links = self.links.front.iter_mut().filter(|(_, link)| due(link));
        let heard = links.map(|(id, link)| {
            link.last_received_ms = now_ms;
            *id
        });
        heard.collect()
    }

    /// Returns when the next sync session is due on any link, in Unix milliseconds.
    pub(crate) fn due_ms(&self) -> Option<u64> {
        self.links.front.values().filter(|link| link.opens_sessions()).map(Link::due_ms).min()
    }

    /// Aborts the running sync sessions, except on a gateway's low-priority phone links.
    pub(crate) fn end_sessions(&mut self) {
        self.links.front.values_mut().for_each(Link::end_session);
    }
}

/// Returns a short fingerprint of the replicated records, to detect changes.
fn core_fingerprint(replica: &Replica) -> [u8; 8] {
    replica.fingerprint(&[0; 32])
}
