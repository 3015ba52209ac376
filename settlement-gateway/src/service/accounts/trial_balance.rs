//! Trial balance, and the export of the records that the bank signs for customers' devices, such as
//! offline spending allowances and freezes.

use super::balance_history::{AsOfQuery, books_at};
use crate::base::house::is_house;
use crate::dto::books::{Books, BooksReport, TrialBalance};
use crate::dto::integrations::ApiScope::Read;
use crate::dto::staff::Role::Admin;
use crate::service::command::{Call, Command, NoParams, file, find};
use crate::service::error::Problem;
use hundi_journal::account::Account;
use hundi_journal::bank::Bank;
use hundi_journal::books::Books as LedgerBooks;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::Currency;
use hundi_node::container;
use std::collections::BTreeMap;

pub(crate) fn commands() -> Vec<Command> {
    vec![
        find("/v1/books", "Get the trial balance", books).scopes(&[Read]),
        file("/v1/records", "Export the bank's records for devices", records)
            .scopes(&[Read])
            .requires_role(Admin),
    ]
}

async fn books(Call { app, .. }: Call, at: AsOfQuery) -> Result<BooksReport, Problem> {
    if let AsOfQuery { at: Some(at) } = at {
        return Ok(books_at(&app, at).await?.into());
    }
    let now = |bank: &Bank| Books {
        currencies: render(bank.books()),
        events: bank.events(),
        head: Some(bank.journal_head().to_string()),
        at: None,
    };
    Ok(app.bank.ask(now).await?.into())
}

/// Builds the trial balance for each currency.
pub(crate) fn render(books: &LedgerBooks) -> BTreeMap<String, TrialBalance> {
    let mut currencies: BTreeMap<String, BTreeMap<&'static str, i128>> = BTreeMap::new();
    let mut dues: BTreeMap<(String, bool), BTreeMap<String, i64>> = BTreeMap::new();
    for row in books.trial_balance() {
        let of_currency = currencies.entry(row.currency.code()).or_default();
        let kind = match row.account {
            Account::Customer(id) if EscrowId::of(&id).is_some() => "held",
            Account::Customer(id) if is_house(&id) => "house",
            other => other.kind(),
        };
        *of_currency.entry(kind).or_default() += row.balance;
        if let Account::DueTo(bank) | Account::DueFrom(bank) = row.account {
            let (is_owed, due) =
                (row.account == Account::DueTo(bank), saturating_i64(row.balance.abs()));
            dues.entry((row.currency.code(), is_owed)).or_default().insert(bank.to_string(), due);
        }
    }
    let balance = |(currency, accounts): (String, BTreeMap<&str, i128>)| {
        let sum: i128 = accounts.values().sum();
        let accounts =
            accounts.into_iter().map(|(kind, held)| (kind.to_owned(), saturating_i64(held)));
        let balance = TrialBalance {
            sum: saturating_i64(sum),
            balanced: sum == 0,
            accounts: accounts.collect(),
            due_to: dues.remove(&(currency.clone(), true)).unwrap_or_default(),
            due_from: dues.remove(&(currency.clone(), false)).unwrap_or_default(),
        };
        (currency, balance)
    };
    currencies.into_iter().map(balance).collect()
}

/// Returns an account's balance in minor units, or 0 if it is negative.
pub(crate) fn available_balance(bank: &Bank, account: Account, currency: Currency) -> u64 {
    u64::try_from(bank.books().balance(account, currency)).unwrap_or(0)
}

/// Converts a balance to `i64` for JSON, saturating. Real totals are far below 2^63.
pub(crate) fn saturating_i64(balance: i128) -> i64 {
    i64::try_from(balance).unwrap_or(if balance < 0 { i64::MIN } else { i64::MAX })
}

async fn records(Call { app, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    let records = app.with_journal(|journal| journal.records()).await?;
    container::encode(records.iter().map(Vec::as_slice)).map_err(Problem::conflict)
}
