//! Mail on links: verifies what arrives, passes it to the wallet, the bank or the store, and sends
//! each peer what it should have.

use super::Engine;
use crate::config::CAN_SERVE;
use crate::control::UplinkDemand;
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::limits::{
    BOX_MAIL_KEPT_S, CARRY_RETRY_S, COURIER_MAIL_KEPT_S, MAIL_EPOCHS_AHEAD_MAX, NEWS_AGE_S,
};
use crate::links::MailPolicy;
use crate::mail_store::Slot;
use crate::message::MailMessage;
use crate::output::Event;
use crate::step::Step;
use crate::wallet::Wallet;
use alloc::string::ToString;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::mail::{self, Envelope, Header};
use hundi_ledger::record::Signed;
use hundi_ledger::trust::VerifyError;

impl Engine {
    /// Returns whether a device has a link to this gateway on which it takes notices.
    pub fn takes_notices(&self, device: AuthorId) -> bool {
        !self.links.mail_links(Some(device)).is_empty()
    }

    /// Sends the peer its mail. Called after each sync session.
    pub(super) fn exchange_mail(&mut self, step: &mut Step<'_>, id: LinkId) {
        if self.links.gateway_bank().is_some() || !self.links.supports_mail(id) {
            return;
        }
        let is_box = self.mailbox.is_some();
        let kept_s = if is_box { BOX_MAIL_KEPT_S } else { COURIER_MAIL_KEPT_S };
        self.mail.sweep(step, kept_s, self.own_author());
        if self.links.is_to_gateway(id) {
            self.mail.note_gateway(step);
        } else if is_box || self.mail.is_courier(step.now()) {
            self.links.collect_mail(step, id, is_box);
        }
        self.with_wallet(step, Wallet::write_dispatch);
        self.send_mail(step, id, None);
    }

    /// Sends the wallet's new requests at once.
    pub(super) fn post_new_requests(&mut self, step: &mut Step<'_>) {
        if self.wallet.as_ref().is_some_and(Wallet::has_new_requests) {
            let links = self.links.mail_links(None);
            let is_online = links.into_iter().any(|id| self.links.is_to_gateway(id));
            self.with_wallet(step, |it, step, replica| it.write_requests(step, replica, is_online));
            self.spread_mail(step, self.own_author());
        }
    }

    fn spread_mail(&mut self, step: &mut Step<'_>, device: Option<AuthorId>) {
        for id in self.links.mail_links(None) {
            self.send_mail(step, id, device);
        }
    }

    fn send_mail(&mut self, step: &mut Step<'_>, id: LinkId, device: Option<AuthorId>) {
        let (replica, now, wallet) = (self.relay.replica(), step.now(), self.wallet.as_ref());
        // A dispatch names its device.
        let is_public = self.config.prove_links && !self.links.has_unmetered_gateway();
        let policy = MailPolicy {
            is_box: self.mailbox.is_some(),
            asks_gateway: wallet.is_some_and(|it| it.awaits_notice(replica, now, NEWS_AGE_S)),
            asks_carriers: is_public && wallet.is_some_and(|it| it.asks_carriers(replica, now)),
        };
        self.links.send_mail(step, replica, (id, device), &mut self.mail, policy);
    }

    pub(super) fn handle_mail(&mut self, step: &mut Step<'_>, id: LinkId, message: MailMessage) {
        match message {
            MailMessage::Post(bytes) => self.receive_mail(step, id, bytes.into_inner()),
            MailMessage::Received { page, rank } => {
                let peer = self.links.proven_peer(self.replica(), id);
                if let Some(slot) = peer.map(|device| Slot { device, is_notice: true, page })
                    && self.mail.get(&slot).is_some_and(|it| it.rank <= rank)
                {
                    self.mail.remove(step, &slot);
                }
            }
            MailMessage::Collect { is_box } => {
                self.links.resume_mail(id, Some(is_box));
                self.send_mail(step, id, None);
            }
            MailMessage::More => self.links.send_mail_message(step, id, MailMessage::Continue),
            MailMessage::Continue => {
                self.links.resume_mail(id, None);
                self.send_mail(step, id, None);
            }
            MailMessage::NextPart(_) => {}
        }
    }

