//! Fraud rules that hold or refuse individual payments.

mod totals;

use crate::DAY;
use crate::card::{Card, Score};
use crate::life::{HistorySnapshot, Payment};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use utoipa::ToSchema;

/// The longest payment history that any rule needs, in seconds.
pub const HORIZON: u64 = 90 * DAY;

/// The condition that a fraud rule tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RuleKind)]
pub enum Kind {
    /// More payments within an hour than the threshold.
    Velocity,
    /// The amount exceeds the threshold times the payer's 30-day mean. With a threshold of 0, this
    /// is the `large` rule, which matches every amount over `above`.
    Amount,
    /// The bank's local hour is between the threshold and `until`.
    Hour,
    /// The payee was not paid a comparable amount within the threshold number of days.
    NewPayee,
    /// One of the account's devices double-spent within the threshold number of days.
    Contradicted,
    /// The payer's distance from the shop exceeds the threshold, in kilometres.
    Distance,
    /// The payer's risk score is at or above the threshold.
    Score,
}

impl Kind {
    /// Returns the seconds of payment history that the rule needs.
    pub fn horizon(self) -> u64 {
        match self {
            Self::Hour | Self::Distance | Self::Contradicted => 0,
            Self::Velocity => 3_600,
            Self::Amount | Self::Score => crate::life::MONTH,
            Self::NewPayee => HORIZON,
        }
    }

    /// Every kind of rule.
    pub const ALL: [Self; 7] = [
        Self::Velocity,
        Self::Amount,
        Self::Hour,
        Self::NewPayee,
        Self::Contradicted,
        Self::Distance,
        Self::Score,
    ];

    /// Returns the name used in commands and API responses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Velocity => "velocity",
            Self::Amount => "amount",
            Self::Hour => "hour",
            Self::NewPayee => "new_payee",
            Self::Contradicted => "contradicted",
            Self::Distance => "distance",
            Self::Score => "score",
        }
    }

    /// Whether the rule also applies to offline payments. The other rules do not, because offline
    /// payments carry no location and the offline limit already reflects the payer's history.
    pub fn is_for_phones(self) -> bool {
        matches!(self, Self::Velocity | Self::Amount | Self::Hour | Self::NewPayee)
    }

    /// Returns the threshold's default, valid range and unit.
    fn thresholds(self) -> (f64, RangeInclusive<f64>, &'static str) {
        match self {
            Self::Velocity => (10.0, 1.0..=1_000.0, "a whole number of payments"),
            Self::Amount => (5.0, 1.0..=1_000.0, "a factor"),
            Self::Hour => (0.0, 0.0..=23.0, "a whole hour"),
            Self::NewPayee => (90.0, 1.0..=90.0, "a whole number of days"),
            Self::Contradicted => (90.0, 1.0..=3_650.0, "a whole number of days"),
            Self::Distance => (20.0, 0.1..=20_000.0, "kilometres"),
            Self::Score => (0.9, 0.001..=1.0, "a score"),
        }
    }
}

/// The action taken on an online payment that matches a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RuleAction)]
pub enum Action {
    /// Allow the payment.
    Off,
    /// Hold the payment for review, if the payer agrees.
    Hold,
    /// Refuse the payment.
    Refuse,
}

/// A configured fraud rule.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = PaymentRule)]
pub struct Rule {
    /// The condition to test.
    pub rule: Kind,
    /// The action on a match.
    pub action: Action,
    /// The trigger value. Its unit depends on the rule.
    pub threshold: f64,
    /// For `hour`: the exclusive end of the time window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<u8>,
    /// Payments up to this amount, in major units, are exempt until they add up to more for one
    /// payee within 24 hours.
    pub above: u32,
}

/// A payment with the context that the rules need.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// The payer's history just before the payment.
    pub before: HistorySnapshot<'a>,
    /// The payment to screen.
    pub payment: &'a Payment,
    /// The hour of the payment in the bank's time zone.
    pub hour: u8,
    /// The payer's distance from the shop, if both locations are known.
    pub kilometres: Option<f64>,
    /// The active scorecard.
    pub card: &'a Card,
}

/// A fraud rule that a payment matched.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = MetRule)]
pub struct RuleMatch {
    /// The matched rule.
    pub rule: Kind,
    /// The reason for the match, in English.
    pub text: String,
}

impl Rule {
    /// Returns the rule's default configuration, which is disabled.
    pub fn usual(rule: Kind) -> Self {
        Self {
            rule,
            action: Action::Off,
            threshold: rule.thresholds().0,
            until: (rule == Kind::Hour).then_some(5),
            above: if rule == Kind::NewPayee { 1_000 } else { 0 },
        }
    }

