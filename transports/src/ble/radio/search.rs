//! Payee discovery: a payer searches until the payee responds or the search times out. The
//! search may begin before the payment is signed, and then holds the connection for it.

use crate::ble::advertisement::Sighting;
use crate::ble::contacts::Address;
use crate::ble::hint::Session;
use crate::ble::link::{Callee, Link, Setting};
use crate::ble::radio::{Connection, ConnectionId, Output, Radio, Role, clamp_fragment_size};

/// Delay before retrying the payee after a failure. Short because the user is waiting, but long
/// enough for the Bluetooth stack to clean up.
const RETRY_DELAY_MS: u64 = 500;

/// A search for a payee in progress.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) session: Session,
    /// The payment, once it is signed.
    first: Option<Vec<u8>>,
    pub(super) until_ms: u64,
    seen: Option<Address>,
    not_before_ms: u64,
}

/// A connection to a payee that has carried nothing yet.
#[derive(Debug)]
pub(super) struct Parked {
    pub(super) id: ConnectionId,
    pub(super) address: Address,
    pub(super) bytes_max: usize,
    pub(super) session: Session,
}

impl Search {
    pub(super) fn new(session: Session, first: Option<Vec<u8>>, until_ms: u64) -> Self {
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
    pub(super) fn callee(&self) -> Option<Callee> {
        Some(Callee::Payee { session: self.session, first: self.first.clone()? })
    }
}

/// A payee search closes other links, because BlueZ hides a connected device's advertisements and
/// any mesh peer may be the payee. A node that advertises a session itself keeps its inbound
/// connections, which may be from its payers.
impl Radio {
    /// Returns whether a connection in this `role` could hide the payee from the running search.
    pub(super) fn blocks_search(&self, role: Role) -> bool {
        self.search.is_some() && (role == Role::Central || self.invited.is_none())
    }

    /// Connects to a payee ahead of [`Input::Pay`](super::Input::Pay), unless a payment is being
    /// delivered. A time that has passed only ends an earlier approach. Call [`Radio::handle`] with
    /// [`Input::Time`](super::Input::Time) afterwards.
    pub fn approach(&mut self, now_ms: u64, session: Session, until_ms: u64) {
        self.search.take_if(|search| search.first.is_none());
        if self.search.is_none() && now_ms < until_ms {
            self.begin_search(now_ms, Search::new(session, None, until_ms));
        }
    }

    /// Sends the payment over the parked connection once it is signed, or closes the connection if
    /// its search has ended.
    pub(super) fn use_parked(&mut self, now_ms: u64, outputs: &mut Vec<Output>) {
        let Some(Parked { id, address, bytes_max, session }) = self.parked else { return };
        match self.search.as_ref().filter(|it| it.session == session).map(Search::callee) {
            Some(None) => return,
            Some(Some(callee)) => {
                let (greeting, entropy) = (self.greeting(), self.entropy.next());
                let setting = Setting { network: &self.config.network, greeting, entropy };
                let link = Link::initiate(now_ms, &setting, callee);
                let mut connection = Connection::new(now_ms, address, Role::Central, link, true);
                connection.bytes_max = clamp_fragment_size(bytes_max);
                self.advertised = None;
                self.connections.insert(id, connection);
            }
            None => {
                self.contacts.left(address);
                outputs.push(Output::Disconnect { connection: id });
            }
        }
        self.parked = None;
    }

    /// Searches again if the connection that ended was parked. A payee closes it after ten seconds.
    pub(super) fn lose_parked(&mut self, now_ms: u64, id: ConnectionId) {
        let Some(parked) = self.parked.take_if(|parked| parked.id == id) else { return };
        self.contacts.left(parked.address);
        if let Some(search) = &mut self.search {
            search.failed(now_ms);
        }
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
