//! Compares the peer's list of the records that it stores for an author or bank with the local
//! records, to find what to send and what to request.

use super::keys::Keys;
use super::message::BankVector;
use super::vector::{AuthorInventory, Run, Serials, Want};
use crate::codec::List;
use crate::id::{AuthorId, BankNumber, Hash, Serial};
use crate::record::entry::Class;
use crate::record::proof::Claim;
use crate::replica::author::Author;
use crate::replica::{Key, Replica};
use crate::trust::Trust;
use alloc::vec::Vec;

/// Send priority of an item, highest first. Each item follows the records needed to verify it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Certificate,
    /// A grant of a frozen or double-spending author, which the peer needs before the freeze or
    /// proof.
    EvidenceGrant,
    Evidence,
    OwnGrant,
    /// The bank's signed settlement outcomes for an author that belongs to this device. They are
    /// sent before that author's entries, because they may raise the highest sequence number that
    /// the peer accepts.
    OwnCheckpoint,
    OwnEntry,
    Grant,
    Bulletin,
    Checkpoint,
    Entry,
    Cache,
}

/// An item in the send queue: its priority, its order within that priority, and its key.
pub(super) type QueuedItem = (Rank, u32, Key);

/// Lists a bank's locally stored certificates and latest bulletin (periodic signed status), for
/// sending to the peer.
pub(super) fn bank_vector(replica: &Replica, keys: &Keys, bank: BankNumber) -> BankVector {
    let certificates = replica.trust().of(bank).map(|held| (held.number, keys.tag(&held.id())));
    let bulletin = replica.bulletin(bank);
    BankVector {
        bank,
        certificates: List::new(certificates.collect()).unwrap_or_default(),
        bulletin: bulletin.map(|held| (held.certificate, held.epoch, keys.tag(&held.id()))),
    }
}

/// Appends to `due` the bank's records that are stored locally but missing from the peer's list,
/// `theirs`.
pub(super) fn queue_missing_bank_records(
    replica: &Replica,
    keys: &Keys,
    theirs: &BankVector,
    due: &mut Vec<QueuedItem>,
) {
    for held in replica.trust().of(theirs.bank) {
        if !theirs.certificates.contains(&(held.number, keys.tag(&held.id()))) {
            let key = Key::Certificate(theirs.bank, held.number);
            due.push((Rank::Certificate, u32::from(held.number), key));
        }
    }
    let Some(held) = replica.bulletin(theirs.bank) else { return };
    let ours = (held.certificate, held.epoch);
    let newer = theirs.bulletin.is_none_or(|(certificate, epoch, tag)| {
        ours > (certificate, epoch) || ours == (certificate, epoch) && keys.tag(&held.id()) != tag
    });
    if newer {
        due.push((Rank::Bulletin, 0, Key::Bulletin(theirs.bank)));
    }
}

impl Serials {
    fn of(author: &Author, keys: &Keys) -> Self {
        let ids: Vec<Hash> = author.grants().map(|grant| grant.id()).collect();
        let mut serials = Self { tag: keys.short_tag(&ids), ..Self::default() };
        for serial in author.grants().rev().map(|grant| grant.serial) {
            if serial == Serial::ENROLMENT {
                serials.enrolled = true;
                continue;
            }
            if serials.bitmap == 0 {
                serials.top = serial.0;
            }
            serials.bitmap |= serials.bit(serial).unwrap_or(0);
        }
        serials
    }

    /// Returns the bit that represents grant number `serial`, if it is within the bitmap's range.
    fn bit(&self, Serial(serial): Serial) -> Option<u64> {
        1u64.checked_shl(u32::from(self.top.checked_sub(serial)?))
    }

    /// Returns whether the grant is known to be missing. Serial numbers below the bitmap's range
    /// are unknown, and yield `false`.
    fn lacks(&self, serial: Serial) -> bool {
        match self.bit(serial) {
            _ if serial == Serial::ENROLMENT => !self.enrolled,
            Some(bit) => self.bitmap & bit == 0,
            None => serial.0 > self.top,
        }
    }
}

/// Summarises which of an author's records and log entries are stored locally, for sending to the
/// peer.
pub(super) fn author_inventory(author: &Author, keys: &Keys) -> AuthorInventory {
    let entries = author.carried();
    let run = |class| {
        let of_class = entries.iter().filter(|claim| claim.kind.class() == class);
        Run::of(of_class.map(|claim| (claim.sequence(), keys.tag(&claim.id))))
    };
    let checkpoint = author.checkpoint();
    AuthorInventory {
        serials: Serials::of(author, keys),
        checkpoint: checkpoint.map(|it| (it.certificate, it.number, keys.short_tag(&[it.id()]))),
        freeze: author.freeze().map(|held| keys.short_tag(&[held.id()])),
        proven: author.proof().is_some(),
        money: run(Class::Money),
        documents: run(Class::Document),
    }
}

