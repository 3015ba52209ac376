//! Courier parcels: batches of items that a phone carries from a village hub (box) to a bank, and
//! the bank's responses.
//!
//! Both bypass the courier's own engine. Its driver sends the messages from [`leave`] on the link
//! to the hub, and reassembles the hub's parcel with [`ParcelReceiver`]. At the bank,
//! [`Engine::answers`] builds the response.
//!
//! A large parcel has several parts, each with whole people's items. A courier can ask for any part
//! by its cursor, and upload the parts separately.

use crate::engine::Engine;
use crate::limits::PARCEL_BYTES_MAX;
use crate::links::{entitles, is_late, lacks_limit, newer_grants};
use crate::message::{MailMessage, Message, TAG_MAIL, TAG_PARCEL_END, TAG_PARCEL_ITEM};
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::entry::Header;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sorted::{SortedMap, SortedSet};
use hundi_ledger::trust::Trust;

/// A batch of items that an offline village hub gives to a phone to carry to the bank.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parcel {
    /// The items, encoded.
    pub items: Vec<Vec<u8>>,
    /// The number of payments among the items, as claimed by the hub.
    pub payments: u32,
    /// The cursor of the next part, if there is one.
    pub next: Option<u32>,
}

/// The cursor of a parcel's first part.
pub const FIRST_PART: u32 = 0;
/// The cursor that asks for an empty parcel, only to confirm that answers are stored.
pub const NO_PART: u32 = u32::MAX;

pub(crate) fn messages(parcel: Parcel) -> impl Iterator<Item = Message> {
    let items = parcel.items.into_iter().filter_map(|item| List::new(item).ok());
    let next = parcel.next.map(|it| Message::Mail(MailMessage::NextPart(it)));
    items.map(Message::ParcelItem).chain(next).chain([Message::ParcelEnd(parcel.payments)])
}

/// Returns the messages that deliver the bank's `answers` to a village hub, and request the part of
/// its parcel at `cursor`. That part's arrival confirms that the hub has stored the answers.
pub fn leave(answers: Vec<Vec<u8>>, cursor: u32) -> impl Iterator<Item = Vec<u8>> {
    messages(Parcel { items: answers, payments: cursor, next: None }).map(|it| it.encode())
}

/// Reassembles a [`Parcel`] from a hub's messages.
#[derive(Debug, Default)]
pub struct ParcelReceiver {
    items: Vec<Vec<u8>>,
    bytes: usize,
    next: Option<u32>,
}

impl ParcelReceiver {
    /// Returns whether a message from a village hub is part of a batch to carry to the bank. If so,
    /// pass it to [`ParcelReceiver::take`] instead of the engine.
    pub fn is_piece(message: &[u8]) -> bool {
        match message.first() {
            Some(&TAG_MAIL) => {
                matches!(Message::decode(message), Ok(Message::Mail(MailMessage::NextPart(_))))
            }
            tag => matches!(tag, Some(&(TAG_PARCEL_ITEM | TAG_PARCEL_END))),
        }
    }

    /// Consumes one message, and returns the complete batch of items after the last. Items beyond
    /// [`PARCEL_BYTES_MAX`] are dropped.
    pub fn take(&mut self, message: &[u8]) -> Option<Parcel> {
        match Message::decode(message).ok()? {
            Message::ParcelItem(item) if !item.is_empty() => {
                self.bytes = self.bytes.saturating_add(item.len());
                self.items.extend((self.bytes <= PARCEL_BYTES_MAX).then(|| item.to_vec()));
                None
            }
            Message::Mail(MailMessage::NextPart(next)) => {
                self.next = Some(next);
                None
            }
            Message::ParcelEnd(payments) => {
                let Self { items, next, .. } = core::mem::take(self);
                Some(Parcel { items, payments, next })
            }
            _ => None,
        }
    }
}

/// An index, by author, of a batch of items carried from a village hub to the bank. It lists the
/// entries of each author that has at least one verified item in the batch.
#[derive(Clone, Debug, Default)]
pub struct ParcelSubjects(SortedMap<AuthorId, Subject>);

