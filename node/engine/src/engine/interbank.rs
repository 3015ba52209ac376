//! Storage and deletion of the records that gateways route between banks. `links::interbank`
//! decides where they go.

use super::Engine;
use super::ingest::OfferContext;
use crate::input::{LinkId, Source};
use crate::links::has_open_entries;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;

impl Engine {
    pub(super) fn handle_routed_payment(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        payee: AuthorId,
        offer: Offer,
    ) {
        // Any listed peer may address a payment, but only a gateway's records are stored.
        if self.links.is_router(id) {
            self.ingest_offer(step, id, &offer);
        }
        self.links.route_offer(step, self.relay.replica(), Some(id), payee, offer);
    }

    pub(super) fn handle_routed_receipt(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        grant: &[u8],
        receipt: &[u8],
    ) {
        self.ingest_from_link(step, id, grant);
        self.ingest_from_link(step, id, receipt);
        if let Ok(Item::Receipt(receipt)) = Item::decode(&self.network(), receipt) {
            self.links.acknowledge_receipt(step, self.relay.replica(), id, &receipt);
        }
    }

    /// Deletes the authors that a gateway of this node's bank has deleted, unless this node still
    /// needs them.
    pub(super) fn handle_evicted(&mut self, step: &mut Step<'_>, mut authors: Vec<AuthorId>) {
        let replica = self.relay.replica();
        authors.retain(|author| match self.links.gateway_bank().is_some() {
            true => self.links.is_idle(step, replica, *author),
            false => replica.knows(author) && !has_open_entries(replica, step, author),
        });
        self.delete_authors(step, authors);
    }

    /// Updates the subscription to a new record's author, and resumes the entries and the gateway's
    /// proof that waited for the record.
    pub(super) fn route_record(&mut self, step: &mut Step<'_>, key: Key, source: Source) {
        if let (Key::Certificate(..), Some(id)) = (key, source.link()) {
            self.links.retry_gateway_proof(step, self.relay.replica(), id);
        }
        for (id, entry) in self.links.take_awaiting(&key) {
            let published = self.ingest_item(
                step,
                Item::Entry(entry),
                OfferContext::default(),
                Source::Link(id),
            );
            self.links.score_item(step, self.relay.replica(), id, published);
        }
        self.links.note_record(step, self.relay.replica(), key, source);
    }
}
