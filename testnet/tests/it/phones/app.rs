//! Tests the Android app's native library and a laptop enrolled with `hundi join`, against a real
//! gateway. The Java, Bluetooth and UI layers are tested in `testnet/android`.

mod till;

use super::village::{BOXES, Namespaces};
use hundi_android::App;
use hundi_kit::wait::until;
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::harness::village::VillageBox;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::{Process, run_json};
use hundi_testnet::town::world::copy_dir;
use serde_json::{Value, json};
use std::sync::{Arc, mpsc};
use std::time::Duration;

const DATA_KEY: [u8; 32] = [7; 32];

struct Phone {
    app: Arc<App>,
    settings: Value,
}

fn admin(bank: &Counter, path: &str, body: &Value) -> Value {
    bank.client().post(path, body).unwrap()
}

fn invite(bank: &Counter, name: &str) -> String {
    let invitation = json!({ "name": name, "limit_minor": 100_000, "fund_minor": 500_000 });
    admin(bank, "/v1/invitations", &invitation)["url"].as_str().unwrap().to_owned()
}

/// Stores a stopped app's clock offset, in the clear file that the app converts when it starts.
fn store_clock_offset(bank: &Counter, name: &str, ahead_ms: i64) {
    let enrolment = json!({ "origin": "", "joined": true });
    let stored =
        json!({ "enrolment": enrolment, "clock_ahead_ms": ahead_ms, "boxes": [], "vouchers": {} });
    std::fs::write(bank.dir().join(name).join("wallet/bank.json"), stored.to_string()).unwrap();
}

impl Phone {
    fn start(settings: Value) -> Self {
        let phone = Self { app: Arc::default(), settings };
        // Retry the start, because the app's previous instance releases its store asynchronously.
        until("the node starts", || phone.app.start(&phone.settings.to_string(), &DATA_KEY));
        phone.report(&[]);
        phone
    }

    fn new(bank: &Counter, name: &str) -> Self {
        let link = invite(bank, "Nobody");
        let (origin, dir) = (link.split_once("/#").unwrap().0, bank.dir().join(name));
        Self::start(json!({ "dir": dir, "origin": origin, "listen": [], "mdns": false }))
    }

    fn joined(bank: &Counter, name: &str) -> Self {
        let phone = Self::new(bank, name);
        phone.join(bank, name);
        until("it has a limit", || phone.get("/v1/balance")["left_minor"] == 100_000);
        until("it has its name", || phone.get("/v1/balance")["name"] == name);
        phone
    }

    fn join(&self, bank: &Counter, name: &str) {
        let link = invite(bank, name);
        self.post("/v1/join", json!({ "invitation": link.split_once("#join=").unwrap().1 }));
        admin(
            bank,
            "/v1/invitations/confirm",
            &json!({ "digits": self.get("/v1/phone")["digits"] }),
        );
        until("it is confirmed", || self.get("/v1/phone")["digits"].is_null());
    }

    /// Stops the app without a graceful shutdown, as Android does. Returns its settings for a
    /// restart.
    fn kill(self) -> Value {
        self.settings
    }

    fn report(&self, signals: &[&str]) {
        let facts = json!({
            "sdk": 34, "model": "Test", "app_version": "1", "keystore": "tee", "screen_lock": true,
            "default_network": 1, "signals": signals,
        });
        self.post("/app/platform", facts);
    }

    fn call(&self, path: &str, body: Value) -> Value {
        let request = json!({ "id": 1, "path": path, "body": body });
        serde_json::from_str(&self.app.call(&request.to_string())).unwrap()
    }

    fn post(&self, path: &str, body: Value) -> Value {
        let mut response = self.call(path, body);
        assert!(response["refused"].is_null(), "{path}: {response}");
        response["answer"].take()
    }

    fn get(&self, path: &str) -> Value {
        self.post(path, Value::Null)
    }

    fn request(&self, minor: u64) -> Value {
        self.post("/v1/requests", json!({ "amount_minor": minor }))["uri"].take()
    }

