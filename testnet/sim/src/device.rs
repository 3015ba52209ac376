//! A simulated device: the real engine, a disk, and a driver that keeps the engine's contract as
//! the production driver does. Outputs are queued in order until the write that they depend on is
//! durable; a crash loses the queue.

use super::disk::{Disk, Health, Image};
use super::identity::{Identity, START};
use super::random::{Purpose, derive_rng};
use super::recorder::OwnWrite;
use super::trace::Trace;
use hundi_engine::output::CloseReason;
use hundi_engine::{
    Acceptance, Answer, Config, Control, Engine, EngineLoader, Event, Input, LinkId, Output,
    Outputs, Payload,
};
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Shelf;
use hundi_ledger::sign::Verifier;
use hundi_ledger::sync::TAG_ITEM;
use hundi_seeded::SeededRng;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::mem;
use std::rc::Rc;

/// A caching signature verifier shared by all nodes of a run, since they verify the same items.
pub(super) type SharedVerifier = Rc<RefCell<Verifier>>;

/// An engine output for the simulator to execute, with any item bytes already read from disk.
#[derive(Clone, Debug)]
pub(super) enum Action {
    Send(LinkId, Vec<u8>),
    Publish(Vec<u8>),
    Validate(u64, Acceptance),
    Close(LinkId, CloseReason),
    Answer(u64, Answer),
    Event(Event, Option<Vec<u8>>),
    /// A write was queued on the disk.
    Syncing,
    /// The store failed. The device does nothing more until it restarts.
    Failed,
    /// Wake the device at this time, in milliseconds since the run began.
    Wake(u64),
}

/// A device's clock error relative to true time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Clock {
    /// Offset at the start of the run.
    pub(super) offset_ms: i64,
    /// Drift in parts per million. Positive values run fast.
    pub(super) drift_ppm: i64,
}

impl Clock {
    /// Returns the device's local time, in Unix milliseconds.
    pub(super) fn local_time_ms(self, now_ms: u64) -> u64 {
        let now = i64::try_from(now_ms).unwrap_or(i64::MAX);
        let drift = now / 1_000_000 * self.drift_ppm + now % 1_000_000 * self.drift_ppm / 1_000_000;
        u64::from(START) * 1000 + now_ms.saturating_add_signed(self.offset_ms + drift)
    }
}

/// The reason why a device failed to start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StartFailed(pub(super) String);

pub(super) struct Device {
    config: Config,
    network: Network,
    pub(super) identity: Option<Identity>,
    pub(super) engine: Option<Engine>,
    pub(super) disk: Disk,
    /// Number of times the device has started. Events scheduled before the latest start are
    /// ignored.
    pub(super) life: u32,
    pub(super) clock: Clock,
    held: VecDeque<(u64, Action)>,
    /// Sequence number of the last disk write that the engine requested. `durable` is the last one
    /// completed.
    requested: u64,
    durable: u64,
    entropy: SeededRng,
    /// Whether the store has failed since the last start.
    failed: bool,
    /// Description of a violation by the engine of its API contract with the I/O driver.
    pub(super) breach: Option<String>,
    /// Items that the device signed and wrote to disk, and that are not in the audit trace yet.
    pub(super) written: Vec<OwnWrite>,
    /// Injected bug: outputs are sent before the writes that they depend on are durable.
    pub(super) sends_early: bool,
    /// Injected bug: a failed read is treated as missing data.
    pub(super) ignores_read_errors: bool,
    /// Control message sent to the engine after each start, before its first input.
    pub(super) at_start: Control,
    /// The village (local replication group) that the device joins after each start.
    pub(super) village: Option<u32>,
    has_just_started: bool,
    verifier: SharedVerifier,
}

impl Device {
    pub(super) fn new(
        seed: u64,
        node: u32,
        config: Config,
        network: Network,
        identity: Option<Identity>,
        verifier: SharedVerifier,
    ) -> Self {
        Self {
            config,
            network,
            identity,
            engine: None,
            disk: Disk::new(Image::default()),
            life: 0,
            clock: Clock::default(),
            held: VecDeque::new(),
            requested: 0,
            durable: 0,
            entropy: derive_rng(seed, Purpose::Entropy(node)),
            failed: false,
            breach: None,
            written: Vec::new(),
            sends_early: false,
            ignores_read_errors: false,
            at_start: Control::Budget { bytes_per_day: None },
            village: None,
            has_just_started: false,
            verifier,
        }
    }

