//! Tests sync sessions over byte streams with writes of 20 bytes (a small radio), 200 bytes and 64
//! KiB. The send window is small, and a side whose window is full does not read.

use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::{Change, Key, Replica, Shelf};
use hundi_ledger::sync::{Config, Out, Session, TAG_ITEM};
use hundi_seeded::SeededRng;
use hundi_testnet::bench::difference::{Mix, Pair, Placement};
use hundi_testnet::bench::world::{Shape, World};
use hundi_transports::frame::{self, Decoder};
use hundi_transports::limits::{FRAME_BYTES_MAX, FRAME_PREFIX_BYTES};
use std::collections::{BTreeMap, VecDeque};

#[derive(Clone)]
struct Node {
    replica: Replica,
    store: BTreeMap<Key, Vec<u8>>,
}

impl Node {
    fn new(network: &Network) -> Self {
        Self { replica: Replica::new(network.clone()), store: BTreeMap::new() }
    }

    /// Verifies, applies and stores an item, as a real node does. Returns whether the item was new.
    fn apply_item(&mut self, bytes: &[u8]) -> bool {
        let item = Item::decode(&self.replica.network(), bytes).unwrap();
        let item = self.replica.trust().verify(item).unwrap();
        let applied = self.replica.apply(item, &self.store);
        for change in applied.changes {
            match change {
                Change::Put { key, bytes } => drop(self.store.insert(key, bytes)),
                Change::Delete { key } => drop(self.store.remove(&key)),
            }
        }
        applied.status.is_new()
    }
}

/// One side of the simulated link.
struct Endpoint {
    node: Node,
    session: Session,
    /// Outputs of the sync session that have not been processed yet.
    outs: VecDeque<Out>,
    /// Encoded frames waiting to be written to the peer.
    queue: VecDeque<u8>,
    /// Frame decoder for the bytes received from the peer.
    decoder: Decoder,
    done: Option<bool>,
    new_items: usize,
    stats: WriteStats,
}

/// Statistics on one endpoint's writes.
#[derive(Default)]
struct WriteStats {
    /// Number of writes of the full write size. `short` counts the smaller ones, which may occur
    /// only when no output is pending.
    full: usize,
    short: usize,
    /// Number of times that the sync session's output queue ran empty.
    pauses: usize,
    queue_max: usize,
    frame_max: usize,
}

impl Endpoint {
    fn open(initiator: bool, node: Node, message_bytes_max: usize) -> Self {
        let config =
            Config { others_items_max: usize::MAX, message_bytes_max, ..Config::default() };
        let (session, outs) =
            Session::open(initiator, &[7; 32], &node.replica, &node.store, config);
        Self {
            node,
            session,
            outs: outs.into(),
            queue: VecDeque::new(),
            decoder: Decoder::new(FRAME_BYTES_MAX),
            done: None,
            new_items: 0,
            stats: WriteStats::default(),
        }
    }

    /// Processes the session's outputs, encoding messages as frames until `window` bytes are
    /// queued.
    fn process_outputs(&mut self, window: usize) {
        let had = !self.outs.is_empty();
        while self.queue.len() < window {
            let message = match self.outs.pop_front() {
                None => break,
                Some(Out::Send(message)) => message,
                // Load the item only once the window has room for it.
                Some(Out::SendItem(key)) => {
                    [&[TAG_ITEM][..], &self.node.store.item(&key).unwrap()].concat()
                }
                Some(Out::Received(item)) => {
                    assert!(self.node.apply_item(&item), "nothing goes twice");
                    self.new_items += 1;
                    continue;
                }
                Some(Out::Done { in_sync }) => {
                    assert_eq!(self.done.replace(in_sync), None);
                    continue;
                }
            };
            let framed = frame::encode(&message, FRAME_BYTES_MAX).unwrap();
            self.stats.frame_max = self.stats.frame_max.max(framed.len());
            self.queue.extend(framed);
            self.stats.queue_max = self.stats.queue_max.max(self.queue.len());
        }
        self.stats.pauses += usize::from(had && self.outs.is_empty());
    }

    /// Dequeues the next write: exactly `piece` bytes, or fewer if no more output is pending.
    fn write(&mut self, piece: usize) -> Vec<u8> {
        let bytes: Vec<u8> = self.queue.drain(..piece.min(self.queue.len())).collect();
        if bytes.len() == piece {
            self.stats.full += 1;
        } else {
            assert!(self.outs.is_empty(), "a write that could have been longer");
            self.stats.short += 1;
        }
        bytes
    }

