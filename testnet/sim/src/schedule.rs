//! Event queue on virtual time. Events run in order of time, and simultaneous events in insertion
//! order. Nothing else affects the order of a run.

use super::event::Event;
use std::collections::BTreeMap;

/// The pending events and the current virtual time.
#[derive(Default)]
pub(super) struct Schedule {
    now_ms: u64,
    insertions: u64,
    /// Events, keyed by time and insertion number.
    queue: BTreeMap<(u64, u64), Event>,
}

impl Schedule {
    /// Milliseconds since the run began.
    pub(super) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// Schedules an event `wait_ms` from now.
    pub(super) fn after(&mut self, wait_ms: u64, event: Event) {
        self.at(self.now_ms.saturating_add(wait_ms), event);
    }

    /// Schedules an event at `at_ms`, or now if that time has passed.
    pub(super) fn at(&mut self, at_ms: u64, event: Event) {
        self.insertions += 1;
        self.queue.insert((at_ms.max(self.now_ms), self.insertions), event);
    }

    /// Advances the clock by `ms`, and postpones all pending events by the same amount.
    pub(super) fn skip(&mut self, ms: u64) {
        self.now_ms += ms;
        let queue = std::mem::take(&mut self.queue);
        self.queue = queue.into_iter().map(|((at, said), it)| ((at + ms, said), it)).collect();
    }

    /// Discards all pending events.
    pub(super) fn clear(&mut self) {
        self.queue.clear();
    }

    /// Pops the next event due by `until_ms`, and advances the clock to it. If there is none,
    /// advances the clock to `until_ms`.
    pub(super) fn next(&mut self, until_ms: u64) -> Option<Event> {
        let due = self.queue.first_entry().filter(|due| due.key().0 <= until_ms);
        let Some(due) = due else {
            self.now_ms = self.now_ms.max(until_ms);
            return None;
        };
        let ((at_ms, _), event) = due.remove_entry();
        self.now_ms = at_ms;
        Some(event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_run_by_time_then_insertion_order() {
        let mut schedule = Schedule::default();
        schedule.after(5, Event::Restart { node: 1 });
        schedule.after(3, Event::Restart { node: 2 });
        schedule.after(5, Event::Restart { node: 3 });
        let mut seen = Vec::new();
        while let Some(Event::Restart { node }) = schedule.next(10) {
            seen.push((schedule.now_ms(), node));
        }
        assert_eq!(seen, [(3, 2), (5, 1), (5, 3)]);
        assert_eq!(schedule.now_ms(), 10);
    }
}
