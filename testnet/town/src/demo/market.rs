//! Trading phase of the demo: runs one village's scripted payments through the devices' local APIs.

use super::script::{Act, Counts, Script, Village};
use super::{CURRENCY, Progress};
use crate::town::expect::{Expectations, wait_until};
use crate::town::responses::{Request, Row, Signed};
use crate::town::world::{Device, World};
use anyhow::{Context, Result};
use hundi_kit::wait::poll;
use hundi_node::client::ClientError;
use serde_json::json;
use std::time::{Duration, Instant};

/// Number of scripted actions between measurements of the replication latency.
const REPLICATION_SAMPLE_INTERVAL: usize = 10;

/// Results of one village's scripted payments.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// Observed payment counts.
    pub(super) counts: Counts,
    /// Latencies from signing a payment until the payer received the payee's receipt.
    pub(super) answered: Vec<Duration>,
    /// Latencies from signing a payment until every device in the village held it and all earlier
    /// ones.
    pub(super) spread: Vec<Duration>,
    /// Checks of the observed counts against the script.
    pub(super) expectations: Expectations,
}

/// Runner of one village's scripted payments.
pub(super) struct Market<'a> {
    pub(super) world: &'a World,
    pub(super) script: &'a Script,
    pub(super) village: &'a Village,
    /// Indices of all devices in the village, including the courier and the double spender or its
    /// clone.
    pub(super) present: &'a [usize],
    /// Number of log entries that every device holds before the village's scripted payments start.
    pub(super) before: u64,
}

impl Market<'_> {
    /// Executes the village's scripted actions in order.
    pub(super) fn run(&self, progress: &Progress) -> Result<Outcome> {
        let mut outcome = Outcome::default();
        let mut ids: Vec<Option<String>> = Vec::new();
        let mut planned = Counts::default();
        for (at, act) in self.village.acts.iter().enumerate() {
            let begun = Instant::now();
            ids.push(self.execute_action(act, &ids, &mut outcome)?);
            planned.add(act);
            if (at + 1) % REPLICATION_SAMPLE_INTERVAL == 0 && matches!(act, Act::Pay { .. }) {
                self.converge(self.before + planned.entries())?;
                outcome.spread.push(begun.elapsed());
            }
        }
        let name = format!("{}: the market goes as the script says", self.village.name);
        outcome.expectations.equal(&name, &planned, &outcome.counts);
        let Counts { made, refused, refunded, .. } = outcome.counts;
        progress.say(&format!(
            "{}: {made} payments, {refused} of them refused, {refunded} refunds",
            self.village.name
        ));
        Ok(outcome)
    }

    fn execute_action(
        &self,
        act: &Act,
        ids: &[Option<String>],
        outcome: &mut Outcome,
    ) -> Result<Option<String>> {
        match *act {
            Act::Pay { payer, payee, amount_minor } => {
                let request = self.request_payment(payee, amount_minor)?;
                self.pay(payer, &request, outcome).map(Some)
            }
            Act::PayTwice { first, second, payee, amount_minor } => {
                let request = self.request_payment(payee, amount_minor)?;
                let id = self.pay(first, &request, outcome)?;
                self.pay(second, &request, outcome)?;
                Ok(Some(id))
            }
            Act::Refund { of, amount_minor } => {
                let payment = ids.get(of).and_then(Option::as_ref);
                let payment = payment.context("the script refunds an unknown payment")?;
                let (_, payee) = super::script::parties(&self.village.acts, of)
                    .context("the script refunds an unknown payment")?;
                let device = self.device(payee);
                let body = json!({ "payment": payment, "amount_minor": amount_minor });
                let signed: Signed = device.client()?.post("/v1/refunds", &body)?;
                if wait_for_receipt(device, &signed.id)?.state == "received" {
                    outcome.counts.refunded += 1;
                }
                Ok(Some(signed.id))
            }
            Act::HoldBack { payer, payee, amount_minor } => {
                let request = self.request_payment(payee, amount_minor)?;
                let body = json!({ "uri": request.uri });
                match self.device(payer).client()?.post::<Signed>("/v1/payments", &body) {
                    Err(ClientError::Refused { .. }) => outcome.counts.held_back += 1,
                    Err(error) => return Err(error.into()),
                    Ok(_) => outcome.counts.made += 1,
                }
                Ok(None)
            }
        }
    }

    fn device(&self, person: usize) -> &Device {
        &self.world.devices[person]
    }

    fn request_payment(&self, payee: usize, amount_minor: u64) -> Result<Request> {
        request(self.device(payee), amount_minor, "market")
    }

    fn pay(&self, payer: usize, request: &Request, outcome: &mut Outcome) -> Result<String> {
        let begun = Instant::now();
        let row = pay(self.device(payer), request)?;
        outcome.counts.made += 1;
        match row.state.as_str() {
            "received" => outcome.counts.accepted += 1,
            "refused" => outcome.counts.refused += 1,
            _ => {}
        }
        outcome.answered.push(begun.elapsed());
        Ok(row.id)
    }

    /// Waits until every device in the village holds `entries` log entries and has the same digest.
    pub(super) fn converge(&self, entries: u64) -> Result<Duration> {
        let (took, seen) = wait_until(
            || replica_summaries(self.world, self.present),
            |seen| seen.iter().all(|(digest, held)| *held == entries && *digest == seen[0].0),
        )?;
        let name = self.village.name;
        took.with_context(|| {
            let held: Vec<u64> = seen.iter().map(|(_, held)| *held).collect();
            format!("{name} does not come to {entries} entries and one digest: {held:?} entries")
        })
    }

    /// Makes the double-spending device `cheat` pay this village's scripted victim.
    pub(super) fn double_spend(&self, cheat: usize, amount_minor: u64) -> Result<Row> {
        let person = self.village.cheated;
        let request = request(self.device(person), amount_minor, "two goats")?;
        pay(self.device(cheat), &request)
    }

    /// Returns the name of the double spender's victim in this village.
    pub(super) fn victim_name(&self) -> &str {
        &self.script.people[self.village.cheated].name
    }
}

/// Creates a payment request on the payee's device.
pub(super) fn request(payee: &Device, amount_minor: u64, memo: &str) -> Result<Request> {
    let body = json!({
        "amount_minor": amount_minor, "currency": CURRENCY, "memo": memo, "expires_s": 3600,
    });
    Ok(payee.client()?.post("/v1/requests", &body)?)
}

/// Pays a request, and waits for the payee to accept or refuse the payment.
pub(super) fn pay(payer: &Device, request: &Request) -> Result<Row> {
    let body = json!({ "uri": request.uri });
    let signed: Signed = payer.client()?.post("/v1/payments", &body)?;
    wait_for_receipt(payer, &signed.id)
}

/// Polls a payment or refund until the payee has accepted or refused it.
fn wait_for_receipt(device: &Device, id: &str) -> Result<Row> {
    poll(&format!("the receipt of {}'s payment {id}", device.name), || {
        let row: Row = device.client()?.get(&format!("/v1/payments/{id}"))?;
        Ok(Some(row).filter(|row| !matches!(row.state.as_str(), "signed" | "delivered")))
    })
}

/// Returns the replica digest and entry count of each of `devices`.
pub(super) fn replica_summaries(world: &World, devices: &[usize]) -> Result<Vec<(String, u64)>> {
    let core = |device: &usize| {
        let status = world.devices[*device].status()?;
        Ok((status.digest, status.entries))
    };
    devices.iter().map(core).collect()
}
