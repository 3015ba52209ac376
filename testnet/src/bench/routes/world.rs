//! A bank with random payments, a busy shop's phone, and one of its customers.

use crate::bench::customer_api::{self, Connection, Login};
use crate::bench::scale::seed;
use crate::town::paths::Binaries;
use crate::town::process::{Process, check_interrupted};
use crate::town::progress::Progress;
use anyhow::{Context, Result, bail, ensure};
use hundi_kit::files::configure;
use hundi_kit::wait::poll_until;
use hundi_kit::{Node, Sandbox, http, staff};
use hundi_node::daemon::Clock;
use hundi_node::home::Home;
use hundi_people::Payee;
use hundi_seeded::SeededRng;
use hundi_transports::container;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::thread;
use tempfile::TempDir;

/// The callers that are programs. The others use HTTP.
pub(super) const COMMANDS: [&str; 2] = ["gateway", "hundi"];
/// Customers who pay online at once.
const LOGINS: usize = 16;
/// Offline payments of each scripted customer.
const SALES_PER_PAYER: u32 = 40;
const FUND_MINOR: u64 = 5_000_000;
const WEBHOOK_SETTINGS: &str =
    "webhook_networks = '127.0.0.1/32'\ncustomer_webhook_networks = '127.0.0.1/32'";

pub(super) struct World {
    /// The gateway, the shop's phone and the payer's.
    nodes: [Node; 3],
    /// Each HTTP caller's URL and token.
    callers: BTreeMap<&'static str, (String, String)>,
    variables: BTreeMap<String, String>,
    rng: SeededRng,
    agent: ureq::Agent,
    _processes: Vec<Process>,
    /// Runs the simulated providers and core that the bank uses.
    _sandbox: Sandbox,
    /// The webhooks' receiver, which never answers.
    receiver: TcpListener,
    dir: TempDir,
}

impl World {
    pub(super) fn start(customers: u32, progress: &Progress) -> Result<Self> {
        progress.say(&format!("a bank of {customers} customers"));
        let dir = tempfile::tempdir()?;
        let [home, shop, payer] = ["bank", "shop", "payer"].map(|it| dir.path().join(it));
        customer_api::open(dir.path(), &home)?.0.stop()?;
        seed::fill(&home, customers)?;
        std::fs::write(dir.path().join("members.csv"), "name,member,currency\nAsha Patil,1,INR\n")?;
        let program = Binaries::find()?.gateway;
        let (sandbox, receiver) =
            (Sandbox::start(&program, &[])?, TcpListener::bind("127.0.0.1:0")?);
        let rails = sandbox.node.dir.join("rails.toml");
        configure(&home, &format!("rails_file = {rails:?}\n{WEBHOOK_SETTINGS}"))?;
        let (gateway, public) = customer_api::start(&program, &home)?;
        let nodes = [Node::gateway(home)?, Node::device(shop)?, Node::device(payer)?];
        let (rng, agent) = (SeededRng::new(Clock::system_ms()), http::agent());
        let (callers, variables, _processes) = Default::default();
        let mut world = Self {
            nodes,
            callers,
            variables,
            rng,
            agent,
            _processes,
            _sandbox: sandbox,
            receiver,
            dir,
        };
        world.set("receiver", format!("http://{}/", world.receiver.local_addr()?));
        world.add_caller("admin", 0)?;
        let (shop, payee) = world.add_phone(&gateway, public, (1, "device", "shop"))?;
        let (payer, _) = world.add_phone(&gateway, public, (2, "phone", "payer"))?;
        world.pay_online(&gateway, public, customers)?;
        world.sell_offline(&gateway, (&shop, payee), customers / 5)?;
        world.spend_twice(&gateway, payee)?;
        let days: Value = gateway.client().get("/v1/days")?;
        let month = days["today"].as_str().and_then(|it| it.rsplit_once('-'));
        world.set("month", month.context("a bank has a date")?.0.to_owned());
        world._processes = vec![shop, payer, gateway];
        Ok(world)
    }

