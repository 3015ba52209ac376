//! The announcement that a bank was restored from a backup. A wallet then fetches a notice, and
//! resubmits its payments by mail.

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
}
