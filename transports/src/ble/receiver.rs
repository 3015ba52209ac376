//! Receiving half of the reliable stream: reorders fragments and schedules acknowledgements.

use std::collections::BTreeMap;

use crate::ble::fragment::{Ack, Data, distance, wire};
use crate::ble::limits::{
    ACK_DELAY_MS, ACK_FRAGMENTS, FRAGMENT_BYTES_MAX, INBOX_BYTES_MAX, OPENING_EARLY_BYTES_MAX,
    WINDOW_FRAGMENTS,
};

/// Receive state: in-order data, out-of-order fragments and the acknowledgement timer.
#[derive(Debug)]
pub(super) struct Receiver {
    /// Number of the next expected fragment.
    next: u64,
    early: BTreeMap<u64, Vec<u8>>,
    early_bytes: usize,
    early_bytes_max: usize,
    /// In-order data that the caller has not read yet.
    ready: Vec<u8>,
    /// Number of fragments received since the last acknowledgement.
    unacknowledged: u64,
    ack_at: Option<u64>,
}

impl Receiver {
    /// Creates a receiver with the small reorder buffer for an unauthenticated peer.
    pub(super) fn new() -> Self {
        Receiver {
            next: 0,
            early: BTreeMap::new(),
            early_bytes: 0,
            early_bytes_max: OPENING_EARLY_BYTES_MAX,
            ready: Vec::new(),
            unacknowledged: 0,
            ack_at: None,
        }
    }

    /// Enlarges the reorder buffer to a full window.
    pub(super) fn trust(&mut self) {
        self.early_bytes_max = WINDOW_FRAGMENTS as usize * FRAGMENT_BYTES_MAX;
    }

    /// Processes a data fragment. One that does not fit is dropped, and the sender retransmits it.
    pub(super) fn on_data(&mut self, now_ms: u64, data: &Data<'_>) {
        let ahead = distance(self.next, data.number);
        let is_new = (0..WINDOW_FRAGMENTS as i64).contains(&ahead) && self.room() > 0;
        let number = self.next + ahead.unsigned_abs();
        // A mismatched `first` flag means that the fragment belongs to another stream.
        let fits = data.first == (number == 0);
        if !is_new || !fits || !self.buffer_fragment(number, data.bytes) {
            // Acknowledge immediately, because the sender's view is out of date.
            self.ack_at = Some(now_ms);
            return;
        }
        self.unacknowledged += 1;
        let wait = if self.unacknowledged >= ACK_FRAGMENTS { 0 } else { ACK_DELAY_MS };
        let at = now_ms + wait;
        self.ack_at = Some(self.ack_at.map_or(at, |planned| planned.min(at)));
    }

    /// Buffers a fragment. Returns false if it is a duplicate or does not fit.
    fn buffer_fragment(&mut self, number: u64, bytes: &[u8]) -> bool {
        if number != self.next {
            if self.early.contains_key(&number)
                || self.early_bytes + bytes.len() > self.early_bytes_max
            {
                return false;
            }
            self.early_bytes += bytes.len();
            self.early.insert(number, bytes.to_vec());
            return true;
        }
        self.ready.extend_from_slice(bytes);
        self.next += 1;
        while let Some(bytes) = self.early.remove(&self.next) {
            self.early_bytes -= bytes.len();
            self.ready.extend_from_slice(&bytes);
            self.next += 1;
        }
        true
    }

    /// Takes the in-order data received so far.
    pub(super) fn take(&mut self, now_ms: u64) -> Vec<u8> {
        if self.room() == 0 {
            // Tell the blocked sender that the window has reopened.
            self.ack_at = Some(now_ms);
        }
        core::mem::take(&mut self.ready)
    }

    fn room(&self) -> u64 {
        if self.ready.len() >= INBOX_BYTES_MAX { 0 } else { WINDOW_FRAGMENTS }
    }

    /// Returns the pending acknowledgement, if there is one.
    pub(super) fn ack(&self) -> Option<Ack> {
        self.ack_at?;
        let bits = self.early.keys().map(|number| 1_u32 << (number - self.next - 1).min(31));
        let beyond = bits.fold(0, |bitmap, bit| bitmap | bit);
        // The window is at most 32, so the cast is lossless.
        Some(Ack { next: wire(self.next), room: self.room() as u8, beyond })
    }

    /// Schedules an immediate acknowledgement.
    pub(super) fn acknowledge(&mut self, now_ms: u64) {
        self.ack_at = Some(now_ms);
    }

    /// Records that the pending acknowledgement was sent.
    pub(super) fn acknowledged(&mut self) {
        self.unacknowledged = 0;
        self.ack_at = None;
    }

    /// Returns the time by which the pending acknowledgement must be sent, with or without data.
    pub(super) fn ack_at(&self) -> Option<u64> {
        self.ack_at
    }

    /// Returns the buffered bytes, for tests of the memory limits.
    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        self.ready.len() + self.early.values().map(Vec::len).sum::<usize>()
    }
}
