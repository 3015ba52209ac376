//! Records the trace ([`Facts`]) that the independent auditor checks at the end of a run. The trace
//! holds only bytes and numbers, and this module makes no checks of its own.
//!
//! This file records device activity and runs the audit. `bank` records durable journal events and
//! responses, and `moment` takes snapshots of all nodes.

mod bank;
mod moment;

use super::Invariant;
use super::world::World;
pub(super) use bank::BankRecorder;
pub(super) use bank::{answers, entry_item, outcomes};
use hundi_auditor::facts::{Acceptance, AdvanceLimit, Departure, Facts, ItemNumber, Signing, Stop};
use hundi_auditor::records::Author;
use hundi_auditor::run::{Invariant as Audited, judge};
use hundi_engine::Write;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::offer::Offer;
use hundi_ledger::replica::Key;
use hundi_ledger::sync::TAG_ITEM;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Tags of the frames other than [`TAG_ITEM`] that carry items.
const TAG_OFFER: u8 = 16;
const TAG_REPLY: u8 = 17;
/// Variant tag of a reply that carries a receipt.
const REPLY_RECEIPT: u8 = 0;

/// Tags of the items that are evidence of what a device signed.
const ITEM_PROOF: u8 = 6;
const ITEM_ENTRY: u8 = 7;
const ITEM_RECEIPT: u8 = 8;

/// A log entry or receipt that a device signed and wrote to its disk.
#[derive(Clone, Debug)]
pub(super) struct OwnWrite {
    /// Number of the write batch.
    pub(super) number: u64,
    /// ID of the entry or receipt.
    id: Hash,
    bytes: Vec<u8>,
}

impl OwnWrite {
    /// Extracts the items signed by `me` from a write batch.
    pub(super) fn of(number: u64, writes: &[Write], me: Option<AuthorId>) -> Vec<Self> {
        let own = writes.iter().filter_map(|write| match write {
            Write::Item { key: Key::Entry(by, id) | Key::Receipt(by, id), bytes } => {
                (Some(*by) == me).then(|| Self { number, id: *id, bytes: bytes.clone() })
            }
            _ => None,
        });
        own.collect()
    }
}

/// Builds the audit trace during a run.
#[derive(Default)]
pub(super) struct Recorder {
    facts: Facts,
    /// Logical clock that orders the recorded events.
    step: u64,
    /// For each node, the sequence numbers of its pending disk writes, in order, each with an index
    /// into `facts.signings`.
    pending: BTreeMap<u32, VecDeque<(u64, usize)>>,
    /// Index into `facts.signings` of each item.
    signings: BTreeMap<ItemNumber, usize>,
    /// Items that honest devices signed themselves, by ID.
    own: BTreeMap<Hash, ItemNumber>,
    aired: BTreeSet<ItemNumber>,
    departed: BTreeSet<ItemNumber>,
    accepted: BTreeSet<(AuthorId, Hash)>,
    banks: Vec<BankRecorder>,
}

impl Recorder {
    pub(super) fn new(network: Vec<u8>) -> Self {
        Self { facts: Facts { network, ..Facts::default() }, ..Self::default() }
    }

    fn next_step(&mut self) -> u64 {
        self.step += 1;
        self.step
    }

    /// Records the items that an honest device signed and wrote to its disk.
    fn record_signed(&mut self, node: u32, writes: Vec<OwnWrite>) {
        for OwnWrite { number, id, bytes } in writes {
            let item = self.facts.items.note(&bytes);
            // An item that was transmitted before this device wrote it was signed by a clone.
            if self.aired.contains(&item) && !self.signings.contains_key(&item) {
                continue;
            }
            let next = self.facts.signings.len();
            let signing = *self.signings.entry(item).or_insert(next);
            if signing == next {
                let step = self.next_step();
                self.facts.signings.push(Signing { item, step, durable: None });
                self.own.insert(id, item);
            }
            self.pending.entry(node).or_default().push_back((number, signing));
        }
    }

    /// Records that the node's write batches up to `number` are durable.
    fn record_durable(&mut self, node: u32, number: u64) {
        let Some(pending) = self.pending.get_mut(&node) else { return };
        let count = pending.iter().take_while(|(at, _)| *at <= number).count();
        let durable: Vec<usize> = pending.drain(..count).map(|(_, signing)| signing).collect();
        if durable.is_empty() {
            return;
        }
        let step = self.next_step();
        for signing in durable {
            self.facts.signings[signing].durable.get_or_insert(step);
        }
    }

    /// Records a crash in which write batches up to `number` survive and later ones are lost.
    fn record_crash(&mut self, node: u32, number: u64) {
        self.record_durable(node, number);
        self.pending.remove(&node);
    }

    /// Records a transmitted item. `own` is set if the sender is its honest author.
    fn record_transmitted(&mut self, item: &[u8], own: bool) {
        let number = self.facts.items.note(item);
        let first = self.aired.insert(number);
        // If the key was cloned, its owner may be relaying an item that the clone signed.
        if own && (first || self.signings.contains_key(&number)) {
            self.record_departure(number);
        }
    }

    fn record_departure(&mut self, item: ItemNumber) {
        if self.departed.insert(item) {
            let step = self.next_step();
            self.facts.departures.push(Departure { item, step });
        }
    }

    /// Records that a wallet showed its log entry to the user as signed, which the audit treats
    /// like sending it.
    pub(super) fn record_reported_signed(&mut self, id: &Hash) {
        if let Some(item) = self.own.get(id) {
            self.record_departure(*item);
        }
    }

