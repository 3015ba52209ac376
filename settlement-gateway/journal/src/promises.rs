//! Offline exposure: the total that devices can still spend without contacting the bank.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::state::{Author, GrantState};
use alloc::collections::BTreeMap;
use core::ops::Range;
use hundi_ledger::id::Serial;
use hundi_ledger::money::Currency;

impl Bank {
    /// Sums, by currency, the reserves of grants that are spendable at `now` (Unix seconds). This
    /// includes payments made but not yet submitted. `devices` is an index range in a stable order,
    /// for paging; returns `None` if it selects no device.
    pub fn promisable(&self, devices: Range<usize>, now: u64) -> Option<BTreeMap<Currency, i128>> {
        let (now, end) = (self.bank_time(now), devices.end.min(self.authors().len()));
        let some = self.authors().get_range(devices.start..end).filter(|some| !some.is_empty())?;
        let mut sums = BTreeMap::new();
        for (key, author) in some.iter().filter(|(_, it)| it.freeze.is_none() && it.proof.is_none())
        {
            let live = author.grants.values().filter(|grant| is_live(author, grant, now));
            let reserves =
                live.map(|it| Account::Reserve(self.state.author_id(*key), it.grant.serial));
            let held: i128 = reserves.map(|it| self.books().balance(it, author.currency)).sum();
            *sums.entry(author.currency).or_default() += held;
        }
        Some(sums)
    }
}

/// Whether a grant can still be spent. Several people may hold a bearer grant's key, so one
/// holder's log cannot end it.
fn is_live(author: &Author, state: &GrantState, now: u64) -> bool {
    let grant = &state.grant;
    let is_over = state.ended || state.closed;
    let is_left = !grant.is_bearer() && author.has_ended(grant.serial);
    grant.serial != Serial::ENROLMENT && u64::from(grant.expiry) >= now && !is_over && !is_left
}
