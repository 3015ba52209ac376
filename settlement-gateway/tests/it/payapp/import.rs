//! The `import payapp` command, which migrates users from a legacy payapp database.

use super::{App, new, online};
use crate::command_line::{command, connect, fails, init, spawn_with, unused};
use crate::gateway::{audited, balance};
use crate::risk::now;
use data_encoding::BASE64URL_NOPAD;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};
use std::path::Path;

const ALICE: &str = "11111111-1111-4111-8111-111111111111";
const SHOP: &str = "22222222-2222-4222-8222-222222222222";
const GONE: &str = "33333333-3333-4333-8333-333333333333";
const TOKEN: &str = "44444444-4444-4444-8444-444444444444";
const TOKEN_NONCE: &str = "0123456789abcdef0123456789abcdef";
/// The ID and nonce of a token that only its payer has synced.
const SPENT: &str = "99999999-9999-4999-8999-999999999999";
/// The ID and nonce of a token that the old server pays after the import.
const LATE: &str = "aaaaaaaa-aaaa-4aaa-8aaa-aaaaaaaaaaaa";
const USED_NONCE: &str = "55555555-5555-4555-8555-555555555555";
const SECRET: &str = "the-old-servers-own-random-secret-key";
/// `password123`, as Python's bcrypt hashes it.
const HASH: &str = "$2b$04$3UoH8muVY4nv.s8peSeOYe1Db1b9YOcTVGuh4hiIT0pa.YNyOsviO";

/// Returns SQL that creates the legacy database, valid in both SQLite and PostgreSQL.
fn database() -> String {
    let issued = jiff::Timestamp::now().strftime("%F %T%.6f");
    format!(
        "CREATE TABLE users (id VARCHAR, email VARCHAR, phone VARCHAR, password_hash VARCHAR, full_name VARCHAR,
            role VARCHAR, kyc_tier INTEGER, balance FLOAT, offline_limit FLOAT, is_active BOOLEAN,
            fraud_flags INTEGER, created_at TIMESTAMP);
         CREATE TABLE offline_tokens (token_id VARCHAR, user_id VARCHAR, amount FLOAT, issued_at TIMESTAMP,
            nonce VARCHAR, signature VARCHAR, status VARCHAR);
         CREATE TABLE transactions (id VARCHAR, sender_id VARCHAR, receiver_id VARCHAR, amount FLOAT,
            status VARCHAR, nonce VARCHAR);
         INSERT INTO users VALUES
            ('{ALICE}', 'alice@demo.com', '9876543210', '{HASH}', 'आशा', 'USER', 3, 9984.999999999998, 5000, true, 0, '2026-03-30 10:00:00.123456'),
            ('{SHOP}', 'shop@demo.com', NULL, '{HASH}', 'Shop', 'MERCHANT', 2, 15.1, 0, true, 0, NULL),
            ('{GONE}', 'gone@demo.com', '12', '{HASH}', 'Gone', 'USER', 1, 0, 0, false, 2, NULL),
            ('66666666-6666-4666-8666-666666666666', 'debt@demo.com', NULL, '{HASH}', 'Debt', 'USER', 1, -5, 0, true, 0, NULL),
            ('77777777-7777-4777-8777-777777777777', 'taken@example.org', NULL, '{HASH}', 'Taken', 'USER', 1, 7, 0, true, 0, NULL),
            ('88888888-8888-4888-8888-888888888888', 'plain@demo.com', NULL, 'secret', 'Plain', 'USER', 1, 1, 0, true, 0, NULL);
         INSERT INTO offline_tokens VALUES ('{TOKEN}', '{ALICE}', 100, '{issued}', '{TOKEN_NONCE}', 'ab12', 'REVOKED'),
            ('{SPENT}', '{ALICE}', 50, '{issued}', '{SPENT}', 'ab12', 'CONSUMED'),
            ('{LATE}', '{ALICE}', 50, '{issued}', '{LATE}', 'ab12', 'ACTIVE');
         INSERT INTO transactions VALUES ('t1', '{ALICE}', '{SHOP}', 15, 'SETTLED', '{USED_NONCE}'),
            ('t2', '{ALICE}', NULL, 9, 'SETTLED', 'unclaimed'), ('t3', '{ALICE}', '{SHOP}', 1, 'FAILED', 'failed'),
            ('t4', '{ALICE}', NULL, 22, 'SETTLED', '{SPENT}');"
    )
}

