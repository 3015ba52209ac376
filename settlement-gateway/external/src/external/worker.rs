//! Background worker for external payments: queues providers' webhooks, and polls providers for the
//! status of queued payments.

use super::{codes, driver, machine, rails, reconciliation};
use crate::external::rails::ExternalState;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, Next};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_storage::db::external::queue::{self, Task, Webhook};
use hundi_gateway_storage::db::external::{DETAILS, Details, State};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_journal::hold::Actor;
use hundi_rails::{Report, WebhookError};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Maximum length of a provider's payment reference, which must fit in a journal record.
pub(super) const REFERENCE_BYTES_MAX: usize = 128;
const TASKS_MAX: usize = 32;
/// Number of times to poll a provider after its webhook, because its status API can lag behind.
const WEBHOOK_TRIES: u32 = 6;
/// Maximum polls of an unresponsive provider after a webhook, which take about two days. A finished
/// payment is then left to daily reconciliation.
const TRIES_MAX: u32 = 100;

/// Verifies a provider's webhook and queues a status query to confirm it. Returns the response body
/// that acknowledges it.
pub async fn receive_webhook(
    app: &Service,
    name: &str,
    header: &(dyn Fn(&str) -> Option<String> + Sync),
    body: &[u8],
) -> Result<&'static str, Problem> {
    let adapter = &rails::find(app, name).ok_or_else(rails::missing)?.adapter;
    let reference = adapter.verify_webhook(header, body).map_err(|why| match why {
        WebhookError::Unauthenticated => {
            Problem::unauthorised(why).with_code(ErrorCode::BadSignature)
        }
        WebhookError::Malformed => Problem::input(why),
    })?;
    if let Some(reference) = reference.filter(|it| it.len() <= REFERENCE_BYTES_MAX) {
        let unknown = || derive_id("hundi 2026 unknown payment", &format!("{name} {reference}"));
        let payment = find(app, name, &reference).await?.map_or_else(unknown, |it| it.id);
        let webhook = Some(Webhook { rail: name.to_owned(), reference });
        let task = Task { payment, due_at: app.clock.now(), tries: 0, webhook };
        app.with_db(move |db| task.replace_others(db)).await?;
        app.domain::<ExternalState>().queued.notify_one();
    }
    Ok(adapter.webhook_reply())
}

/// Finds an external payment by the reference that its provider uses.
pub(super) async fn find(
    app: &Service,
    rail: &str,
    reference: &str,
) -> Result<Option<State>, Problem> {
    if let Some(id) = hundi_rails::payment_id(reference).map(ExternalPaymentId)
        && let Some(state) = driver::load(app, id).await?
        && state.routes.iter().any(|it| it.reference == reference)
    {
        return Ok(Some(state));
    }
    Ok(collections(app, reference).await?.0.into_iter().find(|it| it.route().rail == rail))
}

/// Lists the incoming merchant payments with this provider reference, at most one per provider, and
/// returns the ID for the next one. IDs omit the provider's name, so that renaming a provider
/// cannot credit a payment twice.
async fn collections(
    app: &Service,
    reference: &str,
) -> Result<(Vec<State>, ExternalPaymentId), Problem> {
    let mut all = Vec::new();
    loop {
        let id = derive_id("hundi 2026 collection", &format!("{} {reference}", all.len()));
        match driver::load(app, id).await? {
            Some(state) => all.push(state),
            None => return Ok((all, id)),
        }
    }
}

fn derive_id(context: &str, key: &str) -> ExternalPaymentId {
    let hash = blake3::derive_key(context, key.as_bytes());
    ExternalPaymentId(std::array::from_fn(|at| hash[at]))
}

/// If the provider reports a successful payment to the QR code of one of this bank's merchants,
/// records it and credits the merchant.
pub(super) async fn collect(app: &Service, name: &str, report: &Report) -> Result<(), Problem> {
    let Report {
        reference,
        status: hundi_rails::Status::Succeeded,
        amount: Some(amount),
        payee: Some(payee),
        ..
    } = report
    else {
        return Ok(());
    };
    let rail = rails::find(app, name).ok_or_else(rails::missing)?;
    let Some(account) = codes::account_of(app, rail, payee).await? else { return Ok(()) };
    let row = app.with_db(move |db| db.account(&account)).await?;
    let is_valid = (1..=hundi_ledger::money::Amount::MAX.minor()).contains(&amount.minor)
        && reference.len() <= REFERENCE_BYTES_MAX;
    if !is_valid || row.is_none_or(|it| it.currency.code() != amount.currency) {
        return Ok(());
    }
    let ((earlier, id), now_micros) = (collections(app, reference).await?, app.clock.micros());
    // Skip a payment that is already credited. It can be reported again under another rail name, if
    // the rail was renamed or shares a provider account.
    let is_same = |it: &State| it.terms.account == account.0 && it.rail_amount() == *amount;
    if earlier.iter().any(|it| it.route().rail == name || is_same(it)) {
        return Ok(());
    }
    let state =
        State::collection(id, account, amount, (name.to_owned(), reference.clone()), now_micros);
    let details = Details { to_name: rail.title.clone(), ..Details::default() };
    let insert = DETAILS.adding(&state.details_key(), Some(account.0), &details)?;
    app.with_db(move |db| db.change(&[insert])).await?;
    if driver::commit(app, &state, Actor::Bank).await? {
        driver::requery(app, state).await?;
    }
    Ok(())
}

