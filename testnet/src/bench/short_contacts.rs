//! Benchmarks syncing over contacts (brief connections) that are each too short to finish: a phone
//! that travels between two villages, and two very different nodes that connect repeatedly. Checks
//! that every contact makes progress and nothing is lost, and measures the total overhead.

use super::Options;
use super::contact::{Contact, Opening, meet};
use super::difference::{Mix, Pair, Placement};
use super::report::{ContactSeries, Results};
use super::sets::SHAPE;
use super::world::{Node, Shape, World};
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::Result;
use hundi_seeded::SeededRng;

/// Bytes that a 3-second connection at 15 kB/s can transfer, both directions combined.
pub const WALK_CONTACT_BYTES: u64 = 3 * 15_000;
/// Maximum bytes transferred in one short sync session, both directions combined.
pub const SHORT_CONTACT_BYTES: u64 = 10 * 1024;
/// Number of consecutive sync sessions without progress after which the benchmark gives up.
const STALLED_CONTACTS_MAX: u64 = 16;

/// Returns a distinct fake handshake hash for each seed and sync session number.
pub(super) fn handshake(seed: u64, contact: u64) -> [u8; 32] {
    let mut hash = [0; 32];
    hash[..8].copy_from_slice(&seed.to_le_bytes());
    hash[8..16].copy_from_slice(&contact.to_le_bytes());
    hash
}

/// Runs the `villages` case: two villages start with only their own records, and a phone shuttles
/// between them until both hold everything.
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn villages(options: &Options, facts: &mut Results, progress: &Progress) -> Result<()> {
    let people = if options.quick { 20 } else { 100 };
    let entries = if options.quick { 10 } else { 50 };
    progress.say(&format!("two villages of {people} authors with {entries} entries each"));
    let world = World::new(2, 2 * people, Shape { enrolled: true, entries })?;
    let mut villages = [world.empty_node()?, world.empty_node()?];
    for (at, writer) in world.writers.iter().enumerate() {
        for (_, bytes) in world.pieces_of(&writer.id) {
            villages[at / people].take(bytes)?;
        }
    }
    let mut walk = ContactSeries::new("villages", WALK_CONTACT_BYTES);
    let mut phone = world.empty_node()?;
    let [mut here, mut there] = villages;
    while !is_over(&walk, [&here, &there], &world) {
        check_interrupted()?;
        let mut nodes = [phone, here];
        let contact = meet(
            &mut nodes,
            &handshake(3, walk.contacts),
            Opening::Advertised,
            Some(WALK_CONTACT_BYTES),
        )?;
        walk.add(&contact);
        let visited;
        [phone, visited] = nodes;
        here = there;
        there = visited;
    }
    walk.converged = hold_everything([&here, &there], &world);
    walk.entries = u64::from(entries) * 2 * people as u64;
    facts.check_series(&walk);
    facts.walks.push(walk);
    Ok(())
}

/// Runs the `contacts` case: two nodes that differ in many authors sync a few kilobytes at a time.
///
/// # Errors
/// Fails if a step fails, or on interruption.
pub(super) fn contacts(options: &Options, facts: &mut Results, progress: &Progress) -> Result<()> {
    let difference = if options.quick { 100 } else { 1_000 };
    let world = World::new(4, 10 * difference, SHAPE)?;
    progress
        .say(&format!("{difference} differing authors in contacts of {SHORT_CONTACT_BYTES} bytes"));
    let mut pair = Pair::new(&world);
    let mut rng = SeededRng::new(5);
    pair.differ(Mix::Mixed, Placement::Scattered, difference, &mut rng)?;
    let mut walk = ContactSeries::new("contacts", SHORT_CONTACT_BYTES);
    let equal = |pair: &Pair<'_>| {
        let [first, second] = &pair.nodes;
        first.replica.digest() == second.replica.digest()
    };
    while !equal(&pair) && walk.fruitless_in_a_row < STALLED_CONTACTS_MAX {
        check_interrupted()?;
        let hash = handshake(5, walk.contacts);
        let budget = Some(SHORT_CONTACT_BYTES);
        walk.add(&meet(&mut pair.nodes, &hash, Opening::Advertised, budget)?);
    }
    walk.converged = equal(&pair);
    walk.difference = difference as u64;
    facts.check_series(&walk);
    facts.walks.push(walk);
    Ok(())
}

fn hold_everything(villages: [&Node; 2], world: &World) -> bool {
    let all = world.base.replica.digest();
    villages.iter().all(|village| village.replica.digest() == all)
}

fn is_over(walk: &ContactSeries, villages: [&Node; 2], world: &World) -> bool {
    walk.fruitless_in_a_row >= STALLED_CONTACTS_MAX || hold_everything(villages, world)
}

impl ContactSeries {
    fn add(&mut self, contact: &Contact) {
        self.contacts += 1;
        self.total_bytes += contact.cost.total();
        self.payload_bytes += contact.cost.missing();
        self.items += contact.new_items;
        let peak = contact.cost.meter.peak_bytes.into_iter().max().unwrap_or(0);
        self.peak_session_bytes = self.peak_session_bytes.max(peak);
        if contact.new_items == 0 {
            self.fruitless += 1;
            self.fruitless_in_a_row += 1;
        } else {
            self.fruitless_in_a_row = 0;
        }
    }
}
