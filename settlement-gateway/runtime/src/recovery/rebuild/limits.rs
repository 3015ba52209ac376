//! Brings devices' offline limits up to date after a rebuild.

use crate::bank::follower::read_between;
use hundi_gateway_storage::db::limit_decisions::LimitDecision;
use hundi_gateway_storage::db::risk::{self, SCORED_DEVICES, ScoredDevice};
use hundi_gateway_storage::db::{Database, cards};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::bank::Bank;
use hundi_journal::event::Change;
use hundi_ledger::id::PublicKey;
use std::collections::{BTreeMap, BTreeSet};

/// Applies the journal's newest decision on each device's limit.
///
/// Release 0.2.0 recorded none. A device without a decision or a stored limit gets twice its newest
/// unexpired renewing grant, which is half a limit. A stored name card shows that its device may
/// show its name.
pub(super) fn restore(
    bank: &Bank,
    journal: &dyn JournalStore,
    db: &dyn Database,
) -> Result<(), StoreError> {
    let stored = BTreeSet::from_iter(journal.standings(None)?.into_iter().map(|it| it.0));
    let mut decisions = decisions(journal, bank.events())?;
    for (key, author) in bank.authors() {
        let is_lost = !stored.contains(key);
        if is_lost && cards::find(db, &bank.network().id(), key)?.is_some_and(|it| it.is_named()) {
            journal.change_standing(key, |held| held.is_named = true)?;
        }
        if let Some(decision) = decisions.remove(key) {
            apply(decision, author.customer.0, journal, db)?;
        } else if is_lost {
            let grants = author.grants.values().map(|it| &it.grant);
            let mut halves =
                grants.filter(|it| it.is_half() && u64::from(it.expiry) >= Clock::system().now());
            if let Some(Ok(limit)) = halves.next_back().map(|it| it.limit.add(it.limit)) {
                journal.change_standing(key, |held| held.limit = limit)?;
            }
        }
    }
    Ok(())
}

/// Orders the decisions by their own times, because a second rebuild may append older ones.
fn decisions(
    journal: &dyn JournalStore,
    events: u64,
) -> Result<BTreeMap<PublicKey, LimitDecision>, StoreError> {
    let mut all = Vec::new();
    read_between(journal, (0, events), &mut |event| {
        if let Change::Noted { fact } = &event.change {
            all.extend(LimitDecision::of(fact).map(|it| (fact.at_micros, it)));
        }
    })?;
    all.sort_by_key(|(at, _)| *at);
    let mut newest = BTreeMap::<_, LimitDecision>::new();
    for (_, it) in all {
        let is_named = it.is_named.or_else(|| newest.get(&it.device)?.is_named);
        newest.insert(it.device, LimitDecision { is_named, ..it });
    }
    Ok(newest)
}

fn apply(
    LimitDecision { device, limit, is_scored, since, is_named }: LimitDecision,
    account: [u8; 16],
    journal: &dyn JournalStore,
    db: &dyn Database,
) -> Result<(), StoreError> {
    let was_scored = SCORED_DEVICES.get(db, &device.0)?.is_some();
    journal.change_standing(&device, |held| {
        // A score may have moved the limit since.
        if held.limit != limit && !(is_scored && was_scored) {
            held.allow(limit, since);
        }
        held.is_named = is_named.unwrap_or(held.is_named);
    })?;
    match (was_scored, is_scored) {
        (true, false) => SCORED_DEVICES.forget(db, &device.0),
        (false, true) => {
            let limits = vec![limit.minor()];
            risk::save_scored_device(db, &ScoredDevice { device: device.0, account, limits })
        }
        _ => Ok(()),
    }
}
