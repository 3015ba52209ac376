//! Parallel preprocessing of submitted items: decoding, batch signature verification and
//! decryption. Worker threads can do it in advance, each with one [`Part`].
//!
//! A signature result is always reused. A decrypted body is reused only if the state still
//! specifies the same keys, and a verified bank record only if the trusted certificates are
//! unchanged. The bank prepares any remaining items itself, so verdicts never depend on how much
//! was done in advance.

use crate::bank::Bank;
use crate::input::Keys;
use crate::limits::{
    ITEMS_PER_SUBMISSION_MAX, PART_ITEMS_MIN, RECEIPTS_REMEMBERED, VERIFIED_AGAIN_TOGETHER,
};
use crate::past::ArchivedEntry;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::{Hash, NetworkId, PublicKey, SealingKey, Signature};
use hundi_ledger::record::entry::{Entry, Header, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::seal::{OpenError, content_key, open};
use hundi_ledger::sign::{SignatureError, Verifier};
use hundi_ledger::trust::{Trust, VerifiedItem, VerifyError};

/// A batch of decoded items, some of which may already be verified and decrypted.
#[derive(Clone, Debug)]
pub struct Submission {
    network: NetworkId,
    pub(crate) pieces: Vec<SubmittedItem>,
}

/// One item of a submission. Payloads are boxed because they are moved often.
#[derive(Clone, Debug)]
pub(crate) enum SubmittedItem {
    /// Skipped because the submission is full, or currently moved out to a worker.
    Absent,
    /// The bytes failed to decode.
    Malformed,
    /// A double-spend proof or a bank-signed record.
    Record(Box<SubmittedRecord>),
    Entry(Box<SignedItem<Entry>>),
    Receipt(Box<SignedItem<Signed<Receipt>>>),
}

/// A double-spend proof or bank-signed record. Once verified, it carries the result and the trust
/// store used.
#[derive(Clone, Debug)]
pub(crate) struct SubmittedRecord {
    pub(crate) item: Item,
    pub(crate) verdict: Option<(Arc<Trust>, Result<VerifiedItem, VerifyError>)>,
}

/// A submitted entry or receipt, with the results of preprocessing.
#[derive(Clone, Debug)]
pub(crate) struct SignedItem<T> {
    /// Hash of the complete bytes.
    pub(crate) bytes: Hash,
    pub(crate) thing: SignatureStatus<T>,
    /// Whether the submitter has verified the signature.
    is_trusted: bool,
    /// The entry's decryption result, if decryption was attempted.
    pub(crate) reading: Option<Decryption>,
    /// The entry's archived state, if it was looked up.
    pub(crate) archived: Option<Arc<ArchivedEntry>>,
}

impl<T> SignedItem<T> {
    fn new(bytes: &[u8], thing: T) -> Box<Self> {
        let bytes = Hash(*blake3::hash(bytes).as_bytes());
        Box::new(Self {
            bytes,
            thing: SignatureStatus::Unverified(thing),
            is_trusted: false,
            reading: None,
            archived: None,
        })
    }
}

const _: () = assert!(size_of::<SignedItem<Entry>>() <= 1024, "size of an item without its body");

/// A signed item and its verification status.
#[derive(Clone, Debug)]
pub(crate) enum SignatureStatus<T> {
    Unverified(T),
    Verified(Verified<T>),
    /// The signature is invalid. Only the item's id is retained.
    Forged(Hash),
}

impl<T> SignatureStatus<T> {
    fn check(&mut self, id: Hash, verify: impl FnOnce(T) -> Result<Verified<T>, SignatureError>) {
        *self = match mem::replace(self, SignatureStatus::Forged(id)) {
            SignatureStatus::Unverified(thing) => {
                verify(thing).map_or(SignatureStatus::Forged(id), SignatureStatus::Verified)
            }
            checked => checked,
        };
    }
}

/// The bank's and the author's public encryption keys. Their shared secret decrypts the author's
/// entries.
pub(crate) type SealingKeys = (SealingKey, SealingKey);

/// The result of decrypting an entry's body.
pub(crate) type DecryptResult = Result<Plaintext, OpenError>;

/// A decryption result and the keys that produced it.
#[derive(Clone, Debug)]
pub(crate) struct Decryption {
    pub(crate) pair: SealingKeys,
    pub(crate) opened: DecryptResult,
}

impl Submission {
    /// Creates an empty submission.
    pub fn new(network: &NetworkId) -> Self {
        Self { network: *network, pieces: Vec::new() }
    }

    /// Decodes `items` into a submission.
    pub fn decode(network: &NetworkId, items: &[Vec<u8>]) -> Self {
        let mut submission = Self::new(network);
        submission.pieces.reserve_exact(items.len());
        for bytes in items {
            if submission.is_full() {
                submission.pieces.push(SubmittedItem::Absent);
                continue;
            }
            match Item::decode(network, bytes) {
                Ok(item) => submission.pieces.push(SubmittedItem::new(bytes, item)),
                Err(_) => submission.pieces.push(SubmittedItem::Malformed),
            }
        }
        submission
    }

    /// Adds an item decoded from `bytes` for the same network. A full submission adds only a
    /// placeholder.
    pub fn push(&mut self, bytes: &[u8], item: Item) {
        let full = self.is_full();
        self.pieces.push(if full {
            SubmittedItem::Absent
        } else {
            SubmittedItem::new(bytes, item)
        });
    }

    /// Like [`Submission::push`], for an item whose signature **the caller has verified**.
    pub fn push_verified(&mut self, bytes: &[u8], item: Item) {
        self.push(bytes, item);
        match self.pieces.last_mut() {
            Some(SubmittedItem::Entry(it)) => it.is_trusted = true,
            Some(SubmittedItem::Receipt(it)) => it.is_trusted = true,
            _ => {}
        }
    }

    /// Whether the item limit is reached.
    pub fn is_full(&self) -> bool {
        self.pieces.len() >= ITEMS_PER_SUBMISSION_MAX
    }

    /// The id of each item; `None` for a malformed or skipped one.
    pub fn ids(&self) -> impl Iterator<Item = Option<Hash>> {
        self.pieces.iter().map(SubmittedItem::id)
    }

    /// The number of items.
    pub fn len(&self) -> usize {
        self.pieces.len()
    }

    /// Whether there are no items.
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }
}

