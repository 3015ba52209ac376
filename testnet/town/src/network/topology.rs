//! The nodes of a test network and the rules for which of them are linked. It is stored as
//! `network.json`, and starts no process.

use super::invalid;
use super::members::Clearing;
use anyhow::Result;
use hundi_api::cover::CoveredPayment;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// The most nodes in a network. A node's peer allowlist holds 256.
pub(super) const NODES_MAX: usize = 200;
/// The longest name, in bytes. A bank's name in the genesis file can be no longer.
const NAME_BYTES_MAX: usize = hundi_ledger::limits::NAME_BYTES_MAX;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Bank,
    #[default]
    Phone,
    Box,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) kind: Kind,
    /// The index of the node's bank. Banks come first, and their numbers are their indices plus 1.
    pub(super) bank: usize,
    /// The local network that the node is on.
    pub(super) village: Option<String>,
    /// Whether the node has an internet connection.
    pub(super) online: bool,
    pub(super) stopped: bool,
    /// Whether the phone is at its bank as a courier.
    #[serde(skip)]
    pub(super) travelling: bool,
    pub(super) clone_of: Option<String>,
    pub(super) opening_balance_minor: u64,
    pub(super) limit_minor: u64,
    /// The ceiling of the phone's shop cover.
    #[serde(default)]
    pub(super) cover_minor: u64,
    /// The advance that its bank offers and its owner has agreed to.
    #[serde(default)]
    pub(super) advance_minor: u64,
    /// Whether its bank has marked its account as a village agent.
    #[serde(default)]
    pub(super) is_agent: bool,
    /// How far the device's own clock is ahead of the network's.
    #[serde(default)]
    pub(super) skew_s: i64,
    pub(super) author: Option<String>,
    pub(super) account: Option<String>,
    /// The bearer token of the node's API.
    pub(super) token: String,
    pub(super) addresses: Option<Addresses>,
    /// The phone's payments as last read, for when it is stopped.
    pub(super) history: Vec<CoveredPayment>,
}

/// A node's listeners, which it keeps across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Addresses {
    pub(super) mesh: SocketAddr,
    pub(super) api: SocketAddr,
    /// The listener for web wallets, used by banks and boxes. A box derives its address from it.
    pub(super) public: SocketAddr,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Topology {
    pub(super) currency: String,
    pub(super) nodes: Vec<Node>,
    /// Pairs of nodes that are linked wherever they are.
    pub(super) links: Vec<[usize; 2]>,
    /// Groups of nodes and villages, by name. All other nodes form one more group.
    pub(super) partition: Vec<Vec<String>>,
    /// How far every clock is ahead of the system's.
    pub(super) clock_offset_s: u32,
    #[serde(default)]
    pub(super) clearing: Clearing,
    /// Whether the banks know the villages. They do not in networks that earlier releases created.
    #[serde(default)]
    pub(super) has_bank_villages: bool,
}

impl Topology {
    /// Returns the index of the node called `name`, ignoring case.
    pub(super) fn find(&self, name: &str) -> Result<usize> {
        let found = self.nodes.iter().position(|node| same_name(&node.name, name));
        found.ok_or_else(|| unknown("node", name, self.nodes.iter().map(|it| &*it.name)))
    }

    pub(super) fn find_phone(&self, name: &str) -> Result<usize> {
        let at = self.find(name)?;
        let is_phone = self.nodes[at].kind == Kind::Phone;
        if is_phone { Ok(at) } else { Err(invalid(format!("{name} is not a phone: name a phone"))) }
    }

    /// Returns the village called `name`, in its own spelling.
    pub(super) fn find_village(&self, name: &str) -> Result<&str> {
        let villages = self.villages();
        let found = villages.iter().find(|village| same_name(village, name)).copied();
        found.ok_or_else(|| unknown("village", name, villages.into_iter()))
    }

