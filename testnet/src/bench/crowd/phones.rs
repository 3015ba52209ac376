//! Simulates many phones in one process. Each has a web wallet's engine, its own WebSocket and an
//! in-memory store.

use super::small_buffers;
use crate::bench::customer_api::seed;
use crate::town::process::check_interrupted;
use anyhow::{Context, Result, bail};
use futures::{SinkExt, StreamExt};
use hundi_engine::{Config, Engine, Event, Input, Keys, LinkId, LinkKind, Output, Payload, Write};
use hundi_kit::http::Http;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::network::Network;
use hundi_ledger::replica::Key;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::{SecretKey, Verifier};
use hundi_ledger::sync::TAG_ITEM;
use hundi_people::{BANK, Made};
use hundi_transport_websocket::{Events, Handle};
use hundi_transports::conformance::PATIENCE;
use hundi_transports::link::{self, LinkEvent};
use std::collections::BTreeMap;
use std::future::ready;
use std::net::SocketAddr;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::{self, Message};

/// Maximum number of phones that are connecting at the same time.
const CONNECTING_MAX: usize = 100;
/// Interval between checks for due timers on the simulated phones.
const TICK: Duration = Duration::from_millis(100);

struct Phone {
    engine: Engine,
    store: BTreeMap<Key, Vec<u8>>,
    wake_ms: u64,
    /// Whether the phone has completed its first sync session.
    has_synced: bool,
}

/// The simulated phones, keyed by WebSocket connection. The n-th phone to connect uses the n-th
/// customer's keys.
pub(super) struct Phones {
    people: SocketAddr,
    network: Network,
    links: Handle,
    events: Events,
    sockets: JoinSet<()>,
    all: BTreeMap<link::LinkId, Phone>,
    synced: usize,
    calls: u64,
    ticked: Instant,
    /// ID of the latest payment that any phone was notified of.
    paid: Option<Hash>,
}

fn now_ms() -> Result<u64> {
    Ok(u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?)
}

impl Phones {
    pub(super) async fn new(people: SocketAddr) -> Result<Self> {
        let bank = Http::new(format!("http://{people}")).call("/v1/bank", None)?;
        let genesis = bank["genesis"].as_str().context("a bank has a network")?;
        let network = Network::decode(&data_encoding::HEXLOWER.decode(genesis.as_bytes())?)?;
        let (links, events) =
            hundi_transport_websocket::start(&network.id().to_string().as_bytes()[..16]);
        let (sockets, all, ticked) = (JoinSet::new(), BTreeMap::new(), Instant::now());
        Ok(Self {
            people,
            network,
            links,
            events,
            sockets,
            all,
            synced: 0,
            calls: 0,
            ticked,
            paid: None,
        })
    }

    pub(super) fn connected(&self) -> usize {
        self.all.len()
    }

    /// Connects more phones, until `count` have synced with the gateway.
    pub(super) async fn connect(&mut self, count: usize) -> Result<()> {
        for number in self.synced..count {
            self.run_until(|it| number < it.synced + CONNECTING_MAX).await?;
            let url = format!("ws://{}/v1/link", self.people);
            let (socket, _) =
                tokio_tungstenite::connect_async_with_config(url, small_buffers(), true).await?;
            let frames = socket.take_while(|it| ready(it.is_ok()));
            let frames = frames.filter_map(|it| {
                ready(it.ok().filter(Message::is_binary).map(|it| it.into_data().to_vec()))
            });
            let frames = frames
                .with(|bytes: Vec<u8>| ready(Ok::<_, tungstenite::Error>(Message::binary(bytes))));
            let links = self.links.clone();
            self.sockets.spawn(async move { links.carry(Box::pin(frames), true).await });
        }
        self.run_until(|it| it.synced == count).await
    }

    /// Submits a payment addressed to the first phone, using the last phone's connection. Returns
    /// the time until the payee receives it.
    pub(super) async fn pay_first(&mut self, made: Made) -> Result<Duration> {
        let (begun, last) = (Instant::now(), *self.all.keys().last().context("nobody is there")?);
        self.links.send(last, [&[TAG_ITEM], &made.item[..]].concat()).await?;
        self.run_until(|it| it.paid == Some(made.id)).await?;
        Ok(begun.elapsed())
    }

