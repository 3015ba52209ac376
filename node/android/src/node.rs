//! Request dispatch and the wallet's life cycle: no keys, joined, reopened after a failure, reset.

use crate::app::{Shared, lock};
use crate::device::Device;
use crate::keys::{DataKey, Locked};
use crate::notifications::Preferences;
use crate::platform::Facts;
use crate::{background, page_store, self_test};
use hundi_api::Problem;
use hundi_api::people::Phone;
use hundi_node::bank::RelayedProblem;
use hundi_node::bank::{BankClient, Dialer};
use hundi_node::daemon::Adapter;
use hundi_node::disk;
use hundi_node::home::{Home, HomeError};
use hundi_service::{Refusal, enrolment};
use serde::Deserialize;
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpStream;

/// With less free space, a storage failure is reported as a full disk.
pub(crate) const LOW_DISK_BYTES: u64 = 32 << 20;

/// The JSON argument of `Native.start`.
#[derive(Deserialize)]
pub(crate) struct Settings {
    pub(crate) dir: PathBuf,
    origin: String,
    /// Connect here instead of resolving the origin.
    bank_address: Option<SocketAddr>,
    pub(crate) listen: Option<Vec<SocketAddr>>,
    pub(crate) mdns: Option<bool>,
}

pub(crate) struct Node {
    pub(crate) settings: Settings,
    pub(crate) key: DataKey,
    pub(crate) client: BankClient,
    pub(crate) shared: Arc<Shared>,
    /// Locked while the wallet's directory is created, opened or removed, and while the page's
    /// records are accessed.
    device: tokio::sync::Mutex<Option<Arc<Device>>>,
}

/// Explains why the wallet cannot be opened.
pub(crate) fn unavailable(settings: &Settings, error: impl Into<anyhow::Error>) -> Refusal {
    let error = error.into();
    let code = match disk::free_bytes(&settings.dir) {
        Some(..LOW_DISK_BYTES) => "full",
        _ if error.is::<Locked>() => "keystore",
        _ => "damaged",
    };
    Refusal { status: 503, detail: format!("{error:#}"), code: Some(code) }
}

fn dialer(address: Option<SocketAddr>, shared: Arc<Shared>) -> Dialer {
    Arc::new(move |host, port| match (address, lock(&shared.facts).bank_network()) {
        (Some(address), _) => Box::pin(TcpStream::connect(address)),
        #[cfg(target_os = "android")]
        (None, Some(network)) => Box::pin(crate::ndk::connect(network, host, port)),
        (None, _) => Box::pin(BankClient::dial(host, port)),
    })
}

impl Node {
    pub(crate) fn new(settings: Settings, key: DataKey, shared: Arc<Shared>) -> Self {
        let dialer = dialer(settings.bank_address, Arc::clone(&shared));
        let client = BankClient::with_dialer(settings.origin.clone(), dialer);
        Self { settings, key, client, shared, device: tokio::sync::Mutex::default() }
    }

    pub(crate) fn facts(&self) -> Facts {
        lock(&self.shared.facts).clone()
    }

    fn wallet_dir(&self) -> PathBuf {
        self.settings.dir.join("wallet")
    }

    /// Returns the running device, starting it if necessary; none if the phone has no keys.
    pub(crate) async fn device(self: &Arc<Self>) -> Result<Option<Arc<Device>>, Refusal> {
        let mut slot = self.device.lock().await;
        slot.take_if(|device| !device.is_running());
        if slot.is_none() {
            let home = match Home::open(&self.wallet_dir()) {
                Err(HomeError::NotInitialised(_)) => return Ok(None),
                home => home.map_err(|error| unavailable(&self.settings, error))?,
            };
            let started = Device::start(self, home).await;
            let (device, listener) = started.map_err(|error| unavailable(&self.settings, error))?;
            background::start(self, slot.insert(Arc::new(device)), listener).await;
        }
        Ok(slot.clone())
    }

    async fn joined_device(self: &Arc<Self>) -> Result<Arc<Device>, Refusal> {
        self.device().await?.ok_or_else(Refusal::not_joined)
    }

