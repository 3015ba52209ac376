//! Sync of alerts: freezes and double-spend proofs against authors that still have an unexpired
//! spending grant. Every peer gets all alerts, even if it stores only some authors.
//!
//! The peers find missing alerts by comparing hashes of ranges of authors (`range`), which works
//! for a difference of any size. Alerts that expire last are sent first. Each grant directly
//! precedes its freeze or proof, because a peer that stores only some authors may otherwise evict
//! the grant before they arrive.

use super::message::{Bucket, Message, PER_MESSAGE_MAX};
use super::range::{self, Differences};
use super::{ITEMS_PER_TURN_MAX, Out, Session, SyncError};
use crate::id::AuthorId;
use crate::replica::Replica;
use crate::replica::range::Range;
use crate::sorted::SortedSet;
use alloc::vec::Vec;
use core::cmp::Reverse;

/// Maximum number of freezes, double-spend proofs and accompanying grants per turn. The limit
/// leaves room for the peer's own records.
const ALERT_ITEMS_PER_TURN_MAX: usize = ITEMS_PER_TURN_MAX * 3 / 4;
/// Approximate size of an alert (a freeze or double-spend proof with its grant), in bytes.
const ALERT_BYTES: usize = 330;
/// Maximum number of alerts (freezes and double-spend proofs) requested per turn. The next session
/// requests the rest.
const ALERT_REQUESTS_MAX: usize = 4 * PER_MESSAGE_MAX;

/// The freezes and double-spend proofs that a session has yet to compare or send.
#[derive(Debug, Default)]
pub(super) struct PendingAlerts {
    ranges: SortedSet<Range>,
    due: SortedSet<(Reverse<u32>, AuthorId)>,
}

impl PendingAlerts {
    pub(super) fn is_empty(&self) -> bool {
        self.ranges.is_empty() && self.due.is_empty()
    }

    pub(super) fn compare(&mut self, range: Range) {
        if self.ranges.len() < PER_MESSAGE_MAX {
            self.ranges.insert(range);
        }
    }

    /// Queues an author's freeze or double-spend proof for sending, unless all its spending grants
    /// have expired.
    pub(super) fn queue(&mut self, replica: &Replica, author: AuthorId) {
        self.due.extend(replica.alert_until(&author).map(|until| (Reverse(until), author)));
    }

    pub(super) fn bytes(&self) -> usize {
        2 * (self.ranges.len() * size_of::<Range>() + self.due.len() * size_of::<(u32, AuthorId)>())
    }
}

impl Session {
    pub(super) fn handle_alert_ranges(
        &mut self,
        buckets: &[Bucket],
        replica: &Replica,
    ) -> Result<(), SyncError> {
        for bucket in buckets {
            self.charge_work(1 + replica.alerts_in(bucket.range).count() as u64)?;
            let mut differences = Differences::default();
            range::compare(|it| replica.alerts_in(it), &self.keys, bucket, &mut differences);
            differences.ranges.into_iter().for_each(|range| self.alerts.compare(range));
            let held = differences.differing.iter().filter_map(|(_, author)| *author);
            for author in held.chain(differences.lacking) {
                self.alerts.queue(replica, author);
            }
            let room = ALERT_REQUESTS_MAX.saturating_sub(self.head_ask.len());
            self.head_ask.extend(differences.differing.iter().map(|(tag, _)| *tag).take(room));
        }
        Ok(())
    }

    /// Sends as many queued freezes and double-spend proofs as this turn allows, and returns the
    /// number of records sent.
    pub(super) fn send_alerts(&mut self, replica: &Replica, outs: &mut Vec<Out>) -> usize {
        // Wait for the peer's bank records first: they may carry a later signed time, by which many
        // of the queued freezes and proofs have expired.
        if self.banks.iter().any(|(is_answer, _)| !is_answer) {
            return 0;
        }
        let before = outs.len();
        for _ in 0..self.window / ALERT_BYTES {
            if outs.len() - before >= ALERT_ITEMS_PER_TURN_MAX {
                break;
            }
            let Some((_, author)) = self.alerts.due.pop_first() else { break };
            outs.extend(replica.alert(&author).map(Out::SendItem));
        }
        self.made_progress |= outs.len() > before;
        outs.len() - before
    }

    pub(super) fn send_alert_ranges(&mut self, replica: &Replica, outs: &mut Vec<Out>) {
        let ranges = core::mem::take(&mut self.alerts.ranges);
        let count = |range: &Range| replica.alerts_in(*range).count() as u64;
        self.looks = self.looks.saturating_add(ranges.iter().map(count).sum());
        let bucket = |range| range::bucket(|it| replica.alerts_in(it), &self.keys, range);
        self.send_in_messages(
            ranges.into_iter().map(bucket),
            Bucket::bytes,
            outs,
            Message::AlertRanges,
        );
    }
}
