//! Daily spending totals of delegates and minors, per mandate. Posted payments are derived from the
//! journal, so a restore cannot reset a total. Payments in flight are reservations in one row per
//! mandate, which gateways update by compare-and-swap.

use super::Database;
use super::collections::Collection;
use super::mandate_log::Spend;
use super::mandates::{Mandate, derive_id};
use super::rows::SqlStatement;
use crate::journal::StoreError;
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::base::policy::Refusal;
use hundi_risk::DAY;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;

/// Payments posted under a spending mandate, indexed by mandate and UTC day.
const POSTED: Collection<Debit> = Collection::of("mandate payment");
const RESERVED: Collection<Reservations> = Collection::of("mandate reservations");
/// How long a payment that a crash has interrupted delays top-ups.
const RECALL_SECONDS_MAX: u64 = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Debit {
    pub reference: [u8; 16],
    pub minor: u64,
    pub at: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Reservations {
    /// Incremented with every change, so that a compare-and-swap fails even if a reservation was
    /// added and removed meanwhile.
    version: u64,
    /// Reserved amounts by payment attempt. Each attempt has a random ID, so that a failed retry
    /// cannot release a concurrent one.
    attempts: Vec<([u8; 16], Debit)>,
}

fn bucket(mandate: &MandateId, utc_day: u64) -> [u8; 16] {
    derive_id(&[b"day", &mandate.0, &utc_day.to_be_bytes()])
}

pub(super) fn insert_stmt(
    mandate: &MandateId,
    at: u64,
    spend: &Spend,
) -> Result<SqlStatement, StoreError> {
    let debit = Debit { reference: spend.reference, minor: spend.minor, at };
    POSTED.adding(&[mandate.0, spend.reference].concat(), Some(bucket(mandate, at / DAY)), &debit)
}

/// Returns the reference and amount of each payment posted or reserved during `day`. The caller
/// must read `reserved` first, because a reservation is released only after its payment appears as
/// posted.
fn debits(
    db: &dyn Database,
    mandate: &MandateId,
    day: &Range<u64>,
    reserved: &Reservations,
) -> Result<BTreeSet<([u8; 16], u64)>, StoreError> {
    let mut all: Vec<Debit> = reserved.attempts.iter().map(|(_, debit)| *debit).collect();
    for utc_day in day.start / DAY..=day.end / DAY {
        all.extend(POSTED.about(db, &bucket(mandate, utc_day))?);
    }
    all.retain(|it| day.contains(&it.at));
    let released = super::orders::released(db, &Vec::from_iter(all.iter().map(|it| it.reference)))?;
    let net =
        |it: &Debit| it.minor.saturating_sub(released.get(&it.reference).copied().unwrap_or(0));
    Ok(all.iter().map(|it| (it.reference, net(it))).collect())
}

fn sum(debits: &BTreeSet<([u8; 16], u64)>) -> u64 {
    debits.iter().map(|(_, minor)| *minor).fold(0, u64::saturating_add)
}

/// Returns the total posted or reserved during `day`, a range of Unix seconds.
pub fn total(db: &dyn Database, mandate: &MandateId, day: &Range<u64>) -> Result<u64, StoreError> {
    let reserved = RESERVED.get(db, &mandate.0)?.unwrap_or_default();
    Ok(sum(&debits(db, mandate, day, &reserved)?))
}

pub fn contains(
    db: &dyn Database,
    mandate: &MandateId,
    reference: &[u8; 16],
) -> Result<bool, StoreError> {
    Ok(POSTED.get(db, &[mandate.0, *reference].concat())?.is_some())
}

/// Returns the total posted during `day`, without the payment `reference`.
pub fn posted_except(
    db: &dyn Database,
    mandate: &MandateId,
    day: &Range<u64>,
    reference: &[u8; 16],
) -> Result<u64, StoreError> {
    let mut others = debits(db, mandate, day, &Reservations::default())?;
    others.retain(|(it, _)| it != reference);
    Ok(sum(&others))
}

/// Atomically checks a payment against the mandate's spending caps and adds it to the day's total.
/// `set_aside`, the funds reserved for offline use, counts as spent.
pub fn reserve(
    db: &dyn Database,
    mandate: &Mandate,
    day: &Range<u64>,
    set_aside: u64,
    (attempt, debit): ([u8; 16], Debit),
) -> Result<Result<(), Refusal>, StoreError> {
    loop {
        let current =
            RESERVED.add(db, &mandate.id.0, Some(mandate.spender), Reservations::default())?;
        let mut others = debits(db, &mandate.id, day, &current)?;
        others.remove(&(debit.reference, debit.minor));
        if let Err(refusal) =
            mandate.policy.check_caps(debit.minor, sum(&others).saturating_add(set_aside))
        {
            return Ok(Err(refusal));
        }
        // Drop stale reservations that crashed requests left on earlier days.
        let mut new = current.retaining(|(_, it)| it.at.saturating_add(DAY) >= day.start);
        new.attempts.push((attempt, debit));
        let stored = RESERVED.swap(db, &mandate.id.0, &current, &new)?;
        if stored.is_some_and(|it| it.attempts.contains(&(attempt, debit))) {
            return Ok(Ok(()));
        }
    }
}

/// Whether a payment has a zero-amount reservation. It makes one before it returns offline funds,
/// which no top-up may then take back.
pub fn is_recalling(db: &dyn Database, mandate: &MandateId, now: u64) -> Result<bool, StoreError> {
    let attempts = RESERVED.get(db, &mandate.0)?.unwrap_or_default().attempts;
    Ok(attempts.iter().any(|(_, it)| it.minor == 0 && it.at.abs_diff(now) < RECALL_SECONDS_MAX))
}

/// Releases a payment attempt's reservation, once the payment is rejected or recorded as posted.
pub fn release(
    db: &dyn Database,
    mandate: &MandateId,
    attempt: [u8; 16],
) -> Result<(), StoreError> {
    let mut stored = RESERVED.get(db, &mandate.0)?;
    while let Some(current) = stored.filter(|it| it.attempts.iter().any(|(id, _)| *id == attempt)) {
        stored = RESERVED.swap(
            db,
            &mandate.0,
            &current,
            &current.retaining(|(id, _)| *id != attempt),
        )?;
    }
    Ok(())
}

impl Reservations {
    fn retaining(&self, keep: impl Fn(&([u8; 16], Debit)) -> bool) -> Self {
        Self {
            version: self.version.wrapping_add(1),
            attempts: self.attempts.iter().copied().filter(keep).collect(),
        }
    }
}
