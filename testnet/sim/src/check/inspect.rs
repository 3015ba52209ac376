//! Periodic checks: every node's storage stays within its bounds (I8), and no bank keeps the
//! reserve of a grant that has ended.

use super::super::Invariant;
use super::super::event::Event;
use super::super::world::World;
use hundi_engine::limits::UNDECIDED_PER_PAYER_MAX;
use hundi_journal::bank::Bank;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::limits::{BRANCHES_MAX, CACHED_ENTRIES_MAX, CARRY_WINDOW};
use hundi_ledger::record::entry::{Class, Kind};
use std::collections::BTreeMap;

/// Interval between storage checks.
pub(in super::super) const INSPECT_MS: u64 = 600_000;

impl World {
    /// Runs the checks, and schedules the next ones if faults are still being injected.
    pub(in super::super) fn inspect(&mut self) {
        for node in 0..self.nodes.len() as u32 {
            self.check_storage_bound(node);
        }
        if let Some(what) =
            self.hosts.iter().find_map(|it| self.unreleased_grant(it.bank.as_ref()?, it.number))
        {
            self.report_violation(Invariant::Allowance, what);
        }
        if self.is_stormy() {
            self.schedule.after(INSPECT_MS, Event::Inspect);
        }
    }

    /// Finds a grant that an honest log has closed or left, and whose unspent part the bank has not
    /// released. A restored bank keeps it until claims end, because a lost entry may have spent it.
    fn unreleased_grant(&self, bank: &Bank, number: BankNumber) -> Option<String> {
        if self.truth.contradicting.contains(&number) {
            return None;
        }
        let is_honest = |key| self.is_honest_key(&AuthorId { bank: number, key });
        bank.authors().iter().filter(|(key, _)| is_honest(**key)).find_map(|(key, author)| {
            let tip = author.tips.get(&Class::Money)?;
            let reached = (tip.serial, tip.kind == Kind::CLOSE);
            let mut open = author.grants.values().filter(|it| !it.closed && !it.claims_ended);
            let ended = open.find(|it| {
                let is_unspent = !it.grant.is_bearer() && it.frontier_total < it.grant.limit;
                is_unspent && reached > (it.grant.serial, false)
            })?;
            Some(format!(
                "grant {} of {key} has ended, and keeps its reserve",
                ended.grant.serial.0
            ))
        })
    }

    /// Checks that a device's storage is bounded (invariant I8). Apart from its own payments, it
    /// may store per author only: two log entries for each sequence number that relays accept, the
    /// author's share of the cache, and the pending entries that a wallet keeps for delivery to the
    /// bank.
    fn check_storage_bound(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let Some(engine) = &device.engine else { return };
        let most = BRANCHES_MAX * (CARRY_WINDOW as usize + 1) + CACHED_ENTRIES_MAX;
        let most = most + UNDECIDED_PER_PAYER_MAX;
        let mut own: BTreeMap<AuthorId, usize> = BTreeMap::new();
        for author in engine.kept_keys().filter_map(|key| key.author()) {
            *own.entry(author).or_default() += 1;
        }
        let others = |author: &AuthorId| {
            let own = own.get(author).copied().unwrap_or_default();
            device.disk.entries_of(author).saturating_sub(own)
        };
        let held = engine.replica().authors().map(|it| (others(it), *it));
        if let Some((held, author)) = held.max().filter(|(held, _)| *held > most) {
            let what = format!("node {node} holds {held} entries of {author}");
            self.report_violation(Invariant::Bounded, what);
        }
    }
}
