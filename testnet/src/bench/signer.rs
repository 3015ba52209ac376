//! Generates signed records for the sync benchmark: one bank and any number of authors (devices),
//! with real keys derived from one seed. Payment bodies are random bytes of realistic length,
//! because relays see only ciphertext.

use anyhow::{Result, anyhow};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::bulletin::{Bulletin, freezes_digest};
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, body_hash};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Bank, Definition, Network};
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::sign::SecretKey;
use hundi_ledger::trust::VerifiedItem;
use hundi_seeded::SeededRng;
use std::ops::Range;

/// Start time of the network, in Unix seconds.
pub(super) const START: u32 = 1_700_000_000;
/// Period over which the authors' start times are spread, in seconds.
const SPREAD_SECONDS: u32 = 30 * 86_400;
/// Size of an encrypted payment body with a 16-byte memo, in bytes.
const BODY_BYTES: usize = 127;
const BANK: BankNumber = BankNumber(1);
/// Number of authors generated and applied at a time, to bound memory.
pub const BATCH: usize = 8 * 1024;
/// Spending limit of every generated grant, in minor units.
const LIMIT_MINOR: u64 = 1_000_000;

/// The records that each generated author starts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    /// Whether each author also has an enrolment grant: a certificate with a zero limit that
    /// registers its key.
    pub enrolled: bool,
    /// Number of log entries per author, from 1 to 64. Nodes relay at most 64 of an author's
    /// unsettled entries.
    pub entries: u32,
}

/// A generated record, encoded and timestamped.
#[derive(Clone, Debug)]
pub struct Piece {
    /// The entry's timestamp or the grant's start time, in Unix seconds.
    pub time: u32,
    /// Canonical encoding of the record.
    pub bytes: Vec<u8>,
}

/// An author, with the sequence number and hash of the latest entry in its log.
#[derive(Clone, Debug)]
pub struct Writer {
    /// The author's identity: home bank and signing key.
    pub id: AuthorId,
    pub(super) number: u64,
    pub(super) last: Option<(u32, Hash)>,
    spent: u64,
    /// Timestamp of the author's newest record, in Unix seconds.
    pub time: u32,
}

/// An author with its records, in a valid order for applying them.
pub type Enrolled = (Writer, Vec<(Piece, VerifiedItem)>);

/// Signs records on behalf of the bank and every author.
#[derive(Debug)]
pub struct Signer {
    seed: u64,
    shape: Shape,
    network: Network,
    online: SecretKey,
    currency: Currency,
}

impl Signer {
    /// Creates a signer whose keys are derived from `seed`.
    ///
    /// # Errors
    /// Fails if the generated network definition is invalid.
    pub fn new(seed: u64, shape: Shape) -> Result<Self> {
        Ok(Self {
            seed,
            shape,
            network: network(&secret(seed, u64::MAX))?,
            online: secret(seed, u64::MAX - 1),
            currency: Currency::new("INR")?,
        })
    }

    /// Returns the generated network definition.
    pub fn network(&self) -> &Network {
        &self.network
    }

    fn network_id(&self) -> NetworkId {
        self.network.id()
    }

    /// Returns the bank's key certificate and first bulletin (signed heartbeat), encoded.
    ///
    /// # Errors
    /// Fails if a generated record is invalid.
    pub fn bank_items(&self) -> Result<[Vec<u8>; 2]> {
        let root = &secret(self.seed, u64::MAX);
        let certificate = Certificate {
            version: VERSION,
            bank: BANK,
            number: 1,
            key: self.online.public(),
            roles: ROLE_ISSUE | ROLE_SETTLE,
            honours: List::default(),
        };
        let bulletin = Bulletin {
            version: VERSION,
            bank: BANK,
            certificate: 1,
            epoch: 1,
            time: START,
            freezes: 0,
            freezes_digest: freezes_digest(&self.network_id(), Vec::new()),
            journal_head: Hash([1; 32]),
        };
        let certificate = sign(&self.network_id(), certificate, root)?.into_inner();
        let bulletin = sign(&self.network_id(), bulletin, &self.online)?.into_inner();
        Ok([Item::Certificate(certificate).encode(), Item::Bulletin(bulletin).encode()])
    }

