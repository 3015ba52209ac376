//! Double-spend detection from the headers that accompany incoming payments. The headers are stored
//! with the payments as evidence.

use super::Wallet;
use super::record::Record;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, NetworkId};
use hundi_ledger::record::Verified;
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::proof::{Claim, Proof};
use hundi_ledger::replica::{Replica, Shelf};

impl Wallet {
    /// Looks for a double spend by the payer of `entry`, and returns the proof. It compares the
    /// entry with the payer's preceding header (`previous`), and both with that payer's headers
    /// already on this device.
    pub(crate) fn find_proof(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        previous: Option<&Verified<SignedHeader>>,
        entry: &Verified<Entry>,
    ) -> Option<Verified<Proof>> {
        if replica.is_proven(&entry.header().author) {
            return None;
        }
        let entry = entry.verified_header();
        previous
            .and_then(|previous| Proof::new(&self.network, previous, &entry))
            .or_else(|| replica.proof_by(previous?, shelf))
            .or_else(|| {
                previous.into_iter().chain([&entry]).find_map(|it| self.find_proof_in_history(it))
            })
    }

    /// Returns a double-spend proof if `header` conflicts with a header by the same payer in the
    /// wallet's stored payments.
    fn find_proof_in_history(&self, header: &Verified<SignedHeader>) -> Option<Verified<Proof>> {
        let claim = claim(&self.network, header);
        let records = self.open_records().chain(self.kept_records(Some(header.header.author)));
        let mut kept = records.filter_map(|record| {
            let mut headers = headers(record, &header.header.author);
            headers.find(|held| self::claim(&self.network, held).contradicts(&claim))
        });
        let held = kept.next()?.clone();
        Proof::new(&self.network, &held.verify(&self.network).ok()?, header)
    }

    /// Returns summaries of `author`'s log entries that the wallet knows of: its unsettled payments
    /// to this device, and the preceding entry that came with each.
    pub(super) fn undecided_of(&self, author: &AuthorId) -> Vec<Claim> {
        let undecided = self
            .open_records()
            .filter(|it| it.author() == *author && it.is_undecided() && !it.ended);
        undecided.flat_map(|it| headers(it, author)).map(|it| claim(&self.network, it)).collect()
    }
}

/// Returns the headers in a history record that `author` signed.
fn headers<'a>(
    record: &'a Record,
    author: &AuthorId,
) -> impl Iterator<Item = &'a SignedHeader> + use<'a> {
    let author = *author;
    let headers = core::iter::once(&record.signed).chain(&record.previous);
    headers.filter(move |it| it.header.author == author)
}

pub(super) fn claim(network: &NetworkId, signed: &SignedHeader) -> Claim {
    Claim::of(&signed.header, signed.header.id(network))
}
