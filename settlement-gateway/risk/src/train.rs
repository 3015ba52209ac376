//! Scorecard training by gradient boosting.
//!
//! `perpetual` fits single-input trees under monotonic constraints. The trees of one input add up
//! to a step function, which becomes that input's bins. Metrics are computed on the final
//! scorecard.

use crate::card::{Card, Step};
use crate::cases::{Case, date};
use crate::facts::{Facts, Input};
use crate::figures::{Figures, chance};
use perpetual::constraints::Constraint;
use perpetual::objective::Objective;
use perpetual::{Matrix, PerpetualBooster};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use utoipa::ToSchema;

/// Minimum number of losses, and of non-losses, in the training set. `HELD_OUT_MIN` is the same for
/// the hold-out set.
const LEARNED_MIN: usize = 30;
const HELD_OUT_MIN: usize = 10;
/// An input is trained only if at least this many cases differ from its median.
const DIFFERING_MIN: usize = 30;
/// Quantile bins per input, not counting extra bins for rare values. Adjacent bins differ by at
/// least `POINTS_APART`.
const STEPS: usize = 12;
const POINTS_APART: i16 = 5;

/// A training failure.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum TrainError {
    /// The training or hold-out set has too few cases of one class.
    #[error(
        "too few cases: {cases} with {losses} losses, {late_losses} of them in the last quarter. Training needs {LEARNED_MIN} losses and as \
         many other cases, plus {HELD_OUT_MIN} later ones of each for evaluation"
    )]
    TooFew {
        /// Total number of cases.
        cases: usize,
        /// Total number of cases labelled as losses.
        losses: usize,
        /// Number of losses in the hold-out set.
        late_losses: usize,
    },
    /// The cases cannot be split by time, because most share one timestamp.
    #[error(
        "most cases have the same timestamp: a scorecard is evaluated on later cases, so give each case its date"
    )]
    OneDate,
    /// Most cases are losses, so the labels are probably inverted.
    #[error("most cases are losses: the label is 1 for a loss, and 0 where all went well")]
    MostlyLosses,
    /// The model could not be fitted.
    #[error("training failed: {0}")]
    Failed(String),
}

/// A trained scorecard and its performance on the hold-out set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = Learned)]
pub struct TrainedScorecard {
    /// The trained scorecard.
    pub card: Card,
    /// Number of training cases.
    pub cases: usize,
    /// Losses in the training set.
    pub losses: usize,
    /// The first date of the hold-out set, which follows all training cases.
    pub held_out_from: String,
    /// Number of hold-out cases.
    pub held_out: usize,
    /// Losses in the hold-out set.
    pub held_out_losses: usize,
    /// Metrics of the trained scorecard.
    pub figures: Figures,
    /// Metrics of the scorecard that was active at training time.
    pub before: Figures,
}

pub(crate) fn losses(cases: &[Case]) -> usize {
    cases.iter().filter(|it| it.is_loss).count()
}

/// Sorts cases by time, trains on the first three quarters and evaluates on the rest. Also returns
/// that hold-out set.
///
/// # Errors
/// See [`TrainError`].
pub fn train<'c>(
    cases: &'c mut [Case],
    in_use: &Card,
) -> Result<(TrainedScorecard, &'c [Case]), TrainError> {
    cases.sort_by_key(|it| it.at);
    let from = cases.get(cases.len() * 3 / 4).map_or(0, |it| it.at);
    let (early, late) = cases.split_at(cases.partition_point(|it| it.at < from));
    if early.is_empty() && late.len() > 2 * LEARNED_MIN {
        return Err(TrainError::OneDate);
    }
    if losses(cases) > (cases.len() / 2).max(LEARNED_MIN) {
        return Err(TrainError::MostlyLosses);
    }
    let fewer = |cases| losses(cases).min(cases.len() - losses(cases));
    if fewer(early) < LEARNED_MIN || fewer(late) < HELD_OUT_MIN {
        return Err(TrainError::TooFew {
            cases: cases.len(),
            losses: losses(cases),
            late_losses: losses(late),
        });
    }
    let share = losses(early) as f64 / early.len() as f64;
    let card = calibrate_base(learn(early)?, early, share);
    let learned = TrainedScorecard {
        cases: early.len(),
        losses: losses(early),
        held_out_from: date(from),
        held_out: late.len(),
        held_out_losses: losses(late),
        figures: Figures::of(&card, late, share),
        before: Figures::of(in_use, late, share),
        card,
    };
    Ok((learned, late))
}

