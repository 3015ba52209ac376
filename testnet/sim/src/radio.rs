//! Network model. Links come and go as people move. A link delivers frames in order or fails, while
//! gossip may be lost, duplicated or delayed.

use super::couriers::BOX;
use super::event::Event;
use super::movement::{Mover, Point, distance_squared};
use super::ways::Connectivity;
use super::world::{Phase, World};
use super::{Invariant, Violation};
use hundi_engine::output::CloseReason;
use hundi_engine::parcel::ParcelReceiver;
use hundi_engine::{Acceptance, Input, LinkId, LinkKind};
use hundi_ledger::sync::TAG_ITEM;
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of links per gateway.
const GATEWAY_LINKS_MAX: usize = 24;
/// Maximum send backlog on a link, in milliseconds. A link that exceeds it is dropped.
const QUEUE_MS_MAX: u64 = 30_000;
/// Minimum time between the starts of two links between the same nodes.
const RECONNECT_MS: u64 = 20_000;
/// Capacity of a node's gossip deduplication set, which is cleared when full.
const SEEN_GOSSIP_MAX: usize = 4_096;

/// A link between two nodes. End 0 is the initiator.
pub(super) struct Link {
    pub(super) ends: [u32; 2],
    handshake_hash: [u8; 32],
    gossip: bool,
    /// Whether this is an internet link from end 0 to its own bank's gateway.
    is_uplink: bool,
    latency_ms: u64,
    bytes_per_s: u64,
    /// Whether each end's engine has received `LinkUp`.
    up: [bool; 2],
    /// When each end finishes transmitting its queued frames.
    free_ms: [u64; 2],
    /// When the link was opened.
    pub(super) since_ms: u64,
}

/// State of the simulated network: node positions, links and partitions.
pub(super) struct RadioState {
    pub(super) rng: SeededRng,
    pub(super) movers: Vec<Mover>,
    pub(super) links: BTreeMap<u64, Link>,
    next: u64,
    cells: BTreeMap<(i64, i64), BTreeSet<u32>>,
    /// The grid cell of each node at its last scan.
    cell_of: Vec<Option<(i64, i64)>>,
    last_linked_ms: BTreeMap<(u32, u32), u64>,
    /// Each node's side of the network partition, while there is one.
    pub(super) sides: Option<Vec<bool>>,
    /// No node scans for peers before this time, such as during a night.
    pub(super) silent_until_ms: u64,
    pub(super) jammed: bool,
    /// Whether the phones that the scenario cuts off are cut off now.
    pub(super) has_outage: bool,
}

impl RadioState {
    pub(super) fn new(rng: SeededRng, movers: Vec<Mover>) -> Self {
        let cell_of = vec![None; movers.len()];
        Self {
            rng,
            movers,
            links: BTreeMap::new(),
            next: 0,
            cells: BTreeMap::new(),
            cell_of,
            last_linked_ms: BTreeMap::new(),
            sides: None,
            silent_until_ms: 0,
            jammed: false,
            has_outage: false,
        }
    }

    fn are_partitioned(&self, a: u32, b: u32) -> bool {
        self.sides.as_ref().is_some_and(|sides| sides[a as usize] != sides[b as usize])
    }

    fn update_cell(&mut self, node: u32, at: Point, cell_cm: i64) {
        let cell = (at.0.div_euclid(cell_cm), at.1.div_euclid(cell_cm));
        let held = self.cell_of[node as usize].replace(cell);
        if held != Some(cell) {
            if let Some(inside) = held.and_then(|held| self.cells.get_mut(&held)) {
                inside.remove(&node);
            }
            self.cells.entry(cell).or_default().insert(node);
        }
    }

    /// Returns the other nodes in the 3 by 3 grid cells around `node`.
    fn nearby_nodes(&self, node: u32) -> BTreeSet<u32> {
        let Some((x, y)) = self.cell_of[node as usize] else { return BTreeSet::new() };
        let cells = (x - 1..=x + 1).flat_map(|x| (y - 1..=y + 1).map(move |y| (x, y)));
        let inside = cells.filter_map(|cell| self.cells.get(&cell)).flatten();
        inside.copied().filter(|other| *other != node).collect()
    }
}

impl Link {
    fn other(&self, node: u32) -> u32 {
        if self.ends[0] == node { self.ends[1] } else { self.ends[0] }
    }

    fn end_of(&self, node: u32) -> usize {
        usize::from(self.ends[0] != node)
    }
}

