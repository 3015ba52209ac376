//! Authentication middleware of the admin listener.
//!
//! Logged-in staff use the same read routes as the operator. They submit each change as a change
//! request with a reason ([`hundi_gateway_operations::approvals::change_requests`]);
//! [`hundi_gateway_operations::approvals::maker_checker`] decides whether it needs a second person's
//! approval.

use super::App;
use crate::http::dispatch::AccessTable;
use crate::http::passkeys::ListenerState;
use crate::routes::ADMIN_COMMANDS;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::Access;
use hundi_gateway_service::auth::bearer::authenticate_bearer;
use hundi_gateway_service::auth::passkeys::Passkeys;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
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
