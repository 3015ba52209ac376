//! Upgrades old books when they open, before the gateway serves anybody. The core raises the
//! journal's format; the steps here need the customer database too. Each is idempotent, so a
//! gateway that is killed carries on at its next start. They are permanent, because an old backup
//! can be restored at any time.

mod holds;
mod plain_secrets;
mod recovery_records;

use crate::dto::upgrade::Upgrade;
use hundi_gateway_external::external;
use hundi_gateway_payments::accounts::receipts;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::event::FORMAT;
use hundi_journal::input::Input;

/// Why books cannot be upgraded yet.
pub const OUTDATED_GATEWAYS: &str = "these books need a new journal format, but a gateway of an \
    older release is connected to their database: stop all older gateways first";

/// Marks a customer database whose state has been copied into the journal. The key is the number
/// of the journal event that ended format 1.
const CONVERTED: Collection<u16> = Collection::of("converted");

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/upgrade", "Show the journal format", |call: Call| async move {
            state(&call.app).await
        })
        .scopes(&[Read]),
        act(Admin, "/v1/upgrade", "Check that the books are upgraded", upgrade)
            .scopes(MANAGE_FUNDS),
    ]
}

/// Returns whether `bank`'s next decision would raise its format under a running older gateway.
///
/// # Errors
/// See [`StoreError`].
pub fn is_blocked(bank: &Bank, journal: &dyn JournalStore) -> Result<bool, StoreError> {
    Ok(bank.format() < FORMAT && journal.outdated_gateways()? > 0)
}

/// Like [`is_blocked`], for a halted bank that is about to resume.
pub(crate) async fn require_unblocked(app: &Service) -> Result<(), Problem> {
    if state(app).await?.is_pending && app.with_journal(|it| it.outdated_gateways()).await? > 0 {
        return Err(Problem::conflict(OUTDATED_GATEWAYS).with_code(ErrorCode::OutdatedGateways));
    }
    Ok(())
}

/// Upgrades the books. A halted bank is left alone until it resumes, because it may have been
/// rolled back.
pub async fn run(app: &Service) -> Result<(), Problem> {
    let (format, is_halted) = app.bank.ask(|bank| (bank.format(), bank.fault().is_some())).await?;
    if is_halted {
        return Ok(());
    }
    if format < FORMAT {
        app.bank.handle(vec![Input::Upgrade]).await?;
    }
    holds::adopt_funded(app).await?;
    adopt_debts(app).await?;
    plain_secrets::seal(app).await?;
    let key = converted_key(app).await?;
    if app.with_db(move |db| CONVERTED.get(db, &key)).await?.is_none() {
        holds::adopt_bills(app).await?;
        recovery_records::import(app).await?;
        app.with_db(move |db| CONVERTED.add(db, &key, None, FORMAT)).await?;
    }
    Ok(())
}

/// Hands the journal the cash and external debts that earlier releases collected by themselves.
async fn adopt_debts(app: &Service) -> Result<(), Problem> {
    let all = [receipts::unstated_debts(app).await?, external::unstated_debts(app).await?];
    for input in all.concat() {
        match app.bank.handle(vec![input]).await {
            // Another gateway has adopted the debt, and the journal has collected some of it.
            Ok(_) | Err(AskBankError::Refused(HandleError::Operate(_))) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

async fn converted_key(app: &Service) -> Result<[u8; 8], Problem> {
    Ok(app.bank.ask(|bank| bank.format_since().unwrap_or(0).to_be_bytes()).await?)
}

async fn state(app: &Service) -> Result<Upgrade, Problem> {
    let (format, key) = (app.bank.ask(|bank| bank.format()).await?, converted_key(app).await?);
    let is_converted = app.with_db(move |db| CONVERTED.get(db, &key)).await?.is_some();
    Ok(Upgrade { format, supported: FORMAT, is_pending: format < FORMAT || !is_converted })
}

/// Finds nothing to do, unless the migration failed when the bank resumed.
async fn upgrade(Call { app, .. }: Call) -> Result<Upgrade, Problem> {
    run(&app).await?;
    let state = state(&app).await?;
    if state.is_pending { Err(HandleError::Stopped.into()) } else { Ok(state) }
}
