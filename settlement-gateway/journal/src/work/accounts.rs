//! Account resolution: the ledger accounts that an entry debits and credits.

use crate::books::account::{Account, Party};
use crate::books::transaction::{Key, Transaction};
use crate::state::{EntryContent, EntryState, GrantState, Source};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use hundi_ledger::money::Amount;

impl Work<'_> {
    /// Returns the account to credit when a payment to `payee` is final.
    pub(crate) fn account_of(&self, payee: &AuthorId) -> Account {
        match self.state().party(payee) {
            Party::Customer(customer) => Account::Customer(customer),
            Party::Author(author) if author.bank == self.state().bank => Account::Suspense(author),
            Party::Author(author) => Account::DueTo(author.bank),
        }
    }

    /// The account that an entry finally credits: the payee's or, for a refund, the one that funded
    /// the original.
    pub(crate) fn destination_account(&self, opened: &EntryContent) -> Account {
        let original = opened.original(self.state().bank);
        let original = original.and_then(|id| self.entry(&id));
        let paid_from = original.and_then(|original| self.paid_from(original));
        paid_from.unwrap_or_else(|| self.account_of(&opened.payee()))
    }

    /// Returns the payer's account that funded an entry, and that a reversal credits. For a
    /// credit-funded grant it is the loan account.
    pub(crate) fn paid_from(&self, entry: &EntryState) -> Option<Account> {
        let header = &entry.header.header;
        let author = self.state().authors.get(&header.author.key)?;
        let source = self.bank.find_grant(&header.author.key, header.serial)?.source;
        Some(match source {
            Source::Credit if !header.amount.is_zero() => Account::CustomerLoan(author.customer),
            _ => Account::Customer(author.customer),
        })
    }

    /// The balance of a grant's reserve.
    pub(crate) fn reserve(&self, key: &PublicKey, grant: &GrantState) -> Amount {
        let account = Account::Reserve(self.author_id(*key), grant.grant.serial);
        self.state().books.held(account, grant.grant.currency)
    }

    /// The reserve's balance, less the amount earmarked for settled entries lost in a restore.
    pub(crate) fn free(&self, key: &PublicKey, grant: &GrantState) -> Amount {
        self.reserve(key, grant).sub(grant.missing).unwrap_or_default()
    }

    /// Builds the transaction that releases `amount` from a reserve to its source; none for zero.
    pub(crate) fn release(
        &self,
        key: &PublicKey,
        serial: Serial,
        amount: Amount,
    ) -> Vec<Transaction> {
        let state = self.state();
        let Some((author, grant)) = state.authors.get(key).zip(state.grant(key, serial)) else {
            return Vec::new();
        };
        let to = match grant.source {
            Source::Prefunded => Account::Customer(author.customer),
            Source::Credit => Account::CreditCommitted,
        };
        let id = self.author_id(*key);
        let reserve = Account::Reserve(id, serial);
        let key = Key::Release(id, serial, grant.releases);
        Transaction::transfer(key, author.currency, reserve, to, amount).into_iter().collect()
    }
}
