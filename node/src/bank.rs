//! The online half of a wallet on a laptop or in the Android app: links to the bank and to village
//! hubs (local relays), and the wallet routes that need them. The rules are in `hundi-service`,
//! shared with the web wallet; this module does their I/O.

mod client;
mod data_plan;
mod delegate_keys;
mod membership;
mod recall;
mod time_jumps;
mod uplink;

pub use client::{BankClient, Dialer, UNREACHABLE, private_authorities, tls_provider};
pub use delegate_keys::DELEGATE_KEYS;
pub use membership::Membership;

use crate::daemon::{Daemon, Remote, Stopped};
use data_encoding::BASE64;
use data_plan::Connectivity;
use delegate_keys::DelegateKeys;
use hundi_api::Problem;
use hundi_api::mesh::{DataPlanChange, DataUse};
use hundi_engine::Engine;
use hundi_ledger::replica::Shelf;
use hundi_service::village_box::BoxName;
use hundi_service::{Refusal, cover, enrolment, online, vouchers, wallet};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use time_jumps::{Jump, Reading};
use uplink::Uplink;

/// The `about` field by which a phone that sleeps asks for signals on its link.
pub const SIGNALS: &str = "signals";

/// Interval between checks for clock jumps, and between polls for the bank's confirmation of a
/// pending enrolment.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of enrolment polls sent at the full rate. By then the owner has probably left the bank,
/// so only one poll in `SLOW_POLL` is sent.
const FAST_POLLS: u64 = 300;
const SLOW_POLL: u64 = 15;
/// Interval, in seconds, between requests for the village (local replication group) that the bank
/// has assigned to the account. An open wallet refreshes it more often anyway.
const VILLAGE_CHECK_S: u32 = 6 * 3_600;
/// Maximum number of village hubs (boxes) connected at once; more than a wallet stores.
const BOXES_MAX: usize = 16;
/// File name of the cached groups module.
const GROUPS_MODULE: &str = "groups.wasm";

/// A running daemon's connection to its bank. Dropping it closes the links.
pub struct BankLink {
    daemon: Daemon,
    membership: Arc<Membership>,
    connectivity: Arc<Connectivity>,
    delegate_keys: Arc<DelegateKeys>,
    uplinks: Mutex<Vec<(Remote, Uplink)>>,
    time: Mutex<Reading>,
    /// When the bank was last asked for a recall on the present connection.
    recall_checked: Mutex<Option<Instant>>,
}

impl fmt::Debug for BankLink {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("BankLink").field(&self.origin()).finish()
    }
}

impl BankLink {
    /// Starts the links. `daemon` must run on [`Membership::clock`].
    pub fn start(daemon: Daemon, membership: Membership) -> Arc<Self> {
        let connectivity = Connectivity::default();
        connectivity.update(|state| state.plan = membership.stored().data_plan);
        let link = Self::start_with(daemon, membership, Arc::new(connectivity));
        tokio::spawn(recall::poll(Arc::downgrade(&link)));
        link
    }

    fn start_with(
        daemon: Daemon,
        membership: Membership,
        connectivity: Arc<Connectivity>,
    ) -> Arc<Self> {
        let membership = Arc::new(membership);
        let link = Arc::new(Self {
            daemon,
            delegate_keys: DelegateKeys::start(Arc::clone(&membership), Arc::clone(&connectivity)),
            connectivity,
            membership,
            uplinks: Mutex::default(),
            time: Mutex::new(Reading::now()),
            recall_checked: Mutex::default(),
        });
        link.update_uplinks();
        tokio::spawn(poll(Arc::downgrade(&link)));
        link
    }

    /// Returns the bank's origin URL.
    pub fn origin(&self) -> &str {
        self.membership.client.origin()
    }

    /// Whether the link to the bank is up.
    pub fn is_online(&self) -> bool {
        self.daemon.uplinks.has_bank()
    }