    fn receive_mail(&mut self, step: &mut Step<'_>, id: LinkId, bytes: Vec<u8>) {
        let Ok(mail) = mail::decode(&self.network(), &bytes) else {
            return self.links.penalise(step, id);
        };
        let (header, own) = (mail.header, self.own_author());
        let is_own = Some(header.device) == own;
        if let Some(bank) = self.links.gateway_bank() {
            if header.is_notice() || header.device.bank != bank {
                return;
            }
            if !self.links.admits_dispatch(step.now_ms, self.relay.replica(), id) {
                step.limit_reached(Cap::StrangerItems);
            } else if self.verify_mail(step, id, mail).is_some() {
                step.event(Event::Dispatch { link: id, bytes });
            }
        } else if is_own && header.is_notice() {
            self.receive_notice(step, id, mail);
        } else if CAN_SERVE && !is_own && self.carries(&header) {
            self.links.charge_notice(step.now(), id, bytes.len());
            let is_known = self.mail.is_known(step, &header, &bytes);
            if !is_known && self.verify_mail(step, id, mail).is_none() {
                return;
            }
            if !is_known {
                self.mail.put(step, &header, bytes, own);
            }
            if self.mail.get(&Slot::of(&header)).is_some() {
                self.links.note_mail(step.now(), id, Slot::of(&header), header.rank());
            }
            self.spread_mail(step, Some(header.device));
        }
    }

    fn receive_notice(&mut self, step: &mut Step<'_>, id: LinkId, mail: Signed<Envelope>) {
        let Some(mail) = self.verify_mail(step, id, mail) else { return };
        let lines =
            self.with_wallet(step, |it, step, replica| it.read_notice(step, replica, &mail));
        for line in lines.iter().flatten().rev() {
            self.notes.log_change(step, line.to_string());
        }
        step.event(Event::Notice);
        if !self.links.is_to_gateway(id) {
            let (page, rank) = (mail.header.page, mail.header.rank());
            self.links.send_mail_message(step, id, MailMessage::Received { page, rank });
            // The notice may have brought the courier's rhythm.
            self.renew(step, id);
        }
    }

    /// Whether this node carries another device's mail. A dispatch must be from an enrolled device.
    fn carries(&self, header: &Header) -> bool {
        let (replica, device) = (self.replica(), &header.device);
        let epoch = replica.bulletin(device.bank).map_or(0, |it| it.epoch);
        header.is_notice()
            || replica.is_certified(device)
                && !replica.is_frozen(device)
                && header.epoch <= epoch.saturating_add(MAIL_EPOCHS_AHEAD_MAX)
    }

    fn verify_mail(
        &mut self,
        step: &mut Step<'_>,
        id: LinkId,
        mail: Signed<Envelope>,
    ) -> Option<Signed<Envelope>> {
        let verified = self.relay.verify_mail(mail);
        if verified.as_ref().is_err_and(|it| !matches!(it, VerifyError::UnknownCertificate { .. }))
        {
            self.links.penalise(step, id);
        }
        verified.ok().filter(|it| !it.header.is_notice() || self.replica().trust().honours(&**it))
    }

    /// Sends a notice of this gateway's bank to the peer that asked, or to its device.
    pub(super) fn send_notice(&self, step: &mut Step<'_>, link: Option<LinkId>, bytes: &[u8]) {
        let Ok(mail) = mail::decode(&self.network(), bytes) else { return };
        let own = || self.links.mail_links(Some(mail.header.device));
        for id in link.map_or_else(own, |link| alloc::vec![link]) {
            self.links.post(step, id, bytes.to_vec());
        }
    }

    /// Returns whether requests wait that no gateway has been sent lately.
    pub(super) fn mail_demand(&self, now: u32) -> Option<UplinkDemand> {
        let (own, has_budget) = (self.own_author()?, self.links.has_mail_budget(now));
        let requests = self.mail.iter(None).filter(|(slot, piece)| {
            (!slot.is_notice && slot.page > 0 && slot.device.bank == own.bank)
                && piece.is_due(now)
                && piece.sent_at.is_none_or(|at| at.abs_diff(now) >= CARRY_RETRY_S.1)
        });
        let demand = |slot: &Slot| match slot.device == own {
            true => Some(UplinkDemand::Own),
            false => has_budget.then_some(UplinkDemand::Others),
        };
        requests.filter_map(|(slot, _)| demand(slot)).min()
    }
}