    /// Starts the engine as the real node does: from the stored summaries of its items if they are
    /// complete, otherwise by loading every item.
    pub(super) fn start(&mut self) -> Result<(), StartFailed> {
        self.life += 1;
        self.failed = false;
        (self.requested, self.durable) = (0, 0);
        self.held.clear();
        let engine = match self.load_from_summaries()? {
            Some(engine) => engine,
            None => self.load_in_full()?,
        };
        if self.disk.failed_reads.get() > 0 && !self.ignores_read_errors {
            return Err(StartFailed("a read failed".into()));
        }
        self.engine = Some(engine);
        self.has_just_started = true;
        Ok(())
    }

    /// Loads an engine from the stored summaries of its items, without reading them all. Returns
    /// `None` if the summaries are incomplete.
    pub(super) fn load_from_summaries(&self) -> Result<Option<Engine>, StartFailed> {
        let image = self.disk.image();
        let author = self.identity.map(Identity::author);
        let banks = image.bank_items();
        let mut opening = EngineLoader::new(&self.config, self.network.clone(), author, banks);
        image.state().for_each(|(key, bytes)| opening.state(key, bytes));
        if !opening.is_complete() {
            return Ok(None);
        }
        let keys = self.identity.map(Identity::keys);
        let engine = opening.finish(self.config.clone(), keys, &self.disk);
        engine.map(Some).map_err(|error| StartFailed(error.to_string()))
    }

    /// Loads an engine from all stored items and state.
    pub(super) fn load_in_full(&self) -> Result<Engine, StartFailed> {
        let image = self.disk.image();
        let items = image.every_item().map(|(_, bytes)| bytes.to_vec()).collect();
        let state = image.state().map(|(key, bytes)| (key.to_vec(), bytes.to_vec())).collect();
        let keys = self.identity.map(Identity::keys);
        let mut verifier = self.verifier.borrow_mut();
        Engine::load(self.config.clone(), self.network.clone(), keys, items, state, &mut verifier)
            .map_err(|error| StartFailed(error.to_string()))
    }

    pub(super) fn is_up(&self) -> bool {
        self.engine.is_some()
    }

    /// Returns the number of the last write known to be durable.
    pub(super) fn durable(&self) -> u64 {
        self.durable
    }

    /// Whether the store has failed since the last start.
    pub(super) fn has_failed(&self) -> bool {
        self.failed
    }

    /// Simulates a power cut in which only the first `kept` pending write batches survive.
    pub(super) fn crash(&mut self, kept: usize) {
        self.engine = None;
        self.held.clear();
        self.disk.crash(kept);
    }

    /// Passes an input to the engine. Returns the actions that are ready to execute, in order.
    pub(super) fn handle(&mut self, now_ms: u64, input: Input, trace: &mut Trace) -> Vec<Action> {
        self.step(now_ms, trace, |engine, now, entropy, disk| {
            engine.handle(now, entropy, input, disk)
        })
    }

    /// Like [`Device::handle`], but for a mesh control message.
    pub(super) fn control(&mut self, now_ms: u64, what: Control, trace: &mut Trace) -> Vec<Action> {
        self.step(now_ms, trace, |engine, now, entropy, disk| {
            engine.control(now, entropy, what, disk)
        })
    }

    fn step(
        &mut self,
        now_ms: u64,
        trace: &mut Trace,
        call: impl FnOnce(&mut Engine, u64, [u8; 32], &Disk) -> Outputs,
    ) -> Vec<Action> {
        let mut ready = Vec::new();
        if mem::take(&mut self.has_just_started) {
            ready = self.control(now_ms, self.at_start.clone(), trace);
            if let Some(village) = self.village {
                let id = Some((u64::from(village) + 1).to_le_bytes());
                ready.extend(self.control(now_ms, Control::Village { id }, trace));
            }
        }
        let shown = self.clock.local_time_ms(now_ms);
        let entropy = self.entropy.bytes();
        let Some(engine) = &mut self.engine else { return Vec::new() };
        mem::swap(engine.verifier(), &mut self.verifier.borrow_mut());
        let outputs = call(engine, shown, entropy, &self.disk);
        mem::swap(engine.verifier(), &mut self.verifier.borrow_mut());
        trace.hash_value(&outputs);
        if self.disk.failed_reads.get() > 0 && !self.ignores_read_errors && !self.failed {
            return vec![Action::Failed]; // Discard the outputs, which may depend on the failed read.
        }
        for output in outputs {
            self.handle_output(output, &mut ready, (now_ms, shown));
        }
        self.release(&mut ready);
        ready
    }

