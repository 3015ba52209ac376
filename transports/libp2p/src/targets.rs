//! Dial scheduling. The caller supplies time and jitter, so this module does no IO.
//!
//! *Listed* addresses (persistent peers and the allowlist) are always dialled. *Neighbours*, found
//! by mDNS, take turns in a few connection slots. Both are retried with jittered backoff.
//!
//! A peer that drops a link to make room (an *eviction*) is not redialled for a while. An eviction
//! and a shutdown send the same goodbye message, so that wait applies to the peer id, which a
//! restart changes. A neighbour announces its new id; a listed address is probed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use libp2p::PeerId;

use crate::limits::{
    DISCOVERED_MAX, EVICTION_WAIT, LINK_LASTS, NEIGHBOURS_DIALLED_MAX, REDIAL_FIRST, REDIAL_MAX,
    RESTART_PROBE_INTERVAL, ROTATION_INTERVAL, SHUTDOWN_GRACE,
};

/// Maximum number of peer ids remembered per address.
const PEERS_PER_ADDRESS_MAX: usize = 8;

/// Dial scheduler for the addresses that this node keeps links with.
#[derive(Debug, Default)]
pub(crate) struct Targets {
    targets: BTreeMap<SocketAddr, Target>,
    /// The peer ids that announced each address, oldest first.
    discovered: BTreeMap<SocketAddr, VecDeque<PeerId>>,
    reach: Option<BTreeSet<SocketAddr>>,
    /// Addresses of the persistent peers, which are dialled whether or not an allowlist is set.
    peers: BTreeSet<SocketAddr>,
    rotated_at: Duration,
}

#[derive(Debug)]
struct Target {
    state: State,
    /// Backoff to apply after the next failure.
    wait: Duration,
    is_listed: bool,
    /// Time of the last dial or link. The mDNS-discovered peer that has waited longest is dialled
    /// first.
    last_turn: Option<Duration>,
    /// Random tie-break, so that nodes do not all dial the same mDNS-discovered peers.
    rank: u16,
    eviction: Option<Eviction>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The next dial is due at this time.
    Due(Duration),
    /// A dial or its opening handshake is in progress.
    Dialling,
    /// A link is up. `is_scheduled` is set if it resulted from [`Targets::take_due`].
    Linked { since: Duration, is_scheduled: bool },
}

/// A period after a link was deliberately closed or refused, during which that peer id is not
/// redialled.
#[derive(Clone, Copy, Debug)]
struct Eviction {
    peer: PeerId,
    since: Duration,
    until: Duration,
}

