//! Whose every device is, for whoever reads the journal beside the bank's thread.

use super::Service;
use crate::problem::Problem;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// As it was at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Owners(Arc<BTreeMap<PublicKey, CustomerId>>);

impl Owners {
    /// A device stays with its customer: they are copied only when there are more.
    pub(super) async fn now(app: &Service) -> Result<Self, Problem> {
        let known: &Mutex<Self> = &app.desk.owners;
        let count = known.lock().unwrap_or_else(PoisonError::into_inner).0.len();
        let all = app.bank.ask(move |bank| {
            let all = bank.authors().iter().map(|(key, author)| (*key, author.customer));
            (bank.authors().len() != count).then(|| all.collect::<Vec<_>>())
        });
        let all = all.await?.map(|all| Self(Arc::new(all.into_iter().collect())));
        let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(all) = all {
            *known = all;
        }
        Ok(known.clone())
    }

    /// Whose a device is.
    pub(super) fn of_device(&self, device: &PublicKey) -> Option<CustomerId> {
        self.0.get(device).copied()
    }

    /// Whose money, or debt, an account of the books holds.
    pub(super) fn of(&self, account: &Account) -> Option<CustomerId> {
        match account {
            Account::Customer(customer)
            | Account::CustomerLoan(customer)
            | Account::DoubleSpendReceivable(customer)
            | Account::PendingIn(Party::Customer(customer)) => Some(*customer),
            Account::Reserve(author, _)
            | Account::Suspense(author)
            | Account::PendingIn(Party::Author(author)) => self.of_device(&author.key),
            _ => None,
        }
    }
}
