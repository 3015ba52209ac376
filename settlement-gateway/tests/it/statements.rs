//! Statement views: totals, paging, labels and files.

mod agents;
mod consents;
mod gstr1;

use crate::client::Api;
use crate::counter::{PASSWORD, customer};
use crate::devices::ask_by;
use crate::events::text;
use crate::gateway::{Setup, advance, open};
use hundi_gateway_runtime::config::BackOffice;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_people::{Payee, Person};
use serde_json::{Value, json};

fn run(test: impl FnOnce(&Api, &Api)) {
    Setup::default().run(|bank, public| test(bank, &public));
}

/// Creates a customer who has no password, and logs them in with their device key.
fn wallet(bank: &Api, public: &Api, name: &str, seed: u8) -> (Api, String, Person) {
    let (device, account) = open(bank, name, seed, 100_000, 10_000);
    let (_, login) = ask_by(public, &device, "/v1/logins/device", Some("login"));
    (public.with_token(text(&login["token"])), account, device)
}

fn items(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

fn send(api: &Api, path: &str, body: Value) -> Value {
    let (status, response) = api.move_by(&body.to_string(), path, &body);
    assert_eq!(status, 200, "{response}");
    response
}

fn pay(api: &Api, to: &str, minor: u64) -> Value {
    send(api, "/v1/payments", json!({ "to": to, "amount_minor": minor }))
}

fn refund(api: &Api, payment: &Value, minor: u64) {
    send(
        api,
        &format!("/v1/payments/{}/refunds", text(&payment["id"])),
        json!({ "amount_minor": minor }),
    );
}

fn flows(of: &Value) -> [i64; 6] {
    ["income", "spending", "internal", "cash", "held", "other"]
        .map(|it| of["totals"][format!("{it}_minor")].as_i64().unwrap())
}

/// Returns a statement view's summary for its first currency.
fn summary(api: &Api, view: &str) -> Value {
    api.read(&format!("/v1/statements/{view}"))["currencies"][0].clone()
}

fn line(api: &Api, view: &str, change: i64) -> Value {
    let page = api.read(&format!("/v1/statements/{view}/lines"));
    items(&page["lines"])
        .iter()
        .find(|it| it["line"]["change_minor"] == change)
        .cloned()
        .unwrap_or_default()
}

fn label(api: &Api, view: &str, line: &Value, mut body: Value) -> Value {
    body["account"] = line["account"].clone();
    body["date"] = line["line"]["date"].clone();
    body["id"] = line["line"]["id"].clone();
    api.post(&format!("/v1/statements/{view}/labels"), &body).1
}

fn content(file: &Value) -> String {
    String::from_utf8_lossy(
        &data_encoding::BASE64.decode(text(&file["base64"]).as_bytes()).unwrap(),
    )
    .into_owned()
}

fn export(api: &Api, view: &str, format: &str) -> String {
    content(&api.read(&format!("/v1/statements/{view}/export?format={format}")))
}

/// Checks each account's totals, balances and paged lines against its account statement.
fn assert_reconciled(api: &Api) {
    let view = api.read("/v1/statements/combined");
    let period = format!("{}_{}", text(&view["from"]), text(&view["to"]));
    let (mut lines, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(before) = cursor {
        let page = api.read(&format!("/v1/statements/combined/lines?limit=3{before}"));
        lines.extend_from_slice(items(&page["lines"]));
        cursor = page["next"].as_str().map(|it| format!("&before={it}"));
    }
    for account in items(&view["currencies"]).iter().flat_map(|it| items(&it["accounts"])) {
        let statement = &api
            .read(&format!("/v1/accounts/{}/statements/{period}.json", text(&account["account"])))
            ["accounts"][0];
        let [income, spending, rest @ ..] = flows(account);
        assert_eq!(statement["closing_minor"], income - spending + rest.iter().sum::<i64>());
        assert_eq!(statement["closing_minor"], account["closing_minor"]);
        let own = lines.iter().rev().filter(|it| it["account"] == account["account"]);
        assert_eq!(
            own.map(|it| it["line"].clone()).collect::<Vec<_>>(),
            items(&statement["lines"])
        );
    }
}

#[test]
fn statement_totals_cover_offline_payments_vouchers_refunds_and_returned_funds() {
    run(|bank, public| {
        let (asha, account, mut phone) = wallet(bank, public, "Asha", 11);
        let (shop, till, shop_phone) = wallet(bank, public, "Shop", 12);
        let own = Payee::from(&phone);
        bank.submit(&[phone.pay(&shop_phone, 700).item, phone.pay(own, 900).item]);
        let ledger = bank.read(&format!("/v1/accounts/{account}/statement"));
        assert_eq!(ledger["lines"][0]["what"], "recall", "{ledger}");
        refund(&shop, &pay(&asha, &till, 5_000), 1_000);
        let [spent, kept, _unused] = [2_000, 2_100, 2_200]
            .map(|it| send(&asha, "/v1/vouchers", json!({ "amount_minor": it })));
        shop.ok("/v1/vouchers/take", &json!({ "code": spent["vouchers"][0]["code"] }));
        bank.ok(&format!("/v1/vouchers/{}/stop", kept["sheet"]), &json!({}));
        assert_eq!(flows(&summary(&asha, "combined")), [0, 6_700, 0, 100_000, -2_200, 0]);
        bank.ok(&format!("/v1/accounts/{till}/category"), &json!({ "mcc": "5411" }));
        let category = &summary(&asha, "combined")["categories"][0];
        assert_eq!((text(&category["name"]), flows(category)[1]), ("groceries", 6_700));
        assert_eq!(flows(&summary(&shop, "business")), [6_700, 0, 0, 100_000, 0, 0]);
        [&asha, &shop].into_iter().for_each(assert_reconciled);

        // A tag saved with `remember` applies to all payments to that shop by any method, including
        // refunds and later payments.
        let offline = line(&asha, "combined", -700);
        label(&asha, "combined", &offline, json!({ "tags": [" =Tea", "=tea"], "remember": true }));
        pay(&asha, &till, 30);
        let tagged = || flows(&summary(&asha, "combined")["tags"][0])[1];
        assert_eq!(tagged(), 6_730);
        label(&asha, "combined", &line(&asha, "combined", -5_000), json!({}));
        assert_eq!(tagged(), 2_730);
        assert_eq!(items(&asha.read("/v1/statements/combined/lines?tag=%3DTea")["lines"]).len(), 3);
        assert_eq!(summary(&shop, "combined")["tags"], json!([]));
        assert!(export(&asha, "combined", "csv").contains(",'=tea,"));
        assert!(export(&asha, &account, "xlsx").starts_with("PK"));
        assert_eq!(label(&shop, "combined", &offline, json!({}))["code"], "no-line");
        for tags in [json!([""]), json!(["a\nb"]), json!(["x".repeat(73)]), json!(vec!["a"; 6])] {
            assert_eq!(
                label(&asha, "combined", &offline, json!({ "tags": tags }))["code"],
                "bad-tag"
            );
        }
        for (path, code) in [
            (&*till, "no-view"),
            ("combined?period=9999", "bad-period"),
            ("combined?period=2020-01-01_2021-01-01", "bad-period"),
            ("family?period=2020-01-05", "bad-period"),
            ("combined/lines?limit=0", "bad-page"),
            ("combined/lines?before=x", "bad-page"),
            ("combined/export?format=xml", "bad-format"),
        ] {
            assert_eq!(asha.get(&format!("/v1/statements/{path}")).1["code"], code, "{path}");
        }
    });
}

#[test]
fn offline_refunds_reduce_the_totals_and_tags_of_their_payment() {
    run(|bank, public| {
        let (asha, _, mut phone) = wallet(bank, public, "Asha", 11);
        let (shop, _, mut till) = wallet(bank, public, "Shop", 12);
        let paid = phone.pay(&till, 700);
        bank.submit(&[paid.item]);
        for (minor, spends) in [(100, false), (50, true)] {
            bank.submit(&[till.refund(&phone, paid.id, minor, spends).item]);
        }
        for (api, change, expected) in [(&asha, -700, [0, 550]), (&shop, 700, [550, 0])] {
            label(api, "combined", &line(api, "combined", change), json!({ "tags": ["tea"] }));
            let view = summary(api, "business");
            assert_eq!(flows(&view)[..2], expected);
            assert_eq!(flows(&view["tags"][0])[..2], expected);
            assert_reconciled(api);
        }
    });
}

#[test]
fn own_transfers_are_neither_income_nor_spending_and_currencies_stay_apart() {
    run(|bank, public| {
        let (asha, first) = customer(bank, public, "Asha", "98765 43210", 10_000);
        let [second, _] = ["INR", "JPY"].map(|currency| {
            let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": currency }));
            let account = text(&opened["account"]).to_owned();
            bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 500 }));
            bank.ok(&format!("/v1/accounts/{first}/merge"), &json!({ "other": account }));
            account
        });
        pay(&asha, &second, 4_000);
        let view = asha.read("/v1/statements/combined");
        let totals: Vec<_> = items(&view["currencies"]).iter().map(flows).collect();
        assert_eq!(totals, [[0, 0, 0, 10_500, 0, 0], [0, 0, 0, 500, 0, 0]]);
        asha.ok("/v1/business", &json!({ "accounts": [second] }));
        for view in [&second, "business"] {
            assert_eq!(flows(&summary(&asha, view)), [0, 0, 4_000, 500, 0, 0]);
        }
        assert_reconciled(&asha);
    });
}

