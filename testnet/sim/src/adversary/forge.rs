//! Builds and signs arbitrary log entries without the engine, for adversaries that break the log's
//! rules.

use super::super::identity::{Identity, bank};
use super::super::world::World;
use hundi_ledger::body::{Payment, Plaintext, Refund};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{Hash, RequestId, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::VERSION;
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, SignedHeader, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::seal::{self, ContentKey};
use hundi_ledger::sync::TAG_ITEM;

const TAG_OFFER: u8 = 16;
/// Body size of a zero-amount log entry, in bytes. Equal to that of a request for a spending grant.
const FREE_BODY_BYTES: usize = 80;

/// Header fields of a forged log entry, such as its sequence number and the running total spent
/// under its grant.
#[derive(Clone, Debug)]
pub(super) struct EntryFields {
    pub(super) sequence: u32,
    pub(super) previous: Hash,
    pub(super) serial: Serial,
    /// Running total before this entry, in minor units.
    pub(super) start: u64,
    pub(super) time: u32,
    /// Whether to encrypt the body with a key that the bank cannot derive.
    pub(super) wrong_key: bool,
}

impl EntryFields {
    fn position(&self) -> Position {
        match self.sequence {
            0 => Position::First,
            sequence => Position::After { sequence, previous: self.previous },
        }
    }
}

/// Signs a payment of `minor` units to the payee of `request`.
pub(super) fn payment(
    world: &World,
    identity: Identity,
    place: &EntryFields,
    minor: u64,
    request: &PaymentRequest,
) -> Option<Entry> {
    let plaintext = Plaintext::Payment(Payment {
        payee: request.payee,
        request: request.request,
        memo: Text::default(),
        category: 0,
        place: None,
        group: None,
    });
    sign(world, identity, place, minor, &plaintext, &request.payee_sealing)
}

/// Signs a refund of all of `original` to its payer. The refund spends nothing from a grant.
pub(super) fn refund(
    world: &World,
    identity: Identity,
    sequence: u32,
    previous: Hash,
    original: &Entry,
    payer_sealing: &SealingKey,
) -> Option<Entry> {
    let header = original.header();
    let (serial, time) = (Serial::ENROLMENT, header.time);
    let place = EntryFields { sequence, previous, serial, start: 0, time, wrong_key: false };
    let plaintext = Plaintext::Refund(Refund {
        payee: header.author,
        original: original.id(),
        sum: header.amount,
        memo: Text::default(),
    });
    sign(world, identity, &place, 0, &plaintext, payer_sealing)
}

/// Signs a zero-amount entry with an undecryptable body. Each `mark` yields a different entry.
pub(super) fn zero_amount_entry(
    world: &World,
    identity: Identity,
    place: &EntryFields,
    mark: u8,
) -> Option<Entry> {
    let (network, keys) = (world.network.id(), identity.keys());
    let body = vec![mark; FREE_BODY_BYTES];
    let header = Header {
        version: VERSION,
        kind: Kind::GRANT_REQUEST,
        author: keys.author,
        position: place.position(),
        time: place.time,
        serial: place.serial,
        amount: Amount::ZERO,
        spent_total: Amount::new(place.start).ok()?,
        body_hash: body_hash(&network, &body),
    };
    Some(Entry::sign(&network, header, body, &keys.signing).ok()?.into_inner())
}

fn sign(
    world: &World,
    identity: Identity,
    place: &EntryFields,
    minor: u64,
    plaintext: &Plaintext,
    payee_sealing: &SealingKey,
) -> Option<Entry> {
    let network = world.network.id();
    let keys = identity.keys();
    let kind = match plaintext {
        Plaintext::Refund(_) => Kind::REFUND,
        _ => Kind::PAYMENT,
    };
    let mut header = Header {
        version: VERSION,
        kind,
        author: keys.author,
        position: place.position(),
        time: place.time,
        serial: place.serial,
        amount: Amount::new(minor).ok()?,
        spent_total: Amount::new(place.start + minor).ok()?,
        body_hash: Hash([0; 32]),
    };
    let bank = bank(world.seed, identity.author().bank).sealing().public();
    let bank = keys.sealing.agree(&bank).ok()?;
    let payee = keys.sealing.agree(payee_sealing).ok()?;
    let key = match place.wrong_key {
        true => ContentKey::from_bytes([9; 32]),
        false => seal::content_key(&network, &bank, &header.head()),
    };
    let body = seal::seal(&network, &header.head(), &key, Some(&payee), plaintext);
    header.body_hash = body_hash(&network, &body);
    Some(Entry::sign(&network, header, body, &keys.signing).ok()?.into_inner())
}

/// Builds a payment request from `payee`, without an amount.
pub(super) fn request(world: &World, payee: Identity, time: u32) -> Option<PaymentRequest> {
    Some(PaymentRequest {
        version: VERSION,
        network: world.network.id(),
        payee: payee.author(),
        payee_sealing: payee.keys().sealing.public(),
        request: RequestId([7; 8]),
        currency: Currency::new("INR").ok()?,
        amount: None,
        expires: time + 900,
        memo: Text::default(),
        hints: List::default(),
    })
}

/// Encodes an entry as an item frame.
pub(super) fn item_frame(entry: &Entry) -> Vec<u8> {
    [&[TAG_ITEM], Item::Entry(entry.clone()).encode().as_slice()].concat()
}

/// Encodes a log entry as a payment offer frame for its payee, with the certificates, grants and
/// checkpoint on node `me`'s disk.
pub(super) fn offer_frame(
    world: &mut World,
    me: u32,
    entry: &Entry,
    previous: Option<SignedHeader>,
) -> Option<Vec<u8>> {
    let author = entry.header().author;
    let disk = &world.node(me).device.disk;
    let keys = [
        Key::Certificate(author.bank, 1),
        Key::Certificate(author.bank, 2),
        Key::Grant(author, Serial(0)),
        Key::Grant(author, entry.header().serial),
        Key::Checkpoint(author),
    ];
    let records = keys.iter().filter_map(|key| disk.item(key));
    let records = records.map(List::new).collect::<Result<Vec<_>, _>>().ok()?;
    let offer = Offer {
        records: List::new(records).ok()?,
        previous,
        entry: List::new(Item::Entry(entry.clone()).encode()).ok()?,
    };
    Some([&[TAG_OFFER], offer.encode().as_slice()].concat())
}