    /// Returns the indices of the named nodes, and of all nodes in the named villages.
    pub(super) fn select(&self, names: &[String]) -> Result<Vec<usize>> {
        if names.is_empty() {
            return Err(invalid("name at least one node or village"));
        }
        let names = names.iter().map(|name| self.spelling(name)).collect::<Result<Vec<_>>>()?;
        let is_named = |node: &Node| {
            names.contains(&node.name) || node.village.as_ref().is_some_and(|it| names.contains(it))
        };
        Ok((0..self.nodes.len()).filter(|at| is_named(&self.nodes[*at])).collect())
    }

    /// Returns the name of a node or village, in its own spelling.
    fn spelling(&self, name: &str) -> Result<String> {
        match self.find_village(name) {
            Ok(village) => Ok(village.to_owned()),
            Err(_) => Ok(self.nodes[self.find(name)?].name.clone()),
        }
    }

    /// Returns the indices of the banks.
    pub(super) fn banks(&self) -> std::ops::Range<usize> {
        0..self.nodes.partition_point(|node| node.kind == Kind::Bank)
    }

    /// Returns the indices of the phones.
    pub(super) fn phones(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|at| self.nodes[*at].kind == Kind::Phone).collect()
    }

    pub(super) fn villages(&self) -> Vec<&str> {
        let mut villages = Vec::new();
        for village in self.nodes.iter().filter_map(|node| node.village.as_deref()) {
            if !villages.contains(&village) {
                villages.push(village);
            }
        }
        villages
    }

    /// Checks that a new node can be called `name`, and that there is room for it.
    pub(super) fn check_new_node(&self, name: &str) -> Result<()> {
        check_name(name)?;
        if self.spelling(name).is_ok() {
            return Err(invalid(format!("the name {name:?} is in use: choose another")));
        }
        if self.nodes.len() >= NODES_MAX {
            return Err(invalid(format!("a network has at most {NODES_MAX} nodes: use `sim`")));
        }
        Ok(())
    }

    pub(super) fn set_partition(&mut self, groups: &[Vec<String>]) -> Result<()> {
        let mut partition: Vec<Vec<String>> = Vec::new();
        for group in groups {
            let names = group.iter().map(|it| self.spelling(it)).collect::<Result<Vec<_>>>()?;
            if let Some(name) = names.iter().find(|it| partition.concat().contains(it)) {
                return Err(invalid(format!("{name} is in two groups: name it once")));
            }
            partition.push(names);
        }
        if partition.concat().is_empty() {
            return Err(invalid("name at least one node or village to cut off"));
        }
        self.partition = partition;
        Ok(())
    }

    /// Returns a node's group in the partition. Its own name takes precedence over its village's.
    pub(super) fn group(&self, node: &Node) -> Option<usize> {
        let of = |name: &String| self.partition.iter().position(|group| group.contains(name));
        of(&node.name).or_else(|| of(node.village.as_ref()?))
    }

    /// Returns the indices of the nodes that the node `at` is linked to.
    pub(super) fn neighbours(&self, at: usize) -> Vec<usize> {
        (0..self.nodes.len()).filter(|other| self.are_linked(at, *other)).collect()
    }

    /// Returns the neighbours that the node `at` reaches by its mesh listener. A phone and its own
    /// bank use the phone's uplink instead.
    pub(super) fn mesh_neighbours(&self, at: usize) -> Vec<usize> {
        let is_customer = |phone: usize, bank| {
            self.nodes[phone].kind == Kind::Phone && self.nodes[phone].bank == bank
        };
        let mut neighbours = self.neighbours(at);
        neighbours.retain(|other| !is_customer(at, *other) && !is_customer(*other, at));
        neighbours
    }

    pub(super) fn are_linked(&self, first: usize, second: usize) -> bool {
        // Banks come first, so `a` is a bank if either is.
        let pair = [first.min(second), first.max(second)];
        let [a, b] = pair.map(|at| &self.nodes[at]);
        if first == second || a.stopped || b.stopped {
            return false;
        }
        if a.travelling || b.travelling {
            return a.kind == Kind::Bank && a.bank == b.bank;
        }
        let by_internet = a.kind == Kind::Bank && (b.kind == Kind::Bank || a.bank == b.bank);
        let is_listed = self.links.contains(&pair);
        self.group(a) == self.group(b)
            && match a.kind {
                Kind::Bank => (by_internet || is_listed) && a.online && b.online,
                _ => is_listed || a.village.is_some() && a.village == b.village,
            }
    }

    /// Returns whether a chain of links leads from the node `at` to its bank.
    pub(super) fn reaches_bank(&self, at: usize) -> bool {
        let (mut seen, mut next) = (vec![at], 0);
        while let Some(node) = seen.get(next) {
            let mut new = self.neighbours(*node);
            new.retain(|it| !seen.contains(it));
            seen.extend(new);
            next += 1;
        }
        seen.contains(&self.nodes[at].bank)
    }
}

