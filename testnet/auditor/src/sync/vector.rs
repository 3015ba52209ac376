//! Parses the per-author and per-bank state summaries in the `have`, `wants` and `banks` sync
//! messages.

use super::symbols::P;
use crate::read::{Reader, Refused};

/// A summary of the certificates and bulletin that a peer holds for one bank.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification.
pub struct BankVector {
    pub bank: u16,
    pub certificates: Vec<(u16, u32)>,
    pub bulletin: Option<(u16, u32, u32)>,
}

impl BankVector {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        Ok(Self {
            bank: reader.u16()?,
            certificates: reader.list(16, |one| Ok((one.u16()?, one.u32()?)))?,
            bulletin: reader.option(|one| Ok((one.u16()?, one.u32()?, one.u32()?)))?,
        })
    }
}

/// A summary of the records that a peer holds for one author.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vector {
    /// The author's short id in this session.
    pub author: u64,
    /// The summarised records, or `None` if the peer holds nothing for the author.
    pub held: Option<Held>,
}

/// The grants, checkpoint, freeze, proof and entries that a [`Vector`] reports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification.
pub struct Held {
    pub grants_tag: u16,
    pub enrolled: bool,
    pub top: u16,
    pub serials: u64,
    pub checkpoint: Option<(u16, u32, u16)>,
    pub freeze: Option<u16>,
    pub proven: bool,
    pub money: Option<Run>,
    pub documents: Option<Run>,
}

/// The sequence numbers that a peer holds in one log, as a bitmap starting at `base`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification.
pub struct Run {
    pub base: u32,
    pub bitmap: u64,
    pub tags: Vec<u32>,
}

/// A request for the records that a peer's [`Vector`] shows and the sender lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // Fields are as in the specification.
pub struct Want {
    pub index: u16,
    pub checkpoint: bool,
    pub freeze: bool,
    pub proof: bool,
    pub enrolment: bool,
    pub grants: bool,
    pub serials: u64,
    pub money: u64,
    pub documents: u64,
}

/// Reads a length-prefixed bitmap, rejecting trailing zero bytes.
fn bitmap(reader: &mut Reader<'_>) -> Result<u64, Refused> {
    let length = usize::from(reader.u8()?);
    let bits = reader.unsigned(length)?;
    let shortest = (0..8).find(|bytes| bits >> (8 * bytes) == 0).unwrap_or(8);
    if length == shortest { Ok(bits) } else { Err(Refused::Canonical) }
}

/// Reads a 5-byte author tag, which must be between 1 and P − 1.
pub(super) fn author_tag(reader: &mut Reader<'_>) -> Result<u64, Refused> {
    let tag = reader.unsigned(5)?;
    if (1..P).contains(&tag) { Ok(tag) } else { Err(Refused::Canonical) }
}

fn not_empty(bits: u64) -> Result<u64, Refused> {
    if bits == 0 { Err(Refused::Canonical) } else { Ok(bits) }
}

impl Run {
    fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (base, bitmap) = (reader.u32()?, bitmap(reader)?);
        let beyond = |bit: u32| base.checked_add(bit).is_none();
        if bitmap & 1 == 0 || (0..64).any(|bit| bitmap >> bit & 1 == 1 && beyond(bit)) {
            return Err(Refused::Canonical);
        }
        let run = Self { base, bitmap, tags: Vec::new() };
        let tags = run.ends().map(|_| reader.u32()).collect::<Result<_, _>>()?;
        Ok(Self { tags, ..run })
    }

    /// Returns the index of the last bit in each stretch of consecutive set bits.
    fn ends(&self) -> impl Iterator<Item = u32> + use<> {
        let bits = self.bitmap;
        let set = move |bit: u32| bit < 64 && bits >> bit & 1 == 1;
        (0..64).filter(move |bit| set(*bit) && !set(*bit + 1))
    }

    /// Returns the sequence numbers in the bitmap, ascending.
    pub fn sequences(&self) -> Vec<u32> {
        let held = (0..64).filter(|bit| self.bitmap >> bit & 1 == 1);
        held.filter_map(|bit| self.base.checked_add(bit)).collect()
    }

    /// Returns the sequence number and short hash of the last log entry in each run of consecutive
    /// entries.
    pub fn tagged(&self) -> Vec<(u32, u32)> {
        let ends = self.ends().filter_map(|bit| self.base.checked_add(bit));
        ends.zip(self.tags.iter().copied()).collect()
    }
}

impl Vector {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (author, flags) = (author_tag(reader)?, reader.u8()?);
        if flags == 0 {
            return Ok(Self { author, held: None });
        }
        if flags & 0x81 != 1 {
            return Err(Refused::Canonical);
        }
        let set = |bit: u8| flags & (1 << bit) != 0;
        let mut held = Held {
            grants_tag: reader.u16()?,
            enrolled: set(1),
            top: reader.u16()?,
            serials: bitmap(reader)?,
            // The optional fields are read below, according to the flags.
            checkpoint: None,
            freeze: None,
            proven: set(4),
            money: None,
            documents: None,
        };
        if held.serials & 1 == 0 && (held.top, held.serials) != (0, 0) {
            return Err(Refused::Canonical);
        }
        if set(2) {
            held.checkpoint = Some((reader.u16()?, reader.u32()?, reader.u16()?));
        }
        if set(3) {
            held.freeze = Some(reader.u16()?);
        }
        if set(5) {
            held.money = Some(Run::read(reader)?);
        }
        if set(6) {
            held.documents = Some(Run::read(reader)?);
        }
        Ok(Self { author, held: Some(held) })
    }
}

impl Held {
    /// Returns the serial numbers of the reported grants, ascending.
    pub fn serials(&self) -> Vec<u16> {
        let shown = (0..64).rev().filter(|bit| self.serials >> bit & 1 == 1);
        let above = shown.filter_map(|bit| self.top.checked_sub(bit));
        self.enrolled.then_some(0).into_iter().chain(above).collect()
    }
}

impl Want {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, Refused> {
        let (index, flags) = (reader.u16()?, reader.u8()?);
        if flags == 0 {
            return Err(Refused::Canonical);
        }
        let set = |bit: u8| flags & (1 << bit) != 0;
        let mut bits = |bit| if set(bit) { bitmap(reader).and_then(not_empty) } else { Ok(0) };
        Ok(Self {
            index,
            serials: bits(4)?,
            money: bits(5)?,
            documents: bits(6)?,
            checkpoint: set(0),
            freeze: set(1),
            proof: set(2),
            enrolment: set(3),
            grants: set(7),
        })
    }
}