    fn handle_output(
        &mut self,
        output: Output,
        ready: &mut Vec<Action>,
        (now_ms, shown): (u64, u64),
    ) {
        if let Output::Persist { number, writes } = output {
            if number != self.requested + 1 || writes.is_empty() {
                self.breach = Some(format!("persist {number} after {}", self.requested));
            }
            self.requested = number;
            let me = self.identity.map(Identity::author);
            self.written.extend(OwnWrite::of(number, &writes, me));
            let taken = self.disk.write(number, writes);
            return ready.push(if taken { Action::Syncing } else { Action::Failed });
        }
        let (after, action) = match output {
            Output::Persist { .. } => return,
            Output::WakeAt { ms } => {
                return ready.push(Action::Wake(now_ms + ms.saturating_sub(shown)));
            }
            Output::CloseLink { link, reason } => return ready.push(Action::Close(link, reason)),
            Output::Send { link, after, payload } => {
                let bytes = match payload {
                    Payload::Message(bytes) => Some(bytes),
                    Payload::Item(key) => {
                        self.disk.item(&key).map(|item| [&[TAG_ITEM], item.as_slice()].concat())
                    }
                };
                (after, bytes.map(|bytes| Action::Send(link, bytes)))
            }
            Output::Publish { after, key } => (after, self.disk.item(&key).map(Action::Publish)),
            Output::GossipVerdict { after, handle, verdict } => {
                (after, Some(Action::Validate(handle, verdict)))
            }
            Output::Answer { after, id, answer } => (after, Some(Action::Answer(id, answer))),
            Output::Event { after, event } => {
                let item = match &event {
                    Event::ItemNew { key } => self.disk.item(key),
                    _ => None,
                };
                (after, Some(Action::Event(event, item)))
            }
        };
        // The engine's contract: every output must wait for the most recent write.
        if after != self.requested && !(self.failed && after == 0) {
            self.breach = Some(format!("{action:?} waits for {after}, not for {}", self.requested));
        }
        let after = if self.sends_early { 0 } else { after };
        self.held.extend(action.map(|action| (after, action)));
    }

    fn release(&mut self, ready: &mut Vec<Action>) {
        while self.held.front().is_some_and(|(after, _)| *after <= self.durable) {
            ready.extend(self.held.pop_front().map(|(_, action)| action));
        }
    }

    /// Completes up to `count` of the oldest pending writes, and returns the actions that this
    /// releases.
    pub(super) fn synced(&mut self, now_ms: u64, count: usize, trace: &mut Trace) -> Vec<Action> {
        let Some(number) = self.disk.sync(count) else { return Vec::new() };
        self.durable = number;
        let mut ready = Vec::new();
        self.release(&mut ready);
        ready.extend(self.handle(now_ms, Input::Persisted { number }, trace));
        ready
    }

    /// Reports a failed write to the engine, and drops the outputs that were waiting for the disk.
    pub(super) fn persist_failed(&mut self, now_ms: u64, trace: &mut Trace) -> Vec<Action> {
        self.held.clear();
        self.failed = true;
        self.handle(now_ms, Input::PersistFailed, trace)
    }

    /// Replaces the disk's contents, keeping any injected disk bugs.
    pub(super) fn replace_disk(&mut self, image: Image) {
        let (lies, hoards) = (self.disk.loses_synced_writes, self.disk.ignores_deletes);
        self.disk = Disk::new(image);
        (self.disk.loses_synced_writes, self.disk.ignores_deletes) = (lies, hoards);
    }

    /// Clears all disk faults.
    pub(super) fn clear_disk_faults(&mut self) {
        self.disk.health = Health::Healthy;
        self.disk.failing_reads.set(0);
        self.disk.failed_reads.set(0);
    }
}