    /// The default `large` rule, which matches by amount alone. It is encoded as an `amount` rule
    /// so that older gateways and clients can read its matches, but is configured separately.
    pub const LARGE: Self = Self {
        rule: Kind::Amount,
        action: Action::Off,
        threshold: 0.0,
        until: None,
        above: 10_000,
    };

    /// Whether this is a configuration of [`Rule::LARGE`].
    pub fn is_large(&self) -> bool {
        self.rule == Kind::Amount && self.threshold == 0.0
    }

    /// Returns the name under which the rule is configured.
    pub fn name(&self) -> &'static str {
        if self.is_large() { "large" } else { self.rule.name() }
    }

    /// Returns the seconds of payment history needed to evaluate this rule for a non-exempt
    /// payment.
    pub fn horizon(&self) -> u64 {
        if self.is_large() { 0 } else { self.rule.horizon() }
    }

    /// Whether the payment is small enough to be exempt under `above`. Small payments to one payee
    /// add up over a day, so that splitting a payment does not evade the rule.
    pub fn exempts(&self, before: &HistorySnapshot, payment: &Payment) -> bool {
        let above = self.above_minor(before);
        totals::with_parts(before, payment, 0..=above) <= above
    }

    fn above_minor(&self, before: &HistorySnapshot) -> u64 {
        u64::from(self.above).saturating_mul(before.life.unit)
    }

    /// Validates the threshold and the end hour.
    ///
    /// # Errors
    /// Returns a message that describes the valid values.
    pub fn check(&self) -> Result<(), String> {
        let (name, (_, allowed, what)) = (self.rule.name(), self.rule.thresholds());
        if !allowed.contains(&self.threshold) && !self.is_large()
            || what.contains("whole") && self.threshold.fract() != 0.0
        {
            return Err(format!(
                "the threshold of {name} is {what} from {} to {}",
                allowed.start(),
                allowed.end()
            ));
        }
        match (self.rule, self.until) {
            (Kind::Hour, Some(until @ 0..=24)) if f64::from(until) != self.threshold => Ok(()),
            (Kind::Hour, _) => {
                Err("the end hour must be from 0 to 24 and differ from the start hour".to_owned())
            }
            (_, Some(_)) => Err(format!("only the rule hour has an end: leave it out for {name}")),
            (_, None) => Ok(()),
        }
    }

    /// Describes the condition in English.
    pub fn words(&self) -> String {
        let Self { threshold, above, .. } = *self;
        let what = match self.rule {
            Kind::Velocity => format!("more than {threshold} payments in an hour"),
            Kind::Amount if self.is_large() => "any payment".to_owned(),
            Kind::Amount => format!("more than {threshold} times the payer's mean"),
            Kind::Hour => format!("from {threshold}:00 until {}:00", self.until.unwrap_or(0)),
            Kind::NewPayee => format!("to a payee not paid in {threshold} days"),
            Kind::Contradicted => format!("a double spend in {threshold} days"),
            Kind::Distance => format!("more than {threshold} km from the shop"),
            Kind::Score => format!("a score of {threshold} or more"),
        };
        if above > 0 { format!("{what}, above {above}") } else { what }
    }

    /// Tests a payment against the rule, even if the rule is disabled.
    pub fn met(&self, attempt: &Attempt) -> Option<RuleMatch> {
        let (Attempt { before, payment, hour, kilometres, card }, threshold) =
            (*attempt, self.threshold);
        if self.exempts(&before, payment) {
            return None;
        }
        let days = threshold as u64 * DAY;
        let text = match self.rule {
            Kind::Velocity => {
                let count = before.last(3_600).len() + 1;
                (count > threshold as usize).then(|| format!("{count} payments within an hour"))
            }
            Kind::Amount if self.is_large() => Some("a large amount to one payee".to_owned()),
            Kind::Amount => {
                totals::unusual_multiple(&before, payment, (threshold * 1_000.0).round() as u64)
                    .map(|it| format!("{it} times the usual sum"))
            }
            Kind::Hour => {
                let (from, until) = (threshold as u8, self.until?);
                let is_in = if from < until {
                    (from..until).contains(&hour)
                } else {
                    !(until..from).contains(&hour)
                };
                is_in.then(|| format!("paid between {from}:00 and {until}:00"))
            }
            Kind::NewPayee => {
                totals::is_new_payee(&before, payment, days, self.above_minor(&before))
                    .then(|| "a new payee".to_owned())
            }
            Kind::Contradicted => {
                let has =
                    before.life.contradictions().any(|at| (at..at + days).contains(&before.at));
                has.then(|| "a phone of the account has promised the same money twice".to_owned())
            }
            Kind::Distance => kilometres
                .filter(|it| *it > threshold)
                .map(|it| format!("{} km from the shop", it.ceil())),
            Kind::Score => {
                let score = card.score(&before.facts());
                (score >= Score::nearest(threshold)).then(|| format!("a risk score of {score}"))
            }
        };
        text.map(|text| RuleMatch { rule: self.rule, text })
    }
}

