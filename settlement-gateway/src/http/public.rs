//! Public listener: the customer-facing HTTP server. It serves the web wallet, the wallet's
//! connection to the peer-to-peer network (mesh), device enrolment and the customer API.
//!
//! It is separate from the admin listener and exposes no operator or staff routes.

mod account;
mod android_app;
mod checkout;
mod cors;
mod couriers;
mod customer_api;
mod group_board;
mod interbank;
mod join;
mod link;
mod rail_webhooks;
mod wallet_files;

pub(crate) use group_board::purge_group_board;
pub use wallet_files::{Page, PageError};

use super::admin::health;
use super::middleware::{admit, measured, reject_if_store_stalled};
use super::rate_limit;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use customer_api::logins;
use data_encoding::HEXLOWER;
use hundi_api::phone_wallet::Bank;
use hundi_gateway_external::interbank::link::REQUEST_BYTES_MAX;
use hundi_gateway_service::Service;
use hundi_gateway_service::auth::passkeys::Passkeys;
use hundi_gateway_service::error::Problem;
use hundi_ledger::record::network::Network;
use hundi_node::api::guard;
use hundi_node::engine::board::MESSAGE_BYTES_MAX;
use hundi_node::engine::limits::CROWD_MAX;
use hundi_node::phone_listener::{PhoneListener, SOCKETS_MAX};
use hundi_node::serve::sockets_max;
use std::sync::Arc;

/// Content Security Policy: no framing, no inline scripts and same-origin resources only, except
/// for WebSockets on port 4250. The wallet uses those to reach a relay on the local network when
/// the internet is down.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
    img-src 'self' blob:; connect-src 'self' ws://*:4250; worker-src 'self'; manifest-src 'self'; \
    base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types hundi";

