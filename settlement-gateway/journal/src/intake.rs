//! Intake of submitted items. After decoding, deduplication and verification
//! ([`crate::intake::prepare`]), each item is recorded and decided independently.
//!
//! A bad item never fails its batch. Items with an invalid signature are not recorded, so a forged
//! or truncated copy cannot affect the genuine entry's verdict.

pub mod prepare;

use crate::bank::Bank;
use crate::intake::prepare::{
    SignatureStatus, SignedItem, Submission, SubmittedItem, SubmittedRecord,
};
use crate::limits::{AFTER_PROOF_PER_AUTHOR_MAX, UNDECIDED_PER_AUTHOR_MAX};
use crate::output::{Prerequisite, RejectReason, RetryReason, Verdict};
use crate::state::EntryStatus;
use crate::state::event::{Change, Event};
use crate::work::Work;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::{Hash, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Entry, Kind};
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedContradiction, RefusedFrozen};
use hundi_ledger::record::receipt::{Receipt, Statement};
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::trust::{VerifiedItem, VerifyError};

/// An item's verdict, or the id of an entry whose verdict is looked up when the batch ends.
enum Answer {
    Given(Verdict),
    Entry {
        id: Hash,
        duplicate: bool,
    },
    /// A payment settled in one event (the fast path). Its outcome can have changed since only if
    /// it was reloaded into memory, or returned.
    Paid {
        id: Hash,
    },
}

/// The items of a submission that have no verdict yet, grouped by type, each with its index.
#[derive(Default)]
struct Batch {
    records: Vec<(usize, Box<SubmittedRecord>)>,
    receipts: Vec<(usize, Box<SignedItem<Signed<Receipt>>>)>,
    entries: Vec<(usize, Box<SignedItem<Entry>>)>,
    /// The index of each duplicate item, and of its first occurrence.
    repeated: Vec<(usize, usize)>,
}

