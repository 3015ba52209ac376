//! Holds: money in escrow until it is captured for a payee or returned to its payers
//! (docs/internals/books.md).
//!
//! This module has a hold's state and how events change it. `rules/hold` decides those events from a [`HoldInput`].

mod history;
mod input;
mod pot;
mod terms;

pub use history::{Deposit, History};
pub use input::{CoverRelease, HoldError, HoldInput};
pub use pot::EscrowId;
pub use terms::{HoldTerms, Payer, Purpose, Sheet};

use crate::books::account::CustomerId;
use crate::books::transaction::{Posting, Transaction};
use crate::state::event::Change;
use alloc::collections::BTreeSet;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::money::Amount;

/// Maximum number of payers in one hold.
pub const SHARES_MAX: usize = 64;
/// Maximum number of vouchers issued in one batch (fifty printed pages).
pub const VOUCHERS_MAX: u16 = 500;

/// The initiator of a change to a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Actor {
    /// The bank's own rules, such as expiry.
    Bank,
    /// A customer.
    Account(CustomerId),
    /// A staff member, with the id of the audit log entry if there is one.
    Staff(Option<[u8; 16]>),
}

/// The kind of a posting to or from an escrow account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Movement {
    /// The payer with this index pays a share in.
    Fund(u8),
    /// The payee is paid.
    Capture,
    /// The voucher at this position in its batch is redeemed.
    Redeem(u16),
    /// Some of the funds that back an app's offline tokens are released to the owner's account.
    Release,
    /// The hold has ended, and the payer with this index gets its remaining money back.
    Return(u8),
}

/// The reason why a hold ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Ending {
    /// The payee was paid, or the funds behind the vouchers or offline tokens are used up.
    Captured,
    /// The hold was cancelled.
    Voided,
    /// The hold's deadline passed.
    Expired,
}

/// A summary of the money paid into and out of a hold so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Progress {
    /// Indexes of the payers who have paid in.
    pub funded: BTreeSet<u8>,
    /// Indexes of the payers whose money was returned.
    pub repaid: BTreeSet<u8>,
    /// Positions of the redeemed vouchers within their batch.
    pub redeemed: BTreeSet<u16>,
    /// Whether the payee was paid.
    pub is_captured: bool,
    /// The balance of the escrow account.
    pub balance: Amount,
    /// The total returned to payers after the hold ended.
    pub returned: Amount,
}

/// The state of a hold: money set aside in an escrow account.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Hold {
    /// The terms, which never change.
    pub terms: HoldTerms,
    /// The money paid in and out so far.
    pub progress: Progress,
    /// Why the hold ended and who ended it; `None` while it is open.
    pub end: Option<(Ending, Actor)>,
}

impl Hold {
    /// Returns why the hold ended, or `None` while it is open.
    pub fn ending(&self) -> Option<Ending> {
        self.end.map(|(ending, _)| ending)
    }

    /// Whether the payer with this index has paid in, even if the money was later returned.
    pub fn is_funded_by(&self, payer: usize) -> bool {
        u8::try_from(payer).is_ok_and(|payer| self.progress.funded.contains(&payer))
    }

    /// The payers with money in escrow: index, account and amount.
    pub fn stakes(&self) -> impl Iterator<Item = (u8, CustomerId, Amount)> + '_ {
        let Progress { funded, repaid, balance, .. } = &self.progress;
        funded.difference(repaid).filter(|_| !balance.is_zero()).filter_map(|index| {
            let payer = self.terms.payers.get(usize::from(*index))?;
            Some((*index, payer.account, payer.amount.min(*balance)))
        })
    }

    /// Whether the hold is a shared bill with every share in escrow.
    pub(crate) fn is_collected(&self) -> bool {
        matches!(self.terms.purpose, Purpose::Shares { .. })
            && self.terms.total() == Some(self.progress.balance)
    }

    /// Whether the hold has nothing left to pay out to a payee.
    pub(crate) fn is_spent(&self) -> bool {
        self.progress.is_captured
            || self.terms.number().is_some() && self.progress.balance.is_zero()
    }

    /// Returns the time at which the hold must be closed, Unix seconds. It is 0 (immediately) if
    /// rebuilding the journal left the hold half finished.
    pub(crate) fn due_at(&self) -> Option<u64> {
        if self.end.is_some() || self.is_collected() || self.is_spent() {
            Some(0)
        } else {
            self.terms.deadline
        }
    }

    /// Returns a hold's state after an event, or `None` if the event is invalid in state `before`.
    pub(crate) fn after(
        before: Option<Self>,
        change: &Change,
        transactions: &[Transaction],
    ) -> Option<Self> {
        match (before, change) {
            (None, Change::HoldOpened { hold, .. }) if hold.terms.is_valid() => {
                Some(Self::clone(hold))
            }
            (Some(hold), Change::HoldEnded { ending, actor, .. })
                if hold.end.is_none() && (*ending != Ending::Captured || hold.is_spent()) =>
            {
                Some(Self { end: Some((*ending, *actor)), ..hold })
            }
            (Some(mut hold), Change::HoldMoved { pot, movement, .. })
                if hold.end.is_some() == matches!(movement, Movement::Return(_)) =>
            {
                let change = escrow_change(*pot, transactions);
                if let Movement::Return(payer) = *movement {
                    hold.stakes().find(|(index, _, amount)| {
                        *index == payer && Some(*amount) == amount_of(-change)
                    })?;
                }
                hold.progress.post(*movement, change)?;
                Some(hold)
            }
            _ => None,
        }
    }
}

impl Progress {
    /// Applies a posting. Returns `None` if it is a duplicate or overdraws the escrow account.
    fn post(&mut self, movement: Movement, change: i128) -> Option<()> {
        self.balance = amount_of(i128::from(self.balance.minor()) + change)?;
        let is_new = match movement {
            Movement::Fund(payer) => self.funded.insert(payer),
            Movement::Capture => !core::mem::replace(&mut self.is_captured, true),
            Movement::Redeem(place) => self.redeemed.insert(place),
            Movement::Release => true,
            Movement::Return(payer) => {
                self.returned = self.returned.add(amount_of(-change)?).ok()?;
                self.repaid.insert(payer)
            }
        };
        is_new.then_some(())
    }
}

/// The net credit to an escrow account, in minor units.
pub(crate) fn escrow_change(pot: EscrowId, transactions: &[Transaction]) -> i128 {
    let postings = transactions.iter().flat_map(Transaction::postings);
    postings.filter(|it| it.account == pot.escrow()).map(Posting::signed).sum()
}

fn amount_of(minor: i128) -> Option<Amount> {
    Amount::new(u64::try_from(minor).ok()?).ok()
}
