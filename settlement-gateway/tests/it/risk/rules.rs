//! Each fraud rule, applied to live payments and back-tested on past ones.

use super::{ASHA, SHOP, after, asks, at_a_bank, close, limit, mark, newest, now, set};
use crate::client::Api;
use crate::counter::customer;
use crate::events::text;
use crate::gateway::{advance, balance, midday_zone, open, until};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU32, Ordering};

pub(super) fn rule(bank: &Api, body: Value) {
    bank.ok("/v1/risk/rule", &body);
}

/// Attempts a payment, and returns the names of the rules that refused it, or null if it was paid.
fn met(who: &Api, to: impl ToString, minor: u64, place: Value) -> Value {
    static KEYS: AtomicU32 = AtomicU32::new(0);
    let body = json!({ "to": to.to_string(), "amount_minor": minor, "place": place });
    let (status, answer) =
        who.move_by(&KEYS.fetch_add(1, Ordering::Relaxed).to_string(), "/v1/payments", &body);
    assert!(
        status == 200 || (status, &answer["code"]) == (403, &json!("refused-by-rule")),
        "{answer}"
    );
    answer["rules"].clone()
}

fn pays(who: &Api, to: impl ToString, minor: u64) -> Value {
    met(who, to, minor, Value::Null)
}

#[test]
fn velocity_rule_counts_concurrent_payments() {
    at_a_bank(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (_, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let first = json!({ "to": to, "amount_minor": 100 });
        let paid = asha.move_by("first", "/v1/payments", &first);
        rule(bank, json!({ "rule": "velocity", "action": "refuse", "threshold": 4 }));
        std::thread::scope(|scope| (0..12).for_each(|_| _ = scope.spawn(|| pays(&asha, &to, 100))));
        assert_eq!((balance(bank, &to), pays(&asha, &to, 100)), (400, json!(["velocity"])));
        assert_eq!(asha.move_by("first", "/v1/payments", &first), paid, "what was paid stays paid");
        rule(bank, json!({ "rule": "velocity", "action": "off" }));
        assert_eq!(
            (pays(&asha, &to, 100), &bank.read("/v1/risk")["rules"][0]["threshold"]),
            (Value::Null, &json!(4.0))
        );
        assert_eq!(bank.post("/v1/risk/rule", &json!({ "rule": "score", "threshold": 90 })).0, 400);
    });
}

#[test]
fn amount_and_new_payee_rules_use_payers_own_history() {
    after(40, 51, |bank, people, phone| {
        let (asha, (_, stranger)) = (people.log_in(&phone), open(bank, "Ravi", 12, 100, 100));
        rule(bank, json!({ "rule": "amount", "action": "refuse" }));
        rule(bank, json!({ "rule": "new_payee", "action": "refuse", "above": 200 }));
        assert_eq!(pays(&asha, SHOP, 50_001), json!(["amount"]));
        assert_eq!(pays(&asha, &stranger, 50_001), json!(["amount", "new_payee"]));
        assert_eq!(pays(&asha, &stranger, 20_001), json!(["new_payee"]));
        assert_eq!(
            [
                pays(&asha, SHOP, 50_000),
                pays(&asha, &stranger, 20_000),
                pays(&asha, &stranger, 20_001)
            ],
            [Value::Null, Value::Null, json!(["new_payee"])]
        );
        let refusals = bank.read(&format!("/v1/accounts/{ASHA}/refusals")).to_string();
        assert!(refusals.contains("(5 times the usual sum; a new payee)"), "{refusals}");
    });
}