#[test]
fn family_statement_includes_minors_account_but_not_delegates() {
    run(|bank, public| {
        let [(asha, ..), (ravi, delegate, _), (child, minor, _)] =
            [("Asha", 11), ("Ravi", 12), ("Mini", 13)]
                .map(|(name, seed)| wallet(bank, public, name, seed));
        let policy = json!({ "payment_max_minor": 900, "day_max_minor": 900 });
        let [delegation, _] = [("delegations", &ravi, &delegate), ("minors", &child, &minor)].map(
            |(kind, spender, account)| {
                let invited =
                    asha.ok(&format!("/v1/{kind}"), &json!({ "to": account, "policy": policy }));
                assert_eq!(items(&summary(&asha, "family")["accounts"]).len(), 1);
                spender.ok(&format!("/v1/{kind}/{}/accept", text(&invited["id"])), &json!({}))
            },
        );
        send(
            &ravi,
            "/v1/payments",
            json!({ "to": minor, "amount_minor": 300, "delegation": delegation["id"] }),
        );
        let paid = line(&asha, "family", -300);
        assert_eq!([&paid["flow"], &paid["line"]["memo"]], ["internal", "via Ravi"]);
        assert_eq!(items(&summary(&child, "family")["accounts"]).len(), 1);
    });
}

