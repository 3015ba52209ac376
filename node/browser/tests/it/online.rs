//! Online payments and the account's history, with the test in the place of the worker and the bank.

use crate::gateway::Gateway;
use crate::phone::Page;
use hundi_browser::call::{CallKind, Reply};
use hundi_people::START;
use serde_json::{Value, json};

const PAY: &str = "/v1/wallet/payments";
const ONLINE_ID: &str = "0123456789abcdef0123456789abcdef";

/// Returns a payer with a limit of 1,000, and a shop's request with these terms.
fn sale(terms: Value) -> (Page, Value) {
    let mut gateway = Gateway::new();
    let asha = gateway.join("AAAAAAAAAAAAAAAAAAAAAAAAAA", 1_000, "Asha");
    let request = gateway.join("ABAAAAAAAAAAAAAAAAAAAAAAAA", 1, "Ravi").post("/v1/requests", terms);
    (asha, request)
}

/// Asks the device, and answers what it waits for with `bank`. `None` closes the page at that moment.
fn ask(
    page: &mut Page,
    path: &str,
    body: Value,
    mut bank: impl FnMut(&str, &Value) -> Option<Result<Value, Value>>,
) -> Reply {
    let mut reply = page.say(CallKind::Ask { path: path.to_owned(), body: Some(body) }, &[]);
    while let Some(wait) = reply.wait.take() {
        let outcome = match wait.path.as_deref() {
            None | Some("/v1/logins/device") => Some(Ok(json!({ "token": "t" }))),
            Some(path) => bank(path, &wait.body),
        };
        let body = match outcome {
            Some(Ok(answer)) => json!({ "id": wait.id, "answer": answer }),
            Some(Err(refused)) => json!({ "id": wait.id, "refused": refused }),
            None => {
                *page = Page::open(page.files.clone());
                break;
            }
        };
        reply = page.say(CallKind::Ask { path: "/v1/flow".to_owned(), body: Some(body) }, &[]);
    }
    reply
}

fn code(reply: Reply) -> String {
    reply.refused.unwrap().code.unwrap()
}

fn unanswered(page: &mut Page) -> usize {
    page.get::<Value>("/v1/wallet/submissions")["submissions"].as_array().unwrap().len()
}

fn refresh(page: &mut Page, lines: Value) {
    let list = |_: &str, _: &Value| Some(Ok(json!({ "payments": lines })));
    assert_eq!(ask(page, "/v1/wallet/refresh", json!({ "only": "payments" }), list).refused, None);
}

fn line(id: &str, direction: &str, minor: u64, more: Value) -> Value {
    let mut line = json!({
        "id": id, "at": START, "direction": direction, "kind": "payment", "standing": "settled", "amount_minor": minor,
    });
    line.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    line
}

#[test]
fn online_payment_cut_off_by_a_crash_is_resent_unchanged_and_never_signed() {
    for terms in [json!({ "amount_minor": 300 }), json!({ "standing": true })] {
        let (mut asha, request) = sale(terms);
        let order = |route| json!({ "uri": request["uri"], "amount_minor": 300, "key": "k", "route": route });
        let mut sent = Vec::new();
        let unreached = json!({ "status": 0, "detail": "" });
        let paid = json!({ "id": ONLINE_ID, "at": START, "to_name": "Ravi" });
        let mut attempt = |asha: &mut Page, route, outcome: Option<Result<Value, Value>>| {
            ask(asha, PAY, order(route), |path, body| {
                sent.extend((path == "/v1/counter").then(|| body.clone()));
                if path == "/v1/counter" { outcome.clone() } else { Some(Err(unreached.clone())) }
            })
        };
        attempt(&mut asha, "online", None);
        assert_eq!(unanswered(&mut asha), 1);
        assert_eq!(code(attempt(&mut asha, "offline", None)), "outcome-unknown");
        assert_eq!(
            code(attempt(&mut asha, "auto", Some(Err(unreached.clone())))),
            "outcome-unknown"
        );
        for outcome in [Some(Ok(paid)), None] {
            let result = attempt(&mut asha, "auto", outcome).answer.unwrap();
            assert_eq!(
                [&result["payment"]["id"], &result["resumed"]],
                [&json!(ONLINE_ID), &json!(true)]
            );
        }
        assert_eq!(sent, vec![sent[0].clone(); 3]);
        assert_eq!(
            (unanswered(&mut asha), &asha.get::<Value>("/v1/balance")["left_minor"]),
            (0, &json!(1_000))
        );
    }
}

#[test]
fn refused_online_payment_frees_its_key_and_its_request() {
    let (mut asha, request) = sale(json!({ "amount_minor": 300 }));
    let order = |route| json!({ "uri": request["uri"], "key": "k", "route": route });
    let paused =
        |_: &str, _: &Value| Some(Err(json!({ "status": 403, "detail": "", "code": "paused" })));
    assert_eq!(code(ask(&mut asha, PAY, order("online"), paused)), "paused");
    let result = ask(&mut asha, PAY, order("offline"), paused).answer.unwrap();
    assert_eq!(
        [&result["payment"]["source"], &result["resumed"]],
        [&json!("device"), &json!(false)]
    );
}

