//! Account management: opening, looking up and linking accounts. Customer names are stored outside
//! the append-only journal so that they can be erased.

use super::balance_history::{AsOfQuery, balance_at};
use super::debts;
use super::trial_balance::available_balance;
use hundi_api::customer::AccountStatus;
use hundi_gateway_service::command::{Call, Command, NoParams, change, find as search, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor};
use hundi_gateway_service::validate::name;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::created::{self, Subject};
use hundi_gateway_storage::db::{Database, holders, if_migrated, notes};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::accounts::{
    Account, AccountView, Accounts, LinkAccounts, LinkedAccounts, OpenAccount, OpenedAccount,
};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::{Account as LedgerAccount, CustomerId, Party};
use hundi_journal::bank::Bank;
use hundi_journal::debt::Cause;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::Input;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use std::collections::BTreeMap;

pub fn commands() -> Vec<Command> {
    vec![
        change(Support, "/v1/accounts", "Open an account", open).scopes(&[Manage]),
        find_page("/v1/closed-accounts", "List closed accounts with a balance", closed_with_money)
            .scopes(&[Read]),
        search("/v1/accounts/{id}", "Get an account", show).scopes(&[Read]),
        change(Reviewer, "/v1/accounts/{id}/links", "Mark two customers as linked", link)
            .scopes(&[Manage]),
    ]
}

async fn open(call: Call, body: OpenAccount) -> Result<OpenedAccount, Problem> {
    let currency = parse_currency(&body.currency).map_err(Problem::input)?;
    let name = name(&body.name)?;
    let customer = CustomerId(call.reference_or(body.reference)?.0);
    if EscrowId::of(&customer).is_some() {
        return Err(Problem::input(
            "this reference is reserved for escrow accounts: choose another",
        ));
    }
    let app = call.app;
    let row = AccountRow { name, currency };
    // Store the name first, so that an open account always has one. If opening then fails, the
    // leftover name is harmless.
    let named = app.with_db_at(move |db, now| match db.account(&customer)? {
        // The account ID exists already, so accept the request only as an identical retry. Compare
        // with the original name, because the account may have been renamed since.
        Some(held) => {
            let was = notes::opened_as(db, &customer)?.unwrap_or(held.name);
            Ok((was, held.currency) == (row.name, row.currency))
        }
        None => created::name_account(db, customer, row, now).map(|()| true),
    });
    if !named.await? {
        return Err(hundi_gateway_service::idempotency::keyed::reference_used("another account"));
    }
    let (id, subject) = (customer.to_string(), Subject::Account(customer.to_string()));
    let created_at = app.with_db(move |db| created::find(db, &subject)).await?;
    app.bank.handle(vec![Input::OpenCustomer { customer }]).await?;
    Ok(OpenedAccount { account: id.clone(), id, status: AccountStatus::Open, created_at })
}

/// Marks two customers as related parties. If one double-spends, the bank does not compensate the
/// other, because they may be colluding.
async fn link(
    Call { app, at: account, .. }: Call,
    body: LinkAccounts,
) -> Result<LinkedAccounts, Problem> {
    let (a, _) = find(&app, &account).await?;
    let (b, _) = find(&app, &body.account).await?;
    if a == b {
        return Err(Problem::input(
            "an account cannot be linked to itself: specify a different one",
        ));
    }
    app.bank.handle(vec![Input::Link { a, b }]).await?;
    Ok(LinkedAccounts { linked: vec![a.to_string(), b.to_string()] })
}

async fn show(Call { app, at: account, .. }: Call, at: AsOfQuery) -> Result<AccountView, Problem> {
    if let Some(at) = at.at {
        return Ok(AccountView::Then(balance_at(&app, &account, at).await?));
    }
    let (customer, row) = find(&app, &account).await?;
    let account = show_account(&app, customer, row).await?;
    Ok(AccountView::Now(Box::new(account)))
}

