//! Ingestion of items from any source. The wallet classifies the item, the relay verifies and
//! stores it, the links forward it if it is new, and the wallet is notified.

use super::Engine;
use crate::input::{LinkId, Source};
use crate::limit_counters::Cap;
use crate::output::{Event, Published};
use crate::step::Step;
use crate::wallet::{EntryRelevance, PendingPayment};
use alloc::vec::Vec;
use hundi_ledger::id::Serial;
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::{Change, Key, Status};
use hundi_ledger::seal::DecryptedBody;
use hundi_ledger::trust::VerifiedItem;

/// Extra data that accompanies a log entry when its payer sends it directly to the payee, as a
/// payment offer.
#[derive(Default)]
pub(super) struct OfferContext {
    /// Whether the entry came in a payment offer, so that its payer expects a reply on the link.
    pub(super) offered: bool,
    /// The header of the payer's preceding entry.
    pub(super) previous: Option<SignedHeader>,
}

impl Engine {
    pub(super) fn ingest(
        &mut self,
        step: &mut Step<'_>,
        bytes: &[u8],
        source: Source,
    ) -> Published {
        match Item::decode(&self.network(), bytes) {
            Ok(item) => self.ingest_item(step, item, OfferContext::default(), source),
            Err(_) => Published::Invalid,
        }
    }

    pub(super) fn ingest_item(
        &mut self,
        step: &mut Step<'_>,
        item: Item,
        how: OfferContext,
        source: Source,
    ) -> Published {
        let taken = match item {
            Item::Entry(entry) => self.ingest_entry(step, entry, how, source),
            Item::Receipt(receipt) => self.ingest_receipt(step, receipt, source),
            Item::Grant(card) if card.is_private() => Err(self.ingest_card(step, card)),
            record => self.ingest_record(step, record, source),
        };
        taken.map_or_else(|published| published, Published::from)
    }

    /// Verifies a name card (a bank-signed record of an author's name) and passes it to the wallet.
    /// Cards are never replicated or forwarded.
    fn ingest_card(&mut self, step: &mut Step<'_>, card: Signed<Grant>) -> Published {
        if self.wallet.is_none() {
            return Published::Known;
        }
        if let Err(published) = self.relay.verify_record(Item::Grant(card.clone()), step) {
            return published;
        }
        if self.relay.replica().trust().honours(&*card) {
            self.with_wallet(step, |wallet, step, _| wallet.add_card(step, card));
        }
        Published::Known
    }

    /// Verifies and applies a bank record or double-spend proof. Returns `Err` if it was dropped
    /// before reaching the replica.
    fn ingest_record(
        &mut self,
        step: &mut Step<'_>,
        item: Item,
        source: Source,
    ) -> Result<Status, Published> {
        let (subject, key) = (item.subject(), Key::of(&item));
        let told = match &item {
            Item::Checkpoint(record) if source.link().is_some() => Some(record.clone()),
            _ => None,
        };
        let verified = self.relay.verify_record(item, step);
        if let (Some(told), Ok(_) | Err(Published::Known)) = (told, &verified) {
            self.with_wallet(step, |wallet, _, _| wallet.cache_checkpoint(told));
        }
        if let (Key::Grant(payer, Serial::ENROLMENT), Some(link)) = (key, source.link()) {
            self.links.announce_payer(link, payer);
        }
        // A grant in a courier's parcel asks for its author's newer ones.
        if let (Key::Grant(author, _), Source::Local, Ok(_) | Err(Published::Known)) =
            (key, source, &verified)
        {
            self.links.fetch(step, self.relay.replica(), author);
        }
        if let Ok(VerifiedItem::Bulletin(bulletin)) = &verified {
            self.links.note_outage(step, self.relay.replica(), bulletin.time);
        }
        let (status, is_news) = self.apply(step, verified?, source);
        if is_news {
            self.route_record(step, key, source);
            self.with_wallet(step, |wallet, step, replica| {
                wallet.handle_new_records(step, replica, subject)
            });
        }
        Ok(status)
    }

