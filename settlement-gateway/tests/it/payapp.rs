//! The compatibility API for the legacy payapp system, tested with the requests that its mobile app
//! sends.

mod blobs;
mod client;
mod import;
mod people;
mod tokens;

use crate::client::Api;
use crate::events::text;
use crate::gateway::{Setup, audited};
use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use ureq::http::{HeaderMap, Request};

/// A mock of the payapp mobile app on one phone.
#[derive(Clone)]
pub(crate) struct App {
    base: String,
    token: String,
    id: String,
}

impl App {
    pub(crate) fn at(base: &str) -> Self {
        Self { base: base.to_owned(), token: String::new(), id: String::new() }
    }

    /// Sends a request and parses the response, which the app requires to be JSON for every status.
    fn send(&self, method: &str, path: &str, body: &str) -> (u16, Value, HeaderMap) {
        let agent = hundi_kit::http::agent();
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.base))
            .header("content-type", "application/json");
        if !self.token.is_empty() {
            request = request.header("authorization", format!("Bearer {}", self.token));
        }
        let answer = if body.is_empty() {
            agent.run(request.body(()).unwrap())
        } else {
            agent.run(request.body(body).unwrap())
        };
        let (head, mut body) = answer.unwrap().into_parts();
        assert_eq!(head.headers["content-type"], "application/json", "{path}");
        assert_eq!(head.headers["access-control-allow-origin"], "*", "{path}");
        (head.status.as_u16(), body.read_json().unwrap(), head.headers)
    }

    pub(crate) fn ask(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let (status, answer, _) =
            self.send(method, path, &if body.is_null() { String::new() } else { body.to_string() });
        (status, answer)
    }

    pub(crate) fn get(&self, path: &str) -> Value {
        let (status, answer) = self.ask("GET", path, &Value::Null);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> Value {
        let (status, answer) = self.ask("POST", path, body);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }

    #[track_caller]
    fn refused(&self, path: &str, body: &Value, status: u16, detail: &str) {
        let method = if body.is_null() { "GET" } else { "POST" };
        assert_eq!(self.ask(method, path, body), (status, json!({ "detail": detail })), "{path}");
    }

    fn entered(&self, answer: &Value) -> Self {
        Self {
            token: text(&answer["access_token"]).to_owned(),
            id: text(&answer["user"]["id"]).to_owned(),
            ..self.clone()
        }
    }

    pub(crate) fn register(&self, name: &str, role: &str) -> Self {
        let body = json!({ "email": format!("{name}@example.org"), "password": "secret", "full_name": name, "phone": null, "role": role });
        self.entered(&self.post("/api/auth/register", &body))
    }

    pub(crate) fn login(&self, email: &str, password: &str) -> Self {
        self.entered(
            &self.post("/api/auth/login", &json!({ "email": email, "password": password })),
        )
    }

    pub(crate) fn account(&self) -> String {
        self.id.replace('-', "")
    }

    fn balance(&self) -> Value {
        self.get("/api/auth/me")["balance"].clone()
    }

    fn pay(&self, to: &Self, amount: f64) -> Value {
        self.post("/api/payments/online", &online(to, amount))
    }

    /// Pays an amount in minor units, and returns the response even if it is an error.
    pub(crate) fn try_online(&self, to: &Self, minor: u64) -> Value {
        self.ask("POST", "/api/payments/online", &online(to, major(minor))).1
    }

    pub(crate) fn try_offline(&self, to: &Self, minor: u64) -> Value {
        self.post("/api/offline/sync", &json!({ "blobs": [self.blob(to, major(minor))] }))
    }

    /// Builds the JSON record ("blob") that the app queues for an offline payment.
    fn blob(&self, to: &Self, amount: f64) -> Value {
        json!({
            "id": new(), "sender_id": self.id, "receiver_id": to.id, "amount": amount, "nonce": new(),
            "timestamp": "2026-12-26T18:30:00.123456", "device_signature": "DEVICE_SIG_PLACEHOLDER",
            "status": "pending_sync", "is_offline": true, "offline_limit_at_time": 500.0,
        })
    }

    /// Submits one offline payment, and returns `status: message`.
    fn sync(&self, blob: &Value) -> String {
        let result = &self.post("/api/offline/sync", &json!({ "blobs": [blob] }))["results"][0];
        assert_eq!((&result["id"], &result["reason"]), (&blob["id"], &result["message"]));
        format!("{}: {}", text(&result["status"]), text(&result["message"]))
    }
}

fn online(to: &App, amount: f64) -> Value {
    json!({ "receiver_id": to.id, "receiver_name": "Anybody", "amount": amount, "nonce": new() })
}

