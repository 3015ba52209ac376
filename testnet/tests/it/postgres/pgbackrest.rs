//! The recovery drill of docs/operating/recovery.md: two gateways lose their database host, which
//! pgBackRest recovers with the shipped configuration.

use super::block_on;
use super::engine::url;
use hundi_kit::files::{configure, copy_keys};
use hundi_kit::wait::until;
use hundi_kit::{Node, staff};
use hundi_people::Person;
use hundi_testnet::town::postgres::Server;
use hundi_testnet::town::process::Process;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

const CONFIG: &str = include_str!("../../../../docs/deploy/pgbackrest.conf");
const ARCHIVE: &str = include_str!("../../../../docs/deploy/postgresql-archive.conf");

struct Drill {
    server: Server,
    /// Directory that simulates the backup host's disk.
    backups: TempDir,
    gateways: [Node; 2],
    _dir: TempDir,
}

fn append(file: &Path, text: &str) {
    fs::write(file, fs::read_to_string(file).unwrap() + text).unwrap();
}

impl Drill {
    fn new() -> Self {
        let [backups, dir] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [a, b] = ["a", "b"].map(|name| Node::gateway(dir.path().join(name)).unwrap());
        let (server, a) = (Server::start(None).unwrap(), a.init_bank("Sahakari", &[]).unwrap());
        configure(&a.dir, &format!("store = {:?}", url(server.dir()))).unwrap();
        copy_keys(&a.dir, &b.dir).unwrap();
        configure(&a.dir, &format!("operations_file = {:?}", dir.path().join("operations")))
            .unwrap();
        let mut drill = Self { server, backups, gateways: [a, b], _dir: dir };
        drill.configure_archiving();
        drill.gateway(&["migrate"]).unwrap();
        drill
    }

    fn configure_archiving(&mut self) {
        let (host, backups) = (self.server.dir().display(), self.backups.path());
        let owner = self.server.dir().metadata().unwrap();
        chown(backups, Some(owner.uid()), Some(owner.gid())).unwrap();
        let (folder, file) = (backups.display(), backups.join("pgbackrest.conf"));
        let config = CONFIG
            .replace(
                "/mnt/backup/pgbackrest",
                &format!(
                    "{folder}/repo\nlock-path={folder}\nlog-path={folder}\narchive-timeout=600"
                ),
            )
            .replace(
                "/var/lib/postgresql/15/main",
                &format!("{host}/data\npg1-socket-path={host}\npg1-user=hundi"),
            );
        fs::write(&file, config).unwrap();
        let archive =
            ARCHIVE.replace("'pgbackrest ", &format!("'pgbackrest --config={} ", file.display()));
        append(&self.server.dir().join("data/postgresql.conf"), &archive);
        self.server.kill().and_then(|()| self.server.start_again()).unwrap();
        self.pgbackrest(&["stanza-create"]);
    }

    fn pgbackrest(&self, args: &[&str]) {
        let (mut command, owner) =
            (Command::new("pgbackrest"), self.server.dir().metadata().unwrap());
        command.arg("--config").arg(self.backups.path().join("pgbackrest.conf"));
        command.arg("--stanza=hundi");
        let output = command.args(args).uid(owner.uid()).gid(owner.gid()).output().unwrap();
        assert!(output.status.success(), "{args:?}: {output:?}");
    }

    fn gateway(&self, args: &[&str]) -> anyhow::Result<Value> {
        self.gateways[0].run(args)
    }

    fn start(&self) -> [Process; 2] {
        self.gateways.each_ref().map(|node| node.start(&[]).unwrap())
    }

    fn is_true(&self, query: &str) -> bool {
        block_on(async {
            self.server.connect().await.unwrap().query_one(query, &[]).await.unwrap().get(0)
        })
    }

    fn lose_host(&mut self) {
        self.server.kill().unwrap();
        until("its files are gone", || fs::remove_dir_all(self.server.dir().join("data")).is_ok());
    }

