//! The week's customers: they pay offline with their phones, and online through the customer API.

use super::Week;
use crate::network::nodes::Network;
use crate::network::topology::Kind;
use crate::network::{in_parallel, payments};
use crate::town::responses::{Balance, Request};
use anyhow::{Context, Result, ensure};
use hundi_kit::http::Http;
use hundi_ledger::device_request::DeviceRequest;
use hundi_node::daemon::Clock;
use hundi_node::device;
use hundi_node::home::Home;
use serde_json::{Value, json};

/// The largest payment, in minor units. It is small, so that nobody runs out of money.
const AMOUNT_MINOR_MAX: u64 = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    Offline,
    PhoneNumber,
    AccountNumber,
    Code,
}

impl Way {
    pub(super) const ALL: [Self; 4] =
        [Self::Offline, Self::PhoneNumber, Self::AccountNumber, Self::Code];
    pub(super) const ONLINE: [Self; 3] = [Self::PhoneNumber, Self::AccountNumber, Self::Code];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Offline => "paid_offline",
            Self::PhoneNumber => "paid_by_phone_number",
            Self::AccountNumber => "paid_by_account_number",
            Self::Code => "paid_by_code",
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Customer {
    /// The index of the customer's phone.
    pub(super) node: usize,
    pub(super) bank: usize,
    name: String,
    phone_number: String,
    account_number: String,
    token: String,
}

/// The payer and the payee.
pub(super) type Parties = [Customer; 2];

#[derive(Clone, Debug)]
pub(super) struct OnlinePayment {
    parties: Parties,
    way: Way,
    pub(super) minor: u64,
    /// The id of the quote, and once that is executed, of the payment.
    id: String,
}

/// Registers a phone number for each phone's owner, and logs them in with the phone's key.
pub(super) fn log_in(network: &Network) -> Result<Vec<Customer>> {
    let phones = network.topology.nodes.iter().enumerate().filter(|(_, it)| it.kind == Kind::Phone);
    in_parallel(phones, |(at, node)| {
        let (staff, account) = (network.client(node.bank)?, text(&json!(node.account))?);
        let shown: Value = staff.get(&format!("/v1/accounts/{account}"))?;
        let customer = Customer {
            node: at,
            bank: node.bank,
            name: node.name.clone(),
            phone_number: format!("+91 98765 {at:05}"),
            account_number: text(&shown["number"])?,
            token: String::new(),
        };
        let holder = json!({ "account": account, "phone": customer.phone_number, "tier": 2 });
        staff.post::<Value>("/v1/holders", &holder)?;
        let home = Home::open(&network.node_dir(at))?;
        let (keys, origin) = (device::keys(&home)?, network.public_url(node.bank)?);
        let request = DeviceRequest {
            network: home.network()?.id(),
            author: keys.author,
            origin: &origin,
            what: "login",
            at: Clock::system_ms() / 1_000,
        };
        let signature = request.sign(&keys.signing).to_string();
        let login = json!({ "author": node.author, "at": request.at, "signature": signature });
        let login = customer.call(network, "/v1/logins/device", Some(&login))?;
        Ok(Customer { token: text(&login["token"])?, ..customer })
    })
}

impl Customer {
    /// Calls the customer API. A quote's id is the idempotency key of its execution.
    fn call(&self, network: &Network, path: &str, body: Option<&Value>) -> Result<Value> {
        let client = Http::new(network.public_url(self.bank)?).with_token(&self.token);
        let client = client.with_key(body.and_then(|it| it["quote"].as_str()));
        client.call(path, body).with_context(|| format!("{}'s request failed", self.name))
    }
}

impl Week {
    /// Draws two customers of different banks.
    pub(super) fn draw_parties(&mut self) -> Parties {
        let payer = self.random.one_of(&self.customers);
        let others = Vec::from_iter(self.customers.iter().filter(|it| it.bank != payer.bank));
        let payee = self.random.one_of(&others).clone();
        [payer, payee]
    }

