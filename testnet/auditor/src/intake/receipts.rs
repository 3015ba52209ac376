//! Tracks the payee receipts that reached a bank. A payee waives a payment by refusing it, or by
//! accepting it while knowing that the payer is frozen. See "Receipt" in the specification.

use crate::decoded::DecodedFacts;
use crate::facts::BankFacts;
use crate::records::{Author, Record, Statement};
use std::collections::BTreeMap;

/// A payee's verdict on one log entry, taken from a receipt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReceivedVerdict {
    pub(crate) signer: Author,
    /// 0 for acceptance, otherwise a refusal code.
    pub(crate) verdict: u8,
    /// Whether the payee held a freeze of the payer when it signed the receipt.
    pub(crate) knew_freeze: bool,
    /// Position in the run's event order at which the receipt reached the bank.
    pub(crate) step: u64,
}

/// All receipts that reached a bank, indexed by entry id.
pub(crate) struct Receipts {
    verdicts: BTreeMap<[u8; 32], Vec<ReceivedVerdict>>,
    keys: BTreeMap<[u8; 32], Vec<[u8; 32]>>,
    /// Epoch (bulletin number) of each author's earliest freeze.
    freezes: BTreeMap<Author, u32>,
    /// Author of each entry that reached the bank, by entry id.
    authors: BTreeMap<[u8; 32], Author>,
    /// For each lost or blocked key, the position in the run's event order after which its receipts
    /// can no longer waive payments.
    silenced: BTreeMap<Author, u64>,
}

impl Receipts {
    pub(super) fn new(known: &DecodedFacts<'_>, bank: &BankFacts) -> Self {
        let mut freezes = BTreeMap::new();
        for number in &bank.signed {
            if let Some(Record::Freeze(freeze)) =
                known.verified_item(*number).map(|item| &item.record)
            {
                let lowest = freezes.entry(freeze.author).or_insert(freeze.epoch);
                *lowest = freeze.epoch.min(*lowest);
            }
        }
        let entries =
            bank.arrivals.iter().filter_map(|arrival| match &known.item(arrival.item)?.record {
                Record::Entry(entry) => Some((entry.id, entry.header.author)),
                _ => None,
            });
        let authors = entries.collect();
        let silenced = bank.silenced.iter().map(|stop| (stop.author, stop.step)).collect();
        Self { verdicts: BTreeMap::new(), keys: BTreeMap::new(), freezes, authors, silenced }
    }

    /// Returns whether the key was reported lost, or blocked by the bank, before position `step` in
    /// the run's event order.
    pub(crate) fn is_silenced(&self, author: &Author, step: u64) -> bool {
        self.silenced.get(author).is_some_and(|since| *since < step)
    }

    pub(super) fn note(&mut self, signer: Author, statement: &Statement, key: [u8; 32], step: u64) {
        if self.is_silenced(&signer, step) {
            // A receipt from a lost or blocked key still discloses the entry's decryption key, but
            // its acceptance or refusal is ignored.
            self.keys.entry(statement.entry).or_default().push(key);
            return;
        }
        let freeze = self.authors.get(&statement.entry).and_then(|it| self.freezes.get(it));
        // A `freezes_epoch` of 0 means that the payee holds no complete freeze list.
        let knew = statement.freezes_epoch > 0
            && freeze.is_some_and(|epoch| *epoch <= statement.freezes_epoch);
        let told = ReceivedVerdict { signer, verdict: statement.verdict, knew_freeze: knew, step };
        self.verdicts.entry(statement.entry).or_default().push(told);
        self.keys.entry(statement.entry).or_default().push(key);
    }

    /// Returns the decryption keys that receipts have disclosed for a log entry.
    pub(super) fn keys(&self, entry: &[u8; 32]) -> &[[u8; 32]] {
        self.keys.get(entry).map_or(&[], Vec::as_slice)
    }

    /// Returns a payee's acceptances and refusals of a log entry.
    pub(crate) fn of(
        &self,
        entry: &[u8; 32],
        payee: Author,
    ) -> impl Iterator<Item = &ReceivedVerdict> {
        self.verdicts.get(entry).into_iter().flatten().filter(move |told| told.signer == payee)
    }

    /// Returns the ids of the entries that `payee` accepted.
    pub(crate) fn accepted_by(&self, payee: Author) -> impl Iterator<Item = &[u8; 32]> {
        let by = move |told: &ReceivedVerdict| told.signer == payee && told.verdict == 0;
        self.verdicts.iter().filter(move |(_, told)| told.iter().any(by)).map(|(entry, _)| entry)
    }

    /// Returns the signer and entry id wherever one signer gave different verdicts on the same
    /// entry.
    pub(crate) fn conflicting_verdicts(&self) -> impl Iterator<Item = (Author, &[u8; 32])> {
        self.verdicts.iter().flat_map(|(entry, told)| {
            let odd = told.iter().filter(|one| {
                let same = |other: &&ReceivedVerdict| other.signer == one.signer;
                told.iter().filter(same).any(|other| other.verdict < one.verdict)
            });
            odd.map(move |one| (one.signer, entry))
        })
    }

    /// Returns why the payee has given up its right to the payment, if its receipts so far show
    /// that it has.
    pub(crate) fn waiver_reason(&self, entry: &[u8; 32], payee: Author) -> Option<&'static str> {
        if self.of(entry, payee).any(|told| told.verdict != 0) {
            return Some("the payee refused it with a signature");
        }
        let knew = self.of(entry, payee).any(|told| told.knew_freeze);
        knew.then_some("its author was frozen, and the payee knew")
    }
}
