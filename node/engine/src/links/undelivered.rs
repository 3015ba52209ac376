//! Queue of interbank payments that a gateway could not deliver, because neither the payee nor its
//! gateway was connected. The queue is not persisted, since interbank clearing moves the money
//! regardless.

use crate::limit_counters::Cap;
use crate::limits::{UNDELIVERED_BYTES_MAX, UNDELIVERED_KEPT_S};
use crate::step::Step;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use hundi_ledger::id::AuthorId;
use hundi_ledger::sorted::SortedMap;

#[derive(Debug, Default)]
pub(super) struct Undelivered {
    /// Encoded entries, by payee and arrival number.
    entries: SortedMap<(AuthorId, u64), Vec<u8>>,
    /// The payee and arrival time of each entry, by arrival number.
    arrivals: SortedMap<u64, (AuthorId, u32)>,
    next: u64,
    bytes: usize,
}

impl Undelivered {
    /// Queues an entry, and drops the oldest ones that have expired or no longer fit.
    pub(super) fn push(&mut self, step: &mut Step<'_>, payee: AuthorId, entry: Vec<u8>) {
        self.next += 1;
        self.bytes += entry.len();
        self.entries.insert((payee, self.next), entry);
        self.arrivals.insert(self.next, (payee, step.now()));
        while let Some((&number, &(payee, at))) = self.arrivals.first_key_value() {
            if step.now().abs_diff(at) <= UNDELIVERED_KEPT_S {
                if self.bytes <= UNDELIVERED_BYTES_MAX {
                    break;
                }
                step.limit_reached(Cap::UndeliveredPayments);
            }
            self.remove(payee, number);
        }
    }

    /// Removes and returns up to `count` entries addressed to `payees`.
    pub(super) fn take(
        &mut self,
        payees: RangeInclusive<AuthorId>,
        count: usize,
    ) -> Vec<(AuthorId, Vec<u8>)> {
        let due = self.entries.range((*payees.start(), 0)..=(*payees.end(), u64::MAX));
        let due: Vec<(AuthorId, u64)> = due.map(|(key, _)| *key).take(count).collect();
        due.into_iter().map(|(payee, number)| (payee, self.remove(payee, number))).collect()
    }

    fn remove(&mut self, payee: AuthorId, number: u64) -> Vec<u8> {
        self.arrivals.remove(&number);
        let entry = self.entries.remove(&(payee, number)).unwrap_or_default();
        self.bytes -= entry.len();
        entry
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::StoreOverlay;
    use alloc::vec;
    use hundi_ledger::id::{BankNumber, NetworkId, PublicKey};

    const PAYEE: AuthorId = AuthorId { bank: BankNumber(2), key: PublicKey([1; 32]) };

    /// Queues one entry for each `(arrival time, size)` pair. Returns the indices of those still
    /// queued, and how many evictions were reported.
    fn queue(entries: &[(u32, usize)]) -> (Vec<u8>, usize) {
        let (mut queue, shelf, mut evictions) = (Undelivered::default(), SortedMap::new(), 0);
        for (position, (at, bytes)) in (0..).zip(entries) {
            let (now_ms, network) = (u64::from(*at) * 1_000, NetworkId([0; 32]));
            let mut step = Step::new(now_ms, [0; 32], network, &shelf, StoreOverlay::default(), 0);
            queue.push(&mut step, PAYEE, vec![position; *bytes]);
            evictions += step.caps.len();
        }
        let left = queue.take(PAYEE..=PAYEE, usize::MAX);
        assert_eq!((queue.bytes, queue.arrivals.len()), (0, 0));
        (left.iter().map(|(_, entry)| entry[0]).collect(), evictions)
    }

    #[test]
    fn full_queue_evicts_oldest_and_counts_eviction() {
        let half = (0, UNDELIVERED_BYTES_MAX / 2);
        assert_eq!(queue(&[half, half]), (vec![0, 1], 0));
        assert_eq!(queue(&[half, half, (0, 1)]), (vec![1, 2], 1));
    }

    #[test]
    fn expired_payment_is_dropped_without_counting_as_eviction() {
        assert_eq!(queue(&[(0, 1), (1, 1), (UNDELIVERED_KEPT_S + 1, 1)]), (vec![1, 2], 0));
    }
}
