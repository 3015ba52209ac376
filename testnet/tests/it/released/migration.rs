//! Tests that old books are upgraded when they open, wherever the gateway is killed meanwhile.

use super::releases;
use super::world::unpack;
use crate::postgres::block_on;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::postgres::{self, Address, Postgres};
use hundi_gateway_storage::journal::{JournalStore, restore_detection};
use hundi_journal::event::{Change, FORMAT};
use hundi_kit::Node;
use hundi_kit::wait::wait_for;
use hundi_node::client::Client;
use hundi_node::home::Home;
use hundi_testnet::town::postgres::Server;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::TempDir;

const FLAGS: [&str; 3] = ["--no-mdns", "--listen=127.0.0.1:0", "--reach=none"];

/// A copy of a stored bank, which takes itself for the original.
struct OldBank {
    gateway: Node,
    /// The address of its database, unless the journal is in its directory.
    database: Option<String>,
    _dir: TempDir,
}

impl OldBank {
    fn copy(stored: &Path, server: Option<&Server>) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let bank = dir.path().join("bank");
        assert!(Command::new("cp").arg("-a").args([stored, &bank]).status().unwrap().success());
        restore_detection::mark(&bank.join("journal")).unwrap();
        let database = server.map(|server| {
            let name = format!("bank{}", dir.path().file_name().unwrap().display());
            let name = name.replace('.', "_").to_lowercase();
            let create = format!("CREATE DATABASE {name}");
            block_on(async { server.connect().await.unwrap().batch_execute(&create).await })
                .unwrap();
            format!(
                "postgres://hundi@{}/{name}",
                server.dir().to_str().unwrap().replace('/', "%2F")
            )
        });
        let store = database.iter().map(|it| format!("store = {it:?}\n")).collect::<String>();
        fs::write(bank.join("gateway.toml"), format!("profile = \"demo\"\n{store}")).unwrap();
        let gateway = Node::gateway(&bank).unwrap();
        if database.is_some() {
            gateway.run(&["migrate"]).unwrap();
            gateway.run(&["rebuild", "--from-journal", bank.to_str().unwrap()]).unwrap();
        }
        Self { gateway, database, _dir: dir }
    }

    /// Counts the journal's events of the kinds that a migration appends. No gateway may be running.
    fn migration_events(&self) -> BTreeMap<String, usize> {
        let network = Home::open(&self.gateway.dir).unwrap().network().unwrap().id();
        let journal: Box<dyn JournalStore> = match &self.database {
            Some(url) => {
                let (address, options) =
                    (Address::parse(url).unwrap(), postgres::Options::default());
                Box::new(Postgres::open(&address, options, network).unwrap())
            }
            None => Box::new(Embedded::open(&self.gateway.dir.join("journal"), network).unwrap()),
        };
        let mut counts = BTreeMap::new();
        let read = journal.read(1, &mut |event| {
            let kind = match &event.change {
                Change::FormatRaised { version } => format!("format {version}"),
                Change::HoldOpened { .. } => "hold".to_owned(),
                Change::Noted { fact } => format!("fact {}", fact.kind),
                _ => return true,
            };
            *counts.entry(kind).or_default() += 1;
            true
        });
        read.unwrap();
        counts
    }

    /// Starts the gateway, checks that its books are upgraded and sound, and returns what `look` sees.
    fn open<T>(&self, look: impl FnOnce(&Node) -> T) -> T {
        let mut process = self.gateway.start(&FLAGS[1..]).unwrap();
        let upgraded = json!({ "format": FORMAT, "supported": FORMAT, "is_pending": false });
        assert_eq!(self.gateway.run(&["status"]).unwrap()["upgrade"], upgraded);
        assert_eq!(self.gateway.run(&["upgrade"]).unwrap(), upgraded);
        let seen = look(&self.gateway);
        assert_eq!(self.gateway.run(&["audit"]).unwrap()["ok"], true);
        process.stop().unwrap();
        seen
    }
}

/// Returns the gateways' directories below `dir`.
fn banks(dir: &Path) -> Vec<PathBuf> {
    if dir.join("journal").is_dir() {
        return vec![dir.to_owned()];
    }
    let below = fs::read_dir(dir).unwrap().map(|it| it.unwrap().path());
    below.filter(|it| it.is_dir()).flat_map(|it| banks(&it)).collect()
}

