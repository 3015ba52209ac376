//! Load for the chaos test: every device pays the others as fast as it can, and a client submits
//! payment batches to the gateway. Each client records its acknowledgements, and the time of any
//! unanswered request.

use super::PAYMENT_MINOR;
use crate::town::process::LOOK_EVERY;
use crate::town::responses::{Request, Row, Signed};
use anyhow::{Context, Result, ensure};
use hundi_node::client::{Client, ClientError};
use hundi_node::container;
use hundi_people::{Made, Person};
use serde::Deserialize;
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

/// Number of payments per batch submitted to the gateway.
const BATCH: usize = 8;

/// A payment that a device's API has acknowledged.
#[derive(Clone, Debug)]
pub(super) struct Acknowledged {
    pub(super) payer: usize,
    pub(super) payee: usize,
    pub(super) id: String,
    /// Whether the payer's device has reported the payee's acceptance.
    pub(super) received: bool,
}

/// Responses recorded by one device's load client.
#[derive(Debug, Default)]
pub(super) struct DeviceResponses {
    pub(super) acknowledged: Vec<Acknowledged>,
    /// Send time of the payment request that got no response, if any.
    pub(super) unanswered: Option<Instant>,
}

/// Responses recorded by the gateway's load client.
#[derive(Debug, Default)]
pub(super) struct GatewayResponses {
    /// Payments that the gateway acknowledged.
    pub(super) acknowledged: Vec<Made>,
    /// The batch that got no response, with its send time.
    pub(super) unanswered: Option<(Instant, Vec<Made>)>,
}

/// Flags shared between the load threads and the fault injector.
#[derive(Debug, Default)]
pub(super) struct Signals {
    /// Set once a request has been sent to the process targeted by the fault.
    pub(super) request_sent: AtomicBool,
    /// Set to stop the load.
    pub(super) stop: AtomicBool,
}

impl Signals {
    fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Acquire)
    }

    fn mark_request_sent(&self, victim: bool) {
        if victim {
            self.request_sent.store(true, Ordering::Release);
        }
    }
}

/// Makes sequential payments until the load is stopped or the payer's device stops responding.
pub(super) fn pay(
    clients: &[Client],
    payer: usize,
    victim: bool,
    signals: &Signals,
) -> DeviceResponses {
    let mut paid = DeviceResponses::default();
    for turn in 0.. {
        if signals.is_stopped() {
            break;
        }
        let payee = (payer + 1 + turn % (clients.len() - 1)) % clients.len();
        let ask = json!({ "amount_minor": PAYMENT_MINOR, "currency": "INR", "expires_s": 3600 });
        let Ok(request) = clients[payee].post::<Request>("/v1/requests", &ask) else {
            // This payee is down; try the next one.
            std::thread::sleep(LOOK_EVERY);
            continue;
        };
        let sent = Instant::now();
        signals.mark_request_sent(victim);
        match clients[payer].post::<Signed>("/v1/payments", &json!({ "uri": request.uri })) {
            Ok(Signed { id, .. }) => {
                let received = is_received(&clients[payer], &id);
                paid.acknowledged.push(Acknowledged { payer, payee, id, received });
            }
            // The payer has too many unsettled payments, so wait for the bank to settle some.
            Err(ClientError::Refused { .. }) => std::thread::sleep(LOOK_EVERY),
            Err(_) => {
                paid.unanswered = Some(sent);
                break;
            }
        }
    }
    paid
}

/// Returns whether the payer's device already reports the payee's acceptance.
fn is_received(payer: &Client, id: &str) -> bool {
    std::thread::sleep(LOOK_EVERY / 2);
    payer.get::<Row>(&format!("/v1/payments/{id}")).is_ok_and(|row| row.state == "received")
}

#[derive(Deserialize)]
struct SubmitResponse {
    items: Vec<ItemResult>,
}

#[derive(Deserialize)]
struct ItemResult {
    id: String,
    verdict: String,
    reason: Option<String>,
    outcome: Option<String>,
}

/// Submits batches until the load is stopped or the gateway stops responding.
///
/// # Errors
/// Fails if the gateway responds with any outcome other than settled.
pub(super) fn submit_batches(
    gateway: &Client,
    phones: &mut [Person; 2],
    victim: bool,
    signals: &Signals,
) -> Result<GatewayResponses> {
    let mut handed_in = GatewayResponses::default();
    let [payer, payee] = phones;
    while !signals.is_stopped() {
        let pay = |_| payer.pay(&*payee, PAYMENT_MINOR);
        let batch: Vec<Made> = (0..BATCH).map(pay).collect();
        let sent = Instant::now();
        signals.mark_request_sent(victim);
        if !submit_batch(gateway, &batch)? {
            handed_in.unanswered = Some((sent, batch));
            break;
        }
        handed_in.acknowledged.extend(batch);
    }
    Ok(handed_in)
}

/// Submits a batch. Returns `false` if the gateway is unreachable or returns a server error.
///
/// # Errors
/// Fails if the gateway responds without settling every payment.
pub(super) fn submit_batch(gateway: &Client, batch: &[Made]) -> Result<bool> {
    let body = container::encode(batch.iter().map(|it| it.item.as_slice())).context("a batch")?;
    let answer = match gateway.write::<SubmitResponse>("/v1/entries", &body) {
        Ok(answer) => answer,
        Err(ClientError::Refused { status: 500.., .. } | ClientError::Unreachable { .. }) => {
            return Ok(false);
        }
        Err(error) => return Err(error).context("the gateway was handed a batch"),
    };
    let expected = batch.iter().map(|it| it.id.to_string());
    ensure!(answer.items.iter().map(|line| &line.id).eq(&expected.collect::<Vec<_>>()));
    for line in &answer.items {
        let settled = line.outcome.as_deref() == Some("settled");
        let taken = matches!(line.verdict.as_str(), "accepted" | "duplicate");
        ensure!(
            settled && taken,
            "{} is {}, {:?}, {:?}",
            line.id,
            line.verdict,
            line.outcome,
            line.reason
        );
    }
    Ok(true)
}
