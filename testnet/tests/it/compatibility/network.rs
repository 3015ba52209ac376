//! Gateways and devices of either release, as real processes on loopback. Responses are read as plain JSON, because the current
//! API types need not parse those of the previous release.

use hundi_kit::files::{configure, copy_dir, write_stub_wallet};
use hundi_kit::{Node, staff};
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::town::expect::wait_until;
use hundi_testnet::town::paths::{self, Binaries};
use hundi_testnet::town::process::{Process, tail};
use hundi_testnet::town::world::{own_address, run_args};
use serde_json::{Value, json};
use std::cell::Cell;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::rc::Rc;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Release {
    Previous,
    Current,
}

impl Release {
    pub(crate) fn programs(self) -> Binaries {
        let Self::Previous = self else { return Binaries::find().unwrap() };
        let dir = paths::tools().unwrap().join("previous-release");
        assert!(dir.join("hundi").is_file(), "run `bash testnet/install.sh previous-release`");
        Binaries { hundi: dir.join("hundi"), gateway: dir.join("hundi-gateway") }
    }

    pub(crate) fn gateway(self, dir: impl Into<PathBuf>) -> Node {
        Node::new(self.programs().gateway, dir)
    }
}

/// How a device is enrolled, which also decides how it reaches its gateway.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Enrolment {
    /// Enrolled with `hundi init` and `hundi-gateway limit`; connects over libp2p.
    Init,
    /// Enrolled with `hundi join` and an invitation; connects through the public listener.
    Join,
}

pub(crate) struct Bank {
    process: Process,
    node: Node,
    number: u16,
    mesh: SocketAddr,
    /// Proxy to the gateway's public listener. All devices enrolled with `hundi join` share it,
    /// because their requests are signed for a single public URL.
    public: Rc<Uplink>,
    args: Vec<String>,
    /// How far the bank's clock is ahead of the system's.
    ahead_s: u32,
}

impl Bank {
    /// Creates the only bank of a network in `root`, and starts its gateway.
    pub(crate) fn create(root: &Path, release: Release) -> Self {
        Self::start(
            release.gateway(root.join("bank")).init_bank("North", &[]).unwrap(),
            1,
            own_address(),
            None,
        )
    }

    /// Like [`Self::create`], with the web wallet that lies beside the gateway's program.
    pub(crate) fn create_with_wallet(root: &Path, release: Release) -> Self {
        let node = release.gateway(root.join("bank")).init_bank("North", &[]).unwrap();
        Self::launch(node, 1, own_address(), None)
    }

    /// Starts the gateway of an initialised directory.
    pub(crate) fn start(
        node: Node,
        number: u16,
        mesh: SocketAddr,
        peer: Option<SocketAddr>,
    ) -> Self {
        configure(&node.dir, &write_stub_wallet(&node.dir.with_extension("page")).unwrap())
            .unwrap();
        Self::launch(node, number, mesh, peer)
    }

    fn launch(node: Node, number: u16, mesh: SocketAddr, peer: Option<SocketAddr>) -> Self {
        let public = Uplink::new(own_address());
        let mut args = vec![
            "--no-mdns".to_owned(),
            format!("--listen={mesh}"),
            format!("--public={}", public.road.to),
            format!("--public-url=http://{}", public.road.from),
        ];
        args.extend(peer.map(|peer| format!("--peers={peer}")));
        let process = start(&node, &args);
        Self { process, node, number, mesh, public, args, ahead_s: 0 }
    }

    /// Stops the gateway, and starts the gateway binary of `release` on the same directory and
    /// addresses.
    pub(crate) fn restart_as(&mut self, release: Release) {
        self.install(release);
        self.restart();
    }

    pub(crate) fn install(&mut self, release: Release) {
        self.node.program = release.programs().gateway;
    }

    pub(crate) fn stop(&mut self) {
        self.process.stop().unwrap();
    }

    /// Starts a stopped gateway on the system's clock.
    pub(crate) fn start_again(&mut self) {
        self.process = start(&self.node, &self.args);
    }

    pub(crate) fn node(&self) -> &Node {
        &self.node
    }

    /// Connects or disconnects all web wallets and invited devices.
    pub(crate) fn set_public_open(&self, is_open: bool) {
        self.public.set_open(is_open);
    }

    fn restart(&mut self) {
        self.stop();
        self.process = start(&self.node, &self.with_clock(&self.args));
    }

