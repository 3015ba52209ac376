//! A gateway that runs in the test's own process.

pub mod restore_check;

use crate::client::Api;
use crate::command_line::unused;
use hundi_gateway::app::{self, Application};
use hundi_gateway::base::clock::Clock;
use hundi_gateway::base::time_zone::Zone;
use hundi_gateway::config::Options;
use hundi_gateway::config::compat::CompatApi;
use hundi_gateway::config::settings::{RawSetting, Settings};
use hundi_gateway::config::{BackOffice, Config, PublicListener};
use hundi_gateway::keys::{self, Membership};
use hundi_gateway::storage::journal::JournalLocation;
use hundi_gateway::storage::journal::postgres::{self, Address, Postgres};
use hundi_ledger::id::BankNumber;
use hundi_node::home::Home;
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use restore_check::Check;
use serde_json::{Value, json};
use std::cell::Cell;
use std::net::SocketAddr;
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

/// Returns a time zone in which it was about noon when the tests began, so that no banking day,
/// month or year ends during a test. The zone stays the same across gateway restarts.
pub fn midday_zone() -> Zone {
    static HOUR: LazyLock<u64> =
        LazyLock::new(|| UNIX_EPOCH.elapsed().unwrap().as_secs() / 3_600 % 24);
    Zone::named(&format!("Etc/GMT{:+}", HOUR.cast_signed() - 12)).unwrap()
}

/// Configures [`midday_zone`] for a gateway that runs as a process of its own.
pub fn set_midday_zone(dir: &Path) {
    let file = dir.join("gateway.toml");
    let settings = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, format!("time_zone = {:?}\n{settings}", midday_zone().name())).unwrap();
}

impl Running {
    pub async fn start(home: &Home) -> Self {
        let desk = BackOffice { zone: midday_zone(), ..BackOffice::default() };
        Self::start_with(home, None, desk, None, Clock::movable(), Options::default()).await
    }

    /// Starts a gateway with a public listener and a stub web page. Both the public and the
    /// back-office URL support passkeys.
    pub async fn start_for_people(home: &Home) -> (Self, Api) {
        Self::start_for_people_by(home, BackOffice::default()).await
    }

    /// Like `start_for_people`, with custom back-office settings.
    pub async fn start_for_people_by(home: &Home, desk: BackOffice) -> (Self, Api) {
        Self::start_for(home, desk, None).await
    }

    /// Like `start_for_people_by`, and also serves the compatibility API named by `earlier`.
    pub async fn start_for(home: &Home, desk: BackOffice, earlier: Option<&str>) -> (Self, Api) {
        let zone = if desk.zone == Zone::default() { midday_zone() } else { desk.zone.clone() };
        Self::start_by(home, BackOffice { zone, ..desk }, earlier, Clock::movable()).await
    }

    /// Like `start_for`, with an injected clock and exactly the time zone of `desk`.
    pub async fn start_by(
        home: &Home,
        desk: BackOffice,
        earlier: Option<&str>,
        clock: Clock,
    ) -> (Self, Api) {
        // Let customers' webhooks reach the same test networks as the bank's.
        let mut options = Options::default();
        options.webhooks.customer_networks.clone_from(&desk.programs.webhook_networks);
        Self::start_public(home, desk, earlier, clock, options).await
    }

    /// Like `start_for_people`, with settings for the Android app.
    pub async fn start_android(home: &Home, settings: &[(&str, &str)]) -> (Self, Api) {
        let raw = |&(key, text): &(&str, &str)| RawSetting {
            place: "test".to_owned(),
            key: key.to_owned(),
            text: text.to_owned(),
        };
        let settings = settings.iter().chain(&[("public", "127.0.0.1:0")]).map(raw).collect();
        let options = Settings::gather(settings).unwrap().options().unwrap();
        Self::start_public(home, BackOffice::default(), None, Clock::movable(), options).await
    }

    pub async fn start_public(
        home: &Home,
        desk: BackOffice,
        earlier: Option<&str>,
        clock: Clock,
        options: Options,
    ) -> (Self, Api) {
        let page = home.dir().join("page");
        std::fs::create_dir_all(&page).unwrap();
        for (name, text) in [("index.html", ""), ("hundi.wasm", ""), ("keeper.js", "\"THE SET\"")] {
            std::fs::write(page.join(name), text).unwrap();
        }
        let address: SocketAddr = unused().parse().unwrap();
        let url = Some(format!("http://localhost:{}", address.port()));
        let desk = BackOffice { url: Some(DESK.to_owned()), ..desk };
        let running = Self::start_with(
            home,
            Some(PublicListener { address, url, page }),
            desk,
            earlier,
            clock,
            options,
        )
        .await;
        let people = Api::new(running.people.clone().unwrap(), String::new());
        (running, people)
    }

