//! The simulated customer of one seed, who pays and retries, and the provider webhooks for those
//! payments.

use super::Counts;
use super::faults::{Checkout, Faults, Kind, Plan, ROUNDS, RUNS_PER_BATCH, WebhookFault};
use super::site::Site;
use crate::counter::PASSWORD;
use crate::events::text;
use crate::external::{FUNDS, Providers};
use hundi_kit::wait::wait_for;
use hundi_qr::{MerchantAccount, MerchantCode, Scheme};
use hundi_rails::simulator::{Simulator, Webhook};
use hundi_rails::{Money, Status};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::thread;

pub const CURRENCIES: [&str; 2] = ["NGN", "MYR"];

/// An HTTP client for simulated customers and providers, which retries each request until a gateway
/// responds.
pub struct Client {
    base: String,
    providers: Arc<Providers>,
    faults: Arc<Faults>,
    counts: Counts,
    /// Set when a request is stopped by an outage, a circuit breaker or a rate limit.
    pub needs_time: AtomicBool,
    is_abandoned: AtomicBool,
}

/// A drop guard that stops the client's retries if the thread that restarts the gateway panics.
pub struct Abandon<'a>(&'a AtomicBool);

impl Drop for Abandon<'_> {
    fn drop(&mut self) {
        self.0.store(thread::panicking(), SeqCst);
    }
}

impl Client {
    pub fn new(site: &Site, faults: &Arc<Faults>, counts: &Counts) -> Self {
        Self {
            base: site.public.base().to_owned(),
            providers: Arc::clone(&site.providers),
            faults: Arc::clone(faults),
            counts: counts.clone(),
            needs_time: AtomicBool::new(false),
            is_abandoned: AtomicBool::new(false),
        }
    }

    pub fn abandon_on_panic(&self) -> Abandon<'_> {
        Abandon(&self.is_abandoned)
    }

    fn post(&self, path: &str, headers: &[(String, String)], body: &[u8]) -> (u16, Value) {
        let mut is_cut = false;
        let response = wait_for(path, || {
            assert!(!self.is_abandoned.load(SeqCst), "the batch has failed");
            let request = hundi_kit::http::agent().post(format!("{}{path}", self.base));
            let request = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
            let response = request
                .send(body)
                .and_then(|mut it| Ok((it.status().as_u16(), it.body_mut().read_json::<Value>()?)));
            is_cut |= response.is_err();
            let (status, body) = response.ok()?;
            if status == 429 || body["code"] == "rail-unavailable" {
                self.needs_time.store(true, SeqCst);
            }
            (![429, 503].contains(&status)).then_some((status, body))
        });
        if is_cut && path == "/v1/external-payments" {
            self.counts.add("client: retry after a kill");
        }
        response
    }

    fn provider(&self, rail: &str) -> &Simulator {
        self.providers.named().into_iter().find(|(name, _)| *name == rail).unwrap().1
    }
}

pub struct Run {
    /// The customer's account IDs, one for each of the [`CURRENCIES`].
    pub accounts: [String; 2],
    pub plans: [Plan; ROUNDS],
    token: String,
    merchant_id: String,
}

/// A payment as observed by the customer, from outside the bank.
pub struct Outcome<'a> {
    pub run: &'a Run,
    pub plan: &'a Plan,
    /// The payment rail named in the quote.
    pub planned_rail: String,
    /// The request that executed the quote, followed by its response. Both are null for an incoming
    /// payment.
    pub request: Value,
    pub response: Value,
    /// Whether a restore may lose this payment. It may lose those of the last second that have not
    /// reached a provider.
    pub may_be_lost: bool,
    /// The payment rail and reference to use in this payment's webhooks.
    subject: Option<(String, String)>,
    is_checkout_used: bool,
    owes_webhook: bool,
}

