//! Relay component: verifies and stores the items that this node replicates for all authors. Cheap
//! checks run before signature verification.
//!
//! The relay does not depend on links or the wallet. They read its replica, and the engine notifies
//! them of new items.

mod fault;
mod prefetch;
mod summary;

pub(crate) use fault::Faults;
pub use summary::{MARKER_KEY, is_summary};
pub(crate) use summary::{author_of, is_marker_key, marker_matches};

use crate::output::Published;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::mail::{self, Envelope};
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::proof::{Claim, Proof};
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::author::Refusal;
use hundi_ledger::replica::bank::Fault;
use hundi_ledger::replica::{Applied, Key, Replica, Shelf, Status};
use hundi_ledger::sign::Verifier;
use hundi_ledger::sorted::SortedSet;
use hundi_ledger::trust::{VerifiedItem, VerifyError};

pub(crate) struct Relay {
    replica: Replica,
    verifier: Verifier,
    faults: Faults,
    /// Whether to also verify entries that are not eligible for replication, so that a gateway can
    /// pass them to its bank.
    intake: bool,
    /// Whether every author has a stored summary for fast start-up.
    summarised: bool,
    /// Stored items that turned out to be unnecessary at load time. The first engine call deletes
    /// them.
    superfluous: Vec<Key>,
    /// Keys of state rows to delete in the first engine call: outdated per-author summaries, and
    /// the marker row that declares the summaries complete.
    stale: Vec<Vec<u8>>,
    /// Authors whose personal data was erased. Grants that contain their names are rejected.
    erased: SortedSet<AuthorId>,
}

impl From<Status> for Published {
    fn from(status: Status) -> Self {
        match status {
            Status::Stored | Status::Cached => Published::Taken,
            Status::Known | Status::Decided => Published::Known,
            Status::MissingGrant => Published::Uncertified,
            Status::BeyondWindow | Status::Refused => Published::NotCarried,
        }
    }
}

impl From<VerifyError> for Published {
    fn from(error: VerifyError) -> Self {
        match error {
            VerifyError::UnknownCertificate { .. } => Published::Uncertified,
            VerifyError::UnknownBank(_)
            | VerifyError::Role { .. }
            | VerifyError::Rule(_)
            | VerifyError::Signature(_) => Published::Invalid,
        }
    }
}

impl Relay {
    /// Creates a relay. `summarised` says whether `replica` was restored from a complete set of
    /// per-author summaries.
    pub(crate) fn new(replica: Replica, faults: Faults, summarised: bool, intake: bool) -> Self {
        let (superfluous, stale) = (Vec::new(), Vec::new());
        let verifier = Verifier::default();
        let erased = SortedSet::new();
        Self { replica, verifier, faults, intake, summarised, superfluous, stale, erased }
    }

    /// Schedules items and state rows for deletion in the first engine call.
    pub(crate) fn schedule_deletion(&mut self, items: Vec<Key>, state: Vec<Vec<u8>>) {
        (self.superfluous, self.stale) = (items, state);
    }

    /// Performs the deletions that were scheduled at load time.
    pub(crate) fn flush_deletions(&mut self, step: &mut Step<'_>) {
        for key in core::mem::take(&mut self.superfluous) {
            step.delete_item(key);
        }
        for key in core::mem::take(&mut self.stale) {
            step.write_row(key, None);
        }
    }

    /// Shrinks the in-memory author cache to `resident` authors. Call it only after changes have
    /// been written.
    pub(crate) fn evict(&mut self, resident: usize) {
        self.replica.evict(resident);
    }

    pub(crate) fn replica(&self) -> &Replica {
        &self.replica
    }

    pub(crate) fn replica_mut(&mut self) -> &mut Replica {
        &mut self.replica
    }

    pub(crate) fn verifier(&mut self) -> &mut Verifier {
        &mut self.verifier
    }

    pub(crate) fn faults(&self) -> usize {
        self.faults.len()
    }

    pub(crate) fn note_fault(&mut self, step: &mut Step<'_>, fault: Fault) {
        self.faults.note(step, fault);
    }

    /// Applies a verified item to the replica. The caller must persist the resulting changes.
    pub(crate) fn apply(&mut self, item: VerifiedItem, shelf: &dyn Shelf) -> Applied {
        match &item {
            VerifiedItem::Grant(grant)
                if grant.is_named() && self.erased.contains(&grant.author) =>
            {
                Applied { status: Status::Known, changes: Vec::new(), proven: None, fault: None }
            }
            _ => self.replica.apply(item, shelf),
        }
    }

    pub(crate) fn forget_receipt(&mut self, signer: &AuthorId, id: &Hash) {
        let _forgotten = self.replica.forget_receipt(signer, id);
    }

    /// Deletes the grants that reveal an author's name, and rejects such grants from now on.
    pub(crate) fn forget_names(&mut self, step: &mut Step<'_>, author: AuthorId) {
        self.erased.insert(author);
        self.replica.forget_names(author, step).into_iter().for_each(|change| step.change(change));
    }

    /// Verifies the previous entry's header, which a payer sends along with a payment.
    pub(crate) fn verify_header(&mut self, header: SignedHeader) -> Option<Verified<SignedHeader>> {
        header.verify_with(&self.replica.network(), &mut self.verifier).ok()
    }

    pub(crate) fn verify_mail(
        &mut self,
        mail: Signed<Envelope>,
    ) -> Result<Signed<Envelope>, VerifyError> {
        mail::verify(mail, self.replica.trust(), &mut self.verifier)
    }

