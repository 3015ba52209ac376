//! Messages from a web wallet to its village hub (box): the payees of outgoing payments, and
//! acknowledgements of incoming ones.

use super::Wallet;
use crate::limits::UNDECIDED_PER_PAYER_MAX;
use crate::message::{Message, PaymentAck};
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::seal;

impl Wallet {
    /// Returns the messages that submit an outgoing payment to a village hub: the payment offer
    /// with its payee, then this device's encrypted, bank-signed name. Empty once the payee has
    /// responded.
    pub(crate) fn submission_messages(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Vec<Message> {
        let Some((payee, offer)) = self.payee_of(id).zip(self.draft_offer(replica, shelf, id))
        else {
            return Vec::new();
        };
        [Message::Post { payee, offer }].into_iter().chain(self.sealed_card(id)).collect()
    }

    /// Returns the acknowledgement of an incoming payment, or `None` until this device has accepted
    /// or refused it.
    pub(crate) fn acknowledgement(&self, id: &Hash) -> Option<PaymentAck> {
        let record = self.records.get(id).filter(|it| !it.outgoing && !it.is_waiting())?;
        let receipt = record.receipt.as_ref().map(|(receipt, _)| *receipt);
        let (sequence, is_refusal) = (record.sequence(), record.is_refused());
        Some(PaymentAck { payer: record.author(), entry: *id, sequence, receipt, is_refusal })
    }

    /// Returns the messages to send to a newly connected village hub: outgoing payments without a
    /// receipt, and acknowledgements of incoming ones.
    pub(crate) fn pending_box_messages(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Vec<Message> {
        let unanswered = self.unanswered.values().rev().take(UNDECIDED_PER_PAYER_MAX).rev();
        let posts = unanswered.flat_map(|id| self.submission_messages(replica, shelf, id));
        let taken = self.open_records().filter_map(|record| self.acknowledgement(&record.id));
        posts.chain(taken.map(Message::Answered)).collect()
    }

    /// Returns the id of an offered payment if this device is its payee, which it tests by
    /// decrypting the payment. No signature is verified.
    pub(crate) fn incoming_entry_id(&mut self, offer: &Offer) -> Option<Hash> {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network, &offer.entry) else { return None };
        let payer = offer.records.iter().find_map(|it| match Item::decode(&self.network, it) {
            Ok(Item::Grant(grant)) if grant.author == entry.header().author => Some(grant),
            _ => None,
        })?;
        let shared = self.shared.agree(&self.keys.sealing, &payer.author_sealing).ok()?;
        seal::open_as_payee(&self.network, entry.header(), entry.body(), &shared).ok()?;
        Some(entry.id())
    }
}
