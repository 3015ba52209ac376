//! Deposits, withdrawals and transfers that staff or the operator post.

use hundi_gateway_external::interbank::settlements;
use hundi_gateway_payments::accounts::manage::{find, find_open, show_account};
use hundi_gateway_payments::accounts::{cash_slips, reserves, tills};
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::{Service, amount, parse_author};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::dto::accounts::{
    Account, Fund, OperationKind as Kind, OperationRequest, OperationResponse,
};
use hundi_gateway_types::dto::effects::{BANK, CASH, Effect, EffectKind, POOL};
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, TakePayments};
use hundi_gateway_types::dto::staff::Role::Teller;
use hundi_journal::account::CustomerId;
use hundi_journal::debt::Cause;
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::id::{BankNumber, Serial};
use hundi_service::money::{parse_currency, show};
use std::fmt::Display;

pub fn commands() -> Vec<Command> {
    vec![
        change(Teller, "/v1/accounts/{id}/fund", "Deposit money into an account", fund)
            .scopes(&[TakePayments])
            .with_preview(preview_deposit),
        change(Teller, "/v1/operations", "Move money between accounts", operate)
            .scopes(&[PayOut])
            .with_preview(preview)
            .for_reviewers_if(|body| body["kind"] != "withdraw"),
    ]
}

async fn fund(call: Call, body: Fund) -> Result<Account, Problem> {
    let reference = call.reference_or(body.reference)?.0;
    let Call { app, by, at: account, .. } = call;
    let (customer, row) = find_payee(&app, &account, reference).await?;
    let operation = Operation {
        kind: OperationKind::Fund(customer),
        currency: row.currency,
        amount: amount(body.amount_minor)?,
        reference,
    };
    post_operation(&app, &by, operation, body.memo, body.slip).await?;
    show_account(&app, customer, row).await
}

async fn preview_deposit(Call { app, at, .. }: Call, body: Fund) -> Result<Vec<Effect>, Problem> {
    let (customer, row) = find(&app, &at).await?;
    Ok(vec![EffectKind::Pay.of(CASH, customer, row.currency, body.amount_minor)])
}

async fn preview(call: Call, body: OperationRequest) -> Result<Vec<Effect>, Problem> {
    use EffectKind::{Cancel, Pay};
    let Operation { kind, currency, amount, reference } = draft(&call, &body).await?;
    if let OperationKind::WriteOff(debtor) | OperationKind::Recover(debtor) = kind {
        let debt =
            call.app.bank.ask(move |bank| bank.debt(Cause::Guarantee(debtor, currency)).copied());
        let owed = debt.await?.map(|it| it.owed).unwrap_or_default();
        if amount > owed && lookup::find_posted(&call.app, reference).await?.is_none() {
            return Err(Problem::conflict(format!(
                "this account owes {} for guarantees: decide its unpaid sales with `debts`",
                show(owed.minor(), currency)
            )));
        }
    }
    let effect = |kind: EffectKind, from: &dyn Display, to: &dyn Display| {
        kind.of(from, to, currency, amount.minor())
    };
    Ok(match kind {
        OperationKind::Withdraw(from) => vec![effect(Pay, &from, &CASH)],
        OperationKind::Transfer { from, to } => vec![effect(Pay, &from, &to)],
        OperationKind::Recover(from) => vec![effect(Pay, &from, &BANK)],
        OperationKind::WriteOff(debtor) => {
            vec![effect(Pay, &POOL, &BANK), effect(Cancel, &debtor, &BANK)]
        }
        OperationKind::PayOut { to, .. } => vec![effect(Pay, &BANK, &to)],
        OperationKind::Provision => vec![effect(Pay, &BANK, &POOL)],
        OperationKind::TakeBack => vec![effect(Pay, &POOL, &BANK)],
        _ => Vec::new(),
    })
}

async fn operate(call: Call, body: OperationRequest) -> Result<OperationResponse, Problem> {
    let operation @ Operation { currency, amount, .. } = draft(&call, &body).await?;
    let _guard = Box::pin(settlements::admit_manual(&call.app, &operation)).await?;
    post_operation(&call.app, &call.by, operation, body.memo, body.slip).await?;
    Ok(OperationResponse { currency: currency.code(), amount_minor: amount.minor() })
}

