//! Time accounting for a shared journal's write lock. Gateways hold the lock one at a time, so
//! these durations limit the throughput of all of them together.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The work that a gateway does while it holds the write lock, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockPhase {
    /// Reading and applying other gateways' events.
    CatchingUp,
    /// Processing requests. Their first events are inserted meanwhile.
    Deciding,
    /// Inserting the remaining events and committing.
    Committing,
}

/// Total time under the write lock, by [`LockPhase`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LockTimes {
    /// The number of times that the lock was acquired.
    pub turns: u64,
    /// Time in [`LockPhase::CatchingUp`].
    pub catching_up: Duration,
    /// Time in [`LockPhase::Deciding`].
    pub deciding: Duration,
    /// Time in [`LockPhase::Committing`].
    pub committing: Duration,
}

/// Accumulates [`LockTimes`] from the threads that take part in a journal transaction.
#[derive(Debug, Default)]
pub(super) struct LockTimer(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    times: LockTimes,
    /// The current phase and its start, while the lock is held.
    current: Option<(LockPhase, Instant)>,
}

impl LockTimer {
    /// Records that the write lock was acquired. If the previous release was never recorded, as
    /// after a lost connection, the unfinished phase is not counted.
    pub(super) fn acquire(&self, now: Instant) {
        let mut state = self.state();
        state.times.turns += 1;
        state.current = Some((LockPhase::CatchingUp, now));
    }

    /// Starts the next phase. Does nothing unless the lock is held.
    pub(super) fn enter(&self, phase: LockPhase, now: Instant) {
        let mut state = self.state();
        state.current = state.end_phase(now).map(|()| (phase, now));
    }

    /// Records that the write lock was released, if it was held.
    pub(super) fn release(&self, now: Instant) {
        self.state().end_phase(now);
    }

    pub(super) fn times(&self) -> LockTimes {
        self.state().times
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Adds the current phase to its total. Returns `None` if the lock is not held.
    fn end_phase(&mut self, now: Instant) -> Option<()> {
        let (phase, since) = self.current.take()?;
        let total = match phase {
            LockPhase::CatchingUp => &mut self.times.catching_up,
            LockPhase::Deciding => &mut self.times.deciding,
            LockPhase::Committing => &mut self.times.committing,
        };
        *total += now.saturating_duration_since(since);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_time_holding_write_lock_is_counted() {
        let (timer, start, ms) = (LockTimer::default(), Instant::now(), Duration::from_millis);
        for turn in [start, start + ms(100)] {
            timer.enter(LockPhase::Committing, turn);
            timer.release(turn + ms(5));
            timer.acquire(turn + ms(10));
            timer.enter(LockPhase::Deciding, turn + ms(11));
            timer.enter(LockPhase::Committing, turn + ms(13));
            timer.release(turn + ms(17));
        }
        let times = LockTimes { turns: 2, catching_up: ms(2), deciding: ms(4), committing: ms(8) };
        assert_eq!(timer.times(), times);
    }
}
