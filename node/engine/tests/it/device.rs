//! A device under test: an engine, an in-memory store and a driver. The driver holds back each
//! engine output until the write that it depends on is durable, and asserts that the engine orders
//! its outputs correctly.

use crate::bank::{Issuer, author, keys};
use hundi_engine::ask;
use hundi_engine::limits::OUTPUTS_MAX;
use hundi_engine::{
    Acceptance, Answer, Command, Config, Control, Engine, EngineLoader, Event, Input, LinkId,
    Output, Outputs, Payload, Write,
};
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::item::Subject;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sign::Verifier;
use hundi_ledger::sync::TAG_ITEM;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The durable contents of a device's store.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Store {
    pub items: BTreeMap<Key, Vec<u8>>,
    pub state: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl Shelf for Store {
    fn has_archive(&self) -> bool {
        true
    }

    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.state.get(key).cloned()
    }

    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        self.items.item(key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        self.items.items(author)
    }
}

impl Store {
    /// Starts an engine from the store's per-author summaries, and asserts that loading every
    /// stored record gives the same state. Falls back to that full load if the summaries are
    /// incomplete.
    pub fn open(&self, bank: &Issuer, seed: Option<u8>, config: &Config) -> Engine {
        let loaded = self.load(bank, seed, config);
        let Some(opening) = self.opening(bank, seed, config) else { return loaded };
        let opened = opening.finish(config.clone(), seed.map(keys), self).unwrap();
        let (one, other) = (loaded.replica(), opened.replica());
        assert_eq!(one.head_fingerprint(&[1; 32]), other.head_fingerprint(&[1; 32]));
        assert_eq!(one.core_len(), other.core_len());
        assert_eq!(loaded.status(), opened.status());
        assert_eq!(loaded.history(self), opened.history(self));
        let in_order = |engine: &Engine| BTreeSet::from_iter(engine.keys(self));
        assert_eq!(in_order(&loaded), in_order(&opened));
        opened
    }

    /// Starts an engine by loading every stored record, without using the per-author summaries.
    pub fn load(&self, bank: &Issuer, seed: Option<u8>, config: &Config) -> Engine {
        let items = self.items.values().cloned().collect();
        let state = self.state.clone().into_iter().collect();
        let network = bank.network.clone();
        Engine::load(
            config.clone(),
            network,
            seed.map(keys),
            items,
            state,
            &mut Verifier::default(),
        )
        .unwrap()
    }

    /// Returns a loader that starts the engine quickly from the stored per-author summaries, or
    /// `None` if they are incomplete.
    pub fn opening(
        &self,
        bank: &Issuer,
        seed: Option<u8>,
        config: &Config,
    ) -> Option<EngineLoader> {
        let about_banks = |key: &&Key| matches!(key.subject(), Subject::Bank(_));
        let banks = self.items.keys().filter(about_banks).map(|key| self.items[key].clone());
        let mut opening =
            EngineLoader::new(config, bank.network.clone(), seed.map(author), banks.collect());
        self.state.iter().for_each(|(key, bytes)| opening.state(key, bytes));
        opening.is_complete().then_some(opening)
    }

    fn write(&mut self, writes: Vec<Write>) {
        for write in writes {
            match write {
                Write::Item { key, bytes } => drop(self.items.insert(key, bytes)),
                Write::DeleteItem { key } => drop(self.items.remove(&key)),
                Write::State { key, bytes } => drop(self.state.insert(key, bytes)),
                Write::DeleteState { key } => drop(self.state.remove(&key)),
            }
        }
    }
}

/// Network output of a device, for the test world to deliver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leaves {
    Frame { link: LinkId, bytes: Vec<u8> },
    Gossip { bytes: Vec<u8> },
    Forward { handle: u64 },
    Close { link: LinkId },
}

/// One recorded engine call, with its input and outputs serialised.
pub struct Call {
    pub now_ms: u64,
    pub entropy: [u8; 32],
    pub input: Vec<u8>,
    pub outputs: Vec<u8>,
    /// A snapshot of the store at the time of the call.
    pub shelf: Store,
}