    fn ingest_receipt(
        &mut self,
        step: &mut Step<'_>,
        receipt: Signed<Receipt>,
        source: Source,
    ) -> Result<Status, Published> {
        let wallet = self.wallet.as_ref();
        if wallet.is_some_and(|wallet| wallet.is_receipt_obsolete(&receipt.id())) {
            return Err(Published::Known);
        }
        let (signer, id, payer_bank) = (receipt.signer, receipt.id(), receipt.payer_bank);
        let is_awaited = wallet.is_some_and(|wallet| wallet.awaits_receipt(&signer));
        let verified = self.relay.verify_receipt(receipt, is_awaited)?;
        if is_awaited && let VerifiedItem::Receipt(receipt) = &verified {
            self.with_wallet(step, |wallet, step, replica| {
                wallet.handle_receipt(step, replica, receipt);
            });
        }
        if !self.relay.replica().is_certified(&signer) {
            return Err(Published::Uncertified);
        }
        let (status, _) = self.apply(step, verified, source);
        self.links.route_receipt(
            step,
            self.relay.replica(),
            (signer, id),
            payer_bank,
            (status, source),
        );
        Ok(status)
    }

    fn ingest_entry(
        &mut self,
        step: &mut Step<'_>,
        entry: Entry,
        how: OfferContext,
        source: Source,
    ) -> Result<Status, Published> {
        let subject = Subject::Author(entry.header().author);
        let is_known = self.relay.holds(&entry, step);
        let offered_on = source.link().filter(|_| how.offered);
        let relevance = self.with_wallet(step, |wallet, step, replica| {
            wallet.classify_entry(replica, step, &entry, is_known, offered_on)
        });
        let relevance = relevance.unwrap_or_default();
        let is_wanted = matches!(relevance, EntryRelevance::ClonedKey | EntryRelevance::Paid(_));
        if let Some(link) = source.link().filter(|_| is_known && self.links.filters()) {
            let replica = self.relay.replica();
            let is_in_core = !replica.is_cached(&Key::entry(entry.header().author, entry.id()));
            self.links.answer_submitted_entry(step, replica, link, (entry.header(), is_in_core));
        }
        if matches!(relevance, EntryRelevance::Answered) || is_known && !is_wanted && !how.offered {
            return Err(Published::Known);
        }
        self.links.await_grant(step, self.relay.replica(), &entry, source);
        let (entry, left) = self.relay.verify_entry(entry, is_known, is_wanted, step)?;
        if matches!(relevance, EntryRelevance::ClonedKey) {
            self.with_wallet(step, |wallet, step, _| wallet.stop(step));
        }
        let (status, is_news) = match left {
            Some(status) => (status, false),
            None => self.apply(step, VerifiedItem::Entry(entry.clone()), source),
        };
        if let Some(link) = source.link().filter(|_| status.is_new() && !how.offered) {
            self.links.note_entry(link, entry.header().author);
        }
        if status == Status::BeyondWindow {
            step.limit_reached(Cap::CarryWindow);
        }
        if let Some(link) = source.link().filter(|_| !is_known && self.links.filters()) {
            let (replica, is_undecided) = (self.relay.replica(), status == Status::Stored);
            self.links.answer_submitted_entry(step, replica, link, (entry.header(), is_undecided));
        }
        if !is_known {
            self.links.route_entry(step, self.relay.replica(), &entry, (status, source));
        }
        if self.config.intake && !is_known && !status.is_new() {
            step.event(Event::Intake { bytes: Item::Entry((*entry).clone()).encode() });
        }
        if let EntryRelevance::Paid(opened) = relevance {
            self.receive(step, entry, opened, how, source.link());
        }
        if is_news {
            self.with_wallet(step, |wallet, step, replica| {
                wallet.handle_new_records(step, replica, subject)
            });
        }
        Ok(status)
    }

