//! A simulated bank process: the real journal, driven in the same way as by the gateway. Each
//! decision is written as one atomic unit of work, and is published only once durable. On start,
//! the durable events are replayed.

use super::device::SharedVerifier;
use super::disk::Image;
use super::identity::{START, bank};
use super::payee_notices::SentNotice;
use super::random::{Purpose, derive_rng};
use super::recorder;
use super::restore::{Books, LostSale, OperationsFile};
use super::trace::Trace;
use anyhow::{Context, Result};
use hundi_auditor::facts::Answer;
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{Input, Keys};
use hundi_journal::news::Cursor;
use hundi_journal::output::{Notification, Outputs};
use hundi_journal::rebuild::Missing;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, PublicKey, Serial};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::sign;
use hundi_ledger::replica::Key;
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem;
use std::rc::Rc;

/// A pending atomic write, with the outputs to release once it is durable.
pub(super) struct Unit {
    events: usize,
    records: Vec<Vec<u8>>,
    notifications: Vec<Notification>,
    /// Entry outcomes recorded in the journal. `answers` holds the responses to submitters.
    outcomes: Vec<Answer>,
    answers: Vec<Answer>,
}

/// The bank's storage: durable and pending events, and the newest signed record per key.
#[derive(Clone, Default)]
pub(super) struct Journal {
    pub(super) events: Vec<Event>,
    records: BTreeMap<Key, Vec<u8>>,
    /// Each payee's read position in the stream of notifications about its incoming payments.
    pub(super) notice_cursors: BTreeMap<PublicKey, Cursor>,
}

/// Events that have just become durable, with the outputs that may now be released.
pub(super) struct Committed {
    pub(super) events: Vec<Event>,
    pub(super) records: Vec<Vec<u8>>,
    pub(super) notifications: Vec<Notification>,
    pub(super) answers: Vec<Answer>,
}

/// A bank's process and storage, with the state of its simulated operator.
pub(super) struct BankHost {
    pub(super) number: BankNumber,
    network: Network,
    pub(super) keys: Keys,
    /// The bank's in-memory state, or `None` while its process is down.
    pub(super) bank: Option<Bank>,
    pub(super) journal: Journal,
    pub(super) pending: VecDeque<Unit>,
    /// The last unacknowledged notification to each payee, with the number of notifications sent on
    /// its link by then.
    pub(super) unacknowledged: BTreeMap<PublicKey, (u64, SentNotice)>,
    /// The position in each phone's log at which staff last set its limit.
    pub(super) reinstated: BTreeMap<PublicKey, u32>,
    pub(super) life: u32,
    entropy: SeededRng,
    verifier: SharedVerifier,
    /// The operator's backup: the journal, and the disk of the gateway node that hosts it.
    pub(super) backup: Option<(Books, Image)>,
    /// The up-to-date journal that a stale backup replaced. Set only if the simulated operator will
    /// later recover it.
    pub(super) newer: Option<Books>,
    /// The sales that each restore has lost, including those that have come back since.
    pub(super) lost_sales: BTreeMap<Hash, LostSale>,
    /// When an operator last resumed the bank or rebuilt its journal, in Unix seconds.
    pub(super) resumed_at: Option<u32>,
    /// Whether the simulated operator is scheduled to recover this halted bank.
    pub(super) operator_called: bool,
    /// PRNG for the operator's decisions.
    pub(super) operator_rng: SeededRng,
    /// The bank's second copy of its cash deposits and escrow holds, if it keeps one.
    pub(super) file: Option<OperationsFile>,
    /// PRNG for cash deposits.
    pub(super) cash_rng: SeededRng,
    /// Seconds by which the bank's system clock is ahead. The gateway detects such a jump, and
    /// dates events with the correct time.
    pub(super) clock_ahead_s: u64,
    /// Whether the bank's clock keeps time while its deadlines catch up after a restore, as a real
    /// gateway's does. Otherwise both lag.
    pub(super) keeps_time: bool,
}

impl BankHost {
    pub(super) fn new(
        seed: u64,
        number: BankNumber,
        network: Network,
        verifier: SharedVerifier,
    ) -> Self {
        let keys = bank(seed, number).keys();
        let entropy = derive_rng(seed, Purpose::Entropy((1 << 24) + u32::from(number.0)));
        Self {
            number,
            network,
            keys,
            bank: None,
            journal: Journal::default(),
            pending: VecDeque::new(),
            unacknowledged: BTreeMap::new(),
            reinstated: BTreeMap::new(),
            life: 0,
            entropy,
            verifier,
            backup: None,
            newer: None,
            lost_sales: BTreeMap::new(),
            resumed_at: None,
            operator_called: false,
            operator_rng: derive_rng(seed, Purpose::Operator(number.0.into())),
            file: None,
            clock_ahead_s: 0,
            keeps_time: false,
            cash_rng: derive_rng(seed, Purpose::Cash(number.0.into())),
        }
    }

