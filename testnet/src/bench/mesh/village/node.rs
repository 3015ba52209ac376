//! A simulated phone's mesh node, with one peer connection and an in-memory store.

use anyhow::Result;
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::{
    Command, Config, Control, Engine, Input, LinkId, Output, Outputs, Payload, Write, ask,
};
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Key;
use hundi_ledger::sign::Verifier;
use hundi_ledger::sync::TAG_ITEM;
use hundi_people::START;
use std::collections::BTreeMap;
use std::mem;

pub(super) const LINK: LinkId = LinkId(1);

pub(super) struct Node {
    pub(super) engine: Engine,
    pub(super) items: BTreeMap<Key, Vec<u8>>,
    pub(super) state: BTreeMap<Vec<u8>, Vec<u8>>,
    pub(super) sent: Vec<Vec<u8>>,
    wake_ms: Option<u64>,
    pub(super) calls: u64,
}

impl Node {
    pub(super) fn new(network: &Network) -> Result<Self> {
        let (items, state, sent, wake_ms, calls) = Default::default();
        let verifier = &mut Verifier::default();
        let engine = Engine::load(
            Config::default(),
            network.clone(),
            None,
            Vec::new(),
            Vec::new(),
            verifier,
        )?;
        let mut node = Self { engine, items, state, sent, wake_ms, calls };
        let outputs =
            node.engine.control(0, [0; 32], Control::Village { id: Some([1; 8]) }, &node.items);
        node.handle_outputs(START.into(), outputs);
        Ok(node)
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.calls += 1;
        blake3::hash(&self.calls.to_le_bytes()).into()
    }

    pub(super) fn handle(&mut self, now: u64, input: Input) {
        let entropy = self.entropy();
        let outputs = self.engine.handle(now * 1_000, entropy, input, &self.items);
        self.handle_outputs(now, outputs);
    }

    fn handle_outputs(&mut self, now: u64, outputs: Outputs) {
        for output in outputs {
            match output {
                Output::Persist { number, writes } => {
                    writes.into_iter().for_each(|write| self.write(write));
                    self.handle(now, Input::Persisted { number });
                }
                Output::Send { payload: Payload::Message(bytes), .. } => self.sent.push(bytes),
                Output::Send { payload: Payload::Item(key), .. } => {
                    self.sent
                        .extend(self.items.get(&key).map(|it| [&[TAG_ITEM], &it[..]].concat()));
                }
                Output::WakeAt { ms } => self.wake_ms = Some(ms),
                _ => {}
            }
        }
    }

    fn write(&mut self, write: Write) {
        match write {
            Write::Item { key, bytes } => self.items.insert(key, bytes),
            Write::DeleteItem { key } => self.items.remove(&key),
            Write::State { key, bytes } => self.state.insert(key, bytes),
            Write::DeleteState { key } => self.state.remove(&key),
        };
    }

    /// Fires all timers that are due by `now`.
    pub(super) fn catch_up(&mut self, now: u64) {
        while self.wake_ms.take_if(|due| *due <= now * 1_000).is_some() {
            self.handle(now, Input::Tick);
        }
    }

    fn verify_ahead<'a>(&mut self, items: impl Iterator<Item = &'a [u8]>) {
        let entropy = self.entropy();
        self.engine.foresee(entropy, items, &self.items);
    }

    pub(super) fn publish(&mut self, now: u64, items: &[Vec<u8>]) {
        for items in items.chunks(PUBLISH_ITEMS_MAX) {
            self.verify_ahead(items.iter().map(Vec::as_slice));
            let command = Command::Publish(ask::Publish { items: items.into() });
            self.handle(now, Input::Command { id: 0, command });
        }
    }

    /// Delivers this node's outgoing frames to `to`. Returns their total size in bytes.
    pub(super) fn deliver(&mut self, now: u64, to: &mut Self) -> usize {
        let frames = mem::take(&mut self.sent);
        to.verify_ahead(frames.iter().filter_map(|frame| frame.strip_prefix(&[TAG_ITEM])));
        let bytes = frames.iter().map(Vec::len).sum();
        frames.into_iter().for_each(|bytes| to.handle(now, Input::Message { link: LINK, bytes }));
        bytes
    }
}
