//! Shared test fixtures: a network of two banks, authors with deterministic keys, record builders
//! with defaults, and an in-memory node.

use hundi_ledger::body::{Payment, Plaintext};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, RequestId, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::bulletin::{Bulletin, freezes_digest};
use hundi_ledger::record::certificate::{Certificate, EpochBound, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::checkpoint::{Checkpoint, Frontier, LiveGrant, Name, Outcome, tag};
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, body_hash};
use hundi_ledger::record::freeze::{Freeze, FreezeReason};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Bank, Definition, Network};
use hundi_ledger::record::proof::{Claim, Proof};
use hundi_ledger::record::receipt::{Receipt, STATEMENT_BYTES};
use hundi_ledger::record::{Record, VERSION, Verified, sign};
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Applied, Change, Key, Replica, Shelf, Status};
use hundi_ledger::sign::SecretKey;
use hundi_ledger::trust::VerifiedItem;
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};

/// Start time of the test network, in Unix seconds.
pub(crate) const START: u32 = 1_700_000_000;
/// Length of an epoch (the interval between a bank's signed time updates), in seconds.
pub(crate) const EPOCH: u32 = 3_600;
/// Number of the first test bank.
pub(crate) const A: BankNumber = BankNumber(1);
/// Number of the second test bank.
pub(crate) const B: BankNumber = BankNumber(2);
/// A time at which every default grant is valid, in Unix seconds.
pub(crate) const NOW: u32 = START + 100;

/// Derives a deterministic signing key from a name.
pub(crate) fn key(name: &str) -> SecretKey {
    SecretKey::from_seed(blake3::hash(name.as_bytes()).as_bytes())
}

/// Returns a bank's root signing key.
pub(crate) fn root(bank: BankNumber) -> SecretKey {
    key(&format!("root {bank}"))
}

/// Returns the bank's day-to-day signing key that is authorised by certificate number
/// `certificate`.
pub(crate) fn online(bank: BankNumber, certificate: u16) -> SecretKey {
    key(&format!("online {bank} {certificate}"))
}

/// Returns the signing key of test author `number`.
pub(crate) fn author_key(number: u32) -> SecretKey {
    key(&format!("author {number}"))
}

/// Returns the id of test author `number` at `bank`.
pub(crate) fn author(bank: BankNumber, number: u32) -> AuthorId {
    AuthorId { bank, key: author_key(number).public() }
}

pub(crate) fn amount(minor: u64) -> Amount {
    Amount::new(minor).unwrap()
}

pub(crate) fn inr() -> Currency {
    Currency::new("INR").unwrap()
}

/// Builds a network of banks A and B. Different names give different network ids.
pub(crate) fn network_named(name: &str) -> Network {
    let bank = |number| Bank {
        number,
        root: root(number).public(),
        name: Text::new(format!("Bank {number}")).unwrap(),
    };
    Network::new(Definition {
        version: VERSION,
        name: Text::new(name).unwrap(),
        start: START,
        epoch_seconds: EPOCH,
        banks: List::new(vec![bank(A), bank(B)]).unwrap(),
    })
    .unwrap()
}

thread_local! {
    static NETWORK: Network = network_named("Laws");
    /// Cache of verified entries, proofs and receipts, whose validity does not depend on replica
    /// state.
    static VERIFIED: RefCell<HashMap<Vec<u8>, VerifiedItem>> = RefCell::new(HashMap::new());
}

/// Returns the default test network.
pub(crate) fn network() -> Network {
    NETWORK.with(Clone::clone)
}

pub(crate) fn id() -> NetworkId {
    NETWORK.with(Network::id)
}

/// Signs a record and encodes it as an item.
pub(crate) fn signed<T: Record>(
    record: T,
    key: &SecretKey,
    wrap: fn(hundi_ledger::record::Signed<T>) -> Item,
) -> Vec<u8> {
    wrap(sign(&id(), record, key).unwrap().into_inner()).encode()
}

/// Returns an encoded bank certificate whose key may sign every kind of bank record. `bounds`
/// revokes earlier certificates, each given as (certificate number, last time period in which it is
/// valid).
pub(crate) fn certificate(bank: BankNumber, number: u16, bounds: &[(u16, u32)]) -> Vec<u8> {
    certificate_with(bank, number, bounds, |_| {})
}