/// Fits a scorecard's bins to `cases`. Inputs that barely vary keep their default bins, so a
/// dispute adds risk even at a bank that has had none.
fn learn(cases: &[Case]) -> Result<Card, TrainError> {
    let varying = Input::ALL.into_iter().filter_map(|input| {
        let mut values: Vec<u32> = cases.iter().map(|it| it.facts[input]).collect();
        values.sort_unstable();
        let differing = values.iter().filter(|it| **it != values[values.len() / 2]).count();
        (differing >= DIFFERING_MIN).then_some((input, values))
    });
    let (inputs, values): (Vec<Input>, Vec<Vec<u32>>) = varying.unzip();
    if inputs.is_empty() {
        return Err(TrainError::Failed("the cases hardly differ in any input".to_owned()));
    }
    let columns = |rows: &[Facts]| -> Vec<f64> {
        inputs.iter().flat_map(|input| rows.iter().map(|it| f64::from(it[*input]))).collect()
    };
    let direction =
        |it: &Input| if it.is_risk() { Constraint::Positive } else { Constraint::Negative };
    let mut booster = PerpetualBooster::default()
        .set_objective(Objective::LogLoss)
        .set_num_threads(Some(1))
        .set_monotone_constraints(Some(inputs.iter().map(direction).enumerate().collect()))
        .set_interaction_constraints(Some((0..inputs.len()).map(|alone| vec![alone]).collect()));
    let (facts, labels): (Vec<_>, Vec<_>) =
        cases.iter().map(|it| (it.facts, f64::from(it.is_loss))).unzip();
    let fitted =
        booster.fit(&Matrix::new(&columns(&facts), facts.len(), inputs.len()), &labels, None, None);
    fitted.map_err(|error| TrainError::Failed(error.to_string()))?;
    let mut card = Card::usual();
    for (input, values) in inputs.iter().zip(&values) {
        let edges = edges(values);
        let probes: Vec<_> =
            edges.iter().map(|(_, typical)| Facts::ORDINARY.with(*input, *typical)).collect();
        let odds =
            booster.predict(&Matrix::new(&columns(&probes), probes.len(), inputs.len()), false);
        card.steps.insert(*input, row(*input, edges.iter().map(|(from, _)| *from).zip(odds)));
    }
    Ok(card)
}

/// Returns candidate bins for sorted `values`, as `(lower bound, median)`.
fn edges(values: &[u32]) -> Vec<(u32, u32)> {
    let last = values.len() - 1;
    let mut edges: Vec<u32> = (1..STEPS).map(|part| values[last * part / STEPS]).collect();
    // Counts are mostly 0, so quantiles would miss the small values that matter.
    edges.extend([0, 1, 2, 3, values[last * 49 / 50]]);
    edges.sort_unstable();
    edges.dedup();
    let place = |edge: u32| values.partition_point(|it| *it < edge);
    let ends = edges.iter().skip(1).map(|it| place(*it)).chain([values.len()]);
    let typical = |(&from, end): (&u32, usize)| {
        (from, if place(from) < end { values[(place(from) + end) / 2] } else { from })
    };
    edges.iter().zip(ends).map(typical).collect()
}

/// Converts log-odds to bins. Enforces monotonicity independently of the library, and gives the
/// baseline customer zero points.
fn row(input: Input, odds: impl Iterator<Item = (u32, f64)>) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for (from, odds) in odds {
        let points = (odds * 100.0).clamp(-5_000.0, 5_000.0).round() as i16;
        let rise = steps
            .last()
            .map(|last| if input.is_risk() { points - last.points } else { last.points - points });
        if rise.is_none_or(|rise| rise >= POINTS_APART) {
            steps.push(Step { from, points });
        }
    }
    let ordinary =
        steps.iter().rfind(|it| it.from <= Facts::ORDINARY[input]).map_or(0, |it| it.points);
    steps.into_iter().map(|it| Step { points: it.points - ordinary, ..it }).collect()
}

