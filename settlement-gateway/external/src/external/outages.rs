//! Outages: stops new payments, on all gateways, while a provider fails or refuses their submission.
//! Status queries are no sign of health here, and are never stopped; see `rails` for those.
//!
//! A flow is down after one refusal that blames the bank's account, or five errors in a row. It is up
//! again when the provider takes a payment, or staff switch the rail on. Meanwhile it admits one trial
//! at a time, and none while the last payment to fail is open, so an outage holds no further money.

use super::machine::Observation;
use super::rails;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::external::{Details, PAYMENTS, State};
use hundi_gateway_storage::db::rails::{Component, DISABLED, Flow, OUTAGES, Outage};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::redact::redact;
use hundi_gateway_types::dto::external::Kind;
use hundi_rails::{CallError, Destination, Request, Status, Submitted};

/// Consecutive failed submissions that take a flow down.
const FAILURES_MAX: u32 = 5;
/// Minimum time between a failure and the next trial.
const PAUSE_SECONDS: u64 = 60;

pub(super) fn is_down(outage: &Outage) -> bool {
    outage.failures >= FAILURES_MAX
}

/// Whether an outage admits no payment now, not even a trial. Setting the clock back ends the pause.
fn is_closed(db: &dyn Database, outage: &Outage, now: u64) -> Result<bool, StoreError> {
    if !is_down(outage) {
        return Ok(false);
    }
    let last = outage.payment.map_or(Ok(None), |id| PAYMENTS.get(db, &id.0))?;
    Ok(now.abs_diff(outage.tried_at) < PAUSE_SECONDS || last.is_some_and(|it| it.status.is_open()))
}

/// A snapshot of what stops new payments: staff's switches and outages.
pub(super) struct Availability {
    disabled: Vec<Component>,
    closed: Vec<Flow>,
    pub(super) outages: Vec<Outage>,
}

impl Availability {
    pub(super) async fn load(app: &Service) -> Result<Self, Problem> {
        app.with_db_at(|db, now| {
            let (outages, mut closed) = (OUTAGES.all(db)?, Vec::new());
            for outage in &outages {
                if is_closed(db, outage, now)? {
                    closed.push(outage.flow.clone());
                }
            }
            Ok(Self { disabled: DISABLED.all(db)?, closed, outages })
        })
        .await
    }

    pub(super) fn is_off(&self, rail: &str) -> bool {
        self.disabled.contains(&Component::Rail(rail.to_owned()))
    }

    /// Whether a rail takes a new payment in this direction and currency.
    pub(super) fn allows(
        &self,
        app: &Service,
        rail: &str,
        is_inbound: bool,
        currency: &str,
    ) -> bool {
        !self.is_off(rail)
            && !rails::is_open(app, rail)
            && !self.closed.contains(&Flow::new(rail, is_inbound, currency))
    }
}

/// Describes an outage for staff.
pub(super) fn describe(Outage { flow, cause, .. }: &Outage) -> String {
    let direction = if flow.is_inbound { "deposits" } else { "payouts" };
    format!("{direction} in {}: {cause}", flow.currency)
}

fn flow_of(state: &State) -> Flow {
    Flow::new(&state.route().rail, state.terms.kind.is_inbound(), &state.terms.receive_currency)
}

/// Returns a payment's ID if it holds a customer's money while it is open.
fn holder(state: &State) -> Option<ExternalPaymentId> {
    (!state.terms.kind.is_inbound()).then_some(state.id)
}

fn blames_bank(app: &Service, rail: &str, message: &str) -> bool {
    rails::find(app, rail).is_some_and(|it| it.adapter.is_account_problem(message))
}

/// Removes personal data, including the name that the provider knows, from its words on a payment.
fn anonymous(state: &State, details: &Details, message: &str) -> String {
    match details.destinations.first() {
        Some(Destination::Checkout { name, .. }) => redact(message, name),
        _ if state.terms.kind == Kind::Airtime => redact(message, ""),
        _ => redact(message, &details.to_name),
    }
}

/// Submits a payment unless its flow is down, and records how that went. Returns the reply, and
/// whether it blames the bank's account.
pub(super) async fn submit(
    app: &Service,
    state: &State,
    details: &Details,
    request: Request,
) -> Result<(Result<Submitted, CallError>, bool), Problem> {
    let flow = flow_of(state);
    // Always send a repeat or a fallback: its money is held, and only the provider can release it.
    let is_first = state.current == 0 && state.route().sends == 1;
    if is_first && !admit(app, &flow, holder(state)).await? {
        return Ok((Err(CallError::NotSent("not sent: the rail is down".to_owned())), false));
    }
    let reply = rails::submit(app, &flow.rail, request).await;
    let message = match &reply {
        Ok(Submitted::Rejected(it)) | Err(CallError::NotSent(it) | CallError::Unknown(it)) => {
            it.as_str()
        }
        Ok(Submitted::Accepted | Submitted::Checkout(_)) => "",
    };
    let is_refused = !message.is_empty() && blames_bank(app, &flow.rail, message);
    if is_refused || matches!(reply, Err(CallError::Unknown(_))) {
        fail(app, flow, anonymous(state, details, message), is_refused, holder(state)).await;
    } else if matches!(reply, Ok(Submitted::Checkout(_) | Submitted::Rejected(_))) {
        // `Accepted` is no proof: the payment's report may yet show a refusal.
        recover(app, flow, None).await;
    }
    Ok((reply, is_refused))
}