impl Work<'_> {
    /// See [`Bank::submit_watched`].
    pub(crate) fn submit(
        &mut self,
        mut submission: Submission,
        watch: &mut dyn FnMut(&Bank, &mut Vec<Event>),
    ) {
        let count = submission.len();
        if self.state().fault.is_some() {
            self.collect_faults(submission.pieces.into_iter().filter_map(SubmittedItem::record));
            self.out.verdicts = answer_all(count, |_| Verdict::Later(RetryReason::Stopped));
            return;
        }
        self.prepare(&mut submission);
        let mut answers: Vec<Option<Answer>> = Vec::new();
        answers.resize_with(count, || None);
        let mut batch = sort(submission.pieces, &mut answers);
        let has_only_records = batch.records.len() == count;
        let mut records = batch.records.into_iter();
        while let Some((at, record)) = records.next() {
            let verdict = self.process_record(*record);
            answers[at] = Some(Answer::Given(verdict));
            if self.state().fault.is_some() {
                self.collect_faults(records.map(|(_, record)| record.item));
                self.out.verdicts = answer_all(count, |at| match answers[at].take() {
                    Some(Answer::Given(verdict)) => verdict,
                    _ => Verdict::Later(RetryReason::Stopped),
                });
                return;
            }
        }
        // Not earlier: books that the records show to be rolled back stay unconverted.
        if !has_only_records {
            self.upgrade();
        }
        // Process receipts first, so that they apply to entries in the same batch. Acceptances and
        // most refusals are processed together with their entries.
        let arriving = batch.entries.iter().filter(|_| !batch.receipts.is_empty());
        let arriving: BTreeSet<Hash> = arriving.filter_map(|(_, it)| it.verified_id()).collect();
        // A known entry may be answered from a cache, which must not change the order of events.
        let unseen = batch.entries.iter().filter(|_| !arriving.is_empty()).filter_map(|(_, it)| {
            let SignatureStatus::Verified(entry) = &it.thing else { return None };
            let is_known = self.bank.may_be_archived(entry.header())
                || self.state().entries.contains_key(&entry.id());
            (!is_known).then(|| entry.id())
        });
        let unseen: BTreeSet<Hash> = unseen.collect();
        // Receipts signed by a blocked key are used only for decryption, so process them after the
        // entries.
        let stopped = |(_, it): &mut (usize, Box<SignedItem<Signed<Receipt>>>)| match &it.thing {
            SignatureStatus::Verified(receipt) => self.is_blocked(&receipt.signer),
            _ => false,
        };
        let last: Vec<_> = batch.receipts.extract_if(.., stopped).collect();
        let [mut acceptances, mut refusals]: [BTreeMap<Hash, Vec<_>>; 2] = Default::default();
        for (at, arrived) in batch.receipts {
            if let Some(Statement { entry, verdict, .. }) =
                self.answered_among(&arrived.thing, &arriving)
                && (verdict != Accepted || unseen.contains(&entry))
            {
                let receipts = if verdict == Accepted { &mut acceptances } else { &mut refusals };
                receipts.entry(entry).or_default().push((at, arrived));
                continue;
            }
            let verdict = self.process_receipt(arrived.bytes, arrived.thing, &arriving);
            self.retry_pending();
            answers[at] = Some(Answer::Given(verdict));
        }
        if !self.state().recovered.is_empty() {
            batch.entries.sort_by_key(|(_, it)| match &it.thing {
                SignatureStatus::Verified(entry) => self.link_order(entry),
                _ => None,
            });
        }
        // Nearly every entry produces exactly one event.
        self.out.events.reserve(batch.entries.len());
        for (at, arrived) in batch.entries {
            let SignedItem { bytes, thing, reading, .. } = *arrived;
            answers[at] = Some(match thing {
                SignatureStatus::Verified(entry) => {
                    self.reading = reading.map(|reading| (entry.id(), reading));
                    // A buffered receipt rules out the fast path.
                    let mut acceptances = acceptances.remove(&entry.id()).unwrap_or_default();
                    if !acceptances.is_empty() && !self.is_routine(&entry) {
                        self.process_receipts(mem::take(&mut acceptances), &arriving, &mut answers);
                        self.retry_pending();
                    }
                    // A rejected amount stays reserved until the grant's claim deadline, but a
                    // returned one is available at once. So apply a payee's refusal right after its
                    // payment, before a pending refund or return can spend the payee's credit.
                    let mut refusals = refusals.remove(&entry.id()).unwrap_or_default();
                    if !refusals.is_empty() && !self.is_returnable(&entry) {
                        self.process_receipts(mem::take(&mut refusals), &arriving, &mut answers);
                    }
                    let answer = self.process_entry(entry, bytes);
                    self.process_receipts(acceptances, &arriving, &mut answers);
                    self.process_receipts(refusals, &arriving, &mut answers);
                    answer
                }
                _ => Answer::Given(Verdict::Rejected(RejectReason::Signature)),
            });
            watch(self.bank, &mut self.out.events);
        }
        for (at, arrived) in last {
            let verdict = self.process_receipt(arrived.bytes, arrived.thing, &BTreeSet::new());
            self.retry_pending();
            answers[at] = Some(Answer::Given(verdict));
        }
        for (at, first) in batch.repeated {
            let answer = match &answers[first] {
                Some(Answer::Entry { id, .. } | Answer::Paid { id }) => {
                    Answer::Entry { id: *id, duplicate: true }
                }
                Some(Answer::Given(verdict)) => Answer::Given(verdict.clone()),
                None => continue,
            };
            answers[at] = Some(answer);
        }
        self.retry_pending();
        self.out.verdicts = answer_all(count, |at| match answers[at].take() {
            Some(Answer::Given(verdict)) => verdict,
            Some(Answer::Entry { id, duplicate }) => self.verdict_on(id, duplicate),
            Some(Answer::Paid { id })
                if self.has_returned || self.state().entries.contains_key(&id) =>
            {
                self.verdict_on(id, false)
            }
            Some(Answer::Paid { id: entry }) => {
                let outcome = Outcome::Settled;
                Verdict::Decided { entry, outcome, duplicate: false, proof: None }
            }
            None => Verdict::Later(RetryReason::Capacity { proof: None }),
        });
    }

    /// Returns what a receipt states, if its entry is in `arriving`. Ignores refusals that
    /// accuse the payer, because their amounts stay reserved for other payees.
    fn answered_among(
        &mut self,
        receipt: &SignatureStatus<Signed<Receipt>>,
        arriving: &BTreeSet<Hash>,
    ) -> Option<Statement> {
        let SignatureStatus::Verified(receipt) = receipt else { return None };
        if arriving.is_empty() {
            return None;
        }
        let (statement, _) = self.read_receipt(receipt)?;
        let accuses = matches!(statement.verdict, RefusedContradiction | RefusedFrozen);
        (!accuses && arriving.contains(&statement.entry)).then_some(statement)
    }

    /// Whether an entry's outcome cannot depend on its payee's acceptance.
    fn is_routine(&mut self, entry: &Verified<Entry>) -> bool {
        let author = self.state().authors.get(&entry.header().author.key);
        author.is_some_and(|it| it.freeze.is_none() && it.is_next(&entry.claim()))
            && self.is_returnable(entry)
    }

    /// Whether a refused payment can be posted and then returned to its payer. A double spender's
    /// reserved funds are kept for its other payees instead.
    fn is_returnable(&mut self, entry: &Verified<Entry>) -> bool {
        let header = entry.header();
        let author = self.state().authors.get(&header.author.key);
        !header.amount.is_zero() && author.is_some_and(|it| it.proof.is_none()) && self.opens(entry)
    }

    fn process_receipts(
        &mut self,
        receipts: Vec<(usize, Box<SignedItem<Signed<Receipt>>>)>,
        arriving: &BTreeSet<Hash>,
        answers: &mut [Option<Answer>],
    ) {
        for (at, arrived) in receipts {
            let verdict = self.process_receipt(arrived.bytes, arrived.thing, arriving);
            answers[at] = Some(Answer::Given(verdict));
        }
    }

    /// Verifies and decrypts the items that no worker thread has prepared.
    fn prepare(&mut self, submission: &mut Submission) {
        let seed = self.draw();
        self.load_archived_entries(submission);
        let submissions = &mut [&mut *submission];
        for part in self.bank.divide(submissions, 1) {
            let Bank { verifier, shared, .. } = &mut *self.bank;
            part.prepare(seed, self.keys, verifier, shared).give_back(submissions);
        }
        self.load_archived_entries(submission);
    }

    /// Inserts into the state the archived entries that were looked up during preprocessing.
    fn load_archived_entries(&mut self, submission: &mut Submission) {
        for piece in &mut submission.pieces {
            if let SubmittedItem::Entry(it) = piece
                && let Some(archived) = it.archived.take()
                && let Some(id) = piece.id()
            {
                self.bank.load_archived(&id, &archived);
            }
        }
    }

    fn process_entry(&mut self, entry: Verified<Entry>, bytes: Hash) -> Answer {
        let (id, header) = (entry.id(), entry.header());
        let (key, serial) = (header.author.key, header.serial);
        let later = |why| Answer::Given(Verdict::Later(why));
        if header.author.bank != self.state().bank {
            return later(RetryReason::OtherBank);
        }
        let Some(author) = self.state().authors.get(&key) else {
            return later(RetryReason::AuthorUnknown);
        };
        if self.bank.find_grant(&key, serial).is_none() {
            return later(RetryReason::GrantUnknown);
        }
        let class = header.kind.class();
        let has_room = author.has_room_at(class, header.sequence());
        // Most entries are new, so skip the archive lookup where possible.
        let held = match self.bank.may_be_archived(header) {
            true => self.entry(&id),
            false => self.state().entries.get(&id),
        };
        if held.is_some_and(|held| held.standing != EntryStatus::HeaderOnly) {
            return Answer::Entry { id, duplicate: true };
        }
        if !has_room || self.exceeds_suspense_limit(&entry) {
            return self.capacity_verdict(&key);
        }
        if self.is_unlinked(&entry) {
            return later(RetryReason::EntryUnknown);
        }
        if self.try_fast_path(&entry, bytes) {
            return Answer::Paid { id };
        }
        if let Some(reason) = self.admit_late(&entry) {
            return later(reason);
        }
        let Some(author) = self.state().authors.get(&key) else {
            return later(RetryReason::AuthorUnknown);
        };
        let undecided = author.unopened as usize + author.waiting.len();
        let crowded = undecided >= UNDECIDED_PER_AUTHOR_MAX && self.may_wait(&id, &entry);
        let after_proof = self.state().authors.get(&key).map_or(0, |author| author.after_proof);
        let flooded = after_proof as usize >= AFTER_PROOF_PER_AUTHOR_MAX;
        if crowded || flooded && !self.is_undisputed(header) {
            return self.capacity_verdict(&key);
        }
        let body = if class == Class::Money { entry.body().to_vec() } else { Vec::new() };
        let change = Change::EntryReceived { header: entry.signed_header(), bytes, body };
        self.record(change, Vec::new());
        self.look_for_contradiction(key, &entry.claim());
        self.decide(id, true);
        Answer::Entry { id, duplicate: false }
    }

    /// The verdict for an entry that exceeds a capacity limit, with any double-spend proof.
    fn capacity_verdict(&self, key: &PublicKey) -> Answer {
        let proof = self.state().authors.get(key).and_then(|author| author.proof.as_deref());
        Answer::Given(Verdict::Later(RetryReason::Capacity { proof: proof.map(proof_item) }))
    }

    /// Whether the entry could stay pending: it is a refund, or the bank cannot decrypt it yet.
    fn may_wait(&mut self, id: &Hash, entry: &Verified<Entry>) -> bool {
        let disclosed = self.state().waiting_receipts.contains_key(id);
        match entry.header().kind {
            Kind::PAYMENT => !disclosed && !self.opens(entry),
            Kind::REFUND => true,
            _ => false,
        }
    }

    /// The verdict for a recorded entry, with any double-spend proof. Looks it up by hash, because
    /// conflicting entries can share a sequence number.
    pub(crate) fn verdict_on(&self, entry: Hash, duplicate: bool) -> Verdict {
        let state = self.state();
        let Some(held) = self.entry(&entry) else {
            return Verdict::Later(RetryReason::EntryUnknown);
        };
        let author = state.authors.get(&held.header.header.author.key);
        let wants = match held.standing {
            EntryStatus::HeaderOnly | EntryStatus::Unopened => Prerequisite::Disclosure,
            EntryStatus::Waiting { .. } => Prerequisite::Original,
            EntryStatus::Contested | EntryStatus::Provisional { .. } | EntryStatus::Decided(_) => {
                let outcome = held.standing.outcome();
                let proof = author.and_then(|author| author.proof.as_deref()).map(proof_item);
                return match outcome {
                    Some(outcome) => Verdict::Decided { entry, outcome, duplicate, proof },
                    None => Verdict::Later(RetryReason::EntryUnknown),
                };
            }
        };
        Verdict::Held { entry, wants, duplicate }
    }

    /// Verifies and processes a double-spend proof or a bank-signed record.
    fn process_record(&mut self, judged: SubmittedRecord) -> Verdict {
        let SubmittedRecord { item, verdict } = judged;
        let verdict = verdict.filter(|(trust, _)| Arc::ptr_eq(trust, &self.bank.trust));
        match verdict.map_or_else(|| self.verify(item.clone()), |(_, verdict)| verdict) {
            Ok(VerifiedItem::Proof(proof)) => self.take_proof(&proof),
            Ok(_) => self.compare_with_books(&item),
            Err(VerifyError::UnknownCertificate { bank, .. }) if bank == self.state().bank => {
                Verdict::Later(RetryReason::CertificateUnknown)
            }
            Err(VerifyError::UnknownCertificate { .. } | VerifyError::UnknownBank(_)) => {
                Verdict::Later(RetryReason::OtherBank)
            }
            Err(VerifyError::Role { .. } | VerifyError::Rule(_) | VerifyError::Signature(_)) => {
                Verdict::Rejected(RejectReason::Signature)
            }
        }
    }
}

