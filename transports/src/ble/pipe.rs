//! Reliable byte stream over fragments that may be lost, duplicated or reordered (sans-IO).
//!
//! While the radio can accept fragments, the driver calls [`Pipe::transmit`] until it returns
//! nothing. It calls [`Pipe::on_time`] at [`Pipe::deadline`]. The layer above handles framing,
//! encryption and closing.

use crate::ble::fragment::{Data, Fragment, HEADER_BYTES, wire};
use crate::ble::receiver::Receiver;
use crate::ble::sender::Sender;

/// One end of a bidirectional reliable byte stream.
#[derive(Debug)]
pub struct Pipe {
    sender: Sender,
    receiver: Receiver,
}

impl Default for Pipe {
    fn default() -> Self {
        Pipe { sender: Sender::new(), receiver: Receiver::new() }
    }
}

impl Pipe {
    /// Queues bytes for sending. The caller must stay within [`Pipe::room`].
    pub fn queue(&mut self, bytes: &[u8]) {
        self.sender.queue(bytes);
    }

    /// Returns the free space in the send buffer, in bytes.
    pub fn room(&self) -> usize {
        self.sender.room()
    }

    /// Returns whether the peer has acknowledged all queued data.
    pub fn is_drained(&self) -> bool {
        self.sender.is_drained()
    }

    /// Marks the peer as authenticated, which allows it a full window of out-of-order fragments.
    pub fn trust(&mut self) {
        self.receiver.trust();
    }

    /// Processes a received fragment's acknowledgement and data. Resets are left to the caller.
    pub fn receive(&mut self, now_ms: u64, fragment: &Fragment<'_>) {
        let Fragment::Parts { ack, data } = fragment else {
            return;
        };
        if let Some(ack) = ack {
            self.sender.on_ack(now_ms, *ack);
        }
        if let Some(data) = data {
            self.receiver.on_data(now_ms, data);
        }
    }

    /// Returns the in-order data received since the last call. Not calling this applies
    /// back-pressure to the peer.
    pub fn take(&mut self, now_ms: u64) -> Vec<u8> {
        self.receiver.take(now_ms)
    }

    /// Schedules an immediate acknowledgement, with or without data.
    pub fn acknowledge(&mut self, now_ms: u64) {
        self.receiver.acknowledge(now_ms);
    }

    /// Returns the next fragment to send, of at most `bytes_max` bytes. Call repeatedly until it
    /// returns `None`.
    ///
    /// With `hold`, only acknowledgements are sent, so that queued data can share a fragment with
    /// data that follows shortly.
    pub fn transmit(&mut self, now_ms: u64, bytes_max: usize, hold: bool) -> Option<Vec<u8>> {
        let ack = self.receiver.ack();
        let capacity = bytes_max.saturating_sub(HEADER_BYTES);
        let beside = capacity.saturating_sub(ack.map_or(0, |ack| ack.encoded_bytes()));
        let piece = if hold { None } else { self.sender.transmit(now_ms, capacity, beside) };
        let Some(piece) = piece else {
            self.receiver.ack_at().filter(|at| *at <= now_ms)?;
            self.receiver.acknowledged();
            return Some(Fragment::Parts { ack, data: None }.encode());
        };
        let (number, first) = (wire(piece.number), piece.number == 0);
        let data = Some(Data { number, first, bytes: &piece.bytes });
        let ack = ack.filter(|_| piece.bytes.len() <= beside);
        if ack.is_some() {
            self.receiver.acknowledged();
        }
        Some(Fragment::Parts { ack, data }.encode())
    }

    /// Handles expired retransmission timers. Call [`Pipe::transmit`] afterwards.
    pub fn on_time(&mut self, now_ms: u64) {
        self.sender.on_time(now_ms);
    }

    /// Returns the time of the next retransmission, window probe or acknowledgement.
    pub fn deadline(&self) -> Option<u64> {
        self.sender.deadline().into_iter().chain(self.receiver.ack_at()).min()
    }

    /// Returns the bytes buffered in both directions, for tests of the memory limits.
    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        self.sender.held_bytes() + self.receiver.held_bytes()
    }
}

#[cfg(test)]
mod tests;