fn old_session(base: &str, secret: &str, user: &str, expires: u64) -> App {
    let parts = [
        r#"{"alg":"HS256","typ":"JWT"}"#.to_owned(),
        json!({ "sub": user, "exp": expires }).to_string(),
    ];
    let signed = parts.map(|it| BASE64URL_NOPAD.encode(it.as_bytes())).join(".");
    let mac =
        Hmac::<sha2::Sha256>::new_from_slice(secret.as_bytes()).unwrap().chain_update(&signed);
    let token = format!("{signed}.{}", BASE64URL_NOPAD.encode(&mac.finalize().into_bytes()));
    App { base: base.to_owned(), token, id: user.to_owned() }
}

/// Runs `import payapp`, and returns its exit status and JSON report.
fn import(dir: &Path, source: &str, flags: &[&str]) -> (i32, Value) {
    let mut command = command(dir, &[&["--json", "import", "payapp", source], flags].concat());
    let output = command.env("PAYAPP_SECRET_KEY", SECRET).output().unwrap();
    (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap())
}

/// Runs the command that a report gives for its first bad row.
fn book_difference(dir: &Path, report: &Value) {
    let line = report["bad_rows"][0]["detail"].as_str().unwrap().split('`').nth(1).unwrap();
    let output = command(dir, &Vec::from_iter(line.split(' ').skip(1))).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
}

