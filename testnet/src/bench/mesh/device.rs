//! Runs the web wallet's Rust engine, normally WebAssembly in a browser, as native code without the
//! web worker's networking.

use anyhow::{Context, Result, bail};
use hundi_browser::call::{Call, CallKind};
use hundi_browser::phone::Phone;
use hundi_node::daemon::Clock;
use serde_json::Value;

pub(in crate::bench) struct Device {
    phone: Phone,
    name: String,
    calls: u64,
    /// How far the clock has been advanced, in milliseconds.
    pub(in crate::bench) offset_ms: u64,
    /// Outgoing frames, which the caller must send to the bank.
    pub(in crate::bench) outbox: Vec<Vec<u8>>,
    /// Time at which the device's next timer is due, in Unix milliseconds.
    pub(in crate::bench) wake_ms: Option<u64>,
}

impl Device {
    /// Creates an empty device. Its keys and randomness are derived from `name`.
    pub(in crate::bench) fn new(name: &str) -> Result<Self> {
        let (phone, name) = (Phone::default(), name.to_owned());
        let mut device =
            Self { phone, name, calls: 0, offset_ms: 0, outbox: Vec::new(), wake_ms: None };
        device.call(CallKind::Open { first: 0 }, &[]).map(|_| device)
    }

    pub(in crate::bench) fn call(&mut self, what: CallKind, bytes: &[u8]) -> Result<Value> {
        self.calls += 1;
        let entropy = blake3::hash(format!("{} {}", self.name, self.calls).as_bytes()).to_string();
        let reply = self
            .phone
            .call(Call { now_ms: Clock::system_ms() + self.offset_ms, entropy, what }, bytes);
        self.wake_ms = reply.wake_ms.map(|it| it.saturating_sub(self.offset_ms));
        self.outbox.extend(reply.parts().1.into_iter().map(<[u8]>::to_vec));
        match reply.refused {
            Some(problem) => bail!("{} refuses: {}", self.name, problem.detail),
            None => Ok(reply.answer.unwrap_or_default()),
        }
    }

    pub(in crate::bench) fn ask(&mut self, path: &str, body: Option<Value>) -> Result<Value> {
        self.call(CallKind::Ask { path: path.to_owned(), body }, &[])
    }

    /// Signs a payment. Returns the API path of the payment.
    pub(in crate::bench) fn pay(&mut self, order: Value) -> Result<String> {
        let payment = self.ask("/v1/payments", Some(order))?;
        Ok(format!("/v1/payments/{}", payment["id"].as_str().context("a payment has an id")?))
    }

    pub(in crate::bench) fn is_settled(&mut self, payment: &str) -> bool {
        self.ask(payment, None).is_ok_and(|it| it["state"] == "settled")
    }

    pub(in crate::bench) fn newest_serial(&mut self) -> Result<Option<u64>> {
        let balance = self.ask("/v1/balance", None)?;
        Ok(balance["grants"].as_array().and_then(|it| it.last()?["serial"].as_u64()))
    }

    pub(in crate::bench) fn left_minor(&mut self) -> Result<u64> {
        Ok(self.ask("/v1/balance", None)?["left_minor"].as_u64().unwrap_or(0))
    }
}
