//! How a network's banks clear with each other: their rails files, and the exchanges that spare a
//! test the wait for the gateways' own timers.

use super::in_parallel;
use super::nodes::Network;
use super::payments::Payment;
use super::relay::Link;
use anyhow::Result;
use clap::ValueEnum;
use hundi_node::home::replace_private;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The default cap, in major units: the opening balances of ten customers.
const CAP: u32 = 50_000;

/// How banks clear. Networks that were stored without a mode clear by file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(super) enum Mode {
    /// Automatically, with a cap and a settlement window at midnight UTC.
    Members,
    /// Automatically, as shards of one bank: without a cap or transfers.
    Shards,
    /// By hand, with `hundi-gateway clearing`.
    #[default]
    File,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Clearing {
    pub(super) mode: Mode,
    /// The most that each bank advances on behalf of each other, in major units.
    pub(super) cap: Option<u32>,
}

impl Clearing {
    /// Applies the options that were given. A cap alone makes the banks members.
    pub(super) fn with(self, mode: Option<Mode>, cap: Option<u32>) -> Result<Self, &'static str> {
        match mode.or(cap.map(|_| Mode::Members)).unwrap_or(self.mode) {
            Mode::Members => Ok(Self { mode: Mode::Members, cap: cap.or(self.cap) }),
            _ if cap.is_some() => Err("only members have a cap: remove it, or clear as members"),
            mode => Ok(Self { mode, cap: None }),
        }
    }
}

/// A counterparty, as a gateway lists it.
#[derive(Debug, Deserialize)]
pub(super) struct Member {
    pub(super) bank: usize,
    pub(super) link: String,
    pub(super) error: Option<String>,
    pub(super) unacknowledged: u64,
    positions: Vec<Position>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(super) struct Position {
    pub(super) due_to_minor: i64,
    pub(super) due_from_minor: i64,
    pub(super) uncleared_minor: i64,
}

impl Member {
    /// Returns the position in the network's only currency.
    pub(super) fn position(&self) -> Position {
        self.positions.first().copied().unwrap_or_default()
    }
}

pub(super) fn list(network: &Network, bank: usize) -> Result<Vec<Member>> {
    let mut listed: Value = network.client(bank)?.get("/v1/members")?;
    Ok(serde_json::from_value(listed["members"].take())?)
}

/// Returns the banks that clear automatically. One that the user gave a rails file keeps that.
pub(super) fn banks(network: &Network) -> Vec<usize> {
    let has_own_rails = |at: &usize| {
        let settings = std::fs::read_to_string(network.node_dir(*at).join("gateway.toml"));
        settings.is_ok_and(|it| it.lines().any(|line| line.trim().starts_with("rails_file")))
    };
    let banks = Vec::from_iter(network.topology.banks().filter(|at| !has_own_rails(at)));
    if network.topology.clearing.mode == Mode::File || banks.len() < 2 { Vec::new() } else { banks }
}

/// Returns the links between members that are up, in both directions.
pub(super) fn links(network: &Network) -> Vec<Link> {
    let banks = banks(network);
    let all = banks.iter().flat_map(|from| banks.iter().map(|to| [*from, *to]));
    all.filter(|[from, to]| network.topology.are_linked(*from, *to)).collect()
}

/// Writes the rails file of a member, and returns its path. The relay's port differs in each run.
pub(super) fn write_rails(network: &Network, bank: usize) -> Result<Option<PathBuf>> {
    let (banks, currency) = (banks(network), &network.topology.currency);
    if !banks.contains(&bank) {
        return Ok(None);
    }
    let terms = match network.topology.clearing {
        Clearing { mode: Mode::Shards, .. } => "shard = true".to_owned(),
        Clearing { cap, .. } => format!("cap = {{ {currency} = {} }}", cap.unwrap_or(CAP)),
    };
    let text = String::from_iter(banks.into_iter().filter(|it| *it != bank).map(|other| {
        format!(
            "[[members]]\nbank = {}\nurl = \"{}\"\ncurrencies = [\"{currency}\"]\n\
             windows = [\"00:00\"]\n{terms}\n\n",
            other + 1,
            network.relay.url([bank, other])
        )
    }));
    let path = network.node_dir(bank).with_extension("rails.toml");
    replace_private(&path, text.as_bytes())?;
    Ok(Some(path))
}

/// Exchanges on each link now, and returns how the callers then see their counterparties.
/// A bank that cannot exchange, as when it is halted, is left out.
pub(super) fn exchange(network: &Network, links: &[Link]) -> Result<Vec<Member>> {
    let mut members = Vec::new();
    // The two directions of a pair take turns, and the first goes again to fetch the answer.
    for is_upwards in [true, false, true] {
        let seen = in_parallel(network.topology.banks(), |bank| {
            let own = links.iter().filter(|[from, to]| *from == bank && (from < to) == is_upwards);
            Ok(Vec::from_iter(own.filter_map(|[_, to]| {
                let path = format!("/v1/members/{}/exchange", to + 1);
                network.client(bank).ok()?.post::<Member>(&path, &json!({})).ok()
            })))
        })?;
        members.extend(seen.into_iter().flatten());
    }
    Ok(members)
}

/// Prompts linked banks to clear the payments between them. Returns whether nothing is left.
pub(super) fn clear(network: &Network, payments: &[Payment]) -> Result<bool> {
    let topology = &network.topology;
    let bank = |name: &str| Some(topology.nodes[topology.find(name).ok()?].bank);
    let used = payments.iter().filter_map(|it| Some([bank(&it.from)?, bank(&it.to)?]));
    let (used, mut links) = (BTreeSet::from_iter(used), links(network));
    links.retain(|link| used.contains(link));
    let is_cleared = |it: &Member| it.unacknowledged == 0 && it.position().uncleared_minor == 0;
    Ok(exchange(network, &links)?.iter().all(is_cleared))
}
