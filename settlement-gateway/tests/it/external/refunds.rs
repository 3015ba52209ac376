//! The payee's refunds of converted payments and of collections.

use super::seeded::site::{Loss, Site};
use super::{FUNDS, at_bank, behave, path};
use crate::client::Api;
use crate::command_line::command;
use crate::counter::PASSWORD;
use crate::events::{all, text};
use crate::gateway::{audited, balance, until};
use crate::settlements::{reconciled, takings};
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::Behaviour::{Normal, Reject, StayPending};
use hundi_rails::{Money, Status};
use serde_json::{Value, json};
use std::fs;

fn refund(api: &Api, payment: &Value, key: &str, minor: Option<u64>) -> Value {
    let path = format!("/v1/payments/{}/refunds", text(&payment["id"]));
    api.move_by(key, &path, &json!({ "amount_minor": minor, "reason": "Torn" })).1
}

/// Returns the amounts of the refunds that a customer's events of this type announce.
fn announced(api: &Api, kind: &str) -> Vec<u64> {
    let events = all(api, "0", 100).into_iter().filter(|it| it["type"] == kind);
    let refunds = events.map(|it| api.read(&format!("/v1/refunds/{}", text(&it["id"]))));
    let own = refunds.filter(|it| it["is_release"] == false);
    own.map(|it| it["amount_minor"].as_u64().unwrap()).collect()
}

#[test]
fn converted_payment_is_refunded_at_its_own_rate() {
    at_bank(|bank| {
        let (shop, siti) = (bank.customer(&["INR"]), bank.customer(&["MYR"]));
        super::exchange::provide(bank, "INR", 19_500);
        let books = || {
            let all = bank.staff.read("/v1/books");
            ["INR", "MYR"].map(|currency| {
                let mut accounts =
                    all["currencies"][currency]["accounts"].as_object().cloned().unwrap();
                accounts.retain(|_, minor| *minor != 0);
                accounts
            })
        };
        let before = books();
        let code =
            shop.api.ok("/v1/merchant-codes", &json!({ "scheme": "upi", "amount_minor": 19_500 }));
        let paid = siti.pay(&json!({ "type": "qr", "code": code["code"] }), false);
        assert_eq!(siti.reaches(&paid, "succeeded")["total_minor"], 1_000);
        let sale =
            shop.api.read(&format!("/v1/accounts/{}/payments", shop.accounts[0]))["payments"][0]
                .take();

        let [first, again] = [0; 2].map(|_| refund(&shop.api, &sale, "first", Some(6_500)));
        assert_eq!((&first["returned_minor"], &first["refund"]), (&json!(6_500), &again["refund"]));
        assert_eq!(bank.balance(&siti), FUNDS - 666);
        let rates = bank.staff.read("/v1/rates");
        let ringgit =
            rates["accounts"].as_array().unwrap().iter().find(|it| it["currency"] == "MYR");
        let account = &ringgit.unwrap()["account"];
        let withdrawal = json!({ "kind": "withdraw", "account": account, "amount_minor": 1 });
        bank.staff.ok("/v1/operations", &withdrawal);
        for (api, payment, key, minor, code) in [
            (&siti.api, &paid, "rest", None, "not-payee"),
            (&shop.api, &sale, "first", Some(1), "key-used"),
            (&shop.api, &sale, "rest", Some(1), "amount"),
            (&shop.api, &sale, "rest", Some(13_001), "returned"),
            (&shop.api, &sale, "rest", None, "no-liquidity"),
        ] {
            assert_eq!(refund(api, payment, key, minor)["code"], code);
        }
        super::exchange::provide(bank, "MYR", 1);
        assert_eq!(refund(&shop.api, &sale, "rest", None)["returned_minor"], 19_500);
        assert_eq!(([&shop, &siti].map(|it| bank.balance(it)), books()), ([FUNDS; 2], before));

        assert_eq!(announced(&shop.api, "refund.settled"), [6_500, 13_000]);
        assert_eq!(announced(&siti.api, "refund.settled"), [334, 666]);
        let seen = siti.api.read("/v1/refunds")["refunds"][0].take();
        assert_eq!([&seen["refund_of"], &seen["reason"]], [&paid["id"], &json!("Torn")]);
        assert_eq!(
            siti.api.read(&format!("/v1/payments/{}", text(&paid["id"])))["returned_minor"],
            1_000
        );
        assert_eq!(takings(&reconciled(&shop.api)[0], ""), [19_500, 19_500]);
    });
}

