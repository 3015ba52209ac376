//! Account history, and the scoring inputs derived from it at any point in time.

use crate::DAY;
use crate::cases::Case;
use crate::facts::{Facts, Input};
use std::ops::Range;

/// The look-back window for payments and the outcome window for training cases, in seconds.
pub const MONTH: u64 = 30 * DAY;
/// Seconds for which a dispute or fraud flag affects the score.
pub const YEAR: u64 = 365 * DAY;

/// An outgoing payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    /// Payment time, in Unix seconds.
    pub at: u64,
    /// The amount, in minor units.
    pub minor: u64,
    /// The payee's account.
    pub to: [u8; 16],
    /// Whether the payee was credited. If not, the payment counts only for the `velocity` rule and
    /// in the daily total per payee.
    pub has_arrived: bool,
    /// The payment's channel and identifier.
    pub by: PaymentSource,
}

/// A payment's identifier, by channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentSource {
    /// The reference of an online payment.
    Account([u8; 16]),
    /// The entry id of an offline payment.
    Phone([u8; 32]),
}

/// One of the account's devices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Device {
    /// Enrolment time, in Unix seconds.
    pub since: u64,
    /// When the device was frozen, in Unix seconds.
    pub stopped: Option<u64>,
    /// When the device was caught double-spending, in Unix seconds.
    pub contradicted: Option<u64>,
}

/// The risk-relevant history of one account. Times are Unix seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountHistory {
    /// Time of the first transaction or device enrolment.
    pub since: u64,
    /// Minor units per major unit.
    pub unit: u64,
    /// The account holder's identity verification (KYC) tier.
    pub tier: u8,
    /// Outgoing payments, oldest first.
    pub payments: Vec<Payment>,
    /// Every device ever enrolled.
    pub devices: Vec<Device>,
    /// For each dispute, the period during which it affects the risk score.
    pub disputes: Vec<Range<u64>>,
    /// For each fraud flag, the period during which it affects the risk score.
    pub flags: Vec<Range<u64>>,
    /// Times at which the bank wrote off the account's debt.
    pub losses: Vec<u64>,
}

/// A point-in-time view of an account's history.
#[derive(Clone, Copy, Debug)]
pub struct HistorySnapshot<'l> {
    pub(crate) life: &'l AccountHistory,
    pub(crate) at: u64,
    payments: &'l [Payment],
}

impl AccountHistory {
    /// Returns the history as of `at`.
    pub fn at(&self, at: u64) -> HistorySnapshot<'_> {
        let made = self.payments.partition_point(|it| it.at <= at);
        HistorySnapshot { life: self, at, payments: &self.payments[..made] }
    }

    /// Pairs each payment with the history just before it.
    pub fn before_each(&self) -> impl Iterator<Item = (HistorySnapshot<'_>, &Payment)> {
        let before =
            |place, at| HistorySnapshot { life: self, at, payments: &self.payments[..place] };
        self.payments.iter().enumerate().map(move |(place, it)| (before(place, it.at), it))
    }

    /// Yields a training case for each 30-day window that ended by `now` and began with an active
    /// device. Windows do not overlap, so no loss counts twice.
    pub fn cases(&self, now: u64) -> impl Iterator<Item = Case> {
        let first = self.devices.iter().map(|it| it.since).min().unwrap_or(now);
        let moments =
            (first..now.saturating_sub(MONTH)).step_by(MONTH as usize).map(|at| self.at(at));
        moments.filter(|it| it.active_devices().next().is_some()).map(|moment| {
            let mut losses = self.contradictions().chain(self.losses.iter().copied());
            let is_loss = losses.any(|at| (moment.at + 1..=moment.at + MONTH).contains(&at));
            Case { at: moment.at, facts: moment.facts(), is_loss }
        })
    }

    pub(crate) fn contradictions(&self) -> impl Iterator<Item = u64> {
        self.devices.iter().filter_map(|it| it.contradicted)
    }
}

impl HistorySnapshot<'_> {
    /// Returns the payments of the preceding `seconds`.
    pub(crate) fn last(&self, seconds: u64) -> &[Payment] {
        &self.payments[self.payments.partition_point(|it| it.at + seconds <= self.at)..]
    }

    /// Returns the count and mean amount (minor units) of payments completed in the last 30 days.
    pub(crate) fn monthly_count_and_mean(&self) -> (u64, u64) {
        let arrived = self.last(MONTH).iter().filter(|it| it.has_arrived);
        let (count, sum) =
            arrived.fold((0, 0_u64), |(count, sum), it| (count + 1, sum.saturating_add(it.minor)));
        (count, sum / count.max(1))
    }

    fn active_devices(&self) -> impl Iterator<Item = &Device> {
        let works = |it: &&Device| it.since <= self.at && it.stopped.is_none_or(|at| at > self.at);
        self.life.devices.iter().filter(works)
    }

    /// Computes the scoring inputs.
    pub fn facts(&self) -> Facts {
        let (Self { life, at, .. }, (payments, mean)) = (*self, self.monthly_count_and_mean());
        let count =
            |marks: &[Range<u64>]| marks.iter().filter(|it| it.contains(&at)).count() as u64;
        let days = |since: u64| at.saturating_sub(since) / DAY;
        let value = |input| match input {
            Input::Days => days(life.since),
            Input::Payments => payments,
            Input::Mean => mean / life.unit.max(1),
            Input::Tier => life.tier.into(),
            Input::Disputes => count(&life.disputes),
            Input::Flags => {
                let lately = life.contradictions().filter(|it| (*it..it + YEAR).contains(&at));
                count(&life.flags) + lately.count() as u64
            }
            Input::DeviceDays => {
                days(self.active_devices().map(|it| it.since).max().unwrap_or(life.since))
            }
            Input::Stopped => {
                life.devices.iter().filter(|it| it.stopped.is_some_and(|it| it <= at)).count()
                    as u64
            }
            Input::DayPaid => {
                self.last(DAY)
                    .iter()
                    .filter(|it| it.has_arrived)
                    .map(|it| it.minor)
                    .fold(0, u64::saturating_add)
                    / life.unit.max(1)
            }
        };
        Facts(Input::ALL.map(|input| u32::try_from(value(input)).unwrap_or(u32::MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn life() -> AccountHistory {
        let paid = |day: u64, minor, has_arrived| Payment {
            at: day * DAY,
            minor,
            to: [1; 16],
            has_arrived,
            by: PaymentSource::Account([0; 16]),
        };
        let cheat = Device { since: 0, stopped: Some(40 * DAY), contradicted: Some(40 * DAY) };
        AccountHistory {
            unit: 100,
            tier: 2,
            payments: vec![
                paid(5, 90_000, true),
                paid(35, 10_000, true),
                paid(50, 30_000, true),
                paid(50, 70_000, false),
            ],
            devices: vec![cheat, Device { since: 45 * DAY, ..Device::default() }],
            disputes: vec![10 * DAY..20 * DAY, 48 * DAY..YEAR],
            ..AccountHistory::default()
        }
    }

    #[test]
    fn scoring_inputs_reflect_history_at_given_time() {
        assert_eq!(life().at(50 * DAY).facts(), Facts([50, 2, 200, 2, 1, 1, 5, 1, 300]));
        assert_eq!(life().at(30 * DAY).facts(), Facts([30, 1, 900, 2, 0, 0, 30, 0, 0]));
    }

    #[test]
    fn training_case_is_labelled_only_after_thirty_days() {
        let labels = |day| life().cases(day * DAY).map(|it| it.is_loss).collect::<Vec<_>>();
        assert_eq!((labels(59), labels(91)), (vec![false], vec![false, true, false]));
    }
}
