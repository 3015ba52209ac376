//! Payments between banks that a gateway could not pass on, because neither the payee nor its
//! gateway was connected. They are kept in memory only: the money arrives by clearing regardless.

use crate::caps::Cap;
use crate::limits::{UNDELIVERED_BYTES_MAX, UNDELIVERED_KEPT_S};
use crate::step::Step;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use hundi_ledger::id::AuthorId;

#[derive(Debug, Default)]
pub(super) struct Undelivered {
    /// Encoded entries, by payee and arrival number.
    entries: BTreeMap<(AuthorId, u64), Vec<u8>>,
    /// The payee and the time of each arrival number.
    arrivals: BTreeMap<u64, (AuthorId, u32)>,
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
                step.reached(Cap::UndeliveredPayments);
            }
            self.remove(payee, number);
        }
    }

    /// Removes and returns up to `count` entries of these payees.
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
