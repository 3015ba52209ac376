//! Decryption of entry bodies and receipts.

use crate::bank::Bank;
use crate::intake::prepare::{Decryption, read};
use crate::sale::Split;
use crate::state::EntryContent;
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::body::Plaintext;
use hundi_ledger::id::Hash;
use hundi_ledger::record::entry::{Entry, Header};
use hundi_ledger::record::receipt::{Receipt, Statement};
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::seal::receipt::open_as_bank;
use hundi_ledger::seal::{ContentKey, open};

impl Work<'_> {
    /// Whether the bank can decrypt the entry without a receipt.
    pub(crate) fn opens(&mut self, entry: &Verified<Entry>) -> bool {
        self.read_arriving(entry).is_some_and(|reading| reading.opened.is_ok())
    }

    /// Decrypts an incoming entry with the bank's derived key, and caches the result.
    pub(crate) fn read_arriving(&mut self, entry: &Verified<Entry>) -> Option<&Decryption> {
        let (id, header) = (entry.id(), entry.header());
        let pair = self.bank.pair_of(header)?;
        let Bank { network, shared, .. } = &mut *self.bank;
        let known = self.reading.take().filter(|(of, reading)| {
            *of == id && reading.pair == pair && self.keys.sealer(&pair.0).is_some()
        });
        let reading = match known {
            Some((_, reading)) => reading,
            None => {
                let opened = read(&network.id(), header, entry.body(), pair, self.keys, shared)?;
                Decryption { pair, opened }
            }
        };
        Some(&self.reading.insert((id, reading)).1)
    }

    pub(crate) fn record_opened(&mut self, entry: Hash, plaintext: &Plaintext) {
        let header = self.entry(&entry).map(|it| &it.header.header);
        if let Some(opened) = header.and_then(|it| retained_content(it, plaintext)) {
            self.record(Change::EntryOpened { entry, opened }, Vec::new());
        }
    }

    /// Decrypts a recorded entry with `key`. Returns `None` on failure.
    pub(crate) fn open_with(&self, id: &Hash, key: &ContentKey) -> Option<Plaintext> {
        let entry = self.entry(id)?;
        let opened = open(&self.bank.network.id(), &entry.header.header, &entry.body, key);
        Some(opened.ok()?.plaintext)
    }

    /// Decrypts a recorded entry with the bank's derived key. Returns `None` if the bank lacks the
    /// encryption key named in the grant.
    pub(crate) fn open_derived(
        &mut self,
        id: &Hash,
    ) -> Option<crate::intake::prepare::DecryptResult> {
        let pair = self.bank.pair_of(&self.state().entries.get(id)?.header.header)?;
        let Bank { network, state, shared, .. } = &mut *self.bank;
        let entry = state.entries.get(id)?;
        let header = &entry.header.header;
        match self.reading.take() {
            Some((of, reading))
                if of == *id && reading.pair == pair && self.keys.sealer(&pair.0).is_some() =>
            {
                Some(reading.opened)
            }
            _ => read(&network.id(), header, &entry.body, pair, self.keys, shared),
        }
    }

    /// Decrypts a receipt into the payee's statement and the entry's content key.
    pub(crate) fn read_receipt(&mut self, receipt: &Receipt) -> Option<(Statement, ContentKey)> {
        let network = self.bank.network.id();
        self.keys.sealing.iter().find_map(|secret| {
            let shared = self.bank.shared.agree(&**secret, &receipt.signer_sealing).ok()?;
            open_as_bank(&network, receipt, &shared)
        })
    }

    pub(crate) fn read_receipt_record(&mut self, record: &[u8]) -> Option<(Statement, ContentKey)> {
        let receipt: Signed<Receipt> = Signed::decode(&self.bank.network.id(), record).ok()?;
        self.read_receipt(&receipt)
    }
}

/// Extracts the fields that the bank stores from a payment or refund body.
pub(crate) fn retained_content(header: &Header, plaintext: &Plaintext) -> Option<EntryContent> {
    match plaintext {
        Plaintext::Payment(body) => {
            let split = Split::read(header, body.group);
            Some(EntryContent::Payment { payee: body.payee, request: body.request, split })
        }
        Plaintext::Refund(body) => {
            Some(EntryContent::Refund { payee: body.payee, original: body.original, sum: body.sum })
        }
        Plaintext::GrantRequest(_) => None,
    }
}
