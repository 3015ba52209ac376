//! Scorecard evaluation metrics: AUROC, AUPRC, Brier score and calibration.

use crate::card::{Card, Score, logistic};
use crate::cases::Case;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Score thresholds at which true and false positives are reported.
const ALARMS: [Score; 3] = [Score(600), Score(800), Score(900)];
/// Number of calibration bins.
const PARTS: usize = 5;

/// Evaluation metrics of a scorecard on a set of cases.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = CardFigures)]
pub struct Figures {
    /// Area under the ROC curve: the probability that a loss scores higher than a non-loss. Random
    /// ranking gives 0.5.
    pub auroc: f64,
    /// Area under the precision-recall curve. Random ranking gives the overall loss rate.
    pub auprc: f64,
    /// Brier score: the mean squared error of the predicted loss probability.
    pub brier: f64,
    /// Calibration bins, from safest to riskiest.
    pub calibration: Vec<Part>,
    /// True and false positives at fixed score thresholds.
    pub alarms: Vec<Alarms>,
}

/// A calibration bin of cases with similar scores.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = CalibrationPart)]
pub struct Part {
    /// Number of cases in the bin.
    pub cases: usize,
    /// Predicted number of losses.
    pub expected: f64,
    /// Observed number of losses.
    pub losses: usize,
}

/// Counts of the cases that score at or above a threshold.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Alarms {
    /// The score threshold.
    pub score: f64,
    /// True positives: cases that were losses.
    pub found: usize,
    /// False positives: cases that were not losses.
    pub false_alarms: usize,
}

/// Groups cases by total points and returns `(points, losses, non-losses)`, riskiest first.
pub(crate) fn ranked(card: &Card, cases: &[Case]) -> Vec<(i32, usize, usize)> {
    let mut all: Vec<_> = cases.iter().map(|it| (card.sum(&it.facts), it.is_loss)).collect();
    all.sort_unstable_by(|one, other| other.cmp(one));
    let group = |same: &[(i32, bool)]| {
        let losses = same.iter().filter(|it| it.1).count();
        (same[0].0, losses, same.len() - losses)
    };
    all.chunk_by(|one, other| one.0 == other.0).map(group).collect()
}

/// Converts scorecard points to a probability of loss, given the bank's overall loss rate `share`.
pub(crate) fn chance(points: i32, share: f64) -> f64 {
    logistic(f64::from(points) / 100.0 + (share / (1.0 - share)).ln())
}

impl Figures {
    /// Evaluates a scorecard. `cases` must include losses and non-losses; `share` is the loss rate
    /// of the training set.
    pub fn of(card: &Card, cases: &[Case], share: f64) -> Self {
        let ranked = ranked(card, cases);
        let (mut found, mut wrong, mut auroc, mut auprc, mut brier) = (0.0, 0.0, 0.0, 0.0, 0.0);
        let mut calibration = [Part::default(); PARTS];
        for &(points, losses, others) in &ranked {
            let (chance, count) = (chance(points, share), losses + others);
            let part = &mut calibration
                [PARTS - 1 - ((found + wrong) as usize + count / 2) * PARTS / cases.len()];
            *part = Part {
                cases: part.cases + count,
                expected: part.expected + chance * count as f64,
                losses: part.losses + losses,
            };
            let (losses, others) = (losses as f64, others as f64);
            auroc += others * (found + losses / 2.0);
            (found, wrong) = (found + losses, wrong + others);
            auprc += losses * found / (found + wrong);
            brier += losses * (1.0 - chance).powi(2) + others * chance.powi(2);
        }
        let alarms = |score: Score| {
            let above = ranked.iter().take_while(|it| Score::of(it.0) >= score);
            let (found, false_alarms) = above.fold((0, 0), |sum, it| (sum.0 + it.1, sum.1 + it.2));
            Alarms { score: score.number(), found, false_alarms }
        };
        let short = |number: f64| (number * 10_000.0).round() / 10_000.0;
        let parts = calibration.into_iter().filter(|it| it.cases > 0);
        Self {
            auroc: short(auroc / (found * wrong)),
            auprc: short(auprc / found),
            brier: short(brier / (found + wrong)),
            calibration: parts.map(|it| Part { expected: short(it.expected), ..it }).collect(),
            alarms: ALARMS.map(alarms).into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::{Facts, Input};

    #[test]
    fn scorecard_metrics_match_hand_computed_values() {
        let case = |(disputes, is_loss)| Case {
            at: 0,
            facts: Facts::ORDINARY.with(Input::Disputes, disputes),
            is_loss,
        };
        let cases = [(3, true), (2, false), (1, true), (1, false), (0, false)].map(case);
        let figures = Figures::of(&Card::usual(), &cases, 0.5);
        // AUROC: of the six loss/non-loss pairs, four are ranked correctly and one is tied. AUPRC:
        // the precision is 1/1 at the first loss and 2/4 at the second.
        assert_eq!((figures.auroc, figures.auprc), (0.75, 0.75));
        assert_eq!(
            figures.alarms.iter().map(|it| (it.found, it.false_alarms)).collect::<Vec<_>>(),
            [(2, 2), (1, 1), (1, 0)]
        );
        assert_eq!(figures.calibration[0], Part { cases: 1, expected: 0.5, losses: 0 });
        let blind = Figures::of(&Card { base: 0, steps: [].into() }, &cases, 0.5);
        assert_eq!((blind.auroc, blind.auprc, blind.brier), (0.5, 0.4, 0.25));
    }
}
