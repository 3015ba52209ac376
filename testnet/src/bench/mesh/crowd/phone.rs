//! One connected phone: a task that carries its device's frames, and pays on order.

use super::super::device::Device;
use anyhow::{Context, Result};
use futures::{SinkExt, StreamExt};
use hundi_browser::call::{BANK, CallKind};
use hundi_node::daemon::Clock;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio_tungstenite::client_async_with_config;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

/// The default of 128 KiB is zeroed at every read.
const READ_BUFFER_BYTES: usize = 4_096;

/// A payment to make. A phone gets the next one only after its outcome.
pub(super) struct Order {
    pub(super) body: Value,
    pub(super) due: Instant,
}

pub(super) enum Event {
    /// The phone has its offline limit.
    Ready { phone: usize, wall_code: Value },
    /// The phone has verified the bank's outcome.
    Settled { phone: usize, latency: Duration },
}

type Reports = Sender<Result<Event>>;

/// Starts a phone, which runs until the returned sender is dropped.
pub(super) fn spawn(
    phone: usize,
    device: Device,
    bank: SocketAddr,
    reports: Reports,
) -> Sender<Order> {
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
    mut orders: Receiver<Order>,
    reports: &Reports,
) -> Result<()> {
    let stream = TcpStream::connect(bank).await?;
    stream.set_nodelay(true)?;
    let config = Some(WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES));
    let url = format!("ws://{bank}/v1/link");
    let (mut socket, _) = client_async_with_config(url, stream, config).await?;
    device.call(CallKind::Connected(BANK.into()), &[])?;
    let (mut is_ready, mut unsettled) = (false, None::<(String, Instant)>);
    loop {
        for frame in std::mem::take(&mut device.outbox) {
            socket.feed(Message::binary(frame)).await?;
        }
        socket.flush().await?;
        let wait_ms = device.wake_ms.map_or(60_000, |due| due.saturating_sub(Clock::system_ms()));
        tokio::select! {
            message = socket.next() => {
                if let Message::Binary(frame) = message.context("the gateway has hung up")?? {
                    device.call(CallKind::Frame(BANK.into()), &frame)?;
                }
            }
            order = orders.recv() => {
                let Some(Order { body, due }) = order else { return Ok(()) };
                unsettled = Some((device.pay(body)?, due));
            }
            () = tokio::time::sleep(Duration::from_millis(wait_ms)) => {
                device.call(CallKind::Tick, &[])?;
            }
        }
        if !is_ready && device.left_minor()? > 0 {
            is_ready = true;
            let mut request = device.ask("/v1/requests", Some(json!({ "standing": true })))?;
            drop(reports.try_send(Ok(Event::Ready { phone, wall_code: request["uri"].take() })));
        }
        if let Some((_, due)) = unsettled.take_if(|(payment, _)| device.is_settled(payment)) {
            drop(reports.try_send(Ok(Event::Settled { phone, latency: due.elapsed() })));
        }
    }
}
