//! Computes a replica's core set (the records on which replicas converge) and its digest from an
//! unordered set of items. Follows the specification's "What is held" and "Digests" sections. The
//! convergence check (I1) compares the result with what nodes report.

use crate::decoded::DecodedFacts;
use crate::facts::ItemNumber;
use crate::hashes::hash;
use crate::records::{
    Author, Bulletin, Certificate, Checkpoint, Entry, Freeze, Frontier, Grant, Header, Item,
    Record, SignedHeader,
};
use crate::sync;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of certificates retained per bank.
const CERTIFICATES_MAX: usize = 16;
/// Maximum number of spending grants retained per author. The grant with serial number 0, which
/// only enrols the author, does not count.
const GRANTS_MAX: usize = 64;
/// Number of sequence numbers that relays replicate of each of an author's two logs (money and
/// documents).
const WINDOW: u32 = 64;

/// The records on which all replicas must converge (the core set), computed from a set of items.
pub(crate) struct Core {
    /// Digest over the state hashes of all banks and authors.
    pub(crate) digest: [u8; 32],
    /// Hash of each bank's replicated records, by bank number.
    pub(crate) banks: BTreeMap<u16, [u8; 32]>,
    /// Hash of each author's replicated records.
    pub(crate) authors: BTreeMap<Author, [u8; 32]>,
    /// Authors with a valid grant, each with the range of its log entries that relays forward.
    pub(crate) certified: BTreeMap<Author, CarryWindow>,
    /// Authors with a valid grant and a double-spend proof against them.
    pub(crate) proven: BTreeSet<Author>,
    /// Number of log entries among the replicated records.
    pub(crate) entries: u64,
}

/// The records that determine which of an author's log entries relays store and forward. Only
/// payees store the other entries.
#[derive(Default)]
pub(crate) struct CarryWindow {
    /// Serial numbers of the spending grants that are neither revoked nor expired.
    pub(crate) serials: BTreeSet<u16>,
    carry_to: u32,
    checkpoint: Option<Checkpoint>,
}

impl CarryWindow {
    /// Returns whether relays forward a log entry with this header, or did until the bank decided
    /// its outcome.
    pub(crate) fn covers(&self, header: &Header) -> bool {
        let last = if header.is_document() { WINDOW - 1 } else { self.carry_to };
        self.serials.contains(&header.serial) && header.sequence <= last
    }

    /// Returns whether the stored bank checkpoint shows that this log entry already has an outcome.
    pub(crate) fn is_decided(&self, one: &SignedHeader) -> bool {
        let sequence = one.header.sequence;
        !one.header.is_document()
            && self.checkpoint.as_ref().is_some_and(|held| {
                let passed = |at: &Frontier| {
                    (sequence, one.id) == (at.sequence, at.hash) || sequence < at.sequence
                };
                held.frontier.as_ref().is_some_and(passed)
                    || held.named(sequence, &one.id).is_some()
            })
    }
}

/// Sort key that selects the newest bank record: (certificate number, checkpoint or bulletin
/// number, id).
type Version = (u16, u32, [u8; 32]);
/// The highest-ranked record seen so far, with its rank. The record id breaks ties.
type Kept<'a, Rank, T> = Option<(Rank, &'a T)>;

fn keep<'a, Rank: Ord, T>(held: &mut Kept<'a, Rank, T>, rank: Rank, record: &'a T) {
    if held.as_ref().is_none_or(|(best, _)| *best < rank) {
        *held = Some((rank, record));
    }
}

/// The records retained for one author.
#[derive(Default)]
struct AuthorRecords<'a> {
    grants: BTreeMap<u16, Kept<'a, [u8; 32], Grant>>,
    checkpoint: Kept<'a, Version, Checkpoint>,
    /// The author's earliest freeze. The sort key is reversed so that the lowest epoch (bulletin
    /// number) wins.
    freeze: Kept<'a, std::cmp::Reverse<(u32, [u8; 32])>, Freeze>,
    proven: bool,
    entries: Vec<&'a Entry>,
}

/// The certificates and bulletins retained for all banks.
#[derive(Default)]
struct Banks<'a> {
    certificates: BTreeMap<u16, BTreeMap<u16, ([u8; 32], &'a Certificate)>>,
    bulletins: BTreeMap<u16, Kept<'a, Version, Bulletin>>,
}

