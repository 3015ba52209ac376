//! Peer selection: tracks recently seen devices and decides which to connect to (sans-IO).
//!
//! Nodes that are in sync rarely connect. If both advertise, the one with the lower id initiates.
//! Unreachable peers are retried with backoff. Addresses are unauthenticated, so they affect only
//! timing and never permissions.

use std::collections::BTreeMap;

use crate::ble::advertisement::{Beacon, Sighting, fingerprint};
use crate::ble::limits::CONTACTS_MAX;

/// The platform's identifier for a remote device, padded with zeros: a 6-byte Bluetooth address, or
/// the UUID that iOS assigns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address(pub [u8; 16]);

/// Timers that govern when a node connects to a peer, all in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ContactTimings {
    /// Time for which the node with the higher id waits for the peer to connect, before connecting
    /// itself in case the peer has not seen it. The default is two scan windows.
    pub their_turn_ms: u64,
    /// Backoff after a first failed connection. Doubles with each further failure.
    pub failed_ms: u64,
    /// Maximum backoff, so that a peer that returns with new data is eventually retried.
    pub failed_ms_max: u64,
    /// Delay before reconnecting after a successful link, even if the peer's fingerprint still
    /// differs.
    pub again_ms: u64,
    /// Delay before reconnecting after a successful link to a peer that advertises no data
    /// fingerprint, whose sync state is only known by connecting.
    pub bare_again_ms: u64,
    /// Delay before asking an in-sync peer again for a payment's missing receipt. The default is
    /// about the lifetime of the id that identifies the peer.
    pub answer_again_ms: u64,
    /// Time after its last sighting for which a device is assumed to be in range.
    pub there_ms: u64,
}

impl Default for ContactTimings {
    fn default() -> Self {
        ContactTimings {
            their_turn_ms: 8_000,
            failed_ms: 2_000,
            failed_ms_max: 300_000,
            again_ms: 60_000,
            bare_again_ms: 120_000,
            answer_again_ms: 900_000,
            there_ms: 10_000,
        }
    }
}

/// Decision on whether to connect to a device, with the reason if not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Connect now.
    Connect,
    /// The device is unknown, out of range or not a mesh node.
    NotThere,
    /// The device has the same data as this node.
    InSync,
    /// The device is in backoff after a failure or a recent link.
    Wait {
        /// Time at which the backoff ends.
        until_ms: u64,
    },
    /// The device has the lower id, so it should initiate the connection.
    TheirTurn {
        /// Time at which this node stops waiting and connects.
        until_ms: u64,
    },
    /// A connection exists or is being made.
    Connected,
}

/// The local state that affects peer selection.
#[derive(Clone, Copy, Debug)]
pub struct LocalNodeState {
    /// The short-lived id that this node advertises.
    pub id: [u8; 4],
    /// Digest of this node's replicated records.
    pub held: [u8; 32],
    /// Number of this node's newest payment that has no receipt yet, if any. The digest does not
    /// cover receipts, so while this is set the node also contacts peers that are in sync.
    pub awaits: Option<u32>,
    /// Whether this node is advertising its beacon. If not, it never waits for a peer to initiate.
    pub seen: bool,
}

/// Table of recently seen devices and their backoff state. Holds at most
/// [`crate::ble::limits::CONTACTS_MAX`], evicting the least recently seen.
#[derive(Debug)]
pub struct Contacts {
    timings: ContactTimings,
    known: BTreeMap<Address, Contact>,
}

#[derive(Debug)]
struct Contact {
    /// Time at which the device was first seen with its current advertised id.
    since_ms: u64,
    seen_ms: u64,
    beacon: Option<Beacon>,
    mesh: bool,
    failures: u32,
    not_before_ms: u64,
    /// Number of this node's newest payment without a receipt when the last link came up. The peer
    /// was asked for that receipt and all earlier ones.
    asked: Option<u32>,
    /// Time from which the peer may be asked for the same receipts again, even if it is in sync.
    ask_at_ms: u64,
    connected: bool,
}

impl Contacts {
    /// Creates an empty table.
    pub fn new(patience: ContactTimings) -> Self {
        Contacts { timings: patience, known: BTreeMap::new() }
    }

