//! Takes a snapshot of the honest nodes' stores for the auditor.

use super::super::people::LIMIT;
use super::super::world::{Node, World};
use super::{Recorder, author};
use hundi_auditor::facts::{Counters, Moment, NodeFacts, Visit};
use hundi_auditor::sync::Range;
use hundi_ledger::limits::{CACHE_RECEIPTS_PER_SIGNER_MAX, CACHED_ENTRIES_MAX};
use hundi_ledger::replica::{Key, Shelf};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of nodes whose items are all recorded. Larger runs sample every n-th node.
const WHOLE_NODES_MAX: usize = 64;

impl World {
    /// Records the grants and checkpoint with which a phone leaves its bank.
    pub(in super::super) fn record_visit(&mut self, node: u32) {
        let (offered, now_ms) = (self.offered(node), self.now_ms());
        let device = &self.nodes[node as usize].device;
        let (Some(engine), Some(me)) = (&device.engine, device.identity) else { return };
        let (me, shelf, step) = (me.author(), engine.view(&device.disk), self.recorder.next_step());
        let mut keys = engine.keys(&device.disk);
        keys.retain(|key| matches!(key, Key::Grant(of, _) | Key::Checkpoint(of) if *of == me));
        let facts = &mut self.recorder.facts;
        let held =
            keys.iter().filter_map(|key| Some(facts.items.note(&shelf.item(key)?))).collect();
        let clock_s = u32::try_from(device.clock.local_time_ms(now_ms) / 1000).unwrap_or(u32::MAX);
        facts.visits.push(Visit { author: author(me), step, clock_s, held, limit: LIMIT, offered });
    }

    /// Records a snapshot of all honest nodes. If `quiet` is set, the auditor requires them to have
    /// converged.
    pub(in super::super) fn record_snapshot(&mut self, quiet: bool) {
        let honest = || (0..).zip(&self.nodes).filter(|(_, node)| node.is_honest());
        let stride = honest().count().div_ceil(WHOLE_NODES_MAX);
        let nodes = honest().enumerate().filter_map(|(at, (number, node))| {
            self.recorder.snapshot_node(number, node, at.is_multiple_of(stride))
        });
        let mut nodes: Vec<NodeFacts> = nodes.collect();
        nodes.iter_mut().for_each(|facts| facts.component = self.component(facts.node));
        self.recorder.facts.moments.push(Moment { quiet, nodes });
    }
}

impl Recorder {
    fn snapshot_node(&mut self, number: u32, node: &Node, whole: bool) -> Option<NodeFacts> {
        let (engine, disk) = (node.device.engine.as_ref()?, &node.device.disk);
        let (replica, shelf) = (engine.replica(), engine.view(disk));
        let (mut core, mut cache) = (Vec::new(), Vec::new());
        let mut entries = BTreeSet::new();
        if whole {
            replica.for_each_author(&shelf, |id, author| {
                entries.extend(author.entries().map(|claim| Key::Entry(*id, claim.id)));
            });
        }
        let keys = if whole { engine.keys(disk) } else { Vec::new() };
        // A village's nodes converge only on the records of its members, so skip those of other
        // authors.
        let is_village = node.device.village.is_some();
        let is_guest = |author| is_village && !replica.is_member(&author);
        for key in keys.into_iter().filter(|key| !key.author().is_some_and(is_guest)) {
            let Some(bytes) = shelf.item(&key) else { continue };
            let item = self.facts.items.note(&bytes);
            let in_core = match key {
                // A wallet keeps its own pending payments even after they have left the replicated
                // set.
                Key::Entry(..) => entries.contains(&key),
                Key::Receipt(..) => false,
                _ => true,
            };
            if in_core { core.push(item) } else { cache.push(item) }
        }
        let mut receipts: BTreeMap<_, u64> = BTreeMap::new();
        for (signer, _) in replica.receipts() {
            *receipts.entry(*signer).or_default() += 1;
        }
        let status = engine.status();
        let scope = replica.scope();
        let scope = (scope.bits() > 0).then(|| Range { bits: scope.bits(), first: scope.first() });
        let cache_max =
            CACHED_ENTRIES_MAX * status.authors + CACHE_RECEIPTS_PER_SIGNER_MAX * receipts.len();
        Some(NodeFacts {
            node: number,
            honest: true,
            component: 0,
            core: whole.then_some(core),
            cache,
            digest: (!is_village).then_some(status.digest.0),
            scope,
            counters: Some(Counters {
                core_entries: status.entries as u64,
                cache_items: [status.cached as u64, cache_max as u64],
                receipts_of_one: receipts.into_values().max().unwrap_or(0),
                // The simulator does not count signature verifications in sync sessions.
                ..Counters::default()
            }),
        })
    }
}
