//! Totals of what honest payees received and lost, and how long settlement took, for benchmarks.

use super::roles::Replication;
use super::scenario::Scenario;
use super::world::World;
use anyhow::{Context, Result};
use hundi_ledger::record::checkpoint::Outcome;

/// Outcomes of the payments that honest payees accepted or received. An online payee may first see
/// a payment after it has settled, and so never accept it.
#[derive(Clone, Debug, Default)]
pub struct PayeeOutcomes {
    /// Number of payments.
    pub payments: u64,
    /// Their sum, in minor units.
    pub minor: u64,
    /// Number of payments not paid in full after all claim deadlines.
    pub lost: u64,
    /// The unpaid part of the lost payments, in minor units.
    pub lost_minor: u64,
    /// For each payment, the seconds from signing until its bank had persisted it. The bank decides
    /// the outcome at that point.
    pub seconds_to_bank: Vec<u64>,
}

/// Runs a scenario without villages, and adds the payees' outcomes to `total`.
pub fn run(seed: u64, scenario: &Scenario, total: &mut PayeeOutcomes) -> Result<()> {
    let mut world = World::with_replication(seed, scenario.clone(), None, Replication::Everyone)?;
    super::run_all_phases(&mut world);
    add_outcomes(&world, total).with_context(|| format!("seed {seed}"))
}

/// Adds the payees' outcomes of a finished run to `total`.
pub(super) fn add_outcomes(world: &World, total: &mut PayeeOutcomes) -> Result<()> {
    world.ensure_no_violation()?;
    for (id, payment) in &world.truth.payments {
        let is_honest = payment.payee.is_some_and(|it| world.nodes[it as usize].is_honest());
        let at = world.hosts.iter().position(|host| host.number == payment.author.bank);
        let Some(at) = at.filter(|_| is_honest && payment.is_payment && !payment.refused) else {
            continue;
        };
        let books = &world.truth.books[at];
        let is_settled = books.outcomes.get(id) == Some(&Outcome::Settled);
        if !is_settled && payment.accepted_ms.is_none() {
            continue;
        }
        total.payments += 1;
        total.lost += u64::from(!is_settled);
        let entry = world.hosts[at].bank.as_ref().and_then(|bank| bank.entry(id));
        let Some((entry, received)) = entry.zip(books.received.get(id)) else { continue };
        let header = &entry.header.header;
        total.minor += header.amount.minor();
        if !is_settled {
            total.lost_minor += header.amount.minor().saturating_sub(entry.paid.minor());
        }
        total.seconds_to_bank.push(received.saturating_sub(header.time.into()));
    }
    Ok(())
}
