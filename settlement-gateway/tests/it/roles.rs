//! Verified shops, the waiting period for new customers, guardians, and attempts to bypass these
//! controls.

use crate::client::{Api, enrolment};
use crate::counter::customer;
use crate::gateway::{Setup, audited, balance, device, open, until};
use hundi_gateway_runtime::config::BackOffice;
use serde_json::{Value, json};
use std::thread;

/// Returns the admin API path of the customer who logs in with this phone number.
fn holder(bank: &Api, phone: &str) -> String {
    let found = bank.read(&format!("/v1/holders?phone={}", phone.replace(' ', "%20")));
    format!("/v1/holders/{}", found["holders"][0]["id"].as_str().unwrap())
}

fn pay(who: &Api, key: &str, to: &str, minor: u64) -> (u16, Value) {
    who.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": minor }))
}

#[test]
fn new_customer_pays_only_after_waiting_period_or_staff_approval() {
    let desk = BackOffice { first_payment_after_h: 72, ..BackOffice::default() };
    Setup::with_desk(desk).run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (status, refused) = pay(&asha, "a", &to, 100);
        assert_eq!((status, &refused["code"]), (403, &json!("new-customer")));
        let path = holder(bank, "98765 43210");
        let shown = bank.read("/v1/holders?phone=98765%2043210")["holders"][0].clone();
        let until = shown["pays_from"].as_u64().unwrap();
        assert_eq!(asha.read("/v1/me")["pays_from"], until);
        // Accepting a payment request does not bypass the waiting period.
        let ask = json!({ "from": from, "amount_minor": 700 });
        let (_, request) = ravi.move_by("r", "/v1/requests", &ask);
        let accept = format!("/v1/requests/{}/accept", request["id"].as_str().unwrap());
        assert_eq!(asha.post(&accept, &json!({})).1["code"], "new-customer");

        assert_eq!(bank.ok(&format!("{path}/admit"), &json!({}))["pays_from"], Value::Null);
        assert_eq!(pay(&asha, "a", &to, 100).0, 200);
        assert_eq!(asha.post(&accept, &json!({})).0, 200);
        assert_eq!(asha.read("/v1/me")["pays_from"], Value::Null);
        assert_eq!(pay(&ravi, "b", &from, 1).1["code"], "new-customer", "it was about Asha");
        assert_eq!(balance(bank, &to), 800);
    });
}

#[test]
fn payers_see_whether_shop_is_verified() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000_000);
        let (shop, to) = customer(bank, &people, "Ravi's Tea", "+91 98765 43211", 0);
        let payee = format!("/v1/payees/{to}");
        assert_eq!(asha.read(&payee)["is_shop"], false);
        assert!(bank.ok(&format!("/v1/accounts/{to}/check"), &json!({}))["shop"].is_u64());
        assert_eq!(asha.read(&payee)["is_shop"], true);
        shop.move_by("r", "/v1/requests", &json!({ "from": from, "amount_minor": 5 }));
        assert_eq!(asha.read("/v1/requests")["requests"][0]["is_shop"], true);
        // The payee's verification tier does not limit incoming payments, although tier 0 may send
        // only 500.
        let path = holder(bank, "98765 43211");
        bank.ok(&format!("{path}/tier"), &json!({ "tier": 0 }));
        assert_eq!(pay(&asha, "a", &to, 1_000_000).0, 200);
        let shown = bank.ok(&format!("/v1/accounts/{to}/uncheck"), &json!({}));
        assert_eq!((&shown["shop"], &asha.read(&payee)["is_shop"]), (&Value::Null, &json!(false)));
    });
}

