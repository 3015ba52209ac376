//! Account balances and payment history in the customer API.

use hundi_api::customer::{Account, Accounts};
use hundi_gateway_payments::accounts::debts;
use hundi_gateway_payments::dto::debts::LateTotals;
use hundi_gateway_payments::payments::list::{self, PaymentFilter};
use hundi_gateway_service::Service;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::command::{find, read, read_page};
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::Body;
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::dto::bookings::Debt;
use hundi_gateway_types::dto::extended::Extended;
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

#[derive(Serialize, ToSchema)]
struct Status {
    status: &'static str,
    /// What the account owes the bank, and why. Absent if it owes nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    debts: Vec<Debt>,
    #[serde(flatten)]
    late: LateTotals,
}

async fn show(Call { app, by: me, at, .. }: Call) -> Result<Extended<Account, Status>, Problem> {
    let closed = me.closed.iter().find(|(it, _)| account_ref::names(&at, *it));
    let account = closed.map_or_else(|| me.account(Some(&at)), Ok)?.clone();
    let debts = debts::list(&app, account.0).await?;
    let late = debts::late_totals(&app, account.0).await?;
    let base = render(&app, vec![account]).await?.pop();
    let base = base.ok_or_else(|| Problem::internal("the account was not rendered"))?;
    Ok(Extended {
        base,
        extra: Status { status: closed.map_or("open", |_| "closed"), debts, late },
    })
}

async fn payments(
    Call { app, by: me, at, .. }: Call,
    requested: PaymentFilter,
) -> Result<list::Page, Problem> {
    let (account, row) = me.account(Some(&at))?;
    list::list_for_owner(&app, (*account, row.currency), requested).await
}

/// Builds the customer-facing view of accounts and their balances.
pub(crate) async fn render(
    app: &Service,
    rows: Vec<(CustomerId, AccountRow)>,
) -> Result<Vec<Account>, Problem> {
    let shown = app.bank.ask(move |bank| {
        let account = |(customer, row)| {
            let view = hundi_gateway_payments::accounts::manage::render(bank, &customer, &row);
            Account {
                account: view.account,
                number: view.number,
                name: view.name,
                currency: view.currency,
                balance_minor: view.balance_minor,
                offline_minor: view.reserved_minor,
                pending_minor: view.pending_minor,
            }
        };
        rows.into_iter().map(account).collect()
    });
    Ok(shown.await?)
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
