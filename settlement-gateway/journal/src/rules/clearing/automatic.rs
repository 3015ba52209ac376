//! Entry points for clearing without staff: signs selected payments, and credits payees before
//! settlement.

use crate::bank::Bank;
use crate::books::account::Account;
use crate::input::Keys;
use crate::output::Outputs;
use crate::refusal::HandleError;
use alloc::collections::{BTreeMap, BTreeSet};
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::money::Currency;

/// The balances with another bank in one currency, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Owed to the other bank, without `uncleared`.
    pub due_to: i128,
    /// Settled payments to its customers that are in no clearing yet.
    pub uncleared: i128,
    /// Owed by the other bank.
    pub due_from: i128,
    /// The part of `due_from` that its payees cannot spend yet.
    pub pending: i128,
}

impl Bank {
    /// Returns the positions with another bank, omitting currencies without a balance.
    pub fn positions(&self, other: BankNumber) -> BTreeMap<Currency, Position> {
        let taken = self.correspondents().get(&other).map(|it| &it.taken.unpaid);
        let position = |currency| {
            let (owed, uncleared) = self.state.owed_to(other, currency);
            let unpaid = taken.into_iter().flat_map(BTreeMap::values);
            let pending = unpaid.filter(|it| it.currency == currency).map(|it| it.total).sum();
            let due_from = -self.books().balance(Account::DueFrom(other), currency);
            (currency, Position { due_to: owed - uncleared, uncleared, due_from, pending })
        };
        let all = self.books().currencies().map(position);
        all.filter(|(_, it)| *it != Position::default()).collect()
    }

    /// Like [`Input::GiveClearings`](crate::input::Input::GiveClearings), but only for `entries`.
    ///
    /// # Errors
    /// The bank is halted, or `to` is not another bank of the network.
    pub fn clear_entries(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        (to, entries): (BankNumber, &BTreeSet<Hash>),
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        self.require_running()?;
        self.transact(now, entropy, keys, |work| {
            work.issue_clearings(to, |entry| entries.contains(entry))
        })
    }

    /// Releases the clearings of bank `from` to their payees, oldest first, while the money that is
    /// released but unpaid stays within `cap_minor`.
    ///
    /// # Errors
    /// The bank is halted.
    pub fn release_clearings(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        (from, currency, cap_minor): (BankNumber, Currency, u64),
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        self.require_running()?;
        self.transact(now, entropy, keys, |work| {
            work.match_incoming(from, currency, cap_minor);
            Ok(())
        })
    }
}
