//! Test harness: simulated devices, the links between them, and a manually advanced clock.

use crate::bank::{Issuer, START, amount, author, keys, sealing};
use crate::device::{Device, Leaves, Store};
use hundi_engine::ask;
use hundi_engine::control::{LinkRole, MeshStatus};
use hundi_engine::limits::{PUBLISH_ITEMS_MAX, RESIDENT_AUTHORS_MAX};
use hundi_engine::output::{PayError, RefundError, RequestError};
use hundi_engine::parcel::{Parcel, ParcelReceiver};
use hundi_engine::wallet::{Balance, PaymentView};
use hundi_engine::{Answer, Command, Config, Control, Event, Input, LinkId, LinkKind};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Entry, Header, Kind, body_hash};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::Key;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sign::SecretKey;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

/// The tags of the sync messages that carry capability flags.
const TAG_OPEN_MORE: u8 = 2;
const TAG_FLAGS: u8 = 14;
/// The byte that tells flags from a scope, which has the same tag.
const FLAGS_FOLLOW: u8 = 0xfe;
pub const TAG_VILLAGE: u8 = 27;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Over {
    Link,
    Gossip,
    Payment,
    Post,
    /// A link from a phone (the first device) to its bank's gateway.
    Bank,
}

struct Wire {
    ends: [usize; 2],
    gossip: bool,
}

enum InFlight {
    Frame { to: usize, link: LinkId, bytes: Vec<u8> },
    Gossip { to: usize, bytes: Vec<u8> },
}

pub struct World {
    pub bank: Issuer,
    pub devices: Vec<Device>,
    pub now_ms: u64,
    wires: BTreeMap<u64, Wire>,
    in_flight: VecDeque<InFlight>,
    gossiped: Vec<BTreeSet<Vec<u8>>>,
    handles: BTreeMap<(usize, u64), Vec<u8>>,
    next: u64,
    pub delivered: u64,
    /// Total size of the delivered frames, in bytes.
    pub bytes: usize,
    /// The last complete bundle of items that a wallet received from a hub to carry to the bank.
    pub parcel: Option<Parcel>,
    receiving: ParcelReceiver,
    /// The number of the last checkpoint that [`World::decide`] has signed.
    checkpoints: u32,
}

impl World {
    pub fn new() -> Self {
        Self {
            bank: Issuer::new("test"),
            devices: Vec::new(),
            now_ms: (u64::from(START) + 100) * 1000,
            wires: BTreeMap::new(),
            in_flight: VecDeque::new(),
            gossiped: Vec::new(),
            handles: BTreeMap::new(),
            next: 1,
            delivered: 0,
            bytes: 0,
            parcel: None,
            receiving: ParcelReceiver::default(),
            checkpoints: 0,
        }
    }

    pub fn now(&self) -> u32 {
        (self.now_ms / 1000) as u32
    }

    fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    pub fn add_with(&mut self, seed: Option<u8>, config: Config, store: Store) -> usize {
        let device = Device::new(&self.bank, seed, config, store);
        self.devices.push(device);
        self.gossiped.push(BTreeSet::new());
        self.devices.len() - 1
    }

    /// Adds a device that is enrolled with the bank and holds only its own records. It gets a
    /// spending grant of `limit` minor units, unless `limit` is 0.
    pub fn add(&mut self, seed: u8, limit: u64) -> usize {
        // Devices with even seeds cache no authors between calls, which must not change their
        // behaviour.
        let keep = if seed.is_multiple_of(2) { 0 } else { RESIDENT_AUTHORS_MAX };
        let config = Config { resident_authors: keep, ..Config::default() };
        self.add_as(seed, limit, config)
    }

    /// Adds a device that is enrolled with the bank and uses `config`. It gets a spending grant of
    /// `limit` minor units, unless `limit` is 0.
    pub fn add_as(&mut self, seed: u8, limit: u64, config: Config) -> usize {
        let device = self.add_with(Some(seed), config, Store::default());
        self.publish(device, self.records(seed, limit));
        device
    }

    /// Returns a signed grant for the author `seed`, as an encoded item.
    pub fn grant(&self, seed: u8, serial: u16, limit: u64) -> Vec<u8> {
        self.bank.granted(self.bank.grant(author(seed), sealing(seed), serial, limit))
    }

