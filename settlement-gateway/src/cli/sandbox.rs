//! Sandbox command: a temporary bank with demo customers. It uses a temporary directory, listens
//! only on loopback and reads no settings, so it cannot touch a real bank's books.

mod merchant;
mod rails;
mod savings;

use super::run::{build_failure, flag_setting, run_failure};
use anyhow::{Context, anyhow};
use clap::Args;
use hundi_gateway::app;
use hundi_gateway_operations::dto::sandbox::{PASSWORD, SEEDING_HEADER, TestOutcome};
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::keys::{self, Membership};
use hundi_gateway_types::base::clock::Clock;
use hundi_ledger::id::BankNumber;
use hundi_node::command_line::{Failure, Report, tell};
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

/// Demo customers: login (before `@demo.com`), name, KYC tier and balance in rupees. Shops start at
/// zero.
const CUSTOMERS: [(&str, &str, u8, u64); 6] = [
    ("alice", "Alice", 3, 10_000),
    ("bob", "Bob", 2, 5_000),
    ("charlie", "Charlie", 1, 2_000),
    ("shopkeeper", "General Store", 2, 0),
    ("chai", "Chai Stall", 2, 0),
    ("pharmacy", "Pharmacy", 2, 0),
];
/// Demo payments: payer's index in `CUSTOMERS`, payee's login, rupees, repeat count and memo.
const HISTORY: [(usize, &str, u64, u64, &str); 5] = [
    (0, "chai", 20, 30, "Chai"),
    (0, "shopkeeper", 710, 15, "Rice and dal"),
    (1, "chai", 15, 4, "Chai"),
    (1, "pharmacy", 180, 1, "Tablets"),
    (2, "shopkeeper", 95, 1, "Soap"),
];
/// API key quotas that no test suite can exhaust. Responses keep their `RateLimit-*` headers.
const AMPLE_QUOTAS: [(&str, &str); 3] = [
    ("payments_per_minute", "1000000"),
    ("requests_per_minute", "1000000"),
    ("requests_per_hour", "60000000"),
];
pub(super) const DIR_IGNORED: &str =
    "The sandbox ignores --dir and HUNDI_GATEWAY_DIR: its data is always temporary.";
const NO_WALLET: &str = "For wallets, run `cargo run --bin hundi-testnet -- page` in the source tree,\n   \
                         and start the sandbox there with `--page target/debug/page`.";

#[derive(Debug, Args)]
pub(crate) struct SandboxArgs {
    /// Public listener for customers, on a loopback address. Port 0 picks a free port.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:8000", value_parser = parse_loopback)]
    public: SocketAddr,
    /// Directory containing the web wallet [default: next to the executable].
    #[arg(long, env = "HUNDI_GATEWAY_PUBLIC_PAGE", value_name = "DIR")]
    page: Option<PathBuf>,
    /// Offer the Android app in this directory, which contains hundi.apk and assetlinks.json.
    #[arg(long, value_name = "DIR")]
    android_app: Option<String>,
    /// Also emulate another payment system's API: payapp, switch, wallet or vendor, or
    /// SYSTEM=IP:PORT. Can be repeated.
    #[arg(long, value_name = "SYSTEM", value_parser = parse_compat)]
    compat: Vec<(CompatApi, SocketAddr)>,
    /// Apply a real bank's default rate limits and login lockout.
    #[arg(long)]
    rate_limits: bool,
}

/// Parses `--compat NAME` or `NAME=IP:PORT`. An emulated API whose default port clashes with the
/// public listener's gets a free port.
fn parse_compat(text: &str) -> Result<(CompatApi, SocketAddr), &'static str> {
    let (name, address) = text.split_once('=').map_or((text, None), |(name, it)| (name, Some(it)));
    let (system, usual) = CompatApi::at(name).ok_or("expected payapp, switch, wallet or vendor")?;
    let port = if usual.port() == 8000 { 0 } else { usual.port() };
    Ok((system, address.map_or(Ok(SocketAddr::new(usual.ip(), port)), parse_loopback)?))
}

