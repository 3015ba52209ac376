//! Unpaid entries: signed offline payments that no reserve backs. They are late, or their payer has
//! spent twice.
//!
//! Such an entry has the outcome `Contested`, which every wallet release follows to a final one.
//! That final outcome also ends the debt. Until then, each change stores the whole [`UnpaidEntry`] in
//! a fact. Like outcomes, these facts follow from the entries, so a rebuild derives them again. Only
//! the staff's [`Decision`](super::Decision)s are exported.

use super::HoldReason;
use crate::bank::Bank;
use crate::books::account::{Account, CustomerId, Party};
use crate::fact;
use crate::state::event::Change;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::{Amount, Currency};

/// An offline payment that its payer still owes, in whole or in part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct UnpaidEntry {
    /// The payment.
    pub entry: Hash,
    /// The payer's account.
    pub debtor: CustomerId,
    /// The device that was paid.
    pub payee: AuthorId,
    /// The currency of all amounts.
    pub currency: Currency,
    /// The payment's whole amount. It is zero for a refund that spends no offline limit, which is
    /// paid in one piece once the account has its sum.
    pub amount: Amount,
    /// The part that the payee has received.
    pub paid: Amount,
    /// The part that was collected, but waits in the payee's `pending_in` account.
    pub set_aside: Amount,
    /// The number of instalments that make up `paid`.
    pub instalments: u8,
    /// The number of the event that opened the debt. Lower numbers are collected first.
    pub number: u64,
    /// When the debt was opened, Unix seconds.
    pub opened_at: u64,
    /// Why the debt waits for a [`Decision`](super::Decision); `None` while it is being collected.
    pub held: Option<HoldReason>,
}

impl UnpaidEntry {
    /// The part that is still to be collected from the payer.
    pub fn outstanding(&self) -> Amount {
        self.unpaid().sub(self.set_aside).unwrap_or_default()
    }

    /// The part that the payee has not received.
    pub fn unpaid(&self) -> Amount {
        self.amount.sub(self.paid).unwrap_or_default()
    }

    pub(crate) fn pending_account(&self) -> Account {
        Account::PendingIn(Party::Author(self.payee))
    }

    /// The debt as a change leaves it, if the change opens or updates one.
    pub fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::UNPAID_ENTRY)
    }
}

impl Bank {
    /// All unpaid entries, by id.
    pub fn unpaid_entries(&self) -> impl Iterator<Item = &UnpaidEntry> {
        self.state.debts.entries()
    }

    /// An entry, if it is unpaid.
    pub fn unpaid_entry(&self, entry: &Hash) -> Option<&UnpaidEntry> {
        self.state.debts.entry(entry)
    }

    /// The unpaid entries of an account, oldest first.
    pub fn unpaid_entries_of(&self, debtor: CustomerId) -> impl Iterator<Item = &UnpaidEntry> {
        self.state.debts.entries_of(debtor)
    }
}