#[test]
fn late_operations_file_refunds_no_converted_payment_twice() {
    let mut site = Site::new(Clock::system(), "", true);
    let (shop, siti) = (site.customer(0, &["INR"]), site.customer(1, &["MYR"]));
    for house in site.staff().read("/v1/rates")["accounts"].as_array().unwrap() {
        let path = format!("/v1/accounts/{}/fund", text(&house["account"]));
        site.staff().ok(&path, &json!({ "amount_minor": FUNDS }));
    }
    let code =
        shop.api.ok("/v1/merchant-codes", &json!({ "scheme": "upi", "amount_minor": 19_500 }));
    siti.reaches(&siti.pay(&json!({ "type": "qr", "code": code["code"] }), false), "succeeded");
    let sale =
        shop.api.read(&format!("/v1/accounts/{}/payments", shop.accounts[0]))["payments"][0].take();
    let stop = |site: &Site| site.process.lock().unwrap().take().unwrap().terminate().unwrap();
    let [operations, found] = ["operations", "found"].map(|it| site.dir().with_file_name(it));
    site.back_up();
    stop(&site);
    let old = fs::read(&operations).unwrap();
    site.recover(Loss::Nothing);
    for (key, returned) in [("first", 6_500), ("second", 13_000)] {
        assert_eq!(refund(&shop.api, &sale, key, Some(6_500))["returned_minor"], returned);
    }
    stop(&site);
    fs::rename(&operations, &found).unwrap();
    fs::write(&operations, old).unwrap();
    site.recover(Loss::Disk);
    assert_eq!(refund(&shop.api, &sale, "again", None)["returned_minor"], 19_500);
    stop(&site);
    command(&site.dir(), &["rebuild", "--operations", found.to_str().unwrap()]).output().unwrap();
    site.recover(Loss::Nothing);
    assert_eq!([&shop, &siti].map(|it| balance(&site.staff(), &it.accounts[0])), [FUNDS; 2]);
    assert!(site.staff().read("/v1/restore-tasks").to_string().contains("65.00 INR from"));
    audited(&site.staff());
}

#[test]
fn refunds_of_collection_never_exceed_it_even_after_restore() {
    let mut site = Site::new(Clock::system(), "", true);
    let (shop, providers) = (site.customer(0, &["INR"]), site.providers.clone());
    let (rail, account) = (&providers.instant, &shop.accounts[0]);
    site.back_up();
    let amount = Money { currency: "INR".to_owned(), minor: 1_000 };
    let original = rail.receive(&site.merchant_id(account), amount);
    assert!(site.reconcile().is_empty());
    let sale = site.payments().remove(0);
    let shown = format!("/v1/payments/{}", text(&sale["id"]));

    let switch = json!({ "way": "refunds", "group": "everybody", "notice": "Closed" });
    site.staff().ok("/v1/switches/off", &switch);
    assert_eq!(refund(&shop.api, &sale, "failed", None)["code"], "switched-off");
    site.staff().ok("/v1/switches/on", &json!({ "way": "refunds", "group": "everybody" }));

    behave(rail, Reject, Normal);
    refund(&shop.api, &sale, "failed", None);
    until(&shop.api, &shown, |it| it["returned_minor"] == 0);
    assert_eq!(refund(&shop.api, &sale, "failed", None)["code"], "not-refundable");
    assert_eq!(announced(&shop.api, "refund.rejected"), [1_000]);

    // The provider returns 300 itself, which leaves room for two refunds of 300.
    assert!(rail.refund(&original, 300));
    site.staff()
        .ok(&format!("{}/steps", path(&sale)), &json!({ "type": "refund", "amount_minor": 300 }));
    behave(rail, StayPending, Normal);
    let race = |api: &Api| {
        let sale = &sale;
        std::thread::scope(|scope| {
            let threads = ["a", "b", "c", "d"]
                .map(|key| scope.spawn(move || refund(api, sale, key, Some(300))));
            threads.map(|it| it.join().unwrap()["refund"].take())
        })
    };
    let made = race(&shop.api);
    assert_eq!(made.iter().filter(|it| it.is_string()).count(), 2, "{made:?}");
    for id in made.iter().filter_map(Value::as_str) {
        let sent = || rail.settle(&format!("hundi-{id}"), Status::Succeeded).then_some(());
        wait_for("the refund's submission", sent);
    }

    site.recover(Loss::Disk);
    let login = json!({ "phone": "+2348035550001", "password": PASSWORD });
    let api = site.public.with_token(text(&site.public.ok("/v1/logins", &login)["token"]));
    assert_eq!(race(&api), made);
    for id in made.iter().filter_map(Value::as_str) {
        let payment = site.staff().ok(&format!("/v1/external-payments/{id}/refresh"), &json!({}));
        let done = until(&api, &format!("/v1/refunds/{id}"), |it| it["status"] == "succeeded");
        assert_eq!([&payment["refund_of"], &done["payment_id"]], [&sale["id"]; 2]);
    }
    assert_eq!(
        (&api.read(&shown)["returned_minor"], balance(&site.staff(), account)),
        (&json!(900), FUNDS + 100)
    );
    let lines = api.read("/v1/settlements/today/lines")["lines"].take();
    let is_refund = |it: &&Value| it["type"] == "refund" && made.contains(&it["id"]);
    assert_eq!(lines.as_array().unwrap().iter().filter(is_refund).count(), 2, "{lines}");

    site.edit("rails.toml", |file| {
        file.replace(r#"{ service = "refund", currency = "INR" },"#, "")
    });
    site.recover(Loss::Nothing);
    assert!(
        text(&refund(&api, &sale, "rest", None)["detail"]).contains("cannot send refunds in INR")
    );
    audited(&site.staff());
}