fn parse_loopback(text: &str) -> Result<SocketAddr, &'static str> {
    let address = text.replacen("localhost", "127.0.0.1", 1).parse::<SocketAddr>().ok();
    address
        .filter(|it| it.ip().is_loopback())
        .ok_or("sandbox passwords are public, so use a loopback address such as 127.0.0.1:8000")
}

pub(super) fn run(args: &SandboxArgs, is_json: bool) -> Result<Report, Failure> {
    let runtime = hundi_node::runtime::start().map_err(Failure::lacks)?;
    let dir =
        tempfile::tempdir().context("cannot make a temporary directory").map_err(Failure::lacks)?;
    let served = runtime.block_on(serve(args, is_json, dir.path().join("bank")));
    // Stop all tasks before the temporary directory is deleted.
    drop(runtime);
    served.map(|()| {
        Report::new(
            "The sandbox has stopped and its data is deleted.\n",
            json!({ "stopped": true }),
        )
    })
}

async fn serve(args: &SandboxArgs, is_json: bool, dir: PathBuf) -> Result<(), Failure> {
    // Catch SIGHUP too, so that closing the terminal still deletes the temporary directory.
    let [interrupt, terminate, hangup] =
        [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()]
            .map(|it| signal(it).map_err(Failure::lacks));
    let (mut interrupt, mut terminate, mut hangup) = (interrupt?, terminate?, hangup?);
    let home = Home::create(&dir)?;
    let membership = Membership::New {
        network: "sandbox".to_owned(),
        bank: "Sandbox Bank".to_owned(),
        peers: Vec::new(),
    };
    keys::init(&home, BankNumber(1), membership).map_err(Failure::lacks)?;
    let page = &args.page;
    let fixed = [
        ("public", args.public.to_string()),
        ("listen", "127.0.0.1:0".to_owned()),
        ("customer_webhook_networks", "127.0.0.0/8, ::1".to_owned()),
        ("mdns", "false".to_owned()),
        ("profile", "demo".to_owned()),
    ];
    let given =
        fixed.into_iter().chain(page.as_ref().map(|it| ("public_page", it.display().to_string())));
    let given = given.chain(args.android_app.clone().map(|it| ("android_app", it)));
    // SatuPay's clients send tokens and payments above the local defaults for ringgit.
    let has_switch = args.compat.iter().any(|(system, _)| *system == CompatApi::Switch);
    let ringgit = has_switch.then(|| ("currency_limits", "MYR.per_1000_inr=1000".to_owned()));
    let given = given.chain(ringgit);
    let quotas = AMPLE_QUOTAS.into_iter().filter(|_| !args.rate_limits);
    let given = given.chain(quotas.map(|(key, text)| (key, text.to_owned())));
    let settings = Settings::gather(
        given.map(|(key, text)| flag_setting("sandbox", key, text)).collect::<Vec<_>>(),
    )
    .map_err(Failure::usage)?;
    let (mut config, clock) = (settings.load(home).map_err(Failure::usage)?, Clock::movable());
    let (simulators, rails) = rails::Simulators::start(&dir, &clock).map_err(Failure::lacks)?;
    (config.rails, config.unthrottled) = (rails, !args.rate_limits);
    (config.compat, config.back_office.is_sandbox) = (args.compat.clone(), true);
    let no_page = config.public.as_mut().filter(|it| page.is_none() && !it.page.exists());
    let has_wallet = no_page.is_none();
    if let Some(public) = no_page {
        public.page = dir.join("page");
        hundi_node::pages::write_placeholder(&public.page, NO_WALLET).map_err(Failure::lacks)?;
    }
    let application = app::build_with_clock(config, clock).await.map_err(build_failure)?;
    let bank = DemoClient {
        url: format!("http://{}", application.address()),
        token: application.token().to_owned(),
    };
    let public = application.public_url().unwrap_or_default().to_owned();
    let providers = simulators.connect(&public);
    let (failed, why) = oneshot::channel();
    let (compat, opening): (Vec<_>, _) = (application.compat().collect(), application.opening());
    let seeding = tokio::task::spawn_blocking(move || {
        let invited = seed_demo_data(&bank, &public)?;
        let api_key = merchant::seed(&bank, &public)?;
        let amina = rails::seed(&bank, &public)?;
        if compat.iter().any(|(system, _)| *system == CompatApi::Vendor) {
            bank.post("/v1/risk/rule", "", &json!({ "rule": "distance", "action": "hold" }))?;
        }
        opening.cancel();
        let first_request = merchant::first_request(&public, &api_key);
        // Keep the trailing slash: `/docs` without it is routed to an emulated third-party API.
        let docs_url = format!("{public}/docs/");
        let merchant_step = merchant::instructions(&first_request, &docs_url);
        tell(instructions(
            (&bank.url, &public),
            has_wallet.then_some(invited),
            &compat,
            &dir,
            [
                merchant_step,
                rails::instructions(&providers, has_wallet.then_some(&amina)),
                savings::instructions(text(&providers["core"])),
            ],
        ));
        if is_json {
            let payers: Vec<_> = TestOutcome::ALL.iter().map(|it| it.payer()).collect();
            let offline: Vec<_> = TestOutcome::OFFLINE.iter().map(|it| it.payer()).collect();
            let ready = json!({
                "url": public, "admin_url": bank.url, "docs_url": docs_url, "dir": dir.to_string_lossy(),
                "api_key": api_key, "first_request": first_request, "test_payers": payers,
                "offline_test_payers": offline, "simulators": providers,
                "compat": compat.iter().map(|(system, at)| (system.to_string(), format!("http://{at}"))).collect::<Value>(),
            });
            // The sandbox keeps running if nobody reads its output.
            drop(writeln!(std::io::stdout(), "{ready}"));
        }
        anyhow::Ok(())
    });
    let until = async move {
        tokio::select! {
            Ok(Err(error)) = seeding => drop(failed.send(error)),
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    };
    application.run(until).await.map_err(run_failure)?;
    why.await
        .map_or(Ok(()), |error| Err(Failure::lacks(error.context("cannot create the demo data"))))
}

/// A minimal HTTP client that seeds demo data through the gateway's admin or customer API.
struct DemoClient {
    url: String,
    token: String,
}

impl DemoClient {
    fn post(&self, path: &str, key: &str, body: &Value) -> anyhow::Result<Value> {
        let request = ureq::post(format!("{}{path}", self.url))
            .config()
            .proxy(None)
            .http_status_as_error(false)
            .build();
        let request = request.header("authorization", format!("Bearer {}", self.token));
        let request = request.header(SEEDING_HEADER, "true");
        let request = if key.is_empty() { request } else { request.header("idempotency-key", key) };
        let mut answer = request.content_type("application/json").send(body.to_string())?;
        let payload: Value = serde_json::from_slice(&answer.body_mut().read_to_vec()?)?;
        if answer.status().is_success() {
            Ok(payload)
        } else {
            Err(anyhow!("{path}: {}", payload["detail"]))
        }
    }

    /// Sets the demo password through a one-time link and returns a logged-in client.
    fn log_in(url: &str, link: &Value) -> anyhow::Result<Self> {
        let (_, secret) = text(&link["url"]).split_once("#set=").context("there is no link")?;
        let door = Self { url: url.to_owned(), token: String::new() };
        let login =
            door.post("/v1/passwords", "", &json!({ "secret": secret, "password": PASSWORD }))?;
        Ok(Self { token: text(&login["token"]).to_owned(), ..door })
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Seeds the demo data through the regular APIs. Returns two invitation URLs, which enrol a phone
/// wallet for the demo customers `alice` and `chai`.
fn seed_demo_data(bank: &DemoClient, public: &str) -> anyhow::Result<[String; 2]> {
    let post = |path: &str, body: Value| bank.post(path, "", &body);
    let mut customers = Vec::new();
    for (place, (login, name, tier, rupees)) in CUSTOMERS.into_iter().enumerate() {
        let account =
            text(&post("/v1/accounts", json!({ "name": name, "currency": "INR" }))?["account"])
                .to_owned();
        // Deposit extra to cover the demo payments, so that each payer ends with the listed
        // balance.
        let spent: u64 = HISTORY.iter().filter(|it| it.0 == place).map(|it| it.2 * it.3).sum();
        match rupees + spent {
            0 => post(&format!("/v1/accounts/{account}/check"), json!({}))?,
            all => {
                post(&format!("/v1/accounts/{account}/fund"), json!({ "amount_minor": all * 100 }))?
            }
        };
        let holder = json!({ "account": account, "phone": format!("+91 99999 0000{}", place + 1), "email": format!("{login}@demo.com"), "tier": tier });
        customers.push((
            login,
            DemoClient::log_in(public, &post("/v1/holders", holder)?)?,
            account,
        ));
    }
    let account = |login: &str| customers.iter().find(|it| it.0 == login).map(|it| &it.2);
    for (payer, payee, rupees, times, memo) in HISTORY {
        let body = json!({ "to": account(payee), "amount_minor": rupees * 100, "memo": memo });
        (0..times).try_for_each(|time| {
            customers[payer].1.post("/v1/payments", &format!("{payee} {time}"), &body).map(drop)
        })?;
    }
    DemoClient::log_in(
        &bank.url,
        &post("/v1/staff", json!({ "login": "clerk", "name": "Clerk", "role": "reviewer" }))?,
    )?;
    let invite = |login| {
        post(
            "/v1/invitations",
            json!({ "account": account(login), "by_score": true, "show_name": true }),
        )
    };
    Ok([invite("alice")?, invite("chai")?].map(|it| text(&it["url"]).to_owned()))
}

/// Builds the getting-started instructions printed at startup.
fn instructions(
    (admin_url, public): (&str, &str),
    invited: Option<[String; 2]>,
    compat: &[(CompatApi, SocketAddr)],
    dir: &Path,
    further_steps: [String; 3],
) -> String {
    let wallets = invited.map_or(NO_WALLET.to_owned(), |[alice, chai]| {
        format!(
            "Pay with a wallet, within a limit that follows the score. Open each link\n   \
             in a separate browser, and enter its six digits under Invitations:\n   \
             Alice       {alice}\n   Chai Stall  {chai}"
        )
    });
    let client = |(index, (system, address)): (usize, &(CompatApi, SocketAddr))| {
        let hint = match system {
            CompatApi::Switch => "Unknown users and merchants get accounts, and users demo money.",
            CompatApi::Wallet => "Register, or log in as amina@demo.com.",
            CompatApi::Vendor => "Send no token, or log in as admin@example.com with admin123.",
            _ => "New sign-ups get demo money.",
        };
        match index {
            0 => format!(
                "Point a client of {system} at {public}. Its routes are at /docs.\n   \
                 {hint}\n   Its dedicated listener is at:\n   http://{address}"
            ),
            _ => format!(
                "Point a client of {system} at http://{address}. Its routes are at /docs.\n   {hint}"
            ),
        }
    };
    let first = [
        format!(
            "Pay online. Log in as alice@demo.com, and pay +91 99999 00005:\n   {public}/counter\n   \
             Others at demo.com: bob, charlie, and the shops shopkeeper, chai, pharmacy."
        ),
        format!("Find that payment in the back office. Log in as clerk:\n   {admin_url}/desk"),
        wallets,
    ];
    let commands = format!(
        "Run commands in another terminal:\n   export HUNDI_GATEWAY_DIR={}\n   hundi-gateway account list\n   \
         hundi-gateway advance-clock 30d    # let a month pass",
        dir.display()
    );
    let all = first
        .into_iter()
        .chain(compat.iter().enumerate().map(client))
        .chain([commands])
        .chain(further_steps);
    let steps: String =
        (1..).zip(all).map(|(number, step): (u8, _)| format!("\n\n{number}. {step}")).collect();
    format!(
        "The sandbox is open. Its money is not real, and Ctrl-C removes all of it.\nEvery password is {PASSWORD}.{steps}"
    )
}