    /// Records a received advertisement. Unknown devices that are not mesh nodes are ignored.
    pub fn see(&mut self, now_ms: u64, address: Address, sighting: &Sighting) {
        let mesh = sighting.is_mesh();
        if !mesh && !self.known.contains_key(&address) {
            return;
        }
        let contact = self.contact(now_ms, address);
        contact.seen_ms = now_ms;
        contact.mesh |= mesh;
        if let Some(beacon) = sighting.beacon {
            let known = contact.beacon.replace(beacon);
            if known.is_none_or(|known| known.id != beacon.id) {
                contact.since_ms = now_ms;
            }
        }
    }

    fn contact(&mut self, now_ms: u64, address: Address) -> &mut Contact {
        if !self.known.contains_key(&address) && self.known.len() >= CONTACTS_MAX {
            let unseen = self.known.iter().filter(|(_, contact)| !contact.connected);
            let oldest = unseen.min_by_key(|(_, contact)| contact.seen_ms);
            if let Some(oldest) = oldest.map(|(address, _)| *address) {
                self.known.remove(&oldest);
            }
        }
        self.known.entry(address).or_insert(Contact {
            since_ms: now_ms,
            seen_ms: now_ms,
            beacon: None,
            mesh: false,
            failures: 0,
            not_before_ms: 0,
            asked: None,
            ask_at_ms: 0,
            connected: false,
        })
    }

    /// Marks a device as connected or connecting.
    pub fn connected(&mut self, now_ms: u64, address: Address) {
        self.contact(now_ms, address).connected = true;
    }

    /// Records that a link came up, on which the device is asked for the missing receipts of
    /// payments up to number `awaits`.
    pub fn asked(&mut self, now_ms: u64, address: Address, awaits: Option<u32>) {
        self.contact(now_ms, address).asked = awaits;
    }

    /// Returns the address of the known device that advertises this beacon id.
    pub fn of_id(&self, id: [u8; 4]) -> Option<Address> {
        let has_id = |contact: &Contact| contact.beacon.is_some_and(|beacon| beacon.id == id);
        self.known.iter().find(|(_, contact)| has_id(contact)).map(|(address, _)| *address)
    }

    /// Records a connection that failed before its link came up, and backs off exponentially.
    pub fn failed(&mut self, now_ms: u64, address: Address) {
        let patience = self.timings;
        let contact = self.contact(now_ms, address);
        contact.connected = false;
        let doubled = patience.failed_ms.saturating_mul(1 << contact.failures.min(20));
        contact.failures += 1;
        contact.not_before_ms = now_ms + doubled.min(patience.failed_ms_max);
    }

    /// Records the end of a link that had come up. Resets the backoff and starts the reconnect
    /// delay.
    pub fn finished(&mut self, now_ms: u64, address: Address) {
        let patience = self.timings;
        let contact = self.contact(now_ms, address);
        (contact.connected, contact.failures) = (false, 0);
        let bare = contact.beacon.is_none();
        let again_ms = if bare { patience.bare_again_ms } else { patience.again_ms };
        contact.not_before_ms = now_ms + again_ms;
        contact.ask_at_ms = now_ms + patience.answer_again_ms;
    }

    /// Marks a device as disconnected without changing its backoff.
    pub fn left(&mut self, address: Address) {
        if let Some(contact) = self.known.get_mut(&address) {
            contact.connected = false;
        }
    }

    /// Decides whether to connect to a device now.
    pub fn judge(&self, now_ms: u64, own: &LocalNodeState, address: Address) -> Choice {
        let Some(contact) = self.known.get(&address) else {
            return Choice::NotThere;
        };
        if contact.connected {
            return Choice::Connected;
        }
        if !contact.mesh || now_ms >= contact.seen_ms + self.timings.there_ms {
            return Choice::NotThere;
        }
        if now_ms < contact.not_before_ms {
            return Choice::Wait { until_ms: contact.not_before_ms };
        }
        let Some(beacon) = contact.beacon else {
            return Choice::Connect;
        };
        if self.is_left_in_sync(now_ms, own, address, &beacon) {
            return Choice::InSync;
        }
        let until_ms = contact.since_ms + self.timings.their_turn_ms;
        if own.seen && own.id > beacon.id && now_ms < until_ms {
            return Choice::TheirTurn { until_ms };
        }
        Choice::Connect
    }

