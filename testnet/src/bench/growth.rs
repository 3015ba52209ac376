//! Measures how sync cost scales with the total number of authors, and with the number that differ.

use super::Options;
use super::contact::Opening;
use super::difference::{Mix, Placement};
use super::report::Results;
use super::sets::{SEEDS_PER_WORLD, Spec, measure};
use super::world::{Shape, World};
use crate::town::progress::Progress;
use anyhow::Result;

/// Maximum number of random seeds per configuration. A few are enough to show the trend.
const SEEDS: u64 = 5;
const _: () = assert!(SEEDS <= SEEDS_PER_WORLD);
/// Minimal records per author, so that the largest data set fits in memory.
const SHAPE: Shape = Shape { enrolled: false, entries: 1 };
/// Number of authors whose logs differ while the total number of authors is varied.
pub const DIFFERENCE: usize = 10;

/// Measures sync cost as the total number of authors grows, and as the number of differing authors
/// grows.
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn run(options: &Options, facts: &mut Results, progress: &Progress) -> Result<()> {
    let spec = |case, difference| Spec {
        case,
        difference,
        mix: Mix::Mixed,
        placement: Placement::Scattered,
        opening: Opening::Advertised,
        seeds: options.seeds.min(SEEDS),
    };
    let mut differing = Vec::new();
    for authors in sizes(options.authors) {
        progress.say(&format!("signing for {authors} authors"));
        let mut world = World::new(6, authors, SHAPE)?;
        // Only two copies of the largest data set fit in memory, so move the populated node out of
        // the fixture instead of cloning it. That data set is measured with only one pair of nodes.
        let start = if authors > options.authors { Some(world.take_base()?) } else { None };
        let row = measure(&world, start, &spec("set grows", DIFFERENCE), progress)?;
        facts.check_row(&row);
        facts.rows.push(row);
        if authors == options.authors {
            for difference in differences(authors) {
                let spec = spec("difference grows", difference);
                let row = measure(&world, None, &spec, progress)?;
                facts.check_row(&row);
                differing.push(row);
            }
        }
    }
    facts.rows.extend(differing);
    Ok(())
}

/// Returns the data set sizes: from a hundredth of `authors` to ten times as many.
fn sizes(authors: usize) -> impl Iterator<Item = usize> {
    [authors / 100, authors / 10, authors, authors * 10]
        .into_iter()
        .filter(|authors| *authors >= 2 * DIFFERENCE)
}

/// Returns the powers of ten from 1 up to a tenth of `authors`.
fn differences(authors: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(1), |difference| Some(difference * 10))
        .take_while(move |difference| *difference * 10 <= authors)
}
