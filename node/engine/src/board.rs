//! Store-and-forward message board for groups, hosted by gateways and boxes.
//!
//! Members post encrypted parcels. Each parcel holds its sender's full view of the group, so the
//! board stores only the latest per member and reads only the [`Label`]. If the board drops data,
//! the next member to connect posts it again. See docs/guides/groups.md.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{Hash, PublicKey, SealingKey, Signature};
use hundi_ledger::sign::{self, SecretKey};
use hundi_ledger::sort::OrderBy;
use thiserror::Error;

/// Bytes of a parcel: twice what a group may grow to by one member's edits.
pub const PARCEL_BYTES_MAX: usize = 256 * 1024;
/// Bytes of a question or an answer.
pub const MESSAGE_BYTES_MAX: usize = PARCEL_BYTES_MAX + 8 * 1024;
/// Parcels of one group. The oldest goes for a new sender's.
pub const PARCELS_MAX: usize = 64;
/// People who have ever been in one group.
pub const PEOPLE_MAX: usize = 250;
/// Seconds for which a parcel is kept.
pub const KEPT_SECONDS: u64 = 90 * 86_400;

/// A group: random, and known only to those who were invited.
pub type GroupId = [u8; 16];
/// A member, in few bytes.
pub type MemberId = [u8; 6];
/// The stamp of each member's last edit that somebody has.
pub type VersionVector = BTreeMap<MemberId, u32>;

/// The keys that a member has for one group alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Sender {
    /// Signs its parcels.
    pub key: PublicKey,
    /// Opens those of others.
    pub sealing: SealingKey,
}

impl Sender {
    /// What the group knows it by.
    pub fn id(&self) -> MemberId {
        let hash = blake3::derive_key("hundi 2026 member of a group", &codec::encode(self));
        core::array::from_fn(|at| hash[at])
    }
}

/// The outside of a parcel.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Label {
    /// For which group.
    pub group: GroupId,
    /// From whom.
    pub sender: Sender,
    /// Which edits are in it.
    pub seen: VersionVector,
    /// How often somebody has joined or left.
    pub roster: u16,
}

impl Label {
    /// Grows with each parcel of one sender.
    pub fn number(&self) -> u64 {
        self.seen.values().copied().map(u64::from).sum()
    }

    /// Whether it takes the place of the same sender's parcel that is there.
    pub fn replaces(&self, held: &Label) -> bool {
        self.sender == held.sender && self.number() > held.number()
    }
}

/// Whether whoever has seen `one` has all edits of `other`.
pub fn covers(one: &VersionVector, other: &VersionVector) -> bool {
    other.iter().all(|(member, stamp)| one.get(member) >= Some(stamp))
}

/// What one member knows of a group, for the others.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Parcel {
    /// What a board reads.
    pub label: Label,
    /// What only members read.
    pub sealed: Vec<u8>,
    signature: Signature,
}

impl Parcel {
    /// Signs one.
    pub fn new(label: Label, sealed: Vec<u8>, key: &SecretKey) -> Self {
        let signature = key.sign(&signed(&label, &sealed));
        Self { label, sealed, signature }
    }

    /// Whether its sender has made it so, within the limits.
    pub fn is_sound(&self) -> bool {
        let Self { label, sealed, signature } = self;
        sealed.len() <= PARCEL_BYTES_MAX
            && label.seen.len() <= PEOPLE_MAX
            && sign::verify(&label.sender.key, &signed(label, sealed), signature).is_ok()
    }
}

fn signed(label: &Label, sealed: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 parcel of a group");
    Hash(*hasher.update(&codec::encode(label)).update(sealed).finalize().as_bytes())
}

/// What a member says at a board.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Question {
    /// The label that its own parcel would have now.
    pub has: Label,
    /// Whose parcels it cannot use, up to which [`Label::number`].
    pub skips: BTreeMap<MemberId, u64>,
    /// Its parcel, after the board has said that it wants one.
    pub parcel: Option<Parcel>,
}

/// What a board answers.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Answer {
    /// One with edits that the member lacks. It asks again until there is none.
    pub parcel: Option<Parcel>,
    /// Whether the member has something that others would not find here.
    pub wants: bool,
}

/// Why a message is not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("invalid group message: reload the page")]
pub struct InvalidBoardMessage;

impl Question {
    /// Reads one. Its parcel is sound, and the asker's own.
    ///
    /// # Errors
    /// When it is none.
    pub fn decode(bytes: &[u8]) -> Result<Self, InvalidBoardMessage> {
        let question: Self =
            codec::decode(bytes, MESSAGE_BYTES_MAX).map_err(|_| InvalidBoardMessage)?;
        let is_own = |it: &Parcel| it.label == question.has && it.is_sound();
        if question.parcel.as_ref().is_none_or(is_own) {
            Ok(question)
        } else {
            Err(InvalidBoardMessage)
        }
    }