    fn pay(&self, payee: &Self, minor: u64) -> Value {
        self.post("/v1/payments", json!({ "uri": payee.request(minor) }))
    }

    fn wait_for_state(&self, payment: &Value, state: &str) {
        let path = format!("/v1/payments/{}", payment["id"].as_str().unwrap());
        until(state, || self.call(&path, Value::Null)["answer"]["state"] == state);
    }

    fn account(&self) -> Value {
        self.post("/v1/account", json!({}))
    }

    fn online(&self, path: &str, key: &str, order: &Value) -> Value {
        let token = &self.post("/v1/logins/device", json!({}))["token"];
        self.post(
            "/v1/counter",
            json!({ "path": path, "token": token, "key": key, "order": order }),
        )
    }

    fn next_notification(&self) -> [Value; 2] {
        let (app, (sender, receiver)) = (Arc::clone(&self.app), mpsc::channel());
        std::thread::spawn(move || {
            sender
                .send(std::iter::repeat_with(|| app.next_event()).find(|it| it.contains("notify")))
        });
        let event = receiver.recv_timeout(Duration::from_secs(300)).unwrap().unwrap();
        let event: Value = serde_json::from_str(&event).unwrap();
        ["title", "text"].map(|field| event["notify"][field].clone())
    }
}

#[test]
#[ignore = "quick: needs page"]
fn background_app_is_notified_once_per_payment() {
    let bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
    ravi.post("/app/wake", json!({}));
    assert_eq!(ravi.next_notification()[0], "₹5000 has arrived");
    ravi.wait_for_state(&asha.pay(&ravi, 1_250), "settled");
    // The bank may have settled it before the app looks.
    let [title, text] = ravi.next_notification();
    assert!(
        title == "₹12.50 has arrived. Not guaranteed yet" || title == "₹12.50 has arrived",
        "{title}"
    );
    assert_eq!(text, "from Asha");

    let (from, to) = (&asha.account()["account"], ravi.request(120_000));
    let order = json!({ "from": from, "to": to, "amount_minor": 120_000 });
    let [first, retry] = [(); 2].map(|()| asha.online("/v1/payments", "sale", &order));
    assert_eq!(first["id"], retry["id"]);
    ravi.post("/app/wake", json!({}));
    assert_eq!(ravi.next_notification(), ["₹1200 has arrived", "from Asha"]);
    assert_eq!(ravi.account()["balance_minor"], 400_000 + 1_250 + 120_000);

    // The app's background poll for incoming payments does not download the account statement.
    let credits = |since: u32| -> Vec<Value> {
        let account =
            ravi.post("/v1/account", json!({ "about": format!("credits_since={since}") }));
        account["lines"].as_array().unwrap().iter().map(|it| it["change_minor"].clone()).collect()
    };
    assert_eq!(credits(0), [120_000, 500_000]);
    assert!(credits(u32::MAX).is_empty());
}

