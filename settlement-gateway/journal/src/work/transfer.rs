//! Transfer validation shared by operations and holds.

use crate::books::Overdrawn;
use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::refusal::OperateError;
use crate::work::Work;
use hundi_ledger::money::{Amount, Currency};

/// A transaction with one debit and one credit.
pub(crate) fn leg(
    reference: [u8; 16],
    [from, to]: [Account; 2],
    amount: Amount,
    currency: Currency,
) -> Result<Transaction, OperateError> {
    if from == to {
        return Err(OperateError::Itself);
    }
    Transaction::transfer(Key::Operation(reference), currency, from, to, amount)
        .map_err(|_| OperateError::Zero)
}

impl Work<'_> {
    /// The transaction that was posted under a reference.
    pub(crate) fn operation(&self, reference: [u8; 16]) -> Option<Transaction> {
        self.bank.past.operation(&self.bank.network.id(), reference)
    }

    pub(crate) fn has_record(&self, id: [u8; 16]) -> bool {
        self.bank.past.record(&self.bank.network.id(), id).is_some()
    }

    /// Whether this transaction was posted before. Fails if its idempotency reference was used for
    /// a different one.
    pub(crate) fn is_duplicate(&self, transaction: &Transaction) -> Result<bool, OperateError> {
        let Key::Operation(reference) = transaction.key() else {
            return Err(OperateError::Reference);
        };
        match self.operation(reference) {
            Some(posted) if posted != *transaction => Err(OperateError::Reference),
            posted => Ok(posted.is_some()),
        }
    }

    pub(crate) fn check_funds(&self, transaction: &Transaction) -> Result<(), OperateError> {
        self.state()
            .books
            .check(transaction)
            .map_err(|Overdrawn(account)| OperateError::Funds(account))
    }
}
