//! Group replica on one phone: creation, joining, persistence and synchronisation through a relay
//! (the board).

use crate::document::{Document, SavedDocument};
use crate::edit::{NAME_MAX, sanitise_line};
use crate::history::Kind;
use crate::people::{InvitationSecret, Member, hex};
use crate::sealing::{self, Keys, RecipientKey, UnsealError};
use automerge::AutomergeError;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE64URL_NOPAD;
use hundi_engine::board::{
    Answer, GroupId, Label, MemberId, PARCELS_MAX, PEOPLE_MAX, Parcel, Question, covers,
};
use hundi_ledger::codec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use thiserror::Error;

/// Maximum number of current members in a group.
pub(crate) const MEMBERS_MAX: usize = 50;
/// Format version: the first byte of a stored group and of an invitation.
const VERSION: u8 = 1;
/// Prefix of an invitation in a link's URL fragment.
const INVITATION_PREFIX: &str = "group=";

/// The reason why a group operation failed. The wallet page has a message for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Refusal {
    /// A required name, amount or list is empty.
    #[error("enter a name")]
    Empty,
    /// A text exceeds its maximum length.
    #[error("this text is too long: make it shorter")]
    Long,
    /// An amount or a number of shares is too large.
    #[error("this number is too large")]
    Large,
    /// The group has reached its limit on size or members.
    #[error("the group is full: remove old bills first")]
    Full,
    /// The bill, member or other target does not exist, or does not allow the operation.
    #[error("this has been removed")]
    Missing,
    /// This phone is not a member of the group.
    #[error("you are not in this group: ask a member for an invitation")]
    Outside,
    /// The text does not contain a valid invitation.
    #[error("this invitation is incomplete: ask for it again")]
    Invitation,
    /// Stored or received data could not be decoded.
    #[error("this cannot be read: reload the page")]
    Unreadable,
}

impl From<AutomergeError> for Refusal {
    fn from(_: AutomergeError) -> Self {
        Self::Unreadable
    }
}

/// The name and device of a member or shop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Person {
    /// The display name.
    pub name: String,
    /// The device's author id, by which the bank finds the account.
    pub device: String,
}

impl Person {
    pub(crate) fn checked(self) -> Result<Self, Refusal> {
        Ok(Self {
            name: sanitise_line(&self.name, NAME_MAX)?,
            device: sanitise_line(&self.device, NAME_MAX)?,
        })
    }
}

/// An invitation to a group. Anyone who has it can join, until a member's departure revokes it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Invitation {
    version: u8,
    /// The group's id.
    pub group: GroupId,
    secret: InvitationSecret,
    /// The group's name.
    pub name: String,
}

impl Invitation {
    /// Finds and decodes an invitation in a link, or in a message that contains one.
    ///
    /// # Errors
    /// Returns [`Refusal::Invitation`] if the text contains no valid invitation.
    pub fn find(text: &str) -> Result<Self, Refusal> {
        let is_inside = |it: char| it.is_ascii_alphanumeric() || "-_".contains(it);
        let read = || {
            let code = text.split_once(INVITATION_PREFIX)?.1.split(|it| !is_inside(it)).next()?;
            let found: Self =
                borsh::from_slice(&BASE64URL_NOPAD.decode(code.as_bytes()).ok()?).ok()?;
            Some(Self { name: sanitise_line(&found.name, NAME_MAX).ok()?, ..found })
        };
        read().filter(|it| it.version == VERSION).ok_or(Refusal::Invitation)
    }

    /// Encodes the invitation as a URL fragment, without the `#`.
    pub fn fragment(&self) -> String {
        format!("{INVITATION_PREFIX}{}", BASE64URL_NOPAD.encode(&codec::encode(self)))
    }
}

/// A sync problem, detected from an update that this phone could not decrypt or apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trouble {
    /// The other members no longer encrypt their updates for this phone.
    ShutOut,
    /// The update needs a newer version of the wallet.
    Newer,
    /// The group has no room for another member.
    Crowded,
}

