//! The `sandbox` command, which runs a temporary demo bank.

use crate::client::Api;
use crate::command_line::{connect, fails, json as run};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, audited, until};
use crate::payapp::App;
use hundi_kit::Program;
use hundi_kit::wait::wait_for;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

const API_KEY: &str = "key-00000000000000000000000000000001-sandbox";

#[test]
fn sandbox_has_demo_customers_and_cleans_up_on_exit() {
    let [page, temporary] = [0; 2].map(|_| tempfile::tempdir().unwrap());
    hundi_kit::files::write_stub_wallet(page.path()).unwrap();
    fails(page.path(), &["sandbox", "--public", "192.0.2.1:8000"], 2, "loopback");
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-gateway"));
    command
        .args(["sandbox", "--public", "localhost:0", "--compat", "payapp", "--page"])
        .arg(page.path());
    let release = tempfile::tempdir().unwrap();
    let apk = crate::android_app::write_release(release.path());
    command.arg("--android-app").arg(release.path());
    // The sandbox must ignore a real bank's settings in the environment.
    command.env("TMPDIR", temporary.path()).env("HUNDI_GATEWAY_STORE", "postgres://nobody@/none");
    let mut sandbox = Program::start(command.stderr(Stdio::piped())).unwrap();
    let mut lines = BufReader::new(sandbox.child.stderr.take().unwrap()).lines();
    let said: Vec<String> =
        lines.by_ref().map(Result::unwrap).take_while(|it| !it.contains("account list")).collect();
    let people = said
        .iter()
        .find_map(|it| it.trim().strip_suffix("/counter"))
        .unwrap_or_else(|| panic!("{said:?}"));
    let dir = Path::new(said.last().unwrap().split_once('=').unwrap().1);
    let bank = connect(dir);
    let people = Api::new(people.to_owned(), String::new());
    assert_eq!(people.download("/app/hundi.apk"), apk);
    assert!(people.read("/.well-known/assetlinks.json").is_array());
    let logins = ["alice", "bob", "charlie", "shopkeeper", "chai", "pharmacy"].map(|name| {
        let login = people.ok(
            "/v1/logins",
            &json!({ "phone": format!("{name}@demo.com"), "password": "password123" }),
        );
        people.with_token(text(&login["token"]))
    });
    let balances = logins
        .each_ref()
        .map(|it| it.read("/v1/accounts")["accounts"][0]["balance_minor"].as_u64().unwrap() / 100);
    assert_eq!(balances, [10_000, 5_000, 2_000, 10_745, 660, 180]);
    // The legacy payapp API is served both on its own listener and on the public one, where the app
    // connects by default.
    let own = &said[said.iter().position(|it| it.contains("Its dedicated listener")).unwrap() + 1];
    for app in [own.trim(), people.base()].map(App::at) {
        assert_eq!(app.post("/api/admin/seed", &json!({})), json!({ "status": "already_seeded" }));
        let alice = app.login("alice@demo.com", "password123").get("/api/tokens/risk-profile");
        let known = ["kyc_tier", "transaction_count", "avg_transaction_amount"]
            .map(|it| &alice["raw_feature_values"][it]);
        assert_eq!(
            (known.map(|it| it.as_u64().unwrap()), &app.get("/")["docs"]),
            ([3, 45, 250], &json!("/docs"))
        );
        assert_eq!(
            app.login("chai@demo.com", "password123").get("/api/auth/me")["role"],
            "merchant"
        );
    }
    for (role, balance) in [("user", 10_000.0), ("merchant", 0.0)] {
        let new = App::at(own.trim()).register(role, role).get("/api/auth/me");
        assert_eq!((&new["balance"], &new["kyc_tier"]), (&json!(balance), &json!(1)));
    }
    let wallet = ureq::get(people.base()).header("sec-fetch-mode", "navigate").call().unwrap();
    assert!(wallet.headers().contains_key("hundi-page"));
    let paid = logins[0]
        .move_by("a", "/v1/payments", &json!({ "to": "+91 99999 00005", "amount_minor": 100 }))
        .1;
    assert_eq!(paid["to_name"], "Chai Stall");
    assert_eq!(
        bank.read(&format!("/v1/accounts/{}/risk", text(&paid["from"])))["limit_minor"],
        150_000
    );
    assert_eq!(said.iter().filter(|it| it.contains("#join=")).count(), 2);
    bank.with_token("").ok("/v1/logins", &json!({ "login": "clerk", "password": "password123" }));
    let before = bank.read("/v1/status")["time"].as_u64().unwrap();
    assert!(run(dir, &["advance-clock", "40d"])["time"].as_u64().unwrap() >= before + 40 * DAY);
    assert_eq!(logins[0].get("/v1/accounts").0, 401, "the login has expired");
    fails(dir, &["advance-clock", "401d"], 2, "at most 400 days");
    audited(&bank);
    assert!(sandbox.stop(Signal::HUP).unwrap());
    assert_eq!(temporary.path().read_dir().unwrap().count(), 0);
}