    /// Returns whether an attempt to connect to the bank is in progress.
    pub fn is_connecting(&self) -> bool {
        let is_active =
            |(remote, uplink): &(Remote, Uplink)| *remote == Remote::Bank && uplink.is_active();
        !self.is_online() && self.uplinks().iter().any(is_active)
    }

    /// Whether the link to the bank is closed to save mobile data.
    pub fn is_resting(&self) -> bool {
        self.uplinks().iter().any(|(_, uplink)| uplink.is_resting())
    }

    /// Returns whether the link is down only because it was closed to save data, with no failed
    /// attempt since.
    pub fn is_reopening(&self) -> bool {
        !self.is_online() && self.uplinks().iter().any(|(_, it)| it.is_resting() || it.is_waking())
    }

    /// Whether the link to the bank closes when it is idle.
    pub fn saves_data(&self) -> bool {
        !self.connectivity.state().keeps_link_open()
    }

    /// Returns whether the owner has chosen to stay connected, at the cost of mobile data and
    /// battery.
    pub fn stays_connected(&self) -> bool {
        self.connectivity.state().plan.stay_connected
    }

    /// Records the platform's report of whether the network is metered and the wallet is on screen.
    pub fn set_platform(&self, is_metered: bool, is_wallet_open: bool) {
        self.connectivity.update(|state| state.platform = Some((is_metered, is_wallet_open)));
    }

    /// Connects to the bank immediately if the link was closed to save data.
    pub fn sync_now(&self) {
        self.connectivity.update(|state| state.sync_requests += 1);
    }

    pub(crate) async fn data_use(&self) -> Result<DataUse, Stopped> {
        let (state, now) = (self.connectivity.state(), self.daemon.clock().now_s());
        let status = self.daemon.ask(move |engine, _| engine.mesh_status(now)).await?;
        Ok(DataUse {
            budget_bytes_per_day: state.plan.budget(self.daemon.is_box()),
            used_today_bytes: status.carried_bytes,
            payers_waiting: status.payers_waiting as u64,
            metered: state.plan.metered,
            is_metered: state.is_metered(),
            is_resting: self.is_resting(),
            stay_connected: state.plan.stay_connected,
        })
    }

    pub(crate) fn set_data_plan(&self, change: &DataPlanChange) -> Result<(), Problem> {
        self.membership.update(|stored| stored.data_plan.apply(change))?;
        let slept_connected = self.connectivity.state().sleeps_connected();
        self.connectivity.update(|state| state.plan = self.membership.stored().data_plan);
        if self.connectivity.state().sleeps_connected() && !slept_connected {
            self.reconnect();
        }
        Ok(())
    }

    /// Waits until the bank signals that the account has something to announce. Only a phone whose
    /// link stays open while it sleeps gets signals.
    pub async fn signalled(&self) {
        self.connectivity.signal.notified().await;
    }

    /// Replaces all connections, after the network has changed.
    pub fn reconnect(&self) {
        self.membership.client.close_idle_connections();
        self.uplinks().iter().for_each(|(_, uplink)| uplink.reconnect());
        self.delegate_keys.reconnect();
    }

    /// Reconnects if the clock was set, or if a link has missed keep-alives while the device slept.
    pub fn resume(&self) {
        let jump = self.time.lock().unwrap_or_else(PoisonError::into_inner).advance(Reading::now());
        if jump == Some(Jump::ClockSet) {
            // The stored offset applied to the old clock setting. Use system time until the next
            // sync with the bank.
            self.membership.set_clock_offset(0, None);
            self.sync_now();
            self.reconnect();
        } else if jump == Some(Jump::Slept) {
            for (remote, uplink) in self.uplinks().iter() {
                if uplink.resume() && *remote == Remote::Bank {
                    self.delegate_keys.reconnect();
                }
            }
            self.daemon.sockets().probe();
        }
    }

