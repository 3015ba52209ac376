//! Follow-up tasks after disaster recovery (`rebuild`): lists them, and completes those that need
//! no manual action.

use crate::dto::restores::{RestoreTask, RestoreTasks};
use hundi_api::Done;
use hundi_gateway_runtime::recovery::tasks::{TASKS, Task, Trigger};
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, NoParams, act, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::debt::Debt;
use hundi_ledger::id::{PublicKey, Serial};
use hundi_service::money::show;
use std::time::Duration;

const LISTED_MAX: usize = 1_000;
/// Minimum pause between attempts to complete the remaining disaster recovery tasks.
const PAUSE: Duration = Duration::from_secs(2);
/// The job pauses for this multiple of its last run's duration, if that exceeds the minimum.
const PAUSE_FACTOR: u32 = 20;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/restore-tasks", "List what remains to do after a rebuild", list)
            .scopes(&[Read]),
        act(Admin, "/v1/restore-tasks/{task}/close", "Close a task from a rebuild", close)
            .scopes(MANAGE_FUNDS),
    ]
}

async fn list(
    Call { app, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<RestoreTasks>, Problem> {
    let mut stored = app.with_db(|db| TASKS.all(db)).await?;
    stored.sort_by_key(|task| task.trigger.is_some());
    let payer = |task: &Task| match task.trigger {
        Some(Trigger::Payments { author, .. }) => Some(PublicKey(author)),
        _ => None,
    };
    let payers = Vec::from_iter(stored.iter().map(payer));
    let found = app.bank.ask(move |bank| {
        let owner = |key: Option<PublicKey>| Some(bank.authors().get(&key?)?.customer);
        (
            Vec::from_iter(payers.into_iter().map(owner)),
            Vec::from_iter(bank.rebuild_debts().copied()),
        )
    });
    let (owners, debts) = found.await?;
    let total = (stored.len() + debts.len()) as u64;
    let stored = stored.into_iter().zip(owners).map(|(task, owner)| RestoreTask {
        id: Some(PaymentId(task.id()).to_string()),
        kind: match task.trigger {
            None => "manual",
            Some(Trigger::Operation(_)) => "operation",
            Some(Trigger::Payments { .. }) => "payments",
        }
        .to_owned(),
        status: task.trigger.map_or("needs_action", |_| "waiting").to_owned(),
        detail: task.detail,
        account: owner.map(|it| it.to_string()),
    });
    let debts = debts.into_iter().map(|Debt { debtor: account, currency, owed, .. }| RestoreTask {
        id: None,
        kind: "debt".to_owned(),
        status: "waiting".to_owned(),
        detail: format!(
            "The account has spent {} more than was recovered. Its next credits repay that: enter \
             any lost deposit again",
            show(owed.minor(), currency)
        ),
        account: Some(account.to_string()),
    });
    let mut tasks: Vec<RestoreTask> = stored.chain(debts).collect();
    let key = |it: &RestoreTask| it.id.clone().or_else(|| it.account.clone()).unwrap_or_default();
    let next = page.at_most(LISTED_MAX)?.cut(&mut tasks, key)?;
    Ok(paged(RestoreTasks { tasks, total }, next))
}

async fn close(Call { app, at, .. }: Call) -> Result<Done, Problem> {
    let PaymentId(id) = parse(&at, "task ID")?;
    app.with_db(move |db| TASKS.forget(db, &id)).await.map(|()| Done {})
}

/// Completes the remaining disaster recovery tasks.
pub fn job() -> Job {
    Job::new("restore_tasks", PAUSE, |app| Box::pin(complete_due(app)))
        .resting(PAUSE_FACTOR, PAUSE..=Duration::MAX)
        .long()
}

async fn complete_due(app: &Service) -> Result<(), Problem> {
    for task in app.with_db(|db| TASKS.all(db)).await? {
        if complete(app, &task).await? {
            app.with_db(move |db| TASKS.forget(db, &task.id())).await?;
        }
    }
    Ok(())
}

/// Tries to complete one task left by disaster recovery. Returns whether it is done.
async fn complete(app: &Service, task: &Task) -> Result<bool, Problem> {
    Ok(match &task.trigger {
        None => false,
        Some(Trigger::Operation(operation)) => {
            let operation = operation.operation(app.number).map_err(Problem::internal)?;
            app.bank.handle(vec![Instruction::deferred(operation).input]).await.is_ok()
        }
        Some(Trigger::Payments { author, grant }) => {
            let (author, serial) = (PublicKey(*author), Serial(*grant));
            let is_back = app.bank.ask(move |bank| {
                let grant = bank.authors().get(&author).and_then(|it| it.grants.get(&serial));
                grant.is_none_or(|it| it.missing.is_zero())
            });
            is_back.await?
        }
    })
}