    /// Of the labels that a board has for the group: whose parcel it gives, and [`Answer::wants`].
    pub fn choose(&self, held: &[Label]) -> (Option<MemberId>, bool) {
        let is_skipped = |it: &Label| self.skips.get(&it.sender.id()) >= Some(&it.number());
        let usable: Vec<&Label> = held.iter().filter(|it| !is_skipped(it)).collect();
        let news = usable.iter().filter(|it| !covers(&self.has.seen, &it.seen));
        let given = news.max_by_key(|it| it.number()).map(|it| it.sender.id());
        let is_there =
            |(member, stamp)| usable.iter().any(|it: &&Label| it.seen.get(member) >= Some(stamp));
        // Whoever was away believes only those whom it knows, so each member says who has come and gone.
        let own = held.iter().find(|it| it.sender == self.has.sender);
        let is_told = own.is_some_and(|it| it.roster >= self.has.roster);
        (given, !is_told || !self.has.seen.iter().all(is_there))
    }
}

/// A parcel's label on a board, with the time at which it came.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimestampedLabel {
    /// The label.
    pub label: Label,
    /// Unix seconds.
    pub at: u64,
}

impl TimestampedLabel {
    /// Whether it has been there for too long. A clock that was set back by as much ends it, too.
    pub fn is_over(&self, now: u64) -> bool {
        now.abs_diff(self.at) > KEPT_SECONDS
    }
}

/// Where a board keeps its parcels. Every call may block.
pub trait Board {
    /// Why it cannot.
    type Error;

    /// What it has for a group.
    ///
    /// # Errors
    /// See [`Board::Error`].
    fn pinned(&self, group: &GroupId) -> Result<Vec<TimestampedLabel>, Self::Error>;

    /// One of those parcels, unless it is lost.
    ///
    /// # Errors
    /// See [`Board::Error`].
    fn parcel(&self, group: &GroupId, sender: &MemberId) -> Result<Option<Parcel>, Self::Error>;

    /// Keeps one, in the place of its sender's last.
    ///
    /// # Errors
    /// See [`Board::Error`].
    fn keep(&mut self, parcel: &Parcel, now: u64) -> Result<(), Self::Error>;

    /// Forgets one.
    ///
    /// # Errors
    /// See [`Board::Error`].
    fn forget(&mut self, group: &GroupId, sender: &MemberId) -> Result<(), Self::Error>;

    /// Takes what a member brings, and answers it.
    ///
    /// # Errors
    /// See [`Board::Error`].
    fn answer(&mut self, question: &Question, now: u64) -> Result<Answer, Self::Error> {
        let Label { group, sender, .. } = &question.has;
        let mut pinned = self.pinned(group)?;
        pinned.order_by(|it| it.at);
        let mut held: Vec<Label> = pinned.into_iter().map(|it| it.label).collect();
        let own = held.iter().position(|it| it.sender.id() == sender.id());
        let is_new = |parcel: &&Parcel| own.is_none_or(|at| parcel.label.replaces(&held[at]));
        if let Some(parcel) = question.parcel.as_ref().filter(is_new) {
            match own {
                Some(at) => drop(held.remove(at)),
                None if held.len() < PARCELS_MAX => {}
                None => self.forget(group, &held.remove(0).sender.id())?,
            }
            self.keep(parcel, now)?;
            held.push(parcel.label.clone());
        }
        loop {
            let (given, wants) = question.choose(&held);
            let Some(given) = given else { return Ok(Answer { parcel: None, wants }) };
            if let Some(parcel) = self.parcel(group, &given)? {
                return Ok(Answer { parcel: Some(parcel), wants });
            }
            self.forget(group, &given)?;
            held.retain(|it| it.sender.id() != given);
        }
    }
}

/// A board that is lost with its process, for tests and simulations.
#[derive(Clone, Debug, Default)]
pub struct InMemory(pub BTreeMap<(GroupId, MemberId), (u64, Parcel)>);

impl Board for InMemory {
    type Error = core::convert::Infallible;

    fn pinned(&self, group: &GroupId) -> Result<Vec<TimestampedLabel>, Self::Error> {
        let of_group = self.0.values().filter(|(_, it)| it.label.group == *group);
        Ok(of_group.map(|(at, it)| TimestampedLabel { label: it.label.clone(), at: *at }).collect())
    }

    fn parcel(&self, group: &GroupId, sender: &MemberId) -> Result<Option<Parcel>, Self::Error> {
        Ok(self.0.get(&(*group, *sender)).map(|(_, parcel)| parcel.clone()))
    }

    fn keep(&mut self, parcel: &Parcel, now: u64) -> Result<(), Self::Error> {
        self.0.insert((parcel.label.group, parcel.label.sender.id()), (now, parcel.clone()));
        Ok(())
    }

    fn forget(&mut self, group: &GroupId, sender: &MemberId) -> Result<(), Self::Error> {
        self.0.remove(&(*group, *sender));
        Ok(())
    }
}

#[doc(hidden)]
pub use self::{
    InvalidBoardMessage as Unreadable, TimestampedLabel as Pinned, VersionVector as Seen,
};
