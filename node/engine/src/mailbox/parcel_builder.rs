//! Builds parcels: bundles of pending items that a phone (the courier) carries from an offline
//! village hub to the bank. An item goes into every parcel until its outcome comes back.

use super::{Mailbox, MailboxContext};
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::limits::{PARCEL_BYTES_MAX, PARCEL_OTHERS_BYTES_MAX};
use crate::parcel::{self, Parcel};
use crate::wallet::Wallet;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::limits::HALF_AGE_AWAY_SECONDS;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::replica::author::Author;
use hundi_ledger::replica::{Key, Shelf};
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
    /// Number of payments in the bundle for which the hub's mailbox holds no receipt.
    unanswered: usize,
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
    /// Sends a phone the bundle of items that it asked to carry to the bank. An uncertified,
    /// blocked or rate-limited phone gets an empty one.
    pub(crate) fn send_parcel(
        &self,
        context: &mut MailboxContext<'_, '_>,
        link: LinkId,
        own: Option<&Wallet>,
    ) {
        let is_allowed = context.links.allow_parcel(context.step.now_ms, context.replica, link);
        let ParcelBuilder { parcel, is_full, .. } =
            if is_allowed { self.pack(context, own) } else { ParcelBuilder::default() };
        if is_full {
            context.step.limit_reached(Cap::ParcelBytes);
        }
        for message in parcel::messages(parcel) {
            context.links.send_message(context.step, link, &message);
        }
    }

    /// Builds the bundle of items for a phone to carry to the bank. Local payers go first. A hub
    /// that is also an archive node packs no others, because it holds a whole bank's payments.
    fn pack(&self, context: &MailboxContext<'_, '_>, own: Option<&Wallet>) -> ParcelBuilder {
        let (replica, shelf) = (context.replica, &*context.step);
        let devices: SortedSet<AuthorId> =
            context.links.neighbours().chain(context.links.neighbours.cut_off()).collect();
        let payers = self.letters.iter().map(|(address, _)| address.payer);
        let village = payers.chain(self.villagers.iter()).chain(devices.iter().copied());
        let village: SortedSet<AuthorId> = village.chain(own.map(Wallet::author)).collect();
        let mut packing = ParcelBuilder {
            now: context.now(),
            room: PARCEL_BYTES_MAX,
            ..ParcelBuilder::default()
        };
        for id in &village {
            let Some(author) = replica.author(id, shelf) else { continue };
            let before = packing.parcel.items.len();
            self.pack_payer(&mut packing, id, author, shelf);
            // If a user needs a new offline limit but has no payments in the bundle, add the user's
            // enrolment grant. The bank replies only about authors that appear in the bundle.
            let is_due = |at: u32| at.saturating_add(HALF_AGE_AWAY_SECONDS) < context.now();
            let newest = author.grants().next_back();
            let waits =
                newest.is_some_and(|it| it.serial == Serial::ENROLMENT || is_due(it.not_before));
            if waits && packing.parcel.items.len() == before {
                packing.add(shelf.item(&Key::Grant(*id, Serial::ENROLMENT)));
            }
        }
        let own = own.into_iter().flat_map(Wallet::own_keys);
        for key in own.filter(|key| matches!(key, Key::Receipt(..))) {
            packing.add(shelf.item(&key));
        }
        // For payees that are not users of this hub, the hub cannot tell which receipt belongs to
        // which payment. Include their newest receipts instead.
        let waiting = || self.letters.iter().filter(|(_, letter)| letter.payment.is_some());
        let silent = waiting().filter_map(|(address, _)| address.payee).chain(devices);
        for payee in silent.filter(|it| !self.villagers.contains(it)).collect::<SortedSet<_>>() {
            let owed = waiting().filter(|(address, _)| address.payee == Some(payee)).count();
            let signed = replica.receipts().filter(|(signer, _)| **signer == payee);
            let signed: Vec<Key> = signed.map(|(_, id)| Key::receipt(payee, *id)).collect();
            for key in signed.iter().rev().take(owed + packing.unanswered) {
                packing.add(shelf.item(key));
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
        let receipts = || self.letters.of_payer(id).filter(|(_, letter)| letter.receipt.is_some());
        for claim in author.entries().chain(author.cached()) {
            let pays = matches!(claim.kind, Kind::PAYMENT | Kind::REFUND);
            if packing.add(shelf.item(&Key::entry(*id, claim.id))) && pays {
                packing.parcel.payments += 1;
                packing.unanswered += usize::from(receipts().all(|(it, _)| it.entry != claim.id));
            }
        }
        for (_, letter) in receipts() {
            packing.add(letter.receipt.clone());
        }
    }
}
