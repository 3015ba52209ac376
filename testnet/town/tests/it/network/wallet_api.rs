//! The device's routes below `/v1/wallet`, and the commands that use them, against a real bank.

use super::{GUIDES, PROGRAM, Up, User, client, column, succeed};
use hundi_kit::Node;
use hundi_kit::http::Http;
use hundi_kit::wait::until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};

const PAY: &str = "/v1/wallet/payments";

/// Returns a phone's API, once it is connected to its bank.
fn device(user: &User, name: &str) -> Http {
    user.run(&format!("token {name}"));
    let phones = user.run("status")["phones"].take();
    let phone = phones.as_array().unwrap().iter().find(|it| it["name"] == name).unwrap();
    Http::new(phone["url"].as_str().unwrap()).with_token(phone["token"].as_str().unwrap())
}

fn post(device: &Http, path: &str, body: Value) -> Value {
    device.call(path, Some(&body)).unwrap()
}

fn code(device: &Http, path: &str, body: Value) -> Value {
    device.send(path, Some(&body)).unwrap().1["code"].take()
}

fn request(shop: &Http, terms: Value) -> Value {
    post(shop, "/v1/requests", terms)["uri"].take()
}

fn assert_gain(user: &User, minor: i64) {
    user.wait();
    user.await_column("balance_minor", json!([500_000 - minor, 500_000 + minor]));
}

fn command(up: &Up, phone: usize) -> Node {
    Node::device(up.ready["phones"][phone]["dir"].as_str().unwrap()).unwrap()
}

#[test]
fn code_paid_online_elsewhere_is_not_paid_again_by_any_route() {
    let user = User::new();
    let up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let session = user.run("token asha");
    let portal =
        Http::new(session["url"].as_str().unwrap()).with_token(session["token"].as_str().unwrap());
    for (sale, path) in ["/v1/payments", PAY, "the command"].into_iter().enumerate() {
        let uri = request(&ravi, json!({ "amount_minor": 5_000 }));
        let order = json!({ "to": uri, "amount_minor": 5_000 });
        let paid = post(&portal.with_key(Some(&sale.to_string())), "/v1/payments", order);
        let again = match path {
            "/v1/payments" => post(&asha, path, json!({ "uri": uri })),
            PAY => post(&asha, path, json!({ "uri": uri, "key": "new" }))["payment"].take(),
            _ => command(&up, 0).run(&["pay", uri.as_str().unwrap()]).unwrap(),
        };
        assert_eq!([&again["id"], &again["state"]], [&paid["id"], &json!("settled")], "{path}");
        assert_eq!(post(&asha, "/v1/requests/read", json!({ "uri": uri }))["paid"], paid["id"]);
    }
    assert_gain(&user, 15_000);
}

#[test]
fn key_pays_standing_code_once_by_either_route_even_concurrently() {
    let user = User::new();
    let _up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let uri = request(&ravi, json!({ "standing": true }));
    let order = |route: &str| json!({ "uri": uri, "amount_minor": 300, "route": route });
    let keyed = asha.with_key(Some("tea"));
    let results = std::thread::scope(|scope| {
        let routes = ["offline", "online", "auto", "online", "offline"];
        routes.map(|it| scope.spawn(|| post(&keyed, PAY, order(it)))).map(|it| it.join().unwrap())
    });
    assert_eq!(results.iter().filter(|it| it["resumed"] == false).count(), 1);
    assert!(results.iter().all(|it| it["payment"]["id"] == results[0]["payment"]["id"]));
    assert_eq!(code(&keyed, PAY, json!({ "uri": uri, "amount_minor": 301 })), "key-used");
    assert_eq!(code(&keyed, PAY, json!({ "uri": uri, "key": "other" })), "bad-key");
    assert_eq!(code(&asha, PAY, json!({ "uri": uri, "again": true })), "key-missing");

    let again = json!({ "uri": uri, "amount_minor": 40, "again": true });
    let resumed = [0, 1].map(|_| {
        post(&asha.with_key(Some("bun")), "/v1/payments", again.clone())["resumed"].take()
    });
    assert_eq!(resumed, [false, true]);
    assert_eq!(post(&asha.with_key(Some("second tea")), PAY, order("online"))["resumed"], false);
    assert_gain(&user, 640);

    user.run("offline asha");
    let large = json!({ "uri": uri, "amount_minor": 200_000, "key": "rent" });
    let (_, error) = asha.send(PAY, Some(&large)).unwrap();
    assert_eq!([&error["code"], &error["retryable"]], [&json!("limit"), &json!(true)]);
}

