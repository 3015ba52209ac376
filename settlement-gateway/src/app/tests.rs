//! Tests that need the state behind a gateway's listeners.

use crate::app;
use crate::http::admin;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::StatusCode;
use axum::http::{Request, header};
use hundi_gateway_runtime::config::{Config, PublicListener};
use hundi_gateway_runtime::keys::{self, Membership};
use hundi_gateway_storage::paths::db_file;
use hundi_ledger::id::BankNumber;
use hundi_node::home::Home;
use rusqlite::Connection;
use serde_json::{Value, json};
use std::sync::Arc;
use tower::ServiceExt;

const PASSWORD: &str = "correct horse battery";

/// An in-process client for the admin or public router.
struct TestClient {
    routes: Router,
    token: String,
}

impl TestClient {
    async fn post(&self, path: &str, body: Value) -> (StatusCode, Value) {
        let request = Request::post(path)
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::AUTHORIZATION, format!("Bearer {}", self.token))
            .body(Body::from(body.to_string()));
        let answer = self.routes.clone().oneshot(request.unwrap()).await.unwrap();
        let status = answer.status();
        let body = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        (status, serde_json::from_slice(&body).unwrap())
    }

    async fn ok(&self, path: &str, body: Value) -> Value {
        let (status, answer) = self.post(path, body).await;
        assert_eq!(status, StatusCode::OK, "{path}: {answer}");
        answer
    }

    /// Sets a password using the reset link in the response `given`.
    async fn set_password(&self, given: &Value) {
        let secret = given["url"].as_str().unwrap().split_once("#set=").unwrap().1;
        self.ok("/v1/passwords", json!({ "secret": secret, "password": PASSWORD })).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn known_and_unknown_users_cause_equal_authentication_work() {
    let dir = tempfile::tempdir().unwrap();
    let home = Home::create(&dir.path().join("bank")).unwrap();
    let (network, bank) = ("test".to_owned(), "Sahakari".to_owned());
    let membership = Membership::New { network, bank, peers: Vec::new() };
    keys::init(&home, BankNumber(1), membership).unwrap();
    let page = home.dir().join("page");
    std::fs::create_dir(&page).unwrap();
    for (name, text) in [("index.html", ""), ("hundi.wasm", ""), ("keeper.js", "\"THE SET\"")] {
        std::fs::write(page.join(name), text).unwrap();
    }
    let public = PublicListener { address: "127.0.0.1:0".parse().unwrap(), url: None, page };
    let config = Config { public: Some(public), ..Config::new(home.clone()) };
    let application = app::build(config).await.unwrap();
    let (shared, (_, public)) =
        (&application.shared, application.public_listener.as_ref().unwrap());
    let token = application.token().to_owned();
    let staff = TestClient { routes: admin::router(Arc::clone(shared)), token };
    let public = TestClient {
        routes: crate::http::public::router(Arc::clone(public)),
        token: String::new(),
    };
    let hashed = || shared.state.passwords.hash_count();

    // Create one staff member with a password and one without.
    let member = |login: &str| json!({ "login": login, "name": login, "role": "support" });
    let meera = staff.ok("/v1/staff", member("meera")).await;
    staff.set_password(&meera).await;
    staff.ok("/v1/staff", member("ravi")).await;
    // Create approved customers with and without a password, and a pending applicant.
    let apply = |phone: &str| json!({ "name": "Asha", "phone": phone, "currency": "INR" });
    for (phone, is_taken, has_password) in [
        ("+91 98765 43210", true, true),
        ("+91 98765 43211", true, false),
        ("+91 98765 43212", false, false),
    ] {
        public.ok("/v1/customers", apply(phone)).await;
        if !is_taken {
            continue;
        }
        let request = Request::get("/v1/holders")
            .header(header::AUTHORIZATION, format!("Bearer {}", staff.token));
        let request = request.body(Body::empty()).unwrap();
        let found = staff.routes.clone().oneshot(request).await.unwrap();
        let found = to_bytes(found.into_body(), usize::MAX).await.unwrap();
        let found: Value = serde_json::from_slice(&found).unwrap();
        let holder = found["holders"][0]["id"].as_str().unwrap();
        let path = format!("/v1/holders/{holder}/approve");
        let taken = staff.ok(&path, json!({ "tier": 1 })).await;
        if has_password {
            public.set_password(&taken).await;
        }
    }

    let mut answers = Vec::new();
    for (door, field, names) in [
        (&staff, "login", &["meera", "ravi", "nobody"][..]),
        (&public, "phone", &["98765 43210", "98765 43211", "98765 43212", "98765 43213"][..]),
    ] {
        for name in names {
            let before = hashed();
            let guess = json!({ field: name, "password": "wrong horse battery" });
            let (status, mut answer) = door.post("/v1/logins", guess).await;
            assert_eq!(hashed() - before, 1, "{name}");
            answer["request_id"] = Value::Null;
            answers.push((field, status, answer));
        }
    }
    answers.dedup();
    assert_eq!(answers.len(), 2, "expected one distinct response per listener: {answers:?}");

    // Every sign-up request must write to the database, so that timing does not reveal whether
    // the phone number is already registered.
    let db = Connection::open(db_file(&home)).unwrap();
    let written = || db.pragma_query_value(None, "data_version", |row| row.get::<_, i64>(0));
    let mut answers = Vec::new();
    for phone in ["+91 98765 43210", "+91 98765 43212", "+91 98765 43213"] {
        let (before, hashes) = (written().unwrap(), hashed());
        answers.push(public.ok("/v1/customers", apply(phone)).await);
        assert_ne!(written().unwrap(), before, "{phone}");
        assert_eq!(hashed(), hashes);
    }
    answers.dedup();
    assert_eq!(answers.len(), 1, "{answers:?}");
}
