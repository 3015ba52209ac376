//! Risk scorecard: each input contributes points, and their total gives the score. Staff can check
//! a score by hand, even for a trained scorecard.

use crate::facts::{Facts, Input};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use thiserror::Error;
use utoipa::ToSchema;

/// A risk score from 0 (safest) to 1, stored in thousandths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Score(pub u16);

impl Score {
    /// Converts points to a score. Zero points give 0.5; every 100 more multiply the odds of a loss
    /// by e.
    pub fn of(points: i32) -> Self {
        Self::nearest(logistic(f64::from(points) / 100.0))
    }

    /// Rounds a number to the nearest score, clamping it to the range 0 to 1.
    pub fn nearest(number: f64) -> Self {
        Self((number.clamp(0.0, 1.0) * 1_000.0).round() as u16)
    }

    /// Returns the score as a number from 0 to 1.
    pub fn number(self) -> f64 {
        f64::from(self.0) / 1_000.0
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.number().fmt(f)
    }
}

pub(crate) fn logistic(log_odds: f64) -> f64 {
    1.0 / (1.0 + (-log_odds).exp())
}

/// A scorecard bin: the points for a range of input values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = CardStep)]
pub struct Step {
    /// Inclusive lower bound. The bin ends where the next one starts.
    pub from: u32,
    /// Points added to the total. More points mean more risk.
    pub points: i16,
}

/// A risk scorecard: base points plus points for each input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Card {
    /// Base points, added to every customer's total.
    pub base: i16,
    /// The bins of each input, in ascending order from 0.
    pub steps: BTreeMap<Input, Vec<Step>>,
}

/// A scorecard validation error, naming the input whose bins are invalid.
#[derive(Debug, PartialEq, Eq, Error)]
#[error("the steps of `{}` do not begin at 0, are out of order, or go against its direction", .0.name())]
pub struct InvalidScorecard(pub Input);

impl Card {
    /// Returns the default scorecard.
    pub fn usual() -> Self {
        let steps = |input| -> &[(u32, i16)] {
            match input {
                Input::Days => &[(0, 60), (7, 40), (30, 15), (60, 0), (180, -30), (365, -50)],
                Input::Payments => &[(0, 30), (3, 15), (10, 0), (30, -25), (60, -35)],
                Input::Mean => &[(0, 0), (1_000, 10), (3_000, 30), (10_000, 50)],
                Input::Tier => &[(0, 60), (1, 0), (2, -50), (3, -90)],
                Input::Disputes => &[(0, 0), (1, 120), (2, 200), (3, 400)],
                Input::Flags => &[(0, 0), (1, 100), (2, 170), (3, 400)],
                Input::DeviceDays => &[(0, 30), (7, 15), (30, 0), (180, -20)],
                Input::Stopped => &[(0, 0), (1, 20), (2, 60), (3, 100)],
                Input::DayPaid => &[(0, 0), (5_000, 20), (20_000, 60), (50_000, 100)],
            }
        };
        let of = |input| steps(input).iter().map(|&(from, points)| Step { from, points }).collect();
        Self { base: 0, steps: Input::ALL.into_iter().map(|input| (input, of(input))).collect() }
    }

    /// Returns the points for one input value.
    pub fn points(&self, input: Input, value: u32) -> i16 {
        let steps = self.steps.get(&input).into_iter().flatten();
        steps.take_while(|step| step.from <= value).last().map_or(0, |step| step.points)
    }

    /// Returns a customer's total points.
    pub fn sum(&self, facts: &Facts) -> i32 {
        let points = Input::ALL.into_iter().map(|input| self.points(input, facts[input]));
        points.chain([self.base]).map(i32::from).sum()
    }

    /// Returns a customer's risk score.
    pub fn score(&self, facts: &Facts) -> Score {
        Score::of(self.sum(facts))
    }

    /// Checks that each input's bins start at 0, ascend, and are monotonic in the input's risk
    /// direction.
    ///
    /// # Errors
    /// Returns the first input with invalid bins.
    pub fn check(&self) -> Result<(), InvalidScorecard> {
        self.steps.iter().try_for_each(|(input, steps)| {
            let follows = |[one, next]: &[Step; 2]| {
                let is_level = one.points == next.points;
                one.from < next.from && (is_level || (one.points < next.points) == input.is_risk())
            };
            let begins = steps.first().is_none_or(|first| first.from == 0);
            (begins && steps.array_windows().all(follows))
                .then_some(())
                .ok_or(InvalidScorecard(*input))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documentation_matches_default_scorecard() {
        let manual = include_str!("../../../docs/operating/risk.md");
        for (input, steps) in Card::usual().steps {
            let row = format!("| `{}` |", input.name());
            let row = manual.lines().find(|line| line.starts_with(&row)).unwrap();
            let steps: Vec<_> =
                steps.iter().map(|it| format!("{}: {}", it.from, it.points)).collect();
            let direction = if input.is_risk() { "raises" } else { "lowers" };
            assert!(row.ends_with(&format!("| {direction} | {} |", steps.join(", "))), "{row}");
        }
    }

    #[test]
    fn scorecard_with_non_monotonic_or_unordered_bins_is_rejected() {
        let mut card = Card::usual();
        assert_eq!((card.check(), card.score(&Facts::ORDINARY)), (Ok(()), Score(500)));
        for wrong in [[(0, 0), (1, -1)], [(1, 0), (2, 5)], [(0, 0), (0, 5)]] {
            card.steps
                .insert(Input::Disputes, wrong.map(|(from, points)| Step { from, points }).into());
            assert_eq!(card.check(), Err(InvalidScorecard(Input::Disputes)));
        }
    }
}