#[test]
fn whole_balance_is_spendable_and_both_routes_share_one_history() {
    let user = User::new();
    let up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let cursor = ravi.call(PAY, None).unwrap()["cursor"].take();
    let pay = |minor: u64| json!({ "uri": request(&ravi, json!({ "amount_minor": minor })) });
    assert_eq!(code(&asha, PAY, pay(500_001)), "funds");
    // The second payment needs the account and most of the offline limit.
    let [small, large] = [1_000, 490_000].map(|it| post(&asha, PAY, pay(it))["payment"].take());
    assert_eq!([&small["source"], &large["source"]], ["device", "account"]);
    assert_gain(&user, 491_000);

    user.run("kill ravi");
    user.run("start ravi");
    let ravi = device(&user, "ravi");
    post(&ravi, "/v1/wallet/refresh", json!({}));
    let events = |after: &Value| {
        ravi.call(&format!("/v1/wallet/events?after={}", after.as_str().unwrap()), None).unwrap()
    };
    let news = events(&cursor);
    let received = column(&news["events"], "payment");
    let sales = received
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["name"] != Value::Null || it["source"] == "device");
    let sales =
        Vec::from_iter(sales.map(|it| json!([it["id"], it["payment_status"], it["total_minor"]])));
    assert_eq!(
        sales,
        [json!([small["id"], "succeeded", 1_000]), json!([large["id"], "succeeded", 490_000])]
    );
    post(&ravi, "/v1/wallet/refresh", json!({}));
    assert_eq!(events(&news["cursor"])["events"], json!([]));
    assert_eq!(ravi.send("/v1/wallet/events?after=7", None).unwrap().1["code"], "cursor-expired");

    for (paid, key) in [(&small, "back-1"), (&large, "back-2")] {
        let refund = json!({ "payment": paid["id"], "amount_minor": 100, "key": key });
        let [first, retry] = [0, 1].map(|_| post(&ravi, "/v1/wallet/refunds", refund.clone()));
        assert_eq!([&first["resumed"], &retry["resumed"]], [false, true]);
        let made = &first["payment"];
        assert_eq!([&made["id"], &made["payment_id"]], [&retry["payment"]["id"], &paid["id"]]);
        let of_refund = json!({ "payment": made["id"], "key": "again" });
        assert_eq!(code(&ravi, "/v1/wallet/refunds", of_refund), "not-refundable");
    }
    command(&up, 1).run(&["refund", large["id"].as_str().unwrap(), "3"]).unwrap();
    assert_gain(&user, 490_500);
    until("the balance and the history have every refund", || {
        let history = command(&up, 0).run(&["history", "--all"]).unwrap();
        let row = history["payments"].as_array().unwrap().iter().find(|it| it["id"] == large["id"]);
        let balance: Value = client(&up.ready["phones"][0]).get("/v1/wallet/balance").unwrap();
        row.unwrap()["returned_minor"] == 400 && balance["online"]["spendable_minor"] == 9_500
    });
}

#[test]
fn refund_beyond_the_shops_money_is_refused_online_and_fails_with_its_cause_offline() {
    let user = User::new();
    let _up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let pay = |from: &Http, to: &Http, minor: u64| {
        let uri = request(to, json!({ "amount_minor": minor }));
        post(from, PAY, json!({ "uri": uri }))["payment"]["id"].take()
    };
    let figures = || {
        let balance = ravi.call("/v1/wallet/balance", None).unwrap();
        ["can_pay_minor", "coming_minor", "owed_minor"].map(|it| balance[it].as_u64().unwrap())
    };
    let sale = pay(&asha, &ravi, 5_000);
    assert_gain(&user, 5_000);
    pay(&ravi, &asha, 504_500);
    until("the shop has ₹5", || {
        post(&ravi, "/v1/wallet/refresh", json!({}));
        figures() == [500, 0, 0]
    });
    let refund = json!({ "payment": sale, "key": "back" });
    assert_eq!(code(&ravi, "/v1/wallet/refunds", refund.clone()), "funds");

    user.run("offline ravi");
    let made = post(&ravi, "/v1/wallet/refunds", refund)["payment"].take();
    assert_eq!((&made["needs_funds"], figures()[2]), (&json!(true), 5_000));
    let path = format!("{PAY}/{}", made["id"].as_str().unwrap());
    user.run("online ravi");
    until("the customer has it", || asha.call(&path, None).is_ok());
    assert_eq!(asha.call("/v1/wallet/balance", None).unwrap()["coming_minor"], 0);
    user.run("advance 9d");
    for phone in [&ravi, &asha] {
        let reason = || phone.call(&path, None).unwrap()["reason"].take();
        until("it fails", || reason() == "the refunding account lacked the money for eight days");
    }
    assert_eq!(figures()[2], 0);
}

