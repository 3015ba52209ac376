//! Archiving of ended grants, so that memory and snapshots do not grow with a
//! bank's age. It changes no decision: an entry, receipt or proof that names an archived grant reads
//! it back. Nothing is archived unless the caller asks for it.

use crate::bank::Bank;
use crate::fact::GRANTS_ARCHIVED;
use crate::input::Keys;
use crate::limits::ARCHIVED_TOGETHER;
use crate::output::Outputs;
use crate::state::archived::ArchivedGrants;
use crate::work::Work;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::convert::Infallible;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::replica::Key;

/// The grants to archive next, from [`Bank::plan_archive`].
#[derive(Clone, Debug)]
pub struct ArchivePlan {
    /// The due times that the plan covers, with their devices.
    due: Vec<(u64, AuthorId)>,
    grants: BTreeMap<AuthorId, BTreeSet<Serial>>,
}

impl ArchivePlan {
    /// The keys of the grants' signed records. Delete them first, so that a crash leaves none behind.
    pub fn records(&self) -> Vec<Key> {
        let keys = self
            .grants
            .iter()
            .flat_map(|(author, serials)| serials.iter().map(|it| Key::Grant(*author, *it)));
        keys.collect()
    }
}

impl Bank {
    /// Selects about `max` grants to archive at `now` (Unix seconds), or `None` if nothing is due.
    pub fn plan_archive(&self, now: u64, max: usize) -> Option<ArchivePlan> {
        let (now, mut count) = (self.bank_time(now), 0);
        let mut plan = ArchivePlan { due: Vec::new(), grants: BTreeMap::new() };
        for &(due, key) in
            self.to_archive.iter().take_while(|it| it.0 <= now && self.fault().is_none())
        {
            let author = self.state.author_id(key);
            plan.due.push((due, author));
            // The queue keeps due times that have since moved.
            if self.state.archive_due(&key).is_some_and(|due| due <= now) {
                let old =
                    self.state.archivable(&key).into_iter().filter(|it| it.archived_from() <= now);
                count += plan
                    .grants
                    .entry(author)
                    .or_insert(old.map(|it| it.grant.serial).collect())
                    .len();
            }
            if count + plan.due.len() >= max {
                break;
            }
        }
        (!plan.due.is_empty()).then_some(plan)
    }

    /// Archives the planned grants, except any that have come into use since.
    pub fn archive_grants(&mut self, now: u64, plan: &ArchivePlan, keys: &Keys) -> Outputs {
        if self.fault().is_some() {
            return Outputs::default();
        }
        // Nothing here needs to be unpredictable.
        let Ok(outputs) = self.transact(now, self.journal_head().0, keys, |work| {
            work.archive(plan);
            Ok::<_, Infallible>(())
        });
        outputs
    }
}

impl Work<'_> {
    fn archive(&mut self, plan: &ArchivePlan) {
        let network = self.bank.network.id();
        for (author, serials) in &plan.grants {
            let mut grants = self.state().archivable(&author.key);
            grants.retain(|it| serials.contains(&it.grant.serial));
            // Policies are long, and an event's size is limited.
            let has_policy = grants.iter().any(|it| it.grant.policy.is_some());
            let batches = grants.chunks(if has_policy { 1 } else { 4 * ARCHIVED_TOGETHER });
            for batch in
                Vec::from_iter(batches.map(|it| ArchivedGrants::new(&network, author.key, it)))
            {
                self.record_derived(GRANTS_ARCHIVED, &batch, Vec::new());
            }
        }
        for (due, author) in &plan.due {
            self.bank.to_archive.remove(&(*due, author.key));
        }
        plan.due.iter().for_each(|(_, author)| self.bank.schedule_archiving(author.key));
    }
}
