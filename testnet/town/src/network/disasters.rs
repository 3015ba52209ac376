//! Lost phones, and banks that lose their data.

use super::action::{PATIENCE, Shared};
use super::nodes::{Network, remove_dir};
use super::topology::Node;
use super::{conflict, setup};
use crate::town::expect::wait_until;
use anyhow::{Result, ensure};
use hundi_api::mail::MailStatus;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::Instant;

/// The files of a bank that its operator keeps elsewhere.
const KEPT: [&str; 4] = ["genesis", "certificates", "gateway.toml", "keys"];

impl Shared {
    /// Stops a phone, and enrols another for its account. That one reports the loss by mail: at once
    /// if it is online, and otherwise with the next courier.
    pub(super) fn lose(&self, phone: &str, name: Option<String>) -> Result<()> {
        let (at, lost) = self.change(|network| {
            let at = network.topology.find_phone(phone)?;
            let lost = network.topology.nodes[at].clone();
            let name = name.unwrap_or_else(|| format!("{}-new", lost.name));
            network.topology.check_new_node(&name)?;
            let Node { bank, village, online, limit_minor, cover_minor, account, .. } = lost;
            let new = Node { name, bank, village, online, account, ..Node::default() };
            let Node { advance_minor, is_agent, .. } = lost;
            let new = Node { limit_minor, cover_minor, advance_minor, is_agent, ..new };
            setup::add_phone(network, new)?;
            network.topology.nodes[at].stopped = true;
            Ok((network.topology.nodes.len() - 1, lost.author))
        })?;
        self.lock().client(at)?.post::<Value>("/v1/mail/reports", &json!({ "lost": lost }))?;
        let (started, is_online) = (Instant::now(), self.lock().topology.reaches_bank(at));
        let mail = || Ok(self.lock().client(at)?.get::<MailStatus>("/v1/mail")?.requests_waiting);
        wait_until(mail, |it| *it == 0 || !is_online || started.elapsed() > PATIENCE).map(drop)
    }
}

/// Returns the path of a file on the second disk of the bank in `dir`.
pub(super) fn second_disk(dir: &Path, name: &str) -> String {
    dir.with_extension("disk").join(name).to_string_lossy().into_owned()
}

/// Returns the operations file that a bank's settings name.
fn operations_file(dir: &Path) -> Result<Option<String>> {
    let settings: toml::Table = fs::read_to_string(dir.join("gateway.toml"))?.parse()?;
    Ok(settings.get("operations_file").and_then(|it| it.as_str()).map(str::to_owned))
}

/// Backs a bank up to its second disk. A bank without an operations file first gets one, because a
/// rebuild needs it.
pub(super) fn back_up(network: &mut Network, bank: usize) -> Result<()> {
    let dir = network.node_dir(bank);
    fs::create_dir_all(second_disk(&dir, ""))?;
    if operations_file(&dir)?.is_none() {
        let file = Value::from(second_disk(&dir, "operations"));
        hundi_kit::files::configure(&dir, &format!("operations_file = {file}"))?;
        network.shut_down([bank])?;
        network.apply()?;
    }
    let [fresh, backup] = ["backup.new", "backup"].map(|it| second_disk(&dir, it));
    command(network, bank, &["backup", &fresh])?;
    Ok(fs::rename(fresh, backup)?)
}

/// Rebuilds a bank from its backup and its operations file. The next [`Network::apply`] starts it.
pub(super) fn rebuild(network: &mut Network, bank: usize) -> Result<()> {
    let dir = network.node_dir(bank);
    let [mirror, backup] = ["mirror", "backup"].map(|it| second_disk(&dir, it));
    let Some(operations) = operations_file(&dir)?.filter(|_| Path::new(&backup).exists()) else {
        return Err(conflict("this bank has no backup: run `backup` first"));
    };
    // A kill could lose the last second of the operations file.
    network.shut_down([bank])?;
    lose_directory(network, bank)?;
    remove_dir(Path::new(&mirror))?;
    fs::create_dir(&mirror)?;
    command(network, bank, &["rebuild", "--from-backup", &backup])?;
    // The exit status is 1 while windows wait for payments that phones have yet to resubmit.
    let args = ["--json", "rebuild", "--operations", &operations];
    let output = network.command(bank).args(args).output()?;
    let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    ensure!(report["stopped"] == false, "bank {} is not rebuilt: {output:?}", bank + 1);
    Ok(())
}

/// Deletes a bank's journal, customer database and mesh store.
pub(super) fn lose_directory(network: &mut Network, bank: usize) -> Result<()> {
    let dir = network.node_dir(bank);
    for entry in fs::read_dir(&dir)? {
        match entry?.path() {
            path if KEPT.iter().any(|name| path.ends_with(name)) => {}
            path if path.is_dir() => remove_dir(&path)?,
            path => fs::remove_file(path)?,
        }
    }
    network.topology.nodes[bank].token = hundi_node::home::Home::open(&dir)?.pin_api_token()?;
    Ok(())
}

/// Runs a gateway command for a bank.
pub(super) fn command(network: &Network, bank: usize, args: &[&str]) -> Result<()> {
    let output = network.command(bank).args(args).output()?;
    let [out, error] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    ensure!(output.status.success(), "{args:?} failed at bank {}: {out}{error}", bank + 1);
    Ok(())
}