impl SubmittedItem {
    fn new(bytes: &[u8], item: Item) -> Self {
        match item {
            Item::Entry(entry) => SubmittedItem::Entry(SignedItem::new(bytes, entry)),
            Item::Receipt(receipt) => SubmittedItem::Receipt(SignedItem::new(bytes, receipt)),
            item => SubmittedItem::Record(Box::new(SubmittedRecord { item, verdict: None })),
        }
    }

    /// Returns the item if it is a double-spend proof or a bank-signed record.
    pub(crate) fn record(self) -> Option<Item> {
        match self {
            SubmittedItem::Record(it) => Some(it.item),
            _ => None,
        }
    }

    pub(crate) fn id(&self) -> Option<Hash> {
        match self {
            SubmittedItem::Absent | SubmittedItem::Malformed => None,
            SubmittedItem::Record(it) => Some(it.item.id()),
            SubmittedItem::Entry(it) => Some(match &it.thing {
                SignatureStatus::Unverified(entry) => entry.id(),
                SignatureStatus::Verified(entry) => entry.id(),
                SignatureStatus::Forged(id) => *id,
            }),
            SubmittedItem::Receipt(it) => Some(match &it.thing {
                SignatureStatus::Unverified(receipt) => receipt.id(),
                SignatureStatus::Verified(receipt) => receipt.id(),
                SignatureStatus::Forged(id) => *id,
            }),
        }
    }

    fn is_trusted(&self) -> bool {
        matches!(self, SubmittedItem::Entry(it) if it.is_trusted)
            || matches!(self, SubmittedItem::Receipt(it) if it.is_trusted)
    }

    /// The signer and content hash, if the item still needs verification.
    fn place(&self) -> Option<(PublicKey, Hash)> {
        let (signer, ..) = self.claim()?;
        match self {
            SubmittedItem::Entry(it) => Some((signer, it.bytes)),
            SubmittedItem::Receipt(it) => Some((signer, it.bytes)),
            _ => None,
        }
    }

    /// The key, id and signature, if the item still needs verification.
    fn claim(&self) -> Option<(PublicKey, Hash, Signature)> {
        match self {
            SubmittedItem::Entry(it) => match &it.thing {
                SignatureStatus::Unverified(entry) => {
                    Some((entry.header().author.key, entry.id(), entry.signature()))
                }
                _ => None,
            },
            SubmittedItem::Receipt(it) => match &it.thing {
                SignatureStatus::Unverified(receipt) => {
                    Some((receipt.signer.key, receipt.id(), receipt.signature()))
                }
                _ => None,
            },
            _ => None,
        }
    }
}

/// One worker thread's share of preprocessing. Items are sorted by signer, because batch
/// verification shares work between signatures of one key.
#[derive(Debug)]
pub struct Part {
    trust: Arc<Trust>,
    tasks: Vec<Task>,
}

#[derive(Debug)]
struct Task {
    /// The index of the submission, and of the item within it.
    at: (usize, usize),
    piece: SubmittedItem,
    /// The keys that decrypt the entry, according to the current state.
    pair: Option<SealingKeys>,
}

