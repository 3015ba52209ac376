//! Payee discovery: a payer searches until the payee responds or the search times out.

use crate::ble::advertisement::Sighting;
use crate::ble::contacts::Address;
use crate::ble::hint::Session;
use crate::ble::link::Callee;
use crate::ble::radio::{Radio, Role};

/// Delay before retrying the payee after a failure. Short because the user is waiting, but long
/// enough for the Bluetooth stack to clean up.
const RETRY_DELAY_MS: u64 = 500;

/// A search for a payee in progress.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) session: Session,
    first: Vec<u8>,
    pub(super) until_ms: u64,
    seen: Option<Address>,
    not_before_ms: u64,
}

impl Search {
    pub(super) fn new(session: Session, first: Vec<u8>, until_ms: u64) -> Self {
        Search { session, first, until_ms, seen: None, not_before_ms: 0 }
    }

    pub(super) fn record_sighting(&mut self, now_ms: u64, address: Address, sighting: &Sighting) {
        if now_ms >= self.not_before_ms && sighting.services.contains(&self.session.uuid) {
            self.seen = Some(address);
        }
    }

    /// Takes the address at which the payee was last seen, unless the retry delay is still running.
    pub(super) fn take_address(&mut self, now_ms: u64) -> Option<Address> {
        if now_ms >= self.not_before_ms { self.seen.take() } else { None }
    }

    /// Records a failed connection or link, and restarts the search after the retry delay.
    pub(super) fn failed(&mut self, now_ms: u64) {
        (self.seen, self.not_before_ms) = (None, now_ms + RETRY_DELAY_MS);
    }

    /// Returns the link parameters for this payee. Retries resend the same first message, which the
    /// payee handles idempotently.
    pub(super) fn callee(&self) -> Callee {
        Callee::Payee { session: self.session, first: self.first.clone() }
    }
}

/// A payee search closes other links, because BlueZ hides a connected device's advertisements and
/// any mesh peer may be the payee. A node that advertises a session itself keeps its inbound
/// connections, which may be from its payers.
impl Radio {
    /// Returns whether a connection in this `role` could hide the payee from the running search.
    /// `pays` is true for the connection to the payee itself.
    pub(super) fn blocks_search(&self, role: Role, pays: bool) -> bool {
        self.search.is_some() && !pays && (role == Role::Central || self.invited.is_none())
    }

    /// Starts a payee search and closes the links that could block it.
    pub(super) fn begin_search(&mut self, now_ms: u64, search: Search) {
        self.search = Some(search);
        let keeps_centrals = self.invited.is_some();
        for connection in self.connections.values_mut() {
            if connection.role == Role::Peripheral && keeps_centrals {
                continue;
            }
            // A response from an earlier payee must not complete the new search.
            (connection.is_payment, connection.paused) = (false, false);
            connection.link.close(now_ms);
        }
    }
}
