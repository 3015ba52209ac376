//! Balanced transactions: postings in one currency whose debits equal their credits. An unbalanced
//! transaction can be neither constructed nor decoded.

use crate::books::account::Account;
use alloc::vec::Vec;
use borsh::io::{Error, ErrorKind, Read, Result as IoResult};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, Serial};
use hundi_ledger::money::{Amount, Currency};

/// Which side of an account a posting is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum Side {
    /// Decreases a liability, such as a customer's balance, or increases an asset.
    Debit,
    /// Increases a liability or decreases an asset.
    Credit,
}

/// One line of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Posting {
    /// Debit or credit.
    pub side: Side,
    /// The account.
    pub account: Account,
    /// The amount, always above zero.
    pub amount: Amount,
}

impl Posting {
    /// The change to the account's balance, credits positive.
    pub fn signed(&self) -> i128 {
        let minor = i128::from(self.amount.minor());
        match self.side {
            Side::Debit => -minor,
            Side::Credit => minor,
        }
    }
}

/// A transaction's idempotency key, which identifies its cause. Each key is posted once.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub enum Key {
    /// An operator's or customer's request, identified by its idempotency reference.
    Operation([u8; 16]),
    /// A grant is funded.
    Grant(AuthorId, Serial),
    /// An entry is settled.
    Settle(Hash),
    /// A refund is paid from its author's online balance.
    Refund(Hash),
    /// A settled payment is returned because its payee refused it or accepted it from a payer known
    /// to be frozen.
    Return(Hash),
    /// Part of a grant's reserve is released. The number counts that grant's releases.
    Release(AuthorId, Serial, u16),
    /// An entry that is contested after a double spend is paid provisionally.
    Provisional(Hash),
    /// A double-spend review closes, and the payee's provisional payment becomes final.
    Review(Hash),
    /// A provisional payment is reversed.
    Reverse(Hash),
    /// Funds in suspense are credited to a newly enrolled device's customer.
    Suspense(AuthorId, Currency),
    /// An incoming clearing (batch of interbank payments) is imported. Holds the other bank and the
    /// clearing's number.
    Clearing(BankNumber, u32),
    /// The other bank has paid for an incoming clearing (batch of interbank payments).
    ClearingPaid(BankNumber, u32),
}

impl Key {
    /// The entry that the transaction settles, refunds or returns, if any.
    pub fn entry(&self) -> Option<Hash> {
        match *self {
            Self::Settle(id)
            | Self::Refund(id)
            | Self::Return(id)
            | Self::Provisional(id)
            | Self::Review(id)
            | Self::Reverse(id) => Some(id),
            _ => None,
        }
    }
}

/// The reason why postings do not form a valid transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransactionError {
    /// Debits and credits differ.
    #[error("debits {debits} and credits {credits} differ")]
    Unbalanced {
        /// Sum of the debits in minor units.
        debits: i128,
        /// Sum of the credits in minor units.
        credits: i128,
    },
    /// There are no postings, or a decoded posting has amount zero.
    #[error("a transaction must move a non-zero amount")]
    Empty,
}

/// A balanced transaction.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize)]
pub struct Transaction {
    key: Key,
    currency: Currency,
    postings: Vec<Posting>,
}

impl Transaction {
    /// Builds a transaction, dropping postings of amount zero.
    ///
    /// # Errors
    /// When debits and credits differ, or nothing is left.
    pub fn new(
        key: Key,
        currency: Currency,
        postings: impl IntoIterator<Item = (Side, Account, Amount)>,
    ) -> Result<Self, TransactionError> {
        let postings: Vec<Posting> = postings
            .into_iter()
            .filter(|(_, _, amount)| !amount.is_zero())
            .map(|(side, account, amount)| Posting { side, account, amount })
            .collect();
        let transaction = Self { key, currency, postings };
        transaction.check().map(|()| transaction)
    }

    /// Builds a transaction that moves `amount` from `debit` to `credit`.
    ///
    /// # Errors
    /// When the amount is zero.
    pub fn transfer(
        key: Key,
        currency: Currency,
        debit: Account,
        credit: Account,
        amount: Amount,
    ) -> Result<Self, TransactionError> {
        Self::new(key, currency, [(Side::Debit, debit, amount), (Side::Credit, credit, amount)])
    }

    fn check(&self) -> Result<(), TransactionError> {
        let sum = |side| -> i128 {
            let of_side = self.postings.iter().filter(|posting| posting.side == side);
            of_side.map(|posting| i128::from(posting.amount.minor())).sum()
        };
        let (debits, credits) = (sum(Side::Debit), sum(Side::Credit));
        if self.postings.is_empty() || self.postings.iter().any(|p| p.amount.is_zero()) {
            return Err(TransactionError::Empty);
        }
        if debits != credits {
            return Err(TransactionError::Unbalanced { debits, credits });
        }
        Ok(())
    }

    /// The idempotency key.
    pub fn key(&self) -> Key {
        self.key
    }

    /// The currency of all postings.
    pub fn currency(&self) -> Currency {
        self.currency
    }

    /// The debits and credits.
    pub fn postings(&self) -> &[Posting] {
        &self.postings
    }
}

impl BorshDeserialize for Transaction {
    fn deserialize_reader<R: Read>(reader: &mut R) -> IoResult<Self> {
        let transaction = Self {
            key: Key::deserialize_reader(reader)?,
            currency: Currency::deserialize_reader(reader)?,
            postings: Vec::deserialize_reader(reader)?,
        };
        let checked = transaction.check();
        checked.map_err(|_| Error::new(ErrorKind::InvalidData, "unbalanced transaction"))?;
        Ok(transaction)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::{Finding, audit};
    use crate::state::event::{Change, Event};
    use alloc::vec;
    use hundi_ledger::codec;
    use hundi_ledger::id::{BankNumber, NetworkId};

    #[test]
    fn unbalanced_or_empty_transaction_is_rejected() {
        let inr = Currency::new("INR").unwrap();
        let amount = |minor| Amount::new(minor).unwrap();
        let key = Key::Operation([1; 16]);
        let unbalanced = Transaction::new(
            key,
            inr,
            [
                (Side::Debit, Account::Nostro, amount(2)),
                (Side::Credit, Account::LossExpense, amount(1)),
            ],
        );
        assert_eq!(unbalanced, Err(TransactionError::Unbalanced { debits: 2, credits: 1 }));
        let nothing =
            Transaction::transfer(key, inr, Account::Nostro, Account::LossExpense, Amount::ZERO);
        assert_eq!(nothing, Err(TransactionError::Empty));
        let good =
            Transaction::transfer(key, inr, Account::Nostro, Account::LossExpense, amount(5));
        let mut bytes = codec::encode(&good.clone().unwrap());
        assert_eq!(codec::decode::<Transaction>(&bytes, 999), Ok(good.unwrap()));
        let last = bytes.len() - 6;
        bytes[last] = 6;
        assert!(codec::decode::<Transaction>(&bytes, 999).is_err(), "unbalanced bytes");
    }

    #[test]
    fn auditor_detects_unbalanced_transaction() {
        let (inr, amount) = (Currency::new("INR").unwrap(), Amount::new(5).unwrap());
        let half = Posting { side: Side::Debit, account: Account::Nostro, amount };
        let key = Key::Operation([1; 16]);
        let transactions = vec![Transaction { key, currency: inr, postings: vec![half] }];
        let event = Event { number: 1, at: 2, transactions, change: Change::Operated };
        let found = audit(NetworkId([3; 32]), BankNumber(1), [&event]).findings;
        assert_eq!(found, [Finding::Unbalanced(1), Finding::Sum(1, inr)]);
    }
}