impl Bank {
    /// Moves the unprepared items out of `submissions` and splits them among `threads` workers.
    /// Skips duplicates and items that are already recorded.
    pub fn divide(&self, submissions: &mut [&mut Submission], threads: usize) -> Vec<Part> {
        let network = self.network.id();
        let mut tasks: Vec<Task> = Vec::new();
        let mut asked: BTreeMap<Hash, Arc<ArchivedEntry>> = BTreeMap::new();
        for (of, submission) in submissions.iter_mut().enumerate() {
            // Ids include the network. An item decoded for another network would wrongly verify.
            assert_eq!(submission.network, network, "a submission to another network's bank");
            for (at, piece) in submission.pieces.iter_mut().enumerate() {
                let pair = match piece {
                    SubmittedItem::Record(it) if it.verdict.is_none() => None,
                    SubmittedItem::Entry(it) => {
                        if self.is_recorded(it, &mut asked) {
                            continue;
                        }
                        match &it.thing {
                            SignatureStatus::Unverified(entry) => {
                                // An unverified entry must not cause a read of the archive.
                                let header = entry.header();
                                self.grant(&header.author.key, header.serial)
                                    .and_then(|_| self.pair_of(header))
                            }
                            _ => continue,
                        }
                    }
                    SubmittedItem::Receipt(it) => match &it.thing {
                        SignatureStatus::Unverified(receipt)
                            if receipt.payer_bank == self.state.bank
                                && !self.taken.has(&it.bytes) =>
                        {
                            None
                        }
                        _ => continue,
                    },
                    _ => continue,
                };
                let piece = mem::replace(piece, SubmittedItem::Absent);
                tasks.push(Task { at: (of, at), piece, pair });
            }
        }
        // Sorting by 8-byte prefixes nearly always suffices. Missed duplicates are caught later.
        let begins = |bytes: [u8; 32]| bytes.first_chunk().copied().map(u64::from_be_bytes);
        let place = |task: &Task| task.piece.place().map(|(key, id)| (begins(key.0), begins(id.0)));
        tasks.sort_by_cached_key(place);
        let looked_at =
            if tasks.is_empty() { BTreeSet::new() } else { checked_hashes(submissions) };
        let mut last = None;
        let is_repeated = |task: &mut Task| {
            let place = task.piece.place();
            let again = place.is_some_and(|(_, bytes)| looked_at.contains(&bytes));
            mem::replace(&mut last, place) == place && place.is_some() || again
        };
        let repeated = tasks.extract_if(.., is_repeated).collect();
        let part = |tasks| Part { trust: Arc::clone(&self.trust), tasks };
        part(repeated).give_back(submissions);
        let size = tasks.len().div_ceil(threads.max(1)).max(PART_ITEMS_MIN);
        let mut parts = Vec::new();
        while !tasks.is_empty() {
            let rest = tasks.split_off(tasks.len().min(size));
            parts.push(part(mem::replace(&mut tasks, rest)));
        }
        parts
    }

    /// Whether an identical entry is already recorded. Caches the archive lookup with the item, so
    /// that settlement need not repeat it.
    fn is_recorded(
        &self,
        arrived: &mut SignedItem<Entry>,
        asked: &mut BTreeMap<Hash, Arc<ArchivedEntry>>,
    ) -> bool {
        let SignatureStatus::Unverified(entry) = &arrived.thing else { return false };
        let (header, id, bytes) = (entry.header(), entry.id(), Some(arrived.bytes));
        if let Some(held) = self.state.entries.get(&id) {
            return held.bytes == bytes;
        }
        if header.author.bank != self.state.bank || !self.may_be_archived(header) {
            return false;
        }
        let network = self.network.id();
        let archived =
            asked.entry(id).or_insert_with(|| Arc::new(self.past.archived(&network, &id)));
        arrived.archived = Some(Arc::clone(archived));
        self.past.entry_after(archived, &network, &id).is_some_and(|held| held.bytes == bytes)
    }

    /// Whether the entry may have been recorded and then evicted from memory. Only the prefix of a
    /// log in which every entry has an outcome is evicted, and never for a double spender.
    pub(crate) fn may_be_archived(&self, header: &Header) -> bool {
        let author = self.state.authors.get(&header.author.key);
        author.is_some_and(|author| {
            !author.whole && author.is_behind(header.kind.class(), header.sequence())
        })
    }
}

/// The content hashes of entries whose signatures were already checked.
fn checked_hashes(submissions: &[&mut Submission]) -> BTreeSet<Hash> {
    let pieces = submissions.iter().flat_map(|submission| &submission.pieces);
    let looked_at = pieces.filter_map(|piece| match piece {
        SubmittedItem::Entry(it) if !matches!(it.thing, SignatureStatus::Unverified(_)) => {
            Some(it.bytes)
        }
        _ => None,
    });
    looked_at.collect()
}

