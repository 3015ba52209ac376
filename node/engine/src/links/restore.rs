//! Resubmission of payments after a bank is restored from a backup. The bank lists the payments
//! that it needs again only in records sent to payers, so payees would not find out. The gateway
//! therefore announces the restore, and each wallet resubmits its stored payments once.

use super::Links;
use crate::input::LinkId;
use crate::message::Message;
use crate::step::Step;
use hundi_ledger::replica::Replica;

impl Links {
    /// Announces, once per link, when the bank was last restored from a backup.
    pub(super) fn announce_restore(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        let Some(at) = self.restored_at else { return };
        let is_due = self.is_filtered(replica, id);
        if let Some(link) = self.links.get_mut(&id)
            && is_due
            && link.peer.is_some_and(|peer| !peer.is_gateway)
            && link.restored_at.replace(at) != Some(at)
        {
            self.send_message(step, id, &Message::Restored { at });
        }
    }

    /// Records a peer's announcement that the bank was restored from a backup. Returns false unless
    /// the driver has assigned the peer a role, because the wallet responds by uploading its
    /// payments, which reveals who has paid it.
    pub(super) fn handle_restore(&mut self, id: LinkId, at: u32) -> bool {
        let link = self.links.get_mut(&id).filter(|link| link.role.is_some());
        link.map(|link| link.restored_at = Some(at)).is_some()
    }

    /// Returns when the bank was restored from a backup, if the gateway on this link has announced
    /// it.
    pub(crate) fn announced_restore(&self, id: LinkId) -> Option<u32> {
        self.links.get(&id).filter(|_| !self.filters())?.restored_at
    }
}
