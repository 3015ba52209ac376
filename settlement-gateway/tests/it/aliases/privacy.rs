//! Checks that logs, metrics and crash statistics contain no aliases or phone numbers. The most
//! verbose log also covers exported traces, which consist of the same spans and events.

use super::{create, pay, preview, revoke, rotate};
use crate::client::Api;
use crate::command_line::{connect, init, spawn_with, unused};
use crate::counter::customer;
use crate::events::text;
use crate::passkeys::{self, Device};
use crate::payapp::App;
use hundi_kit::files::write_stub_wallet;
use serde_json::json;
use std::fs;

#[test]
fn trace_level_telemetry_contains_no_aliases_or_phone_numbers() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, page) = (parent.path().join("bank"), parent.path().join("page"));
    init(&dir);
    write_stub_wallet(&page).unwrap();
    let (address, compat) = (unused(), unused());
    let url = format!("http://{}", address.replace("127.0.0.1", "localhost"));
    let settings = [
        ("HUNDI_GATEWAY_LOG_LEVELS", "trace"),
        ("HUNDI_GATEWAY_PEOPLE_PAGE", page.to_str().unwrap()),
        ("HUNDI_GATEWAY_PEOPLE_URL", &url),
        ("HUNDI_GATEWAY_COMPAT", &format!("payapp={compat}")),
    ];
    let process = spawn_with(&dir, &["--public", &address], &settings);
    let (bank, public) = (connect(&dir), Api::new(url.clone(), String::new()));
    let phones = ["9876543210", "9876543211", "9876543212"];
    let [(payer, account), (payee, _)] =
        [0, 1].map(|it| customer(&bank, &public, "Zubeida", phones[it], 100));
    let mut device = Device::new(&url, 1);
    assert_eq!(passkeys::add(&payer, &mut device).0, 200);
    assert_eq!(passkeys::log_in(&public, &mut device).0, 200);

    let compat = App::at(&format!("http://{compat}"));
    let user = json!({ "email": "zubeida@example.org", "password": "secret", "full_name": "Zubeida", "phone": phones[2], "role": "user" });
    assert_eq!([0; 2].map(|_| compat.ask("POST", "/api/auth/register", &user).0), [200, 400]);
    let compat = compat.login("zubeida@example.org", "secret");

    let alias = create(&payee, &json!({ "handle": "quartzmoor", "payer": phones[0] }));
    let rotated = rotate(&payee, &alias, "r");
    let generated = text(&rotated["handle"]);
    for who in ["@quartzmoor", generated, phones[1], phones[2]] {
        preview(&payer, who);
        pay(&payer, who, who, 1);
        payer.get(&format!("/v1/payees/{who}"));
        payer.post("/v1/contacts", &json!({ "who": who, "name": who }));
        payer.move_by(who, "/v1/aliases", &json!({ "expires_at": who }));
        public.post("/v1/logins", &json!({ "phone": who, "password": "wrong" }));
        public.ok(
            "/v1/crashes/reports",
            &json!({ "page": "wallet", "visits": 1, "crashes": [who, format!("pay.js:{who}")] }),
        );
        bank.get(&format!("/v1/holders?phone={who}"));
        bank.get(&format!("/v1/accounts/{who}"));
        compat.ask(
            "POST",
            "/api/payments/online",
            &json!({ "receiver_id": who, "receiver_name": who, "amount": 1, "nonce": who }),
        );
        compat.ask("GET", &format!("/api/{who}"), &json!(null));
    }
    revoke(&payee, &alias);
    let refusals = bank.read(&format!("/v1/accounts/{account}/refusals")).to_string();
    assert!(refusals.contains("alias-ended") && !refusals.contains("quartzmoor"), "{refusals}");

    let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
    let crashes = bank.read("/v1/crashes").to_string();
    assert_eq!(process.terminate().unwrap(), Some(0));
    let log = fs::read_to_string(dir.join("log")).unwrap();
    assert!(log.contains("TRACE") && metrics.contains("/v1/aliases/{id}/rotate"));
    for line in [log, metrics, crashes].concat().to_lowercase().lines() {
        for private in ["quartzmoor", &generated[1..], "987654321", "98765 4321", "zubeida"] {
            assert!(!line.contains(private), "{line}");
        }
    }
}
