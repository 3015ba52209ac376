//! SVG charts that compare a trained scorecard with the active one.

use crate::card::Card;
use crate::cases::Case;
use crate::figures::{Figures, ranked};
use crate::train::TrainedScorecard;

/// Side length of one chart panel, in SVG units. `APART` is the horizontal offset between panels.
const SIDE: f64 = 260.0;
const APART: usize = 340;
/// Stroke styles for the trained and the active scorecard.
const PENS: [&str; 2] = [
    "stroke='#0b6e4f' stroke-width='2.5'",
    "stroke='#b4530a' stroke-width='2' stroke-dasharray='6 4'",
];

type Line = Vec<(f64, f64)>;

/// Renders an SVG with three panels: the ROC curve, the precision-recall curve and calibration.
pub fn svg(learned: &TrainedScorecard, in_use: &Card, held_out: &[Case]) -> String {
    let TrainedScorecard { card, figures, before, held_out_from, held_out_losses: losses, .. } =
        learned;
    let (all, others) = (*losses as f64, (held_out.len() - losses) as f64);
    let counted = [card, in_use].map(|card| {
        let add = |sum: &mut (f64, f64), (_, losses, others): (i32, usize, usize)| {
            *sum = (sum.0 + losses as f64, sum.1 + others as f64);
            Some(*sum)
        };
        ranked(card, held_out).into_iter().scan((0.0, 0.0), add).collect::<Line>()
    });
    let roc = counted.each_ref().map(|it| {
        [(0.0, 0.0)].iter().chain(it).map(|(found, wrong)| (wrong / others, found / all)).collect()
    });
    let precision = counted
        .each_ref()
        .map(|it| it.iter().map(|(found, wrong)| (found / all, found / (found + wrong))).collect());
    let shares = |of: &Figures| -> Line {
        of.calibration
            .iter()
            .map(|it| (it.expected / it.cases as f64, it.losses as f64 / it.cases as f64))
            .collect()
    };
    let calibration = [figures, before].map(shares);
    let most = calibration.iter().flatten().fold(0.01_f64, |most, (x, y)| most.max(*x).max(*y));
    let chance = all / (all + others);
    let both = |name, of: fn(&Figures) -> f64| {
        format!("{name} {:.3}, in use {:.3}", of(figures), of(before))
    };
    let panels = [
        panel(
            0,
            [&both("AUROC", |it| it.auroc), "false alarms, of other cases", "losses found"],
            1.0,
            (0.0, 1.0),
            &roc,
        ),
        panel(
            1,
            [&both("AUPRC", |it| it.auprc), "losses found", "losses among the alarms"],
            1.0,
            (chance, chance),
            &precision,
        ),
        panel(
            2,
            [&both("Brier", |it| it.brier), "losses expected", "losses that came"],
            (most * 50.0).ceil() / 50.0,
            (0.0, 1.0),
            &calibration,
        ),
    ];
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 1040 400' font-family='sans-serif' font-size='13'>\n\
         <rect width='1040' height='400' fill='white'/>\n\
         <text x='70' y='26' font-size='15'>Hold-out: {} cases from {held_out_from} on, with {losses} losses</text>\n\
         <path d='M750 22h36' {}/><text x='794' y='26'>learned</text><path d='M880 22h36' {}/><text x='924' y='26'>in use</text>\n{}</svg>\n",
        held_out.len(),
        PENS[0],
        PENS[1],
        panels.concat()
    )
}

/// Draws a panel with both axes from 0 to `most`. `grey` gives the reference line's start and end
/// heights as fractions of `most`.
fn panel(
    place: usize,
    [title, across, up]: [&str; 3],
    most: f64,
    grey: (f64, f64),
    lines: &[Line; 2],
) -> String {
    let point =
        |(x, y): &(f64, f64)| format!("{:.1},{:.1} ", x / most * SIDE, (1.0 - y / most) * SIDE);
    let line = |(line, pen): (&Line, &str)| {
        format!(
            "<polyline fill='none' {pen} points='{}'/>\n",
            line.iter().map(point).collect::<String>()
        )
    };
    let tick = |part: f64| {
        let (at, percent) = (part * SIDE, part * most * 100.0);
        format!(
            "<text x='{at}' y='278'>{percent:.0}%</text><text x='-6' y='{}' text-anchor='end'>{percent:.0}%</text>",
            SIDE - at + 4.0
        )
    };
    format!(
        "<g transform='translate({} 76)' text-anchor='middle'><text x='130' y='-12' font-weight='bold'>{title}</text>\n\
         <rect width='{SIDE}' height='{SIDE}' fill='none' stroke='#777'/>{}\n<text x='130' y='302'>{across}</text>\
         <text transform='translate(-48 130) rotate(-90)'>{up}</text>\n{}{}</g>\n",
        70 + place * APART,
        [0.0, 0.5, 1.0].map(tick).concat(),
        line((&vec![(0.0, grey.0 * most), (most, grey.1 * most)], "stroke='#ccc'")),
        lines.iter().zip(PENS).rev().map(line).collect::<String>(),
    )
}