/// Security headers added to every response by default.
const SECURITY_HEADERS: [(HeaderName, HeaderValue); 5] = [
    (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(CONTENT_SECURITY_POLICY)),
    (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (header::REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
    (header::CACHE_CONTROL, HeaderValue::from_static("no-cache")),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        HeaderValue::from_static("same-origin"),
    ),
];
const HSTS: (HeaderName, HeaderValue) =
    (header::STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=31536000"));

/// Returns how many phones can connect in addition to the limited number that fully sync with the
/// gateway's peer-to-peer node. The extra phones receive only the records that concern them.
pub(crate) fn extra_phone_capacity() -> usize {
    sockets_max().saturating_sub(SOCKETS_MAX).min(CROWD_MAX)
}

/// State shared by the handlers of the public listener.
#[derive(Debug)]
pub(crate) struct PublicListener {
    pub(crate) app: Arc<Service>,
    pub(crate) network: Network,
    /// Origin of the gateway's public URL. Devices sign it into their requests, so that a request
    /// cannot be replayed to another server.
    pub(crate) origin: String,
    pub(crate) page: Page,
    wallet_sockets: PhoneListener,
    parcel_uploads: couriers::Uploads,
    passkeys: Passkeys,
    rate_limits: rate_limit::RateLimits,
}

type PublicState = State<Arc<PublicListener>>;

impl PublicListener {
    pub(crate) fn new(app: Arc<Service>, network: Network, origin: String, page: Page) -> Self {
        let listener = PhoneListener::new(app.daemon.clone(), extra_phone_capacity());
        let passkeys = Passkeys::new(&origin, "public_url");
        let callers = rate_limit::RateLimits::new(&app.state.config.programs, &app.clock);
        Self {
            app,
            network,
            origin,
            page,
            wallet_sockets: listener,
            parcel_uploads: couriers::Uploads::default(),
            passkeys,
            rate_limits: callers,
        }
    }
}

/// Builds the router of the public listener.
pub(crate) fn router(public: Arc<PublicListener>) -> Router {
    let phones = Router::new()
        .route("/v1/join", post(join::join))
        .route("/v1/join/preview", post(join::preview))
        .route("/v1/account", post(account::account))
        .route("/v1/account/payments", post(account::payments))
        .route("/v1/account/requests", post(account::requests))
        .route("/v1/account/family", post(account::family))
        .route("/v1/account/limit", post(account::limit))
        .route("/v1/account/cover", post(account::cover))
        .route("/v1/account/vouchers", post(account::vouchers))
        .route("/v1/account/login", post(logins::by_code))
        .route("/v1/account/lost", post(account::report_lost))
        .route("/v1/account/recovery", post(account::recovery))
        .route("/v1/account/contacts", post(account::contacts))
        .route("/v1/account/withdrawn", post(account::cancel_request))
        .route("/v1/account/push", post(account::push))
        .route("/v1/account/integrity", post(account::report_integrity))
        .route(
            "/v1/parcel",
            post(couriers::submit_parcel).layer(DefaultBodyLimit::max(couriers::BYTES_MAX)),
        )
        .route(
            "/v1/groups",
            post(group_board::exchange_parcels).layer(DefaultBodyLimit::max(MESSAGE_BYTES_MAX)),
        )
        .route(
            "/v1/rails/{name}/webhook",
            post(rail_webhooks::receive).layer(DefaultBodyLimit::max(rail_webhooks::BYTES_MAX)),
        )
        .route(
            "/v1/interbank",
            post(interbank::receive).layer(DefaultBodyLimit::max(REQUEST_BYTES_MAX)),
        )
        .route_layer(middleware::from_fn_with_state(
            Arc::clone(&public.app.monitor),
            reject_if_store_stalled,
        ));
    // The routes below skip the check for stalled ledger storage, so that phones can still load the
    // wallet and relay offline payments to each other during a storage outage.
    Router::new()
        .route("/", get(wallet_files::index))
        .route("/sw.js", get(wallet_files::serve_service_worker))
        .route("/page/{*name}", get(wallet_files::asset))
        .route("/v1/bank", get(bank_info))
        .route("/v1/app", get(android_app::describe))
        .route(android_app::APK_PATH, get(android_app::download))
        .route("/.well-known/assetlinks.json", get(android_app::asset_links))
        .route("/v1/link", get(link::open))
        .merge(phones)
        .merge(sandbox_probes(&public.app))
        .merge(checkout::pages())
        .merge(super::event_stream::routes(&public.app, super::event_stream::ListenerKind::Public))
        .merge(customer_api::router(&public))
        .fallback(|uri: Uri| async move {
            Problem::not_found(if uri.path().starts_with("/v1/") {
                "no such resource: /docs/ lists them"
            } else {
                "page not found: go to the home page"
            })
        })
        .method_not_allowed_fallback(|uri: Uri| async move {
            let detail = if uri.path() == "/v1/payments" {
                "method not allowed: list payments with GET /v1/accounts/{id}/payments"
            } else {
                "method not allowed for this resource: see /docs/"
            };
            Problem::new(StatusCode::METHOD_NOT_ALLOWED, detail)
        })
        .layer(middleware::from_fn_with_state(Arc::clone(&public), serve))
        .with_state(public)
}

/// Builds a sandbox's health probes. A real bank serves them only on its private listeners.
fn sandbox_probes(app: &Arc<Service>) -> Router<Arc<PublicListener>> {
    if !app.state.config.is_sandbox {
        return Router::new();
    }
    Router::new()
        .route("/health", get(health::alive))
        .route("/ready", get(health::ready))
        .with_state(Arc::clone(app))
}

/// The middleware of every route: request IDs, metrics, body limits, shutdown, CORS and security
/// headers.
async fn serve(State(public): PublicState, request: Request, next: Next) -> Response {
    let (app, origin) = (&public.app, cors::allowed_origin(&public.app, &request));
    let is_preflight = origin.is_some() && request.method() == Method::OPTIONS;
    let respond = |request| async move {
        if is_preflight {
            StatusCode::NO_CONTENT.into_response()
        } else {
            super::extract::ensure_problem(admit(app, request, next).await).await
        }
    };
    let mut response = guard::add_challenge(measured(&app.monitor, request, respond).await);
    let headers = response.headers_mut();
    if let Some(origin) = origin {
        cors::add_headers(headers, origin);
    }
    let hsts = public.origin.starts_with("https:").then_some(HSTS);
    for (name, value) in SECURITY_HEADERS.into_iter().chain(hsts) {
        headers.entry(name).or_insert(value);
    }
    response
}

async fn bank_info(State(public): PublicState) -> Json<Bank> {
    let number = public.app.number;
    let name = public.network.bank(number).map(|bank| bank.name.to_string());
    Json(Bank {
        bank: number.0,
        name: name.unwrap_or_default(),
        genesis: HEXLOWER.encode(&public.network.encode()),
        now_ms: public.app.clock.for_devices().millis(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use hundi_gateway_runtime::telemetry::health::Monitor;
    use tower::ServiceExt;

    #[tokio::test]
    async fn requests_get_503_while_journal_commit_is_stalled() {
        let monitor = Arc::new(Monitor::new(hundi_gateway_types::base::clock::Clock::system()));
        let layer = middleware::from_fn_with_state(Arc::clone(&monitor), reject_if_store_stalled);
        let routes: Router = Router::new().route("/", get(|| async {})).route_layer(layer);
        let ask = || routes.clone().oneshot(Request::new(Body::empty()));
        assert_eq!(ask().await.unwrap().status(), StatusCode::OK);
        monitor.simulate_stall();
        let refused = ask().await.unwrap();
        assert_eq!(refused.status(), StatusCode::SERVICE_UNAVAILABLE);
        assert!(refused.headers().contains_key(header::RETRY_AFTER));
        monitor.finish_commit(true);
        assert_eq!(ask().await.unwrap().status(), StatusCode::OK);
    }
}
