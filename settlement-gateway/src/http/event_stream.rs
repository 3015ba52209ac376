//! WebSocket event stream on the admin and public listeners. Each event is one JSON text message.

use axum::Router;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade, close_code};
use axum::http::{HeaderMap, header};
use axum::response::Response;
use axum::routing::get;
use futures::stream::SplitSink;
use futures::{SinkExt, StreamExt};
use hundi_gateway_operations::events::feed::Feed;
use hundi_gateway_operations::events::feed::live::Subscriber;
use hundi_gateway_operations::events::feed::{AccountScope, EventQuery};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::Access;
use hundi_gateway_service::auth::{bearer, customer_login};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::input::{QueryResult, query_params};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_node::api::guard;
use hundi_node::websocket::{self, Limits};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, interval_at, timeout};

const PATH: &str = "/v1/events/socket";
const ACCESS: Access = Access::scoped(&[Read]);
/// WebSocket subprotocol. Browsers cannot set an `Authorization` header on a WebSocket, so they
/// offer this subprotocol and pass their token as a second one.
const PROTOCOL: &str = "hundi";
/// Keep-alive interval. Proxies commonly close connections that are idle for a minute.
const PING_INTERVAL: Duration = Duration::from_secs(45);
/// Send timeout. A subscriber that stops reading is disconnected, and can resume from its cursor.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);
/// WebSocket message size limits. Clients send only control frames. The largest outgoing message,
/// an event with its ledger postings, is a few kilobytes.
const LIMITS: Limits = Limits { incoming_bytes_max: 256, outgoing_bytes_max: 64 << 10 };

/// The listener that accepted the connection, which determines how the token is authenticated.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ListenerKind {
    Admin,
    Public,
}

/// Builds the WebSocket route for one listener.
pub(crate) fn routes<S: Clone + Send + Sync + 'static>(
    app: &Arc<Service>,
    side: ListenerKind,
) -> Router<S> {
    let app = Arc::clone(app);
    Router::new().route(
        PATH,
        get(move |headers, query, upgrade| subscribe(app, side, headers, query, upgrade)),
    )
}

/// Authenticates a token and returns the accounts whose events it may read. `None` means all.
async fn visible_accounts(
    app: &Service,
    side: ListenerKind,
    token: Option<&str>,
) -> Result<AccountScope, Problem> {
    match side {
        ListenerKind::Admin => bearer::authenticate_bearer(app, token, ACCESS).await.map(|_| None),
        ListenerKind::Public => {
            let me = customer_login::authenticate_token(app, token).await?;
            me.check_access(ACCESS).map(|()| Some(me.all_accounts()))
        }
    }
}

async fn subscribe(
    app: Arc<Service>,
    side: ListenerKind,
    headers: HeaderMap,
    query: QueryResult<EventQuery>,
    upgrade: WebSocketUpgrade,
) -> Result<Response, Problem> {
    let offered = headers.get(header::SEC_WEBSOCKET_PROTOCOL).and_then(|it| it.to_str().ok());
    let offered = offered.and_then(|it| it.split(',').map(str::trim).find(|it| *it != PROTOCOL));
    let token = guard::bearer(&headers).or(offered).map(str::to_owned);
    let (filter, after) =
        query_params(query)?.to_filter(visible_accounts(&app, side, token.as_deref()).await?)?;
    let subscriber = Subscriber::new(Arc::clone(&app), filter, after).await?;
    Ok(websocket::accept(upgrade.protocols([PROTOCOL]), LIMITS, move |socket| {
        Box::pin(async move {
            let (mut to, from) = socket.split();
            let incoming = from
                .take_while(|message| ready(!matches!(message, Ok(Message::Close(_)) | Err(_))));
            let (code, reason) = tokio::select! {
                ended = stream_events(&app, (side, token), subscriber, &mut to) => ended,
                _ = incoming.count() => (close_code::NORMAL, ""),
                () = app.domain::<Feed>().subscribers.stopped.cancelled() => (close_code::RESTART, "the gateway is stopping"),
            };
            let close_frame = Message::Close(Some(CloseFrame { code, reason: reason.into() }));
            let _heard = timeout(websocket::CLOSE_TIMEOUT, to.send(close_frame)).await;
        })
    }))
}

/// Streams events until the subscription ends, then returns the WebSocket close code and reason.
async fn stream_events(
    app: &Service,
    (side, token): (ListenerKind, Option<String>),
    mut subscriber: Subscriber,
    socket: &mut SplitSink<&mut WebSocket, Message>,
) -> (u16, &'static str) {
    let again = (close_code::AGAIN, "reconnect with your last cursor");
    let mut pings = interval_at(Instant::now() + PING_INTERVAL, PING_INTERVAL);
    loop {
        let messages = tokio::select! {
            next = subscriber.next() => match next {
                Ok(events) => events.iter().filter_map(|it| serde_json::to_string(&it.linked()).ok()).map(Message::text).collect(),
                Err(_) => return again,
            },
            _ = pings.tick() => vec![Message::Ping(Vec::new().into())],
        };
        // Re-check the token before every send. Close the stream if the session has ended, or if
        // the customer's accounts have changed and the event filter is therefore out of date.
        match Box::pin(visible_accounts(app, side, token.as_deref())).await {
            Ok(scope) if scope == subscriber.filter.scope => {}
            Err(refused) if !refused.is_server_error() => {
                return (close_code::POLICY, "log in again");
            }
            _ => return again,
        }
        let mut messages = futures::stream::iter(messages.into_iter().map(Ok));
        if !matches!(timeout(SEND_TIMEOUT, socket.send_all(&mut messages)).await, Ok(Ok(()))) {
            return again;
        }
    }
}