/// Records the result of an outgoing payment's status query. Returns whether it blames the bank's
/// account. Reports of incoming payments are about the payer's account, so they never do, unless the
/// bank has requested the payment from its core.
pub(super) async fn check_report(
    app: &Service,
    state: &State,
    observation: &Observation,
    is_just_sent: bool,
    details: &mut Details,
) -> bool {
    let Observation::Report(hundi_rails::Record { report, .. }) = observation else { return false };
    if state.terms.kind.is_inbound() && !state.is_savings() {
        return false;
    }
    let flow = flow_of(state);
    let is_refused =
        report.status != Status::Succeeded && blames_bank(app, &flow.rail, &report.message);
    let is_new = (is_refused || report.status == Status::Failed) && keep_message(state, details);
    if !is_refused {
        recover(app, flow, (!is_just_sent).then_some(state.id)).await;
    } else if is_new || is_just_sent {
        // A refusal counts once, so that a payment which still shows it does not undo `rail on`.
        fail(app, flow, anonymous(state, details, &report.message), true, holder(state)).await;
    }
    is_refused
}

/// Takes a rail's payouts down if a look-up that they need has failed because of the bank's account.
pub(super) async fn check_look_up(app: &Service, rail: &str, currency: &str, error: &CallError) {
    let (CallError::NotSent(message) | CallError::Unknown(message)) = error;
    if blames_bank(app, rail, message) {
        fail(app, Flow::new(rail, false, currency), redact(message, ""), true, None).await;
    }
}

/// Keeps a payment's latest message among its errors, and logs it. Returns whether it is new.
pub(super) fn keep_message(state: &State, details: &mut Details) -> bool {
    let (rail, message) = (&state.route().rail, details.provider_message.clone());
    let Some(message) = message else { return false };
    let error = anonymous(state, details, &message);
    let is_new = details.add_error(if state.routes.len() > 1 {
        format!("{rail}: {message}")
    } else {
        message
    });
    if is_new {
        tracing::warn!(%rail, payment = %state.id, error, "a rail did not take a payment");
    }
    is_new
}

/// Returns whether a new payment may be sent. If its flow is down, that makes it the trial.
async fn admit(
    app: &Service,
    flow: &Flow,
    payment: Option<ExternalPaymentId>,
) -> Result<bool, Problem> {
    let key = flow.key();
    app.with_db_at(move |db, now| {
        let Some(outage) = OUTAGES.get(db, &key)?.filter(is_down) else { return Ok(true) };
        let trial = Outage { tried_at: now, payment, ..outage.clone() };
        Ok(!is_closed(db, &outage, now)? && OUTAGES.replace(db, &key, &outage, &trial)?)
    })
    .await
}

/// Counts a failure, or takes the flow down at once if `is_refused`. Like `recover`, it returns no
/// error, because the caller must still act on the provider's reply.
async fn fail(
    app: &Service,
    flow: Flow,
    cause: String,
    is_refused: bool,
    payment: Option<ExternalPaymentId>,
) {
    let counted = app.with_db_at(move |db, now| {
        let (key, least) = (flow.key(), if is_refused { FAILURES_MAX } else { 1 });
        let was_down = OUTAGES.get(db, &key)?.as_ref().is_some_and(is_down);
        let outage = OUTAGES.update(db, (key.as_slice(), None), |old| Outage {
            flow: flow.clone(),
            failures: old.failures.saturating_add(1).max(least),
            cause: cause.clone(),
            tried_at: now,
            payment: payment.or(old.payment),
        })?;
        Ok(Some(outage).filter(|it| !was_down && is_down(it)))
    });
    match counted.await {
        Ok(Some(outage)) => {
            tracing::error!(rail = outage.flow.rail, error = describe(&outage), "a rail is down");
        }
        Ok(None) => {}
        Err(problem) => tracing::warn!(?problem, "failed to record a rail's failure"),
    }
}

/// Ends a flow's outage. With `awaited`, only if that payment was the last to fail or be tried.
async fn recover(app: &Service, flow: Flow, awaited: Option<ExternalPaymentId>) {
    let key = flow.key();
    let ended = app.with_db(move |db| {
        let found = OUTAGES.get(db, &key)?.filter(|it| awaited.is_none() || it.payment == awaited);
        let Some(outage) = found else { return Ok(false) };
        OUTAGES.forget(db, &key).map(|()| is_down(&outage))
    });
    match ended.await {
        Ok(true) => tracing::info!(rail = flow.rail, "a rail is up again"),
        Ok(false) => {}
        Err(problem) => tracing::warn!(?problem, "failed to record a rail's recovery"),
    }
}

/// Ends all outages of a rail.
pub(super) async fn clear(app: &Service, rail: String) -> Result<(), Problem> {
    app.with_db(move |db| {
        for outage in OUTAGES.all(db)?.iter().filter(|it| it.flow.rail == rail) {
            OUTAGES.forget(db, &outage.flow.key())?;
        }
        Ok(())
    })
    .await
}
