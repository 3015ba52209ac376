//! Checkpoints: a bank's signed statements of which payments in one author's log it has settled or
//! rejected. A checkpoint lists only recent entries, so its size does not grow with the log.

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
    /// The entry is part of a double spend. Its payee may still be paid when the bank finishes
    /// reviewing the case.
    Contested = 1,
    /// The payment was posted and then reversed, because the payee refused it, knew that the payer
    /// was frozen, or never enrolled.
    Returned = 2,
    /// Rejected for lack of funds: the payment exceeds the grant's limit, or other payees of a
    /// double spend have received all the money.
    RejectedUncovered = 16,
    /// Rejected: the payment reached the bank after the grant's submission deadline
    /// (`claim_until`).
    RejectedLate = 17,
    /// Rejected: the payee knew that the payer was frozen.
    RejectedFrozen = 18,
    /// Rejected: the bank still could not decrypt the payment seven days after the grant's
    /// submission deadline (`claim_until`).
    RejectedUnopened = 19,
    /// Rejected: the entry is a refund whose original payment is missing, does not match or is too
    /// small.
    RejectedRefund = 20,
    /// Rejected: the payee signed a refusal.
    RejectedRefused = 21,
    /// Rejected: it spends money, but the bank does not know its entry kind.
    RejectedKind = 22,
}

/// The point up to which the bank has processed an author's log without gaps. The bank has decided
/// the outcome of this entry and of every earlier one.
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
    /// Amount spent under the grant, counting only the part of the author's log that the bank has
    /// processed without gaps.
    pub total: Amount,
    /// Amount settled under the grant, including entries settled out of order.
    pub settled: Amount,
}

/// The settlement outcome of one log entry, as listed in the bank's signed statement.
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
    /// The checkpoint's sequence number, counted per author from 1.
    pub number: u32,
    /// Sequence number of the bank's latest periodic status bulletin when it signed this record.
    pub epoch: u32,
    /// Relays forward the author's entries only up to this sequence number. It is at most
    /// [`CARRY_WINDOW`] beyond the last entry that the bank has processed in order (`frontier`).
    pub carry_to: u32,
    /// Fresh random salt for the entry hashes in [`Checkpoint::names`]. Its last four bytes double
    /// as a flag: "full" if that list is exhaustive ([`marked`]), or "lost" if the bank needs
    /// entries resent ([`marked_lacking`]).
    pub salt: [u8; 16],
    /// The last entry of the author's log that the bank has processed with no gaps before it, or
    /// `None` if there is none yet.
    pub frontier: Option<Frontier>,
    /// The author's unexpired grants, by strictly ascending serial number.
    pub live: List<LiveGrant, LIVE_SERIALS_MAX>,
    /// Settlement outcomes of individual log entries, strictly ascending by sequence number and
    /// then by salted hash (`tag`).
    pub names: List<Name, NAMES_MAX>,
}

/// Flag, stored in the last four bytes of a checkpoint's salt, which means that the checkpoint's
/// list of payment outcomes is exhaustive.
const COMPLETE: [u8; 4] = *b"full";

/// Flag, stored in the last four bytes of a checkpoint's salt, which means that the bank lost some
/// log entries when it restored a backup.
const LACKING: [u8; 4] = *b"lost";

/// Builds a checkpoint's salt from random bytes. If `is_complete` is true, the last four bytes are
/// set to "full", which tells readers that the list of payment outcomes is exhaustive. Otherwise
/// the salt carries no flag.
pub fn marked(random: [u8; 16], is_complete: bool) -> [u8; 16] {
    let mut salt = random;
    if is_complete {
        salt[12..].copy_from_slice(&COMPLETE);
    } else if salt.ends_with(&COMPLETE) || salt.ends_with(&LACKING) {
        salt[15] ^= 1;
    }
    salt
}

/// Builds a checkpoint's salt that ends in the bytes "lost". This flag asks nodes to resend log
/// entries that the bank has lost (see [`Checkpoint::asks_for`]).
pub fn marked_lacking(random: [u8; 16]) -> [u8; 16] {
    let mut salt = random;
    salt[12..].copy_from_slice(&LACKING);
    salt
}

/// Returns the salted 16-byte hash under which a checkpoint lists the entry whose id is `hash`.
pub fn tag(salt: &[u8; 16], hash: &Hash) -> [u8; 16] {
    tags(*salt)(hash)
}

/// Returns a closure that computes the salted hash of an entry id. For many entries it takes half
/// the work of calling [`tag()`], because it derives the BLAKE3 context only once.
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
    /// Returns the sequence number at which the unprocessed part of the author's log starts: one
    /// past the last entry that the bank has processed without gaps, or 0.
    pub fn undecided_from(&self) -> u32 {
        self.frontier.map_or(0, |frontier| frontier.sequence.saturating_add(1))
    }

    /// Returns whether the checkpoint's list of outcomes is exhaustive, so that an unlisted payment
    /// is one that the bank has not processed.
    ///
    /// An exhaustive checkpoint lists every processed payment until its grant's submission
    /// deadline, and reports a grant that has ended as fully spent. Older bank software lists only
    /// the last 64 entries, and reports the amount actually spent under such a grant.
    pub fn is_complete(&self) -> bool {
        self.salt.ends_with(&COMPLETE)
    }

    /// Returns whether the bank has lost entries in a restore, and so cannot list them.
    pub fn lacks_entries(&self) -> bool {
        self.salt.ends_with(&LACKING)
    }

    /// Given an entry that the bank is known to have processed, returns whether the bank has since
    /// lost it and needs it resent. This is true if the checkpoint does not list the entry, and
    /// either stops short of `sequence` or is flagged as having lost entries.
    pub fn asks_for(&self, sequence: u32, hash: &Hash) -> bool {
        (self.lacks_entries() || sequence >= self.undecided_from())
            && self.outcome(sequence, hash).is_none()
    }

    /// Returns the amount spent under the grant numbered `serial`, counting only the part of the
    /// log that the bank has processed without gaps. Returns zero if the grant is not listed.
    pub fn total(&self, serial: Serial) -> Amount {
        self.live(serial).map_or(Amount::ZERO, |live| live.total)
    }

    /// Returns whether the entry that the bank processed at this sequence number has an id other
    /// than `hash`.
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

    /// Returns whether the entry `claim`, or the predecessor that it links to, differs from the
    /// entry that the bank processed at the same sequence number. If so, the author has signed two
    /// versions of its log.
    pub fn contradicts(&self, claim: &Claim) -> bool {
        let before = claim.sequence().checked_sub(1).zip(claim.position.previous());
        self.decided_other_entry(claim.sequence(), &claim.id)
            || before
                .is_some_and(|(sequence, previous)| self.decided_other_entry(sequence, &previous))
    }

    /// Returns whether `claim`, an entry that this checkpoint does not list, suggests a double
    /// spend: the bank has already processed that sequence number, but apparently with a different
    /// entry.
    pub fn disputes(&self, claim: &Claim) -> bool {
        // Spending under a grant only increases along the log. If the entry's running total exceeds
        // the bank's, it cannot be one of the entries that the bank processed in order.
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

    /// Returns how many entries before `sequence` in the author's log are still unsettled. It
    /// counts those after the last entry processed in order (`frontier`) that are not listed as
    /// settled.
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