/// A two-generation cache of processed receipts, by content hash. It only avoids repeated
/// verification and never affects a decision.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReceiptCache {
    young: BTreeSet<Hash>,
    old: BTreeSet<Hash>,
}

impl ReceiptCache {
    pub(crate) fn has(&self, bytes: &Hash) -> bool {
        self.young.contains(bytes) || self.old.contains(bytes)
    }

    pub(crate) fn insert(&mut self, bytes: Hash) {
        if self.young.len() >= RECEIPTS_REMEMBERED {
            self.old = mem::take(&mut self.young);
        }
        self.young.insert(bytes);
    }
}

impl Bank {
    /// Returns the keys that decrypt an entry: the bank's encryption key named in the grant, and
    /// the author's. `None` for entry kinds that the bank does not read.
    pub(crate) fn pair_of(&self, header: &Header) -> Option<SealingKeys> {
        let read = matches!(header.kind, Kind::PAYMENT | Kind::REFUND | Kind::GRANT_REQUEST);
        let author = self.authors().get(&header.author.key).filter(|_| read)?;
        let grant = self.find_grant(&header.author.key, header.serial)?;
        Some((grant.grant.bank_sealing, author.sealing))
    }
}

impl Part {
    /// Batch-verifies entries and receipts, decrypts the valid entries, and verifies other items
    /// individually. For `seed`, see [`hundi_ledger::sign::verify_batch`].
    #[must_use]
    pub fn prepare(
        mut self,
        seed: [u8; 32],
        keys: &Keys,
        verifier: &mut Verifier,
        shared: &mut SharedSecrets,
    ) -> Self {
        let claims = |tasks: &[Task]| {
            tasks
                .iter()
                .filter(|it| !it.piece.is_trusted())
                .filter_map(|it| it.piece.claim())
                .collect::<Vec<_>>()
        };
        let all_hold = verifier.verify_ahead(&claims(&self.tasks), seed);
        // Retry a failed batch in chunks, so that one forgery does not slow down all other items.
        for tasks in self.tasks.chunks_mut(VERIFIED_AGAIN_TOGETHER) {
            if !all_hold {
                verifier.verify_ahead(&claims(tasks), seed);
            }
            for task in tasks {
                task.verify(&self.trust, verifier);
                task.read(&self.trust.network().id(), keys, shared);
            }
        }
        self
    }

    /// The number of items.
    pub fn len(&self) -> usize {
        self.tasks.len()
    }

    /// Whether there are no items.
    pub fn is_empty(&self) -> bool {
        self.tasks.is_empty()
    }

    /// Returns the items to the positions from which [`Bank::divide`] took them.
    pub fn give_back(self, submissions: &mut [&mut Submission]) {
        for Task { at: (of, at), piece, .. } in self.tasks {
            let submission = submissions.get_mut(of);
            if let Some(place) = submission.and_then(|submission| submission.pieces.get_mut(at)) {
                *place = piece;
            }
        }
    }
}

impl Task {
    fn verify(&mut self, trust: &Arc<Trust>, verifier: &mut Verifier) {
        if let SubmittedItem::Record(it) = &mut self.piece {
            it.verdict = Some((Arc::clone(trust), trust.verify_with(it.item.clone(), verifier)));
        }
        let Some(claim @ (_, id, _)) = self.piece.claim() else { return };
        verifier.assume_valid(self.piece.is_trusted().then_some(claim));
        match &mut self.piece {
            SubmittedItem::Entry(it) => it.thing.check(id, |entry| entry.verify_with(verifier)),
            SubmittedItem::Receipt(it) => {
                it.thing.check(id, |receipt| receipt.verify_with(verifier))
            }
            _ => {}
        }
    }

    fn read(&mut self, network: &NetworkId, keys: &Keys, shared: &mut SharedSecrets) {
        let Some(pair) = self.pair else { return };
        if let SubmittedItem::Entry(it) = &mut self.piece
            && let SignatureStatus::Verified(entry) = &it.thing
        {
            let opened = read(network, entry.header(), entry.body(), pair, keys, shared);
            it.reading = opened.map(|opened| Decryption { pair, opened });
        }
    }
}

/// Decrypts an entry's body. Returns `None` if the bank cannot derive the shared secret of `pair`.
pub(crate) fn read(
    network: &NetworkId,
    header: &Header,
    body: &[u8],
    pair: SealingKeys,
    keys: &Keys,
    shared: &mut SharedSecrets,
) -> Option<DecryptResult> {
    let secret = keys.sealer(&pair.0)?;
    let shared = shared.agree(secret, &pair.1).ok()?;
    let key = content_key(network, &shared, &header.head());
    Some(open(network, header, body, &key).map(|opened| opened.plaintext))
}