#[test]
fn key_and_offline_payment_are_stored_together_wherever_the_power_fails() {
    let (mut asha, request) = sale(json!({ "standing": true }));
    let order =
        json!({ "uri": request["uri"], "amount_minor": 300, "key": "k", "route": "offline" });
    let before = asha.files[0].len();
    asha.post::<Value>(PAY, order.clone());
    let after = asha.files[0].len();
    for cut in (before..after).step_by(97).chain([after - 1, after]) {
        let mut opened = Page::open([asha.files[0][..cut].to_vec(), Vec::new()]);
        assert_eq!(opened.post::<Value>(PAY, order.clone())["resumed"], cut == after);
        assert_eq!(opened.get::<Value>("/v1/balance")["left_minor"], 700);
    }
}

#[test]
fn imported_unanswered_payment_blocks_its_sale_until_the_bank_lists_it() {
    let (mut asha, request) = sale(json!({ "amount_minor": 300 }));
    let id = &request["request"];
    let submission = json!({ "key": id, "path": "/v1/payments", "order": {}, "amount_minor": 300, "request": id });
    asha.post::<Value>(
        "/v1/wallet/import",
        json!({ "submissions": [submission], "last_known": [9_000, 0] }),
    );
    assert_eq!(asha.get::<Value>("/v1/wallet/balance")["last_known_minor"], 9_000);
    let pay = json!({ "uri": request["uri"] });
    assert!(
        asha.ask::<Value>("/v1/payments", Some(pay.clone())).unwrap_err().contains("not answered")
    );

    refresh(&mut asha, json!([line(ONLINE_ID, "out", 300, json!({ "request": id }))]));
    assert_eq!(
        (unanswered(&mut asha), &asha.post::<Value>("/v1/payments", pay)["id"]),
        (0, &json!(ONLINE_ID))
    );
}

#[test]
fn history_joins_parts_counts_refunds_and_drops_what_a_restored_bank_has_lost() {
    let (mut asha, request) = sale(json!({ "amount_minor": 300 }));
    let own = asha.post::<Value>("/v1/payments", json!({ "uri": request["uri"] }))["id"].take();
    let [first, second, refund] = ["a", "b", "c"].map(|it| it.repeat(64));
    let part = json!({ "other": "1-ab", "request": "7072740000000001" });
    let mut lines = vec![
        line(&refund, "out", 50, json!({ "kind": "refund", "refund_of": second })),
        line(&second, "in", 200, part.clone()),
        line(&first, "in", 500, part),
        line(own.as_str().unwrap(), "out", 300, json!({})),
    ];
    refresh(&mut asha, json!(lines));
    let history: Value = asha.get(PAY);
    let rows =
        history["payments"].as_array().unwrap().iter().filter(|it| it["kind"] != "grant request");
    let rows = Value::from_iter(
        rows.map(|it| json!([it["id"], it["amount_minor"], it["returned_minor"]])),
    );
    assert_eq!(rows, json!([[own, 300, 0], [refund, 50, 0], [first, 700, 50]]));
    assert_eq!(asha.get::<Value>(&format!("{PAY}/{second}"))["amount_minor"], 700);
    assert_eq!(asha.get::<Value>(&format!("{PAY}?source=account&limit=1"))["next"], refund);

    lines.remove(0);
    let mut asha = Page::open(asha.files);
    refresh(&mut asha, json!(lines));
    let news: Value =
        asha.get(&format!("/v1/wallet/events?after={}", history["cursor"].as_str().unwrap()));
    assert_eq!(
        [&news["events"][0]["id"], &news["events"][0]["payment"]],
        [&json!(refund), &Value::Null]
    );
    assert_eq!(news["events"][1]["payment"]["returned_minor"], 0);
}

#[test]
fn history_joins_the_parts_of_a_sale_from_another_bank() {
    let (mut shop, _) = sale(json!({ "amount_minor": 300 }));
    let [first, second, single, refund] = ["a", "b", "c", "d"].map(|it| it.repeat(64));
    let of = |id: &str, kind: &str| json!({ "other": null, "payment_id": id, "kind": kind });
    let lines = [
        line(&refund, "in", 50, of(&first, "refund")),
        line(&single, "in", 100, of(&single, "payment")),
        line(&second, "in", 200, of(&first, "payment")),
        line(&first, "in", 500, of(&first, "payment")),
    ];
    refresh(&mut shop, json!(lines));
    let history: Value = shop.get(&format!("{PAY}?source=account"));
    let rows = history["payments"].as_array().unwrap().iter();
    let rows = Value::from_iter(rows.map(|it| json!([it["id"], it["amount_minor"]])));
    assert_eq!(rows, json!([[refund, 50], [single, 100], [first, 700]]));
    assert_eq!(shop.get::<Value>(&format!("{PAY}/{second}"))["amount_minor"], 700);
}