    fn uplinks(&self) -> MutexGuard<'_, Vec<(Remote, Uplink)>> {
        self.uplinks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens and closes links to match the stored state.
    fn update_uplinks(&self) {
        let mut uplinks = self.uplinks();
        let stored = self.membership.stored();
        if !stored.enrolment.joined {
            return;
        }
        let boxes = stored.boxes.iter().filter_map(|name| name.parse().ok().map(Remote::Box));
        let wanted: Vec<_> = boxes.take(BOXES_MAX).chain([Remote::Bank]).collect();
        uplinks.retain(|(remote, _)| wanted.contains(remote));
        for remote in wanted {
            if uplinks.iter().any(|(running, _)| *running == remote) {
                continue;
            }
            let (membership, connectivity) = (self.membership.clone(), self.connectivity.clone());
            let uplink =
                Uplink::start(self.daemon.clone(), membership, connectivity, remote.clone());
            uplinks.push((remote, uplink));
        }
    }

    /// Handles a wallet route that requires the device to have joined a bank.
    pub(crate) async fn handle(&self, route: &str, body: Value) -> Result<Value, Problem> {
        if let Some(action) = route.strip_prefix(vouchers::PATH).map(str::to_owned) {
            let (now, is_signing) = (self.daemon.clock().now_s(), action == "sign");
            let answer = self
                .query(move |it, engine, _| vouchers::answer(engine, &it.keys, now, &action, body));
            let claim = answer.await??;
            if is_signing {
                self.membership.record_claim(&claim)?;
            }
            return Ok(claim);
        }
        let membership = &self.membership;
        Ok(match route {
            "/v1/phone" => {
                self.connectivity.update(|state| state.wallet_seen = Some(Instant::now()));
                self.status().await?
            }
            "/v1/bank" => json!(membership.client.bank().await?),
            "/v1/question" => json!(membership.sign(body["about"].as_str().map(str::to_owned))),
            cover::ROUTE if body["about"].is_null() => {
                let next = self.query(|_, engine, _| cover::request(engine)).await?;
                self.request(route, &json!({ "about": next.about })).await?
            }
            recall::REQUESTS => recall::fetch_requests(self, &body).await?,
            "/v1/groups" => self.exchange_groups(&body).await?,
            "/v1/delegate-key" => self.delegate_keys.handle(body).await?,
            "/v1/box" => {
                json!(body["text"].as_str().and_then(BoxName::find).map(|it| it.to_string()))
            }
            "/v1/boxes" => {
                let boxes = Vec::deserialize(&body["boxes"]).map_err(Refusal::input)?;
                membership.update(|stored| stored.boxes = boxes)?;
                self.update_uplinks();
                json!({})
            }
            "/v1/join" => {
                let invitation = body["invitation"].as_str().map(enrolment::parse_invitation);
                let invitation = invitation.transpose()?;
                membership.sync_clock().await?;
                let joined = membership.join(invitation, body["consent"].as_str()).await?;
                self.update_uplinks();
                json!(joined)
            }
            _ => self.request(route, &body).await?,
        })
    }

    /// Like [`Self::request`], but gives up after `timeout`.
    pub(crate) async fn request_within(
        &self,
        route: &str,
        body: &Value,
        timeout: Duration,
    ) -> Result<Value, Problem> {
        let response = tokio::time::timeout(timeout, self.request(route, body)).await;
        response.unwrap_or_else(|_| Err(self.membership.client.unreachable("timed out")))
    }

    /// Sends an online operation to the bank, and tells the engine what it needs of the response.
    pub(crate) async fn request(&self, route: &str, body: &Value) -> Result<Value, Problem> {
        let response = self.membership.request(route, body).await?;
        for control in online::controls_for(route, &response) {
            // If the daemon has stopped, it asks the bank again after its next start.
            _ = self.daemon.control(control).await;
        }
        Ok(response)
    }

