//! Checkpoint records: the home bank's settlement outcomes for one author's log. A checkpoint's
//! size depends on the author's activity, not on the length of the log.

use super::certificate::ROLE_SETTLE;
use super::{BankRecord, Record, VERSION, rule};
use crate::codec::{DecodeError, List};
use crate::id::{AuthorId, BankNumber, Hash, Serial};
use crate::limits::{CARRY_WINDOW, LIVE_SERIALS_MAX, NAMES_MAX};
use crate::money::Amount;
use crate::record::proof::Claim;
use blake3::hazmat::{HasherExt as _, hash_derive_key_context};
use borsh::{BorshDeserialize, BorshSerialize};

/// The bank's decision on a log entry, encoded as one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
pub enum Outcome {
    /// The payment was posted and the payee credited.
    Settled = 0,
    /// The entry is part of a double spend. Its payee may still be paid when the review closes.
    Contested = 1,
    /// The payment was posted and then reversed, because the payee refused it, knew that the payer
    /// was frozen, or never enrolled.
    Returned = 2,
    /// Rejected: no funds remain for the payment, under the grant's limit or after other payees of
    /// a double spend were paid.
    RejectedUncovered = 16,
    /// Rejected: it reached the bank after the grant's `claim_until`.
    RejectedLate = 17,
    /// Rejected: the payee knew that the payer was frozen.
    RejectedFrozen = 18,
    /// Rejected: its body could not be decrypted within seven days after `claim_until`.
    RejectedUnopened = 19,
    /// Rejected: a refund that exceeds, does not match or lacks its original payment.
    RejectedRefund = 20,
    /// Rejected: the payee signed a refusal.
    RejectedRefused = 21,
    /// Rejected: it spends money, but the bank does not know its entry kind.
    RejectedKind = 22,
}

/// The point up to which the bank has processed an author's log without gaps: the last entry that
/// has an outcome along with all its predecessors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Frontier {
    /// The entry's sequence number.
    pub sequence: u32,
    /// The entry's id (header hash).
    pub hash: Hash,
}

/// The spending totals of an unexpired grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LiveGrant {
    /// The grant's serial number.
    pub serial: Serial,
    /// The running total spent under the grant, up to the last entry that the bank has processed
    /// without gaps.
    pub total: Amount,
    /// Amount settled under the grant, including entries settled out of order.
    pub settled: Amount,
}

/// The settlement outcome of one log entry, as listed in a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Name {
    /// The entry's sequence number.
    pub sequence: u32,
    /// Salted hash of the entry's id, computed by [`tag()`].
    pub tag: [u8; 16],
    /// The bank's decision on the entry.
    pub outcome: Outcome,
}

/// A bank's signed statement of one author's unexpired grants and payment outcomes.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Checkpoint {
    /// Record format version, always [`VERSION`].
    pub version: u8,
    /// The author whose log is described. Its home bank signs the checkpoint.
    pub author: AuthorId,
    /// Number of the bank certificate that authorises the signing key.
    pub certificate: u16,
    /// The checkpoint's number, which starts at 1 and increases with each checkpoint of the author.
    pub number: u32,
    /// The number of the bank's latest bulletin (its periodic signed status) at signing.
    pub epoch: u32,
    /// Highest sequence number of the author's log that relays forward, at most [`CARRY_WINDOW`]
    /// beyond `frontier`.
    pub carry_to: u32,
    /// Salt for the tags in [`Checkpoint::names`], fresh for every checkpoint. Its last four bytes
    /// may hold a marker: see [`marked`] and [`marked_lacking`].
    pub salt: [u8; 16],
    /// The last entry that the bank has processed along with all its predecessors, or `None` if
    /// there is none yet.
    pub frontier: Option<Frontier>,
    /// The author's unexpired grants, by strictly ascending serial number.
    pub live: List<LiveGrant, LIVE_SERIALS_MAX>,
    /// Outcomes of individual entries, strictly ascending by sequence number and tag.
    pub names: List<Name, NAMES_MAX>,
}