/// Prefixes an encoded double-spend proof with its type tag.
pub(crate) fn proof_item(proof: &[u8]) -> Vec<u8> {
    let mut item = vec![PROOF_TAG];
    item.extend_from_slice(proof);
    item
}

/// The type tag of a double-spend proof in an encoded [`Item`].
const PROOF_TAG: u8 = 6;

impl SignedItem<Entry> {
    fn verified_id(&self) -> Option<Hash> {
        match &self.thing {
            SignatureStatus::Verified(entry) => Some(entry.id()),
            _ => None,
        }
    }
}

/// Groups prepared items by type. Malformed and already recorded ones are answered directly in
/// `answers`.
fn sort(pieces: Vec<SubmittedItem>, answers: &mut [Option<Answer>]) -> Batch {
    let mut batch = Batch::default();
    let mut first: BTreeMap<Hash, usize> = BTreeMap::new();
    let is_repeat = |piece: &SubmittedItem| match piece {
        // Preprocessing leaves an entry unverified only if it duplicates an earlier or a recorded
        // one.
        SubmittedItem::Entry(it) => matches!(it.thing, SignatureStatus::Unverified(_)),
        _ => false,
    };
    let repeats = pieces.iter().any(is_repeat);
    for (at, piece) in pieces.into_iter().enumerate() {
        match piece {
            SubmittedItem::Absent => {}
            SubmittedItem::Malformed => {
                answers[at] = Some(Answer::Given(Verdict::Rejected(RejectReason::Malformed)));
            }
            SubmittedItem::Record(record) => batch.records.push((at, record)),
            SubmittedItem::Receipt(receipt) => batch.receipts.push((at, receipt)),
            SubmittedItem::Entry(it) => match (&it.thing, first.get(&it.bytes)) {
                (SignatureStatus::Unverified(_), Some(first)) => batch.repeated.push((at, *first)),
                (SignatureStatus::Unverified(entry), None) => {
                    answers[at] = Some(Answer::Entry { id: entry.id(), duplicate: true });
                }
                _ => {
                    if repeats {
                        first.insert(it.bytes, at);
                    }
                    batch.entries.push((at, it));
                }
            },
        }
    }
    batch
}

fn answer_all(count: usize, answer: impl FnMut(usize) -> Verdict) -> Vec<Verdict> {
    (0..count).map(answer).collect()
}
