//! Local HTTP API for the CLI and the wallet page. It listens on loopback and requires a bearer
//! token that only the owner of the data directory can read.

mod bank;
mod embedded;
mod flow;
pub mod guard;
mod mesh;
pub mod page;
mod wallet;

pub use embedded::Embedded;
pub use hundi_node_runtime::api::{object, openapi, pagination};

use crate::bank::BankLink;
use crate::daemon::{Daemon, Stopped};
use crate::phone_listener::{self, BoxName};
use crate::serve;
use axum::extract::{FromRequest, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use hundi_api::Problem;
use hundi_ledger::id::{AuthorId, NetworkId, SealingKey};
use hundi_service::flow::Session;
use hundi_service::{Refusal, codes, general_code, routes};
use object::Object;
use openapi::{DescribeRequest, Routes, Schemas};
use serde::de::DeserializeOwned;
use std::future::pending;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::net::TcpListener;
use utoipa::ToSchema;
use utoipa::openapi::path::OperationBuilder;

/// Maximum request body size, in bytes. Large enough to import everything that a node can store.
const BODY_BYTES_MAX: usize = 256 << 20;

/// Public identity of a device.
#[derive(Clone, Copy, Debug)]
pub struct Identity {
    /// The device's author ID: its home bank and signing key.
    pub author: AuthorId,
    /// The device's X25519 public key, to which payment bodies are encrypted.
    pub sealing: SealingKey,
    /// Listen address for browser wallets, if the device is a village hub (box).
    pub near: Option<SocketAddr>,
}

/// The running device that an API serves.
#[derive(Debug)]
pub struct Device {
    /// Handle to the device's daemon.
    pub daemon: Daemon,
    /// ID of the network that the device belongs to.
    pub network: NetworkId,
    /// The device's public keys.
    pub identity: Identity,
    /// Connection to the bank, if the device has joined one.
    pub bank: Option<Arc<BankLink>>,
}

/// State shared by all request handlers.
#[derive(Debug)]
struct ApiState {
    daemon: Daemon,
    network: NetworkId,
    identity: Identity,
    bank: Option<Arc<BankLink>>,
    token: Option<blake3::Hash>,
    page_auth: page::PageAuth,
    codes: Arc<Mutex<codes::Reader>>,
    session: Session,
}

impl ApiState {
    /// Creates a state without a bearer token, so no HTTP client can authenticate.
    fn new(Device { daemon, network, identity, bank }: Device) -> Self {
        let page_auth = page::PageAuth::new(SocketAddr::from(([127, 0, 0, 1], 0)), None);
        let (codes, session) = Default::default();
        Self { daemon, network, identity, bank, token: None, page_auth, codes, session }
    }
}

impl Identity {
    /// Returns the names by which phones can reach this village hub, given the node's listen
    /// addresses. Empty if the device is not a hub.
    fn box_names(&self, listens: &[SocketAddr]) -> Vec<BoxName> {
        let hosts = self.near.into_iter().flat_map(|near| phone_listener::hosts(near, listens));
        hosts.filter_map(|host| BoxName::new(&host.to_string(), &self.author).ok()).collect()
    }
}

type App = State<Arc<ApiState>>;

/// Serves the local API until the listener fails.
///
/// # Errors
/// Returns an error if the listener fails.
pub async fn serve(
    listener: TcpListener,
    daemon: Daemon,
    network: NetworkId,
    identity: Identity,
    token: String,
    framed_by: Option<&str>,
) -> std::io::Result<()> {
    serve_device(listener, Device { daemon, network, identity, bank: None }, token, framed_by).await
}

/// Like [`serve()`], for a device that may have joined a bank.
///
/// # Errors
/// Returns an error if the listener fails.
pub async fn serve_device(
    listener: TcpListener,
    device: Device,
    token: String,
    framed_by: Option<&str>,
) -> std::io::Result<()> {
    let token = Some(blake3::hash(token.as_bytes()));
    let page_auth = page::PageAuth::new(listener.local_addr()?, framed_by);
    let shared = Arc::new(ApiState { token, page_auth, ..ApiState::new(device) });
    serve::serve(listener, router(shared), pending()).await
}

/// Description at the top of the OpenAPI document.
const ABOUT: &str = "Local API of a hundi device, served on loopback. In the data directory, `api.json` holds \
    the address and `api.token` the bearer token. Amounts are integer minor units; times are Unix seconds.";

/// Returns the routes that [`Embedded`] shares with the HTTP API.
fn device_routes() -> Routes<Arc<ApiState>> {
    bank::routes(routes::all(wallet::WalletRoutes(Routes::guarded().tag("Wallet"))).0.tag("Bank"))
        .tag("Mesh")
        .get("/v1/status", "Get node status", mesh::status)
        .get("/v1/peers", "List connected peers", mesh::peers)
        .post("/v1/reach", "Set the peer allowlist", mesh::reach)
        .post("/v1/dial", "Connect to a peer", mesh::dial)
}

/// Builds the full router: authenticated API routes, login and the wallet page's files.
fn router(shared: Arc<ApiState>) -> Router {
    let guarded = device_routes()
        .get("/v1/export", "Export mesh data as a file", mesh::export)
        .get("/v1/export/volumes", "Export mesh data as length-prefixed files", mesh::export_volumes)
        .post("/v1/import", "Import an exported file", mesh::import)
        .tag("Authentication").post("/v1/page", "Create a single-use wallet login link", page::create_login_link)
        .behind(|all| {
            all.fallback(|| async {
                let detail = "no such resource: see docs/guides/laptops.md for the API";
                ApiError::new(StatusCode::NOT_FOUND, detail)
            })
            .method_not_allowed_fallback(|| async {
                let detail =
                    "this resource does not support this method: see docs/guides/laptops.md for the API";
                ApiError::new(StatusCode::METHOD_NOT_ALLOWED, detail)
            })
            .layer(axum::extract::DefaultBodyLimit::max(BODY_BYTES_MAX))
            .layer(middleware::from_fn_with_state(Arc::clone(&shared), authorise))
            .layer(middleware::from_fn(guard::challenge))
        });
    let login = Routes::open().tag("Authentication").post(
        "/v1/page/session",
        "Exchange a login code for a session",
        page::create_session,
    );
    let all = guarded.merge(login).finish::<Problem>("hundi device API", ABOUT);
    // The page's static files need no authentication; all private data comes from the routes above.
    all.merge(page::files()).layer(middleware::from_fn(guard::read_whole)).with_state(shared)
}

/// Middleware that requires the API token or a wallet page's session token. Compares hashes, so
/// timing does not leak the token.
async fn authorise(State(shared): App, request: Request, next: Next) -> Response {
    let token = guard::bearer(request.headers()).map(|token| blake3::hash(token.as_bytes()));
    if token
        .is_some_and(|token| Some(token) == shared.token || shared.page_auth.has_session(&token))
    {
        return next.run(request).await;
    }
    let detail =
        "the token is missing or wrong: send the running daemon's token from DIR/api.token";
    ApiError::new(StatusCode::UNAUTHORIZED, detail).into_response()
}

/// JSON body extractor that reports parse failures as an [`ApiError`].
pub(crate) struct Body<T>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let read = Json::<Object<T>>::from_request(request, state).await;
        read.map(|Json(Object(body))| Self(body))
            .map_err(|error| ApiError::new(error.status(), object::in_words(error.body_text())))
    }
}

