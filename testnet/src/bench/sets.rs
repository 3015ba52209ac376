//! Measures the cost of syncing two nodes that differ in a given number of authors, over many
//! seeds.

use super::Options;
use super::bound::minimum_bytes;
use super::contact::{Opening, meet};
use super::difference::{Mix, Pair, Placement};
use super::figures::Figures;
use super::measure::Sample;
use super::report::{Results, Row};
use super::world::{Node, Shape, World};
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::Result;
use hundi_seeded::SeededRng;

/// Number of random seeds run on one pair of nodes before it is reset. Each seed can add five
/// entries to an author's log, and the total must stay within the 64 unsettled entries that nodes
/// relay.
pub(super) const SEEDS_PER_WORLD: u64 = 10;
/// Number of sync sessions after which two nodes count as having failed to converge.
const CONTACTS_MAX: u64 = 8;
/// Initial records per author.
pub(super) const SHAPE: Shape = Shape { enrolled: true, entries: 2 };

/// Parameters of one benchmark configuration (one row of the results table).
#[derive(Clone, Copy, Debug)]
pub(super) struct Spec {
    pub(super) case: &'static str,
    pub(super) difference: usize,
    pub(super) mix: Mix,
    pub(super) placement: Placement,
    pub(super) opening: Opening,
    pub(super) seeds: u64,
}

/// Measures syncing two nodes that differ in a given number of authors (the `sets` case).
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn run(options: &Options, facts: &mut Results, progress: &Progress) -> Result<()> {
    progress.say(&format!("signing for {} authors", options.authors));
    let world = World::new(1, options.authors, SHAPE)?;
    for spec in specs(options) {
        let row = measure(&world, None, &spec, progress)?;
        facts.check_set_row(&row);
        facts.rows.push(row);
    }
    Ok(())
}

fn specs(options: &Options) -> Vec<Spec> {
    let fits = |difference: &usize| *difference * 10 <= options.authors;
    let differences = || [0, 1, 10, 100, 1_000].into_iter().filter(fits);
    let mut specs = Vec::new();
    let seeds = options.seeds;
    let mut add = |difference, mix, placement, opening| {
        specs.push(Spec { case: "sets", difference, mix, placement, opening, seeds });
    };
    for placement in [Placement::Scattered, Placement::Recent] {
        for difference in differences() {
            add(difference, Mix::Mixed, placement, Opening::Advertised);
        }
    }
    for mix in [Mix::One, Mix::Three] {
        for difference in differences().filter(|difference| *difference > 0) {
            add(difference, mix, Placement::Scattered, Opening::Advertised);
        }
    }
    // Also measure an initiator that does not know in advance whether the nodes differ, which costs
    // half a round trip more.
    for difference in differences() {
        add(difference, Mix::Mixed, Placement::Scattered, Opening::Blind);
    }
    specs
}

/// Measures one configuration over all its seeds. The first pair of nodes is built from `start` if
/// given, otherwise cloned from `world`.
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn measure(
    world: &World,
    mut start: Option<Node>,
    spec: &Spec,
    progress: &Progress,
) -> Result<Row> {
    let mut samples = Vec::new();
    let mut unequal = 0;
    let mut pair = None;
    for seed in 0..spec.seeds {
        check_interrupted()?;
        if seed % SEEDS_PER_WORLD == 0 {
            // Drop the old pair before building the next, to limit peak memory.
            drop(pair.take());
        }
        let pair = pair.get_or_insert_with(|| match start.take() {
            Some(base) => Pair::of(world, base),
            None => Pair::new(world),
        });
        let mut rng = SeededRng::new(seed);
        let difference = pair.differ(spec.mix, spec.placement, spec.difference, &mut rng)?;
        let (sample, equal) = sync_until_equal(pair, spec.opening, seed)?;
        let [up, down] = difference.bytes();
        unequal += u64::from(!equal || sample.missing() != up + down);
        samples.push(sample);
    }
    let row = Row {
        case: spec.case,
        authors: world.writers.len() as u64,
        difference: spec.difference as u64,
        mix: spec.mix,
        placement: spec.placement,
        opening: spec.opening,
        minimum_bytes: minimum_bytes(world.writers.len() as u64, spec.difference as u64, spec.mix),
        unequal,
        figures: Figures::of(&samples),
    };
    progress.say(&row.name());
    Ok(row)
}

/// Syncs two nodes until their digests match, which should take one session. Returns the total cost
/// and whether the nodes converged.
fn sync_until_equal(pair: &mut Pair<'_>, opening: Opening, seed: u64) -> Result<(Sample, bool)> {
    let mut sum: Option<Sample> = None;
    for contact in 0..CONTACTS_MAX {
        let handshake = super::short_contacts::handshake(seed, contact);
        let one = meet(&mut pair.nodes, &handshake, opening, None)?.cost;
        sum = Some(sum.map_or(one, |sum| sum.and(&one)));
        let [first, second] = &pair.nodes;
        if first.replica.digest() == second.replica.digest() {
            return Ok((sum.unwrap_or_default(), true));
        }
    }
    Ok((sum.unwrap_or_default(), false))
}
