//! In-process tests of the admin API: settlement, double spending, audits and restarts.

use crate::client::Api;
use crate::command_line::copy;
use crate::gateway::{Setup, audited, balance, new_home, open, until};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_node::store::{Store, StoreOptions};
use hundi_people::Person;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

fn line(lines: &[Value], at: usize) -> (&str, Option<&str>) {
    (lines[at]["verdict"].as_str().unwrap(), lines[at]["reason"].as_str())
}

#[test]
fn offline_payments_settle_once_and_survive_restart() {
    let (_dir, home) = new_home();
    let (asha_account, binu_account, paid, head) = Setup::default().run_at(&home, |api, _| {
        let (mut asha, asha_account) = open(api, "Asha", 11, 10_000, 5_000);
        let (binu, binu_account) = open(api, "Binu", 12, 1_000, 500);
        let first = asha.pay(&binu, 1_250);
        let second = asha.pay(&binu, 750);
        let receipt = binu.receipt(&first, PayeeVerdict::Accepted);

        // Submit the payments out of order, mixed with a receipt and garbage. Each item gets
        // one result.
        let garbage = vec![7, 7, 7];
        let items = vec![second.item.clone(), receipt.clone(), garbage, first.item.clone()];
        let lines = api.submit(&items);
        assert_eq!(lines.len(), 4);
        assert_eq!(line(&lines, 0), ("accepted", None));
        assert_eq!(lines[0]["outcome"], "settled");
        assert_eq!(line(&lines, 1).0, "accepted");
        assert_eq!(line(&lines, 2), ("rejected", Some("malformed")));
        assert_eq!(lines[2]["id"], Value::Null);
        assert_eq!(lines[3]["id"], first.id.to_string());
        assert_eq!(balance(api, &binu_account), 500 + 2_000);

        // Resubmitting a payment returns the recorded outcome and moves no money.
        let lines = api.submit(std::slice::from_ref(&first.item));
        assert_eq!(line(&lines, 0).0, "duplicate");
        assert_eq!(lines[0]["outcome"], "settled");
        assert_eq!(balance(api, &binu_account), 2_500);
        let entry = api.read(&format!("/v1/entries/{}", first.id));
        assert_eq!((&entry["outcome"], &entry["amount_minor"]), (&json!("settled"), &json!(1_250)));
        assert_eq!(entry["payee"], binu.author.to_string());

        let account = api.read(&format!("/v1/accounts/{asha_account}"));
        assert_eq!(account["reserved_minor"], 3_000);
        assert_eq!(account["devices"], json!([asha.author.to_string()]));
        let grants = api.read(&format!("/v1/grants/{}", asha.author));
        assert_eq!(grants["grants"][1]["settled_minor"], 2_000);
        let books = api.read("/v1/books");
        let inr = &books["currencies"]["INR"];
        assert_eq!((&inr["sum"], &inr["balanced"]), (&json!(0), &json!(true)));
        assert_eq!(inr["accounts"]["nostro"], -11_000);
        let status = api.read("/v1/status");
        assert_eq!((&status["accepted"], &status["settled"]), (&json!(2), &json!(2)));
        (asha_account, binu_account, first, audited(api))
    });

    // After a restart, balances and responses are unchanged and the gateway keeps working.
    Setup::default().run_at(&home, |api, _| {
        assert_eq!(balance(api, &binu_account), 2_500);
        assert_eq!(balance(api, &asha_account), 5_000);
        assert_eq!(api.read(&format!("/v1/accounts/{asha_account}"))["name"], "Asha");
        let lines = api.submit(std::slice::from_ref(&paid.item));
        assert_eq!(line(&lines, 0).0, "duplicate");
        assert_ne!(audited(api), head, "a bulletin of the new run");
    });
}

