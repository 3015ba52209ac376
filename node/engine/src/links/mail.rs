//! Which mail each peer gets.
//!
//! A gateway gets the dispatches that await a notice. Any other peer gets its own notices and this
//! device's dispatch. A courier also gets a box's dispatches, and a box gets everything.

use super::{Link, Links};
use crate::input::LinkId;
use crate::limits::{CARRY_ESTIMATE_BYTES, CARRY_RETRY_S, MAIL_WINDOW};
use crate::mail_store::{MailStore, Slot};
use crate::message::{MailMessage, Message};
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sorted::SortedMap;

/// The state of one link's mail.
#[derive(Debug, Default)]
pub(super) struct MailLink {
    /// Whether the peer has announced support. It may do so only in the first session.
    pub(super) is_supported: bool,
    /// Whether the peer is a box, if it has asked for others' mail.
    collects: Option<bool>,
    has_asked: bool,
    /// Whether the peer has yet to ask for more.
    is_waiting: bool,
    /// What the peer has: the rank, and when it was first and last sent.
    sent: SortedMap<Slot, ((u32, u64), u32, u32)>,
}

/// What decides which mail this node sends.
#[derive(Clone, Copy)]
pub(crate) struct MailPolicy {
    pub(crate) is_box: bool,
    /// Whether this device's dispatch is due at a gateway.
    pub(crate) asks_gateway: bool,
    /// Whether it gives the dispatch to other peers.
    pub(crate) asks_carriers: bool,
}

impl Link {
    fn is_to_gateway(&self) -> bool {
        self.peer.is_some_and(|peer| peer.is_gateway)
    }

    fn exchanges_mail(&self) -> bool {
        self.mail.is_supported && self.in_sync.is_some()
    }
}