impl Targets {
    /// Returns whether a link is allowed: no allowlist is set, or one of the addresses is on it or
    /// is a configured peer.
    pub(crate) fn is_reachable<'a>(&self, mut any: impl Iterator<Item = &'a SocketAddr>) -> bool {
        let Some(reach) = &self.reach else { return true };
        any.any(|address| reach.contains(address) || self.peers.contains(address))
    }

    /// Returns whether the address was given to [`Targets::set_peers`].
    pub(crate) fn is_peer(&self, address: SocketAddr) -> bool {
        self.peers.contains(&address)
    }

    /// Replaces the allowlist of peer addresses. New addresses are due for dialling immediately.
    pub(crate) fn set_list(&mut self, now: Duration, reach: Option<BTreeSet<SocketAddr>>) {
        if self.reach.is_none() && reach.is_some() {
            self.targets.retain(|_, target| target.is_listed);
        }
        self.reach = reach;
        self.rebuild_targets(now);
    }

    /// Replaces the configured peers, which are always dialled. New addresses are due immediately.
    pub(crate) fn set_peers(&mut self, now: Duration, peers: BTreeSet<SocketAddr>) {
        for address in peers.difference(&self.peers) {
            self.targets.remove(address);
        }
        self.peers = peers;
        self.rebuild_targets(now);
    }

    /// Records an mDNS announcement. Returns whether it evicted another address from the full
    /// table.
    pub(crate) fn discovered(
        &mut self,
        now: Duration,
        address: SocketAddr,
        by: PeerId,
        jitter: u16,
    ) -> bool {
        let displaces = self.room() == 0 && !self.discovered.contains_key(&address);
        if displaces {
            self.displace();
        }
        let announced = self.discovered.entry(address).or_default();
        if announced.contains(&by) {
            return false;
        }
        if announced.len() == PEERS_PER_ADDRESS_MAX {
            announced.pop_front();
        }
        announced.push_back(by);
        self.rebuild_targets(now);
        if let Some(target) = self.targets.get_mut(&address) {
            target.rank = jitter;
            target.eviction.take_if(|eviction| eviction.peer != by);
            if matches!(target.state, State::Due(_)) && target.eviction.is_none() {
                // Responses to one mDNS query arrive together. Add jitter so that the fastest
                // responders do not take every connection slot.
                target.state = State::Due(now + fraction(REDIAL_FIRST, jitter));
                target.wait = REDIAL_FIRST;
            }
        }
        displaces
    }

    /// Returns the number of free entries in the mDNS address table.
    pub(crate) fn room(&self) -> usize {
        DISCOVERED_MAX.saturating_sub(self.discovered.len())
    }

    /// Returns the peer ids in the mDNS address table.
    pub(crate) fn announcers(&self) -> BTreeSet<PeerId> {
        self.discovered.values().flatten().copied().collect()
    }

    /// Evicts the mDNS address whose next dial is furthest away, preferably one without a link.
    fn displace(&mut self) {
        let furthest = self.discovered.keys().copied().max_by_key(|address| {
            self.targets.get(address).map(|target| {
                let is_idle = matches!(target.state, State::Due(_));
                (is_idle, !target.state.takes_slot(), target.last_turn, target.rank)
            })
        });
        if let Some(address) = furthest {
            self.discovered.remove(&address);
        }
    }

    /// Removes an expired mDNS announcement. The address stays if a restarted node announced it
    /// under a new id.
    pub(crate) fn expired(&mut self, now: Duration, address: SocketAddr, by: &PeerId) {
        if let Some(peers) = self.discovered.get_mut(&address) {
            peers.retain(|peer| peer != by);
            if peers.is_empty() {
                self.forget(now, address);
            }
        }
    }

    /// Removes an address from the mDNS table.
    pub(crate) fn forget(&mut self, now: Duration, address: SocketAddr) {
        self.discovered.remove(&address);
        self.rebuild_targets(now);
    }

    fn rebuild_targets(&mut self, now: Duration) {
        let mut wanted = self.peers.clone();
        match &self.reach {
            Some(reach) => wanted.extend(reach),
            None => wanted.extend(self.discovered.keys()),
        }
        self.targets.retain(|address, _| wanted.contains(address));
        for address in wanted {
            let target = self.targets.entry(address).or_insert_with(|| Target::new(now));
            target.is_listed = self.reach.is_some() || self.peers.contains(&address);
        }
    }

    fn neighbours(&self) -> impl Iterator<Item = (&SocketAddr, &Target)> {
        self.targets.iter().filter(|(_, target)| !target.is_listed)
    }

    fn free_slots(&self) -> usize {
        let taken = self.neighbours().filter(|(_, target)| target.state.takes_slot()).count();
        NEIGHBOURS_DIALLED_MAX.saturating_sub(taken)
    }

    /// Returns the addresses to dial now, and marks them as being dialled.
    #[must_use]
    pub(crate) fn take_due(&mut self, now: Duration) -> Vec<SocketAddr> {
        let free_slots = self.free_slots();
        let (listed, mut neighbours): (Vec<_>, Vec<_>) = (self.targets.iter_mut())
            .filter(|(_, target)| target.is_listed || free_slots > 0)
            .filter(|(_, target)| target.state.due().is_some_and(|due| due <= now))
            .partition(|(_, target)| target.is_listed);
        neighbours.sort_by_key(|(_, target)| (target.last_turn, target.rank));
        neighbours.truncate(free_slots);
        let mut due = Vec::new();
        for (address, target) in listed.into_iter().chain(neighbours) {
            target.state = State::Dialling;
            target.last_turn = Some(now);
            due.push(*address);
        }
        due
    }

    /// Returns the mDNS-discovered peer whose link should close now, to free its connection slot
    /// for a waiting one.
    #[must_use]
    pub(crate) fn take_rotation(&mut self, now: Duration) -> Option<SocketAddr> {
        let (_, address) = self.next_rotation().filter(|(at, _)| *at <= now)?;
        self.rotated_at = now;
        Some(address)
    }

    /// Returns when the oldest link to an mDNS-discovered peer should be replaced, and its address.
    /// Returns `None` unless every connection slot is in use and another peer is waiting.
    fn next_rotation(&self) -> Option<(Duration, SocketAddr)> {
        let links = || {
            self.neighbours().filter_map(|(address, target)| match target.state {
                State::Linked { since, is_scheduled: true } => Some((since, *address)),
                _ => None,
            })
        };
        if links().count() < NEIGHBOURS_DIALLED_MAX {
            return None;
        }
        let waiting = self.neighbours().filter_map(|(_, target)| target.state.due()).min()?;
        let (since, oldest) = links().min()?;
        Some((waiting.max(since.max(self.rotated_at) + ROTATION_INTERVAL), oldest))
    }

    /// Returns the time at which the next dial or link replacement is due.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        let has_slot = self.free_slots() > 0;
        let dialable = self.targets.values().filter(|target| target.is_listed || has_slot);
        let rotation = self.next_rotation().map(|(at, _)| at);
        dialable.filter_map(|target| target.state.due()).chain(rotation).min()
    }

    /// Records a failed dial and backs off exponentially. `jitter` picks a delay in the upper half
    /// of the backoff, so that two peers do not keep dialling simultaneously.
    pub(crate) fn failed(&mut self, now: Duration, address: SocketAddr, jitter: u16) {
        let target = self.targets.get_mut(&address);
        if let Some(target) = target.filter(|target| target.state == State::Dialling) {
            target.back_off(now, jitter);
        }
    }

    /// Records that a dial from [`Targets::take_due`] became a link, which keeps its connection
    /// slot.
    pub(crate) fn dial_succeeded(&mut self, now: Duration, address: SocketAddr) {
        let target = self.targets.get_mut(&address);
        if let Some(target) = target.filter(|target| target.state == State::Dialling) {
            target.link(now, true);
        }
    }

    /// Records that the address has a link, whichever side dialled.
    pub(crate) fn linked(&mut self, now: Duration, address: SocketAddr) {
        let target = self.targets.get_mut(&address);
        if let Some(target) = target.filter(|it| !matches!(it.state, State::Linked { .. })) {
            target.link(now, false);
        }
    }

    /// Marks a link as explicitly requested, so that it uses no connection slot and is never closed
    /// to make room for another peer.
    pub(crate) fn pin(&mut self, address: SocketAddr) {
        let state = self.targets.get_mut(&address).map(|target| &mut target.state);
        if let Some(State::Linked { is_scheduled, .. }) = state {
            *is_scheduled = false;
        }
    }

    /// Records a closed link and schedules a redial. Resets the backoff if the link lasted long
    /// enough.
    pub(crate) fn lost(&mut self, now: Duration, address: SocketAddr, jitter: u16) {
        if let Some(target) = self.targets.get_mut(&address) {
            if let State::Linked { since, .. } = target.state
                && now.saturating_sub(since) >= LINK_LASTS
            {
                target.wait = REDIAL_FIRST;
            }
            target.last_turn = Some(now);
            target.back_off(now, jitter);
        }
    }

    /// Suspends new links with `peer` for about [`EVICTION_WAIT`]. Call after [`Targets::lost`] or
    /// [`Targets::failed`] if either side closed the link deliberately or was full.
    pub(crate) fn evicted(
        &mut self,
        now: Duration,
        address: SocketAddr,
        peer: PeerId,
        jitter: u16,
    ) {
        let target = self.targets.get_mut(&address);
        let Some(target) = target.filter(|target| target.state.due().is_some()) else {
            return;
        };
        let until = now + EVICTION_WAIT * 3 / 4 + fraction(EVICTION_WAIT / 2, jitter);
        target.eviction = Some(Eviction { peer, since: now, until });
        let announcer = self.discovered.get(&address).and_then(VecDeque::back);
        if !target.is_listed && announcer == Some(&peer) {
            // The address needs no probing: mDNS reports when its node restarts.
            target.state = State::Due(until);
        }
    }

    /// Returns whether a scheduled dial reached a `peer` with which new links are still suspended
    /// (see [`Targets::evicted`]). If so, schedules the next dial, and the caller must disconnect.
    #[must_use]
    pub(crate) fn defer(&mut self, now: Duration, address: SocketAddr, peer: PeerId) -> bool {
        let Some(target) = self.targets.get_mut(&address) else {
            return false;
        };
        let Some(eviction) = target.eviction.filter(|it| it.peer == peer && now < it.until) else {
            return false;
        };
        let stopped_by = eviction.since + SHUTDOWN_GRACE;
        let probe = if now < stopped_by { stopped_by } else { now + RESTART_PROBE_INTERVAL };
        target.state = State::Due(probe.min(eviction.until));
        true
    }
}

impl Target {
    fn new(now: Duration) -> Self {
        let (state, wait) = (State::Due(now), REDIAL_FIRST);
        Target { state, wait, is_listed: false, last_turn: None, rank: 0, eviction: None }
    }

    fn link(&mut self, now: Duration, is_scheduled: bool) {
        self.state = State::Linked { since: now, is_scheduled };
        self.eviction = None;
    }

    fn back_off(&mut self, now: Duration, jitter: u16) {
        self.state = State::Due(now + jittered(self.wait, jitter));
        self.wait = (self.wait * 2).min(REDIAL_MAX);
    }
}

impl State {
    fn due(self) -> Option<Duration> {
        match self {
            State::Due(at) => Some(at),
            State::Dialling | State::Linked { .. } => None,
        }
    }

    fn takes_slot(self) -> bool {
        matches!(self, State::Dialling | State::Linked { is_scheduled: true, .. })
    }
}

fn jittered(wait: Duration, jitter: u16) -> Duration {
    wait / 2 + fraction(wait / 2, jitter)
}

fn fraction(span: Duration, jitter: u16) -> Duration {
    span * u32::from(jitter) / u32::from(u16::MAX)
}

#[cfg(test)]
mod tests;
