//! The status of a test network, which is also the line that `up --json` prints.

use super::in_parallel;
use super::nodes::Network;
use super::topology::Kind;
use crate::town::responses::{Account, Balance, Status};
use anyhow::Result;
use hundi_node::daemon::Clock;
use hundi_node::money;
use serde_json::{Value, json};

pub(super) fn of(network: &Network) -> Result<Value> {
    let topology = &network.topology;
    let (all, name) = (0..topology.nodes.len(), |at: usize| &topology.nodes[at].name);

    let caught = in_parallel(topology.banks(), |bank| double_spenders(network, bank))?.concat();
    let nodes = in_parallel(all.clone(), |at| node(network, at, &caught))?;
    let of_kind = |kind| {
        Vec::from_iter(
            all.clone().filter(|at| topology.nodes[*at].kind == kind).map(|at| &nodes[at]),
        )
    };
    let links = all.clone().flat_map(|at| {
        topology
            .neighbours(at)
            .into_iter()
            .filter(move |it| *it > at)
            .map(move |it| [at, it].map(name))
    });
    let groups = (0..topology.partition.len()).map(|group| {
        let members = topology.nodes.iter().filter(|it| topology.group(it) == Some(group));
        Vec::from_iter(members.map(|it| &it.name))
    });
    Ok(json!({
        "dir": network.settings.dir.to_string_lossy(),
        "genesis": network.genesis_path().to_string_lossy(),
        "time": Clock::system_ms() / 1_000 + u64::from(topology.clock_offset_s),
        "clock_offset_s": topology.clock_offset_s,
        "currency": topology.currency,
        "decimals": money::decimals(money::parse_currency(&topology.currency)?),
        "clearing": topology.clearing.mode,
        "banks": of_kind(Kind::Bank),
        "phones": of_kind(Kind::Phone),
        "boxes": of_kind(Kind::Box),
        "villages": topology.villages(),
        "links": Vec::from_iter(links),
        "partition": Vec::from_iter(groups),
        "snapshots": network.snapshots(),
    }))
}

/// Returns the authors against which a bank has opened a case.
fn double_spenders(network: &Network, bank: usize) -> Result<Vec<Value>> {
    let Ok(bank) = network.client(bank) else { return Ok(Vec::new()) };
    let cases: Value = bank.get("/v1/cases")?;
    Ok(cases["cases"].as_array().into_iter().flatten().map(|it| it["author"].clone()).collect())
}

/// Describes a node. Figures are null if the process that knows them is stopped.
fn node(network: &Network, at: usize, caught: &[Value]) -> Result<Value> {
    let (node, client) = (&network.topology.nodes[at], network.client(at).ok());
    let api = format!("http://{}", network.addresses(at)?.api);
    let mut fields = json!({
        "name": node.name,
        "url": api,
        "token": node.token,
        "dir": network.node_dir(at).to_string_lossy(),
        "pid": network.pid(at),
        "running": client.is_some(),
        "online": node.online,
    });
    if node.kind == Kind::Bank {
        fields["number"] = json!(at + 1);
        fields["public_url"] = json!(network.public_url(at)?);
        return Ok(fields);
    }
    fields["author"] = json!(node.author);
    fields["bank"] = json!(network.topology.nodes[node.bank].name);
    fields["village"] = json!(node.village);
    fields["skew_s"] = json!(node.skew_s);
    let Some(account) = &node.account else {
        let status = client.map(|it| it.get::<Status>("/v1/status")).transpose()?;
        fields["carrying"] = json!(status.map(|it| it.entries));
        return Ok(fields);
    };
    let (bank, path) = (network.client(node.bank).ok(), format!("/v1/accounts/{account}"));
    let held = bank.map(|it| it.get::<Account>(&path)).transpose()?;
    let offline = client.map(|it| it.get::<Balance>("/v1/balance")).transpose()?;
    fields["account"] = json!(account);
    fields["balance_minor"] = json!(held.as_ref().map(|it| it.balance_minor + it.reserved_minor));
    fields["pending_minor"] = json!(held.map(|it| it.pending_minor));
    fields["can_pay_minor"] =
        json!(offline.map(|it| it.can_pay_now_minor.max(it.can_pay_in_parts_minor)));
    fields["proxy"] = json!(network.uplinks.address(at));
    fields["clone_of"] = json!(node.clone_of);
    fields["travelling"] = json!(node.travelling);
    fields["caught"] = json!(caught.contains(&fields["author"]));
    Ok(fields)
}