    /// Returns the records that a peer needs before it relays the entries of the author `seed`: the
    /// bank's certificate, the grant that enrols the device and, unless `limit` is 0, a spending
    /// grant.
    pub fn records(&self, seed: u8, limit: u64) -> Vec<Vec<u8>> {
        let certificate = self.bank.certificate_of(author(seed).bank);
        let mut items = vec![certificate, self.grant(seed, 0, 0)];
        items.extend((limit > 0).then(|| self.grant(seed, 1, limit)));
        items
    }

    /// Adds a clone of a device, with the same key and store.
    pub fn add_copy(&mut self, device: usize) -> usize {
        let Device { seed, store, .. } = &self.devices[device];
        self.add_with(*seed, Config::default(), store.clone())
    }

    /// Adds a relay that holds the bank's certificate.
    pub fn add_relay(&mut self) -> usize {
        self.add_relay_with(Config::default())
    }

    /// Adds a gateway that knows no customers and sends all records to every peer.
    pub fn add_gateway(&mut self) -> usize {
        self.add_relay_with(Config { intake: true, ..Config::default() })
    }

    /// Adds a gateway that sends each peer only the records relevant to that peer.
    pub fn add_filtering_gateway(&mut self, bank: u16) -> usize {
        let gateway = self.add_gateway();
        self.control(gateway, Control::Filter { bank: BankNumber(bank) });
        self.publish(gateway, vec![self.bank.bulletin(1, self.now())]);
        gateway
    }

    pub fn control(&mut self, device: usize, control: Control) {
        let now_ms = self.now_ms;
        self.devices[device].control(now_ms, control);
        self.collect(device);
    }

    /// Returns the id that the next link will get.
    pub fn next_link(&self) -> LinkId {
        LinkId(self.next + 1)
    }

    /// Connects a device to its bank over the internet.
    pub fn connect_uplink(&mut self, device: usize, gateway: usize) -> LinkId {
        let link = self.next_link();
        self.control(device, Control::Role { link, role: LinkRole::Uplink });
        self.connect(device, gateway, Over::Bank)
    }

    /// Connects a device to its bank for five seconds. Returns the bytes transferred.
    pub fn call_bank(&mut self, device: usize, gateway: usize) -> usize {
        let (before, link) = (self.bytes, self.connect_uplink(device, gateway));
        self.pass(5);
        self.cut(link);
        self.bytes - before
    }

    /// Returns every author for which `device` stores at least one record.
    pub fn known(&self, device: usize) -> BTreeSet<AuthorId> {
        let subjects = self.devices[device].store.items.keys().map(Key::subject);
        let author = |subject| if let Subject::Author(it) = subject { Some(it) } else { None };
        subjects.filter_map(author).collect()
    }

    pub fn mesh_status(&self, device: usize) -> MeshStatus {
        self.devices[device].engine.mesh_status(self.now())
    }

    /// Gives `device` the grants of one generated customer for each of `numbers`, and a freeze for
    /// each if `is_frozen`.
    pub fn add_customers(&mut self, device: usize, numbers: Range<u32>, is_frozen: bool) {
        let records = |number: u32| {
            let key = SecretKey::from_seed(blake3::hash(&number.to_le_bytes()).as_bytes());
            let author = AuthorId { bank: BankNumber(1), key: key.public() };
            let grant = |serial, limit| self.bank.grant(author, sealing(1), serial, limit);
            let grants = [grant(0, 0), grant(1, 100)].map(|it| self.bank.granted(it));
            grants.into_iter().chain(is_frozen.then(|| self.bank.freeze(author)))
        };
        let items: Vec<Vec<u8>> = numbers.flat_map(records).collect();
        items.chunks(PUBLISH_ITEMS_MAX).for_each(|items| self.publish(device, items.to_vec()));
    }

    pub fn add_relay_with(&mut self, config: Config) -> usize {
        let device = self.add_with(None, config, Store::default());
        self.publish(device, vec![self.bank.certificate()]);
        device
    }

    /// Signs the next entry of a log, bypassing the wallet. `body` builds the body from the header.
    pub fn write(
        &self,
        seed: u8,
        log: &mut Log,
        (kind, serial, minor): (Kind, u16, u64),
        body: impl FnOnce(&Header) -> Vec<u8>,
    ) -> (Hash, Vec<u8>) {
        let network = self.bank.id();
        let mut header = log.draft(kind, Serial(serial), amount(minor), self.now()).unwrap();
        let body = body(&header);
        header.body_hash = body_hash(&network, &body);
        let entry = Entry::sign(&network, header, body, &keys(seed).signing).unwrap();
        assert!(log.append(entry.claim()));
        (entry.id(), Item::Entry(entry.into_inner()).encode())
    }

