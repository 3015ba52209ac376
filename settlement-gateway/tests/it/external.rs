//! External payments against simulated providers: shared fixtures.

mod accounts;
pub mod books;
mod cases;
mod codes;
mod deposits;
mod exchange;
mod month;
mod notices;
mod outages;
mod payouts;
mod phones;
mod plugins;
mod refunds;
mod released;
mod reports;
pub mod seeded;
mod tariffs;
mod upgrade;

use crate::client::Api;
use crate::events::{all, text};
use crate::gateway::{Setup, advance, audited, balance, init, midday_zone, until};
use crate::policy::new_key;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::simulator::{Behaviour, CallKind, Provider, Simulator, Webhook};
use serde_json::{Value, json};
use std::cell::Cell;
use std::path::{Path, PathBuf};

/// The opening balance of each account.
pub const FUNDS: u64 = 1_000_000;

/// Simulators for the payment and SMS providers in the sandbox's `rails.toml`.
pub struct Providers {
    pub flutterwave: Simulator,
    pub vtpass: Simulator,
    pub instant: Simulator,
    pub wallets: Simulator,
    pub sms: Simulator,
}

impl Providers {
    pub fn start() -> Self {
        let start = |provider| Simulator::start(provider).unwrap();
        Self {
            flutterwave: start(Provider::Flutterwave),
            vtpass: start(Provider::Vtpass),
            instant: start(Provider::Connector),
            wallets: start(Provider::Connector),
            sms: start(Provider::Twilio),
        }
    }

