//! Account maintenance by staff: renaming customers, labelling devices and closing accounts.

use hundi_api::Done;
use hundi_gateway_commerce::vouchers::token_terms;
use hundi_gateway_payments::accounts::manage::{find, show_account};
use hundi_gateway_payments::mandates::staff::check_no_minors;
use hundi_gateway_payments::offline::cards;
use hundi_gateway_payments::risk::auto_limits;
use hundi_gateway_service::command::{Call, Command, act, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, parse_author, validate};
use hundi_gateway_storage::db::notes;
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::accounts::{Account, Label, Rename};
use hundi_gateway_types::dto::integrations::ApiScope::Manage;
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_service::money::{parse_currency, show};
use serde::de::IgnoredAny;

pub fn commands() -> Vec<Command> {
    vec![
        // Needs a reviewer, because payers identify the payee by this name.
        change(Reviewer, "/v1/accounts/{id}/name", "Rename a customer", rename).scopes(&[Manage]),
        act(Reviewer, "/v1/accounts/{id}/close", "Close an empty account", close)
            .scopes(&[Manage])
            .with_preview(|Call { app, at, .. }, _: IgnoredAny| async move {
                Box::pin(find_closable(&app, &at)).await.map(|_| Vec::new())
            }),
        change(Support, "/v1/devices/{author}/label", "Label a device", label).scopes(&[Manage]),
    ]
}

async fn rename(Call { app, at: account, .. }: Call, body: Rename) -> Result<Account, Problem> {
    let (customer, row) = find(&app, &account).await?;
    let name = validate::name(&body.name)?;
    let (before, row) = (row.name, AccountRow { name, ..row });
    let named = row.clone();
    let renamed = app.with_db(move |db| {
        notes::save_original_name(db, &customer, &before)?;
        db.name(&[(customer, named)])
    });
    renamed.await?;
    app.state.invalidate_caches();
    cards::announce_change(&app, customer).await;
    show_account(&app, customer, row).await
}

/// Closes an account permanently.
async fn close(Call { app, at: account, .. }: Call) -> Result<Account, Problem> {
    let (customer, row) = Box::pin(find_closable(&app, &account)).await?;
    holds::cancel_bills_for(&app, customer).await?;
    recovery_records::record(&app, Fact::Closed { account: customer, at: app.clock.now() }).await?;
    show_account(&app, customer, row).await
}

/// Fails if the account has a balance, reserved or pending funds, debts or offline limits.
async fn find_closable(app: &Service, account: &str) -> Result<(CustomerId, AccountRow), Problem> {
    let (customer, row) = find(app, account).await?;
    if is_house(&customer) {
        let detail = "this is the bank's own account for fees or exchange: it stays open";
        return Err(Problem::conflict(detail).with_code(ErrorCode::HouseAccount));
    }
    // A debt that is held, or set aside in full, counts too.
    let unpaid =
        app.bank.ask(move |bank| bank.debts_of(customer).map(|it| it.unpaid().minor()).sum());
    let unpaid: u64 = unpaid.await?;
    projection::catch_up(app).await?;
    let view = show_account(app, customer, row.clone()).await?;
    let currency = parse_currency(&view.currency).map_err(Problem::conflict)?;
    let [in_sheets, in_holds] = holds::escrowed_amounts(app, customer).await?;
    for (sum, advice) in [
        (
            holds::incoming_for_orders(app, customer).await?,
            "is held for this account's orders: capture or cancel them first",
        ),
        (
            token_terms::owed(app, customer).await?,
            "was paid with this account's tokens: wait up to 30 days for the shops to redeem them",
        ),
        (
            in_sheets,
            "is reserved for this account's vouchers or tokens: stop their sheets, or wait until a week after they expire",
        ),
        (in_holds, "is held for this account's payments or bills and may return: wait for them"),
        (view.balance_minor, "is still in the account: pay it out first"),
        (
            view.reserved_minor,
            "is reserved for this account's devices: set their limits to 0 and wait for its release",
        ),
        (
            view.advance_minor,
            "is lent to this account as an advance: set its limits to 0, and wait until it is repaid or can be written off",
        ),
        (view.pending_minor, "is pending for this account: wait for it to arrive"),
        (
            view.owes_minor.max(unpaid),
            "is owed by this account: wait until it is paid, or write the debt off",
        ),
    ] {
        if sum > 0 {
            return Err(Problem::conflict(format!("{} {advice}", show(sum, currency))));
        }
    }
    let devices = view.devices.iter().map(|device| parse_author(app, device).map(|it| it.key));
    let limits = auto_limits::load_limits(app, Some(devices.collect::<Result<_, _>>()?)).await?;
    if limits.iter().any(|(_, standing)| !standing.in_force().is_zero()) {
        return Err(Problem::conflict("this account's devices have limits: set them to 0 first"));
    }
    check_no_minors(app, customer).await?;
    Ok((customer, row))
}

/// Maximum length of a device label, in characters.
const LABEL_CHARS_MAX: usize = 128;

/// Validates a device label. An empty label removes the current one.
pub(crate) fn parse_label(text: &str) -> Result<String, Problem> {
    match text.trim() {
        "" => Ok(String::new()),
        label => validate::line(label, "label", LABEL_CHARS_MAX),
    }
}

async fn label(Call { app, at: author, .. }: Call, body: Label) -> Result<Done, Problem> {
    let author = parse_author(&app, &author)?.key;
    let label = parse_label(&body.label)?;
    app.with_db(move |db| notes::set_label(db, &author, &label)).await?;
    Ok(Done {})
}
