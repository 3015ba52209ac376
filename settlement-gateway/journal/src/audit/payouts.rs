//! Audits payouts: each agrees with its postings, and claims stay within a signed cover.

use super::postings::change_of;
use crate::books::account::Account;
use crate::fact;
use crate::payout::Payout;
use crate::state::covers::CoverSigned;
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey};

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Payouts {
    /// Each device's highest ceiling and limit per payer, in minor units.
    limits: BTreeMap<PublicKey, [u64; 2]>,
    /// The cover that claims have used, by device and then optionally by payer.
    used: BTreeMap<(PublicKey, Option<PublicKey>), i128>,
    /// Each open payout's receivable, and its part of `used`.
    open: BTreeMap<Hash, [i128; 2]>,
}

impl Payouts {
    /// Follows an event, and describes the rule that it breaks.
    pub(super) fn check(&mut self, event: &Event) -> Option<&'static str> {
        let Change::Noted { fact } = &event.change else { return None };
        if let Some(CoverSigned { device, terms, .. }) = fact.read(fact::COVER) {
            let [ceiling, per_payer] = self.limits.entry(device).or_default();
            *ceiling = terms.ceiling.minor().max(*ceiling);
            *per_payer = terms.per_payer.minor().max(*per_payer);
        }
        let payout = Payout::of(&event.change)?;
        let [amount, recovered, written_off] =
            [payout.amount, payout.recovered, payout.written_off].map(|it| i128::from(it.minor()));
        let receivable = Account::DoubleSpendReceivable(payout.debtor);
        let posted: i128 = event.transactions.iter().map(|it| change_of(it, &receivable)).sum();
        let [owed, used] = self.open.remove(&payout.entry).unwrap_or_default();
        let now = [owed - posted, amount - if payout.held.is_some() { 0 } else { recovered }];
        if now[0] != 0 || payout.held.is_some() {
            self.open.insert(payout.entry, now);
        }
        if now[0] != amount - recovered - written_off || now[0] < 0 {
            return Some("a payout does not agree with its postings");
        }
        let device = payout.is_claim.then_some(payout.payee.key)?;
        let limits = self.limits.get(&device).copied().unwrap_or_default();
        let mut is_exceeded = false;
        for (payer, most) in [None, Some(payout.payer)].into_iter().zip(limits) {
            let total = self.used.entry((device, payer)).or_default();
            *total += now[1] - used;
            is_exceeded |= now[1] > used && *total > i128::from(most);
        }
        is_exceeded.then_some("claims exceed the cover that the bank signed (I3)")
    }
}
