//! Opens a bank and its devices as an earlier release stored them. Balances and payment histories
//! must be unchanged, and new payments must settle.

use crate::terminal::Terminal;
use hundi_kit::Node;
use hundi_kit::wait::until;
use hundi_testnet::town::process::{Process, first_listening};
use hundi_testnet::town::responses::Identity;
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// Account fields to compare, which do not depend on the current date.
const OF_ACCOUNT: [&str; 4] = ["name", "currency", "balance_minor", "reserved_minor"];
const OF_PAYMENT: [&str; 6] = ["amount_minor", "currency", "direction", "kind", "memo", "state"];
const OF_LIMIT: [&str; 3] = ["account", "limit_minor", "asked_minor"];
const OF_AUDIT: [&str; 4] = ["ok", "entries", "settled", "sums"];

/// Extracts a release's `.tar.xz` archive into `into`.
pub(crate) fn unpack(archive: &Path, into: &Path) {
    let unpacked = Command::new("tar").arg("-xJf").arg(archive).arg("-C").arg(into).output();
    let unpacked = unpacked.unwrap();
    let said = String::from_utf8_lossy(&unpacked.stderr);
    assert!(unpacked.status.success(), "this needs tar and xz (package xz-utils): {said}");
}

/// An unpacked copy of a release's stored data, and the state that the release reported for it.
pub(crate) struct World {
    dir: TempDir,
    expected: Value,
}

fn pick(of: &Value, fields: &[&str]) -> Value {
    let picked = fields.iter().map(|field| ((*field).to_owned(), of[*field].clone()));
    Value::Object(picked.collect())
}

/// Converts a JSON array into an object keyed by `field`, mapping each element with `tell`.
fn by(field: &str, list: &Value, tell: impl Fn(&Value) -> Value) -> Value {
    let all = list.as_array().unwrap().iter();
    Value::Object(all.map(|one| (one[field].as_str().unwrap().to_owned(), tell(one))).collect())
}

fn sorted(list: impl Iterator<Item = Value>) -> Value {
    let mut list: Vec<Value> = list.collect();
    list.sort_by_key(Value::to_string);
    Value::Array(list)
}

/// Appends to `differ` every expected value that is missing or changed in `found`. Extra fields are
/// allowed.
fn differences(expected: &Value, found: &Value, path: &str, differ: &mut Vec<String>) {
    match (expected, found) {
        (Value::Object(expected), Value::Object(found)) => {
            for (key, value) in expected {
                let found = found.get(key).unwrap_or(&Value::Null);
                differences(value, found, &format!("{path}/{key}"), differ);
            }
        }
        _ if expected == found => {}
        _ => differ.push(format!("{path}: was {expected}, is {found}")),
    }
}

fn start(node: &Node, flags: &[&str]) -> Process {
    node.start(&[&["--reach=none"], flags].concat()).unwrap()
}

impl World {
    pub(crate) fn unpack(release: &Path) -> Self {
        let dir = tempfile::tempdir().unwrap();
        unpack(&release.join("world.tar.xz"), dir.path());
        let expected = std::fs::read(release.join("world.json")).unwrap();
        let expected = serde_json::from_slice(&expected).unwrap();
        Self { dir, expected }
    }

    /// Runs the demo, and stores its bank, four devices and their state as fixtures in `release`.
    pub(crate) fn record(release: &Path) {
        let dir = tempfile::tempdir().unwrap();
        Terminal::new(dir.path()).run("hundi-town demo --dir world");
        let world = Self { dir, expected: Value::Null };
        for (at, Node { dir, .. }) in world.devices().into_iter().enumerate() {
            if at >= 3 && !dir.to_str().unwrap().ends_with("mallory") {
                std::fs::remove_dir_all(dir).unwrap();
            }
        }
        std::fs::write(release.join("world.json"), world.look(&[]).to_string()).unwrap();
        let mut tar = Command::new("tar");
        tar.args(["--exclude=*.log", "--exclude=store/original", "-cJf"])
            .arg(release.join("world.tar.xz"));
        tar.arg("-C").arg(world.dir.path()).args(["world/bank", "world/devices"]);
        assert!(tar.status().unwrap().success());
    }

    fn bank(&self) -> Node {
        Node::gateway(self.dir.path().join("world/bank")).unwrap()
    }

    /// Returns the devices, sorted by name.
    fn devices(&self) -> Vec<Node> {
        let all = std::fs::read_dir(self.dir.path().join("world/devices")).unwrap();
        let all = all.map(|device| device.unwrap().path()).filter(|device| device.is_dir());
        let mut all: Vec<PathBuf> = all.collect();
        all.sort();
        all.into_iter().map(|dir| Node::device(dir).unwrap()).collect()
    }

