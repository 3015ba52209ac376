//! Plots how sync cost scales, in four log-log panels. Rows without a value are omitted.

use super::drawing::{self, Panel, Scale};
use super::figures::Figures;
use super::report::Row;

/// Legend label and colour of the measured line and of the theoretical lower bound.
const LINES: [(&str, &str); 2] = [("hundi", "#0b6e4f"), ("at least", "#777777")];

/// Selects a panel's y value from a row's statistics.
type Pick = fn(&Figures) -> u64;

/// Renders an SVG plot of sync cost against the total number of authors, and against the number
/// that differ.
pub fn svg(rows: &[Row]) -> String {
    let metadata: Pick = |figures| figures.metadata[2].p50;
    let cpu: Pick = |figures| figures.cpu_us[0].p50 + figures.cpu_us[1].p50;
    let of = |case: &str| rows.iter().filter(|row| row.case == case).collect::<Vec<&Row>>();
    let (sets, differences) = (of("set grows"), of("difference grows"));
    let authors: fn(&Row) -> u64 = |row| row.authors;
    let differing: fn(&Row) -> u64 = |row| row.difference;
    let panels = [
        ("metadata (bytes) by authors", &sets, authors, metadata, true),
        ("metadata (bytes) by differing authors", &differences, differing, metadata, true),
        ("time of both sides (µs) by authors", &sets, authors, cpu, false),
        ("time of both sides (µs) by differing authors", &differences, differing, cpu, false),
    ];
    let panels = panels.map(|(title, rows, x, pick, bound)| Panel {
        title: title.to_owned(),
        scales: [Scale::Logarithmic; 2],
        lines: LINES.iter().map(|(_, colour)| *colour).zip(series(rows, x, pick, bound)).collect(),
    });
    drawing::svg(&panels, &LINES)
}

/// Returns a panel's points: the measured line, and the lower bound if `bound` is set.
fn series(rows: &[&Row], x: fn(&Row) -> u64, pick: Pick, bound: bool) -> [Vec<(u64, u64)>; 2] {
    let points = |value: &dyn Fn(&Row) -> Option<u64>| -> Vec<(u64, u64)> {
        let at = |row: &&Row| Some((x(row), value(row)?)).filter(|(x, y)| *x > 0 && *y > 0);
        rows.iter().filter_map(at).collect()
    };
    [points(&|row| Some(pick(&row.figures))), points(&|row| bound.then_some(row.minimum_bytes))]
}
