//! Tests that the current gateway opens PostgreSQL journals from earlier releases with the bank's
//! state unchanged.

use super::block_on;
use super::engine::url;
use crate::released::releases;
use crate::released::world::{World, unpack};
use hundi_kit::Node;
use hundi_node::client::ClientError;
use hundi_testnet::town::postgres::Server;
use serde_json::{Value, json};

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn postgres_journal_from_earlier_release_opens_and_accepts_payments() {
    for release in releases("postgres.tar.xz") {
        let server = Server::start(None).unwrap();
        let dir = tempfile::tempdir().unwrap();
        unpack(&release.join("postgres.tar.xz"), dir.path());
        let rows = std::fs::read_to_string(dir.path().join("postgres.sql")).unwrap();
        block_on(async { server.connect().await.unwrap().batch_execute(&rows).await.unwrap() });
        World::unpack(&release).holds(&["--store", &url(server.dir())]);
    }
}

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn old_journal_format_blocks_escrow_but_allows_deposits() {
    let release = releases("holds.json").into_iter().find(|it| it.ends_with("2026-12-27")).unwrap();
    let stored: Value =
        serde_json::from_slice(&std::fs::read(release.join("holds.json")).unwrap()).unwrap();
    let (server, dir) = (Server::start(None).unwrap(), tempfile::tempdir().unwrap());
    unpack(&release.join("holds.tar.xz"), dir.path());
    let (bank, store) = (dir.path().join("bank"), url(server.dir()));
    std::fs::write(bank.join("gateway.toml"), format!("profile = \"demo\"\nstore = {store:?}\n"))
        .unwrap();
    let gateway = Node::gateway(&bank).unwrap();
    let run = |args: &[&str]| gateway.run(args).unwrap();
    run(&["migrate"]);
    run(&["rebuild", "--from-journal", bank.to_str().unwrap()]);
    let mut process = gateway.start(&["--reach=none"]).unwrap();
    let (client, shop) = (process.client(), &stored["accounts"]["shop"]);
    let take = || {
        client.post::<Value>(
            "/v1/vouchers/take",
            &json!({ "account": shop, "code": stored["vouchers"][1]["code"] }),
        )
    };

    assert_eq!(
        run(&["status"])["upgrade"],
        json!({ "format": 1, "supported": 13, "is_pending": true })
    );
    assert_eq!(known_fields(&run(&["hold", "list"]), &stored["holds"]), stored["holds"]);
    assert!(matches!(take(), Err(ClientError::Refused { status: 503, .. })));
    assert!(gateway.run(&["key", "retire", "1"]).unwrap_err().to_string().contains("`upgrade`"));
    let large = client.post::<Value>("/v1/risk/large", &json!({ "action": "hold" }));
    assert!(matches!(large, Err(ClientError::Refused { status: 503, .. })));
    run(&["account", "fund", shop.as_str().unwrap(), "5"]);
    for _ in 0..2 {
        assert_eq!(
            run(&["upgrade"]),
            json!({ "format": 13, "supported": 13, "is_pending": false })
        );
    }
    assert_eq!(known_fields(&run(&["hold", "list"]), &stored["holds"]), stored["holds"]);
    assert_eq!(take().unwrap()["amount_minor"], 10_000);
    assert_eq!(run(&["audit"])["ok"], true);
    process.stop().unwrap();
}

/// Returns `value` without the fields that were added since `earlier` was recorded.
fn known_fields(value: &Value, earlier: &Value) -> Value {
    match (value, earlier) {
        (Value::Object(fields), Value::Object(known)) => {
            let kept = fields.iter().filter(|(name, _)| known.contains_key(*name));
            kept.map(|(name, it)| (name.clone(), known_fields(it, &earlier[name]))).collect()
        }
        (Value::Array(items), _) => {
            items.iter().enumerate().map(|(at, it)| known_fields(it, &earlier[at])).collect()
        }
        _ => value.clone(),
    }
}
