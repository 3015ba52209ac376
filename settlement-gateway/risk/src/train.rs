//! Learning a card. `perpetual` boosts trees of one input each, bound to that input's direction; the sum of an input's trees is a
//! staircase, and so a row of a card. The figures are those of the card as it would be used.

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

/// Cases of each kind that it takes to learn, and to judge what was learned.
const LEARNED_MIN: usize = 30;
const HELD_OUT_MIN: usize = 10;
/// Cases that have to differ from the others in an input before its row is learned.
const DIFFERING_MIN: usize = 30;
/// Steps of a row at most, besides that of the rarest values; and the least points between two.
const STEPS: usize = 12;
const POINTS_APART: i16 = 5;

/// Why nothing was learned.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum TrainError {
    /// There is too little to go by.
    #[error(
        "too few cases: {cases} with {losses} losses, {late_losses} of them in the last quarter. It takes {LEARNED_MIN} losses and as \
         many other cases to learn from, and {HELD_OUT_MIN} later ones of each to judge by"
    )]
    TooFew {
        /// All cases.
        cases: usize,
        /// Losses among them.
        losses: usize,
        /// Losses in the hold-out.
        late_losses: usize,
    },
    /// Nothing is later than anything else.
    #[error(
        "nearly all cases are of one moment: a card is judged by later ones, so give each case its date"
    )]
    OneDate,
    /// Probably the labels are the other way round.
    #[error("most cases are losses: the label is 1 for a loss, and 0 where all went well")]
    MostlyLosses,
    /// The library has given up.
    #[error("nothing could be learned: {0}")]
    Failed(String),
}

/// A learned card, and how it does on the hold-out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Learned {
    /// The card.
    pub card: Card,
    /// Cases that it was learned from.
    pub cases: usize,
    /// Losses among them.
    pub losses: usize,
    /// The first day of the hold-out: all of that is later.
    pub held_out_from: String,
    /// Cases of the hold-out.
    pub held_out: usize,
    /// Losses among them.
    pub held_out_losses: usize,
    /// Its figures.
    pub figures: Figures,
    /// Those of the card that was in use.
    pub before: Figures,
}

pub(crate) fn losses(cases: &[Case]) -> usize {
    cases.iter().filter(|it| it.is_loss).count()
}

/// Sorts cases by time, learns from the first three quarters, and judges by the rest, which it returns too.
///
/// # Errors
/// See [`TrainError`].
pub fn train<'c>(
    cases: &'c mut [Case],
    in_use: &Card,
) -> Result<(Learned, &'c [Case]), TrainError> {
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
    let card = centred(learn(early)?, early, share);
    let learned = Learned {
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

/// Rows that the cases say nothing about stay those of the usual card: a dispute counts also at a bank that has had none.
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

/// Where steps may begin among sorted values, each with the value in its middle.
fn edges(values: &[u32]) -> Vec<(u32, u32)> {
    let last = values.len() - 1;
    let mut edges: Vec<u32> = (1..STEPS).map(|part| values[last * part / STEPS]).collect();
    // Counts are mostly 0, and the others matter.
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

/// A row from the log-odds at each edge. It keeps its direction whatever the library does, and gives the ordinary customer no points.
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

/// With the base by which it expects as many losses as there were: 0.5 is then the score of the bank's mean risk.
fn centred(card: Card, cases: &[Case], share: f64) -> Card {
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

    /// Here new phones and large days are the risk. Old customers lose more, too, which no card may follow.
    fn cases(count: u64) -> Vec<Case> {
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
    fn a_learned_card_beats_the_usual_one_on_later_cases_and_keeps_every_direction() {
        let mut cases = cases(3_000);
        let (learned, late) = train(&mut cases, &Card::usual()).unwrap();
        let (Learned { card, figures, before, .. }, from) = (&learned, late[0].at);
        // The card by which the cases were drawn, as far as it keeps the directions.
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
        // What happens in the hold-out teaches nothing.
        cases.iter_mut().filter(|it| it.at >= from).for_each(|it| it.is_loss = !it.is_loss);
        assert_eq!(train(&mut cases, &Card::usual()).unwrap().0.card, *card);
    }

    #[test]
    fn too_few_cases_teach_nothing() {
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