/// Salt suffix that flags a checkpoint's list of payment outcomes as exhaustive.
const COMPLETE: [u8; 4] = *b"full";

/// Salt suffix that signals that the bank lost already processed entries when it restored a backup.
const LACKING: [u8; 4] = *b"lost";

/// Builds a checkpoint salt from random bytes. The salt ends with the marker that
/// [`Checkpoint::is_complete`] tests if and only if `is_complete` is true.
pub fn marked(random: [u8; 16], is_complete: bool) -> [u8; 16] {
    let mut salt = random;
    if is_complete {
        salt[12..].copy_from_slice(&COMPLETE);
    } else if salt.ends_with(&COMPLETE) || salt.ends_with(&LACKING) {
        salt[15] ^= 1;
    }
    salt
}

/// Builds a checkpoint salt that asks nodes to resend entries that the bank has lost. See
/// [`Checkpoint::asks_for`].
pub fn marked_lacking(random: [u8; 16]) -> [u8; 16] {
    let mut salt = random;
    salt[12..].copy_from_slice(&LACKING);
    salt
}

/// Returns the tag that identifies the entry with id `hash` in a checkpoint with this `salt`.
pub fn tag(salt: &[u8; 16], hash: &Hash) -> [u8; 16] {
    tags(*salt)(hash)
}

/// Returns a function that computes [`tag()`] for many entries. It derives the hash context only
/// once, which halves the work.
#[doc(hidden)]
pub fn tags(salt: [u8; 16]) -> impl Fn(&Hash) -> [u8; 16] {
    let context = hash_derive_key_context("hundi v1 checkpoint name");
    move |hash| {
        let mut hasher = blake3::Hasher::new_from_context_key(&context);
        hasher.update(&salt).update(&hash.0);
        let mut tag = [0; 16];
        hasher.finalize_xof().fill(&mut tag);
        tag
    }
}

impl Checkpoint {
    /// Returns the first sequence number that the bank has not processed in order: the one after
    /// `frontier`, or 0.
    pub fn undecided_from(&self) -> u32 {
        self.frontier.map_or(0, |frontier| frontier.sequence.saturating_add(1))
    }

    /// Returns whether the checkpoint is exhaustive, so that the absence of an entry is meaningful.
    ///
    /// A complete checkpoint lists every processed payment whose grant has not passed its claim
    /// deadline, and reports an ended grant as fully spent. Earlier gateway releases list only the
    /// last 64 entries, and report the total at which a grant ended.
    pub fn is_complete(&self) -> bool {
        self.salt.ends_with(&COMPLETE)
    }

    /// Returns whether the bank has lost an entry that it once processed, and needs it resent. That
    /// is so if the checkpoint omits the entry, and either ends before `sequence` or has the "lost"
    /// marker.
    pub fn asks_for(&self, sequence: u32, hash: &Hash) -> bool {
        let is_lacking = self.salt.ends_with(&LACKING);
        (is_lacking || sequence >= self.undecided_from()) && self.outcome(sequence, hash).is_none()
    }

    /// Returns the total spent under grant `serial` up to the `frontier` entry, or zero if the
    /// grant is not listed.
    pub fn total(&self, serial: Serial) -> Amount {
        self.live(serial).map_or(Amount::ZERO, |live| live.total)
    }

    /// Returns whether the bank processed an entry other than `hash` at this sequence number.
    fn decided_other_entry(&self, sequence: u32, hash: &Hash) -> bool {
        match self.frontier.filter(|frontier| frontier.sequence == sequence) {
            Some(frontier) => frontier.hash != *hash,
            None => {
                let from = self.names.partition_point(|name| name.sequence < sequence);
                let is_named = self.names.get(from).is_some_and(|name| name.sequence == sequence);
                is_named && self.outcome(sequence, hash).is_none()
            }
        }
    }