#[test]
fn risk_rules_also_cover_payment_requests_and_bill_shares() {
    at_a_bank(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        // Use a three-hour window, because the hour may change during the test.
        let hour: u64 = midday_zone().moment(now())["YYYY-MM-DD, ".len()..][..2].parse().unwrap();
        let hours = |from: u64| json!({ "rule": "hour", "action": "refuse", "threshold": (hour + from) % 24, "until": (hour + from + 3) % 24 });
        rule(bank, hours(0));
        assert_eq!(pays(&asha, &to, 100), json!(["hour"]));
        rule(bank, hours(6));
        rule(bank, json!({ "rule": "score", "action": "refuse" }));
        assert_eq!(pays(&asha, &to, 100), Value::Null);
        mark(bank, &from, "dispute");
        assert_eq!(pays(&asha, &to, 100), json!(["score"]));
        rule(bank, json!({ "rule": "score", "action": "hold" }));
        let (_, request) =
            ravi.move_by("r", "/v1/requests", &json!({ "from": from, "amount_minor": 700 }));
        ravi.ok("/v1/holds", &json!({ "reference": "5a".repeat(16), "to": to, "shares": [{ "from": from, "amount_minor": 700 }] }));
        let share =
            asha.read(&format!("/v1/holds/{}", "5a".repeat(16)))["shares"][0]["request"].clone();
        for id in [&request["id"], &share] {
            assert_eq!(
                asha.post(&format!("/v1/requests/{}/accept", text(id)), &json!({})).1["code"],
                "cannot-wait"
            );
        }
        assert_eq!(balance(bank, &from), 9_900);
    });
}

#[test]
fn double_spend_rule_blocks_online_payments_from_same_account() {
    at_a_bank(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (shop, to) = open(bank, "Ravi", 12, 100, 100);
        let mut phone = crate::gateway::device(bank, 11);
        bank.grant(&from, &phone, 500);
        rule(bank, json!({ "rule": "contradicted", "action": "refuse" }));
        assert_eq!(pays(&asha, &to, 100), Value::Null);
        let copy = phone.log.clone();
        let first = phone.pay(&shop, 400).item;
        phone.log = copy;
        bank.submit(&[first, phone.pay(&shop, 300).item]);
        assert_eq!(pays(&asha, &to, 100), json!(["contradicted"]));
        assert!(
            text(&bank.read(&format!("/v1/accounts/{from}/risk"))["says"]).contains("1 fraud flag")
        );
    });
}

#[test]
fn distance_rule_applies_only_when_both_locations_are_known() {
    at_a_bank(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (phone, to) = open(bank, "Ravi", 12, 100, 100);
        let north = |latitude: f64| json!({ "latitude": latitude, "longitude": 77.5 });
        let asked = || {
            [asha.read(&format!("/v1/payees/{to}")), asks(&people, &phone, "/v1/account", "")]
                .map(|it| it["asks_place"] == true)
        };
        let place = format!("/v1/accounts/{to}/place");
        assert_eq!(
            bank.ok(&place, &json!({ "place": "13° N, 77.5° E" }))["place"],
            "13.00000, 77.50000"
        );
        assert_eq!((asked(), met(&asha, &to, 1, north(14.0))), ([false, false], Value::Null));
        rule(bank, json!({ "rule": "distance", "action": "refuse" }));
        // Pay from 19.9 km away, from 20.1 km away and from an unknown location.
        assert_eq!(
            [north(13.179), north(13.181), Value::Null].map(|it| met(&asha, &to, 1, it)),
            [Value::Null, json!(["distance"]), Value::Null]
        );
        assert_eq!(asked(), [true, true]);
        assert_eq!(
            asha.move_by(
                "x",
                "/v1/payments",
                &json!({ "to": to, "amount_minor": 1, "place": north(91.0) })
            )
            .1["code"],
            "place"
        );
        assert_eq!(
            (
                bank.post(&place, &json!({ "place": "Main Road" })).0,
                bank.get("/v1/risk/trial?rule=distance").0
            ),
            (400, 409)
        );
        bank.ok(&place, &json!({}));
        assert_eq!((asked()[0], met(&asha, &to, 1, north(14.0))), (false, Value::Null));
    });
}