    /// Starts a second instance of the bank from a copy of its durable journal and its keys.
    pub(super) fn twin(&self, seed: u64, entropy: SeededRng) -> Option<Self> {
        let mut twin =
            Self::new(seed, self.number, self.network.clone(), Rc::clone(&self.verifier));
        twin.entropy = entropy;
        twin.journal = self.durable();
        twin.start().ok()?;
        Some(twin)
    }

    /// Returns a copy of the journal without its pending events.
    pub(super) fn durable(&self) -> Journal {
        let mut copy = self.journal.clone();
        copy.events.truncate(self.journal.events.len() - self.pending_events());
        copy
    }

    /// Replaces the journal while the process is down, and returns the old one.
    pub(super) fn replace_journal(&mut self, books: Journal) -> Journal {
        self.unacknowledged.clear();
        mem::replace(&mut self.journal, books)
    }

    /// Whether the bank has stopped signing because it detected a fault.
    pub(super) fn is_stopped(&self) -> bool {
        self.bank.as_ref().is_some_and(|bank| bank.fault().is_some())
    }

    /// Starts the process by replaying the journal.
    pub(super) fn start(&mut self) -> Result<()> {
        self.life += 1;
        let mut bank = Bank::new(self.network.clone(), self.number, Profile::default())
            .context("a bank of the network")?;
        for event in &self.journal.events {
            let number = event.number;
            bank.apply(event).with_context(|| format!("event {number} does not follow"))?;
        }
        self.bank = Some(bank);
        Ok(())
    }

    /// Returns the bank's time in Unix seconds. All deadline checks use this one clock.
    pub(super) fn time(&self, now_ms: u64) -> u64 {
        let now = u64::from(START) + now_ms / 1000;
        self.bank.as_ref().map_or(now, |bank| bank.bank_time(now))
    }

    /// Returns the time that the bank is called with, in Unix seconds.
    pub(super) fn clock(&self, now_ms: u64) -> u64 {
        if self.keeps_time { u64::from(START) + now_ms / 1000 } else { self.time(now_ms) }
    }

    /// Calls the bank and queues the result as a pending write. Returns `None` if the process is
    /// down.
    pub(super) fn call<E>(
        &mut self,
        now_ms: u64,
        call: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<Outputs, E>,
        trace: &mut Trace,
    ) -> Option<Result<(), E>> {
        let (now, entropy) = (self.clock(now_ms), self.entropy.bytes());
        let bank = self.bank.as_mut()?;
        mem::swap(bank.verifier(), &mut self.verifier.borrow_mut());
        bank.date_by((self.clock_ahead_s > 0).then_some(now));
        let handled =
            call(bank, now + self.clock_ahead_s, entropy, &self.keys).map(|mut outputs| {
                if bank.checkpoint_due().is_some() {
                    outputs.append(bank.sign_checkpoints(
                        now + self.clock_ahead_s,
                        entropy,
                        &self.keys,
                    ));
                }
                outputs
            });
        mem::swap(bank.verifier(), &mut self.verifier.borrow_mut());
        let outputs = match handled {
            Ok(outputs) => outputs,
            Err(error) => return Some(Err(error)),
        };
        let answers = recorder::answers(bank, &outputs, now);
        self.store(now, outputs, answers, trace);
        Some(Ok(()))
    }

    /// Like [`BankHost::call`], for an input.
    pub(super) fn handle(
        &mut self,
        now_ms: u64,
        input: Input,
        trace: &mut Trace,
    ) -> Option<Result<(), HandleError>> {
        self.call(now_ms, |bank, now, entropy, keys| bank.handle(now, entropy, input, keys), trace)
    }

    /// Signs the record that tells a device its cover.
    pub(super) fn sign_cover(&self, device: &PublicKey) -> Option<Vec<u8>> {
        let draft = self.bank.as_ref()?.draft_cover(device, self.keys.settle_certificate)?;
        Some(sign(&self.network.id(), draft, &*self.keys.settle).ok()?.encode())
    }

    /// Rebuilds the journal offline from signed records and the operations file (a second copy of
    /// deposits and escrow holds).
    pub(super) fn rebuild(
        &mut self,
        now_ms: u64,
        items: &[Vec<u8>],
        file: &OperationsFile,
        trace: &mut Trace,
    ) -> BTreeSet<Missing> {
        let (now, entropy) = (self.clock(now_ms), self.entropy.bytes());
        let Some(bank) = &mut self.bank else { return BTreeSet::new() };
        mem::swap(bank.verifier(), &mut self.verifier.borrow_mut());
        let rebuilt = bank.rebuild_with(now, entropy, items, file.contents(), &self.keys);
        mem::swap(bank.verifier(), &mut self.verifier.borrow_mut());
        self.store(now, rebuilt.outputs, Vec::new(), trace);
        rebuilt.missing
    }