    fn read(&mut self, mut piece: &[u8]) {
        while !piece.is_empty() {
            let Some(message) = self.decoder.next(&mut piece).unwrap() else { continue };
            let Node { replica, store: shelf } = &self.node;
            let outs = self.session.handle(&message, replica, shelf).unwrap();
            // An item is applied before the next message is handled.
            if let [Out::Received(item)] = outs.as_slice() {
                assert!(self.node.apply_item(item), "nothing goes twice");
                self.new_items += 1;
            } else {
                self.outs.extend(outs);
            }
        }
    }
}

/// Runs a sync session with writes of `piece` bytes and a send window of `window` bytes. Returns
/// both endpoints once neither can make progress.
fn run(nodes: [Node; 2], piece: usize, window: usize, message_bytes_max: usize) -> [Endpoint; 2] {
    let [first, second] = nodes;
    let mut ends = [
        Endpoint::open(true, first, message_bytes_max),
        Endpoint::open(false, second, message_bytes_max),
    ];
    loop {
        let mut moved = false;
        for side in [0, 1] {
            ends.iter_mut().for_each(|end| end.process_outputs(window));
            // A side whose send window is full does not read.
            if ends[side].queue.is_empty() || ends[1 - side].queue.len() >= window {
                continue;
            }
            let bytes = ends[side].write(piece);
            ends[1 - side].read(&bytes);
            moved = true;
        }
        if !moved {
            return ends;
        }
    }
}

/// Returns two nodes whose logs differ for `authors` authors, and the number of items that each
/// node lacks.
fn nodes(authors: usize) -> ([Node; 2], [usize; 2]) {
    let world = World::new(3, 1_000, Shape { enrolled: true, entries: 2 }).unwrap();
    let mut rng = SeededRng::new(3);
    let mut pair = Pair::new(&world);
    let difference = pair.differ(Mix::Mixed, Placement::Scattered, authors, &mut rng).unwrap();
    let mut base = Node::new(world.signer.network());
    for item in world.signer.bank_items() {
        assert!(base.apply_item(&item));
    }
    for writer in &world.writers {
        world.pieces_of(&writer.id).for_each(|(_, item)| assert!(base.apply_item(item)));
    }
    let [first, second] = difference.only;
    let lacks = [second.len(), first.len()];
    let nodes = [first, second].map(|only| {
        let mut node = base.clone();
        only.iter().for_each(|piece| assert!(node.apply_item(&piece.bytes)));
        node
    });
    (nodes, lacks)
}

#[test]
#[ignore = "long: sessions by the hundred"]
fn sync_converges_at_every_write_size() {
    let (nodes, lacks) = nodes(1_000);
    assert_ne!(nodes[0].replica.digest(), nodes[1].replica.digest());
    for (piece, window) in [(20, 20), (20, 512), (200, 800), (64 * 1024, 64 * 1024)] {
        for message_bytes_max in [200, 60 * 1024] {
            let ends = run(nodes.clone(), piece, window, message_bytes_max);
            let case = format!("writes of {piece}, window {window}, messages {message_bytes_max}");
            for (end, lacked) in ends.iter().zip(lacks) {
                assert_eq!(end.done, Some(true), "{case}");
                assert_eq!(end.new_items, lacked, "{case}");
                assert!(end.outs.is_empty() && end.queue.is_empty());
                assert!(end.decoder.is_at_boundary(), "{case}");
                let WriteStats { full, short, pauses, queue_max, frame_max } = end.stats;
                assert!(queue_max <= window + frame_max, "{case}: {queue_max}");
                assert!(
                    frame_max <= FRAME_PREFIX_BYTES + message_bytes_max.max(520),
                    "{frame_max}"
                );
                assert!(short <= pauses, "{case}: {short} short writes in {pauses} pauses");
                assert!(full > 0 && queue_max >= window, "{case}: {full} {queue_max}");
                println!(
                    "{case}: {full} full, {short} short, queue {queue_max}, frame {frame_max}"
                );
            }
            let [first, second] = ends.map(|end| end.node.replica.digest());
            assert_eq!(first, second, "{case}");
        }
    }
}
