//! Performs the effects of the wallet's [flows](hundi_service::flow) on the daemon.

use super::bank::not_joined;
use super::openapi::{DescribeRequest, Schemas};
use super::{ApiError, ApiState};
use crate::bank::UNREACHABLE;
use crate::daemon::{Daemon, SEARCH_S, Stopped};
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use hundi_api::Problem;
use hundi_api::app::WalletError;
use hundi_ledger::request::PaymentRequest;
use hundi_service::flow::{Effect, Flow, Host, Outcome, Task};
use hundi_service::routes::DeviceView;
use std::convert::Infallible;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use utoipa::PartialSchema;
use utoipa::openapi::path::{OperationBuilder, ParameterBuilder, ParameterIn};

const KEY_HEADER: &str = "Idempotency-Key";

/// A request's `Idempotency-Key` header.
pub(super) struct IdempotencyKey(pub(super) Option<String>);

impl<S: Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let key = parts.headers.get(KEY_HEADER);
        Ok(Self(key.map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned())))
    }
}

impl DescribeRequest for IdempotencyKey {
    fn describe(operation: OperationBuilder, _: &mut Schemas) -> OperationBuilder {
        let about = "For payments and refunds: a retry with the same key returns the first one.";
        let header = ParameterBuilder::new().name(KEY_HEADER).parameter_in(ParameterIn::Header);
        operation.parameter(header.description(Some(about)).schema(Some(String::schema())))
    }
}

/// Runs a flow to its end, even if the client disconnects.
pub(super) async fn run<A: Send + 'static>(
    app: Arc<ApiState>,
    IdempotencyKey(key): IdempotencyKey,
    start: impl FnOnce(Host) -> Task<A>,
) -> Result<A, ApiError> {
    let is_online = app.bank.as_ref().is_some_and(|it| it.is_online());
    let mut flow = Flow::new(app.session.host(is_online, key), start);
    let running = tokio::spawn(async move {
        let mut outcome = Outcome::Done;
        loop {
            match flow.resume(outcome) {
                ControlFlow::Continue(effect) => {
                    outcome = perform(&app, effect).await.map_err(interrupted)?
                }
                ControlFlow::Break(result) => return Ok(result.map_err(Problem::from)?),
            }
        }
    });
    running.await.map_err(interrupted)?
}

/// A flow that stops halfway may already have paid.
fn interrupted(cause: impl ToString) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, cause.to_string()).retryable("unavailable")
}

async fn perform(app: &ApiState, effect: Effect) -> Result<Outcome, Stopped> {
    let daemon = &app.daemon;
    match effect {
        Effect::Read(query) => {
            let now = daemon.clock().now_s();
            daemon
                .ask(move |engine, shelf| query(&DeviceView { engine, shelf, now, at: "" }))
                .await?;
        }
        Effect::Control(control) => {
            daemon.control(control).await?;
            // A query returns only once the earlier writes are durable.
            daemon.ask(|_, _| ()).await?;
        }
        Effect::Command(command, None) => {
            return Ok(Outcome::Answer(daemon.carry_out(*command).await?));
        }
        Effect::Command(command, Some(note)) => {
            return Ok(Outcome::Answer(daemon.carry_out_noted(*command, note).await?));
        }
        Effect::Reach(request, payment) => {
            dial_hints(daemon, &request).await;
            if daemon.pay_nearby(&request, payment).await? {
                return Ok(Outcome::Search(SEARCH_S));
            }
        }
        Effect::Bank { route, body, timeout_ms } => {
            let response = match (&app.bank, timeout_ms.map(Duration::from_millis)) {
                (None, _) => Err(not_joined().into()),
                (Some(bank), None) => bank.request(route, &body).await,
                (Some(bank), Some(timeout)) => bank.request_within(route, &body, timeout).await,
            };
            return Ok(Outcome::Response(response.map_err(wallet_error)));
        }
        Effect::Pause(ms) => tokio::time::sleep(Duration::from_millis(ms)).await,
    }
    Ok(Outcome::Done)
}

/// Dials the payee's addresses listed in the payment request. Best effort: the mesh relays the
/// payment anyway.
async fn dial_hints(daemon: &Daemon, request: &PaymentRequest) {
    for hint in request.hints.iter() {
        let Ok(address) = hint.parse() else { continue };
        if let Err(error) = daemon.transport().dial(address).await {
            tracing::debug!(%error, "failed to dial the payee");
        }
    }
}

/// Passes on the bank's error. If the bank was not reached, the request can be repeated.
fn wallet_error(Problem { status, detail, code, retryable, params, .. }: Problem) -> WalletError {
    let retryable = retryable.or((code.as_deref() == Some(UNREACHABLE)).then_some(true));
    WalletError { status, detail, code, params: params.map(|it| *it), retryable }
}