impl Run {
    pub fn open(site: &Site, seed: u64) -> Self {
        let (staff, phone) = (site.staff(), format!("+23480355500{:02}", seed % RUNS_PER_BATCH));
        let accounts = CURRENCIES.map(|currency| {
            let opened =
                staff.ok("/v1/accounts", &json!({ "name": "Amina", "currency": currency }));
            let account = text(&opened["account"]).to_owned();
            staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": FUNDS }));
            let is_second = currency != CURRENCIES[0];
            let holder =
                json!({ "account": account, "phone": phone, "tier": 3, "same_person": is_second });
            staff.ok("/v1/holders", &holder);
            account
        });
        let link = staff.ok(&format!("/v1/holders/{}/link", accounts[0]), &json!({}));
        let secret = text(&link["url"]).split_once("#set=").unwrap().1;
        let login =
            site.public.ok("/v1/passwords", &json!({ "secret": secret, "password": PASSWORD }));
        Self {
            plans: std::array::from_fn(|round| Plan::new(seed, round)),
            token: text(&login["token"]).to_owned(),
            merchant_id: site.merchant_id(&accounts[1]),
            accounts,
        }
    }

    fn post(&self, client: &Client, path: &str, key: Option<u64>, body: &Value) -> Value {
        let mut headers = vec![
            ("authorization".to_owned(), format!("Bearer {}", self.token)),
            ("content-type".to_owned(), "application/json".to_owned()),
        ];
        headers.extend(key.map(|it| ("idempotency-key".to_owned(), it.to_string())));
        client.post(path, &headers, body.to_string().as_bytes()).1
    }

    pub fn execute(&self, client: &Client, plan: &Plan, request: &Value) -> Value {
        self.post(client, "/v1/external-payments", Some(plan.minor), request)
    }

    fn quote_request(&self, plan: &Plan) -> Value {
        let (minor, to, ringgit) = (plan.minor, plan.destination(), &self.accounts[1]);
        let qr = |scheme| {
            let accounts = vec![MerchantAccount { scheme, id: to.clone(), acquirer: None }];
            let (name, amount_minor) = ("Ali".to_owned(), Some(minor));
            let code = MerchantCode { accounts, name, amount_minor, ..MerchantCode::default() };
            json!({ "type": "qr", "account": ringgit, "code": hundi_qr::write(&code).unwrap() })
        };
        let mut body = match plan.kind {
            Kind::Withdrawal => {
                json!({ "type": "withdrawal", "bank": "044", "account_number": to })
            }
            Kind::Airtime => json!({ "type": "airtime", "service": "mtn", "phone": to }),
            Kind::Qr => qr(Scheme::Boost),
            Kind::ConvertedQr => qr(Scheme::PayNow),
            Kind::Deposit => json!({ "type": "deposit" }),
            Kind::Exchange => json!({ "type": "exchange", "to": ringgit }),
            Kind::Collection => unreachable!("a collection has no quote"),
        };
        body["amount_minor"] = minor.into();
        body.as_object_mut().unwrap().entry("account").or_insert(json!(self.accounts[0]));
        body
    }

    /// Quotes and executes a payment, with a new quote after a restore or a long wait. Returns the
    /// quote, the request and the payment.
    fn quote_and_execute(&self, client: &Client, plan: &Plan) -> [Value; 3] {
        wait_for("a quote that lasts", || {
            let quote = self.post(client, "/v1/quotes", None, &self.quote_request(plan));
            assert!(quote["id"].is_string(), "{plan:?}: {quote}");
            let request = json!({ "quote": quote["id"], "allow_fallback": plan.allows_fallback });
            let execute = || self.execute(client, plan, &request);
            let mut responses = thread::scope(|scope| {
                let twin = plan.is_sent_twice.then(|| scope.spawn(execute));
                Vec::from_iter([execute()].into_iter().chain(twin.map(|it| it.join().unwrap())))
            });
            responses.retain(|it| it["code"] != "quote-expired");
            let payment = responses.pop()?;
            assert!(plan.is_of(&payment), "{plan:?}: {payment}");
            if let Some(twin) = responses.pop() {
                assert_eq!(twin["id"], payment["id"], "{plan:?}: {twin}");
                client.counts.add("client: concurrent duplicate");
            }
            Some([quote, request, payment])
        })
    }

