//! Halt diagnosis and resumption. The bank stops signing records when its journal may be stale, for
//! example after a restore from backup. This module reports the cause and lets an operator resume.

use crate::migrate;
use hundi_api::Done;
use hundi_gateway_runtime::recovery::stale_journal::{self, known_until};
use hundi_gateway_runtime::recovery::tasks;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::command::{Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_storage::db::if_migrated;
use hundi_gateway_storage::db::recoveries::{self, Recovery};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_gateway_types::dto::status::{self, Resume};
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use hundi_ledger::record::item::Item;
use hundi_node_runtime::api::openapi::describe_operation;
use std::sync::OnceLock;

/// The encoded certificates that this gateway started with. A halted bank installs them only when it
/// resumes.
#[derive(Debug, Default)]
pub struct StartupCertificates(pub OnceLock<Vec<Vec<u8>>>);

/// Installs those of the [`StartupCertificates`] that the journal lacks.
pub async fn install_certificates(app: &Service) {
    for record in app.domain::<StartupCertificates>().0.get().into_iter().flatten().cloned() {
        if let Err(error) = app.bank.handle(vec![Input::InstallCertificate { record }]).await {
            tracing::error!(?error, "cannot install a certificate: restart the gateway");
        }
    }
}

pub fn commands() -> Vec<Command> {
    vec![
        change(Admin, "/v1/resume", "Resume signing after investigating a fault", resume)
            .optional_body(describe_operation::<OptionalBody<Resume>, Body<Done>>)
            .requires_approval(),
    ]
}

/// Returns the time up to which a journal restored from backup is complete, or `None` if it is up
/// to date.
pub(crate) async fn journal_complete_until(app: &Service) -> Result<Option<u64>, Problem> {
    let (fault, events) = app.bank.ask(|bank| (bank.fault().cloned(), bank.events())).await?;
    match fault {
        Some(fault) => app.with_journal(move |journal| known_until(journal, &fault, events)).await,
        None => Ok(None),
    }
}

/// Returns any evidence that the journal lacks recent activity, with recovery instructions for the
/// operator.
pub(crate) async fn stale_journal_status(
    app: &Service,
) -> Result<Option<status::StaleJournal>, Problem> {
    let fault = app.bank.ask(|bank| bank.fault().cloned()).await?;
    let stale = app.with_db(stale_marker::load_active).await?;
    let Some(number) = stale_journal::confirmation_code(fault.as_ref(), stale.as_ref()) else {
        return Ok(None);
    };
    let records = fault.map_or(0, |fault| fault.records.len());
    let signed = (records > 0)
        .then(|| format!("the journal lacks records that this bank signed ({records})"));
    let missing = signed.into_iter().chain(stale.as_ref().map(StaleJournal::to_string));
    let missing = missing.collect::<Vec<_>>().join(", and ");
    let is_only_doubt = records == 0 && stale.as_ref().is_some_and(StaleJournal::is_unconfirmed);
    let StaleJournal { files, operations, moved, .. } = stale.unwrap_or_default();
    let files: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    let given: String = files.iter().map(|file| format!(" --operations {file}")).collect();
    let advice = match is_only_doubt {
        true => "To accept the loss".to_owned(),
        false => format!(
            "Stop the gateway, and run `hundi-gateway rebuild{given}`. Only if the missing data cannot be recovered"
        ),
    };
    let detail = format!("{missing}. {advice}, run `hundi-gateway resume --lost {number}`");
    Ok(Some(status::StaleJournal { number, detail, operations, moved, files }))
}

/// If the bank has halted, returns a message with the cause and the next step.
pub async fn halt_reason(app: &Service) -> Result<Option<String>, Problem> {
    let is_stopped = app.bank.ask(|bank| bank.fault().is_some()).await?;
    let stale = stale_journal_status(app).await?.map(|stale| stale.detail);
    let copied = || {
        "signing is halted: the journal was restored or copied. Run `rebuild` to bring it up to date, or `resume` to confirm that it is \
         current"
            .to_owned()
    };
    Ok(stale.or_else(|| is_stopped.then(copied)))
}

/// Lists what staff must do after a halted bank has accepted a loss.
fn tasks_after_loss(bank: &Bank) -> Vec<tasks::Task> {
    let network = bank.network().id();
    let mut records = bank.fault().into_iter().flat_map(|it| it.records.values());
    let lacks_grant = records.any(|it| matches!(Item::decode(&network, it), Ok(Item::Grant(_))));
    let grants = lacks_grant.then(tasks::unfunded_grants);
    tasks::clearing_files(bank).into_iter().chain(grants).collect()
}

pub(crate) async fn resume(
    Call { app, .. }: Call,
    Resume { lost }: Resume,
) -> Result<Done, Problem> {
    let stale = stale_journal_status(&app).await?;
    if let Some(stale) = stale.as_ref().filter(|stale| lost != Some(stale.number)) {
        let wrong = lost.map(|number| format!("{number} is the wrong confirmation number: "));
        let detail = wrong.unwrap_or_default() + &stale.detail;
        return Err(Problem::conflict(detail).with_code(ErrorCode::NewerBooks));
    }
    migrate::require_unblocked(&app).await?;
    // Record a data loss only if there is evidence that the journal is stale.
    if stale.is_some() {
        let (went_on, events) = (app.clock.now(), app.bank.ask(|bank| bank.events()).await?);
        let since = journal_complete_until(&app).await?.unwrap_or(went_on);
        // Record the period whose data was lost. `first..=last` is the range of recovered journal
        // events; it is empty here, so the record is harmless if resuming fails below.
        let recovery = Recovery { first: events + 1, last: events, since, resumed_at: went_on };
        app.with_db(move |db| if_migrated(recoveries::save(db, &recovery))).await?;
        let left = app.bank.ask(tasks_after_loss).await?;
        app.with_db(move |db| if_migrated(tasks::save(db, &left))).await?;
        app.with_db(stale_marker::accept_loss).await?;
    }
    app.bank.handle(vec![Input::Resume]).await?;
    install_certificates(&app).await;
    migrate::run(&app).await?;
    Ok(Done {})
}
