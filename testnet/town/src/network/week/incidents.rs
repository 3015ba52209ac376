//! The week's incidents. Each strikes a pair of banks at a bad moment: one owes the other, and has
//! sent it an online payment that was credited, but whose reply was lost.

use super::Week;
use super::customers::{Parties, Way};
use crate::network::action::Action;
use crate::network::nodes::{Network, remove_dir};
use crate::network::relay::Fate;
use crate::network::{in_parallel, members};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// The files of a bank that its operator keeps elsewhere.
const KEPT: [&str; 4] = ["genesis", "certificates", "gateway.toml", "keys"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Debtor,
    Creditor,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Incident {
    Kill(Side),
    /// The bank loses its directory and mirror, and has a backup and the operations file.
    Rebuild(Side),
    /// The bank is killed and loses its directory, and has the mirror.
    Restore(Side),
    /// The debtor and its customers are cut off overnight, and miss a window.
    Partition,
}

/// One incident a day. `rebuild` dates its events by the system clock, and a gateway distrusts a
/// clock that is three days ahead of its last event, so the rebuilds come early.
pub(super) const INCIDENTS: [Incident; 7] = [
    Incident::Kill(Side::Debtor),
    Incident::Rebuild(Side::Debtor),
    Incident::Rebuild(Side::Creditor),
    Incident::Partition,
    Incident::Restore(Side::Debtor),
    Incident::Restore(Side::Creditor),
    Incident::Kill(Side::Creditor),
];

impl Incident {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Kill(Side::Debtor) => "debtor_killed",
            Self::Kill(Side::Creditor) => "creditor_killed",
            Self::Rebuild(Side::Debtor) => "debtor_rebuilt_from_backup",
            Self::Rebuild(Side::Creditor) => "creditor_rebuilt_from_backup",
            Self::Restore(Side::Debtor) => "debtor_restored_from_mirror",
            Self::Restore(Side::Creditor) => "creditor_restored_from_mirror",
            Self::Partition => "debtor_cut_off_overnight",
        }
    }
}

/// Returns the path of a file on the second disk of the bank in `dir`.
fn second_disk(dir: &Path, name: &str) -> String {
    dir.with_extension("disk").join(name).to_string_lossy().into_owned()
}

/// Gives the new bank in `dir` a mirror and an operations file.
pub(in crate::network) fn protect(dir: &Path) -> Result<()> {
    fs::create_dir_all(second_disk(dir, "mirror"))?;
    // A JSON string is also a TOML string.
    let [mirror, operations] =
        ["mirror/mirror.sqlite", "operations"].map(|it| Value::from(second_disk(dir, it)));
    hundi_kit::files::configure(dir, &format!("mirror = {mirror}\noperations_file = {operations}"))
}

pub(super) fn back_up(network: &Network) -> Result<()> {
    let backups = in_parallel(network.topology.banks(), |bank| {
        command(network, bank, &["backup", &second_disk(&network.node_dir(bank), "backup")])
    });
    backups.map(drop)
}

impl Week {
    pub(super) fn suffer(&mut self, incident: Incident, way: Way) -> Result<()> {
        let parties = self.draw_parties();
        self.leave_in_doubt(&parties, way)?;
        let bank = |side: Side| parties[side as usize].bank;
        match incident {
            Incident::Kill(side) => self.interrupt(&parties, bank(side), Network::kill)?,
            Incident::Rebuild(side) => self.interrupt(&parties, bank(side), rebuild)?,
            Incident::Restore(side) => self.interrupt(&parties, bank(side), restore)?,
            Incident::Partition => self.cut_off(&parties)?,
        }
        self.count(incident.name());
        Ok(())
    }

    /// Brings about the bad moment, and checks that it has come.
    fn leave_in_doubt(&mut self, parties: &Parties, way: Way) -> Result<()> {
        let [payer, payee] = parties;
        self.pay_offline(parties)?;
        self.retry(Self::learn_outcomes)?;
        self.retry(|it| it.model.check_balance(&it.network.lock(), payee.node, 0))?;
        let quote = self.quote(parties, way)?;
        let minor = quote.minor;
        self.network.lock().relay.rules().one_way = Some([payer.bank, payee.bank]);
        self.execute(quote)?;
        ensure!(!self.in_doubt.is_empty(), "a payment has ended although its reply was lost");
        self.retry(|it| it.model.check_balance(&it.network.lock(), payee.node, minor))?;
        let debtors = members::list(&self.network.lock(), payee.bank)?;
        let debtor = debtors.iter().find(|it| it.bank == payer.bank + 1);
        ensure!(debtor.is_some_and(|it| it.position().due_from_minor > 0), "no debt: {debtor:?}");
        Ok(())
    }

    /// Takes a bank down with `outage`, and restarts it after the parties have paid again.
    fn interrupt(
        &mut self,
        parties: &Parties,
        bank: usize,
        outage: fn(&mut Network, usize) -> Result<()>,
    ) -> Result<()> {
        self.network.change(|network| outage(network, bank))?;
        ensure!(self.network.lock().pid(bank).is_none(), "bank {} still runs", bank + 1);
        self.pay_offline(parties)?;
        self.network.change(|network| {
            network.relay.rules().one_way = None;
            network.topology.nodes[bank].stopped = false;
            Ok(())
        })
    }

    fn cut_off(&mut self, parties: &Parties) -> Result<()> {
        let [payer, payee] = parties;
        self.network.change(|network| {
            let nodes = network.topology.nodes.iter().filter(|it| it.bank == payer.bank);
            let group = Vec::from_iter(nodes.map(|it| it.name.clone()));
            network.topology.set_partition(&[group])
        })?;
        self.network.lock().relay.rules().one_way = None;
        self.pay_offline(parties)?;
        self.pay_offline(&[payee.clone(), payer.clone()])?;
        self.pass_night()?;
        let cut = |it: &Self| it.network.lock().relay.rules().counts.get(&Fate::Cut).copied();
        let before = cut(self);
        self.retry(|it| {
            ensure!(cut(it) > before, "the partition has stopped no message");
            Ok(())
        })?;
        self.network.perform(Action::Heal {}).map(drop)
    }
}

fn restore(network: &mut Network, bank: usize) -> Result<()> {
    network.kill(bank)?;
    lose_directory(network, bank)?;
    command(network, bank, &["restore"])
}

/// Stops the bank gracefully, because a kill may lose the last second of the operations file.
fn rebuild(network: &mut Network, bank: usize) -> Result<()> {
    network.topology.nodes[bank].stopped = true;
    network.shut_down([bank])?;
    lose_directory(network, bank)?;
    let [mirror, backup, operations] =
        ["mirror", "backup", "operations"].map(|it| second_disk(&network.node_dir(bank), it));
    fs::remove_dir_all(&mirror).and_then(|()| fs::create_dir(&mirror))?;
    command(network, bank, &["rebuild", "--from-backup", &backup])?;
    // The exit status is 1 while windows wait for payments that phones have yet to resubmit.
    let args = ["--json", "rebuild", "--operations", &operations];
    let output = network.command(bank).args(args).output()?;
    let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    ensure!(report["stopped"] == false, "bank {} is not rebuilt: {output:?}", bank + 1);
    Ok(())
}

/// Deletes a bank's journal, customer database and mesh store.
fn lose_directory(network: &mut Network, bank: usize) -> Result<()> {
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
fn command(network: &Network, bank: usize, args: &[&str]) -> Result<()> {
    let output = network.command(bank).args(args).output()?;
    let [out, error] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    ensure!(output.status.success(), "{args:?} failed at bank {}: {out}{error}", bank + 1);
    Ok(())
}
