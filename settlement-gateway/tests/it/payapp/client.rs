//! Checks responses against how the payapp app behaves: it never resends a rejected payment,
//! ignores a 401, and may spend any offline limit that it receives.

use super::{at_bank, online};
use crate::events::text;
use crate::gateway::{DAY, advance};
use serde_json::{Value, json};

#[test]
fn using_session_extends_its_expiry() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 1_000), bank.shop("chai"));
        for _ in 0..2 {
            advance(&bank.staff, 88 * DAY);
            assert_eq!(asha.sync(&asha.blob(&shop, 10.0)), "accepted: Settled");
        }
        let advice = "Could not validate credentials. Log out, then log in again";
        shop.refused("/api/payments/online", &online(&asha, 1.0), 401, advice);
        bank.counter.with_token(&asha.token).ok("/v1/logins/end", &json!({}));
        asha.refused("/api/auth/me", &Value::Null, 401, "Could not validate credentials");
    });
}

#[test]
fn temporary_failures_leave_payment_pending_instead_of_rejected() {
    at_bank(|bank| {
        let (asha, ravi, shop) = (bank.user("asha", 125), bank.user("ravi", 1), bank.shop("chai"));
        let rule =
            |action| bank.staff.ok("/v1/risk/large", &json!({ "action": action, "above": 5 }));
        let blobs = [0; 12].map(|_| asha.blob(&shop, 10.0));
        let sync = |app: &super::App| {
            let all = app.post("/api/offline/sync", &json!({ "blobs": blobs }))["results"].take();
            let mut all = Vec::from_iter(
                all.as_array().unwrap().iter().map(|it| text(&it["status"]).to_owned()),
            );
            all.sort();
            all.dedup();
            all
        };
        assert_eq!(sync(&ravi), ["pending"], "another user of the phone");
        rule("refuse");
        assert_eq!(sync(&asha), ["pending"], "a rule that the bank may change");
        rule("hold");
        assert_eq!(sync(&asha), ["pending"], "more than ten held payments");
        let short = asha.blob(&shop, 30.0);
        assert!(asha.sync(&short).starts_with("pending"), "money that a review may return");
        advance(&bank.staff, 4 * DAY);
        crate::gateway::until(&bank.staff, "/v1/holds", |it| it["holds"] == json!([]));
        assert_eq!(sync(&asha), ["pending"], "reviews that nobody decided in time");
        rule("off");
        for review in bank.staff.read("/v1/reviews")["reviews"].as_array().unwrap() {
            bank.staff.ok(&format!("/v1/reviews/{}/clear", text(&review["id"])), &json!({}));
        }
        assert_eq!([sync(&asha), sync(&shop)], [&["accepted", "duplicate"][..], &["duplicate"]]);
        assert_eq!(
            (bank.booked(&shop), &*asha.sync(&short)),
            (12_000, "rejected: Insufficient balance")
        );

        let last = asha.blob(&shop, 5.0);
        bank.on(&asha, "pause", &json!({}));
        assert!(asha.sync(&last).starts_with("pending"));
        advance(&bank.staff, 30 * DAY);
        assert!(asha.sync(&last).starts_with("rejected"), "nothing is pending for ever");
    });
}

#[test]
fn offline_limit_reported_by_any_route_is_honoured() {
    at_bank(|bank| {
        let shop = bank.shop("chai");
        for (name, method, path) in [
            ("asha", "POST", "/api/tokens/request"),
            ("ravi", "GET", "/api/tokens/active"),
            ("sita", "GET", "/api/auth/me"),
        ] {
            let user = bank.user(name, 9_000);
            let body = if method == "GET" { Value::Null } else { json!({}) };
            assert_eq!(user.ask(method, path, &body).1["offline_limit"], 500.0);
            bank.on(&user, "dispute", &json!({ "note": "Goods were missing" }));
            assert_eq!(user.get("/api/user/offline-limit")["limit"], 0.0);
            assert_eq!(user.sync(&user.blob(&shop, 500.0)), "accepted: Settled", "{path}");
        }
    });
}

#[test]
fn the_balance_that_the_app_shows_can_be_paid_online() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 1_000), bank.shop("chai"));
        for amount in [500.0, 10.0, 490.0] {
            let factors = asha.post("/api/tokens/request", &json!({}))["risk_factors"].take();
            assert!(
                factors.as_object().unwrap().values().all(|it| it.as_f64().unwrap().abs() <= 0.35)
            );
            asha.pay(&shop, amount);
        }
        asha.refused("/api/payments/online", &online(&shop, 0.01), 400, "Insufficient balance");
        assert_eq!([asha.balance(), shop.balance()], [0.0, 1_000.0]);
    });
}

#[test]
fn unreviewed_held_payment_is_rejected_after_thirty_days() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 100), bank.shop("chai"));
        bank.staff.ok("/v1/risk/large", &json!({ "action": "hold", "above": 5 }));
        let blob = asha.blob(&shop, 10.0);
        for _ in 0..2 {
            assert!(asha.sync(&blob).starts_with("pending"));
            advance(&bank.staff, 15 * DAY);
            crate::gateway::until(&bank.staff, "/v1/holds", |it| it["holds"] == json!([]));
        }
        assert_eq!(
            asha.sync(&blob),
            "rejected: The bank did not review this payment within 30 days"
        );
        assert_eq!([asha.balance(), shop.balance()], [100.0, 0.0]);
    });
}

#[test]
fn money_that_was_received_offline_can_be_spent_offline() {
    at_bank(|bank| {
        let (asha, ravi, shop) = (bank.user("asha", 300), bank.user("ravi", 1), bank.shop("chai"));
        let (received, spent) = (asha.blob(&ravi, 200.0), ravi.blob(&shop, 133.333));
        let synced = ravi.post("/api/offline/sync", &json!({ "blobs": [spent, received] }));
        let first = &synced["results"][0];
        assert_eq!((&first["id"], text(&first["status"])), (&spent["id"], "pending"));
        assert_eq!([asha.sync(&received), ravi.sync(&spent)], ["accepted: Settled"; 2]);
        assert_eq!([ravi.balance(), shop.balance()], [67.67, 133.33]);
    });
}