#[test]
#[ignore = "quick: needs page"]
fn background_app_claims_a_double_spent_sale() {
    let mut bank = Counter::open().unwrap();
    let asha = Phone::joined(&bank, "Asha");
    let shops = ["Ravi", "Sita"].map(|name| Phone::joined(&bank, name));
    let pool = json!({ "kind": "provision", "currency": "INR", "amount_minor": 400_000 });
    admin(&bank, "/v1/operations", &pool);
    let accounts = shops.each_ref().map(|shop| {
        let author = shop.get("/v1/status")["author"].take();
        admin(&bank, "/v1/covers", &json!({ "author": author, "ceiling_minor": 200_000 }));
        let account = shop.account()["account"].take();
        until("it has cover", || shop.get("/v1/cover")["active"] == true);
        format!("/v1/accounts/{}", account.as_str().unwrap())
    });
    bank.close().unwrap();
    let (original, copy) = (asha.kill(), bank.dir().join("copy"));
    copy_dir(&bank.dir().join("Asha"), &copy).unwrap();
    let mut copied = original.clone();
    copied["dir"] = json!(copy);
    for (shop, payer) in shops.iter().zip([original, copied].map(Phone::start)) {
        let path = format!("/v1/payments/{}", payer.pay(shop, 40_000)["id"].as_str().unwrap());
        for code in payer.get(&format!("{path}/codes"))["codes"].as_array().unwrap() {
            shop.post("/v1/codes", json!({ "text": code }));
        }
        assert_eq!(shop.get(&path)["guaranteed"], true);
    }
    let shops = shops.map(Phone::kill);

    bank.reopen().unwrap();
    for (shop, account) in shops.map(Phone::start).iter().zip(accounts) {
        until("the shop is paid", || {
            shop.post("/app/wake", json!({}));
            bank.client().get::<Value>(&account).unwrap()["balance_minor"] == 440_000
        });
    }
    assert_eq!(bank.client().get::<Value>("/v1/debts").unwrap()["debts"][0]["paid_by"], "cover");
}

#[test]
#[ignore = "quick: needs page"]
fn phone_returns_recalled_money_except_what_it_spent_offline() {
    let mut bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
    let token = asha.post("/v1/logins/device", json!({}))["token"].take();
    let author = asha.account()["devices"][0]["author"].take();
    let path = format!("/v1/devices/{}/recall", author.as_str().unwrap());
    // Asha uses her login on another device.
    let as_asha = |path: &str, order: Value| {
        let call = json!({ "path": path, "token": token, "order": order });
        ravi.call("/v1/counter", call)["answer"].take()
    };
    bank.close().unwrap();
    let payment = asha.pay(&ravi, 30_000);
    let settings = asha.kill();
    bank.reopen().unwrap();
    until("the recall is requested", || as_asha(&path, json!({}))["status"] == "pending");

    let asha = Phone::start(settings);
    until("the money is back", || as_asha(&path, Value::Null)["status"] == "completed");
    ravi.wait_for_state(&payment, "settled");
    assert_eq!([&asha, &ravi].map(|it| it.account()["balance_minor"].take()), [470_000, 430_000]);
    assert_eq!(asha.get("/v1/balance")["left_minor"], 0);

    as_asha(&format!("{path}/cancel"), json!({}));
    until("the limit is renewed", || asha.get("/v1/balance")["left_minor"] == 100_000);
}

#[test]
#[ignore = "quick: needs page"]
fn only_single_use_payment_requests_offer_bluetooth() {
    let mut bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
    bank.close().unwrap();
    assert_eq!(asha.call("/v1/account", json!({}))["refused"]["status"], 0);
    assert_eq!(ravi.post("/v1/requests", json!({}))["ble"], false);
    for phone in [&asha, &ravi] {
        phone.app.radio().report(&[&b"1"[..], &[0; 20]].concat());
        until("the radio is on", || phone.get("/v1/phone")["mesh"]["bluetooth"] == true);
    }
    assert_eq!(ravi.post("/v1/requests", json!({ "standing": true }))["ble"], false);
    let link = json!({ "uri": ravi.request(500) });
    assert!(link["uri"].as_str().unwrap().contains("/?ble="), "{link}");
    assert_eq!(asha.post("/v1/requests/read", link.clone())["name"], "Ravi");
    let payment = asha.post("/v1/payments", link);
    assert_eq!(payment["search_s"], 30);

    // The payer's app dies before it finds the payee over Bluetooth. The payment later settles
    // through the bank.
    let asha = Phone::start(asha.kill());
    bank.reopen().unwrap();
    [&asha, &ravi].iter().for_each(|phone| phone.wait_for_state(&payment, "settled"));
}