pub(super) fn same_name(one: &str, other: &str) -> bool {
    one.trim().to_lowercase() == other.trim().to_lowercase()
}

/// Checks the form of a name. Commas separate names on the command line.
pub(super) fn check_name(name: &str) -> Result<()> {
    let is_plain = !name.contains(|it: char| it == ',' || it.is_control());
    if is_plain && !name.trim().is_empty() && name.len() <= NAME_BYTES_MAX {
        return Ok(());
    }
    Err(invalid(format!("a name needs 1 to {NAME_BYTES_MAX} bytes, and no comma or line break")))
}

pub(super) fn unknown<'a>(
    what: &str,
    name: &str,
    known: impl Iterator<Item = &'a str>,
) -> anyhow::Error {
    const SHOWN: usize = 12;
    let known = Vec::from_iter(known);
    let more = if known.len() > SHOWN { ", …" } else { "" };
    match known[..known.len().min(SHOWN)].join(", ") {
        known if known.is_empty() => invalid(format!("there is no {what} yet")),
        known => invalid(format!("there is no {what} {name:?}: choose from {known}{more}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::scenario::{self, Shape};

    /// Returns two banks, asha and meena in village-1 at bank-1, and ravi in village-2 at bank-2.
    fn network() -> Topology {
        scenario::generate(&Shape { banks: 2, phones: 3, villages: 2, boxes: 0 }).unwrap()
    }

    fn neighbours(network: &Topology, name: &str) -> String {
        let all = network.neighbours(network.find(name).unwrap());
        Vec::from_iter(all.iter().map(|at| &*network.nodes[*at].name)).join(" ")
    }

    #[test]
    fn offline_phone_keeps_its_village_and_reaches_bank_through_it() {
        let mut network = network();
        assert_eq!(neighbours(&network, "ASHA"), "bank-1 meena");
        assert_eq!(neighbours(&network, "bank-2"), "bank-1 ravi");
        network.nodes[2].online = false;
        assert_eq!(neighbours(&network, "asha"), "meena");
        assert!(network.reaches_bank(2));
        network.nodes[4].stopped = true;
        assert!(!network.reaches_bank(2));
    }

    #[test]
    fn partition_prefers_node_to_village_and_courier_crosses_it() {
        let mut network = network();
        network.set_partition(&[vec!["Village-1".into()]]).unwrap();
        assert_eq!(neighbours(&network, "asha"), "meena");
        network.nodes[2].travelling = true;
        assert_eq!(neighbours(&network, "asha"), "bank-1");
        network.nodes[2].travelling = false;
        network.set_partition(&[vec!["village-1".into()], vec!["asha".into()]]).unwrap();
        assert_eq!(neighbours(&network, "asha"), "");
    }

    #[test]
    fn invalid_partition_changes_nothing() {
        let mut network = network();
        let (asha, nobody) = (vec!["asha".to_owned()], vec!["nobody".to_owned()]);
        for groups in [vec![], vec![vec![]], vec![asha.clone(), asha.clone()], vec![asha, nobody]] {
            assert!(network.set_partition(&groups).is_err(), "{groups:?}");
            assert!(network.partition.is_empty());
        }
    }
}
