//! Audits refunds from the account. After a restore, they and the signed refunds may exceed their sale
//! until a later event takes the excess back, so only the end of the audit reports it.

use super::postings::credited;
use super::{Auditor, Finding};
use crate::account_refund::AccountRefund;
use crate::state::event::Event;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// The last event that took an entry's refunds beyond its amount.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Exceeded {
    pub(super) event: u64,
    /// The entry's amount, in minor units.
    pub(super) paid: u64,
}

impl Auditor {
    /// Counts a refund from the account, or an excess that is taken back.
    pub(super) fn check_account_refund(&mut self, event: &Event) {
        let posted = || event.transactions.iter().map(credited).sum::<u64>();
        if let Some(refund) = AccountRefund::of(&event.change) {
            if posted() != refund.amount().minor() {
                self.findings.push(Finding::OverReturned(event.number, refund.sale));
            }
            for &(entry, share) in &refund.shares {
                self.from_account.entry(entry).or_default();
                self.count_return(event.number, entry, refund.listed_id(), share.minor());
            }
        } else if let Some(id) = event.excess_of() {
            let sum = posted();
            let Some(refund) = self.refunds.get_mut(&id).filter(|it| sum <= it.sum) else {
                return self.findings.push(Finding::OverReturned(event.number, id));
            };
            refund.sum -= sum;
            let returned = self.returned.entry(refund.original).or_default();
            *returned = returned.saturating_sub(sum);
        }
    }

    /// Reports each excess that has not been taken back.
    pub(super) fn lasting_excess(&self) -> Vec<Finding> {
        let found = self.from_account.iter().filter_map(|(entry, exceeded)| {
            let Exceeded { event, paid } = (*exceeded)?;
            (*self.returned.get(entry)? > paid).then_some(Finding::OverReturned(event, *entry))
        });
        found.collect()
    }
}
