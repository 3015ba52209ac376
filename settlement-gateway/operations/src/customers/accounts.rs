//! Account balances and payment history in the customer API.

use hundi_api::customer::{Account, AccountStatus, Accounts};
use hundi_gateway_payments::accounts::{debts, manage};
use hundi_gateway_payments::dto::debts::DebtTotals;
use hundi_gateway_payments::dto::payments::Payments;
use hundi_gateway_payments::payments::list::{self, PaymentFilter};
use hundi_gateway_service::Service;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::command::{find, read, read_page};
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::dto::bookings::Debt;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_node_runtime::api::openapi::describe_operation;
use serde::Serialize;
use utoipa::ToSchema;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/accounts",
            "List your accounts with online and offline balances",
            list,
            |list| &mut list.accounts,
            |it| it.account.clone(),
        )
        .scopes(&[Read]),
        read("/v1/accounts/{id}", "Get an account", show)
            .scopes(&[Read])
            .described_by(describe_operation::<(), Body<Account>>),
        find("/v1/accounts/{id}/payments", "List an account's payments", payments).scopes(&[Read]),
    ]
}

async fn list(Call { app, by: me, .. }: Call) -> Result<Accounts, Problem> {
    Ok(Accounts { accounts: render(&app, me.accounts.clone()).await? })
}

/// An account with its debts.
#[derive(Serialize, ToSchema)]
struct AccountWithDebts {
    #[serde(flatten)]
    account: Account,
    /// What the account owes the bank, and why. Absent if it owes nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    debts: Vec<Debt>,
    #[serde(flatten)]
    late: DebtTotals,
}

async fn show(Call { app, by: me, at, .. }: Call) -> Result<AccountWithDebts, Problem> {
    let closed = me.closed.iter().find(|(it, _)| account_ref::names(&at, *it));
    let account = closed.map_or_else(|| me.account(Some(&at)), Ok)?.clone();
    let debts = debts::list(&app, account.0).await?;
    let late = debts::totals(&app, account.0).await?;
    let account = render(&app, vec![account]).await?.pop();
    let account = account.ok_or_else(|| Problem::internal("the account was not rendered"))?;
    let status = closed.map_or(AccountStatus::Open, |_| AccountStatus::Closed);
    Ok(AccountWithDebts { account: Account { status, ..account }, debts, late })
}

async fn payments(
    Call { app, by: me, at, .. }: Call,
    requested: PaymentFilter,
) -> Result<Payments, Problem> {
    let (account, row) = me.account(Some(&at))?;
    list::list_for_owner(&app, (*account, row.currency), requested).await
}

/// Builds the customer-facing view of accounts and their balances.
pub(crate) async fn render(
    app: &Service,
    rows: Vec<(CustomerId, AccountRow)>,
) -> Result<Vec<Account>, Problem> {
    let views = app.bank.ask(move |bank| {
        Vec::from_iter(rows.iter().map(|(customer, row)| manage::render(bank, customer, row)))
    });
    let mut views = views.await?;
    let views = app.with_db(move |db| manage::add_life_cycle(db, &mut views).map(|()| views));
    let accounts = views.await?.into_iter().map(|view| Account {
        id: view.id,
        account: view.account,
        status: view.status,
        created_at: view.created_at,
        number: view.number,
        name: view.name,
        currency: view.currency,
        balance_minor: view.balance_minor,
        offline_minor: view.reserved_minor,
        pending_minor: view.pending_minor,
    });
    Ok(accounts.collect())
}

/// Selects the accounts for a statement. `text` is an account ID or `all`; closed accounts are
/// included.
pub fn statement_accounts(
    me: &Customer,
    text: &str,
) -> Result<Vec<(CustomerId, AccountRow)>, Problem> {
    if text == "all" {
        return Ok(me.accounts.iter().chain(&me.closed).cloned().collect());
    }
    let closed = me.closed.iter().find(|(closed, _)| account_ref::names(text, *closed));
    Ok(vec![closed.map_or_else(|| me.account(Some(text)), Ok)?.clone()])
}
