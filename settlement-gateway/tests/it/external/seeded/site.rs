//! A gateway process with simulated providers, which can be killed, backed up and restored.
//!
//! The real `run` command has no adjustable clock, so a test that needs one runs the same
//! application in a child process of this test binary. Backups and rebuilds always use the real
//! commands.

use super::HOST_TEST;
use crate::client::Api;
use crate::command_line::{connect, init, json, spawn_with, unused};
use crate::events::text;
use crate::external::{Customer, Providers};
use crate::gateway::{midday_zone, set_midday_zone};
use hundi_gateway::app::build_with_clock;
use hundi_gateway_runtime::config::settings::{self, Settings};
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::files::write_stub_wallet;
use hundi_kit::http::Http;
use hundi_kit::process::Process;
use hundi_kit::process::Starting;
use hundi_kit::wait::wait_for;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};

const CHILD_DIR: &str = "HUNDI_EXTERNAL_CHILD_DIR";
const CHILD_AHEAD: &str = "HUNDI_EXTERNAL_CHILD_AHEAD_S";

/// The data that a crash destroys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    Nothing,
    CustomerDatabase,
    /// All data except the keys, the backup and any operations file.
    Disk,
}

impl Loss {
    pub const ALL: [Self; 3] = [Self::Nothing, Self::CustomerDatabase, Self::Disk];
}

pub struct Site {
    /// Dropping the process sends SIGKILL.
    pub process: Arc<Mutex<Option<Process>>>,
    pub providers: Arc<Providers>,
    pub clock: Clock,
    pub public: Api,
    parent: tempfile::TempDir,
}

impl Site {
    /// Starts a bank with simulated providers, appending `more` to its `rails.toml`.
    pub fn new(clock: Clock, more: &str, has_operations_file: bool) -> Self {
        let (parent, providers, address) =
            (tempfile::tempdir().unwrap(), Providers::start(), unused());
        for (_, simulator) in providers.named() {
            let clock = clock.clone();
            simulator.set_clock(move || clock.now());
        }
        providers.write_settings(parent.path(), more);
        let public = Api::new(format!("http://{address}"), String::new());
        let mut site =
            Self { process: Arc::default(), providers: providers.into(), clock, public, parent };
        site.edit("rails.toml", |file| format!("review_after_minutes = 10\n{file}"));
        write_stub_wallet(site.path("page").as_ref()).unwrap();
        init(&site.dir());
        set_midday_zone(&site.dir());
        let mut own = format!(
            "listen = ['127.0.0.1:0']\nmdns = false\nreach = 'none'\npublic = {address:?}\n\
             public_page = {:?}\npayments_per_minute = 1000\n",
            site.path("page")
        );
        if has_operations_file {
            own += &format!("operations_file = {:?}\n", site.path("operations"));
        }
        site.edit("bank/gateway.toml", |file| own + &file);
        site.start();
        site
    }

    fn path(&self, name: &str) -> String {
        self.parent.path().join(name).to_str().unwrap().to_owned()
    }

    pub fn dir(&self) -> PathBuf {
        self.path("bank").into()
    }

    pub fn edit(&self, name: &str, change: impl FnOnce(String) -> String) {
        fs::write(self.path(name), change(fs::read_to_string(self.path(name)).unwrap())).unwrap();
    }

    /// Connects to the admin API, whose address and token change at every start.
    pub fn staff(&self) -> Api {
        connect(&self.dir())
    }

    fn start(&mut self) {
        let rails = [("HUNDI_GATEWAY_RAILS_FILE", &*self.path("rails.toml"))];
        let process = match self.clock.offset() {
            None => spawn_with(&self.dir(), &[], &rails),
            Some(_) => self.start_child(rails),
        };
        *self.process.lock().unwrap() = Some(process);
    }

    fn start_child(&self, rails: [(&str, &str); 1]) -> Process {
        let ahead = self.clock.now().saturating_sub(Clock::system().now());
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", HOST_TEST, "--include-ignored", "--nocapture"]).envs(rails);
        command.env(CHILD_DIR, self.dir()).env(CHILD_AHEAD, ahead.to_string());
        Starting::spawn(command, &self.dir(), &self.dir().join("log")).unwrap().finish().unwrap()
    }

    pub fn kill(&self) {
        *self.process.lock().unwrap() = None;
    }

    pub fn back_up(&self) {
        json(&self.dir(), &["backup", &self.path("backup")]);
    }

