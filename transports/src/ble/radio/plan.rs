//! Scheduling of the radio's advertising, scanning and outgoing connections.

use crate::ble::advertisement::Advertisement;
use crate::ble::limits::ROTATION_WAIT_MS;
use crate::ble::radio::{Attempt, Connection, Output, Radio, Role};
use crate::ble::scan::{Step, Want};

impl Radio {
    pub(super) fn plan(&mut self, now_ms: u64, outputs: &mut Vec<Output>) {
        if let Some(search) = self.search.take_if(|search| now_ms >= search.until_ms) {
            outputs.extend(search.callee().map(|_| Output::NoAnswer));
            self.use_parked(now_ms, outputs);
        }
        self.expecting_until_ms.take_if(|until_ms| now_ms >= *until_ms);
        if !self.powered {
            return;
        }
        self.plan_rotation(now_ms, outputs);
        self.plan_advertising(now_ms, outputs);
        for step in self.scan.steps(now_ms, self.want()) {
            outputs.push(match step {
                Step::Start { fast } => Output::Scan { fast },
                Step::Stop => Output::StopScan,
            });
        }
        self.plan_connecting(now_ms, outputs);
    }

    /// Changes the id and address, but only between connections: one that outlasted the change would
    /// link the old identity to the new. A peer cannot put that off by staying connected.
    fn plan_rotation(&mut self, now_ms: u64, outputs: &mut Vec<Output>) {
        if self.rotation_deadline().is_none_or(|at_ms| now_ms < at_ms) {
            return;
        }
        if self.is_unconnected() {
            let [a, b, c, d, ..] = self.entropy.next();
            (self.id, self.new_address) = ([a, b, c, d], true);
            self.rotate_at_ms = now_ms + self.rotation_ms();
            return;
        }
        for (id, connection) in self.connections.iter_mut().filter(|(_, it)| it.is_kept()) {
            connection.disconnect_requested = true;
            outputs.push(Output::Disconnect { connection: *id });
        }
    }

    /// Returns the time at which to rotate, or to cut the connections that prevent it. Returns `None`
    /// if only connections and attempts are left that end by themselves.
    pub(super) fn rotation_deadline(&self) -> Option<u64> {
        if self.is_unconnected() {
            return Some(self.rotate_at_ms);
        }
        let can_cut = self.connections.values().any(Connection::is_kept);
        can_cut.then_some(self.rotate_at_ms + ROTATION_WAIT_MS)
    }

    fn is_unconnected(&self) -> bool {
        self.occupied() == 0 && self.connecting.is_none()
    }

    /// Returns a random time until the next change of id and address, from 2/3 to 4/3 of the
    /// configured mean, so that the timing does not identify the device.
    pub(super) fn rotation_ms(&mut self) -> u64 {
        self.config.rotate_ms * 2 / 3 + self.entropy.below(self.config.rotate_ms * 2 / 3 + 1)
    }

    pub(super) fn advertisement(&self) -> Advertisement {
        match &self.invited {
            Some((session, _)) => Advertisement::Payee(session.uuid),
            None if self.config.service_data => Advertisement::Mesh(self.own_beacon()),
            None => Advertisement::Bare,
        }
    }

    fn plan_advertising(&mut self, now_ms: u64, outputs: &mut Vec<Output>) {
        let kept = usize::from(self.invited.is_none());
        let full = self.occupied() + kept >= self.config.connections_max;
        // Stop advertising while inbound connections would be refused.
        if full || self.blocks_search(Role::Peripheral) {
            if self.advertised.take().is_some() {
                outputs.push(Output::StopAdvertising);
            }
            return;
        }
        let wanted = self.advertisement();
        // Change address before and after a payment session, so that observers cannot link the
        // session to this node's mesh advertisements.
        let is_session = |shown| matches!(shown, Advertisement::Payee(_));
        let ties = |shown| shown != wanted && (is_session(shown) || is_session(wanted));
        self.new_address |= self.last_advertisement.is_some_and(ties);
        match self.advertised {
            Some((shown, _)) if shown == wanted && !self.new_address => return,
            Some((Advertisement::Mesh(_), since_ms))
                if !self.new_address && now_ms < since_ms + self.config.advertise_ms =>
            {
                return;
            }
            _ => {}
        }
        let new_address = core::mem::take(&mut self.new_address);
        (self.advertised, self.last_advertisement) = (Some((wanted, now_ms)), Some(wanted));
        let fast = self.invited.is_some();
        outputs.push(Output::Advertise { bytes: wanted.encode(), new_address, fast });
    }

    pub(super) fn want(&self) -> Want {
        let free = self.config.connections_max.saturating_sub(self.occupied());
        match &self.search {
            Some(_) if self.has_payee_connection() || free == 0 => Want::Nothing,
            Some(_) => Want::Payee,
            None if free <= 1 || self.expecting_until_ms.is_some() => Want::Nothing,
            None => Want::Mesh,
        }
    }

    /// Returns whether a connection to the payee exists or is being made.
    fn has_payee_connection(&self) -> bool {
        self.is_connecting_to_payee()
            || self.parked.is_some()
            || self.connections.values().any(|connection| connection.is_payment && !connection.gone)
    }

    fn plan_connecting(&mut self, now_ms: u64, outputs: &mut Vec<Output>) {
        self.choose_at_ms = None;
        // A Bluetooth controller makes one connection attempt at a time.
        if self.connecting.is_some() || self.want() == Want::Nothing {
            return;
        }
        if let Some(search) = &mut self.search {
            if let Some(address) = search.take_address(now_ms) {
                let psm = search.session.psm;
                // Mark the payee as connected, so that no second connection is made when it resumes
                // its mesh advertisements.
                self.contacts.connected(now_ms, address);
                self.connecting = Some(Attempt { address, session: Some(search.session) });
                outputs.push(Output::Connect { address, psm });
            }
            return;
        }
        // A new mesh connection would delay a rotation that is due.
        if now_ms >= self.rotate_at_ms {
            return;
        }
        let (chosen, next) = self.contacts.choose(now_ms, &self.local_state());
        self.choose_at_ms = next;
        if let Some(address) = chosen {
            self.contacts.connected(now_ms, address);
            self.connecting = Some(Attempt { address, session: None });
            outputs.push(Output::Connect { address, psm: None });
        }
    }
}
