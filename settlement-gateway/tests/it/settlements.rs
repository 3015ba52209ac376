//! A shop's tills (points of sale), and the reconciliation of its daily settlement report with its
//! statement.

use crate::client::Api;
use crate::command_line;
use crate::counter::{PASSWORD, code, customer};
use crate::devices::ask_by;
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, device, keep_in_directory, new_home, open};
use hundi_gateway_types::base::clock::Clock;
use hundi_people::Person;
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

fn run(test: impl FnOnce(&Api, &Api)) {
    Setup::default().run(|bank, public| test(bank, &public));
}

fn items(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

fn sum(of: &[Value], field: &str) -> i64 {
    of.iter().map(|it| it[field].as_i64().unwrap()).sum()
}

/// Posts with an idempotency key, and returns the response's ID.
pub fn send(api: &Api, path: &str, body: Value) -> String {
    let key = blake3::hash(format!("{path}{body}").as_bytes()).to_string();
    let (status, response) = api.move_by(&key, path, &body);
    assert_eq!(status, 200, "{path}: {response}");
    text(&response["id"]).to_owned()
}

pub fn sell(shop: &Api, payer: &Api, order: Value) -> String {
    let id = send(shop, "/v1/orders", order);
    send(payer, &format!("/v1/orders/{id}/pay"), json!({}))
}

/// Returns a till's gross sales and refunds. An empty ID selects sales that have no till.
pub fn takings(report: &Value, till: &str) -> [i64; 2] {
    let found =
        items(&report["tills"]).iter().find(|it| it["till"].as_str().unwrap_or_default() == till);
    ["gross_minor", "refunds_minor"].map(|field| found.map_or(0, |it| it[field].as_i64().unwrap()))
}

fn lines(shop: &Api, day: &str, filter: &str) -> Vec<Value> {
    let (mut lines, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(after) = cursor {
        let page = shop.read(&format!("/v1/settlements/{day}/lines?limit=2{filter}{after}"));
        lines.extend_from_slice(items(&page["lines"]));
        cursor = page["next"].as_str().map(|it| format!("&after={it}"));
    }
    lines
}

/// Checks each day's settlement report, lines and export against the account statement. Returns the
/// reports, newest first.
pub fn reconciled(shop: &Api) -> Vec<Value> {
    let days = items(&shop.read("/v1/settlements")["settlements"]).to_vec();
    for report in &days {
        let (day, account) = (text(&report["date"]), text(&report["account"]));
        assert_eq!(shop.read(&format!("/v1/settlements/{day}")), *report);
        let statement =
            &shop.read(&format!("/v1/accounts/{account}/statements/{day}.json"))["accounts"][0];
        for field in ["opening_minor", "closing_minor"] {
            assert_eq!(report[field], statement[field], "{day} {field}");
        }
        let all = lines(shop, day, "");
        let figures = |of: &[Value], amount: &str| -> Vec<Value> {
            of.iter().map(|it| json!([it["id"], it[amount], it["balance_minor"]])).collect()
        };
        assert_eq!(
            figures(&all, "amount_minor"),
            figures(items(&statement["lines"]), "change_minor")
        );
        for field in ["gross_minor", "refunds_minor", "net_minor", "sales_count", "refunds_count"] {
            assert_eq!(report[field], sum(items(&report["tills"]), field));
            assert_eq!(report[field], sum(items(&report["methods"]), field));
        }
        for till in items(&report["tills"]) {
            let filter = format!("&till={}", till["till"].as_str().unwrap_or("unassigned"));
            assert_eq!(till["net_minor"], sum(&lines(shop, day, &filter), "amount_minor"));
        }
        let csv =
            String::from_utf8(shop.download(&format!("/v1/settlements/{day}/export"))).unwrap();
        assert_eq!(csv.lines().count(), all.len() + 3, "{csv}");
    }
    days
}

/// Enrols a phone on the shop's account, and returns it with its till.
fn add_phone(bank: &Api, (shop, account): (&Api, &str), seed: u8) -> (Person, String) {
    let phone = device(bank, seed);
    let (author, sealing) = (phone.author.to_string(), phone.sealing.public().to_string());
    bank.ok("/v1/grants", &json!({ "account": account, "author": author, "sealing_key": sealing, "limit_minor": 100 }));
    let tills = shop.read("/v1/tills");
    let till = items(&tills["tills"]).iter().find(|it| it["device"] == author).unwrap();
    (phone, text(&till["id"]).to_owned())
}

#[test]
fn settlement_report_totals_each_till_and_matches_statement() {
    run(|bank, public| {
        let (shop, account) = customer(bank, public, "Shop", "98765 43210", 10_000);
        let (asha, asha_account) = customer(bank, public, "Asha", "98765 43211", 100_000);
        let (mut ravi, _) = open(bank, "Ravi", 11, 10_000, 10_000);
        let [(mut front, front_till), (back, back_till)] =
            [12, 13].map(|it| add_phone(bank, (&shop, &account), it));
        let web = send(&shop, "/v1/tills", json!({ "name": "@web" }));
        let now =
            u32::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()).unwrap();
        let network = bank.read("/v1/status")["network"].take();
        let pay = |api: &Api, to: &str, minor: u64| {
            send(api, "/v1/payments", json!({ "to": to, "amount_minor": minor }))
        };

        let offline = ravi.pay(&front, 700);
        bank.submit(&[offline.item]);
        let by_code = pay(&asha, &code(&back, text(&network), Some(300), now + 3_600), 300);
        let by_poster = pay(&asha, &code(&front, text(&network), None, now + 9_000_000), 50);
        let by_number = pay(&asha, &account, 20);
        pay(&shop, &asha_account, 1_000);
        let order =
            sell(&shop, &asha, json!({ "amount_minor": 4_000, "till": web, "reference": "=1+1" }));
        let held = sell(
            &shop,
            &asha,
            json!({ "amount_minor": 9_000, "till": web, "capture_method": "manual" }),
        );
        let by_till =
            |report: &Value| [&*front_till, &back_till, &web, ""].map(|it| takings(report, it));
        let first = reconciled(&shop).remove(0);
        assert_eq!(by_till(&first), [[750, 0], [300, 0], [4_000, 0], [20, 0]]);
        assert_eq!((text(&first["status"]), &first["other_minor"]), ("open", &json!(9_000)));
        let methods: Vec<_> = items(&first["methods"])
            .iter()
            .map(|it| json!([it["payment_method"], it["net_minor"]]))
            .collect();
        assert_eq!(json!(methods), json!([["account", 4_020], ["offline", 700], ["qr", 350]]));
        let (_, seen) = ask_by(public, &back, "/v1/account/payments", Some("limit=50"));
        let labels = [&offline.id.to_string(), &by_poster, &by_code, &by_number]
            .map(|id| seen["elsewhere"][id].as_str());
        assert_eq!(labels, [Some("other"), Some("other"), None, Some("none")], "{seen}");

        let late = ravi.pay(&back, 80);
        advance(bank, DAY);
        bank.submit(&[late.item, front.refund(&ravi, offline.id, 60, false).item]);
        send(&shop, &format!("/v1/orders/{held}/capture"), json!({ "amount_minor": 6_000 }));
        shop.ok(&format!("/v1/tills/{web}"), &json!({ "status": "archived" }));
        send(&shop, &format!("/v1/orders/{order}/refunds"), json!({ "amount_minor": 1_500 }));
        for (payment, minor) in [(&by_code, 100), (&by_poster, 5), (&by_number, 20)] {
            send(
                &shop,
                &format!("/v1/payments/{payment}/refunds"),
                json!({ "amount_minor": minor }),
            );
        }
        assert_eq!(by_till(&reconciled(&shop)[0]), [[0, 65], [80, 100], [6_000, 1_500], [0, 20]]);
        let refund = lines(&shop, "today", &format!("&till={web}")).remove(1);
        assert_eq!(
            ["type", "order", "reference"].map(|it| text(&refund[it])),
            ["refund", &order, "=1+1"]
        );
        let csv = String::from_utf8(shop.download("/v1/settlements/today/export")).unwrap();
        assert!(csv.contains(",-15.00,") && csv.contains(",'@web,account,'=1+1,Asha,"), "{csv}");

        advance(bank, 2 * DAY);
        pay(&asha, &account, 7);
        let days = reconciled(&shop);
        assert_eq!(
            (days.len(), by_till(&days[3]), text(&days[3]["status"])),
            (4, by_till(&first), "closed")
        );
        let next = shop.read("/v1/settlements?limit=3")["next"].take();
        assert_eq!(
            shop.read(&format!("/v1/settlements?after={}", text(&next))),
            json!({ "settlements": [days[3]], "next": null })
        );
        let business = shop.read("/v1/statements/business");
        assert_eq!(business["currencies"][0]["totals"]["income_minor"], sum(&days, "net_minor"));
        assert_eq!(
            sum(&reconciled(&asha), "gross_minor"),
            1_000,
            "money that returns to a buyer is not a sale"
        );
    });
}

#[test]
fn tills_have_unique_names_and_are_archivable_and_private() {
    run(|bank, public| {
        let (shop, account) = customer(bank, public, "Shop", "98765 43210", 100);
        let (other, _) = customer(bank, public, "Other", "98765 43211", 0);
        let create =
            |key: &str, name: &str| shop.move_by(key, "/v1/tills", &json!({ "name": name })).1;
        let id = text(&create("a", "Web")["id"]).to_owned();
        let path = format!("/v1/tills/{id}");
        shop.ok(&path, &json!({ "name": " वेबसाइट A " }));
        assert_eq!(create("a", "Web")["id"], id);
        assert_eq!(shop.read(&path)["name"], "वेबसाइट A");
        assert_eq!(create("a", "Kiosk")["code"], "key-used");
        assert_eq!(create("b", "वेबसाइट a")["code"], "till-name-taken");
        for name in ["", "a\nb", &"x".repeat(181)] {
            assert_eq!(create("b", name)["code"], "till-name");
        }
        let created = std::thread::scope(|scope| {
            let create = &create;
            ["c", "d", "e"]
                .map(|key| scope.spawn(move || create(key, "Kiosk")))
                .map(|it| it.join().unwrap())
        });
        assert_eq!(created.iter().filter(|it| it["id"].is_string()).count(), 1);

        let (sale, archive) =
            (json!({ "amount_minor": 5, "till": id }), json!({ "status": "archived" }));
        let paths = ["/v1/orders", "/v1/payment-links"];
        let before = paths.map(|it| send(&shop, it, sale.clone()));
        assert_eq!(other.post(&path, &archive).1["code"], "no-till");
        shop.ok(&path, &archive);
        for path in paths {
            assert_eq!(shop.move_by("new", path, &sale).1["code"], "till-archived");
            assert_eq!(other.move_by("new", path, &sale).1["code"], "no-till");
        }
        assert_eq!(paths.map(|it| send(&shop, it, sale.clone())), before, "retries");
        let linked = send(public, &format!("/v1/checkout/links/{}/orders", before[1]), json!({}));
        assert_eq!(shop.read(&format!("/v1/orders/{linked}"))["till"], id);
        shop.ok(&path, &json!({ "status": "active" }));
        assert_eq!(shop.move_by("new", paths[0], &sale).0, 200);

        let phone = format!("/v1/tills/{}", add_phone(bank, (&shop, &account), 12).1);
        assert_eq!(shop.ok(&phone, &json!({ "name": "Front" }))["kind"], "device");
        assert_eq!(shop.post(&phone, &archive).1["code"], "till-is-device");
        assert_eq!(reconciled(&other).len(), 1);
        for (path, code) in [
            (&*format!("/today?account={account}"), "no-account"),
            (&*format!("/today/export?account={account}"), "no-account"),
            ("/9999-12-31", "bad-day"),
            ("/2026-02", "bad-day"),
            ("?after=x", "bad-day"),
            ("?limit=32", "bad-page"),
            ("/today/lines?limit=0", "bad-page"),
            ("/today/lines?after=x", "bad-page"),
            ("/today/lines?till=x", "no-till"),
        ] {
            assert_eq!(other.get(&format!("/v1/settlements{path}")).1["code"], code, "{path}");
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn rebuild_does_not_count_yesterdays_sales_today() {
    keep_in_directory();
    let (dir, home) = new_home();
    let [backup, export] = ["backup", "export"].map(|it| dir.path().join(it).display().to_string());
    let yesterday = Clock::movable();
    yesterday.offset().unwrap().set_skew(-DAY.cast_signed());
    let (gateway, public) = Setup { clock: yesterday, ..Setup::default() }.start(&home).await;
    let (bank_dir, files) = (home.dir().to_owned(), [backup.clone(), export.clone()]);
    let shop = gateway.with(move |bank| {
        let (shop, _) = customer(bank, &public, "Shop", "98765 43210", 0);
        let (asha, _) = customer(bank, &public, "Asha", "98765 43211", 5_000);
        let key = shop.ok("/v1/keys", &json!({ "name": "till", "rights": ["read"] }));
        command_line::json(&bank_dir, &["backup", &files[0]]);
        sell(&shop, &asha, json!({ "amount_minor": 1_000 }));
        advance(bank, DAY);
        let log_in = |phone| {
            let login = public.ok("/v1/logins", &json!({ "phone": phone, "password": PASSWORD }));
            public.with_token(text(&login["token"]))
        };
        sell(&log_in("98765 43210"), &log_in("98765 43211"), json!({ "amount_minor": 9 }));
        command_line::json(&bank_dir, &["account", "export", &files[1]]);
        shop.with_token(text(&key["secret"]))
    });
    let shop = shop.await;
    gateway.stop().await;
    let stores = [home.dir().join("journal"), home.store()];
    let closing = move || stores.iter().for_each(|it| crate::api::closed(it));
    tokio::task::spawn_blocking(closing).await.unwrap();
    std::fs::remove_dir_all(home.dir().join("journal")).unwrap();
    command_line::json(home.dir(), &["rebuild", "--from-backup", &backup]);
    command_line::json(home.dir(), &["rebuild", "--accounts", &export]);
    let (gateway, public) = Setup::default().start(&home).await;
    let today = gateway.with(move |_| shop.at(&public).read("/v1/settlements/today")).await;
    assert_eq!((&today["gross_minor"], &today["closing_minor"]), (&json!(9), &json!(1_009)));
    gateway.stop().await;
}