    /// Kills the gateway, destroys data, and follows docs/operating/rebuild.md.
    pub fn recover(&mut self, loss: Loss) {
        self.kill();
        let (dir, backup) = (self.dir(), self.path("backup"));
        if loss != Loss::Nothing {
            for end in ["", "-wal", "-shm"] {
                drop(fs::remove_file(dir.join(format!("register.sqlite{end}"))));
            }
        }
        match loss {
            Loss::Nothing => {}
            Loss::CustomerDatabase => drop(json(&dir, &["rebuild", "--register", &backup])),
            Loss::Disk => {
                ["journal", "store"]
                    .iter()
                    .for_each(|it| fs::remove_dir_all(dir.join(it)).unwrap());
                json(&dir, &["rebuild", "--from-backup", &backup]);
                json(&dir, &["rebuild"]);
            }
        }
        self.start();
    }

    /// Advances the gateway's clock, unless the gateway is killed meanwhile.
    pub fn try_advance(&self, seconds: u32) {
        self.try_post("/v1/clock/advance", &json!({ "seconds": seconds }));
    }

    /// Ends every rail's outage, unless the gateway is killed meanwhile.
    pub fn try_resume_rails(&self) {
        for (name, _) in self.providers.named().into_iter().filter(|(name, _)| *name != "sms") {
            self.try_post(&format!("/v1/rails/{name}/on"), &json!({}));
        }
    }

    fn try_post(&self, path: &str, body: &Value) {
        let token = fs::read_to_string(self.dir().join("api.token")).unwrap();
        drop(Http::new(self.staff().base()).with_token(&token).send(path, Some(body)));
    }

    pub fn customer(&self, number: u32, currencies: &[&str]) -> Customer {
        Customer::open(&self.staff(), &self.public, number, currencies)
    }

    pub fn provide_ringgit(&self, minor: u64) {
        let staff = self.staff();
        let rates = staff.read("/v1/rates");
        let house = rates["accounts"].as_array().unwrap().iter().find(|it| it["currency"] == "MYR");
        let path = format!("/v1/accounts/{}/fund", text(&house.unwrap()["account"]));
        staff.ok(&path, &json!({ "amount_minor": minor }));
    }

    /// Returns the account's merchant ID on the payment rail named `instant`.
    pub fn merchant_id(&self, account: &str) -> String {
        let mut number =
            text(&self.staff().read(&format!("/v1/accounts/{account}"))["number"]).to_owned();
        number.retain(|it| it.is_ascii_digit());
        number + "@sandbox"
    }

    /// Lists all external payments.
    pub fn payments(&self) -> Vec<Value> {
        let (staff, mut all, mut after) = (self.staff(), Vec::new(), String::new());
        loop {
            let page = staff.read(&format!("/v1/external-payments?limit=100{after}"));
            all.extend_from_slice(page["payments"].as_array().unwrap());
            let Some(next) = page["next"].as_str() else { return all };
            after = format!("&after={next}");
        }
    }

    /// Reconciles today's payments with the providers and returns the discrepancies. Advances the
    /// clock while a circuit breaker is open.
    pub fn reconcile(&self) -> Vec<Value> {
        let day = json!({ "day": &midday_zone().moment(self.clock.now())[..10] });
        wait_for("a complete reconciliation", || {
            let all = self.staff().ok("/v1/rail-reconciliations", &day);
            let all = all["reconciliations"].as_array().unwrap();
            if let Some(failed) = all.iter().find(|it| !it["error"].is_null()) {
                assert!(text(&failed["error"]).contains("circuit breaker"), "{failed}");
                self.clock.offset().unwrap().advance(super::COOL_DOWN_SECONDS);
                self.try_advance(super::COOL_DOWN_SECONDS);
                return None;
            }
            Some(all.iter().flat_map(|it| it["differences"].as_array().unwrap().clone()).collect())
        })
    }
}

impl Drop for Site {
    /// Kills the gateway explicitly, because the simulators' scripts share its process handle and
    /// would keep it alive.
    fn drop(&mut self) {
        self.kill();
    }
}

/// If this process was spawned by [`Site`], runs the gateway until it is killed.
pub fn serve_if_child() {
    let Some(dir) = std::env::var_os(CHILD_DIR) else { return };
    let (home, clock) = (Home::open(Path::new(&dir)).unwrap(), Clock::movable());
    clock.offset().unwrap().advance(std::env::var(CHILD_AHEAD).unwrap().parse().unwrap());
    let mut given = settings::from_file(&home.dir().join("gateway.toml")).unwrap();
    given.extend(settings::from_environment(std::env::vars()).0);
    let settings = Settings::gather(given).unwrap();
    let config = settings.load(home).unwrap();
    hundi_node::runtime::start().unwrap().block_on(async {
        let application = build_with_clock(config, clock).await.unwrap();
        application.run(std::future::pending()).await.unwrap();
    });
    std::process::exit(1);
}
