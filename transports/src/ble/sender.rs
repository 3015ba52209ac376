//! Sending half of the reliable stream: fragmentation, in-flight tracking and retransmission.

use std::collections::VecDeque;

use crate::ble::fragment::{Ack, distance};
use crate::ble::limits::{
    FLIGHT_MIN, OUTBOX_BYTES_MAX, OVERTAKEN_MAX, RESEND_FIRST_MS, RESEND_MAX_MS, RESEND_MIN_MS,
    WINDOW_FRAGMENTS,
};

/// A numbered stream segment that is ready to transmit.
pub(super) struct Piece {
    pub(super) number: u64,
    pub(super) bytes: Vec<u8>,
}

/// Send state: queued data, unacknowledged fragments and congestion control.
#[derive(Debug)]
pub(super) struct Sender {
    outbox: VecDeque<u8>,
    /// Number of the first fragment in `flight`.
    base: u64,
    flight: VecDeque<InFlightFragment>,
    /// First fragment number beyond the receiver's advertised window.
    limit: u64,
    /// Time at which to probe a receiver whose window is closed.
    probe_at: Option<u64>,
    /// Congestion window, in fragments. Loss halves it, because a stack that drops writes is
    /// overloaded.
    congestion_window: u64,
    /// Threshold below which the window regrows quickly: three quarters of its size at the last
    /// loss.
    slow_start_threshold: u64,
    arrived_since_growth: u64,
    /// Number of transmissions so far, including retransmissions.
    transmissions: u64,
    /// Index of the newest acknowledged transmission.
    newest_arrived: u64,
    /// Transmission index at the last window reduction. Losses up to it do not reduce the window
    /// again.
    recovery_point: u64,
    round_trip: Option<RoundTrip>,
    /// Time of the last acknowledgement of new data.
    arrived_ms: u64,
    /// Number of consecutive retransmission timeouts.
    timeouts: u32,
}

#[derive(Debug)]
struct InFlightFragment {
    bytes: Vec<u8>,
    sent_ms: u64,
    transmission: u64,
    repeated: bool,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waiting,
    Lost,
    Arrived,
}

/// Round-trip time estimate as in RFC 6298, in milliseconds.
#[derive(Clone, Copy, Debug)]
struct RoundTrip {
    smoothed: u64,
    variation: u64,
}

impl Sender {
    pub(super) fn new() -> Self {
        Sender {
            outbox: VecDeque::new(),
            base: 0,
            flight: VecDeque::new(),
            limit: WINDOW_FRAGMENTS,
            probe_at: None,
            congestion_window: WINDOW_FRAGMENTS,
            slow_start_threshold: WINDOW_FRAGMENTS,
            arrived_since_growth: 0,
            transmissions: 0,
            newest_arrived: 0,
            recovery_point: 0,
            round_trip: None,
            arrived_ms: 0,
            timeouts: 0,
        }
    }

    /// Queues bytes for sending. The caller must stay within [`Sender::room`].
    pub(super) fn queue(&mut self, bytes: &[u8]) {
        self.outbox.extend(bytes);
    }

    /// Returns the free space in the send buffer, in bytes.
    pub(super) fn room(&self) -> usize {
        OUTBOX_BYTES_MAX.saturating_sub(self.outbox.len())
    }

    /// Returns whether all queued data has been acknowledged.
    pub(super) fn is_drained(&self) -> bool {
        self.outbox.is_empty() && self.flight.iter().all(|one| one.state == State::Arrived)
    }

    fn next(&self) -> u64 {
        self.base + self.flight.len() as u64
    }

    /// Returns the next segment to send: a lost one of at most `bytes_max` bytes, or else a new one
    /// of at most `new_bytes_max`.
    pub(super) fn transmit(
        &mut self,
        now_ms: u64,
        bytes_max: usize,
        new_bytes_max: usize,
    ) -> Option<Piece> {
        let lost =
            |one: &InFlightFragment| one.state == State::Lost && one.bytes.len() <= bytes_max;
        if let Some(at) = self.flight.iter().position(lost) {
            self.transmissions += 1;
            let flying = &mut self.flight[at];
            (flying.state, flying.repeated) = (State::Waiting, true);
            (flying.sent_ms, flying.transmission) = (now_ms, self.transmissions);
            return Some(Piece { number: self.base + at as u64, bytes: flying.bytes.clone() });
        }
        if self.outbox.is_empty() || new_bytes_max == 0 || !self.may_send_new(now_ms) {
            return None;
        }
        let length = self.outbox.len().min(new_bytes_max);
        let bytes: Vec<u8> = self.outbox.drain(..length).collect();
        let number = self.next();
        self.transmissions += 1;
        self.probe_at = None;
        self.flight.push_back(InFlightFragment {
            bytes: bytes.clone(),
            sent_ms: now_ms,
            transmission: self.transmissions,
            repeated: false,
            state: State::Waiting,
        });
        Some(Piece { number, bytes })
    }