impl World {
    fn position(&mut self, node: u32) -> Point {
        let now_ms = self.schedule.now_ms();
        let radio = &self.scenario.radio;
        self.radio.movers[node as usize].position_at(now_ms, radio.villages, radio)
    }

    /// Runs a radio scan: drops the links that are out of range, and connects to peers in range.
    pub(super) fn scan(&mut self, node: u32) {
        let wait_ms = 1_000 * u64::from(self.scenario.radio.scan_s);
        match self.phase {
            Phase::Storm => {}
            // Keep scheduling scans, because a scripted experiment may enable movement later.
            Phase::Scripted => return self.schedule.after(wait_ms, Event::Scan { node }),
            _ => return,
        }
        let way = self.node(node).connectivity;
        if way != Connectivity::Village {
            return self.try_uplink(node, way);
        }
        let wait_ms = self.radio.rng.between(wait_ms / 2, wait_ms * 3 / 2);
        let silent = self.radio.silent_until_ms;
        if silent > self.now_ms() {
            let late = self.radio.rng.between(0, wait_ms);
            return self.schedule.at(silent + late, Event::Scan { node });
        }
        self.schedule.after(wait_ms, Event::Scan { node });
        if !self.node(node).device.is_up() {
            return;
        }
        let range_cm = i64::from(self.scenario.radio.range_m) * 100;
        let here = self.position(node);
        self.radio.update_cell(node, here, range_cm);
        let reach = (range_cm * range_cm) as u64;
        let links: Vec<u64> = self.node(node).links.iter().copied().collect();
        for link in links {
            let Some(other) = self.radio.links.get(&link).map(|link| link.other(node)) else {
                continue;
            };
            if distance_squared(here, self.position(other)) > reach {
                self.drop_link(link);
            }
        }
        let loss = u64::from(self.scenario.radio.loss_percent);
        let loss = if self.radio.jammed { 90 } else { loss };
        for other in self.radio.nearby_nodes(node) {
            if self.can_connect(node, other)
                && distance_squared(here, self.position(other)) <= reach
                && !self.radio.rng.percent(loss)
            {
                self.connect(node, other);
            }
        }
    }

    fn has_room(&self, node: u32) -> bool {
        let at = &self.nodes[node as usize];
        let phone = self.scenario.radio.links_max as usize;
        at.links.len() < if at.gateway_of.is_some() { GATEWAY_LINKS_MAX } else { phone }
    }

    pub(super) fn can_connect(&self, a: u32, b: u32) -> bool {
        let pair = (a.min(b), a.max(b));
        let met = self.radio.last_linked_ms.get(&pair);
        let links = &self.nodes[a as usize].links;
        let linked = links.iter().filter_map(|link| self.radio.links.get(link));
        self.nodes[b as usize].device.is_up()
            && !self.radio.are_partitioned(a, b)
            && self.is_cut_off(a) == self.is_cut_off(b)
            && met.is_none_or(|met| met + RECONNECT_MS <= self.schedule.now_ms())
            && !linked.into_iter().any(|link| link.other(a) == b)
            && self.has_room(a)
            && self.has_room(b)
    }

    /// Opens a Wi-Fi or Bluetooth link with random latency and duration between two nodes in range.
    fn connect(&mut self, a: u32, b: u32) {
        let radio = self.scenario.radio;
        let rng = &mut self.radio.rng;
        let wifi = rng.percent(u64::from(radio.wifi_percent));
        let (latency_ms, bytes_per_s, lasts_ms) = if wifi {
            (rng.between(2, 15), 1_000_000, rng.between(60_000, 1_200_000))
        } else {
            let lasts_ms = 1_000 * rng.between(3, u64::from(radio.contact_s));
            (rng.between(20, 90), 20_000, lasts_ms)
        };
        let link = self.begin_link([a, b], wifi, latency_ms, bytes_per_s);
        if self.is_steady() {
            return; // The link lasts until the nodes move out of range.
        }
        self.schedule.after(lasts_ms, Event::LinkEnds { link });
    }

    /// Opens a link that lasts until it is dropped, and returns its ID.
    pub(super) fn begin_link(
        &mut self,
        ends: [u32; 2],
        gossip: bool,
        latency_ms: u64,
        bytes_per_s: u64,
    ) -> u64 {
        self.radio.next += 1;
        self.counters.contacts += 1;
        let id = self.radio.next;
        let handshake_hash = self.radio.rng.bytes();
        let (up, free_ms, since_ms) = ([false; 2], [0; 2], self.schedule.now_ms());
        let link = Link {
            ends,
            handshake_hash,
            gossip,
            is_uplink: false,
            latency_ms,
            bytes_per_s,
            up,
            free_ms,
            since_ms,
        };
        self.radio.links.insert(id, link);
        let [a, b] = ends;
        self.radio.last_linked_ms.insert((a.min(b), a.max(b)), self.schedule.now_ms());
        for node in ends {
            self.node(node).links.insert(id);
        }
        // The responder completes the handshake first, while its reply is still in flight.
        self.schedule.after(latency_ms, Event::LinkUp { link: id, end: 1 });
        self.schedule.after(2 * latency_ms, Event::LinkUp { link: id, end: 0 });
        id
    }

