//! Simulates one contact (a sync session) between two nodes, over a link that counts every byte.
//!
//! The link carries length-prefixed messages. Messages sent at the same time arrive together, one
//! trip later. If the contact has a byte budget, both directions share it.

use super::measure::{LENGTH_BYTES, Meter, Sample, thread_ns};
use super::world::{Node, WritableShelf};
use anyhow::{Result, anyhow};
use hundi_ledger::replica::Key;
use hundi_ledger::sync::{Config, Out, Session, TAG_ITEM};
use std::collections::VecDeque;

/// What the initiator of a sync session knows in advance about the peer's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// The initiator has no information about the peer.
    Blind,
    /// The peer has advertised a salted hash of its records, as on Bluetooth, so the initiator
    /// knows whether the two nodes differ.
    Advertised,
}

impl Opening {
    /// Returns the label used in report tables.
    pub fn name(self) -> &'static str {
        match self {
            Opening::Blind => "blind",
            Opening::Advertised => "advertised",
        }
    }

    fn config<S>(self, nodes: &[Node<S>; 2], side: usize) -> Config {
        let advertised = |node: &Node<S>| node.replica.fingerprint(&[7; 32]);
        let differs = advertised(&nodes[0]) != advertised(&nodes[1]);
        Config {
            // Lift the item limit, so that one session sends everything the peer lacks.
            others_items_max: usize::MAX,
            differs: self == Opening::Advertised && side == 0 && differs,
            ..Config::default()
        }
    }
}

/// Number of one-way network trips after which a sync session counts as failed. Far more than any
/// session needs.
const TRIPS_MAX: u64 = 1_000;

/// Result of one contact (sync session) between two nodes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Contact {
    /// Traffic, CPU time and memory used.
    pub cost: Sample,
    /// Number of received items that were new to the receiver.
    pub new_items: u64,
    /// Whether both nodes reported being in sync at the end.
    pub in_sync: bool,
    /// Whether the sync session was cut off because its byte budget ran out.
    pub cut: bool,
}

/// A message in flight on the link.
enum Sent {
    Message(Vec<u8>),
    /// The key of a record, which is read from the sender's store only on delivery.
    Item(Key),
}

struct Link<'nodes, S> {
    nodes: &'nodes mut [Node<S>; 2],
    sessions: [Session; 2],
    /// Messages sent but not yet delivered, indexed by sender.
    in_flight: [VecDeque<Sent>; 2],
    done: [Option<bool>; 2],
    budget: u64,
    contact: Contact,
    apply_ns: [u64; 2],
}

/// Runs one sync session, initiated by the first node. The link is cut after `budget` bytes in both
/// directions combined, possibly in the middle of a message.
///
/// # Errors
/// Fails if a session rejects a message or an item fails verification.
pub fn meet<S: WritableShelf>(
    nodes: &mut [Node<S>; 2],
    handshake: &[u8; 32],
    opening: Opening,
    budget: Option<u64>,
) -> Result<Contact> {
    let mut meter = Meter::default();
    let mut open = |side: usize| {
        let Node { replica, shelf } = &nodes[side];
        let config = opening.config(nodes, side);
        meter.run(
            side,
            || Session::open(side == 0, handshake, replica, shelf, config),
            |(_, outs)| heap_bytes(outs),
        )
    };
    let (first, first_outs) = open(0);
    let (second, second_outs) = open(1);
    let mut link = Link {
        nodes,
        sessions: [first, second],
        in_flight: [VecDeque::new(), VecDeque::new()],
        done: [None; 2],
        budget: budget.unwrap_or(u64::MAX),
        contact: Contact {
            cost: Sample { meter, contacts: 1, ..Sample::default() },
            ..Contact::default()
        },
        apply_ns: [0; 2],
    };
    link.handle_outputs(0, first_outs, 0)?;
    link.handle_outputs(1, second_outs, 0)?;
    link.run()?;
    link.contact.in_sync = link.done == [Some(true); 2];
    link.contact.cost.apply_ns = link.apply_ns;
    Ok(link.contact)
}

