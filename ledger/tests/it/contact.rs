//! Runs a sync session between two nodes over a simulated link.

use crate::world::{Node, id};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sync::{Config, Out, Session, SyncError, TAG_ITEM};
use std::collections::{BTreeSet, VecDeque};

pub(crate) const TAG_TURN: u8 = 4;

/// Transcript and results of one simulated sync session.
#[derive(Default)]
pub(crate) struct ContactOutcome {
    /// Whether each side reported being in sync, initiator first. `None` if it did not finish.
    pub(crate) done: [Option<bool>; 2],
    pub(crate) errors: Vec<SyncError>,
    /// Every message sent, as (sender index, bytes).
    pub(crate) sent: Vec<(usize, Vec<u8>)>,
    pub(crate) turns: usize,
    pub(crate) metadata: usize,
    pub(crate) items: usize,
    pub(crate) longest: usize,
    pub(crate) memory: usize,
    /// Storage keys of the cached entries and receipts that each side has already offered to its
    /// peer on this connection.
    pub(crate) offered: [BTreeSet<Key>; 2],
}

impl ContactOutcome {
    /// Returns the items that one side sent, in order.
    pub(crate) fn items_of(&self, side: usize) -> Vec<Item> {
        let of = self.sent.iter().filter(|(from, bytes)| *from == side && bytes[0] == TAG_ITEM);
        of.map(|(_, bytes)| Item::decode(&id(), &bytes[1..]).unwrap()).collect()
    }
}

/// How the simulated link treats one message.
#[derive(Clone, Copy)]
pub(crate) enum Delivery {
    Arrives,
    Twice,
    Lost,
    Cut,
}

pub(crate) fn unlimited() -> Config {
    Config { others_items_max: usize::MAX, ..Config::default() }
}

pub(crate) fn configs() -> [Config; 2] {
    [unlimited(), unlimited()]
}

/// Runs one sync session. The byte `link` is repeated to form the handshake hash. `between` gets
/// each message and its sender before delivery, and may modify the message or the nodes.
pub(crate) fn run_over_link(
    nodes: &mut [Node; 2],
    link: u8,
    configs: [Config; 2],
    mut receive: impl FnMut(&mut Node, &[u8]),
    mut between: impl FnMut(&mut [Node; 2], usize, &mut Vec<u8>) -> Delivery,
) -> ContactOutcome {
    let mut met = ContactOutcome::default();
    let open = |side: usize, config| {
        let Node { replica, shelf, .. } = &nodes[side];
        Session::open(side == 0, &[link; 32], replica, shelf, config)
    };
    let [first, second] = configs;
    let ((first, outs), (second, none)) = (open(0, first), open(1, second));
    assert!(none.is_empty());
    let mut sessions = [first, second];
    let mut queue: VecDeque<(usize, Vec<u8>)> = VecDeque::new();
    let mut perform = |node: &mut Node,
                       side: usize,
                       outs: Vec<Out>,
                       queue: &mut VecDeque<(usize, Vec<u8>)>,
                       done: &mut Option<bool>| {
        for out in outs {
            match out {
                Out::Send(bytes) => queue.push_back((side, bytes)),
                Out::SendItem(key) => {
                    if let Some(item) = node.shelf.item(&key) {
                        queue.push_back((side, [&[TAG_ITEM][..], &item].concat()));
                    }
                }
                Out::Received(item) => receive(node, &item),
                Out::Done { in_sync } => assert_eq!(done.replace(in_sync), None, "done once"),
            }
        }
    };
    perform(&mut nodes[0], 0, outs, &mut queue, &mut met.done[0]);
    while let Some((from, mut bytes)) = queue.pop_front() {
        let copies = match between(nodes, from, &mut bytes) {
            Delivery::Lost => 0,
            Delivery::Arrives => 1,
            Delivery::Twice => 2,
            Delivery::Cut => break,
        };
        let tag = bytes.first().copied().unwrap_or_default();
        met.turns += usize::from(tag == TAG_TURN);
        if tag == TAG_ITEM {
            met.items += 1;
        } else {
            met.metadata += bytes.len();
            met.longest = met.longest.max(bytes.len());
        }
        let to = 1 - from;
        for _ in 0..copies {
            match sessions[to].handle(&bytes, &nodes[to].replica, &nodes[to].shelf) {
                Ok(outs) => perform(&mut nodes[to], to, outs, &mut queue, &mut met.done[to]),
                Err(error) => met.errors.push(error),
            }
        }
        met.memory = sessions.iter().map(Session::memory_bytes).max().unwrap().max(met.memory);
        met.sent.push((from, bytes));
    }
    met.offered = sessions.map(Session::into_offered);
    met
}

/// Runs one sync session, in which `between` cuts the link by returning `false`.
pub(crate) fn run_session(
    nodes: &mut [Node; 2],
    link: u8,
    configs: [Config; 2],
    mut between: impl FnMut(&mut [Node; 2], usize, &mut Vec<u8>) -> bool,
) -> ContactOutcome {
    let apply = |node: &mut Node, item: &[u8]| drop(node.apply(item));
    run_over_link(nodes, link, configs, apply, |nodes, from, bytes| {
        if between(nodes, from, bytes) { Delivery::Arrives } else { Delivery::Cut }
    })
}

pub(crate) fn sync_pair(nodes: &mut [Node; 2], link: u8) -> ContactOutcome {
    let met = run_session(nodes, link, configs(), |_, _, _| true);
    assert_eq!(met.errors, []);
    met
}
