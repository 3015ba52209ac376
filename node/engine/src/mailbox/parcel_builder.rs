//! Builds parcels: bundles of pending items that a phone (the courier) carries from an offline
//! village hub to the bank. An item goes into every parcel until its outcome comes back.

use super::{Mailbox, MailboxContext};
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::limits::{PARCEL_AUTHORS_MAX, PARCEL_BYTES_MAX, PARCEL_OTHERS_BYTES_MAX};
use crate::mail_store::MailStore;
use crate::parcel::{self, NO_PART, Parcel};
use crate::wallet::Wallet;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::limits::HALF_AGE_AWAY_SECONDS;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::SortedSet;

/// A partly built bundle of items (parcel) for a phone to carry to the bank.
#[derive(Default)]
struct ParcelBuilder {
    parcel: Parcel,
    packed: SortedSet<[u8; 32]>,
    /// The time of packing, in Unix seconds.
    now: u32,
    /// Remaining capacity, in bytes.
    room: usize,
    /// Whether an item was left out for lack of room.
    is_full: bool,
}

impl ParcelBuilder {
    /// Adds an item unless it is a duplicate or does not fit. Returns whether it was added.
    fn add(&mut self, item: Option<Vec<u8>>) -> bool {
        self.is_full |= item.as_ref().is_some_and(|it| it.len() > self.room);
        let fits = |it: &Vec<u8>| {
            it.len() <= self.room && self.packed.insert(*blake3::hash(it).as_bytes())
        };
        let Some(item) = item.filter(fits) else { return false };
        self.room -= item.len();
        self.parcel.items.push(item);
        true
    }
}

impl Mailbox {
    /// Sends a phone the part of the parcel that it asked for. An uncertified, blocked or
    /// rate-limited phone gets an empty one.
    pub(crate) fn send_parcel(
        &self,
        context: &mut MailboxContext<'_, '_>,
        (link, cursor): (LinkId, u32),
        own: Option<&Wallet>,
        mail: &MailStore,
    ) {
        let now_ms = context.step.now_ms;
        let mut parcel = Parcel::default();
        if cursor != NO_PART && context.links.allow_parcel(now_ms, context.replica, link, cursor) {
            let packing = self.pack(context, cursor, own, mail);
            parcel = packing.parcel;
            let has_parts = context.links.supports_mail(link);
            if packing.is_full || parcel.next.is_some() && !has_parts {
                context.step.limit_reached(Cap::ParcelBytes);
            }
            parcel.next = parcel.next.filter(|_| has_parts);
            context.links.note_parcel(now_ms, link, parcel.next);
        }
        for message in parcel::messages(parcel) {
            context.links.send_message(context.step, link, &message);
        }
    }

    /// Packs the local people from `cursor` on, in the order of their hashes. The last part adds
    /// other payers, unless the hub is an archive node and holds a whole bank's payments.
    fn pack(
        &self,
        context: &MailboxContext<'_, '_>,
        cursor: u32,
        own: Option<&Wallet>,
        mail: &MailStore,
    ) -> ParcelBuilder {
        let (replica, shelf) = (context.replica, &*context.step);
        let devices: SortedSet<AuthorId> =
            context.links.neighbours().chain(context.links.neighbours.cut_off()).collect();
        let parties = self.letters.iter().flat_map(|(it, letter)| {
            [Some(it.payer), it.payee.filter(|_| letter.payment.is_some())]
        });
        let senders = mail.iter(None).filter(|(it, _)| !it.is_notice).map(|(it, _)| it.device);
        let village = parties.flatten().chain(self.villagers.iter()).chain(devices).chain(senders);
        let village: SortedSet<AuthorId> = village.chain(own.map(Wallet::author)).collect();
        let place = |id: &AuthorId| ((replica.positions().of(id) >> 32) as u32).min(NO_PART - 1);
        let mut people = Vec::from_iter(village.iter().map(|id| (place(id), id)));
        people.retain(|(at, _)| *at >= cursor);
        people.order_by(|(at, _)| *at);
        let mut packing = ParcelBuilder {
            now: context.now(),
            room: PARCEL_BYTES_MAX,
            ..ParcelBuilder::default()
        };
        for (count, (at, id)) in people.into_iter().enumerate() {
            if at > cursor && (count >= PARCEL_AUTHORS_MAX || packing.room < PARCEL_BYTES_MAX / 2) {
                packing.parcel.next = Some(at);
                return packing;
            }
            if let Some(author) = replica.author(id, shelf) {
                self.pack_person(&mut packing, id, author, shelf);
            }
            // The hub cannot tell which payment a receipt is for, unless its signer uses the hub.
            if let Some(own) = own.filter(|it| it.author() == *id) {
                for key in own.own_keys().iter().filter(|key| matches!(key, Key::Receipt(..))) {
                    packing.add(shelf.item(key));
                }
            } else if !self.villagers.contains(id) {
                for receipt in replica.receipts_of(id) {
                    packing.add(shelf.item(&Key::receipt(*id, *receipt)));
                }
            }
            for (_, piece) in mail.iter(Some(*id)).filter(|(it, _)| !it.is_notice) {
                packing.add(Some(piece.bytes.clone()));
            }
        }
        if context.links.filters() {
            return packing;
        }
        packing.room = packing.room.min(PARCEL_OTHERS_BYTES_MAX);
        replica.for_each_author(shelf, |id, author| {
            if !village.contains(id) {
                self.pack_payer(&mut packing, id, author, shelf);
            }
        });
        packing
    }

    /// Adds a local person's payments. If there are none and a new limit is due, adds the enrolment
    /// grant, because the bank replies only about authors that appear in the parcel.
    fn pack_person(
        &self,
        packing: &mut ParcelBuilder,
        id: &AuthorId,
        author: &Author,
        shelf: &dyn Shelf,
    ) {
        let before = packing.parcel.items.len();
        self.pack_payer(packing, id, author, shelf);
        let is_due = |at: u32| at.saturating_add(HALF_AGE_AWAY_SECONDS) < packing.now;
        let newest = author.grants().next_back();
        let waits =
            newest.is_some_and(|it| it.serial == Serial::ENROLMENT || is_due(it.not_before));
        if waits && packing.parcel.items.len() == before {
            packing.add(shelf.item(&Key::Grant(*id, Serial::ENROLMENT)));
        }
    }

    /// Adds a payer's pending entries and their receipts, and a double-spend proof if the bank has
    /// not frozen the payer yet.
    fn pack_payer(
        &self,
        packing: &mut ParcelBuilder,
        id: &AuthorId,
        author: &Author,
        shelf: &dyn Shelf,
    ) {
        if author.proof().is_some() && author.freeze().is_none() {
            packing.add(shelf.item(&Key::Proof(*id)));
        }
        // Another bank's gateway needs these records to accept entries whose grant has lapsed.
        let has_lapsed =
            |serial| author.grant(serial).is_none_or(|it| it.claim_until < packing.now);
        if author.carried().iter().any(|claim| has_lapsed(claim.serial)) {
            packing.add(shelf.item(&Key::Grant(*id, Serial::ENROLMENT)));
            packing.add(shelf.item(&Key::Checkpoint(*id)));
        }
        for claim in author.entries().chain(author.cached()) {
            let pays = matches!(claim.kind, Kind::PAYMENT | Kind::REFUND);
            if packing.add(shelf.item(&Key::entry(*id, claim.id))) && pays {
                packing.parcel.payments += 1;
            }
        }
        for (_, letter) in self.letters.of_payer(id) {
            packing.add(letter.receipt.clone());
        }
    }
}
