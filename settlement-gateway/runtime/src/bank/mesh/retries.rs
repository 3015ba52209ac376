//! The retry schedule for receipts that have overtaken their payments.
//!
//! The journal buffers such a receipt only if its signer is enrolled at this bank, so it defers those
//! from other banks' payees. Their payments may arrive by any route and at any gateway of the bank,
//! so the intake polls with exponential backoff.

use hundi_ledger::replica::Key;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

const FIRST_DELAY: Duration = Duration::from_secs(1);
/// Fits one submission. Further receipts wait for the periodic rescan.
const RECEIPTS_MAX: usize = 4_096;
const _: () = assert!(RECEIPTS_MAX <= hundi_journal::limits::ITEMS_PER_SUBMISSION_MAX);

pub(super) struct Retries {
    /// Each receipt's current delay, ordered by its end.
    waiting: BTreeMap<(Instant, Key), Duration>,
    /// The interval of the rescan, which takes over once a delay would be longer.
    rescan: Duration,
}

impl Retries {
    pub(super) fn new(rescan: Duration) -> Self {
        Self { waiting: BTreeMap::new(), rescan }
    }

    /// Schedules a receipt's next attempt, given its `previous` delay. Returns false if the schedule
    /// is full.
    pub(super) fn schedule(&mut self, key: Key, previous: Option<Duration>, now: Instant) -> bool {
        let delay = previous.map_or(FIRST_DELAY, |it| it * 2);
        let has_room = self.waiting.len() < RECEIPTS_MAX;
        if has_room && delay < self.rescan {
            self.waiting.insert((now + delay, key), delay);
        }
        has_room
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.waiting.keys().next().map(|(due, _)| *due)
    }

    /// Removes the receipts that are due, and returns them with their delays.
    pub(super) fn take_due(&mut self, now: Instant) -> BTreeMap<Key, Duration> {
        let due = std::iter::from_fn(|| {
            Some(self.waiting.first_entry().filter(|it| it.key().0 <= now)?.remove_entry())
        });
        due.map(|((_, key), delay)| (key, delay)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::BankNumber;

    #[test]
    fn delays_double_until_the_rescan_takes_over() {
        let (mut retries, start) = (Retries::new(Duration::from_secs(10)), Instant::now());
        let (key, mut attempts) = (Key::Bulletin(BankNumber(1)), Vec::new());
        retries.schedule(key, None, start);
        assert!(retries.take_due(start).is_empty());
        while let Some(now) = retries.next_due() {
            attempts.push((now - start).as_secs());
            let previous = retries.take_due(now).remove(&key);
            retries.schedule(key, previous, now);
        }
        assert_eq!(attempts, [1, 3, 7, 15]);
    }

    #[test]
    fn schedule_is_bounded() {
        let (mut retries, now) = (Retries::new(Duration::MAX), Instant::now());
        let keys = (0..5_000).map(|it| Key::Bulletin(BankNumber(it)));
        assert_eq!(keys.filter(|it| retries.schedule(*it, None, now)).count(), RECEIPTS_MAX);
    }
}