#[test]
fn sandbox_test_payers_give_documented_outcomes_with_printed_api_key() {
    let temporary = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-gateway"));
    command
        .args(["--json", "sandbox", "--public", "127.0.0.1:0", "--compat", "payapp"])
        .arg("--dir")
        .arg(temporary.path().join("ignored"))
        .env("TMPDIR", temporary.path());
    let mut sandbox = Program::start(command.stderr(Stdio::piped())).unwrap();
    let mut lines =
        BufReader::new(sandbox.child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let printed: Vec<_> =
        lines.by_ref().take_while(|it| !it.contains("Try every request")).collect();
    assert!(
        printed.iter().all(|it| it.len() <= 80 || it.contains("HUNDI_GATEWAY_DIR")),
        "{printed:#?}"
    );
    let ready: Value = serde_json::from_str(&sandbox.next_line().unwrap()).unwrap();
    assert_eq!(ready["api_key"], API_KEY);
    assert!(printed.iter().any(|it| it.contains("ignores --dir")));
    assert!(!temporary.path().join("ignored").exists());
    assert!(printed.iter().any(|it| it.contains("insufficient_funds")));
    assert!(printed.contains(&format!("   export HUNDI_KEY={API_KEY}")));

    let shop = Api::new(text(&ready["url"]).to_owned(), API_KEY.to_owned());
    assert_eq!(shop.read("/v1/sandbox/payers")["payers"], ready["test_payers"]);
    assert!(String::from_utf8(shop.download("/docs/")).unwrap().contains("swagger-ui"));
    let [id, other] = ["a", "b"].map(|key| {
        let body = json!({ "amount_minor": 25_000, "questions": { "name": {} } });
        text(&shop.move_by(key, "/v1/orders", &body).1["id"]).to_owned()
    });
    let pay = |id: &str, payer: &str| {
        shop.post(&format!("/v1/sandbox/orders/{id}/pay"), &json!({ "payer": payer })).1
    };
    let release = || shop.post(&format!("/v1/sandbox/orders/{id}/release"), &json!({})).1;
    assert_eq!(pay(&id, "insufficient_funds")["code"], "funds");
    assert_eq!(pay(&id, "refused")["code"], "paused");
    assert!(text(&pay(&id, "nobody")["detail"]).contains("insufficient_funds"));
    assert_eq!(release()["code"], "no-review");
    assert_eq!(pay(&id, "review")["status"], "processing");
    let declined = shop.ok(&format!("/v1/sandbox/orders/{id}/decline"), &json!({}));
    assert_eq!(
        [&declined["status"], &declined["last_payment_error"]["code"]],
        ["open", "declined"]
    );
    assert_eq!(pay(&id, "review")["status"], "processing");
    assert_eq!(release()["status"], "paid");
    let answer = |payer: &str| {
        let body = json!({ "payer": payer, "answers": { "name": "Tara" } });
        shop.post(&format!("/v1/sandbox/orders/{other}/pay"), &body).1
    };
    assert_eq!(answer("offline")["code"], "answers");
    let paid = answer("success");
    assert_eq!(paid["answers"]["name"], "Tara");
    assert_eq!(paid["status"], "paid");
    assert_eq!(pay(&other, "success"), paid);
    let bank = connect(Path::new(text(&ready["dir"])));
    assert_eq!(bank.read("/v1/reviews")["reviews"], json!([]));
    assert_eq!(shop.read("/ready")["ready"], true);
    assert_eq!(shop.read("/v1/sandbox/payers")["offline_payers"], ready["offline_test_payers"]);
    assert_eq!(pay(&id, "offline")["code"], "payment-method");
    check_unthrottled(&shop);
    check_offline_payers(&bank, &shop);
    audited(&bank);
}

/// Exceeds a real bank's limits on wrong passwords and on payee lookups.
fn check_unthrottled(public: &Api) {
    let log_in = |password: &str| {
        public.post("/v1/logins", &json!({ "phone": "alice@demo.com", "password": password }))
    };
    for _ in 0..5 {
        assert_eq!(log_in("not the password").0, 401);
    }
    let alice = public.with_token(text(&log_in("password123").1["token"]));
    let payment = json!({ "to": "+91 99999 00005", "amount_minor": 100 });
    for key in 0..40 {
        let (status, body) = alice.move_by(&key.to_string(), "/v1/payments", &payment);
        assert!(status < 300, "{body}");
    }
}

fn check_offline_payers(bank: &Api, shop: &Api) {
    let act = |id: &str, action: &str| {
        shop.post(&format!("/v1/sandbox/orders/{id}/{action}"), &json!({})).1
    };
    let pay = |id: &str, payer: &str| {
        let order = shop.ok(&format!("/v1/sandbox/orders/{id}/pay"), &json!({ "payer": payer }));
        assert_eq!(order["status"], "open");
    };
    let expect_events = |id: &str, expected: &[&str]| {
        until(shop, "/v1/events?type=order", |page| {
            let own = page["events"].as_array().unwrap().iter().filter(|it| it["id"] == id);
            own.map(|it| text(&it["type"])).eq(expected.iter().copied())
        });
    };
    let body = json!({ "amount_minor": 4_000, "payment_methods": ["offline"], "expires_s": DAY });
    let [late, twice, slow, cancelled] = ["late", "twice", "slow", "cancelled"]
        .map(|key| text(&shop.move_by(key, "/v1/orders", &body).1["id"]).to_owned());
    assert_eq!(act(&late, "deliver")["code"], "no-test-payment");

    pay(&late, "offline_late");
    let second =
        shop.post(&format!("/v1/sandbox/orders/{late}/pay"), &json!({ "payer": "offline" }));
    assert_eq!(second.1["code"], "undelivered-test-payment");
    assert_eq!(act(&late, "deliver")["last_payment_error"]["code"], "offline-rejected");
    expect_events(&late, &["order.created", "order.payment_failed"]);

    // The second round shows that the first one's freeze does not affect the test payer.
    for _ in 0..2 {
        pay(&twice, "offline_double_spend");
        assert_eq!(act(&twice, "deliver")["status"], "processing");
        assert_eq!(act(&twice, "decline")["last_payment_error"]["code"], "offline-rejected");
    }
    assert_eq!(bank.read("/v1/cases")["cases"].as_array().unwrap().len(), 2);
    pay(&twice, "offline");
    let paid = act(&twice, "deliver");
    assert_eq!([&paid["status"], &paid["payment_method"]], ["paid", "offline"]);
    assert_eq!(act(&twice, "deliver"), paid);

    pay(&cancelled, "offline_double_spend");
    shop.ok(&format!("/v1/orders/{cancelled}/cancel"), &json!({}));
    act(&cancelled, "deliver");
    for _ in 0..2 {
        assert_eq!(act(&cancelled, "decline")["offline_payments"][0]["status"], "failed");
    }

    pay(&slow, "offline");
    advance(bank, DAY);
    expect_events(&slow, &["order.created", "order.expired"]);
    assert_eq!(act(&slow, "deliver")["status"], "paid");

    // A double spend reopens an expired order, which does not announce its expiry again.
    let body = json!({ "amount_minor": 100, "payment_methods": ["offline"] });
    let reopened = text(&shop.ok("/v1/orders", &body)["id"]).to_owned();
    pay(&reopened, "offline_double_spend");
    advance(bank, DAY);
    expect_events(&reopened, &["order.created", "order.expired"]);
    assert_eq!(act(&reopened, "deliver")["status"], "processing");
    assert_eq!(act(&reopened, "decline")["status"], "expired");
    expect_events(
        &reopened,
        &["order.created", "order.expired", "order.processing", "order.payment_failed"],
    );
}

#[test]
fn sandbox_responds_503_until_open_and_throttles_on_request() {
    let temporary = tempfile::tempdir().unwrap();
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-gateway"));
    command
        .args(["sandbox", "--rate-limits", "--public", &address])
        .env("TMPDIR", temporary.path());
    let _sandbox = Program::start(command.stderr(Stdio::null())).unwrap();
    let shop = Api::new(format!("http://{address}"), API_KEY.to_owned());
    wait_for("the sandbox to open", || {
        let (status, body) = shop.try_post("/v1/sandbox/key", &json!({}))?;
        assert!(matches!(status, 200 | 503), "{body}");
        assert_eq!(shop.read("/health")["alive"], true);
        (status == 200).then_some(())
    });
    assert_eq!(shop.read("/ready")["ready"], true);
    shop.read("/v1/orders");
    let wrong = json!({ "phone": "alice@demo.com", "password": "not the password" });
    let codes = [0; 6].map(|_| shop.post("/v1/logins", &wrong).1["code"].take());
    assert_eq!(codes[5], "locked");
}

#[test]
fn a_real_gateway_has_docs_but_no_sandbox_routes() {
    Setup::default().run(|admin, public| {
        assert_eq!(public.get("/v1/sandbox/payers").0, 404);
        assert_eq!(public.get("/ready").0, 404);
        assert_eq!(public.post("/v1/sandbox/key", &json!({})).0, 404);
        assert!(!public.read("/v1/openapi.json").to_string().contains("/v1/sandbox"));
        assert_eq!(public.with_token(API_KEY).get("/v1/orders").0, 401);
        for listener in [public, admin.with_token("")] {
            for path in
                ["/docs", "/docs/swagger-ui-bundle.js", "/docs/swagger-ui.css", "/docs/NOTICE"]
            {
                assert!(!listener.download(path).is_empty(), "{path}");
            }
            assert_eq!(listener.get("/docs/missing.js").0, 404);
            assert!(text(&listener.get("/v1/nothing").1["detail"]).contains("/docs"));
            assert!(
                text(&listener.post("/v1/openapi.json", &json!({})).1["detail"]).contains("/docs")
            );
            assert!(text(&listener.get("/v1/events").1["detail"]).contains("API key"));
        }
    });
}
