//! Pushing of items to peers outside sync sessions: newly stored items, and this device's own
//! entries and receipts that syncing would not deliver.

use super::boundary::Relation;
use super::{Link, Links};
use crate::input::{LinkId, LinkKind, Source};
use crate::limit_counters::Cap;
use crate::limits::OWN_PUSHES_MAX;
use crate::output::{Output, Payload};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::{Key, Replica};
use hundi_ledger::sorted::SortedSet;

impl Links {
    /// Gossips an item, and pushes it on the links that gossip does not reach.
    pub(crate) fn forward(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        key: Key,
        is_own: bool,
        source: Source,
    ) {
        if source != Source::Gossip && self.links.front.values().any(|link| self.is_gossiped(link))
        {
            step.emit(Output::Publish { after: 0, key });
        }
        if source == Source::Offered {
            return;
        }
        // On a village hub, the mailbox decides what web wallets receive.
        let hears = |link: &Link| match link.kind {
            LinkKind::Payment => false,
            LinkKind::Post => link.is_box(),
            _ => !self.is_gossiped(link) && self.may_cross(replica, link, &key, is_own),
        };
        let targets = self.links.front.iter().filter(|(_, link)| hears(link)).map(|(id, _)| *id);
        let targets =
            targets.chain(self.links.concerned(&key)).filter(|id| source.link() != Some(*id));
        // Do not send bank-signed records to a gateway, where they came from, unless they are about
        // this device.
        let is_news = is_own || matches!(key, Key::Entry(..) | Key::Receipt(..) | Key::Proof(_));
        let targets = targets.filter(|id| is_news || !self.is_scoped_to_self(*id));
        let grant = alert_grant(replica, &key);
        for id in targets.collect::<Vec<LinkId>>() {
            let is_partial = |link: &Link| {
                link.peer.is_some_and(|peer| peer.is_scoped)
                    || matches!(self.relation(link), Relation::Unknown | Relation::Foreign)
            };
            if let Some(grant) = grant
                && (self.is_filtered(replica, id) || self.links.get(&id).is_some_and(is_partial))
            {
                self.send_item(step, replica, id, grant, is_own);
            }
            self.send_item(step, replica, id, key, is_own);
        }
    }

    /// Sends an item, unless the peer may not read it. Other people's items are also subject to the
    /// peer's rate limit and the mobile data budget, and can be sent later if the budget is used
    /// up.
    pub(crate) fn send_item(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        key: Key,
        is_own: bool,
    ) {
        // An archive node's wallet still hands over its own entries and receipts.
        let is_wallets = is_own && matches!(key, Key::Entry(..) | Key::Receipt(..));
        if !is_wallets && !self.may_read(replica, id, &key) {
            return;
        }
        let is_upload = self.is_scoped_to_self(id);
        let is_affordable = !is_upload || self.prepare_upload(step, replica, id, (key, is_own));
        let others = matches!(key, Key::Entry(..) | Key::Receipt(..)) && !is_own;
        let stranger = others && self.proven_peer(replica, id).is_none();
        // Any peer can claim to be a gateway, so only a role assigned by the driver lifts the rate
        // limit.
        let Some(link) = self.links.get_mut(&id) else { return };
        let is_limited = is_affordable
            && stranger
            && link.role.is_none()
            && !link.stranger_items.spend(step.now_ms);
        if is_limited {
            step.limit_reached(Cap::StrangerItems);
            link.carrying.postpone(&key);
        }
        if is_limited || !is_affordable {
            if let Some(session) = &mut link.session {
                session.not_sent(&key);
            }
            return;
        }
        if let Key::Receipt(signer, _) = key {
            self.introduce_signer(step, replica, id, signer);
        }
        step.send(id, Payload::Item(key));
    }

    /// Sends the peer those of this device's entries and receipts (`own`) that a sync session might
    /// not deliver. Each is sent once per link, and again if its author gets new bank records.
    pub(crate) fn push(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        own: &SortedSet<Key>,
    ) {
        if own.is_empty() {
            return;
        }
        // A gateway takes only a few late entries in a session, unless it knows this device.
        let is_gateway = self.is_gateway(id);
        let carried = |key: &Key| match key {
            // Rely on syncing only for fully replicated entries. A peer verifies only a few cached
            // entries per session, and might skip this one.
            Key::Entry(author, id) => {
                let known = replica.author(author, step).filter(|it| it.proof().is_none());
                let known =
                    known.filter(|it| !is_gateway || it.late().all(|claim| claim.id != *id));
                known.is_some_and(|it| it.carried().iter().any(|claim| claim.id == *id))
            }
            Key::Receipt(..) => replica.is_cached(key),
            _ => true,
        };
        let Some(link) = self.links.get_mut(&id) else { return };
        let fresh = own.iter().filter(|key| !link.pushed.contains(*key) && !carried(key));
        let keys: Vec<Key> = fresh.take(OWN_PUSHES_MAX).copied().collect();
        link.pushed.retain(|key| own.contains(key));
        link.pushed.extend(&keys);
        keys.iter().for_each(|key| self.send_item(step, replica, id, *key, true));
    }

    /// Forgets which of an author's items were pushed to peers, so that they are pushed again. A
    /// peer that ignored them may accept them after the author's new grant or checkpoint.
    pub(crate) fn reset_pushed(&mut self, author: &AuthorId) {
        for link in self.links.front.values_mut() {
            link.pushed.retain(|key| key.author() != Some(*author));
        }
    }
}

/// Returns the key of the grant that a peer needs in order to accept a freeze or double-spend proof
/// about an author that it does not know. Returns `None` for other items.
pub(crate) fn alert_grant(replica: &Replica, key: &Key) -> Option<Key> {
    match key {
        Key::Freeze(author) | Key::Proof(author) => replica.alert(author).next(),
        _ => None,
    }
}
