//! Resubmission after a bank's restore. A filtered payee never sees the checkpoints in which the
//! bank asks for lost payments, so the gateway announces the restore and each wallet submits the
//! payments that it keeps, once.

use super::Links;
use crate::input::LinkId;
use crate::message::Message;
use crate::step::Step;
use hundi_ledger::replica::Replica;

impl Links {
    /// Announces this gateway's last restore, once per link.
    pub(super) fn announce_restore(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        let Some(at) = self.restored_at else { return };
        let is_due = self.is_filtered(replica, id);
        if let Some(link) = self.links.get_mut(&id)
            && is_due
            && link.peer.is_some_and(|peer| peer.is_current && !peer.is_gateway)
            && link.restored_at.replace(at) != Some(at)
        {
            self.say(step, id, &Message::Restored { at });
        }
    }

    /// Records an announcement, and returns whether it counts. A neighbour's does not, or it would
    /// learn who has paid this device.
    pub(super) fn hear_restore(&mut self, id: LinkId, at: u32) -> bool {
        let link = self.links.get_mut(&id).filter(|link| link.role.is_some());
        link.map(|link| link.restored_at = Some(at)).is_some()
    }

    /// The restore that the gateway on a link has announced to this device.
    pub(crate) fn announced_restore(&self, id: LinkId) -> Option<u32> {
        self.links.get(&id).filter(|_| !self.filters())?.restored_at
    }
}