    /// Verifies a double-spend proof or a bank-signed record. For one that is already stored,
    /// returns `Err(Known)` without checking the signature.
    pub(crate) fn verify_record(
        &mut self,
        item: Item,
        shelf: &dyn Shelf,
    ) -> Result<VerifiedItem, Published> {
        if let Item::Proof(proof) = item {
            return self.verify_proof(proof);
        }
        if self.is_held(&item, shelf) {
            return Err(Published::Known);
        }
        Ok(self.replica.trust().verify_with(item, &mut self.verifier)?)
    }

    /// Verifies a double-spend proof, unless no bank has certified the accused author or a proof
    /// against that author is already stored.
    fn verify_proof(&mut self, proof: Proof) -> Result<VerifiedItem, Published> {
        let author = proof.author();
        if !self.replica.is_certified(&author) {
            return Err(Published::Uncertified);
        }
        if self.replica.is_proven(&author) {
            return Err(Published::Known);
        }
        let proof = proof.verify_with(&mut self.verifier);
        proof.map(VerifiedItem::Proof).map_err(|_| Published::Invalid)
    }

    /// Verifies a receipt if its signer is certified or the wallet is waiting for it.
    pub(crate) fn verify_receipt(
        &mut self,
        receipt: Signed<Receipt>,
        is_awaited: bool,
    ) -> Result<VerifiedItem, Published> {
        if !is_awaited && !self.replica.is_certified(&receipt.signer) {
            return Err(Published::Uncertified);
        }
        let receipt = Item::Receipt(receipt);
        Ok(self.replica.trust().verify_with(receipt, &mut self.verifier)?)
    }

    /// Verifies an entry's signature, but only if the entry is useful: the replica would store it,
    /// it reveals a double spend, or the wallet or bank needs it. A returned `Some(status)` is the
    /// reason not to add it to the replica.
    pub(crate) fn verify_entry(
        &mut self,
        entry: Entry,
        is_known: bool,
        is_wanted: bool,
        shelf: &dyn Shelf,
    ) -> Result<(Verified<Entry>, Option<Status>), Published> {
        let (author, claim) = (entry.header().author, Claim::of(entry.header(), entry.id()));
        let is_late =
            |status| status == Status::MissingGrant && self.replica.accepts_late(&entry, shelf);
        let refusal = self.rejection_status(&author, &claim, shelf).filter(|it| !is_late(*it));
        let is_evidence = !is_known && self.contradicts(&author, &claim, shelf);
        let is_for_intake = self.intake && refusal.is_some();
        if (is_known || refusal.is_some()) && !(is_wanted || is_evidence || is_for_intake) {
            return Err(refusal.map_or(Published::Known, Published::from));
        }
        let is_uncertified = || !self.replica.is_certified(&author);
        if refusal == Some(Status::MissingGrant) && !is_wanted && is_uncertified() {
            return Err(Published::Uncertified);
        }
        let entry = entry.verify_with(&mut self.verifier).map_err(|_| Published::Invalid)?;
        let left = if is_known { Some(Status::Known) } else { refusal.filter(|_| !is_evidence) };
        Ok((entry, left))
    }

    /// Returns whether the replica holds exactly this entry.
    pub(crate) fn holds(&self, entry: &Entry, shelf: &dyn Shelf) -> bool {
        let known = self.replica.author(&entry.header().author, shelf);
        known.is_some_and(|known| known.holds(&Claim::of(entry.header(), entry.id())))
    }

    /// Returns whether an entry conflicts with a stored entry by the same author, and so yields the
    /// first double-spend proof against that author.
    fn contradicts(&self, author: &AuthorId, claim: &Claim, shelf: &dyn Shelf) -> bool {
        if !self.replica.is_certified(author) || self.replica.is_proven(author) {
            return false;
        }
        let known = self.replica.author(author, shelf);
        known.is_some_and(|known| known.contradicted_by(claim).is_some())
    }

    /// Returns the status with which the replica would reject a new entry, or `None` if it would
    /// accept it.
    fn rejection_status(
        &self,
        author: &AuthorId,
        claim: &Claim,
        shelf: &dyn Shelf,
    ) -> Option<Status> {
        let Some(known) = self.replica.author(author, shelf) else {
            return Some(Status::MissingGrant);
        };
        let bank_time = self.replica.bank_time(author.bank);
        match known.admits(self.replica.trust(), bank_time, claim) {
            Ok(()) => None,
            Err(Refusal::Proven | Refusal::Disputed | Refusal::OutOfScope) => {
                let full = known.displaced_by(self.replica.trust(), claim) == Some(claim.id);
                full.then_some(Status::BeyondWindow)
            }
            Err(refusal) => Some(refusal.into()),
        }
    }

    /// Returns whether exactly this bank record is already held, and so needs no signature check.
    fn is_held(&self, item: &Item, shelf: &dyn Shelf) -> bool {
        let known = match item.subject() {
            Subject::Author(author) => self.replica.author(&author, shelf),
            Subject::Bank(_) => None,
        };
        match item {
            Item::Certificate(record) => {
                let mut held = self.replica.trust().of(record.bank);
                held.any(|held| held.id() == record.id())
            }
            Item::Bulletin(record) => {
                self.replica.bulletin(record.bank).is_some_and(|held| held.id() == record.id())
            }
            Item::Grant(record) => {
                let held = known.and_then(|known| known.grant(record.serial));
                held.is_some_and(|held| held.id() == record.id())
            }
            Item::Checkpoint(record) => {
                let held = known.and_then(|known| known.checkpoint());
                held.is_some_and(|held| held.id() == record.id())
            }
            Item::Freeze(record) => {
                let held = known.and_then(|known| known.freeze());
                held.is_some_and(|held| held.id() == record.id())
            }
            Item::Proof(_) | Item::Entry(_) | Item::Receipt(_) => false,
        }
    }
}