impl Links {
    pub(crate) fn supports_mail(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| link.mail.is_supported)
    }

    pub(crate) fn is_to_gateway(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_to_gateway)
    }

    /// Whether this device is connected to a gateway, and stays so.
    pub(crate) fn has_unmetered_gateway(&self) -> bool {
        let is_own = |link: &Link| link.role.is_some() && link.is_to_gateway();
        !self.carrier.is_metered() && self.links.front.values().any(is_own)
    }

    /// Returns the links that take mail: all that are pushed every item, or one device's.
    pub(crate) fn mail_links(&self, device: Option<AuthorId>) -> Vec<LinkId> {
        let all = || Vec::from_iter(self.links.front.keys().copied());
        let mut links = device.map_or_else(all, |it| self.links.proved_by(it));
        links.retain(|id| self.links.get(id).is_some_and(Link::exchanges_mail));
        links
    }

    pub(crate) fn send_mail_message(&self, step: &mut Step<'_>, id: LinkId, message: MailMessage) {
        if self.supports_mail(id) {
            step.send(id, Payload::Message(Message::Mail(message).encode()));
        }
    }

    pub(crate) fn post(&self, step: &mut Step<'_>, id: LinkId, mail: Vec<u8>) {
        if let Ok(mail) = List::new(mail) {
            self.send_mail_message(step, id, MailMessage::Post(mail));
        }
    }

    /// Asks the peer for others' mail, once per link. Web wallets carry mail only in parcels.
    pub(crate) fn collect_mail(&mut self, step: &mut Step<'_>, id: LinkId, is_box: bool) {
        if let Some(link) = self.links.get_mut(&id)
            && !(link.is_to_gateway() || link.is_box() || link.is_web_wallet())
            && !core::mem::replace(&mut link.mail.has_asked, true)
        {
            self.send_mail_message(step, id, MailMessage::Collect { is_box });
        }
    }

    /// Records that the peer asks for others' mail (`Some`), or for the next window.
    pub(crate) fn resume_mail(&mut self, id: LinkId, collects: Option<bool>) {
        if let Some(Link { mail, .. }) = self.links.get_mut(&id) {
            mail.is_waiting &= collects.is_some();
            mail.collects = collects.or(mail.collects);
        }
    }

    /// Records mail that the peer has sent, so that it is not sent back.
    pub(crate) fn note_mail(&mut self, now: u32, id: LinkId, slot: Slot, rank: (u32, u64)) {
        let Some(link) = self.links.get_mut(&id) else { return };
        if link.is_to_gateway() {
            link.mail.sent.remove(&Slot { is_notice: false, ..slot });
        } else if !slot.is_notice || link.proven != Some(slot.device) {
            link.mail.sent.insert(slot, (rank, now, now));
        }
    }

    /// Charges the data budget for another device's notice.
    pub(crate) fn charge_notice(&mut self, now: u32, id: LinkId, bytes: usize) {
        if self.links.get(&id).is_some_and(Link::is_uplink) {
            self.carrier.charge(now, bytes as u32);
        }
    }

    pub(crate) fn has_mail_budget(&self, now: u32) -> bool {
        self.carrier.remaining_bytes(now) >= CARRY_ESTIMATE_BYTES
    }

    /// Takes a token for a dispatch that a peer brings to this gateway, unless the bank knows the
    /// peer. Anybody can replay a dispatch, and each costs the bank a notice.
    pub(crate) fn admits_dispatch(&mut self, now_ms: u64, replica: &Replica, id: LinkId) -> bool {
        let is_customer = self.honest_peer(replica, id).is_some();
        let Some(link) = self.links.get_mut(&id) else { return false };
        is_customer || link.role.is_some() || link.stranger_items.spend(now_ms)
    }

    /// Sends the peer the next mail that it should have: of one device, or of all.
    pub(crate) fn send_mail(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        (id, device): (LinkId, Option<AuthorId>),
        store: &mut MailStore,
        policy: MailPolicy,
    ) {
        let (now, own, is_vouched) =
            (step.now(), self.own, self.honest_peer(replica, id).is_some());
        let Some(link) = self.links.get_mut(&id).filter(|it| it.exchanges_mail()) else { return };
        if link.mail.is_waiting {
            return;
        }
        // Payments go first, so that the notices include them.
        let has_payments = link.carrying.has_more;
        let (is_gateway, is_uplink) = (link.is_to_gateway(), link.is_uplink());
        let (peer, is_web_wallet) = (link.proven, link.is_web_wallet());
        let MailLink { sent, collects, is_waiting, .. } = &mut link.mail;
        if device.is_none() {
            sent.retain(|slot, _| store.get(slot).is_some());
        }
        let mut chosen = Vec::new();
        for (slot, piece) in store.iter(device) {
            let is_own = Some(slot.device) == own;
            let is_wanted = match slot.is_notice {
                true => !is_gateway && (peer == Some(slot.device) || *collects == Some(true)),
                false if is_own && is_gateway => policy.asks_gateway,
                false if is_own => policy.asks_carriers && !is_web_wallet,
                false if is_gateway => {
                    let is_its_bank =
                        !is_uplink || own.is_none_or(|it| it.bank == slot.device.bank);
                    is_its_bank && !has_payments && piece.is_due(now)
                }
                false => collects.is_some_and(|is_box| is_box || policy.is_box && is_vouched),
            };
            let earlier = sent.get(slot).filter(|(rank, ..)| *rank == piece.rank).copied();
            if !is_wanted {
                if is_gateway {
                    sent.remove(slot);
                }
                continue;
            }
            // A gateway may have dropped the dispatch, or postponed a request.
            let is_recent = |(_, first, last): (_, u32, u32)| {
                now.abs_diff(last) < last.abs_diff(first).clamp(CARRY_RETRY_S.0, CARRY_RETRY_S.1)
            };
            if earlier.is_some_and(|it| !is_gateway || is_recent(it)) {
                continue;
            }
            if chosen.len() == MAIL_WINDOW {
                *is_waiting = true;
                break;
            }
            if is_uplink && !is_own {
                if self.carrier.remaining_bytes(now)
                    < CARRY_ESTIMATE_BYTES + piece.bytes.len() as u32
                {
                    continue;
                }
                self.carrier.charge(now, piece.bytes.len() as u32);
            }
            sent.insert(*slot, (piece.rank, earlier.map_or(now, |it| it.1), now));
            chosen.push((*slot, piece.bytes.clone()));
        }
        let is_waiting = *is_waiting;
        for (slot, bytes) in chosen {
            if is_gateway {
                store.mark_sent(&slot, now);
            } else if !slot.is_notice && peer != Some(slot.device) {
                // A carrier takes dispatches only from devices that it knows to be enrolled.
                step.send(id, Payload::Item(Key::Grant(slot.device, Serial::ENROLMENT)));
            }
            self.post(step, id, bytes);
        }
        if is_waiting {
            self.send_mail_message(step, id, MailMessage::More);
        }
    }
}
