//! Registers a network's villages and their boxes with the banks, as staff would.

use super::nodes::Network;
use super::topology::{Kind, Topology};
use anyhow::Result;
use hundi_node::village::VillageName;
use serde_json::{Value, json};

/// Returns the name under which the banks know the village of the node `at`.
pub(super) fn name(topology: &Topology, at: usize) -> Option<VillageName> {
    let name = topology.nodes[at].village.as_ref().filter(|_| topology.has_bank_villages)?;
    // A bank needs a letter or digit in the name, which a scenario does not.
    name.parse().or_else(|_| blake3::hash(name.as_bytes()).to_hex()[..8].parse()).ok()
}

/// Puts `account` into the village of the phone `at`, with that village's first running box.
pub(super) fn register(network: &Network, at: usize, account: &str) -> Result<()> {
    let nodes = &network.topology.nodes;
    let is_its_box =
        |it: &usize| nodes[*it].kind == Kind::Box && nodes[*it].village == nodes[at].village;
    let village_box = (0..nodes.len()).filter(is_its_box).find_map(|it| network.client(it).ok());
    let status = village_box.map(|it| it.get::<Value>("/v1/status")).transpose()?;
    let settings = json!({
        "village": name(&network.topology, at).map(|it| it.to_string()),
        "box": status.unwrap_or_default()["box"]["names"][0],
    });
    let path = format!("/v1/accounts/{account}/village");
    network.client(nodes[at].bank)?.post::<Value>(&path, &settings)?;
    Ok(())
}
