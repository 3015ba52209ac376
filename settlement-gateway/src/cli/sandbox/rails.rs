//! The sandbox's simulated payment providers, and a demo customer with accounts in their
//! currencies.

use super::{DemoClient, savings, text};
use anyhow::Context;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_runtime::keys::SETTINGS_FILE;
use hundi_gateway_types::base::clock::Clock;
use hundi_rails::simulator::{CoreSimulator, Provider, Simulator};
use serde_json::{Value, json};
use std::path::Path;

const RAILS: &str = include_str!("rails.toml");
/// Illustrative exchange rates, in units of each currency per US dollar.
const RATES: [(&str, &str); 8] = [
    ("MYR", "4.20"),
    ("SGD", "1.30"),
    ("EUR", "0.86"),
    ("GBP", "0.75"),
    ("THB", "32.5"),
    ("IDR", "16500"),
    ("INR", "88"),
    ("NGN", "1450"),
];
const PROVIDERS: [(&str, Provider); 5] = [
    ("flutterwave", Provider::Flutterwave),
    ("vtpass", Provider::Vtpass),
    ("instant", Provider::Connector),
    ("wallets", Provider::Connector),
    ("sms", Provider::Twilio),
];
/// Currencies and opening balances, in minor units, of the demo customer Amina's accounts.
const ACCOUNTS: [(&str, u64); 3] = [("NGN", 5_000_000), ("MYR", 50_000), ("USD", 10_000)];
const LIQUIDITY_MINOR: u64 = 100_000_000_000;

/// The running payment provider simulators, in the order of `PROVIDERS`, and the core.
pub(super) struct Simulators(Vec<Simulator>, CoreSimulator);

impl Simulators {
    /// Starts the payment provider simulators, and writes their configuration (the rails file) into
    /// `dir`.
    pub(super) fn start(dir: &Path, clock: &Clock) -> anyhow::Result<(Self, Rails)> {
        let mut file =
            RAILS.replace("$KEY", Simulator::API_KEY).replace("$SECRET", Simulator::WEBHOOK_SECRET);
        let mut all = Vec::new();
        for (name, provider) in PROVIDERS {
            let simulator = Simulator::start(provider).context("cannot start a simulator")?;
            let clock = clock.clone();
            simulator.set_clock(move || clock.now());
            file = file.replace(&format!("${name}"), &simulator.url());
            all.push(simulator);
        }
        #[expect(clippy::disallowed_methods, reason = "the date of a demo rate sheet")]
        let today = jiff::Timestamp::now().strftime("%F");
        let rates =
            RATES.map(|(currency, rate)| format!("{today},USD,{currency},{rate}\n")).concat();
        std::fs::write(dir.join("rates.csv"), format!("date,base,currency,rate\n{rates}"))?;
        let ((core, core_rails), path) = (savings::start(clock)?, dir.join("rails.toml"));
        std::fs::write(&path, file + &core_rails)?;
        // The sandbox reads no settings, but commands such as `rail check` do.
        let settings = std::fs::read_to_string(dir.join(SETTINGS_FILE))?;
        let quoted = json!(std::path::absolute(&path)?.to_string_lossy());
        std::fs::write(dir.join(SETTINGS_FILE), format!("rails_file = {quoted}\n{settings}"))?;
        Ok((Self(all, core), Rails::read(&path)?))
    }

    /// Points the simulators' webhooks at the gateway, and returns the simulators' URLs by provider
    /// name.
    pub(super) fn connect(&self, public: &str) -> Value {
        let connect = |((name, _), simulator): (&(&str, Provider), &Simulator)| {
            simulator.set_webhook_url(Some(&format!("{public}/v1/rails/{name}/webhook")));
            ((*name).to_owned(), simulator.url().into())
        };
        let core = ("core".to_owned(), self.1.fineract_url().into());
        Value::Object(PROVIDERS.iter().zip(&self.0).map(connect).chain([core]).collect())
    }
}

/// Funds the bank's currency exchange accounts and creates the demo customer Amina. Returns the
/// invitation for her wallet.
pub(super) fn seed(bank: &DemoClient, public: &str) -> anyhow::Result<String> {
    let post = |path: &str, body: Value| bank.post(path, "", &body);
    let fund = |account: &Value, minor: u64| {
        post(&format!("/v1/accounts/{}/fund", text(account)), json!({ "amount_minor": minor }))
    };
    for exchange in
        post("/v1/rates/refresh", json!({}))?["accounts"].as_array().into_iter().flatten()
    {
        fund(&exchange["account"], LIQUIDITY_MINOR)?;
    }
    let mut accounts = Vec::new();
    for (currency, minor) in ACCOUNTS {
        let name = if accounts.is_empty() {
            "Amina Bello".to_owned()
        } else {
            format!("Amina {currency}")
        };
        let account =
            post("/v1/accounts", json!({ "name": name, "currency": currency }))?["account"].take();
        fund(&account, minor)?;
        let mut holder = json!({ "account": account, "phone": "+234 803 555 0101", "tier": 3 });
        if accounts.is_empty() {
            holder["email"] = "amina@demo.com".into();
            DemoClient::log_in(public, &post("/v1/holders", holder)?)?;
        } else {
            holder["same_person"] = true.into();
            post("/v1/holders", holder)?;
        }
        accounts.push(account);
    }
    let invitation = json!({ "account": accounts[0], "by_score": true, "show_name": true });
    Ok(text(&post("/v1/invitations", invitation)?["url"]).to_owned())
}

/// Returns the section of the getting-started instructions about the simulated payment providers.
pub(super) fn instructions(urls: &Value, invitation: Option<&str>) -> String {
    let wallet = invitation.map(|url| format!("\nHer wallet     {url}")).unwrap_or_default();
    format!(
        "Add money, withdraw, buy airtime and exchange as amina@demo.com. Providers\n\
         are simulated: an amount of 13 is refused, 14 fails, and 15 stays pending.{wallet}\n\
         Text messages  {}/messages",
        text(&urls["sms"])
    )
    .replace('\n', "\n   ")
}
