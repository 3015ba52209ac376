//! WebSocket listener through which browser wallets connect to a gateway or a village hub (a local
//! relay).

mod group_relay;
mod vouchers;

use crate::daemon::Daemon;
use crate::home::HomeError;
use crate::serve;
use crate::websocket::{self, Limits};
use axum::Router;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Sink, SinkExt, Stream, StreamExt};
use group_relay::ParcelStore;
use hundi_engine::board::{Board, MESSAGE_BYTES_MAX, Question};
use hundi_ledger::codec;
use hundi_ledger::sync::TAG_ITEM;
pub use hundi_service::village_box::{BoxName, BoxNameError, PORT, is_near};
use hundi_transport_websocket::SOCKET_BYTES_MAX;
use std::future::{pending, ready};
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use vouchers::{Banks, VoucherStore};

/// Maximum number of connected browser wallets. Slightly above the engine's link limit, so that the
/// engine chooses which peer to evict for a new one.
pub const SOCKETS_MAX: usize = 320;
/// Message size limits for a browser wallet's mesh link.
const LINK_LIMITS: Limits =
    Limits { incoming_bytes_max: SOCKET_BYTES_MAX, outgoing_bytes_max: SOCKET_BYTES_MAX };
/// Message size limits for group and voucher relay sessions. The largest response is a full set of
/// voucher codes.
const RELAY_LIMITS: Limits =
    Limits { incoming_bytes_max: MESSAGE_BYTES_MAX, outgoing_bytes_max: 1 << 20 };
/// Maximum number of concurrent group and voucher relay sessions, and the timeout of each.
const RELAY_SESSIONS_MAX: (usize, Duration) = (64, Duration::from_secs(30));
/// Text shown when the hub's address is opened in a browser.
const GREETING: &str =
    "This is a hundi box, and it works. Scan the second code on its paper with your wallet.\n";

/// Accepts WebSocket links from browser wallets, up to a connection limit.
#[derive(Clone, Debug)]
pub struct PhoneListener {
    daemon: Daemon,
    slots: Arc<Semaphore>,
    capacity: usize,
}

impl PhoneListener {
    /// Creates a listener for `daemon` that allows `crowd` connections in addition to
    /// [`SOCKETS_MAX`].
    pub fn new(daemon: Daemon, crowd: usize) -> Self {
        let all = SOCKETS_MAX + crowd;
        Self { daemon, slots: Arc::new(Semaphore::new(all)), capacity: all }
    }

    /// Returns the number of connected wallets.
    pub fn connected(&self) -> usize {
        self.capacity - self.slots.available_permits()
    }

    /// Upgrades the request to a mesh link, or returns `None` if no connection slot is free. The
    /// `Origin` header is not checked, because the link's messages are self-authenticating.
    pub fn carry(&self, upgrade: WebSocketUpgrade) -> Option<Response> {
        self.carry_until(upgrade, Box::pin(pending()))
    }

    /// Like [`Self::carry`], but closes the link when `end` completes.
    pub fn carry_until(
        &self,
        upgrade: WebSocketUpgrade,
        end: BoxFuture<'static, ()>,
    ) -> Option<Response> {
        self.carry_with(upgrade, end, None)
    }

    /// Like [`Self::carry_until`]. With `signals`, the peer is a phone that sleeps: it gets few
    /// keep-alives, and is woken by each signal.
    pub fn carry_with(
        &self,
        upgrade: WebSocketUpgrade,
        end: BoxFuture<'static, ()>,
        signals: Option<BoxStream<'static, ()>>,
    ) -> Option<Response> {
        let place = (Arc::clone(&self.slots).try_acquire_owned().ok()?, serve::socket_place()?);
        let sockets = self.daemon.sockets().clone();
        Some(websocket::accept(upgrade, LINK_LIMITS, move |socket| {
            Box::pin(async move {
                let _place = place;
                let frames = frames_until(socket, end);
                match signals {
                    Some(signals) => {
                        sockets.respond_to_sleeper(frames, signals, bank_of_bulletin).await
                    }
                    None => sockets.carry(frames, false).await,
                }
            })
        }))
    }
}

/// Banks sign a bulletin every minute, which a sleeping phone needs only when it wakes.
fn bank_of_bulletin(message: &[u8]) -> Option<u16> {
    const TAG_BULLETIN: u8 = 5;
    match *message {
        [TAG_ITEM, TAG_BULLETIN, _version, low, high, ..] => Some(u16::from_le_bytes([low, high])),
        _ => None,
    }
}