#[allow(clippy::float_arithmetic, reason = "this API takes floating-point amounts")]
fn major(minor: u64) -> f64 {
    f64::from(u32::try_from(minor).unwrap()) / 100.0
}

fn new() -> String {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).unwrap();
    HEXLOWER.encode(&bytes)
}

/// Returns a copy of `object` with the field `name` set to `value`.
fn with(object: &Value, name: &str, value: impl Into<Value>) -> Value {
    let mut object = object.clone();
    object[name] = value.into();
    object
}

/// Returns the seconds from now until `time`, which must be a UTC timestamp.
fn ahead(time: &Value) -> i64 {
    assert!(text(time).ends_with('Z'), "{time}");
    text(time).parse::<jiff::Timestamp>().unwrap().as_second() - crate::risk::now().cast_signed()
}

/// A non-sandbox bank that serves the payapp compatibility API.
struct Bank {
    staff: Api,
    counter: Api,
    app: App,
}

impl Bank {
    /// Registers a tier 1 user with a balance of `rupees`. Their offline limit is 500.
    fn user(&self, name: &str, rupees: u64) -> App {
        let user = self.app.register(name, "user");
        self.staff.ok(&format!("/v1/holders/{}/tier", user.account()), &json!({ "tier": 1 }));
        self.on(&user, "fund", &json!({ "amount_minor": rupees * 100 }));
        user
    }

    /// Advances the clock by `days`, and logs the given users in again.
    fn pass_days(&self, days: u64, users: [(&mut App, &str); 2]) {
        crate::gateway::advance(&self.staff, days * crate::gateway::DAY);
        for (user, name) in users {
            *user = self.app.login(&format!("{name}@example.org"), "secret");
        }
    }

    fn shop(&self, name: &str) -> App {
        self.app.register(name, "merchant")
    }

    fn on(&self, user: &App, what: &str, body: &Value) -> Value {
        self.staff.ok(&format!("/v1/accounts/{}/{what}", user.account()), body)
    }

    /// Returns the account's balance in the bank's journal, excluding money reserved for tokens.
    fn booked(&self, user: &App) -> u64 {
        crate::gateway::balance(&self.staff, &user.account())
    }
}

/// Runs `test` against a bank with the payapp API, then audits the bank.
fn at_bank(test: impl FnOnce(&Bank)) {
    Setup { compat: Some("payapp"), ..Setup::default() }.run_with(|gateway, counter| {
        let app = App::at(gateway.earlier.as_ref().unwrap());
        test(&Bank { staff: gateway.api.clone(), counter, app });
        audited(&gateway.api);
    });
}

