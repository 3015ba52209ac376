//! The drill's load generator: customers pay a shop, and retry each payment at the next gateway
//! with the same idempotency key until it is acknowledged. A payer's nth payment is for n minor
//! units, which identifies it in the journal independently of keys and ids.

use super::customers::{ATTEMPT_TIMEOUT, Api, Customer, RETRY_DELAY, Request, string_field};
use anyhow::{Result, anyhow, bail, ensure};
use hundi_transports::conformance::PATIENCE;
use serde_json::json;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// A customer's pause between payments.
const THINK_TIME: Duration = Duration::from_millis(150);

/// An acknowledged payment.
#[derive(Clone, Debug)]
pub(super) struct Payment {
    pub(super) payer: usize,
    pub(super) amount_minor: u64,
    pub(super) id: String,
    /// Index of the gateway that acknowledged the payment.
    pub(super) gateway: usize,
    pub(super) attempts: usize,
    pub(super) first_sent: Instant,
    pub(super) acknowledged: Instant,
}

#[derive(Debug, Default)]
struct Shared {
    payments: Mutex<Vec<Payment>>,
    /// When set, customers complete their current payment and stop.
    is_finishing: AtomicBool,
    /// When set, customers abandon their current payment and stop.
    is_aborted: AtomicBool,
}

impl Shared {
    fn payments(&self) -> MutexGuard<'_, Vec<Payment>> {
        self.payments.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug)]
pub(super) struct Load {
    shared: Arc<Shared>,
    customers: Vec<JoinHandle<Result<()>>>,
}

impl Load {
    pub(super) fn start(api: &Api, payers: &[Customer], shop: &Customer) -> Self {
        let shared = Arc::<Shared>::default();
        let start = |(number, payer): (usize, &Customer)| {
            let (api, payer, shop, shared) =
                (api.clone(), payer.clone(), shop.clone(), shared.clone());
            std::thread::spawn(move || keep_paying(&api, number, &payer, &shop, &shared))
        };
        let customers = payers.iter().enumerate().map(start).collect();
        Self { shared, customers }
    }

    /// Returns whether every customer, and each of `gateways`, has completed a payment that began
    /// after `since`. Fails if a payment was rejected.
    pub(super) fn is_served(&mut self, since: Instant, gateways: &[usize]) -> Result<bool> {
        if let Some(at) = self.customers.iter().position(JoinHandle::is_finished) {
            join(self.customers.remove(at))?;
            bail!("a customer stopped paying");
        }
        let payments = self.shared.payments();
        let recent = || payments.iter().filter(|it| it.first_sent >= since);
        Ok((0..self.customers.len()).all(|payer| recent().any(|it| it.payer == payer))
            && gateways.iter().all(|gateway| recent().any(|it| it.gateway == *gateway)))
    }

    /// Completes the payments in progress, so that no outcome is unknown, and returns all payments.
    pub(super) fn finish(mut self) -> Result<Vec<Payment>> {
        self.shared.is_finishing.store(true, Ordering::Release);
        self.customers.drain(..).try_for_each(join)?;
        Ok(std::mem::take(&mut *self.shared.payments()))
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.shared.is_aborted.store(true, Ordering::Release);
    }
}

fn join(customer: JoinHandle<Result<()>>) -> Result<()> {
    customer.join().map_err(|_| anyhow!("a customer's thread panicked"))?
}

/// Builds a payment request. The same arguments give the same idempotency key.
pub(super) fn request<'r>(payer: &'r Customer, shop: &Customer, amount_minor: u64) -> Request<'r> {
    Request {
        path: "/v1/payments",
        token: &payer.token,
        key: Some(format!("drill-{amount_minor}")),
        body: Some(json!({ "to": shop.account, "amount_minor": amount_minor })),
    }
}

fn keep_paying(
    api: &Api,
    number: usize,
    payer: &Customer,
    shop: &Customer,
    shared: &Shared,
) -> Result<()> {
    let (mut gateway, mut amount_minor) = (number, 0);
    while !shared.is_finishing.load(Ordering::Acquire) {
        amount_minor += 1;
        let (request, first_sent) = (request(payer, shop, amount_minor), Instant::now());
        let mut attempts = 0;
        let response = loop {
            ensure!(!shared.is_aborted.load(Ordering::Acquire), "aborted");
            ensure!(first_sent.elapsed() < PATIENCE, "a payment was never acknowledged");
            // Round robin without health checks, so a failed gateway keeps getting requests.
            (gateway, attempts) = ((gateway + 1) % 3, attempts + 1);
            match api.attempt(gateway, &request, ATTEMPT_TIMEOUT)? {
                Some(response) => break response,
                None => std::thread::sleep(RETRY_DELAY),
            }
        };
        let (id, acknowledged) = (string_field(&response, "id")?, Instant::now());
        let payer = number;
        let payment =
            Payment { payer, amount_minor, id, gateway, attempts, first_sent, acknowledged };
        shared.payments().push(payment);
        std::thread::sleep(THINK_TIME);
    }
    Ok(())
}