    /// Queues the bank's outputs for one input as a pending atomic write.
    fn store(&mut self, now: u64, outputs: Outputs, mut answers: Vec<Answer>, trace: &mut Trace) {
        trace.hash_value(&outputs);
        let outcomes = recorder::outcomes(&outputs, now);
        // The rest of the commit may have changed a verdict's outcome. Only a settled entry returns.
        let [settled, returned] = [Outcome::Settled, Outcome::Returned].map(|it| Some(it as u8));
        answers.retain(|said| {
            let mut own = outcomes.iter().rev().filter(|it| it.entry == said.entry);
            let last = own.next().and_then(|it| it.outcome);
            (said.outcome, last) != (settled, returned) && !own.any(|it| it.outcome == said.outcome)
        });
        let events = outputs.events.len();
        self.journal.events.extend(outputs.events);
        let (records, notifications) = (outputs.records, outputs.notifications);
        self.pending.push_back(Unit { events, records, notifications, outcomes, answers });
    }

    /// Returns the number of atomic writes that are not durable yet.
    pub(super) fn unsynced(&self) -> usize {
        self.pending.len()
    }

    /// Makes all pending writes durable, and returns their events and outputs.
    pub(super) fn sync(&mut self) -> Committed {
        let from = self.journal.events.len() - self.pending_events();
        let mut told = Committed {
            events: self.journal.events[from..].to_vec(),
            records: Vec::new(),
            notifications: Vec::new(),
            answers: Vec::new(),
        };
        for unit in std::mem::take(&mut self.pending) {
            for record in &unit.records {
                self.journal.insert_record(&self.network, record);
            }
            told.records.extend(unit.records);
            told.notifications.extend(unit.notifications);
            told.answers.extend(unit.outcomes.into_iter().chain(unit.answers));
        }
        told
    }

    /// Simulates a power cut that loses all but the first `kept` pending writes. Returns those that
    /// survive, because the restarted bank will act on them.
    pub(super) fn crash(&mut self, kept: usize) -> Committed {
        self.bank = None;
        while self.pending.len() > kept {
            let Some(unit) = self.pending.pop_back() else { break };
            let left = self.journal.events.len() - unit.events;
            self.journal.events.truncate(left);
        }
        // Responses to submitters are lost in the crash, but outcomes recorded in the journal
        // survive.
        self.pending.iter_mut().for_each(|unit| unit.answers.clear());
        self.sync()
    }

    fn pending_events(&self) -> usize {
        self.pending.iter().map(|unit| unit.events).sum()
    }

    /// Whether `item` is the newest record that the bank has signed under `key`.
    pub(super) fn holds(&self, key: &Key, item: &[u8]) -> bool {
        self.journal.records.get(key).is_some_and(|held| held == item)
    }

    /// Returns the newest record under every key, certificates first.
    pub(super) fn records(&self) -> Vec<Vec<u8>> {
        self.journal.records.values().cloned().collect()
    }

    /// Returns the key certificates that the bank has installed, which are all its own.
    pub(super) fn certificates(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        let all =
            Key::Certificate(BankNumber(0), 0)..=Key::Certificate(BankNumber(u16::MAX), u16::MAX);
        self.journal.records.range(all).map(|(_, record)| record.clone())
    }

    /// Returns the newest grants, checkpoint, freeze and double-spend proof for one author.
    pub(super) fn records_about(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        let grants = Key::Grant(*author, Serial(0))..=Key::Grant(*author, Serial(u16::MAX));
        let grants = self.journal.records.range(grants).map(|(_, record)| record);
        let others = [Key::Checkpoint(*author), Key::Freeze(*author), Key::Proof(*author)];
        let others = others.iter().filter_map(|key| self.journal.records.get(key));
        grants.chain(others).cloned().collect()
    }

    /// Returns all events, both durable and pending.
    pub(super) fn events(&self) -> &[Event] {
        &self.journal.events
    }
}

impl Journal {
    /// Returns the newest record under `key`, encoded as an item.
    pub(super) fn record(&self, key: &Key) -> Option<Vec<u8>> {
        self.records.get(key).cloned()
    }

    fn insert_record(&mut self, network: &Network, record: &[u8]) {
        if let Ok(item) = Item::decode(&network.id(), record) {
            self.records.insert(Key::of(&item), record.to_vec());
        }
    }
}
