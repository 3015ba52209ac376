//! Webhook IDs are stable across restores, so a receiver that deduplicates by ID counts each event
//! once.

use super::receiver;
use crate::command_line::{connect, init, json, lose_stores, spawn_with};
use crate::gateway::open;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::runtime::Runtime;

#[test]
fn restore_changes_event_cursors_but_not_webhook_ids() {
    let (parent, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let (port, told) = runtime.block_on(receiver(Arc::new(200.into())));
    let [dir, backup, operations] =
        ["bank", "backup", "operations"].map(|it| parent.path().join(it));
    let [backup, operations] = [&backup, &operations].map(|it| it.to_str().unwrap());
    let settings = [
        ("HUNDI_GATEWAY_OPERATIONS_FILE", operations),
        ("HUNDI_GATEWAY_WEBHOOK_NETWORKS", "127.0.0.1/32"),
    ];
    let start = || spawn_with(&dir, &[], &settings);
    // Expect eight events: two each for accounts, deposits, grants and payments.
    let received = || -> (BTreeSet<_>, Vec<_>) {
        let all = std::iter::repeat_with(|| told.recv_timeout(PATIENCE).unwrap());
        all.map(|(headers, body)| (headers, serde_json::from_slice::<Value>(&body).unwrap()))
            .filter(|(_, event)| event["type"] != "books.restored")
            .map(|(headers, event)| (headers["webhook-id"].clone(), event["cursor"].clone()))
            .take(8)
            .unzip()
    };
    init(&dir);
    let (gateway, bank) = (start(), connect(&dir));
    let types = ["account", "cash.in", "limit.granted", "payment"];
    bank.ok(
        "/v1/webhooks",
        &json!({ "url": format!("http://127.0.0.1:{port}/all"), "types": types }),
    );
    json(&dir, &["backup", backup]);
    let [from, to] = [1, 2].map(|seed| open(&bank, "Asha", seed, 1_000, 100).1);
    for reference in ["07", "08"].map(|it| it.repeat(16)) {
        bank.ok("/v1/operations", &json!({ "kind": "transfer", "account": from, "to": to, "amount_minor": 5, "reference": reference }));
    }
    let (ids, cursors) = received();
    assert_eq!(ids.len(), 8);
    assert_eq!(gateway.terminate().unwrap(), Some(0));

    told.try_iter().for_each(drop);
    lose_stores(&dir);
    json(&dir, &["rebuild", "--from-backup", backup]);
    json(&dir, &["rebuild", "--operations", operations]);
    let gateway = start();
    let again = received();
    assert_eq!(again.0, ids);
    assert_ne!(again.1, cursors);
    assert_eq!(gateway.terminate().unwrap(), Some(0));
}