pub(crate) fn certificate_with(
    bank: BankNumber,
    number: u16,
    bounds: &[(u16, u32)],
    change: impl FnOnce(&mut Certificate),
) -> Vec<u8> {
    let honours = bounds
        .iter()
        .map(|(certificate, epoch_last)| EpochBound {
            certificate: *certificate,
            epoch_last: *epoch_last,
        })
        .collect();
    let mut record = Certificate {
        version: VERSION,
        bank,
        number,
        key: online(bank, number).public(),
        roles: ROLE_ISSUE | ROLE_SETTLE,
        honours: List::new(honours).unwrap(),
    };
    change(&mut record);
    signed(record, &root(bank), Item::Certificate)
}

/// Returns a default grant. Grant number (`serial`) 0 only registers the author and never expires;
/// any other allows spending 1,000 and is valid for one day.
pub(crate) fn grant_record(author: AuthorId, serial: u16) -> Grant {
    let enrolment = serial == 0;
    Grant {
        version: VERSION,
        author,
        certificate: 1,
        epoch: 1,
        author_sealing: SealingKey([3; 32]),
        bank_sealing: SealingKey([4; 32]),
        serial: Serial(serial),
        currency: inr(),
        flags: 0,
        limit: amount(if enrolment { 0 } else { 1_000 }),
        cap: amount(if enrolment { 0 } else { 400 }),
        guarantee: Amount::ZERO,
        not_before: START,
        expiry: if enrolment { u32::MAX } else { START + 86_400 },
        claim_until: if enrolment { u32::MAX } else { START + 8 * 86_400 },
        first_sequence: 0,
        carry_to: 40,
        unsettled_max: 10,
        penalty_percent: 10,
        penalty_floor_percent: 30,
        policy: None,
        display_name: None,
    }
}

pub(crate) fn grant(author: AuthorId, serial: u16) -> Vec<u8> {
    grant_with(author, serial, |_| {})
}

pub(crate) fn grant_with(
    author: AuthorId,
    serial: u16,
    change: impl FnOnce(&mut Grant),
) -> Vec<u8> {
    let mut record = grant_record(author, serial);
    change(&mut record);
    let key = online(author.bank, record.certificate);
    signed(record, &key, Item::Grant)
}

/// Returns an encoded checkpoint (the bank's signed settlement outcomes for `author`), edited by
/// `change`. By default it settles nothing, and lets relays forward the same sequence numbers as a
/// default grant does.
pub(crate) fn checkpoint_with(
    author: AuthorId,
    number: u32,
    change: impl FnOnce(&mut Checkpoint),
) -> Vec<u8> {
    let mut record = Checkpoint {
        version: VERSION,
        author,
        certificate: 1,
        number,
        epoch: number,
        carry_to: 40,
        salt: [7; 16],
        frontier: None,
        live: List::default(),
        names: List::default(),
    };
    change(&mut record);
    let key = online(author.bank, record.certificate);
    signed(record, &key, Item::Checkpoint)
}

/// Returns an encoded bank checkpoint that reports the author's entries up to `last` as settled,
/// and lets relays forward the next 64, the maximum.
pub(crate) fn checkpoint_at(author: AuthorId, number: u32, last: &Claim) -> Vec<u8> {
    checkpoint_with(author, number, |record| {
        record.frontier = Some(Frontier { sequence: last.sequence(), hash: last.id });
        record.carry_to = last.sequence() + 64;
        record.live = live(last.serial.0, last.spent_total.minor());
    })
}

pub(crate) fn live(serial: u16, total: u64) -> List<LiveGrant, 17> {
    let one = LiveGrant { serial: Serial(serial), total: amount(total), settled: amount(total) };
    List::new(vec![one]).unwrap()
}

/// Builds the sorted list of per-entry settlement outcomes for a bank checkpoint. Entry ids are
/// hashed with the default salt of [`checkpoint_with`].
pub(crate) fn names(claims: &[(&Claim, Outcome)]) -> List<Name, 512> {
    let name = |(claim, outcome): &(&Claim, Outcome)| Name {
        sequence: claim.sequence(),
        tag: tag(&[7; 16], &claim.id),
        outcome: *outcome,
    };
    let mut names: Vec<Name> = claims.iter().map(name).collect();
    names.sort();
    names.dedup();
    List::new(names).unwrap()
}

pub(crate) fn freeze_with(author: AuthorId, change: impl FnOnce(&mut Freeze)) -> Vec<u8> {
    let mut record =
        Freeze { version: VERSION, author, certificate: 1, epoch: 5, reason: FreezeReason::Lost };
    change(&mut record);
    let key = online(author.bank, record.certificate);
    signed(record, &key, Item::Freeze)
}

