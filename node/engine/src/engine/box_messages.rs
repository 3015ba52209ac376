//! Message handling between a web wallet and its village hub (box). The wallet submits payments and
//! acknowledges those it has received, and the hub passes both to its mailbox.

use super::Engine;
use crate::config::CAN_SERVE;
use crate::input::LinkId;
use crate::links::MailboxRequest;
use crate::mailbox::{Mailbox, MailboxContext};
use crate::message::Message;
use crate::output::Published;
use crate::step::Step;
use crate::wallet::Wallet;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::item::Item;

impl Engine {
    /// Runs `act` on the store-and-forward mailbox, if this node is a village hub (a relay for web
    /// wallets).
    pub(super) fn with_mailbox(
        &mut self,
        step: &mut Step<'_>,
        act: impl FnOnce(&mut Mailbox, &mut MailboxContext<'_, '_>),
    ) {
        if let Some(mailbox) = self.mailbox.as_mut().filter(|_| CAN_SERVE) {
            act(
                mailbox,
                &mut MailboxContext { step, replica: self.relay.replica(), links: &mut self.links },
            );
        }
    }

    /// Sends the pending payments and acknowledgements on a link between a web wallet and a village
    /// hub. Called once the link's first sync session has ended.
    pub(super) fn flush_box_messages(&mut self, step: &mut Step<'_>, link: LinkId) {
        if self.links.boxes().contains(&link)
            && let Some(wallet) = &self.wallet
        {
            for message in wallet.pending_box_messages(self.relay.replica(), step) {
                self.links.send_message(step, link, &message);
            }
        }
        if let Some(villager) = self.web_wallet_at(link) {
            self.with_mailbox(step, |mailbox, context| {
                mailbox.deliver_waiting(context, link, villager)
            });
        }
    }

    /// Returns the identity of the web wallet on a link, if a bank has certified its key.
    pub(super) fn web_wallet_at(&self, link: LinkId) -> Option<AuthorId> {
        self.links
            .proven_peer(self.relay.replica(), link)
            .filter(|_| self.links.is_web_wallet(link))
    }

    /// Handles a web wallet's request to this hub's mailbox.
    pub(super) fn handle_mailbox_request(
        &mut self,
        step: &mut Step<'_>,
        link: LinkId,
        request: MailboxRequest,
    ) {
        match (request, self.web_wallet_at(link)) {
            (MailboxRequest::Payment { payee, offer }, _) => {
                self.ingest_offer(step, link, &offer);
                if Some(payee) != self.own_author() {
                    self.store_in_mailbox(step, link, Some(payee), offer);
                }
            }
            (MailboxRequest::Answered(said), Some(payee)) => {
                self.with_mailbox(step, |mailbox, context| {
                    mailbox.handle_acknowledgement(context, payee, said)
                });
            }
            (MailboxRequest::Card { payee, sealed }, Some(payer)) => {
                self.with_mailbox(step, |mailbox, context| {
                    mailbox.handle_card(context, (payer, payee), sealed)
                });
            }
            (MailboxRequest::Answered(_) | MailboxRequest::Card { .. }, None) => {}
            (MailboxRequest::Courier { cursor }, _) => {
                self.with_wallet(step, Wallet::write_dispatch);
                let context = &mut MailboxContext {
                    step,
                    replica: self.relay.replica(),
                    links: &mut self.links,
                };
                if let Some(mailbox) = &self.mailbox {
                    mailbox.send_parcel(context, (link, cursor), self.wallet.as_ref(), &self.mail);
                }
            }
        }
    }

    /// Handles a payment message that does not say who the payee is. If this node is a village hub,
    /// it stores the payment until the payee connects. A payment sent by a hub or gateway is
    /// ignored unless it pays this device.
    pub(super) fn handle_offer(&mut self, step: &mut Step<'_>, link: LinkId, offer: Offer) {
        if self.links.is_box(link) {
            if let Some(id) =
                self.wallet.as_mut().and_then(|wallet| wallet.incoming_entry_id(&offer))
            {
                self.ingest_offer(step, link, &offer);
                self.acknowledge_to_boxes(step, &id);
            }
        } else if self.links.is_scoped_to_self(link) {
            // The sender is a gateway, which forwards payments from other banks' customers. If this
            // device is the payee, sync soon to fetch the bank's decision.
            if self.wallet.as_mut().and_then(|wallet| wallet.incoming_entry_id(&offer)).is_some() {
                self.ingest_offer(step, link, &offer);
                self.links.sync_soon(step.now_ms, link);
            }
        } else if matches!(
            self.ingest_offer(step, link, &offer),
            Published::Taken | Published::Known
        ) && self.mailbox.is_some()
            && !self.pays_this_device(step, &offer.entry)
        {
            self.store_in_mailbox(step, link, None, offer);
        }
    }

    /// Stores a payment in this hub's mailbox until its payee collects it. If `payee` is given, the
    /// sender must be the payer. Otherwise the payment must be one that this node holds and the
    /// bank has not processed yet.
    fn store_in_mailbox(
        &mut self,
        step: &mut Step<'_>,
        link: LinkId,
        payee: Option<AuthorId>,
        offer: Offer,
    ) {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network(), &offer.entry) else { return };
        let is_allowed = match payee {
            Some(_) => self.web_wallet_at(link) == Some(entry.header().author),
            None => self.relay.holds(&entry, step),
        };
        if is_allowed
            && matches!(entry.header().kind, Kind::PAYMENT | Kind::REFUND)
            && let Ok(entry) = entry.verify_with(self.relay.verifier())
        {
            self.with_mailbox(step, |mailbox, context| {
                mailbox.handle_payment(context, link, payee, &entry, offer.previous)
            });
        }
    }

    /// Submits an outgoing payment to every connected village hub.
    pub(super) fn submit_to_boxes(&mut self, step: &mut Step<'_>, id: &Hash) {
        for link in self.links.boxes() {
            let post = self
                .wallet
                .as_ref()
                .map(|it| it.submission_messages(self.relay.replica(), step, id));
            post.iter().flatten().for_each(|message| self.links.send_message(step, link, message));
        }
    }

    /// Acknowledges an incoming payment to every connected hub, unless this device has not yet
    /// accepted or refused it.
    pub(super) fn acknowledge_to_boxes(&mut self, step: &mut Step<'_>, id: &Hash) {
        let Some(said) = self.wallet.as_ref().and_then(|wallet| wallet.acknowledgement(id)) else {
            return;
        };
        for link in self.links.boxes() {
            self.links.send_message(step, link, &Message::Answered(said));
        }
    }
}