#[derive(Clone, Debug, Default)]
struct Subject {
    entries: SortedSet<Hash>,
    /// The id and header of this author's verified entry under the newest grant, which is the last
    /// to expire.
    newest: Option<(Hash, Header)>,
}

impl ParcelSubjects {
    /// Indexes a batch of items from a village hub by author. To save work, it verifies only enough
    /// signatures to show that the hub may receive each author's records.
    pub fn read(trust: &Trust, items: &[Vec<u8>]) -> Self {
        let mut about: SortedMap<AuthorId, Subject> = SortedMap::new();
        for item in items.iter().filter_map(|it| Item::decode(&trust.network().id(), it).ok()) {
            let Some(author) = Key::of(&item).author() else { continue };
            let entry = match &item {
                Item::Entry(entry) => Some((entry.id(), entry.header().clone())),
                _ => None,
            };
            let serial = |it: &Option<(Hash, Header)>| it.as_ref().map(|(_, header)| header.serial);
            let is_covered =
                about.get(&author).is_some_and(|it| serial(&it.newest) >= serial(&entry));
            if is_covered || trust.verify(item).is_ok() {
                let subject = about.entry(author).or_default();
                subject.entries.extend(entry.as_ref().map(|(id, _)| *id));
                if !is_covered {
                    subject.newest = entry;
                }
            }
        }
        Self(about)
    }

    /// Returns the authors that the batch names.
    pub fn authors(&self) -> Vec<AuthorId> {
        self.0.keys().copied().collect()
    }
}

impl Engine {
    /// Returns whether the banks have processed all entries in a batch carried from a village hub.
    /// `shelf` is as for [`Engine::handle`].
    pub fn has_answers(&self, about: &ParcelSubjects, shelf: &dyn Shelf) -> bool {
        about.0.iter().all(|(id, Subject { entries, newest })| {
            self.author(id, shelf).is_none_or(|author| {
                author.carried().iter().all(|it| !entries.contains(&it.id))
                    && newest.as_ref().is_none_or(|(_, header)| !is_late(author, header))
            })
        })
    }

    /// Returns how many authors of a batch have no valid spending grant at `now` (Unix seconds).
    pub fn limits_missing(&self, about: &ParcelSubjects, now: u32, shelf: &dyn Shelf) -> usize {
        about.0.keys().filter(|it| lacks_limit(self.replica(), &self.view(shelf), it, now)).count()
    }

    /// Builds the bank's response to a batch carried from a village hub, as encoded items.
    ///
    /// It contains the banks' certificates and signed timestamps (bulletins). For each author in
    /// the batch it adds the grants, any freeze or double-spend proof and, if the batch has entries
    /// by that author, their signed outcomes (checkpoint).
    pub fn answers(&self, about: &ParcelSubjects, shelf: &dyn Shelf) -> Vec<Vec<u8>> {
        let (replica, view) = (self.replica(), self.view(shelf));
        let trust = replica.trust();
        let mut keys: Vec<Key> =
            trust.certificates().map(|held| Key::Certificate(held.bank, held.number)).collect();
        for (id, subject) in &about.0 {
            let Some(author) = self.author(id, shelf) else { continue };
            let grants = newer_grants(replica, author, None);
            keys.extend(&grants);
            let is_entitled = subject.newest.as_ref().is_some_and(|(entry, header)| {
                entitles(replica, author, header, author.carried().iter().any(|it| it.id == *entry))
            });
            keys.extend(is_entitled.then_some(Key::Checkpoint(*id)));
            // Include the grant that a freeze or double-spend proof depends on even if it has
            // expired, because nodes reject those records without it.
            let alert = replica.alert(id).filter(|key| matches!(key, Key::Grant(..)));
            keys.extend(alert.filter(|key| !grants.contains(key)));
            keys.extend([Key::Freeze(*id), Key::Proof(*id)]);
        }
        // Bulletins (the banks' signed time) go last, so that a later time cannot expire a payment
        // before its outcome is applied.
        keys.extend(trust.network().definition().banks.iter().map(|it| Key::Bulletin(it.number)));
        keys.iter().filter_map(|key| view.item(key)).collect()
    }
}
