//! The bank under test: its directories, processes, database and clock.

use super::host::Gateway;
use super::http::{Client, Request};
use super::model::DAY;
use anyhow::{Result, ensure};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::Node;
use hundi_kit::files::{configure, copy_keys, make_dir, write_stub_wallet};
use hundi_ledger::sign::SecretKey;
use hundi_testnet::town::postgres::Server;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};
use tempfile::TempDir;

const SETTINGS: &str = r#"
listen = ["127.0.0.1:0"]
mdns = false
reach = "none"
people = "127.0.0.1:0"
earlier = ["payapp=127.0.0.1:0"]
"#;

pub(super) struct Cluster {
    pub(super) gateways: Vec<Gateway>,
    pub(super) client: Client,
    /// Seconds by which the simulated time is ahead of the system's.
    ahead_s: u64,
    skew_s: i64,
    database: Option<Server>,
    installations: u32,
    pub(super) root: TempDir,
}

fn system_time() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

impl Cluster {
    /// Starts a new bank with its clock at the next midnight, so that a seed always hits the same
    /// day boundaries.
    pub(super) fn new(on_postgres: bool) -> Result<Self> {
        let mut cluster = Self {
            gateways: Vec::new(),
            client: Client::default(),
            ahead_s: DAY - system_time() % DAY,
            skew_s: 0,
            database: on_postgres.then(|| Server::start(None)).transpose()?,
            installations: 0,
            root: tempfile::tempdir()?,
        };
        write_stub_wallet(&cluster.path("page"))?;
        ["disk", "far"].into_iter().try_for_each(|it| fs::create_dir(cluster.path(it)))?;
        fs::write(cluster.path("clock.c"), include_str!("../../../clock.c"))?;
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-o", "clock.so", "clock.c"]);
        ensure!(compiler.current_dir(&cluster.root).status()?.success(), "cannot compile clock.c");
        let other = format!("2:{}:Laxmi", SecretKey::from_seed(&[2; 32]).public());
        let init = ["init", "--network", "test", "--bank", "1", "--name", "Sahakari"];
        cluster.command(&[&init[..], &["--peer-bank", &other]].concat())?;
        fs::rename(cluster.dir(0), cluster.path("safe"))?;
        fs::copy(cluster.path("safe/certificates"), cluster.path("first-certificates"))?;
        cluster.install()?;
        cluster.command(&["init", "--books"])?;
        cluster.start()?;
        Ok(cluster)
    }

