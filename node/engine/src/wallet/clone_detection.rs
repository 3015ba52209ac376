//! Detection of a cloned key or a rolled-back store. If a record shows a use of this device's key
//! that its log lacks, the device permanently stops signing (protocol invariant I7).

use super::Wallet;
use super::evidence::claim;
use super::record::LOG_KEY;
use crate::output::Event;
use crate::step::Step;
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::Verified;
use hundi_ledger::record::checkpoint::{Name, tag};
use hundi_ledger::record::entry::{Class, SignedHeader};
use hundi_ledger::record::proof::Claim;
use hundi_ledger::replica::{Replica, Shelf};

impl Wallet {
    /// Returns whether an entry bears this device's key but is missing from its log.
    pub(crate) fn is_signed_elsewhere(&self, author: &AuthorId, claim: &Claim) -> bool {
        *author == self.keys.author
            && claim.kind.class() == Class::Money
            && self.own.get(&claim.sequence()) != Some(&claim.id)
    }

    /// Permanently stops signing with this key, because it was used on another device (protocol
    /// invariant I7).
    pub(crate) fn stop(&mut self, step: &mut Step<'_>) {
        if self.log.is_stopped() {
            return;
        }
        self.log.stop();
        step.put_state(LOG_KEY.to_vec(), &self.log);
        step.event(Event::Stopped);
    }

    /// Stops signing if the replica's records show an entry under this key that this device did not
    /// sign.
    pub(crate) fn check_own_key(&mut self, step: &mut Step<'_>, replica: &Replica) {
        if self.is_used_elsewhere(replica, step) {
            self.stop(step);
        }
    }

    pub(super) fn is_used_elsewhere(&self, replica: &Replica, shelf: &dyn Shelf) -> bool {
        let author = &self.keys.author;
        let Some(known) = replica.author(author, shelf) else { return false };
        if known.proof().is_some() {
            return true;
        }
        let foreign = |claim: &Claim| self.is_signed_elsewhere(author, claim);
        if known.entries().any(foreign) || known.cached().any(foreign) {
            return true;
        }
        let Some(checkpoint) = known.checkpoint_in_effect(replica.trust()) else {
            return false;
        };
        let frontier = checkpoint
            .frontier
            .is_some_and(|frontier| self.own.get(&frontier.sequence) != Some(&frontier.hash));
        let own = |name: &Name| {
            let own = self.own.get(&name.sequence);
            own.is_some_and(|own| tag(&checkpoint.salt, own) == name.tag)
        };
        frontier || !checkpoint.names.iter().all(own)
    }

    /// Permanently stops signing if an entry header was signed with this device's key but is not in
    /// its log, which means that the key was cloned.
    pub(super) fn check_header(&mut self, step: &mut Step<'_>, signed: &Verified<SignedHeader>) {
        if self.is_signed_elsewhere(&signed.header.author, &claim(&self.network, signed)) {
            self.stop(step);
        }
    }
}