#[test]
fn guardian_views_and_limits_ward_until_guardianship_ends() {
    Setup::default().run(|bank, people| {
        let [meera, tara, ravi, eve] = ["43210", "43211", "43212", "43213"].map(|end| {
            let name = format!("Customer {end}");
            customer(bank, &people, &name, &format!("+91 98765 {end}"), 100_000)
        });
        let [(meera, _), (tara, purse), (ravi, shop), (eve, _)] = [meera, tara, ravi, eve];
        let (child, other) = (holder(bank, "98765 43211"), holder(bank, "98765 43212"));
        let ward = |path: &str, rest: &str| path.replace("/v1/holders", "/v1/wards") + rest;
        let guard = |path: &str, end: &str| {
            bank.post(&format!("{path}/guard"), &json!({ "phone": format!("98765 {end}") }))
        };
        let allow = |who: &Api, body: Value| who.post(&ward(&child, "/allowance"), &body);

        // Someone who is not yet the guardian can neither see the statement nor set limits.
        let year = bank.read("/v1/days")["today"].as_str().unwrap()[..4].to_owned();
        let statement = ward(&child, &format!("/statements/{year}.json"));
        assert_eq!((meera.get(&statement).0, allow(&meera, json!({})).0), (404, 404));
        assert_eq!(guard(&child, "43211").0, 400, "nobody looks after themselves");
        assert_eq!(guard(&child, "43210").1["guardian"]["name"], "Customer 43210");
        assert_eq!(guard(&child, "43210").0, 200, "the same again");
        assert_eq!(guard(&child, "43213").0, 409, "there is one");
        assert_eq!(guard(&other, "43211").0, 409, "whoever is looked after");
        assert_eq!(guard(&holder(bank, "98765 43210"), "43213").0, 409);

        let seen = meera.read("/v1/wards")["wards"][0].clone();
        assert_eq!(
            (&seen["name"], &seen["accounts"][0]["balance_minor"]),
            (&json!("Customer 43211"), &json!(100_000))
        );
        assert_eq!(meera.read(&statement)["accounts"][0]["account"], json!(purse));
        assert_eq!(tara.read("/v1/guardian")["guardian"]["name"], "Customer 43210");
        assert_eq!(ravi.read("/v1/guardian"), json!({ "guardian": null, "left_today": [] }));
        // Only the guardian has access, only to this ward, and cannot pay from the ward's account.
        for (who, path) in [(&meera, &other), (&eve, &child), (&tara, &child), (&ravi, &child)] {
            assert_eq!(
                who.get(&ward(path, &format!("/statements/{year}.json"))).1["code"],
                "no-ward"
            );
            assert_eq!(who.post(&ward(path, "/allowance"), &json!({})).1["code"], "no-ward");
        }
        assert_eq!(meera.get(&format!("/v1/accounts/{purse}/statements/{year}.json")).0, 404);
        let theirs = json!({ "from": purse, "to": shop, "amount_minor": 1 });
        assert_eq!(meera.move_by("x", "/v1/payments", &theirs).0, 404);
        assert_eq!(allow(&meera, json!({ "payment_max": -1 })).0, 422);
        assert_eq!(allow(&meera, json!({ "ward": "x" })).0, 422);

        // With limits of 50 per payment and 100 per day, only five of forty concurrent payments of
        // 20 succeed.
        assert_eq!(allow(&meera, json!({ "payment_max": 50, "day_max": 100 })).0, 200);
        let left = |minor: u64| {
            let left = json!([{ "currency": "INR", "amount_minor": minor }]);
            assert_eq!(tara.read("/v1/guardian")["left_today"], left);
        };
        left(10_000);
        assert_eq!(pay(&tara, "a", &shop, 5_001).1["code"], "guardian-payment");
        let paid: Vec<u16> = thread::scope(|scope| {
            let pay = |n: u64| {
                let (tara, shop) = (&tara, &shop);
                scope.spawn(move || pay(tara, &format!("n{n}"), shop, 2_000).0)
            };
            let all: Vec<_> = (0..40).map(pay).collect();
            all.into_iter().map(|one| one.join().unwrap()).collect()
        });
        assert_eq!(paid.iter().filter(|status| **status == 200).count(), 5, "{paid:?}");
        assert_eq!(balance(bank, &purse), 90_000);
        left(0);
        let made = paid.iter().position(|status| *status == 200).unwrap();
        assert_eq!(pay(&tara, "b", &shop, 1).1["code"], "guardian-day");
        // Reusing a payment's idempotency key for a payment to oneself does not remove it from the
        // daily total.
        assert_eq!(pay(&tara, &format!("n{made}"), &purse, 2_000).1["code"], "key-used");
        assert_eq!(pay(&tara, "b", &shop, 1).1["code"], "guardian-day");
        let ask = json!({ "from": purse, "amount_minor": 1 });
        let (_, request) = ravi.move_by("r", "/v1/requests", &ask);
        let accept = format!("/v1/requests/{}/accept", request["id"].as_str().unwrap());
        assert_eq!(tara.post(&accept, &json!({})).1["code"], "guardian-day");

        // A payment refused for lack of funds does not count towards the daily limit, and a retry
        // of a completed one still succeeds.
        assert_eq!(allow(&meera, json!({ "day_max": 5_000 })).0, 200);
        assert_eq!(pay(&tara, "c", &shop, 90_001).1["code"], "funds");
        left(490_000);
        assert_eq!(pay(&tara, "d", &shop, 80_000).0, 200);
        assert_eq!(allow(&meera, json!({ "is_stopped": true })).1["allowance"]["is_stopped"], true);
        assert_eq!(pay(&tara, "e", &shop, 1).1["code"], "guardian-stopped");
        assert_eq!(pay(&tara, &format!("n{made}"), &shop, 2_000).0, 200);
        assert_eq!(balance(bank, &purse), 10_000);

        // Ending the guardianship removes all its access and limits, and a replacement login does
        // not inherit them.
        let ended = bank.ok(&format!("{child}/unguard"), &json!({}));
        assert_eq!(ended["guardian"], Value::Null);
        assert_eq!(meera.read("/v1/wards")["wards"], json!([]));
        assert_eq!((meera.get(&statement).0, allow(&meera, json!({})).0), (404, 404));
        assert_eq!(tara.read("/v1/guardian")["guardian"], Value::Null);
        assert_eq!(pay(&tara, "e", &shop, 1).0, 200);
        assert_eq!(guard(&child, "43210").0, 200);
        let guardian = holder(bank, "98765 43210");
        let account =
            bank.read("/v1/holders?phone=98765%2043210")["holders"][0]["accounts"][0].clone();
        bank.ok(&format!("{guardian}/end"), &json!({}));
        let again = json!({ "account": account, "phone": "+91 98765 00000", "tier": 1 });
        let link = bank.ok("/v1/holders", &again);
        assert!(guardian.ends_with(link["holder"].as_str().unwrap()), "the same number");
        let next = people.choose_password(&link);
        assert_eq!(next.read("/v1/wards")["wards"], json!([]));
        assert_eq!(next.get(&statement).0, 404);
        audited(bank);
    });
}

