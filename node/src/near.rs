//! The pages of phones: they come to a gateway, and to a village's box, by a WebSocket.

use crate::daemon::Daemon;
use crate::serve;
use axum::Router;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures::{Sink, SinkExt, Stream, StreamExt};
pub use hundi_service::near::{BoxName, BoxNameError, PORT, is_near};
use hundi_transport_websocket::SOCKET_BYTES_MAX;
use std::future::ready;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Pages that are connected at once: some more than the node serves, which says who goes for a newcomer.
const SOCKETS_MAX: usize = 320;
/// For whoever types the address of a box into a browser.
const GREETING: &str =
    "This is a hundi box, and it works. Scan the second code on its paper with your wallet.\n";

/// Where pages come in.
#[derive(Clone, Debug)]
pub struct Door {
    daemon: Daemon,
    places: Arc<Semaphore>,
}

impl Door {
    /// One to that daemon.
    pub fn new(daemon: Daemon) -> Self {
        Self { daemon, places: Arc::new(Semaphore::new(SOCKETS_MAX)) }
    }

    /// Carries the link of a page, if there is room. What is said on it proves itself, whatever site has opened it.
    pub fn carry(&self, upgrade: WebSocketUpgrade) -> Option<Response> {
        let place = Arc::clone(&self.places).try_acquire_owned().ok()?;
        let sockets = self.daemon.sockets().clone();
        let upgrade = upgrade.max_message_size(SOCKET_BYTES_MAX).max_frame_size(SOCKET_BYTES_MAX);
        Some(upgrade.on_upgrade(move |socket| async move {
            let _place = place;
            sockets.carry(frames(socket), false).await;
        }))
    }
}

/// The binary messages of a socket; it ends with anything else that says something.
fn frames(socket: WebSocket) -> impl Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send {
    let frames = socket.take_while(|message| {
        ready(matches!(message, Ok(Message::Binary(_) | Message::Ping(_) | Message::Pong(_))))
    });
    let frames = frames.filter_map(|message| {
        ready(match message {
            Ok(Message::Binary(bytes)) => Some(bytes.to_vec()),
            _ => None,
        })
    });
    Box::pin(
        frames.with(|bytes: Vec<u8>| ready(Ok::<_, axum::Error>(Message::Binary(bytes.into())))),
    )
}

/// Answers pages as a box: those on the local network, or `anybody`.
///
/// # Errors
/// As [`serve::serve`].
pub async fn serve(listener: TcpListener, daemon: Daemon, anybody: bool) -> std::io::Result<()> {
    let link = async |State(door): State<Door>, upgrade: WebSocketUpgrade| {
        door.carry(upgrade).unwrap_or_else(|| StatusCode::SERVICE_UNAVAILABLE.into_response())
    };
    let routes = Router::new().route("/", get(GREETING)).route("/v1/link", get(link));
    let admits = if anybody { |_| true } else { is_near };
    serve::serve_only(listener, routes.with_state(Door::new(daemon)), admits).await
}

/// The addresses at which phones may find a box that listens at `near`, by where its node `listens`.
pub fn hosts(near: SocketAddr, listens: &[SocketAddr]) -> Vec<IpAddr> {
    if !near.ip().is_unspecified() {
        return vec![near.ip()];
    }
    let own = listens.iter().map(SocketAddr::ip);
    own.filter(|it| it.is_ipv4() && !it.is_loopback() && is_near(*it)).collect()
}

/// Parses where a box listens: an address, with a port only where something passes the usual one on to it.
///
/// # Errors
/// What is wrong, in words.
pub fn parse_near(text: &str) -> Result<SocketAddr, String> {
    let alone = |_| text.parse().map(|address| SocketAddr::new(address, PORT));
    let wrong = "not an address of this machine: write 192.168.4.1, or 0.0.0.0 for all of them";
    text.parse().or_else(alone).map_err(|_| wrong.to_owned())
}