    pub fn input(&mut self, device: usize, input: Input) {
        let now_ms = self.now_ms;
        self.devices[device].handle(now_ms, input);
        self.collect(device);
    }

    pub fn acknowledge(&mut self, device: usize) {
        let now_ms = self.now_ms;
        self.devices[device].acknowledge(now_ms);
        self.collect(device);
    }

    /// Moves a device's network output into the in-flight queue.
    fn collect(&mut self, from: usize) {
        for leaves in std::mem::take(&mut self.devices[from].leaves) {
            match leaves {
                Leaves::Frame { link, mut bytes } => {
                    let Some(wire) = self.wires.get(&link.0) else { continue };
                    let to = if wire.ends[0] == from { wire.ends[1] } else { wire.ends[0] };
                    if let [TAG_OPEN_MORE, flags, ..] | [TAG_FLAGS, FLAGS_FOLLOW, flags] =
                        &mut bytes[..]
                    {
                        *flags &= !self.devices[from].withheld_flags;
                    }
                    self.in_flight.push_back(InFlight::Frame { to, link, bytes });
                }
                Leaves::Gossip { bytes } => self.gossip(from, bytes),
                Leaves::Forward { handle } => {
                    let bytes = self.handles.remove(&(from, handle)).unwrap();
                    self.gossip(from, bytes);
                }
                Leaves::Close { link } => self.drop_wire(link.0),
            }
        }
    }

    fn gossip(&mut self, from: usize, bytes: Vec<u8>) {
        self.gossiped[from].insert(bytes.clone());
        let wires = self.wires.values().filter(|wire| wire.gossip && wire.ends.contains(&from));
        for wire in wires {
            let to = if wire.ends[0] == from { wire.ends[1] } else { wire.ends[0] };
            self.in_flight.push_back(InFlight::Gossip { to, bytes: bytes.clone() });
        }
    }

    pub fn connect(&mut self, a: usize, b: usize, over: Over) -> LinkId {
        let number = self.number();
        let (link, gossip) = (LinkId(number), over == Over::Gossip);
        self.wires.insert(number, Wire { ends: [a, b], gossip });
        let handshake_hash = *blake3::hash(&number.to_le_bytes()).as_bytes();
        for (device, initiator) in [(a, true), (b, false)] {
            let kind = match over {
                Over::Bank if !initiator => LinkKind::Bank,
                Over::Link | Over::Bank => LinkKind::Mesh,
                Over::Gossip => LinkKind::Gossip,
                Over::Payment => LinkKind::Payment,
                Over::Post => LinkKind::Post,
            };
            self.input(device, Input::LinkUp { link, handshake_hash, initiator, kind });
        }
        link
    }

    fn drop_wire(&mut self, number: u64) {
        let Some(wire) = self.wires.remove(&number) else { return };
        let gone = LinkId(number);
        self.in_flight
            .retain(|flies| !matches!(flies, InFlight::Frame { link, .. } if *link == gone));
        for device in wire.ends {
            self.input(device, Input::LinkDown { link: gone });
        }
    }

    pub fn cut(&mut self, link: LinkId) {
        self.drop_wire(link.0);
    }

    /// Connects two devices for `seconds`, then disconnects them.
    pub fn meet(&mut self, a: usize, b: usize, seconds: u64) {
        let link = self.connect(a, b, Over::Link);
        self.pass(seconds);
        self.cut(link);
    }

    pub fn cut_all(&mut self) {
        let wires: Vec<u64> = self.wires.keys().copied().collect();
        wires.into_iter().for_each(|wire| self.drop_wire(wire));
        self.in_flight.clear();
    }

    /// Delivers one frame or gossip message. Returns false if none is in flight.
    pub fn deliver_one(&mut self) -> bool {
        let Some(flies) = self.in_flight.pop_front() else { return false };
        self.delivered += 1;
        match flies {
            InFlight::Frame { bytes, .. } if ParcelReceiver::is_piece(&bytes) => {
                self.parcel = self.receiving.take(&bytes);
            }
            InFlight::Frame { to, link, bytes } => {
                self.bytes += bytes.len();
                self.input(to, Input::Message { link, bytes });
            }
            InFlight::Gossip { to, bytes } => {
                if self.gossiped[to].insert(bytes.clone()) {
                    let handle = self.number();
                    self.handles.insert((to, handle), bytes.clone());
                    self.input(to, Input::Gossip { handle, bytes });
                }
            }
        }
        true
    }

