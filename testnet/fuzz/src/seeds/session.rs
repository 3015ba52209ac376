//! Seed inputs for the `session` target: transcripts of real sync sessions, and two-replica setups
//! that cover every message type.

use crate::replica::Node;
use crate::session::PAIR_MODE;
use crate::symbols::EXTREME_TAGS;
use crate::world;
use hundi_ledger::replica::Shelf;
use hundi_ledger::sync::{Config, Out, Session, TAG_ITEM};

pub(super) fn sessions() -> Vec<Vec<u8>> {
    let full = world::full_node();
    let empty = Node::new(world::world());
    let heard = [(full, &empty), (&empty, full)].map(|(one, other)| transcripts(one, other));
    heard.into_iter().flatten().chain(pair_inputs()).collect()
}

/// Runs a sync session, and returns the messages that each node received, after a byte that
/// identifies its side.
fn transcripts(one: &Node, other: &Node) -> [Vec<u8>; 2] {
    let nodes = [one, other];
    let config = || Config { others_items_max: 100, ..Config::default() };
    let (first, outs) = Session::open(true, &[7; 32], &one.replica, &one.shelf, config());
    let (second, _) = Session::open(false, &[7; 32], &other.replica, &other.shelf, config());
    let mut sessions = [first, second];
    let mut heard = [vec![0x80], vec![0x81]];
    let mut waiting: Vec<(usize, Out)> = outs.into_iter().map(|out| (0, out)).collect();
    while !waiting.is_empty() {
        let (from, out) = waiting.remove(0);
        let message = match out {
            Out::Send(message) => message,
            Out::SendItem(key) => {
                [&[TAG_ITEM], &nodes[from].shelf.item(&key).unwrap_or_default()[..]].concat()
            }
            Out::Received(_) | Out::Done { .. } => continue,
        };
        let to = 1 - from;
        let length = u16::try_from(message.len()).unwrap_or(u16::MAX);
        heard[to].extend(length.to_le_bytes());
        heard[to].extend(&message);
        let outs =
            sessions[to].handle(&message, &nodes[to].replica, &nodes[to].shelf).unwrap_or_default();
        waiting.extend(outs.into_iter().map(|out| (to, out)));
    }
    heard
}

const FORCE: u8 = 1;
const DIFFERS: u8 = 4;
const BOTH_OWN: u8 = 0x18;
const SHORT_MESSAGES: u8 = 0x20;
/// Bit masks that select which of the fixture's items a replica starts with.
const ALL: u64 = u64::MAX;
const NONE: u64 = 0;
const SOME: u64 = 0x0f0f_5a5a_3c3c_9999;

/// Returns inputs that sync two replicas. Each has flags, a choice of extra authors and author
/// ranges, a mask of each replica's items, and a list of message alterations (messages to skip,
/// operation, arguments).
fn pair_inputs() -> Vec<Vec<u8>> {
    let seed = |flags: u8, crowd: u8, pools: [u64; 2], changes: &[u8]| {
        let mut bytes = vec![PAIR_MODE | flags, crowd];
        pools.iter().for_each(|pool| bytes.extend(pool.to_le_bytes()));
        bytes.extend(changes);
        bytes
    };
    let small_scope =
        |crowd: u8, initiator: u8, responder: u8| crowd | initiator << 3 | responder << 5;
    let mut seeds = vec![
        seed(0, 2, [NONE; 2], &[]),
        seed(BOTH_OWN, 5, [NONE; 2], &[]),
        seed(DIFFERS, 6, [SOME, !SOME], &[]),
        seed(SHORT_MESSAGES, 3, [ALL, SOME], &[]),
        seed(0, 1, [NONE, ALL], &[]),
        seed(0, 0, [0x0003_ffff, 0x0000_2ffd_ffff], &[]),
        seed(FORCE, 0, [SOME, SOME], &[]),
        seed(0, 7, [ALL, ALL], &[]),
        seed(0, small_scope(5, 2, 0), [SOME, ALL], &[]),
        seed(DIFFERS, small_scope(3, 2, 3), [SOME, !SOME], &[]),
        seed(0, small_scope(3, 3, 3), [NONE; 2], &[]),
        // Drop the second part of a stream of set-reconciliation symbols.
        seed(0, 4, [NONE; 2], &[5, 0]),
        // Drop, duplicate, corrupt, truncate, replace, inject and reorder messages.
        seed(0, 3, [SOME, !SOME], &[1, 0, 2, 1, 3, 2, 9, 0, 0x10, 4, 3, 5, 0, 2, 4, 2, 4, 0]),
        seed(0, 5, [SOME, ALL], &[9, 5, 2, 4, 0, 3, 6, 8, 2, 40, 0, 1, 20, 6]),
    ];
    // Add edge-case author ids, which hashing practically never produces, to both sides'
    // set-reconciliation symbols.
    for tags in EXTREME_TAGS.chunks(4) {
        let mut changes = Vec::new();
        for (at, tag) in tags.iter().enumerate() {
            changes.extend([u8::from(at == 0), 7]);
            changes.extend(&tag.to_le_bytes()[..5]);
            changes.extend([9, 0, 0, 0]);
        }
        seeds.push(seed(FORCE, 0, [NONE; 2], &changes));
        seeds.push(seed(0, 2, [SOME, ALL], &changes));
    }
    seeds.push(seed(BOTH_OWN, 3, [ALL, ALL], &[]));
    seeds.push(seed(0, 0, [SOME, SOME], &[]));
    seeds
}
