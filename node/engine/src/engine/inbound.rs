//! Routing of incoming link messages to the engine's components, and of the results back to the
//! links.

use super::Engine;
use super::ingest::OfferContext;
use crate::input::{LinkId, LinkKind, Source};
use crate::limits::{OWN_PUSHES_MAX, VILLAGE_AUTHORS_MAX};
use crate::links::{Link, PeerMessage};
use crate::mailbox::Mailbox;
use crate::mesh_state::MeshState;
use crate::message::Message;
use crate::message::Reply;
use crate::output::{Payload, Published};
use crate::step::Step;
use crate::wallet::renew::Contact;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::limits::PAYMENT_PARTS_MAX;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_ledger::sorted::SortedSet;
use hundi_ledger::sync::Out;

impl Engine {
    /// Handles a new link: authenticates this device, starts a sync session and resends payments
    /// that have no receipt yet.
    pub(super) fn link_up(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        handshake_hash: [u8; 32],
        initiator: bool,
        kind: LinkKind,
    ) {
        let link = Link::new(step.now_ms, handshake_hash, initiator, kind);
        if !self.links.add_link(step, self.relay.replica(), id, link) || kind == LinkKind::Payment {
            return;
        }
        let wallet = self.wallet.as_ref().filter(|_| self.config.prove_links);
        if let Some(prove) = wallet.and_then(|it| it.prove(&handshake_hash, initiator)) {
            step.send(id, Payload::Message(Message::Prove(prove).encode()));
        }
        self.start_session(step, id);
        // If the peer is a village hub, wait until it has authenticated before resending the
        // payments that have no receipt.
        let Some(wallet) = self.wallet.as_ref().filter(|_| !self.links.is_box(id)) else { return };
        for offer in wallet.unanswered_offers(self.relay.replica(), step) {
            step.send(id, Payload::Message(offer));
        }
    }

    fn offer_settled(&self, step: &mut Step<'_>, id: LinkId, payee: AuthorId) {
        let Some(wallet) = self.wallet.as_ref().filter(|_| !self.links.is_box(id)) else { return };
        for offer in wallet.settled_offers(self.relay.replica(), step, payee) {
            step.send(id, Payload::Message(offer));
        }
    }

    pub(super) fn start_session(&mut self, step: &mut Step<'_>, id: LinkId) {
        let outs = self.links.start_session(step, self.relay.replica(), id);
        self.choose_offers(step, id);
        self.run_session_outputs(step, id, outs);
    }

    pub(super) fn send_notification(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        items: Vec<Vec<u8>>,
    ) -> Option<u64> {
        let (told, outs) = self.links.send_notification(step, self.relay.replica(), id, items)?;
        self.run_session_outputs(step, id, outs);
        Some(told)
    }

    pub(super) fn handle_message(&mut self, step: &mut Step<'_>, id: LinkId, bytes: &[u8]) {
        match self.links.handle_message(step, self.relay.replica(), id, bytes) {
            Some(PeerMessage::Session(outs)) => self.run_session_outputs(step, id, outs),
            Some(PeerMessage::Item(item)) => self.ingest_from_link(step, id, &item),
            Some(PeerMessage::Skipped { item, is_early })
                if is_early || self.pays_this_device(step, &item) =>
            {
                self.ingest_from_link(step, id, &item);
            }
            Some(PeerMessage::Offer(offer)) => self.handle_offer(step, id, offer),
            Some(PeerMessage::Offers(offers)) => self.handle_offers(step, id, offers),
            Some(PeerMessage::Replies(replies)) => {
                for reply in replies {
                    self.handle_message(step, id, &Message::Reply(reply).encode());
                }
            }
            Some(PeerMessage::Mailbox(posted)) => self.handle_mailbox_request(step, id, posted),
            Some(PeerMessage::Routed { payee, offer }) => {
                self.handle_routed_payment(step, id, payee, offer)
            }
            Some(PeerMessage::RoutedReceipt { grant, receipt }) => {
                self.handle_routed_receipt(step, id, &grant, &receipt);
            }
            Some(PeerMessage::Evicted(authors)) => self.handle_evicted(step, authors),
            Some(PeerMessage::Proved(author)) => {
                self.send_card_if_paying(step, author);
                self.offer_settled(step, id, author);
                self.watch_neighbours(step);
            }
            Some(PeerMessage::Village) => {
                // Send the bank's certification of this device's key (its enrolment grant) now. A
                // sync session would omit it if this device is from another village, or has neither
                // a spending grant nor a pending payment.
                if let Some(own) = self.own_author().filter(|_| self.config.prove_links) {
                    step.send(id, Payload::Item(Key::Grant(own, Serial::ENROLMENT)));
                }
                self.start_session(step, id);
            }
            Some(PeerMessage::Restored(at)) => {
                self.wallet.iter_mut().for_each(|wallet| wallet.announce_restore(at));
                self.exchange_mail(step, id);
            }
            Some(PeerMessage::Mail(message)) => self.handle_mail(step, id, message),
            Some(PeerMessage::Card { payer, sealed }) => {
                let card = self.wallet.as_ref().and_then(|it| it.open_card(&payer, &sealed));
                card.into_iter().for_each(|card| _ = self.ingest(step, &card, Source::Local));
            }
            Some(PeerMessage::NotNow { entry, reason }) => {
                self.with_wallet(step, |wallet, step, replica| {
                    wallet.handle_deferral(step, replica, &entry, reason);
                });
                if let Some(payee) = self.web_wallet_at(id) {
                    self.with_mailbox(step, |mailbox, context| {
                        mailbox.handle_deferral(context, payee, entry, reason)
                    });
                }
            }
            None | Some(PeerMessage::Skipped { .. }) => {}
        }
        self.choose_offers(step, id);
    }

