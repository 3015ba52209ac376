//! Request dispatch and the wallet's life cycle: enrolment, reopening after a failure, and reset.

use crate::app::{Shared, lock};
use crate::device::Device;
use crate::incidents::Incidents;
use crate::keys::{DataKey, Locked};
use crate::notifications::Preferences;
use crate::platform::Facts;
use crate::schedule::Schedule;
use crate::{background, page_store, rounds, self_test};
use hundi_api::Problem;
use hundi_api::phone_wallet::Phone;
use hundi_node::bank::{BankClient, Dialer};
use hundi_node::daemon::{Adapter, Clock};
use hundi_node::disk;
use hundi_node::home::{Home, HomeError};
use hundi_service::online::BankRequest;
use hundi_service::{Refusal, enrolment, wallet};
use serde::Deserialize;
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::net::TcpStream;

/// Free space below which a storage failure is reported as a full disk, in bytes.
pub(crate) const LOW_DISK_BYTES: u64 = 32 << 20;

/// The JSON argument of `Native.start`.
#[derive(Deserialize)]
pub(crate) struct Settings {
    pub(crate) dir: PathBuf,
    origin: String,
    /// Address at which to connect to the bank, instead of resolving `origin`.
    bank_address: Option<SocketAddr>,
    pub(crate) listen: Option<Vec<SocketAddr>>,
    pub(crate) mdns: Option<bool>,
}

pub(crate) struct Node {
    pub(crate) settings: Settings,
    pub(crate) key: DataKey,
    pub(crate) client: BankClient,
    pub(crate) shared: Arc<Shared>,
    pub(crate) schedule: Mutex<Schedule>,
    /// Version code of the app that the bank offers, or 0.
    pub(crate) offered_version: AtomicU64,
    /// The voucher claims that await the bank, or `None` if the page may have changed them.
    pub(crate) open_claims: Mutex<Option<Vec<Value>>>,
    incidents: Mutex<Incidents>,
    /// The running device, if any. The lock also guards creating, opening and removing the wallet's
    /// directory, and access to the UI's stored records.
    device: tokio::sync::Mutex<Option<Arc<Device>>>,
}

/// Builds the 503 error for a wallet that cannot be opened, with the cause as its code: `full`,
/// `keystore` or `damaged`.
pub(crate) fn unavailable(settings: &Settings, error: impl Into<anyhow::Error>) -> Refusal {
    let error = error.into();
    let code = match disk::free_bytes(&settings.dir) {
        Some(..LOW_DISK_BYTES) => "full",
        _ if error.is::<Locked>() => "keystore",
        _ => "damaged",
    };
    Refusal { status: 503, detail: format!("{error:#}"), code: Some(code) }
}