#[test]
fn statement_month_ends_at_midnight_in_bank_time_zone() {
    let config = BackOffice { zone: Zone::named("Asia/Kolkata").unwrap(), ..BackOffice::default() };
    Setup::with_desk(config).run(|bank, public| {
        let (_, account) = customer(bank, &public, "Asha", "98765 43210", 0);
        let now = jiff::Timestamp::now().in_tz("Asia/Kolkata").unwrap();
        let last_day = now.tomorrow().unwrap().last_of_month().unwrap().start_of_day().unwrap();
        let until_23 = (last_day.timestamp().as_second() - now.timestamp().as_second())
            .unsigned_abs()
            + 23 * 3_600;
        // Both deposits fall on the same day in UTC.
        for (wait, minor) in [(until_23, 100), (2 * 3_600, 200)] {
            advance(bank, wait);
            bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": minor }));
        }
        let login =
            public.ok("/v1/logins", &json!({ "phone": "98765 43210", "password": PASSWORD }));
        let view = summary(&public.with_token(text(&login["token"])), "combined");
        let cash: Vec<_> = items(&view["months"]).iter().map(|it| flows(it)[3]).collect();
        assert_eq!(cash, [0, 0, 0, 0, 100, 200]);
    });
}

#[test]
fn multi_part_offline_payment_is_one_statement_line() {
    run(|bank, public| {
        let (asha, account, mut phone) = wallet(bank, public, "Asha", 11);
        let (shop, _, shop_phone) = wallet(bank, public, "Shop", 12);
        let [first, second] = phone.pay_in_parts(&shop_phone, [4_000, 250]);
        bank.submit(&[first.item, second.item, phone.pay(&shop_phone, 30).item]);
        assert_eq!(line(&shop, "combined", 4_250)["line"]["balance_minor"], 104_250);
        assert_eq!(line(&shop, "combined", 30)["flow"], "income");
        let month = text(&bank.read("/v1/days")["today"])[..7].to_owned();
        let file = asha.read(&format!("/v1/accounts/{account}/statements/{month}.json"));
        let changes = items(&file["accounts"][0]["lines"])
            .iter()
            .map(|it| it["change_minor"].as_i64().unwrap());
        assert_eq!(changes.collect::<Vec<_>>(), [100_000, -4_250, -30]);
        [&asha, &shop].into_iter().for_each(assert_reconciled);
    });
}

#[test]
fn group_debt_repayment_is_not_business_income_unless_labelled() {
    run(|bank, public| {
        let [(asha, ..), (shop, till, _)] =
            [("Asha", 11), ("Shop", 12)].map(|(name, seed)| wallet(bank, public, name, seed));
        for (minor, memo) in [(700, "Settle-up 0a1b2c-3d4e5f-01234567"), (800, "Settle-up lunch")] {
            send(&asha, "/v1/payments", json!({ "to": till, "amount_minor": minor, "memo": memo }));
        }
        assert_eq!(
            [700, 800].map(|it| line(&shop, "business", it)["flow"].clone()),
            ["other", "income"]
        );
        assert_eq!(line(&asha, "business", -700)["flow"], "other");
        label(&shop, "business", &line(&shop, "business", 700), json!({ "treatment": "invoiced" }));
        assert_eq!(line(&shop, "business", 700)["flow"], "income");
    });
}

#[test]
fn repeated_payment_problem_report_creates_one_complaint() {
    run(|bank, public| {
        let (asha, account, _) = wallet(bank, public, "Asha", 11);
        let path = format!("/v1/payments/{}/problems", "ab".repeat(32));
        let report = |text: &str| asha.post(&path, &json!({ "text": text }));
        let first = report("Charged twice").1;
        assert_eq!(report("Charged twice").1, first);
        let calls = bank.read("/v1/calls");
        let [call] = items(&calls["calls"]) else { panic!("{calls}") };
        assert_eq!([&call["id"], &call["account"]], [&first["id"], &json!(account)]);
        assert_eq!(call["said"]["text"], "Charged twice");
        assert_eq!(call["payment"], "ab".repeat(32));
        assert_eq!(report(" ").0, 400);
        assert_eq!(asha.post("/v1/payments/x/problems", &json!({ "text": "a" })).0, 404);
        for number in 2..=10 {
            assert!(report(&number.to_string()).1["id"].is_string());
        }
        assert_eq!(report("11").1["code"], "many-reports");
    });
}
