//! Compatibility test: wallet logs written by earlier releases still open and can pay. The fixtures
//! are in `testnet/released`; set `KEEP` to a directory to write new ones there.

use crate::gateway::Gateway;
use crate::phone::Page;
use hundi_api::wallet::{Balance, History, Paid, Request};
use serde_json::{Value, json};
use std::path::Path;

/// Returns the phone's balance and history as JSON.
fn wallet_snapshot(page: &mut Page) -> Value {
    let (balance, history): (Balance, History) = (page.get("/v1/balance"), page.get("/v1/history"));
    json!({ "balance": balance, "history": history })
}

#[test]
fn wallet_logs_from_earlier_releases_open_and_can_pay() {
    let mut gateway = Gateway::new();
    if let Some(dir) = std::env::var_os("KEEP") {
        let mut asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Asha");
        let mut ravi = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Ravi's Tea");
        let request: Request =
            ravi.post("/v1/requests", json!({ "amount_minor": 1_250, "memo": "चाय" }));
        let _paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
        let dir = Path::new(&dir);
        std::fs::write(dir.join("phone"), asha.files.concat()).unwrap();
        std::fs::write(dir.join("phone.json"), wallet_snapshot(&mut asha).to_string()).unwrap();
    }
    let mut found = 0;
    let releases = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released");
    for release in std::fs::read_dir(releases).unwrap() {
        let release = release.unwrap().path();
        let Ok(file) = std::fs::read(release.join("phone")) else { continue };
        found += 1;
        let mut asha = Page::open([file, Vec::new()]);
        let was = std::fs::read_to_string(release.join("phone.json")).unwrap();
        let was: Value = serde_json::from_str(&was).unwrap();
        let (is, was) = (wallet_snapshot(&mut asha), was);
        // Newer releases may add fields, so compare only those in the fixture.
        for (field, value) in was["balance"].as_object().unwrap() {
            assert_eq!(&is["balance"][field], value, "{field}");
        }
        for (is, was) in is["history"]["payments"]
            .as_array()
            .unwrap()
            .iter()
            .zip(was["history"]["payments"].as_array().unwrap())
        {
            was.as_object()
                .unwrap()
                .iter()
                .for_each(|(field, value)| assert_eq!(&is[field], value, "{field}"));
        }
        let mut mina = gateway.join("ACAAAAAAAAAAAAAAAAAAAAAAAA", 100_000, "Mina");
        let request: Request = mina.post("/v1/requests", json!({ "amount_minor": 300 }));
        let paid: Paid = asha.post("/v1/payments", json!({ "uri": request.uri }));
        assert_eq!(paid.state, "signed");
    }
    assert!(found > 0);
}