/// Queries the provider for one payment's status. Returns whether the task is done.
async fn process(app: &Service, task: &Task) -> Result<bool, Problem> {
    if let Some(Webhook { rail, reference }) = &task.webhook {
        return confirm_webhook(app, rail, reference, task.tries).await;
    }
    if let Some(state) = driver::load(app, task.payment).await?.filter(|it| it.status.is_open()) {
        driver::requery(app, state).await?;
    }
    match driver::load(app, task.payment).await? {
        Some(state) if state.status.is_open() => Ok(false),
        Some(state) => reconciliation::recheck_cases(app, &state).await.map(|()| true),
        None => Ok(true),
    }
}

/// Queries the provider about the payment that its webhook names by `key`. Returns whether the task
/// is done.
async fn confirm_webhook(
    app: &Service,
    rail: &str,
    key: &str,
    tries: u32,
) -> Result<bool, Problem> {
    let (mut reference, mut before) = (key.to_owned(), find(app, rail, key).await?);
    if before.is_none() {
        // A chargeback's webhook may name its payment only by the provider's own ID.
        let key = key.to_owned();
        match rails::look_up(app, rail, move |it| it.resolve_reference(&key)).await {
            Ok(Some(resolved)) => reference = resolved,
            Ok(None) => return Ok(tries >= WEBHOOK_TRIES),
            Err(_) => return Ok(tries >= TRIES_MAX),
        }
        before = find(app, rail, &reference).await?;
    }
    let had_ended = before.as_ref().is_some_and(|it| !machine::awaits_rail(it));
    let is_answered = match before {
        Some(state) if !had_ended && state.route().rail == rail => {
            let is_answered = driver::requery(app, state.clone()).await?;
            reconciliation::recheck_cases(app, &state).await?;
            is_answered
        }
        // The webhook is about a new incoming merchant payment, or may contradict a finished payment
        // or attempt. Reconciliation handles both.
        _ => reconciliation::recheck(app, rail, &reference).await?,
    };
    Ok(match find(app, rail, &reference).await? {
        Some(state) if state.status.is_open() => false,
        // The payment's outcome explains the webhook. After that, no change may mean a lagging API.
        Some(state) if is_answered && !had_ended && !machine::awaits_rail(&state) => true,
        _ => tries >= if is_answered { WEBHOOK_TRIES } else { TRIES_MAX },
    })
}

async fn run_task(app: Arc<Service>, task: Task) -> Result<(), Problem> {
    if process(&app, &task).await? {
        app.with_db(move |db| db.change(&[task.delete_stmt()])).await?;
    }
    Ok(())
}

/// Starts the tasks that are due. Each is rescheduled first, so a crash only delays it.
async fn start_due(
    app: &Arc<Service>,
    tasks: &mut JoinSet<Result<(), Problem>>,
    running: &mut HashMap<tokio::task::Id, ExternalPaymentId>,
) -> Result<(), Problem> {
    if writable_time(app).await?.is_none() {
        return Ok(());
    }
    let busy = Vec::from_iter(running.values().copied());
    let claimed = app.with_db_at(move |db, now| {
        let due =
            queue::due(db, now, TASKS_MAX)?.into_iter().filter(|it| !busy.contains(&it.payment));
        let due = due.take(TASKS_MAX - busy.len());
        due.filter_map(|it| it.claim(db, now).transpose()).collect::<Result<Vec<_>, _>>()
    });
    for task in claimed.await? {
        let payment = task.payment;
        running.insert(tasks.spawn(run_task(Arc::clone(app), task)).id(), payment);
    }
    Ok(())
}

/// The status queries in progress.
#[derive(Default)]
struct Queries {
    tasks: JoinSet<Result<(), Problem>>,
    running: HashMap<tokio::task::Id, ExternalPaymentId>,
}

/// Processes the queue of provider status queries.
pub(super) fn job() -> Job {
    let start = |_: &_| Queries::default();
    Job::with_state("external_payments", Duration::ZERO, start, |app, it| Box::pin(poll(app, it)))
        .only_if(|app| app.rails.is_configured())
}

/// Starts the queries that are due, and waits until more may be.
async fn poll(app: &Arc<Service>, queries: &mut Queries) -> Result<Next, Problem> {
    let Queries { tasks, running } = queries;
    start_due(app, tasks, running).await?;
    let queued = timeout(CLOCK_POLL, app.domain::<ExternalState>().queued.notified());
    tokio::select! {
        _ = queued => {}
        Some(done) = tasks.join_next_with_id() => {
            running.remove(&done.as_ref().map_or_else(|it| it.id(), |(id, _)| *id));
            if let Ok((_, Err(problem))) = done {
                tracing::warn!(?problem, "failed to confirm an external payment; will retry");
            }
        }
    }
    Ok(Next::Again)
}
