//! Reads holds that are not in memory from the event archive: ended holds, and legacy ones (journal
//! format 1).

use super::{
    Actor, Ending, EscrowId, Hold, HoldTerms, Movement, Progress, Purpose, amount_of, escrow_change,
};
use crate::books::account::CustomerId;
use crate::input::{Operation, OperationKind, is_part, part_of};
use crate::past::{EventHistory, Topic};
use crate::state::event::Event;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use hundi_ledger::id::NetworkId;
use hundi_ledger::money::{Amount, Currency};

/// The events of one escrow account, oldest first.
#[derive(Clone, Debug)]
pub struct History {
    pot: EscrowId,
    events: Vec<Event>,
}

/// One payer's money in an escrow account, derived from the postings alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deposit {
    /// The idempotency reference of the deposit.
    pub reference: [u8; 16],
    /// The payer.
    pub payer: CustomerId,
    /// The time of the posting, Unix seconds.
    pub at: u64,
    /// The currency.
    pub currency: Currency,
    /// The part that is still in escrow.
    pub amount: Amount,
}

impl History {
    /// Reads all events of the escrow account `pot`.
    pub fn read(past: &EventHistory, network: &NetworkId, pot: EscrowId) -> Self {
        let mut events = past.about(network, &Topic::Customer(pot.account()), u64::MAX, usize::MAX);
        events.reverse();
        Self { pot, events }
    }

    /// Whether the escrow account was never used.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Returns the number of the event that recorded the hold's terms.
    pub fn opening(&self) -> Option<u64> {
        self.events.iter().find(|it| it.change.pot().is_some()).map(|it| it.number)
    }

    /// The hold, if its terms are in the journal.
    pub fn hold(&self) -> Option<Hold> {
        let own = self.events.iter().filter(|event| event.change.pot().is_some());
        own.fold(None, |hold, event| Hold::after(hold, &event.change, &event.transactions))
    }

    /// Reconstructs a legacy hold from externally stored terms. Returns `None` if they do not match
    /// the postings.
    pub fn with_terms(&self, mut terms: HoldTerms, voided_by: Option<Actor>) -> Option<Hold> {
        let posted: BTreeMap<_, _> = self.operations().map(|(_, it)| (it.reference, it)).collect();
        let mut progress =
            Progress { is_captured: posted.contains_key(&self.pot.sum()), ..Progress::default() };
        for index in 0..u8::try_from(terms.payers.len()).ok()? {
            let Some(funding) = posted.get(&terms.funding(index)) else { continue };
            let OperationKind::Transfer { from, .. } = funding.kind else { return None };
            // Where the terms and the postings disagree, trust the postings.
            let payer = terms.payers.get_mut(usize::from(index))?;
            (payer.account, payer.amount, terms.currency) =
                (from, funding.amount, funding.currency);
            progress.post(Movement::Fund(index), funding.amount.minor().into())?;
            if let Some(back) =
                posted.get(&part_of(&funding.reference, 0)).filter(|_| !progress.is_captured)
            {
                progress.post(Movement::Return(index), -i128::from(back.amount.minor()))?;
            }
        }
        if let Purpose::Sheet(sheet) = terms.purpose {
            progress.redeemed = (1..=sheet.count)
                .filter(|it| posted.contains_key(&self.pot.voucher(*it)))
                .collect();
        }
        let is_bill = matches!(terms.purpose, Purpose::Shares { .. });
        if !terms.is_valid()
            || self.balance() > progress.balance
            || progress.funded.is_empty() && !is_bill
        {
            return None;
        }
        progress.balance = self.balance();
        let hold = Hold { terms, progress, end: None };
        let end = match voided_by {
            _ if hold.is_spent() && hold.progress.repaid.is_empty() => {
                Some((Ending::Captured, Actor::Bank))
            }
            Some(actor) => Some((Ending::Voided, actor)),
            None => (!hold.progress.repaid.is_empty()).then_some((Ending::Expired, Actor::Bank)),
        };
        Some(Hold { end, ..hold })
    }

    /// The deposits that are still in escrow.
    pub fn deposits(&self) -> Vec<Deposit> {
        let mut left = self.balance();
        let deposit = |(at, Operation { kind, currency, amount, reference }): (u64, Operation)| {
            let OperationKind::Transfer { from: payer, to } = kind else { return None };
            let back = part_of(&reference, 0);
            if to != self.pot.account()
                || is_part(&reference)
                || self.operations().any(|(_, it)| it.reference == back)
            {
                return None;
            }
            let amount = amount.min(left);
            left = left.sub(amount).ok()?;
            (!amount.is_zero()).then_some(Deposit { reference, payer, at, currency, amount })
        };
        self.operations().filter_map(deposit).collect()
    }

    fn balance(&self) -> Amount {
        amount_of(self.events.iter().map(|it| escrow_change(self.pot, &it.transactions)).sum())
            .unwrap_or_default()
    }

    fn operations(&self) -> impl Iterator<Item = (u64, Operation)> + '_ {
        self.events.iter().flat_map(|event| {
            event.transactions.iter().filter_map(|it| Some((event.at, Operation::of(it)?)))
        })
    }
}
