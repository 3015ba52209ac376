//! Message handling between a web wallet and its village hub (box). The wallet submits payments and
//! acknowledges those it has received, and the hub passes both to its mailbox.

use super::Engine;
use crate::input::LinkId;
use crate::links::MailboxRequest;
use crate::message::Message;
use crate::output::Published;
use crate::post::{Mailbox, MailboxContext};
use crate::step::Step;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::entry::Kind;
use hundi_ledger::record::item::Item;

impl Engine {
    /// Runs `act` on the mailbox, if this node is a village hub.
    pub(super) fn with_post(
        &mut self,
        step: &mut Step<'_>,
        act: impl FnOnce(&mut Mailbox, &mut MailboxContext<'_, '_>),
    ) {
        if let Some(post) = &mut self.post {
            act(
                post,
                &mut MailboxContext { step, replica: self.relay.replica(), links: &mut self.links },
            );
        }
    }

    /// Sends the messages queued between a web wallet and a hub, once their first sync session has
    /// ended.
    pub(super) fn village_meets(&mut self, step: &mut Step<'_>, link: LinkId) {
        if self.links.boxes().contains(&link)
            && let Some(wallet) = &self.wallet
        {
            for message in wallet.for_a_box(self.relay.replica(), step) {
                self.links.say_if_known(step, link, &message);
            }
        }
        if let Some(villager) = self.page_at(link) {
            self.with_post(step, |post, round| post.met(round, link, villager));
        }
    }

    /// Returns the identity of the web wallet on a link, if a bank has certified its key.
    pub(super) fn page_at(&self, link: LinkId) -> Option<AuthorId> {
        self.links.proven_peer(self.relay.replica(), link).filter(|_| self.links.is_page(link))
    }

    /// Handles a web wallet's request to this hub's mailbox.
    pub(super) fn hear_page(&mut self, step: &mut Step<'_>, link: LinkId, posted: MailboxRequest) {
        match (posted, self.page_at(link)) {
            (MailboxRequest::Payment { payee, offer }, _) => {
                self.take_offer(step, link, &offer);
                if Some(payee) != self.own_author() {
                    self.keep_letter(step, link, Some(payee), offer);
                }
            }
            (MailboxRequest::Answered(said), Some(payee)) => {
                self.with_post(step, |post, round| post.answered(round, payee, said));
            }
            (MailboxRequest::Card { payee, sealed }, Some(payer)) => {
                self.with_post(step, |post, round| post.card(round, (payer, payee), sealed));
            }
            (MailboxRequest::Answered(_) | MailboxRequest::Card { .. }, None) => {}
            (MailboxRequest::Courier, _) => {
                let round = &mut MailboxContext {
                    step,
                    replica: self.relay.replica(),
                    links: &mut self.links,
                };
                self.post
                    .iter()
                    .for_each(|post| post.give_parcel(round, link, self.wallet.as_ref()));
            }
        }
    }

    /// Handles a payment offer that names no payee. A hub stores it for whoever it pays. An offer
    /// from a hub or gateway is ignored unless it pays this device.
    pub(super) fn hear_offer(&mut self, step: &mut Step<'_>, link: LinkId, offer: Offer) {
        if self.links.is_box(link) {
            if let Some(id) = self.wallet.as_mut().and_then(|wallet| wallet.is_payee_of(&offer)) {
                self.take_offer(step, link, &offer);
                self.tell_boxes_of(step, &id);
            }
        } else if self.links.is_scoped_to_self(link) {
            // Gateways forward payments from other banks. The next sync session fetches the
            // outcome.
            if self.wallet.as_mut().and_then(|wallet| wallet.is_payee_of(&offer)).is_some() {
                self.take_offer(step, link, &offer);
                self.links.answer_soon(step.now_ms, link);
            }
        } else if matches!(self.take_offer(step, link, &offer), Published::Taken | Published::Known)
            && self.post.is_some()
            && !self.is_paid_by(step, &offer.entry)
        {
            self.keep_letter(step, link, None, offer);
        }
    }

    /// Stores an offered payment in the mailbox. Only the payer may name the payee. An unaddressed
    /// payment is stored only while the replica holds it as undecided.
    fn keep_letter(
        &mut self,
        step: &mut Step<'_>,
        link: LinkId,
        payee: Option<AuthorId>,
        offer: Offer,
    ) {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network(), &offer.entry) else { return };
        let may = match payee {
            Some(_) => self.page_at(link) == Some(entry.header().author),
            None => self.relay.holds(&entry, step),
        };
        if may
            && matches!(entry.header().kind, Kind::PAYMENT | Kind::REFUND)
            && let Ok(entry) = entry.verify_with(self.relay.verifier())
        {
            self.with_post(step, |post, round| {
                post.posted(round, link, payee, &entry, offer.previous)
            });
        }
    }

    /// Submits an outgoing payment to every connected village hub.
    pub(super) fn post_at_boxes(&mut self, step: &mut Step<'_>, id: &Hash) {
        for link in self.links.boxes() {
            let post = self.wallet.as_ref().map(|it| it.post(self.relay.replica(), step, id));
            post.iter().flatten().for_each(|message| self.links.say_if_known(step, link, message));
        }
    }

    /// Acknowledges an incoming payment to every connected hub, unless it still awaits a verdict.
    pub(super) fn tell_boxes_of(&mut self, step: &mut Step<'_>, id: &Hash) {
        let Some(said) = self.wallet.as_ref().and_then(|wallet| wallet.answered(id)) else {
            return;
        };
        for link in self.links.boxes() {
            self.links.say(step, link, &Message::Answered(said));
        }
    }
}
