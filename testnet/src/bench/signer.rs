//! Generates signed records for the sync benchmark: one bank and any number of authors (devices),
//! with real keys derived from one seed. Payment bodies are random bytes of realistic length,
//! because relays see only ciphertext.

use anyhow::{Result, anyhow};
use hundi_ledger::id::{AuthorId, Hash, SealingKey, Serial};
use hundi_ledger::record::VERSION;
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, body_hash};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::sign::SecretKey;
use hundi_ledger::trust::VerifiedItem;
use hundi_people::{BANK, Bank, Issuer, START, amount, network};
use hundi_seeded::SeededRng;
use std::ops::Range;

/// Period over which the authors' start times are spread, in seconds.
const SPREAD_SECONDS: u32 = 30 * 86_400;
/// Size of an encrypted payment body with a 16-byte memo, in bytes.
const BODY_BYTES: usize = 127;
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
    issuer: Issuer,
}

impl Signer {
    /// Creates a signer whose keys are derived from `seed`.
    pub fn new(seed: u64, shape: Shape) -> Self {
        let bank = Bank { number: BANK, name: "Bank", seeds: [key_seed(seed, u64::MAX); 4] };
        let network = network("Bench", START, 3_600, &[bank]);
        let issuer = Issuer::with_keys(network, bank.root(), secret(seed, u64::MAX - 1));
        Self { seed, shape, issuer }
    }

    /// Returns the generated network definition.
    pub fn network(&self) -> &Network {
        &self.issuer.network
    }

    /// Returns the bank's key certificate and first bulletin (signed heartbeat), encoded.
    pub fn bank_items(&self) -> [Vec<u8>; 2] {
        [self.issuer.certificate(), self.issuer.bulletin(1, START)]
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
            items.push(self.grant(&writer, serial));
        }
        for _ in 0..self.shape.entries {
            let time = writer.time + 60;
            items.push(self.pay(&mut writer, time)?);
        }
        Ok((writer, items))
    }

    fn grant(&self, writer: &Writer, serial: u16) -> (Piece, VerifiedItem) {
        let sealing = SealingKey(SeededRng::with_stream(self.seed ^ 1, writer.number).array());
        let limit = if serial == 0 { 0 } else { LIMIT_MINOR };
        let signed = self.issuer.sign_grant(Grant {
            bank_sealing: SealingKey([4; 32]),
            not_before: writer.time,
            expiry: u32::MAX,
            claim_until: u32::MAX,
            carry_to: 63,
            ..self.issuer.grant(writer.id, sealing, serial, limit)
        });
        let item = Item::Grant((*signed).clone());
        (piece(&item, writer.time), VerifiedItem::Grant(signed))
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
            amount: amount(minor),
            spent_total: amount(writer.spent + minor),
            body_hash: body_hash(&self.issuer.id(), &body),
        };
        let key = secret(self.seed, writer.number);
        let entry = Entry::sign(&self.issuer.id(), header, body, &key)?;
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

fn key_seed(seed: u64, number: u64) -> [u8; 32] {
    SeededRng::with_stream(seed ^ 3, number).bytes()
}

fn secret(seed: u64, number: u64) -> SecretKey {
    SecretKey::from_seed(&key_seed(seed, number))
}
