//! A gateway that runs in the test's own process.

pub mod restore_check;

use crate::client::Api;
use hundi_gateway::app::{self, Application};
use hundi_gateway_runtime::config::compat::CompatApi;
use hundi_gateway_runtime::config::rails::Rails;
use hundi_gateway_runtime::config::settings::{RawSetting, Settings};
use hundi_gateway_runtime::config::{BackOffice, Config, PublicListener};
use hundi_gateway_runtime::keys::{self, Membership};
use hundi_gateway_runtime::recovery::encrypted;
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_storage::journal::postgres::{self, Address, Postgres};
use hundi_gateway_storage::journal::restore_detection;
use hundi_gateway_storage::paths::new_bank_dir;
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_kit::files::{configure, copy_dir, write_stub_wallet};
use hundi_kit::own_address;
use hundi_kit::wait::wait_until;
use hundi_ledger::id::BankNumber;
use hundi_node::home::Home;
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use restore_check::Check;
use serde_json::{Value, json};
use std::cell::Cell;
use std::path::Path;
use std::sync::LazyLock;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_postgres::NoTls;
use tokio_postgres::error::SqlState;

/// The back office's URL in tests that also start a public listener.
pub const DESK: &str = "https://desk.example.org";

/// A running gateway.
pub struct Running {
    pub api: Api,
    pub address: String,
    people: Option<String>,
    /// Base URL of the compatibility API for legacy clients, if enabled.
    pub earlier: Option<String>,
    pub clock: Clock,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
    check: Option<Check>,
}

pub fn init(dir: &Path) -> Home {
    let home = Home::create(dir).unwrap();
    let (network, bank) = ("test".to_owned(), "Sahakari".to_owned());
    keys::init(&home, BankNumber(1), Membership::New { network, bank, peers: Vec::new() }).unwrap();
    home
}

/// Sets up a bank in `bank` under a new temporary directory.
pub fn new_home() -> (tempfile::TempDir, Home) {
    let dir = tempfile::tempdir().unwrap();
    let home = init(&dir.path().join("bank"));
    (dir, home)
}

/// Runs `test` against a new bank with default settings, and then audits it.
pub fn at_a_bank(test: impl FnOnce(&Api, Api)) {
    Setup::default().run(|bank, people| {
        test(bank, people);
        audited(bank);
    });
}

/// Returns a time zone in which it was about noon when the tests began, so that no banking day,
/// month or year ends during a test. The zone stays the same across gateway restarts.
pub fn midday_zone() -> Zone {
    static HOUR: LazyLock<u64> =
        LazyLock::new(|| UNIX_EPOCH.elapsed().unwrap().as_secs() / 3_600 % 24);
    Zone::named(&format!("Etc/GMT{:+}", HOUR.cast_signed() - 12)).unwrap()
}

/// Configures [`midday_zone`] for a gateway that runs as a process of its own.
pub fn set_midday_zone(dir: &Path) {
    configure(dir, &format!("time_zone = {:?}", midday_zone().name())).unwrap();
}

/// The settings of a gateway with a public listener. Both its public and its back-office URL
/// support passkeys.
#[derive(Clone)]
pub struct Setup {
    pub desk: BackOffice,
    /// The name of a compatibility API to serve.
    pub compat: Option<&'static str>,
    pub clock: Clock,
    pub rails: Rails,
    /// Everything that the other fields and the listeners leave open.
    pub settings: Settings,
}

type Test<'a> = Box<dyn FnOnce(&Running, Api) + 'a>;

impl Default for Setup {
    fn default() -> Self {
        Self::with_desk(BackOffice::default())
    }
}

impl Setup {
    /// Uses [`midday_zone`] unless `desk` sets a zone.
    pub fn with_desk(desk: BackOffice) -> Self {
        let zone = if desk.zone == Zone::default() { midday_zone() } else { desk.zone.clone() };
        Self {
            desk: BackOffice { zone, ..desk },
            compat: None,
            clock: Clock::movable(),
            rails: Rails::default(),
            settings: Settings::demo(),
        }
    }

