//! Decoders for the records that banks sign. The caller handles the version byte and the signature.

use super::Author;
use crate::hashes::checkpoint_tag;
use crate::read::{Reader, Refused, rule};

/// Certificate role bit: the key may sign grants and freezes.
pub const ROLE_ISSUE: u8 = 1;
/// Certificate role bit: the key may sign checkpoints and bulletins.
pub const ROLE_SETTLE: u8 = 2;

/// A partial revocation of an earlier certificate: records signed under it after a given epoch
/// (bulletin number) are void.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Honour {
    /// Number of the earlier certificate.
    pub certificate: u16,
    /// Last epoch (bulletin number) for which records signed under the earlier certificate stay
    /// valid.
    pub epoch_last: u32,
}

/// A record in which a bank's root key authorises an online signing key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Number of the issuing bank.
    pub bank: u16,
    /// Certificate number, which increases with each certificate of the bank.
    pub number: u16,
    /// The authorised Ed25519 public key.
    pub key: [u8; 32],
    /// Bit set of [`ROLE_ISSUE`] and [`ROLE_SETTLE`].
    pub roles: u8,
    /// Partial revocations of earlier certificates.
    pub honours: Vec<Honour>,
}

impl Certificate {
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let record = Self {
            bank: reader.u16()?,
            number: reader.u16()?,
            key: reader.array()?,
            roles: reader.u8()?,
            honours: reader.list(64, |reader| {
                Ok(Honour { certificate: reader.u16()?, epoch_last: reader.u32()? })
            })?,
        };
        rule(record.number > 0, "number above 0")?;
        rule((1..=3).contains(&record.roles), "roles 1, 2 or 3")?;
        let ascending = record.honours.is_sorted_by(|a, b| a.certificate < b.certificate);
        rule(ascending, "honours strictly ascending")?;
        let below = record.honours.iter().all(|bound| bound.certificate < record.number);
        rule(below, "honours below number")?;
        Ok(record)
    }
}

/// A spending grant's restrictions on payees and payment categories.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Allowed payees; empty allows all.
    pub payees: Vec<Author>,
    /// Allowed categories; empty allows all.
    pub categories: Vec<u8>,
}

/// A bank's authorisation for an author to spend offline up to a limit. The grant with serial
/// number 0 only enrols the author.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification's table.
pub struct Grant {
    pub author: Author,
    pub certificate: u16,
    pub epoch: u32,
    pub author_sealing: [u8; 32],
    pub bank_sealing: [u8; 32],
    pub serial: u16,
    pub currency: String,
    pub flags: u8,
    pub limit: u64,
    pub cap: u64,
    pub guarantee: u64,
    pub not_before: u32,
    pub expiry: u32,
    pub claim_until: u32,
    pub first_sequence: u32,
    pub carry_to: u32,
    pub unsettled_max: u8,
    pub penalty_percent: u8,
    pub penalty_floor_percent: u8,
    pub policy: Option<Policy>,
    pub display_name: Option<String>,
}

impl Grant {
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let record = Self {
            author: Author::read(reader)?,
            certificate: reader.u16()?,
            epoch: reader.u32()?,
            author_sealing: reader.array()?,
            bank_sealing: reader.array()?,
            serial: reader.u16()?,
            currency: currency(reader)?,
            flags: reader.u8()?,
            limit: reader.amount()?,
            cap: reader.amount()?,
            guarantee: reader.amount()?,
            not_before: reader.u32()?,
            expiry: reader.u32()?,
            claim_until: reader.u32()?,
            first_sequence: reader.u32()?,
            carry_to: reader.u32()?,
            unsettled_max: reader.u8()?,
            penalty_percent: reader.u8()?,
            penalty_floor_percent: reader.u8()?,
            policy: reader.option(|reader| {
                Ok(Policy {
                    payees: reader.list(16, Author::read)?,
                    categories: reader.list(16, Reader::u8)?,
                })
            })?,
            display_name: reader.option(|reader| reader.text(64))?,
        };
        record.check()?;
        Ok(record)
    }

    fn check(&self) -> Result<(), Refused> {
        rule(self.flags <= 1, "flags 0 or 1")?;
        let ordered = self.not_before <= self.expiry && self.expiry <= self.claim_until;
        rule(ordered, "not_before, expiry, claim_until in order")?;
        rule(self.cap <= self.limit, "cap within limit")?;
        let percents = self.penalty_percent <= 100 && self.penalty_floor_percent <= 100;
        rule(percents, "percents up to 100")?;
        let last = self.first_sequence.saturating_add(63);
        rule(self.carry_to <= last, "carry_to within the window")?;
        if self.serial == 0 {
            rule(self.limit == 0 && self.guarantee == 0, "enrolment grants nothing")?;
        }
        if self.flags == 1 {
            rule(self.guarantee == 0, "a bearer grant has no guarantee")?;
        }
        if let Some(policy) = &self.policy {
            let ascending = policy.payees.is_sorted_by(|a, b| a < b)
                && policy.categories.is_sorted_by(|a, b| a < b);
            rule(ascending, "policy strictly ascending")?;
        }
        Ok(())
    }
}

