//! An erased customer leaves PostgreSQL's files without an operator, while the bank keeps working.

use super::engine::url;
use hundi_kit::Node;
use hundi_kit::files::{configure, copy_keys};
use hundi_kit::wait::until;
use hundi_testnet::town::postgres::Server;
use hundi_testnet::town::process::Process;
use serde_json::{Value, json};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio_postgres::{Client, SimpleQueryMessage};

const NAME: &str = "Zarina Qureshi";
/// Everything in the schema that a rewrite must keep.
const SCHEMA: &str = "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' \
     UNION ALL SELECT concat_ws(' ', table_name, column_name, data_type, is_nullable) \
         FROM information_schema.columns WHERE table_schema = 'public' \
     UNION ALL SELECT concat_ws(' ', table_name, grantee, privilege_type) \
         FROM information_schema.table_privileges WHERE table_schema = 'public' \
     UNION ALL SELECT tgname FROM pg_trigger ORDER BY 1";

/// Two gateways on a database that their user owns without being a superuser.
struct Bank {
    nodes: [Node; 2],
    admin: Client,
    runtime: Runtime,
    server: Server,
    _dir: TempDir,
}

impl Bank {
    fn new() -> Self {
        let (dir, server) = (tempfile::tempdir().unwrap(), Server::start(None).unwrap());
        let [a, b] = ["a", "b"].map(|name| Node::gateway(dir.path().join(name)).unwrap());
        let a = a.init_bank("Sahakari", &[]).unwrap();
        configure(&a.dir, &format!("store = {:?}", url(server.dir()).replace("hundi@", "bank@")))
            .unwrap();
        copy_keys(&a.dir, &b.dir).unwrap();
        let runtime = Runtime::new().unwrap();
        let admin = runtime.block_on(server.connect()).unwrap();
        let bank = Self { nodes: [a, b], admin, runtime, server, _dir: dir };
        bank.query(
            "CREATE ROLE bank LOGIN; CREATE ROLE reports; ALTER DATABASE postgres OWNER TO bank",
        );
        bank.nodes[0].run(&["migrate"]).unwrap();
        bank
    }

    fn query_on(&self, client: &Client, sql: &str) -> Vec<String> {
        let rows = self.runtime.block_on(client.simple_query(sql)).unwrap().into_iter();
        let first = |it| match it {
            SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
            _ => None,
        };
        rows.filter_map(first).collect()
    }

    fn query(&self, sql: &str) -> Vec<String> {
        self.query_on(&self.admin, sql)
    }

    fn is_in_files(&self, text: &str) -> bool {
        self.query("CHECKPOINT");
        let found = Command::new("grep")
            .args(["-rlis", text])
            .arg(self.server.dir().join("data/base"))
            .output();
        !found.unwrap().stdout.is_empty()
    }

    fn wait_for_purge(&self) {
        until("the purge is recorded", || {
            !self.query("SELECT 1 FROM drawer WHERE kind = 'erasure purged'").is_empty()
        });
    }
}

fn post(gateway: &Process, path: &str, body: &Value) -> Value {
    gateway.client().post(path, body).unwrap()
}

/// Opens an account, and returns its path.
fn open(gateway: &Process, name: &str) -> String {
    let opened = post(gateway, "/v1/accounts", &json!({ "name": name, "currency": "INR" }));
    format!("/v1/accounts/{}", opened["account"].as_str().unwrap())
}

fn erase(gateway: &Process, account: &str) {
    for step in ["close", "erase"] {
        post(gateway, &format!("{account}/{step}"), &json!({}));
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn erased_name_leaves_the_files_and_concurrent_changes_stay() {
    let bank = Bank::new();
    let [a, b] = bank.nodes.each_ref().map(|it| it.start(&[]).unwrap());
    let [_, leaving] = ["Asha Rao", NAME].map(|name| open(&a, name));
    bank.query(
        "GRANT SELECT ON account TO reports; CREATE VIEW people AS SELECT * FROM holder; ANALYZE",
    );
    let schema = bank.query(SCHEMA);
    assert!(bank.is_in_files(NAME));

    let (is_done, count) = (AtomicBool::new(false), AtomicUsize::new(0));
    let accounts = thread::scope(|scope| {
        let traffic = scope.spawn(|| {
            let turns = std::iter::repeat(()).take_while(|()| !is_done.load(Ordering::SeqCst));
            Vec::from_iter(turns.map(|()| {
                let account = open(&b, "Ravi");
                post(&b, &format!("{account}/fund"), &json!({ "amount_minor": 5 }));
                post(&b, &format!("{account}/name"), &json!({ "name": "Ravi Kumar" }));
                count.fetch_add(1, Ordering::SeqCst);
                account
            }))
        });
        until("the traffic has begun", || count.load(Ordering::SeqCst) > 0);
        erase(&a, &leaving);
        bank.wait_for_purge();
        is_done.store(true, Ordering::SeqCst);
        traffic.join().unwrap()
    });
    assert_eq!([NAME, "Asha Rao"].map(|it| bank.is_in_files(it)), [false, true]);
    assert_eq!(bank.query(SCHEMA), schema);
    assert_eq!(
        bank.query("SELECT count(*) FROM account WHERE position('Ravi Kumar' IN shown) > 0"),
        [accounts.len().to_string()]
    );
    assert_eq!(a.client().get::<Value>("/v1/audit").unwrap()["ok"], true);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn purge_waits_for_a_dump_and_resumes_after_a_kill_with_the_changes_since() {
    let bank = Bank::new();
    let first = bank.nodes[0].start(&[]).unwrap();
    let leaving = open(&first, NAME);
    // An invitation that ended long ago would lose its name.
    let invite = |name: &str| {
        bank.query(&format!(
            "INSERT INTO invitation (id, name, currency, limit_minor, fund_minor, shows_name, expires) \
             VALUES (sha256('{name}'), '{name}', 'INR', 0, 0, true, 4000000000)"
        ))
    };
    invite("Asha");
    invite("Binu");
    let dump = bank.runtime.block_on(bank.server.connect()).unwrap();
    bank.query_on(&dump, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    erase(&first, &leaving);
    // `invitation` is the first table.
    let wait_for_copy = |earlier: &[String]| {
        let copied = "SELECT oid FROM pg_class WHERE relname = 'purge_copy' AND reltuples = 2";
        until("the table is copied", || bank.query(copied).iter().any(|it| !earlier.contains(it)));
        bank.query(copied)
    };
    let copy = wait_for_copy(&[]);
    drop(first);

    let _second = bank.nodes[0].start(&[]).unwrap();
    wait_for_copy(&copy);
    invite("Chitra");
    bank.query("UPDATE invitation SET name = 'Asha Rao' WHERE name = 'Asha'; DELETE FROM invitation WHERE name = 'Binu'");
    let names = "SELECT name FROM invitation ORDER BY name";
    assert_eq!(bank.query_on(&dump, names), ["Asha", "Binu"]);
    bank.query_on(&dump, "COMMIT");
    bank.wait_for_purge();
    assert_eq!(bank.query(names), ["Asha Rao", "Chitra"]);
    assert!(!bank.is_in_files(NAME));
}