/// Appends all of an author's items to `due`, for a peer that has none.
pub(super) fn queue_all_items(author: &Author, id: AuthorId, own: bool, due: &mut Vec<QueuedItem>) {
    let proven = author.proof().is_some();
    queue_grants(author, id, own, proven || author.freeze().is_some(), |_| true, due);
    due.extend(author.checkpoint().map(|_| queued_checkpoint(id, own)));
    due.extend(author.freeze().map(|_| (Rank::Evidence, 0, Key::Freeze(id))));
    due.extend(author.proof().map(|_| (Rank::Evidence, 1, Key::Proof(id))));
    due.extend(author.carried().iter().map(|claim| queued_entry(claim, id, own)));
}

fn queued_entry(claim: &Claim, id: AuthorId, own: bool) -> QueuedItem {
    let rank = if own { Rank::OwnEntry } else { Rank::Entry };
    (rank, claim.sequence(), Key::Entry(id, claim.id))
}

fn queued_checkpoint(id: AuthorId, own: bool) -> QueuedItem {
    (if own { Rank::OwnCheckpoint } else { Rank::Checkpoint }, 0, Key::Checkpoint(id))
}

fn queue_grants(
    author: &Author,
    id: AuthorId,
    own: bool,
    barred: bool,
    wanted: impl Fn(Serial) -> bool,
    due: &mut Vec<QueuedItem>,
) {
    let rank = match (barred, own) {
        (true, _) => Rank::EvidenceGrant,
        (false, true) => Rank::OwnGrant,
        (false, false) => Rank::Grant,
    };
    for serial in author.grants().map(|held| held.serial).filter(|serial| wanted(*serial)) {
        due.push((rank, u32::from(serial.0), Key::Grant(id, serial)));
    }
}

/// The records of one author to send and to request, found by comparing what each peer stores.
#[derive(Debug, Default)]
pub(super) struct VectorDiff {
    /// Items that the peer lacks.
    pub(super) due: Vec<QueuedItem>,
    /// Items to request from the peer.
    pub(super) want: Want,
    /// Whether the peer has newer settlement outcomes (a bank checkpoint) for the author, which
    /// must arrive before entries are compared.
    pub(super) awaits_checkpoint: bool,
}

/// Compares the records that the peer stores for an author (`theirs`) with the local ones, and
/// returns what to send and what to request.
pub(super) fn compare(
    trust: &Trust,
    author: &Author,
    id: AuthorId,
    keys: &Keys,
    theirs: &AuthorInventory,
    own: bool,
) -> VectorDiff {
    let mut compared = VectorDiff::default();
    let ours = author_inventory(author, keys);
    compare_records(author, id, &ours, theirs, own, &mut compared);
    if theirs.proven || ours.proven {
        return compared; // A proven double spender's entries are exchanged later, with the cached records.
    }
    // Find the first sequence number that the bank has not processed, ignoring settlement outcomes
    // signed with a revoked key.
    let decided = author.checkpoint_in_effect(trust).map_or(0, |held| held.undecided_from());
    let wanted = |class, decided| {
        let Some(run) = theirs.run(class) else { return 0 };
        let lacking = run.sequences().filter(|(_, sequence)| *sequence >= decided);
        let ours = ours.run(class);
        let lacking =
            lacking.filter(|(_, sequence)| ours.is_none_or(|ours| !ours.holds(*sequence)));
        lacking.fold(0, |bits, (bit, _)| bits | 1 << bit)
    };
    // If the peer has newer settlement outcomes, it has already dropped the entries that they
    // cover, so those are not requested.
    compared.want.money = wanted(Class::Money, decided);
    compared.want.documents = wanted(Class::Document, 0);
    compared.awaits_checkpoint = checkpoint_version(theirs) > checkpoint_version(&ours);
    if !compared.awaits_checkpoint {
        queue_missing_entries(author, id, keys, theirs, own, &mut compared.due);
    }
    compared
}