/// Creates the old database: in PostgreSQL if the suite has one, otherwise in SQLite.
async fn create_source(dir: &Path) -> String {
    let Ok(socket) = std::env::var("HUNDI_TEST_POSTGRES") else {
        let path = dir.join("offline_pay.db");
        rusqlite::Connection::open(&path).unwrap().execute_batch(&database()).unwrap();
        return path.to_str().unwrap().to_owned();
    };
    let name = format!("payapp_{}", new());
    for (target, statements) in
        [("postgres", format!("CREATE DATABASE {name}")), (&name, database())]
    {
        let mut server = tokio_postgres::Config::new();
        let connected =
            server.host_path(&socket).user("hundi").dbname(target).connect(tokio_postgres::NoTls);
        let (client, connection) = connected.await.unwrap();
        tokio::spawn(connection);
        client.batch_execute(&statements).await.unwrap();
    }
    format!("postgresql://hundi@{}/{name}?sslmode=disable", socket.replace('/', "%2F"))
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_users_keep_ids_passwords_balances_and_sessions() {
    let (parent, address) = (tempfile::tempdir().unwrap(), unused());
    let (dir, base) = (parent.path().join("bank"), format!("http://{address}"));
    let source = create_source(parent.path()).await;
    init(&dir);
    let _process = spawn_with(&dir, &[], &[("HUNDI_GATEWAY_COMPAT", &format!("payapp={address}"))]);
    let (staff, app) = (connect(&dir), App::at(&base));
    app.register("taken", "user");
    fails(&dir, &["import", "payapp", "missing.db"], 2, "SQLite database");
    let refused = command(&dir, &["import", "payapp", "host=db password=S3cret"]).output().unwrap();
    let refused = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.contains("postgres://USER") && !refused.contains("S3cret"), "{refused}");
    let published = json!({ "secret_key": "hackathon-offline-pay-secret-2024" });
    assert_eq!(staff.post("/v1/imports/payapp", &published).0, 400);

    let sums = |users: u32, minor: u64| json!({ "users": users, "balance_minor": minor });
    for flags in [&["--dry-run"][..], &[]] {
        let (status, report) = import(&dir, &source, flags);
        assert_eq!(
            (status, &report["dry_run"], &report["reconciled"]),
            (1, &json!(true), &json!(true)),
            "{report}"
        );
        assert_eq!(
            [&report["source"], &report["new"], &report["skipped"]],
            [&sums(6, 1_000_810), &sums(3, 1_000_010), &sums(3, 800)]
        );
        let (bad, warnings) = (report["bad_rows"].to_string(), report["warnings"].to_string());
        for part in ["debt@demo.com", "taken@example.org", "plain@demo.com"] {
            assert!(bad.contains(part), "{bad}");
        }
        assert!(
            warnings.contains("transaction t2") && warnings.contains("gone@demo.com"),
            "{warnings}"
        );
        assert_eq!(staff.get(&format!("/v1/accounts/{ALICE}")).0, 404);
    }
    let (status, report) = import(&dir, &source, &["--skip-bad-rows"]);
    assert_eq!(
        (status, &report["new"], &report["nonces"], &report["tokens"]),
        (0, &sums(3, 1_000_010), &json!(2), &json!(3))
    );

    let me = |app: &App| app.ask("GET", "/api/auth/me", &Value::Null);
    for (secret, expires) in [("another-secret", now() + 3_600), (SECRET, now() - 3_600)] {
        assert_eq!(me(&old_session(&base, secret, ALICE, expires)).0, 401);
    }
    let alice = old_session(&base, SECRET, ALICE, now() + 3_600);
    let profile = me(&alice).1;
    assert_eq!(
        ["id", "full_name", "balance", "kyc_tier", "created_at"].map(|it| profile[it].clone()),
        [json!(ALICE), json!("आशा"), json!(9_985.0), json!(3), json!("2026-03-30T10:00:00Z")]
    );
    assert_eq!(me(&old_session(&base, SECRET, ALICE, now() + 7_200)).0, 401, "one per user");
    let wrong = json!({ "email": "shop@demo.com", "password": "password124" });
    app.refused("/api/auth/login", &wrong, 401, "Invalid email or password");
    // The first login replaces the bcrypt hash.
    let [_, shop] = [0; 2].map(|_| app.login("shop@demo.com", "password123"));
    assert_eq!((&*shop.id, me(&shop).1["role"].as_str()), (SHOP, Some("merchant")));
    assert_eq!(me(&old_session(&base, SECRET, SHOP, now() + 3_600)).0, 401);
    assert_eq!(me(&app.login("gone@demo.com", "password123")).1["is_active"], false);
    assert_eq!(staff.read("/v1/reviews")["reviews"][0]["note"], "Fraud flags at payapp: 2");

    let old = super::with(&alice.blob(&shop, 15.0), "nonce", USED_NONCE);
    assert_eq!([alice.sync(&old), shop.sync(&old)], ["duplicate: Already processed"; 2]);
    let unclaimed = super::with(&alice.blob(&shop, 9.0), "nonce", "unclaimed");
    assert_eq!(alice.sync(&unclaimed), "duplicate: Already processed");
    let retry = super::with(&online(&shop, 15.0), "nonce", USED_NONCE);
    alice.refused("/api/payments/online", &retry, 409, "Nonce already used for another payment");
    assert_eq!(
        alice.sync(&alice.blob(&shop, 4_000.0)),
        "accepted: Settled",
        "the old server's limit"
    );
    let token = |[id, nonce, signature]: [&str; 3], amount: f64| {
        let item = json!({
            "token_id": id, "sender_id": ALICE, "receiver_id": SHOP, "amount": amount, "nonce": nonce,
            "signature": signature, "device_timestamp": "2026-12-26T18:30:00",
        });
        shop.post("/api/sync/transactions", &json!({ "transactions": [item] }))["results"][0]["status"].take()
    };
    assert_eq!(
        ["ab13", "ab12", "ab12"].map(|it| token([TOKEN, TOKEN_NONCE, it], 60.0)),
        ["failed", "settled", "duplicate"]
    );
    assert_eq!([0; 2].map(|_| token([SPENT, SPENT, "ab12"], 22.0)), ["settled", "duplicate"]);
    let late = json!({ "nonce": LATE, "payer": ALICE, "payee": SHOP, "amount_minor": 3_000 });
    staff.ok("/v1/imports/payapp", &json!({ "nonces": [late] }));
    assert_eq!(token([LATE, LATE, "ab12"], 30.0), "duplicate");

    // Repeating the import moves no money and does not restore a revoked login.
    staff.ok(&format!("/v1/holders/{ALICE}/end"), &json!({}));
    let (status, report) = import(&dir, &source, &["--skip-bad-rows"]);
    assert_eq!(
        (status, &report["new"], &report["existing"]),
        (0, &sums(0, 0), &sums(3, 1_000_010))
    );
    assert_eq!(
        ([ALICE, SHOP].map(|it| balance(&staff, it)), me(&alice).0),
        ([592_500, 409_710], 401)
    );
    assert!(!staff.read("/v1/change-requests").to_string().contains("$2b$"));
    audited(&staff);
}