#[test]
fn list_by_status_continues_after_its_cursor_has_settled() {
    let user = User::new();
    let _up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let refresh = |brief: bool| post(&asha, "/v1/wallet/refresh", json!({ "brief": brief }));
    assert_eq!([true, false].map(|it| refresh(it)["account"].is_object()), [false, true]);
    let pay = |minor: u64| {
        let uri = request(&ravi, json!({ "amount_minor": minor }));
        post(&asha, PAY, json!({ "uri": uri }))["payment"]["id"].take()
    };
    let list = |query: &str| asha.call(&format!("{PAY}?{query}"), None).unwrap();
    let settled = pay(100);
    assert_gain(&user, 100);
    user.run("offline asha ravi");
    let [older, newer] = [20, 3].map(pay);
    assert_eq!(column(&list("status=pending")["payments"], "id"), json!([newer, older]));
    assert_eq!(column(&list("status=succeeded")["payments"], "id"), json!([settled]));
    assert_eq!(list("status=pending&limit=1")["next"], newer);

    user.run("online asha ravi");
    assert_gain(&user, 123);
    let rest = format!("status=pending&after={}", newer.as_str().unwrap());
    until("nothing is pending", || list(&rest)["payments"] == json!([]));
}

#[test]
fn sale_in_parts_is_one_line_of_the_account_and_lists_all_its_refunds() {
    let user = User::new();
    let _up = user.up("--phones 2");
    let [asha, ravi] = ["asha", "ravi"].map(|it| device(&user, it));
    let uri = request(&ravi, json!({ "amount_minor": 80_000 }));
    let id = post(&asha, "/v1/payments", json!({ "uri": uri }))["id"].take();
    assert_gain(&user, 80_000);
    post(&ravi, "/v1/refunds", json!({ "payment": id, "amount_minor": 60_000 }));
    assert_gain(&user, 20_000);
    for (phone, changes) in [(&asha, [-80_000, 60_000]), (&ravi, [-60_000, 80_000])] {
        let lines = post(phone, "/v1/account", json!({}))["lines"].take();
        let own = lines.as_array().unwrap().iter().filter(|it| it["payment_id"] == id);
        let mut shown = Vec::from_iter(own.map(|it| it["change_minor"].as_i64().unwrap()));
        shown.sort_unstable();
        assert_eq!(shown, changes);
    }
    let session = user.run("token asha");
    let portal =
        Http::new(session["url"].as_str().unwrap()).with_token(session["token"].as_str().unwrap());
    let refunds = portal.call(&format!("/v1/payments/{}/refunds", id.as_str().unwrap()), None);
    let amounts = column(&refunds.unwrap()["refunds"], "amount_minor");
    assert_eq!(amounts.as_array().unwrap().iter().filter_map(Value::as_u64).sum::<u64>(), 60_000);
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn app_example_of_guide_passes() {
    let user = User::new();
    for (program, name) in
        [(PROGRAM.into(), "hundi-testnet"), (Binaries::find().unwrap().hundi, "hundi")]
    {
        std::os::unix::fs::symlink(program, user.0.path().join(name)).unwrap();
    }
    let mut python = user.command("python3", "-B");
    let path = format!("{}:{}", user.0.path().display(), std::env::var("PATH").unwrap());
    python.arg(format!("{GUIDES}/test_own_app.py")).env("PATH", path);
    succeed(python);
}