    async fn start_with(
        home: &Home,
        people: Option<PublicListener>,
        desk: BackOffice,
        earlier: Option<&str>,
        clock: Clock,
        mut options: Options,
    ) -> Self {
        let check = Check::begin(home, (&desk, earlier), &mut options);
        Self {
            check,
            ..Self::run(build(home, people, desk, earlier, &clock, options).await, clock)
        }
    }

    /// Starts one of the two gateways that [`Check`] compares, without providers.
    async fn start_copy(
        home: &Home,
        desk: BackOffice,
        earlier: Option<&str>,
        clock: Clock,
    ) -> Self {
        let (address, url) =
            (unused().parse().unwrap(), Some("https://pay.example.org".to_owned()));
        let page = Some(home.dir().join("page")).filter(|it| it.is_dir());
        let people = page.map(|page| PublicListener { address, url, page });
        let desk = BackOffice { url: Some(DESK.to_owned()), ..desk };
        let copy =
            Self::run(build(home, people, desk, earlier, &clock, Options::default()).await, clock);
        Self { people: copy.people.as_ref().map(|_| format!("http://{address}")), ..copy }
    }

    /// Returns clients of the admin, public and compatibility listeners.
    fn listeners(&self) -> Vec<Api> {
        let client =
            |url: &Option<String>| Api::new(url.clone().unwrap_or_default(), String::new());
        vec![self.api.clone(), client(&self.people), client(&self.earlier)]
    }

    fn run(application: Application, clock: Clock) -> Self {
        let earlier = application.earlier().next().map(|(_, address)| format!("http://{address}"));
        let people = application.people().map(str::to_owned);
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
        tokio::task::spawn_blocking(move || calls(&api)).await.unwrap()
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

/// Builds the application, retrying while a previous run in this process is still closing its
/// store. It uses `DIR.operations` as its operations file if that exists.
async fn build(
    home: &Home,
    people: Option<PublicListener>,
    desk: BackOffice,
    earlier: Option<&str>,
    clock: &Clock,
    options: Options,
) -> Application {
    let store = place(home).await;
    loop {
        let (people, desk, store) = (people.clone(), desk.clone(), store.clone());
        let earlier = earlier
            .and_then(|it| CompatApi::at(&format!("{it}=127.0.0.1:0")))
            .into_iter()
            .collect();
        let mut config = Config { people, earlier, desk, store, ..Config::new(home.clone()) };
        config.operations_file =
            Some(home.dir().with_extension("operations")).filter(|it| it.exists());
        // A rescan must not rescue a stuck payment while a test waits for it.
        config.rescan = 2 * PATIENCE;
        match app::build_with_options(config, clock.clone(), options.clone()).await {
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
    let status = api.read("/v1/status");
    let network = status["network"].as_str().unwrap().parse().unwrap();
    let sealing = status["sealing_key"].as_str().unwrap().parse().unwrap();
    Person::new(network, sealing, seed)
}

/// Opens an account with `fund` and enrols a device with a spending grant of `limit`, both in minor
/// units.
pub fn open(api: &Api, name: &str, seed: u8, fund: u64, limit: u64) -> (Person, String) {
    let device = device(api, seed);
    let opened = api.ok("/v1/accounts", &json!({ "name": name, "currency": "INR" }));
    let account = opened["account"].as_str().unwrap().to_owned();
    let path = format!("/v1/accounts/{account}/fund");
    let funded = api.ok(&path, &json!({ "amount_minor": fund }));
    assert_eq!(funded["balance_minor"], fund);
    let granted = api.ok(
        "/v1/grants",
        &json!({
            "account": account,
            "author": device.author.to_string(),
            "sealing_key": device.sealing.public().to_string(),
            "limit_minor": limit,
        }),
    );
    assert_eq!(granted["serial"], 1);
    (device, account)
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
    let deadline = Instant::now() + PATIENCE;
    loop {
        let answer = api.read(path);
        if holds(&answer) {
            return answer;
        }
        assert!(Instant::now() < deadline, "{path}: {answer}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Polls `look` until it returns a value, and panics on timeout.
pub fn wait_for<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(begun.elapsed() < PATIENCE, "timed out waiting for: {what}");
        std::thread::sleep(Duration::from_millis(200));
    }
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