    pub(super) fn pay_at_random(&mut self) -> Result<()> {
        let parties = self.draw_parties();
        if self.random.one_in(2) {
            return self.pay_offline(&parties);
        }
        let way = self.random.one_of(&Way::ONLINE);
        let quote = self.quote(&parties, way)?;
        self.execute(quote)
    }

    /// Pays face to face. From then on, the payee is owed the money whatever happens.
    pub(super) fn pay_offline(&mut self, [payer, payee]: &Parties) -> Result<()> {
        let (minor, phones) =
            (self.random.between(100, AMOUNT_MINOR_MAX), [payer.node, payee.node]);
        self.retry(|it| {
            let balance: Balance = it.network.lock().client(payer.node)?.get("/v1/balance")?;
            ensure!(balance.can_pay_now_minor >= minor, "{} has no offline limit", payer.name);
            Ok(())
        })?;
        payments::pay(&self.network.lock(), phones, minor, "")?;
        self.model.pay(phones, minor);
        self.count(Way::Offline.name());
        Ok(())
    }

    /// Asks for a quote until the payee's bank is reached, and checks the name on it.
    pub(super) fn quote(&mut self, parties: &Parties, way: Way) -> Result<OnlinePayment> {
        let ([payer, payee], minor) = (parties, self.random.between(100, AMOUNT_MINOR_MAX));
        let body = if way == Way::Code {
            let (network, amount) = (self.network.lock(), json!({ "amount_minor": minor }));
            let request: Request = network.client(payee.node)?.post("/v1/requests", &amount)?;
            json!({ "type": "withdrawal", "code": request.uri })
        } else {
            let is_phone = way == Way::PhoneNumber;
            json!({
                "type": "withdrawal", "amount_minor": minor, "bank": format!("bank-{}", payee.bank + 1),
                "account_number": if is_phone { &payee.phone_number } else { &payee.account_number },
            })
        };
        let quote = self.retry(|it| payer.call(&it.network.lock(), "/v1/quotes", Some(&body)))?;
        ensure!(quote["to_name"] == payee.name, "the quote does not name {}: {quote}", payee.name);
        Ok(OnlinePayment { parties: parties.clone(), way, minor, id: text(&quote["id"])? })
    }

    pub(super) fn execute(&mut self, quote: OnlinePayment) -> Result<()> {
        let (payer, body) = (&quote.parties[0], json!({ "quote": quote.id }));
        let answer =
            self.retry(|it| payer.call(&it.network.lock(), "/v1/external-payments", Some(&body)))?;
        let payment = OnlinePayment { id: text(&answer["id"])?, ..quote };
        if !self.note_outcome(&payment, &answer) {
            self.count("online_payments_in_doubt_at_first");
            self.in_doubt.push(payment);
        }
        Ok(())
    }

    /// Lets payers look at their open payments. Fails if one is still open.
    pub(super) fn learn_outcomes(&mut self) -> Result<()> {
        while let Some(payment) = self.in_doubt.last().cloned() {
            let (payer, path) =
                (&payment.parties[0], format!("/v1/external-payments/{}", payment.id));
            let answer = payer.call(&self.network.lock(), &path, None)?;
            let (name, status) = (&payer.name, &answer["status"]);
            ensure!(self.note_outcome(&payment, &answer), "{name}'s {path} is {status}");
            self.in_doubt.pop();
        }
        Ok(())
    }

    /// Enters what the payer was told into the model. Returns whether that is final.
    fn note_outcome(&mut self, payment: &OnlinePayment, answer: &Value) -> bool {
        match answer["status"].as_str() {
            Some("succeeded") => {
                self.model.pay(payment.parties.each_ref().map(|it| it.node), payment.minor);
                self.count(payment.way.name());
            }
            Some("failed") => self.count("online_payments_failed"),
            _ => return false,
        }
        true
    }
}

fn text(value: &Value) -> Result<String> {
    Ok(value.as_str().context("a response lacks a field")?.to_owned())
}