fn compare_records(
    author: &Author,
    id: AuthorId,
    ours: &AuthorInventory,
    theirs: &AuthorInventory,
    own: bool,
    compared: &mut VectorDiff,
) {
    let VectorDiff { due, want, .. } = compared;
    want.proof = theirs.proven && !ours.proven;
    if ours.proven && !theirs.proven {
        due.push((Rank::Evidence, 1, Key::Proof(id)));
    }
    if ours.serials.tag != theirs.serials.tag {
        let barred = author.freeze().is_some() || ours.proven;
        let held = author.grants().filter_map(|grant| theirs.serials.bit(grant.serial));
        want.serials = theirs.serials.bitmap & !held.fold(0, |held, bit| held | bit);
        want.enrolment = theirs.serials.enrolled && !ours.serials.enrolled;
        let before = due.len();
        queue_grants(author, id, own, barred, |serial| theirs.serials.lacks(serial), due);
        // The peers' grants hash differently, yet neither lacks a serial number: the bank signed
        // two grants with one number, or the numbers are too far apart for the bitmap. Exchange all
        // grants, so that both peers keep the same ones.
        if due.len() == before && want.serials == 0 && !want.enrolment {
            queue_grants(author, id, own, barred, |_| true, due);
            want.grants = true;
        }
    }
    // The peer with the newer bank checkpoint (signed settlement outcomes) sends it. If the
    // versions are equal but the contents differ, both peers send theirs.
    if ours.checkpoint != theirs.checkpoint {
        let (mine, other) = (checkpoint_version(ours), checkpoint_version(theirs));
        due.extend((mine >= other && mine.is_some()).then_some(queued_checkpoint(id, own)));
        want.checkpoint = other >= mine && other.is_some();
    }
    if ours.freeze != theirs.freeze {
        due.extend(ours.freeze.map(|_| (Rank::Evidence, 0, Key::Freeze(id))));
        want.freeze = theirs.freeze.is_some();
    }
}

/// Returns the version of the author's bank checkpoint (signed settlement outcomes), for finding
/// the newer of two: the signing certificate's number, then the checkpoint's number.
pub(super) fn checkpoint_version(held: &AuthorInventory) -> Option<(u16, u32)> {
    held.checkpoint.map(|(certificate, number, _)| (certificate, number))
}

/// Appends to `due` the author's log entries that the peer lacks.
pub(super) fn queue_missing_entries(
    author: &Author,
    id: AuthorId,
    keys: &Keys,
    theirs: &AuthorInventory,
    own: bool,
    due: &mut Vec<QueuedItem>,
) {
    if theirs.proven || author.proof().is_some() {
        return;
    }
    for claim in &author.carried() {
        let sequence = claim.sequence();
        let run = theirs.run(claim.kind.class());
        // If the peer reports a different hash for this sequence number, the author signed two
        // conflicting entries. Sending ours lets the peer build the double-spend proof.
        let same = run
            .filter(|run| run.holds(sequence))
            .is_some_and(|run| run.tag(sequence).is_none_or(|tag| tag == keys.tag(&claim.id)));
        if !same {
            due.push(queued_entry(claim, id, own));
        }
    }
}

/// Builds a request for every record that the peer has listed for an author that is unknown
/// locally.
pub(super) fn want_all(theirs: &AuthorInventory, index: u16) -> Want {
    let bits = |run: &Option<Run>| run.as_ref().map_or(0, |run| run.bitmap);
    Want {
        index,
        checkpoint: theirs.checkpoint.is_some(),
        freeze: theirs.freeze.is_some(),
        proof: theirs.proven,
        enrolment: theirs.serials.enrolled,
        grants: true,
        serials: 0,
        money: bits(&theirs.money),
        documents: bits(&theirs.documents),
    }
}

/// Appends to `due` the items that the peer requested.
pub(super) fn queue_wanted_items(
    author: &Author,
    id: AuthorId,
    want: &Want,
    sent: &SentVector,
    own: bool,
    due: &mut Vec<QueuedItem>,
) {
    let barred = want.freeze || want.proof;
    let asked = |serial: Serial| match serial {
        _ if want.grants => true,
        Serial::ENROLMENT => want.enrolment,
        _ => sent.serials.bit(serial).is_some_and(|bit| want.serials & bit != 0),
    };
    queue_grants(author, id, own, barred, asked, due);
    due.extend(author.checkpoint().filter(|_| want.checkpoint).map(|_| queued_checkpoint(id, own)));
    let freeze = author.freeze().filter(|_| want.freeze);
    due.extend(freeze.map(|_| (Rank::Evidence, 0, Key::Freeze(id))));
    let proof = author.proof().filter(|_| want.proof);
    due.extend(proof.map(|_| (Rank::Evidence, 1, Key::Proof(id))));
    for claim in &author.carried() {
        let (bits, base) = match claim.kind.class() {
            Class::Money => (want.money, sent.money),
            Class::Document => (want.documents, sent.documents),
        };
        let bit = claim.sequence().checked_sub(base).filter(|bit| *bit < 64);
        if bit.is_some_and(|bit| bits >> bit & 1 == 1) {
            due.push(queued_entry(claim, id, own));
        }
    }
}

/// The starting numbers of the bitmaps in which this side listed an author's grants and entries for
/// the peer. They map the bits of the peer's request back to records.
#[derive(Clone, Copy, Debug)]
pub(super) struct SentVector {
    pub(super) author: AuthorId,
    serials: Serials,
    money: u32,
    documents: u32,
}

impl SentVector {
    pub(super) fn of(author: AuthorId, held: &AuthorInventory) -> Self {
        let base = |run: &Option<Run>| run.as_ref().map_or(0, |run| run.base);
        Self {
            author,
            serials: held.serials,
            money: base(&held.money),
            documents: base(&held.documents),
        }
    }
}
