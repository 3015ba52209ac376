//! Health, status and metrics report a store that refuses writes, even without traffic, until it
//! recovers. The full-disk case is in `testnet/tests/it/full_disk.rs`.

use crate::command_line::{connect, new_bank, spawn};
use crate::gateway::until;
use hundi_gateway_storage::paths::db_file;
use hundi_node::home::Home;
use rusqlite::Connection;
use serde_json::json;

#[test]
fn unwritable_customer_database_fails_readiness_until_it_recovers() {
    let (_parent, dir) = new_bank();
    let process = spawn(&dir);
    let api = connect(&dir);
    assert_eq!(api.get("/ready"), (200, json!({ "ready": true })));
    let register = Connection::open(db_file(&Home::open(&dir).unwrap())).unwrap();
    let refuse = "CREATE TRIGGER refuse BEFORE INSERT ON login_attempt \
                  BEGIN SELECT RAISE(ABORT, 'no room'); END";
    register.execute_batch(refuse).unwrap();
    until(&api, "/health/detailed", |it| it["missing"] == json!(["register"]));
    let (status, refused) = api.get("/ready");
    assert_eq!((status, &refused["missing"]), (503, &json!(["register"])));
    let metrics = String::from_utf8(api.download("/metrics")).unwrap();
    assert!(metrics.contains("writes_refused{store=\"register\"} 1\n"), "{metrics}");
    let why = api.read("/v1/status")["writes_refused"]["register"].to_string();
    assert!(why.contains("no room"), "{why}");
    register.execute_batch("DROP TRIGGER refuse").unwrap();
    until(&api, "/health/detailed", |it| it["ready"] == true);
    assert!(api.read("/v1/status").get("writes_refused").is_none());
    assert_eq!(process.terminate().unwrap(), Some(0));
}