    pub fn named(&self) -> [(&'static str, &Simulator); 5] {
        let Self { flutterwave, vtpass, instant, wallets, sms } = self;
        [
            ("flutterwave", flutterwave),
            ("vtpass", vtpass),
            ("instant", instant),
            ("wallets", wallets),
            ("sms", sms),
        ]
    }

    /// Writes today's exchange rates and the sandbox's `rails.toml`, with `more` appended. Returns
    /// the path of `rails.toml`.
    pub fn write_settings(&self, dir: &Path, more: &str) -> PathBuf {
        let file = include_str!("../../src/cli/sandbox/rails.toml")
            .replace("$KEY", Simulator::API_KEY)
            .replace("$SECRET", Simulator::WEBHOOK_SECRET)
            .replace("max_age_hours = 8784", "quote_seconds = 3600")
            .replace("\ntariffs", "\ntimeout_s = 500\ntariffs");
        let file = self
            .named()
            .iter()
            .fold(file, |file, (name, it)| file.replace(&format!("${name}"), &it.url()));
        write_rates(dir, Clock::system().now(), "4");
        std::fs::write(dir.join("rails.toml"), file + more).unwrap();
        dir.join("rails.toml")
    }
}

/// Writes exchange rates per US dollar, with `at` as their publication time.
pub fn write_rates(dir: &Path, at: u64, ringgit: &str) {
    let rates = format!(
        r#""MYR": {ringgit}, "SGD": 1.25, "EUR": 0.8, "GBP": 0.75, "THB": 32, "IDR": 16000, "INR": 80, "NGN": 1500"#
    );
    let file = format!(r#"{{"timestamp": {at}, "base": "USD", "rates": {{{rates}}}}}"#);
    std::fs::write(dir.join("new"), file).unwrap();
    std::fs::rename(dir.join("new"), dir.join("rates.csv")).unwrap();
}

pub struct Bank {
    pub staff: Api,
    pub public: Api,
    pub providers: Providers,
    pub clock: Clock,
    pub dir: PathBuf,
    customers: Cell<u32>,
}

pub fn at_bank(test: impl FnOnce(&Bank)) {
    at_bank_with("", test);
}

/// Runs `test` against a bank with simulated providers, appending `more` to its `rails.toml`.
pub fn at_bank_with(more: &str, test: impl FnOnce(&Bank)) {
    let (parent, providers, clock) =
        (tempfile::tempdir().unwrap(), Providers::start(), Clock::movable());
    let dir = parent.path().to_owned();
    let rails = Rails::read(&providers.write_settings(&dir, more)).unwrap();
    for (_, simulator) in providers.named() {
        let clock = clock.clone();
        simulator.set_clock(move || clock.now());
    }
    let setup = Setup { clock: clock.clone(), rails, ..Setup::default() };
    setup.run_at(&init(&dir.join("bank")), |staff, public| {
        test(&Bank {
            staff: staff.clone(),
            public,
            providers,
            clock,
            dir,
            customers: Cell::new(0),
        });
        audited(staff);
    });
}

/// A logged-in customer with one funded account per currency.
pub struct Customer {
    pub api: Api,
    pub accounts: Vec<String>,
    pub holder: String,
}

impl Customer {
    pub fn open(staff: &Api, public: &Api, number: u32, currencies: &[&str]) -> Self {
        let (mut accounts, mut login) = (Vec::new(), None);
        for currency in currencies {
            let opened =
                staff.ok("/v1/accounts", &json!({ "name": "Amina Bello", "currency": currency }));
            let account = text(&opened["account"]).to_owned();
            staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": FUNDS }));
            let phone = format!("+234803{:07}", 5_550_001 + number);
            let holder = json!({ "account": account, "phone": phone, "tier": 3, "same_person": login.is_some() });
            let link = staff.ok("/v1/holders", &holder);
            login.get_or_insert_with(|| {
                (public.choose_password(&link), text(&link["holder"]).to_owned())
            });
            accounts.push(account);
        }
        let (api, holder) = login.unwrap();
        Self { api, accounts, holder }
    }

    pub fn quote(&self, body: &Value) -> Value {
        self.api.ok("/v1/quotes", body)
    }

    /// Returns the error code with which a quote is refused.
    pub fn refusal(&self, body: &Value) -> String {
        text(&self.api.post("/v1/quotes", body).1["code"]).to_owned()
    }

    pub fn execute(&self, key: &str, body: &Value) -> (u16, Value) {
        self.api.move_by(key, "/v1/external-payments", body)
    }

    /// Quotes and executes a payment, and returns the response.
    pub fn pay(&self, quote: &Value, allow_fallback: bool) -> Value {
        self.execute(
            &new_key(),
            &json!({ "quote": self.quote(quote)["id"], "allow_fallback": allow_fallback }),
        )
        .1
    }

    pub fn read(&self, payment: &Value) -> Value {
        self.api.read(&path(payment))
    }

    /// Waits until a payment has this status.
    pub fn reaches(&self, payment: &Value, status: &str) -> Value {
        until(&self.api, &path(payment), |it| it["status"] == status)
    }

    pub fn events(&self, payment: &Value) -> Vec<String> {
        let own = all(&self.api, "0", 100).into_iter().filter(|it| it["id"] == payment["id"]);
        own.filter_map(|it| Some(text(&it["type"]).strip_prefix("external_payment.")?.to_owned()))
            .collect()
    }
}

impl Bank {
    pub fn customer(&self, currencies: &[&str]) -> Customer {
        Customer::open(
            &self.staff,
            &self.public,
            self.customers.replace(self.customers.get() + 1),
            currencies,
        )
    }

    pub fn balance(&self, customer: &Customer) -> u64 {
        balance(&self.staff, &customer.accounts[0])
    }

    /// Returns one line of the trial balance.
    pub fn books(&self, currency: &str, kind: &str) -> i64 {
        self.staff.read("/v1/books")["currencies"][currency]["accounts"][kind].as_i64().unwrap_or(0)
    }

    /// Returns a rail as staff see it.
    pub fn rail(&self, name: &str) -> Value {
        let all = self.staff.read("/v1/rails");
        all["rails"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap().clone()
    }

    pub fn act(&self, path: &str) -> Value {
        self.staff.ok(path, &json!({}))
    }

    /// Advances the clock, then makes the bank query the provider for the payment's status.
    pub fn refresh_after(&self, seconds: u64, payment: &Value) -> Value {
        advance(&self.staff, seconds);
        self.act(&format!("/v1/external-payments/{}/refresh", text(&payment["id"])))
    }

    /// Reconciles today's payments with the providers, and returns the sorted types of the
    /// discrepancies.
    pub fn differences(&self) -> Vec<String> {
        let day = &midday_zone().moment(self.clock.now())[..10];
        let all = self.staff.ok("/v1/rail-reconciliations", &json!({ "day": day }));
        let all = all["reconciliations"].as_array().unwrap();
        assert!(all.iter().all(|it| it["error"].is_null()), "{all:?}");
        let differences = all.iter().flat_map(|it| it["differences"].as_array().unwrap());
        let mut types: Vec<String> = differences.map(|it| text(&it["type"]).to_owned()).collect();
        types.sort();
        types
    }
}

pub fn path(payment: &Value) -> String {
    format!("/v1/external-payments/{}", text(&payment["id"]))
}

/// Returns the reference under which a payment was first submitted to a provider.
pub fn reference(payment: &Value) -> &str {
    text(&payment["attempts"][0]["reference"])
}

pub fn withdrawal(minor: u64) -> Value {
    json!({ "type": "withdrawal", "amount_minor": minor, "bank": "044", "account_number": "0690 000 031" })
}

/// Sets how a simulated provider responds to all submissions and all status queries.
pub fn behave(simulator: &Simulator, submit: Behaviour, query: Behaviour) {
    simulator.set_script(move |call| match call.kind {
        CallKind::Submit => submit,
        CallKind::Query => query,
        _ => Behaviour::Normal,
    });
}

/// Posts a webhook, and returns the response's status.
pub fn post_webhook(public: &str, rail: &str, Webhook { query, headers, body }: &Webhook) -> u16 {
    let request =
        hundi_kit::http::agent().post(format!("{public}/v1/rails/{rail}/webhook?{query}"));
    let request = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
    request.send(&body[..]).unwrap().status().as_u16()
}