/// Returns an encoded bank bulletin (periodic signed status), edited by `change`. By default its
/// freeze list is empty.
pub(crate) fn bulletin_with(
    bank: BankNumber,
    epoch: u32,
    time: u32,
    change: impl FnOnce(&mut Bulletin),
) -> Vec<u8> {
    let mut record = Bulletin {
        version: VERSION,
        bank,
        certificate: 1,
        epoch,
        time,
        freezes: 0,
        freezes_digest: freezes_digest(&id(), vec![]),
        journal_head: Hash([1; 32]),
    };
    change(&mut record);
    let key = online(bank, record.certificate);
    signed(record, &key, Item::Bulletin)
}

/// Returns a signed receipt with dummy ciphertext, which is enough for relaying tests.
pub(crate) fn receipt(signer: AuthorId, number: u32, content: u8) -> Vec<u8> {
    let record = Receipt {
        version: VERSION,
        signer,
        signer_sealing: SealingKey([5; 32]),
        payer_bank: A,
        iv: Hash([content; 32]),
        wrapped_key: [content; 32],
        sealed: [content; STATEMENT_BYTES],
    };
    signed(record, &author_key(number), Item::Receipt)
}

/// A test author that signs any header, including contradicting ones.
#[derive(Clone)]
pub(crate) struct Writer {
    pub(crate) id: AuthorId,
    number: u32,
    /// The last appended entry, from which [`Writer::pay`] continues the log.
    pub(crate) last: Option<Claim>,
}

/// A signed test entry, with its encoding and its header summary.
#[derive(Clone)]
pub(crate) struct SignedEntry {
    pub(crate) bytes: Vec<u8>,
    pub(crate) claim: Claim,
    pub(crate) entry: Verified<Entry>,
}

impl Writer {
    pub(crate) fn new(bank: BankNumber, number: u32) -> Self {
        Self { id: author(bank, number), number, last: None }
    }

    /// Returns a valid header for this author's next log entry, which spends `minor` under grant
    /// number `serial`.
    pub(crate) fn next(&self, kind: Kind, serial: u16, minor: u64) -> Header {
        let same = self.last.filter(|last| last.serial.0 == serial);
        let start = same.map_or(0, |last| last.spent_total.minor());
        let position = self.last.map_or(Position::First, |last| Position::After {
            sequence: last.sequence() + 1,
            previous: last.id,
        });
        Header {
            version: VERSION,
            kind,
            author: self.id,
            position,
            time: NOW,
            serial: Serial(serial),
            amount: amount(minor),
            spent_total: amount(start + minor),
            body_hash: Hash([0; 32]),
        }
    }

    /// Signs an entry with this header and body, without appending it to the log.
    pub(crate) fn sign(&self, mut header: Header, body: &[u8]) -> SignedEntry {
        header.body_hash = body_hash(&id(), body);
        let entry = Entry::sign(&id(), header, body.to_vec(), &author_key(self.number)).unwrap();
        let bytes = Item::Entry((*entry).clone()).encode();
        SignedEntry { bytes, claim: entry.claim(), entry }
    }

    /// Appends a payment of `minor` currency units under grant number 1.
    pub(crate) fn pay(&mut self, minor: u64) -> SignedEntry {
        self.append(Kind::PAYMENT, 1, minor, b"")
    }

    /// Signs the next entry and appends it to the log.
    pub(crate) fn append(
        &mut self,
        kind: Kind,
        serial: u16,
        minor: u64,
        body: &[u8],
    ) -> SignedEntry {
        let written = self.sign(self.next(kind, serial, minor), body);
        self.last = Some(written.claim);
        written
    }

    /// Returns a header for a payment of `minor` at an arbitrary sequence number, as if `from` had
    /// already been spent under the grant. The previous-entry hash is a dummy.
    pub(crate) fn at(&self, sequence: u32, serial: u16, from: u64, minor: u64) -> Header {
        let position = match sequence {
            0 => Position::First,
            _ => Position::After { sequence, previous: Hash([9; 32]) },
        };
        let header = self.next(Kind::PAYMENT, serial, minor);
        Header { position, spent_total: amount(from + minor), ..header }
    }
}

/// Returns the encoded double-spend proof for two contradicting entries.
pub(crate) fn proof(a: &SignedEntry, b: &SignedEntry) -> Vec<u8> {
    let proof = Proof::new(&id(), &a.entry.verified_header(), &b.entry.verified_header()).unwrap();
    Item::Proof(proof.into_inner()).encode()
}

