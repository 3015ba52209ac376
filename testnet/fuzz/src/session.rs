//! Fuzz target for sync sessions. It either feeds arbitrary messages to one session, or runs two
//! sessions over a link that alters messages (`session_pair`).

use crate::replica::Node;
use crate::session_pair::{MessageCounts, count_message, sync_pair};
use crate::world;
use hundi_ledger::replica::Key;
use hundi_ledger::sync::{Config, Out, Session, TURNS_MAX};
use std::collections::BTreeSet;

/// Maximum number of messages taken from one input.
const MESSAGES_MAX: usize = 128;

/// Flag in the input's first byte that selects syncing two replicas, instead of feeding arbitrary
/// messages to one session.
pub(crate) const PAIR_MODE: u8 = 0x40;
/// Maximum memory use of a sync session.
const MEMORY_BYTES_MAX: usize = 1 << 20;

/// Runs the mode that the input's first byte selects.
pub(crate) fn session(bytes: &[u8]) {
    drive(bytes);
}

/// Like [`session`], but returns the counts of accepted messages.
pub(crate) fn drive(bytes: &[u8]) -> MessageCounts {
    match bytes.first() {
        Some(first) if first & PAIR_MODE != 0 => sync_pair(bytes),
        _ => feed_arbitrary_messages(bytes),
    }
}

/// Feeds arbitrary messages to one session. The first byte configures it, and each message has a
/// `u16` length prefix. The session must send only stored items, use bounded memory, and terminate.
fn feed_arbitrary_messages(bytes: &[u8]) -> MessageCounts {
    let world = world::world();
    let mut taken = MessageCounts::new();
    let Some((first, mut rest)) = bytes.split_first() else { return taken };
    let node = world::full_node();
    let config = Config {
        own: if first & 2 == 0 { BTreeSet::new() } else { [world.payer].into() },
        others_items_max: usize::from(first >> 3),
        force: first & 4 != 0,
        differs: first & 8 != 0,
        ..Config::default()
    };
    let (mut session, outs) =
        Session::open(first & 1 == 0, &[7; 32], &node.replica, &node.shelf, config);
    check(node, &outs);
    let mut turns = 0;
    for _ in 0..MESSAGES_MAX {
        let Some((length, after)) = rest.split_first_chunk::<2>() else { break };
        let length = usize::from(u16::from_le_bytes(*length)).min(after.len());
        let (message, after) = after.split_at(length);
        rest = after;
        let handled = session.handle(message, &node.replica, &node.shelf);
        assert!(session.memory_bytes() <= MEMORY_BYTES_MAX, "{} bytes", session.memory_bytes());
        match handled {
            Ok(outs) => {
                count_message(&mut taken, message);
                check(node, &outs);
                turns += u32::from(message.first() == Some(&4));
                assert!(turns <= TURNS_MAX + 1, "a session without end");
                if outs.iter().any(|out| matches!(out, Out::Done { .. })) {
                    assert!(session.is_done());
                }
            }
            Err(_) => {
                assert!(session.is_done());
                break;
            }
        }
    }
    taken
}

fn check(node: &Node, outs: &[Out]) {
    for out in outs {
        match out {
            Out::SendItem(key) => assert!(node.shelf.0.contains_key::<Key>(key), "not held"),
            Out::Send(message) => assert!(message.len() <= 64 * 1024, "a message too long"),
            Out::Received(_) | Out::Done { .. } => {}
        }
    }
}