#[test]
fn risky_offline_payment_settles_but_lowers_offline_limit() {
    after(61, 51, |bank, _, mut phone| {
        let (shop, to) = open(bank, "Ravi", 12, 100, 100);
        let half = newest(&set(bank, &phone, None));
        bank.submit(&[phone.pay_under(half, &shop, 60_000).item]);
        rule(bank, json!({ "rule": "amount", "action": "refuse" }));
        let paid = [phone.pay_under(half, &shop, 100), phone.pay_under(half, &shop, 80_000)];
        assert!(
            bank.submit(&paid.clone().map(|it| it.item))
                .iter()
                .all(|it| it["outcome"] == "settled")
        );
        let open = until(bank, "/v1/reviews", |it| it["reviews"][0].is_object());
        let [review] = &open["reviews"].as_array().unwrap()[..] else { panic!("{open}") };
        assert_eq!(
            [&review["matter"], &review["payment"]["id"]],
            [&json!("phone"), &json!(paid[1].id.to_string())],
            "not the one before the rule"
        );
        until(bank, &format!("/v1/grants/{}", phone.author), |it| {
            it["standing"]["limit_minor"] == 50_000
        });
        assert_eq!((close(bank, review, "confirm").0, balance(bank, &to)), (200, 140_100));
        assert_eq!((close(bank, review, "clear").0, limit(bank, &phone)), (200, 3_000));
    });
}

#[test]
fn risk_rule_is_backtested_on_last_month_of_payments() {
    after(61, 51, |bank, people, mut phone| {
        let (asha, (shop, to)) = (people.log_in(&phone), open(bank, "Ravi", 12, 100, 100));
        let half = newest(&set(bank, &phone, None));
        let pay = |key, minor: u64| {
            asha.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": minor })).1["id"]
                .clone()
        };
        let (large, _, small) = (pay("a", 90_000), pay("b", 200_000), pay("c", 100));
        let by_phone = phone.pay_under(half, &shop, 150_000);
        let lines = bank.submit(&[by_phone.item]);
        assert_eq!(lines[0]["outcome"], "settled", "{lines:?}");
        let dispute = |account: &str, payment: &Value| {
            bank.post(
                &format!("/v1/accounts/{account}/dispute"),
                &json!({ "note": "No goods", "payment": payment }),
            )
        };
        let first = dispute(&to, &large).1;
        assert_eq!((dispute(&to, &large).1, dispute(&SHOP.to_string(), &large).0), (first, 404));
        assert_eq!(
            [dispute(&to, &small).0, dispute(&to, &json!(by_phone.id.to_string())).0],
            [200, 200]
        );
        let trial = bank.read("/v1/risk/trial?rule=amount");
        assert_eq!(
            trial["online"],
            json!({ "payments": 17, "disputed": 2, "met": 2, "met_disputed": 1, "accounts": 1 })
        );
        assert_eq!(
            trial["phones"],
            json!({ "payments": 1, "disputed": 1, "met": 1, "met_disputed": 1, "accounts": 1 })
        );
        assert_eq!(bank.read("/v1/risk/trial?rule=amount&threshold=10")["online"]["met"], 1);
        assert_eq!(bank.read("/v1/risk")["rules"][1]["action"], "off");
        let cases = String::from_utf8(bank.download("/v1/risk/cases")).unwrap();
        let facts: Vec<&str> = cases.lines().skip(1).map(|it| &it[11..]).collect();
        assert_eq!(facts, ["0,0,0,2,0,0,0,0,0,0", "30,15,100,2,0,0,30,0,100,0"]);
    });
}

#[test]
fn small_or_split_payments_do_not_bypass_new_payee_rule() {
    at_a_bank(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 100_000);
        let key =
            asha.ok("/v1/keys", &json!({ "name": "Outlives the session", "rights": ["pay_out"] }));
        let client = asha.with_token(text(&key["secret"]));
        let [first, second] = [12, 13].map(|seed| open(bank, "Ravi", seed, 100, 100).1);
        rule(bank, json!({ "rule": "new_payee", "action": "refuse", "above": 10 }));
        let passes =
            |to: &str, amounts: [u64; 3]| amounts.map(|it| pays(&client, to, it).is_null());
        assert_eq!(passes(&first, [1, 15_000, 1_000]), [true, false, false]);
        assert_eq!(passes(&second, [500, 500, 500]), [true, true, false]);
        let voucher = |key| asha.move_by(key, "/v1/vouchers", &json!({ "amount_minor": 600 })).0;
        assert_eq!(["a", "b"].map(voucher), [200, 403]);
        advance(bank, 86_400);
        assert_eq!(passes(&first, [15_000, 1_000, 1_001]), [false, true, false]);
        assert_eq!(passes(&second, [5_001, 5_000, 5_000]), [false, true, false]);
    });
}