    /// Fetches the account's village (local replication group) and the suspended banks, using the
    /// account query with the smallest response.
    async fn refresh_account(&self) -> Result<(), Problem> {
        let body = json!({ "about": format!("credits_since={}", u32::MAX) });
        self.request("/v1/account", &body).await.map(drop)
    }

    async fn query<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Membership, &Engine, &dyn Shelf) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let membership = Arc::clone(&self.membership);
        let answer = self.daemon.ask(move |engine, shelf| query(&membership, engine, shelf));
        answer.await.map_err(|stopped| Refusal { status: 503, ..Refusal::conflict(stopped) })
    }

    async fn status(&self) -> Result<Value, Problem> {
        let status = self.query(|it, engine, shelf| {
            (it.stored().enrolment.status(engine, &it.keys), wallet::carried(engine, shelf))
        });
        let (mut phone, carried) = status.await?;
        let names = |boxes: Vec<BoxName>| boxes.iter().map(ToString::to_string).collect();
        phone.clock_ahead_s = self.membership.stored().clock_ahead_ms / 1_000;
        phone.online = self.is_online();
        phone.boxes = names(self.daemon.uplinks.boxes());
        phone.replaced = names(self.daemon.uplinks.replaced());
        let mut status = json!(phone);
        status["origin"] = json!(self.origin());
        status["carried"] = json!(carried);
        // `trips` lists the bundles of payments that a web wallet carries from hubs to the bank. It
        // is always empty here, because a mesh node relays payments through its replica.
        status["trips"] = json!([]);
        Ok(status)
    }

    async fn exchange_groups(&self, body: &Value) -> Result<Value, Problem> {
        let message = BASE64.decode(body["base64"].as_str().unwrap_or_default().as_bytes());
        let message = message.map_err(Refusal::input)?;
        let headers = [("hundi-question", body["question"].to_string())].into();
        let response = self.membership.client.send_bytes("/v1/groups", headers, Some(message));
        Ok(json!({ "base64": BASE64.encode(&response.await?) }))
    }

    /// Downloads the WebAssembly module for groups from the bank, or returns the cached copy.
    pub(crate) async fn groups_module(&self) -> Option<Vec<u8>> {
        let Membership { home, client, .. } = &*self.membership;
        let path = format!("/page/groups/{GROUPS_MODULE}");
        if self.is_online()
            && let Ok(module) = client.send_bytes(&path, BTreeMap::new(), None).await
        {
            if let Err(error) = home.replace(GROUPS_MODULE, &module) {
                tracing::warn!(%error, "cannot cache the groups module");
            }
            return Some(module.into());
        }
        tokio::fs::read(home.dir().join(GROUPS_MODULE)).await.ok()
    }
}

/// Background task: detects sleep and clock changes, polls for a pending enrolment confirmation,
/// and keeps the daemon in the village (local replication group) assigned to the account.
async fn poll(weak: Weak<BankLink>) {
    let (mut polls, mut village_checked) = (0_u64, None::<u32>);
    while let Some(link) = weak.upgrade() {
        link.resume();
        let (membership, now) = (&link.membership, link.daemon.clock().now_s());
        let is_due = village_checked.is_none_or(|at| now.abs_diff(at) >= VILLAGE_CHECK_S);
        if is_due && link.is_online() && membership.digits().is_none() {
            // Retry soon after a lost connection, but not after the bank has rejected the request.
            let checked = link.refresh_account().await;
            village_checked = (checked.is_ok() || link.is_online()).then_some(now);
        }
        let village = membership.stored().village.and_then(|name| name.parse().ok());
        if link.daemon.follow_village(village).await.is_err() {
            return;
        }
        if link.is_online() && membership.digits().is_some() {
            polls += 1;
            let is_due = polls < FAST_POLLS || polls.is_multiple_of(SLOW_POLL);
            if is_due && let Err(problem) = membership.join(None, None).await {
                tracing::debug!(problem.detail, "cannot poll for the confirmation");
            }
        }
        drop(link);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