    pub fn pay(&self, client: &Client, round: usize, may_be_lost: bool) -> Outcome<'_> {
        let plan = &self.plans[round];
        let (subject, [quote, request, response]) = if plan.kind == Kind::Collection {
            let amount = Money { currency: "MYR".to_owned(), minor: plan.minor };
            let reference = client.providers.instant.receive(&self.merchant_id, amount);
            client.faults.announce(&reference, plan.minor);
            (Some(("instant".to_owned(), reference)), [const { Value::Null }; 3])
        } else {
            let all = self.quote_and_execute(client, plan);
            let last = all[2]["attempts"].as_array().unwrap().last();
            let subject = last.filter(|_| plan.kind != Kind::Exchange);
            (subject.map(|it| (text(&it["rail"]).into(), text(&it["reference"]).into())), all)
        };
        let mut outcome = Outcome {
            run: self,
            plan,
            planned_rail: quote["rail"].as_str().unwrap_or("instant").to_owned(),
            request,
            response,
            may_be_lost,
            subject,
            is_checkout_used: false,
            owes_webhook: false,
        };
        match plan.checkout {
            Checkout::Paid => outcome.pay_checkout(client),
            Checkout::PaidTwice => (0..2).for_each(|_| outcome.pay_checkout(client)),
            Checkout::PaidAfterExpiry | Checkout::Abandoned => {}
        }
        outcome.send_webhooks(client);
        outcome
    }
}

impl Outcome<'_> {
    fn pay_checkout(&mut self, client: &Client) {
        if let Some((rail, reference)) = &self.subject
            && self.response["checkout_url"].is_string()
        {
            assert!(client.provider(rail).pay_checkout(reference, None));
            self.is_checkout_used = true;
        }
    }

    pub fn pay_late(&mut self, client: &Client) {
        if self.plan.checkout == Checkout::PaidAfterExpiry && self.plan.kind == Kind::Deposit {
            self.pay_checkout(client);
            self.settle(&client.providers);
            self.send_webhooks(client);
        }
    }

    /// Finishes the payment at any provider that has left it pending.
    pub fn settle(&self, providers: &Providers) {
        if self.plan.kind == Kind::Deposit && !self.is_checkout_used {
            return;
        }
        let status = if self.plan.settles_as_paid { Status::Succeeded } else { Status::Failed };
        for (rail, payment) in self.plan.at_providers(providers) {
            if payment.status == Status::Pending {
                let named = providers.named().into_iter().find(|(name, _)| *name == rail);
                named.unwrap().1.settle(&payment.reference, status);
            }
        }
    }

    fn send_webhooks(&mut self, client: &Client) {
        let fault = self.plan.webhook;
        match fault {
            _ if self.subject.is_none() => return,
            WebhookFault::Lost => {}
            WebhookFault::Late => self.owes_webhook = true,
            WebhookFault::Prompt => self.send_webhook(client, true, true),
            WebhookFault::Duplicate => (0..3).for_each(|_| self.send_webhook(client, true, true)),
            WebhookFault::Lying => self.send_webhook(client, false, true),
            WebhookFault::Forged => self.send_webhook(client, false, false),
        }
        client.counts.add(format!("webhook: {fault:?}"));
    }

    pub fn send_late_webhook(&mut self, client: &Client) {
        if std::mem::take(&mut self.owes_webhook) {
            self.send_webhook(client, true, true);
        }
    }

    fn send_webhook(&self, client: &Client, is_true: bool, is_authentic: bool) {
        let (rail, reference) = self.subject.as_ref().unwrap();
        let last = self.plan.at_providers(&client.providers).pop();
        let claimed = match last.map_or(Status::Pending, |(_, it)| it.status) {
            truth if is_true => truth,
            Status::Succeeded => Status::Failed,
            _ => Status::Succeeded,
        };
        let Webhook { query, headers, body } =
            client.provider(rail).webhook(reference, claimed, is_authentic);
        let (status, response) =
            client.post(&format!("/v1/rails/{rail}/webhook?{query}"), &headers, &body);
        assert_eq!(status, if is_authentic { 200 } else { 401 }, "{:?}: {response}", self.plan);
    }
}
