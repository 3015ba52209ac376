//! Recovery of wallets that deleted undecided entries: decides when to skip a gap in a log. A
//! skipped entry is still paid if it ever arrives.

use crate::fact::GAP_SKIPPED;
use crate::limits::{DISCLOSURE_SECONDS, SKIPPED_MAX};
use crate::work::Work;
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::record::entry::{Class, Kind};

impl Work<'_> {
    /// Skips the gaps of the authors that have asked for a grant in this call.
    pub(crate) fn skip_gaps(&mut self) {
        for key in mem::take(&mut self.requesters) {
            if let Some(request) = self.request_beyond_gap(&key) {
                self.record_derived(GAP_SKIPPED, &request, Vec::new());
                self.went_on.insert(key);
            }
        }
    }

    /// Finds the newest grant request which shows that a device came back from a long absence
    /// without some of its entries: its grant was issued after the gap's first grant had lapsed.
    fn request_beyond_gap(&self, key: &PublicKey) -> Option<Hash> {
        let state = self.state();
        let author = state.authors.get(key).filter(|it| it.proof.is_none())?;
        let next = author.undecided_from();
        let reach = (Class::Money, next)..(Class::Money, next.saturating_add(SKIPPED_MAX));
        let beyond = author.index.range(reach).flat_map(|(_, ids)| ids);
        let beyond = beyond.filter_map(|id| state.entries.get(id));
        let decided = beyond.take_while(|entry| state.debts.is_passable(entry));
        let request = decided.filter(|entry| entry.claim.kind == Kind::GRANT_REQUEST).last()?;
        let reached = author.tips.get(&Class::Money).map_or(Serial::ENROLMENT, |tip| tip.serial);
        let lapse = author.spendable().find(|it| it.grant.serial >= reached)?.grant.claim_until;
        let is_stuck = self.bank_time > u64::from(lapse) + DISCLOSURE_SECONDS
            && author.grants.get(&request.claim.serial)?.grant.not_before > lapse;
        is_stuck.then_some(request.claim.id)
    }
}
