//! Link admission, and clean-up when a link closes.
//!
//! Only permitted peers are admitted, with at most one link each. The stream's task performs the
//! handshake.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hundi_transports::link::{CloseReason, LinkId};
use hundi_transports::rate::Bucket;
use libp2p::PeerId;
use libp2p::swarm::ConnectionId;
use tokio::sync::{mpsc, watch};

use crate::counters::Limit;
use crate::limits::{GOSSIP_REJECTS, OPENING_TIMEOUT, ROTATION_INTERVAL, SEND_WINDOW_MESSAGES};
use crate::opening::Admission;
use crate::task::{AdmissionDecision, AdmittedLink, Outcome};

use super::{Dial, Link, Owner, PendingAdmission, Phase, jitter, request_close};

impl Owner {
    /// Decides whether a stream becomes the link with its peer.
    pub(super) fn decide_admission(&mut self, waiting: PendingAdmission) {
        let connection = self.connections.get(&waiting.connection);
        let Some(connection) = connection.filter(|connection| !connection.closed) else {
            // The connection has closed. Dropping the reply channel tells its task.
            return;
        };
        let (peer, remote, dial) = (connection.peer, connection.remote, connection.dial);
        let stated = waiting.listening.iter().copied();
        let dialled = dial.map(|dial| dial.address);
        let addresses: BTreeSet<SocketAddr> = stated.chain(dialled).collect();
        let refusal = if !self.targets.is_reachable(addresses.iter()) {
            Some(Admission::NotReachable)
        } else if let Some(older) = self.links.get(&peer) {
            if self.me.to_bytes() > peer.to_bytes() {
                // The peer has the lower id and accepted this stream, so it must have lost the
                // older link.
                request_close(older, CloseReason::Replaced);
                self.swarm.close_connection(older.connection);
                self.waiting.insert(peer, waiting);
                return;
            }
            Some(Admission::Duplicate)
        } else if self.stopping.is_some() {
            Some(Admission::Full)
        } else if self.links.len() >= self.limits.links as usize {
            self.shared.counters.count(Limit::Links);
            Some(Admission::Full)
        } else {
            None
        };
        let judgement = match refusal {
            Some(admission) => AdmissionDecision::Refuse(admission),
            None => {
                let admitted = self.admit(peer, waiting.connection, addresses);
                let ports = waiting.listening.iter().map(SocketAddr::port);
                let observed = ports.map(|port| SocketAddr::new(remote.ip(), port));
                self.shared.listed.verify(admitted.link, observed.chain(dialled));
                if let Some(Dial { address, is_explicit: false }) = dial {
                    self.targets.dial_succeeded(self.now(), address);
                }
                self.mark_linked();
                AdmissionDecision::Admit(admitted)
            }
        };
        // If the task has exited, its `Ended` report is already queued.
        let _ = waiting.reply.send(judgement);
    }

    fn admit(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        addresses: BTreeSet<SocketAddr>,
    ) -> AdmittedLink {
        let link = LinkId(self.next_link);
        self.next_link += 1;
        let (sender, window) = mpsc::channel(SEND_WINDOW_MESSAGES);
        let (orders_sender, orders) = watch::channel(None);
        self.shared.windows.insert(link, sender);
        let now = self.now();
        let gossip = Bucket::new(self.limits.gossip_per_link, now);
        let rejects = Bucket::new(GOSSIP_REJECTS, now);
        let (orders_kept, up) = (orders_sender, false);
        let kept =
            Link { link, connection, addresses, close_request: orders_kept, up, gossip, rejects };
        self.links.insert(peer, kept);
        AdmittedLink { link, window, close_request: orders }
    }

    pub(super) fn on_ended(&mut self, id: ConnectionId, outcome: Outcome) {
        self.swarm.close_connection(id);
        let was_link = self.remove_link(id, outcome);
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let (peer, dial) = (connection.peer, connection.dial);
        connection.phase = Phase::Done;
        if connection.closed {
            self.connections.remove(&id);
        }
        match (outcome, dial) {
            (Outcome::WasLink(_), _) | (_, None) => {}
            (Outcome::Refused(Admission::Duplicate), Some(dial)) => {
                match self.links.get_mut(&peer) {
                    Some(link) => {
                        link.addresses.insert(dial.address);
                        self.shared.listed.verify(link.link, [dial.address]);
                        if dial.is_explicit {
                            link.addresses.iter().for_each(|address| self.targets.pin(*address));
                        }
                        self.targets.linked(self.now(), dial.address);
                    }
                    None => self.targets.failed(self.now(), dial.address, jitter()),
                }
            }
            (Outcome::Refused(admission), Some(dial)) => {
                let reason = match admission {
                    Admission::NotReachable => "out of reach",
                    Admission::Full => "link limit reached",
                    Admission::Accept | Admission::Duplicate => "refused",
                };
                self.dial_failed(dial, reason);
                if admission == Admission::Full {
                    self.targets.evicted(self.now(), dial.address, peer, jitter());
                }
            }
            (Outcome::Failed, Some(dial)) => self.dial_failed(dial, "the handshake failed"),
        }
        if was_link && let Some(waiting) = self.waiting.remove(&peer) {
            self.decide_admission(waiting);
        }
    }

    /// Removes the connection's link and schedules redials. Returns whether it had a link.
    fn remove_link(&mut self, id: ConnectionId, outcome: Outcome) -> bool {
        let found = self.links.iter().find(|(_, link)| link.connection == id);
        let Some(peer) = found.map(|(peer, _)| *peer) else {
            return false;
        };
        if let Some(link) = self.links.remove(&peer) {
            let is_eviction = matches!(
                outcome,
                Outcome::WasLink(CloseReason::ClosedHere | CloseReason::ClosedThere)
                    | Outcome::Refused(Admission::Full)
            );
            // A configured peer may have dialled this node after finding it by mDNS, and then
            // closed the link to give another peer a turn. That needs no long wait before
            // redialling.
            let may_be_rotation = outcome == Outcome::WasLink(CloseReason::ClosedThere)
                && self.connections.get(&id).is_some_and(|connection| {
                    connection.dial.is_none()
                        && connection.established.elapsed() >= ROTATION_INTERVAL - OPENING_TIMEOUT
                });
            let (now, spread) = (self.now(), jitter());
            for address in self.served_by(&link) {
                self.targets.lost(now, address, jitter());
                if is_eviction && !(may_be_rotation && self.targets.is_peer(address)) {
                    self.targets.evicted(now, address, peer, spread);
                }
            }
            self.shared.windows.remove(link.link);
            self.shared.listed.close(link.link, link.up);
        }
        true
    }
}
