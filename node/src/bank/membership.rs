//! A device's persisted enrolment and settings for its bank (`bank.json`), and the requests that
//! change them.

use super::BankClient;
use super::data_plan::DataPlan;
use super::time_jumps::Setting;
use crate::daemon::Clock;
use crate::home::{Home, HomeError};
use hundi_api::Problem;
use hundi_api::mesh::Metered;
use hundi_api::phone_wallet::{Joined, SignedQuery};
use hundi_engine::Keys;
use hundi_ledger::id::NetworkId;
use hundi_service::Refusal;
use hundi_service::enrolment::{self, Enrolment, Invitation};
use hundi_service::online::{self, BankRequest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Maximum round-trip time of a usable clock sync, in milliseconds. A slower one spans a sleep or a
/// clock change.
const ROUND_TRIP_MS_MAX: u64 = 30_000;

/// The contents of `bank.json`. Fields may be added, with defaults.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Stored {
    pub(super) enrolment: Enrolment,
    pub(super) clock_ahead_ms: i64,
    #[serde(default)]
    clock_setting: Option<Setting>,
    /// Names of the village hubs (local relays) to connect to.
    pub(super) boxes: Vec<String>,
    page_port: Option<u16>,
    /// The payee that each voucher has been signed over to, by voucher number.
    vouchers: BTreeMap<String, String>,
    #[serde(default)]
    pub(super) data_plan: DataPlan,
    /// The name of the village (local replication group) that the bank has assigned to the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) village: Option<String>,
}

impl Stored {
    fn read(home: &Home) -> Result<Option<Self>, HomeError> {
        let Some(bytes) = home.read_membership()? else { return Ok(None) };
        serde_json::from_slice(&bytes).map_err(|_| HomeError::Damaged(home.membership_path()))
    }
}

/// A device that has joined a bank, or is about to. It needs no running daemon.
pub struct Membership {
    pub(super) home: Home,
    pub(super) keys: Keys,
    pub(super) client: BankClient,
    network: NetworkId,
    clock: Clock,
    stored: Mutex<Stored>,
}

impl Membership {
    /// Returns the origin of the bank that the device in `home` has joined, if any.
    ///
    /// # Errors
    /// Fails if `bank.json` is unreadable.
    pub fn origin(home: &Home) -> Result<Option<String>, HomeError> {
        let enrolment = Stored::read(home)?.map(|stored| stored.enrolment);
        Ok(enrolment.filter(|it| it.joined).map(|it| it.origin))
    }

    /// Loads the stored state. The client's origin replaces the stored one, so a bank can change
    /// its address.
    ///
    /// # Errors
    /// Fails if `bank.json` or the genesis file is unreadable.
    pub fn open(home: Home, keys: Keys, client: BankClient) -> Result<Self, HomeError> {
        let mut stored = Stored::read(&home)?.unwrap_or(Stored {
            enrolment: Enrolment::new(String::new()),
            clock_ahead_ms: 0,
            clock_setting: None,
            boxes: Vec::new(),
            page_port: None,
            vouchers: BTreeMap::new(),
            data_plan: DataPlan::default(),
            village: None,
        });
        client.origin().clone_into(&mut stored.enrolment.origin);
        let ahead_s = stored.clock_ahead_ms / 1_000;
        if stored.clock_setting.take_if(|it| !it.still_applies(&Setting::now(), ahead_s)).is_some()
        {
            stored.clock_ahead_ms = 0;
        }
        let (network, clock) = (home.network()?.id(), Clock::default());
        clock.set_ahead_ms(stored.clock_ahead_ms);
        Ok(Self { home, keys, client, network, clock, stored: Mutex::new(stored) })
    }

    /// The clock that this device's daemon must run on.
    pub fn clock(&self) -> Clock {
        self.clock.clone()
    }

    /// Returns the enrolment verification digits, or `None` once the bank's staff have confirmed
    /// them.
    pub fn digits(&self) -> Option<String> {
        self.stored().enrolment.digits(self.network, &self.keys)
    }

