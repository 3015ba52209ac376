//! Journal format upgrade: activates the newest format, and copies escrow holds and other state that must
//! survive a restore from the customer database into the journal. Every step is idempotent.

use crate::dto::upgrade::Upgrade;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_service::safety::recovery_records;
use hundi_gateway_storage::db;
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::bank::HandleError;
use hundi_journal::event::FORMAT;
use hundi_journal::input::Input;
use std::collections::BTreeSet;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/upgrade", "Show the journal format", |call: Call| async move {
            state(&call.app).await
        })
        .scopes(&[Read]),
        act(Admin, "/v1/upgrade", "Upgrade the journal format irreversibly", upgrade)
            .scopes(MANAGE_FUNDS)
            .requires_approval(),
    ]
}

/// Records that the customer database's state has been migrated into the journal. The key is the
/// number of the journal event that ended format 1.
const CONVERTED: Collection<u16> = Collection::of("converted");

async fn is_converted(app: &Service) -> Result<bool, Problem> {
    let since = app.bank.ask(|bank| bank.format_since().unwrap_or(0)).await?;
    Ok(app.with_db(move |db| CONVERTED.get(db, &since.to_be_bytes())).await?.is_some())
}

async fn state(app: &Service) -> Result<Upgrade, Problem> {
    let format = app.bank.ask(|bank| bank.format()).await?;
    let is_pending = format < FORMAT || !is_converted(app).await?;
    Ok(Upgrade { format, supported: FORMAT, is_pending })
}

async fn upgrade(Call { app, .. }: Call) -> Result<Upgrade, Problem> {
    activate(&app).await?;
    state(&app).await
}

/// Upgrades the journal format, which locks out older gateways, only if no other gateway can share
/// the journal or it has no customers yet. Also completes an interrupted migration. Runs at startup
/// and when a halted bank resumes.
pub async fn upgrade_if_safe(app: &Service) {
    let is_private = !app.journal.is_shared();
    let is_safe = app.bank.ask(move |bank| {
        bank.fault().is_none()
            && (is_private || bank.format() == FORMAT || bank.customers().is_empty())
    });
    if is_safe.await.unwrap_or(false)
        && let Err(problem) = activate(app).await
    {
        tracing::error!(detail = problem.to_dto().detail, "the journal was not upgraded");
    }
    if !is_private && state(app).await.is_ok_and(|it| it.format < FORMAT) {
        tracing::warn!(
            "some features wait for a journal upgrade: update all gateways, then run `hundi-gateway upgrade`"
        );
    }
}

async fn activate(app: &Service) -> Result<(), Problem> {
    if app.bank.ask(|bank| bank.fault().is_some()).await? {
        return Err(HandleError::Stopped.into());
    }
    let needs_conversion = !is_converted(app).await?;
    if state(app).await?.format < FORMAT {
        if app.with_journal(|journal| journal.outdated_gateways()).await? > 0 {
            let detail = "a gateway of an older release is connected to this database: stop or replace it, then upgrade again";
            return Err(Problem::conflict(detail).with_code(ErrorCode::OutdatedGateways));
        }
        app.with_journal(|journal| journal.require_format(FORMAT)).await?;
        app.bank.handle(vec![Input::RaiseFormat { version: FORMAT }]).await?;
        tracing::info!(
            format = FORMAT,
            "the new journal format is active: older releases cannot open this journal"
        );
    }
    let mut escrow_accounts = BTreeSet::from_iter(holds::unconverted(app).await?);
    if needs_conversion {
        escrow_accounts.extend(app.with_db(db::holds::open_legacy_bills).await?);
    }
    for escrow_account in escrow_accounts {
        // The result is unused: loading an old-format escrow hold migrates it into the journal.
        holds::find(app, escrow_account).await?;
    }
    let frozen = holds::frozen(app).await?.len();
    if frozen > 0 {
        tracing::error!(
            frozen,
            "holds are frozen, because their terms are lost: see docs/operating/rebuild.md"
        );
    }
    if holds::unconverted(app).await?.len() > frozen {
        return Err(Problem::unavailable("some holds are not converted yet: upgrade again"));
    }
    if needs_conversion {
        recovery_records::import(app).await?;
        let since = app.bank.ask(|bank| bank.format_since().unwrap_or(0)).await?;
        app.with_db(move |db| CONVERTED.add(db, &since.to_be_bytes(), None, FORMAT)).await?;
    }
    Ok(())
}