    fn add_caller(&mut self, name: &'static str, node: usize) -> Result<()> {
        let (api, token) = Home::open(&self.nodes[node].dir)?.find_api()?;
        self.callers.insert(name, (format!("http://{}", api.address), token));
        Ok(())
    }

    /// Starts a phone as the caller `device`, and logs its `owner` in.
    fn add_phone(
        &mut self,
        gateway: &Process,
        public: SocketAddr,
        (node, device, owner): (usize, &'static str, &'static str),
    ) -> Result<(Process, Payee)> {
        let (bank, url) = (gateway.client().patient(), format!("http://{public}"));
        let identity = self.nodes[node].init_device(&self.nodes[0], 1)?;
        let account = staff::open_account(&bank, owner, FUND_MINOR)?;
        staff::set_limit(&bank, &account, &identity, json!({ "limit_minor": 100_000 }))?;
        self.nodes[node].run(&["join", &url])?;
        let daemon = self.nodes[node].start(&["--reach=none"])?;
        poll_until("the phone has a limit", || {
            Ok(daemon.client().get::<Value>("/v1/balance")?["left_minor"] == 100_000)
        })?;
        let login: Value = daemon.client().post("/v1/logins/device", &json!({}))?;
        let token = login["token"].as_str().context("a login has a token")?;
        self.callers.insert(owner, (url, token.to_owned()));
        self.add_caller(device, node)?;
        self.set(owner, account);
        self.variables.entry("author".to_owned()).or_insert_with(|| identity.author.clone());
        self.set(device, identity.author.clone());
        Ok((
            daemon,
            Payee { author: identity.author.parse()?, sealing: identity.sealing_key.parse()? },
        ))
    }

    /// Makes nine payments for every five customers, one of them to the shop.
    fn pay_online(&mut self, gateway: &Process, public: SocketAddr, customers: u32) -> Result<()> {
        let mut logins = Vec::new();
        customer_api::add_customers(&gateway.client().patient(), public, &mut logins, LOGINS)?;
        let (first_seed, shop) = (self.rng.next_u64(), &self.variables["shop"]);
        let pay = |stream: u64, login: &Login| {
            let (mut rng, mut bank) =
                (SeededRng::with_stream(first_seed, stream), Connection::open(public)?);
            for number in 0..customers as usize * 9 / 5 / LOGINS {
                let other = seed::customer(rng.below(customers.into()).try_into()?).to_string();
                let to = if number % 9 == 0 { shop } else { &other };
                let body = json!({ "to": to, "amount_minor": rng.between(1, 200) });
                bank.post("/v1/payments", &login.token, &number.to_string(), &body.to_string())?;
            }
            anyhow::Ok(())
        };
        thread::scope(|scope| {
            let all =
                Vec::from_iter((0..).zip(&logins).map(|(at, it)| scope.spawn(move || pay(at, it))));
            all.into_iter()
                .try_for_each(|it| it.join().unwrap_or_else(|_| bail!("a payer panicked")))
        })
    }

    /// Has scripted phones pay the shop's printed code, and waits until the shop has heard of it.
    fn sell_offline(
        &mut self,
        gateway: &Process,
        (shop, payee): (&Process, Payee),
        sales: u32,
    ) -> Result<()> {
        let bank = gateway.client().patient();
        let code: Value = shop.client().post("/v1/requests", &json!({ "standing": true }))?;
        let request = code["request"].as_str().context("a request has an ID")?.parse()?;
        let (status, mut total) = (bank.get("/v1/status")?, 0);
        for number in 0..sales.div_ceil(SALES_PER_PAYER) as usize {
            check_interrupted()?;
            let mut payer = customer_api::person(&status, LOGINS + number)?;
            let account = staff::open_account(&bank, "Payer", FUND_MINOR)?;
            staff::grant(&bank, &account, &(&payer).into(), json!({ "limit_minor": 100_000 }))?;
            let items = Vec::from_iter((0..SALES_PER_PAYER).map(|_| {
                let minor = self.rng.between(1, 200);
                total += minor;
                payer.pay_request(1, payee, request, minor).item
            }));
            bank.write::<Value>(
                "/v1/entries",
                &container::encode(items.iter().map(Vec::as_slice))?,
            )?;
        }
        poll_until("the shop has its sales", || {
            Ok(shop.client().patient().get::<Value>("/v1/balance")?["received_settled_minor"]
                == total)
        })
    }

