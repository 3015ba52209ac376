//! Adding phones, paying online, refunds, wrong clocks and customers' tokens.

use super::advance::hundi;
use super::{User, client};
use hundi_kit::http::Http;
use hundi_kit::wait::until;
use serde_json::{Value, json};

#[test]
fn added_phone_is_paid_and_refunds_both_ways_across_banks() {
    let user = User::new();
    let _up = user.up("--banks 2 --phones 1");
    user.fails("add asha", 2, "is in use");
    user.fails("add zoya --bank asha", 2, "is not a bank");
    let phones = user.run("add zoya --bank bank-2")["phones"].take();
    assert_eq!(phones[1]["can_pay_minor"], 100_000);

    let [online, offline] =
        ["40 --online", "800"].map(|it| user.run(&format!("pay asha zoya {it}")));
    user.wait();
    user.await_column("balance_minor", json!([416_000, 584_000]));
    let [online, offline] = [&online, &offline].map(|it| it["payment_id"].as_str().unwrap());
    user.fails(&format!("refund zoya {online} 41"), 1, "40.00");
    user.fails("refund zoya 12", 2, "a payment's id");
    user.run(&format!("refund zoya {online} 15"));
    assert_eq!(user.run(&format!("refund zoya {offline}"))["payment_id"], offline);
    user.wait();
    user.await_column("balance_minor", json!([497_500, 502_500]));

    // Both phones and both banks tell the same story of the payment in two parts.
    let story = |it: &Value| {
        json!([it["payment_id"], it["payment_status"], it["total_minor"], it["paid_minor"]])
    };
    let (path, expected) =
        (format!("/v1/payments/{offline}"), json!([offline, "succeeded", 80_000, 80_000]));
    for (name, phone) in ["asha", "zoya"].into_iter().zip(phones.as_array().unwrap()) {
        let session = user.run(&format!("token {name}"));
        let bank = Http::new(session["url"].as_str().unwrap())
            .with_token(session["token"].as_str().unwrap());
        let (_, booked) = bank.send(&path, None).unwrap();
        assert_eq!(
            (story(&booked), &booked["total_returned_minor"]),
            (expected.clone(), &json!(80_000))
        );
        assert_eq!(story(&client(phone).get(&path).unwrap()), expected);
    }
    user.run("offline asha");
    user.fails("pay asha zoya 1 --online", 1, "no link to its bank");
}

#[test]
fn skewed_phone_has_its_own_time_until_it_hears_from_its_bank() {
    let user = User::new();
    let up = user.up("--phones 1");
    let lag = || {
        let own = client(&up.ready["phones"][0]).get::<Value>("/v1/time").unwrap()["time"].as_i64();
        user.run("status")["time"].as_i64().unwrap() - own.unwrap()
    };
    user.run("offline asha");
    assert_eq!(user.run("skew asha -3d")["phones"][0]["skew_s"], -259_200);
    assert!(lag() > 2 * 86_400);
    user.run("online asha");
    until("the bank corrects the clock", || lag().abs() < 86_400);
    user.fails("skew asha soon", 2, "expected a duration");
}

#[test]
fn connected_shop_refunds_only_what_a_dispute_has_left() {
    let user = User::new();
    let up = user.up("--phones 2");
    let sale = user.run("pay asha ravi 150")["payment_id"].as_str().unwrap().to_owned();
    user.wait();
    let bank = client(&up.ready["banks"][0]);
    let accounts: Value = bank.get("/v1/accounts").unwrap();
    let shop = accounts["accounts"].as_array().unwrap().iter().find(|it| it["name"] == "ravi");
    let dispute = format!("/v1/accounts/{}/dispute", shop.unwrap()["id"].as_str().unwrap());
    let body = json!({ "note": "Half was spoilt", "payment": sale });
    let review: Value = bank.post(&dispute, &body).unwrap();
    let confirm = format!("/v1/reviews/{}/confirm", review["id"].as_str().unwrap());
    bank.post::<Value>(&confirm, &json!({ "refund_minor": 5_000 })).unwrap();
    let said = hundi(&user, &up, 1, &format!("refund {sale}"));
    assert!(said.contains("100.00 INR is left to refund"), "{said}");
    hundi(&user, &up, 1, &format!("refund {sale} 100"));
    user.wait();
    user.await_column("balance_minor", json!([500_000, 500_000]));
}