    /// Generates the initial records of the authors in `numbers`, using every core.
    ///
    /// # Errors
    /// Fails if a generated record is invalid.
    pub fn sign(&self, numbers: Range<usize>) -> Result<Vec<Enrolled>> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let numbers: Vec<usize> = numbers.collect();
        let share = numbers.len().div_ceil(cores).max(1);
        std::thread::scope(|scope| {
            let work = |share: &[usize]| share.iter().map(|at| self.author(*at)).collect();
            let workers: Vec<_> = numbers
                .chunks(share)
                .map(|share| scope.spawn(move || -> Result<Vec<_>> { work(share) }))
                .collect();
            let mut all = Vec::with_capacity(numbers.len());
            for worker in workers {
                all.extend(worker.join().map_err(|_| anyhow!("a signing thread died"))??);
            }
            Ok(all)
        })
    }

    /// Generates author `number` and its initial records.
    ///
    /// # Errors
    /// Fails if a generated record is invalid.
    pub fn author(&self, number: usize) -> Result<Enrolled> {
        let number = u64::try_from(number)?;
        let time = START
            + u32::try_from(
                SeededRng::with_stream(self.seed, number).below(u64::from(SPREAD_SECONDS)),
            )?;
        self.enrol(number, time)
    }

    /// Generates a new author's grants and first log entries, starting at `time`.
    ///
    /// # Errors
    /// Fails if a generated record is invalid.
    pub fn enrol(&self, number: u64, time: u32) -> Result<Enrolled> {
        let key = secret(self.seed, number);
        let id = AuthorId { bank: BANK, key: key.public() };
        let mut writer = Writer { id, number, last: None, spent: 0, time };
        let mut items = Vec::new();
        let serials = if self.shape.enrolled { 0..=1 } else { 1..=1 };
        for serial in serials {
            items.push(self.grant(&writer, serial)?);
        }
        for _ in 0..self.shape.entries {
            let time = writer.time + 60;
            items.push(self.pay(&mut writer, time)?);
        }
        Ok((writer, items))
    }

    fn grant(&self, writer: &Writer, serial: u16) -> Result<(Piece, VerifiedItem)> {
        let mut rng = SeededRng::with_stream(self.seed ^ 1, writer.number);
        let enrolment = serial == 0;
        let limit = amount(if enrolment { 0 } else { LIMIT_MINOR })?;
        let record = Grant {
            version: VERSION,
            author: writer.id,
            certificate: 1,
            epoch: 1,
            author_sealing: SealingKey(rng.array()),
            bank_sealing: SealingKey([4; 32]),
            serial: Serial(serial),
            currency: self.currency,
            flags: 0,
            limit,
            cap: limit,
            guarantee: Amount::ZERO,
            not_before: writer.time,
            expiry: u32::MAX,
            claim_until: u32::MAX,
            first_sequence: 0,
            carry_to: 63,
            unsettled_max: 10,
            penalty_percent: 10,
            penalty_floor_percent: 30,
            policy: None,
            display_name: None,
        };
        let signed = sign(&self.network_id(), record, &self.online)?;
        let item = Item::Grant((*signed).clone());
        Ok((piece(&item, writer.time), VerifiedItem::Grant(signed)))
    }

    /// Signs the author's next payment, with timestamp `time`.
    ///
    /// # Errors
    /// Fails if the generated record is invalid.
    pub fn pay(&self, writer: &mut Writer, time: u32) -> Result<(Piece, VerifiedItem)> {
        let sequence = writer.last.map_or(0, |(sequence, _)| sequence + 1);
        let position = writer
            .last
            .map_or(Position::First, |(_, previous)| Position::After { sequence, previous });
        let mut rng =
            SeededRng::with_stream(self.seed ^ 2, writer.number << 8 | u64::from(sequence));
        let body = rng.array::<BODY_BYTES>().to_vec();
        let minor = 1 + rng.below(9_999);
        let header = Header {
            version: VERSION,
            kind: Kind::PAYMENT,
            author: writer.id,
            position,
            time,
            serial: Serial(1),
            amount: amount(minor)?,
            spent_total: amount(writer.spent + minor)?,
            body_hash: body_hash(&self.network_id(), &body),
        };
        let key = secret(self.seed, writer.number);
        let entry = Entry::sign(&self.network_id(), header, body, &key)?;
        writer.last = Some((sequence, entry.id()));
        writer.spent += minor;
        writer.time = time;
        let item = Item::Entry((*entry).clone());
        Ok((piece(&item, time), VerifiedItem::Entry(entry)))
    }
}

fn piece(item: &Item, time: u32) -> Piece {
    Piece { time, bytes: item.encode() }
}

fn amount(minor: u64) -> Result<Amount> {
    Ok(Amount::new(minor)?)
}

fn secret(seed: u64, number: u64) -> SecretKey {
    SecretKey::from_seed(&SeededRng::with_stream(seed ^ 3, number).bytes())
}

fn network(root: &SecretKey) -> Result<Network> {
    let bank = Bank { number: BANK, root: root.public(), name: Text::new("Bank")? };
    let definition = Definition {
        version: VERSION,
        name: Text::new("Bench")?,
        start: START,
        epoch_seconds: 3_600,
        banks: List::new(vec![bank])?,
    };
    Ok(Network::new(definition)?)
}