    fn may_send_new(&self, now_ms: u64) -> bool {
        if self.next() >= self.limit {
            // The receive window is closed, so send only a single probe fragment when it is due.
            return self.flight.is_empty() && self.probe_at.is_some_and(|at| at <= now_ms);
        }
        let waiting = self.flight.iter().filter(|one| one.state == State::Waiting).count();
        (waiting as u64) < self.congestion_window && (self.flight.len() as u64) < WINDOW_FRAGMENTS
    }

    /// Processes an acknowledgement. Ignores one that is stale or covers unsent fragments.
    pub(super) fn on_ack(&mut self, now_ms: u64, ack: Ack) {
        let Ok(done) = usize::try_from(distance(self.base, ack.next)) else {
            return;
        };
        if done > self.flight.len() {
            return;
        }
        for _ in 0..done {
            self.mark_acknowledged(now_ms, 0);
            self.flight.pop_front();
            self.base += 1;
        }
        for bit in (0..32).filter(|bit| ack.beyond & (1 << bit) != 0) {
            self.mark_acknowledged(now_ms, bit + 1);
        }
        self.limit = self.limit.max(self.base + u64::from(ack.room));
        self.detect_losses();
        let full = self.flight.is_empty() && self.base >= self.limit;
        self.probe_at = full.then(|| now_ms + self.resend_ms());
    }

    /// Marks the fragment at index `at` of `flight` as acknowledged.
    fn mark_acknowledged(&mut self, now_ms: u64, at: usize) {
        let Some(flying) = self.flight.get_mut(at).filter(|one| one.state != State::Arrived) else {
            return;
        };
        flying.state = State::Arrived;
        self.newest_arrived = self.newest_arrived.max(flying.transmission);
        // Take no round-trip sample from a retransmitted fragment, whose acknowledgement is
        // ambiguous.
        let measured = (!flying.repeated).then(|| now_ms.saturating_sub(flying.sent_ms));
        self.timeouts = 0;
        self.arrived_ms = now_ms;
        self.grow_window();
        if let Some(measured) = measured {
            self.measure(measured);
        }
    }

    /// Grows the congestion window for one acknowledged fragment, like slow start and congestion
    /// avoidance in RFC 5681.
    fn grow_window(&mut self) {
        self.arrived_since_growth += 1;
        if self.congestion_window < self.slow_start_threshold
            || self.arrived_since_growth >= self.congestion_window
        {
            self.arrived_since_growth = 0;
            self.congestion_window = (self.congestion_window + 1).min(WINDOW_FRAGMENTS);
        }
    }

    fn measure(&mut self, measured: u64) {
        self.round_trip = Some(match self.round_trip {
            None => RoundTrip { smoothed: measured, variation: measured / 2 },
            Some(old) => RoundTrip {
                smoothed: (7 * old.smoothed + measured) / 8,
                variation: (3 * old.variation + old.smoothed.abs_diff(measured)) / 4,
            },
        });
    }

    /// Marks fragments as lost once a sufficiently later transmission has been acknowledged.
    fn detect_losses(&mut self) {
        let newest = self.newest_arrived;
        self.mark_lost(|one| one.transmission + OVERTAKEN_MAX <= newest);
    }

    fn mark_lost(&mut self, is_lost: impl Fn(&InFlightFragment) -> bool) -> bool {
        let mut newest_lost = 0;
        for flying in &mut self.flight {
            if flying.state == State::Waiting && is_lost(flying) {
                flying.state = State::Lost;
                newest_lost = newest_lost.max(flying.transmission);
            }
        }
        if newest_lost > self.recovery_point {
            self.recovery_point = self.transmissions;
            self.slow_start_threshold = self.congestion_window * 3 / 4;
            self.congestion_window = (self.congestion_window / 2).max(FLIGHT_MIN);
            self.arrived_since_growth = 0;
        }
        newest_lost > 0
    }

    /// Marks fragments whose retransmission timeout has expired as lost.
    pub(super) fn on_time(&mut self, now_ms: u64) {
        let (since_ms, resend_ms) = (self.arrived_ms, self.resend_ms());
        if self.mark_lost(|one| one.sent_ms.max(since_ms) + resend_ms <= now_ms) {
            self.timeouts = (self.timeouts + 1).min(8);
        }
    }

    /// Returns the time of the next retransmission or window probe.
    pub(super) fn deadline(&self) -> Option<u64> {
        let waiting = self.flight.iter().filter(|one| one.state == State::Waiting);
        // Each new acknowledgement restarts the timer (RFC 6298, 5.3), so that queueing delay is
        // not mistaken for loss.
        let resend = waiting.map(|one| one.sent_ms.max(self.arrived_ms) + self.resend_ms()).min();
        let ask = self.probe_at.filter(|_| !self.outbox.is_empty());
        resend.into_iter().chain(ask).min()
    }

    fn resend_ms(&self) -> u64 {
        let first = match self.round_trip {
            None => RESEND_FIRST_MS,
            Some(of) => (of.smoothed + 4 * of.variation).clamp(RESEND_MIN_MS, RESEND_MAX_MS),
        };
        (first << self.timeouts).min(RESEND_MAX_MS)
    }

    /// Returns the buffered bytes, for tests of the memory limits.
    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        self.outbox.len() + self.flight.iter().map(|one| one.bytes.len()).sum::<usize>()
    }
}
