//! Emulates the web wallet's worker, with the same HTTP requests and WebSocket frames.

use super::bank::Bank;
use super::device::Device;
use super::{PAYMENT_MINOR, wait_until};
use crate::town::tcp_proxy::Road;
use anyhow::{Context, Result};
use hundi_browser::call::{BANK, CallKind};
use hundi_kit::http::Http;
use hundi_node::daemon::Clock;
use serde_json::{Value, json};
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

pub(super) struct Wallet {
    device: Device,
    proxy: SocketAddr,
    http: Http,
    socket: Option<WebSocket<TcpStream>>,
    pub(super) alerts_after_first_session: u64,
}

impl Wallet {
    /// Creates a wallet, enrols it at the bank and leaves it connected.
    pub(super) fn join(bank: &Bank, meter: &Road, name: &str) -> Result<Self> {
        let mut wallet = Self {
            device: Device::new(name)?,
            proxy: meter.from,
            http: Http::new(format!("http://{}", meter.from)),
            socket: None,
            alerts_after_first_session: 0,
        };
        let (shown, invitation) = (wallet.sync_clock()?, Some(bank.invite(name)?));
        let join =
            CallKind::Join { bank: serde_json::from_value(shown)?, origin: bank.url(), invitation };
        let join = wallet.call(join, &[])?;
        wallet.http.call("/v1/join", Some(&join))?;
        wallet.call(CallKind::Joined { confirmed: false }, &[])?;
        bank.confirm(&wallet.ask("/v1/phone", None)?["digits"])?;
        wallet.call(CallKind::Joined { confirmed: true }, &[])?;
        wallet.connect()?;
        wallet.alerts_after_first_session = wallet.alerts()?;
        wait_until("a wallet has its limit", || {
            wallet.serve().and_then(|()| wallet.has_both_grants())
        })?;
        Ok(wallet)
    }

    fn call(&mut self, what: CallKind, bytes: &[u8]) -> Result<Value> {
        let answer = self.device.call(what, bytes);
        self.flush().and(answer)
    }

    fn flush(&mut self) -> Result<()> {
        let frames = std::mem::take(&mut self.device.outbox);
        let Some(socket) = &mut self.socket else { return Ok(()) };
        frames.into_iter().try_for_each(|it| ignore_would_block(socket.send(it.into())).map(drop))
    }

    fn ask(&mut self, path: &str, body: Option<Value>) -> Result<Value> {
        self.call(CallKind::Ask { path: path.to_owned(), body }, &[])
    }

    fn sync_clock(&mut self) -> Result<Value> {
        let bank = self.http.call("/v1/bank", None)?;
        let bank_ms = bank["now_ms"].as_u64().context("a bank has a clock")?;
        self.call(CallKind::Clock { bank_ms }, &[]).map(|_| bank)
    }

    /// Connects to the bank, and waits until a sync session has refreshed the list of frozen
    /// phones.
    pub(super) fn connect(&mut self) -> Result<()> {
        self.sync_clock()?;
        let stream = TcpStream::connect(self.proxy)?;
        stream.set_nodelay(true)?;
        let (socket, _) = tungstenite::client(format!("ws://{}/v1/link", self.proxy), stream)?;
        socket.get_ref().set_nonblocking(true)?;
        self.socket = Some(socket);
        let before = self.ask("/v1/alerts", None)?["as_of"].as_u64();
        self.call(CallKind::Connected(BANK.into()), &[])?;
        wait_until("a wallet has synced", || {
            self.serve()?;
            Ok(self.ask("/v1/alerts", None)?["as_of"].as_u64() > before)
        })
    }

    /// Handles all received frames, and fires the timer if it is due.
    pub(super) fn serve(&mut self) -> Result<()> {
        while let Some(socket) = &mut self.socket {
            match ignore_would_block(socket.read())? {
                Some(Message::Binary(frame)) => self.call(CallKind::Frame(BANK.into()), &frame)?,
                Some(_) => continue,
                None => break,
            };
        }
        if self.device.wake_ms.is_some_and(|due| due <= Clock::system_ms()) {
            self.call(CallKind::Tick, &[])?;
        }
        Ok(())
    }

    pub(super) fn disconnect(&mut self) -> Result<()> {
        self.serve()?;
        self.socket = None;
        self.call(CallKind::Disconnected(BANK.into()), &[]).map(drop)
    }

    pub(super) fn request(&mut self, minor: u64) -> Result<Value> {
        Ok(self.ask("/v1/requests", Some(json!({ "amount_minor": minor })))?["uri"].take())
    }

    /// Pays a request. Returns the API path of the payment.
    pub(super) fn pay(&mut self, request: &Value) -> Result<String> {
        let payment = self.device.pay(json!({ "uri": request }));
        self.flush().and(payment)
    }

    pub(super) fn is_settled(&mut self, payment: &str) -> bool {
        self.device.is_settled(payment)
    }

    pub(super) fn left_minor(&mut self) -> Result<u64> {
        self.device.left_minor()
    }

    pub(super) fn has_both_grants(&mut self) -> Result<bool> {
        Ok(self.left_minor()? > PAYMENT_MINOR)
    }

    pub(super) fn alerts(&mut self) -> Result<u64> {
        self.ask("/v1/alerts", None)?["live"].as_u64().context("a wallet counts its alerts")
    }
}

/// Maps `WouldBlock` to `None`. An unsent frame stays queued, and the next read flushes it.
pub(in crate::bench) fn ignore_would_block<T>(result: tungstenite::Result<T>) -> Result<Option<T>> {
    match result {
        Err(tungstenite::Error::Io(error)) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => Ok(Some(result?)),
    }
}
