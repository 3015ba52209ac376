//! A test phone: runs the web wallet's engine over a real socket and records the items that the
//! gateway sends.

use crate::client::Api;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Key;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::{SecretKey, Verifier};
use hundi_ledger::sync::TAG_ITEM;
use hundi_node::engine::{Command, ask};
use hundi_node::engine::{Config, Engine, Input, Keys, LinkId, LinkKind, Output, Payload, Write};
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use hundi_transports::socket::{End, Event};
use std::collections::BTreeMap;
use std::io::ErrorKind::{TimedOut, WouldBlock};
use std::net::TcpStream;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio_tungstenite::tungstenite::{self, Error, Message, WebSocket};

const LINK: LinkId = LinkId(1);
const TAG_RESTORED: u8 = 26;

pub struct Phone {
    engine: Engine,
    store: BTreeMap<Key, Vec<u8>>,
    socket: WebSocket<TcpStream>,
    end: End,
    /// The items received, in order.
    pub items: Vec<Item>,
    /// Whether the gateway has announced that its journal was restored.
    pub has_heard_restore: bool,
}

fn entropy() -> [u8; 32] {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).unwrap();
    bytes
}

impl Phone {
    /// Connects the device with this seed to a public listener, with an empty store.
    pub fn connect(public: &Api, network: &Network, seed: u8) -> Self {
        let sealing = SealingSecret::from_bytes(&[seed; 32]);
        let author = Person::new(network.id(), sealing.public(), seed).author;
        let keys = Some(Keys { author, signing: SecretKey::from_seed(&[seed; 32]), sealing });
        let config = Config { sync_interval_ms: 200, ..Config::default() };
        let verifier = &mut Verifier::default();
        let engine = Engine::load(config, network.clone(), keys, vec![], vec![], verifier).unwrap();
        let host = public.base().strip_prefix("http://").unwrap();
        let stream = TcpStream::connect(host.replace("localhost", "127.0.0.1")).unwrap();
        let (mut socket, _) = tungstenite::client(format!("ws://{host}/v1/link"), stream).unwrap();
        socket.get_ref().set_read_timeout(Some(Duration::from_millis(20))).unwrap();
        let (end, first) = End::initiate(&network.id().to_string().as_bytes()[..16], entropy());
        socket.send(Message::binary(first)).unwrap();
        Self {
            engine,
            store: BTreeMap::new(),
            socket,
            end,
            items: Vec::new(),
            has_heard_restore: false,
        }
    }

    /// Returns the name cards received, in order.
    pub fn cards(&self) -> Vec<&Signed<Grant>> {
        let grants = self
            .items
            .iter()
            .filter_map(|it| if let Item::Grant(it) = it { Some(it) } else { None });
        grants.filter(|it| it.is_card()).collect()
    }

    /// Returns the names on the received name cards, in order, with "" for a card without a name.
    pub fn names(&self) -> Vec<&str> {
        self.cards().into_iter().map(|it| it.display_name.as_deref().unwrap_or_default()).collect()
    }

    /// Waits for name cards with exactly these names, and verifies the cards.
    pub fn expect(&mut self, names: &[&str]) {
        self.run_until(|it| it.names().len() >= names.len());
        assert_eq!(self.names(), names);
        for card in self.cards() {
            self.engine.replica().trust().verify(Item::Grant(card.clone())).unwrap();
        }
    }

    /// Stores items as if a peer had sent them.
    pub fn import(&mut self, items: Vec<Vec<u8>>) {
        let command = Command::Publish(ask::Publish { items });
        self.handle(Input::Command { id: 1, command });
    }

    pub fn sync(&mut self) {
        self.run_until(|it| it.engine.peers().iter().any(|peer| peer.in_sync.is_some()));
    }

    pub fn run_until(&mut self, holds: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while !holds(self) {
            assert!(Instant::now() < deadline, "cards so far: {:?}", self.names());
            match self.socket.read() {
                Ok(Message::Binary(frame)) => self.receive(&frame),
                Ok(_) => {}
                Err(Error::Io(error)) if matches!(error.kind(), WouldBlock | TimedOut) => {
                    self.handle(Input::Tick);
                }
                Err(error) => panic!("{error}"),
            }
        }
    }

    fn receive(&mut self, frame: &[u8]) {
        let taken = self.end.take(frame);
        self.send(taken.reply);
        match taken.event {
            Some(Event::Up(hash)) => self.handle(Input::LinkUp {
                link: LINK,
                handshake_hash: hash.0,
                initiator: true,
                kind: LinkKind::Bank,
            }),
            Some(Event::Message(bytes)) => {
                if let [TAG_ITEM, item @ ..] = &bytes[..] {
                    self.items.push(Item::decode(&self.engine.replica().network(), item).unwrap());
                }
                self.has_heard_restore |= bytes.first() == Some(&TAG_RESTORED);
                self.handle(Input::Message { link: LINK, bytes });
            }
            Some(Event::Down(reason)) => panic!("{reason:?}"),
            None => {}
        }
    }

    fn handle(&mut self, input: Input) {
        let now_ms = UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap();
        for output in self.engine.handle(now_ms, entropy(), input, &self.store) {
            match output {
                Output::Persist { writes, .. } => writes.into_iter().for_each(|it| self.write(it)),
                Output::Send { payload, .. } => {
                    let message = match payload {
                        Payload::Message(message) => Some(message),
                        Payload::Item(key) => {
                            self.store.get(&key).map(|item| [&[TAG_ITEM], &item[..]].concat())
                        }
                    };
                    let frame = message.and_then(|it| self.end.message(&it));
                    self.send(frame);
                }
                Output::CloseLink { reason, .. } => panic!("{reason:?}"),
                _ => {}
            }
        }
    }

    fn write(&mut self, write: Write) {
        match write {
            Write::Item { key, bytes } => drop(self.store.insert(key, bytes)),
            Write::DeleteItem { key } => drop(self.store.remove(&key)),
            _ => {}
        }
    }

    fn send(&mut self, frame: Option<Vec<u8>>) {
        if let Some(frame) = frame {
            self.socket.send(Message::binary(frame)).unwrap();
        }
    }
}