    /// Advances the bank's clock. Devices follow when they are restarted.
    pub(crate) fn advance(&mut self, days: u32) {
        // Only a gateway that runs on a test clock allows this.
        self.restart();
        self.post("/v1/clock/advance", &json!({ "seconds": days * 86_400 }));
        self.ahead_s += days * 86_400;
    }

    fn with_clock(&self, args: &[String]) -> Vec<String> {
        [args, &[format!("--test-clock={}", self.ahead_s)]].concat()
    }

    pub(crate) fn command(&self, args: &[&str]) -> Value {
        self.node.run(args).unwrap()
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> Value {
        self.process.client().patient().post(path, body).unwrap()
    }

    /// Opens an account with 5,000.00, and returns its number.
    pub(crate) fn open_account(&self, name: &str) -> String {
        staff::open_account(&self.process.client().patient(), name, 500_000).unwrap()
    }

    /// Returns a customer's row in `account list`.
    pub(crate) fn account(&self, name: &str) -> Value {
        let accounts = self.command(&["account", "list"])["accounts"].take();
        accounts.as_array().unwrap().iter().find(|it| it["name"] == name).unwrap().clone()
    }

    /// Leaves a newly enrolled customer only the 1,000.00 of her offline limit.
    pub(crate) fn withdraw_balance(&self, name: &str) {
        let account = self.account(name);
        self.command(&["operate", "withdraw", "4000", "--account", text(&account["account"])]);
    }

    /// Enrols a device with an offline limit of 1,000.00. It reaches only this gateway.
    pub(crate) fn enrol(&self, name: &str, release: Release, enrolment: Enrolment) -> Device {
        self.enrol_with(name, release, enrolment, &[])
    }

    /// Like [`Self::enrol`], with more flags for `hundi run`.
    pub(crate) fn enrol_with(
        &self,
        name: &str,
        release: Release,
        enrolment: Enrolment,
        flags: &[&str],
    ) -> Device {
        let node = Node::new(release.programs().hundi, self.node.dir.with_file_name(name));
        let address = own_address();
        let mut args = run_args(Some(address));
        args.extend(flags.iter().map(|flag| (*flag).to_owned()));
        let uplink = match enrolment {
            Enrolment::Init => {
                let keys = node.init_device(&self.node, self.number).unwrap();
                let account = format!("--account={}", self.open_account(name));
                self.command(&[
                    "limit",
                    &keys.author,
                    "1000",
                    &account,
                    "--sealing",
                    &keys.sealing_key,
                ]);
                let uplink = Uplink::new(self.mesh);
                args.push(format!("--peers={}", uplink.road.from));
                uplink
            }
            Enrolment::Join => {
                let invited = self.command(&["invite", name, "--limit=1000", "--fund=5000"]);
                self.public.set_open(true);
                let joined = node.run(&["join", text(&invited["url"])]).unwrap();
                self.command(&["confirm", text(&joined["digits"])]);
                Rc::clone(&self.public)
            }
        };
        let name = format!("{name} ({release:?}, {enrolment:?})");
        let process = start(&node, &args);
        let device = Device { process, node, args, name, address, uplink };
        device.wait_for("its limit", "/v1/balance", |balance| balance["left_minor"] == 100_000);
        device
    }
}

/// A TCP proxy to a gateway, which a test closes to take devices offline.
struct Uplink {
    road: Road,
    is_open: Cell<bool>,
}

impl Uplink {
    fn new(to: SocketAddr) -> Rc<Self> {
        Rc::new(Self { road: Road::new(to).unwrap(), is_open: Cell::new(true) })
    }

    fn set_open(&self, is_open: bool) {
        match (self.is_open.replace(is_open), is_open) {
            (true, false) => self.road.close(),
            (false, true) => self.road.reopen(),
            _ => {}
        }
    }
}

pub(crate) struct Device {
    process: Process,
    node: Node,
    args: Vec<String>,
    name: String,
    address: SocketAddr,
    uplink: Rc<Uplink>,
}

impl Device {
    /// Restarts the device with the program of `release`, on its bank's clock and without neighbours.
    pub(crate) fn restart_as(&mut self, release: Release, bank: &Bank) {
        self.process.stop().unwrap();
        self.node.program = release.programs().hundi;
        self.process = start(&self.node, &bank.with_clock(&self.args));
    }