    /// Opens a case: two copies of a scripted phone each pay the shop.
    fn spend_twice(&mut self, gateway: &Process, payee: Payee) -> Result<()> {
        let bank = gateway.client().patient();
        let status = bank.get("/v1/status")?;
        let copy = || customer_api::person(&status, usize::MAX);
        let (mut first, mut second) = (copy()?, copy()?);
        let account = staff::open_account(&bank, "Double spender", FUND_MINOR)?;
        staff::grant(&bank, &account, &(&first).into(), json!({ "limit_minor": 100_000 }))?;
        let items = [first.pay(payee, 100).item, second.pay(payee, 200).item];
        bank.write::<Value>("/v1/entries", &container::encode(items.iter().map(Vec::as_slice))?)?;
        self.set("cases", first.author.to_string());
        Ok(())
    }

    pub(super) fn node(&self, caller: &str) -> &Node {
        match caller {
            "gateway" => &self.nodes[0],
            "hundi" => &self.nodes[1],
            _ => &self.nodes[2],
        }
    }

    /// Sends a request, and returns the body of its successful response.
    pub(super) fn call(&self, caller: &str, path: &str, body: Option<&str>) -> Result<Vec<u8>> {
        let (caller, login) = caller.split_once('@').unwrap_or((caller, ""));
        let (base, token) =
            self.callers.get(caller).with_context(|| format!("no caller {caller}"))?;
        let token = if login.is_empty() { token } else { &self.fill(&format!("${login}"))? };
        let (url, bearer) = (format!("{base}/v1{path}"), format!("Bearer {token}"));
        let response = match body {
            None => self.agent.get(url).header("authorization", bearer).call(),
            Some(body) => {
                let request = self.agent.post(url).header("authorization", bearer);
                let request = request.header("idempotency-key", &self.variables["word"]);
                request.content_type("application/json").send(body)
            }
        };
        let (head, body) = response?.into_parts();
        let body = body.into_with_config().limit(u64::MAX).read_to_vec()?;
        ensure!(head.status.is_success(), "{}: {}", head.status, String::from_utf8_lossy(&body));
        Ok(body)
    }

    pub(super) fn set(&mut self, name: &str, value: String) {
        self.variables.insert(name.to_owned(), value);
    }

    /// Gives the random variables new values.
    pub(super) fn draw_variables(&mut self) {
        let (word, amount) = (format!("w{:x}", self.rng.next_u64()), self.rng.between(100, 199));
        let mobile = self.rng.between(9_000_000_000, 9_999_999_999);
        let reference = format!("{:032x}", self.rng.next_u64());
        self.set("amount", amount.to_string());
        self.set("reference", reference);
        self.set("mobile", format!("+91{mobile}"));
        self.set("dir", self.dir.path().display().to_string());
        self.set("word", word);
    }

    /// Replaces each `$name` by that variable.
    pub(super) fn fill(&self, text: &str) -> Result<String> {
        let mut pieces = text.split('$');
        let mut filled = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let end = piece.find(|it: char| !it.is_ascii_lowercase() && it != '_');
            let (name, rest) = piece.split_at(end.unwrap_or(piece.len()));
            filled += self.variables.get(name).with_context(|| format!("${name} is not set"))?;
            filled += rest;
        }
        Ok(filled)
    }
}
