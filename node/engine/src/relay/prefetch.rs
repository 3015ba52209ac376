//! Prefetching and batch verification of queued items. Each author is loaded once, and verifying
//! signatures in a batch halves their cost.
//!
//! This is only an optimisation. Batch and single verification always agree, so prefetching never
//! changes how an item is handled.

use super::Relay;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, PublicKey, Signature};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::proof::Claim;
use hundi_ledger::record::{BankRecord, Record, Signed};
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sorted::SortedMap;

impl Relay {
    /// Returns the signatures of these encoded items, for batch verification. It omits those that
    /// normal handling would not verify, such as entries that exceed their grant or conflict with
    /// another, so a flood costs no extra work.
    pub(crate) fn upcoming_signatures<'a>(
        &self,
        items: impl IntoIterator<Item = &'a [u8]>,
        shelf: &dyn Shelf,
    ) -> Vec<(PublicKey, Hash, Signature)> {
        let mut coming: SortedMap<AuthorId, Vec<Claim>> = SortedMap::new();
        let network = self.replica.network();
        let items = items.into_iter().filter_map(|bytes| Item::decode(&network, bytes).ok());
        let signatures =
            items.filter(|item| !self.is_held(item, shelf)).filter_map(|item| match item {
                Item::Entry(entry) => {
                    let (author, claim) =
                        (entry.header().author, Claim::of(entry.header(), entry.id()));
                    let beside = coming.entry(author).or_default();
                    let repeats = |one: &Claim| one.id == claim.id || one.contradicts(&claim);
                    (self.would_admit(&author, &claim, shelf) && !beside.iter().any(repeats)).then(
                        || {
                            beside.push(claim);
                            (author.key, entry.id(), entry.signature())
                        },
                    )
                }
                Item::Receipt(receipt) => {
                    let is_new =
                        !self.replica.is_cached(&Key::Receipt(receipt.signer, receipt.id()));
                    (is_new && self.replica.is_certified(&receipt.signer))
                        .then(|| (receipt.signer.key, receipt.id(), receipt.signature()))
                }
                Item::Grant(record) => self.bank_signature(&record),
                Item::Checkpoint(record) => self.bank_signature(&record),
                Item::Freeze(record) => self.bank_signature(&record),
                Item::Certificate(_) | Item::Bulletin(_) | Item::Proof(_) => None,
            });
        signatures.collect()
    }

    fn bank_signature<T: BankRecord + Record>(
        &self,
        record: &Signed<T>,
    ) -> Option<(PublicKey, Hash, Signature)> {
        let key = self.replica.trust().key(record.bank(), record.certificate())?;
        Some((key, record.id(), record.signature()))
    }

    /// Returns whether an entry would be accepted for replication if its signature is valid.
    fn would_admit(&self, author: &AuthorId, claim: &Claim, shelf: &dyn Shelf) -> bool {
        if !self.replica.is_certified(author) {
            return false;
        }
        let Some(known) = self.replica.author(author, shelf) else { return false };
        let bank_time = self.replica.bank_time(author.bank);
        !known.holds(claim)
            && known.admits(self.replica.trust(), bank_time, claim).is_ok()
            && known.contradicted_by(claim).is_none()
    }
}
