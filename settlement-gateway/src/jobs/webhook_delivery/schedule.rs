//! Webhook scheduling: selects the webhooks that are due for delivery, without scanning idle or
//! parked (no longer retried) ones.

use super::{CONCURRENCY_MAX, is_due, may_try_early};
use hundi_gateway_storage::db::integrations::StoredWebhook;
use hundi_gateway_types::base::rescan::RowId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

#[derive(Default)]
pub(super) struct Schedule {
    /// Cached webhook rows, used only for scheduling. They may be stale, so each delivery rereads
    /// its row from the database.
    rows: BTreeMap<RowId, StoredWebhook>,
    /// Active webhooks, indexed by subscribed account. `None` means all of the bank's events.
    by_account: BTreeSet<(Option<String>, RowId)>,
    /// The bank's own webhooks that failed and are no longer retried, counted for a metric.
    /// Customers' webhooks are excluded.
    parked: BTreeSet<RowId>,
    /// Webhooks that may have undelivered events, each with whether any arrived since its last
    /// attempt began.
    pending: BTreeMap<RowId, bool>,
    busy: BTreeSet<RowId>,
}

fn is_parked(row: &StoredWebhook) -> bool {
    row.hook.failing.as_ref().is_some_and(|it| it.next_try.is_none())
}

impl Schedule {
    pub(super) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(super) fn parked(&self) -> usize {
        self.parked.len()
    }

    /// Updates the schedule from a webhook's current row; `None` means that it was deleted.
    pub(super) fn set(&mut self, id: RowId, row: Option<StoredWebhook>) {
        let (pending, old) = (self.pending.remove(&id), self.rows.remove(&id));
        if let Some(old) = &old {
            self.by_account.remove(&(old.hook.account.clone(), id));
            self.parked.remove(&id);
        }
        let Some(row) = row else { return };
        if is_parked(&row) {
            self.parked.extend(row.who.is_empty().then_some(id));
        } else {
            self.by_account.insert((row.hook.account.clone(), id));
            if pending.is_some()
                || old.is_none_or(|old| old.replays != row.replays || is_parked(&old))
            {
                self.pending.insert(id, pending.unwrap_or(false));
            }
        }
        self.rows.insert(id, row);
    }

    /// Replaces all cached rows in a range of ids with `page`.
    pub(super) fn set_range(
        &mut self,
        range: impl RangeBounds<RowId>,
        page: Vec<(RowId, StoredWebhook)>,
    ) {
        let mut rows: BTreeMap<_, _> = self.rows.range(range).map(|(id, _)| (*id, None)).collect();
        rows.extend(page.into_iter().map(|(id, row)| (id, Some(row))));
        rows.into_iter().for_each(|(id, row)| self.set(id, row));
    }

    pub(super) fn wake(&mut self, account: Option<String>) {
        let own = self.by_account.range((account.clone(), [0; 16])..=(account, [u8::MAX; 16]));
        self.pending.extend(own.map(|(_, id)| (*id, true)));
    }

    pub(super) fn wake_all(&mut self) {
        self.pending.extend(self.by_account.iter().map(|(_, id)| (*id, true)));
    }

    /// Returns the webhooks to deliver now, each with whether it has new events. Early attempts use
    /// only half of the slots, so that dead receivers cannot crowd out the others.
    pub(super) fn start_deliveries(&mut self, now: u64) -> Vec<(RowId, bool)> {
        let mut started = self.start_where(CONCURRENCY_MAX, |row, _| is_due(row, now));
        let is_early = |row: &StoredWebhook, has_news: bool| has_news && may_try_early(row, now);
        started.extend(self.start_where(CONCURRENCY_MAX / 2, is_early));
        started
    }

    fn start_where(
        &mut self,
        busy_max: usize,
        may_start: impl Fn(&StoredWebhook, bool) -> bool,
    ) -> Vec<(RowId, bool)> {
        let is_ready = |(id, has_news): &(RowId, bool)| {
            !self.busy.contains(id) && self.rows.get(id).is_some_and(|it| may_start(it, *has_news))
        };
        let ready: Vec<(RowId, bool)> = self
            .pending
            .iter()
            .map(|(id, has_news)| (*id, *has_news))
            .filter(is_ready)
            .take(busy_max.saturating_sub(self.busy.len()))
            .collect();
        for (id, _) in &ready {
            self.pending.remove(id);
            self.busy.insert(*id);
        }
        ready
    }

    pub(super) fn finish_delivery(&mut self, id: RowId, has_all: bool) {
        self.busy.remove(&id);
        if !has_all {
            self.pending.entry(id).or_insert(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
    use hundi_gateway_types::base::rescan::ScanCursor;
    use serde_json::json;

    fn row(number: usize, replays: u64) -> (RowId, StoredWebhook) {
        let row = json!({ "id": "", "url": "", "account": number.to_string(), "types": [], "made": 0, "after": "0", "who": "", "replays": replays });
        ((number as u128).to_be_bytes(), serde_json::from_value(row).unwrap())
    }

    /// Loads three pages of rows and returns the webhooks that are scheduled for delivery.
    fn round(schedule: &mut Schedule, table: &BTreeMap<RowId, StoredWebhook>) -> Vec<u128> {
        let (mut sweep, mut turns) = (ScanCursor::default(), Vec::new());
        for _ in 0..3 {
            assert!(!sweep.has_wrapped());
            let rest = table.clone().into_iter().filter(|(id, _)| id.to_vec() > sweep.after());
            let page: Vec<_> = rest.take(DB_PAGE_ROWS).collect();
            schedule.set_range(sweep.advance(&page), page);
        }
        while !schedule.pending.is_empty() {
            for (id, _) in schedule.start_deliveries(0) {
                schedule.finish_delivery(id, true);
                turns.push(u128::from_be_bytes(id));
            }
        }
        turns
    }

    #[test]
    fn only_new_triggered_or_replayed_webhooks_are_scheduled() {
        let mut table: BTreeMap<_, _> = (0..2_500).map(|number| row(number, 0)).collect();
        let mut schedule = Schedule::default();
        assert_eq!(round(&mut schedule, &table).len(), 2_500);
        assert!(round(&mut schedule, &table).is_empty());
        for account in ["7", "999"] {
            schedule.wake(Some(account.to_owned()));
        }
        table.remove(&row(999, 0).0);
        table.extend([row(1_000, 1), row(9_000, 0)]);
        assert_eq!(round(&mut schedule, &table), [7, 1_000, 9_000]);
    }

    #[test]
    fn event_during_delivery_schedules_another_delivery() {
        let (mut schedule, (id, row)) = (Schedule::default(), row(1, 0));
        schedule.set(id, Some(row));
        assert_eq!(schedule.start_deliveries(0), [(id, false)]);
        schedule.wake(Some("1".to_owned()));
        assert!(schedule.start_deliveries(0).is_empty());
        schedule.finish_delivery(id, true);
        assert_eq!(schedule.start_deliveries(0), [(id, true)]);
    }
}