    /// Asserts that the state matches what the release reported, and that a new payment settles.
    /// `bank` holds extra gateway arguments.
    pub(crate) fn holds(&self, bank: &[&str]) {
        let mut differ = Vec::new();
        differences(&self.expected, &self.look(bank), "", &mut differ);
        assert!(differ.is_empty(), "{differ:#?}");
        self.goes_on(bank);
    }

    fn look(&self, more: &[&str]) -> Value {
        let bank = self.bank();
        let ask = |args: &[&str]| bank.run(args).unwrap();
        let mut process = start(&bank, more);
        let limits: Value = process.client().get("/v1/limits").unwrap();
        let accounts = ask(&["account", "list"])["accounts"].clone();
        let cases = ask(&["case", "list"])["cases"].clone();
        let mut seen = json!({
            "accounts": by("account", &accounts, |one| pick(one, &OF_ACCOUNT)),
            "devices_of_accounts": by("account", &accounts, |one| {
                sorted(one["devices"].as_array().unwrap().iter().cloned())
            }),
            "books": ask(&["books"])["currencies"],
            "cases": sorted(cases.as_array().unwrap().iter().map(|case| case["author"].clone())),
            "limits": by("author", &limits["limits"], |one| pick(one, &OF_LIMIT)),
            "audit": pick(&ask(&["audit"]), &OF_AUDIT),
        });
        process.stop().unwrap();
        let mut devices = Map::new();
        for device in self.devices() {
            let mut process = start(&device, &[]);
            let history = device.run(&["history"]).unwrap();
            let rows = by("id", &history["payments"], |row| pick(row, &OF_PAYMENT));
            devices.insert(device.dir.file_name().unwrap().to_str().unwrap().to_owned(), rows);
            process.stop().unwrap();
        }
        seen["devices"] = Value::Object(devices);
        seen
    }

    /// Issues new spending grants to two honest customers, and checks that a payment between them
    /// settles.
    fn goes_on(&self, more: &[&str]) {
        let bank = self.bank();
        let cheats = |Node { dir, .. }: &Node| {
            ["mallory", "clone"].iter().any(|name| dir.to_str().unwrap().ends_with(name))
        };
        let people: Vec<Node> =
            self.devices().into_iter().filter(|dir| !cheats(dir)).take(2).collect();
        let [payee, payer] = [&people[0], &people[1]];
        let mut processes = vec![start(&bank, more)];
        processes.extend(people.iter().map(|phone| start(phone, &[])));
        let places: Vec<_> =
            processes.iter().map(|one| first_listening(one.client()).unwrap()).collect();
        for process in &processes {
            let reach = json!({ "reach": places });
            let _taken: Value = process.client().post("/v1/reach", &reach).unwrap();
        }
        let ask = |args: &[&str]| bank.run(args).unwrap();
        // A gateway started from a copied directory signs nothing until it is told to resume,
        // because another copy might be running. Ignore the error if it is already signing.
        drop(bank.run(&["resume"]));
        let accounts = ask(&["account", "list"])["accounts"].clone();
        for phone in &people {
            let me: Identity = serde_json::from_value(phone.run(&["id"]).unwrap()).unwrap();
            let is_mine = |account: &&Value| {
                account["devices"].as_array().unwrap().iter().any(|it| *it == me.author.as_str())
            };
            let account = accounts.as_array().unwrap().iter().find(is_mine).unwrap();
            let account = account["account"].as_str().unwrap();
            ask(&["account", "fund", account, "500"]);
            let of = ["--author", &me.author, "--sealing", &me.sealing_key];
            ask(&[&["grant", "issue", account, "--limit", "100"], &of[..]].concat());
        }
        let mut paid = Value::Null;
        until("one pays the other", || {
            let request = payee.run(&["request", "1.00"]).unwrap();
            // The payment fails until the payer has received its new grant.
            paid = payer
                .run(&["pay", request["uri"].as_str().unwrap(), "--wait", "60"])
                .unwrap_or_default();
            matches!(paid["state"].as_str(), Some("received" | "settled"))
        });
        until("the payee sees that it is settled", || {
            let history = payee.run(&["history"]).unwrap();
            let mut rows = history["payments"].as_array().unwrap().iter();
            rows.any(|row| row["id"] == paid["id"] && row["state"] == "settled")
        });
        assert_eq!(ask(&["audit"])["ok"], true);
        processes.iter_mut().for_each(|process| process.stop().unwrap());
    }
}