/// This phone's private state, which is stored alongside the shared document.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct LocalState {
    version: u8,
    pub(crate) id: GroupId,
    seed: [u8; 32],
    /// A pending request to join the group, kept until the first update from the group is
    /// decrypted.
    pub(crate) waiting: Option<(Invitation, Person)>,
    skips: BTreeMap<MemberId, u64>,
    pub(crate) trouble: Option<Trouble>,
}

/// One phone's replica of a bill-splitting group, with its member's keys.
///
/// To sync, send [`Group::ask`] to a relay and pass the response to [`Group::hear`].
#[derive(Debug)]
pub struct Group {
    pub(crate) local: LocalState,
    pub(crate) document: Document,
    pub(crate) keys: Keys,
    /// The time for new events, in Unix seconds; 0 if unknown.
    pub(crate) now: u32,
}

/// The next steps after a relay's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct SyncOutcome {
    /// The response contained an update. Save the group, then query the relay again.
    pub is_more: bool,
    /// The next request should upload this phone's copy of the document.
    pub brings: bool,
}

impl Group {
    /// Creates a group whose only member is `founder`. `entropy` must be fresh random bytes.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if a name or the device id is empty or too long.
    pub fn begin(name: &str, founder: Person, entropy: &[u8; 32]) -> Result<Self, Refusal> {
        let drawn = blake3::derive_key("hundi 2026 new group", entropy);
        let [id, door] = [0, 16].map(|from| std::array::from_fn(|at| drawn[from + at]));
        let mut group = Self::empty(id, entropy)?;
        let mut written = group.document.join_rows(&group.keys.sender, founder.checked()?);
        written.extend([
            ("name".to_owned(), sanitise_line(name, NAME_MAX)?),
            group.document.invitation_row(&door),
        ]);
        group.write((written, Vec::new()))?;
        Ok(group)
    }

    /// Creates a replica that joins the group once a relay supplies its document. `entropy` must be
    /// fresh random bytes.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the member's name or device id is empty or too long.
    pub fn join(invitation: Invitation, me: Person, entropy: &[u8; 32]) -> Result<Self, Refusal> {
        let mut group = Self::empty(invitation.group, entropy)?;
        group.local.waiting = Some((invitation, me.checked()?));
        Ok(group)
    }

    fn empty(id: GroupId, entropy: &[u8; 32]) -> Result<Self, Refusal> {
        let (seed, skips) = (*entropy, BTreeMap::new());
        let kept = LocalState { version: VERSION, id, seed, waiting: None, skips, trouble: None };
        Self::of(kept, SavedDocument::default())
    }

    fn of(kept: LocalState, saved: SavedDocument) -> Result<Self, Refusal> {
        Ok(Self {
            keys: Keys::new(&kept.seed),
            document: Document::load(saved)?,
            local: kept,
            now: 0,
        })
    }

    /// Restores a group from the output of [`Group::save`].
    ///
    /// # Errors
    /// Returns [`Refusal::Unreadable`] if the data is corrupt or from a newer release.
    pub fn open(bytes: &[u8]) -> Result<Self, Refusal> {
        let read = borsh::from_slice::<(LocalState, SavedDocument)>(bytes).ok();
        let (kept, saved) = read.filter(|it| it.0.version == VERSION).ok_or(Refusal::Unreadable)?;
        Self::of(kept, saved)
    }

    /// Serialises the group, including its secrets. Persist the result after each change, before
    /// uploading an update.
    pub fn save(&self) -> Vec<u8> {
        codec::encode(&(&self.local, self.document.saved()))
    }

    /// Returns this phone's member id.
    pub fn me(&self) -> MemberId {
        self.keys.sender.id()
    }

    /// Returns the current invitation, or `None` if there is no valid one.
    pub fn invitation(&self) -> Option<Invitation> {
        let (door, name) =
            (*self.document.invitation_secrets().first()?, self.document.text("name").to_owned());
        Some(Invitation { version: VERSION, group: self.local.id, secret: door, name })
    }