    /// Records that a wallet reported a payment as accepted. Returns `false` if it had already done
    /// so.
    pub(super) fn record_accepted(
        &mut self,
        payee: AuthorId,
        id: Hash,
        minor: u64,
        at_ms: u64,
    ) -> bool {
        let is_new = self.accepted.insert((payee, id));
        if is_new {
            let payee = author(payee);
            self.facts.acceptances.push(Acceptance { payee, entry: id.0, at_ms, amount: minor });
        }
        is_new
    }

    /// Records that staff have offered a device an advance.
    pub(super) fn record_offer(&mut self, to: AuthorId, amount: u64) {
        let step = self.next_step();
        self.facts.offers.push(AdvanceLimit { author: author(to), step, amount });
    }

    /// Records that a device's owner has agreed to an advance.
    pub(super) fn record_consent(&mut self, by: AuthorId, amount: u64) {
        let step = self.next_step();
        self.facts.consents.push(AdvanceLimit { author: author(by), step, amount });
    }

    /// Records that a device stopped signing after it received an unknown entry with its own key.
    pub(super) fn record_stopped(&mut self, by: AuthorId) {
        let step = self.next_step();
        self.facts.stops.push(Stop { author: author(by), step });
    }
}

impl World {
    /// Records the items that an honest device has newly signed, and which of them have become
    /// durable.
    pub(super) fn record_disk_writes(&mut self, node: u32) {
        let at = &mut self.nodes[node as usize];
        let written = std::mem::take(&mut at.device.written);
        if at.is_honest() {
            self.recorder.record_signed(node, written);
            self.recorder.record_durable(node, at.device.durable());
        }
    }

    /// Records a device crash in which `kept` pending write batches survive.
    pub(super) fn record_device_crash(&mut self, node: u32, kept: usize) {
        self.record_disk_writes(node);
        let durable = self.nodes[node as usize].device.durable();
        self.recorder.record_crash(node, durable + kept as u64);
    }

    /// Records the item in an outgoing frame, if it carries one.
    pub(super) fn record_frame(&mut self, node: u32, frame: &[u8]) {
        match frame {
            [TAG_ITEM, item @ ..] | [TAG_REPLY, REPLY_RECEIPT, _, _, item @ ..] => {
                self.record_item(node, item);
            }
            [TAG_OFFER, offer @ ..] => {
                if let Ok(offer) = Offer::decode(offer) {
                    self.record_item(node, &offer.entry);
                }
            }
            _ => {}
        }
    }

    /// Records an outgoing entry, proof or receipt. Bank records are recorded when they are signed.
    pub(super) fn record_item(&mut self, node: u32, item: &[u8]) {
        let at = &self.nodes[node as usize];
        let me = at.device.identity.filter(|_| at.is_honest());
        let me = me.map(|me| me.author().to_bytes());
        let by_me = |before: usize| {
            me.is_some_and(|me| item.get(before..).is_some_and(|rest| rest.starts_with(&me)))
        };
        match item.first() {
            // The signer's ID is at byte 3 of a log entry (after tag, version and kind), and at
            // byte 2 of a receipt (after tag and version).
            Some(&ITEM_ENTRY) => self.recorder.record_transmitted(item, by_me(3)),
            Some(&ITEM_PROOF) => self.recorder.record_transmitted(item, false),
            Some(&ITEM_RECEIPT) => self.recorder.record_transmitted(item, by_me(2)),
            _ => {}
        }
    }

    /// Completes the audit trace and returns it.
    pub(super) fn take_audit_trace(&mut self) -> Facts {
        self.record_final_balances();
        let mut facts = std::mem::take(&mut self.recorder.facts);
        let honest = self.nodes.iter().filter(|node| node.is_honest());
        let keys = honest.flat_map(|node| &node.identities).map(|it| it.author());
        facts.honest = keys.filter(|key| self.is_honest_key(key)).map(author).collect();
        facts.liveness = self.scenario.heals && self.violation.is_none() && !self.stopped;
        facts
    }

    /// Runs the independent auditor on the trace, unless the run has already failed or stopped.
    pub(super) fn audit(&mut self, facts: &Facts) {
        if self.violation.is_some() || self.stopped {
            return;
        }
        match judge(facts) {
            Ok(broken) => {
                if let Some(first) = broken.first() {
                    let more = broken.len() - 1;
                    let what = format!("auditor: {first} (and {more} more)");
                    self.report_violation(invariant(first.invariant), what);
                }
            }
            Err(refused) => {
                self.report_violation(
                    Invariant::Contract,
                    format!("auditor: the network: {refused}"),
                );
            }
        }
    }
}

/// Converts an author ID to the auditor's type.
fn author(id: AuthorId) -> Author {
    Author { bank: id.bank.0, key: id.key.0 }
}

/// Converts the auditor's invariant to the simulator's.
fn invariant(of: Audited) -> Invariant {
    match of {
        Audited::Convergence => Invariant::Convergence,
        Audited::NoHonestLoss => Invariant::NoLoss,
        Audited::Solvency => Invariant::Solvency,
        Audited::Conservation => Invariant::Conservation,
        Audited::ExactlyOnce => Invariant::ExactlyOnce,
        Audited::Evidence => Invariant::Evidence,
        Audited::NoFraming => Invariant::NoFraming,
        Audited::Bounded => Invariant::Bounded,
        Audited::LossRule => Invariant::LossRule,
        Audited::Allowance => Invariant::Allowance,
        Audited::BankRecords => Invariant::BankRecords,
    }
}