    /// Applies settings, named as in `gateway.toml`, except those of [`BackOffice`].
    pub fn with_settings(settings: &[(&str, &str)]) -> Self {
        let raw = |&(key, text): &(&str, &str)| RawSetting {
            place: "test".to_owned(),
            key: key.to_owned(),
            text: text.to_owned(),
        };
        let settings = Settings::demo().with(settings.iter().map(raw).collect()).unwrap();
        Self { settings, ..Self::default() }
    }

    /// Lets all webhooks and push notifications reach the test's own receivers.
    pub fn with_receivers() -> Self {
        Self::with_settings(&[
            ("webhook_networks", "127.0.0.1"),
            ("customer_webhook_networks", "127.0.0.1"),
        ])
    }

    /// Runs `test` against a new bank, with clients of its admin API and its public listener.
    pub fn run(self, test: impl FnOnce(&Api, Api)) {
        self.run_with(|gateway, people| test(&gateway.api, people));
    }

    /// Like [`Setup::run`], for a test that needs more of the gateway than its admin API.
    pub fn run_with(self, test: impl FnOnce(&Running, Api)) {
        let dir = tempfile::tempdir().unwrap();
        self.run_in(&init(&dir.path().join("bank")), Box::new(test));
    }

    /// Like [`Setup::run_with`], for the bank in `home`. It is not generic, so that hundreds of
    /// tests share one copy of the gateway's futures.
    pub fn run_in(self, home: &Home, test: Test<'_>) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let (gateway, people) = runtime.block_on(self.start(home));
        let _context = runtime.enter();
        test(&gateway, people);
        runtime.block_on(gateway.stop());
    }

    /// Like [`Setup::run`], for the bank in `home`, which may have run before.
    pub fn run_at<T>(self, home: &Home, test: impl FnOnce(&Api, Api) -> T) -> T {
        let mut result = None;
        self.run_in(home, Box::new(|gateway, people| result = Some(test(&gateway.api, people))));
        result.unwrap()
    }

    /// Runs `test` with the admin APIs and the public listeners of a new bank's two gateways. Both
    /// are the same gateway unless the journal is in PostgreSQL.
    pub fn run_two(self, test: impl FnOnce([&Api; 2], [Api; 2])) {
        let ((_dir, home), runtime) = (new_home(), tokio::runtime::Runtime::new().unwrap());
        let second = runtime.block_on(replica(&home));
        let homes = [Some(home), second].into_iter().flatten();
        let running = Vec::from_iter(homes.map(|it| runtime.block_on(self.clone().start(&it))));
        let both = [&running[0], &running[running.len() - 1]];
        test(both.map(|it| &it.0.api), both.map(|it| it.1.clone()));
        running.into_iter().for_each(|(it, _)| runtime.block_on(it.stop()));
    }

    /// Starts the bank in `home`. Also returns a client of the public listener.
    pub async fn start(mut self, home: &Home) -> (Running, Api) {
        let (address, page) = (own_address(), home.dir().join("page"));
        write_stub_wallet(&page).unwrap();
        let url = Some(format!("http://localhost:{}", address.port()));
        self.desk.url = Some(DESK.to_owned());
        let running = self.start_checked(home, Some(PublicListener { address, url, page })).await;
        let people = Api::new(running.people.clone().unwrap(), String::new());
        (running, people)
    }

    async fn start_checked(mut self, home: &Home, people: Option<PublicListener>) -> Running {
        let check = Check::begin(home, &mut self);
        Running { check, ..Running::run(build(home, people, &self).await, self.clock) }
    }

    /// Starts one of the two gateways that [`Check`] compares.
    async fn start_copy(mut self, home: &Home) -> Running {
        let (address, url) = (own_address(), Some("https://pay.example.org".to_owned()));
        let page = Some(home.dir().join("page")).filter(|it| it.is_dir());
        let people = page.map(|page| PublicListener { address, url, page });
        self.desk.url = Some(DESK.to_owned());
        let copy = Running::run(build(home, people, &self).await, self.clock);
        Running { people: copy.people.as_ref().map(|_| format!("http://{address}")), ..copy }
    }
}

impl Running {
    /// Starts the bank in `home` without a public listener.
    pub async fn start(home: &Home) -> Self {
        Setup::default().start_checked(home, None).await
    }