#[test]
fn double_spender_is_frozen_and_payees_are_paid_in_order() {
    let (_dir, home) = new_home();
    let author = Setup::default().run_at(&home, |api, _| {
        let (mut cheat, account) = open(api, "Cheat", 21, 1_000, 1_000);
        let (binu, binu_account) = open(api, "Binu", 22, 1_000, 500);
        let (chandra, chandra_account) = open(api, "Chandra", 23, 1_000, 500);
        let below = cheat.pay(&binu, 200);
        let before = cheat.log.clone();
        let first = cheat.pay(&binu, 800);
        cheat.log = before;
        let second = cheat.pay(&chandra, 700);
        assert_eq!(line(&api.submit(&[first.item]), 0).0, "accepted");
        let lines = api.submit(&[second.item, below.item]);
        assert_eq!(line(&lines, 0), ("adjusted", Some("contested")));
        let proof = lines[0]["proof"].as_str().unwrap().to_owned();
        assert_eq!(line(&lines, 1).0, "accepted", "promised below the contradiction");
        assert!(!proof.is_empty());
        assert_eq!(balance(api, &binu_account), 500 + 1_000);
        assert_eq!(balance(api, &chandra_account), 500);
        assert_eq!(balance(api, &account), 0);

        let cases = api.read("/v1/cases");
        assert_eq!(cases["cases"][0]["author"], cheat.author.to_string());
        let case = api.read(&format!("/v1/cases/{}", cheat.author));
        assert_eq!(case["payees"].as_array().unwrap().len(), 3);
        let got: Vec<u64> = case["payees"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| row["got_minor"].as_u64().unwrap())
            .collect();
        assert_eq!(got.iter().sum::<u64>(), 1_000, "{case}");
        let path = format!("/v1/cases/{}/close", cheat.author);
        let (status, problem) = api.post(&path, &json!({}));
        assert_eq!(status, 409);
        let until =
            hundi_gateway_types::base::format::show_moment(case["claim_until"].as_u64().unwrap());
        let says = format!("may still claim until {until} by bank time");
        let bank_time = api.read("/v1/status")["bank_time"].as_u64().unwrap();
        assert!((1..case["claim_until"].as_u64().unwrap()).contains(&bank_time));
        assert!(problem["detail"].as_str().unwrap().contains(&says), "{problem}");

        // The double spender is refused further grants, and the node stores the bank's proof
        // and freeze.
        let request = json!({
            "account": account,
            "author": cheat.author.to_string(),
            "limit_minor": 100,
            "credit": true,
        });
        let (status, problem) = api.post("/v1/grants", &request);
        assert_eq!(status, 409, "{problem}");
        audited(api);
        cheat.author.to_string()
    });
    // A crash between persisting and publishing loses nothing: the next run republishes every
    // record, even to a node with an empty store.
    closed(&home.store());
    std::fs::remove_dir_all(home.store()).unwrap();
    Setup::default().run_at(&home, |api, _| {
        until(api, "/v1/status", |status| {
            status["proofs"] == json!([author])
                && status["frozen"] == json!([author])
                && status["authors"] == 3
        });
        audited(api);
    });
}

/// Waits until the previous gateway run has closed the store in `dir`.
pub fn closed(dir: &Path) {
    hundi_kit::wait::until("the store closes", || {
        Store::open(dir, StoreOptions::default()).is_ok()
    });
}

#[test]
fn stale_journal_halts_signing_until_operator_resumes() {
    crate::gateway::keep_in_directory();
    let (dir, home) = new_home();
    let (books, saved) = (home.dir().join("journal"), dir.path().join("saved"));
    let (mut asha, _) = Setup::default().run_at(&home, |api, _| open(api, "Asha", 41, 1_000, 500));
    closed(&books);
    copy(&books, &saved);
    // The node stores a freeze that the restored journal will not contain.
    let author = asha.author.to_string();
    let frozen = json!([author]);
    Setup::default().run_at(&home, |api, _| {
        api.ok("/v1/freezes", &json!({ "author": author }));
        until(api, "/v1/status", |status| status["frozen"] == frozen);
    });
    closed(&books);
    copy(&saved, &books);
    Setup::default().run_at(&home, |api, _| {
        let freezes = |status: &Value| {
            let records = status["fault"]["records"].as_array().unwrap().iter();
            records.filter(|it| it["kind"] == "freeze").cloned().collect::<Vec<_>>()
        };
        let status = until(api, "/v1/status", |status| !freezes(status).is_empty());
        assert_eq!(status["stopped"], true);
        let met = &freezes(&status)[0];
        assert_eq!(met["author"], asha.author.to_string());
        assert_eq!(met["certificate"], 1, "whose key signed it");
        let opening = json!({ "name": "Binu", "currency": "INR" });
        let (status, problem) = api.post("/v1/accounts", &opening);
        assert_eq!(status, 409, "nothing was done: {problem}");
        assert!(problem["detail"].as_str().unwrap().contains("resume"));
        let payee = Person::new(
            api.read("/v1/status")["network"].as_str().unwrap().parse().unwrap(),
            asha.sealing.public(),
            42,
        );
        let entry = asha.pay(&payee, 5).item;
        let lines = api.submit(std::slice::from_ref(&entry));
        assert_eq!(line(&lines, 0), ("retry", Some("bank_stopped")));
        assert_eq!(api.post("/v1/resume", &json!({})).0, 409, "it takes more than a habit");
        let number = api.read("/v1/status")["newer"]["number"].clone();
        api.ok("/v1/resume", &json!({ "lost": number }));
        api.ok("/v1/accounts", &opening);
        audited(api);
    });
}