/// Adapts a WebSocket to a stream and sink of binary messages. The stream ends at any message other
/// than binary, ping or pong.
fn frames(socket: &mut WebSocket) -> impl Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send {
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

/// Like [`frames`], but the stream also ends when `end` completes.
fn frames_until(
    socket: &mut WebSocket,
    end: BoxFuture<'static, ()>,
) -> impl Stream<Item = Vec<u8>> + Sink<Vec<u8>> + Unpin + Send {
    frames(socket).take_until(end)
}

/// Serves one wallet's requests to sync its bill-splitting groups, until one is malformed or a disk
/// write fails.
async fn serve_group_relay(socket: &mut WebSocket, board: Arc<Mutex<ParcelStore>>) -> Option<()> {
    let mut frames = frames(socket);
    loop {
        let (asked, board) = (frames.next().await?, Arc::clone(&board));
        let answer = spawn_blocking(move || {
            let question = Question::decode(&asked).ok()?;
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
            let mut board = board.lock().unwrap_or_else(PoisonError::into_inner);
            board.evict(now);
            let failed =
                |error: &HomeError| tracing::warn!(%error, "failed to store a group's parcel");
            board.answer(&question, now).inspect_err(failed).ok()
        });
        frames.send(codec::encode(&answer.await.ok()??)).await.ok()?;
    }
}

/// Serves a wallet's single voucher sync request.
async fn serve_voucher_sync(
    socket: &mut WebSocket,
    store: Arc<Mutex<VoucherStore>>,
    daemon: Daemon,
) -> Option<()> {
    let mut frames = frames(socket);
    let visit = serde_json::from_slice(&frames.next().await?).ok()?;
    let banks = daemon.ask(|engine, _| Banks::of(engine.replica())).await.ok()?;
    let codes = spawn_blocking(move || {
        store.lock().unwrap_or_else(PoisonError::into_inner).sync_codes(&banks, &visit)
    });
    frames.send(serde_json::to_vec(&codes.await.ok()?).ok()?).await.ok()
}

/// Upgrades the request and runs a relay session with a timeout. Responds with 503 if no slot is
/// free.
fn accept_relay_session(
    slots: &Arc<Semaphore>,
    upgrade: WebSocketUpgrade,
    visit: impl for<'a> FnOnce(&'a mut WebSocket) -> BoxFuture<'a, Option<()>> + Send + 'static,
) -> Response {
    let Ok(place) = Arc::clone(slots).try_acquire_owned() else {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    };
    websocket::accept(upgrade, RELAY_LIMITS, move |socket| {
        Box::pin(async move {
            let _place = place;
            let _ended = timeout(RELAY_SESSIONS_MAX.1, visit(socket)).await;
        })
    })
}

/// Serves browser wallets as a village hub (box). Accepts only local network clients, unless
/// `anybody` is set. Group messages are stored in the directory `groups`, and vouchers in a sibling
/// directory.
///
/// # Errors
/// As for [`serve::serve`].
pub async fn serve(
    listener: TcpListener,
    daemon: Daemon,
    groups: PathBuf,
    anybody: bool,
) -> std::io::Result<()> {
    let voucher_store = Arc::new(Mutex::new(VoucherStore::new(groups.with_file_name("vouchers"))));
    let board = Arc::new(Mutex::new(spawn_blocking(|| ParcelStore::open(groups)).await?));
    let places = Arc::new(Semaphore::new(RELAY_SESSIONS_MAX.0));
    let (same, node) = (Arc::clone(&places), daemon.clone());
    let group_relay = async move |upgrade| {
        accept_relay_session(&places, upgrade, |socket| Box::pin(serve_group_relay(socket, board)))
    };
    let voucher_sync = async move |upgrade| {
        accept_relay_session(&same, upgrade, |socket| {
            Box::pin(serve_voucher_sync(socket, voucher_store, node))
        })
    };
    let link = async |State(phones): State<PhoneListener>, upgrade: WebSocketUpgrade| {
        phones.carry(upgrade).unwrap_or_else(|| StatusCode::SERVICE_UNAVAILABLE.into_response())
    };
    let routes = Router::new().route("/", get(GREETING)).route("/v1/link", get(link));
    let routes =
        routes.route("/v1/groups", get(group_relay)).route("/v1/vouchers", get(voucher_sync));
    let admits = if anybody { |_| true } else { is_near };
    serve::serve_only(listener, routes.with_state(PhoneListener::new(daemon, 0)), admits).await
}

/// Returns the IP addresses at which phones can reach a hub bound to `near`. For a wildcard
/// address, these are the local IPv4 addresses in `listens`.
pub fn hosts(near: SocketAddr, listens: &[SocketAddr]) -> Vec<IpAddr> {
    if !near.ip().is_unspecified() {
        return vec![near.ip()];
    }
    let own = listens.iter().map(SocketAddr::ip);
    own.filter(|it| it.is_ipv4() && !it.is_loopback() && is_near(*it)).collect()
}

/// Parses a hub's listen address. The port is optional, and needed only if the standard port is
/// forwarded to another.
///
/// # Errors
/// Returns a message for the user if `text` is not an IP or socket address.
pub fn parse_near(text: &str) -> Result<SocketAddr, String> {
    let alone = |_| text.parse().map(|address| SocketAddr::new(address, PORT));
    let wrong =
        "not an address of this machine: use one such as 192.168.4.1, or 0.0.0.0 for all of them";
    text.parse().or_else(alone).map_err(|_| wrong.to_owned())
}