    /// Returns whether the bank processed a different entry at the log position of `claim` or of
    /// its predecessor. If so, the author has signed conflicting entries.
    pub fn contradicts(&self, claim: &Claim) -> bool {
        let before = claim.sequence().checked_sub(1).zip(claim.position.previous());
        self.decided_other_entry(claim.sequence(), &claim.id)
            || before
                .is_some_and(|(sequence, previous)| self.decided_other_entry(sequence, &previous))
    }

    /// Returns whether a money entry that the checkpoint does not list may be unknown to the bank,
    /// although the bank has processed its sequence number. Such an entry is evidence of a double
    /// spend.
    pub fn disputes(&self, claim: &Claim) -> bool {
        // Running totals only increase, so no entry that the bank has processed in order can exceed
        // the checkpoint's total.
        let spends = claim.start < claim.spent_total;
        let is_beyond = claim.spent_total > self.total(claim.serial);
        claim.sequence() < self.undecided_from()
            && (self.decided_other_entry(claim.sequence(), &claim.id)
                || spends && (is_beyond || self.is_complete()))
    }

    /// Returns the outcome of the entry with this sequence number and id, if it is listed.
    pub fn outcome(&self, sequence: u32, hash: &Hash) -> Option<Outcome> {
        let from = self.names.partition_point(|name| name.sequence < sequence);
        let named = self.names.get(from..)?.iter().take_while(|name| name.sequence == sequence);
        let mut wanted = None;
        for name in named {
            if name.tag == *wanted.get_or_insert_with(|| tag(&self.salt, hash)) {
                return Some(name.outcome);
            }
        }
        None
    }

    /// Returns the spending totals of grant `serial`, if the checkpoint lists it.
    pub fn live(&self, serial: Serial) -> Option<&LiveGrant> {
        self.live.binary_search_by_key(&serial, |live| live.serial).ok().map(|at| &self.live[at])
    }

    /// Returns the number of unsettled entries before `sequence`: the sequence numbers between the
    /// frontier and `sequence` that are not listed as settled.
    pub fn unsettled_before(&self, sequence: u32) -> u32 {
        let from = self.undecided_from();
        let mut settled = 0;
        let mut last = None;
        for name in self.names.iter().filter(|name| {
            (from..sequence).contains(&name.sequence) && name.outcome == Outcome::Settled
        }) {
            // Two conflicting entries with the same sequence number count once.
            if last.replace(name.sequence) != Some(name.sequence) {
                settled += 1;
            }
        }
        sequence.saturating_sub(from).saturating_sub(settled)
    }
}

impl Record for Checkpoint {
    const CONTEXT: &'static str = "hundi v1 checkpoint";

    fn check(&self) -> Result<(), DecodeError> {
        rule(self.version == VERSION, "version")?;
        rule(self.number > 0, "checkpoints are numbered from 1")?;
        // Relays forward at most `CARRY_WINDOW` entries beyond those that the bank has processed.
        let last = self
            .frontier
            .map_or(CARRY_WINDOW - 1, |frontier| frontier.sequence.saturating_add(CARRY_WINDOW));
        rule(self.carry_to <= last, "carry_to must be within one window of the frontier")?;
        let serials = self.live.windows(2).all(|pair| pair[0].serial < pair[1].serial);
        rule(serials, "live grants by strictly ascending serial")?;
        let names = self
            .names
            .windows(2)
            .all(|pair| (pair[0].sequence, pair[0].tag) < (pair[1].sequence, pair[1].tag));
        rule(names, "names strictly ascending")
    }
}

impl BankRecord for Checkpoint {
    const ROLE: u8 = ROLE_SETTLE;
    fn bank(&self) -> BankNumber {
        self.author.bank
    }
    fn certificate(&self) -> u16 {
        self.certificate
    }
    fn epoch(&self) -> u32 {
        self.epoch
    }
}

#[doc(hidden)]
pub use self::LiveGrant as Live;