    /// Runs the phones' event loop until `holds` returns true.
    pub(super) async fn run_until(&mut self, holds: impl Fn(&Self) -> bool) -> Result<()> {
        let begun = Instant::now();
        while !holds(self) {
            match tokio::time::timeout(TICK, self.events.next()).await.ok().flatten() {
                Some(LinkEvent::Up(info)) => {
                    self.all.insert(info.link, self.next_phone()?);
                    let (handshake_hash, kind) = (info.handshake_hash.0, LinkKind::Mesh);
                    self.handle(
                        info.link,
                        Input::LinkUp { link: LinkId(0), handshake_hash, initiator: true, kind },
                    )?;
                }
                Some(LinkEvent::Message { link, bytes }) => {
                    self.handle(link, Input::Message { link: LinkId(0), bytes })?
                }
                Some(LinkEvent::Down { reason, .. }) => {
                    bail!("a phone has lost its link: {reason:?}")
                }
                None => {}
            }
            if self.ticked.elapsed() >= TICK {
                check_interrupted()?;
                anyhow::ensure!(begun.elapsed() < PATIENCE, "the phones wait in vain");
                let now = now_ms()?;
                let due =
                    self.all.iter().filter(|(_, it)| it.wake_ms <= now).map(|(link, _)| *link);
                due.collect::<Vec<_>>()
                    .into_iter()
                    .try_for_each(|link| self.handle(link, Input::Tick))?;
                self.ticked = Instant::now();
            }
        }
        Ok(())
    }

    /// Creates the next customer's phone.
    fn next_phone(&self) -> Result<Phone> {
        let seed = seed(self.all.len());
        let (signing, sealing) = (SecretKey::from_seed(&seed), SealingSecret::from_bytes(&seed));
        let keys =
            Keys { author: AuthorId { bank: BANK, key: signing.public() }, signing, sealing };
        let config = Config { scope_bits: 64, ..Config::default() };
        let engine = Engine::load(
            config,
            self.network.clone(),
            Some(keys),
            Vec::new(),
            Vec::new(),
            &mut Verifier::default(),
        )?;
        Ok(Phone { engine, store: BTreeMap::new(), wake_ms: u64::MAX, has_synced: false })
    }

    fn handle(&mut self, link: link::LinkId, input: Input) -> Result<()> {
        let phone = self.all.get_mut(&link).context("a link has a phone")?;
        self.calls += 1;
        let (now, entropy) = (now_ms()?, *blake3::hash(&self.calls.to_le_bytes()).as_bytes());
        phone.wake_ms = u64::MAX;
        for output in phone.engine.handle(now, entropy, input, &phone.store) {
            match output {
                Output::Persist { number, writes } => {
                    for write in writes {
                        match write {
                            Write::Item { key, bytes } => _ = phone.store.insert(key, bytes),
                            Write::DeleteItem { key } => _ = phone.store.remove(&key),
                            Write::State { .. } | Write::DeleteState { .. } => {}
                        }
                    }
                    let _none = phone.engine.handle(
                        now,
                        entropy,
                        Input::Persisted { number },
                        &phone.store,
                    );
                }
                Output::Send { payload: Payload::Message(message), .. } => {
                    self.links.try_send(link, message)?
                }
                Output::Send { payload: Payload::Item(key), .. } => {
                    let item = phone.store.get(&key).map(|it| [&[TAG_ITEM], &it[..]].concat());
                    item.into_iter().try_for_each(|item| self.links.try_send(link, item))?;
                }
                Output::Event { event: Event::Synced { .. }, .. } => {
                    self.synced += usize::from(!std::mem::replace(&mut phone.has_synced, true));
                }
                Output::Event { event: Event::PaymentChanged { id, .. }, .. } => {
                    self.paid = Some(id)
                }
                Output::WakeAt { ms } => phone.wake_ms = ms,
                _ => {}
            }
        }
        Ok(())
    }
}
