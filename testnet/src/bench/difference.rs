//! Makes two nodes diverge from a shared data set, by giving each node items that the other lacks.
//! As on a real phone, each difference builds on the state left by the previous sync. The nodes are
//! reset only after several syncs.

use super::world::{Node, Piece, World, Writer};
use anyhow::{Result, bail};
use hundi_ledger::replica::Status;
use hundi_ledger::trust::VerifiedItem;
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};

/// The kinds of difference between two nodes' copies of an author's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mix {
    /// Half of the differing authors have one extra entry on each node, a quarter are absent from
    /// one node, and a quarter have five extra entries on one node.
    Mixed,
    /// One node lacks one entry of each differing author.
    One,
    /// One node lacks three entries of each differing author.
    Three,
}

impl Mix {
    /// Returns the label used in report tables.
    pub fn name(self) -> &'static str {
        match self {
            Mix::Mixed => "mixed",
            Mix::One => "one",
            Mix::Three => "three",
        }
    }

    /// Returns how the log of the `at`-th differing author differs between the two nodes.
    pub(super) fn kind(self, at: usize) -> Kind {
        match (self, at % 4) {
            (Mix::One, _) => Kind::More(1),
            (Mix::Three, _) => Kind::More(3),
            (Mix::Mixed, 0 | 2) => Kind::Both,
            (Mix::Mixed, 1) => Kind::Absent,
            (Mix::Mixed, _) => Kind::More(5),
        }
    }
}

/// The way in which one author's log differs between the two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Both,
    Absent,
    More(u32),
}

/// Strategy for choosing the authors whose logs differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Placement {
    /// Random authors. The extra entries are about as old as the author's other entries.
    Scattered,
    /// The most recently active authors. The extra entries are newer than all others.
    Recent,
}

impl Placement {
    /// Returns the label used in report tables.
    pub fn name(self) -> &'static str {
        match self {
            Placement::Scattered => "scattered",
            Placement::Recent => "recent",
        }
    }
}

/// The items that only one of two nodes holds.
#[derive(Debug, Default)]
pub struct Difference {
    /// Each node's exclusive items, in a valid order for applying them.
    pub only: [Vec<Piece>; 2],
}

impl Difference {
    /// Returns the encoded size of each node's exclusive items, in bytes.
    pub fn bytes(&self) -> [u64; 2] {
        [0, 1].map(|side| self.only[side].iter().map(|piece| piece.bytes.len() as u64).sum())
    }
}

/// Two nodes that start from the same generated data set.
#[derive(Debug)]
pub struct Pair<'world> {
    world: &'world World,
    /// The two nodes: the initiator of each sync session, then the responder.
    pub nodes: [Node; 2],
    /// The latest entry of each log that has grown since the start, by author index.
    grown: BTreeMap<usize, Writer>,
    added: u64,
    newest: u32,
}

impl<'world> Pair<'world> {
    /// Creates two nodes that each hold the whole data set.
    pub fn new(world: &'world World) -> Self {
        Self::of(world, world.base.clone())
    }

    /// Creates a pair from `base` and one clone of it, which saves a copy compared with
    /// [`Pair::new`].
    pub fn of(world: &'world World, base: Node) -> Self {
        let nodes = [base.clone(), base];
        let newest = world.newest();
        Self { world, nodes, grown: BTreeMap::new(), added: 0, newest }
    }

    /// Adds log entries so that the logs of `authors` authors differ between the two nodes.
    ///
    /// # Errors
    /// Fails if a node does not store a generated item.
    pub fn differ(
        &mut self,
        mix: Mix,
        placement: Placement,
        authors: usize,
        rng: &mut SeededRng,
    ) -> Result<Difference> {
        let mut difference = Difference::default();
        let chosen = self.choose(placement, authors, rng);
        for (at, number) in chosen.into_iter().enumerate() {
            let side = at / 4 % 2;
            match mix.kind(at) {
                Kind::Absent => self.add_author(placement, side, rng, &mut difference)?,
                Kind::Both => {
                    self.append(placement, number, side, &mut difference)?;
                    self.append(placement, number, 1 - side, &mut difference)?;
                }
                Kind::More(entries) => {
                    // If all differences are of one kind, alternate which node gets the extra
                    // entries.
                    let side = if mix == Mix::Mixed { side } else { at % 2 };
                    for _ in 0..entries {
                        self.append(placement, number, side, &mut difference)?;
                    }
                }
            }
        }
        Ok(difference)
    }

    fn choose(&self, placement: Placement, authors: usize, rng: &mut SeededRng) -> Vec<usize> {
        let by_time = &self.world.by_time;
        let authors = authors.min(by_time.len());
        match placement {
            Placement::Recent => by_time[by_time.len() - authors..].to_vec(),
            Placement::Scattered => {
                let mut chosen = BTreeSet::new();
                let mut ordered = Vec::with_capacity(authors);
                while ordered.len() < authors {
                    let number = rng.index(by_time.len());
                    if chosen.insert(number) {
                        ordered.push(number);
                    }
                }
                ordered
            }
        }
    }

    fn add_author(
        &mut self,
        placement: Placement,
        side: usize,
        rng: &mut SeededRng,
        difference: &mut Difference,
    ) -> Result<()> {
        let number = self.world.writers.len() as u64 + self.added;
        self.added += 1;
        let time = match placement {
            Placement::Recent => self.newest + 1,
            Placement::Scattered => self.world.writers[rng.index(self.world.writers.len())].time,
        };
        let (writer, items) = self.world.signer.enrol(number, time)?;
        self.newest = self.newest.max(writer.time);
        for item in items {
            self.add_item(side, item, difference)?;
        }
        Ok(())
    }

    fn append(
        &mut self,
        placement: Placement,
        number: usize,
        side: usize,
        difference: &mut Difference,
    ) -> Result<()> {
        let mut writer = self.grown.get(&number).unwrap_or(&self.world.writers[number]).clone();
        let time = match placement {
            Placement::Recent => self.newest + 1,
            Placement::Scattered => writer.time + 60,
        };
        self.newest = self.newest.max(time);
        let item = self.world.signer.pay(&mut writer, time)?;
        self.grown.insert(number, writer);
        self.add_item(side, item, difference)
    }

    fn add_item(
        &mut self,
        side: usize,
        (piece, _): (Piece, VerifiedItem),
        difference: &mut Difference,
    ) -> Result<()> {
        let status = self.nodes[side].take(&piece.bytes)?;
        if status != Status::Stored {
            bail!("an item of a difference is not taken: {status:?}");
        }
        difference.only[side].push(piece);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::world::Shape;

    #[test]
    fn fixture_adds_expected_number_of_unique_items_to_each_node() {
        let world = World::new(1, 40, Shape { enrolled: true, entries: 2 }).unwrap();
        let mut rng = SeededRng::new(1);
        for placement in [Placement::Scattered, Placement::Recent] {
            let mut pair = Pair::new(&world);
            let difference = pair.differ(Mix::Mixed, placement, 16, &mut rng).unwrap();
            // Of the 16 differing authors, 8 have one extra entry on each node, 4 are absent from
            // one node (4 items each), and 4 have five extra entries on one node. The two nodes get
            // equal shares.
            assert_eq!(difference.only.each_ref().map(Vec::len), [8 + 2 * 4 + 2 * 5; 2]);
            let [a, b] = &pair.nodes;
            assert_ne!(a.replica.digest(), b.replica.digest());
            let newest = world.newest();
            let later = difference.only.iter().flatten().filter(|piece| piece.time > newest);
            let all = difference.only.iter().flatten().count();
            assert!(placement != Placement::Recent || later.count() == all);
        }
    }
}