#[test]
#[ignore = "quick: needs page"]
fn app_recovers_from_keystore_failure_and_wrong_clock() {
    let bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
    let settings = asha.kill();
    for key in [&[][..], &[8; 32]] {
        let phone = Phone { app: Arc::default(), settings: Value::Null };
        assert!(!phone.app.start(&settings.to_string(), key));
        assert_eq!(phone.call("/v1/join", json!({}))["refused"]["code"], "keystore");
    }
    // Store a clock offset of 40 days, to simulate a system clock that was changed by that much.
    store_clock_offset(&bank, "Asha", -40 * 86_400_000);
    let asha = Phone::start(settings);
    assert_eq!(asha.account()["name"], "Asha");
    assert_eq!(asha.get("/v1/phone")["clock_ahead_s"], 0);
    ravi.wait_for_state(&asha.pay(&ravi, 700), "settled");
}

#[test]
#[ignore = "quick: needs page"]
fn only_frozen_phone_can_delete_keys() {
    let bank = Counter::open().unwrap();
    let asha = Phone::joined(&bank, "Asha");
    let author = || asha.get("/v1/status")["author"].as_str().unwrap().to_owned();
    let old = author();
    assert_eq!(asha.call("/app/forget", json!({}))["refused"]["status"], 409);
    let (gateway, dir) = (Binaries::find().unwrap().gateway, bank.dir().join("bank"));
    run_json::<Value>(&gateway, &dir, &["freeze", &old]).unwrap();
    until("it is blocked", || asha.get("/v1/phone")["frozen"] == true);
    asha.post("/app/forget", json!({}));
    assert_eq!(asha.get("/v1/phone")["has_keys"], false);
    asha.join(&bank, "Asha");
    assert_ne!(author(), old);
}

#[test]
#[ignore = "quick: needs page"]
fn device_integrity_report_is_sent_on_enrolment_and_change() {
    let bank = Counter::open().unwrap();
    let asha = Phone::new(&bank, "Asha");
    let decision = || asha.get("/v1/phone")["mesh"]["integrity"].take();
    asha.report(&["root"]);
    asha.join(&bank, "Asha");
    assert_eq!(decision(), "warn");
    asha.report(&[]);
    until("the bank allows it", || decision() == "allow");
}

#[test]
#[ignore = "quick: needs page, netns"]
fn phones_discover_peers_and_relay_payments_on_offline_wifi() {
    Namespaces::run("app-wifi", |street| {
        let mut bank = Counter::open().unwrap();
        let phones = ["Asha", "Ravi", "Lata"].map(|name| Phone::joined(&bank, name).kill());
        bank.close().unwrap();
        let [asha, ravi, lata] =
            phones.map(|it| json!({ "dir": it["dir"], "origin": it["origin"] }));
        // Only Lata's network namespace will be able to reach the bank.
        let [asha, ravi] = street.at_box(|| Ok([asha, ravi].map(Phone::start)));
        let lata = Phone::start(lata);
        let payment = asha.pay(&ravi, 900);
        asha.wait_for_state(&payment, "received");
        until("Lata carries it", || lata.get("/v1/phone")["carried"] == 1);
        until("Lata sees both", || lata.get("/v1/phone")["mesh"]["wifi_peers"] == 2);
        assert_eq!([&asha, &ravi].map(|it| it.get("/v1/phone")["carried"].take()), [0, 0]);
        bank.reopen().unwrap();
        ravi.wait_for_state(&payment, "settled");
    });
}

#[test]
#[ignore = "quick: needs page, netns"]
fn phones_pay_through_local_hub_only_if_its_key_matches() {
    Namespaces::run("app-box", |street| {
        let mut bank = Counter::open().unwrap();
        let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
        let name = &street.at_box(|| VillageBox::start(&bank, BOXES[0], &[])).name;
        bank.close().unwrap();
        let other = format!("{}-{}", BOXES[0], "0".repeat(20));
        asha.post("/v1/boxes", json!({ "boxes": [other] }));
        until("the key is rejected", || asha.get("/v1/phone")["replaced"] == json!([other]));
        for phone in [&asha, &ravi] {
            phone.post("/v1/boxes", json!({ "boxes": [name] }));
        }
        // The list of village hubs survives a restart without the web UI.
        let ravi = Phone::start(ravi.kill());
        for phone in [&asha, &ravi] {
            until("the box answers", || phone.get("/v1/phone")["boxes"] == json!([name]));
        }
        asha.wait_for_state(&asha.pay(&ravi, 300), "received");
    });
}