/// Evaluates the enabled rules and returns the strictest matching action, with all matches.
pub fn judge(rules: &[Rule], attempt: &Attempt) -> (Action, Vec<RuleMatch>) {
    let on = rules.iter().filter(|it| it.action != Action::Off);
    let (actions, met): (Vec<_>, _) =
        on.filter_map(|it| Some((it.action, it.met(attempt)?))).unzip();
    (actions.into_iter().max().unwrap_or(Action::Off), met)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::life::{AccountHistory, Device, PaymentSource};

    const NOW: u64 = 200 * DAY;

    fn paid(ago: u64, minor: u64) -> Payment {
        Payment {
            at: NOW - ago,
            minor,
            to: [1; 16],
            has_arrived: true,
            by: PaymentSource::Account([0; 16]),
        }
    }

    fn meets(
        rule: Rule,
        life: &AccountHistory,
        minor: u64,
        hour: u8,
        kilometres: Option<f64>,
    ) -> bool {
        let (before, payment, card) = (life.at(NOW), &paid(0, minor), &Card::usual());
        rule.met(&Attempt { before, payment, hour, kilometres, card }).is_some()
    }

    fn after(payments: Vec<Payment>) -> AccountHistory {
        AccountHistory { unit: 100, tier: 1, payments, ..AccountHistory::default() }
    }

    #[test]
    fn velocity_rule_counts_current_payment_and_previous_hour() {
        let meets = |ago, count| {
            meets(Rule::usual(Kind::Velocity), &after(vec![paid(ago, 5); count]), 5, 12, None)
        };
        assert_eq!([meets(3_599, 9), meets(3_599, 10), meets(3_600, 10)], [false, true, false]);
    }

    #[test]
    fn held_payments_affect_neither_mean_amount_nor_known_payees() {
        let held = Payment { has_arrived: false, ..paid(9, 900_000) };
        let life = after([vec![paid(DAY, 100); 3], vec![held]].concat());
        assert_eq!(
            [500, 501].map(|it| meets(Rule::usual(Kind::Amount), &life, it, 12, None)),
            [false, true]
        );
        assert!(!meets(
            Rule::usual(Kind::Amount),
            &after(vec![paid(DAY, 100); 2]),
            900_000,
            12,
            None
        ));
        let is_new = |before, minor| {
            meets(Rule::usual(Kind::NewPayee), &after(vec![before]), minor, 12, None)
        };
        assert_eq!([is_new(held, 100_000), is_new(held, 100_001)], [false, true]);
        assert_eq!([89, 90].map(|days| is_new(paid(days * DAY, 50_000), 100_001)), [false, true]);
    }

    #[test]
    fn hour_rule_window_may_span_midnight() {
        let hours = |threshold, until| {
            let rule = Rule { threshold, until: Some(until), ..Rule::usual(Kind::Hour) };
            (0..24).filter(|hour| meets(rule, &after(vec![]), 1, *hour, None)).collect::<Vec<_>>()
        };
        assert_eq!(
            [hours(22.0, 2), hours(1.0, 3), hours(23.0, 24)],
            [vec![0, 1, 22, 23], vec![1, 2], vec![23]]
        );
    }

    #[test]
    fn double_spend_rule_matches_only_within_configured_days() {
        let meets = |days: u64| {
            let devices =
                vec![Device { contradicted: Some(NOW - days * DAY), ..Device::default() }];
            meets(
                Rule::usual(Kind::Contradicted),
                &AccountHistory { devices, ..after(vec![]) },
                1,
                12,
                None,
            )
        };
        assert_eq!([0, 89, 90].map(meets), [true, true, false]);
    }

    #[test]
    fn distance_rule_matches_only_known_distance_above_threshold() {
        let meets = |it| meets(Rule::usual(Kind::Distance), &after(vec![]), 1, 12, it);
        assert_eq!([None, Some(20.0), Some(20.01)].map(meets), [false, false, true]);
    }

    #[test]
    fn rule_with_invalid_threshold_fails_validation() {
        assert!(Kind::ALL.into_iter().all(|it| Rule::usual(it).check().is_ok()));
        for (rule, threshold) in [
            (Kind::Score, 90.0),
            (Kind::Velocity, 2.5),
            (Kind::Hour, 5.0),
            (Kind::Amount, f64::NAN),
        ] {
            assert!(Rule { threshold, ..Rule::usual(rule) }.check().is_err(), "{rule:?}");
        }
    }
}
