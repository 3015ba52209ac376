//! Device state after key generation: the engine and its links to the bank and to village hubs
//! (local relays).

use crate::call::{BANK, Reply};
use crate::memory_store::Store;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_engine::ask;
use hundi_engine::control::LinkRole;
use hundi_engine::parcel::{self, ParcelReceiver};
use hundi_engine::{
    Answer, Command, Config, Control, Engine, EngineLoader, Event as Told, Input, Keys, LinkId,
    LinkKind, LoadError, Output, Outputs, Payload, Write,
};
use hundi_ledger::codec::DecodeError;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Shelf;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::{SecretKey, Verifier};
use hundi_ledger::sorted::{SortedMap, SortedSet};
use hundi_ledger::sync::TAG_ITEM;
use hundi_service::Refusal;
use hundi_service::codes::ScannedCode;
use hundi_service::enrolment::Enrolment;
use hundi_service::village_box::BoxName;
use hundi_service::wallet::Order;
use hundi_transports::container;
use hundi_transports::socket::{End, Event};
use thiserror::Error;

/// Prefix length of the range of authors to replicate, in bits. 64 selects a single author, so a
/// phone stores only its own records.
const SCOPE_BITS: u8 = 64;
/// Maximum simultaneous links: the bank, a few village hubs, and one for scanned QR codes.
const LINKS_MAX: usize = 8;
/// Interval between keep-alive frames, in milliseconds.
const KEEP_ALIVE_MS: u64 = 25_000;

/// The device's keys, bank and enrolment, as stored in the log.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(crate) struct Identity {
    pub(crate) bank: u16,
    pub(crate) genesis: Vec<u8>,
    pub(crate) signing: [u8; 32],
    pub(crate) sealing: [u8; 32],
    pub(crate) enrolment: Enrolment,
}

