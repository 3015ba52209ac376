//! The payapp API's registration, login, profile and risk score.

use super::{App, ahead, at_bank, new, online, with};
use crate::events::text;
use data_encoding::BASE64URL_NOPAD;
use serde_json::{Value, json};

const REGISTER: &str = "/api/auth/register";
const LOGIN: &str = "/api/auth/login";

#[test]
fn registration_logs_in_unverified_user_with_zero_balance() {
    at_bank(|bank| {
        let body = json!({ "email": "Asha@example.org", "password": "secret", "full_name": "आशा वर्मा", "phone": "98765 43210", "role": "admin" });
        let answer = bank.app.post(REGISTER, &body);
        let (asha, user) = (bank.app.entered(&answer), &answer["user"]);
        assert_eq!(
            user,
            &json!({
                "id": asha.id, "email": "asha@example.org", "full_name": "आशा वर्मा", "phone": "+919876543210",
                "role": "user", "kyc_tier": 0, "balance": 0.0, "offline_limit": 0.0, "offline_limit_used": 0.0,
                "device_trust_score": 0.426, "is_active": true, "created_at": user["created_at"],
            })
        );
        assert_eq!(asha.id.split('-').map(str::len).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
        assert!(answer["token_type"] == "bearer" && ahead(&user["created_at"]) <= 0);
        assert_eq!([&asha.get("/api/auth/me"), &asha.get("/api/auth/profile")], [user; 2]);
        let part = |at| {
            serde_json::from_slice::<Value>(
                &BASE64URL_NOPAD.decode(asha.token.split('.').nth(at).unwrap().as_bytes()).unwrap(),
            )
            .unwrap()
        };
        assert_eq!(
            (&part(0)["alg"], part(1)),
            (&json!("HS256"), json!({ "sub": asha.id, "exp": part(1)["exp"] }))
        );
        assert!(
            (89..=90).contains(&((part(1)["exp"].as_u64().unwrap() - crate::risk::now()) / 86_400))
        );

        bank.app.refused(
            REGISTER,
            &with(&body, "phone", Value::Null),
            400,
            "Email already registered",
        );
        let other = with(&body, "email", "ravi@example.org");
        bank.app.refused(
            REGISTER,
            &with(&other, "phone", "+91 98765 43210"),
            400,
            "Phone number already registered",
        );
        let other = with(&other, "phone", "");
        for (name, value) in [("password", "12345"), ("full_name", " "), ("phone", "12")] {
            assert_eq!(bank.app.ask("POST", REGISTER, &with(&other, name, value)).0, 400, "{name}");
        }
        let (status, wrong) =
            bank.app.ask("POST", REGISTER, &json!({ "email": "asha", "password": 123_456 }));
        assert_eq!(
            (status, &wrong["detail"]),
            (
                422,
                &json!([
                    { "type": "value_error", "loc": ["body", "email"], "msg": "value is not a valid email address", "input": "asha" },
                    { "type": "string_type", "loc": ["body", "password"], "msg": "Input should be a valid string", "input": null },
                    { "type": "missing", "loc": ["body", "full_name"], "msg": "Field required", "input": null },
                ])
            )
        );
        assert!(["{", "[]"].iter().all(|it| bank.app.send("POST", REGISTER, it).0 == 422));
        // Exactly one of several concurrent registrations succeeds.
        let taken = std::thread::scope(|all| {
            [0; 4]
                .map(|_| all.spawn(|| bank.app.ask("POST", REGISTER, &other).0))
                .map(|it| it.join().unwrap())
        });
        assert_eq!(taken.iter().filter(|it| **it == 200).count(), 1, "{taken:?}");

        // The verification tier limits each payment, and an unverified phone number cannot be paid.
        let shop = bank.shop("chai");
        bank.on(&asha, "fund", &json!({ "amount_minor": 100_000 }));
        asha.refused(
            "/api/payments/online",
            &online(&shop, 501.0),
            403,
            "Your limit is 500.00 INR per payment: verify your identity to raise it",
        );
        assert_eq!(
            (&asha.get("/api/user/offline-limit")["limit"], &shop.get("/api/auth/me")["role"]),
            (&json!(100.0), &json!("merchant"))
        );
        let at_counter = bank
            .counter
            .ok("/v1/logins", &json!({ "phone": "chai@example.org", "password": "secret" }));
        let counter = bank.counter.with_token(text(&at_counter["token"]));
        assert_eq!(counter.get("/v1/payees/+919876543210").0, 404);
        assert_eq!(counter.read(&format!("/v1/payees/{}", shop.account()))["is_shop"], false);
    });
}

#[test]
fn login_needs_correct_password_and_bank_can_revoke_it() {
    at_bank(|bank| {
        let (asha, ravi, me) = (bank.user("asha", 10), bank.shop("ravi"), "/api/auth/me");
        assert_eq!(bank.app.login("ASHA@example.org", "secret").get(me), asha.get(me));
        let (wrong, right) = (
            json!({ "email": "asha@example.org", "password": "other" }),
            json!({ "email": "ravi@example.org", "password": "secret" }),
        );
        bank.app.refused(
            LOGIN,
            &with(&wrong, "email", "nobody@example.org"),
            401,
            "Invalid email or password",
        );
        let at_counter = bank
            .counter
            .ok("/v1/logins", &json!({ "phone": "asha@example.org", "password": "secret" }));
        let [own, other] = [&asha, &ravi].map(|it| it.token.rsplit_once('.').unwrap());
        for token in
            [new(), format!("{}.{}", own.0, other.1), text(&at_counter["token"]).to_owned()]
        {
            App { token, ..asha.clone() }.refused(
                me,
                &Value::Null,
                401,
                "Could not validate credentials",
            );
        }
        (0..5).for_each(|_| bank.app.refused(LOGIN, &wrong, 401, "Invalid email or password"));
        let (status, locked) = bank.app.ask("POST", LOGIN, &with(&wrong, "password", "secret"));
        assert!(status == 401 && text(&locked["detail"]).starts_with("Too many wrong passwords"));

        bank.on(&asha, "pause", &json!({}));
        assert_eq!(asha.get(me)["is_active"], false);
        assert_eq!(
            [
                asha.ask("POST", "/api/payments/online", &online(&ravi, 1.0)).0,
                asha.ask("POST", "/api/tokens/request", &json!({})).0
            ],
            [403; 2]
        );
        bank.staff.ok(&format!("/v1/holders/{}/end", asha.account()), &json!({}));
        asha.refused(me, &Value::Null, 401, "Could not validate credentials");
        bank.on(&ravi, "close", &json!({}));
        bank.app.refused(LOGIN, &right, 403, "Account is deactivated");
    });
}

#[test]
fn profile_edit_does_not_change_name_shown_to_payers() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 10), bank.shop("chai"));
        let put = |app: &App, body| {
            let (status, user) = app.ask("PUT", "/api/auth/profile", &body);
            (status, json!([user["full_name"], user["phone"], user["detail"]]))
        };
        assert_eq!(
            put(&shop, json!({ "full_name": "Pharmacy", "phone": "9876543210" })),
            (200, json!(["Pharmacy", "+919876543210", null]))
        );
        assert_eq!(
            put(&shop, json!({ "kyc_tier": 3, "balance": 5 })),
            (200, json!(["Pharmacy", "+919876543210", null]))
        );
        assert_eq!(
            put(&asha, json!({ "phone": "09876543210" })),
            (400, json!([null, null, "Phone number already registered"]))
        );
        assert_eq!(put(&shop, json!({ "phone": null })), (200, json!(["Pharmacy", null, null])));
        assert_eq!(put(&asha, json!({ "phone": "09876543210" })).0, 200);
        asha.pay(&shop, 1.0);
        assert_eq!(
            asha.get("/api/dashboard/user")["recent_transactions"][0]["counterparty_name"],
            "chai"
        );
        bank.on(&shop, "name", &json!({ "name": "Chai Stall" }));
        assert_eq!(shop.get("/api/auth/me")["full_name"], "Chai Stall");
    });
}