impl<'a> Banks<'a> {
    /// Selects the certificates first, because they determine which bulletins verify.
    fn of(known: &'a DecodedFacts<'_>, items: &[ItemNumber]) -> Self {
        let mut banks = Self::default();
        for number in items {
            if let Some(Item { id, record: Record::Certificate(record), .. }) =
                known.verified_item(*number)
            {
                let of = banks.certificates.entry(record.bank).or_default();
                let held = of.entry(record.number).or_insert((*id, record));
                if held.0 < *id {
                    *held = (*id, record);
                }
            }
        }
        for of in banks.certificates.values_mut() {
            while of.len() > CERTIFICATES_MAX {
                of.pop_first();
            }
        }
        for number in items {
            if banks.verifies(known, *number)
                && let Some(Item { id, record: Record::Bulletin(record), .. }) = known.item(*number)
            {
                let rank = (record.certificate, record.epoch, *id);
                keep(banks.bulletins.entry(record.bank).or_default(), rank, record);
            }
        }
        banks
    }

    /// Returns whether a bank record verifies under the retained certificate that it refers to.
    fn verifies(&self, known: &DecodedFacts<'_>, number: ItemNumber) -> bool {
        let named =
            known.item(number).and_then(|item| crate::decoded::certificate_of(&item.record));
        let held = named.and_then(|(bank, number)| self.certificates.get(&bank)?.get(&number));
        held.is_some_and(|(id, _)| known.verifies_under(number, id))
    }

    /// Returns whether a record signed under `certificate` at `epoch` (a bulletin number) has not
    /// been revoked by a later certificate. See "Who may sign" in the specification.
    fn is_effective(&self, bank: u16, certificate: u16, epoch: u32) -> bool {
        let later = self.certificates.get(&bank).into_iter().flatten();
        let mut bounds = later
            .filter(|(number, _)| **number > certificate)
            .flat_map(|(_, (_, later))| &later.honours)
            .filter(|bound| bound.certificate == certificate);
        bounds.all(|bound| epoch <= bound.epoch_last)
    }

    fn time(&self, bank: u16) -> u32 {
        match self.bulletins.get(&bank) {
            Some(Some((_, held))) if self.is_effective(bank, held.certificate, held.epoch) => {
                held.time
            }
            _ => 0,
        }
    }

    fn elements(&self, network: &[u8; 32]) -> BTreeMap<u16, [u8; 32]> {
        let element = |(bank, of): (&u16, &BTreeMap<u16, ([u8; 32], &Certificate)>)| {
            let mut ids: Vec<[u8; 32]> = of.values().map(|(id, _)| *id).collect();
            if let Some(Some(((_, _, id), _))) = self.bulletins.get(bank) {
                ids.push(*id);
            }
            let name = bank.to_le_bytes();
            (*bank, hash("hundi v1 core element", network, &[&name, ids.as_flattened()]))
        };
        self.certificates.iter().map(element).collect()
    }
}

impl<'a> AuthorRecords<'a> {
    fn add_record(&mut self, banks: &Banks<'_>, id: [u8; 32], record: &'a Record) {
        match record {
            Record::Grant(grant) => keep(self.grants.entry(grant.serial).or_default(), id, grant),
            Record::Checkpoint(one) => {
                keep(&mut self.checkpoint, (one.certificate, one.number, id), one);
            }
            Record::Freeze(one)
                if banks.is_effective(one.author.bank, one.certificate, one.epoch) =>
            {
                keep(&mut self.freeze, std::cmp::Reverse((one.epoch, id)), one);
            }
            Record::Proof(_) => self.proven = true,
            Record::Entry(entry) => self.entries.push(entry),
            _ => {}
        }
    }

    /// Drops the lowest-numbered spending grants beyond `GRANTS_MAX`. The enrolment grant (serial
    /// number 0) is always retained.
    fn trim(&mut self) {
        let enrolled = usize::from(self.grants.contains_key(&0));
        while self.grants.len() > GRANTS_MAX + enrolled {
            let lowest = self.grants.keys().copied().find(|serial| *serial > 0);
            lowest.map(|serial| self.grants.remove(&serial));
        }
    }

    fn grants(&self) -> impl Iterator<Item = (&[u8; 32], &'a Grant)> {
        self.grants.values().flatten().map(|(id, grant)| (id, *grant))
    }

    fn in_force(banks: &Banks<'_>, grant: &Grant) -> bool {
        let bank = grant.author.bank;
        banks.is_effective(bank, grant.certificate, grant.epoch)
            && grant.claim_until >= banks.time(bank)
    }

    fn carry_window(&self, banks: &Banks<'_>) -> CarryWindow {
        let in_force = self.grants().filter(|(_, grant)| Self::in_force(banks, grant));
        let serials = in_force.map(|(_, grant)| grant.serial).collect();
        let checkpoint = self.checkpoint(banks).cloned();
        CarryWindow { serials, carry_to: self.carry_to(banks), checkpoint }
    }