    /// Opens an internet link from a phone to a gateway.
    pub(super) fn begin_uplink(&mut self, phone: u32, site: u32, latency_ms: u64) -> u64 {
        let id = self.begin_link([phone, site], false, latency_ms, 250_000);
        let is_own =
            self.nodes[site as usize].gateway_of == Some(phone % u32::from(self.scenario.banks));
        self.radio.links.entry(id).and_modify(|link| link.is_uplink = is_own);
        id
    }

    pub(super) fn link_up(&mut self, id: u64, end: u8) {
        let Some(link) = self.radio.links.get_mut(&id) else { return };
        link.up[usize::from(end)] = true;
        let node = link.ends[usize::from(end)];
        let (handshake_hash, gossip) = (link.handshake_hash, link.gossip);
        let kind = match gossip {
            _ if self.scenario.ways.village.is_some() && link.ends[1] == BOX => LinkKind::Post,
            true => LinkKind::Gossip,
            false => LinkKind::Mesh,
        };
        let (other, is_uplink) = (link.other(node), link.is_uplink);
        self.assign_role(node, id, other, is_uplink);
        let input = Input::LinkUp { link: LinkId(id), handshake_hash, initiator: end == 0, kind };
        self.input(node, input);
        self.adversary_link_up(node, id);
    }

    /// Drops a link, losing any frames in flight.
    pub(super) fn drop_link(&mut self, id: u64) {
        let Some(link) = self.radio.links.remove(&id) else { return };
        self.record_contact(id, &link);
        for (end, node) in link.ends.into_iter().enumerate() {
            self.node(node).links.remove(&id);
            if link.up[end] && self.node(node).device.is_up() {
                self.input(node, Input::LinkDown { link: LinkId(id) });
            }
        }
    }

    /// Closes a link at a node's request. Closing it for misbehaviour is a violation if both nodes
    /// are honest.
    pub(super) fn close(&mut self, node: u32, id: u64, reason: CloseReason) {
        let other = self.radio.links.get(&id).map(|link| link.other(node));
        if let Some(other) = other
            && reason == CloseReason::Misbehaviour
            && self.node(node).is_honest()
            && self.node(other).is_honest()
        {
            let what = format!("node {node} lets node {other} go for misbehaviour");
            self.report_violation(Invariant::NoFraming, what);
        }
        self.drop_link(id);
    }

    /// Checks an outgoing frame, lets an adversarial sender rewrite it, and transmits the result.
    pub(super) fn send(&mut self, node: u32, id: u64, bytes: Vec<u8>) {
        self.check_outgoing_frame(node, &bytes);
        for bytes in self.adversary_rewrite_frame(node, bytes) {
            self.transmit(node, id, bytes);
        }
    }

    /// Queues a frame on a link. Frames arrive intact and in order, unless the link drops first.
    pub(super) fn transmit(&mut self, node: u32, id: u64, bytes: Vec<u8>) {
        let now_ms = self.now_ms();
        self.record_frame(node, &bytes);
        let Some(link) = self.radio.links.get_mut(&id) else { return };
        let end = link.end_of(node);
        let takes_ms = bytes.len() as u64 * 1_000 / link.bytes_per_s;
        let free_ms = link.free_ms[end].max(now_ms) + takes_ms;
        if free_ms > now_ms + QUEUE_MS_MAX {
            return self.drop_link(id);
        }
        link.free_ms[end] = free_ms;
        let arrives_ms = free_ms + link.latency_ms;
        self.counters.frames += 1;
        self.counters.bytes += bytes.len() as u64;
        let end = 1 - end as u8;
        self.schedule.at(arrives_ms, Event::Frame { link: id, end, bytes });
    }

