//! The web wallet's device, which browsers run as WebAssembly. This module plays its worker: it
//! makes the same requests and carries the same frames.

use super::bank::Bank;
use super::meter::Meter;
use super::{PAYMENT_MINOR, until};
use anyhow::{Context, Result, bail};
use hundi_browser::call::{BANK, Call, CallKind};
use hundi_browser::phone::Phone;
use hundi_node::daemon::Clock;
use serde_json::{Value, json};
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

pub(super) struct Wallet {
    device: Phone,
    name: String,
    calls: u64,
    proxy: SocketAddr,
    http: ureq::Agent,
    socket: Option<WebSocket<TcpStream>>,
    wake_ms: Option<u64>,
    pub(super) alerts_after_first_session: u64,
}

impl Wallet {
    /// Joins the bank and stays connected.
    pub(super) fn join(bank: &Bank, meter: &Meter, name: &str) -> Result<Self> {
        let mut wallet = Self {
            device: Phone::default(),
            name: name.to_owned(),
            calls: 0,
            proxy: meter.address,
            http: ureq::Agent::config_builder().proxy(None).build().into(),
            socket: None,
            wake_ms: None,
            alerts_after_first_session: 0,
        };
        wallet.call(CallKind::Open { first: 0 }, &[])?;
        let (shown, invitation) = (wallet.sync_clock()?, Some(bank.invite(name)?));
        let join =
            CallKind::Join { bank: serde_json::from_value(shown)?, origin: bank.url(), invitation };
        let join = wallet.call(join, &[])?;
        wallet.http.post(format!("http://{}/v1/join", wallet.proxy)).send_json(join)?;
        wallet.call(CallKind::Joined { confirmed: false }, &[])?;
        bank.confirm(&wallet.ask("/v1/phone", None)?["digits"])?;
        wallet.call(CallKind::Joined { confirmed: true }, &[])?;
        wallet.connect()?;
        wallet.alerts_after_first_session = wallet.alerts()?;
        until("a wallet has its limit", || wallet.serve().and_then(|()| wallet.has_both_grants()))?;
        Ok(wallet)
    }

    fn call(&mut self, what: CallKind, bytes: &[u8]) -> Result<Value> {
        self.calls += 1;
        let entropy = blake3::hash(format!("{} {}", self.name, self.calls).as_bytes()).to_string();
        let reply = self.device.call(Call { now_ms: Clock::system_ms(), entropy, what }, bytes);
        self.wake_ms = reply.wake_ms;
        if let Some(socket) = &mut self.socket {
            for frame in reply.parts().1 {
                ignore_would_block(socket.send(Message::binary(frame.to_vec())))?;
            }
        }
        match reply.refused {
            Some(problem) => bail!("{} refuses: {}", self.name, problem.detail),
            None => Ok(reply.answer.unwrap_or_default()),
        }
    }

    fn ask(&mut self, path: &str, body: Option<Value>) -> Result<Value> {
        self.call(CallKind::Ask { path: path.to_owned(), body }, &[])
    }

    fn sync_clock(&mut self) -> Result<Value> {
        let url = format!("http://{}/v1/bank", self.proxy);
        let bank: Value = self.http.get(url).call()?.body_mut().read_json()?;
        let bank_ms = bank["now_ms"].as_u64().context("a bank has a clock")?;
        self.call(CallKind::Clock { bank_ms }, &[]).map(|_| bank)
    }

    /// Connects, and returns once a session has brought a newer list of alerts.
    pub(super) fn connect(&mut self) -> Result<()> {
        self.sync_clock()?;
        let stream = TcpStream::connect(self.proxy)?;
        stream.set_nodelay(true)?;
        let (socket, _) = tungstenite::client(format!("ws://{}/v1/link", self.proxy), stream)?;
        socket.get_ref().set_nonblocking(true)?;
        self.socket = Some(socket);
        let before = self.ask("/v1/alerts", None)?["as_of"].as_u64();
        self.call(CallKind::Connected(BANK.into()), &[])?;
        until("a wallet has synced", || {
            self.serve()?;
            Ok(self.ask("/v1/alerts", None)?["as_of"].as_u64() > before)
        })
    }

    /// Handles the frames that have arrived, and the timer if it is due.
    pub(super) fn serve(&mut self) -> Result<()> {
        while let Some(socket) = &mut self.socket {
            match ignore_would_block(socket.read())? {
                Some(Message::Binary(frame)) => self.call(CallKind::Frame(BANK.into()), &frame)?,
                Some(_) => continue,
                None => break,
            };
        }
        if self.wake_ms.is_some_and(|due| due <= Clock::system_ms()) {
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

    /// Returns the payment's route.
    pub(super) fn pay(&mut self, request: &Value) -> Result<String> {
        let payment = self.ask("/v1/payments", Some(json!({ "uri": request })))?;
        Ok(format!("/v1/payments/{}", payment["id"].as_str().context("a payment has an id")?))
    }

    pub(super) fn is_settled(&mut self, payment: &str) -> bool {
        self.ask(payment, None).is_ok_and(|it| it["state"] == "settled")
    }

    pub(super) fn left_minor(&mut self) -> Result<u64> {
        Ok(self.ask("/v1/balance", None)?["left_minor"].as_u64().unwrap_or(0))
    }

    pub(super) fn has_both_grants(&mut self) -> Result<bool> {
        Ok(self.left_minor()? > PAYMENT_MINOR)
    }

    pub(super) fn alerts(&mut self) -> Result<u64> {
        self.ask("/v1/alerts", None)?["live"].as_u64().context("a wallet counts its alerts")
    }
}

/// A frame that cannot be sent yet stays queued, and the next read flushes it.
fn ignore_would_block<T>(result: tungstenite::Result<T>) -> Result<Option<T>> {
    match result {
        Err(tungstenite::Error::Io(error)) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => Ok(Some(result?)),
    }
}