#[test]
fn large_and_unusual_amounts_add_up_per_payee() {
    after(40, 51, |bank, people, phone| {
        let (asha, (_, other)) = (people.log_in(&phone), open(bank, "Ravi", 12, 100, 100));
        rule(bank, json!({ "rule": "amount", "action": "refuse" }));
        assert_eq!(
            [40_000, 40_000, 15_000].map(|it| pays(&asha, SHOP, it).is_null()),
            [true, false, true]
        );
        let set = bank.ok("/v1/risk/large", &json!({ "action": "hold", "above": 10 }));
        assert_eq!([&set["large"]["action"], &set["rules"][1]["action"]], ["hold", "refuse"]);
        let pay = |minor: u64| {
            let body = json!({ "to": other, "amount_minor": minor, "may_wait": true });
            asha.move_by(&format!("large-{minor}"), "/v1/payments", &body).0
        };
        assert_eq!([1_001, 600, 400, 1].map(pay), [202, 200, 200, 202]);
    });
}

#[test]
fn flow_rules_see_other_payers_incoming_money_and_new_phones() {
    at_a_bank(|bank, people| {
        let [(asha, _), (mule, account), (_, other)] = [0, 1, 2]
            .map(|it| customer(bank, &people, "Asha", &format!("+91 98765 4321{it}"), 90_000));
        let set = |rule: &str, action: &str| {
            bank.ok(
                "/v1/risk/flow",
                &json!({ "rule": rule, "action": action, "threshold": 2, "above": 10 }),
            )
        };
        let is_paid = |who: &Api, to: &str, minor| pays(who, to, minor).is_null();

        let ((mut phone, _), (till, payee)) =
            (open(bank, "Binu", 11, 9_000, 9_000), open(bank, "Ravi", 12, 1, 1));
        set("fan_in", "refuse");
        assert!(is_paid(&asha, &account, 5_000) && is_paid(&asha, &account, 5_000), "one payer");
        bank.submit(&[phone.pay(&till, 2_000).item]);
        assert!(!is_paid(&asha, &payee, 2_000) && is_paid(&asha, &payee, 1_000));
        set("fan_in", "off");

        set("pass_through", "refuse");
        assert!(is_paid(&mule, &other, 3_000) && !is_paid(&mule, &payee, 3_000));
        set("pass_through", "off");
        assert!(is_paid(&mule, &payee, 3_000));
        for rule in ["fan_in", "pass_through"] {
            assert_eq!(
                bank.read(&format!("/v1/risk/flow-trial?rule={rule}"))["online"]["met"],
                1,
                "{rule}"
            );
        }
        set("fan_out", "refuse");
        assert!(!is_paid(&mule, &payee, 3_000));
        set("fan_out", "off");

        set("new_device", "refuse");
        let log_in = || people.log_in(&till);
        advance(bank, 2 * crate::gateway::DAY);
        let (owner, thief) = (log_in(), crate::gateway::device(bank, 13));
        assert!(is_paid(&owner, &other, 1_500));
        bank.grant(&payee, &thief, 0);
        assert!(!is_paid(&owner, &account, 1_500));
        advance(bank, 3 * 3_600);
        assert!(is_paid(&log_in(), &account, 1_500));
        assert_eq!(bank.post("/v1/risk/flow", &json!({ "rule": "fan_in", "threshold": 0 })).0, 400);
    });
}
