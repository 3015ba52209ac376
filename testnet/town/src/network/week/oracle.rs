//! The week's oracle. Its model adds up only what customers were told and what staff transferred,
//! and uses none of the gateways' code or figures.

use crate::network::nodes::Network;
use crate::network::topology::Topology;
use crate::network::{in_parallel, members, transfers};
use crate::town::responses::{Account, Audit, Books};
use anyhow::{Context, Result, ensure};

pub(super) struct Model {
    /// Each node's bank.
    banks: Vec<usize>,
    /// The balance of each node's owner, in minor units.
    balances: Vec<i64>,
    /// Each bank's net debt to each other bank. It is negative for a creditor.
    debts: Vec<Vec<i64>>,
}

impl Model {
    pub(super) fn new(topology: &Topology) -> Self {
        let (nodes, banks) = (topology.nodes.iter(), topology.banks().len());
        Self {
            banks: nodes.clone().map(|it| it.bank).collect(),
            balances: nodes.map(|it| it.opening_balance_minor.cast_signed()).collect(),
            debts: vec![vec![0; banks]; banks],
        }
    }

    /// Records a payment between the owners of two phones.
    pub(super) fn pay(&mut self, [payer, payee]: [usize; 2], minor: u64) {
        self.balances[payer] -= minor.cast_signed();
        self.balances[payee] += minor.cast_signed();
        // The payee's bank has paid on behalf of the payer's.
        self.transfer([self.banks[payee], self.banks[payer]], minor);
    }

    /// Records a transfer between two banks.
    pub(super) fn transfer(&mut self, [from, to]: [usize; 2], minor: u64) {
        self.debts[from][to] -= minor.cast_signed();
        self.debts[to][from] += minor.cast_signed();
    }

    /// Checks that a phone's owner can spend what the model says, plus `extra_minor`.
    pub(super) fn check_balance(
        &self,
        network: &Network,
        phone: usize,
        extra_minor: u64,
    ) -> Result<()> {
        let node = &network.topology.nodes[phone];
        let Some(account) = &node.account else { return Ok(()) };
        let held: Account = network.client(node.bank)?.get(&format!("/v1/accounts/{account}"))?;
        let (has, pending) = (held.balance_minor + held.reserved_minor, held.pending_minor);
        let expected = self.balances[phone] + extra_minor.cast_signed();
        ensure!(
            (has.cast_signed(), pending) == (expected, 0),
            "{} has {has} and {pending} pending, but should have {expected}",
            node.name
        );
        Ok(())
    }

    /// Checks every balance, and that each pair's positions match each other and the model.
    pub(super) fn check_books(&self, network: &Network) -> Result<()> {
        (0..self.balances.len()).try_for_each(|at| self.check_balance(network, at, 0))?;
        let views = in_parallel(network.topology.banks(), |bank| members::list(network, bank))?;
        let view = |bank: usize, of: usize| {
            views[bank].iter().find(|it| it.bank == of + 1).context("a member is not listed")
        };
        for (bank, debts) in self.debts.iter().enumerate() {
            for (other, debt) in debts.iter().enumerate().filter(|(other, _)| *other != bank) {
                let (member, theirs) = (view(bank, other)?, view(other, bank)?.position());
                let (own, link, error) = (member.position(), &member.link, &member.error);
                ensure!(
                    own.due_to_minor == theirs.due_from_minor
                        && own.due_to_minor - own.due_from_minor == *debt
                        && own.uncleared_minor == 0
                        && link != "conflict",
                    "bank {} should owe bank {} a net {debt}, but they have {own:?} and \
                     {theirs:?}; the link is {link} ({error:?})",
                    bank + 1,
                    other + 1
                );
            }
        }
        Ok(())
    }

    /// Checks that, after a window, each bank's open transfers would pay exactly the model's debts.
    pub(super) fn check_transfers(&self, network: &Network) -> Result<()> {
        for (bank, debts) in self.debts.iter().enumerate() {
            let mut asked = vec![0; debts.len()];
            for transfer in transfers::open_at(network, bank)? {
                match transfer.banks() {
                    [from, to] if from == bank => asked[to] += transfer.left_minor().cast_signed(),
                    [from, _] => asked[from] -= transfer.left_minor().cast_signed(),
                }
            }
            ensure!(asked == *debts, "bank {} should transfer {debts:?}, not {asked:?}", bank + 1);
        }
        Ok(())
    }
}

/// Checks that no transfer is open, and that no trial balance has a debt to or from a bank.
pub(super) fn check_settled(network: &Network) -> Result<()> {
    for bank in network.topology.banks() {
        let open = transfers::open_at(network, bank)?;
        ensure!(open.is_empty(), "bank {} has open transfers: {open:?}", bank + 1);
        for book in network.client(bank)?.get::<Books>("/v1/books")?.currencies.values() {
            let mut dues = book.accounts.iter().filter(|(name, _)| name.starts_with("due_"));
            let is_settled = book.balanced && dues.all(|(_, minor)| *minor == 0);
            ensure!(is_settled, "bank {} has not settled: {book:?}", bank + 1);
        }
    }
    Ok(())
}

pub(super) fn check_audits(network: &Network) -> Result<()> {
    for bank in network.topology.banks() {
        let audit: Audit = network.client(bank)?.patient().get("/v1/audit")?;
        ensure!(audit.ok, "the audit of bank {} found {:?}", bank + 1, audit.findings);
    }
    Ok(())
}