#[test]
fn payments_settle_when_payer_payee_or_both_are_offline() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        // Requests that the payer's and merchant's apps send on start-up.
        asha.post("/api/tokens/request", &json!({}));
        shop.refused(
            "/api/tokens/request",
            &json!({}),
            403,
            "Only users can request offline tokens",
        );
        assert_eq!(asha.get("/api/user/offline-limit")["limit"], 500.0);

        // The payer is offline.
        let first = asha.blob(&shop, 120.5);
        let synced = asha.post("/api/offline/sync", &json!({ "blobs": [first] }));
        assert_eq!(
            synced["results"],
            json!([{ "id": first["id"], "status": "accepted", "message": "Settled", "reason": "Settled" }])
        );
        assert_eq!(synced["new_offline_limit"], asha.get("/api/user/offline-limit")["limit"]);
        assert!((80_000..=86_400).contains(&ahead(&synced["limit_expiry"])));
        let seen = shop.get("/api/payments/credits")["credits"][0].clone();
        assert_eq!((&seen["amount"], &seen["counterparty_name"]), (&json!(120.5), &json!("asha")));

        // The payee is offline.
        let paid = asha.pay(&shop, 30.0);
        assert_eq!(
            paid,
            json!({ "status": "settled", "transaction_id": paid["transaction_id"], "receiver_credited": true, "message": "Payment sent" })
        );
        let waiting = shop.get(&format!("/api/payments/credits?after={}", text(&seen["id"])));
        assert_eq!(
            (waiting["credits"].as_array().unwrap().len(), &waiting["balance"]),
            (1, &json!(150.5))
        );
        assert_eq!(waiting["credits"][0]["id"], paid["transaction_id"]);

        // Payer and payee are both offline, and either may sync first.
        let [early, late] = [40.0, 9.5].map(|it| asha.blob(&shop, it));
        assert_eq!(
            [asha.sync(&early), shop.sync(&early)],
            ["accepted: Settled", "duplicate: Already processed"]
        );
        for _ in 0..2 {
            assert_eq!(shop.sync(&late), "pending: Waiting for the payer's phone to come online");
        }
        let board = shop.get("/api/dashboard/merchant");
        assert_eq!(
            [&board["pending_settlement_count"], &board["pending_settlement_amount"]],
            [&json!(1), &json!(9.5)]
        );
        assert_eq!(
            [asha.sync(&late), shop.sync(&late)],
            ["accepted: Settled", "duplicate: Already processed"]
        );

        let board = shop.get("/api/dashboard/merchant");
        assert_eq!(
            (&board["pending_settlement_count"], &board["user"]["balance"]),
            (&json!(0), &json!(200.0))
        );
        assert_eq!(board["total_received"], 200.0);
        // Use an upper bound, because midnight may have passed during the test.
        assert!(board["today_received"].as_f64().is_some_and(|it| it <= 200.0));
        let board = asha.get("/api/dashboard/user");
        let sums = ["total_spent", "total_offline_spent", "offline_limit_remaining"]
            .map(|it| board[it].as_f64().unwrap());
        assert_eq!((sums, &board["active_tokens_count"]), ([200.0, 170.0, 330.0], &json!(1)));
        let last = board["recent_transactions"].as_array().unwrap();
        assert_eq!(
            last.iter().map(|it| it["amount"].as_f64().unwrap()).collect::<Vec<_>>(),
            [9.5, 40.0, 30.0, 120.5]
        );
        assert!(last.iter().all(|it| it["status"] == "settled"
            && it["counterparty_name"] == "chai"
            && it["token_id"].is_string()
            && ahead(&it["settled_at"]) <= 0));
        assert_eq!(
            asha.get("/api/sync/status"),
            json!({
                "pending_transactions": 0, "settled_transactions": 4, "flagged_transactions": 0, "active_tokens": 1,
                "offline_limit": 500.0, "offline_limit_used": 170.0, "balance": 1_800.0,
            })
        );
        assert_eq!((bank.booked(&asha), bank.booked(&shop)), (130_000, 20_000));
        // The event feed, which webhooks deliver, also has all four payments.
        let events = crate::events::all(&bank.staff, "0", 500);
        assert_eq!(events.iter().filter(|it| it["type"] == "payment.settled").count(), 4);
    });
}

#[test]
fn online_payment_is_idempotent_and_failures_report_cause() {
    at_bank(|bank| {
        let (asha, shop, path) =
            (bank.user("asha", 100), bank.shop("chai"), "/api/payments/online");
        let body = online(&shop, 19.99);
        assert_eq!(asha.post(path, &body), asha.post(path, &body));
        asha.refused(
            path,
            &with(&body, "amount", 5),
            409,
            "Nonce already used for another payment",
        );
        // If the app gets no response, it also queues the payment for offline sync.
        assert_eq!(
            asha.sync(&with(&asha.blob(&shop, 19.99), "nonce", body["nonce"].clone())),
            "duplicate: Already processed"
        );
        for (amount, detail) in [
            (0.0, "Amount must be positive"),
            (-5.0, "Amount must be positive"),
            (0.001, "Invalid amount"),
            (80.02, "Insufficient balance"),
            (1e9, "Insufficient balance"),
        ] {
            asha.refused(path, &online(&shop, amount), 400, detail);
        }
        for nobody in [json!(new()), json!("nobody"), Value::Null] {
            asha.refused(
                path,
                &with(&online(&shop, 1.0), "receiver_id", nobody),
                404,
                "Receiver not found",
            );
        }
        assert_eq!(asha.ask("POST", path, &online(&asha, 1.0)).0, 400);
        assert_eq!((bank.booked(&asha), bank.booked(&shop)), (8_001, 1_999));
        // The back office can see why the payment was refused.
        assert_eq!(
            bank.staff.read(&format!("/v1/accounts/{}/refusals", asha.account()))["refusals"]
                .as_array()
                .unwrap()
                .iter()
                .filter(|it| it["code"] == "funds")
                .count(),
            1
        );

        // A dashboard lists the latest 20 payments in one direction, but its totals cover all of
        // them.
        assert_eq!(asha.get("/api/dashboard/user")["total_spent"], 19.99);
        for _ in 0..30 {
            asha.pay(&shop, 0.1);
        }
        shop.pay(&asha, 2.0);
        for (board, total) in [
            (asha.get("/api/dashboard/user"), "total_spent"),
            (shop.get("/api/dashboard/merchant"), "total_received"),
        ] {
            let amounts: Vec<_> = board["recent_transactions"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| &it["amount"])
                .collect();
            assert_eq!((amounts, &board[total]), (vec![&json!(0.1); 20], &json!(22.99)));
        }
        assert_eq!(shop.get("/api/payments/credits")["credits"].as_array().unwrap().len(), 31);
        asha.refused("/api/dashboard/merchant", &Value::Null, 403, "Merchant access only");
    });
}