#[test]
fn payments_made_before_guardianship_count_towards_daily_limit() {
    Setup::default().run(|bank, people| {
        let [(meera, _), (tara, purse), (ravi, shop)] = ["43210", "43211", "43212"].map(|end| {
            let name = format!("Customer {end}");
            customer(bank, &people, &name, &format!("+91 98765 {end}"), 100_000)
        });
        let child = holder(bank, "98765 43211");
        let guard = |most: u32| {
            bank.ok(&format!("{child}/guard"), &json!({ "phone": "+91 98765 43210" }));
            let path = child.replace("/v1/holders", "/v1/wards") + "/allowance";
            meera.ok(&path, &json!({ "day_max": most }));
        };
        // Incoming payments, refunds and staff transfers do not count towards the daily limit.
        assert_eq!(pay(&ravi, "r", &purse, 5_000).0, 200);
        let received = bank.read(&format!("/v1/accounts/{purse}/payments"));
        let received = received["payments"][0]["id"].as_str().unwrap().to_owned();
        tara.move_by("back", &format!("/v1/payments/{received}/refunds"), &json!({}));
        let moved = json!({
            "kind": "transfer", "account": purse, "to": shop, "amount_minor": 7_000,
        });
        let deed = json!({ "path": "/v1/operations", "body": moved, "reason": "a correction" });
        assert_eq!(bank.ok("/v1/change-requests", &deed)["status"], "done");
        assert_eq!(pay(&tara, "a", &shop, 6_000).0, 200);

        guard(100);
        let left = |tara: &Api| tara.read("/v1/guardian")["left_today"][0]["amount_minor"].clone();
        assert_eq!(left(&tara), 4_000);
        assert_eq!(pay(&tara, "b", &shop, 4_001).1["code"], "guardian-day");
        assert_eq!(pay(&tara, "a", &shop, 6_000).0, 200, "the same again");
        assert_eq!(pay(&tara, "b", &shop, 4_000).0, 200);
        assert_eq!(left(&tara), 0);
        assert_eq!(pay(&tara, "c", &shop, 1).1["code"], "guardian-day");
        // Removing and re-adding the guardian does not reset the daily total.
        bank.ok(&format!("{child}/unguard"), &json!({}));
        assert_eq!(pay(&tara, "c", &shop, 1_000).0, 200);
        guard(120);
        assert_eq!(pay(&tara, "d", &shop, 1_001).1["code"], "guardian-day");
        assert_eq!(pay(&tara, "d", &shop, 1_000).0, 200);
        audited(bank);
    });
}

