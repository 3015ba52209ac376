//! The week's incidents. Each strikes a pair of banks at a bad moment: one owes the other, and has
//! sent it an online payment that was credited, but whose reply was lost.

use super::Week;
use super::customers::{Parties, Way};
use crate::network::action::Action;
use crate::network::disasters::{self, command, lose_directory, second_disk};
use crate::network::nodes::Network;
use crate::network::relay::Fate;
use crate::network::{in_parallel, members};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::fs;
use std::path::Path;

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

fn rebuild(network: &mut Network, bank: usize) -> Result<()> {
    network.topology.nodes[bank].stopped = true;
    disasters::rebuild(network, bank)
}