impl<S: WritableShelf> Link<'_, S> {
    fn run(&mut self) -> Result<()> {
        for trip in 1..=TRIPS_MAX {
            if self.in_flight.iter().all(VecDeque::is_empty) {
                return Ok(());
            }
            let mut arriving = std::mem::take(&mut self.in_flight);
            // Alternate between the senders, because both directions share the byte budget.
            while arriving.iter().any(|queue| !queue.is_empty()) {
                for (side, queue) in arriving.iter_mut().enumerate() {
                    let Some(sent) = queue.pop_front() else { continue };
                    if !self.deliver(side, sent, trip)? {
                        self.contact.cut = true;
                        return Ok(());
                    }
                }
            }
            if self.contact.new_items == 0 && self.done.iter().all(Option::is_some) {
                self.contact.cost.half_trips = self.contact.cost.half_trips.max(trip);
            }
        }
        Err(anyhow!("a contact takes more than {TRIPS_MAX} trips"))
    }

    /// Delivers one message. Returns `false` if the byte budget ran out first.
    fn deliver(&mut self, from: usize, sent: Sent, trip: u64) -> Result<bool> {
        let bytes = match sent {
            Sent::Message(bytes) => bytes,
            Sent::Item(key) => match self.nodes[from].shelf.item(&key) {
                Some(item) => [&[TAG_ITEM][..], &item].concat(),
                None => return Ok(true),
            },
        };
        let length = bytes.len() as u64 + LENGTH_BYTES;
        let carried = length.min(self.budget);
        self.contact.cost.sent[from] += carried;
        self.budget -= carried;
        if carried < length {
            return Ok(false);
        }
        let to = 1 - from;
        let Node { replica, shelf } = &self.nodes[to];
        let session = &mut self.sessions[to];
        let outs = self.contact.cost.meter.run(
            to,
            || session.handle(&bytes, replica, shelf),
            |outs| outs.as_ref().map_or(0, heap_bytes),
        )?;
        self.handle_outputs(to, outs, trip)?;
        Ok(true)
    }

    fn handle_outputs(&mut self, side: usize, outs: Vec<Out>, trip: u64) -> Result<()> {
        for out in outs {
            match out {
                Out::Send(bytes) => self.in_flight[side].push_back(Sent::Message(bytes)),
                Out::SendItem(key) => self.in_flight[side].push_back(Sent::Item(key)),
                Out::Received(item) => self.apply_item(side, &item, trip)?,
                Out::Done { in_sync } => self.done[side] = Some(in_sync),
            }
        }
        Ok(())
    }

    fn apply_item(&mut self, side: usize, item: &[u8], trip: u64) -> Result<()> {
        let from = thread_ns();
        let status = self.nodes[side].take(item)?;
        self.apply_ns[side] += thread_ns().saturating_sub(from);
        if status.is_new() {
            let cost = &mut self.contact.cost;
            cost.items[1 - side] += item.len() as u64;
            cost.half_trips = trip;
            cost.half_trips_first.get_or_insert(trip);
            self.contact.new_items += 1;
        }
        Ok(())
    }
}

/// Returns the heap size of a session's outputs, which is excluded from the session's memory.
fn heap_bytes(outs: &Vec<Out>) -> usize {
    let inside = outs.iter().map(|out| match out {
        Out::Send(bytes) | Out::Received(bytes) => bytes.capacity(),
        Out::SendItem(_) | Out::Done { .. } => 0,
    });
    outs.capacity() * size_of::<Out>() + inside.sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::difference::{Mix, Pair, Placement};
    use crate::bench::world::{Shape, World};
    use hundi_seeded::SeededRng;

    #[test]
    fn sync_session_transfers_exactly_missing_items() {
        let world = World::new(1, 60, Shape { enrolled: true, entries: 2 }).unwrap();
        let mut pair = Pair::new(&world);
        let mut rng = SeededRng::new(1);
        let difference = pair.differ(Mix::Mixed, Placement::Scattered, 20, &mut rng).unwrap();
        let contact = meet(&mut pair.nodes, &[1; 32], Opening::Blind, None).unwrap();
        assert!(contact.in_sync && !contact.cut);
        assert_eq!(contact.cost.items, difference.bytes());
        assert_eq!(contact.new_items, difference.only.iter().map(Vec::len).sum::<usize>() as u64);
        let [a, b] = &pair.nodes;
        assert_eq!(a.replica.digest(), b.replica.digest());
        assert!(contact.cost.metadata().iter().all(|bytes| *bytes > 0));
        assert!(contact.cost.half_trips_first.unwrap() <= contact.cost.half_trips);
    }

    #[test]
    fn sync_session_stops_at_byte_budget() {
        let world = World::new(1, 60, Shape { enrolled: true, entries: 2 }).unwrap();
        let mut whole = None;
        for budget in [1, 100, 5_000] {
            let mut pair = Pair::new(&world);
            let mut rng = SeededRng::new(1);
            let difference = pair.differ(Mix::Mixed, Placement::Scattered, 20, &mut rng).unwrap();
            let contact = meet(&mut pair.nodes, &[1; 32], Opening::Blind, Some(budget)).unwrap();
            assert!(contact.cut && !contact.in_sync);
            assert_eq!(contact.cost.total(), budget);
            whole = Some((pair, difference));
        }
        // The next sync session transfers the items that the truncated one missed.
        let (mut pair, difference) = whole.unwrap();
        let contact = meet(&mut pair.nodes, &[2; 32], Opening::Blind, None).unwrap();
        assert!(contact.in_sync && contact.cost.missing() <= difference.bytes().iter().sum());
    }
}