    /// Returns whether a device with this beacon can be skipped: it is in sync, and either no
    /// receipt is awaited or the device was asked for it recently.
    pub fn is_left_in_sync(
        &self,
        now_ms: u64,
        own: &LocalNodeState,
        address: Address,
        beacon: &Beacon,
    ) -> bool {
        let asked = self
            .known
            .get(&address)
            .is_some_and(|contact| contact.asked >= own.awaits && now_ms < contact.ask_at_ms);
        beacon.fingerprint == fingerprint(&own.held, beacon.id) && (own.awaits.is_none() || asked)
    }

    /// Returns the most recently seen device that is eligible for a connection, and the next time
    /// at which a waiting device becomes eligible.
    pub fn choose(&self, now_ms: u64, own: &LocalNodeState) -> (Option<Address>, Option<u64>) {
        let mut chosen: Option<(u64, Address)> = None;
        let mut next: Option<u64> = None;
        for (address, contact) in &self.known {
            match self.judge(now_ms, own, *address) {
                Choice::Connect => chosen = chosen.max(Some((contact.seen_ms, *address))),
                // Ignore waits that end after the device would count as out of range.
                Choice::Wait { until_ms } | Choice::TheirTurn { until_ms }
                    if until_ms < contact.seen_ms + self.timings.there_ms =>
                {
                    next = Some(next.map_or(until_ms, |next| next.min(until_ms)));
                }
                _ => {}
            }
        }
        (chosen.map(|(_, address)| address), next)
    }

