//! Posting totals that the auditor computes for a transaction.

use crate::books::account::{Account, Party};
use crate::books::transaction::{Side, Transaction};
use hundi_ledger::id::{AuthorId, Serial};

/// The net change to `account`, credits positive.
pub(super) fn change_of(transaction: &Transaction, account: &Account) -> i128 {
    let postings = transaction.postings().iter().filter(|posting| posting.account == *account);
    postings.map(|posting| posting.signed()).sum()
}

/// The total of the debits to `account`.
pub(super) fn debited(transaction: &Transaction, account: &Account) -> i128 {
    let postings = transaction.postings().iter().filter(|posting| posting.account == *account);
    postings.map(|posting| -posting.signed().min(0)).sum()
}

pub(super) fn credited(transaction: &Transaction) -> u64 {
    let credits = transaction.postings().iter().filter(|posting| posting.side == Side::Credit);
    credits.map(|posting| posting.amount.minor()).sum()
}

pub(super) fn is_payee(account: &Account) -> bool {
    matches!(
        account,
        Account::Customer(_)
            | Account::Suspense(_)
            | Account::DueTo(_)
            | Account::PendingIn(Party::Customer(_) | Party::Author(_))
    )
}

/// Returns the amount that a payment return debits from the payee. Excludes the posting that
/// restores committed credit.
pub(super) fn debited_from_payee(transaction: &Transaction) -> u64 {
    let postings = transaction.postings().iter();
    let taken =
        postings.filter(|it| it.side == Side::Debit && it.account != Account::CreditCommitted);
    taken.map(|posting| posting.amount.minor()).sum()
}

/// The net change to each grant reserve that the transaction touches.
pub(super) fn reserve_changes(
    transaction: &Transaction,
) -> impl Iterator<Item = ((AuthorId, Serial), i128)> {
    transaction.postings().iter().filter_map(|posting| match posting.account {
        Account::Reserve(author, serial) => Some(((author, serial), posting.signed())),
        _ => None,
    })
}