    pub(super) fn frame_arrives(&mut self, id: u64, end: u8, bytes: Vec<u8>) {
        let Some(link) = self.radio.links.get(&id) else { return };
        let node = link.ends[usize::from(end)];
        if bytes.strip_prefix(&[TAG_ITEM]).is_some_and(|item| self.is_dropped_by_canary(node, item))
        {
            return;
        }
        if let Some(stage) =
            self.script.as_mut().filter(|_| end == 0 && ParcelReceiver::is_piece(&bytes))
        {
            stage.parcel = stage.receiving.take(&bytes);
            return;
        }
        self.input(node, Input::Message { link: LinkId(id), bytes });
    }

    /// Gossips an item on every gossip link of `node`, except the link that it came `from`.
    pub(super) fn publish(&mut self, node: u32, bytes: &[u8], from: Option<u64>) {
        self.check_outgoing_item(node, bytes);
        self.record_item(node, bytes);
        let links: Vec<u64> = self.node(node).links.iter().copied().collect();
        for id in links.into_iter().filter(|id| Some(*id) != from) {
            let Some(link) = self.radio.links.get(&id).filter(|link| link.gossip) else { continue };
            let (end, latency_ms) = (1 - link.end_of(node) as u8, link.latency_ms);
            let rng = &mut self.radio.rng;
            let copies = match rng.below(100) {
                lost if lost < u64::from(self.scenario.radio.loss_percent) => 0,
                twice if twice >= 95 => 2,
                _ => 1,
            };
            self.counters.gossips += copies.max(1);
            self.counters.gossip_bytes += copies.max(1) * bytes.len() as u64;
            for _ in 0..copies {
                let wait_ms = latency_ms + rng.between(0, 400);
                let event = Event::Gossip { link: id, end, bytes: bytes.to_vec() };
                self.schedule.after(wait_ms, event);
            }
        }
    }

    pub(super) fn gossip_arrives(&mut self, id: u64, end: u8, bytes: Vec<u8>) {
        let Some(link) = self.radio.links.get(&id) else { return };
        let node = link.ends[usize::from(end)];
        if self.is_dropped_by_canary(node, &bytes) {
            return;
        }
        if let Some(engine) =
            self.nodes[node as usize].device.engine.as_ref().filter(|it| !it.gossips())
        {
            // Deliver the item as a direct message, because gossip would bypass the limits on which
            // records gateways and villages share.
            if engine.is_foreign(LinkId(id)) {
                return;
            }
            let bytes = [&[TAG_ITEM], bytes.as_slice()].concat();
            return self.input(node, Input::Message { link: LinkId(id), bytes });
        }
        let name = *blake3::hash(&bytes).as_bytes();
        let at = self.node(node);
        if at.seen_gossip.len() >= SEEN_GOSSIP_MAX {
            at.seen_gossip.clear();
        }
        if !at.device.is_up() || !at.seen_gossip.insert(name) {
            return;
        }
        at.commands += 1;
        let handle = at.commands;
        at.waiting.insert(handle, (id, bytes.clone()));
        self.input(node, Input::Gossip { handle, bytes });
    }

    pub(super) fn handle_gossip_verdict(&mut self, node: u32, handle: u64, verdict: Acceptance) {
        let Some((link, bytes)) = self.node(node).waiting.remove(&handle) else { return };
        let from = self.radio.links.get(&link).map(|link| link.other(node));
        match verdict {
            Acceptance::Accept => self.publish(node, &bytes, Some(link)),
            Acceptance::Ignore => {}
            Acceptance::Reject => {
                let framed = from.is_some_and(|from| self.node(from).is_honest());
                if framed && self.node(node).is_honest() {
                    let what = format!("node {node} rejects what honest node {from:?} gossiped");
                    let at_ms = self.now_ms();
                    let invariant = Invariant::NoFraming;
                    self.violation.get_or_insert(Violation { invariant, what, at_ms });
                }
            }
        }
    }

    /// Returns the node at the other end of `link`.
    pub(super) fn peer(&self, node: u32, link: u64) -> Option<u32> {
        self.radio.links.get(&link).map(|link| link.other(node))
    }

    /// Drops all links of a node, losing any frames in flight.
    pub(super) fn cut_links(&mut self, node: u32) {
        let links: Vec<u64> = self.node(node).links.iter().copied().collect();
        links.into_iter().for_each(|link| self.drop_link(link));
    }

    /// Returns the nodes within radio range of `node`.
    pub(super) fn nodes_in_range(&mut self, node: u32) -> Vec<u32> {
        let range_cm = i64::from(self.scenario.radio.range_m) * 100;
        let here = self.position(node);
        let mut near = Vec::new();
        for other in self.radio.nearby_nodes(node) {
            if distance_squared(here, self.position(other)) <= (range_cm * range_cm) as u64 {
                near.push(other);
            }
        }
        near
    }
}
