//! The WebSocket over which a wallet exchanges offline payments with the gateway.
//!
//! A phone that sleeps sends a signed `hundi-question` header. It then gets few keep-alives, and a
//! signal when its account has something to announce.

use super::account::{authenticate_enrolled, check_confirmed};
use super::{PublicListener, PublicState};
use axum::extract::State;
use axum::extract::ws::WebSocketUpgrade;
use axum::http::HeaderMap;
use axum::response::Response;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use hundi_api::phone_wallet::SignedQuery;
use hundi_gateway_operations::events::signals::Signals;
use hundi_gateway_operations::system::sandbox::SandboxState;
use hundi_gateway_service::error::Problem;
use hundi_ledger::id::AuthorId;
use hundi_node::bank::SIGNALS;
use std::future::pending;
use std::sync::Arc;

pub(super) async fn open(
    State(public): PublicState,
    headers: HeaderMap,
    upgrade: WebSocketUpgrade,
) -> Result<Response, Problem> {
    let query =
        headers.get("hundi-question").and_then(|it| serde_json::from_slice(it.as_bytes()).ok());
    let signals = match query.filter(|it: &SignedQuery| it.about.as_deref() == Some(SIGNALS)) {
        Some(query) => Some(signals(&public, &query).await),
        None => None,
    };
    // Every wallet reads the bank's time when it connects, so ending its link corrects its clock.
    let is_sandbox = public.app.clock.offset().is_some();
    let advances =
        is_sandbox.then(|| public.app.domain::<SandboxState>().clock_advances.subscribe());
    let end = async move {
        match advances {
            Some(mut advances) => _ = advances.changed().await,
            None => pending().await,
        }
    };
    let full = || Problem::unavailable("too many phones are connected: yours will retry soon");
    public.wallet_sockets.carry_with(upgrade, Box::pin(end), signals).ok_or_else(full)
}

async fn signals(public: &Arc<PublicListener>, query: &SignedQuery) -> BoxStream<'static, ()> {
    // A blocked phone and a delegate's key need their link too.
    let Ok((author, customer)) = authenticate_enrolled(public, query).await else {
        return stream::empty().boxed();
    };
    let news = Signals::new(Arc::clone(&public.app), customer).await;
    let next = move |(public, mut news): (Arc<PublicListener>, Signals)| async move {
        loop {
            news.next().await;
            if may_know(&public, author).await {
                return Some(((), (public, news)));
            }
        }
    };
    stream::unfold((Arc::clone(public), news), next).boxed()
}

/// A phone is confirmed, and may be reported lost, while its link is open.
async fn may_know(public: &PublicListener, author: AuthorId) -> bool {
    let is_active = public
        .app
        .bank
        .ask(move |bank| bank.authors().get(&author.key).is_some_and(|it| it.freeze.is_none()));
    is_active.await.unwrap_or(false) && check_confirmed(public, author).await.is_ok()
}