#[test]
#[ignore = "quick: needs page"]
fn cli_enrols_with_invitation_link_and_pays_mobile_app() {
    let bank = Counter::open().unwrap();
    let ravi = Phone::joined(&bank, "Ravi");
    let (hundi, dir) = (Binaries::find().unwrap().hundi, bank.dir().join("laptop"));
    let run = |args: &[&str]| run_json::<Value>(&hundi, &dir, args);
    let link = invite(&bank, "Asha");
    assert!(run(&["join", &link[..link.len() - 3]]).is_err() && !dir.exists());
    let joined = run(&["join", &format!(" <{link}>\r\n")]).unwrap();
    assert_eq!(run(&["join", &link]).unwrap(), joined, "a retry keeps the keys");
    admin(&bank, "/v1/invitations/confirm", &json!({ "digits": joined["digits"] }));
    let args = ["--no-mdns", "--listen", "127.0.0.1:0"].map(str::to_owned);
    let _laptop = Process::start(&hundi, &dir, &bank.dir().join("laptop.log"), &args).unwrap();
    until("it has a limit", || run(&["balance"]).unwrap()["left_minor"] == 100_000);
    assert_eq!(run(&["account"]).unwrap()["balance_minor"], 400_000);
    ravi.wait_for_state(&run(&["pay", ravi.request(4_000).as_str().unwrap()]).unwrap(), "settled");
}

#[test]
#[ignore = "quick: needs page"]
fn app_refuses_to_spend_voucher_twice_even_after_crash() {
    let bank = Counter::open().unwrap();
    let [asha, ravi, lata] = ["Asha", "Ravi", "Lata"].map(|name| Phone::joined(&bank, name));
    let (from, author) = (&asha.account()["account"], &asha.get("/v1/status")["author"]);
    let order =
        json!({ "from": from, "amount_minor": 5_000, "expires_s": 86_400, "bound_to": author });
    let text = &asha.online("/v1/vouchers", "gift", &order)["vouchers"][0]["code"];
    let to = |shop: &Phone| json!({ "text": text, "payee": shop.get("/v1/status")["author"] });
    let claim = asha.post("/v1/vouchers/sign", to(&ravi));

    // Simulate a crash while the store was opening its index.
    let (settings, marker) = (asha.kill(), bank.dir().join("Asha/wallet/store.enc/index.opening"));
    std::fs::write(&marker, "").unwrap();
    let asha = Phone::start(settings);
    assert!(!marker.exists());
    assert_eq!(asha.call("/v1/vouchers/sign", to(&lata))["refused"]["code"], "voucher-signed");
    assert_eq!(asha.post("/v1/vouchers/sign", to(&ravi)), claim);
    let taken = ravi.post("/v1/vouchers/take", json!({ "text": claim["code"], "currency": "INR" }));
    ravi.post("/v1/account/vouchers", json!({ "about": taken["code"] }));
    assert_eq!(ravi.account()["balance_minor"], 405_000);
}

#[test]
#[ignore = "quick: needs page"]
fn background_app_submits_vouchers_in_order_of_rank() {
    let bank = Counter::open().unwrap();
    let [asha, ravi, lata] = ["Asha", "Ravi", "Lata"].map(|name| Phone::joined(&bank, name));
    let from = &asha.account()["account"];
    let order = json!({ "from": from, "amount_minor": 5_000, "expires_s": 86_400 });
    let text = &asha.online("/v1/vouchers", "gift", &order)["vouchers"][0]["code"];
    // A box has ranked Lata first. Ravi's page stores both claims, and is closed.
    let claims = [(&ravi, 1), (&lata, 0)].map(|(shop, rank)| {
        let mut claim = shop.post("/v1/vouchers/take", json!({ "text": text, "currency": "INR" }));
        (claim["id"], claim["rank"]) = (json!(format!("claim {rank}")), json!(rank));
        claim["is_own"] = json!(rank == 1);
        claim
    });
    ravi.post("/app/store", json!({ "table": "claims", "put": claims }));
    until("the first shop is paid", || {
        ravi.post("/app/wake", json!({}));
        lata.account()["balance_minor"] == 405_000
    });
    assert_eq!(ravi.account()["balance_minor"], 400_000);
}