    /// Gossips an item to one device, and drops the copies that it forwards.
    pub fn gossip_to(&mut self, device: usize, bytes: &[u8]) {
        self.in_flight.push_front(InFlight::Gossip { to: device, bytes: bytes.to_vec() });
        self.deliver_one();
        self.acknowledge(device);
        let lost =
            |flies: &InFlight| matches!(flies, InFlight::Gossip { bytes: it, .. } if it == bytes);
        self.in_flight.retain(|flies| !lost(flies));
    }

    /// Returns the number of undelivered link frames.
    pub fn frames_in_flight(&self) -> usize {
        self.in_flight.iter().filter(|flies| matches!(flies, InFlight::Frame { .. })).count()
    }

    /// Delivers messages until none is in flight.
    pub fn run(&mut self) {
        let mut frames = 0;
        while self.deliver_one() {
            frames += 1;
            assert!(frames < 100_000, "the devices never fall silent");
        }
    }

    /// Advances the clock by `seconds`, firing due timers and delivering all messages.
    pub fn pass(&mut self, seconds: u64) {
        let until = self.now_ms + seconds * 1000;
        loop {
            self.run();
            let due = self.devices.iter().enumerate();
            let due = due.filter_map(|(at, device)| Some((device.wake_ms?, at))).min();
            match due {
                Some((ms, device)) if ms <= until => {
                    self.now_ms = self.now_ms.max(ms);
                    self.devices[device].wake_ms = None;
                    self.input(device, Input::Tick);
                }
                _ => break,
            }
        }
        self.now_ms = until;
    }

    pub fn crash(&mut self, device: usize) {
        let wires = self.wires.iter().filter(|(_, wire)| wire.ends.contains(&device));
        let wires: Vec<u64> = wires.map(|(number, _)| *number).collect();
        let placeholder = Device::new(&self.bank, None, Config::default(), Store::default());
        let crashed = std::mem::replace(&mut self.devices[device], placeholder);
        wires.into_iter().for_each(|wire| self.drop_wire(wire));
        self.devices[device] = crashed.crash(&self.bank);
    }

    pub fn begin(&mut self, device: usize, command: Command) -> u64 {
        let id = self.number();
        self.input(device, Input::Command { id, command });
        id
    }

    pub fn command(&mut self, device: usize, command: Command) -> Answer {
        let id = self.begin(device, command);
        self.devices[device].answers.remove(&id).expect("answered at once")
    }

    pub fn publish(&mut self, device: usize, items: Vec<Vec<u8>>) {
        match self.command(device, Command::Publish(ask::Publish { items })) {
            Answer::Publish(_) => {}
            other => panic!("{other:?}"),
        }
    }

