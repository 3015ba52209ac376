//! Static network topologies for experiments without movement. Each graph is connected, with at
//! most six neighbours per node.

use super::random::{Purpose, derive_rng};
use clap::ValueEnum;
use hundi_seeded::SeededRng;
use serde::Serialize;
use std::collections::{BTreeSet, VecDeque};

/// Maximum number of neighbours per node.
const DEGREE_MAX: usize = 6;
/// Minimum number of neighbours per node in a random graph.
const DEGREE_MIN: usize = 3;
/// Links per hundred nodes in a sparse graph: two thirds of what `DEGREE_MAX` allows.
const LINKS_PERCENT: usize = 200;
/// Random attempts per node to add links before giving up.
const DRAWS_MAX: usize = 64;

/// The topology of a static network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// Three to six random neighbours per node, giving short, redundant paths.
    Random,
    /// A random tree with extra random links. A tenth of the nodes have only one neighbour.
    Sparse,
    /// A square grid with four neighbours per node, giving long paths.
    Grid,
}

/// An undirected graph of the nodes in radio range of each other.
pub(super) struct Graph {
    neighbours: Vec<BTreeSet<u32>>,
}

impl Graph {
    pub(super) fn new(seed: u64, shape: Shape, nodes: u32) -> Self {
        let mut graph = Self { neighbours: vec![BTreeSet::new(); nodes as usize] };
        match shape {
            Shape::Random => {
                let mut rng = derive_rng(seed, Purpose::Graph);
                graph.build_sparse(&mut rng);
                graph.raise_to_minimum_degree(&mut rng);
            }
            Shape::Sparse => graph.build_sparse(&mut derive_rng(seed, Purpose::Graph)),
            Shape::Grid => graph.build_grid(nodes),
        }
        graph
    }

    fn build_sparse(&mut self, rng: &mut SeededRng) {
        let nodes = self.neighbours.len();
        let mut links = 0;
        for node in 1..nodes {
            // Terminates because a tree's mean degree is below two, so some earlier node has a free
            // slot.
            while !self.link(node, rng.below(node as u64) as usize) {}
            links += 1;
        }
        let mut draws = 0;
        while links < nodes * LINKS_PERCENT / 100 && draws < DRAWS_MAX * nodes {
            let one = rng.below(nodes as u64) as usize;
            links += usize::from(self.link(one, rng.below(nodes as u64) as usize));
            draws += 1;
        }
    }

    /// Adds random links to raise every node to `DEGREE_MIN` neighbours, where possible.
    fn raise_to_minimum_degree(&mut self, rng: &mut SeededRng) {
        let nodes = self.neighbours.len();
        for node in 0..nodes {
            for _ in 0..DRAWS_MAX {
                if self.neighbours[node].len() < DEGREE_MIN {
                    self.link(node, rng.below(nodes as u64) as usize);
                }
            }
        }
    }

    fn build_grid(&mut self, nodes: u32) {
        let width = nodes.isqrt().max(1);
        for node in 0..nodes {
            let east = (node + 1) % width != 0 && node + 1 < nodes;
            if east {
                self.link(node as usize, node as usize + 1);
            }
            if node + width < nodes {
                self.link(node as usize, (node + width) as usize);
            }
        }
    }

    /// Links two nodes. Returns `false` if they are the same, already linked, or one is at
    /// `DEGREE_MAX`.
    fn link(&mut self, one: usize, other: usize) -> bool {
        let room = |node: usize| self.neighbours[node].len() < DEGREE_MAX;
        if one == other || !room(one) || !room(other) {
            return false;
        }
        self.neighbours[other].insert(one as u32);
        self.neighbours[one].insert(other as u32)
    }

    /// Iterates over the links, yielding each once.
    pub(super) fn links(&self) -> impl Iterator<Item = [u32; 2]> + '_ {
        let of = |(node, around): (u32, &BTreeSet<u32>)| -> Vec<[u32; 2]> {
            around.range(node..).map(|other| [node, *other]).collect()
        };
        (0..).zip(&self.neighbours).flat_map(of)
    }

    pub(super) fn neighbours_of(&self, node: u32) -> Vec<u32> {
        self.neighbours[node as usize].iter().copied().collect()
    }

    /// Returns the node farthest from `from`, and its distance in hops.
    pub(super) fn farthest(&self, from: u32) -> (u32, u32) {
        let mut seen = BTreeSet::from([from]);
        let mut queue = VecDeque::from([(from, 0)]);
        let mut last = (from, 0);
        while let Some((node, links)) = queue.pop_front() {
            last = (node, links);
            let fresh: Vec<u32> =
                self.neighbours_of(node).into_iter().filter(|next| seen.insert(*next)).collect();
            queue.extend(fresh.into_iter().map(|next| (next, links + 1)));
        }
        last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn graphs_are_connected_with_bounded_degree() {
        for (seed, shape, nodes) in [
            (1, Shape::Random, 200),
            (2, Shape::Random, 3),
            (3, Shape::Grid, 200),
            (4, Shape::Grid, 7),
        ] {
            let graph = Graph::new(seed, shape, nodes);
            let mut reached = BTreeSet::from([0]);
            let mut queue = vec![0];
            while let Some(node) = queue.pop() {
                queue.extend(
                    graph.neighbours_of(node).into_iter().filter(|next| reached.insert(*next)),
                );
            }
            assert_eq!(reached.len(), nodes as usize, "{shape:?}");
            let degrees = (0..nodes).map(|node| graph.neighbours_of(node).len());
            assert!(degrees.max() <= Some(DEGREE_MAX));
            assert_eq!(
                graph.links().count() * 2,
                (0..nodes).map(|it| graph.neighbours_of(it).len()).sum::<usize>()
            );
        }
        assert_eq!(Graph::new(1, Shape::Grid, 9).farthest(0), (8, 4));
    }
}
