//! Wallet page hosting and login. The page runs in a local browser and uses the same API as the
//! CLI.
//!
//! Any website can direct a browser to a loopback port. The page therefore obtains its token with a
//! single-use code that is shown only in the owner's terminal and expires after a minute, and
//! stores it where other sites cannot read it. Requests for any other host name are rejected, to
//! prevent DNS rebinding.

use super::{ApiError, ApiState, App, Body};
use crate::home::fresh_token;
use crate::pages::{kind, wallet_file};
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use hundi_api::page::{PageLink, PageLogin, Session};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Lifetime of a single-use login code.
const CODE_LIFETIME: Duration = Duration::from_secs(60);
/// Maximum number of unused login codes.
const CODES_MAX: usize = 16;
/// Maximum number of page sessions. Sessions last until the daemon stops or they are evicted.
const PAGES_MAX: usize = 1_024;

/// Content Security Policy. The page may connect only to the daemon and to village hubs. The origin
/// allowed to frame the page is appended at run time.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self' blob:; \
    connect-src 'self' ws://*:4250; manifest-src 'self'; media-src 'self' blob:; base-uri 'none'; form-action 'none'; \
    frame-ancestors ";

/// Login codes, session tokens and Content Security Policy of the wallet page.
#[derive(Debug)]
pub(super) struct PageAuth {
    address: SocketAddr,
    policy: String,
    sessions: Mutex<PageSessions>,
}

#[derive(Debug, Default)]
struct PageSessions {
    codes: BTreeMap<[u8; 32], Instant>,
    pages: BTreeSet<[u8; 32]>,
}

impl PageAuth {
    pub(super) fn new(address: SocketAddr, framed_by: Option<&str>) -> Self {
        let policy = format!("{POLICY}{}", framed_by.unwrap_or("'none'"));
        Self { address, policy, sessions: Mutex::default() }
    }

    fn lock_sessions(&self) -> MutexGuard<'_, PageSessions> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether `token` is the hash of a page's session token.
    pub(super) fn has_session(&self, token: &blake3::Hash) -> bool {
        self.lock_sessions().pages.contains(token.as_bytes())
    }

    /// Consumes a single-use login code. Returns whether it existed and had not expired.
    fn redeem_code(&self, code: &str, now: Instant) -> bool {
        let code = *blake3::hash(code.as_bytes()).as_bytes();
        self.lock_sessions().codes.remove(&code).is_some_and(|until| now <= until)
    }
}

/// Returns the routes for the page's static files, which are not in the OpenAPI document.
pub(super) fn files() -> Router<Arc<ApiState>> {
    Router::new()
        .route(
            "/",
            get(|app: App, headers: HeaderMap| serve_file(app, headers, Path("index.html".into()))),
        )
        .route("/page/{*name}", get(serve_file))
}

/// Creates a single-use login code and returns the page URL that contains it.
pub(super) async fn create_login_link(State(app): App) -> Result<Json<PageLink>, ApiError> {
    let code = fresh_token().map_err(ApiError::conflict)?;
    let mut sessions = app.page_auth.lock_sessions();
    let now = Instant::now();
    sessions.codes.retain(|_, until| now <= *until);
    if sessions.codes.len() >= CODES_MAX {
        return Err(ApiError::conflict("too many pages are being opened: try again in a minute"));
    }
    sessions.codes.insert(*blake3::hash(code.as_bytes()).as_bytes(), now + CODE_LIFETIME);
    Ok(Json(PageLink { url: format!("http://{}/#{code}", app.page_auth.address) }))
}

pub(super) async fn create_session(
    State(app): App,
    headers: HeaderMap,
    Body(body): Body<PageLogin>,
) -> Result<Json<Session>, ApiError> {
    require_loopback_host(&headers)?;
    if !app.page_auth.redeem_code(&body.code, Instant::now()) {
        let detail = "this link has expired or was already used: `hundi page` prints a new one";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, detail));
    }
    let token = fresh_token().map_err(ApiError::conflict)?;
    let mut sessions = app.page_auth.lock_sessions();
    if sessions.pages.len() >= PAGES_MAX {
        sessions.pages.pop_first();
    }
    sessions.pages.insert(*blake3::hash(token.as_bytes()).as_bytes());
    Ok(Json(Session { token }))
}

async fn serve_file(
    State(app): App,
    headers: HeaderMap,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    require_loopback_host(&headers)?;
    let missing = || ApiError::new(StatusCode::NOT_FOUND, "the page has no such file");
    let bytes = match &app.bank {
        Some(bank) if name == "groups/groups.wasm" => bank.groups_module().await.map(Cow::Owned),
        _ => wallet_file(&name).map(Cow::Borrowed),
    };
    let bytes = bytes.ok_or_else(missing)?;
    let headers = [
        (header::CONTENT_TYPE, kind(&name)),
        (header::CONTENT_SECURITY_POLICY, &app.page_auth.policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-cache"),
    ];
    Ok((headers, bytes).into_response())
}

fn require_loopback_host(headers: &HeaderMap) -> Result<(), ApiError> {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    if ["127.0.0.1", "localhost", "[::1]"].contains(&name) {
        return Ok(());
    }
    Err(ApiError::new(
        StatusCode::FORBIDDEN,
        "the page opens only on this machine: use the address 127.0.0.1",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_code_is_single_use_and_expires() {
        let auth = PageAuth::new("127.0.0.1:1".parse().unwrap(), None);
        let now = Instant::now();
        let hash = |code: &str| *blake3::hash(code.as_bytes()).as_bytes();
        auth.lock_sessions().codes = [(hash("a"), now + CODE_LIFETIME), (hash("b"), now)].into();
        assert!(auth.redeem_code("a", now + CODE_LIFETIME) && !auth.redeem_code("a", now));
        assert!(!auth.redeem_code("b", now + CODE_LIFETIME) && !auth.redeem_code("c", now));
    }

    #[test]
    fn non_loopback_host_header_is_rejected() {
        let asked = |host: &'static str| {
            let headers = [(header::HOST, host.parse().unwrap())].into_iter().collect();
            require_loopback_host(&headers).is_ok()
        };
        assert!(["127.0.0.1:4000", "localhost", "[::1]:80"].into_iter().all(asked));
        assert!(!["example.org:4000", "127.0.0.1.example.org", ""].into_iter().any(asked));
    }
}