pub(crate) fn system_s() -> u32 {
    Clock::default().now_s()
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
        let incidents = Incidents::load(&settings.dir, system_s()).into();
        let (schedule, device) = (Mutex::default(), tokio::sync::Mutex::default());
        Self {
            settings,
            key,
            client,
            shared,
            schedule,
            offered_version: AtomicU64::new(0),
            open_claims: Mutex::default(),
            incidents,
            device,
        }
    }

    pub(crate) fn incidents(&self) -> MutexGuard<'_, Incidents> {
        lock(&self.incidents)
    }

    pub(crate) fn update_incidents(&self, change: impl FnOnce(&mut Incidents)) {
        let mut incidents = self.incidents();
        let before = incidents.clone();
        change(&mut incidents);
        if *incidents != before {
            incidents.store(&self.settings.dir);
        }
    }

    pub(crate) fn radio_failures(&self) -> Vec<&'static str> {
        let radio = &self.shared.radio;
        let advertising = radio.is_advertising_broken().then_some("advertising-failed");
        advertising
            .into_iter()
            .chain(radio.is_scanning_broken().then_some("scanning-failed"))
            .collect()
    }

    /// Returns the storage, Bluetooth and process failures, and any update, to show on the Nearby screen.
    pub(crate) fn failures(&self) -> Vec<&'static str> {
        let is_full =
            disk::free_bytes(&self.settings.dir).is_some_and(|free| free < LOW_DISK_BYTES);
        let storage = Vec::from_iter(is_full.then_some("storage-full"));
        let is_outdated =
            (1..self.offered_version.load(Ordering::Relaxed)).contains(&self.facts().version_code);
        let (incidents, update) = (
            self.incidents().problems(system_s()),
            Vec::from_iter(is_outdated.then_some("update")),
        );
        [storage, self.radio_failures(), incidents, update].concat()
    }

    pub(crate) fn facts(&self) -> Facts {
        lock(&self.shared.facts).clone()
    }

    fn wallet_dir(&self) -> PathBuf {
        self.settings.dir.join("wallet")
    }

    /// Returns the running device, starting it if necessary, or `None` if the phone has no keys.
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
    ) -> Result<Value, Problem> {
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
                *lock(&self.open_claims) = None;
                Ok(
                    json!({ "records": records.map_err(|error| unavailable(&self.settings, error))? }),
                )
            }
            ("/app/nfc", Some(body)) => {
                lock(&self.shared.tag).set_text(body["text"].as_str())?;
                Ok(json!({}))
            }
            ("/app/wake", Some(_)) => Ok(json!({ "next_s": rounds::run(self).await })),
            ("/app/dismiss", Some(body)) => {
                self.update_incidents(|it| {
                    it.dismiss(body["problem"].as_str().unwrap_or_default())
                });
                Ok(json!({}))
            }
            ("/app/crash", Some(body)) => {
                self.update_incidents(|it| {
                    it.add(body["place"].as_str().unwrap_or("unknown").to_owned())
                });
                Ok(json!({}))
            }
            ("/app/unsettled", Some(_)) => Ok(json!({ "count": self.count_unsettled().await? })),
            ("/app/sync", Some(_)) => {
                self.joined_device().await?.bank.sync_now();
                Ok(json!({}))
            }
            ("/app/approach", Some(body)) => {
                let link = body["uri"].as_str().unwrap_or_default().to_owned();
                let daemon = &self.joined_device().await?.daemon;
                let request = daemon.ask(move |engine, _| wallet::read_with_session(engine, &link));
                daemon
                    .approach(&request.await.map_err(Refusal::conflict)??, body["leave"] == true)
                    .await
                    .map_err(Refusal::conflict)?;
                Ok(json!({}))
            }
            ("/app/self-test", Some(_)) => Ok(self_test::run(self).await),
            ("/app/forget", Some(_)) => Ok(self.delete_wallet().await.map(|()| json!({}))?),
            ("/v1/phone", None) => Ok(self.status().await?),
            ("/v1/bank", None) => Ok(json!(self.client.bank().await?)),
            ("/v1/join/preview", body) => self.client.send(BankRequest::new(path, body)).await,
            ("/v1/join", Some(body)) => Ok(self.join(body).await?),
            ("/v1/requests", Some(Value::Object(mut request))) => {
                let device = self.joined_device().await?;
                // Offer a Bluetooth session only for a single sale. A reusable (standing) request,
                // such as a printed QR code, is paid through the mesh.
                let is_sale = request.get("standing") != Some(&json!(true));
                let is_visible = device.has_radio() && !self.shared.radio.is_advertising_broken();
                request.insert("ble".to_owned(), json!(is_sale && is_visible));
                device.api.call(path, Some(request.into())).await
            }
            (_, body) => self.joined_device().await?.api.call(path, body).await,
        }
    }

    /// Stores the platform state that Java reported, and returns the network settings and wake-up
    /// alarm for Java to apply.
    async fn set_facts(&self, mut facts: Facts) -> Value {
        facts.proven_network = self.facts().proven_network;
        let before = std::mem::replace(&mut *lock(&self.shared.facts), facts.clone());
        let is_opened = facts.foreground && !before.foreground;
        let device = self.device.lock().await.clone();
        if let Some(device) = &device {
            device.bank.set_platform(facts.is_metered(), facts.foreground);
            // Reconnect when the user opens the wallet, rather than wait out a metered network's
            // backoff.
            let is_cut_off = !device.bank.is_online() && !device.bank.is_reopening();
            if !facts.has_same_networks(&before) || is_opened && is_cut_off {
                device.bank.reconnect();
            }
            if before.foreground && !facts.foreground {
                device.background.wallet_closed(device.daemon.clock().now_s());
            }
        }
        self.shared.radio.set_scans_on_demand(!facts.foreground);
        if is_opened {
            self.shared.radio.wake();
        }
        let wake_in_s = rounds::plan(self, device.as_deref(), &facts).await;
        self.update_incidents(|incidents| {
            if device.is_some() {
                incidents.observe(&facts, wake_in_s, system_s());
            } else {
                incidents.forget_alarm();
            }
            if is_opened {
                incidents.add_visit();
            }
        });
        self.shared.events.refresh_page();
        // Receive multicast only when needed: while mDNS listens, every multicast packet wakes the
        // phone.
        let is_prompt = facts.charging || device.is_some_and(|it| it.bank.stays_connected());
        json!({
            "bind_wifi": facts.binds_wifi(),
            "cellular": facts.needs_cellular(),
            "multicast": facts.foreground || facts.in_round || is_prompt && !facts.battery_saver,
            "wake_in_s": wake_in_s,
        })
    }

    async fn status(self: &Arc<Self>) -> Result<Value, Problem> {
        let device = self.device().await?;
        let (mut status, wifi_peers) = match &device {
            Some(device) => (device.api.call("/v1/phone", None).await?, device.wifi_peers().await),
            None => (json!(Phone::default()), 0),
        };
        let adapter = device.as_ref().and_then(|device| device.daemon.bluetooth());
        let facts = self.facts();
        status["origin"] = json!(self.client.origin());
        status["reopening"] = json!(device.as_ref().is_some_and(|it| it.bank.is_reopening()));
        status["mesh"] = json!({
            "bluetooth": matches!(adapter, Some(Adapter::On { .. })),
            "bluetooth_peers": self.shared.radio.nearby(),
            "wifi_peers": wifi_peers,
            "can_scan": facts.can_scan() && !self.shared.radio.is_scanning_broken(),
            "problems": facts.problems(matches!(adapter, Some(Adapter::Off(_))), &self.failures()),
            "maker": facts.maker(),
            "integrity": device.map(|device| device.background.integrity_decision()),
        });
        Ok(status)
    }

    /// Counts the user's payments and vouchers that may not have reached the bank.
    async fn count_unsettled(self: &Arc<Self>) -> Result<usize, Refusal> {
        let Some(device) = self.device().await? else { return Ok(0) };
        let history = device.daemon.ask(|engine, shelf| wallet::history(engine, shelf)).await;
        let payments = history.map_err(Refusal::conflict)?.payments;
        let is_open = |state: &str| matches!(state, "signed" | "delivered" | "received");
        let _exclusive = self.device.lock().await;
        let claims = page_store::records(&self.settings.dir, &self.key, "claims");
        let claims = claims.map_err(|error| unavailable(&self.settings, error))?;
        let vouchers =
            claims.iter().filter(|it| it["is_own"] == true && it["outcome"].is_null()).count();
        Ok(payments.iter().filter(|it| is_open(&it.state)).count() + vouchers)
    }

    async fn join(self: &Arc<Self>, body: Value) -> Result<Value, Problem> {
        if self.device().await?.is_none() {
            enrolment::parse_invitation(body["invitation"].as_str().unwrap_or_default())?;
            let bank = self.client.bank().await?;
            let network = enrolment::network_of(&bank)?;
            let _exclusive = self.device.lock().await;
            let create = || {
                // `Home::create` fails if a genesis file exists, so keys in use are never replaced.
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
        // Report device integrity at once: the bank sets the first offline limit as soon as staff
        // confirm the enrolment code.
        background::report_integrity(self, &device).await;
        Ok(joined)
    }

    /// Deletes the wallet of a phone that the bank has blocked, so that the phone can enrol again.
    async fn delete_wallet(&self) -> Result<(), Problem> {
        let mut slot = self.device.lock().await;
        let Some(device) = slot.clone() else { return Ok(()) };
        if device.api.call("/v1/phone", None).await?["frozen"] != true {
            return Err(
                Refusal::conflict("this phone's keys are in use: report it lost first").into()
            );
        }
        *slot = None;
        device.daemon.stop().await;
        // Remove the directory with one atomic rename: keys that outlived their store could sign a
        // sequence number twice, which counts as a double spend.
        let trash = self.settings.dir.join("trash");
        drop(fs::remove_dir_all(&trash));
        fs::rename(self.wallet_dir(), &trash).map_err(Refusal::conflict)?;
        drop(fs::remove_dir_all(&trash));
        Ok(())
    }
}
