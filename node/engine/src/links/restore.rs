//! Resubmission after a bank is restored from a backup. A filtered payee never sees the checkpoints
//! in which the bank asks for lost payments, so the gateway announces the restore and each wallet
//! resubmits its retained payments once.

use super::Links;
use crate::input::LinkId;
use crate::message::Message;
use crate::step::Step;
use hundi_ledger::replica::Replica;

impl Links {
    /// Announces the bank's last restore, once per link.
    pub(super) fn announce_restore(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        let Some(at) = self.restored_at else { return };
        let is_due = self.is_filtered(replica, id);
        if let Some(link) = self.links.get_mut(&id)
            && is_due
            && link.peer.is_some_and(|peer| peer.is_current && !peer.is_gateway)
            && link.restored_at.replace(at) != Some(at)
        {
            self.send_message(step, id, &Message::Restored { at });
        }
    }

    /// Records a restore announcement, and returns whether it is accepted. Only a link with a role
    /// may announce one, or any neighbour could learn who has paid this device.
    pub(super) fn handle_restore(&mut self, id: LinkId, at: u32) -> bool {
        let link = self.links.get_mut(&id).filter(|link| link.role.is_some());
        link.map(|link| link.restored_at = Some(at)).is_some()
    }

    /// Returns the time of the restore that the gateway on a link has announced, if any.
    pub(crate) fn announced_restore(&self, id: LinkId) -> Option<u32> {
        self.links.get(&id).filter(|_| !self.filters())?.restored_at
    }
}
