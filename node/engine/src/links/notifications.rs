//! Delivery of settlement notifications to a payee.
//!
//! Notifications are sent between sync sessions, because during a session the payee would skip most
//! entries that are already settled. Delivery is confirmed once the payee replies to a sync message
//! that was sent after them.

use super::Links;
use crate::input::{LinkId, LinkKind};
use crate::limits::{ANSWER_SOON_MS, PUBLISH_ITEMS_MAX};
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Serial};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Replica;
use hundi_ledger::sync::{Out, TAG_ITEM};

/// Counters of the notification batches sent and confirmed on a link.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct NotificationProgress {
    sent: u64,
    /// Number of notification batches sent before this node's latest sync message. The peer's reply
    /// to that message confirms them.
    before_turn: u64,
    /// Number of notification batches confirmed, because the peer has replied to a sync message
    /// sent after them.
    pub(super) answered: u64,
}

impl NotificationProgress {
    pub(super) fn is_unanswered(&self) -> bool {
        self.answered < self.sent
    }

    /// Prepares for a new sync session, in which the peer's replies confirm no further
    /// notifications until this node has sent a message.
    pub(super) fn start_session(&mut self) {
        self.before_turn = self.answered;
    }

    /// Updates the count of confirmed notifications when a sync message arrives. Any message except
    /// an item is a reply to this node's last one, so the peer has received everything sent before
    /// that.
    pub(super) fn handle_message(&mut self, message: &[u8]) {
        if message.first() != Some(&TAG_ITEM) {
            self.answered = self.before_turn;
        }
    }
}

impl Links {
    /// Sends a peer a batch of items, between sync sessions. Returns the batch's number and the
    /// outputs of any sync session started to confirm delivery, or `None` if the link is not ready.
    pub(crate) fn send_notification(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        items: Vec<Vec<u8>>,
    ) -> Option<(u64, Vec<Out>)> {
        let link = self.links.get_mut(&id)?;
        // Before its first session has ended, the peer may lack the bank's certificates.
        if link.kind == LinkKind::Payment || link.session.is_some() || link.in_sync.is_none() {
            return None;
        }
        link.notifications.sent += 1;
        let (sent, opens) = (link.notifications.sent, link.opens_sessions());
        for mut message in items.into_iter().take(PUBLISH_ITEMS_MAX) {
            message.insert(0, TAG_ITEM);
            step.send(id, Payload::Message(message));
        }
        let outs = if opens { self.open_session(step, replica, id, true) } else { Vec::new() };
        Some((sent, outs))
    }

    /// Sends a sync session message, and records which notification batches precede it.
    pub(crate) fn send_turn(&mut self, step: &mut Step<'_>, id: LinkId, message: Vec<u8>) {
        if let Some(link) = self.links.get_mut(&id) {
            link.notifications.before_turn = link.notifications.sent;
        }
        step.send(id, Payload::Message(message));
    }

    /// Schedules an early sync session to acknowledge a gateway's notification, even if its payments
    /// are known. Otherwise a phone on mobile data would disconnect first, and be sent it again on
    /// every connection. One about sales with receipts has no entries, but has enrolment grants.
    pub(super) fn confirm_notification(&mut self, now_ms: u64, id: LinkId, message: &[u8]) {
        let is_idle = self.links.get(&id).is_some_and(|link| link.session.is_none());
        let item =
            message.strip_prefix(&[TAG_ITEM]).filter(|_| is_idle && self.is_scoped_to_self(id));
        let item = item.filter(|it| Item::as_checkpoint(it).is_none());
        let is_notification = match item.map(|it| Item::decode(&self.network, it)) {
            Some(Ok(Item::Entry(_))) => true,
            Some(Ok(Item::Grant(it))) => {
                it.serial == Serial::ENROLMENT && Some(it.author) != self.own
            }
            _ => false,
        };
        if is_notification {
            self.sync_soon(now_ms, id);
        }
    }

    /// Notes an enrolment grant from a gateway, which may begin a notification.
    pub(crate) fn announce_payer(&mut self, id: LinkId, payer: AuthorId) {
        if self.is_scoped_to_self(id)
            && let Some(link) = self.links.get_mut(&id)
        {
            link.announced_payer = Some(payer);
        }
    }

    /// Returns the payers whose notified payments may still be on their way.
    pub(crate) fn announced_payers(&self) -> impl Iterator<Item = AuthorId> {
        self.links.all().filter_map(|(_, link)| link.announced_payer)
    }

    /// Brings the next sync session forward, for example to confirm a notification.
    pub(crate) fn sync_soon(&mut self, now_ms: u64, id: LinkId) {
        if let Some(link) = self.links.get_mut(&id) {
            link.idle_sessions = 0;
            link.next_sync_ms = link.next_sync_ms.min(now_ms.saturating_add(ANSWER_SOON_MS));
        }
    }
}
