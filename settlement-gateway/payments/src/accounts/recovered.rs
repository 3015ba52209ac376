//! Disaster recovery history for reports. Transactions posted again after a data loss were already
//! reported on their original dates, so reports separate them from new activity. Days whose journal
//! events were lost are marked as incomplete.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::if_migrated;
use hundi_gateway_storage::db::recoveries::{self, Recovery};
use hundi_gateway_types::base::time_zone::Zone;
use hundi_journal::movements::Movement;
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

/// Past disaster recoveries, used to identify transactions that were posted again after a data
/// loss.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryHistory {
    times: Vec<Recovery>,
    /// For each device, the sequence number of its first signed record that the bank had not
    /// processed before the data loss.
    processed_until: Arc<BTreeMap<PublicKey, u32>>,
}

/// Cache of the recovery history. Back-office pages request it every few seconds, and loading it
/// blocks settlement while all devices are scanned.
#[derive(Debug, Default)]
pub(crate) struct RecoveryCache(Mutex<RecoveryHistory>);

impl RecoveryHistory {
    pub async fn load(app: &Service) -> Result<Self, Problem> {
        let times = app.with_db(|db| if_migrated(recoveries::all(db))).await?;
        let Some(Recovery { first, last, .. }) = times.last().copied() else {
            return Ok(Self::default());
        };
        let cache = &app.domain::<RecoveryCache>().0;
        let cached = cache.lock().unwrap_or_else(PoisonError::into_inner).clone();
        // `times` lists past recoveries. Only the commands `rebuild` and `resume` change the
        // history, and both add to that list, so the cache is valid while it is unchanged.
        if cached.times == times {
            return Ok(cached);
        }
        let asked = app.bank.ask(move |bank| {
            let processed = bank.authors().iter().map(|(key, author)| (*key, author.told_until));
            let processed: BTreeMap<PublicKey, u32> =
                processed.filter(|(_, until)| *until > 0).collect();
            // The database lists a recovery before its events reach this gateway's in-memory books.
            // Cache the result only once they have, or stale values would be cached for good.
            (processed, bank.fault().is_none() && bank.events() >= first.max(last))
        });
        let (processed, has_caught_up) = asked.await?;
        let found = Self { times, processed_until: Arc::new(processed) };
        if has_caught_up {
            *cache.lock().unwrap_or_else(PoisonError::into_inner) = found.clone();
        }
        Ok(found)
    }

    /// Returns whether the disaster recovery command `rebuild` created this journal event.
    pub fn is_rebuilt(&self, event: u64) -> bool {
        self.times.iter().any(|it| (it.first..=it.last).contains(&event))
    }

    /// Returns whether the journal event handles an offline payment that the bank had processed
    /// before a data loss and has since received again.
    pub fn is_resubmitted(&self, event: u64, (device, sequence): (&PublicKey, u32)) -> bool {
        self.times.first().is_some_and(|it| it.first <= event)
            && self.processed_until.get(device).is_some_and(|until| sequence < *until)
    }

    /// Returns the time at which the bank resumed after the last data loss before a journal event.
    pub fn last_loss(&self, event: u64) -> Option<u64> {
        self.times.iter().rfind(|it| it.first <= event).map(|it| it.resumed_at)
    }

    /// If a movement was posted again after a data loss, returns the start of the lost period.
    pub fn lost_since(&self, movement: &Movement) -> Option<u64> {
        let is_resubmitted = |(device, at)| self.is_resubmitted(movement.event, (&device, at));
        if !self.is_rebuilt(movement.event) && !movement.entry.is_some_and(is_resubmitted) {
            return None;
        }
        self.times.iter().rfind(|it| it.first <= movement.event).map(|it| it.since)
    }

    /// Returns the time of the recovery if `at` falls in a period whose journal events were lost.
    pub fn gap_end(&self, at: u64) -> Option<u64> {
        let lost = self.times.iter().find(|it| it.since < at && at < it.resumed_at);
        lost.map(|it| it.resumed_at)
    }

    /// Returns whether journal events of any time in `span` were lost.
    pub fn has_gap_in(&self, span: &Range<u64>) -> bool {
        self.times.iter().any(|it| it.since < span.end && span.start <= it.resumed_at)
    }

    /// Returns whether all recovered transactions were first posted at `start` or later, and are
    /// missing from the totals of the days that were closed at the times `closings`.
    pub fn is_uncounted_since(&self, start: u64, closings: &[u64]) -> bool {
        self.times.iter().all(|it| {
            start <= it.since && !closings.iter().any(|at| (it.since..=it.resumed_at).contains(at))
        })
    }

    /// Fails if `at` falls in a period of data loss, for which balances would be wrong.
    pub fn check_no_gap(&self, at: u64, zone: &Zone) -> Result<(), Problem> {
        let Some(resumed_at) = self.gap_end(at) else { return Ok(()) };
        let (asked, day) = (zone.day(at), zone.day(resumed_at));
        Err(Problem::conflict(format!(
            "the bank's books for {asked} were lost, and the recovered transactions are dated {day}: use a report made before \
                         that day, or request a period ending on {day} or later"
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_history_identifies_lost_period_and_reposted_events() {
        // The journal is intact until noon on the 21st and is recovered at noon on the 23rd.
        let (noon, day) = (1_797_854_400, 86_400);
        let time = Recovery { first: 5, last: 8, since: noon, resumed_at: noon + 2 * day };
        let device = PublicKey([1; 32]);
        let recovered =
            RecoveryHistory { times: vec![time], processed_until: Arc::new([(device, 3)].into()) };
        let is_told = |at| recovered.check_no_gap(at, &Zone::default()).is_ok();
        assert!(is_told(noon - day) && is_told(noon) && is_told(noon + 2 * day));
        assert!(!is_told(noon + 1) && !is_told(noon + day));
        let spans = [0..noon, 0..noon + 3 * day, noon + day..u64::MAX, noon + 3 * day..u64::MAX];
        assert_eq!(spans.map(|it| recovered.has_gap_in(&it)), [false, true, true, false]);
        assert_eq!(
            [4, 5, 8, 9].map(|event| recovered.is_rebuilt(event)),
            [false, true, true, false]
        );
        assert!(recovered.is_uncounted_since(noon - day, &[noon - 1, noon + 3 * day]));
        assert!(!recovered.is_uncounted_since(noon + 1, &[]), "some are an earlier month's");
        assert!(!recovered.is_uncounted_since(noon - day, &[noon + day]), "a closed day has some");
        assert!(recovered.is_resubmitted(9, (&device, 2)));
        assert!(
            !recovered.is_resubmitted(9, (&device, 3))
                && !recovered.is_resubmitted(4, (&device, 2))
        );
    }
}