#[test]
fn token_synced_between_two_imports_is_charged_once() {
    let (parent, address) = (tempfile::tempdir().unwrap(), unused());
    let (dir, source) = (parent.path().join("bank"), parent.path().join("offline_pay.db"));
    let (old, source) = (rusqlite::Connection::open(&source).unwrap(), source.to_str().unwrap());
    old.execute_batch(&database()).unwrap();
    old.execute_batch("DELETE FROM users WHERE full_name IN ('Debt', 'Plain')").unwrap();
    init(&dir);
    let _process = spawn_with(&dir, &[], &[("HUNDI_GATEWAY_COMPAT", &format!("payapp={address}"))]);
    let staff = connect(&dir);
    assert_eq!(import(&dir, source, &[]).0, 0);
    let before = balance(&staff, ALICE);

    old.execute_batch(&format!(
        "UPDATE offline_tokens SET status = 'CONSUMED' WHERE token_id = '{LATE}';
         UPDATE users SET balance = balance - 40 WHERE id = '{ALICE}';
         INSERT INTO transactions VALUES ('t5', '{ALICE}', NULL, 40, 'SETTLED', '{LATE}');"
    ))
    .unwrap();
    let (_, report) = import(&dir, source, &["--skip-bad-rows"]);
    assert!(report["bad_rows"].to_string().contains("now 9945.00 INR"), "{report}");
    assert!(!report["warnings"].to_string().contains("rejected for good"), "{report}");
    assert!(report["bad_rows"].to_string().contains("unless you have already booked"), "{report}");
    assert_eq!(report["uncollected_minor"], 6_200);
    book_difference(&dir, &report);
    book_difference(&dir, &report);
    let shop = App::at(&format!("http://{address}")).login("shop@demo.com", "password123");
    let item = json!({
        "token_id": LATE, "sender_id": ALICE, "receiver_id": SHOP, "amount": 40, "nonce": LATE,
        "signature": "ab12", "device_timestamp": "2026-12-26T18:30:00",
    });
    let synced = shop.post("/api/sync/transactions", &json!({ "transactions": [item] }));
    assert_eq!(synced["results"][0]["status"], "settled");
    assert_eq!([ALICE, SHOP].map(|it| balance(&staff, it)), [before - 4_000, 5_510]);

    // A booked difference is not reported again, but a later one is.
    assert_eq!(import(&dir, source, &[]).0, 0);
    old.execute_batch(&format!("UPDATE users SET balance = balance + 15 WHERE id = '{ALICE}'"))
        .unwrap();
    book_difference(&dir, &import(&dir, source, &["--skip-bad-rows"]).1);
    let (status, report) = import(&dir, source, &[]);
    assert_eq!((status, balance(&staff, ALICE)), (0, before - 2_500), "{report}");
    audited(&staff);
}