    /// Returns clients of the admin, public and compatibility listeners.
    fn listeners(&self) -> Vec<Api> {
        let client =
            |url: &Option<String>| Api::new(url.clone().unwrap_or_default(), String::new());
        vec![self.api.clone(), client(&self.people), client(&self.earlier)]
    }

    fn run(application: Application, clock: Clock) -> Self {
        let earlier = application.compat().next().map(|(_, address)| format!("http://{address}"));
        let people = application.public_url().map(str::to_owned);
        let address = application.address().to_string();
        let api = Api::new(format!("http://{address}"), application.token().to_owned());
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(async move {
            let stopped = async {
                stopped.await.unwrap();
            };
            application.run(stopped).await.unwrap();
        });
        Self { api, address, people, earlier, clock, stop, task, check: None }
    }

    pub async fn stop(self) {
        let listeners = self.listeners();
        self.stop.send(()).unwrap();
        self.task.await.unwrap();
        if let Some(check) = self.check {
            check.finish(listeners, self.clock.now()).await;
        }
    }

    /// Runs blocking API calls on a separate thread while the gateway keeps running.
    pub async fn with<T: Send + 'static>(
        &self,
        calls: impl FnOnce(&Api) -> T + Send + 'static,
    ) -> T {
        let api = self.api.clone();
        let calls: Box<dyn FnOnce() -> T + Send> = Box::new(move || calls(&api));
        tokio::task::spawn_blocking(calls).await.unwrap()
    }
}

/// Environment variable with the socket directory of a PostgreSQL server for the gateways'
/// journals, set by `hundi-testnet postgres`. If it is unset, each journal is in its gateway's
/// directory.
const POSTGRES: &str = "HUNDI_TEST_POSTGRES";

thread_local! {
    static IS_ABOUT_DIRECTORY: Cell<bool> = const { Cell::new(false) };
}

/// Keeps this test's journal in the gateway's data directory, even in the `postgres-api` suite.
pub fn keep_in_directory() {
    IS_ABOUT_DIRECTORY.set(true);
}

/// Returns the location of a gateway's journal. With PostgreSQL, `DIR.replica` shares the journal
/// of `DIR`.
pub async fn place(home: &Home) -> JournalLocation {
    let socket = std::env::var(POSTGRES).ok().filter(|_| !IS_ABOUT_DIRECTORY.get());
    let Some(socket) = socket else { return JournalLocation::Directory };
    let dir = home.dir().as_os_str().as_encoded_bytes();
    let hash = blake3::hash(dir.strip_suffix(b".replica").unwrap_or(dir)).to_hex();
    let name = format!("gateway_{}", &hash[..16]);
    let mut server = tokio_postgres::Config::new();
    server.host_path(&socket).user("hundi").dbname("postgres");
    let (client, connection) = server.connect(NoTls).await.unwrap();
    tokio::spawn(connection);
    if let Err(error) = client.batch_execute(&format!("CREATE DATABASE {name}")).await {
        // The database already exists when a gateway restarts.
        assert_eq!(error.code(), Some(&SqlState::DUPLICATE_DATABASE), "{error}");
    }
    let address = format!("postgres://hundi@{}/{name}", socket.replace('/', "%2F"));
    let (address, network) = (Address::parse(&address).unwrap(), home.network().unwrap().id());
    let place = JournalLocation::Database {
        address: Box::new(address.clone()),
        options: postgres::Options::default(),
    };
    let migrate =
        move || Postgres::migrate(&address, postgres::Options::default(), network).unwrap();
    tokio::task::spawn_blocking(migrate).await.unwrap();
    place
}

/// Returns the home of a second gateway for a bank that has not started yet, if the journal is in
/// PostgreSQL.
pub async fn replica(home: &Home) -> Option<Home> {
    let dir = home.dir().with_added_extension("replica");
    (place(home).await != JournalLocation::Directory).then(|| {
        copy_dir(home.dir(), &dir).unwrap();
        let replica = Home::open(&dir).unwrap();
        // Either gateway may start first, and begin the books.
        restore_detection::mark(&new_bank_dir(&replica)).unwrap();
        replica
    })
}

