//! In-memory index of accounts by short account number. The thread that owns the books updates it
//! as accounts are opened.

use super::AccountNumber;
use hundi_journal::account::CustomerId;
use hundi_journal::event::{Change, Event};
use hundi_journal::hold::EscrowId;
use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock};

/// Maps short account numbers to account IDs. Escrow accounts are excluded.
#[derive(Debug, Default)]
pub struct AccountNumberIndex(RwLock<BTreeSet<(AccountNumber, CustomerId)>>);

fn entry(account: &CustomerId) -> Option<(AccountNumber, CustomerId)> {
    EscrowId::of(account).is_none().then(|| (AccountNumber::from_account(account), *account))
}

impl AccountNumberIndex {
    /// Rebuilds the index from all accounts, after the ledger has been loaded.
    pub fn reset<'a>(&self, accounts: impl Iterator<Item = &'a CustomerId>) {
        let all = accounts.filter_map(entry).collect();
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = all;
    }

    pub fn apply_events(&self, events: &[Event]) {
        for event in events {
            if let Change::CustomerOpened { customer } = &event.change {
                self.0.write().unwrap_or_else(PoisonError::into_inner).extend(entry(customer));
            }
        }
    }

    /// Returns the accounts with this number. Collisions are rare, but possible.
    pub fn find(&self, number: AccountNumber) -> Vec<CustomerId> {
        let all = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let [first, last] = [u8::MIN, u8::MAX].map(|byte| (number, CustomerId([byte; 16])));
        all.range(first..=last).map(|(_, account)| *account).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::account_number::COUNT;

    #[test]
    fn index_finds_colliding_numbers_and_omits_escrow_and_removed_accounts() {
        let [one, twin, next] = [7, 7 + COUNT, 8].map(|it| CustomerId(it.to_be_bytes()));
        let (index, escrow) = (AccountNumberIndex::default(), EscrowId::new(&[1; 16], 0).account());
        index.reset([one, next, escrow].iter());
        let change = Change::CustomerOpened { customer: twin };
        index.apply_events(&[Event { number: 1, at: 0, transactions: Vec::new(), change }]);
        assert_eq!(index.find(AccountNumber::from_account(&one)), [one, twin]);
        assert_eq!(index.find(AccountNumber::from_account(&escrow)), []);
        index.reset([one].iter());
        assert_eq!(index.find(AccountNumber::from_account(&twin)), [one]);
    }
}
