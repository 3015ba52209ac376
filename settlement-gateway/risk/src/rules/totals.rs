//! Running totals per payee, so that a fraud rule cannot be evaded with split, trivially small or
//! gradually increasing payments.

use crate::DAY;
use crate::life::{HistorySnapshot, MONTH, Payment};
use std::ops::RangeInclusive;

/// Minimum number of recent payments for the `amount` rule to apply.
const USUAL_FROM: usize = 3;
/// A payee counts as known, not new, for daily totals of up to this multiple of what the payer has
/// paid them before.
const KNOWN_PAYEE_FACTOR: u64 = 5;

/// Returns the payment's amount plus the last 24 hours' payments to the same payee whose amounts
/// are within `parts`. Larger payments are excluded, because they were screened on their own.
pub(super) fn with_parts(
    before: &HistorySnapshot,
    payment: &Payment,
    parts: RangeInclusive<u64>,
) -> u64 {
    let earlier =
        before.last(DAY).iter().filter(|it| it.to == payment.to && parts.contains(&it.minor));
    sum(earlier).saturating_add(payment.minor)
}

/// Returns the payment as a multiple of the payer's mean, if that exceeds `permille` thousandths.
/// Recent payments to the same payee of more than twice the mean are added to it.
pub(super) fn unusual_multiple(
    before: &HistorySnapshot,
    payment: &Payment,
    permille: u64,
) -> Option<u64> {
    let mean = mean(split_last_day(before, MONTH).0).or_else(|| mean(before.last(MONTH)))?;
    let most = mean.saturating_mul(permille) / 1_000;
    let parts = mean.saturating_mul(2).saturating_add(1)..=most;
    let total = if parts.contains(&payment.minor) {
        with_parts(before, payment, parts)
    } else {
        payment.minor
    };
    (total > most).then(|| total.saturating_add(mean / 2) / mean.max(1))
}

/// Whether the last 24 hours' total to the payee is out of proportion to what the payer paid them
/// in the last `seconds`.
pub(super) fn is_new_payee(
    before: &HistorySnapshot,
    payment: &Payment,
    seconds: u64,
    above: u64,
) -> bool {
    let (older, recent) = split_last_day(before, seconds);
    let received = sum(older.iter().filter(|it| it.has_arrived && it.to == payment.to));
    let (mut allowed, mut total) = (received.saturating_mul(KNOWN_PAYEE_FACTOR).max(above), 0);
    for earlier in recent.iter().filter(|it| it.to == payment.to) {
        let next = earlier.minor.saturating_add(total);
        if next <= allowed {
            total = next;
        } else if earlier.has_arrived {
            // This earlier payment was reviewed or predates the rule, so it makes the payee known
            // immediately.
            (allowed, total) = (next.saturating_mul(KNOWN_PAYEE_FACTOR), 0);
        }
    }
    payment.minor.saturating_add(total) > allowed
}

/// Splits the payments of the last `seconds` into those older than a day and the rest.
fn split_last_day<'h>(before: &'h HistorySnapshot, seconds: u64) -> (&'h [Payment], &'h [Payment]) {
    let all = before.last(seconds);
    all.split_at(all.len().saturating_sub(before.last(DAY).len()))
}

fn mean(payments: &[Payment]) -> Option<u64> {
    let arrived = payments.iter().filter(|it| it.has_arrived);
    let count = arrived.clone().count();
    (count >= USUAL_FROM).then(|| sum(arrived) / count as u64)
}

fn sum<'p>(payments: impl Iterator<Item = &'p Payment>) -> u64 {
    payments.map(|it| it.minor).fold(0, u64::saturating_add)
}