impl<T: ToSchema> DescribeRequest for Body<T> {
    fn describe(operation: OperationBuilder, schemas: &mut Schemas) -> OperationBuilder {
        Json::<T>::describe(operation, schemas)
    }
}

/// An error response, serialised as `application/problem+json` (RFC 9457).
pub(crate) struct ApiError(Problem);

impl ApiError {
    pub(crate) fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Refusal { status: status.as_u16(), detail: detail.into(), code: None }.into()
    }

    /// Sets the error code and marks the request as safe to retry.
    fn retryable(mut self, code: &str) -> Self {
        (self.0.code, self.0.retryable) = (Some(code.to_owned()), Some(true));
        self
    }

    /// Creates a 400 error for an invalid request.
    pub(crate) fn input(detail: impl ToString) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail.to_string())
    }

    /// Creates a 409 error for a valid request that the current state does not allow.
    pub(crate) fn conflict(detail: impl ToString) -> Self {
        Self::new(StatusCode::CONFLICT, detail.to_string())
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        let code = refusal.code.unwrap_or_else(|| general_code(refusal.status));
        Problem::from(refusal.because(Some(code))).into()
    }
}

impl From<Problem> for ApiError {
    fn from(problem: Problem) -> Self {
        Self(problem)
    }
}

impl From<Stopped> for ApiError {
    fn from(stopped: Stopped) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, stopped.to_string())
    }
}

impl IntoResponse for ApiError {
    fn into_response(mut self) -> Response {
        let problem = &mut self.0;
        let status = StatusCode::from_u16(problem.status).unwrap_or(StatusCode::CONFLICT);
        (problem.status, problem.title) =
            (status.as_u16(), status.canonical_reason().unwrap_or("refused").to_owned());
        let mut response = (status, Json(self.0)).into_response();
        let kind = header::HeaderValue::from_static("application/problem+json");
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        response
    }
}