    /// Builds a sync request for a relay. If `brings` supplies fresh random bytes, the request
    /// uploads an encrypted copy of the document (a parcel).
    pub fn ask(&self, brings: Option<&[u8; 32]>) -> Question {
        let members = self.document.members();
        let has = Label {
            group: self.local.id,
            sender: self.keys.sender,
            seen: self.document.seen(),
            roster: roster_version(&members),
        };
        let (gone, present): (Vec<_>, Vec<_>) =
            members.iter().filter(|it| it.id != self.me()).partition(|it| it.is_gone);
        let mut skips = self.local.skips.clone();
        skips.extend(gone.iter().map(|it| (it.id, u64::MAX)));
        let parcel = brings.and_then(|entropy| {
            let members = present.iter().filter_map(|it| self.keys.shared_with(&it.sender));
            let readers: Vec<RecipientKey> = members.chain(self.invitation_keys()).collect();
            let sealed = sealing::seal(&codec::encode(self.document.saved()), &readers, entropy)?;
            Some(Parcel::new(has.clone(), sealed, &self.keys.signing))
        });
        Question { has, skips, parcel }
    }

    /// Processes a relay's response, merging the update in it, if any. An unusable update is not
    /// requested again until another has been merged.
    pub fn hear(&mut self, answer: &Answer) -> SyncOutcome {
        let brings = answer.wants && self.local.waiting.is_none();
        let is_ours = |it: &&Parcel| it.label.group == self.local.id && it.is_sound();
        let Some(parcel) = answer.parcel.as_ref().filter(is_ours) else {
            return SyncOutcome { is_more: false, brings };
        };
        match self.merge_parcel(parcel) {
            Ok(()) => (self.local.skips, self.local.trouble) = (BTreeMap::new(), None),
            Err(trouble) => {
                if self.local.skips.len() >= 2 * PARCELS_MAX {
                    self.local.skips.clear();
                }
                self.local.skips.insert(parcel.label.sender.id(), parcel.label.number());
                self.local.trouble = trouble.or(self.local.trouble);
            }
        }
        SyncOutcome { is_more: true, brings: false }
    }

    fn invitation_keys(&self) -> Vec<RecipientKey> {
        let brought = self.local.waiting.as_ref().map(|(invitation, _)| invitation.secret);
        self.document
            .invitation_secrets()
            .iter()
            .chain(&brought)
            .map(RecipientKey::from_invitation)
            .collect()
    }

    /// Decrypts and merges an update from a current member, or from anyone with a valid invitation.
    fn merge_parcel(&mut self, parcel: &Parcel) -> Result<(), Option<Trouble>> {
        let (label, members) = (&parcel.label, self.document.members());
        let known = members.iter().find(|it| it.id == label.sender.id());
        let is_old = covers(&self.document.seen(), &label.seen);
        if is_old || known.is_some_and(|it| it.is_gone || it.sender != label.sender) {
            return Err(None);
        }
        let mut readers = self.invitation_keys();
        readers.extend(known.and_then(|it| self.keys.shared_with(&it.sender)));
        let knows_better =
            label.seen.contains_key(&self.me()) || label.roster >= roster_version(&members);
        let plain = sealing::open(&parcel.sealed, &readers).map_err(|shut| match shut {
            UnsealError::ForOthers if known.is_some() && knows_better => Some(Trouble::ShutOut),
            UnsealError::Newer if known.is_some() || members.is_empty() => Some(Trouble::Newer),
            _ => None,
        })?;
        let theirs = borsh::from_slice(&plain).ok().and_then(|it| Document::load(it).ok());
        let theirs = theirs.filter(|it| it.seen() == label.seen).ok_or(None)?;
        if self.local.waiting.is_some() {
            let all = theirs.members();
            if all.len() >= PEOPLE_MAX - MEMBERS_MAX
                || all.iter().filter(|it| !it.is_gone).count() >= MEMBERS_MAX
            {
                return Err(Some(Trouble::Crowded));
            }
        }
        let (before, present) = (self.document.clone(), theirs.present());
        self.document.merge(theirs).map_err(|_| None)?;
        if let Some((_, me)) = self.local.waiting.take() {
            let written = self.document.join_rows(&self.keys.sender, me);
            self.commit(Kind::Join, &hex(&self.me()), (written, Vec::new())).map_err(|_| None)?;
        }
        self.repair(&before, &present, &label.sender.id()).map_err(|_| None)
    }
}

fn roster_version(members: &[Member]) -> u16 {
    members.iter().fold(0, |count, it| count.saturating_add(1 + u16::from(it.is_gone)))
}