    /// The port that a laptop's wallet page was first served on. The browser stores vouchers and
    /// groups under that port.
    pub fn page_port(&self) -> Option<u16> {
        self.stored().page_port
    }

    /// Persists the wallet page's port.
    ///
    /// # Errors
    /// Fails if `bank.json` cannot be written.
    pub fn set_page_port(&self, port: u16) -> Result<(), Problem> {
        self.update(|stored| stored.page_port = Some(port))
    }

    pub(super) fn stored(&self) -> Stored {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Persists a change to `bank.json`, then applies it in memory.
    pub(super) fn update(&self, change: impl FnOnce(&mut Stored)) -> Result<(), Problem> {
        let mut stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
        let mut changed = stored.clone();
        change(&mut changed);
        let bytes = json!(changed).to_string();
        // Compare with the file rather than with memory, because the stored origin may differ.
        if self.home.read_membership().ok().flatten().as_deref() != Some(bytes.as_bytes()) {
            self.home.write_membership(bytes.as_bytes()).map_err(Refusal::conflict)?;
        }
        self.clock.set_ahead_ms(changed.clock_ahead_ms);
        *stored = changed;
        Ok(())
    }

    /// Redeems an invitation. With `None`, polls for the confirmation of the previous one.
    /// `consent` is the language in which the owner has accepted the terms of offline payments.
    ///
    /// # Errors
    /// Fails if the bank rejects the request or is unreachable. Retrying is safe.
    pub async fn join(
        &self,
        invitation: Option<Invitation>,
        consent: Option<&str>,
    ) -> Result<Joined, Problem> {
        let path = match consent {
            None => "/v1/join".to_owned(),
            Some(tag) if tag.chars().all(|it| it.is_ascii_alphanumeric() || it == '-') => {
                format!("/v1/join?consent={tag}")
            }
            Some(_) => return Err(Refusal::input("`consent` must be a language tag").into()),
        };
        let mut enrolment = self.stored().enrolment;
        enrolment.invitation = invitation.or(enrolment.invitation);
        let body = json!(enrolment.join_request(self.network, &self.keys)?);
        if !enrolment.joined {
            // Persist the invitation first: if the response is lost, it is used up and only this
            // device can retry it.
            self.update(|stored| stored.enrolment.invitation = enrolment.invitation)?;
        }
        let joined: Joined = self.client.send(BankRequest::new(&path, Some(body))).await?;
        enrolment.record_joined(joined.confirmed);
        self.update(|stored| stored.enrolment = enrolment)?;
        Ok(joined)
    }

    /// Joins without an invitation, for a device whose keys the bank has already enrolled.
    ///
    /// # Errors
    /// Fails if the bank has not enrolled the device or is unreachable.
    pub async fn join_enrolled(&self) -> Result<(), Problem> {
        self.request("/v1/account", &Value::Null).await?;
        self.update(|stored| _ = stored.enrolment.record_joined(true))
    }

    /// Joins without asking the bank, for a test network that enrols the device itself. A device
    /// that has already joined only stores the client's origin.
    ///
    /// # Errors
    /// Fails if `bank.json` cannot be written.
    pub fn join_test_network(&self, village: Option<String>) -> Result<(), Problem> {
        self.update(|stored| {
            if !stored.enrolment.joined {
                stored.enrolment.record_joined(true);
                stored.village = village;
                // The bank is on this machine, even if the default route is a mobile one.
                stored.data_plan.metered = Metered::No;
            }
        })
    }

    /// Measures and applies the offset between the system clock and the bank's clock.
    ///
    /// # Errors
    /// Fails if the bank is unreachable, or a different bank responds.
    pub async fn sync_clock(&self) -> Result<(), Problem> {
        let sent_ms = Clock::system_ms();
        let bank = self.client.bank().await?;
        if enrolment::network_of(&bank)?.id() != self.network
            || bank.bank != self.keys.author.bank.0
        {
            let detail = format!("{} is not this device's bank", self.client.origin());
            return Err(Refusal::conflict(detail).into());
        }
        let (now_ms, stored_ms) = (Clock::system_ms(), self.stored().clock_ahead_ms);
        if now_ms.abs_diff(sent_ms) > ROUND_TRIP_MS_MAX {
            return Err(self.client.unreachable("timed out"));
        }
        let changed = enrolment::new_clock_offset(stored_ms, now_ms, bank.now_ms);
        if changed.is_none() && (stored_ms == 0 || self.stored().clock_setting.is_some()) {
            return Ok(());
        }
        self.set_clock_offset(changed.unwrap_or(stored_ms), Some(Setting::now()));
        Ok(())
    }

    /// Applies a clock offset even if it cannot be persisted: a full disk must not stop payments
    /// from reaching the bank.
    pub(super) fn set_clock_offset(&self, ahead_ms: i64, setting: Option<Setting>) {
        let change = |stored: &mut Stored| {
            stored.clock_ahead_ms = ahead_ms;
            stored.clock_setting = setting.clone().or(stored.clock_setting.take());
        };
        if let Err(problem) = self.update(change) {
            tracing::warn!(problem.detail, "cannot store the clock offset");
            change(&mut self.stored.lock().unwrap_or_else(PoisonError::into_inner));
            self.clock.set_ahead_ms(ahead_ms);
        }
    }

    /// Persists the payee that a voucher is signed over to, before the signature is released.
    /// Signing it over to a second payee would be a provable double spend, and browser storage is
    /// not durable enough to prevent that.
    pub(super) fn record_claim(&self, claim: &Value) -> Result<(), Problem> {
        let [number, payee] = ["number", "payee"].map(|it| claim[it].as_str().unwrap_or_default());
        self.update(|stored| _ = stored.vouchers.entry(number.into()).or_insert(payee.into()))?;
        if self.stored().vouchers.get(number).is_some_and(|first| first == payee) {
            return Ok(());
        }
        let refusal = Refusal::conflict("this voucher is already signed over to another shop");
        Err(refusal.because(Some("voucher-signed")).into())
    }

    pub(super) fn sign(&self, about: Option<String>) -> SignedQuery {
        let at = self.clock.now_s().into();
        self.stored().enrolment.sign_query(self.network, &self.keys, at, about)
    }

    /// Sends one of the wallet's online operations to the bank.
    pub(super) async fn request(&self, route: &str, body: &Value) -> Result<Value, Problem> {
        let request = || online::request(route, body, |about| self.sign(about));
        let offset = self.stored().clock_ahead_ms;
        let mut response: Result<Value, _> = self.client.send(request()?).await;
        // A signature may be rejected as expired if the system clock has just changed: resync and
        // retry once.
        if response.as_ref().is_err_and(|it| it.status == 401)
            && self.sync_clock().await.is_ok()
            && self.stored().clock_ahead_ms != offset
        {
            response = self.client.send(request()?).await;
        }
        if let (Ok(account), "/v1/account") = (&response, route) {
            let village = account["village"].as_str().map(str::to_owned);
            if village != self.stored().village
                && let Err(problem) = self.update(|stored| stored.village = village)
            {
                tracing::warn!(problem.detail, "cannot store the account's village");
            }
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enrolment_file_in_format_version_1_loads_without_loss() {
        let enrolment =
            json!({ "origin": "https://a", "joined": true, "invitation": Invitation::default() });
        let file = json!({
            "enrolment": enrolment, "clock_ahead_ms": -60_000, "boxes": ["b"], "page_port": 4000,
            "vouchers": { "7": "1-ab" },
        });
        let stored = json!(Stored::deserialize(&file).unwrap());
        file.as_object().unwrap().iter().for_each(|(key, value)| assert_eq!(stored[key], *value));
    }
}
