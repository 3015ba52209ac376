//! Freezes: signed records that block a device. Each carries the current epoch (heartbeat number),
//! so the freeze-list digest in the bank's next heartbeat covers it. A payee whose freeze list
//! matches that digest provably knows of the freeze.

use crate::refusal::HandleError;
use crate::state::FreezeState;
use crate::state::event::Change;
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::VERSION;
use hundi_ledger::record::freeze::{Freeze, FreezeReason};
use hundi_ledger::record::item::Item;

impl Work<'_> {
    pub(crate) fn freeze_by_decision(
        &mut self,
        author: PublicKey,
        reason: FreezeReason,
    ) -> Result<(), HandleError> {
        let held = self.author(&author)?.freeze;
        let says_more = |held: &FreezeState| match held.reason {
            FreezeReason::Contradiction => reason != FreezeReason::Contradiction,
            FreezeReason::Decision => reason == FreezeReason::Lost,
            FreezeReason::Lost => false,
        };
        match held.filter(says_more) {
            // Already frozen: update the reason internally, without publishing a new record.
            Some(FreezeState { epoch, id, .. }) => {
                self.record(Change::Frozen { author, epoch, reason, id }, Vec::new());
            }
            None => self.freeze(author, reason),
        }
        self.review_returns(self.author(&author)?.customer);
        if reason == FreezeReason::Lost {
            self.note_loss(author);
        }
        Ok(())
    }

    /// Signs and publishes a freeze of an author. Does nothing if the author is unknown or already
    /// frozen.
    pub(crate) fn freeze(&mut self, author: PublicKey, reason: FreezeReason) {
        let frozen = self.state().authors.get(&author).is_none_or(|it| it.freeze.is_some());
        if frozen {
            return;
        }
        let epoch = self.state().epoch;
        let freeze = Freeze {
            version: VERSION,
            author: self.author_id(author),
            certificate: self.keys.issue_certificate,
            epoch,
            reason,
        };
        let signed = self.sign(freeze, &*self.keys.issue);
        self.record(Change::Frozen { author, epoch, reason, id: signed.id() }, Vec::new());
        self.publish(&Item::Freeze(signed));
    }
}