#[test]
fn invalid_requests_get_actionable_error_messages() {
    Setup::default().run(|api, _| {
            let (device, account) = open(api, "Asha", 31, 1_000, 500);
            let stranger = api.with_token("no token");
            for path in ["/v1/status", "/v1/books", "/v1/audit", "/v1/accounts"] {
                assert_eq!(stranger.get(path).0, 401, "{path}");
            }
            assert_eq!(stranger.post("/v1/freezes", &json!({})).0, 401);
            assert_eq!(api.post("/v1/books", &json!({})).0, 405);
            // That refusal may close the connection unread, and only a GET is retried on a new one.
            assert_eq!(api.get("/v1/nothing").0, 404);

            let author = device.author.to_string();
            let refused = |path: &str, body: Value, status: u16, says: &str| {
                let (got, problem) = api.post(path, &body);
                let detail = problem["detail"].as_str().unwrap().to_owned();
                assert_eq!(got, status, "{path} {body}: {problem}");
                assert!(detail.contains(says), "{path} {body}: {detail}");
            };
            let open = "/v1/accounts";
            refused(open, json!({ "name": "X", "currency": "XQQ" }), 400, "ISO 4217");
            refused(open, json!({ "name": " ", "currency": "INR" }), 400, "the name must not be empty");
            refused(open, json!({ "name": "X" }), 422, "currency");
            let fund = format!("/v1/accounts/{account}/fund");
            refused(&fund, json!({ "amount_minor": 0 }), 400, "above zero");
            refused(&fund, json!({ "amount_minor": u64::MAX }), 400, "exceeds the supported maximum");
            let nobody = format!("/v1/accounts/{}/fund", "0".repeat(32));
            refused(&nobody, json!({ "amount_minor": 1 }), 404, "account open");
            refused("/v1/accounts/x/fund", json!({ "amount_minor": 1 }), 400, "is not a valid account");
            let grant = |author: &str, limit: u64| {
                json!({ "account": account, "author": author, "limit_minor": limit })
            };
            refused("/v1/grants", grant(&author, 501), 409, "fund the account");
            refused("/v1/grants", grant("1-00", 1), 400, "is not a valid author");
            let elsewhere = author.replacen("1-", "2-", 1);
            refused("/v1/grants", grant(&elsewhere, 1), 400, "author of bank 2");
            let other = Person::new(hundi_ledger::id::NetworkId([0; 32]), device.sealing.public(), 32);
            let unknown = other.author.to_string();
            refused("/v1/grants", grant(&unknown, 1), 400, "sealing key");
            refused("/v1/freezes", json!({ "author": unknown }), 404, "grant issue");
            refused(&format!("/v1/cases/{author}/close"), json!({}), 404, "case list");

            // Repeating a deposit with the same reference moves money only once.
            let body = json!({ "amount_minor": 70, "reference": "ab".repeat(16) });
            let first = api.ok(&fund, &body);
            assert_eq!(api.ok(&fund, &body)["balance_minor"], first["balance_minor"]);
            let other = json!({ "amount_minor": 71, "reference": "ab".repeat(16) });
            refused(&fund, other, 409, "reference");

            // The unauthenticated submission endpoint rejects malformed and oversized bodies.
            assert_eq!(stranger.write(b"a letter").unwrap().0, 400);
            let many = vec![vec![1]; 8_193];
            let many = hundi_node::container::encode(many.iter().map(Vec::as_slice)).unwrap();
            assert_eq!(stranger.write(&many).unwrap().0, 413);
            assert_eq!(stranger.write(&many[..many.len() - 5]).unwrap().0, 400);

            // A freeze appears in the device's status and blocks new grants.
            let frozen = api.ok("/v1/freezes", &json!({ "author": author, "reason": "lost" }));
            assert_eq!(frozen["reason"], "lost");
            assert_eq!(api.read(&format!("/v1/grants/{author}"))["frozen"], "lost");
            refused("/v1/grants", grant(&author, 1), 409, "frozen");
            audited(api);
        });
}

