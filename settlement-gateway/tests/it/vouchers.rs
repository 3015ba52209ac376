//! Vouchers: batches issued by staff, shops' claims, short codes and customer-made vouchers.

mod cancellation;

use crate::client::Api;
use crate::command_line;
use crate::counter::customer;
use crate::desk::{agree, deed, member};
use crate::events::{all, text};
use crate::gateway::{DAY, Setup, advance, at_a_bank, balance, init, open, until};
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::sign;
use hundi_ledger::voucher::{Claim, Code, Voucher, key_of};
use hundi_people::Person;
use serde_json::{Value, json};

fn read(bank: &Api, code: &Value) -> (NetworkId, Code) {
    let network = text(&bank.read("/v1/status")["network"]).parse().unwrap();
    (network, Code::read(&network, text(code)).unwrap())
}

/// Returns the signed claim that a shop creates when it scans a printed voucher.
fn claim(bank: &Api, voucher: &Value, shop: &Person) -> String {
    let (network, Code::Paper(voucher, secret)) = read(bank, &voucher["code"]) else {
        panic!("{voucher}")
    };
    Code::Claim(Claim::sign(&network, voucher, shop.author, &key_of(&secret))).text()
}

/// Submits voucher claims from a phone, and returns the bank's verdict on each.
fn hand_in(bank: &Api, people: &Api, phone: &Person, claims: &[String]) -> Vec<&'static str> {
    let answers = people.ok("/v1/account/vouchers", &people.question(phone, &claims.join(" ")));
    let word = |code| read(bank, code).1.about().unwrap().3.unwrap().word();
    answers["codes"].as_array().unwrap().iter().map(word).collect()
}

/// Issues and prints a batch of vouchers. Returns the batch's API path and its vouchers.
fn sheet(bank: &Api, account: &str, count: u16) -> (String, Vec<Value>) {
    let issued = bank
        .ok("/v1/vouchers", &json!({ "account": account, "count": count, "each_minor": 10_000 }));
    let path = format!("/v1/vouchers/{}", issued["sheet"]);
    let printed = bank.ok(&format!("{path}/print"), &json!({}));
    (path, printed["vouchers"].as_array().unwrap().clone())
}

#[test]
fn retired_key_leaves_genuine_vouchers_payable_and_forged_ones_not() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let (home, mut before) = (init(&dir), None);
    Setup::default().run_in(
        &home,
        Box::new(|gateway, _| {
            let (_, from) = open(&gateway.api, "Asha", 10, 50_000, 1);
            before = Some((sheet(&gateway.api, &from, 3).1, open(&gateway.api, "Ravi", 11, 1, 1)));
        }),
    );
    let (vouchers, (shop, account)) = before.unwrap();
    command_line::json(&dir, &["key", "retire", "1"]);
    Setup::default().run_in(
        &home,
        Box::new(|gateway, people| {
            let bank = &gateway.api;
            let (network, Code::Paper(real, _)) = read(bank, &vouchers[2]["code"]) else {
                panic!()
            };
            assert_eq!(real.certificate, 1);
            let thief = key_of(&[7; 16]);
            let forged = Voucher { key: thief.public(), ..Voucher::clone(&real) };
            let forged = sign(&network, forged, &thief).unwrap().into_inner();
            let [forged, unendorsed] = [forged, real]
                .map(|it| Code::Claim(Claim::sign(&network, it, shop.author, &thief)).text());
            let claims = [forged, unendorsed, claim(bank, &vouchers[0], &shop)];
            assert_eq!(hand_in(bank, &people, &shop, &claims), ["paid"]);
            bank.ok(
                "/v1/vouchers/take",
                &json!({ "account": account, "code": vouchers[1]["code"] }),
            );
            assert_eq!(balance(bank, &account), 20_000);
        }),
    );
}