fn currency(reader: &mut Reader<'_>) -> Result<String, Refused> {
    let code = reader.array::<3>()?;
    if code.iter().all(u8::is_ascii_uppercase) {
        Ok(code.map(char::from).iter().collect())
    } else {
        Err(Refused::Canonical)
    }
}

/// The last entry in an author's log up to which the bank has decided every outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frontier {
    /// The entry's sequence number.
    pub sequence: u32,
    /// The entry's id.
    pub hash: [u8; 32],
}

/// A checkpoint's spending totals for one active grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Live {
    /// The spending grant's serial number.
    pub serial: u16,
    /// Total spent under the grant up to the frontier, the last log entry up to which every outcome
    /// is decided.
    pub total: u64,
    /// Amount settled under the grant, including entries settled ahead of earlier ones that are
    /// still pending.
    pub settled: u64,
}

/// One log entry's outcome, as listed in a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Name {
    /// The entry's sequence number.
    pub sequence: u32,
    /// Salted hash of the entry's id.
    pub tag: [u8; 16],
    /// Outcome code: 0 settled, 1 contested, 2 returned, 16 to 22 rejected.
    pub outcome: u8,
}

/// A bank's signed statement of an author's active grants and payment outcomes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification's table.
pub struct Checkpoint {
    pub author: Author,
    pub certificate: u16,
    pub number: u32,
    pub epoch: u32,
    pub carry_to: u32,
    pub salt: [u8; 16],
    pub frontier: Option<Frontier>,
    pub live: Vec<Live>,
    pub names: Vec<Name>,
}

impl Checkpoint {
    /// Returns whether the checkpoint claims to list the outcome of every processed payment whose
    /// claim deadline has not passed. Such a checkpoint's salt ends in `full`.
    pub fn is_complete(&self) -> bool {
        self.salt.ends_with(b"full")
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let record = Self {
            author: Author::read(reader)?,
            certificate: reader.u16()?,
            number: reader.u32()?,
            epoch: reader.u32()?,
            carry_to: reader.u32()?,
            salt: reader.array()?,
            frontier: reader
                .option(|reader| Ok(Frontier { sequence: reader.u32()?, hash: reader.array()? }))?,
            live: reader.list(17, |reader| {
                let serial = reader.u16()?;
                Ok(Live { serial, total: reader.amount()?, settled: reader.amount()? })
            })?,
            names: reader.list(512, |reader| {
                Ok(Name {
                    sequence: reader.u32()?,
                    tag: reader.array()?,
                    outcome: reader.choice(&[0, 1, 2, 16, 17, 18, 19, 20, 21, 22])?,
                })
            })?,
        };
        rule(record.number > 0, "number above 0")?;
        let last = record.frontier.map_or(63, |frontier| frontier.sequence.saturating_add(64));
        rule(record.carry_to <= last, "carry_to within the window")?;
        rule(record.live.is_sorted_by(|a, b| a.serial < b.serial), "live strictly ascending")?;
        let names = record.names.is_sorted_by(|a, b| (a.sequence, a.tag) < (b.sequence, b.tag));
        rule(names, "names strictly ascending")?;
        Ok(record)
    }

    /// Returns the outcome code that the checkpoint lists for an entry, if any.
    pub fn named(&self, sequence: u32, id: &[u8; 32]) -> Option<u8> {
        let tag = checkpoint_tag(&self.salt, id);
        let named = |name: &&Name| name.sequence == sequence && name.tag == tag;
        self.names.iter().find(named).map(|name| name.outcome)
    }
}

/// A bank's order that payees refuse an author's payments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Freeze {
    /// The frozen author.
    pub author: Author,
    /// Number of the certificate that authorises the signing key.
    pub certificate: u16,
    /// Number of the bank's latest time bulletin when the freeze was signed.
    pub epoch: u32,
    /// Reason code: 1 double spending, 2 lost or stolen key, 3 the bank's decision.
    pub reason: u8,
}

impl Freeze {
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(Self {
            author: Author::read(reader)?,
            certificate: reader.u16()?,
            epoch: reader.u32()?,
            reason: reader.choice(&[1, 2, 3])?,
        })
    }
}

/// A bank's periodic signed statement of its time, a digest of its freezes, and the latest hash of
/// its journal.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification's table.
pub struct Bulletin {
    pub bank: u16,
    pub certificate: u16,
    pub epoch: u32,
    pub time: u32,
    pub freezes: u32,
    pub freezes_digest: [u8; 32],
    pub journal_head: [u8; 32],
}

impl Bulletin {
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(Self {
            bank: reader.u16()?,
            certificate: reader.u16()?,
            epoch: reader.u32()?,
            time: reader.u32()?,
            freezes: reader.u32()?,
            freezes_digest: reader.array()?,
            journal_head: reader.array()?,
        })
    }
}
