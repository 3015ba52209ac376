//! Offline payments between web wallets, each connected to its own shard. They scan each other's
//! codes, so the gateways get the entry and the payee's receipt, and notify both parties.

use super::cluster::{Cluster, Shard};
use super::{Customers, Party};
use crate::bench::customer_api::Connection;
use crate::bench::mesh::{Device, ignore_would_block};
use crate::town::expect::wait_until;
use crate::town::responses::Account;
use anyhow::{Context, Result, ensure};
use hundi_browser::call::{BANK, CallKind};
use hundi_node::daemon::Clock;
use serde_json::{Value, json};
use std::net::TcpStream;
use tokio_tungstenite::tungstenite::client::client_with_config;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Message, WebSocket};

const LIMIT_MINOR: u64 = 100_000;
/// Small, because the buffer is zeroed on every read.
const READ_BUFFER_BYTES: usize = 1_024;

/// The wallets of each shard.
pub(super) struct Wallets(Vec<Vec<Wallet>>);

struct Wallet {
    device: Device,
    socket: WebSocket<TcpStream>,
    account: String,
}

/// Enrols and connects `count` wallets at each shard, and waits until they have their limits.
pub(super) fn enrol(cluster: &Cluster, count: usize) -> Result<Wallets> {
    let mut wallets = Wallets(Vec::new());
    for (at, shard) in cluster.shards.iter().enumerate() {
        wallets.0.push(Vec::new());
        for number in 0..count {
            wallets.0[at].push(Wallet::join(shard, &format!("Phone {at}-{number}"))?);
            wallets.serve()?;
        }
    }
    let are_ready = || {
        wallets.serve()?;
        Ok(wallets.0.iter_mut().flatten().all(|it| it.device.left_minor().is_ok_and(|it| it > 0)))
    };
    ensure!(wait_until(are_ready, |it| *it)?.1, "a wallet has no offline limit");
    Ok(wallets)
}

impl Wallet {
    fn join(Shard { gateway, public }: &Shard, name: &str) -> Result<Self> {
        let (mut device, staff) = (Device::new(name)?, gateway.client());
        let bank = serde_json::from_slice(&Connection::open(*public)?.get("/v1/bank", "")?)?;
        // The invitation is never redeemed, because staff enrol the keys directly.
        let (origin, invitation) = (format!("http://{public}"), Some("a".repeat(26)));
        let keys = device.call(CallKind::Join { bank, origin, invitation }, &[])?;
        let Account { account, .. } =
            staff.post("/v1/accounts", &json!({ "name": name, "currency": "INR" }))?;
        let deposit = json!({ "amount_minor": LIMIT_MINOR });
        staff.post::<Value>(&format!("/v1/accounts/{account}/fund"), &deposit)?;
        let grant = json!({
            "account": account, "author": keys["author"], "sealing_key": keys["sealing_key"],
            "limit_minor": LIMIT_MINOR,
        });
        staff.post::<Value>("/v1/grants", &grant)?;
        device.call(CallKind::Joined { confirmed: true }, &[])?;

        let stream = TcpStream::connect(public)?;
        stream.set_nodelay(true)?;
        let config = Some(WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES));
        let (socket, _) = client_with_config(format!("ws://{public}/v1/link"), stream, config)?;
        socket.get_ref().set_nonblocking(true)?;
        device.outbox.clear();
        device.call(CallKind::Connected(BANK.into()), &[])?;
        Ok(Self { device, socket, account })
    }

    fn serve(&mut self) -> Result<()> {
        while let Some(message) = ignore_would_block(self.socket.read())? {
            if let Message::Binary(frame) = message {
                self.device.call(CallKind::Frame(BANK.into()), &frame)?;
            }
        }
        if self.device.wake_ms.is_some_and(|due| due <= Clock::system_ms()) {
            self.device.call(CallKind::Tick, &[])?;
        }
        let mut frames = self.device.outbox.drain(..);
        frames.try_for_each(|it| ignore_would_block(self.socket.send(it.into())).map(drop))
    }
}

impl Wallets {
    fn device(&mut self, (shard, number): Party) -> &mut Device {
        &mut self.0[shard][number].device
    }
}

impl Customers for Wallets {
    fn account(&self, (shard, number): Party) -> &str {
        &self.0[shard][number].account
    }

    fn pay(&mut self, payer: Party, payee: Party) -> Result<()> {
        let request = self.device(payee).ask("/v1/requests", Some(json!({ "amount_minor": 1 })))?;
        let payment = self.device(payer).pay(json!({ "uri": request["uri"] }))?;
        for (screen, camera) in [(payer, payee), (payee, payer)] {
            let shown = self.device(screen).ask(&format!("{payment}/codes"), None)?;
            let codes = shown["codes"].as_array().filter(|it| !it.is_empty());
            for text in codes.context("a wallet shows no code")? {
                self.device(camera).ask("/v1/codes", Some(json!({ "text": text })))?;
            }
        }
        [payer, payee].into_iter().try_for_each(|(shard, number)| self.0[shard][number].serve())
    }

    fn serve(&mut self) -> Result<()> {
        self.0.iter_mut().flatten().try_for_each(Wallet::serve)
    }
}
