//! Archive nodes, which replicate all of a gateway's records and guard them as it does.
//!
//! A gateway proves its settlement key to a node that is no gateway only if it is about to give
//! that node everything, and filters it until then. The node stores this fact before any of those
//! records, and from then on filters every peer but its own bank's gateways.

use super::{Link, Links};
use crate::control::LinkRole;
use crate::input::LinkId;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::BankNumber;
use hundi_ledger::replica::Replica;

/// Key of the state row that marks an archive node. It is never deleted.
const KEY: &[u8] = b"is-archive";

/// Removes the row that marks an archive node from `state`. Returns whether there was one.
pub(crate) fn take_archive_row(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> bool {
    state.extract_if(.., |(key, _)| key == KEY).count() > 0
}

impl Links {
    /// Returns whether this gateway takes the peer for one of its archive nodes. Other banks are
    /// listed too, and could pose as one, so a bank that knows of others requires a named key.
    pub(super) fn is_archive_peer(&self, replica: &Replica, link: &Link) -> bool {
        let is_alone = || {
            let mut banks = replica.trust().network().definition().banks.iter().map(|it| it.number);
            banks.all(|it| {
                Some(it) == self.gateway_bank() || replica.trust().of(it).next().is_none()
            })
        };
        link.may_be_archive()
            && self
                .archives
                .as_ref()
                .map_or_else(is_alone, |named| link.proven.is_some_and(|key| named.contains(&key)))
    }

    /// Makes this node an archive node, because the peer has proved to be a gateway of `bank`.
    pub(super) fn become_archive(&mut self, step: &mut Step<'_>, id: LinkId, bank: BankNumber) {
        if !core::mem::replace(&mut self.is_archive, true) {
            step.put_state(KEY.to_vec(), &true);
            // These sessions began without a filter.
            let others = self.links.front.iter_mut().filter(|(it, _)| **it != id);
            others.for_each(|(_, link)| link.end_session());
        }
        let is_own = self.own.is_none_or(|own| own.bank == bank);
        if let Some(link) = self.links.get_mut(&id).filter(|_| is_own) {
            (link.mirrored_bank, link.next_sync_ms) = (Some(bank), step.now_ms);
        }
    }
}

impl Link {
    /// Returns whether the peer is listed, and has announced that it is no gateway.
    pub(super) fn may_be_archive(&self) -> bool {
        self.role == Some(LinkRole::Listed) && self.peer.is_some_and(|peer| !peer.is_gateway)
    }
}