#[test]
fn concurrent_voucher_claims_pay_one_shop_and_inform_both() {
    at_a_bank(|bank, people| {
        let (_, from) = customer(bank, &people, "Relief", "+91 98765 43210", 100_000);
        let shops = [("Ravi", 11), ("Meena", 12)].map(|(name, seed)| open(bank, name, seed, 1, 1));
        let (path, vouchers) = sheet(bank, &from, 10);
        let told = std::thread::scope(|scope| {
            let (people, vouchers) = (&people, &vouchers);
            let each = shops.each_ref().map(|(shop, _)| {
                let claims: Vec<_> = vouchers[..8].iter().map(|it| claim(bank, it, shop)).collect();
                scope.spawn(move || hand_in(bank, people, shop, &claims))
            });
            each.map(|it| it.join().unwrap())
        });
        for ((shop, account), told) in shops.iter().zip(&told) {
            let won = told[..8].iter().filter(|it| **it != "taken").count();
            assert_eq!(balance(bank, account), won as u64 * 10_000, "{told:?}");
            assert_eq!(hand_in(bank, &people, shop, &[]), vec!["again"; won]);
        }
        let shown = bank.read(&path);
        assert_eq!([&shown["redeemed"], &shown["vouchers"][0]["code"]], [&json!(8), &Value::Null]);
        assert_ne!(
            shown["vouchers"][0]["redeemed"]["name"],
            shown["vouchers"][0]["again"][0]["name"]
        );
        crate::conventions::feed::fetch_all(bank);
        assert_eq!(
            all(bank, "0", 500).iter().filter(|it| it["type"] == "voucher.again").count(),
            8
        );

        // A claim submitted by a courier pays the shop, not the courier, and resubmitting it is
        // idempotent.
        let ([(ravi, his), (meena, _)], before) = (&shops, balance(bank, &shops[0].1));
        let carried = [claim(bank, &vouchers[8], ravi), "VOUCHER:NONE".to_owned()];
        assert_eq!([0, 1].map(|_| hand_in(bank, &people, meena, &carried)[0]), ["paid"; 2]);
        assert_eq!(bank.read("/v1/vouchers")["sheets"][0]["redeemed"], 9);

        let stopped = bank.ok(&format!("{path}/stop"), &json!({}));
        assert_eq!(
            [&stopped["state"], &stopped["returned_minor"]],
            [&json!("stopped"), &json!(10_000)]
        );
        assert_eq!(hand_in(bank, &people, ravi, &[claim(bank, &vouchers[9], ravi)])[0], "stopped");
        assert_eq!([balance(bank, his), balance(bank, &from)], [before + 10_000, 10_000]);
        assert_eq!(bank.read("/v1/holds")["holds"], json!([]));
    });
}

#[test]
#[ignore = "quick: needs fonts"]
fn large_voucher_batch_needs_approval_and_only_issuer_prints() {
    at_a_bank(|bank, people| {
        let (_, from) = customer(bank, &people, "Relief", "+91 98765 43210", 2_000_000);
        let [meera, sunil] = ["meera", "sunil"].map(|login| member(bank, login, "reviewer"));
        let asked = deed(
            &meera,
            "/v1/vouchers",
            json!({ "account": from, "count": 150, "each_minor": 10_000 }),
            "Relief",
        );
        assert_eq!(asked["status"], "waits");
        let done = agree(&sunil, &asked).1;
        assert!(done["status"] == "done" && !done.to_string().contains("VOUCHER"), "{done}");
        let print = format!("/v1/vouchers/{}/print", done["answer"]["sheet"]);
        assert_eq!([&sunil, bank].map(|it| it.post(&print, &json!({})).0), [403; 2]);
        assert!(text(&meera.ok(&print, &json!({ "pdf": "hi" }))["pdf"]).starts_with("JVBERi"));
        for (count, last_day, status) in
            [(51, Value::Null, 409), (0, Value::Null, 400), (1, json!("2020-01-01"), 400)]
        {
            let body = json!({ "account": from, "count": count, "each_minor": 10_000, "last_day": last_day });
            assert_eq!(bank.post("/v1/vouchers", &body).0, status, "{body}");
        }
        let sheets = bank.read(&format!("/v1/vouchers?account={from}"))["sheets"].clone();
        assert_eq!((sheets.as_array().unwrap().len(), balance(bank, &from)), (1, 500_000));
    });
}

#[test]
fn voucher_short_code_pays_once_and_resists_guessing() {
    at_a_bank(|bank, people| {
        let (_, from) = customer(bank, &people, "Relief", "+91 98765 43210", 30_000);
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43211", 0);
        let (_, vouchers) = sheet(bank, &from, 3);
        let short = |at: usize| text(&vouchers[at]["short_code"]);
        let take = |code: &str| asha.post("/v1/vouchers/take", &json!({ "code": code })).1;
        assert_eq!(take(&short(0).to_lowercase().replace('-', " "))["amount_minor"], 10_000);
        assert_eq!(take(short(0))["code"], "voucher-had");
        let at_desk = |code: &Value, account: &str| {
            bank.post("/v1/vouchers/take", &json!({ "code": code, "account": account }))
        };
        assert_eq!(at_desk(&vouchers[0]["short_code"], &from).1["code"], "voucher-taken");
        assert_eq!(at_desk(&vouchers[1]["short_code"], &hers).0, 200);

        let wrong = format!("{}000000", &short(2)[..7]);
        assert_eq!(
            [0; 5].map(|_| take(&wrong)["code"].clone()),
            [0; 5].map(|_| json!("no-voucher"))
        );
        assert_eq!(take(short(2))["code"], "voucher-locked");
        // Allow extra attempts, because the hourly rate limit may reset during the test.
        assert!((0..21).any(|_| take("0000-0000-0000")["code"] == "many-codes"));
        assert_eq!((at_desk(&vouchers[2]["code"], &hers).0, balance(bank, &hers)), (200, 30_000));
    });
}

