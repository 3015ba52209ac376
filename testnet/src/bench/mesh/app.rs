//! The Android app's node on mobile data, with its wallet closed and notifications on.

use super::bank::Bank;
use super::{PAYMENT_MINOR, wait_until};
use anyhow::{Context, Result, ensure};
use hundi_android::App;
use serde_json::{Value, json};

const DATA_KEY: [u8; 32] = [7; 32];

pub(super) struct Phone(App);

impl Phone {
    pub(super) fn join(bank: &Bank) -> Result<Self> {
        let (phone, dir) = (Self(App::default()), bank.dir.path().join("app"));
        let settings = json!({ "dir": dir, "origin": bank.url(), "listen": [], "mdns": false });
        ensure!(phone.0.start(&settings.to_string(), &DATA_KEY), "the app does not start");
        phone.report_platform(true)?;
        phone.call("/v1/join", json!({ "invitation": bank.invite("App")? }))?;
        bank.confirm(&phone.get("/v1/phone")?["digits"])?;
        wait_until("the app has a limit and the alerts", || {
            let left = phone.get("/v1/balance").ok().and_then(|it| it["left_minor"].as_u64());
            Ok(left >= Some(PAYMENT_MINOR) && phone.alerts_as_of()?.is_some())
        })?;
        phone.report_platform(false)?;
        phone.await_disconnect(|| Ok(())).map(|()| phone)
    }

    fn report_platform(&self, is_foreground: bool) -> Result<Value> {
        let facts = json!({
            "sdk": 34, "model": "Bench", "app_version": "1", "keystore": "tee", "screen_lock": true,
            "default_network": 1, "metered": true, "notifications": true, "foreground": is_foreground,
        });
        self.call("/app/platform", facts)
    }

    fn call(&self, path: &str, body: Value) -> Result<Value> {
        let request = json!({ "id": 1, "path": path, "body": body });
        let mut response: Value = serde_json::from_str(&self.0.call(&request.to_string()))?;
        ensure!(response["refused"].is_null(), "the app refuses {path}: {response}");
        Ok(response["answer"].take())
    }

    fn get(&self, path: &str) -> Result<Value> {
        self.call(path, Value::Null)
    }

    fn alerts_as_of(&self) -> Result<Option<u64>> {
        Ok(self.get("/v1/alerts")?["as_of"].as_u64())
    }

    /// Triggers the half-hourly background sync and waits for it to finish, polling `meanwhile`.
    pub(super) fn sync(&self, mut meanwhile: impl FnMut() -> Result<()>) -> Result<()> {
        let before = self.alerts_as_of()?;
        self.call("/app/sync", json!({}))?;
        wait_until("the app has synced", || {
            meanwhile().and_then(|()| Ok(self.alerts_as_of()? > before))
        })?;
        self.await_disconnect(meanwhile)
    }

    /// Waits until the app has closed its idle connection to the bank.
    pub(super) fn await_disconnect(&self, mut meanwhile: impl FnMut() -> Result<()>) -> Result<()> {
        wait_until("the app disconnects", || {
            meanwhile()?;
            Ok(self.get("/v1/data-plan")?["is_resting"] == true)
        })
    }

    pub(super) fn request(&self, minor: u64) -> Result<Value> {
        Ok(self.call("/v1/requests", json!({ "amount_minor": minor }))?["uri"].take())
    }

    /// Pays a request. Returns the API path of the payment.
    pub(super) fn pay(&self, request: &Value) -> Result<String> {
        let payment = self.call("/v1/payments", json!({ "uri": request }))?;
        Ok(format!("/v1/payments/{}", payment["id"].as_str().context("a payment has an id")?))
    }

    pub(super) fn is_settled(&self, payment: &str) -> bool {
        self.get(payment).is_ok_and(|it| it["state"] == "settled")
    }

    pub(super) fn alerts(&self) -> Result<u64> {
        self.get("/v1/alerts")?["live"].as_u64().context("the app counts its alerts")
    }
}