    fn recover_database(&mut self) {
        self.pgbackrest(&["--delta", "restore"]);
        self.server.start_again().unwrap();
        until("recovery ends", || self.is_true("SELECT NOT pg_is_in_recovery()"));
    }
}

fn post(gateway: &Process, path: &str, body: Value) -> Value {
    gateway.client().post(path, &body).unwrap()
}

fn get(gateway: &Process, path: &str) -> Value {
    gateway.client().get(path).unwrap()
}

/// Opens an account with 5,000 minor units, and enrols a phone with an offline limit of 2,000.
fn open(gateway: &Process, seed: u8) -> (Person, String) {
    let (name, terms) = (format!("No. {seed}"), json!({ "limit_minor": 2_000 }));
    staff::add_customer(gateway.client(), (&name, seed), 5_000, terms).unwrap()
}

#[test]
#[ignore = "postgres: needs postgres, pgbackrest"]
fn lost_database_is_recovered_from_backup_without_losing_money() {
    let mut drill = Drill::new();
    let [a, b] = drill.start();
    let protection = get(&a, "/v1/status")["protection"].take();
    assert_eq!(
        (&protection["kind"], &protection["loss_window_s"]),
        (&json!("wal_archive"), &json!(60))
    );
    let (mut asha, _) = open(&a, 11);
    drill.pgbackrest(&["--type=full", "backup"]);

    // Changes after the backup: a new customer, an offline payment, a withdrawal, a freeze and a
    // risk rule.
    let (till, shop) = open(&b, 12);
    let payment = hundi_node::container::encode([&asha.pay(&till, 800).item[..]]).unwrap();
    let _settled: Value = b.client().write("/v1/entries", &payment).unwrap();
    post(
        &a,
        "/v1/operations",
        json!({ "kind": "withdraw", "account": shop, "amount_minor": 3_800 }),
    );
    post(&b, "/v1/freezes", json!({ "author": asha.author.to_string() }));
    drill.gateway(&["risk", "rule", "large", "refuse", "--above", "1000"]).unwrap();
    let answers = |gateway: &Process| {
        let books = get(gateway, "/v1/books")["currencies"].take();
        (books, ["/v1/accounts", "/v1/risk", "/v1/limits"].map(|path| get(gateway, path)))
    };
    let before = answers(&a);
    drop((a, b));
    // `pgbackrest check` archives the current WAL segment, as `archive_timeout` would.
    drill.pgbackrest(&["check"]);
    drill.lose_host();
    drill.recover_database();
    assert_eq!(drill.gateway(&["restore"]).unwrap()["complete"], true);
    let [mut a, mut b] = drill.start();
    let _repeated: Value = a.client().write("/v1/entries", &payment).unwrap();
    assert_eq!([&a, &b].map(answers), [before.clone(), before]);

    // Break WAL archiving, make a deposit, and then lose the host before the deposit is archived.
    drill.pgbackrest(&["check"]);
    let [repo, away] = ["repo", "away"].map(|name| drill.backups.path().join(name));
    fs::rename(&repo, &away).unwrap();
    post(&a, &format!("/v1/accounts/{shop}/fund"), json!({ "amount_minor": 70 }));
    assert!(drill.is_true("SELECT pg_switch_wal() IS NOT NULL"));
    until("status warns", || {
        get(&b, "/v1/status")["protection"]["warnings"].to_string().contains("fails")
    });
    a.stop().and(b.stop()).unwrap();
    drill.lose_host();
    fs::rename(&away, &repo).unwrap();
    drill.recover_database();
    drill.gateway(&["restore"]).unwrap_err();
    drill.gateway(&["rebuild"]).unwrap();
    for gateway in drill.start() {
        assert_eq!(get(&gateway, &format!("/v1/accounts/{shop}"))["balance_minor"], 70);
        assert_eq!(get(&gateway, "/v1/status")["stopped"], false);
        assert_eq!(get(&gateway, "/v1/audit")["ok"], true);
    }
}