/// Lists closed accounts with a balance for staff to pay out. An offline payment can settle after
/// its payee has closed the account.
async fn closed_with_money(
    Call { app, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Accounts, Problem> {
    let (size, mut holding) = (page.size()?, Vec::new());
    let mut after =
        page.after.map(|it| it.parse::<CustomerId>()).transpose().map_err(|_| bad_cursor())?;
    while holding.len() <= size {
        let closed = app.with_db(move |db| notes::closed_after(db, after)).await?;
        let Some(&(last, _)) = closed.last() else { break };
        after = Some(last);
        let found = app.bank.ask(move |bank| {
            let holds = |customer| {
                bank.books().balances(LedgerAccount::Customer(customer)).any(|it| it.1 != 0)
            };
            closed.into_iter().filter(|(customer, _)| holds(*customer)).collect::<Vec<_>>()
        });
        let mut found = found.await?;
        holding.append(&mut found);
    }
    let next = (holding.len() > size).then(|| holding[size - 1].0.to_string());
    let mut accounts = Vec::new();
    for (customer, closed) in holding.into_iter().take(size) {
        let row = app.with_db(move |db| db.account(&customer)).await?;
        let shown = app.bank.ask(move |bank| row.map(|row| render(bank, &customer, &row))).await?;
        accounts.extend(shown.map(|shown| Account { closed: Some(closed), ..shown }));
    }
    app.with_db(move |db| {
        add_life_cycle(db, &mut accounts)?;
        Ok(Accounts { accounts, next })
    })
    .await
}

/// Sets the `status` and `created_at` of accounts from [`render`], once their `closed` is set.
pub fn add_life_cycle(db: &dyn Database, accounts: &mut [Account]) -> Result<(), StoreError> {
    let subjects = Vec::from_iter(accounts.iter().map(|it| Subject::Account(it.id.clone())));
    for (account, created_at) in accounts.iter_mut().zip(created::find_all(db, &subjects)?) {
        account.status = account.closed.map_or(AccountStatus::Open, |_| AccountStatus::Closed);
        account.created_at = created_at;
    }
    Ok(())
}

pub async fn show_account(
    app: &Service,
    customer: CustomerId,
    row: AccountRow,
) -> Result<Account, Problem> {
    let shown = app.bank.ask(move |bank| (render(bank, &customer, &row), devices(bank, &customer)));
    let (mut shown, devices) = shown.await?;
    let noted = app.with_db(move |db| {
        let labels = notes::labels(db, &devices.iter().map(|it| it.key).collect::<Vec<_>>())?;
        let labels =
            devices.iter().filter_map(|it| Some((it.to_string(), labels.get(&it.key)?.clone())));
        shown.labels = labels.collect();
        shown.closed = notes::closed(db, &customer)?;
        shown.phone = if_migrated(holders::phones(db, &[customer]))?.remove(&customer);
        shown.shop = notes::shop_verified_at(db, &customer)?;
        add_life_cycle(db, std::slice::from_mut(&mut shown))?;
        Ok(shown)
    });
    noted.await
}

/// Returns the IDs of a customer's devices.
pub fn devices(bank: &Bank, customer: &CustomerId) -> Vec<AuthorId> {
    let held = bank.customers().get(customer).map(|held| held.authors.iter());
    let keys = held.into_iter().flatten();
    keys.map(|key| AuthorId { bank: bank.number(), key: *key }).collect()
}

/// Describes an account as far as the journal knows it.
pub fn render(bank: &Bank, customer: &CustomerId, row: &AccountRow) -> Account {
    let devices = devices(bank, customer);
    let currency = row.currency;
    let links = bank.customers().get(customer).into_iter().flat_map(|held| &held.links);
    let held = |account| available_balance(bank, account, currency);
    let is_frozen =
        |it: &&AuthorId| bank.authors().get(&it.key).is_some_and(|held| held.freeze.is_some());
    // A pending payment from another bank is booked to the receiving device, not its owner, so add
    // up the pending balances of the customer and all their devices.
    let parties = devices.iter().map(|it| Party::Author(*it)).chain([Party::Customer(*customer)]);
    let pending: u64 = parties.map(|party| held(LedgerAccount::PendingIn(party))).sum();
    let owed =
        [LedgerAccount::CustomerLoan(*customer), LedgerAccount::DoubleSpendReceivable(*customer)];
    let owed: i128 = owed.iter().map(|account| bank.books().balance(*account, currency)).sum();
    // The other causes are in the two balances, with drawn credit.
    let is_apart =
        |cause| !matches!(cause, Cause::Rebuild(..) | Cause::Payout(_) | Cause::Guarantee(..));
    let lent: u64 = devices.iter().map(|it| bank.lent_to(&it.key).minor()).sum();
    let reserves: u64 = devices.iter().map(|it| reserved(bank, it, currency)).sum();
    let owes = u64::try_from(-owed - i128::from(lent)).unwrap_or(0)
        + debts::owed_for(bank, *customer, is_apart).unwrap_or(0);
    Account {
        id: customer.to_string(),
        account: customer.to_string(),
        status: AccountStatus::Open,
        created_at: None,
        number: AccountNumber::from_account(customer).to_string(),
        details: None,
        village: None,
        name: row.name.clone(),
        currency: currency.code(),
        balance_minor: held(LedgerAccount::Customer(*customer)),
        pending_minor: pending,
        reserved_minor: reserves.saturating_sub(lent),
        advance_minor: lent,
        advance_spent_minor: devices.iter().map(|it| bank.advance_spent(&it.key).minor()).sum(),
        devices: devices
            .iter()
            .filter(|it| !terminal_key::is_terminal(bank, &it.key))
            .map(AuthorId::to_string)
            .collect(),
        frozen: devices.iter().filter(|it| is_frozen(it)).map(AuthorId::to_string).collect(),
        owes_minor: owes,
        guarantee_owed_minor: bank
            .debt(Cause::Guarantee(*customer, currency))
            .map_or(0, |it| it.owed.minor()),
        labels: BTreeMap::new(),
        closed: None,
        phone: None,
        similar: false,
        shop: None,
        links: links.map(CustomerId::to_string).collect(),
    }
}

/// Returns the funds reserved for a device's offline spending allowances (grants), in minor units.
pub(crate) fn reserved(bank: &Bank, author: &AuthorId, currency: Currency) -> u64 {
    let grants = bank.authors().get(&author.key).map(|held| held.grants.keys());
    let reserves = grants
        .into_iter()
        .flatten()
        .map(|serial| available_balance(bank, LedgerAccount::Reserve(*author, *serial), currency));
    reserves.sum()
}

/// Looks up an account by ID. Fails if it is closed.
pub async fn find_open(app: &Service, account: &str) -> Result<(CustomerId, AccountRow), Problem> {
    let (customer, row) = find(app, account).await?;
    let closed = app.with_db(move |db| notes::closed(db, &customer)).await?;
    match closed {
        None => Ok((customer, row)),
        Some(at) => Err(Problem::conflict(format!(
            "the account of {} was closed at {}: open another one",
            row.name,
            show_moment(at)
        ))),
    }
}

/// Fails for one of the bank's own accounts, from which no login or phone may pay.
pub fn check_not_house(account: &CustomerId) -> Result<(), Problem> {
    if !is_house(account) {
        return Ok(());
    }
    let detail = "this is the bank's own account: it can have no login or phone";
    Err(Problem::conflict(detail).with_code(ErrorCode::HouseAccount))
}

/// Looks up an account by ID or number, whether open or closed.
pub async fn find(app: &Service, account: &str) -> Result<(CustomerId, AccountRow), Problem> {
    let customer = account_ref::resolve(app, account).await?;
    let row = app.with_db(move |db| db.account(&customer)).await?;
    let missing =
        || Problem::not_found(format!("no account {account}: open one with `account open`"));
    Ok((customer, row.ok_or_else(missing)?))
}