fn upgrade_every_stored_bank(server: Option<&Server>) {
    let files = releases("").into_iter().flat_map(|it| fs::read_dir(it).unwrap());
    let archives =
        files.map(|it| it.unwrap().path()).filter(|it| it.extension() == Some("xz".as_ref()));
    let mut count = 0;
    for archive in archives {
        let dir = tempfile::tempdir().unwrap();
        unpack(&archive, dir.path());
        for stored in banks(dir.path()) {
            println!("{}: {}", archive.display(), stored.display());
            let bank = OldBank::copy(&stored, server);
            let before = bank.migration_events();
            assert_eq!(bank.gateway.run(&["audit"]).unwrap()["ok"], true);
            bank.gateway
                .run(&["backup", dir.path().join(count.to_string()).to_str().unwrap()])
                .unwrap();
            bank.gateway.run(&["rebuild", "--dry-run"]).unwrap();
            assert_eq!(bank.migration_events(), before, "only a start converts");
            bank.open(|_| ());
            assert_eq!(bank.migration_events()[&format!("format {FORMAT}")], 1);
            count += 1;
        }
    }
    assert!(count >= 12, "{count}");
}

#[test]
#[ignore = "long: needs xz"]
fn every_stored_bank_upgrades_and_audits() {
    upgrade_every_stored_bank(None);
}

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn every_stored_bank_upgrades_and_audits_on_postgres() {
    upgrade_every_stored_bank(Some(&Server::start(None).unwrap()));
}

/// Unpacks the last bank of journal format 1, whose migration has every step. Also returns what its
/// release reported.
fn format_1() -> (TempDir, Value) {
    let release = releases("holds.json").into_iter().find(|it| it.ends_with("2026-12-27")).unwrap();
    let dir = tempfile::tempdir().unwrap();
    unpack(&release.join("holds.tar.xz"), dir.path());
    (dir, serde_json::from_slice(&fs::read(release.join("holds.json")).unwrap()).unwrap())
}

fn kill_at_each_step(server: Option<&Server>) {
    let (dir, stored) = format_1();
    let (source, library) = (dir.path().join("kill.c"), dir.path().join("kill.so"));
    fs::write(&source, include_str!("migration/kill.c")).unwrap();
    let mut compiler = Command::new("cc");
    assert!(
        compiler
            .args(["-shared", "-fPIC", "-o"])
            .args([&library, &source])
            .status()
            .unwrap()
            .success()
    );

    // Who has the money once a voucher is paid, and what the journal has gained.
    let outcome = |bank: &OldBank| {
        let money = bank.open(|gateway| {
            let [shop, code] = [&stored["accounts"]["shop"], &stored["vouchers"][1]["code"]];
            let client = Client::find(&Home::open(&gateway.dir).unwrap()).unwrap();
            let taken: Value = client
                .post("/v1/vouchers/take", &json!({ "account": shop, "code": code }))
                .unwrap();
            assert_eq!(taken["amount_minor"], 10_000);
            [["account", "list"], ["hold", "list"]].map(|it| gateway.run(&it).unwrap())
        });
        (money, bank.migration_events())
    };
    let expected = outcome(&OldBank::copy(&dir.path().join("bank"), server));
    assert_eq!(expected.1["hold"], stored["holds"]["holds"].as_array().unwrap().len());
    let mut interrupted = 0;
    for step in 1.. {
        let bank = OldBank::copy(&dir.path().join("bank"), server);
        let mut command = bank.gateway.command(&[&["run"], &FLAGS[..]].concat());
        command.env("LD_PRELOAD", &library).env("KILL_AT", step.to_string());
        let mut process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let ended = wait_for("an answer or the kill", || match process.try_wait().unwrap() {
            None => bank.gateway.run(&["status"]).is_ok().then_some(None),
            ended => Some(ended),
        });
        let Some(ended) = ended else {
            process.kill().and_then(|()| process.wait()).unwrap();
            println!("killed at {} steps, {interrupted} of them inside the migration", step - 1);
            break;
        };
        assert_eq!(ended.signal(), Some(Signal::KILL.as_raw()), "{ended}");
        let reached = bank.migration_events();
        interrupted += usize::from(!reached.is_empty() && reached != expected.1);
        assert_eq!(outcome(&bank), expected, "step {step}");
    }
    assert!(interrupted >= expected.1["hold"], "{interrupted}");
}

#[test]
#[ignore = "long: needs xz"]
fn kill_at_each_migration_step_loses_nothing() {
    kill_at_each_step(None);
}

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn kill_at_each_migration_step_loses_nothing_on_postgres() {
    kill_at_each_step(Some(&Server::start(None).unwrap()));
}

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn old_books_are_not_upgraded_under_an_older_gateway() {
    let (server, (dir, _)) = (Server::start(None).unwrap(), format_1());
    let bank = OldBank::copy(&dir.path().join("bank"), Some(&server));
    block_on(async {
        let mut config: tokio_postgres::Config = bank.database.as_ref().unwrap().parse().unwrap();
        let old = config.application_name("hundi-gateway format=7").connect(tokio_postgres::NoTls);
        let _connected = old.await.unwrap();
        let refused = bank.gateway.start(&FLAGS[1..]).map(drop).unwrap_err();
        assert!(refused.to_string().contains("stop all older gateways first"), "{refused}");
    });
    assert_eq!(bank.migration_events(), BTreeMap::new());
    bank.open(|_| ());
}