    /// Starts a second device from a copy of this one's directory, as a double spender would.
    pub(crate) fn copy(&mut self, name: &str) -> Self {
        self.process.stop().unwrap();
        let node = Node::new(&self.node.program, self.node.dir.with_file_name(name));
        copy_dir(&self.node.dir, &node.dir).unwrap();
        self.process = start(&self.node, &self.args);
        let address = own_address();
        let (args, uplink) = (run_args(Some(address)), Rc::clone(&self.uplink));
        Self { process: start(&node, &args), node, args, name: name.to_owned(), address, uplink }
    }

    pub(crate) fn author(&self) -> String {
        text(&self.get("/v1/status")["author"]).to_owned()
    }

    /// Closes all of the device's links, and waits until it reports none.
    pub(crate) fn disconnect(&self) {
        self.post("/v1/reach", &json!({ "reach": [] }));
        self.uplink.set_open(false);
        self.wait_for("no links", "/v1/status", |status| status["links"] == 0);
    }

    /// Lets a disconnected device reach these neighbours and, if `is_online`, its gateway.
    pub(crate) fn connect(&self, is_online: bool, neighbours: &[&Self]) {
        let reach: Vec<_> = neighbours.iter().map(|it| it.address).collect();
        self.uplink.set_open(is_online);
        self.post("/v1/reach", &json!({ "reach": reach }));
    }

    /// Signs a payment of 10.00 for a new payment request from `payee`.
    pub(crate) fn pay<'a>(&'a self, payee: &'a Self) -> Payment<'a> {
        self.sign(payee, 1_000)
    }

    /// Pays by QR codes, so that the devices exchange nothing else. Returns the payee's row.
    pub(crate) fn pay_by_code(&self, payee: &Self, minor: u64) -> Value {
        let payment = self.sign(payee, minor);
        let codes = self.get(&format!("/v1/payments/{}/codes", text(&payment.id)));
        for code in codes["codes"].as_array().unwrap() {
            payee.post("/v1/codes", &json!({ "text": code }));
        }
        let row = payment.row(&payee.get("/v1/history"));
        assert_eq!(row["state"], "received", "{} paid {}: {row}", self.name, payee.name);
        row
    }

    fn sign<'a>(&'a self, payee: &'a Self, minor: u64) -> Payment<'a> {
        let request = json!({ "amount_minor": minor, "expires_s": 3_600 });
        let uri = &payee.post("/v1/requests", &request)["uri"];
        let id = self.post("/v1/payments", &json!({ "uri": uri }))["id"].clone();
        Payment { payer: self, payee, id }
    }

    /// Renews the device's cover and presents its claims. Returns the cover.
    pub(crate) fn renew_cover(&self, bank: &Bank) -> Value {
        self.node.run(&["cover", &format!("--bank=http://{}", bank.public.road.from)]).unwrap()
    }

    /// Polls `path` until the response is as expected, and returns it.
    pub(crate) fn wait_for(&self, what: &str, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let (took, seen) = wait_until(|| Ok(self.get(path)), holds).unwrap();
        let Self { name, process, .. } = self;
        assert!(took.is_some(), "{name} never had {what}: {seen}\n{}", tail(process.log()));
        seen
    }

    pub(crate) fn get(&self, path: &str) -> Value {
        self.process.client().patient().get(path).unwrap()
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> Value {
        let response = self.process.client().patient().post(path, body);
        response.unwrap_or_else(|error| panic!("{}: POST {path}: {error}", self.name))
    }
}

pub(crate) struct Payment<'a> {
    payer: &'a Device,
    payee: &'a Device,
    id: Value,
}

impl Payment<'_> {
    /// Waits until both parties' histories show this state, and returns the payee's row. Any other final state fails at once.
    pub(crate) fn expect(&self, state: &str) -> Value {
        let what = format!("the payment from {} to {} {state}", self.payer.name, self.payee.name);
        let is_decided = |history: &Value| {
            let row = self.row(history);
            let is_pending = |seen| ["signed", "delivered", "received"].contains(&seen);
            row["state"].as_str().is_some_and(|seen| seen == state || !is_pending(seen))
        };
        let [at_payee, _] = [self.payee, self.payer].map(|device| {
            let row = self.row(&device.wait_for(&what, "/v1/history", is_decided));
            assert_eq!(row["state"], state, "{} expected {what}: {row}", device.name);
            row
        });
        at_payee
    }

    fn row(&self, history: &Value) -> Value {
        let mut rows = history["payments"].as_array().unwrap().iter();
        rows.find(|row| row["id"] == self.id).cloned().unwrap_or_default()
    }
}

fn start(Node { program, dir, .. }: &Node, args: &[String]) -> Process {
    Process::start(program, dir, &dir.with_extension("log"), args).unwrap()
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}