    /// Answers the parts of one payment in one message, because the payer then closes the link.
    fn handle_offers(&mut self, step: &mut Step<'_>, id: LinkId, offers: Vec<Offer>) {
        for offer in offers {
            self.handle_offer(step, id, offer);
        }
        let mut replies = step.take_replies(id);
        // Earlier parts have only waited for the last.
        let last = replies.pop();
        replies.retain(|it| matches!(it, Reply::Receipt(_)));
        replies.extend(last);
        replies.truncate(PAYMENT_PARTS_MAX);
        if let Some(replies) = List::new(replies).ok().filter(|it| !it.is_empty()) {
            self.links.send_message(step, id, &Message::Replies(replies));
        }
    }

    /// Selects which records the running sync session offers to the peer. This applies only if the
    /// peer is a gateway or belongs to another village (local replication group).
    fn choose_offers(&mut self, step: &mut Step<'_>, id: LinkId) {
        if self.links.needs_offers(id) {
            self.links.select_offers(step, self.relay.replica(), id, &self.own_keys());
        }
    }

    fn watch_neighbours(&mut self, step: &mut Step<'_>) {
        let villagers = self.mailbox.iter().flat_map(Mailbox::villagers);
        self.links.watch_neighbours(step, self.relay.replica(), villagers);
    }

    /// Executes the outputs of a sync session, in order.
    fn run_session_outputs(&mut self, step: &mut Step<'_>, id: LinkId, outs: Vec<Out>) {
        for out in outs {
            match out {
                Out::Send(message) => self.links.send_turn(step, id, message),
                Out::SendItem(key) => {
                    self.links.mark_busy(id);
                    let is_own = self.is_own(&key);
                    self.links.send_item(step, self.relay.replica(), id, key, is_own);
                }
                Out::Received(item) => {
                    self.links.mark_busy(id);
                    self.ingest_from_link(step, id, &item);
                }
                Out::Done { in_sync } => self.session_done(step, id, in_sync),
            }
        }
    }

    /// Finishes a sync session: notes which of this device's payments the peer has a copy of, sends
    /// the peer any of this device's entries and receipts that syncing does not cover, and renews
    /// the offline limit if due.
    fn session_done(&mut self, step: &mut Step<'_>, id: LinkId, in_sync: bool) {
        let (replica, was_met) = (self.relay.replica(), self.links.has_synced(id));
        if let Some(own) = self.own_author().filter(|_| in_sync) {
            let alerts_as_of = Some(replica.bank_time(own.bank)).filter(|time| *time > 0);
            self.mesh_state.update(step, MeshState { alerts_as_of, ..self.mesh_state });
        }
        let compared = self.links.session_done(step, replica, id, in_sync);
        let peer = self.links.proven_peer(replica, id);
        if let Some(peer) = peer.filter(|_| !compared.is_empty()) {
            self.with_wallet(step, |wallet, step, replica| {
                wallet.record_carrier(step, replica, peer, &compared);
            });
        }
        if self.links.is_scoped_to_self(id) {
            self.push_to_bank(step, id);
            self.watch_neighbours(step);
        } else {
            self.links.push(step, self.relay.replica(), id, &self.own_keys());
        }
        if !was_met {
            self.flush_box_messages(step, id);
            if self.links.has_village() {
                self.watch_neighbours(step);
            }
        }
        self.plan_evictions(step, VILLAGE_AUTHORS_MAX);
        self.renew(step, id);
        self.exchange_mail(step, id);
    }

    /// Renews the offline limit through the peer, if that is due.
    pub(super) fn renew(&mut self, step: &mut Step<'_>, id: LinkId) {
        let contact = match self.links.is_gateway(id) {
            true if self.links.is_scoped_to_self(id) => {
                Contact::Gateway { has_village: self.links.has_village() }
            }
            true => Contact::Anonymous,
            false => Contact::Neighbour,
        };
        self.with_wallet(step, |wallet, step, replica| wallet.renew(step, replica, contact));
    }

    /// Sends a gateway the entries and receipts that this device still has to deliver to the bank.
    fn push_to_bank(&mut self, step: &mut Step<'_>, id: LinkId) {
        let (replica, Some(wallet)) = (self.relay.replica(), &self.wallet) else { return };
        let mut own: SortedSet<Key> = wallet.keys_for_bank(replica, step).into_iter().collect();
        // The gateway follows another bank's payer for only a minute after it gets a settled entry.
        // Send these after every session, or a later return would go unnoticed on this link.
        for key in wallet.awaiting_return(step.now()).take(OWN_PUSHES_MAX) {
            own.remove(&key);
            self.links.send_item(step, replica, id, key, true);
        }
        self.links.push(step, replica, id, &own);
    }

    pub(super) fn ingest_from_link(&mut self, step: &mut Step<'_>, id: LinkId, item: &[u8]) {
        self.links.charge_download(step.now(), id, item);
        let published = self.ingest(step, item, Source::Link(id));
        self.links.answer_guest_entry(step, self.relay.replica(), id, item);
        self.links.score_item(step, self.relay.replica(), id, published);
    }

    pub(super) fn ingest_offer(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        offer: &Offer,
    ) -> Published {
        for record in offer.records.iter() {
            self.ingest_from_link(step, id, record);
        }
        let published = match Item::decode(&self.network(), &offer.entry) {
            Ok(entry @ Item::Entry(_)) => {
                let how = OfferContext { offered: true, previous: offer.previous.clone() };
                self.ingest_item(step, entry, how, Source::Link(id))
            }
            _ => Published::Invalid,
        };
        self.links.score_item(step, self.relay.replica(), id, published);
        published
    }
}