    fn checkpoint(&self, banks: &Banks<'_>) -> Option<&'a Checkpoint> {
        let held = self.checkpoint.as_ref().map(|(_, held)| *held);
        held.filter(|one| banks.is_effective(one.author.bank, one.certificate, one.epoch))
    }

    fn carry_to(&self, banks: &Banks<'_>) -> u32 {
        let effective = self.grants().filter(|(_, grant)| {
            banks.is_effective(grant.author.bank, grant.certificate, grant.epoch)
        });
        let carried = effective.map(|(_, grant)| grant.carry_to);
        carried.chain(self.checkpoint(banks).map(|one| one.carry_to)).max().unwrap_or(0)
    }

    /// Returns the author's log entries that all replicas must hold, as sorted (is document,
    /// sequence number, id).
    fn core_entries(&self, banks: &Banks<'_>) -> BTreeSet<(bool, u32, [u8; 32])> {
        if self.proven {
            return BTreeSet::new();
        }
        let (checkpoint, carry_to) = (self.checkpoint(banks), self.carry_to(banks));
        let admitted = |entry: &&&Entry| {
            let (header, id) = (&entry.header, &entry.id);
            let grant = self.grants.get(&header.serial).and_then(Option::as_ref);
            let granted = grant.is_some_and(|(_, grant)| {
                Self::in_force(banks, grant)
                    && header.spent_total <= grant.limit
                    && header.sequence >= grant.first_sequence
            });
            if header.is_document() {
                return granted && header.sequence < WINDOW;
            }
            let carried = header.sequence <= carry_to && carry_to - header.sequence < WINDOW;
            let undecided = checkpoint.is_none_or(|one| {
                one.frontier.is_none_or(|frontier| header.sequence > frontier.sequence)
                    && one.named(header.sequence, id).is_none()
            });
            granted && carried && undecided
        };
        let place = |entry: &&Entry| (entry.header.is_document(), entry.header.sequence, entry.id);
        self.entries.iter().filter(admitted).map(place).collect()
    }

    fn element(
        &self,
        network: &[u8; 32],
        author: Author,
        entries: &BTreeSet<(bool, u32, [u8; 32])>,
    ) -> [u8; 32] {
        let mark = |name| hash(&format!("hundi v1 element {name}"), network, &[]);
        let mut parts: Vec<[u8; 32]> = self.grants().map(|(id, _)| *id).collect();
        parts.push(mark("checkpoint"));
        parts.extend(self.checkpoint.as_ref().map(|((_, _, id), _)| *id));
        parts.push(mark("evidence"));
        if self.freeze.is_some() || self.proven {
            parts.push(self.freeze.as_ref().map_or([0; 32], |(rank, _)| rank.0.1));
            parts.push([u8::from(self.proven); 32]);
        }
        parts.push(mark("entries"));
        parts.extend(entries.iter().map(|(_, _, id)| *id));
        hash("hundi v1 core element", network, &[&author.to_bytes(), parts.as_flattened()])
    }
}

/// Computes the records on which all replicas converge (the core set), for a replica that holds
/// `items`.
pub(crate) fn join(known: &DecodedFacts<'_>, items: &[ItemNumber]) -> Core {
    let network = &known.network.id;
    let banks = Banks::of(known, items);
    let mut logs: BTreeMap<Author, AuthorRecords<'_>> = BTreeMap::new();
    for number in items {
        let Some(item) = known.verified_item(*number) else { continue };
        let by_bank = crate::decoded::certificate_of(&item.record).is_some();
        if let Some(author) = item.author()
            && (!by_bank || banks.verifies(known, *number))
        {
            logs.entry(author).or_default().add_record(&banks, item.id, &item.record);
        }
    }
    let mut core = Core {
        digest: [0; 32],
        banks: banks.elements(network),
        authors: BTreeMap::new(),
        certified: BTreeMap::new(),
        proven: BTreeSet::new(),
        entries: 0,
    };
    for (author, mut log) in logs {
        log.trim();
        let reach = log.carry_window(&banks);
        if reach.serials.is_empty() {
            continue;
        }
        let entries = log.core_entries(&banks);
        core.authors.insert(author, log.element(network, author, &entries));
        core.certified.insert(author, reach);
        core.entries += entries.len() as u64;
        if log.proven {
            core.proven.insert(author);
        }
    }
    let elements: Vec<[u8; 32]> =
        core.banks.values().chain(core.authors.values()).copied().collect();
    core.digest = sync::digest(network, &sync::sum(&elements));
    core
}