pub struct Device {
    pub seed: Option<u8>,
    pub config: Config,
    pub engine: Engine,
    pub store: Store,
    /// Write batches that were issued but are not durable yet.
    persists: VecDeque<(u64, Vec<Write>)>,
    durable: u64,
    last: u64,
    held: Vec<Output>,
    pub leaves: Vec<Leaves>,
    pub answers: BTreeMap<u64, Answer>,
    pub events: Vec<Event>,
    pub verdicts: Vec<Acceptance>,
    pub wake_ms: Option<u64>,
    /// Whether the engine's writes become durable at once. If false, they stay pending until the
    /// test calls `acknowledge`.
    pub acknowledges: bool,
    pub recording: Option<Vec<Call>>,
    pub calls: u64,
    /// Number of messages that the engine has asked to send, including those held back until a
    /// write is durable.
    pub sends: usize,
    /// The capability flags that the device removes from its sync messages, to pose as another kind
    /// of node.
    pub withheld_flags: u8,
}

impl Device {
    pub fn new(bank: &Issuer, seed: Option<u8>, config: Config, store: Store) -> Self {
        let engine = store.open(bank, seed, &config);
        Self {
            seed,
            config,
            engine,
            store,
            persists: VecDeque::new(),
            durable: 0,
            last: 0,
            held: Vec::new(),
            leaves: Vec::new(),
            answers: BTreeMap::new(),
            events: Vec::new(),
            verdicts: Vec::new(),
            wake_ms: None,
            acknowledges: true,
            recording: None,
            calls: 0,
            sends: 0,
            withheld_flags: 0,
        }
    }

    pub fn handle(&mut self, now_ms: u64, input: Input) {
        self.calls += 1;
        let mut entropy = [self.seed.unwrap_or(0); 32];
        entropy[..8].copy_from_slice(&self.calls.to_le_bytes());
        let bytes = borsh::to_vec(&input).unwrap();
        let before = self.recording.is_some().then(|| self.store.clone());
        // Prefetch the input's items on every second engine call. Replays of recorded calls never
        // prefetch, so comparing their outputs shows that prefetching changes nothing.
        if self.calls.is_multiple_of(2) {
            self.engine.foresee(entropy, items(&input), &self.store);
        }
        let outputs = self.engine.handle(now_ms, entropy, input, &self.store);
        if let (Some(calls), Some(shelf)) = (&mut self.recording, before) {
            let outputs = borsh::to_vec(&outputs).unwrap();
            calls.push(Call { now_ms, entropy, input: bytes, outputs, shelf });
        }
        self.execute(now_ms, outputs);
    }

    pub fn control(&mut self, now_ms: u64, control: Control) {
        let outputs = self.engine.control(now_ms, [self.calls as u8; 32], control, &self.store);
        self.execute(now_ms, outputs);
    }

    fn execute(&mut self, now_ms: u64, outputs: Outputs) {
        self.assert_contract(&outputs);
        for output in outputs {
            match output {
                Output::Persist { number, writes } => self.persists.push_back((number, writes)),
                Output::WakeAt { ms } => self.wake_ms = Some(ms),
                other => {
                    self.sends += usize::from(matches!(other, Output::Send { .. }));
                    self.held.push(other);
                }
            }
        }
        self.release();
        if self.acknowledges && !self.persists.is_empty() {
            self.acknowledge(now_ms);
        }
    }