async fn draft(call: &Call, body: &OperationRequest) -> Result<Operation, Problem> {
    let (app, reference) = (&*call.app, call.reference_or(body.reference.clone())?.0);
    let owner = match &body.account {
        Some(account) => Some(find(app, account).await?),
        None => None,
    };
    if body.to.is_some() && !matches!(body.kind, Kind::Transfer) {
        return Err(Problem::input("`to` is only valid for a transfer: omit it"));
    }
    let paid = match &body.to {
        Some(account) => Some(find_payee(app, account, reference).await?),
        None => None,
    };
    let customer = || {
        let owner = owner.as_ref().map(|(customer, _)| *customer);
        owner.ok_or_else(|| Problem::input("this operation needs an account"))
    };
    let bank = || {
        let bank = body.bank.map(BankNumber);
        bank.ok_or_else(|| Problem::input("settling a window needs a bank"))
    };
    let kind = match body.kind {
        Kind::Withdraw => OperationKind::Withdraw(customer()?),
        Kind::WriteOff => OperationKind::WriteOff(customer()?),
        Kind::Recover => OperationKind::Recover(customer()?),
        Kind::Provision => OperationKind::Provision,
        Kind::SettleWindow => OperationKind::SettleWindow(bank()?),
        Kind::ReceiveWindow => OperationKind::ReceiveWindow(bank()?),
        Kind::PayOut => {
            let (Some(author), Some(serial)) = (&body.author, body.grant) else {
                return Err(Problem::input("paying out needs the author and the grant"));
            };
            let author = parse_author(app, author)?.key;
            OperationKind::PayOut { author, serial: Serial(serial), to: customer()? }
        }
        Kind::TakeBack => OperationKind::TakeBack,
        Kind::Transfer => {
            let from = customer()?;
            let Some((to, row)) = &paid else {
                return Err(Problem::input("a transfer needs a destination account: set `to`"));
            };
            if owner.as_ref().is_some_and(|(_, from)| from.currency != row.currency) {
                return Err(Problem::input(
                    "both accounts of a transfer must have the same currency",
                ));
            }
            OperationKind::Transfer { from, to: *to }
        }
    };
    let currency = match (&owner, &body.currency) {
        (Some((_, row)), _) => row.currency,
        (None, Some(currency)) => parse_currency(currency).map_err(Problem::input)?,
        (None, None) => return Err(Problem::input("this operation needs a currency")),
    };
    Ok(Operation { kind, currency, amount: amount(body.amount_minor)?, reference })
}

/// Posts a money movement entered by staff. A deposit or withdrawal is also recorded in the
/// teller's till, except on a retry of one that is already posted.
async fn post_operation(
    app: &Service,
    by: &Principal,
    operation: Operation,
    memo: Option<String>,
    slip: Option<String>,
) -> Result<(), Problem> {
    let (memo, slip) =
        (cash_slips::parse_memo(memo)?, slip.as_deref().map(cash_slips::parse_slip).transpose()?);
    let checked = Instruction::operation(operation.clone(), memo, slip).check(app).await?;
    let is_cash = matches!(operation.kind, OperationKind::Fund(_) | OperationKind::Withdraw(_));
    if is_cash
        && !by.login().is_empty()
        && lookup::find_posted(app, operation.reference).await?.is_none()
    {
        tills::assign_to_till(app, by, &operation).await?;
    }
    let Err(error) = checked.post(app).await? else { return Ok(()) };
    let problem = Problem::from(error).in_currency(operation.currency);
    Err(reserves::explain_to_staff(app, operation.currency, problem).await)
}

/// Looks up the account to credit. A closed account is accepted only if the operation with
/// reference `number` was already posted, so that retries succeed.
async fn find_payee(
    app: &Service,
    account: &str,
    number: [u8; 16],
) -> Result<(CustomerId, AccountRow), Problem> {
    match find_open(app, account).await {
        Err(_) if lookup::find_posted(app, number).await?.is_some() => find(app, account).await,
        found => found,
    }
}