/// Sets the base points so that predicted losses equal observed losses. A score of 0.5 then means
/// the bank's average risk.
fn calibrate_base(card: Card, cases: &[Case], share: f64) -> Card {
    let sums: Vec<i32> = cases.iter().map(|it| card.sum(&it.facts)).collect();
    let expected =
        |base: &i16| sums.iter().map(|sum| chance(sum + i32::from(*base), share)).sum::<f64>();
    let bases: Vec<i16> = (-5_000..=5_000).collect();
    let place = bases.partition_point(|base| expected(base) < losses(cases) as f64);
    Card { base: bases[place.min(bases.len() - 1)], ..card }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DAY;
    use crate::card::logistic;
    use crate::limit::tests::keeps_directions;

    /// Generates cases in which new phones and high daily spending predict losses. Older accounts
    /// also lose more, a trend that the monotonic constraints must exclude.
    fn cases(count: u64) -> Vec<Case> {
        // Not `hundi-seeded`: the thresholds in the tests below apply to this exact sample.
        let mut seed = 46_u64;
        let mut below = move |most: u32| {
            seed = seed
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (seed >> 33) as u32 % most
        };
        let case = |place| {
            let (days, device, paid) = (below(700), below(200), below(4_000));
            let odds = -4.0
                + 2.5 * f64::from(device < 40)
                + f64::from(paid) / 2_000.0
                + f64::from(days) / 1_000.0;
            let facts = Facts::ORDINARY
                .with(Input::Days, days)
                .with(Input::DeviceDays, device)
                .with(Input::DayPaid, paid);
            Case {
                at: (count - place) / 10 * DAY,
                facts,
                is_loss: f64::from(below(10_000)) < logistic(odds) * 10_000.0,
            }
        };
        (0..count).map(case).collect()
    }

    #[test]
    fn trained_scorecard_beats_default_on_holdout_and_is_monotonic() {
        let mut cases = cases(3_000);
        let (learned, late) = train(&mut cases, &Card::usual()).unwrap();
        let (TrainedScorecard { card, figures, before, .. }, from) = (&learned, late[0].at);
        // Build the best monotonic scorecard for the model that generated the cases.
        let device = [(0, 250), (40, 0)].map(|(from, points)| Step { from, points });
        let paid =
            (0..200).map(|points: i16| Step { from: 20 * points.unsigned_abs() as u32, points });
        let steps = [(Input::DeviceDays, device.into()), (Input::DayPaid, paid.collect())].into();
        let best = Figures::of(&Card { base: 0, steps }, late, 0.15).auroc;
        assert!(
            figures.auroc > best - 0.03 && figures.auroc > before.auroc + 0.1,
            "{best} {figures:?} {before:?}"
        );
        assert!(figures.auprc > before.auprc && figures.brier < before.brier, "{learned:?}");
        let expected: f64 = figures.calibration.iter().map(|it| it.expected).sum();
        assert!((0.8..1.25).contains(&(expected / learned.held_out_losses as f64)), "{learned:?}");
        assert_eq!(card.check(), Ok(()));
        keeps_directions(card);
        assert_eq!(card.steps[&Input::Disputes], Card::usual().steps[&Input::Disputes]);
        // Flipping the hold-out labels must not change the trained scorecard.
        cases.iter_mut().filter(|it| it.at >= from).for_each(|it| it.is_loss = !it.is_loss);
        assert_eq!(train(&mut cases, &Card::usual()).unwrap().0.card, *card);
    }

    #[test]
    fn training_rejects_too_few_undated_or_inverted_cases() {
        let why = |mut cases: Vec<Case>| train(&mut cases, &Card::usual()).err();
        let all = |change: fn(Case) -> Case| cases(3_000).into_iter().map(change).collect();
        for few in [Vec::new(), cases(100)] {
            assert!(matches!(why(few), Some(TrainError::TooFew { .. })));
        }
        assert_eq!(why(all(|it| Case { at: 7, ..it })), Some(TrainError::OneDate));
        assert_eq!(
            why(all(|it| Case { is_loss: !it.is_loss, ..it })),
            Some(TrainError::MostlyLosses)
        );
    }
}