#[test]
fn customer_vouchers_are_capped_and_refunded_on_expiry() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 200_000);
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let make = |key: &str, body: Value| asha.move_by(key, "/v1/vouchers", &body).1;
        assert_eq!(
            [499, 100_001].map(|it| make("0", json!({ "amount_minor": it }))["code"].clone()),
            [0; 2].map(|_| json!("voucher-sum"))
        );
        let made =
            ["a", "b", "c", "d", "e", "a"].map(|key| make(key, json!({ "amount_minor": 500 })));
        assert_eq!((&made[0]["sheet"], balance(bank, &hers)), (&made[5]["sheet"], 197_500));
        assert_eq!(made[0]["until"].as_u64(), made[0]["at"].as_u64().map(|it| it + 86_400));
        assert_eq!(make("f", json!({ "amount_minor": 500 }))["code"], "many-vouchers");
        assert!(asha.read("/v1/vouchers")["sheets"][4]["vouchers"][0]["code"].is_string());
        let stop = format!("/v1/vouchers/{}/stop", made[0]["sheet"]);
        assert_eq!(
            (ravi.post(&stop, &json!({})).0, &ravi.read("/v1/vouchers")["sheets"]),
            (404, &json!([]))
        );
        assert_eq!(asha.ok(&stop, &json!({}))["state"], "stopped");

        // An unredeemed voucher expires in the background, and its money returns.
        let brief = make("g", json!({ "amount_minor": 100_000, "expires_s": 3_600 }));
        advance(bank, 3_601 + 7 * DAY);
        until(bank, &format!("/v1/accounts/{hers}"), |it| it["balance_minor"] == 197_500);
        assert_eq!(bank.read(&format!("/v1/vouchers/{}", brief["sheet"]))["state"], "ended");
        let late = json!({ "code": brief["vouchers"][0]["code"], "account": hers });
        assert_eq!(bank.post("/v1/vouchers/take", &late).1["code"], "voucher-late");
    });
}

#[test]
fn device_bound_voucher_needs_signature_and_double_signing_is_flagged() {
    at_a_bank(|bank, people| {
        let [(asha, hers), (ravi, his), (meena, _)] = [("Asha", 10), ("Ravi", 11), ("Meena", 12)]
            .map(|(name, seed)| open(bank, name, seed, 10_001, 1));
        let wallet = people.log_in(&asha);
        let make = |phone: &Person| {
            wallet
                .move_by(
                    "a",
                    "/v1/vouchers",
                    &json!({ "amount_minor": 5_000, "bound_to": phone.author.to_string() }),
                )
                .1
        };
        assert_eq!(make(&ravi)["code"], "no-device");
        let made = make(&asha);
        let (code, path) =
            (&made["vouchers"][0]["code"], format!("/v1/vouchers/{}", made["sheet"]));
        assert_eq!(
            bank.post("/v1/vouchers/take", &json!({ "code": code, "account": his })).1["code"],
            "voucher-unfit"
        );
        assert_eq!(wallet.post(&format!("{path}/stop"), &json!({})).1["code"], "voucher-stays");
        let (_, Code::Bound(voucher)) = read(bank, code) else { panic!("{made}") };
        let signed = |by: &Person, shop: &Person| {
            hand_in(
                bank,
                &people,
                shop,
                &[Code::Claim(by.sign_over(voucher.clone(), shop.author)).text()],
            )
        };
        assert_eq!(signed(&meena, &meena), [""; 0]);
        assert_eq!(
            [signed(&asha, &ravi), signed(&asha, &meena)],
            [vec!["paid"], vec!["taken", "again"]]
        );
        let shown = bank.read(&path)["vouchers"][0].clone();
        assert!(
            shown["redeemed"]["signed"].is_string() && shown["again"][0]["signed"].is_string(),
            "{shown}"
        );
        assert_eq!(
            (&bank.read("/v1/reviews")["reviews"][0]["account"], balance(bank, &his)),
            (&json!(hers), 15_000)
        );
    });
}

#[test]
fn shop_can_claim_expired_voucher_for_seven_days() {
    at_a_bank(|bank, people| {
        let (asha, hers) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (shop, its) = open(bank, "Ravi", 11, 1, 1);
        let made = ["a", "b"].map(|key| {
            asha.move_by(key, "/v1/vouchers", &json!({ "amount_minor": 1_000, "expires_s": 600 })).1
        });
        let [first, second] = made.each_ref().map(|it| [claim(bank, &it["vouchers"][0], &shop)]);
        advance(bank, 601);
        let stopped = asha.ok(&format!("/v1/vouchers/{}/stop", made[0]["sheet"]), &json!({}));
        assert_eq!(json!([stopped["state"], stopped["returned_minor"]]), json!(["ended", 0]));
        assert_eq!(
            asha.post("/v1/vouchers/take", &json!({ "code": made[0]["vouchers"][0]["code"] })).1["code"],
            "voucher-late"
        );
        advance(bank, 6 * DAY);
        assert_eq!(
            (hand_in(bank, &people, &shop, &first), balance(bank, &its)),
            (vec!["paid"], 1_000)
        );
        advance(bank, DAY);
        assert_eq!(
            (hand_in(bank, &people, &shop, &second), balance(bank, &hers)),
            (vec!["late"], 9_000)
        );
    });
}
