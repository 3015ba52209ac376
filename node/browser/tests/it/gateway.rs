//! Mock gateway: a relay engine that serves bank-signed records to the phones under test.

use crate::phone::Page;
use hundi_api::phone_wallet::{Bank as Shown, Join};
use hundi_browser::call::{BANK, CallKind};
use hundi_engine::ask;
use hundi_engine::{Command, Config, Engine, Input, LinkId, LinkKind, Output, Payload, Write};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{AuthorId, SealingKey};
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::limits::HALF_SECONDS;
use hundi_ledger::replica::Key;
use hundi_ledger::sign::Verifier;
use hundi_ledger::sync::TAG_ITEM;
use hundi_people::{Issuer, START};
use hundi_transports::socket::{End, Event};
use std::collections::BTreeMap;

pub const ORIGIN: &str = "https://pay.example";

pub struct Gateway {
    pub bank: Issuer,
    engine: Engine,
    store: BTreeMap<Key, Vec<u8>>,
    /// The keys of the phones, in the order in which they joined.
    phones: Vec<(AuthorId, SealingKey)>,
    links: u64,
    calls: u8,
}

impl Gateway {
    pub fn new() -> Self {
        let bank = Issuer::new("test");
        let (items, state) = (Vec::new(), Vec::new());
        let engine = Engine::load(
            Config::default(),
            bank.network.clone(),
            None,
            items,
            state,
            &mut Verifier::default(),
        );
        let mut gateway = Self {
            engine: engine.unwrap(),
            store: BTreeMap::new(),
            phones: Vec::new(),
            links: 0,
            calls: 0,
            bank,
        };
        let items = vec![gateway.bank.certificate(), gateway.bank.bulletin(1, START + 50)];
        gateway.publish(items);
        gateway
    }

    /// Returns the bank's response to `GET /v1/bank`.
    pub fn shown(&self) -> Shown {
        let genesis = self.bank.network.encode().iter().map(|byte| format!("{byte:02x}")).collect();
        Shown { bank: 1, name: "First Bank".to_owned(), genesis, now_ms: 0 }
    }

    pub fn publish(&mut self, items: Vec<Vec<u8>>) {
        let command = Command::Publish(ask::Publish { items });
        self.handle(Input::Command { id: 0, command }, None);
    }

    /// Enrols a new phone by invitation, and grants it the given offline limit and name.
    pub fn join(&mut self, invitation: &str, limit: u64, name: &str) -> Page {
        let mut page = Page::open([Vec::new(), Vec::new()]);
        let (bank, origin) = (self.shown(), ORIGIN.to_owned());
        let invitation = Some(invitation.to_owned());
        let reply = page.say(CallKind::Join { bank, origin, invitation }, &[]);
        let join: Join = serde_json::from_value(reply.answer.unwrap()).unwrap();
        let secret = data_encoding::BASE32_NOPAD.decode(join.invitation.as_bytes()).unwrap();
        let newcomer = JoiningDevice {
            network: self.bank.network.id(),
            author: join.author.parse().unwrap(),
            sealing: join.sealing_key.parse().unwrap(),
            origin: ORIGIN,
            invitation: secret.try_into().unwrap(),
        };
        newcomer.verify(&join.signature.parse().unwrap()).unwrap();
        page.say(CallKind::Joined { confirmed: false }, &[]);
        let shown: hundi_api::phone_wallet::Phone = page.get("/v1/phone");
        assert_eq!(shown.digits, Some(newcomer.digits()));
        page.say(CallKind::Joined { confirmed: true }, &[]);
        self.grant(newcomer.author, newcomer.sealing, limit, name);
        self.meet(&mut page);
        page
    }

    fn grant(&mut self, author: AuthorId, sealing: SealingKey, limit: u64, name: &str) {
        let enrolment = self.bank.grant(author, sealing, 0, 0);
        let mut grant = self.bank.grant(author, sealing, 1, limit);
        grant.display_name = Some(Text::new(name).unwrap());
        let items = [enrolment, grant].map(|grant| self.bank.granted(grant));
        self.publish(items.into());
        self.phones.push((author, sealing));
    }

    /// Gives the phone that joined at place `phone` a second grant, which it can spend together with the first.
    pub fn grant_again(&mut self, phone: usize, limit: u64) {
        let (author, sealing) = self.phones[phone];
        let mut grant = self.bank.grant(author, sealing, 2, limit);
        grant.expiry = START + HALF_SECONDS;
        self.publish(vec![self.bank.granted(grant)]);
    }

    /// Connects a phone, exchanges frames until both sides are idle, then disconnects.
    pub fn meet(&mut self, page: &mut Page) {
        let tag = &self.bank.network.id().to_string()[..16];
        self.links += 1;
        let link = LinkId(self.links);
        let mut end = End::respond(tag.as_bytes(), [self.links as u8; 32]);
        page.say(CallKind::Connected(BANK.into()), &[]);
        while !page.frames.is_empty() {
            for frame in std::mem::take(&mut page.frames) {
                let taken = end.take(&frame);
                let mut back: Vec<Vec<u8>> = taken.reply.into_iter().collect();
                let input = match taken.event {
                    Some(Event::Up(hash)) => Some(Input::LinkUp {
                        link,
                        handshake_hash: hash.0,
                        initiator: false,
                        kind: LinkKind::Bank,
                    }),
                    Some(Event::Message(bytes)) => Some(Input::Message { link, bytes }),
                    _ => None,
                };
                let said = input.map(|input| self.handle(input, Some(link))).unwrap_or_default();
                back.extend(said.iter().filter_map(|message| end.message(message)));
                for frame in back {
                    page.say(CallKind::Frame(BANK.into()), &frame);
                }
            }
        }
        page.say(CallKind::Disconnected(BANK.into()), &[]);
        self.handle(Input::LinkDown { link }, None);
    }

    fn handle(&mut self, input: Input, link: Option<LinkId>) -> Vec<Vec<u8>> {
        self.calls = self.calls.wrapping_add(1);
        let now_ms = u64::from(START + 100) * 1000;
        let mut said = Vec::new();
        for output in self.engine.handle(now_ms, [self.calls; 32], input, &self.store) {
            match output {
                Output::Persist { writes, .. } => {
                    writes.into_iter().for_each(|write| match write {
                        Write::Item { key, bytes } => drop(self.store.insert(key, bytes)),
                        Write::DeleteItem { key } => drop(self.store.remove(&key)),
                        _ => {}
                    })
                }
                Output::Send { link: to, payload, .. } if Some(to) == link => {
                    said.extend(match payload {
                        Payload::Message(message) => Some(message),
                        Payload::Item(key) => {
                            self.store.get(&key).map(|item| [&[TAG_ITEM], &item[..]].concat())
                        }
                    })
                }
                _ => {}
            }
        }
        said
    }
}