/// Builds the application, retrying while a previous run in this process is still closing its
/// store. It uses `DIR.operations` as its operations file if that exists.
async fn build(home: &Home, people: Option<PublicListener>, setup: &Setup) -> Application {
    let Setup { desk, compat, clock, rails, settings } = setup;
    let store = place(home).await;
    loop {
        let (public, back_office, store) = (people.clone(), desk.clone(), store.clone());
        let compat =
            compat.and_then(|it| CompatApi::at(&format!("{it}=127.0.0.1:0"))).into_iter().collect();
        let (rails, rest) = (rails.clone(), settings.clone().load(home.clone()).unwrap());
        let mut config = Config { public, compat, back_office, store, rails, ..rest };
        config.operations_file =
            Some(home.dir().with_extension("operations")).filter(|it| it.exists());
        // A rescan must not rescue a stuck payment while a test waits for it.
        config.rescan = 2 * PATIENCE;
        match app::build_with_clock(config, clock.clone()).await {
            Ok(application) => return application,
            Err(error) if format!("{error}").contains("in use by process") => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            Err(error) => panic!("{error}"),
        }
    }
}

/// Creates a device that is not yet enrolled at the bank.
pub fn device(api: &Api, seed: u8) -> Person {
    hundi_kit::staff::person(&api.read("/v1/status"), seed).unwrap()
}

/// Opens an account with `fund` and enrols a device with a spending grant of `limit`, both in minor
/// units.
pub fn open(api: &Api, name: &str, seed: u8, fund: u64, limit: u64) -> (Person, String) {
    let device = device(api, seed);
    let account = api.open_account(name);
    let path = format!("/v1/accounts/{account}/fund");
    let funded = api.ok(&path, &json!({ "amount_minor": fund }));
    assert_eq!(funded["balance_minor"], fund);
    assert_eq!(api.grant(&account, &device, limit)["serial"], 1);
    (device, account)
}

/// Decrypts a backup with the keys of the bank in `dir`.
pub fn decrypted(dir: &Path, backup: &[u8]) -> Vec<u8> {
    let [from, to] = [(); 2].map(|()| tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&from, backup).unwrap();
    let bank = (&Home::open(dir).unwrap(), &keys::Access::demo());
    encrypted::decrypt(from.path(), None, bank, to.path()).unwrap();
    std::fs::read(to).unwrap()
}

pub const DAY: u64 = 86_400;

/// Advances the gateway's clock by `seconds`.
pub fn advance(api: &Api, seconds: u64) {
    api.ok("/v1/clock/advance", &json!({ "seconds": seconds }));
}

/// Skews the gateway's wall clock by `days`, then advances it until the gateway trusts the new
/// time.
pub fn set_trusted_skew(api: &Api, clock: &Clock, days: i64) {
    clock.offset().unwrap().set_skew(days * DAY.cast_signed());
    api.read("/v1/status");
    clock.offset().unwrap().advance(600);
}

pub fn balance(api: &Api, account: &str) -> u64 {
    api.read(&format!("/v1/accounts/{account}"))["balance_minor"].as_u64().unwrap()
}

/// Asserts that the audit passes, and returns the journal's latest hash.
pub fn audited(api: &Api) -> String {
    let audit = api.read("/v1/audit");
    assert_eq!(audit["ok"], true, "{audit}");
    audit["head"].as_str().unwrap().to_owned()
}

/// Polls `path` until the response satisfies `holds`, and returns that response.
pub fn until(api: &Api, path: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let (took, answer) = wait_until(|| Ok(api.read(path)), holds).unwrap();
    assert!(took.is_some(), "{path}: {answer}");
    answer
}

/// Repeats a request until it is rate limited, and checks that no more pass than the limit and its
/// refill allow. Returns the statuses of those that passed.
pub fn exhaust(per_minute: u64, mut request: impl FnMut(u64) -> (u16, Value)) -> Vec<u16> {
    let (begun, mut passed) = (Instant::now(), Vec::new());
    loop {
        let count = u64::try_from(passed.len()).unwrap();
        let (status, answer) = request(count);
        if status == 429 {
            assert_eq!(answer["code"], "too-many");
            return passed;
        }
        passed.push(status);
        let refilled = (begun.elapsed().as_secs() + 1) * per_minute / 60;
        assert!(count <= per_minute + refilled && begun.elapsed() < PATIENCE, "{passed:?}");
    }
}