#[test]
fn every_openapi_route_appears_in_some_test() {
    let ((_dir, home), read) =
        (new_home(), |api: &Api| api.with_token("").read("/v1/openapi.json"));
    let described = Setup::default().run_at(&home, |api, people| [read(api), read(&people)]);

    let tests = sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it"));
    let all = described.iter().flat_map(|it| it["paths"].as_object().unwrap().keys());
    let untried: Vec<&String> = all.filter(|route| !names(&tests, route)).collect();
    assert!(untried.is_empty(), "no test here asks for {untried:?}: try them, and write each out");
}

/// Concatenates the contents of all files under `dir`, recursively.
fn sources(dir: &Path) -> String {
    let files = std::fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
    let read = |path: PathBuf| match path.is_dir() {
        true => sources(&path),
        false => std::fs::read_to_string(path).unwrap(),
    };
    files.map(read).collect()
}

/// Returns whether `text` mentions `route`, with any value in place of each path parameter.
fn names(text: &str, route: &str) -> bool {
    let parts = route.split('{').map(|part| part.split_once('}').map_or(part, |(_, part)| part));
    let parts: Vec<&str> = parts.collect();
    let (first, others) = parts.split_first().unwrap();
    text.split(first).skip(1).any(|rest| {
        let rest = others.iter().try_fold(rest, |rest, part| {
            let id = rest.find(['/', '"', '?', '\n']).filter(|id| *id > 0)?;
            rest[id..].strip_prefix(part)
        });
        rest.is_some_and(|rest| rest.starts_with(['"', '?']))
    })
}

/// Scenario: a customer complains that a payment of 12.50 never reached the payee.
#[test]
fn staff_find_a_payment_by_customer_and_amount() {
    Setup::default().run(|api, _| {
        let (mut asha, from) = open(api, "Asha", 11, 10_000, 5_000);
        let (binu, to) = open(api, "Binu's \"Tea\"", 12, 1_000, 500);
        let made = [1_250, 750, 300].map(|minor| asha.pay(&binu, minor));
        api.submit(&made.each_ref().map(|made| made.item.clone()));
        let payments = |account: &str, part: &str| {
            api.read(&format!("/v1/accounts/{account}/payments?{part}"))
        };
        let found = payments(&from, "amount_minor=1250");
        let found = &found["payments"];
        assert_eq!(found.as_array().unwrap().len(), 1, "{found}");
        let expected = json!({
            "id": made[0].id.to_string(), "at": found[0]["at"], "direction": "out", "kind": "payment",
            "amount_minor": 1_250, "standing": "settled", "other": binu.author.to_string(),
            "other_account": to, "other_name": "Binu's \"Tea\"", "request": "0101010101010101",
            "status": "succeeded", "created_at": found[0]["at"], "payment_id": made[0].id.to_string(),
            "method": "offline", "payment_status": "succeeded", "total_minor": 1_250,
            "paid_minor": 1_250, "pending_minor": 0, "unpaid_minor": 0,
        });
        assert_eq!(found[0], expected);
        let got = payments(&to, "amount_minor=1250");
        assert_eq!(got["payments"][0]["direction"], "in");
        assert_eq!(got["payments"][0]["other_name"], "Asha");
        let first = payments(&from, "limit=2");
        let rest = payments(&from, &format!("limit=2&before={}", first["next"]));
        let ids = [&first, &rest].map(|page| page["payments"].as_array().unwrap().len());
        assert_eq!((ids, &rest["next"]), ([2, 1], &Value::Null));
        assert_eq!(payments(&from, "amount_minor=1")["payments"], json!([]));
        assert_eq!(api.get(&format!("/v1/accounts/{from}/payments?limit=0")).0, 400);

        // Staff make up for a lost payment with an idempotent transfer.
        let reference = "0123456789abcdef0123456789abcdef";
        let transfer = json!({
            "kind": "transfer", "account": from, "to": to, "amount_minor": 100, "reference": reference,
        });
        let before = balance(api, &to);
        for _ in 0..2 {
            api.ok("/v1/operations", &transfer);
        }
        assert_eq!(balance(api, &to), before + 100);
        // A withdrawal that names a recipient is rejected, so that nobody is paid by mistake.
        let withdrawn = json!({
            "kind": "withdraw", "account": from, "to": to, "amount_minor": 100,
            "reference": "1123456789abcdef0123456789abcdef",
        });
        let left = balance(api, &from);
        assert_eq!(api.post("/v1/operations", &withdrawn).0, 400);
        assert_eq!(balance(api, &from), left);
        audited(api);
    });
}
