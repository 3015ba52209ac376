//! The pending outgoing connection attempt. A Bluetooth controller makes one at a time, so it must
//! yield to a payment.

use crate::ble::contacts::Address;
use crate::ble::hint::Session;
use crate::ble::radio::Radio;

/// A `Connect` output whose result the driver has not reported yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub(super) address: Address,
    /// The payee's connection details, or `None` for an attempt to a mesh peer.
    pub(super) session: Option<Session>,
}

impl Radio {
    /// Returns the address of the pending connection attempt if the driver should cancel it: a mesh
    /// attempt while this node is paying or expecting a payer, or an attempt for an earlier payee.
    ///
    /// Check this after every [`Radio::handle`]. The driver must still report a cancelled attempt's
    /// result: [`Input::ConnectFailed`](super::Input::ConnectFailed), or `Connected` if it
    /// completed first.
    pub fn obsolete_attempt(&self) -> Option<Address> {
        let attempt = self.connecting?;
        let obsolete = match attempt.session {
            Some(_) => !self.is_connecting_to_payee(),
            None => self.search.is_some() || self.expecting_until_ms.is_some(),
        };
        obsolete.then_some(attempt.address)
    }

    pub(super) fn is_connecting_to_payee(&self) -> bool {
        let session = self.connecting.and_then(|attempt| attempt.session);
        self.search.as_ref().is_some_and(|search| Some(search.session) == session)
    }

    pub(super) fn connect_failed(&mut self, now_ms: u64, address: Address) {
        let obsolete = self.obsolete_attempt().is_some();
        if self.connecting.take_if(|attempt| attempt.address == address).is_none() {
            return;
        }
        match &mut self.search {
            // This node cancelled the connection attempt itself, so neither the peer nor the
            // current payee gets a retry backoff.
            _ if obsolete => self.contacts.left(address),
            Some(search) => {
                self.contacts.left(address);
                search.failed(now_ms);
            }
            None => self.contacts.failed(now_ms, address),
        }
    }
}
