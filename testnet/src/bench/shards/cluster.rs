//! The shards of one bank as gateway processes, each a peer and a member of every other.

use crate::bench::mesh::cpu_time;
use crate::town::expect::wait_until;
use crate::town::paths::Binaries;
use crate::town::process::Process;
use crate::town::responses::Account;
use anyhow::{Result, ensure};
use hundi_kit::files::{configure, configure_rails, write_stub_wallet};
use hundi_kit::{Node, init_banks, own_address};
use serde_json::Value;
use std::net::SocketAddr;
use std::time::Duration;
use tempfile::TempDir;

pub(super) struct Shard {
    pub(super) gateway: Process,
    pub(super) public: SocketAddr,
}

pub(super) struct Cluster {
    pub(super) shards: Vec<Shard>,
    _dir: TempDir,
}

impl Cluster {
    /// Starts the shards, and waits until they have reached each other.
    pub(super) fn start(count: usize) -> Result<Self> {
        let (dir, binary) = (tempfile::tempdir()?, Binaries::find()?.gateway);
        let node = |number| Node::new(&binary, dir.path().join(format!("shard-{number}")));
        let nodes = Vec::from_iter((1..=count).map(node));
        init_banks(&Vec::from_iter(nodes.iter().map(|node| (node, "Shard"))), &[])?;
        let page = write_stub_wallet(&dir.path().join("page"))?;
        let [mesh, public] = [(); 2].map(|()| Vec::from_iter((0..count).map(|_| own_address())));
        let mut shards = Vec::new();
        for (at, node) in nodes.iter().enumerate() {
            let members = (0..count).filter(|other| *other != at).map(|other| {
                format!(
                    "[[members]]\nbank = {}\nurl = \"http://{}\"\nshard = true\n\
                     currencies = [\"INR\"]\n",
                    other + 1,
                    public[other]
                )
            });
            configure_rails(&node.dir, &String::from_iter(members))?;
            configure(&node.dir, &page)?;
            let peers = Vec::from_iter(mesh[..at].iter().map(ToString::to_string)).join(",");
            let gateway = node.start(&[
                &format!("--listen={}", mesh[at]),
                &format!("--public={}", public[at]),
                &format!("--peers={}", if at == 0 { "none" } else { &peers }),
            ])?;
            shards.push(Shard { gateway, public: public[at] });
        }
        for Shard { gateway, .. } in &shards {
            let is_linked = |it: &Value| {
                it["members"].as_array().into_iter().flatten().all(|it| it["link"] == "up")
            };
            let (_, seen) = wait_until(|| Ok(gateway.client().get("/v1/members")?), is_linked)?;
            ensure!(is_linked(&seen), "the shards do not reach each other: {seen}");
        }
        Ok(Self { shards, _dir: dir })
    }

    /// Returns the CPU time that all gateways have used.
    pub(super) fn cpu_time(&self) -> Result<Duration> {
        self.shards.iter().map(|it| cpu_time(it.gateway.pid())).sum()
    }

    /// Returns what a customer can spend, which excludes pending money.
    pub(super) fn balance(&self, shard: usize, account: &str) -> Result<u64> {
        let staff = self.shards[shard].gateway.client();
        let held: Account = staff.get(&format!("/v1/accounts/{account}"))?;
        Ok(held.balance_minor + held.reserved_minor)
    }
}