    /// Marks all devices as disconnected. Call this when the adapter is lost.
    pub fn forget_connections(&mut self) {
        self.known.values_mut().for_each(|contact| contact.connected = false);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HELD: [u8; 32] = [7; 32];

    fn own(id: u8) -> LocalNodeState {
        LocalNodeState { id: [id; 4], held: HELD, awaits: None, seen: true }
    }

    fn at(number: u16) -> Address {
        let mut address = [0; 16];
        address[..2].copy_from_slice(&number.to_le_bytes());
        Address(address)
    }

    fn node(id: u8, held: [u8; 32]) -> Sighting {
        let id = [id; 4];
        let beacon = Some(Beacon { fingerprint: fingerprint(&held, id), id });
        Sighting { beacon, services: vec![] }
    }

    #[test]
    fn node_does_not_connect_to_peer_with_identical_data() {
        let mut contacts = Contacts::new(ContactTimings::default());
        contacts.see(0, at(1), &node(9, HELD));
        assert_eq!(contacts.judge(0, &own(1), at(1)), Choice::InSync);
        contacts.see(10, at(1), &node(9, [8; 32]));
        assert_eq!(contacts.judge(10, &own(1), at(1)), Choice::Connect);
        assert_eq!(contacts.choose(10, &own(1)), (Some(at(1)), None));
    }

    #[test]
    fn payer_awaiting_receipt_periodically_reconnects_to_synced_peer() {
        let mut contacts = Contacts::new(ContactTimings::default());
        let awaits = LocalNodeState { awaits: Some(1), ..own(1) };
        contacts.see(0, at(1), &node(9, HELD));
        assert_eq!(contacts.judge(0, &awaits, at(1)), Choice::Connect);
        contacts.connected(0, at(1));
        contacts.asked(500, at(1), Some(1));
        contacts.finished(1_000, at(1));
        for now_ms in [61_000, 900_999] {
            contacts.see(now_ms, at(1), &node(9, HELD));
            assert_eq!(contacts.judge(now_ms, &awaits, at(1)), Choice::InSync);
        }
        contacts.see(901_000, at(1), &node(9, HELD));
        assert_eq!(contacts.judge(901_000, &own(1), at(1)), Choice::InSync);
        assert_eq!(contacts.judge(901_000, &awaits, at(1)), Choice::Connect);
    }

    #[test]
    fn payer_reconnects_to_synced_peer_for_new_payment_receipt() {
        let mut contacts = Contacts::new(ContactTimings::default());
        contacts.see(0, at(1), &node(9, HELD));
        contacts.connected(0, at(1));
        contacts.asked(500, at(1), Some(1));
        contacts.finished(1_000, at(1));
        contacts.see(61_000, at(1), &node(9, HELD));
        let awaits = |newest| LocalNodeState { awaits: Some(newest), ..own(1) };
        assert_eq!(contacts.judge(61_000, &awaits(1), at(1)), Choice::InSync);
        assert_eq!(contacts.judge(61_000, &awaits(2), at(1)), Choice::Connect);
    }

    #[test]
    fn node_with_lower_id_connects_first() {
        let mut contacts = Contacts::new(ContactTimings::default());
        contacts.see(0, at(1), &node(5, [8; 32]));
        assert_eq!(contacts.judge(0, &own(4), at(1)), Choice::Connect);
        let their_turn = Choice::TheirTurn { until_ms: 8_000 };
        assert_eq!(contacts.judge(0, &own(6), at(1)), their_turn);
        assert_eq!(contacts.choose(0, &own(6)), (None, Some(8_000)));
        assert_eq!(contacts.judge(8_000, &own(6), at(1)), Choice::Connect);
        let hidden = LocalNodeState { seen: false, ..own(6) };
        assert_eq!(contacts.judge(0, &hidden, at(1)), Choice::Connect);
        // A new beacon id restarts the wait.
        contacts.see(8_500, at(1), &node(4, [8; 32]));
        let their_turn = Choice::TheirTurn { until_ms: 16_500 };
        assert_eq!(contacts.judge(8_500, &own(6), at(1)), their_turn);
    }

    #[test]
    fn failure_backoff_doubles_until_success() {
        let mut contacts = Contacts::new(ContactTimings::default());
        let mut waits = Vec::new();
        let mut now_ms = 0;
        for _ in 0..10 {
            contacts.see(now_ms, at(1), &node(9, [8; 32]));
            assert_eq!(contacts.judge(now_ms, &own(1), at(1)), Choice::Connect);
            contacts.connected(now_ms, at(1));
            assert_eq!(contacts.judge(now_ms, &own(1), at(1)), Choice::Connected);
            contacts.failed(now_ms, at(1));
            let Choice::Wait { until_ms } = contacts.judge(now_ms, &own(1), at(1)) else {
                panic!()
            };
            waits.push(until_ms - now_ms);
            now_ms = until_ms;
        }
        assert_eq!(waits[..4], [2_000, 4_000, 8_000, 16_000]);
        assert_eq!(waits[8..], [300_000, 300_000]);
        contacts.see(now_ms, at(1), &node(9, [8; 32]));
        contacts.finished(now_ms, at(1));
        let wait = Choice::Wait { until_ms: now_ms + 60_000 };
        assert_eq!(contacts.judge(now_ms, &own(1), at(1)), wait);
    }

    #[test]
    fn peer_that_advertises_no_sync_state_is_contacted_periodically() {
        let mut contacts = Contacts::new(ContactTimings::default());
        let bare = Sighting { beacon: None, services: vec![crate::ble::advertisement::SERVICE] };
        contacts.see(0, at(1), &bare);
        contacts.see(0, at(2), &Sighting { beacon: None, services: vec![[3; 16]] });
        assert_eq!(contacts.choose(0, &own(1)), (Some(at(1)), None));
        assert_eq!(contacts.judge(0, &own(1), at(2)), Choice::NotThere);
        contacts.finished(0, at(1));
        contacts.see(119_999, at(1), &bare);
        assert_eq!(contacts.choose(119_999, &own(1)), (None, Some(120_000)));
        assert_eq!(contacts.choose(120_000, &own(1)), (Some(at(1)), None));
        assert_eq!(contacts.judge(129_999, &own(1), at(1)), Choice::NotThere, "gone");
    }

    proptest! {
        #[test]
        #[ignore = "long: a crowd"]
        fn full_contact_table_never_evicts_connected_peer(
            crowd in proptest::collection::vec((any::<u16>(), any::<u8>()), 1..900),
        ) {
            let mut contacts = Contacts::new(ContactTimings::default());
            contacts.see(0, at(1), &node(9, [8; 32]));
            contacts.connected(0, at(1));
            for (now_ms, (number, id)) in (1..).zip(crowd) {
                contacts.see(now_ms, at(number), &node(id, [number as u8; 32]));
                prop_assert!(contacts.known.len() <= CONTACTS_MAX);
                let (chosen, next) = contacts.choose(now_ms, &own(100));
                if let Some(chosen) = chosen {
                    prop_assert_eq!(contacts.judge(now_ms, &own(100), chosen), Choice::Connect);
                }
                prop_assert!(next.is_none_or(|next| next > now_ms));
            }
            prop_assert_eq!(contacts.judge(1_000, &own(100), at(1)), Choice::Connected);
        }
    }
}
