//! Admin listener: routes and middleware of the API for operators, staff and their API clients.
//!
//! API routes require a bearer token, except login, crash reports, the health probes and the
//! submission of offline payments (entries). The payer's device signs each entry, so any client may
//! submit it, within the limits in [`hundi_gateway_types::base::bounds`]. During shutdown, health and metrics
//! stay available while other API requests get 503.

mod auth;
mod backoffice;
mod backup;
pub(crate) mod health;
mod logins;
mod offline_submissions;
mod request_id;
mod statements;

use super::extract::ensure_problem;
use super::{dispatch, event_stream, pages, passkeys};
use axum::Router;
use axum::body::HttpBody;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::Access;
use hundi_gateway_service::auth::bearer::authenticate_bearer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::bounds::{
    JSON_BYTES_MAX, SUBMIT_BYTES_MAX, SUBMIT_BYTES_MIN, SUBMIT_TIME_MAX,
};
use hundi_gateway_types::base::drain;
use hundi_node::api::guard;
use hundi_node::api::openapi::Routes;
use std::sync::Arc;

type App = State<Arc<Service>>;

/// Introduction to the OpenAPI document.
const API_DESCRIPTION: &str = "The gateway's API for bank staff and their API clients. In the gateway's directory, \
    `api.json` contains the address and `api.token` the operator's token, which changes on every start. API clients use an API key \
    instead. Amounts are integers in minor currency units; times are Unix seconds. Errors have a `request_id` and a stable \
    `code`, which the manual lists in `docs/reference/errors.md`.";

/// Builds the router of the admin listener.
pub(crate) fn router(shared: Arc<Service>) -> Router {
    let with_token = middleware::from_fn_with_state(Arc::clone(&shared), auth::authorise);
    let in_flight_layer = middleware::from_fn_with_state(Arc::clone(&shared), track_in_flight);
    let admit = middleware::from_fn_with_state(Arc::clone(&shared), limit_submissions);
    let entries = Routes::open()
        .tag("Offline payments")
        .post(
            "/v1/entries",
            "Submit offline entries and get their verdicts",
            offline_submissions::submit,
        )
        .behind(|all| all.layer(DefaultBodyLimit::max(SUBMIT_BYTES_MAX)).route_layer(admit));
    let guarded = dispatch::admin_routes(&shared)
        .tag("Reports")
        .get("/v1/accounts/{id}/statements/{file}", "Download a statement", statements::download)
        .tag("System")
        .get("/v1/backup", "Download a backup of the journal and database", backup::backup)
        .get("/v1/backup/accounts", "Download the accounts file, encrypted", backup::accounts)
        .tag("Authentication")
        .post("/v1/logins/end", "Log out", logins::log_out)
        .post("/v1/me/password", "Change your password", logins::change_password)
        .get("/v1/passkeys", "List your passkeys", passkeys::list::<Service>)
        .post("/v1/passkeys", "Add a passkey", passkeys::add::<Service>)
        .post(
            "/v1/passkeys/challenge",
            "Start passkey registration",
            passkeys::start_registration::<Service>,
        )
        .post("/v1/passkeys/{id}/remove", "Remove a passkey", passkeys::remove::<Service>);
    let guarded = guarded.behind(|all| {
        all.layer(DefaultBodyLimit::max(JSON_BYTES_MAX))
            .route_layer(with_token.clone())
            .route_layer(middleware::from_fn(guard::read_whole))
    });
    let logins = Routes::open()
        .tag("Authentication")
        .post("/v1/logins", "Log in to the back office", logins::log_in)
        .get("/v1/logins/passkey", "Get the passkey origin", passkeys::get_origin::<Service>)
        .post("/v1/logins/passkey", "Log in with a passkey", logins::by_passkey)
        .post(
            "/v1/logins/passkey/challenge",
            "Start a passkey login",
            passkeys::start_login::<Service>,
        )
        .post("/v1/passwords", "Set a password with a one-time link", logins::set_password)
        .tag("System")
        .post("/v1/crashes/reports", "Report a page load or crash", pages::report::<Service>)
        .behind(|all| {
            let all = all.layer(DefaultBodyLimit::max(JSON_BYTES_MAX));
            all.route_layer(middleware::from_fn(guard::read_whole))
        });
    let monitored = Routes::guarded()
        .tag("System")
        .get("/health/detailed", "Get a detailed health report", health::detailed)
        .get("/metrics", "Get metrics in OpenMetrics format", health::metrics)
        .behind(|all| all.route_layer(with_token));
    let health = Routes::open().tag("System").get("/health", "Check liveness", health::alive).get(
        "/ready",
        "Check readiness",
        health::ready,
    );
    let all = entries.merge(guarded).merge(logins).behind(|all| all.route_layer(in_flight_layer));
    all.merge(monitored)
        .merge(health)
        .amend_guarded(|is_change, path, operation| {
            auth::ACCESS.describe(is_change, path, operation)
        })
        .finish::<hundi_gateway_types::dto::Problem>("hundi admin API", API_DESCRIPTION)
        .merge(backoffice::routes())
        .merge(super::explorer::routes())
        .merge(event_stream::routes(&shared, event_stream::ListenerKind::Admin))
        .fallback(|| async { Problem::not_found("no such resource: /docs lists them") })
        .method_not_allowed_fallback(|| async {
            let detail = "method not allowed for this resource: see /docs";
            Problem::new(StatusCode::METHOD_NOT_ALLOWED, detail)
        })
        .layer(middleware::from_fn(guard::challenge))
        .layer(middleware::map_response(add_security_headers))
        .layer(middleware::from_fn_with_state(Arc::clone(&shared), request_id::correlate))
        .with_state(shared)
}