#[test]
#[ignore = "quick: needs page"]
fn audit_command_accepts_config_without_public_listen_address() {
    let bank = Counter::open().unwrap();
    let settings = "android_app = \"apk\"\npublic_url = \"https://pay.example.org\"\n";
    std::fs::write(bank.node().dir.join("gateway.toml"), settings).unwrap();
    assert_eq!(bank.node().run(&["audit"]).unwrap()["ok"], true);
}

#[test]
#[ignore = "quick: needs page"]
fn delegated_spender_pays_offline_and_returns_unspent_funds() {
    let mut bank = Counter::open().unwrap();
    let [asha, ravi, shop] = ["Asha", "Ravi", "Shop"].map(|name| Phone::joined(&bank, name));
    let policy =
        json!({ "payment_max_minor": 2_000, "day_max_minor": 2_000, "offline_max_minor": 2_000 });
    let link = asha.online(
        "/v1/delegations",
        "link",
        &json!({ "to": ravi.account()["account"], "policy": policy }),
    );
    let act = |phone: &Phone, action: &str| {
        phone.online(
            &format!("/v1/delegations/{}/{action}", link["id"].as_str().unwrap()),
            action,
            &json!({}),
        )
    };
    let key = |phone: &Phone, path: &str, body: Value| {
        phone.call(
            "/v1/delegate-key",
            json!({ "slot": "0123456789abcdef", "path": path, "body": body }),
        )["answer"]
            .take()
    };
    act(&ravi, "accept");
    assert_eq!(key(&ravi, "/v1/join", act(&ravi, "offline-key"))["confirmed"], true);
    until("the key has a limit", || key(&ravi, "/v1/balance", Value::Null)["left_minor"] == 2_000);
    until("the key has its name", || {
        key(&ravi, "/v1/balance", Value::Null)["name"] == "Asha via Ravi"
    });
    for refused in ["/v1/forget", "/v1/account", "/v1/limit"] {
        assert_eq!(key(&ravi, refused, json!({})), Value::Null, "{refused}");
    }
    let outside = json!({ "slot": "..", "path": "/v1/balance" });
    assert_eq!(ravi.call("/v1/delegate-key", outside)["refused"]["status"], 400);

    bank.close().unwrap();
    let payment = key(&ravi, "/v1/payments", json!({ "uri": shop.request(700) }));
    let path = format!("/v1/payments/{}", payment["id"].as_str().unwrap());
    for code in key(&ravi, &format!("{path}/codes"), Value::Null)["codes"].as_array().unwrap() {
        shop.post("/v1/codes", json!({ "text": code }));
    }
    shop.wait_for_state(&payment, "received");
    assert_eq!(shop.get(&path)["name"], "Asha via Ravi");

    let switched_off = ravi.kill();
    bank.reopen().unwrap();
    until("the owner is online", || asha.get("/v1/phone")["online"] == true);
    act(&asha, "revoke");
    shop.wait_for_state(&payment, "settled");
    let ravi = Phone::start(switched_off);
    until("the key is frozen", || key(&ravi, "/v1/phone", Value::Null)["frozen"] == true);
    key(&ravi, "/v1/close", json!({}));
    until("the rest returns", || asha.account()["balance_minor"] == 400_000 - 700);
    assert_eq!(key(&ravi, "/v1/forget", json!({})), json!({}));
}