/// Error restoring the device from its stored state.
#[derive(Debug, Error)]
pub(crate) enum RestoreError {
    #[error("the bank's network cannot be read: {0}")]
    Network(#[from] DecodeError),
    #[error("{0}")]
    Load(#[from] LoadError),
}

impl Identity {
    pub(crate) fn keys(&self) -> Keys {
        let signing = SecretKey::from_seed(&self.signing);
        let author = AuthorId { bank: BankNumber(self.bank), key: signing.public() };
        Keys { author, signing, sealing: SealingSecret::from_bytes(&self.sealing) }
    }
}

/// State of the link on one WebSocket connection.
struct Link {
    id: LinkId,
    end: End,
    last_sent_ms: u64,
    /// The village hub (box) expected at the other end; `None` for the bank.
    expected_box: Option<BoxName>,
    /// Whether the hub has authenticated with the expected key.
    is_proved: bool,
    parcel: ParcelReceiver,
}

impl Link {
    fn send_message(&mut self, at: &CallContext, line: &str, message: &[u8], reply: &mut Reply) {
        if let Some(frame) = self.end.message(message) {
            self.last_sent_ms = at.now_ms;
            reply.push_frame(line, &frame);
        }
    }
}

/// Time and randomness of one call.
#[derive(Clone, Copy)]
pub(crate) struct CallContext {
    pub(crate) now_ms: u64,
    pub(crate) entropy: [u8; 32],
}

impl CallContext {
    /// Derives 32 new random bytes from the call's entropy.
    pub(crate) fn random_bytes(&mut self) -> [u8; 32] {
        self.entropy = blake3::derive_key("hundi 2026 browser entropy", &self.entropy);
        blake3::derive_key("hundi 2026 browser draw", &self.entropy)
    }

    pub(crate) fn now(&self) -> u32 {
        u32::try_from(self.now_ms / 1000).unwrap_or(u32::MAX)
    }
}

/// A device that has keys: its engine and open connections.
pub(crate) struct DeviceState {
    pub(crate) network: Network,
    engine: Engine,
    /// Names of the hub connections on which an unexpected key authenticated.
    pub(crate) replaced: SortedSet<String>,
    connections: SortedMap<String, Link>,
    last_link_id: u64,
    last_batch: u64,
    wake_ms: Option<u64>,
}

impl DeviceState {
    /// Restores the device from its store.
    pub(crate) fn open(identity: &Identity, store: &Store) -> Result<Self, RestoreError> {
        let network = Network::decode(&identity.genesis)?;
        let keys = identity.keys();
        let author = keys.author;
        let config = Config { scope_bits: SCOPE_BITS, links: LINKS_MAX, ..Config::default() };
        let mut opening =
            EngineLoader::new(&config, network.clone(), Some(author), store.bank_items());
        store.state().for_each(|(key, bytes)| opening.state(key, bytes));
        let engine = if opening.is_complete() {
            opening.finish(config, Some(keys), store)?
        } else {
            let state = store.state().map(|(key, bytes)| (key.clone(), bytes.clone())).collect();
            let mut verifier = Verifier::default();
            Engine::load(
                config,
                network.clone(),
                Some(keys),
                store.all_items(),
                state,
                &mut verifier,
            )?
        };
        let (replaced, lines) = Default::default();
        Ok(Self {
            network,
            engine,
            replaced,
            connections: lines,
            last_link_id: 0,
            last_batch: 0,
            wake_ms: None,
        })
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.engine
    }

    pub(crate) fn is_online(&self) -> bool {
        let peers = self.engine.peers();
        self.connections.get(BANK).is_some_and(|link| peers.iter().any(|peer| peer.link == link.id))
    }

    /// Returns the usable village hubs: those that have authenticated and completed a sync session.
    pub(crate) fn boxes(&self) -> impl Iterator<Item = &BoxName> {
        let peers = self.engine.peers();
        let is_met = move |id| peers.iter().any(|peer| peer.link == id && peer.in_sync.is_some());
        let links = self.connections.values().filter(move |link| link.is_proved && is_met(link.id));
        links.filter_map(|link| link.expected_box.as_ref())
    }

    /// Returns the time of the next engine timer or keep-alive.
    pub(crate) fn wake_ms(&self) -> Option<u64> {
        let alive = self.connections.values().map(|link| link.last_sent_ms + KEEP_ALIVE_MS);
        self.wake_ms.into_iter().chain(alive).min()
    }

    /// Notifies the engine that all writes so far are durable. The worker flushes them before
    /// making another call.
    pub(crate) fn confirm_durable(&mut self, store: &Store) {
        let number = self.last_batch;
        // This input produces no outputs.
        let _none = self.engine.handle(0, [0; 32], Input::Persisted { number }, store);
    }

    /// Starts the handshake on a newly opened connection.
    pub(crate) fn connect(
        &mut self,
        at: &mut CallContext,
        line: &str,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) {
        self.disconnect(at, line, log, reply);
        let near = line.parse().ok();
        if near.is_none() && line != BANK {
            return reply.close.push(line.to_owned());
        }
        let tag = &self.network.id().to_string()[..16];
        let (end, first) = End::initiate(tag.as_bytes(), at.random_bytes());
        self.last_link_id += 1;
        let (id, said_ms, parcel) =
            (LinkId(self.last_link_id), at.now_ms, ParcelReceiver::default());
        self.connections.insert(
            line.to_owned(),
            Link { id, end, last_sent_ms: said_ms, expected_box: near, is_proved: false, parcel },
        );
        reply.push_frame(line, &first);
    }

    pub(crate) fn disconnect(
        &mut self,
        at: &mut CallContext,
        line: &str,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) {
        if let Some(link) = self.connections.remove(line) {
            self.handle(at, Input::LinkDown { link: link.id }, log, reply);
        }
    }

    pub(crate) fn handle_frame(
        &mut self,
        at: &mut CallContext,
        line: &str,
        frame: &[u8],
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) {
        let Some(link) = self.connections.get_mut(line) else { return };
        let (id, taken) = (link.id, link.end.take(frame));
        if let Some(answer) = taken.reply {
            reply.push_frame(line, &answer);
        }
        match taken.event {
            Some(Event::Up(hash)) => {
                let kind =
                    if link.expected_box.is_some() { LinkKind::Post } else { LinkKind::Mesh };
                if kind == LinkKind::Mesh {
                    let role = Control::Role { link: id, role: LinkRole::Uplink };
                    let outputs =
                        self.engine.control(at.now_ms, at.random_bytes(), role, log.store);
                    self.perform(at, outputs, log, reply);
                }
                let up = Input::LinkUp { link: id, handshake_hash: hash.0, initiator: true, kind };
                self.handle(at, up, log, reply);
            }
            Some(Event::Message(bytes)) if link.is_proved && ParcelReceiver::is_piece(&bytes) => {
                if let Some(parcel) = link.parcel.take(&bytes) {
                    let items = parcel.items.iter().map(Vec::as_slice);
                    let packed = container::encode(items).ok().filter(|_| !parcel.items.is_empty());
                    reply.set_parcel(parcel.payments, &packed.unwrap_or_default());
                    reply.next_part = parcel.next;
                }
            }
            Some(Event::Message(bytes)) => {
                self.handle(at, Input::Message { link: id, bytes }, log, reply);
            }
            Some(Event::Down(_)) => reply.close.push(line.to_owned()),
            None => {}
        }
        if reply.close.iter().any(|closed| closed == line) {
            self.disconnect(at, line, log, reply);
        }
    }

    /// Delivers the bank's responses to an offline village hub, and requests the hub's pending
    /// payments to carry to the bank.
    pub(crate) fn carry(
        &mut self,
        at: &CallContext,
        (line, cursor): (&str, u32),
        answers: &[u8],
        reply: &mut Reply,
    ) {
        let Some(link) = self.connections.get_mut(line).filter(|link| link.is_proved) else {
            return;
        };
        let answers = container::decode(answers).map(|contents| contents.items);
        for message in parcel::leave(answers.unwrap_or_default(), cursor) {
            link.send_message(at, line, &message, reply);
        }
    }

    /// Checks the key that a hub authenticated with, and closes the connection on a mismatch. An
    /// impostor must not learn whom this phone pays.
    fn verify_box_key(&mut self, id: LinkId, author: &AuthorId, reply: &mut Reply) {
        let Some((line, link)) = self.connections.iter_mut().find(|(_, link)| link.id == id) else {
            return;
        };
        let Some(near) = &link.expected_box else { return };
        link.is_proved = near.has_key(author);
        if link.is_proved {
            self.replaced.remove(line);
        } else {
            self.replaced.insert(line.clone());
            reply.close.push(line.clone());
        }
    }

    /// Passes the contents of scanned QR codes to the engine over a temporary link.
    pub(crate) fn handle_scanned(
        &mut self,
        at: &mut CallContext,
        scanned: ScannedCode,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) {
        let command = Command::Publish(ask::Publish { items: scanned.items });
        self.handle(at, Input::Command { id: 0, command }, log, reply);
        self.last_link_id += 1;
        let (link, kind) = (LinkId(self.last_link_id), LinkKind::Payment);
        let up = Input::LinkUp { link, handshake_hash: at.random_bytes(), initiator: false, kind };
        let said = scanned.messages.into_iter().map(|bytes| Input::Message { link, bytes });
        for input in [up].into_iter().chain(said).chain([Input::LinkDown { link }]) {
            self.handle(at, input, log, reply);
        }
    }

    pub(crate) fn tick(
        &mut self,
        at: &mut CallContext,
        store: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) {
        for (line, link) in &mut self.connections {
            if link.last_sent_ms + KEEP_ALIVE_MS <= at.now_ms
                && let Some(frame) = link.end.keep_alive()
            {
                link.last_sent_ms = at.now_ms;
                reply.push_frame(line, &frame);
            }
        }
        self.wake_ms = None;
        self.handle(at, Input::Tick, store, reply);
    }

    /// Executes the engine commands of one wallet API request (an `Order`), and returns its result.
    pub(crate) fn execute_order<T>(
        &mut self,
        at: &mut CallContext,
        order: Order<T>,
        store: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) -> Result<T, Refusal> {
        let (commands, tell) = order.split();
        let mut answer = None;
        for command in commands {
            answer = self.handle(at, Input::Command { id: 0, command }, store, reply);
        }
        let answer = answer.ok_or_else(|| Refusal::conflict("the device did not respond"))?;
        tell(answer, &self.engine, store.store)
    }

    /// Executes one command, and stores any `note` with its entries.
    pub(crate) fn command(
        &mut self,
        at: &mut CallContext,
        command: Box<Command>,
        note: Option<(String, String)>,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) -> Option<Answer> {
        match note {
            Some(note) => self.control(at, Control::Noted { id: 0, command, note }, log, reply),
            None => self.handle(at, Input::Command { id: 0, command: *command }, log, reply),
        }
    }

    /// Passes an instruction to the engine.
    pub(crate) fn control(
        &mut self,
        at: &mut CallContext,
        control: Control,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) -> Option<Answer> {
        let outputs = self.engine.control(at.now_ms, at.random_bytes(), control, log.store);
        self.perform(at, outputs, log, reply)
    }

    /// Passes one input to the engine, and adds the resulting actions to `reply` for the worker.
    fn handle(
        &mut self,
        at: &mut CallContext,
        input: Input,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) -> Option<Answer> {
        let outputs = self.engine.handle(at.now_ms, at.random_bytes(), input, log.store);
        self.perform(at, outputs, log, reply)
    }

    fn perform(
        &mut self,
        at: &mut CallContext,
        outputs: Outputs,
        log: &mut StoreWriter<'_>,
        reply: &mut Reply,
    ) -> Option<Answer> {
        let mut last_answer = None;
        for output in outputs {
            match output {
                Output::Persist { number, writes } => {
                    self.last_batch = number;
                    log.write(writes);
                }
                Output::Send { link, payload, .. } => {
                    let message = match payload {
                        Payload::Message(message) => Some(message),
                        Payload::Item(key) => {
                            log.store.item(&key).map(|item| [&[TAG_ITEM], &item[..]].concat())
                        }
                    };
                    let held = self.connections.iter_mut().find(|(_, held)| held.id == link);
                    if let (Some((line, held)), Some(message)) = (held, message) {
                        held.send_message(at, line, &message, reply);
                    }
                }
                Output::CloseLink { link, .. } => {
                    for (line, mut held) in
                        self.connections.extract_if(.., |_, held| held.id == link)
                    {
                        held.end.goodbye().iter().for_each(|frame| reply.push_frame(&line, frame));
                        reply.close.push(line);
                    }
                }
                Output::Event { event: Told::LinkProved { link, author }, .. } => {
                    self.verify_box_key(link, &author, reply);
                }
                Output::Answer { answer, .. } => last_answer = Some(answer),
                Output::WakeAt { ms } => self.wake_ms = Some(ms),
                // Unused in a browser: the page polls for changes, and there is no gossip.
                Output::Event { .. } | Output::Publish { .. } | Output::GossipVerdict { .. } => {}
            }
        }
        last_answer
    }
}

/// The in-memory store, with the writes that have not yet been appended to the log.
pub(crate) struct StoreWriter<'a> {
    pub(crate) store: &'a mut Store,
    pub(crate) fresh: &'a mut Vec<Write>,
}

impl StoreWriter<'_> {
    fn write(&mut self, writes: Vec<Write>) {
        for write in writes {
            self.fresh.push(write.clone());
            self.store.apply(write);
        }
    }
}