/// Tracks in-flight requests for graceful shutdown. Responds with 503 once shutdown has begun, or
/// while the journal store is stalled.
async fn track_in_flight(State(shared): App, request: Request, next: Next) -> Response {
    let Some(_inside) = drain::admit(&shared.admission.in_flight) else {
        return Problem::unavailable(AskBankError::Stopping).into_response();
    };
    if shared.monitor.is_commit_stalled() {
        let detail = "the journal store (disk or database) is not responding: retry shortly";
        return Problem::unavailable(detail).into_response();
    }
    next.run(request).await
}

/// Limits the memory and time that unauthenticated uploads of offline payments can use. Each upload
/// reserves its `Content-Length` from a shared byte budget until it has been processed, and gets
/// 503 if too little is left. The last part of the budget needs a valid token.
async fn limit_submissions(State(shared): App, mut request: Request, next: Next) -> Response {
    let declared_bytes = request.body().size_hint().upper().and_then(|bytes| bytes.try_into().ok());
    let bytes = declared_bytes.unwrap_or(usize::MAX).clamp(SUBMIT_BYTES_MIN, SUBMIT_BYTES_MAX);
    let submits = Arc::clone(&shared.admission.submission_bytes);
    let share = shared.admission.anonymous_bytes.try_acquire_many(permit_count(bytes));
    let token = guard::bearer(request.headers());
    let is_admitted =
        share.is_ok() || authenticate_bearer(&shared, token, Access::scoped(&[])).await.is_ok();
    let permits = is_admitted.then(|| submits.try_acquire_many_owned(permit_count(bytes)));
    let Some(Ok(permits)) = permits else {
        return Problem::unavailable("too many concurrent submissions: retry shortly")
            .into_response();
    };
    request.extensions_mut().insert(Arc::new(permits));
    match tokio::time::timeout(SUBMIT_TIME_MAX, next.run(request)).await {
        Ok(response) => response,
        Err(_) => {
            let detail = "the submission timed out: resend it in smaller batches";
            Problem::new(StatusCode::REQUEST_TIMEOUT, detail).into_response()
        }
    }
}

/// Converts a size to a number of semaphore permits, saturating at `u32::MAX`.
fn permit_count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Disables MIME sniffing and caching, unless the handler has set those headers itself.
async fn add_security_headers(response: Response) -> Response {
    let mut response = ensure_problem(response).await;
    for (name, value) in
        [(header::X_CONTENT_TYPE_OPTIONS, "nosniff"), (header::CACHE_CONTROL, "no-store")]
    {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}
