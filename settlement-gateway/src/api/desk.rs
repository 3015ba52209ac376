//! The desk: what the staff of a bank does in a browser, under logins of its own, on the operator's address.
//!
//! Whoever is logged in reads what the operator reads. To change something, a member of staff posts the request inside a *deed*
//! ([`crate::service::deeds`]), with a reason; [`crate::service::judge`] says what one may do alone.

pub(super) mod files;
pub(super) mod logins;

use super::{App, Service};
use crate::passkeys::{Door, Passkeys};
use crate::problem::Problem;
use crate::service::asker::Asker;
use crate::service::keys::{self, Route};
use crate::service::logins::member;
use crate::wire::programs::Key;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use hundi_node::api::guard;

impl Door for Service {
    fn app(&self) -> &Service {
        self
    }

    fn passkeys(&self) -> &Passkeys {
        &self.desk.passkeys
    }
}

/// Lets through who knows the token of the gateway's directory, has logged in, or has a key of the bank that allows it.
pub(super) async fn authorise(
    State(app): App,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (token, route) = (guard::bearer(request.headers()), crate::door::route(&request));
    let (asker, key) = asker(&app, token, route).await?;
    request.extensions_mut().insert(asker.owner());
    request.extensions_mut().insert(asker);
    if let Some(key) = key {
        request.extensions_mut().insert(key);
    }
    Ok(next.run(request).await)
}

/// Whose a token is. Within its rights, a key is as the machine. Hashes are compared, which takes the same time for all.
pub(crate) async fn asker(
    app: &Service,
    token: Option<&str>,
    route: Route<'_>,
) -> Result<(Asker, Option<Key>), Problem> {
    if let Some(token) = token.filter(|it| it.starts_with(keys::PREFIX)).map(str::to_owned) {
        let found =
            app.registered_at(move |register, now| keys::used(register, &token, now)).await?;
        let (held, _) = found.filter(|(it, _)| it.who.is_empty()).ok_or_else(keys::unknown)?;
        return keys::check(&held.key, keys::bank_needs(route))
            .map(|()| (Asker::Machine, Some(held.key)));
    }
    let token = token.map(|it| blake3::hash(it.as_bytes()));
    if token.is_some_and(|token| token == app.access.token) {
        return Ok((Asker::Machine, None));
    }
    let detail = "the token of DIR/api.token is missing or not that of the running gateway; at the desk, log in again";
    let unknown = || Problem::unauthorised(detail);
    let (member, ends) = member(app, token.ok_or_else(unknown)?).await?.ok_or_else(unknown)?;
    Ok((Asker::Staff(member, ends), None))
}
