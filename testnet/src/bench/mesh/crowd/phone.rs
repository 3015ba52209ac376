//! One load-test phone: a task that relays its device's frames over a WebSocket, and pays on
//! command.

use super::super::device::Device;
use anyhow::{Context, Result};
use futures::future::OptionFuture;
use futures::{SinkExt, StreamExt};
use hundi_browser::call::{BANK, CallKind};
use hundi_node::daemon::Clock;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;
use tokio::time::sleep;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

/// WebSocket read buffer size. Kept small because the default 128 KiB buffer is zeroed on every
/// read.
const READ_BUFFER_BYTES: usize = 4_096;

/// Time without a frame from the gateway after which a sync session counts as finished.
const SESSION_IDLE_TIMEOUT: Duration = Duration::from_millis(250);

/// A command for a simulated phone. Wait for [`Event::Done`] before sending the next command,
/// unless this one is [`PhoneCommand::Connect`], [`PhoneCommand::Scan`] or [`PhoneCommand::Skip`].
pub(super) enum PhoneCommand {
    Pay {
        body: Value,
        due: Instant,
        /// The shop that scans the payment before the bank hears of it.
        shop: Option<Sender<PhoneCommand>>,
    },
    /// Scans a payment's codes, signs the receipt, and then drops the sender.
    Scan(Vec<Value>, oneshot::Sender<()>),
    /// Stops sending to the bank.
    Hold,
    /// Sends what was held. Reports nothing of its own.
    Release,
    /// Advances the clock.
    Skip(Duration),
    /// Opens a new connection, and waits for a new grant.
    Renew(SocketAddr),
    /// Opens a new connection.
    Connect(SocketAddr),
    /// Opens a new connection, and waits for its sync session to finish.
    Sync(SocketAddr),
    Disconnect,
}

pub(super) enum Event {
    /// The phone has received its offline spending limit.
    Ready { phone: usize, wall_code: Value },
    /// The phone has completed its command. For a payment, it has verified the bank's settlement.
    Done { phone: usize, latency: Duration },
}

type Reports = Sender<Result<Event>>;

/// Starts a phone, which runs until the returned sender is dropped.
pub(super) fn spawn(
    phone: usize,
    device: Device,
    bank: SocketAddr,
    reports: Reports,
) -> Sender<PhoneCommand> {
    let (sender, orders) = channel(1);
    tokio::spawn(async move {
        if let Err(error) = serve(phone, device, bank, orders, &reports).await {
            drop(reports.try_send(Err(error.context(format!("phone {phone}")))));
        }
    });
    sender
}

async fn serve(
    phone: usize,
    mut device: Device,
    bank: SocketAddr,
    mut orders: Receiver<PhoneCommand>,
    reports: &Reports,
) -> Result<()> {
    let mut socket = Some(connect(&mut device, bank).await?);
    let (mut is_ready, mut unsettled) = (false, None::<(String, Instant)>);
    // Start time of the awaited sync session, and whether the gateway has responded yet.
    let mut session = None::<(Instant, bool)>;
    // The newest serial number before the awaited renewal.
    let mut renewing = None;
    let mut is_held = false;
    let done = |since: Instant| {
        drop(reports.try_send(Ok(Event::Done { phone, latency: since.elapsed() })))
    };
    loop {
        if let Some(socket) = socket.as_mut().filter(|_| !is_held) {
            for frame in std::mem::take(&mut device.outbox) {
                socket.feed(Message::binary(frame)).await?;
            }
            socket.flush().await?;
        }
        let wait_ms = device.wake_ms.map_or(60_000, |due| due.saturating_sub(Clock::system_ms()));
        tokio::select! {
            Some(message) = OptionFuture::from(socket.as_mut().map(StreamExt::next)) => {
                if let Message::Binary(frame) = message.context("the gateway has hung up")?? {
                    device.call(CallKind::Frame(BANK.into()), &frame)?;
                    session = session.map(|(since, _)| (since, true));
                }
            }
            order = orders.recv() => match order {
                None => return Ok(()),
                Some(PhoneCommand::Pay { body, due, shop }) => {
                    unsettled = Some((pay(&mut device, body, shop).await?, due));
                }
                Some(PhoneCommand::Scan(codes, _scanning)) => for text in codes {
                    device.ask("/v1/codes", Some(json!({ "text": text })))?;
                },
                Some(PhoneCommand::Hold) => {
                    is_held = true;
                    done(Instant::now());
                }
                Some(PhoneCommand::Release) => is_held = false,
                Some(PhoneCommand::Skip(time)) => device.offset_ms += time.as_secs() * 1_000,
                Some(order) => {
                    if socket.take().is_some() {
                        device.call(CallKind::Disconnected(BANK.into()), &[])?;
                    }
                    session = matches!(order, PhoneCommand::Sync(_)).then(|| (Instant::now(), false));
                    match order {
                        PhoneCommand::Connect(bank) | PhoneCommand::Sync(bank) => {
                            socket = Some(connect(&mut device, bank).await?);
                        }
                        PhoneCommand::Renew(bank) => {
                            renewing = device.newest_serial()?;
                            socket = Some(connect(&mut device, bank).await?);
                        }
                        _ => done(Instant::now()),
                    }
                }
            },
            () = async { sleep(SESSION_IDLE_TIMEOUT).await }, if matches!(session, Some((_, true))) => {
                session.take().into_iter().for_each(|(since, _)| done(since));
            }
            () = sleep(Duration::from_millis(wait_ms)) => {
                device.call(CallKind::Tick, &[])?;
            }
        }
        if !is_ready && device.left_minor()? > 0 {
            is_ready = true;
            let mut request = device.ask(
                "/v1/requests",
                Some(json!({ "standing": true, "expires_s": 365 * 86_400 })),
            )?;
            drop(reports.try_send(Ok(Event::Ready { phone, wall_code: request["uri"].take() })));
        }
        if renewing.is_some() && device.newest_serial()? > renewing {
            renewing = None;
            done(Instant::now());
        }
        if let Some((_, due)) = unsettled.take_if(|(payment, _)| device.is_settled(payment)) {
            done(due);
        }
    }
}

/// Signs a payment, and shows it to the shop. Returns its API path.
async fn pay(
    device: &mut Device,
    body: Value,
    shop: Option<Sender<PhoneCommand>>,
) -> Result<String> {
    let payment = device.pay(body)?;
    if let Some(shop) = shop {
        let codes = device.ask(&format!("{payment}/codes"), None)?["codes"].take();
        let (scanning, scanned) = oneshot::channel();
        let scan = PhoneCommand::Scan(serde_json::from_value(codes)?, scanning);
        shop.send(scan).await.ok().context("the shop has ended")?;
        _ = scanned.await;
    }
    Ok(payment)
}

async fn connect(device: &mut Device, bank: SocketAddr) -> Result<WebSocketStream<TcpStream>> {
    let stream = TcpStream::connect(bank).await?;
    stream.set_nodelay(true)?;
    let config = Some(WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES));
    let (socket, _) =
        client_async_with_config(format!("ws://{bank}/v1/link"), stream, config).await?;
    device.outbox.clear();
    device.call(CallKind::Connected(BANK.into()), &[]).map(|_| socket)
}