#[test]
fn offline_limit_and_explanation_come_from_bank_risk_score() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 320), bank.shop("chai"));
        asha.pay(&shop, 20.0);
        let (profile, limit) =
            (asha.get("/api/tokens/risk-profile"), asha.get("/api/user/offline-limit"));
        let own = bank.staff.read(&format!("/v1/accounts/{}/risk", asha.account()));
        assert_eq!([&profile["risk_score"], &limit["risk_score"]], [&own["score"]; 2]);
        assert_eq!(
            [
                &profile["offline_limit"],
                &limit["limit"],
                &shop.get("/api/user/offline-limit")["limit"]
            ],
            [500.0, 300.0, 20.0]
        );
        assert!((80_000..=86_400).contains(&ahead(&limit["expiry"])));
        assert_eq!([&profile["risk_level"], &profile["model_type"]], ["high", "Heuristic"]);
        let says = "Your offline limit is ₹500 — based on 1 transactions, KYC tier 1 (Basic), device trust score 0.43, and 0 days on platform. Risk level: high.";
        assert_eq!(profile["explanation"], says);
        assert_eq!(
            profile["raw_feature_values"],
            json!({
                "transaction_count": 1, "avg_transaction_amount": 20, "kyc_tier": 1, "device_trust_score": 0.426,
                "days_since_registration": 0, "fraud_flags": 0, "total_spent": 20,
            })
        );
        assert_eq!(
            profile["features"]["days_since_registration"],
            json!({ "value": 0, "importance": 0.5, "direction": "bad" })
        );
        assert_eq!(profile["features"]["fraud_flags"]["direction"], "good");

        for _ in 0..3 {
            bank.on(&asha, "flag", &json!({ "note": "Seen at the desk" }));
        }
        let profile = asha.get("/api/tokens/risk-profile");
        assert!(profile["risk_level"] == "very_high" && text(&profile["explanation"]).ends_with("The bank counts 3 fraud flags. If the bank finds nothing wrong, it becomes ₹500."), "{profile}");
        asha.refused(
            "/api/tokens/request",
            &json!({}),
            403,
            "Offline payments denied due to high risk score",
        );
        assert_eq!(asha.get("/api/user/offline-limit")["limit"], 0.0);
        // An offline payment within the limit last reported to the phone is still honoured.
        assert_eq!(asha.sync(&asha.blob(&shop, 250.0)), "accepted: Settled");
    });
}