/// Returns a minimal payment plaintext addressed to `payee`.
pub(crate) fn plaintext(payee: AuthorId) -> Plaintext {
    Plaintext::Payment(Payment {
        payee,
        request: RequestId([1; 8]),
        memo: Text::default(),
        category: 0,
        place: None,
        group: None,
    })
}

/// An in-memory item store.
#[derive(Clone, Default)]
pub(crate) struct MemoryStore(pub(crate) BTreeMap<Key, Vec<u8>>);

impl Shelf for MemoryStore {
    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        self.0.item(key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        self.0.items(author)
    }
}

/// A replica with its in-memory item store.
#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) replica: Replica,
    pub(crate) shelf: MemoryStore,
    pub(crate) faults: usize,
}

impl Default for Node {
    fn default() -> Self {
        Self { replica: Replica::new(network()), shelf: MemoryStore::default(), faults: 0 }
    }
}

impl Node {
    /// Creates a node and applies `items` to it in order.
    pub(crate) fn with(items: &[Vec<u8>]) -> Self {
        let mut node = Self::default();
        for item in items {
            node.ingest(item);
        }
        node
    }

    /// Decodes, verifies, applies and stores an item. Returns `None` if decoding or verification
    /// fails.
    pub(crate) fn apply(&mut self, bytes: &[u8]) -> Option<Applied> {
        let cached = VERIFIED.with_borrow(|cache| cache.get(bytes).cloned());
        let item = match cached {
            Some(item) => item,
            None => {
                let item = self.replica.trust().verify(Item::decode(&id(), bytes).ok()?).ok()?;
                if matches!(
                    item,
                    VerifiedItem::Entry(_) | VerifiedItem::Proof(_) | VerifiedItem::Receipt(_)
                ) {
                    VERIFIED.with_borrow_mut(|cache| cache.insert(bytes.to_vec(), item.clone()));
                }
                item
            }
        };
        let applied = self.replica.apply(item, &self.shelf);
        for change in &applied.changes {
            match change {
                Change::Put { key, bytes } => drop(self.shelf.0.insert(*key, bytes.clone())),
                Change::Delete { key } => drop(self.shelf.0.remove(key)),
            }
        }
        self.faults += usize::from(applied.fault.is_some());
        Some(applied)
    }

    /// Verifies and stores an item. Returns the resulting status, or `None` if the item is invalid.
    pub(crate) fn ingest(&mut self, bytes: &[u8]) -> Option<Status> {
        self.apply(bytes).map(|applied| applied.status)
    }

    /// Returns all stored records in dependency order: bank records, double-spend proofs,
    /// replicated log entries, then records that are only cached.
    pub(crate) fn items(&self) -> Vec<Vec<u8>> {
        let rank = |key: &Key| match key {
            Key::Certificate(..) => 0,
            Key::Bulletin(_) => 1,
            Key::Grant(..) => 2,
            Key::Checkpoint(_) => 3,
            Key::Freeze(_) => 4,
            Key::Proof(_) => 5,
            Key::Entry(author, id) => {
                let known = self.author(author).unwrap();
                if known.entries().any(|claim| claim.id == *id) { 6 } else { 7 }
            }
            Key::Receipt(..) => 8,
        };
        let mut held: Vec<_> = self.shelf.0.iter().map(|(key, item)| (rank(key), item)).collect();
        held.sort_by_key(|(rank, _)| *rank);
        held.into_iter().map(|(_, item)| item.clone()).collect()
    }

    /// Applies all items of `other` in dependency order.
    pub(crate) fn merge(&mut self, other: &Node) {
        for item in other.items() {
            self.ingest(&item);
        }
    }

    pub(crate) fn digest(&self) -> Hash {
        self.replica.digest()
    }

    /// Returns an author's state, loading it from the item store if necessary.
    pub(crate) fn author(&self, author: &AuthorId) -> Option<&Author> {
        self.replica.author(author, &self.shelf)
    }

    /// Returns whether this node holds a double-spend proof against the author.
    pub(crate) fn proven(&self, author: &AuthorId) -> bool {
        self.replica.is_proven(author)
    }

    /// Returns the sequence numbers of an author's stored entries, excluding those that are only
    /// cached.
    pub(crate) fn core(&self, author: &AuthorId) -> Vec<u32> {
        let known = self.author(author);
        known.map_or(vec![], |known| known.entries().map(Claim::sequence).collect())
    }
}