#[test]
fn risk_rules_hold_and_refuse_payapp_payments() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        let rule = |action| {
            bank.staff.ok(
                "/v1/risk/rule",
                &json!({ "rule": "new_payee", "action": action, "above": 100 }),
            )
        };
        rule("refuse");
        assert!(
            asha.sync(&asha.blob(&shop, 101.0))
                .starts_with("pending: The bank declined this payment (a new payee)")
        );
        rule("hold");
        let none = "The bank's rules allow no tokens just now: ask your bank";
        asha.refused("/api/tokens/request", &json!({}), 403, none);
        // The app shows a receipt for any successful response, so the payment is refused instead of
        // held.
        let refused = asha.ask("POST", "/api/payments/online", &online(&shop, 200.0));
        assert_eq!((refused.0, bank.booked(&asha)), (403, 200_000), "{}", refused.1);
        assert!(asha.sync(&asha.blob(&shop, 200.0)).starts_with("pending"));
        let blob = asha.blob(&shop, 150.0);
        for app in [&asha, &asha, &shop] {
            assert_eq!(app.sync(&blob), "pending: This payment is held for review (a new payee)");
        }
        assert_eq!(asha.get("/api/sync/status")["flagged_transactions"], 2);
        for review in bank.staff.read("/v1/reviews")["reviews"].as_array().unwrap() {
            let what =
                if review["payment"]["amount_minor"] == 15_000 { "clear" } else { "confirm" };
            assert_eq!(
                asha.get("/api/dashboard/user")["recent_transactions"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .find(|it| text(&it["id"]).replace('-', "") == review["id"])
                    .unwrap()["status"],
                "fraud_flagged"
            );
            bank.staff.ok(&format!("/v1/reviews/{}/{what}", text(&review["id"])), &json!({}));
        }
        assert_eq!(shop.sync(&blob), "duplicate: Already processed");
        let board = asha.get("/api/dashboard/user");
        assert_eq!(
            [0, 1].map(|at| &board["recent_transactions"][at]["status"]),
            ["settled", "failed"]
        );
        assert_eq!(
            [&board["total_spent"], &board["user"]["balance"], &shop.balance()],
            [150.0, 1_850.0, 150.0]
        );
    });
}

#[test]
fn payapp_api_is_documented_and_has_no_demo_customers() {
    at_bank(|Bank { app, counter, .. }| {
        assert_eq!(app.get("/health"), json!({ "status": "healthy" }));
        assert!(
            ["name", "version", "description", "docs"]
                .iter()
                .all(|it| app.get("/")[it].is_string())
        );
        let page =
            String::from_utf8(Api::new(app.base.clone(), String::new()).download("/docs")).unwrap();
        for (path, methods) in app.get("/openapi.json")["paths"].as_object().unwrap() {
            assert!(
                page.contains(path)
                    && include_str!("../../../docs/reference/compat.md")
                        .contains(&format!("{path}`")),
                "{path}"
            );
            for (method, told) in methods.as_object().unwrap() {
                let (status, answer, headers) =
                    app.send(&method.to_uppercase(), path, if method == "get" { "" } else { "{}" });
                assert_eq!(status == 401, told["security"].is_array(), "{path}");
                assert!(
                    status != 401
                        || answer == json!({ "detail": "Not authenticated" })
                            && headers["www-authenticate"] == "Bearer"
                );
                assert!(![404, 405].contains(&status), "{path}");
            }
        }
        app.refused(
            "/api/admin/seed",
            &json!({}),
            403,
            "Only `hundi-gateway sandbox` has demo customers",
        );
        app.refused("/api/nothing", &Value::Null, 404, "Not Found");
        app.refused("/api/auth/login", &Value::Null, 405, "Method Not Allowed");
        let (status, _, headers) = app.send("OPTIONS", "/api/auth/profile", "");
        assert!(
            status == 200
                && headers["access-control-allow-headers"]
                    .to_str()
                    .unwrap()
                    .contains("authorization")
        );
        // The payapp API and the public API do not serve each other's routes.
        assert_eq!(
            (counter.get("/api/public-key").0, app.ask("GET", "/v1/bank", &Value::Null).0),
            (404, 404)
        );
    });
}