    pub fn try_request(
        &mut self,
        device: usize,
        asked: Option<u64>,
        standing: bool,
    ) -> Result<PaymentRequest, RequestError> {
        let command = Command::Request(ask::Request {
            currency: None,
            amount: asked.map(amount),
            memo: Text::new("rice").unwrap(),
            expires_s: 3600,
            standing,
            hints: List::default(),
        });
        match self.command(device, command) {
            Answer::Request(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    pub fn request(&mut self, device: usize, asked: u64) -> PaymentRequest {
        self.try_request(device, Some(asked), false).unwrap()
    }

    pub fn try_pay(&mut self, device: usize, request: &PaymentRequest) -> Result<Hash, PayError> {
        match self.command(device, pay(request)) {
            Answer::Pay(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    pub fn pay(&mut self, device: usize, request: &PaymentRequest) -> Hash {
        self.try_pay(device, request).unwrap()
    }

    /// Has `payee` request the amount `minor` and `payer` pay it, then delivers all messages.
    /// Returns the payment's id.
    pub fn paid(&mut self, payer: usize, payee: usize, minor: u64) -> Hash {
        let request = self.request(payee, minor);
        let id = self.pay(payer, &request);
        self.run();
        id
    }

    /// Pays the amount `minor` over a direct link, asserts that the payee accepts, and returns the
    /// payment's id.
    pub fn pay_at_stall(&mut self, payer: usize, payee: usize, minor: u64) -> Hash {
        let id = self.offer_at_stall(payer, payee, minor);
        assert_eq!(self.word(payee, &id), "received");
        id
    }

    /// Sends a payment over a direct link that carries only the payment and the payee's reply.
    /// Returns the payment's id, whether or not the payee accepts.
    pub fn offer_at_stall(&mut self, payer: usize, payee: usize, minor: u64) -> Hash {
        let request = self.request(payee, minor);
        let id = self.pay(payer, &request);
        let device = &self.devices[payer];
        let offer = device.engine.offer_of(&id, &device.store).unwrap();
        let link = self.connect(payer, payee, Over::Payment);
        self.input(payee, Input::Message { link, bytes: offer });
        self.run();
        self.cut(link);
        id
    }

    /// Gives `device` a bank checkpoint that reports `outcome` for the entry `id`, as the first
    /// entry in the log of the author `seed`.
    pub fn decide(&mut self, device: usize, seed: u8, id: Hash, outcome: Outcome) {
        self.checkpoints += 1;
        let (number, named) = (self.checkpoints, [(0, id, outcome)]);
        let checkpoint = self.bank.checkpoint(author(seed), number, Some((0, id)), &named);
        self.publish(device, vec![checkpoint]);
    }

    pub fn try_refund(
        &mut self,
        device: usize,
        payment: Hash,
        sum: Option<u64>,
    ) -> Result<Hash, RefundError> {
        let memo = Text::new("sorry").unwrap();
        let (device_of, store) = (&self.devices[device].engine, &self.devices[device].store);
        let known = device_of.payment(&payment, store).and_then(|payment| payment.refund);
        let returned = known.map_or(Amount::ZERO, |(_, sum)| sum);
        match self.command(
            device,
            Command::Refund(ask::Refund { payment, sum: sum.map(amount), returned, memo }),
        ) {
            Answer::Refund(answer) => answer,
            other => panic!("{other:?}"),
        }
    }

    pub fn view(&self, device: usize, id: &Hash) -> PaymentView {
        self.devices[device].engine.payment(id, &self.devices[device].store).unwrap()
    }

    pub fn history(&self, device: usize) -> Vec<PaymentView> {
        self.devices[device].engine.history(&self.devices[device].store)
    }

    pub fn balance(&self, device: usize) -> Balance {
        self.devices[device].engine.balance(self.now(), &self.devices[device].store).unwrap()
    }

    pub fn word(&self, device: usize, id: &Hash) -> &'static str {
        self.view(device, id).state.word()
    }

    pub fn entries_stored(&self, device: usize) -> usize {
        let items = &self.devices[device].store.items;
        items.keys().filter(|key| key.within()[0] == 7).count()
    }

    /// Returns the ids of the entries that a gateway has reported to its bank.
    pub fn reported_to_bank(&self, gateway: usize) -> BTreeSet<Hash> {
        let network = self.bank.id();
        let arrived = self.devices[gateway].events.iter().filter_map(|event| match event {
            Event::ItemNew { key: Key::Entry(_, id) } => Some(*id),
            Event::Intake { bytes } => match Item::decode(&network, bytes) {
                Ok(Item::Entry(entry)) => Some(entry.id()),
                _ => None,
            },
            _ => None,
        });
        arrived.collect()
    }

    pub fn is_stopped(&self, device: usize) -> bool {
        let device = &self.devices[device];
        let stopped = device.engine.status().stopped;
        assert_eq!(stopped, device.events.contains(&Event::Stopped) || stopped);
        stopped
    }

    pub fn holds_proof(&self, device: usize, author: &AuthorId) -> bool {
        self.devices[device].engine.replica().is_proven(author)
    }

    pub fn assert_converged(&self) {
        let digests: BTreeSet<Hash> =
            self.devices.iter().map(|device| device.engine.digest()).collect();
        assert_eq!(digests.len(), 1, "all devices hold the same core");
    }
}

/// Creates a payer and a payee that are connected and in sync.
pub fn pair(over: Over) -> (World, usize, usize) {
    let mut world = World::new();
    let (payer, payee) = (world.add(1, 10_000), world.add(2, 0));
    world.connect(payer, payee, over);
    world.run();
    (world, payer, payee)
}

pub fn pay(request: &PaymentRequest) -> Command {
    pay_with(request, None, false)
}

/// Builds a command to pay `request`, with `minor` as the amount if given. If `again`, the device
/// pays even if it has paid this request before.
pub fn pay_with(request: &PaymentRequest, minor: Option<u64>, again: bool) -> Command {
    let (request, amount) = (request.clone(), minor.map(amount));
    Command::Pay(ask::Pay { request, amount, memo: None, category: 0, again })
}
