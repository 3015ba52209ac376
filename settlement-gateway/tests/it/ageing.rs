//! An old bank: archived grants, resumed audits, exports in volumes and expiring API keys.

use crate::client::Api;
use crate::gateway::{DAY, advance, at_a_bank, audited, balance, open, until};
use hundi_node::container;
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn export(bank: &Api, query: &str) -> BTreeSet<Vec<u8>> {
    let items = container::decode(&bank.download(&format!("/v1/records{query}"))).unwrap().items;
    // Only grants, because a bulletin may be signed at any time.
    items.into_iter().filter(|it| it[0] == 2).collect()
}

#[test]
fn archived_grants_leave_the_export_and_still_pay() {
    at_a_bank(|bank, _| {
        let (mut asha, hers) = open(bank, "Asha", 1, 10_000, 100);
        let (ravi, his) = open(bank, "Ravi", 2, 1, 1);
        let grant =
            json!({ "account": hers, "author": asha.author.to_string(), "limit_minor": 100 });
        (2..=12).for_each(|_| drop(bank.ok("/v1/grants", &grant)));
        let (late, device) = (asha.pay_under(3, &ravi, 70), format!("/v1/grants/{}", asha.author));
        advance(bank, 10 * DAY);
        let (before, listed) = (export(bank, ""), bank.read(&device));
        advance(bank, 55 * DAY);
        assert_eq!((before.len(), export(bank, "").len()), (15, 10), "grants 2 to 6 are archived");
        assert_eq!(bank.read(&device), listed);
        let volumes = [1, 2, 3].map(|it| export(bank, &format!("?volume={it}&volumes=3")));
        assert_eq!(BTreeSet::from_iter(volumes.into_iter().flatten()), export(bank, ""));
        assert_eq!(bank.get("/v1/records?volumes=0").0, 400);
        assert_eq!(bank.read("/v1/audit/recent")["resumed_after"], 0);

        bank.submit(&Vec::from_iter(before));
        assert_eq!(bank.submit(&[late.item])[0]["outcome"], "settled");
        assert_eq!([balance(bank, &hers), balance(bank, &his)], [9_930, 71]);
        assert_eq!(bank.read(&device)["grants"][3]["settled_minor"], 70);
        let audit = bank.read("/v1/audit/recent");
        assert!(audit["resumed_after"].as_u64() > Some(0) && audit["ok"] == true, "{audit}");
        assert_eq!(audit["settled"], 1);
        audited(bank);
    });
}

#[test]
fn api_key_warns_once_before_it_expires() {
    at_a_bank(|bank, _| {
        let terms = json!({ "name": "Core", "rights": ["read"], "expires_s": 8 * DAY });
        let key = bank.ok("/v1/keys", &terms);
        let expiring = || bank.read("/v1/status")["expiring_keys"].take();
        advance(bank, 5 * DAY);
        assert_eq!(expiring(), json!([]));
        let warnings = |page: &Value| page.to_string().matches("key.expiring").count();
        for days in [2, 0] {
            advance(bank, days * DAY + 1);
            assert_eq!(
                expiring(),
                json!([{ "id": key["id"], "name": "Core", "expires_at": key["ends"] }])
            );
            assert_eq!(warnings(&until(bank, "/v1/events", |it| warnings(it) > 0)), 1);
        }
        bank.ok(&format!("/v1/keys/{}/rotate", key["id"].as_str().unwrap()), &json!({}));
        assert_eq!(expiring(), json!([]));
    });
}