#[test]
fn offline_limit_is_capped_by_guardian_allowance() {
    Setup::default().run(|bank, people| {
        let (meera, _) = customer(bank, &people, "Meera", "+91 98765 43210", 0);
        // Sets an offline limit of 4,000 for a new ward with this allowance, and checks how much is
        // actually granted.
        let granted = |seed: u8, allowance: Value| {
            let phone = format!("+91 98765 432{seed}");
            let (_, account) = customer(bank, &people, "Tara", &phone, 1_000_000);
            let ward = holder(bank, &phone[4..]);
            bank.ok(&format!("{ward}/guard"), &json!({ "phone": "+91 98765 43210" }));
            let path = ward.replace("/v1/holders", "/v1/wards") + "/allowance";
            meera.ok(&path, &allowance);
            let shown = bank.ok("/v1/limits", &enrolment(&account, &device(bank, seed), 400_000));
            let halves = shown["grants"].as_array().unwrap().iter().skip(1);
            let granted = halves.map(|it| it["limit_minor"].as_u64().unwrap()).sum::<u64>();
            // Staff see the limit in force, and which guardian caps it.
            let limits = bank.read("/v1/limits");
            let mut rows = limits["limits"].as_array().unwrap().iter();
            let listed = rows.find(|it| it["account"] == json!(account)).unwrap();
            let held = bank.read(&format!("/v1/holders?account={account}"));
            let allowed = &held["holders"][0]["guardian"]["allowance"];
            for standing in [&shown["standing"], listed] {
                assert_eq!(standing["in_force_minor"], granted, "{standing}");
                let is_bound = granted < 400_000;
                assert_eq!(&standing["guardian"] == allowed, is_bound, "{standing}");
            }
            (path, account, granted)
        };
        assert_eq!(granted(20, json!({})).2, 400_000);
        assert_eq!(granted(21, json!({ "day_max": 1_000, "payment_max": 900 })).2, 100_000);
        assert_eq!(granted(22, json!({ "day_max": 1_000, "payment_max": 100 })).2, 20_000);
        let (path, account, stopped) = granted(23, json!({ "is_stopped": true }));
        assert_eq!(stopped, 0);
        // Once the guardian allows payments again, the offline limit is granted automatically.
        meera.ok(&path, &json!({}));
        until(bank, &format!("/v1/accounts/{account}"), |it| it["reserved_minor"] == 400_000);
        audited(bank);
    });
}

#[test]
fn session_opened_before_guardianship_cannot_bypass_it() {
    Setup::default().run(|bank, people| {
        let (device, account) = open(bank, "Tara", 11, 10_000, 4_000);
        let (_, other) = open(bank, "Ravi", 12, 1_000, 500);
        customer(bank, &people, "Meera", "+91 98765 43210", 0);
        let before = people.log_in(&device);
        assert_eq!(pay(&before, "a", &other, 1).0, 200);
        let login = json!({ "account": account, "phone": "+91 98765 43211", "tier": 1 });
        bank.ok("/v1/holders", &login);
        let guarded = json!({ "phone": "+91 98765 43210" });
        bank.ok(&format!("{}/guard", holder(bank, "98765 43211")), &guarded);
        assert_eq!(pay(&before, "b", &other, 1).0, 401);
        assert_eq!(people.log_in(&device).read("/v1/guardian")["guardian"]["name"], "Meera");
    });
}
