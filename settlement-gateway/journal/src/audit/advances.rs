//! Audits advances: each loan agrees with its postings, and stays within what the bank has offered
//! and the owner has agreed to.

use super::postings::change_of;
use crate::books::account::{Account, CustomerId};
use crate::fact;
use crate::state::advances::{Loan, Terms};
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::PublicKey;

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Advances(BTreeMap<PublicKey, Audited>);

/// One device's advance, in minor units.
#[derive(Clone, Copy, Debug, Default, BorshSerialize, BorshDeserialize)]
struct Audited {
    lent: i128,
    /// The most that was ever both offered and agreed to.
    highest: i128,
    /// The most that the loan may now rise to. A rebuild lends again what earlier terms had allowed.
    allowed: i128,
}

impl Advances {
    /// Follows an event, and describes the rule that it breaks.
    pub(super) fn check(
        &mut self,
        event: &Event,
        owners: &BTreeMap<PublicKey, CustomerId>,
    ) -> Option<&'static str> {
        let Change::Noted { fact } = &event.change else { return None };
        if let Some(Terms { device, offered, consent, lent, .. }) = fact.read(fact::ADVANCE_TERMS) {
            let (it, agreed) = (self.0.entry(device).or_default(), offered.min(consent.up_to));
            it.highest = it.highest.max(agreed.minor().into());
            it.allowed = it.highest.min(agreed.max(lent).minor().into());
        }
        let Loan { device, lent, .. } = fact.read(fact::ADVANCE_LOAN)?;
        let (it, lent) = (self.0.entry(device).or_default(), i128::from(lent.minor()));
        let more = lent - core::mem::replace(&mut it.lent, lent);
        let posted =
            |account| -> i128 { event.transactions.iter().map(|it| change_of(it, &account)).sum() };
        let agrees = owners.get(&device).is_some_and(|owner| {
            [Account::Customer(*owner), Account::CustomerLoan(*owner)].map(posted) == [more, -more]
        });
        if !agrees {
            return Some("an advance does not agree with its postings");
        }
        (more > 0 && lent > it.allowed).then_some("a loan exceeds the agreed advance (I3)")
    }
}
