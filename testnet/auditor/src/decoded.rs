//! Decodes every item of a run once, and verifies signatures lazily with caching.

use crate::facts::{Facts, ItemNumber};
use crate::read::Refused;
use crate::records::{Author, Certificate, Entry, Item, Network, Record, SignedHeader};
use crate::signatures;
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

/// Certificates with their ids, by (bank, certificate number).
type Certificates = BTreeMap<(u16, u16), Vec<([u8; 32], Certificate)>>;

/// A run's observations, with all items decoded.
pub(crate) struct DecodedFacts<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) network: Network,
    items: Vec<Option<Item>>,
    holds: Vec<OnceCell<bool>>,
    /// All valid certificates. An adversary may sign several with the same number.
    certificates: Certificates,
    /// Cached verification results by (item, certificate id), used when certificates share a
    /// number.
    under: RefCell<BTreeMap<(ItemNumber, [u8; 32]), bool>>,
    entries: BTreeMap<[u8; 32], Vec<ItemNumber>>,
}

impl<'a> DecodedFacts<'a> {
    pub(crate) fn read(facts: &'a Facts) -> Result<Self, Refused> {
        let network = Network::read(&facts.network)?;
        let (mut items, mut holds) = (Vec::new(), Vec::new());
        let mut entries: BTreeMap<[u8; 32], Vec<ItemNumber>> = BTreeMap::new();
        for (number, bytes, checked) in facts.items.rows() {
            // Undecodable items come from adversaries and are ignored.
            let item = Item::read(&network.id, bytes).ok();
            if let Some(Item { id, record: Record::Entry(_), .. }) = &item {
                entries.entry(*id).or_default().push(number);
            }
            items.push(item);
            holds.push(checked.map_or_else(OnceCell::new, OnceCell::from));
        }
        let mut known = Self {
            facts,
            network,
            items,
            holds,
            certificates: BTreeMap::new(),
            under: RefCell::default(),
            entries,
        };
        known.certificates = known.certificates();
        Ok(known)
    }

    fn certificates(&self) -> Certificates {
        let mut certificates = Certificates::new();
        for (number, _, _) in self.facts.items.rows() {
            if let Some(Item { id, record: Record::Certificate(record), .. }) = self.item(number)
                && self.has_valid_signature(number)
            {
                let named = certificates.entry((record.bank, record.number)).or_default();
                named.push((*id, record.clone()));
            }
        }
        certificates
    }

    /// Returns a decoded item without verifying its signature.
    pub(crate) fn item(&self, number: ItemNumber) -> Option<&Item> {
        self.items.get(number.index())?.as_ref()
    }

    /// Returns a decoded item if its signature is valid.
    pub(crate) fn verified_item(&self, number: ItemNumber) -> Option<&Item> {
        self.item(number).filter(|_| self.has_valid_signature(number))
    }

    fn has_valid_signature(&self, number: ItemNumber) -> bool {
        *self.holds[number.index()].get_or_init(|| {
            let Some(item) = self.item(number) else { return false };
            let Some(named) = certificate_of(&item.record) else {
                return signatures::verify(&self.network, &[], item).is_ok();
            };
            let named = self.certificates.get(&named).map_or(&[][..], Vec::as_slice);
            named.iter().any(|(_, certificate)| {
                let certificate = std::slice::from_ref(certificate);
                signatures::verify(&self.network, certificate, item).is_ok()
            })
        })
    }

    /// Returns whether a bank record verifies under the certificate with the given id.
    pub(crate) fn verifies_under(&self, number: ItemNumber, certificate: &[u8; 32]) -> bool {
        let Some(item) = self.verified_item(number) else { return false };
        let Some(named) = certificate_of(&item.record) else { return false };
        let Some(named) = self.certificates.get(&named) else { return false };
        if let [(only, _)] = &named[..] {
            return only == certificate;
        }
        let Some((id, record)) = named.iter().find(|(id, _)| id == certificate) else {
            return false;
        };
        *self.under.borrow_mut().entry((number, *id)).or_insert_with(|| {
            signatures::verify(&self.network, std::slice::from_ref(record), item).is_ok()
        })
    }

    /// Returns the log entry with this id, if any copy of it has a valid signature.
    pub(crate) fn entry(&self, id: &[u8; 32]) -> Option<&Entry> {
        self.entries.get(id)?.iter().find_map(|number| match &self.verified_item(*number)?.record {
            Record::Entry(entry) => Some(entry),
            _ => None,
        })
    }

    /// Returns the headers in a valid item: one for a log entry, two for a double-spend proof.
    pub(crate) fn headers(&self, number: ItemNumber) -> Vec<SignedHeader> {
        self.verified_item(number).map(Item::headers).unwrap_or_default()
    }

    /// Groups all log entries and double-spend proofs by author, without verifying them.
    pub(crate) fn logs(&self) -> BTreeMap<Author, Vec<ItemNumber>> {
        let mut logs: BTreeMap<Author, Vec<ItemNumber>> = BTreeMap::new();
        for (number, _, _) in self.facts.items.rows() {
            match self.item(number).map(|item| &item.record) {
                Some(Record::Entry(entry)) => {
                    logs.entry(entry.header.author).or_default().push(number);
                }
                Some(Record::Proof(proof)) => logs.entry(proof.author).or_default().push(number),
                _ => {}
            }
        }
        logs
    }
}

/// Returns the bank and certificate number under which a record is signed, if a bank's online key
/// signs it.
pub(crate) fn certificate_of(record: &Record) -> Option<(u16, u16)> {
    match record {
        Record::Grant(record) => Some((record.author.bank, record.certificate)),
        Record::Checkpoint(record) => Some((record.author.bank, record.certificate)),
        Record::Freeze(record) => Some((record.author.bank, record.certificate)),
        Record::Bulletin(record) => Some((record.bank, record.certificate)),
        Record::Certificate(_) | Record::Proof(_) | Record::Entry(_) | Record::Receipt(_) => None,
    }
}