    pub(super) fn size(&self) -> usize {
        if self.database.is_some() { 2 } else { 1 }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(super) fn dir(&self, gateway: usize) -> PathBuf {
        self.path(&format!("installation-{}-{gateway}", self.installations))
    }

    /// Simulates a reinstallation: switches to fresh directories that contain only keys and
    /// settings, and to an empty database. Keeps the gateways' recovery logs (operations files) and
    /// the journal mirror.
    pub(super) fn install(&mut self) -> Result<()> {
        self.installations += 1;
        let store = self.create_store()?;
        for gateway in 0..self.size() {
            let dir = self.dir(gateway);
            copy_keys(&self.path("safe"), &dir)?;
            let (page, file) = (self.path("page"), self.path(&format!("operations-{gateway}")));
            let own =
                format!("store = {store:?}\npeople_page = {page:?}\noperations_file = {file:?}");
            configure(&dir, &format!("{SETTINGS}{own}"))?;
        }
        if self.size() == 1 {
            let [mirror, far, key] = ["disk/mirror", "far", "key"].map(|it| self.path(it));
            let recipient = make_identity(&key)?;
            let copies = format!(
                "mirror = {mirror:?}\noffsite = {far:?}\noffsite_every_s = 1\nbackup_recipients = {recipient:?}"
            );
            configure(&self.dir(0), &copies)?;
        }
        if self.database.is_some() { self.command(&["migrate"]) } else { Ok(()) }
    }

    /// Rotates each kind of key beside the root key, and restarts the gateways with the new ones.
    pub(super) fn rotate_keys(&mut self) -> Result<()> {
        self.gateways.drain(..).try_for_each(Gateway::stop)?;
        let safe = self.path("safe");
        for role in ["issue", "settle", "sealing"] {
            // Each rebuild moves the bank's epoch ahead of the clock, which uses up the overlap.
            self.command_in(&safe, &["key", "rotate", role, "--overlap", "3650d"])?;
        }
        for gateway in 0..self.size() {
            for file in ["certificates", "keys/bank"] {
                fs::copy(safe.join(file), self.dir(gateway).join(file))?;
            }
        }
        self.start()
    }

    /// Reinstalls with the newest keys but the oldest certificates, and restores the mirror.
    pub(super) fn restore_mirror(&mut self) -> Result<()> {
        self.install()?;
        fs::copy(self.path("first-certificates"), self.dir(0).join("certificates"))?;
        self.command(&["restore"])
    }

    /// Loses every file but the keys, and restores the off-site copy.
    pub(super) fn restore_offsite(&mut self) -> Result<()> {
        self.installations += 1;
        self.lose_mirror()?;
        for file in fs::read_dir(&self.root)? {
            let file = file?;
            if file.file_name().to_string_lossy().starts_with("operations-") {
                fs::remove_file(file.path())?;
            }
        }
        make_dir(&self.dir(0).join("keys"))?;
        fs::copy(self.path("safe/keys/bank"), self.dir(0).join("keys/bank"))?;
        self.command(&["restore", "far", "--identity", "key"])
    }

    /// Simulates the loss of the journal mirror by emptying its directory.
    pub(super) fn lose_mirror(&self) -> Result<()> {
        Ok(fs::remove_dir_all(self.path("disk"))
            .and_then(|()| fs::create_dir(self.path("disk")))?)
    }

    fn create_store(&self) -> Result<String> {
        let Some(server) = &self.database else { return Ok("directory".to_owned()) };
        let name = format!("bank_{}", self.installations);
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
            server.connect().await?.batch_execute(&format!("CREATE DATABASE {name}")).await?;
            let socket = server.dir().to_string_lossy().replace('/', "%2F");
            Ok(format!("postgres://hundi@{socket}/{name}"))
        })
    }

    pub(super) fn start(&mut self) -> Result<()> {
        (0..self.size()).try_for_each(|gateway| self.start_one(gateway))
    }

    pub(super) fn start_one(&mut self, gateway: usize) -> Result<()> {
        let started = Gateway::start(&self.dir(gateway), self.ahead_s, self.skew_s)?;
        self.gateways.insert(gateway, started);
        self.client.endpoints = self.gateways.iter().map(|it| it.endpoints.clone()).collect();
        Ok(())
    }

    /// Runs `hundi-gateway` on the first gateway's directory, and fails unless it exits with 0.
    /// File names are relative to the test's root directory.
    pub(super) fn command(&self, args: &[&str]) -> Result<()> {
        self.command_in(&self.dir(0), args)
    }

    fn command_in(&self, dir: &Path, args: &[&str]) -> Result<()> {
        let mut command = Node::gateway(dir.to_owned())?.command(args);
        command.current_dir(&self.root).env("LD_PRELOAD", self.path("clock.so"));
        let output = command.env("CLOCK_AHEAD_S", self.ahead_s.to_string()).output()?;
        let [out, err] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
        ensure!(output.status.success(), "{args:?} ended with {}:\n{out}{err}", output.status);
        Ok(())
    }

    /// Sends a GET request to the first gateway's staff API.
    pub(super) fn read(&self, path: &str) -> Result<Value> {
        self.client.ok(0, &Request::staff(path, Value::Null))
    }

    /// Returns the gateways' wall-clock time, including any injected skew.
    pub(super) fn time(&self) -> u64 {
        (system_time() + self.ahead_s).saturating_add_signed(self.skew_s)
    }

    /// Advances every gateway's clock by `seconds`. Only gateway `at` runs its periodic tasks and
    /// signs the bank's time bulletins meanwhile.
    pub(super) fn advance(&mut self, at: usize, seconds: u64) -> Result<()> {
        self.client.ok(at, &Request::staff("/v1/clock/advance", json!({ "seconds": seconds })))?;
        self.ahead_s += seconds;
        let mut others = self.gateways.iter_mut().enumerate().filter(|(other, _)| *other != at);
        others.try_for_each(|(_, gateway)| gateway.move_clock(seconds, self.skew_s))
    }

    pub(super) fn set_skew(&mut self, skew_s: i64) -> Result<()> {
        self.skew_s = skew_s;
        self.gateways.iter_mut().try_for_each(|gateway| gateway.move_clock(0, skew_s))
    }
}