    /// Passes an incoming payment to the wallet. If the payment conflicts with another entry by its
    /// payer, the resulting double-spend proof is stored first.
    fn receive(
        &mut self,
        step: &mut Step<'_>,
        entry: Verified<Entry>,
        opened: DecryptedBody,
        how: OfferContext,
        source: Option<LinkId>,
    ) {
        let previous = how.previous.and_then(|header| self.relay.verify_header(header));
        let Some(wallet) = &self.wallet else { return };
        let replica = self.relay.replica();
        if let Some(proof) = wallet.find_proof(replica, step, previous.as_ref(), &entry) {
            self.apply(step, VerifiedItem::Proof(proof), Source::Local);
        }
        let link = source.filter(|_| how.offered);
        let arrived = PendingPayment::new(entry, opened, previous, link);
        self.with_wallet(step, |wallet, step, replica| {
            wallet.receive(step, replica, arrived, source);
        });
    }

    /// Adds a verified item to the replica, persists the changes and forwards new items. The
    /// returned `bool` says whether anything new was stored, which may be only a double-spend proof
    /// derived from the item.
    pub(super) fn apply(
        &mut self,
        step: &mut Step<'_>,
        item: VerifiedItem,
        source: Source,
    ) -> (Status, bool) {
        let proof_arrived = matches!(item, VerifiedItem::Proof(_));
        let applied = self.relay.apply(item, step);
        if let [
            Change::Put { key: Key::Receipt(..), .. },
            Change::Delete { key: Key::Receipt(_, id) },
        ] = &applied.changes[..]
        {
            // Tombstone the evicted receipt, or neighbours that still hold it would send it back.
            self.retention.add_tombstones(step, self.relay.replica_mut(), &[*id]);
        }
        let fresh = self.store(step, applied.changes);
        for key in fresh {
            if let Key::Grant(author, _) | Key::Checkpoint(author) = &key {
                self.links.reset_pushed(author);
            }
            self.retention.note_new(step, self.relay.replica_mut(), &key);
            // Do not announce an item that was stored and then deleted within the same update.
            if step.has_put(&key) {
                step.event(Event::ItemNew { key });
                self.outbox.note_new(step, key, source);
                // If this node has just built a double-spend proof from the received entry, send
                // the proof to all peers. Even the entry's sender may not have seen the conflicting
                // entry.
                let made_here = matches!(key, Key::Proof(_)) && !proof_arrived;
                self.forward(step, key, if made_here { Source::Local } else { source });
            }
        }
        if let Some(author) = applied.proven {
            step.event(Event::Proven { author });
        }
        if let Some(fault) = applied.fault {
            self.relay.note_fault(step, fault);
        }
        (applied.status, applied.status.is_new() || applied.proven.is_some())
    }

    /// Persists the replica's changes, except deletions of items that the wallet retains. Returns
    /// the new keys.
    pub(super) fn store(&self, step: &mut Step<'_>, changes: Vec<Change>) -> Vec<Key> {
        let mut fresh = Vec::new();
        for change in changes {
            match &change {
                Change::Put { key, .. } => fresh.push(*key),
                Change::Delete { key } if self.wallet_keeps(key) => {
                    step.stored.mark_wallet_only(*key);
                    continue;
                }
                Change::Delete { .. } => {}
            }
            step.change(change);
        }
        fresh
    }

    pub(super) fn wallet_keeps(&self, key: &Key) -> bool {
        self.wallet.as_ref().is_some_and(|wallet| wallet.keeps(key))
    }

    pub(super) fn forward(&mut self, step: &mut Step<'_>, key: Key, source: Source) {
        let is_own = self.is_own(&key);
        self.links.forward(step, self.relay.replica(), key, is_own, source);
        self.with_mailbox(step, |mailbox, context| mailbox.forward(context, key, source));
    }
}
