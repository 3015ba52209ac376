//! Compatibility APIs for the clients of legacy systems (docs/reference/compat.md).
//!
//! Each adapter parses one system's requests, calls the service and responds in that system's
//! format. Adapters contain no business rules. To add one, copy `vendor.rs`.

mod api;
mod errors;
mod fastapi;
mod fields;
mod json;
mod payapp;
mod quotas;
mod retries;
mod switch;
mod vendor;
mod wallet;

use super::admin::health;
use super::middleware::{admit, measured, reject_if_store_stalled};
use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::get;
use hundi_gateway_operations::system::sandbox::SandboxState;
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use std::sync::Arc;
use tower::ServiceExt;

/// Builds the router that emulates a legacy system's API, with the same body limit, shutdown
/// handling and metrics as the native customer API.
pub(crate) fn router(system: CompatApi, app: &Arc<Service>) -> Router {
    // The payapp API does not use this idempotency middleware, because its requests carry their own
    // nonces.
    let retries = middleware::from_fn_with_state(Arc::clone(app), retries::serve);
    let (mut routes, render_error, payments): (_, errors::Render, &[_]) = match system {
        CompatApi::Payapp => (payapp::routes(), fastapi::render_error, payapp::PAYMENT_PATHS),
        // Only the bank's key can pay here.
        CompatApi::Switch => (switch::routes().layer(retries), switch::render_error, &[]),
        CompatApi::Wallet => {
            (wallet::routes().layer(retries), wallet::render_error, wallet::PAYMENT_PATHS)
        }
        CompatApi::Vendor => {
            (vendor::routes().layer(retries), vendor::render_error, vendor::PAYMENT_PATHS)
        }
    };
    let quotas = Arc::new(quotas::Quotas::new(app, payments));
    routes = routes.layer(middleware::from_fn_with_state(quotas, quotas::serve));
    if app.state.config.is_sandbox {
        routes = routes.route("/ready", get(health::ready));
        // The other APIs have a `/health` in their own format.
        if system == CompatApi::Vendor {
            routes = routes.route("/health", get(health::alive));
        }
    }
    let routes = routes
        .layer(middleware::from_fn_with_state(Arc::clone(&app.monitor), reject_if_store_stalled))
        .layer(middleware::from_fn_with_state(Arc::clone(app), serve));
    errors::with_middleware(routes.with_state(Arc::clone(app)), render_error)
}

fn check_ready(app: &Service) -> Result<(), Problem> {
    let is_ready = app.monitor.snapshot().failing_checks.is_empty();
    is_ready.then_some(()).ok_or_else(|| Problem::unavailable("the bank is not ready"))
}

async fn serve(State(app): State<Arc<Service>>, request: Request, next: Next) -> Response {
    // Legacy clients may not retry, so their requests wait until a sandbox has its demo data.
    if let Some(opening) =
        app.domain::<SandboxState>().opening.get().filter(|_| app.state.config.is_sandbox)
        && request.uri().path() != "/ready"
    {
        opening.cancelled().await;
    }
    measured(&app.monitor, request, |request| admit(&app, request, next)).await
}

/// Adds a legacy API to the port of the gateway's own customer routes. The sandbox (demo bank) does
/// this because legacy clients try the customer port first. The gateway's own routes take
/// precedence, and browsers still get the web wallet at `/`. `/docs` describes the legacy API, and
/// `/docs/` the gateway's own.
pub(crate) fn share_public_listener(public_router: Router, listener: Router) -> Router {
    Router::new().fallback(move |request: Request| {
        let is_native = match request.uri().path() {
            "/" => request.headers().contains_key("sec-fetch-mode"),
            path => [
                "/v1/",
                "/page/",
                "/sw.js",
                "/counter",
                "/login/",
                "/checkout/",
                "/pay/",
                "/docs/",
                "/app/",
                "/.well-known/",
            ]
            .iter()
            .any(|it| path.starts_with(it)),
        };
        if is_native { public_router.clone() } else { listener.clone() }.oneshot(request)
    })
}
