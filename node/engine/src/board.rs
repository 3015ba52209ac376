//! Store-and-forward message board for expense-sharing groups, hosted by gateways and village hubs.
//!
//! Members post encrypted snapshots, called parcels. Each parcel holds its sender's full view of
//! the group, so the board stores only the latest per member and reads only the [`Label`]. If the
//! board drops data, the next member to connect posts it again. See docs/guides/groups.md.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{Hash, PublicKey, SealingKey, Signature};
use hundi_ledger::sign::{self, SecretKey};
use hundi_ledger::sort::OrderBy;
use thiserror::Error;

/// Maximum size of a member's encrypted snapshot of an expense-sharing group, in bytes. It is twice
/// the size up to which a member may add data to a group.
pub const PARCEL_BYTES_MAX: usize = 256 * 1024;
/// Maximum size of an encoded [`Question`] or [`Answer`], in bytes.
pub const MESSAGE_BYTES_MAX: usize = PARCEL_BYTES_MAX + 8 * 1024;
/// Maximum number of snapshots stored per expense-sharing group, at one per member. A further
/// member's snapshot evicts the oldest.
pub const PARCELS_MAX: usize = 64;
/// Maximum number of members of a group, including former ones.
pub const PEOPLE_MAX: usize = 250;
/// Retention period of a parcel (a member's snapshot of a group), in seconds.
pub const KEPT_SECONDS: u64 = 90 * 86_400;

/// A group's random id, known only to invited members.
pub type GroupId = [u8; 16];
/// A short hash of a member's keys, from [`Sender::id`].
pub type MemberId = [u8; 6];
/// The logical timestamp of the latest known edit by each member.
pub type VersionVector = BTreeMap<MemberId, u32>;

/// A member's public keys, which are specific to one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Sender {
    /// The key that verifies the member's signatures.
    pub key: PublicKey,
    /// The public key that other members use to encrypt their snapshots of the group for this
    /// member.
    pub sealing: SealingKey,
}

impl Sender {
    /// Returns the member's id within the group.
    pub fn id(&self) -> MemberId {
        let hash = blake3::derive_key("hundi 2026 member of a group", &codec::encode(self));
        core::array::from_fn(|at| hash[at])
    }
}

/// The unencrypted metadata of a parcel (a member's snapshot of a group).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Label {
    /// The expense-sharing group that the snapshot describes.
    pub group: GroupId,
    /// The group member that uploaded the snapshot.
    pub sender: Sender,
    /// Version vector of the group edits that the snapshot contains.
    pub seen: VersionVector,
    /// The membership version: the number of joins and departures so far.
    pub roster: u16,
}

impl Label {
    /// Returns the snapshot's version number, which increases with each upload by the same member.
    pub fn number(&self) -> u64 {
        self.seen.values().copied().map(u64::from).sum()
    }

    /// Returns whether this snapshot is newer than the stored one (`held`) and comes from the same
    /// member.
    pub fn replaces(&self, held: &Label) -> bool {
        self.sender == held.sender && self.number() > held.number()
    }
}

/// Returns whether `one` includes every edit in `other`.
pub fn covers(one: &VersionVector, other: &VersionVector) -> bool {
    other.iter().all(|(member, stamp)| one.get(member) >= Some(stamp))
}

/// One member's view of a group, encrypted for the other members and signed.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Parcel {
    /// The unencrypted metadata, which the server can read.
    pub label: Label,
    /// The ciphertext, which only members can decrypt.
    pub sealed: Vec<u8>,
    signature: Signature,
}

impl Parcel {
    /// Creates a group snapshot from its metadata and ciphertext, and signs it with the sender's
    /// `key`.
    pub fn new(label: Label, sealed: Vec<u8>, key: &SecretKey) -> Self {
        let signature = key.sign(&signing_hash(&label, &sealed));
        Self { label, sealed, signature }
    }

    /// Returns whether the group snapshot is within the size limits and has a valid signature.
    pub fn is_sound(&self) -> bool {
        let Self { label, sealed, signature } = self;
        sealed.len() <= PARCEL_BYTES_MAX
            && label.seen.len() <= PEOPLE_MAX
            && sign::verify(&label.sender.key, &signing_hash(label, sealed), signature).is_ok()
    }
}

fn signing_hash(label: &Label, sealed: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 parcel of a group");
    Hash(*hasher.update(&codec::encode(label)).update(sealed).finalize().as_bytes())
}

