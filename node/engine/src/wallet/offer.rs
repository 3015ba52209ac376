//! Payment exchange between payer and payee: as an offer on a link, or as QR codes or text when
//! there is no link.

use super::Wallet;
use super::record::Record;
use crate::limits::OFFERS_PER_LINK_MAX;
use crate::message::{Message, Reply};
use crate::offer;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sync::TAG_ITEM;

impl Wallet {
    /// Returns the encoded message that offers an outgoing payment to its payee, or `None` once the
    /// payee has responded.
    pub(crate) fn offer_of(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<Vec<u8>> {
        Some(Message::Offer(self.draft_offer(replica, shelf, id)?).encode())
    }

    /// Returns the message that sends a payment directly to its payee, including the payer's
    /// bank-signed name. The name goes last, so that a payee on an earlier release reads the bank's
    /// time first and discards the name record as expired.
    pub(crate) fn private_offer_of(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<Vec<u8>> {
        Some(Message::Offer(self.with_card(self.draft_offer(replica, shelf, id)?)).encode())
    }

    /// Like [`Self::private_offer_of`], for all unanswered parts of a payment. Each record goes once.
    pub(crate) fn private_offers_of(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<Vec<u8>> {
        let parts = self.related_parts(self.records.get(id)?);
        let (mut offers, mut sent) = (Vec::<Offer>::new(), Vec::new());
        for offer in parts.iter().filter_map(|it| self.draft_offer(replica, shelf, &it.id)) {
            let mut offer = self.with_card(offer);
            let fresh =
                Vec::from_iter(offer.records.iter().filter(|it| !sent.contains(*it)).cloned());
            sent.extend(fresh.iter().cloned());
            offer.records = List::new(fresh).ok()?;
            offers.push(offer);
        }
        let message = match offers.len() {
            0 | 1 => Message::Offer(offers.pop()?),
            _ => Message::Offers(List::new(offers).ok()?),
        };
        Some(message.encode())
    }

    fn with_card(&self, mut offer: Offer) -> Offer {
        let card = self.own_card().and_then(|card| List::new(card).ok());
        if let Ok(records) = List::new(offer.records.iter().cloned().chain(card).collect()) {
            offer.records = records;
        }
        offer
    }

    /// Returns the offer messages of unsettled payments that have no receipt yet, to send on a new
    /// link.
    pub(crate) fn unanswered_offers(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<Vec<u8>> {
        self.offers_where(replica, shelf, |record| !record.awaits_only_payee())
    }

    /// Returns the messages that resend payments to `payee` that the bank has settled but `payee`
    /// has not acknowledged. They must go directly, because peers do not relay settled payments.
    pub(crate) fn settled_offers(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        payee: AuthorId,
    ) -> Vec<Vec<u8>> {
        self.offers_where(replica, shelf, |record| {
            record.awaits_only_payee() && record.party.is_some_and(|party| party.author == payee)
        })
    }

    fn offers_where(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        is_due: impl Fn(&Record) -> bool,
    ) -> Vec<Vec<u8>> {
        let due = self.unanswered.values().filter(|id| self.records.get(id).is_some_and(&is_due));
        due.take(OFFERS_PER_LINK_MAX).filter_map(|id| self.offer_of(replica, shelf, id)).collect()
    }

    /// Builds the offer of an outgoing payment, with all records needed to validate it. Returns
    /// `None` once the payee has responded.
    pub(super) fn draft_offer(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<Offer> {
        let record = self.records.get(id).filter(|record| record.is_unanswered())?;
        let entry = shelf.item(&Key::entry(record.author(), *id))?;
        let before = record.sequence().checked_sub(1).and_then(|before| self.own.get(&before));
        let previous = before.and_then(|id| self.records.get(id)).map(|it| it.signed.clone());
        offer::compose(replica, shelf, &record.signed.header, previous, entry)
    }

    /// Returns the messages that hand a payment or its receipt to the other party without a network
    /// link, for example as QR codes. See [`crate::Engine::handover_of`].
    pub(crate) fn handover_of(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<Vec<Vec<u8>>> {
        let record = self.records.get(id)?;
        let parts = self.related_parts(record);
        if record.outgoing {
            let (mut messages, mut records) = (Vec::new(), Vec::new());
            for offer in parts.iter().filter_map(|it| self.draft_offer(replica, shelf, &it.id)) {
                let fresh = offer.records.iter().filter(|item| !records.contains(*item));
                records.extend(fresh.cloned().collect::<Vec<_>>());
                messages.push(Message::Offer(Offer { records: List::default(), ..offer }).encode());
            }
            // Put the bank's certificates and signed timestamps (bulletins) last. A payee that has
            // seen this payer before usually needs only the payer's own latest records.
            let is_certificate = |item: &&List<u8, _>| {
                matches!(
                    Item::decode(&self.network, item),
                    Ok(Item::Certificate(_) | Item::Bulletin(_))
                )
            };
            let (rare, usual): (Vec<_>, Vec<_>) = records.iter().partition(is_certificate);
            // The payer's name goes before the supporting records, because a payee stops scanning
            // QR codes once it can validate the payment.
            messages.extend(self.own_card().filter(|_| !messages.is_empty()).map(|it| tagged(&it)));
            messages.extend(usual.into_iter().chain(rare).map(|item| tagged(item)));
            return (!messages.is_empty()).then_some(messages);
        }
        let receipts = parts.iter().filter_map(|it| List::new(it.receipt.clone()?.1).ok());
        let mut messages: Vec<_> =
            receipts.map(|receipt| Message::Reply(Reply::Receipt(receipt)).encode()).collect();
        messages.first()?;
        let payer = replica.author(&record.author(), shelf)?;
        if record.outcome.is_some()
            && let Some(checkpoint) = payer.checkpoint_in_effect(replica.trust())
        {
            messages.push(tagged(&Item::Checkpoint((**checkpoint).clone()).encode()));
        }
        Some(messages)
    }
}

fn tagged(item: &[u8]) -> Vec<u8> {
    [&[TAG_ITEM], item].concat()
}