    pub(crate) async fn handle(
        self: &Arc<Self>,
        path: &str,
        body: Option<Value>,
    ) -> Result<Value, RelayedProblem> {
        match (path, body) {
            ("/app/platform", Some(body)) => {
                let facts = serde_json::from_value(body).map_err(Refusal::input)?;
                Ok(self.set_facts(facts).await)
            }
            ("/app/preferences", Some(body)) => {
                Preferences::store(&self.settings.dir, body)?;
                Ok(json!({}))
            }
            ("/app/store", Some(body)) => {
                let request = serde_json::from_value(body).map_err(Refusal::input)?;
                let _exclusive = self.device.lock().await;
                let records = page_store::handle(&self.settings.dir, &self.key, &request);
                Ok(
                    json!({ "records": records.map_err(|error| unavailable(&self.settings, error))? }),
                )
            }
            ("/app/nfc", Some(body)) => {
                lock(&self.shared.tag).offer(body["text"].as_str())?;
                Ok(json!({}))
            }
            ("/app/wake", Some(_)) => Ok(json!({ "next_s": background::wake(self).await })),
            ("/app/sync", Some(_)) => {
                self.joined_device().await?.bank.sync_now();
                Ok(json!({}))
            }
            ("/app/self-test", Some(_)) => Ok(self_test::run(self).await),
            ("/app/forget", Some(_)) => Ok(self.forget().await.map(|()| json!({}))?),
            ("/v1/phone", None) => Ok(self.status().await?),
            ("/v1/bank", None) => Ok(json!(self.client.bank().await?)),
            ("/v1/join", Some(body)) => Ok(self.join(body).await?),
            ("/v1/requests", Some(Value::Object(mut request))) => {
                let device = self.joined_device().await?;
                // A session lasts for one sale. A poster is paid through the mesh.
                let is_sale = request.get("standing") != Some(&json!(true));
                request.insert("ble".to_owned(), json!(is_sale && device.has_radio()));
                device.api.relay(path, Some(request.into())).await
            }
            (_, body) => self.joined_device().await?.api.relay(path, body).await,
        }
    }

    async fn set_facts(&self, facts: Facts) -> Value {
        let before = std::mem::replace(&mut *lock(&self.shared.facts), facts.clone());
        if let Some(device) = self.device.lock().await.as_ref() {
            device.bank.set_platform(facts.metered, facts.foreground);
            // An owner who opens the wallet does not wait out the backoff of a metered network.
            let is_cut_off = !device.bank.is_online() && !device.bank.is_reopening();
            let is_opened = facts.foreground && !before.foreground;
            if !facts.has_same_networks(&before) || is_opened && is_cut_off {
                device.bank.reconnect();
            }
            if before.foreground && !facts.foreground {
                device.background.wallet_closed(device.daemon.clock().now_s());
            }
        }
        if facts.foreground && !before.foreground {
            self.shared.radio.wake();
        }
        self.shared.events.refresh_page();
        json!({ "bind_wifi": facts.binds_wifi() })
    }

    async fn status(self: &Arc<Self>) -> Result<Value, Problem> {
        let device = self.device().await?;
        let (mut status, wifi_peers) = match &device {
            Some(device) => (device.api.call("/v1/phone", None).await?, device.wifi_peers().await),
            None => (json!(Phone::default()), 0),
        };
        let adapter = device.as_ref().and_then(|device| device.daemon.bluetooth());
        status["origin"] = json!(self.client.origin());
        status["reopening"] = json!(device.as_ref().is_some_and(|it| it.bank.is_reopening()));
        status["mesh"] = json!({
            "bluetooth": matches!(adapter, Some(Adapter::On { .. })),
            "bluetooth_peers": self.shared.radio.nearby(),
            "wifi_peers": wifi_peers,
            "problems": self.facts().problems(matches!(adapter, Some(Adapter::Off(_)))),
            "integrity": device.map(|device| device.background.integrity_decision()),
        });
        Ok(status)
    }

    async fn join(self: &Arc<Self>, body: Value) -> Result<Value, Problem> {
        if self.device().await?.is_none() {
            enrolment::parse_invitation(body["invitation"].as_str().unwrap_or_default())?;
            let bank = self.client.bank().await?;
            let network = enrolment::network_of(&bank)?;
            let _exclusive = self.device.lock().await;
            let create = || {
                // Fails once there is a genesis file, so keys that are in use are never replaced.
                let home = Home::create(&self.wallet_dir())?;
                self.key.generate(&home, bank.bank)?;
                anyhow::Ok(home.replace("genesis", &network.encode())?)
            };
            if Home::open(&self.wallet_dir()).is_err() {
                create().map_err(|error| unavailable(&self.settings, error))?;
            }
        }
        let device = self.joined_device().await?;
        let joined = device.api.call("/v1/join", Some(body)).await?;
        // The bank decides on the first limit as soon as staff confirm the digits.
        background::report_integrity(self, &device).await;
        Ok(joined)
    }

    /// Deletes the wallet of a phone that the bank has blocked, so that it can join again.
    async fn forget(&self) -> Result<(), Problem> {
        let mut slot = self.device.lock().await;
        let Some(device) = slot.clone() else { return Ok(()) };
        if device.api.call("/v1/phone", None).await?["frozen"] != true {
            return Err(
                Refusal::conflict("this phone's keys are in use: report it lost first").into()
            );
        }
        *slot = None;
        device.daemon.stop().await;
        // One atomic step: keys without their store could sign a sequence number twice.
        let trash = self.settings.dir.join("trash");
        drop(fs::remove_dir_all(&trash));
        fs::rename(self.wallet_dir(), &trash).map_err(Refusal::conflict)?;
        drop(fs::remove_dir_all(&trash));
        Ok(())
    }
}
