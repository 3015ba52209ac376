//! Authentication middleware of the admin listener.
//!
//! Logged-in staff use the same read routes as the operator. They submit each change as a change
//! request with a reason ([`crate::service::approvals::change_requests`]);
//! [`crate::service::approvals::maker_checker`] decides whether it needs a second person's
//! approval.

use super::App;
use crate::dto::integrations::ApiScope::Read;
use crate::http::dispatch::AccessTable;
use crate::http::passkeys::ListenerState;
use crate::service::Service;
use crate::service::access::Access;
use crate::service::auth::bearer::authenticate_bearer;
use crate::service::auth::passkeys::Passkeys;
use crate::service::error::Problem;
use crate::service::routes::ADMIN_COMMANDS;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use hundi_node::api::guard;
use std::sync::LazyLock;

pub(super) static ACCESS: LazyLock<AccessTable> = LazyLock::new(|| {
    let others = ["/v1/accounts/{id}/statements/{file}", "/health/detailed", "/metrics"];
    AccessTable::new(&ADMIN_COMMANDS, &others.map(|path| (path, Access::scoped(&[Read]))))
});

impl ListenerState for Service {
    fn app(&self) -> &Service {
        self
    }

    fn passkeys(&self) -> &Passkeys {
        &self.state.passkeys
    }
}

/// Authenticates the bearer token and attaches the principal to the request. Accepts the operator's
/// token, a staff session, or an API key whose scopes cover the route.
pub(super) async fn authorise(
    State(app): App,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (token, access) = (guard::bearer(request.headers()), ACCESS.of(&request));
    let (principal, key) = authenticate_bearer(&app, token, access).await?;
    request.extensions_mut().insert(principal.passkey_user());
    request.extensions_mut().insert(principal);
    if let Some(key) = key {
        request.extensions_mut().insert(key);
    }
    Ok(next.run(request).await)
}