/// A group member's sync request to the message board.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Question {
    /// Metadata of the member's current group state, as it would appear on the member's next
    /// upload.
    pub has: Label,
    /// The snapshots that the server should not send, because the requester cannot use them. Maps
    /// each uploader to the highest version ([`Label::number`]) to skip.
    pub skips: BTreeMap<MemberId, u64>,
    /// The member's snapshot of the group, included once the server has requested it with
    /// [`Answer::wants`].
    pub parcel: Option<Parcel>,
}

/// The message board's response to a group member's sync request ([`Question`]).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Answer {
    /// A group snapshot with edits that the member lacks. The member repeats its request until this
    /// is `None`.
    pub parcel: Option<Parcel>,
    /// Whether the member should upload its snapshot of the group, because the server lacks some of
    /// the member's edits or its latest member list.
    pub wants: bool,
}

/// Error for a malformed, oversized or wrongly signed group sync message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("invalid group message: reload the page")]
pub struct InvalidBoardMessage;

impl Question {
    /// Decodes a sync request and verifies the group snapshot in it, if there is one.
    ///
    /// # Errors
    /// Returns [`InvalidBoardMessage`] if `bytes` is malformed, or if the snapshot is invalid or
    /// its label differs from [`Question::has`].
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

    /// Decides how to answer this sync request, given the metadata of the group's stored snapshots.
    /// Returns the member whose snapshot to send, if any, and whether the requester should upload
    /// its own.
    pub fn choose(&self, held: &[Label]) -> (Option<MemberId>, bool) {
        let is_skipped = |it: &Label| self.skips.get(&it.sender.id()) >= Some(&it.number());
        let usable: Vec<&Label> = held.iter().filter(|it| !is_skipped(it)).collect();
        let news = usable.iter().filter(|it| !covers(&self.has.seen, &it.seen));
        let given = news.max_by_key(|it| it.number()).map(|it| it.sender.id());
        let is_there =
            |(member, stamp)| usable.iter().any(|it: &&Label| it.seen.get(member) >= Some(stamp));
        // Ask every member for a new snapshot after the member list changes, because a member who
        // was offline accepts snapshots only from senders that it already knows.
        let own = held.iter().find(|it| it.sender == self.has.sender);
        let is_told = own.is_some_and(|it| it.roster >= self.has.roster);
        (given, !is_told || !self.has.seen.iter().all(is_there))
    }
}

/// The metadata and arrival time of a stored group snapshot (parcel).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimestampedLabel {
    /// The snapshot's unencrypted metadata.
    pub label: Label,
    /// The arrival time, in Unix seconds.
    pub at: u64,
}

impl TimestampedLabel {
    /// Returns whether the stored snapshot has expired at `now` (Unix seconds). It also expires if
    /// the clock was set back by more than [`KEPT_SECONDS`].
    pub fn is_over(&self, now: u64) -> bool {
        now.abs_diff(self.at) > KEPT_SECONDS
    }
}

/// Storage backend for the message board, which holds each member's latest snapshot (parcel) of a
/// group. Every method may block.
pub trait Board {
    /// The backend's error type.
    type Error;

    /// Lists the metadata and arrival time of each snapshot stored for a group.
    ///
    /// # Errors
    /// Returns [`Board::Error`] if the storage fails.
    fn pinned(&self, group: &GroupId) -> Result<Vec<TimestampedLabel>, Self::Error>;

    /// Reads the group snapshot that `sender` uploaded. Returns `None` if there is none.
    ///
    /// # Errors
    /// Returns [`Board::Error`] if the storage fails.
    fn parcel(&self, group: &GroupId, sender: &MemberId) -> Result<Option<Parcel>, Self::Error>;

    /// Stores a group snapshot that arrived at `now` (Unix seconds), replacing its sender's
    /// previous one.
    ///
    /// # Errors
    /// Returns [`Board::Error`] if the storage fails.
    fn keep(&mut self, parcel: &Parcel, now: u64) -> Result<(), Self::Error>;

    /// Deletes the group snapshot that `sender` uploaded.
    ///
    /// # Errors
    /// Returns [`Board::Error`] if the storage fails.
    fn forget(&mut self, group: &GroupId, sender: &MemberId) -> Result<(), Self::Error>;

    /// Handles a member's sync request from [`Question::decode`]: stores the uploaded snapshot if
    /// it is new, and returns the response.
    ///
    /// # Errors
    /// Returns [`Board::Error`] if the storage fails.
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

/// An in-memory [`Board`], for tests and simulations.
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