    /// Asserts that the outputs of one engine call are well ordered. A write batch, if any, comes
    /// first and has the next batch number. Every message, response and event waits for the latest
    /// batch.
    fn assert_contract(&mut self, outputs: &[Output]) {
        assert!(outputs.len() <= OUTPUTS_MAX);
        for (at, output) in outputs.iter().enumerate() {
            match output {
                Output::Persist { number, writes } => {
                    assert_eq!((at, *number), (0, self.last + 1));
                    assert!(!writes.is_empty());
                    self.last = *number;
                }
                Output::Send { after, .. }
                | Output::Publish { after, .. }
                | Output::GossipVerdict { after, .. }
                | Output::Answer { after, .. }
                | Output::Event { after, .. } => {
                    let failed = self.engine.status().failed;
                    assert!(*after == self.last || failed && *after == 0, "{output:?}");
                }
                Output::CloseLink { .. } | Output::WakeAt { .. } => {}
            }
        }
    }

    /// Returns the number of write batches that are not durable yet.
    pub fn unacknowledged(&self) -> usize {
        self.persists.len()
    }

    /// Applies all pending write batches to the store, and reports each one to the engine as
    /// durable.
    pub fn acknowledge(&mut self, now_ms: u64) {
        while let Some((number, writes)) = self.persists.pop_front() {
            self.store.write(writes);
            self.durable = number;
            self.release();
            self.handle_persisted(now_ms, number);
        }
    }

    fn handle_persisted(&mut self, now_ms: u64, number: u64) {
        let input = Input::Persisted { number };
        let acknowledges = std::mem::replace(&mut self.acknowledges, false);
        self.handle(now_ms, input);
        self.acknowledges = acknowledges;
    }

    /// Simulates a store failure: drops the pending writes and reports `PersistFailed`.
    pub fn fail(&mut self, now_ms: u64) {
        self.persists.clear();
        self.held.clear();
        self.handle(now_ms, Input::PersistFailed);
    }

    /// Executes the engine outputs that were waiting for a write that is now durable.
    fn release(&mut self) {
        let durable = self.durable;
        let (ready, held) = self.held.drain(..).partition(|output| match output {
            Output::Send { after, .. }
            | Output::Publish { after, .. }
            | Output::GossipVerdict { after, .. }
            | Output::Answer { after, .. }
            | Output::Event { after, .. } => *after <= durable,
            _ => true,
        });
        self.held = held;
        let ready: Vec<Output> = ready;
        for output in ready {
            match output {
                Output::Send { link, payload, .. } => {
                    let bytes = match payload {
                        Payload::Message(bytes) => Some(bytes),
                        Payload::Item(key) => self.store.item(&key).map(|item| {
                            let mut bytes = vec![TAG_ITEM];
                            bytes.extend(item);
                            bytes
                        }),
                    };
                    self.leaves.extend(bytes.map(|bytes| Leaves::Frame { link, bytes }));
                }
                Output::Publish { key, .. } => {
                    let item = self.store.item(&key);
                    self.leaves.extend(item.map(|bytes| Leaves::Gossip { bytes }));
                }
                Output::GossipVerdict { handle, verdict, .. } => {
                    self.verdicts.push(verdict);
                    if verdict == Acceptance::Accept {
                        self.leaves.push(Leaves::Forward { handle });
                    }
                }
                Output::CloseLink { link, .. } => self.leaves.push(Leaves::Close { link }),
                Output::Answer { id, answer, .. } => drop(self.answers.insert(id, answer)),
                Output::Event { event, .. } => self.events.push(event),
                Output::Persist { .. } | Output::WakeAt { .. } => unreachable!(),
            }
        }
    }

    /// Simulates a power cut: restarts the device from its durable store.
    pub fn crash(self, bank: &Issuer) -> Self {
        let calls = self.calls + 1_000_000;
        Self { calls, ..Self::new(bank, self.seed, self.config, self.store) }
    }
}

/// Returns the encoded records that an engine input carries, for prefetching.
fn items(input: &Input) -> Vec<&[u8]> {
    match input {
        Input::Message { bytes, .. } => bytes.strip_prefix(&[TAG_ITEM]).into_iter().collect(),
        Input::Gossip { bytes, .. } => vec![bytes],
        Input::Command { command: Command::Publish(ask::Publish { items }), .. } => {
            items.iter().map(Vec::as_slice).collect()
        }
        _ => Vec::new(),
    }
}
