//! Audits refunds from the account. After a restore, they and the signed refunds may exceed their sale
//! until a later event takes the excess back, so only the end of the audit reports it.

use super::postings::credited;
use super::{Auditor, Finding};
use crate::account_refund::{AccountRefund, Share};
use crate::state::event::Event;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::Hash;

/// The limit on the refunds of an entry that has one from the account.
#[derive(Clone, Copy, Debug, BorshSerialize, BorshDeserialize)]
pub(super) struct Bound {
    /// The entry's amount as that refund states it, in minor units.
    pub(super) paid: u64,
    /// The last event that took the refunds beyond it.
    pub(super) exceeded_by: Option<u64>,
}

impl Auditor {
    /// Counts a refund from the account, or an excess that is taken back.
    pub(super) fn check_account_refund(&mut self, event: &Event) {
        let posted = || event.transactions.iter().map(credited).sum::<u64>();
        if let Some(refund) = AccountRefund::of(&event.change) {
            if posted() != refund.amount().minor() {
                self.findings.push(Finding::OverReturned(event.number, refund.sale));
            }
            for &Share { entry, paid, amount } in &refund.shares {
                let bound = Bound { paid: paid.minor(), exceeded_by: None };
                self.from_account.entry(entry).or_insert(bound);
                self.check_bound(event.number, entry);
                self.count_return(event.number, entry, refund.listed_id(), amount.minor());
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

    /// Compares an entry's amount with the one that its refunds state, once the journal has both.
    pub(super) fn check_bound(&mut self, number: u64, entry: Hash) {
        if let Some(bound) = self.from_account.get(&entry)
            && self.entries.get(&entry).is_some_and(|seen| seen.amount() != bound.paid)
        {
            self.findings.push(Finding::WrongAmount(number, entry));
        }
    }

    /// Reports each excess that has not been taken back.
    pub(super) fn lasting_excess(&self) -> Vec<Finding> {
        let found = self.from_account.iter().filter_map(|(entry, bound)| {
            let finding = Finding::OverReturned(bound.exceeded_by?, *entry);
            (*self.returned.get(entry)? > bound.paid).then_some(finding)
        });
        found.collect()
    }
}
