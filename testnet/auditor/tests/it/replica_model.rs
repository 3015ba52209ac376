//! A simplified model of a replica, built from its items alone. It covers as much of the
//! specification's "What is held" and "Digests" sections as the sync test vectors need.

use hundi_auditor::hashes::hash;
use hundi_auditor::records::{Author, Item, Record};
use hundi_auditor::sync::symbols::Pair;
use hundi_auditor::sync::{Range, pair, position, wide_tag};
use std::collections::{BTreeMap, BTreeSet};

/// The items that one replica has received, in order.
#[derive(Default)]
pub(crate) struct ReplicaModel {
    pub(crate) network: [u8; 32],
    items: Vec<Item>,
}

/// Returns the author that an item belongs to, if any.
pub(crate) fn author_of(item: &Item) -> Option<Author> {
    match &item.record {
        Record::Grant(record) => Some(record.author),
        Record::Checkpoint(record) => Some(record.author),
        Record::Freeze(record) => Some(record.author),
        Record::Proof(record) => Some(record.headers[0].header.author),
        Record::Entry(record) => Some(record.header.author),
        Record::Certificate(_) | Record::Bulletin(_) | Record::Receipt(_) => None,
    }
}

impl ReplicaModel {
    pub(crate) fn new(network: [u8; 32]) -> Self {
        Self { network, items: Vec::new() }
    }

    pub(crate) fn add_item(&mut self, bytes: &[u8]) {
        self.items.push(Item::read(&self.network, bytes).unwrap());
    }

    /// Returns the authors that have at least one grant.
    pub(crate) fn authors(&self) -> BTreeSet<Author> {
        let grants = self.items.iter().filter(|item| matches!(item.record, Record::Grant(_)));
        grants.filter_map(author_of).collect()
    }

    pub(crate) fn of(&self, author: Author) -> impl Iterator<Item = &Item> {
        self.items.iter().filter(move |item| author_of(item) == Some(author))
    }

    /// Returns the ids of an author's grants by serial number. The higher id wins a tie.
    pub(crate) fn grants(&self, author: Author) -> BTreeMap<u16, [u8; 32]> {
        let mut grants = BTreeMap::new();
        for item in self.of(author) {
            if let Record::Grant(record) = &item.record {
                let held = grants.entry(record.serial).or_insert(item.id);
                *held = item.id.max(*held);
            }
        }
        grants
    }

    /// Returns the (certificate, number, id) of the author's newest checkpoint.
    pub(crate) fn checkpoint(&self, author: Author) -> Option<(u16, u32, [u8; 32])> {
        let of = self.of(author).filter_map(|item| match &item.record {
            Record::Checkpoint(record) => Some((record.certificate, record.number, item.id)),
            _ => None,
        });
        of.max()
    }

    /// Returns the id of the author's earliest freeze.
    pub(crate) fn freeze(&self, author: Author) -> Option<[u8; 32]> {
        let of = self.of(author).filter_map(|item| match &item.record {
            Record::Freeze(record) => Some((record.epoch, item.id)),
            _ => None,
        });
        of.min().map(|(_, id)| id)
    }

    /// Returns the author's entries as sorted (is document, sequence number, id).
    pub(crate) fn entries(&self, author: Author) -> BTreeSet<(bool, u32, [u8; 32])> {
        let of = self.of(author).filter_map(|item| match &item.record {
            Record::Entry(entry) => {
                Some((entry.header.is_document(), entry.header.sequence, item.id))
            }
            _ => None,
        });
        of.collect()
    }

    /// Returns whether the replica holds only certificates, grants and entries with distinct
    /// sequence numbers. In the test vectors, all entries of such a replica count towards its
    /// digest.
    pub(crate) fn is_plain(&self) -> bool {
        let plain = self.items.iter().all(|item| {
            matches!(item.record, Record::Certificate(_) | Record::Grant(_) | Record::Entry(_))
        });
        let one_log = |author| {
            let entries = self.entries(author);
            let places: BTreeSet<_> = entries.iter().map(|(class, at, _)| (class, at)).collect();
            places.len() == entries.len()
        };
        plain && self.authors().into_iter().all(one_log)
    }

    /// Computes the hash of an author's replicated state, assuming that it has only grants and
    /// entries.
    fn element(&self, author: Author) -> [u8; 32] {
        let mark = |name| hash(&format!("hundi v1 element {name}"), &self.network, &[]);
        let mut parts: Vec<[u8; 32]> = self.grants(author).into_values().collect();
        parts.extend([mark("checkpoint"), mark("evidence"), mark("entries")]);
        parts.extend(self.entries(author).into_iter().map(|(_, _, id)| id));
        let name = author.to_bytes();
        hash("hundi v1 core element", &self.network, &[&name, parts.as_flattened()])
    }

    /// Returns the state hash of each bank that has certificates, keyed by the encoded bank number.
    pub(crate) fn banks(&self) -> BTreeMap<Vec<u8>, [u8; 32]> {
        let mut ids: BTreeMap<u16, BTreeMap<u16, [u8; 32]>> = BTreeMap::new();
        for item in &self.items {
            if let Record::Certificate(record) = &item.record {
                ids.entry(record.bank).or_default().insert(record.number, item.id);
            }
        }
        let element = |(bank, ids): (u16, BTreeMap<u16, [u8; 32]>)| {
            let (name, ids) = (bank.to_le_bytes(), ids.into_values().collect::<Vec<_>>());
            let parts = [&name[..], ids.as_flattened()];
            (name.to_vec(), hash("hundi v1 core element", &self.network, &parts))
        };
        ids.into_iter().map(element).collect()
    }

    /// Returns the authors in a sync range, each with its state hash.
    fn in_range(&self, range: Range) -> impl Iterator<Item = (Author, [u8; 32])> {
        let place = |author: &Author| position(&self.network, &author.to_bytes());
        let inside = self.authors().into_iter().filter(move |author| range.contains(place(author)));
        inside.map(|author| (author, self.element(author)))
    }

    /// Returns the (short id, short state hash) pairs of the authors in a sync range.
    pub(crate) fn pairs(&self, link: &[u8; 32], range: Range) -> Vec<Pair> {
        let of = self.in_range(range);
        of.map(|(author, element)| pair(link, &author.to_bytes(), &element)).collect()
    }

    /// Returns the wrapping sum of the 64-bit state hashes of the authors in a sync range.
    pub(crate) fn sum(&self, link: &[u8; 32], range: Range) -> u64 {
        let of = self.in_range(range);
        of.fold(0, |sum, (_, element)| sum.wrapping_add(wide_tag(link, &element)))
    }

    /// Returns the state hashes of all banks and authors, from which the replica's digest is
    /// computed.
    pub(crate) fn core(&self) -> Vec<[u8; 32]> {
        let authors = self.authors().into_iter().map(|author| self.element(author));
        self.banks().into_values().chain(authors).collect()
    }
}
